//! Merges a state or a delta that the application brings, such as a saved file or the bytes of a page.
//!
//! Its edits may have been made by anybody, without a replica. So it gets the checks of a local edit, and the rights of
//! a client that may write: it cannot speak for commits or voters.

use std::borrow::Cow;

use crdt_core::clocks::{Dot, DotSet};

use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{EditError, Mode, Now, ScopeId, Ticket, is_group};
use crate::replica::Replica;
use crate::replica::rescue::id_conflict::Shown;
use crate::strong::Electorate;
use crate::wire::ParcelError;

/// A state or a delta, with what is known of its origin.
pub(crate) struct Offer<S: Model> {
    pub(crate) delta: S::Delta,
    /// The scope that its bytes name, if any.
    pub(crate) scope: Option<ScopeId>,
    /// The edits that it builds on: none for a whole state. `None` for a delta that does not say.
    pub(crate) since: Option<DotSet>,
}

impl<S: Model> Replica<S> {
    /// Merges an offer in one step, and announces its new edits to the peers. Returns their dots, and the ticket that
    /// makes them durable. After an error, the data is as before.
    pub(crate) fn merge_offer(&mut self, offer: Offer<S>, now: Now) -> Result<(DotSet, Ticket), ParcelError> {
        self.commit_before_parcel(now)?;
        if offer.scope.is_some_and(|scope| scope != self.config.scope) {
            return Err(ParcelError::OtherScope);
        }

        let delta = &offer.delta;
        let causes = self.causes_of(&offer);
        if let Some(missing) = causes.difference(self.journal.received()).iter().next() {
            return Err(ParcelError::Early(missing));
        }
        self.view().check_jump(delta.own())?;
        self.check_rights_of(delta)?;
        if !delta.fits(self.entry_bytes_max()) {
            return Err(ParcelError::Refused(EditError::TooLarge));
        }

        // A store that was restored from an older copy has used dots again, for which a later save has other edits. If
        // the own ones can still move to a fresh id, both stay. Any other clash would cost one of the two edits.
        if self.reissue_on_conflict(&Shown { entries: Some(delta), ..Shown::of(delta.own()) }, now) {
            return self.merge_offer(offer, now);
        }
        if let Some(dot) = self.state.equivocations(delta).first() {
            return Err(ParcelError::Clash(*dot));
        }

        let fresh = delta.own().difference(self.journal.received());
        if !self.merge_foreign(Cow::Owned(offer.delta), &causes, &DotSet::new(), now)? {
            return Err(ParcelError::Gap);
        }
        Ok((fresh, self.journal.last_ticket()))
    }

    /// Returns the edits that must be here before an offer. A bare delta shows only those that it removes, and the
    /// previous edit of each of its writers.
    fn causes_of(&self, offer: &Offer<S>) -> DotSet {
        let mut causes = offer.delta.retired().clone();
        if let Some(since) = &offer.since {
            causes.union_with(since);
        } else if self.config.mode != Mode::Immediate {
            causes.extend(offer.delta.own().runs().filter_map(|(writer, first, _)| Dot::new(writer, first - 1)));
        }
        causes
    }

    /// Checks that a delta brings nothing that only servers may bring, and changes red data only by commits.
    fn check_rights_of(&self, delta: &S::Delta) -> Result<(), ParcelError> {
        let moves = self.state.moves_of(delta);
        let removed = self.state.restrict(&moves.removed);
        let is_commit = |(writer, _, _)| is_group(self.config.scope, writer);
        let removes_voters = moves.removed.runs().any(is_commit) && Electorate::is_written_by::<S>(&removed);
        if removes_voters || !self.view().unvouched([delta.own()]).is_empty() {
            return Err(ParcelError::Reserved);
        }

        // A delta does not say which of its edits has removed an entry. So any new commit in it may have.
        let writes_red = !delta.red_dots().intersection(&moves.added).runs().all(is_commit);
        let has_commit = delta.own().difference(self.journal.received()).runs().any(is_commit);
        let removes_red = !has_commit && !removed.red_dots().is_empty();
        if writes_red || removes_red { Err(ParcelError::Refused(EditError::Red)) } else { Ok(()) }
    }
}
