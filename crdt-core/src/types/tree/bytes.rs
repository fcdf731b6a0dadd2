//! How trees are written: their nodes with all edges, and then the data.
//!
//! ```text
//! trees  := per tree: count of nodes · nodes by ascending id; then the data of the nodes that have some
//! node   := id: dot from the id before · edges << 1 | has data? · edges by ascending (rank, origin, dot)
//! edge   := (digits − 1) << 4 | own dot? << 3 | move? << 2 | parent (0: root, 1: bin, 2: a node)
//!           · [dot from the id, if it differs] · [rank of a move] · [parent: dot from the id] · digits
//! digit  := number div 2³² << 2 | fraction? << 1 | backward? (zigzag) · [number mod 2³², its bits reversed] · dot from that of the edge
//! dot    := of the same replica: distance of the counters << 1 (zigzag); else: replica << 1 | 1 (zigzag) · [new] · counter
//! new    := index in the table of ids + 1, or 0 and 16 bytes. Replicas are numbered from 0 as they first occur in this column
//! data   := maps with the only key null
//! ```
//!
//! The first id of a column has no dot before it. The origin of an edge is the dot of its last digit.

use alloc::vec::Vec;

use super::entry::Edge;
use super::forest::Forest;
use super::position::{DIGITS_MAX, Digit, Position, WHOLE};
use crate::clock::dot::Dot;
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Ids};
use crate::collections::slab::SlotId;
use crate::collections::sort::Sort as _;
use crate::data::parent::Parent;
use crate::state::store::{DotStore as _, Removable};

const MOVE: u64 = 1 << 2;
const OWN_DOT: u64 = 1 << 3;

impl<M: Removable> Forest<M> {
    /// Encodes trees in the format that this module describes. The data of all nodes follows at the end, as one column.
    pub(super) fn write(trees: &[&Self], to: &mut Encoder<'_>) {
        // Tell the caller that the next edit will likely repeat most of these bytes, as in a text.
        to.has_sequence = true;
        let mut writing = Writing(Ids::with_seed(trees.first().map_or(0, |tree| tree.graph.nodes.seed())));
        let mut node_data = Vec::new();
        let mut before = None;
        for Self { graph, data, .. } in trees {
            let mut nodes: Vec<_> = graph.nodes.slots().map(|(node, _)| node).collect();
            nodes.order_by_key(|node| graph.id(*node));
            to.varint(nodes.len() as u64);
            for node in nodes {
                let id = graph.id(node);
                let data = Some(&data[node.index()]).filter(|data| !data.is_bottom());
                writing.dot(id, before.replace(id), to);
                to.varint((graph.edges_of(node).count() as u64) << 1 | u64::from(data.is_some()));
                for edge in graph.edges_of(node) {
                    writing.edge(id, graph.dot(edge), graph.edge(edge), to);
                }
                node_data.extend(data);
            }
        }

        if !node_data.is_empty() {
            M::encode_many(&node_data, to);
        }
    }

    /// Decodes `count` trees: first the nodes and edges of each, and then the column with the data of all.
    pub(super) fn read(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let mut reading = Reading { replicas: Ids::with_seed(from.seed()), id_before: None };
        let mut trees = Vec::new();
        let mut node_data = Vec::new();
        for at in 0..count {
            trees.push(Self::read_nodes(&mut reading, from, &mut |node| node_data.push((at, node)))?);
        }

        let data =
            if node_data.is_empty() { Vec::new() } else { from.deeper(|from| M::decode_many(node_data.len(), from))? };
        for ((at, node), data) in node_data.into_iter().zip(data) {
            // Nothing in a node is written as nothing.
            if data.is_bottom() {
                return Err(from.error(DecodeErrorKind::NotCanonical));
            }
            trees[at].data[node.index()] = data;
            trees[at].settle(node);
        }
        Ok(trees)
    }

    /// Reads one tree without its data. Fails if it is empty, or if its nodes or their edges do not ascend.
    ///
    /// Each node has to be *settled* once it has all its entries, which records whether it exists. A node with data is
    /// passed to `note_has_data` instead, and the caller settles it after reading that data.
    fn read_nodes(
        reading: &mut Reading,
        from: &mut Decoder<'_>,
        note_has_data: &mut dyn FnMut(SlotId),
    ) -> Result<Self, DecodeError> {
        let mut tree = Self::with_seed(from.seed());
        let nodes = from.count(2)?;
        if nodes == 0 {
            return Err(from.error(DecodeErrorKind::NotCanonical));
        }

        // A node takes far more memory than its bytes, so check the limit on entries before allocating. Each node has
        // at least one. They are counted against the limit later, as they are read.
        from.check_entries(nodes as u64)?;
        tree.graph.nodes.reserve(nodes);
        tree.data.reserve_exact(nodes);
        for nth in 0..nodes {
            let id = reading.dot(reading.id_before, from)?;
            let head = from.varint()?;
            // `head` has the number of edges, and in its lowest bit whether there is data. A node needs one of the two.
            // Ids must ascend, but only within one tree, so the first is not compared.
            if head == 0 || reading.id_before.replace(id) >= Some(id) && nth > 0 {
                return Err(from.error(DecodeErrorKind::NotCanonical));
            }

            from.charge(head >> 1)?;
            let node = tree.enter(id);
            let mut weight = None;
            for _ in 0..head >> 1 {
                let (dot, edge) = reading.edge(id, from)?;
                let edge = tree.add_edge(node, dot, edge);
                // Each edge must be greater than the one before, by its `weight`: rank, origin and dot.
                if weight.replace(tree.graph.weight(edge)) >= weight {
                    return Err(from.error(DecodeErrorKind::NotCanonical));
                }
            }
            if head & 1 == 1 { note_has_data(node) } else { tree.settle(node) }
        }
        Ok(tree)
    }
}

/// Returns the flags that say whether the dot and the rank of an edge of the node `id` are written.
fn flags_of(id: Dot, dot: Dot, rank: u64) -> u64 {
    let own_dot = if dot == id { 0 } else { OWN_DOT };
    if rank == 0 { own_dot } else { own_dot | MOVE }
}

/// The replicas that have occurred.
struct Writing(Ids);

impl Writing {
    fn dot(&mut self, dot: Dot, base: Option<Dot>, to: &mut Encoder<'_>) {
        if let Some(base) = base.filter(|base| base.replica() == dot.replica()) {
            return to.zigzag((dot.counter() as i64 - base.counter() as i64) << 1);
        }
        to.zigzag((self.0.index_of(dot.replica()).unwrap_or(self.0.len() as u64) as i64) << 1 | 1);
        if self.0.insert(dot.replica()) {
            to.any_id(dot.replica());
        }
        to.varint(dot.counter());
    }

    /// Writes one edge of the node `id`. `dot` is the dot of the edge, which is left out if it equals the id, as for
    /// the original birth.
    fn edge(&mut self, id: Dot, dot: Dot, edge: &Edge, to: &mut Encoder<'_>) {
        let parent = if let Parent::Node(_) = edge.parent { 2 } else { u64::from(edge.parent == Parent::Bin) };
        let flags = flags_of(id, dot, edge.rank);
        to.varint((edge.position.0.len() as u64 - 1) << 4 | flags | parent);
        if dot != id {
            self.dot(dot, Some(id), to);
        }

        if !edge.is_birth() {
            to.varint(edge.rank);
        }
        if let Parent::Node(parent) = edge.parent {
            self.dot(parent, Some(id), to);
        }

        for digit in &edge.position.0 {
            // Halves and quarters have few leading bits. Written backwards they are small numbers.
            let fraction = (digit.number as u32).reverse_bits();
            let flags = i64::from(fraction != 0) << 1 | i64::from(digit.is_backward());
            to.zigzag(digit.number.div_euclid(WHOLE) << 2 | flags);
            if fraction != 0 {
                to.varint(fraction.into());
            }
            self.dot(digit.dot(), Some(dot), to);
        }
    }
}

struct Reading {
    /// The replicas that have occurred.
    replicas: Ids,
    id_before: Option<Dot>,
}

impl Reading {
    fn dot(&mut self, base: Option<Dot>, from: &mut Decoder<'_>) -> Result<Dot, DecodeError> {
        let head = from.zigzag()?;
        let dot = if head & 1 == 0 {
            base.and_then(|base| Dot::new(base.replica(), base.counter().checked_add_signed(head >> 1)?))
        } else {
            if head >> 1 == self.replicas.len() as i64 {
                let is_new = self.replicas.insert(from.any_id()?);
                if !is_new {
                    return Err(from.error(DecodeErrorKind::NotCanonical));
                }
            }
            let replica = u64::try_from(head >> 1).ok().and_then(|at| self.replicas.get(at));
            let replica = replica.ok_or_else(|| from.error(DecodeErrorKind::UnknownId))?;
            from.spelled(base.is_none_or(|base| base.replica() != replica))?;
            Dot::new(replica, from.varint()?)
        };
        dot.ok_or_else(|| from.error(DecodeErrorKind::Counter))
    }

    /// Reads one edge of the node `id`, and returns it with its dot. Fails if the position has too many digits, or a
    /// number is out of range.
    fn edge(&mut self, id: Dot, from: &mut Decoder<'_>) -> Result<(Dot, Edge), DecodeError> {
        let head = from.varint()?;
        if head >> 4 >= DIGITS_MAX as u64 {
            return Err(from.error(DecodeErrorKind::TooDeep));
        }

        let dot = if head & OWN_DOT == 0 { id } else { self.dot(Some(id), from)? };
        let rank = if head & MOVE == 0 { 0 } else { from.varint()? };
        from.spelled(head & (OWN_DOT | MOVE) == flags_of(id, dot, rank))?;
        let parent = match head & 3 {
            0 => Parent::Root,
            1 => Parent::Bin,
            2 => Parent::Node(self.dot(Some(id), from)?),
            _ => return Err(from.error(DecodeErrorKind::Unknown(3))),
        };

        let mut digits = Vec::with_capacity((head >> 4) as usize + 1);
        for _ in 0..=head >> 4 {
            let head = from.zigzag()?;
            let fraction = if head & 2 == 0 { 0 } else { from.varint()? };
            from.spelled(head & 2 == 0 || fraction != 0)?;
            let (Some(whole), Ok(fraction)) = ((head >> 2).checked_mul(WHOLE), u32::try_from(fraction)) else {
                return Err(from.error(DecodeErrorKind::TooLarge));
            };
            let number = whole | i64::from(fraction.reverse_bits());
            digits.push(Digit::new(number, self.dot(Some(dot), from)?, head & 1 == 1));
        }
        Ok((dot, Edge { parent, position: Position(digits.into()), rank }))
    }
}
