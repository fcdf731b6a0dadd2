//! Where a text may be cut. It never cuts a grapheme of UAX #29, and keeps a few odd sequences together that are none.
//!
//! The full tables would add 5 kB to each page. These hold two facts of Unicode 18, as the lengths of the ranges of code points
//! that lack and have them in turn. A test compares them with the crate unicode-segmentation, and prints new ones.

/// Marks, joiners, and the vowels and ends of Hangul syllables.
const JOINS_PREVIOUS: &[u16] = &[
    768, 112, 275, 7, 263, 45, 1, 1, 1, 2, 1, 2, 1, 3, 70, 11, 48, 21, 16, 1, 101, 7, 2, 6, 2, 2, 1, 4, 35, 1, 30, 27,
    91, 11, 58, 9, 9, 1, 24, 4, 1, 9, 1, 3, 1, 5, 43, 3, 59, 9, 42, 24, 1, 33, 54, 3, 1, 18, 1, 7, 10, 2, 29, 3, 56, 1,
    1, 7, 2, 2, 2, 3, 9, 1, 10, 2, 26, 1, 2, 3, 56, 1, 1, 5, 4, 2, 2, 3, 3, 1, 30, 2, 3, 1, 11, 3, 56, 1, 1, 8, 1, 3,
    1, 3, 20, 2, 22, 6, 1, 3, 56, 1, 1, 7, 2, 2, 2, 3, 5, 5, 10, 2, 30, 1, 59, 5, 3, 3, 1, 4, 9, 1, 40, 5, 55, 1, 1, 7,
    1, 3, 1, 4, 7, 2, 11, 2, 29, 3, 56, 1, 1, 7, 1, 3, 1, 4, 7, 2, 11, 2, 15, 1, 12, 4, 55, 2, 1, 7, 1, 3, 1, 4, 9, 1,
    10, 2, 29, 3, 70, 1, 4, 6, 1, 1, 1, 8, 18, 2, 61, 1, 1, 8, 12, 8, 98, 1, 1, 10, 11, 7, 73, 2, 27, 1, 1, 1, 1, 1, 4,
    2, 49, 20, 1, 2, 5, 11, 1, 36, 9, 1, 102, 11, 1, 6, 23, 4, 4, 3, 16, 4, 13, 1, 1, 3, 6, 1, 15, 1, 194, 160, 349, 3,
    946, 4, 28, 3, 29, 2, 30, 2, 64, 32, 9, 1, 45, 3, 1, 1, 117, 2, 34, 1, 118, 12, 4, 12, 219, 5, 57, 10, 1, 1, 1, 1,
    2, 24, 2, 1, 48, 65, 15, 5, 47, 17, 38, 9, 12, 3, 30, 13, 56, 14, 48, 20, 152, 3, 1, 21, 4, 1, 6, 1, 2, 3, 198, 64,
    524, 2, 194, 33, 3070, 3, 141, 1, 96, 32, 554, 6, 105, 2, 30164, 4, 1, 10, 32, 2, 80, 2, 272, 1, 3, 1, 4, 1, 23, 5,
    4, 1, 83, 2, 50, 18, 26, 18, 13, 1, 38, 8, 25, 13, 44, 4, 47, 14, 36, 1, 67, 14, 12, 1, 8, 2, 46, 1, 51, 1, 1, 3,
    2, 2, 5, 2, 1, 1, 41, 5, 5, 2, 236, 8, 1, 2, 11202, 23, 4, 49, 8994, 1, 737, 16, 16, 16, 366, 2, 605, 1, 226, 1,
    149, 5, 1670, 3, 1, 2, 5, 4, 40, 3, 4, 1, 165, 2, 573, 4, 65, 5, 317, 2, 30, 5, 32, 16, 70, 11, 49, 4, 122, 3, 53,
    15, 41, 1, 2, 2, 10, 4, 45, 11, 7, 1, 61, 3, 36, 14, 16, 2, 44, 1, 12, 3, 48, 14, 8, 4, 1, 2, 92, 12, 6, 1, 2, 1,
    157, 12, 21, 4, 55, 2, 1, 7, 2, 2, 2, 3, 9, 1, 10, 2, 2, 7, 3, 5, 67, 9, 1, 1, 2, 1, 1, 4, 1, 5, 1, 1, 14, 2, 82,
    18, 23, 1, 81, 20, 235, 7, 2, 9, 27, 2, 82, 17, 106, 13, 101, 3, 2, 10, 256, 15, 245, 6, 1, 2, 2, 4, 1, 1, 1, 2,
    141, 7, 2, 7, 3, 1, 28, 10, 40, 7, 1, 4, 8, 1, 9, 11, 46, 16, 198, 8, 199, 8, 1, 8, 82, 22, 1, 14, 122, 6, 3, 1, 1,
    2, 1, 7, 1, 1, 66, 5, 1, 2, 1, 5, 88, 1, 258, 4, 9, 2, 1, 1, 48, 7, 3, 5, 23, 1, 5349, 1, 6, 15, 11464, 18, 2496,
    5, 59, 7, 556, 1, 3, 4, 484, 1, 1, 55, 7, 4, 81, 1, 11, 2, 19627, 2, 4705, 46, 2, 23, 480, 2, 60, 5, 3, 6, 8, 8, 2,
    7, 30, 4, 148, 3, 11, 3, 8, 2, 2, 1, 32, 2, 1918, 55, 4, 50, 8, 1, 14, 1, 22, 5, 1, 15, 1360, 7, 1, 17, 2, 7, 1, 2,
    1, 5, 100, 1, 160, 7, 375, 1, 61, 4, 508, 4, 254, 2, 243, 1, 2, 1, 7, 2, 5, 1, 474, 7, 109, 7, 2736, 5,
];

/// Joiners, viramas, prefixed signs, and the starts of Hangul syllables.
const JOINS_NEXT: &[u16] = &[
    1536, 6, 215, 1, 49, 1, 384, 2, 80, 1, 106, 1, 127, 1, 255, 1, 127, 1, 255, 1, 255, 2, 746, 1, 198, 96, 1650, 1,
    653, 1, 227, 1, 102, 1, 1121, 1, 35154, 29, 67, 1, 309, 1, 24392, 1, 1661, 1, 15, 1, 101, 1, 142, 2, 524, 2, 1388,
    2, 1, 1, 261, 1, 60, 6, 15, 1, 684, 1, 443, 1, 63, 1,
];

/// The number of characters that the test for an edge looks back. Without a bound, a long row of flags or marks would
/// cost its square.
const CONTEXT_MAX: usize = 1024;

/// Looks a character up in one of the tables. It is in it if an odd number of ranges ends at or before it.
fn is_in(table: &[u16], character: char) -> bool {
    let mut end = 0;
    let is_passed = |len: &&u16| {
        end += u32::from(**len);
        end <= character.into()
    };
    // Most Chinese and Korean text is far down the table.
    !matches!(character, '\u{3100}'..'\u{a600}' | '\u{ac00}'..'\u{d7a4}')
        && table.iter().take_while(is_passed).count() % 2 == 1
}

/// Returns whether a character belongs to the grapheme before it. Tags and variation selectors lie beyond the table.
fn joins_previous(character: char) -> bool {
    is_in(JOINS_PREVIOUS, character) || matches!(character, '\u{e0020}'..='\u{e01ef}')
}

/// Returns whether a text may be cut at a byte offset. That is so at its ends, and never inside a character.
pub(crate) fn is_grapheme_edge(text: &str, at: usize) -> bool {
    let Some((before, after)) = text.split_at_checked(at) else { return false };
    let Some((last, next)) = before.chars().next_back().zip(after.chars().next()) else { return true };

    // In ASCII and beside a control character, only CR LF holds together.
    if last.is_ascii() && next.is_ascii() || last.is_ascii_control() || next.is_ascii_control() {
        return (last, next) != ('\r', '\n');
    }

    let earlier = before.chars().rev().take(CONTEXT_MAX);
    let is_flag = |half: &char| matches!(half, '\u{1f1e6}'..='\u{1f1ff}');

    // A joiner or a virama among the marks before links the next character, as in emoji and Indic conjuncts.
    let is_linked = !next.is_ascii()
        && earlier.clone().take_while(|mark| joins_previous(*mark)).any(|mark| is_in(JOINS_NEXT, mark));
    // A prefixed sign, or the start of a Hangul syllable, holds on to whatever follows it.
    let is_prefixed = is_in(JOINS_NEXT, last) && !joins_previous(last);

    // A flag is two regional indicators, so an odd number of them before leaves one open.
    !(joins_previous(next)
        || is_linked
        || is_prefixed
        || is_flag(&next) && earlier.take_while(is_flag).count() % 2 == 1)
}

#[cfg(test)]
mod tests {
    use alloc::string::String;
    use alloc::vec::Vec;

    use unicode_segmentation::UnicodeSegmentation as _;

    use super::*;

    #[test]
    fn the_tables_are_those_of_the_library() {
        let contexts: [&[[&str; 2]]; 2] = [&[["a", ""], ["가", ""]], &[["", "가"], ["क", "क"], ["😀", "😀"]]];
        for (table, contexts) in [JOINS_PREVIOUS, JOINS_NEXT].into_iter().zip(contexts) {
            let mut lengths = Vec::new();
            let mut start = 0;
            for character in '\0'..'\u{20000}' {
                let joins = contexts
                    .iter()
                    .any(|[before, after]| std::format!("{before}{character}{after}").graphemes(true).count() == 1);
                if joins != (lengths.len() % 2 == 1) {
                    lengths.push((u32::from(character) - core::mem::replace(&mut start, character.into())) as u16);
                }
            }
            assert_eq!(lengths, table);
        }
    }

    #[test]
    fn no_grapheme_is_cut() {
        let pieces = Vec::from_iter(
            "a\r\n\u{301}\u{200d}\u{fe0f}👩🏽🇩🇪क\u{94d}\u{93f}\u{600}가\u{1100}\u{1161}\u{11a8}\u{e0067}語".chars(),
        );
        for number in 0..pieces.len().pow(4) {
            let text = String::from_iter((0..4).map(|digit| pieces[number / pieces.len().pow(digit) % pieces.len()]));
            for (start, grapheme) in text.grapheme_indices(true) {
                assert!((1..grapheme.len()).all(|inside| !is_grapheme_edge(&text, start + inside)), "{text:?}");
            }
        }
        let ordinary = "é👩🏽‍💻🇩🇪🇫🇷 नमस्ते 한국어 สวัสดี\r\n語";
        assert!(ordinary.grapheme_indices(true).all(|(start, _)| is_grapheme_edge(ordinary, start)));
    }
}
