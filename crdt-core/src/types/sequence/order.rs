//! The order of all elements of a sequence, known from their names alone.

use core::cmp::Ordering;

use alloc::boxed::Box;
use alloc::vec::Vec;
use hashbrown::HashTable;

use super::DEPTH_MAX;
use super::branch::{Branch, Hook};
use super::rope::Span;
use crate::ReplicaId;
use crate::clock::by_id;
use crate::clock::dot::Dot;
use crate::collections::hash::add_position;
use crate::collections::small::SmallVec;

/// The handle of the root: a branch with one element, number 0, which nobody sees. Everything hangs on it.
pub(crate) const ROOT: u32 = 0;

/// Landmarks stand at the multiples of this depth. Branches that are at most twice as deep do without them.
const LANDMARKS_APART: u32 = 64;

/// An element: the handle of its branch, and its number there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Point {
    pub(crate) branch: u32,
    pub(crate) index: u32,
}

/// The branches on which something known hangs, each under a number: its handle. A freed handle is used again.
///
/// Elements are compared by the way up from their branches to the first one that both share. Each branch also knows one
/// far above it, chosen so that any way up takes a number of steps that is logarithmic in its length (Myers, *An applicative
/// random-access stack*, 1983). So nobody can make a sequence slow by nesting deeply.
#[derive(Clone)]
pub(crate) struct Order {
    nodes: Vec<Node>,
    free: Vec<u32>,
    /// Finds the branches that hang on a handle, except the one with the very next handle. So the single path of a
    /// delta needs no table.
    table: HashTable<u32>,
    /// The branch that was looked up last. Most edits go on there.
    recent: u32,
    /// Some deep branches that were looked up. A lookup walks up only to the nearest of them. Otherwise each new
    /// branch, which takes a peer four bytes, could cost a thousand steps.
    landmarks: Option<Box<Landmarks>>,
    seed: u64,
}

/// The handle of a deep branch that was looked up, so that the next lookup need not walk up to the root.
#[derive(Clone)]
struct Landmark {
    /// The caller's copy of the branch. Holding it keeps its address from being used again.
    theirs: Branch,
    /// The copy that the handle had then.
    ours: Branch,
    handle: u32,
}

#[derive(Clone, Default)]
struct Landmarks {
    all: Vec<Landmark>,
    /// Finds them by the address of the caller's copy.
    table: HashTable<u32>,
}

impl Landmarks {
    /// Returns the index in `all` of the landmark for this very copy of a branch.
    fn position(&self, theirs: &Branch) -> Option<usize> {
        self.table.find(theirs.address_hash(), |at| self.all[*at as usize].theirs.is(theirs)).map(|at| *at as usize)
    }

    /// Adds a landmark, or replaces the one for the same copy of its branch.
    fn insert(&mut self, landmark: Landmark) {
        if let Some(at) = self.position(&landmark.theirs) {
            self.all[at] = landmark;
            return;
        }
        let at = self.all.len() as u32;
        self.all.push(landmark);
        add_position(&mut self.table, at, &|at| self.all[at as usize].theirs.address_hash());
    }

    /// Estimates the memory of the landmarks. It includes the struct itself, which is boxed.
    fn heap_bytes(&self) -> usize {
        size_of::<Self>() + self.all.capacity() * size_of::<Landmark>() + self.table.allocation_size()
    }
}

#[derive(Clone)]
struct Node {
    /// None for the root and for free handles.
    branch: Option<Branch>,
    above: u32,
    /// A branch further up, or the one above.
    jump: u32,
    depth: u32,
    /// How many elements and branches need this one. At 0 it is forgotten.
    uses: u32,
}

/// Hashes a branch for the table of handles, by the handle `above` it, its hook and its head. Replicas may write under
/// one id by mistake, so the head alone is not enough. The id in it is hashed on its own, as somebody may have chosen
/// it; see `by_id.rs`.
fn hash(seed: u64, above: u32, branch: &Branch) -> u64 {
    let hook = branch.hook();
    let head = branch.head();
    let writer = by_id::hash(head.replica(), seed);
    crate::collections::hash::of(
        writer,
        &(u64::from(above) << 8 | hook.side as u64, hook.index, hook.rank, head.counter()),
    )
}

/// The branches below a depth on the way to this one. The topmost comes last.
fn way_down(depth: u32, branch: &Branch) -> SmallVec<&Branch, 16> {
    let mut way = SmallVec::new();
    for step in branch.way_up().take((branch.depth() - depth) as usize) {
        way.push(step);
    }
    way
}

impl Order {
    /// Makes an order that has only the root. `seed` keys the hashes of its table.
    pub(crate) fn with_seed(seed: u64) -> Self {
        let root = Node { branch: None, above: ROOT, jump: ROOT, depth: 0, uses: 0 };
        let free = Vec::new();
        let table = HashTable::new();
        Self { nodes: Vec::from([root]), free, table, recent: ROOT, landmarks: None, seed }
    }

    /// Makes an order with one branch, which hangs at the root. `uses` is the initial count of references that keep
    /// that branch from being forgotten. This is the short path for a new text or list.
    pub(super) fn of_one(branch: Branch, uses: u32, seed: u64) -> Self {
        let root = Node { branch: None, above: ROOT, jump: ROOT, depth: 0, uses: 1 };
        let only = Node { branch: Some(branch), above: ROOT, jump: ROOT, depth: 1, uses };
        let nodes = Vec::from([root, only]);
        Self { nodes, free: Vec::new(), table: HashTable::new(), recent: ROOT + 1, landmarks: None, seed }
    }

    /// Returns the node of a handle. Tests count these calls, to check the cost of a search.
    #[cfg_attr(crdt_small, inline(always))]
    fn node(&self, handle: u32) -> &Node {
        #[cfg(test)]
        crate::collections::steps::count();
        &self.nodes.as_slice()[handle as usize]
    }

    #[cfg_attr(crdt_small, inline(always))]
    pub(crate) fn above(&self, handle: u32) -> u32 {
        self.node(handle).above
    }

    /// How many handles there are, used or free.
    pub(crate) fn handles(&self) -> usize {
        self.nodes.len()
    }

    /// How many branches there are.
    pub(crate) fn len(&self) -> usize {
        self.nodes.len() - 1 - self.free.len()
    }

    #[cfg_attr(crdt_small, inline(always))]
    pub(crate) fn depth(&self, handle: u32) -> u32 {
        self.node(handle).depth
    }

    /// The branch of a handle; none for the root and for a free handle.
    pub(crate) fn branch(&self, handle: u32) -> Option<&Branch> {
        self.node(handle).branch.as_ref()
    }

    /// The branch of a handle that is neither free nor the root's.
    pub(crate) fn known(&self, handle: u32) -> &Branch {
        self.branch(handle).expect("elements are in known branches")
    }

    /// Who wrote the branch.
    pub(crate) fn writer(&self, handle: u32) -> Option<ReplicaId> {
        self.branch(handle).map(|branch| branch.head().replica())
    }

    /// What a branch hangs on, and how. It must not be the root.
    pub(crate) fn hook(&self, handle: u32) -> (u32, &Hook) {
        (self.above(handle), self.known(handle).hook())
    }

    /// The handle of a branch. If it is new here, it gets one, as does all above it that is new.
    ///
    /// Something must [`hold`](Self::hold) it then.
    #[inline]
    pub(crate) fn enter(&mut self, branch: &Branch) -> u32 {
        let is_recent = self.branch(self.recent).is_some_and(|recent| recent.is(branch));
        if is_recent { self.recent } else { self.enter_other(branch) }
    }

    fn enter_other(&mut self, branch: &Branch) -> u32 {
        self.make_room(branch.depth() as usize);
        let is_deep = branch.depth() > 2 * LANDMARKS_APART;
        let mut handle = if is_deep { self.landmark_above(branch) } else { self.shared_with_recent(branch) };
        let mut way = way_down(self.depth(handle), branch);
        while let Some(step) = way.pop() {
            handle = self.child(handle, step);
            if is_deep && step.depth().is_multiple_of(LANDMARKS_APART) {
                self.note_landmark(step, handle);
            }
        }
        self.recent = handle;
        handle
    }

    /// Returns the handle of the nearest valid landmark on the path from a branch up to the root, or else the root.
    fn landmark_above(&self, branch: &Branch) -> u32 {
        let handle_of = |step: &Branch| {
            let landmarks = self.landmarks.as_ref()?;
            let Landmark { ours, handle, .. } = &landmarks.all[landmarks.position(step)?];
            // The landmark is valid only while the handle has the same branch. It may have been freed or used again.
            self.branch(*handle)?.is(ours).then_some(*handle)
        };
        branch.way_up().filter(|step| step.depth().is_multiple_of(LANDMARKS_APART)).find_map(handle_of).unwrap_or(ROOT)
    }

    /// Records that the caller's branch `theirs` has `handle`. Landmarks are found by the address of a branch, and
    /// the handle may name an equal copy at another address. Callers get that copy when they read an element from this
    /// sequence, and may look it up later. So each of the two copies gets a landmark, with itself as the key `theirs`.
    fn note_landmark(&mut self, theirs: &Branch, handle: u32) {
        // A landmark keeps the caller's branches in memory, so the cache is emptied above a limit. One path takes two
        // landmarks for each `LANDMARKS_APART` branches, and the limit is twice that.
        if self.landmarks.as_ref().is_some_and(|it| it.all.len() > 4 * self.len() / LANDMARKS_APART as usize) {
            self.landmarks = None;
        }
        let ours = self.known(handle).clone();
        for copy in [theirs, &ours] {
            self.landmarks.get_or_insert_default().insert(Landmark {
                theirs: copy.clone(),
                ours: ours.clone(),
                handle,
            });
        }
    }

    /// Makes room for the first branches at once. Each delta that is written or read starts with none.
    pub(crate) fn make_room(&mut self, branches: usize) {
        if self.handles() == 1 {
            self.nodes.reserve_exact(branches);
            // So many are no single path.
            if branches > DEPTH_MAX as usize {
                self.table = HashTable::with_capacity(branches);
            }
        }
    }

    /// The deepest branch that is on the way to this one and on the way to the one that was looked up last.
    fn shared_with_recent(&self, branch: &Branch) -> u32 {
        let mut handle =
            if self.branch(self.recent).is_some() { self.ancestor(self.recent, branch.depth()) } else { ROOT };
        let mut shared = handle;
        for theirs in branch.way_up().skip((branch.depth() - self.depth(handle)) as usize) {
            let ours = self.known(handle);
            if ours.is(theirs) {
                break;
            }
            handle = self.above(handle);
            if !ours.hangs_like(theirs) {
                shared = handle;
            }
        }
        shared
    }

    /// The handle of a branch, if it is known.
    pub(crate) fn find(&self, branch: &Branch) -> Option<u32> {
        self.reach(branch).ok()
    }

    /// The handle of a branch. If it is unknown, the first unknown one on the way there, and the handle that this hangs
    /// on.
    pub(crate) fn reach<'b>(&self, branch: &'b Branch) -> Result<u32, (u32, &'b Branch)> {
        let is_deep = branch.depth() > 2 * LANDMARKS_APART;
        let mut handle = if is_deep { self.landmark_above(branch) } else { self.shared_with_recent(branch) };
        let mut way = way_down(self.depth(handle), branch);
        while let Some(branch) = way.pop() {
            handle = self.known_child(handle, branch).ok_or((handle, branch))?;
        }
        Ok(handle)
    }

    fn known_child(&self, above: u32, branch: &Branch) -> Option<u32> {
        let is_it = |handle: &u32| {
            let node = self.nodes.get(*handle as usize).filter(|node| node.above == above);
            node.and_then(|node| node.branch.as_ref()).is_some_and(|known| known.hangs_like(branch))
        };
        if is_it(&(above + 1)) {
            return Some(above + 1);
        }
        if self.table.is_empty() { None } else { self.table.find(hash(self.seed, above, branch), is_it).copied() }
    }

    /// Returns the handle of `branch`, whose parent has the handle `above`. A new branch gets a handle, and counts as a
    /// use of its parent.
    pub(crate) fn child(&mut self, above: u32, branch: &Branch) -> u32 {
        if let Some(handle) = self.known_child(above, branch) {
            return handle;
        }

        let Self { nodes, free, table, seed, .. } = self;
        // The caller's branch may hang on an equal copy of the parent. Then hang it on ours, so that the path is not
        // kept in memory twice.
        let up = &nodes[above as usize];
        let shares = match (branch.above(), &up.branch) {
            (Some(one), Some(other)) => one.is(other),
            (one, other) => one.is_none() && other.is_none(),
        };
        let branch =
            if shares { branch.clone() } else { Branch::new(up.branch.as_ref(), *branch.hook(), branch.head()) };
        // If the parent's jump and the jump after it are equally long, this one spans both. That keeps each way up
        // logarithmic.
        let far = &nodes[up.jump as usize];
        let jump = if up.depth - far.depth == far.depth - nodes[far.jump as usize].depth { far.jump } else { above };
        let node = Node { branch: Some(branch), above, jump, depth: up.depth + 1, uses: 0 };
        nodes[above as usize].uses += 1;

        let handle = match free.pop() {
            Some(handle) => {
                nodes[handle as usize] = node;
                handle
            }
            None => {
                nodes.push(node);
                nodes.len() as u32 - 1
            }
        };

        // A child with the very next handle is found without the table.
        if handle != above + 1 {
            add_position(table, handle, &|handle| {
                let node = &nodes[handle as usize];
                node.branch.as_ref().map_or(0, |branch| hash(*seed, node.above, branch))
            });
        }
        handle
    }

    /// Notes that so many more elements are in a branch.
    pub(crate) fn hold(&mut self, handle: u32, elements: u32) {
        self.nodes[handle as usize].uses += elements;
    }

    /// Whether each branch has an element in it or below it. No handle may be free.
    pub(super) fn are_all_needed(&self) -> bool {
        self.nodes[1..].iter().all(|node| node.uses > 0)
    }

    /// The opposite of [`hold`](Self::hold). A branch that nobody needs is forgotten, and so is what only it needed.
    #[inline]
    pub(crate) fn release(&mut self, handle: u32, elements: u32) {
        self.nodes[handle as usize].uses -= elements;
        if self.node(handle).uses == 0 {
            self.forget(handle);
        }
    }

    fn forget(&mut self, mut handle: u32) {
        while handle != ROOT && self.node(handle).uses == 0 {
            let above = self.above(handle);
            if handle != above + 1 {
                let found = self.table.find_entry(hash(self.seed, above, self.known(handle)), |other| *other == handle);
                found.unwrap_or_else(|_| unreachable!("such a branch is in the table")).remove();
            }
            self.nodes[handle as usize].branch = None;
            self.free.push(handle);
            self.nodes[above as usize].uses -= 1;
            handle = above;
        }
    }

    /// The branch at a depth on the way up.
    pub(crate) fn ancestor(&self, mut handle: u32, depth: u32) -> u32 {
        while self.depth(handle) > depth {
            let jump = self.node(handle).jump;
            handle = if self.depth(jump) >= depth { jump } else { self.above(handle) };
        }
        handle
    }

    /// The branch that hangs on `above` and leads to `handle`; none if `handle` is not below `above`.
    pub(crate) fn towards(&self, above: u32, handle: u32) -> Option<u32> {
        let depth = self.depth(above);
        if self.depth(handle) <= depth {
            return None;
        }
        let child = self.ancestor(handle, depth + 1);
        (self.above(child) == above).then_some(child)
    }

    /// Whether a branch is `above` or hangs somewhere on it.
    pub(crate) fn is_within(&self, handle: u32, above: u32) -> bool {
        handle == above || self.towards(above, handle).is_some()
    }

    /// Compares two elements by their order in the sequence, in time logarithmic in their depth.
    ///
    /// If one lies below the branch of the other, the hook of the child that leads to it decides. Otherwise the two
    /// children of their deepest common branch decide, by hook and then by head.
    pub(crate) fn compare(&self, a: Point, b: Point) -> Ordering {
        if a.branch == b.branch {
            return a.index.cmp(&b.index);
        }

        // Climb from the deeper branch to the depth of the other.
        let (mut x, mut y) = (a.branch, b.branch);
        match self.depth(x).cmp(&self.depth(y)) {
            Ordering::Greater => {
                let child = self.ancestor(x, self.depth(y) + 1);
                x = self.above(child);
                if x == y {
                    return self.known(child).hook().compare_to(b.index);
                }
            }
            Ordering::Less => {
                let child = self.ancestor(y, self.depth(x) + 1);
                y = self.above(child);
                if x == y {
                    return self.known(child).hook().compare_to(a.index).reverse();
                }
            }
            Ordering::Equal => {}
        }

        // Climb until they are siblings. Both are equally deep, so their jumps are, too.
        while self.above(x) != self.above(y) {
            let (one, other) = (self.node(x), self.node(y));
            (x, y) = if one.jump == other.jump { (one.above, other.above) } else { (one.jump, other.jump) };
        }

        let key = |handle| (self.known(handle).hook(), self.known(handle).head());
        key(x).cmp(&key(y))
    }

    /// How a branch that does not exist yet would stand to an element.
    pub(crate) fn compare_new(&self, above: u32, hook: &Hook, head: Dot, to: Point) -> Ordering {
        if to.branch == above {
            return hook.compare_to(to.index);
        }
        match self.towards(above, to.branch) {
            Some(child) => (hook, head).cmp(&(self.known(child).hook(), self.known(child).head())),
            // All that hangs on one branch stands to an element outside as its elements do.
            None => self.compare(Point { branch: above, index: hook.index }, to),
        }
    }

    /// How many elements of a span stand before an element.
    pub(crate) fn before(&self, to: Point, span: &Span) -> u32 {
        let end = if to.branch == span.branch {
            to.index
        } else if let Some(child) = self.towards(span.branch, to.branch) {
            self.known(child).hook().after()
        } else if self.compare(span.first(), to) == Ordering::Less {
            u32::MAX
        } else {
            0
        };
        end.saturating_sub(span.index).min(span.len)
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        // Each branch is an allocation of its own, with two reference counts.
        const BRANCH_BYTES: usize = 80;
        self.nodes.capacity() * size_of::<Node>()
            + self.free.capacity() * size_of::<u32>()
            + self.table.allocation_size()
            + self.landmarks.as_deref().map_or(0, Landmarks::heap_bytes)
            + self.len() * BRANCH_BYTES
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeSet;

    use super::super::tests::nested;
    use super::*;

    /// A peer hangs letters on several deep branches in turn, so that the last lookup is of no help.
    #[test]
    fn a_lookup_goes_up_only_to_the_nearest_landmark() {
        let dot = |counter| Dot::known(ReplicaId::from_u128(1), counter);
        let deep = || (0..8).map(|rank| nested(1_000, rank, dot(1))).collect::<Vec<_>>();
        let mut order = Order::with_seed(0);
        // The second time they are equal branches, elsewhere in memory.
        let handles = [deep(), deep()].map(|deep| {
            let mut handles = Vec::new();
            for (counter, above) in (2..200).zip(deep.iter().cycle()) {
                let branch = above.beside(0, dot(counter));
                let steps = branch.depth() - order.depth(order.landmark_above(&branch));
                assert!(steps <= LANDMARKS_APART || counter < 30, "{steps} steps for letter {counter}");
                handles.push(order.enter(&branch));
                assert!(order.known(order.recent) == &branch && order.find(&branch) == Some(order.recent));
            }
            handles
        });
        assert_eq!(handles[0], handles[1]);
    }

    #[test]
    fn a_landmark_whose_handle_was_freed_is_not_followed() {
        let [one, other] = [0, 1].map(|rank| nested(200, rank, Dot::known(ReplicaId::from_u128(1), 1)));
        let mut order = Order::with_seed(0);
        let handle = order.enter(&one);
        order.hold(handle, 1);
        order.release(handle, 1);
        order.enter(&other);
        assert_eq!((order.landmark_above(&one), order.find(&one)), (ROOT, None));
    }

    #[test]
    fn branches_cannot_be_chosen_to_collide_without_the_seed() {
        // With this word in an id, foldhash multiplied by 0.
        let chosen = ReplicaId::from_u128(0xc0ac_29b7_c97c_50dd << 64);
        for seed in [1, 7, 0x1234_5678_9abc_def0] {
            let branch = |counter| nested(1, 0, Dot::known(chosen, counter));
            let hashes: BTreeSet<u64> = (1..=1_000).map(|counter| hash(seed, ROOT, &branch(counter))).collect();
            assert_eq!(hashes.len(), 1_000, "seed {seed}");
        }
    }
}
