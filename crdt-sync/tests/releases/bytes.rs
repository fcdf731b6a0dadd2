//! Canonical bytes. Their meaning is spelled out here; the other tests compare with decoded states.

use std::assert_matches;

use crdt_core::clocks::{DotSet, Summary};
use crdt_core::codec::{Kind, decode};
use crdt_core::lattice::Max;
use crdt_core::types::Anchor;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::values::Float;
use crdt_core::{Causal, Delta, Document, GCounter, GSet, LwwRegister, Merge as _, PnCounter, Value, VersionVector};
use crdt_test_cases::few_or_full;

use super::common::id;
use super::samples::Samples;

#[test]
fn every_data_type_means_what_it_meant() {
    for samples in Samples::all() {
        let state = samples.state("state");
        let kinds = &Kind::ALL[..if samples.is_first() { 14 } else { 17 }];
        assert!(kinds.iter().all(|kind| state.iter().any(|(_, node)| node.kind() == *kind)));
        assert_eq!(state.g_counter("views").unwrap().value(), 3);
        assert_eq!(state.pn_counter("score").unwrap().value(), -2);
        assert_eq!([1, 2].map(|holder| state.bounded_counter("seats").unwrap().available(id(holder))), [5, 4]);
        assert_eq!(state.counter("likes").unwrap().value(), -6);
        assert_eq!(state.lww("title").unwrap().get(), Some(&"Größe".into()));
        assert_eq!(state.register("owner").unwrap().values().len(), 2);
        assert!(state.flag("open").unwrap().is_set() && state.dw_flag("public").unwrap().is_set());
        assert!(state.g_set("values").unwrap().contains(&decode::<Value>(&samples.list("plain")[6]).unwrap()));
        assert!((0..40).all(|number| state.set("numbers").unwrap().contains(&Value::Int(number)) == (number != 7)));
        assert!(state.rw_set("members").unwrap().iter().eq([&Value::from("ada")]));
        assert_eq!(state.map("stock").unwrap().counter("milk").unwrap().value(), 2);
        let setting = |name: &str| state.lww_map("settings").unwrap().get(&Value::from(name)).cloned();
        assert_eq!(["theme", "font"].map(setting), [Some("dark".into()), None]);
        assert_eq!(*state.record("address").unwrap().register("city").unwrap().values()[0], Value::from("Oslo"));
        if !samples.is_first() {
            assert_eq!(state.grow_map("halls").unwrap().g_counter("east").unwrap().value(), 8);
            assert_eq!(state.text("note").unwrap().to_string(), "hello 🌍");
            let chores =
                state.list("chores").unwrap().data().map(|item| item.register(()).unwrap().values()[0].clone());
            assert!(chores.eq(["cook", "wash"].map(Value::from)));
        }
    }
}

#[test]
fn deltas_sets_of_dots_anchors_and_serde_fit_their_state() {
    for samples in Samples::all() {
        let (state, dots, mut merged) =
            (samples.state("alone.state"), samples.list("alone.dots"), Causal::<Document>::new());
        for delta in samples.list("alone.deltas") {
            merged.merge(Delta::<Document>::decode(&delta).unwrap());
        }
        assert_eq!(merged, state);
        assert_eq!(serde_json::from_str::<Causal<Document>>(&samples.text("alone.json")).unwrap(), state);
        assert_eq!(decode::<DotSet>(&dots[0]), Ok(state.live()));
        assert_eq!(decode::<VersionVector>(&dots[1]), Ok(state.seen().version()));
        assert_eq!(decode::<Summary>(&dots[2]), Ok(state.summary()));
        if !samples.is_first() {
            assert_eq!(
                state.text("note").unwrap().resolve(&decode::<Anchor>(&samples.bytes("alone.anchor")).unwrap()),
                3
            );
        }
    }
}

#[test]
fn values_that_merge_by_themselves_are_read() {
    for plain in Samples::all().map(|samples| samples.list("plain")) {
        assert_eq!(decode::<GCounter>(&plain[0]).unwrap().value(), 3);
        assert_eq!(decode::<PnCounter>(&plain[1]).unwrap().value(), -4);
        assert_eq!(decode::<BoundedCounter>(&plain[2]).unwrap().available(id(1)), 5);
        assert!(decode::<GSet<u64>>(&plain[3]).unwrap().contains(&6));
        assert_eq!(decode::<LwwRegister<u64>>(&plain[4]).unwrap().get(), Some(&7));
        assert_eq!(decode::<Max<u64>>(&plain[5]), Ok(Max(8)));
        let Ok(Value::List(values)) = decode(&plain[6]) else { panic!("no list") };
        let float = Value::Float(Float::new(1.5).unwrap());
        assert_eq!(
            values[..6],
            [Value::Null, Value::Bool(true), Value::Int(-300), float, "text".into(), Value::Bytes(vec![0, 255])]
        );
        assert_matches!(values[6], Value::Record(_));
    }
}

#[test]
fn many_structs_with_many_fields_are_read_in_each_spelling_and_in_no_other() {
    let wide = Samples::second().state("wide.state");
    assert_eq!(wide.live_len(), 300);
    for samples in Samples::all() {
        let bytes = samples.bytes("wide.state");
        assert_eq!(bytes.len() > 300 * 300, samples.is_first());
        assert_eq!(samples.state("wide.state"), wide);
        assert_eq!(Delta::decode(&samples.bytes("wide.delta")), Ok(wide.to_delta()));
        assert!(Causal::<Document>::decode(&bytes[..bytes.len() - 1]).is_err());
        assert!(Causal::<Document>::decode(&[&bytes[..], &[0]].concat()).is_err());
    }
}

/// The decoders that no fuzz target reaches.
#[test]
fn stored_bytes_that_are_cut_or_have_a_bit_flipped_cause_no_panic() {
    let samples = Samples::all().last().unwrap();
    type Accepts = fn(&[u8]) -> bool;
    let decoders: [(Vec<u8>, Accepts); 4] = [
        (samples.bytes("own.meta"), |bytes| crdt_sync::store::Meta::decode(bytes).is_ok()),
        (samples.list("own.log").remove(0), |bytes| crdt_sync::internal::Record::<Document>::decode(bytes).is_ok()),
        (samples.bytes("voter.token"), |bytes| String::from_utf8_lossy(bytes).parse::<crdt_sync::Token>().is_ok()),
        (samples.bytes("notebook.json"), |bytes| serde_json::from_slice::<Causal<Document>>(bytes).is_ok()),
    ];
    for (bytes, accepts) in decoders {
        assert!(accepts(&bytes));
        let places = (0..bytes.len()).step_by(if bytes.len() > 1_000 { few_or_full(23, 1) } else { 1 });
        let mut refused = 0;
        for at in places.clone() {
            let flipped = [&bytes[..at], &[bytes[at] ^ 1 << (at % 8)], &bytes[at + 1..]].concat();
            refused += usize::from(!accepts(&flipped)) + usize::from(!accepts(&bytes[..at]));
        }
        assert!(refused > places.len(), "{refused} of {}", 2 * places.len());
    }
}
