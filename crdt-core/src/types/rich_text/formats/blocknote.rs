//! Adapts parsed Markdown to the editor BlockNote, in which items and quotes are types of blocks, and each block has a
//! container in a group.
//!
//! An attribute of a wrapper has a key such as `taskItem^0.checked`. `outline.rs` describes the path of wrappers.

use alloc::vec::Vec;

use super::super::blocks::{Attrs, Block, path_of, plain_path};
use super::names::kind_of;

pub(super) fn wrote(block: &Block) -> bool {
    path_of(&block.attrs).first().is_some_and(|[name, _]| *name == "blockGroup")
}

/// Rewrites a block from the form of the editor TipTap, which the parser gives, to that of BlockNote. The block's own
/// container is left out, so the editor adds one that has an id.
pub(super) fn convert(Block { attrs, content }: &mut Block) {
    let path = path_of(attrs);

    // The item that the block begins, or the quote right around it, becomes its type.
    let kind = match path[..] {
        [.., ["taskItem", "new"]] => Some("checkListItem"),
        [.., ["orderedList", _], ["listItem", "new"]] => Some("numberedListItem"),
        [.., ["listItem", "new"]] => Some("bulletListItem"),
        [.., ["blockquote", _]] => Some("quote"),
        _ => None,
    };

    // Each item that the block only continues becomes a parent, with a container and a group for its children.
    let parents = path.iter().filter(|[name, how]| name.ends_with("Item") && *how == "more");
    let groups = parents.flat_map(|_| [["blockContainer", "more"], ["blockGroup", "first"]]);
    let path = plain_path(&Vec::from_iter([["blockGroup", "more"]].into_iter().chain(groups)));
    attrs.insert("path".into(), path);
    if let Some(kind) = kind {
        attrs.entry("type".into()).or_insert(kind.into());
    }

    rename(attrs, [["taskItem^0.checked", "checked"], ["orderedList^0.start", "start"]]);
    for inline in content {
        match kind_of(&inline.embed) {
            "image" => rename(&mut inline.embed, [["src", "url"], ["alt", "name"]]),
            "horizontalRule" => drop(inline.embed.insert("type".into(), "divider".into())),
            _ => {}
        }
    }
}

fn rename(attrs: &mut Attrs, names: [[&str; 2]; 2]) {
    for [old, new] in names {
        let value = attrs.remove(old);
        attrs.extend(value.map(|value| (new.into(), value)));
    }
}
