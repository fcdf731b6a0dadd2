//! Passes the closure of an edit to a replica that does not know the type of its cursor.

use crdt_core::{Delta, DotStore, Writer};

use super::delta::fits;
use super::{Holds, Model};
use crate::terms::EditError;

/// Whether an edit stays in the state. In both cases, it is refused if an entry takes more than so many bytes.
#[derive(Clone, Copy)]
pub(crate) enum Effect {
    Apply {
        bytes_max: usize,
    },
    /// The edit is rolled back, and only its delta remains.
    RollBack {
        bytes_max: usize,
    },
}

/// Runs the application's closure on a state. Returns the delta, or `None` if the closure has failed.
pub(crate) type Editor<'a, M> =
    dyn FnMut(&mut <M as Model>::State, &mut Writer, Effect) -> Edited<<M as Model>::Delta> + 'a;

/// The result of an edit. With `None`, its closure has failed, and nothing has changed.
pub(crate) type Edited<T> = Result<Option<T>, EditError>;

/// Lends `run` an [`Editor`] of the closure `f`, and pairs the results of both. The inner error is that of `f`.
pub(crate) fn with_editor<S: DotStore, M: Holds<S>, R, E, T, X>(
    f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    run: impl FnOnce(&mut Editor<'_, M>) -> Result<Option<T>, X>,
) -> Result<Result<(R, T), E>, X> {
    let (mut f, mut answer) = (Some(f), None);
    let done = run(&mut |state, writer, effect| {
        run_edit::<S, M>(state, writer, effect, &mut |cursor| {
            answer = f.take().map(|f| f(cursor));
            matches!(answer, Some(Ok(_)))
        })
    })?;
    let answer = answer.expect("an edit that was not refused has run its closure");
    Ok(answer.map(|answer| (answer, done.expect("an edit whose closure succeeded has a result"))))
}

/// The body of an [`Editor`], whose closure says whether it has succeeded. All edits of one store share this code.
pub(crate) fn run_edit<S: DotStore, M: Holds<S>>(
    state: &mut M::State,
    writer: &mut Writer,
    effect: Effect,
    f: &mut dyn FnMut(&mut S::Cursor<'_>) -> bool,
) -> Edited<M::Delta> {
    let mut rolled_back = None;
    let edit = |cursor: &mut S::Cursor<'_>| if f(cursor) { Ok(()) } else { Err(Abort(None)) };
    let allow = |delta: &Delta<S>| match effect {
        Effect::Apply { bytes_max } | Effect::RollBack { bytes_max } if !fits(delta, bytes_max) => {
            Err(Abort(Some(EditError::TooLarge)))
        }
        Effect::Apply { .. } => Ok(()),
        Effect::RollBack { .. } => {
            rolled_back = Some(delta.clone());
            Err(Abort(None))
        }
    };
    match M::as_state_mut(state).try_edit_if(writer, edit, allow) {
        Ok((delta, ())) => Ok(Some(M::from_delta(delta))),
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
