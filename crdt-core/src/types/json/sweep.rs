//! Finds the remains of removed containers: the edits in them that their removal had not seen.
//!
//! No reader sees remains, so writes sweep them away from the containers on their path. The content of a container
//! becomes remains once no tag in the register beside it owns it; see `shown.rs`.

use alloc::vec::Vec;

use super::shown::{Container, could_be_json, parts};
use crate::clock::dot::{Dot, DotRun};
use crate::codec::Kind;
use crate::collections::hash;
use crate::state::patch::Sweep;
use crate::types::record::{DocumentMap, Slot};
use crate::{Node, ReplicaId, Timestamp, Value};

/// On average, a write looks at so many stored keys of each object on its way. So remains stay a small part of an object.
const KEYS_MEAN: usize = 16;

/// Decides whether this write examines all keys of a map, or none, so that it examines `keys_mean` on average. `turn`
/// differs from write to write. Equal maps keep their keys in different orders, so a part of them would differ between
/// replicas.
fn is_due(map: &DocumentMap, turn: u64, keys_mean: usize) -> bool {
    hash::of(keys_mean as u64, &turn) as u32 as usize % map.len().max(1) < keys_mean
}

/// Makes the id under which the content of a new container lies. It holds the dot of the container's tag, and the low
/// 16 bits of its time in case that dot is issued again.
pub(crate) fn new_id(dot: Dot, stamp: Timestamp) -> Value {
    // A counter has at most 48 bits, so both fit in one `u64`.
    Value::Bytes([&dot.replica().to_bytes()[..], &(stamp.ms() << 48 | dot.counter()).to_be_bytes()].concat())
}

/// Returns the dot of the tag that an id of [`new_id`] was made from, or `None` if the value is no such id.
pub(super) fn dot_of(id: &Value) -> Option<Dot> {
    let Value::Bytes(id) = id else { return None };
    let (writer, rest) = id.split_first_chunk()?;
    Dot::new(ReplicaId::from_bytes(*writer), u64::from_be_bytes(rest.try_into().ok()?) << 16 >> 16)
}

pub(super) fn add_dots(node: &Node, dots: &mut Vec<DotRun>) {
    node.visit(&mut |run, _| dots.push(run));
}

/// Returns whether some content beside a tag belongs to that tag: the content under `key` in the map, or with `None`
/// the list.
pub(super) fn owns(tag: &Value, key: Option<&Value>) -> bool {
    match (parts(tag), key) {
        ((Some(id), _), key) => key == Some(id),
        ((_, Value::Record(_)), Some(Value::Text(_))) | ((_, Value::List(_)), None | Some(Value::Int(_))) => true,
        _ => false,
    }
}

/// Collects the remains that lie right under the keys of the container `around`, each with the dot of its tag if that
/// is known. To bound the cost of a write, it examines a large map only on some turns; see `is_due`. `sweep` says how
/// sure it must be in a `Json`, where other types may share a key.
///
/// The content of a tag that has only lost to a concurrent write stays: it shows again if the winner is undone.
pub(super) fn remains_in(around: Container<'_>, sweep: Sweep, turn: u64, remains: &mut Vec<(Option<Dot>, DotRun)>) {
    let Some(map) = around.map.filter(|map| sweep != Sweep::Never && is_due(map, turn, KEYS_MEAN)) else { return };
    for (key, node) in map.samples(usize::MAX) {
        // The content of a container is a map or a list under a key of an object.
        if !matches!((key, node.kind()), (Value::Text(_), Kind::OrMap | Kind::List)) {
            continue;
        }

        let register = Slot::Key(map, key).register();
        let mut is_json = None;

        // `inner` is the key of the content in the map beside the register, or `None` for the list there.
        let mut add_if_unowned = |inner: Option<&Value>, content: &Node| {
            if register.is_some_and(|it| it.writes().any(|(_, (_, tag))| owns(tag, inner))) {
                return;
            }
            // In `WholeJson`, all unowned content is remains. In `Json`, it may belong to another type that shares the
            // key, above all in the root object. So it must look like JSON. And either this replica has lately seen its
            // tag go, or it lies below the root object and `sweep` is `Nested`.
            let is_nested = sweep == Sweep::Nested && around.levels > 1;
            if around.is_whole
                || (is_nested || map.has_lost_tag(key))
                    && *is_json.get_or_insert_with(|| could_be_json(node, usize::MAX))
            {
                content.visit(&mut |dots, _| remains.push((inner.and_then(dot_of), dots)));
            }
        };

        match node {
            Node::OrMap(inner) => {
                // A map without any tag beside it is far more likely to hold remains, so it is examined more often.
                if is_due(inner, turn, if register.is_some() { KEYS_MEAN / 4 } else { 4 * KEYS_MEAN }) {
                    for (key, content) in inner.samples(usize::MAX) {
                        add_if_unowned(Some(key), content);
                    }
                }
            }
            list => add_if_unowned(None, list),
        }
    }
}
