//! Adds [rows](crate::state::rows) to the container at a cursor, in one step instead of one write for each entry.
//!
//! Rows are the data of new items, nodes or keys, without paths. A [`Fill`] is rows with their dots and times. The
//! entry of their first dot is their *way*: it has the path to their container. The cursors above lift it to the root
//! like any entry, and each store on the way down passes the rows on to the part that it leads into. Where a store
//! cannot do that, the entries are put one by one.
//!
//! `UNFIT` is the error for rows that were planned for another type of store.

use alloc::vec::Vec;

use super::Edit;
use crate::EditError;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DEPTH_MAX, Ids};
use crate::collections::nested::Nested as _;
use crate::collections::small::Sort as _;
use crate::state::indexed::Indexed;
use crate::state::patch::UNFIT;
use crate::state::rows::{Fill, RowReader, Rows, Times};
use crate::state::store::DotStore;

/// Rows on their way down to their container.
#[derive(Debug)]
pub struct Built<'b> {
    pub(crate) fill: &'b Fill,
    /// How many stores of the way lie in the container, with itself.
    levels: usize,
    /// How many dots the container has taken. It takes fewer than all if the rows were meant for another type.
    pub(crate) taken: u64,
}

impl<S: DotStore> Edit<'_, S> {
    /// Assigns the next dots of this edit to some rows, without taking them yet. If the writer has too few left, it
    /// refuses the edit and returns `None`.
    pub(crate) fn reserve_for(&mut self, rows: &Rows, times: Times) -> Option<Fill> {
        let Some(first) = self.next_dot(rows.dots()) else {
            self.refuse(EditError::Exhausted);
            return None;
        };
        Some(Fill { rows: rows.clone(), dots: DotRun::known(first, rows.dots()), times })
    }

    /// Adds rows to a map that lacks their keys. Returns their first dot, unless they take none.
    pub(crate) fn add_keys(&mut self, rows: &Rows, times: Times) -> Result<Option<Dot>, EditError> {
        // There is nothing to add if the rows take no dot, or if the edit is refused for lack of dots.
        let Some(fill) = (rows.dots() > 0).then(|| self.reserve_for(rows, times)).flatten() else { return Ok(None) };

        // Build only the first entry, which leads the others to their place.
        let no_ids = Ids::default();
        let mut reader = RowReader::new(&fill, &no_ids);
        reader.stop_after_one_entry();
        let built = entries_of::<S>(&mut reader, None);
        let (_, way) = built.entries().next().filter(|(dot, _)| *dot == fill.dots.first()).ok_or(UNFIT)?;

        self.add_fill(&fill, way)?;
        Ok(Some(fill.dots.first()))
    }

    /// Adds rows to the container at this cursor. `way` is the entry of their first dot. Fails if they were meant for
    /// another type.
    pub(crate) fn add_fill(&mut self, fill: &Fill, way: S::Entry) -> Result<(), EditError> {
        let mut built = Built { fill, levels: levels_of::<S>(&way), taken: 0 };

        // Red data is what only a commit, an edit in one agreed order, may write. If the rows may have any, each entry
        // has to be checked for that. Otherwise `attach` sends the rows to their container by way of the root, and
        // returns false if a store on the way cannot pass them on.
        if S::HAS_RED || !self.scope_mut().attach(way.clone(), &mut built) {
            return self.put_one_by_one(fill, &way);
        }

        // A container of another type stops reading early, and so takes fewer dots.
        if built.taken == fill.dots.len() { Ok(()) } else { Err(UNFIT) }
    }

    /// Adds rows by the general path: builds their entries in a store of their own, and writes each like any other.
    #[cold]
    fn put_one_by_one(&mut self, fill: &Fill, way: &S::Entry) -> Result<(), EditError> {
        let no_ids = Ids::default();
        let built = entries_of::<S>(&mut RowReader::new(fill, &no_ids), Some(way));
        built.fits.ok_or(UNFIT)?;

        for (dot, entry) in built.entries() {
            // The entries name each other by their dots, so each must get the one that it was built with.
            if self.next_dot(1) != Some(dot) {
                self.refuse(EditError::Exhausted);
                break;
            }
            self.put(entry);
        }
        Ok(())
    }
}

/// The entries that were built from rows.
struct RowEntries<S: DotStore> {
    store: S,
    /// Ascending by dot.
    places: Vec<(DotRun, S::Place)>,
    /// The answer of [`DotStore::add_row`]. It is `None` if the rows were meant for another type.
    fits: Option<()>,
}

impl<S: DotStore> RowEntries<S> {
    /// Copies the entries out, ascending by dot.
    fn entries(&self) -> impl Iterator<Item = (Dot, S::Entry)> {
        self.places.iter().through(|(dots, place)| dots.iter().map(|dot| (dot, self.store.entry(dot, place))))
    }
}

/// Builds a store of its own from rows. `first` is the entry of their first dot, if that is known.
fn entries_of<S: DotStore>(reader: &mut RowReader<'_>, first: Option<&S::Entry>) -> RowEntries<S> {
    let mut store = S::with_seed(0);
    let mut places = Vec::new();
    let fits = store.add_row(reader, first, &mut |dots, place| places.push((dots, place)));
    places.order_by_key(|(dots, _)| dots.first().counter());
    RowEntries { store, places, fits }
}

/// Implements [`DotStore::add_row`] for a store that has the entries of another type, `Like`. Builds the rows as that
/// type, and grafts its entries one by one.
pub(crate) fn add_row_like<Like: DotStore, S: DotStore<Entry = Like::Entry>>(
    store: &mut S,
    row: &mut RowReader<'_>,
    visit: &mut dyn FnMut(DotRun, S::Place),
) -> Option<()> {
    let built = entries_of::<Like>(row, None);
    for (dot, entry) in built.entries() {
        visit(dot.into(), store.graft(dot, entry));
    }
    built.fits
}

/// Returns how many nested stores contain an entry, from `S` down to the innermost one.
fn levels_of<S: DotStore>(entry: &S::Entry) -> usize {
    let mut kinds = Vec::with_capacity(16);
    S::kinds_of(entry, &mut kinds);
    kinds.len()
}

impl<'b> Built<'b> {
    /// Wraps rows that an undo history has kept, to build their entries once more in a scratch store. The caller has
    /// kept their depth, too. It must not ask [`depth_on`](Self::depth_on), as `levels` is not computed.
    pub(crate) fn again(fill: &'b Fill) -> Self {
        Self { fill, levels: 0, taken: 0 }
    }
}

impl Built<'_> {
    /// Adds the rows to `store`, or so many levels below that along the way. Calls `visit` with their dots and places.
    ///
    /// Returns false if a container on the way cannot pass them on. Then nothing has changed.
    pub fn graft<S: DotStore>(
        &mut self,
        store: &mut S,
        way: &S::Entry,
        depth: usize,
        visit: &mut dyn FnMut(DotRun, S::Place),
    ) -> bool {
        if depth > 0 {
            return store.graft_store(way, depth, self, visit);
        }

        let no_ids = Ids::default();
        let mut reader = RowReader::new(self.fill, &no_ids);
        store.add_row(&mut reader, Some(way), visit);
        self.taken = reader.next_counter() - self.fill.dots.first().counter();
        true
    }

    /// Like [`graft`](Self::graft), for the store that lies one level inside the caller.
    pub fn graft_inside<S: DotStore>(
        &mut self,
        store: &mut S,
        way: &S::Entry,
        depth: usize,
        visit: &mut dyn FnMut(DotRun, S::Place),
    ) -> bool {
        depth > 0 && self.graft(store, way, depth - 1, visit)
    }

    /// Returns how many stores lie around the container of the rows, given their way from the root. Returns `None` if
    /// an entry might be too deep there.
    pub(crate) fn depth_on<S: DotStore>(&self, way: &S::Entry) -> Option<usize> {
        // `self.levels` counts the stores of the way from the container down. The others lie around the container.
        let depth = levels_of::<S>(way) - self.levels;

        // The depth limit counts levels of nesting, of which no store takes more than two.
        (self.fill.rows.levels().saturating_add(2 * depth) <= DEPTH_MAX).then_some(depth)
    }

    /// Adds the rows to a root store and to its index of live dots. Returns false if a store on the way cannot pass
    /// them on.
    pub(crate) fn graft_into<S: DotStore>(&mut self, held: &mut Indexed<S>, way: &S::Entry, depth: usize) -> bool {
        let Indexed { store, live } = held;
        live.insert_from(self.fill.dots.first(), |visit| self.graft(store, way, depth, visit))
    }

    /// Returns the dots that the container has taken, or `None` if it has taken none. The transaction then marks them
    /// as used.
    pub(crate) fn dots(&self) -> Option<DotRun> {
        DotRun::new(self.fill.dots.first(), self.taken)
    }
}
