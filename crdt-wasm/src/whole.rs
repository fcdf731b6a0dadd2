//! What differs in lists and maps of whole items.

use crdt_sync::crdt_core::{DocumentList, DocumentMap, Edit, Value};

use crate::code::Code;
use crate::convert::Out;
use crate::edit::{self, Op};

pub(crate) fn edit_list(list: &mut Edit<'_, DocumentList>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Arrange { from: None, to: Some(to) } => _ = list.insert_whole(to),
        _ => return edit::list(list, op),
    }
    Ok(())
}

pub(crate) fn edit_map(map: &mut Edit<'_, DocumentMap>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Insert(key) => _ = map.insert_whole(key.clone()),
        Op::Remove(key, _) | Op::RemoveKind(key, _) => _ = map.remove_whole(key.clone()),
        Op::Clear(_) => map.view().map(keys).unwrap_or_default().into_iter().for_each(|key| _ = map.remove_whole(key)),
        _ => return Err(Code::Schema),
    }
    Ok(())
}

pub(crate) fn write_keys(map: &DocumentMap, out: &mut Out) {
    let keys = keys(map);
    out.u32(keys.len());
    keys.iter().for_each(|key| out.value(key));
}

fn keys(map: &DocumentMap) -> Vec<Value> {
    map.iter().filter(|(_, node)| node.as_whole().flatten().is_some()).map(|(key, _)| key.clone()).collect()
}
