//! Expiring maps and merged fields keep their values and their deadlines.

use crdt_core::lattice::Max;
use crdt_core::types::register::Merged;
use crdt_core::{Causal, Counter, Delta, ExpiringMap, LwwRegister, Merge as _, Timestamp, Writer};

use super::common::id;
use super::samples::Samples;

crdt_core::fields! {
    struct Service {
        hits: ExpiringMap<String, Counter>,
        logins: ExpiringMap<String, LwwRegister<String>>,
        peaks: Merged<(Option<Max<u64>>, Option<Max<u64>>)>,
    }
}

fn second(second: u64) -> Timestamp {
    Timestamp::new(second * 1_000, 0)
}

fn assert_content(service: &Service) {
    let now = second(100);
    assert_eq!(service.hits().get("ada", now).map(Counter::value), Some(5));
    assert_eq!(service.logins().get("refreshed", now).and_then(LwwRegister::get).unwrap(), "ada");
    assert_eq!(service.logins().deadline("refreshed", now), Some(second(119)));
    assert_eq!(service.logins().stored_len(), 1, "the expired login stays removed");
    assert_eq!(service.peaks().get(), Some((Some(Max(7)), Some(Max(9)))));
}

#[test]
fn expiring_maps_and_merged_fields_show_the_same_in_each_form() {
    for samples in Samples::since_fifth() {
        let service = Causal::<Service>::decode(&samples.bytes("service.state")).unwrap();
        assert_content(&service);
        assert_eq!(serde_json::from_str::<Causal<Service>>(&samples.text("service.json")).unwrap(), service);

        let mut merged = Causal::<Service>::new();
        for delta in samples.list("service.deltas").iter().rev() {
            merged.merge(Delta::<Service>::decode(delta).unwrap());
        }
        assert_content(&merged);
        assert_eq!(merged, service);
    }
}

#[test]
fn stored_keys_expire_at_their_deadline() {
    for samples in Samples::since_fifth() {
        let mut service = Causal::<Service>::decode(&samples.bytes("service.state")).unwrap();
        let mut writer = Writer::new(id(3));
        let mut expire = |now| service.edit(&mut writer, |service| service.logins().remove_expired(now)).1;
        assert_eq!(expire(second(118)), 0);
        assert_eq!(expire(second(119)), 1);
    }
}
