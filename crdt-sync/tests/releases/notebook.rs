//! What the first two releases lack: trees, rich text, JSON and versions. And the settings of the relay.

use crdt_core::archive::Archive;
use crdt_core::types::tree::Parent;
use crdt_core::{Causal, Json, RichText, Text, Tree, Value};
use crdt_sync::RedbStorage;
use crdt_sync::relay::RelayConfig;

use super::common::{NOW, Stored, config};
use super::samples::Samples;

crdt_core::fields! { struct Notebook { pages: Tree<Text>, body: RichText, settings: Json } }

fn assert_edited(book: &Notebook, times: u8) {
    let depths: Vec<_> = book.pages().descendants(Parent::Root).map(|(_, depth)| depth).collect();
    assert_eq!(depths, [0, 1].repeat(times.into()));
    let body = book.body().main();
    assert_eq!(body.text().to_string(), "Buy milk\n".repeat(times.into()));
    assert_eq!(body.passage(..).marks[0].range, 4..8);
    assert_eq!(book.settings().get("/tags"), Some(Value::List(vec!["red".into(), Value::Int(times.into())])));
}

#[test]
fn a_notebook_opens_whole_in_each_form() {
    for samples in Samples::all().skip(2) {
        let book = Causal::<Notebook>::decode(&samples.bytes("notebook.state")).unwrap();
        assert_edited(&book, 2);
        assert_eq!(serde_json::from_str::<Causal<Notebook>>(&samples.text("notebook.json")).unwrap(), book);

        let versions = Archive::<Notebook>::decode(&samples.bytes("notebook.versions")).unwrap();
        assert_edited(&versions.view(1).unwrap(), 1);
        assert_eq!(versions.view(2).unwrap(), book);

        let mut peer = Stored::empty(20);
        peer.replica.import(&samples.bytes("notebook.parcel"), NOW).unwrap();
        for stored in [peer, Stored::open(RedbStorage::open(samples.path("notebook")).unwrap(), config(), 30)] {
            assert_eq!(**stored.replica.state(), *samples.state("notebook.state"));
        }
    }
}

#[test]
fn each_setting_of_the_manual_is_still_known() {
    for examples in Samples::all().skip(2).map(|samples| samples.list("settings")) {
        assert!(examples.len() >= 12, "{}", examples.len());
        for example in examples {
            RelayConfig::parse(str::from_utf8(&example).unwrap()).unwrap();
        }
    }
}
