//! What is left of removed containers: the edits that their removal had not seen.

use alloc::vec::Vec;

use super::shown::{Container, could_be_json, parts};
use crate::collections::hash;
use crate::state::patch::Sweep;
use crate::types::record::Slot;
use crate::{DocumentMap, Dot, DotRun, Kind, Node, ReplicaId, Timestamp, Value};

/// On average, a write looks at so many stored keys of each object on its way. So remains stay a small part of an object.
const KEYS_MEAN: usize = 16;

/// Whether this write looks at all keys of a map, or at none. Equal maps keep their keys in different orders, so a part of them
/// would differ between replicas.
fn is_due(map: &DocumentMap, turn: u64, keys_mean: usize) -> bool {
    hash::of(keys_mean as u64, &turn) as u32 as usize % map.len().max(1) < keys_mean
}

/// The dot of a tag, and its time in case that dot is issued again.
pub(crate) fn new_id(dot: Dot, stamp: Timestamp) -> Value {
    Value::Bytes([&dot.replica().to_bytes()[..], &(stamp.ms() << 48 | dot.counter()).to_be_bytes()].concat())
}

pub(super) fn dot_of(id: &Value) -> Option<Dot> {
    let Value::Bytes(id) = id else { return None };
    let (writer, rest) = id.split_first_chunk()?;
    Dot::new(ReplicaId::from_bytes(*writer), u64::from_be_bytes(rest.try_into().ok()?) << 16 >> 16)
}

pub(super) fn add_dots(node: &Node, dots: &mut Vec<DotRun>) {
    node.visit(&mut |run, _| dots.push(run));
}

/// Whether a tag stands for what lies beside it: in the list, or under a key of the map.
pub(super) fn owns(tag: &Value, key: Option<&Value>) -> bool {
    match (parts(tag), key) {
        ((Some(id), _), key) => key == Some(id),
        ((_, Value::Record(_)), Some(Value::Text(_))) | ((_, Value::List(_)), None | Some(Value::Int(_))) => true,
        _ => false,
    }
}

/// Adds some remains under the keys of a container, each with the dot of its tag if that is known. The content of a tag that has
/// only lost stays: it shows again if the winner is undone.
pub(super) fn remains_in(around: Container<'_>, sweep: Sweep, turn: u64, remains: &mut Vec<(Option<Dot>, DotRun)>) {
    let Some(map) = around.map.filter(|map| sweep != Sweep::Never && is_due(map, turn, KEYS_MEAN)) else { return };
    for (key, node) in map.samples(usize::MAX) {
        if !matches!((key, node.kind()), (Value::Text(_), Kind::OrMap | Kind::List)) {
            continue;
        }

        let register = Slot::Key(map, key).register();
        let mut is_json = None;
        let mut look = |inner: Option<&Value>, content: &Node| {
            if register.is_some_and(|it| it.writes().any(|(_, (_, tag))| owns(tag, inner))) {
                return;
            }
            // At the top, a container without a tag may belong to another type.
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
                if is_due(inner, turn, if register.is_some() { KEYS_MEAN / 4 } else { 4 * KEYS_MEAN }) {
                    inner.samples(usize::MAX).for_each(|(key, content)| look(Some(key), content));
                }
            }
            list => look(None, list),
        }
    }
}
