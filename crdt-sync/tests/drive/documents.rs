//! The documents of a user, with a real relay. Only the relay has a runtime of the test's.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crdt_core::Causal;
use crdt_sync::app::*;
use crdt_sync::drive::documents::DocSnapshot;
use crdt_test_cases::{env_or, few_or_full};
use serde_json::json;

use super::relay::{Running, relay};

const LONG: Duration = Duration::from_mins(1);
const RULES: &str = "wildcards = true\n[api]\nadmins = ['a word that only admins know']\n[versions]\n[documents.'*']\ntokens = 'writer'\nreaders = 'reader'";

crdt_core::fields! { struct Note { title: Text, marks: OrSet<u64>, zoom: LwwRegister<Float> } }

struct World {
    relay: Running,
    runtime: tokio::runtime::Runtime,
    folder: tempfile::TempDir,
}

impl World {
    fn new(settings: &str) -> Self {
        let (runtime, folder) = (tokio::runtime::Runtime::new().unwrap(), tempfile::tempdir().unwrap());
        Self {
            relay: runtime.block_on(relay(&folder.path().join("relay"), &format!("{settings}\n{RULES}"))),
            runtime,
            folder,
        }
    }

    fn at(&self, device: &str) -> PathBuf {
        self.folder.path().join(device)
    }

    fn server(&self, token: &str) -> Endpoint {
        Endpoint::new(&self.relay.address).unwrap().fixed_token(token)
    }

    fn device(&self, name: &str) -> Documents {
        Documents::new(self.at(name), self.server("writer")).unwrap()
    }
}

fn synced(documents: &Documents, name: &str) -> Doc<Note> {
    let doc = documents.open(name).wait().unwrap();
    doc.synced(LONG).wait().unwrap();
    doc
}

fn typed(documents: &Documents, name: &str, text: &str) -> Doc<Note> {
    let doc = documents.open::<Note>(name).wait().unwrap();
    doc.edit(|note, _| note.title().push(text)).wait().unwrap();
    doc
}

fn title(doc: &Doc<Note>) -> String {
    doc.read(|note| note.title().to_string())
}

#[track_caller]
fn until(mut done: impl FnMut() -> bool) {
    let end = Instant::now() + LONG;
    while !done() {
        assert!(Instant::now() < end);
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn files(folder: &Path) -> impl Iterator<Item = PathBuf> {
    std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path())
}

#[test]
fn whatever_a_user_does_each_edit_reaches_the_relay_or_is_named_as_unsent() {
    let seeds = env_or("DOCUMENTS_SEEDS", few_or_full(1, 4));
    let first: u64 = std::env::var("SEED").map_or(0, |seed| seed.parse().unwrap());
    for seed in first..first + seeds {
        let (world, mut below) = (World::new(""), dice(seed));
        let (mut device, mut documents, colleague) = (0, world.device("0"), world.device("colleague"));
        let (mut open, mut written) = (BTreeMap::new(), BTreeMap::<String, BTreeSet<u64>>::new());
        for step in 1..80 {
            let name = format!("notes/{}", below(4));
            match below(14) {
                dice @ 0..6 => {
                    let doc = if dice == 0 { &colleague } else { &documents }.open::<Note>(&name).wait().unwrap();
                    doc.edit(|note, _| note.marks().insert(step)).wait().unwrap();
                    written.entry(name.clone()).or_default().insert(step);
                    open.extend((dice > 2).then_some((name, doc)));
                }
                6 => drop(open.remove(&name)),
                7 => documents.pause(),
                8 => documents.resume(),
                9 => drop(documents.delete(&name).wait().unwrap()),
                10 if documents.logout().wait().unwrap() == Removal::Done => {
                    assert_eq!(documents.list().unwrap(), [""; 0])
                }
                10 | 11 => drop(documents.synced(Duration::from_millis(below(100))).wait()),
                dice => {
                    open.clear();
                    drop(documents);
                    // A copy takes new ids, as a store does after a reboot.
                    if dice == 13 {
                        let [from, to] = [device, step].map(|device| world.at(&device.to_string()));
                        std::fs::create_dir(&to).unwrap();
                        std::fs::copy(from.join("documents.sqlite"), to.join("documents.sqlite")).unwrap();
                        device = step;
                    }
                    documents = world.device(&device.to_string());
                }
            }
        }
        open.clear();
        documents.resume();
        for all in [&documents, &colleague] {
            all.synced(LONG).wait().unwrap_or_else(|error| panic!("seed {seed}: {error}: {all:?} {:?}", all.unsent()));
            assert_eq!(all.logout().wait().unwrap(), Removal::Done);
        }
        for (name, marks) in written {
            assert_eq!(
                synced(&documents, &name).read(|note| BTreeSet::from_iter(note.marks().iter().copied())),
                marks,
                "seed {seed}"
            );
        }
    }
}

#[test]
fn a_crash_forgets_no_unsent_edit_and_a_logout_leaves_no_trace() {
    let world = World::new("");
    let offline = Documents::new(world.at("before"), None).unwrap();
    let (_edited, _empty) = (typed(&offline, "a", "code-4711"), offline.open::<Note>("b").wait().unwrap());
    assert_eq!(Documents::new(world.at("before"), None).unwrap_err().kind(), ErrorKind::Busy);
    std::fs::create_dir(world.at("after")).unwrap();
    for name in ["documents.sqlite", "documents.sqlite-wal"] {
        std::fs::copy(world.at("before").join(name), world.at("after").join(name)).unwrap();
    }
    let restarted = Documents::new(world.at("after"), None).unwrap();
    assert_eq!(
        (restarted.logout().wait().unwrap(), restarted.status()),
        (Removal::Unsent(vec!["a".into()]), Status::Offline)
    );
    drop(restarted);

    let (online, other) = (world.device("after"), world.device("other"));
    online.synced(LONG).wait().unwrap();
    assert_eq!(title(&synced(&other, "a")), "code-4711");
    let doc = synced(&online, "a");
    doc.versions().save("kept").wait().unwrap();
    typed(&other, "a", "!");
    until(|| title(&doc).ends_with('!'));
    online.pause();
    assert_eq!(online.logout().wait().unwrap(), Removal::Done, "what has arrived is not unsent");
    assert_eq!(doc.undo().wait().unwrap_err().kind(), ErrorKind::Closed);
    assert!(
        files(&world.at("after"))
            .all(|file| !std::fs::read(file).unwrap().windows(9).any(|bytes| bytes == b"code-4711"))
    );
}

/// The unsent documents after a crash now. The copy is that of one transaction.
fn unsent_after_a_crash(world: &World, device: &str) -> Vec<String> {
    let copy = tempfile::tempdir().unwrap();
    let store = rusqlite::Connection::open_with_flags(
        world.at(device).join("documents.sqlite"),
        rusqlite::OpenFlags::SQLITE_OPEN_READ_ONLY,
    )
    .unwrap();
    store.execute("VACUUM INTO ?", [copy.path().join("documents.sqlite").to_str()]).unwrap();
    Documents::new(copy.path(), None).unwrap().unsent()
}

fn dice(mut state: u64) -> impl FnMut(u64) -> u64 {
    move |bound| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    }
}

fn has_mark(doc: &Doc<Note>, mark: u64) -> bool {
    doc.read(|note| note.marks().contains(&mark))
}

#[test]
fn a_reader_has_no_unsent_edits_at_any_moment() {
    for (seed, token) in [(0, "reader"), (1, "writer")] {
        let (world, mut below) = (World::new(""), dice(seed));
        let writer = synced(&world.device("writer"), "a");
        for run in 0..5 {
            let documents = Documents::new(world.at("reader"), world.server(token)).unwrap();
            assert_eq!(documents.unsent(), [""; 0], "seed {seed}, after run {run}");
            let doc = documents.open::<Note>("a").wait().unwrap();
            for step in 0..=below(6) {
                let mark = 10 * run + step;
                // What is written in a pause comes in a repair, and the rest is pushed.
                let pauses = below(4) == 0;
                if pauses {
                    documents.pause();
                }
                writer.edit(|note, _| note.marks().insert(mark)).wait().unwrap();
                if pauses {
                    writer.synced(LONG).wait().unwrap();
                    documents.resume();
                }
                if below(4) > 0 {
                    until(|| has_mark(&doc, mark));
                }
                assert_eq!(documents.unsent(), [""; 0], "seed {seed}, mark {mark}");
                assert_eq!(unsent_after_a_crash(&world, "reader"), [""; 0], "seed {seed}, mark {mark}");
            }
        }
        assert_eq!(Documents::new(world.at("reader"), None).unwrap().logout().wait().unwrap(), Removal::Done);
    }
}

#[test]
fn what_the_relay_lacks_is_unsent_whatever_other_links_confirm() {
    use crdt_sync::drive::{Node, websocket};
    for seed in 0..2 {
        let (world, mut below) = (World::new(""), dice(seed));
        let colleague = synced(&world.device("colleague"), "a");
        let config = crdt_sync::Config::new(crdt_sync::ScopeId::named("a"));
        let neighbour = Node::<Note>::open(crdt_sync::MemoryStorage::new(), config).unwrap();
        let listener = world.runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let _service = world.runtime.block_on(async { websocket::listen(&neighbour, listener) });
        let mut lacked = Vec::new();
        for run in 0..8 {
            // The relay takes edits only in the last run of each four. Before, it is out of reach, or the token only reads.
            let (writes, reads) = (run % 4 == 3, below(2) == 0);
            let server = (writes || reads).then(|| world.server(if writes { "writer" } else { "reader" }));
            if run > 0 {
                assert_eq!(
                    unsent_after_a_crash(&world, "laptop").is_empty(),
                    lacked.is_empty(),
                    "seed {seed}, run {run}"
                );
            }
            let documents = Documents::new(world.at("laptop"), server).unwrap();
            let doc = documents.open::<Note>("a").wait().unwrap();
            let _link = world.runtime.block_on(async { websocket::connect(doc.node(), &address) });
            for mark in 10 * run..=10 * run + below(3) {
                match below(3) {
                    0 => drop(doc.edit(|note, _| note.marks().insert(mark)).wait().unwrap()),
                    1 => drop(neighbour.edit(|note| note.marks().insert(mark)).wait().unwrap()),
                    _ => {
                        colleague.edit(|note, _| note.marks().insert(mark)).wait().unwrap();
                        until(|| !(writes || reads) || has_mark(&doc, mark));
                        continue;
                    }
                }
                lacked.push(mark);
                until(|| has_mark(&doc, mark) && neighbour.read(|note| note.marks().contains(&mark)));
                assert!(doc.node().spread(1, LONG).wait());
                if !writes {
                    assert_eq!(documents.unsent(), ["a"], "seed {seed}, mark {mark}");
                    assert_ne!(doc.status(), Status::Synced, "seed {seed}, mark {mark}");
                    until(|| unsent_after_a_crash(&world, "laptop") == ["a"]);
                }
            }
            if writes {
                documents.synced(LONG).wait().unwrap();
                lacked.drain(..).for_each(|mark| until(|| has_mark(&colleague, mark)));
            }
        }
    }
}

#[test]
fn update_keeps_unknown_fields_with_their_rows() {
    crdt_core::fields! { struct Task { label: Text, owner: Text } }
    crdt_core::fields! { struct Plan { tasks: WholeList<Task> } }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Row {
        #[serde(rename = "$itemId")]
        id: Option<Dot>,
        label: String,
    }
    type Form = BTreeMap<String, Vec<Row>>;
    let folder = tempfile::tempdir().unwrap();
    let doc = Documents::new(folder.path(), None).unwrap().open::<Plan>("a").wait().unwrap();
    let new = |label: &str| Row { id: None, label: label.into() };
    doc.plant(&seed(&Form::from([("tasks".into(), vec![new("room")])])).unwrap()).wait().unwrap();
    doc.edit(|plan, _| plan.tasks().at(0).owner().push("Ada")).wait().unwrap();
    doc.update(|form: &mut Form| {
        let tasks = form.get_mut("tasks").unwrap();
        tasks[0].label = "venue".into();
        tasks.insert(0, new("room"));
    })
    .wait()
    .unwrap();
    assert_eq!(doc.to_json()["tasks"], json!([{ "label": "room", "owner": "" }, { "label": "venue", "owner": "Ada" }]));

    #[derive(serde::Serialize, serde::Deserialize)]
    struct Bare {
        label: String,
    }
    let unclear =
        doc.update(|form: &mut BTreeMap<String, Vec<Bare>>| form.get_mut("tasks").unwrap()[1].label = "cake".into());
    assert_eq!(unclear.wait().unwrap_err().kind(), ErrorKind::InvalidData);
}

#[test]
fn each_refusal_has_its_status_and_its_kind_of_error() {
    let world = World::new("document_bytes_max = 100_000");
    let ends_as = |doc: &Doc<Note>, status, kind| {
        until(|| doc.status() == status);
        assert_eq!(doc.synced(Duration::from_millis(50)).wait().unwrap_err().kind(), kind);
    };
    let token = Arc::new(Mutex::new("wrong"));
    let current = Arc::clone(&token);
    let server = world.server("").token(move || std::future::ready(Ok(current.lock().unwrap().to_string())));
    let documents = Documents::new(world.at("laptop"), server).unwrap();
    let sign_in = |word| {
        *token.lock().unwrap() = word;
        documents.resume();
    };
    let doc = typed(&documents, "a", "Plan");
    ends_as(&doc, Status::SignInAgain, ErrorKind::Unauthorized);
    assert!(!doc.node().health().is_well());
    sign_in("reader");
    ends_as(&doc, Status::ReadOnly, ErrorKind::Forbidden);
    sign_in("writer");
    doc.synced(LONG).wait().unwrap();
    assert!(doc.node().health().is_well());
    ends_as(
        &typed(&documents, "large", &String::from_iter((0..60_000).map(|n| n.to_string()))),
        Status::OverQuota,
        ErrorKind::OverQuota,
    );
    until(|| documents.status() == Status::OverQuota);
    documents.force_delete("large").wait().unwrap();

    let mut admin = std::net::TcpStream::connect(&world.relay.address).unwrap();
    admin.write_all(b"DELETE /v1/documents/a HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer a word that only admins know\r\n\r\n").unwrap();
    admin.read_exact(&mut [0]).unwrap();
    ends_as(&doc, Status::Deleted, ErrorKind::Deleted);
    documents.resume();
    ends_as(&doc, Status::Deleted, ErrorKind::Deleted);
    assert_eq!(title(&doc), "Plan");

    let listener = world.runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let config = crdt_sync::Config { schema: 2, ..crdt_sync::Config::new(crdt_sync::ScopeId::named("a")) };
    let newer = crdt_sync::drive::Node::<Note>::open(crdt_sync::MemoryStorage::new(), config).unwrap();
    let older =
        Documents::new(world.at("older"), Endpoint::new(&listener.local_addr().unwrap().to_string()).unwrap()).unwrap();
    let service = world.runtime.block_on(async { crdt_sync::drive::websocket::listen(&newer, listener) });
    let doc = typed(&older, "a", "");
    ends_as(&doc, Status::UpdateNeeded, ErrorKind::Incompatible);
    drop(service);
    newer.close().wait().unwrap();
    older.resume();
    ends_as(&doc, Status::Offline, ErrorKind::Offline);
}

#[test]
fn a_mirror_follows_own_edits_undo_and_those_of_others() {
    let world = World::new("");
    let (doc, page) =
        (synced(&world.device("laptop"), "a"), world.device("page").open::<Document>("a").wait().unwrap());
    let (mut mirror, mut events) = doc.read_and_subscribe(|note| note.title().to_string());
    page.node().commit(LONG, |root| Ok::<_, Error>(root.g_set("$authors").insert("ada"))).wait().unwrap();
    for step in 0..60 {
        drop(page.edit(|root, _| root.text("title").insert(0, "p")));
        drop(doc.edit(|note, _| note.title().push("r")));
        doc.continue_edit(|note, _| note.title().push("s")).wait().unwrap();
        if step % 3 == 0 {
            assert!(doc.undo().wait().unwrap() && doc.can_redo());
        }
    }
    until(|| title(&doc).len() == 140);
    drop(page.edit(|root, now| root.lww("zoom").write(now, "fit")));
    let mut origins = Vec::new();
    let unfit = loop {
        match events.wait(LONG).unwrap() {
            DocEvent::Changed { changes, origin, .. } => {
                assert!(
                    changes.iter().all(|change| change.path == [crdt_core::changes::Step::Field("title".into())]),
                    "{changes:?}"
                );
                changes
                    .iter()
                    .flat_map(|it| &it.splices)
                    .for_each(|it| mirror.replace_range(it.at.len..it.at.len + it.removed.len, &it.text));
                origins.push(origin);
            }
            DocEvent::Mismatches(unfit) => break unfit,
            _ => {}
        }
    };
    assert_eq!((mirror, &unfit[0].value), (title(&doc), &"fit".into()));
    assert_eq!([Origin::Local, Origin::Undo].map(|meant| origins.iter().filter(|it| **it == meant).count()), [120, 20]);
}

#[test]
fn seeds_presence_and_versions_work_in_a_runtime_of_the_caller_s() {
    let world = World::new("");
    world.runtime.block_on(async {
        let mut docs = Vec::new();
        for device in ["phone", "laptop"].map(|name| world.device(name)) {
            device.pause();
            let doc = device.open::<Note>("a/ü b").await.unwrap();
            assert!(doc.plant(&seed(&json!({ "title": "Plan" })).unwrap()).await.unwrap());
            assert_eq!(device.unsent(), ["a/ü b"]);
            device.resume();
            doc.synced(LONG).await.unwrap();
            docs.push(doc);
        }
        let [here, there] = [0, 1].map(|nth| docs[nth].presence::<String>().unwrap());
        let mut others = here.subscribe();
        there.set("Bob").unwrap();
        while others.changed().await.unwrap().iter().all(|(_, name)| name != "Bob") {}
        drop(here);
        assert_eq!(others.changed().await, None);

        for versions in [docs[1].versions(), docs[1].relay_versions()] {
            let id = versions.save("first").await.unwrap();
            docs[1].assign_json(&json!({ "title": "No plan" })).await.unwrap();
            assert!(
                versions
                    .list()
                    .await
                    .unwrap()
                    .iter()
                    .any(|it| it.id == id && it.name.as_deref() == Some("first") && it.time.elapsed().unwrap() < LONG)
            );
            versions.restore(id).await.unwrap();
            assert_eq!(title(&docs[1]), "Plan");
            assert_eq!(versions.view(99).await.unwrap_err().kind(), ErrorKind::NotFound);
        }
    });
}

#[test]
#[cfg(target_os = "linux")]
fn many_documents_share_their_files_and_their_socket() {
    let (world, count) = (
        World::new("limits.address = { documents_max = 9_999, new_documents_per_minute = 9_999 }"),
        std::env::var("DOCUMENTS_COUNT").map_or(200, |count| count.parse().unwrap()),
    );
    let documents = world.device("laptop");
    let opening = Vec::from_iter((0..count).map(|nth| documents.open::<Note>(&nth.to_string())));
    let docs = Vec::from_iter(opening.into_iter().map(|doc| doc.wait().unwrap()));
    docs.iter().for_each(|doc| drop(doc.edit(|note, _| note.title().push("One line of text"))));
    documents.synced(LONG).wait().unwrap();
    let descriptors = files(Path::new("/proc/self/fd"))
        .filter(|link| link.read_link().is_ok_and(|file| file.starts_with(world.at("laptop"))))
        .count();
    let to_relay = format!(":{:04X} 01 ", world.relay.address.parse::<std::net::SocketAddr>().unwrap().port());
    let sockets = std::fs::read_to_string("/proc/self/net/tcp").unwrap();
    let sockets = BTreeSet::from_iter(
        sockets.lines().filter(|line| line.contains(&to_relay)).map(|line| line.split_whitespace().nth(1)),
    )
    .len();
    drop((docs, documents));
    let bytes = files(&world.at("laptop")).map(|file| file.metadata().unwrap().len()).sum::<u64>() / count;
    println!("{count} documents: {descriptors} descriptors, {sockets} socket, {bytes} bytes each");
    assert!(descriptors <= 32 && sockets <= 1 && bytes < 8_000);
}

#[test]
fn a_form_is_safe_to_save_twice_and_takes_nothing_from_another_form() {
    crdt_core::fields! { struct Shop { rows: WholeList<Text>, stock: Counter } }
    let world = World::new("");
    let doc = world.device("ann").open::<Shop>("shop").wait().unwrap();
    doc.assign_json(&json!({ "rows": ["tea"], "stock": 1 })).wait().unwrap();
    let [base, other_base] = [doc.snapshot(), doc.snapshot()];
    let save = |base: &DocSnapshot, form: serde_json::Value| {
        assert_eq!(doc.assign_from(base, &form).wait().unwrap(), []);
        doc.to_json()
    };

    let order = json!({ "rows": ["tea", "milk"], "stock": 3 });
    assert_eq!(save(&base, order.clone()), order);
    assert!(doc.undo().wait().unwrap());
    assert_eq!(save(&base, order.clone()), order, "a save that was undone is written again");
    assert_eq!(save(&base.clone(), order.clone()), order);
    assert_eq!(save(&base, json!({ "stock": 4 })), json!({ "rows": ["tea", "milk"], "stock": 4 }));
    assert_eq!(save(&base, json!({ "rows": ["tea", "oat milk"] })), json!({ "rows": ["tea", "oat milk"], "stock": 4 }));

    let shown = save(&other_base, json!({ "rows": ["rice", "tea"], "stock": 1 }));
    assert_eq!(shown, json!({ "rows": ["rice", "tea", "oat milk"], "stock": 4 }));
}

#[test]
fn a_card_comes_back_whole_after_its_closed_document_was_sent() {
    crdt_core::fields! { struct Board { cards: WholeMap<String, Text> } }
    let world = World::new("");
    let (ann, bob) = (world.device("ann"), world.device("bob"));
    let [hers, his] = [&ann, &bob].map(|documents| documents.open::<Board>("board").wait().unwrap());
    let card = |doc: &Doc<Board>| doc.to_json()["cards"]["tea"].clone();
    his.assign_json(&json!({ "cards": { "tea": "Tea" } })).wait().unwrap();
    until(|| card(&hers) == "Tea");

    ann.pause();
    hers.assign_json(&json!({ "cards": { "tea": "Tea, green" } })).wait().unwrap();
    hers.close().wait().unwrap();
    his.assign_json(&json!({ "cards": {} })).wait().unwrap();
    his.synced(LONG).wait().unwrap();
    ann.resume();
    ann.synced(LONG).wait().unwrap();
    drop(ann);

    // A program whose schema lacks the field leaves its report.
    crdt_core::fields! { struct Title { title: Text } }
    let other = world.device("ann").open::<Title>("board").wait().unwrap();
    assert_eq!(other.watch_conflicts(), []);
    other.close().wait().unwrap();

    let hers = world.device("ann").open::<Board>("board").wait().unwrap();
    hers.write_again(&hers.watch_conflicts()[0]).wait().unwrap();
    assert_eq!(card(&hers), "Tea, green");
}

#[test]
fn a_program_that_ends_right_after_an_edit_has_sent_it() {
    let world = World::new("");
    for name in ["a", "b", "c"] {
        let doc = synced(&world.device("script"), name);
        drop(doc.edit(|note, _| note.title().push("last")));
        drop(doc);
        assert_eq!(title(&synced(&world.device("reader"), name)), "last");
    }
}

#[test]
fn until_sign_in_the_edits_of_an_opening_count_for_nobody() {
    #[derive(Clone, Default, Crdt)]
    struct Page {
        body: Text,
        #[crdt(rename = "$authors")]
        authors: crdt_core::GSet<String>,
        #[crdt(unknown)]
        unknown: Document,
    }

    let folder = tempfile::tempdir().unwrap();
    let documents = Documents::new(folder.path(), None).unwrap();
    let open = || documents.open::<Page>("page").wait().unwrap();
    for user in [Some("ada"), None, None, Some("ada"), Some("ada")] {
        let doc = open();
        // A refused edit must not count as the first one.
        doc.edit(|page, _| page.body().insert(99, "x")).wait().unwrap_err();
        if let Some(user) = user {
            doc.edit(|page, _| page.authors().sign_in(user)).wait().unwrap();
        }
        doc.edit(|page, _| page.body().push("x")).wait().unwrap();
    }
    let untyped = documents.open::<Document>("page").wait().unwrap();
    untyped.edit(|root, _| root.text("body").push("x")).wait().unwrap();
    drop(untyped);

    let ada = "ada".to_owned();
    open().node().read_causal(|page| {
        let writers = BTreeSet::from_iter(page.seen().runs().map(|(writer, ..)| writer));
        assert_eq!(writers.len(), 1, "all have written under one id");
        let authors = crdt_core::archive::Authors::new(&page.authors);
        let by_ada = (Some(&ada), 1);
        assert_eq!(authors.passages(&page.body), [by_ada, (None, 2), by_ada, by_ada, (None, 1)]);
    });
}

#[test]
fn reads_forks_and_exports_lack_hidden_data_and_what_a_migration_has_replaced() {
    crdt_core::fields! { struct Old { name: LwwRegister<String> } }

    let world = World::new("");
    let device = world.device("laptop");
    let old = device.open::<Document>("a").wait().unwrap();
    old.edit(|root, now| root.lww("name").write(now, "old secret")).wait().unwrap();
    old.edit(|root, _| root.rw_set("tags").insert("hidden secret")).wait().unwrap();
    old.edit(|root, _| root.rw_set("tags").remove("hidden secret")).wait().unwrap();
    drop(old);

    let doc = synced(&device, "a");
    let fill = |_: &Note, new: &mut <Note as crdt_core::dot_store::DotStore>::Cursor<'_>| {
        new.title().push("Plan");
        Ok(())
    };
    assert!(doc.migrate("title", <Old as crdt_core::dot_store::DotStore>::plain_shape(), fill).unwrap());
    let id = doc.relay_versions().save(None).wait().unwrap();

    let ask = |request: &str, body: &str| {
        let mut socket = std::net::TcpStream::connect(&world.relay.address).unwrap();
        let head =
            "host: localhost\r\nauthorization: Bearer writer\r\nconnection: close\r\ncontent-type: application/json";
        write!(socket, "{request} HTTP/1.1\r\n{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
        let answer = std::io::read_to_string(socket).unwrap();
        assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
        answer
    };
    let read = ask("GET /v1/documents/a", "");
    assert!(read.contains("Plan") && !read.contains("secret"), "{read}");

    let secrets_in = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).matches("secret").count();
    for (name, hidden, secrets) in [("shown", false, 0), ("exact", true, 2)] {
        let body = json!({ "name": name, "hidden": hidden }).to_string();
        ask(&format!("POST /v1/documents/a/versions/{id}/fork"), &body);
        let fork = synced(&device, name);
        assert_eq!(secrets_in(fork.node().read_causal(Causal::encode)), secrets);

        fork.edit(|note, _| note.title().push(" B")).wait().unwrap();
        fork.synced(LONG).wait().unwrap();
        assert!(ask(&format!("GET /v1/documents/{name}"), "").contains("Plan B"));
    }

    let mut config = crdt_sync::relay::RelayConfig::parse("").unwrap();
    config.data = world.at("relay");
    let kept = config.kept().unwrap().into_iter().find(|kept| kept.is_called("a")).unwrap();
    assert_eq!([kept.export(), kept.export_with_hidden()].map(|bytes| secrets_in(bytes.unwrap())), [0, 2]);

    let mut damaged = kept.export().unwrap();
    let letter = damaged.windows(4).position(|word| word == b"Plan").unwrap();
    damaged[letter] ^= 1;
    assert!(Causal::<Document>::decode(&damaged).is_err());
}
