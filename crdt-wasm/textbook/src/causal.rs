//! What the types that are edited inside a [`Causal`] share: their edits, and the parts of their deltas.

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::{DecodeErrorKind, DecodeLimits};
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, DecodeError, Delta, EditError, Merge, Writer};

use crate::error::CrdtError;
use crate::state::State;
use crate::tray::{self, TrayReader, TrayWriter};

/// A type that is edited inside a [`Causal`]. Each edit of its class writes at most one entry.
pub(crate) trait CausalType: DotStore {
    /// The name of its class.
    const NAME: &str;

    /// Writes the last of a delta's parts.
    fn write_entry(entry: Self::Entry, to: &mut TrayWriter<'_>);

    /// Reads what `write_entry` has written.
    fn read_entry(from: &mut TrayReader<'_>) -> Self::Entry;
}

impl<S: CausalType> State for Causal<S> {
    type Delta = Delta<S>;

    const NAME: &str = S::NAME;

    fn empty(seed: u64) -> Self {
        Self::with_seed(seed)
    }

    fn merge_encoded(&mut self, bytes: &[u8]) -> Result<bool, DecodeError> {
        let limits = DecodeLimits { seed: self.hash_seed(), ..DecodeLimits::of_len(bytes.len()) };
        match Delta::<S>::decode_within(bytes, limits) {
            Ok(delta) => Ok(self.merge(&delta)),
            Err(DecodeError { kind: DecodeErrorKind::OtherForm, .. }) => {
                Ok(self.merge(&Self::decode_within(bytes, limits)?))
            }
            Err(error) => Err(error),
        }
    }

    fn read_parts(from: &mut TrayReader<'_>) -> Delta<S> {
        if from.is_empty() {
            return Delta::new();
        }

        let own = read_dots(from);
        let retired = read_dots(from);
        let entry = if from.is_empty() { None } else { Some((dot_of_entry(&own), S::read_entry(from))) };
        Delta::from_parts(own, retired, entry)
    }
}

/// Runs an edit, and puts the parts of its delta on the tray. Returns their length.
pub(crate) fn edit<S: CausalType>(
    state: &mut Causal<S>,
    writer: &mut Writer,
    edit: impl FnOnce(&mut S::Cursor<'_>),
) -> Result<usize, CrdtError> {
    let (delta, ()) = state.try_edit(writer, |cursor| {
        edit(cursor);
        Ok::<(), EditError>(())
    })?;
    Ok(tray::put(|to| write_parts(&delta, to)))
}

fn write_parts<S: CausalType>(delta: &Delta<S>, to: &mut TrayWriter<'_>) {
    if delta.is_empty() {
        return;
    }

    write_dots(delta.own(), to);
    write_dots(delta.retired(), to);

    if delta.entry_count() > 0 {
        let entry = delta.entry(dot_of_entry(delta.own())).expect("an entry lies under one of the delta's own dots");
        S::write_entry(entry, to);
    }
}

/// Returns the only dot that an edit with an entry has issued.
fn dot_of_entry(own: &DotSet) -> Dot {
    let (replica, first, last) = own.only_run().expect("an edit issues consecutive dots");
    assert_eq!(first, last, "an edit writes at most one entry");
    Dot::new(replica, first).expect("a run consists of dots")
}

fn write_dots(dots: &DotSet, to: &mut TrayWriter<'_>) {
    to.number(dots.run_count() as u64);
    for (replica, first, last) in dots.runs() {
        to.id(replica);
        to.number(first);
        to.number(last);
    }
}

fn read_dots(from: &mut TrayReader<'_>) -> DotSet {
    let mut dots = DotSet::new();
    for _ in 0..from.number() {
        dots.insert_run(from.id(), from.number(), from.number());
    }
    dots
}
