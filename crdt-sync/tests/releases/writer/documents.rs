//! The folder of a `Documents`, closed and as a kill leaves it: with a sent, an unsent and a deleted document.

use std::fs;
use std::path::Path;

use crdt_core::{EditError, LwwRegister, Text, WholeJson, WholeList};
use crdt_sync::app::{Documents, Endpoint};
use crdt_sync::relay::{Relay, RelayConfig};
use tokio::net::TcpListener;

use crate::logs::LONG;

crdt_core::fields! { struct Plan { name: LwwRegister<String>, title: Text, tasks: WholeList<Text>, view: WholeJson } }

pub(crate) async fn write() {
    let (data, listener) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let mut config = RelayConfig::default();
    config.data = data.path().into();
    let (relay, url) = (Relay::new(config).unwrap(), format!("ws://{}", listener.local_addr().unwrap()));
    let _service = relay.serve(listener);

    let documents = Documents::new("documents", Endpoint::new(&url).unwrap()).unwrap();
    for name in ["Team/Plans ü", "notes", "deleted"] {
        let plan = documents.open::<Plan>(name).await.unwrap();
        plan.edit(move |plan, now| plan.name().write(now, name)).await.unwrap();
        plan.versions().save("Named").await.unwrap();
        let migrated = plan
            .node()
            .migrate("title as text", |old, new| Ok::<_, EditError>(new.title().push(old.name().get().unwrap())));
        assert!(migrated.unwrap());
        plan.edit(|plan, _| plan.tasks().push().push("sent")).await.unwrap();
        plan.edit(|plan, now| plan.view().set(now, "/zoom", 2_i64).unwrap()).await.unwrap();
        plan.versions().save(None).await.unwrap();
        plan.synced(LONG).await.unwrap();
        plan.close().await.unwrap();
    }
    documents.force_delete("deleted").await.unwrap();
    documents.pause();
    let plan = documents.open::<Plan>("Team/Plans ü").await.unwrap();
    plan.edit(|plan, _| plan.tasks().push().push("unsent")).await.unwrap();

    fs::create_dir("documents-killed").unwrap();
    for entry in fs::read_dir("documents").unwrap().map(Result::unwrap) {
        fs::copy(entry.path(), Path::new("documents-killed").join(entry.file_name())).unwrap();
    }
    plan.close().await.unwrap();
    assert_eq!(documents.unsent(), ["Team/Plans ü"]);
    drop(documents);
    relay.close().await.unwrap();
}
