//! Passes the closure of an edit to a replica that does not know the type of its cursor.
//!
//! The replica calls an [`Editor`], which hides the closure and its cursor type behind a trait object.

use core::any::Any;

use crdt_core::dot_store::DotStore;
use crdt_core::internal::{EditOptions, Report, Reporting};
use crdt_core::{Delta, Writer};

use super::delta::fits;
use super::{Holds, Model};
use crate::primitives::EditError;

/// What becomes of an edit: it stays in the state, or is rolled back. In both cases, it is refused if an entry takes
/// more than `bytes_max`.
pub(crate) enum Effect<'r> {
    Apply {
        bytes_max: usize,
        /// See [`EditOptions::has_entries`].
        has_entries: bool,
        /// See [`EditOptions::has_removed`].
        has_removed: bool,
        /// What to report.
        reporting: Option<Reporting>,
        report: &'r mut Report,
        /// An `Option` that gets the edit's [`Rollback`](crdt_core::internal::Rollback), whose type only the editor knows.
        rollback: Option<&'r mut dyn Any>,
    },
    /// The edit is rolled back, and only its delta remains.
    RollBack { bytes_max: usize },
}

/// Runs the application's closure on a state. Returns the delta, or `None` if the closure has failed.
pub(crate) type Editor<'a, M> =
    dyn FnMut(&mut <M as Model>::State, &mut Writer, Effect<'_>) -> Edited<<M as Model>::Delta> + 'a;

/// The result of an edit. With `None`, its closure has failed, and nothing has changed.
pub(crate) type Edited<T> = Result<Option<T>, EditError>;

/// Wraps the application's closure `f` in an [`Editor`], and passes that to `run`, which makes the edit.
///
/// Returns the results of `f` and of `run` as a pair. The outer error is that of `run`, and the inner one that of `f`.
pub(crate) fn with_editor<S: DotStore, M: Holds<S>, R, E, T, X>(
    f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    run: impl FnOnce(&mut Editor<'_, M>) -> Result<Option<T>, X>,
) -> Result<Result<(R, T), E>, X> {
    let mut f = Some(f);
    let mut answer = None;
    let done = run(&mut |state, writer, effect| {
        run_edit::<S, M>(state, writer, effect, &mut |cursor| {
            answer = f.take().map(|f| f(cursor));
            matches!(answer, Some(Ok(_)))
        })
    })?;
    let answer = answer.expect("an edit that was not refused has run its closure");
    Ok(answer.map(|answer| (answer, done.expect("an edit whose closure succeeded has a result"))))
}

/// Runs `f`, which returns whether it has succeeded, as one transaction on the state, and checks the size of its
/// entries. Returns the delta, or `None` if `f` has failed.
///
/// This is the body of every [`Editor`]. It takes `f` as a trait object, so all edits of one store share this code.
pub(crate) fn run_edit<S: DotStore, M: Holds<S>>(
    state: &mut M::State,
    writer: &mut Writer,
    effect: Effect<'_>,
    f: &mut dyn FnMut(&mut S::Cursor<'_>) -> bool,
) -> Edited<M::Delta> {
    let state = M::as_state_mut(state);
    let mut rolled_back = None;
    let mut edit = |cursor: &mut S::Cursor<'_>| if f(cursor) { Ok(()) } else { Err(Abort(None)) };
    let (Effect::Apply { bytes_max, .. } | Effect::RollBack { bytes_max }) = effect;
    let check = |delta: &Delta<S>| if fits(delta, bytes_max) { Ok(()) } else { Err(Abort(Some(EditError::TooLarge))) };

    let edited = match effect {
        Effect::Apply { has_entries, has_removed, reporting, report, rollback, .. } => {
            // Twice its weight bounds an entry's bytes, so only heavier entries than this need `check`.
            let options = EditOptions { reporting, has_entries, has_removed, unchecked_max: bytes_max / 2 };
            let rollback = rollback.and_then(|rollback| rollback.downcast_mut());
            state.try_edit_with(writer, options, &mut edit, &check, rollback).map(|(delta, made)| {
                *report = made;
                delta
            })
        }
        Effect::RollBack { .. } => {
            // Copy the delta out, and then abort the transaction to undo the edit.
            let keep = |delta: &Delta<S>| {
                check(delta)?;
                rolled_back = Some(delta.clone());
                Err(Abort(None))
            };
            state.try_edit_if(writer, edit, keep).map(|(delta, ())| delta)
        }
    };

    match edited {
        Ok(delta) => Ok(Some(M::from_delta(delta))),
        // Either `keep` has rolled the edit back and saved its delta, or `f` has failed and there is no delta.
        Err(Abort(None)) => Ok(rolled_back.map(M::from_delta)),
        Err(Abort(Some(error))) => Err(error),
    }
}

/// Ends a transaction without a change, with the limit that it has exceeded, if any.
struct Abort(Option<EditError>);

impl From<crdt_core::EditError> for Abort {
    fn from(error: crdt_core::EditError) -> Self {
        Self(Some(error.into()))
    }
}
