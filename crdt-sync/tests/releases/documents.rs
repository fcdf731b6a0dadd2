//! The folder of a `Documents`, closed and as a kill has left it.

use crdt_core::{Causal, Document, EditError, LwwRegister, Text, Value, WholeJson, WholeList};
use crdt_sync::app::{Documents, Endpoint};
use crdt_sync::relay::{Relay, RelayConfig};
use tokio::net::TcpListener;

use super::logs::LONG;
use super::samples::Samples;

const UNSENT: &str = "Team/Plans ü";

crdt_core::fields! { struct Plan { name: LwwRegister<String>, title: Text, tasks: WholeList<Text>, view: WholeJson } }

/// Reads through bytes, so that no second type of node is compiled.
fn assert_plan(state: &Causal<Document>, name: &str, tasks: &[&str]) {
    let plan = Causal::<Plan>::decode(&state.encode()).unwrap();
    assert_eq!((plan.name().get().unwrap().as_str(), plan.title().to_string().as_str()), (name, name));
    assert_eq!(Vec::from_iter(plan.tasks().iter().flatten().map(ToString::to_string)), tasks);
    assert_eq!(plan.view().get("/zoom"), Some(Value::Int(2)));
}

fn folders() -> impl Iterator<Item = (Samples, &'static str)> {
    ["documents", "documents-killed"].into_iter().flat_map(|name| Samples::since_fourth().map(move |it| (it, name)))
}

#[tokio::test]
async fn a_folder_of_documents_opens_whole_with_its_versions() {
    for (samples, folder) in folders() {
        let documents = Documents::new(samples.path(folder), None).unwrap();
        assert_eq!(documents.list().unwrap(), [UNSENT, "notes"]);
        assert_eq!(documents.unsent(), [UNSENT]);
        for (name, tasks) in [(UNSENT, &["sent", "unsent"][..]), ("notes", &["sent"])] {
            let doc = documents.open::<Document>(name).await.unwrap();
            let again = doc.node().migrate("title as text", |_, new| {
                new.text("title").push(name);
                Ok::<_, EditError>(())
            });
            assert_eq!(again, Ok(false));
            assert_plan(&doc.node().read_causal(Clone::clone), name, tasks);

            let saved = doc.versions().list().await.unwrap();
            assert_eq!(Vec::from_iter(saved.iter().map(|version| version.name.as_deref())), [Some("Named"), None]);
            let first = doc.versions().view(saved[0].id).await.unwrap();
            assert!(first.lww("name").unwrap().get() == Some(&name.into()) && first.text("title").is_none());
            assert_plan(&doc.versions().view(saved[1].id).await.unwrap(), name, &["sent"]);
        }
    }
}

#[tokio::test]
async fn the_unsent_edits_of_a_closed_document_reach_a_relay() {
    for (samples, folder) in folders() {
        let (mut config, listener) = (RelayConfig::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
        config.data = samples.path("empty");
        let (relay, url) = (Relay::new(config).unwrap(), format!("ws://{}", listener.local_addr().unwrap()));
        let _service = relay.serve(listener);
        let documents = Documents::new(samples.path(folder), Endpoint::new(&url).unwrap()).unwrap();
        documents.synced(LONG).await.unwrap();
        assert!(documents.unsent().is_empty());
        let at_relay = relay.document(UNSENT).await.unwrap().node().read_causal(Clone::clone);
        assert_plan(&at_relay, UNSENT, &["sent", "unsent"]);
        relay.close().await.unwrap();
    }
}
