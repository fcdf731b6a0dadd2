//! Data of a newer version is called so, and stays as it is.

use std::assert_matches;
use std::fmt::Display;
use std::fs;
use std::path::Path;
use std::process::Command;

use crdt_core::{Causal, Document};
use crdt_sync::access::RefuseReason;
use crdt_sync::drive::Node;
use crdt_sync::drive::engine::{Ride, ride};
use crdt_sync::internal::with_check;
use crdt_sync::sans_io::{LinkKind, OpenError, Replica};
use crdt_sync::store::{Batch, Loaded, Meta, Storage as _, StorageFault};
use crdt_sync::{Config, Event, MemoryStorage, RedbStorage, Token};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128};

use super::common::{LINK, NOW, Stored, config, id};
use super::logs::{LONG, Log, quick};
use super::samples::{Samples, replaced, resealed, until};

#[track_caller]
fn assert_newer(error: impl Display) {
    let said = error.to_string();
    let wrong = ["damage", "corrupt", "broken", "invalid", "malformed", "rescue", "delete", "remove"];
    assert!(said.contains("newer") && !wrong.iter().any(|word| said.contains(word)), "{said}");
}

/// The field `likes` becomes one of a kind that no release knows.
fn with_newer_kind(bytes: &[u8]) -> Vec<u8> {
    replaced(bytes, b"likes\x04", b"likes\x63")
}

fn newer_frame(samples: &Samples) -> Vec<u8> {
    let frame = samples.list("hint.frames").remove(0);
    with_check(with_newer_kind(&frame[..frame.len() - 4]))
}

/// Returns what the row held before.
fn put_small(path: &Path, name: &str, bytes: &[u8]) -> Vec<u8> {
    let database = redb::Database::open(path).unwrap();
    let write = database.begin_write().unwrap();
    let small = redb::TableDefinition::<&str, &[u8]>::new("small");
    let before = write.open_table(small).unwrap().insert(name, bytes).unwrap().unwrap().value().to_vec();
    write.commit().unwrap();
    before
}

fn assert_refused_everywhere(samples: &Samples) {
    let (path, before) = (samples.path("store"), (samples.bytes("store"), samples.bytes("store.marker")));
    assert_newer(RedbStorage::look(&path).unwrap_err());
    assert_newer(RedbStorage::check(&path).unwrap_err());
    assert_newer(RedbStorage::rescue(&path).unwrap_err());
    assert!(samples.bytes("store") == before.0);
    assert_newer(RedbStorage::open(&path).and_then(|mut store| store.load()).unwrap_err());
    assert_eq!(samples.bytes("store.marker"), before.1);
}

fn open(loaded: Loaded) -> Result<Replica<Document>, OpenError> {
    Replica::open(loaded, Config { feed_bytes_max: Some(1 << 20), ..config() }, id(30), [0; 32], NOW)
}

#[test]
fn a_newer_store_or_backup_is_neither_opened_nor_rescued() {
    let samples = Samples::second();
    let path = samples.path("store");
    for (row, newer) in [("format", &b"crdt-sync store 40"[..]), ("meta", &[60]), ("frontier", &[0xCF])] {
        let before = put_small(&path, row, newer);
        assert_refused_everywhere(&samples);
        assert_newer(RedbStorage::restore(&path, samples.path("restored")).unwrap_err());
        put_small(&path, row, &before);
        assert_eq!(RedbStorage::look(&path).unwrap().state(0), Ok(samples.state("state")));
    }
    put_small(&path, "format", b"crdt-sync store 40");
    assert_newer(RedbStorage::salvage::<Document>(samples.path("killed"), &path).unwrap_err());
    let mut of_newer_redb = samples.bytes("backup");
    (of_newer_redb[64], of_newer_redb[192]) = (15, 15);
    fs::write(&path, of_newer_redb).unwrap();
    assert_refused_everywhere(&samples);
}

#[test]
fn a_newer_marker_is_not_overwritten() {
    let samples = Samples::second();
    for marker in [samples.text("store.marker").replace('\n', " 0000000000000001\n"), "crdt-sync marker v9 1\n".into()]
    {
        fs::write(samples.path("store.marker"), marker).unwrap();
        assert_refused_everywhere(&samples);
    }
}

#[test]
fn a_turned_bit_in_the_format_is_damage() {
    let samples = Samples::second();
    for turned in [b"store 2", b"store 7"] {
        fs::write(samples.path("turned"), replaced(&samples.bytes("store"), b"store 3", turned)).unwrap();
        assert_matches!(RedbStorage::look(samples.path("turned")).unwrap_err().fault(), StorageFault::Damaged(_));
    }
}

#[test]
fn the_relay_does_not_count_a_newer_document_as_damaged() {
    let samples = Samples::second();
    put_small(&samples.path(&format!("relay/{}.redb", config().scope)), "format", b"crdt-sync store 40");
    fs::write(samples.path("relay.toml"), format!("data = '{}'", samples.path("relay").display())).unwrap();
    let mut check = Command::new(env!("CARGO_BIN_EXE_crdt-relay"));
    let output = check.args(["documents", "check", "--config"]).arg(samples.path("relay.toml")).output().unwrap();
    assert!(!output.status.success());
    assert_newer(String::from_utf8([output.stdout, output.stderr].concat()).unwrap().replace(" 0 damaged", ""));
}

#[test]
fn newer_entries_votes_and_feeds_in_a_store_are_called_so() {
    let samples = Samples::second();
    let (path, loaded) = (samples.path("voter"), RedbStorage::look(samples.path("voter")).unwrap());
    let (dot, row) = loaded.rows.iter().find(|(_, row)| row.windows(5).any(|name| name == b"likes")).unwrap();
    let batch = Batch { put: vec![(*dot, with_newer_kind(row))], ..Batch::default() };
    RedbStorage::open(&path).unwrap().commit(&[batch]).unwrap();
    assert_eq!(RedbStorage::rescue(&path).unwrap(), None);
    let (vote, feed) =
        (Loaded { slot: Some(vec![9, 0]), ..loaded.clone() }, Loaded { feed: [(0, vec![9])].into(), ..loaded.clone() });
    for error in [RedbStorage::look(&path).unwrap(), vote, feed].map(|loaded| open(loaded).err().unwrap()) {
        assert!(error.is_newer());
        assert_newer(error);
    }

    let (end, mut longer) = (open(loaded.clone()).unwrap().feed().unwrap().end(), loaded);
    let (number, row) = longer.feed.last_key_value().unwrap();
    let check = xxh3_64_with_seed(&[99], u64::from_be_bytes(*row.first_chunk().unwrap()));
    longer.feed.insert(number + 1, [&check.to_be_bytes()[..], &[99]].concat());
    assert_newer(open(longer).unwrap().feed().unwrap().after(end, 1).unwrap_err());
}

#[test]
fn newer_bytes_parcels_and_tokens_are_called_so() {
    let samples = Samples::second();
    let (state, parcel) = (samples.bytes("state"), samples.bytes("whole.parcel"));
    for bytes in [with_newer_kind(&state), [&[0xCF], &state[1..]].concat()] {
        assert_newer(Causal::<Document>::decode(&bytes).unwrap_err());
    }
    for parcel in [with_newer_kind(&parcel), replaced(&parcel, b"crdt-sync\x01", b"crdt-sync\x09")] {
        assert_newer(Stored::empty(20).replica.import(&resealed(parcel), NOW).unwrap_err());
    }
    let token = samples.text("voter.token").parse::<Token>().unwrap().encode();
    assert_newer(Token::decode(&[&[9], &token[1..]].concat()).unwrap_err());
    assert_newer(Meta::decode(&[60]).unwrap_err());
}

#[test]
fn a_newer_kind_ends_a_link_as_a_matter_of_versions() {
    let (mut here, frame) = (Stored::empty(20), newer_frame(&Samples::second()));
    here.link(&mut Stored::empty(21), LinkKind::Datagram);
    assert_newer(here.replica.handle_message(LINK, &frame, NOW).unwrap_err());
    let refused = Event::Incompatible { peer: LINK, reason: RefuseReason::Version };
    assert!(std::iter::from_fn(|| here.replica.poll_event()).any(|event| event == refused));
}

#[tokio::test]
async fn no_snapshot_deletes_a_newer_message_of_an_engine_and_no_cursor_skips_it() {
    let samples = Samples::second();
    let sized = |bytes: Vec<u8>| [&(bytes.len() as u32).to_be_bytes()[..], &bytes].concat();
    let piece = |note: &[u8]| [&[1, 1][..], &xxh3_128(note).to_be_bytes(), &[0, 0, 0, 0, 0, 0, 0, 1], note].concat();
    let (dots, parcel) =
        (sized(samples.list("own.dots").remove(0)), resealed(with_newer_kind(&samples.bytes("whole.parcel"))));
    let note = [&[1][..], &[0; 8], &dots, &dots, &parcel].concat();
    for message in [vec![14, 0], [vec![1, 0], sized(newer_frame(&samples))].concat(), piece(&[9]), piece(&note)] {
        let (log, path) = (Log::default(), samples.path("reader"));
        log.push(message.clone());
        let node = Node::<Document>::open(RedbStorage::open(&path).unwrap(), config()).unwrap();
        let riding = ride(&node, log.clone(), Ride { snapshot_after_bytes: 1, ..quick() }).unwrap();
        node.edit(|document| document.flag("older").enable()).await.unwrap();
        assert!(riding.caught_up(LONG).await);
        tokio::time::sleep(15 * quick().patience).await;
        assert_eq!(log.since(0)[0], (1, message));
        assert_newer(riding.status().last_error.unwrap());
        node.close().await.unwrap();
        assert_eq!(RedbStorage::open(&path).unwrap().engine_cursor().unwrap(), None);
    }
}

#[tokio::test]
async fn a_newer_entry_of_a_sequencer_is_called_so() {
    let (_, entry) = Samples::second().log("sequencer.log").since(0).remove(0);
    let body = &entry[..entry.len() - 8];
    for body in [
        [&[9], &body[1..]].concat(),
        replaced(body, b"names\x0a", b"names\x63"),
        replaced(body, b"crdt-sync\x01", b"crdt-sync\x09"),
    ] {
        let log = Log::default();
        log.push([&body[..], &xxh3_64(&body).to_le_bytes()].concat());
        let node = Node::<Document>::open_with_sequencer(MemoryStorage::new(), config(), log).unwrap();
        let trouble = || node.health().sequencer.unwrap().unwrap_err().to_string();
        until(|| !trouble().contains("not answered yet")).await;
        assert_newer(trouble());
    }
}
