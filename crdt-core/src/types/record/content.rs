//! Finds, takes out, adds and copies the content of an item, a node or a key as a whole.
//!
//! The *content* is one [`Node`]: the data of the item or node, or the value of the key. The marks of a key lie in its
//! struct, and are no part of its content. See `state/contents.rs`.

use core::mem;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::document::{Document, Name, Nodes};
use super::node::{Node, NodePlace};
use crate::Value;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, Kind};
use crate::collections::slab::SlotId;
use crate::state::marks::Event;
use crate::state::query::{Query, Restore, Undoing};
use crate::state::store::{DotStore, Place as _};

type Place = (SlotId, NodePlace);

/// Tells how the entry of a dot is copied, or `None` if it is left out.
type Rename<'f> = &'f dyn Fn(Dot) -> Option<Restore>;

impl<K: Name> Nodes<K> {
    /// See [`DotStore::content`].
    pub(super) fn find_content(&self, place: Option<&Place>) -> Option<&Node> {
        match place {
            Some(place) if self.created_kind(place).is_none() => self.nodes.at(place.0).1.content(&place.1),
            _ => Some(self.nodes.at(self.slot_of_content(place)?).1),
        }
    }

    /// See [`DotStore::move_content`].
    pub(super) fn exchange_content(
        &mut self,
        place: Option<&Place>,
        content: &mut Option<Node>,
        visit: &mut dyn FnMut(DotRun, Place),
    ) {
        if let Some(place @ (slot, inner)) = place
            && self.created_kind(place).is_none()
        {
            self.nodes.at_mut(*slot).move_content(inner, content, &mut |dots, place| visit(dots, (*slot, place)));
            return self.note_remains(*slot);
        }

        if let Some(node) = content.take() {
            let name = place.map(|(slot, _)| self.nodes.at(*slot).0.clone()).or_else(|| K::from_value(Value::Null));
            self.adopt(name.expect("content comes from a store of this type"), node, visit);
        } else if let Some(slot) = self.slot_of_content(place) {
            *content = Some(self.nodes.at_mut(slot).take_content());
            self.drop_if_empty(slot);
        }
    }

    /// If the entry at a place is the mark that has created its key, returns the kind of the key's value.
    fn created_kind(&self, (slot, place): &Place) -> Option<Kind> {
        let (true, Node::Record(record), NodePlace::Record(field)) = (K::IS_KEY, self.nodes.at(*slot).1, place) else {
            return None;
        };
        let (name, flag) = record.nodes.at(field.0);
        name.mark(flag.kind()).filter(|mark| mark.event == Event::Created).map(|mark| mark.kind)
    }

    /// Returns the slot of the value that the mark at a place has created. Without a place, this is the data of an item,
    /// which has its content under the name `()`. Data of several kinds is no content.
    fn slot_of_content(&self, mark: Option<&Place>) -> Option<SlotId> {
        if let Some(mark) = mark {
            return self.nodes.slot(self.nodes.at(mark.0).0, self.created_kind(mark)?);
        }
        let mut slots = self.nodes.slots();
        let (slot, name, _) = slots.next()?;
        (slots.next().is_none() && name.to_value() == Value::Null).then_some(slot)
    }

    /// Adds all entries of a node under a name. It becomes the node there, unless there is one of its kind.
    fn adopt(&mut self, name: K, mut node: Node, visit: &mut dyn FnMut(DotRun, Place)) {
        let Some(slot) = self.nodes.slot(&name, node.kind()) else {
            let slot = self.insert(name, node);
            self.nodes.at(slot).1.visit(&mut |dots, place| visit(dots, (slot, place)));
            return self.note_remains(slot);
        };

        match (self.nodes.at_mut(slot), &mut node) {
            // The struct under a key has its marks before it gets its fields.
            (Node::Record(here), Node::Record(record)) if record.marks.is_empty() => {
                record.drain_fields(&mut |name, field| {
                    here.adopt(name, field, &mut |dots, place| visit(dots, (slot, NodePlace::Record(Arc::new(place)))));
                });
            }
            (here, node) => node.visit(&mut |dots, place| visit(dots, (slot, here.graft_from(dots, node, &place)))),
        }
        self.note_remains(slot);
    }

    /// See [`Node::copy_plain`].
    fn copy_plain(&self, seed: u64, rename: Rename<'_>) -> (Box<Self>, usize) {
        let mut copy = Self::with_seed(seed);
        let mut heaviest = 0;
        copy.reserve_fields(self.nodes.len());
        for (_, name, node) in self.nodes.slots() {
            if let Some((node, weight)) = node.copy_plain(seed, rename) {
                heaviest = heaviest.max(Self::STORE_WEIGHT + name.weigh(DEPTH_MAX).unwrap_or(0) + weight);
                let slot = copy.insert(name.clone(), node);
                copy.note_remains(slot);
            }
        }
        (Box::new(copy), heaviest)
    }
}

impl Document {
    /// Iterates over the fields that are no marks.
    fn fields(&self) -> impl Iterator<Item = (SlotId, &String, &Node)> {
        self.nodes.slots().filter(|(_, name, node)| name.mark(node.kind()).is_none())
    }

    /// Takes out those fields.
    fn drain_fields(&mut self, take: &mut dyn FnMut(String, Node)) {
        for slot in Vec::from_iter(self.fields().map(|(slot, ..)| slot)) {
            let name = self.nodes.at(slot).0.clone();
            let node = self.nodes.at_mut(slot);
            take(name, mem::replace(node, Node::empty(node.kind(), 0)));
            self.drop_if_empty(slot);
        }
    }
}

impl Node {
    fn content(&self, place: &NodePlace) -> Option<&Node> {
        match (self, place) {
            (Node::Record(store), NodePlace::Record(place)) => store.content(Some(place)),
            (Node::OrMap(store), NodePlace::OrMap(place)) => store.content(Some(place)),
            (Node::GMap(store), NodePlace::GMap(place)) => store.content(Some(place)),
            (Node::List(store), NodePlace::List(place)) => store.content(Some(place)),
            (Node::Tree(store), NodePlace::Tree(place)) => store.content(Some(place)),
            _ => None,
        }
    }

    fn move_content(
        &mut self,
        place: &NodePlace,
        content: &mut Option<Node>,
        visit: &mut dyn FnMut(DotRun, NodePlace),
    ) {
        macro_rules! containers {
            ($($kind:ident),+) => {
                match (self, place) {
                    $((Node::$kind(store), NodePlace::$kind(place)) => {
                        store.move_content(Some(place), content, &mut |dots, place| visit(dots, NodePlace::$kind(place)));
                    })+
                    _ => {}
                }
            };
        }
        containers!(Record, OrMap, GMap, List, Tree);
    }

    /// Takes out all but the marks of its key.
    pub(crate) fn take_content(&mut self) -> Node {
        match self {
            Node::Record(record) if !record.marks.is_empty() => {
                let mut fields = Document::with_seed(record.nodes.seed());
                fields.reserve_fields(record.nodes.len());
                record.drain_fields(&mut |name, node| fields.put_node(name, node));
                Node::Record(Box::new(fields))
            }
            node => mem::replace(node, Node::empty(node.kind(), 0)),
        }
    }

    /// Calls `visit` with the parts of this content: the fields of a struct, or else all of it.
    fn visit_parts(&self, visit: &mut dyn FnMut(&Node)) {
        match self {
            Node::Record(record) => record.fields().for_each(|(.., field)| visit(field)),
            node => visit(node),
        }
    }

    /// Calls `visit` with each node that structs and maps lead to, and that is neither.
    fn visit_leaves(&self, visit: &mut dyn FnMut(&Node)) {
        match self {
            Node::Record(record) => record.nodes.slots().for_each(|(.., node)| node.visit_leaves(visit)),
            Node::OrMap(map) => map.nodes.slots().for_each(|(.., node)| node.visit_leaves(visit)),
            leaf => visit(leaf),
        }
    }

    /// Returns the dots of this content.
    pub(crate) fn content_dots(&self) -> DotSet {
        let mut all = DotSet::new();
        self.visit_parts(&mut |part| part.visit_dots(&mut |dots| _ = all.insert_dots(dots)));
        all
    }

    /// Returns the dots of its *plain* entries. Each of those is alone at its place, and its copy depends on no other entry.
    pub(crate) fn plain_dots(&self) -> DotSet {
        let mut all = DotSet::new();
        let mut add = |leaf: &Node| {
            if leaf.places().is_some_and(|places| leaf.count_entries() == places as u64) {
                leaf.visit_dots(&mut |dots| _ = all.insert_dots(dots));
            }
        };
        self.visit_parts(&mut |part| part.visit_leaves(&mut add));
        all
    }

    /// Returns the number of values that it shows, if it is of a kind that may have plain entries.
    fn places(&self) -> Option<usize> {
        match self {
            Node::LwwRegister(_) | Node::MvRegister(_) | Node::EwFlag(_) | Node::DwFlag(_) => Some(1),
            Node::OrSet(set) => Some(set.len()),
            Node::RwSet(set) => Some(set.len()),
            Node::LwwMap(map) => Some(map.len()),
            _ => None,
        }
    }

    /// Returns the number of its entries that are no moves.
    pub(crate) fn count_entries(&self) -> u64 {
        let mut count = 0;
        self.visit_leaves(&mut |leaf| {
            leaf.visit(&mut |dots, place| count += if place.is_move() { 0 } else { dots.len() })
        });
        count
    }

    /// Copies some plain entries under new dots, as an undo does. Also returns the [weight](DotStore::weigh) of the
    /// heaviest one. Returns `None` if `rename` takes none.
    pub(crate) fn copy_plain(&self, seed: u64, rename: Rename<'_>) -> Option<(Node, usize)> {
        let (copy, heaviest) = match self {
            Node::Record(record) => {
                let (copy, heaviest) = record.copy_plain(seed, rename);
                (Node::Record(copy), heaviest)
            }
            Node::OrMap(map) => {
                let (copy, heaviest) = map.copy_plain(seed, rename);
                (Node::OrMap(copy), heaviest)
            }
            leaf => {
                leaf.places()?;
                let mut copy = Node::empty(leaf.kind(), seed);
                let mut heaviest = 0;
                leaf.visit(&mut |dots, place| {
                    for (dot, restore) in dots.iter().filter_map(|dot| Some((dot, rename(dot)?))) {
                        let mut entry = leaf.entry(dot, &place);
                        entry.undo(None, None, &mut Undoing { query: Query::Restore(restore), became: None });
                        heaviest = heaviest.max(entry.weigh(DEPTH_MAX).unwrap_or(0));
                        copy.graft(restore.next, entry);
                    }
                });
                (copy, heaviest)
            }
        };
        (!copy.is_bottom()).then_some((copy, heaviest))
    }
}
