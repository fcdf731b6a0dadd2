//! Touched keys of expiring maps keep their values and their later deadlines.

use crdt_core::{Causal, Counter, Delta, ExpiringMap, LwwRegister, Merge as _, OrSet, Timestamp};

use super::samples::Samples;

crdt_core::fields! {
    struct Service {
        hits: ExpiringMap<String, Counter>,
        logins: ExpiringMap<String, LwwRegister<String>>,
        roles: ExpiringMap<String, OrSet<String>>,
    }
}

/// All keys were written with a deadline before this time.
const NOW: Timestamp = Timestamp::new(100_000, 0);
const TOUCHED_UNTIL: Timestamp = Timestamp::new(119_000, 0);

fn assert_content(service: &Service) {
    assert_eq!(service.hits().get("ada", NOW).map(Counter::value), Some(2));
    assert_eq!(service.logins().get("touched", NOW).and_then(LwwRegister::get).unwrap(), "ada");
    assert_eq!(service.logins().deadline("touched", NOW), Some(TOUCHED_UNTIL));
    assert!(service.logins().get("ended", NOW).is_none(), "the removal wins over the touch");
    assert!(service.roles().get("ada", NOW).unwrap().contains("editor"));
}

#[test]
fn touched_keys_show_the_same_in_each_form() {
    for samples in Samples::since_sixth() {
        let service = Causal::<Service>::decode(&samples.bytes("touches.state")).unwrap();
        assert_content(&service);
        assert_eq!(serde_json::from_str::<Causal<Service>>(&samples.text("touches.json")).unwrap(), service);

        let mut merged = Causal::<Service>::new();
        for delta in samples.list("touches.deltas").iter().rev() {
            merged.merge(Delta::<Service>::decode(delta).unwrap());
        }
        assert_eq!(merged, service);
    }
}

#[test]
fn a_map_outside_a_struct_keeps_its_touch() {
    for samples in Samples::since_sixth() {
        let hits = Causal::<ExpiringMap<String, Counter>>::decode(&samples.bytes("touches.alone")).unwrap();
        assert_eq!(hits.get("ada", NOW).map(Counter::value), Some(2));
        assert_eq!(hits.deadline("ada", NOW), Some(TOUCHED_UNTIL));
    }
}
