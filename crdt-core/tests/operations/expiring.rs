//! The map whose keys expire. Each function fills one, and returns a call.

use std::time::Duration;

use crdt_core::{Causal, Counter, EditError, ExpiringMap, Merge, Timestamp, Writer};

use super::field::id;
use super::table::Call;

type Map = ExpiringMap<u64, Counter>;

const LONG: Duration = Duration::from_hours(1);
/// So many keys expire, one each millisecond from 10 on.
const SHORT_LIVED: u64 = 20;

fn at(ms: u64) -> Timestamp {
    Timestamp::new(ms, 0)
}

/// A map that was loaded, then merged, then rolled back. Its first `size` keys were due early, until a peer touched them.
fn with_a_past(size: u64) -> (Causal<Map>, Writer) {
    let (mut map, mut writer, mut other) = (Causal::<Map>::new(), Writer::new(id(0)), Writer::new(id(1)));
    for key in 0..size + SHORT_LIVED {
        let ttl = Duration::from_millis(key.checked_sub(size).map_or(5, |nth| 10 + nth));
        let _ = map.edit(&mut writer, |map| map.entry(key, at(0), ttl).add(1));
    }
    let (mut peer, mut map) = (map.clone(), Causal::<Map>::decode(&map.encode()).unwrap());
    (0..size).for_each(|key| _ = map.merge(peer.edit(&mut other, |map| map.touch(&key, at(1), LONG)).0));
    for key in 0..size {
        let failed = map.try_edit(&mut writer, |map| {
            map.insert(key, at(0), Duration::from_millis(5)).add(1);
            Err::<(), _>(EditError::TooLarge)
        });
        assert!(failed.is_err());
    }
    (map, writer)
}

pub(super) fn calls(size: u64) -> Call {
    let ((mut map, mut writer), now) = (with_a_past(size), at(9));
    Box::new(move |n| {
        assert!(map.get(&n, now).is_some() && map.contains_key(&n, now) && map.deadline(&n, now).is_some());
        assert!(map.len(now) == map.stored_len() && !map.is_empty(now));
        let _ = map.edit(&mut writer, |map| {
            map.entry(n, now, LONG).add(1);
            assert!(map.touch(&n, now, 2 * LONG) && map.remove(&n) > 0);
            map.insert(n, now, LONG).add(1);
        });
    })
}

pub(super) fn removal(size: u64) -> Call {
    let ((mut map, mut writer), mut ms) = (with_a_past(size), 9);
    Box::new(move |_| {
        ms += 1;
        assert_eq!(map.edit(&mut writer, |map| map.remove_expired(at(ms))).1, 1);
    })
}

pub(super) fn all(size: u64) -> Call {
    let ((mut map, mut writer), now) = (with_a_past(size), at(100));
    Box::new(move |_| {
        assert_eq!((map.iter(now).count() as u64, map.keys(now).last()), (size, Some(&(size - 1))));
        assert_eq!(map.values(now).count(), map.iter_unordered(now).count());
        let _ = map.edit(&mut writer, |map| map.retain(now, |key, _| key % 2 == 0));
        let _ = map.edit(&mut writer, |map| map.clear());
    })
}
