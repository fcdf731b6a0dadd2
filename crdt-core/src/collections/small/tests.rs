use alloc::vec::Vec;

use super::vec::OneOrMore;

fn dice() -> impl FnMut(usize) -> usize {
    let mut state = 1u64;
    move |sides| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % sides
    }
}

#[test]
fn one_or_more_items_answer_as_a_vector_does() {
    let mut roll = dice();
    for _ in 0..300 {
        let mut plain: Vec<usize> = (0..roll(3)).collect();
        let mut row: OneOrMore<usize, 1> = plain.iter().copied().collect();
        assert_eq!(row.spilled(), plain.len() > 1);
        for item in 10..15 {
            let at = roll(plain.len() + 1);
            match roll(6) {
                0 if at < plain.len() => assert_eq!(row.remove(at), plain.remove(at)),
                1 => assert_eq!(row.pop(), plain.pop()),
                2 => assert!(row.drain(..at).eq(plain.drain(..at))),
                3 => row.shrink_to_fit(),
                _ => {
                    row.insert(at, item);
                    plain.insert(at, item);
                }
            }
            assert!(*row == plain && row.clone().into_iter().eq(plain.clone()));
        }

        assert_eq!(row.clone().spilled(), plain.len() > 1);
        row.shrink_to_fit();
        assert_eq!(row.spilled(), plain.len() > 1);
    }
}
