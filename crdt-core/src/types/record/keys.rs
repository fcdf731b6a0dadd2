//! The [marked keys](crate::types::map::marked) of a map without Rust types.

use alloc::vec::Vec;

use super::document::{Name, Nodes};
use super::{Document, DocumentMap, Node, NodeEntry};
use crate::clock::dot::DotRun;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::state::marks::KeyMark;
use crate::types::map::marked::{MarkedKeys, Standing};
use crate::{Edit, Value};

impl Document {
    /// Returns what the marks among its fields say of the value of this kind, or `None` if it has none.
    #[inline]
    pub(crate) fn marked_standing(&self, kind: Kind) -> Option<Standing> {
        self.marks.standing(kind)
    }

    /// Returns whether it has a field that is no mark.
    pub(crate) fn has_data(&self) -> bool {
        self.nodes.len() > self.marks.len()
    }

    /// Returns whether it has only marks, all for values of this kind.
    pub(crate) fn has_only_marks_of(&self, kind: Kind) -> bool {
        self.nodes.slots().all(|(_, name, node)| name.mark(node.kind()).is_some_and(|mark| mark.kind == kind))
    }
}

impl<K: Name> Nodes<K> {
    /// Returns the mark that an entry under a name is, if any.
    #[inline]
    pub(super) fn mark_in(entry: &NodeEntry) -> Option<KeyMark> {
        match entry {
            NodeEntry::Record(field) if K::IS_KEY => KeyMark::of_entry(field),
            _ => None,
        }
    }

    /// Returns whether a reader sees a stored node. Marks and the data of removed keys stay out of view.
    #[inline]
    pub(super) fn shows(&self, name: &K, node: &Node) -> bool {
        if !self.has_marked_keys {
            return self.marks.is_empty() || name.mark(node.kind()).is_none();
        }
        match node {
            Node::Record(record) => {
                record.marked_standing(Kind::Record).map_or_else(|| record.has_data(), Standing::is_shown)
            }
            node if node.kind().has_key_marks() => {
                self.marks_of(name).and_then(|marks| marks.marked_standing(node.kind())) != Some(Standing::Removed)
            }
            _ => true,
        }
    }

    /// Returns what a reader sees directly under a name.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn shown(&self, name: &K, kind: Kind) -> Option<&Node> {
        self.stored(name, kind).filter(|node| !self.has_marked_keys || self.shows(name, node))
    }

    /// Returns whether a key was created, so that an edit under it needs only [`Edit::renew_marks`].
    #[doc(hidden)]
    #[must_use]
    pub fn is_created(&self, key: &K, kind: Kind) -> bool {
        kind.has_key_marks()
            && self.marks_of(key).and_then(|marks| marks.marked_standing(kind)) == Some(Standing::Created)
    }

    /// Returns each name with the kind of its value, in that order. The value of a created key may be empty.
    pub(crate) fn keys_and_kinds(&self) -> Vec<(&K, Kind)> {
        let mut keys = Vec::new();
        for (key, node) in self.nodes.sorted() {
            if self.shows(key, node) {
                keys.push((key, node.kind()));
            }
            if let Node::Record(marks) = node
                && self.has_marked_keys
            {
                let is_empty = |kind: &&Kind| {
                    kind.has_key_marks()
                        && **kind != Kind::Record
                        && marks.marked_standing(**kind) == Some(Standing::Created)
                        && self.stored(key, **kind).is_none()
                };
                keys.extend(Kind::KNOWN.iter().filter(is_empty).map(|kind| (key, *kind)));
            }
        }
        for kinds_of_one in keys.chunk_by_mut(|one, other| one.0 == other.0) {
            kinds_of_one.order();
        }
        keys
    }
}

impl DocumentMap {
    /// Iterates over the keys in ascending order, each with the kind of its value.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = (&Value, Kind)> {
        self.keys_and_kinds().into_iter()
    }

    /// Returns whether a key has a value of this kind. A struct, a text or a container may be empty.
    #[must_use]
    pub fn has(&self, key: &Value, kind: Kind) -> bool {
        self.shown(key, kind).is_some() || self.is_created(key, kind)
    }
}

impl<K: Name> MarkedKeys for Nodes<K> {
    type Key = K;

    fn standing(&self, key: &K, kind: Kind) -> Standing {
        let marked = self.marks_of(key).and_then(|marks| marks.marked_standing(kind));
        marked.unwrap_or_else(|| if self.shown(key, kind).is_some() { Standing::Unmarked } else { Standing::Absent })
    }

    fn marks_of(&self, key: &K) -> Option<&Document> {
        if self.has_marked_keys { Some(self.stored(key, Kind::Record)?.record()?) } else { None }
    }

    fn visit_key(&self, key: &K, kind: Kind, visit: &mut dyn FnMut(DotRun)) {
        if kind != Kind::Record
            && let Some(value) = self.stored(key, kind)
        {
            value.visit_dots(visit);
        }

        // The struct under the key has the marks of all kinds, and may itself be a value.
        let Some(Node::Record(record)) = self.stored(key, Kind::Record) else { return };
        for (_, name, field) in record.nodes.slots() {
            if name.mark(field.kind()).map_or(Kind::Record, |mark| mark.kind) == kind {
                field.visit_dots(visit);
            }
        }
    }

    fn entry_of_mark(key: &K, mark: KeyMark) -> (K, NodeEntry) {
        (key.clone(), mark.under_key())
    }
}

impl<K: Name> Edit<'_, Nodes<K>> {
    /// Returns a cursor at this same map, through which the value of this kind under a key is to be edited. It creates
    /// the key if that is missing.
    #[doc(hidden)]
    pub fn at_key(&mut self, key: K, kind: Kind) -> Edit<'_, Nodes<K>> {
        assert!(K::IS_KEY && kind.has_key_marks(), "this key has no marks");
        self.under_key(key, kind, |map, _| Some(map), |_, entry| entry)
    }
}

impl Edit<'_, DocumentMap> {
    /// Creates a key with an empty struct, text or container, unless it has a value of this kind. Any other kind needs
    /// no creation.
    pub fn create(&mut self, key: impl Into<Value>, kind: Kind) {
        if kind.has_key_marks() {
            self.create_key(&key.into(), kind);
        }
    }
}
