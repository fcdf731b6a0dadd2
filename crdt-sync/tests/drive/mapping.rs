//! The table of values in `docs/guides/rust/documents.md`. The package's `mapping.test.mjs` is the other half: each reads what the other wrote.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crdt_core::{Causal, Delta, Writer, plain};
use crdt_sync::app::*;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Shape {
    Dot,
    Ring { id: u8, radius: Float, name: Option<String> },
}
impl Custom for Shape {}

crdt_core::fields! {
    struct All {
        zoom: LwwRegister<Float>,
        nanos: LwwRegister<u64>,
        bytes: LwwRegister<Vec<u8>>,
        pair: LwwRegister<(i8, bool)>,
        empty: LwwRegister<String>,
        shapes: OrSet<Shape>,
        sizes: WholeMap<Float, Text>,
        names: WholeMap<String, WholeList<Text>>,
        pages: Tree<Text>,
        file: WholeJson,
    }
}

#[derive(Serialize, Deserialize, PartialEq, Debug)]
struct Plain {
    zoom: f64,
    nanos: u64,
    bytes: Vec<u8>,
    pair: (i8, bool),
    empty: Option<String>,
    shapes: Vec<Shape>,
    file: BTreeMap<String, f64>,
}

fn vector(name: &str) -> Causal<All> {
    let all: BTreeMap<String, String> = serde_json::from_str(include_str!("../vectors/mapping.json")).unwrap();
    Causal::decode(&STANDARD.decode(&all[name]).unwrap()).unwrap()
}

#[test]
fn rust_and_a_page_read_each_other_s_values() {
    let (twelve, now) = (Float::new(12.0).unwrap(), Timestamp::default());
    let (shapes, file) =
        (vec![Shape::Dot, Shape::Ring { id: 1, radius: twelve, name: None }], [("at".into(), 1e18)].into());
    let data = Plain { zoom: 2.0, nanos: u64::MAX, bytes: vec![1, 2], pair: (-1, true), empty: None, shapes, file };
    let mut own = Causal::<All>::new();
    let _ = own.edit(&mut Writer::new(ReplicaId::from_u128(1)), |all| {
        assert_eq!(all.pages().create(Parent::Root, 0).unwrap().to_id(), "00000000000000000000000000000001:1");
        plain::assign_serde(all, now, &data).unwrap();
        all.sizes().insert(twelve).push("large");
        all.file().set(now, "/at", 10u64.pow(18)).unwrap();
    });
    assert!(own == vector("rust"), "rust: {}", STANDARD.encode(own.encode()));
    for mut state in [own, vector("page")] {
        let json = plain::to_json(&*state);
        assert_eq!(plain::read_as::<Plain>(&*state).unwrap(), data);
        assert_eq!(state.sizes().get(&twelve).flatten().unwrap().to_string(), "large");
        assert!(state.pages().contains(json["pages"]["root"][0]["id"].as_str().unwrap().parse().unwrap()));
        assert_eq!(
            json!(["nanos", "bytes", "pair", "empty", "shapes"].map(|name| &json[name])),
            json!([{ "$int": "18446744073709551615" }, { "$bytes": "AQI=" }, [-1, true], null, ["Dot", { "Ring": { "id": 1, "radius": 12.0, "name": null } }]])
        );
        assert_eq!(
            state.edit(&mut Writer::new(ReplicaId::from_u128(2)), |all| plain::assign_json(all, now, &json).unwrap()).0,
            Delta::new()
        );
    }
}

#[test]
fn a_seed_is_that_of_a_page() {
    let data = json!({ "zoom": 1.5, "names": { "a": ["x", "y"], "b": [] }, "pages": { "root": [{ "data": "Welcome" }] }, "file": { "size": [8, 6] } });
    assert_eq!(seed::<All>(&data).unwrap(), vector("seed"));
}
