//! Saved versions: viewing, comparing, restoring, limits and erasure.

use crdt_core::archive::{Archive, Authors, Retention};
use crdt_core::changes::Step;
use crdt_core::laws::op::below;
use crdt_core::types::record::DocumentItem;
use crdt_core::types::tree::Parent;
use crdt_core::undo::History;
use crdt_core::{Causal, Document, Edit, Merge, Node, Timestamp, Value};
use crdt_test_cases::{env_or, few_or_full};
use quickcheck::Gen;

use crate::replica::Replica;

/// Edits a field of some kind. Items, values and nodes have the same fields again.
fn edit(at: &mut Edit<'_, DocumentItem>, g: &mut Gen, depth: usize) {
    let (what, n) = (below(g, 5), below(g, 60));
    match below(g, if depth == 0 { 4 } else { 11 }) {
        0 | 1 => {
            let mut text = at.text("text");
            let start = n % (text.len() + 1);
            text.splice(start..text.len().min(start + what), &n.to_string());
        }
        2 => at.lww("lww").write(Timestamp::new(below(g, 1 << 30) as u64, 0), n as u64),
        3 if what < 3 => _ = at.set("set").insert(n as u64 % 3),
        3 => _ = at.set("set").remove(&Value::from(n as u64 % 3)),
        kind @ 4..8 => {
            let mut list = at.list(["plain", "whole"][kind % 2]);
            match (what, list.len()) {
                (0, len @ 1..) => list.remove(n % len..=n % len),
                (1, len @ 1..) => list.move_to(n % len, below(g, len)),
                (2, len @ 1..) => edit(&mut list.at(n % len), g, depth - 1),
                (_, len) if kind % 2 == 0 => {
                    list.insert_edit_wins(n % (len + 1));
                    edit(&mut list.at(n % (len + 1)), g, depth - 1);
                }
                (_, len) => edit(&mut list.insert(n % (len + 1)), g, depth - 1),
            }
        }
        8 => match (what, at.map("map"), n as u64 % 2) {
            (0, mut map, key) => _ = map.remove_whole(key),
            (1 | 2, mut map, key) => edit(&mut map.insert_whole(key), g, depth - 1),
            (_, mut map, key) => map.whole(key).iter_mut().for_each(|value| edit(value, g, depth - 1)),
        },
        _ => {
            let mut tree = at.tree("tree");
            let nodes: Vec<_> = tree.view().into_iter().flat_map(|tree| tree.ids()).collect();
            let parent = nodes.get(n % (nodes.len() + 1)).copied().map_or(Parent::Root, Parent::Node);
            match (what, g.choose(&nodes).copied()) {
                (0, Some(node)) => _ = tree.remove(node),
                (1, Some(node)) => _ = tree.move_to(node, parent, 0),
                (2, Some(node)) => edit(&mut tree.at(node).unwrap(), g, depth - 1),
                _ => _ = tree.create(parent, 0).unwrap(),
            }
        }
    }
}

/// What a reader sees, with ids. A container with nothing but hidden entries shows as nothing.
fn shown(node: &Node) -> String {
    let item = |data: &DocumentItem| data.iter().map(|(_, node)| shown(node)).collect::<String>();
    match node {
        Node::Record(fields) => fields.iter().map(|(_, node)| shown(node)).collect(),
        Node::List(list) => list.ids().zip(list.data()).map(|(id, data)| format!("{id}[{}]", item(data))).collect(),
        Node::OrMap(map) => {
            map.iter().filter_map(|(key, node)| Some(format!("{key:?}[{}]", item(node.as_whole()??)))).collect()
        }
        Node::Tree(it) => {
            it.ids().map(|id| format!("{id}{:?}[{}]", it.parent(id), item(it.data(id).unwrap()))).collect()
        }
        Node::LwwRegister(register) => format!("{:?}", register.get()),
        other => format!("{other:?}"),
    }
}

fn look(state: &Document) -> String {
    shown(state.iter().next().unwrap().1)
}

fn body(state: &Document) -> String {
    state.list("all").unwrap().data_at(0).unwrap().text("text").map_or_default(ToString::to_string)
}

#[test]
fn any_version_is_viewed_compared_and_restored_exactly() {
    for seed in 0..env_or("VERSION_ROUNDS", few_or_full(2, 25)) {
        let (g, mut first) = (&mut Gen::from_size_and_seed(8, seed), Replica::<Document>::new(1));
        let _ = first.edit(|root| drop(root.list("all").push()));
        let (mut replicas, mut archive, mut saved) = ([2, 3].map(|n| first.fork(n)), Archive::new(), Vec::new());
        for step in 0..120 {
            replicas.swap(0, below(g, 2));
            let [me, other] = &mut replicas;
            let _ = me.edit(|root| {
                edit(&mut root.list("all").at(0), g, 2);
                root.pn_counter("edits").increment(1).unwrap();
            });
            match (below(g, 20), g.choose(&saved)) {
                (0..4, _) => _ = me.state.merge(&other.state),
                (4..6, _) => {
                    saved.push((archive.save(&me.state, None, step, Retention::default()).unwrap(), me.state.clone()))
                }
                (6, Some((_, old))) => {
                    let (before, mut twin, mut history) = (me.state.clone(), me.fork(9), History::new(1));
                    let mut text = body(&before);
                    for change in before.changes_to(old).iter().filter(|change| change.path.len() == 3) {
                        change
                            .splices
                            .iter()
                            .for_each(|it| text.replace_range(it.at.len..(it.at + it.removed).len, &it.text));
                    }
                    assert_eq!(text, body(old), "seed {seed}");

                    let _ = twin.edit(|root| assert_eq!(old.restore_into(root), [[Step::Field("edits".into())]]));
                    twin.merge(&me.edit(|root| drop(history.record(root, |root| old.restore_into(root)).keep())));
                    assert_eq!([look(&me.state), look(&twin.state)], [look(old), look(old)], "seed {seed}");
                    // A text that was typed anew as it had been is left alone, with its other characters.
                    let (written, mut left) = (before.changes_to(&me.state), old.changes_to(&me.state));
                    left.retain(|it| written.iter().any(|change| change.path == it.path));
                    assert!(left.iter().all(|change| change.splices.is_empty()), "seed {seed}");
                    if below(g, 2) == 0 {
                        let _ = me.edit(|root| _ = history.undo(root).keep());
                        // An undo does not send a node back to the strays.
                        let has_strays = look(&before).contains("Strays");
                        assert!(has_strays || look(&me.state) == look(&before), "seed {seed}");
                    }
                }
                _ => {}
            }
        }
        while !saved.is_empty() {
            archive = Archive::decode(&archive.encode()).unwrap();
            let (id, state) = saved.swap_remove(below(g, saved.len()));
            assert_eq!(archive.view(id).unwrap().encode(), state.encode(), "seed {seed}");
            assert!(archive.remove(id) && !archive.remove(id) && archive.view(id).is_none());
        }
        assert_eq!(archive.encode().len(), Archive::<Document>::new().encode().len());
    }
}

fn written(text: &str) -> Replica<Document> {
    let mut replica = Replica::<Document>::new(1);
    let _ = replica.edit(|root| root.text("body").push(text));
    replica
}

fn save(archive: &mut Archive<Document>, replica: &Replica<Document>) -> Causal<Document> {
    let id = archive.save(&replica.state, Some("v"), 7, Retention::default()).unwrap();
    archive.view(id).unwrap()
}

#[test]
fn automatic_versions_make_room_and_named_ones_never_do() {
    let (mut replica, mut archive, mut keep) = (written(""), Archive::new(), Retention::default());
    (keep.versions_max, keep.age_ms_max, keep.bytes_max) = (3, 100, 2_500);
    for (len, name, now, fits, left) in [
        (1, Some("first"), 0, true, &[1][..]),
        (0, None, 0, true, &[1]),
        (1, None, 0, true, &[1, 2]),
        (1, None, 0, true, &[1, 2, 3]),
        (1, None, 0, true, &[1, 3, 4]),
        (2_000, None, 101, true, &[1, 5]),
        (2_000, None, 101, true, &[1, 6]),
        (3_000, None, 101, false, &[1, 6]),
        (1, Some("second"), 101, true, &[1, 6, 7]),
        (0, Some("third"), 101, true, &[1, 7, 8]),
        (1, None, 101, false, &[1, 7, 8]),
    ] {
        if len > 0 {
            let _ = replica.edit(|root| root.register("value").write("x".repeat(len)));
        }
        assert_eq!(archive.save(&replica.state, name, now, keep).is_ok(), fits);
        assert_eq!(archive.versions().map(|version| version.id).collect::<Vec<_>>(), left);
    }
}

#[test]
fn erasing_finds_restored_copies_and_leaves_other_fields() {
    let (mut replica, mut archive) = (written("key: hunter2"), Archive::new());
    let _ = replica.edit(|root| root.register("title").write("draft"));
    let first = save(&mut archive, &replica);
    let delete = |root: &mut Edit<'_, Document>| _ = (root.remove("title"), root.text("body").remove(5..));
    let _ = (replica.edit(delete), replica.edit(|root| drop(first.restore_into(root))));
    save(&mut archive, &replica);
    let _ = replica.edit(delete);
    assert_eq!(archive.erase(&replica.state, &[Step::Field("body".into())]), 14);
    let stored = String::from_utf8_lossy_owned(archive.encode());
    assert!(stored.contains("draft") && !stored.contains("hunter2"));
    assert_eq!([1, 2].map(|id| archive.view(id).unwrap().text("body").unwrap().to_string()), ["key: "; 2]);
}

#[test]
fn erasing_leaves_what_was_brought_back_and_what_has_not_arrived() {
    let (mut replica, mut archive) = (written("Dear Bob"), Archive::new());
    let _ = replica.edit(|root| root.list("cards").insert(0).register("title").write("tea"));
    let first = save(&mut archive, &replica);
    let mut ahead = replica.fork(2);
    let _ = ahead.edit(|root| root.text("body").push(", hi"));
    save(&mut archive, &ahead);
    let _ = (replica.edit(|root| _ = root.retire_all()), replica.edit(|root| drop(first.restore_into(root))));
    assert_eq!(archive.erase(&replica.state, &[]), 0);
}

/// After a restore from a backup, edits move to a new id, and their dots come back with other entries.
#[test]
fn versions_stay_apart_if_one_dot_has_named_two_entries() {
    let (mut archive, mut later) = (Archive::new(), written("abc"));
    let views = [save(&mut archive, &written("xyz")), save(&mut archive, &later)];
    assert_eq!([archive.view(1).unwrap(), views[1].clone()], [written("xyz").state, written("abc").state]);
    assert_eq!(views[0].changes_to(&views[1]).last().unwrap().splices[0].text, "abc");
    let _ = later.edit(|root| drop(views[0].restore_into(root)));
    assert_eq!(later.state.text("body").unwrap().to_string(), "xyz");
}

#[test]
fn an_archive_keeps_its_bytes_and_notices_any_damage() {
    let mut archive = Archive::new();
    save(&mut archive, &written("hi"));
    let bytes = archive.encode();
    assert_eq!(
        bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(),
        include_str!("../golden/archive.hex").trim()
    );
    for at in 0..bytes.len() {
        let flipped = [&bytes[..at], &[bytes[at] ^ 2], &bytes[at + 1..]].concat();
        assert!([&flipped, &bytes[..at]].iter().all(|bad| !Archive::<Document>::decode(bad).unwrap_err().is_newer()));
    }
}

#[test]
fn restored_text_keeps_its_authors_also_where_they_shared_an_id() {
    let mut device = written("?");
    for user in ["ada", "ada", "bob", "ada"] {
        let _ = (device.edit(|root| root.g_set("by").sign_in(user)), device.edit(|root| root.text("body").push(user)));
    }
    let mut other = device.fork(2);
    let _ = (other.edit(|root| root.g_set("by").sign_in("eve")), other.edit(|root| _ = root.remove("body")));
    let _ = other.edit(|root| drop(device.state.restore_into(root)));
    let state = Causal::<Document>::decode(&other.state.encode()).unwrap();
    let (authors, [ada, bob, eve]) = (Authors::new(state.g_set("by").unwrap()), ["ada", "bob", "eve"].map(Value::from));
    let passages = authors.passages(state.text("body").unwrap());
    assert_eq!(passages, [(None, 1), (Some(&ada), 6), (Some(&bob), 3), (Some(&ada), 3)]);
    assert_eq!(authors.among(device.state.seen()), [&ada, &bob]);
    assert_eq!(authors.among(&state.seen().difference(device.state.seen())), [&eve]);
}

#[test]
fn checked_bytes_decode_and_no_flipped_bit_in_them_does() {
    let mut device = written("tea");
    let delta = device.edit(|root| root.text("body").push(" time"));
    let [of_state, of_delta] = [device.state.encode_checked(), delta.encode_checked()];
    assert_eq!(Causal::<Document>::decode(&of_state).unwrap().encode(), device.state.encode());
    assert_eq!(crdt_core::Delta::<Document>::decode(&of_delta), Ok(delta));

    for bytes in [of_state, of_delta] {
        for bit in 0..8 * bytes.len() {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(Causal::<Document>::decode(&damaged).is_err(), "bit {bit}");
            assert!(crdt_core::Delta::<Document>::decode(&damaged).is_err(), "bit {bit}");
        }
    }
}

#[test]
fn the_empty_name_ends_the_claim_of_a_user() {
    let mut device = written("?");
    for user in ["", "ada", "", ""] {
        let _ = device.edit(|root| {
            root.g_set("by").sign_in(user);
            root.text("body").push("x");
        });
    }
    let (authors, ada) = (Authors::new(device.state.g_set("by").unwrap()), Value::from("ada"));
    assert_eq!(authors.passages(device.state.text("body").unwrap()), [(None, 2), (Some(&ada), 1), (None, 2)]);
    assert_eq!(authors.among(device.state.seen()), [&ada]);
}

#[test]
fn a_late_claim_covers_only_the_edits_before_the_first_claim_of_its_id() {
    let mut device = written("?").fork(2);
    let _ = device.edit(|root| root.text("body").push("early"));
    let before_claims = device.state.seen().clone();
    let _ = device.edit(|root| {
        root.g_set("by").sign_in("bob");
        root.text("body").push("bob");
    });
    let mut peer = device.state.clone();
    peer.merge(device.edit(|root| root.g_set("by").sign_in_from_start("ada")));
    let claimed = device.state.encode();
    assert_eq!(peer.encode(), claimed);

    let _ = device.edit(|root| root.g_set("by").sign_in_from_start("eve"));
    assert_eq!(device.state.encode(), claimed, "the first edit has an author already");

    let state = Causal::<Document>::decode(&claimed).unwrap();
    let authors = Authors::new(state.g_set("by").unwrap());
    let [ada, bob] = ["ada", "bob"].map(Value::from);
    let passages = [(None, "?".len()), (Some(&ada), "early".len()), (Some(&bob), "bob".len())];
    assert_eq!(authors.passages(state.text("body").unwrap()), passages);
    assert_eq!(authors.among(&before_claims), [&ada]);
}

/// The archive compares an entry of the state that it follows only once, unless the state has replaced entries since.
#[test]
fn a_followed_state_is_compared_again_when_a_dot_names_another_entry() {
    let mut replica = written("abc");
    let mut archive = Archive::new();
    let (first, _) = archive.save_followed(&replica.state, None, 0, Retention::default()).unwrap();
    assert!(archive.clashes_of_followed(first, &replica.state).is_empty());

    replica.state.merge(written("xyz").state.to_delta());
    assert_eq!(archive.clashes_of_followed(first, &replica.state).len(), 3);
    let (second, bytes) = archive.save_followed(&replica.state, None, 0, Retention::default()).unwrap();
    assert_eq!(bytes, archive.encode());
    assert_eq!([first, second].map(|id| archive.view(id).unwrap()), [written("abc").state, replica.state]);
}

#[test]
fn a_version_that_moves_to_another_archive_hides_no_later_clash() {
    for is_decoded in [false, true] {
        let mut replica = written("abc");
        let mut stored = Archive::new();
        save(&mut stored, &replica);
        let mut early = Archive::new();
        let (_, bytes) = early.save_followed(&replica.state, None, 0, Retention::default()).unwrap();

        // A decoded archive follows no state yet, so it may get any.
        if is_decoded {
            early = Archive::decode(&bytes).unwrap();
            replica = written("xyz");
        } else {
            replica.state.merge(written("xyz").state.to_delta());
        }
        stored.save_newest_of(&mut early, Some("moved"), 0, Retention::default()).unwrap();

        let moved = stored.versions().last().unwrap().id;
        assert_eq!(stored.view(moved).unwrap(), written("abc").state);
        assert_eq!(stored.clashes_of_followed(moved, &replica.state).len(), "xyz".len() as u64);
    }
}
