//! Adds and removes entries of nodes.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::entry::{Edge, TreeEntry, What};
use super::forest::Forest;
use super::graph::Graph;
use super::shape::{LazyShape, slot_of};
use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::ordered::Ordered;
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path, Step};
use crate::data::parent::Parent;
use crate::state::query::{Bond, Detail, Hidden, Near, Overruled, Query, Undoing};
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::item_place::ItemPlace;
use crate::{Edit, Node};

/// What a dot takes in the bytes if its replica is not in the table, about.
const DOT_WEIGHT: usize = 24;

impl<M: Removable> Forest<M> {
    /// Visits the dots of one node, its births first, and says which are those of its data.
    pub(super) fn visit_node(&self, node: SlotId, visit: &mut dyn FnMut(DotRun, bool)) {
        for edge in self.graph.edges_of(node) {
            visit(self.graph.dot(edge).into(), false);
        }
        self.data[node.index()].visit_dots(&mut |dots| visit(dots, true));
    }

    /// Visits the dots of the birth and the moves of a node, if it exists.
    pub(crate) fn visit_edges_of(&self, id: Dot, visit: &mut dyn FnMut(DotRun)) {
        let Some(node) = self.graph.find(id) else { return };
        for edge in self.graph.edges_of(node) {
            visit(self.graph.dot(edge).into());
        }
    }

    fn place_of(&self, edge: SlotId) -> ItemPlace<M::Place> {
        if self.graph.edge(edge).is_birth() { ItemPlace::Kept(edge) } else { ItemPlace::Moved(edge.number()) }
    }

    /// The reverse of [`Self::place_of`].
    fn edge_at(place: &ItemPlace<M::Place>) -> SlotId {
        match place {
            ItemPlace::Kept(edge) => *edge,
            ItemPlace::Moved(number) => SlotId::new(*number),
            ItemPlace::Inserted | ItemPlace::Data(_) => unreachable!("an edge is a birth or a move"),
        }
    }

    /// The data of a node, also if it does not exist.
    fn stored(&self, id: Dot) -> Option<&M> {
        self.graph.nodes.slot(&id).map(|node| &self.data[node.index()])
    }

    /// Returns the slot of a node, and makes one with empty data if the node is new. The caller has to add an entry and
    /// then call [`settle`](Self::settle), which records whether the node exists.
    pub(super) fn enter(&mut self, id: Dot) -> SlotId {
        let node = self.graph.nodes.slot_or_insert_with(id, Ordered::default);
        let seed = self.graph.nodes.seed();
        self.data.resize_with(self.data.len().max(node.index() + 1), || M::with_seed(seed));
        node
    }

    /// Notes whether a node exists. If no entry is left of it, it is forgotten.
    pub(super) fn settle(&mut self, node: SlotId) {
        let is_empty = self.graph.edges_of(node).next().is_none() && self.data[node.index()].is_bottom();
        if is_empty || self.graph.exists(node) {
            self.lone.remove(&node);
        } else {
            self.lone.insert(node);
        }
        if is_empty {
            self.data[node.index()] = M::with_seed(self.graph.nodes.seed());
            self.graph.nodes.remove_slot(node);
        }
    }

    fn change_edges(&mut self, node: SlotId, rank: u64, change: &mut dyn FnMut(&mut Graph)) {
        self.len -= usize::from(self.graph.exists(node));
        self.shape.follow(&mut self.graph, node, rank, change);
        self.len += usize::from(self.graph.exists(node));
    }

    /// Adds an edge under `dot` to the node in this slot, and returns the slot of the edge. It updates the count of
    /// nodes and the cached parents and children. The caller has to settle the node.
    pub(super) fn add_edge(&mut self, node: SlotId, dot: Dot, edge: Edge) -> SlotId {
        let rank = edge.rank;
        let mut edge = Some(edge);
        let mut slot = SlotId::FIRST;
        self.change_edges(node, rank, &mut |graph| slot = graph.insert(node, dot, edge.take().expect("called once")));
        slot
    }

    fn take_out(&mut self, dots: DotRun, (node, place): &<Self as DotStore>::Place, remember: bool) {
        match place {
            ItemPlace::Data(place) if remember => self.data[node.index()].prune_run(dots, place),
            ItemPlace::Data(place) => self.data[node.index()].take_back(dots, place),
            _ => {
                let edge = Self::edge_at(place);
                self.change_edges(*node, self.graph.edge(edge).rank, &mut |graph| graph.remove(*node, edge));
            }
        }
        self.settle(*node);
    }

    /// Answers a query about an edge of the node `id`, by adding the dots that the query asks for. Undo, change events
    /// and conflict reports ask such queries to learn which other entries an entry affects. See [`Query`] for the
    /// meaning of each.
    fn answer(&self, id: Dot, edge: &Edge, query: &mut Query) {
        let graph = &self.graph;
        let is_birth = edge.is_birth();
        let node = graph.nodes.slot(&id);
        let edges = |node: SlotId| graph.edges_of(node).map(|edge| graph.dot(edge));

        // Births sort first, so this tells whether the node has more than `nth` of them.
        let has_birth =
            |nth| node.and_then(|node| graph.edges_of(node).nth(nth)).is_some_and(|it| graph.edge(it).is_birth());
        let add_entries = |found: &mut DotSet| {
            if let Some(node) = node {
                self.visit_node(node, &mut |dots, _| _ = found.insert_dots(dots));
            }
        };
        match query {
            // Undoing a birth takes all entries of its node along.
            Query::Removal(removal) => {
                if is_birth {
                    add_entries(&mut removal.dependents);
                }
                if let Some(node) = graph.find(id) {
                    self.add_staying(node, edge, removal);
                }
            }
            // The last birth shows or hides the whole node, and may change the parent of its children. A merge removes
            // at most `going` entries, so with more births than that the node stays.
            Query::Reveal(reveal) if is_birth && !has_birth(reveal.going) => {
                if let Some(node) = node {
                    self.visit_node(node, &mut |dots, is_data| reveal.add(dots, is_data));
                }
                for node in self.shape().dependents(graph, id) {
                    reveal.others.extend(graph.edges_of(node).next().map(|birth| graph.dot(birth)));
                }
            }
            // Decide whether the edge is a move that has lost, unless the query is only about what is around it.
            Query::Visibility(visibility) if visibility.detail > Detail::Around => {
                if let Some(node) = node {
                    self.judge(node, edge, visibility);
                }
            }
            // A copy of an edge competes with all edges of its node.
            Query::Copies(copies) => copies.rivals = node.map(|node| edges(node).collect()),
            // Any change of an edge may hide the data of its node, or put a move of any node out of force.
            Query::Near(Near { found, .. }) => {
                if node.is_some_and(|node| !graph.exists(node)) {
                    add_entries(found);
                }
                node.iter().chain(self.shape().unswept.iter()).for_each(|node| found.extend(edges(*node)));
            }
            // A node in a broken cycle would have taken its greatest edge whose parent exists.
            Query::Overruled(Overruled(found)) => {
                for node in self.shape().overruled.iter() {
                    let first = graph.edges_of(*node).rfind(|edge| slot_of(graph, graph.edge(*edge).parent).is_some());
                    found.extend(first.map(|edge| (graph.dot(edge), graph.edge(edge).observed())));
                }
            }
            _ => {}
        }
    }
}

impl<M: Removable> DotStore for Forest<M> {
    type Entry = TreeEntry<M::Entry>;
    /// The slot of the node, and a place in it.
    type Place = (SlotId, ItemPlace<M::Place>);
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::Tree;
    const CHECKS_SPELLING: bool = M::CHECKS_SPELLING;
    const HAS_CONTENTS: bool = M::HAS_CONTENTS;

    crate::types::apply::plain_methods!();

    fn with_seed(seed: u64) -> Self {
        let graph = Graph::with_seed(seed);
        let shape = LazyShape::default();
        Self { graph, shape, data: Vec::new(), len: 0, lone: BTreeSet::new() }
    }

    fn is_bottom(&self) -> bool {
        self.graph.nodes.is_empty()
    }

    fn graft(&mut self, dot: Dot, TreeEntry { node, what }: Self::Entry) -> Self::Place {
        let node = self.enter(node);
        let place = match what {
            What::Data(entry) => ItemPlace::Data(self.data[node.index()].graft(dot, entry)),
            What::Edge(edge) => {
                let edge = self.add_edge(node, dot, edge);
                self.place_of(edge)
            }
        };
        self.settle(node);
        (node, place)
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        // No two edges share a place.
        let (there, ItemPlace::Data(data)) = place else {
            return self.graft(dots.first(), from.entry(dots.first(), place));
        };
        let node = self.enter(from.graph.id(*there));
        let data = self.data[node.index()].graft_from(dots, &from.data[there.index()], data);
        self.settle(node);
        (node, ItemPlace::Data(data))
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        first: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        self.add_rows(row, first, visit)
    }

    fn graft_store(
        &mut self,
        way: &Self::Entry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        let What::Data(data) = &way.what else { return false };
        let node = self.enter(way.node);
        let mut visit = |dots, place| visit(dots, (node, ItemPlace::Data(place)));
        let is_grafted = built.graft_inside(&mut self.data[node.index()], data, depth, &mut visit);
        self.settle(node);
        is_grafted
    }

    fn content(&self, place: Option<&Self::Place>) -> Option<&Node> {
        let (node, place) = place.filter(|(_, place)| !matches!(place, ItemPlace::Moved(_)))?;
        self.data[node.index()].content(place.in_data())
    }

    fn move_content(
        &mut self,
        place: Option<&Self::Place>,
        content: &mut Option<Node>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) {
        // The entry at `place` stays, so the node needs no settling.
        let Some((node, place)) = place else { return };
        let mut visit = |dots, place| visit(dots, (*node, ItemPlace::Data(place)));
        self.data[node.index()].move_content(place.in_data(), content, &mut visit);
    }

    fn kinds_of(entry: &Self::Entry, kinds: &mut Vec<Kind>) {
        kinds.push(Self::KIND);
        if let What::Data(data) = &entry.what {
            M::kinds_of(data, kinds);
        }
    }

    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        let below = levels.checked_sub(1)?;
        let inside = match &entry.what {
            What::Edge(edge) => DOT_WEIGHT * edge.position.0.len(),
            What::Data(data) => M::weigh(data, below)?,
        };
        Some(Self::STORE_WEIGHT + DOT_WEIGHT + inside)
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        if let What::Data(data) = &entry.what { M::check_readable(data, is_in_struct) } else { Ok(()) }
    }

    fn span(entry: &Self::Entry) -> u64 {
        if let What::Data(data) = &entry.what { M::span(data) } else { 1 }
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.take_out(dot.into(), place, true);
    }

    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        self.take_out(dots, place, true);
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        self.take_out(dots, place, false);
    }

    fn forget_removed(&mut self) {
        self.data.iter_mut().for_each(M::forget_removed);
    }

    fn entry(&self, dot: Dot, (node, place): &Self::Place) -> Self::Entry {
        let what = match place {
            ItemPlace::Data(place) => What::Data(self.data[node.index()].entry(dot, place)),
            _ => What::Edge(self.graph.edge(Self::edge_at(place)).clone()),
        };
        TreeEntry { node: self.graph.id(*node), what }
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        for (node, _) in self.graph.nodes.slots() {
            for edge in self.graph.edges_of(node) {
                visit(self.graph.dot(edge).into(), (node, self.place_of(edge)));
            }
            self.data[node.index()].visit(&mut |dots, place| visit(dots, (node, ItemPlace::Data(place))));
        }
    }

    fn locate(&self, dots: DotRun, (node, place): &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        if let ItemPlace::Data(place) = place
            && self.graph.exists(*node)
        {
            self.data[node.index()].locate(dots, place, visit);
        }
    }

    fn observe(&self, TreeEntry { node, what }: &Self::Entry, path: &mut Path) -> Observed {
        path.push(Step::Item { id: *node, index: self.position(*node) });
        let What::Data(entry) = what else { return self.observed(*node) };
        let at = path.len();
        let observed = match self.data(*node) {
            Some(data) => data.observe(entry, path),
            None => M::default().observe(entry, path),
        };
        // The only key of the node's data says nothing.
        path.remove(at);
        observed
    }

    fn undo(entry: &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        let TreeEntry { node, what } = entry;
        if let Some((_, renaming)) = undoing.reissue() {
            *node = renaming.of(*node).unwrap_or(*node);
            // A position keeps its dots, and so its order.
            return match what {
                What::Edge(Edge { parent: Parent::Node(id), .. }) => *id = renaming.of(*id).unwrap_or(*id),
                What::Edge(_) => {}
                What::Data(data) => M::undo(data, None, None, undoing),
            };
        }

        match (&mut undoing.query, now.and_then(|tree| Some((&tree.graph, tree.graph.find(*node)?)))) {
            (Query::Basis(basis), _) => {
                let is_birth = matches!(what, What::Edge(edge) if edge.is_birth());
                if let What::Edge(Edge { parent: Parent::Node(parent), .. }) = what {
                    basis.0.push((parent.replica(), Bond::Refers));
                }
                return basis.0.push((node.replica(), if is_birth { Bond::Keeps } else { Bond::Refers }));
            }
            (Query::Context(context), Some((graph, slot))) => {
                context.items_there += 1;
                context.is_restored |= graph.edges_of(slot).next().is_some_and(|birth| graph.dot(birth) != *node);
            }
            (Query::Context(context), None) => {
                context.lacks_item = true;
                context.is_hidden = true;
                context.gone = Some(*node);
                if let Some((tree, slot)) = removed.and_then(|tree| Some((tree, tree.graph.nodes.slot(node)?))) {
                    tree.visit_node(slot, &mut |dots, _| _ = context.alike.insert_dots(dots));
                }
                // As for a whole item: all entries have this rival while the node is gone, so all come back or none.
                context.rivals.insert(DotSet::new()).insert(Dot::known(node.replica(), COUNTER_MAX));
                return;
            }
            (Query::Copies(copies), Some((graph, slot))) => {
                let births = graph.edges_of(slot).take_while(|edge| graph.edge(*edge).is_birth());
                copies.restorers.extend(births.map(|birth| graph.dot(birth)).filter(|birth| birth != node));
            }
            (Query::Visibility(visibility), None) => {
                visibility.hidden = Some(Hidden::Removed);
                visibility.origin = Some(*node);
                visibility.lacks_item = true;
                let tree = if visibility.detail == Detail::All { now } else { None };
                if let Some(birth) = Self::new_birth(tree, *node) {
                    *what = What::Edge(birth);
                }
                return;
            }
            (Query::Removal(removal), None) => return removal.is_hidden = true,
            _ => {}
        }

        match what {
            What::Data(data) => {
                let [now, removed] = [now, removed].map(|tree| tree?.stored(*node));
                M::undo(data, now, removed, undoing);
            }
            What::Edge(edge) => match &mut undoing.query {
                Query::Identity(identity) => identity.key = Some([0; 3]),
                query => {
                    if let Some(tree) = now {
                        tree.answer(*node, edge, query);
                    }
                }
            },
        }
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        Self::write(stores, to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Self::read(count, from)
    }

    fn heap_bytes(&self) -> usize {
        let data: usize = self.data.iter().map(M::heap_bytes).sum();
        self.graph.heap_bytes() + self.shape.heap_bytes() + self.data.capacity() * size_of::<M>() + data
    }
}

impl<M: Removable> Removable for Forest<M> {}
