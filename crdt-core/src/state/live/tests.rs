use super::*;
use alloc::collections::BTreeMap;

const A: ReplicaId = ReplicaId::from_u128(1);

fn dot(counter: u64) -> Dot {
    Dot::known(A, counter)
}

#[test]
fn places_are_found_whatever_the_order_of_inserts_and_removals() {
    let mut live = Live::<u32>::with_seed(0);
    let mut plain = BTreeMap::new();
    let mut state = 1u64;
    for step in 0..20_000u64 {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let counter = (state >> 33) % 3_000 + 1;
        if state >> 20 & 1 == 0 {
            // For a while places lie on a line, then here and there.
            let place = if step % 5_000 < 2_500 { counter as u32 + 7 } else { step as u32 };
            let new = live.insert(dot(counter), place);
            assert_eq!(new, !plain.contains_key(&counter));
            plain.entry(counter).or_insert(place);
        } else {
            assert_eq!(live.remove(dot(counter)), plain.remove(&counter));
        }
        assert_eq!(live.len(), plain.len());
    }

    assert!(live.iter().map(|(dot, place)| (dot.counter(), *place)).eq(plain.iter().map(|(k, v)| (*k, *v))));
    assert_eq!(live.digest(), plain.keys().map(|k| DotRun::from(dot(*k)).digest()).fold(0, u64::wrapping_add));
    assert_eq!(live.to_dot_set(), plain.keys().map(|k| dot(*k)).collect());
}

#[test]
fn places_along_any_axis_need_no_list() {
    let line = |axis: u8, first: u64| {
        let mut live = Live::<(u32, (u32, ()))>::with_seed(0);
        let start = (3, (u32::MAX - 2, ()));
        // From the middle, so that the origin lies before all of them.
        let counters = || (first..first + 100).chain((1..first).rev());
        for counter in counters() {
            live.insert(dot(counter), start.along(axis, counter as u32));
        }
        assert!(counters().all(|n| live.get(dot(n)).as_deref() == Some(&start.along(axis, n as u32))));
        let listed = live.heap_bytes();
        live.insert(dot(200), (9, (9, ())));
        assert_eq!(live.get(dot(200)).as_deref(), Some(&(9, (9, ()))));
        assert!(counters().all(|n| live.get(dot(n)).as_deref() == Some(&start.along(axis, n as u32))));
        (listed, live.heap_bytes())
    };
    for axis in 0..=2 {
        let (along, bent) = line(axis, 40);
        assert_eq!(along, 0);
        assert!(bent > 0);
    }
}

#[test]
fn masks_agree_with_membership() {
    // A run may begin and end with the first or the last counter of a page.
    let several = [(1, 3), (60, 70), (250, 256), (300, 511), (513, 513), (767, 768), (800, 3_000)];
    // One run alone, before, in and after the page: a run that ended before the page once underflowed.
    for spans in [&several[..], &[], &[(1, 3)], &[(250, 700)], &[(3_000, 3_300)]] {
        let mut runs = Runs::default();
        for (first, last) in spans {
            runs.insert(Run { first: *first, last: *last });
        }
        for number in 0..14 {
            let mask = mask(&runs, number);
            for at in 0..PAGE {
                assert_eq!(
                    mask[at as usize / 64] >> (at % 64) & 1 == 1,
                    runs.contains(number * PAGE + at),
                    "{number} {at}"
                );
            }
        }
    }
}

#[test]
fn a_page_that_is_missing_between_others_is_not_found() {
    let mut live = Live::<u32>::with_seed(9);
    let pages = [0, 1, 2, 30, 31, 90, 91];
    for page in pages {
        live.insert(dot(page * PAGE + 5), page as u32);
    }
    for page in 0..95 {
        let held = live.get(dot(page * PAGE + 5)).map(Cow::into_owned);
        assert_eq!(held, pages.contains(&page).then_some(page as u32), "{page}");
    }
    assert_eq!(live.seed(), 9);
}

#[test]
fn few_of_many_are_sparse() {
    let mut live = Live::<u32>::with_seed(0);
    let all = SPARSE_PEAK_MIN as u64 + 1;
    let few = (SPARSE_PEAK_MIN / SPARSE_FACTOR) as u64;
    (1..=all).for_each(|n| assert!(live.insert(dot(n), 0)));
    for left in (few..all).rev() {
        assert!(!live.is_sparse(), "{left}");
        live.remove(dot(left + 1));
    }

    // Few dots that were never many are not.
    let mut small = Live::<u32>::with_seed(0);
    (1..all).for_each(|n| assert!(small.insert(dot(n), 0)));
    (2..all).for_each(|n| assert_eq!(small.remove(dot(n)), Some(0)));
    assert!(live.is_sparse() && !small.is_sparse());

    // At the bound itself they are not, either.
    let mut even = Live::<u32>::with_seed(0);
    (1..=all + 7).for_each(|n| assert!(even.insert(dot(n), 0)));
    (few + 2..=all + 7).for_each(|n| assert_eq!(even.remove(dot(n)), Some(0)));
    assert!(even.len * SPARSE_FACTOR == even.peak && !even.is_sparse());
}

#[test]
fn runs_of_a_page_are_whole() {
    let mut live = Live::<u32>::with_seed(0);
    let runs = [(PAGE, PAGE + 1), (PAGE + 3, PAGE + 3), (PAGE + 60, PAGE + 70), (2 * PAGE - 1, 2 * PAGE - 1)];
    for (first, last) in runs {
        (first..=last).for_each(|counter| assert!(live.insert(dot(counter), 0)));
    }
    let page = live.rows.get(A).unwrap().0.iter().next().unwrap();
    let counters = |(first, len)| (PAGE + first as u64, PAGE + (first + len) as u64 - 1);
    assert!(bit_runs(page.bits).map(counters).eq(runs));
}

/// The first and the new place lie on a line along one axis, but the one between them on another.
#[test]
fn a_place_beside_the_line_keeps_its_own() {
    let mut live = Live::<(u32, (u32, ()))>::with_seed(0);
    let places = [(3, (9, ())), (4, (9, ())), (3, (11, ()))];
    (1..).zip(places).for_each(|(counter, place)| assert!(live.insert(dot(counter), place)));
    (1..).zip(places).for_each(|(counter, place)| assert_eq!(live.get(dot(counter)).as_deref(), Some(&place)));
}

/// As somebody types here and there: whatever the order of inserts and removals, by run and by dot.
#[test]
fn places_that_change_now_and_then_are_kept_by_stretches() {
    let mut live = Live::<u32>::with_seed(0);
    let mut plain = BTreeMap::new();
    let mut state = 1u64;
    for step in 0..6_000u64 {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let first = (state >> 33) % 1_500 + 1;
        let dots = DotRun::known(dot(first), (state >> 20) % 40 + 1);
        let counters = first..first + dots.len();
        if counters.clone().all(|counter| !plain.contains_key(&counter)) {
            assert!(live.insert_run(dots, step as u32 / 7));
            plain.extend(counters.map(|counter| (counter, step as u32 / 7)));
        } else {
            counters.for_each(|counter| assert_eq!(live.remove(dot(counter)), plain.remove(&counter)));
        }
    }
    assert!(live.iter().map(|(dot, place)| (dot.counter(), *place)).eq(plain.iter().map(|(k, v)| (*k, *v))));
    let mut runs = Vec::new();
    live.unseen_by(&DotSet::new(), |dots, place| runs.push((dots, *place)));
    let dots = runs.iter().flat_map(|(dots, place)| dots.iter().map(|dot| (dot.counter(), *place)));
    assert!(dots.eq(plain.iter().map(|(k, v)| (*k, *v))));

    let mut typed = Live::<u32>::with_seed(0);
    (1..=10_000).for_each(|counter| assert!(typed.insert(dot(counter), counter as u32 / 50)));
    assert!(typed.heap_bytes() < 10_000, "{}", typed.heap_bytes());
}

/// Dots of one place come and go as runs, whatever else lies in their pages.
#[test]
fn runs_of_one_place_are_kept_as_single_dots_are() {
    let run = |first, last| DotRun::known(dot(first), last - first + 1);
    let mut by_run = Live::<u32>::with_seed(0);
    let mut by_dot = Live::<u32>::with_seed(0);
    let mut put = |dots: DotRun, place| {
        assert!(by_run.insert_run(dots, place));
        dots.iter().for_each(|dot| assert!(by_dot.insert(dot, place)));
    };
    for (first, last, place) in [(10, 700, 3), (1, 5, 4), (6, 9, 3), (701, 701, 5), (800, 900, 3)] {
        put(run(first, last), place);
    }

    let same = |one: &Live<u32>, other: &Live<u32>| {
        assert!(one.iter().eq(other.iter()));
        assert_eq!((one.len(), one.digest()), (other.len(), other.digest()));
    };
    same(&by_run, &by_dot);
    assert!(!by_run.clone().insert_run(run(600, 750), 3), "some are there");

    // The later ones have holes, or reach far beyond the last page.
    for (first, last) in [(20, 30), (300, 700), (2, 4), (300, 310), (10, 750), (1, 1 << 40)] {
        let mut gone = Vec::new();
        by_run.drain(run(first, last), &mut |dots, place| gone.extend(dots.iter().map(|dot| (dot, *place))));
        let one_by_one = run(first, last.min(2_000)).iter().filter_map(|dot| Some((dot, by_dot.remove(dot)?)));
        assert_eq!(gone, one_by_one.collect::<Vec<_>>());
        same(&by_run, &by_dot);
    }
    assert_eq!(by_run.len(), 0);
}

#[test]
fn what_is_kept_follows_what_is_live() {
    let mut live = Live::<u32>::with_seed(0);
    for counter in 1..=1_000_000 {
        live.insert(dot(counter), counter as u32);
        if counter > 100 {
            live.remove(dot(counter - 100));
        }
    }
    assert_eq!(live.len(), 100);
    assert!(live.heap_bytes() < 8_000, "{}", live.heap_bytes());
}

#[test]
fn a_claimed_run_of_any_length_costs_only_what_is_live() {
    let mut live = Live::<u32>::with_seed(0);
    live.insert(dot(5), 1);
    live.insert(dot(1 << 40), 2);
    let mut claimed = DotSet::new();
    claimed.insert_run(A, 2, 1 << 48);
    let mut found = Vec::new();
    live.among(&claimed, |dots, _| found.extend(dots.iter().map(Dot::counter)));
    assert_eq!(found, [5, 1 << 40]);
}

#[test]
fn full_pages_of_one_place_are_visited_as_one_run() {
    let pages = |first, count| DotRun::known(dot(first * PAGE), count * PAGE);
    let mut live = Live::<u32>::with_seed(0);
    // A run ends at another place, at a missing page, and at a dot that was seen.
    for (dots, place) in [(pages(1, 3), 1), (pages(4, 2), 2), (pages(7, 5), 2)] {
        assert!(live.insert_run(dots, place));
    }
    let mut runs = Vec::new();
    live.unseen_by(&DotSet::from_iter([dot(9 * PAGE)]), |dots, place| runs.push((dots, *place)));
    let rest = DotRun::known(dot(9 * PAGE + 1), PAGE - 1);
    assert_eq!(runs, [(pages(1, 3), 1), (pages(4, 2), 2), (pages(7, 2), 2), (rest, 2), (pages(10, 2), 2)]);
}
