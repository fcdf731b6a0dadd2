//! What differs in lists and maps of whole items.

use crdt_sync::crdt_core::{DocumentList, DocumentMap, Edit, Value};

use crate::code::Code;
use crate::convert::Out;
use crate::edit::{self, Op};
use crate::handle::Name;
use crate::new_items::Attached;

pub(crate) fn edit_list(list: &mut Edit<'_, DocumentList>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Arrange { from: None, to: Some(to) } => _ = list.insert_whole(to),
        Op::Attach(attached) => return edit::attach_items(list, attached.take(), true),
        _ => return edit::list(list, op),
    }
    Ok(())
}

pub(crate) fn edit_map(map: &mut Edit<'_, DocumentMap>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Insert(key) => _ = map.insert_whole(key.clone()),
        Op::Remove(key, _) | Op::RemoveKind(key, _) => _ = map.remove_whole(key.clone()),
        Op::Clear(_) => map.view().map(keys).unwrap_or_default().into_iter().for_each(|key| _ = map.remove_whole(key)),
        Op::Attach(attached) => {
            let Some(Attached { first: Name::Key(key), items, .. }) = attached.take() else { return Err(Code::Schema) };
            let mut value = map.whole(key).ok_or(Code::OutOfRange)?;
            items.into_iter().for_each(|data| value.attach(data));
        }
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
