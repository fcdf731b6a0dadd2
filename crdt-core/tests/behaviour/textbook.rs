//! First guesses that work, with one import.

use crdt_core::textbook::*;

const IDS: [ReplicaId; 2] = [ReplicaId::from_u128(1), ReplicaId::from_u128(2)];

#[test]
fn a_version_counts_each_event_of_each_replica() {
    for events in 0..256_u32 {
        let (mut clock, mut counts) = (VersionVector::new(), [0, 0]);
        for who in (0..8).map(|bit| (events >> bit & 1) as usize) {
            counts[who] += 1;
            assert_eq!(clock.increment(IDS[who]), counts[who]);
            assert_eq!(IDS.map(|id| clock.get(id)), counts);
        }
    }
}

#[test]
fn new_makes_a_state_that_can_be_edited_and_merged() {
    let [mut east, mut west] = IDS.map(Writer::new);
    let (mut a, mut b) = (OrMap::<u8, OrSet<String>>::new(), OrMap::new());
    let _ = a.edit(&mut east, |map| map.entry(1).insert("tea"));
    b.merge(a.clone());
    let _ = a.edit(&mut east, |map| map.remove(&1));
    let _ = b.edit(&mut west, |map| map.entry(1).insert("milk"));
    a.merge(b);
    assert!(a.get(&1).unwrap().iter().eq(["milk"]));
}

/// The compiler's hints use these names, too.
#[test]
fn methods_of_a_users_own_trait_are_still_found() {
    trait Direct {
        fn add(&mut self, element: u8) -> usize;
    }
    impl Direct for Causal<OrSet<u8>> {
        fn add(&mut self, element: u8) -> usize {
            self.edit(&mut Writer::new(IDS[0]), |set| set.insert(element)).0.entry_count()
        }
    }
    trait Read {
        fn read(&self) -> u128;
    }
    impl Read for GCounter {
        fn read(&self) -> u128 {
            self.value()
        }
    }
    assert_eq!((OrSet::new().add(7), GCounter::new().read()), (1, 0));
}
