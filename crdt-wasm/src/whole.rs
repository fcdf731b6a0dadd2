//! Edits and reads maps of whole items, where these differ from ordinary ones.

use crdt_sync::crdt_core::types::record::DocumentMap;
use crdt_sync::crdt_core::{Edit, Value};

use crate::code::Code;
use crate::convert::Out;
use crate::edit::Op;

pub(crate) fn edit_map(map: &mut Edit<'_, DocumentMap>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Insert(key) => _ = map.insert_whole(key.clone()),
        Op::Remove(key, _) | Op::RemoveKind(key, _) => _ = map.remove_whole(key.clone()),
        Op::Clear(_) => {
            for key in map.view().map_or_default(keys) {
                map.remove_whole(key);
            }
        }
        _ => return Err(Code::Schema),
    }
    Ok(())
}

pub(crate) fn write_keys(map: &DocumentMap, out: &mut Out) {
    let keys = keys(map);
    out.u32(keys.len());
    for key in &keys {
        out.value(key);
    }
}

/// Returns the keys under which a map holds a whole item that is not removed.
fn keys(map: &DocumentMap) -> Vec<Value> {
    // `as_whole` is `None` for other data under a key, and `Some(None)` for a key that was removed.
    map.iter().filter(|(_, node)| node.as_whole().flatten().is_some()).map(|(key, _)| key.clone()).collect()
}
