//! Limits how many own edits may be unconfirmed by other replicas: [`Config::window`](crate::Config::window).
//!
//! Most peers announce what they have by themselves. Voters that are reached through a home do not, nor do the far
//! peers of a large group. The replica asks those for acknowledgements.

use core::time::Duration;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::internal::small::Sort as _;

use super::{Calls, Context};
use crate::primitives::{Ack, Call, EditError, Now, Outcome};
use crate::replica::view::View;

/// A question that most voters have not answered in this time makes way for a new one.
const ASKED_FOR: Duration = Duration::from_mins(1);

/// What is known from replicas that say nothing unless they are asked.
#[derive(Default)]
pub(super) struct Window {
    /// The own edits that enough of them have confirmed.
    confirmed: DotSet,
    /// The question that they have not answered yet.
    asked: Option<Call>,
}

impl Window {
    /// Returns whether this call is the window's own question. If so, it ends, and each acknowledged dot confirms all
    /// edits of its writer up to it.
    pub(super) fn take_outcome(&mut self, call: Call, outcome: &Outcome) -> bool {
        let is_own = self.asked.take_if(|asked| *asked == call).is_some();
        if is_own && let Outcome::Acked(receipt) = outcome {
            for (writer, _, last) in receipt.dots.runs() {
                self.confirmed.insert_run(writer, 1, last);
            }
        }
        is_own
    }
}

impl Calls {
    #[inline]
    pub(crate) fn check_window(&self, view: &View<'_>) -> Result<(), EditError> {
        let Some(window) = view.config.window else { return Ok(()) };
        let unacked = self.unacked(view);
        if unacked < window { Ok(()) } else { Err(EditError::WindowFull { unacked }) }
    }

    /// Begins a call that confirms new own edits, if some replicas say nothing unless they are asked: voters behind a
    /// home, or far peers once half of the window is used. Only one such call runs at a time.
    pub(crate) fn move_window(&mut self, cx: &mut Context<'_>, now: Now) -> Option<Call> {
        if cx.view.config.window.is_none() || self.window.asked.is_some() {
            return None;
        }

        let voters = cx.view.config.voters.as_ref();

        // `far_voters` are those to which no link leads. If no voter is behind a home and no peer is far, everybody
        // announces what it has, and no question is needed.
        let is_behind_home =
            |voters| cx.view.peers.values().any(|peer| peer.is_home) && !cx.view.far_voters(voters).is_empty();
        if !cx.view.has_far_links() && !voters.is_some_and(is_behind_home) {
            return None;
        }

        // Ask only about own edits that are on disk here. In a large group, wait until half of the window is used by
        // edits that are not *stable*, which means stored by every active replica.
        let unconfirmed = cx.view.written().intersection(cx.view.on_disk).difference(&self.window.confirmed);
        let has_room = |window: u64| unconfirmed.difference(cx.view.roster.stable()).len() < window.div_ceil(2).max(1);
        if unconfirmed.is_empty() || cx.view.has_far_links() && cx.view.config.window.is_some_and(has_room) {
            return None;
        }

        // The last dot of a writer stands for its earlier ones.
        let need = unconfirmed
            .runs()
            .filter_map(|(writer, ..)| Dot::new(writer, unconfirmed.last(writer)))
            .take(cx.view.config.limits.ask_dots_max)
            .collect();

        // Note the call's number before it begins, as it may end at once and must be recognised then.
        self.window.asked = Some(self.upcoming());
        let ack = if voters.is_some() { Ack::Majority } else { Ack::Active };
        Some(self.begin_ack(cx, need, ack, now.steady + ASKED_FOR, now))
    }

    /// Returns how many own edits a majority of the voters is not known to have on disk. Without voters, it counts
    /// those that the slowest active replica lacks.
    fn unacked(&self, view: &View<'_>) -> u64 {
        let own = view.written().difference(&self.window.confirmed);

        // `known` is what a replica has on disk, and `is_another` leaves out the earlier ids of this store.
        let Some(voters) = &view.config.voters else {
            return view
                .roster
                .active()
                .filter(|(id, _)| view.identity.is_another(*id, view.roster))
                .map(|(_, known)| known.lacking(&own).len())
                .max()
                .unwrap_or(0);
        };

        // `each` has one number for each voter: how many own edits it lacks. That includes this replica if it votes.
        let others = view.roster.active().filter(|(id, _)| voters.contains(*id) && !view.is_me(*id));
        let mut each: Vec<u64> = others.map(|(_, known)| known.lacking(&own).len()).collect();
        each.extend(view.votes().then(|| own.difference(view.on_disk).len()));

        // In causal order, whoever has an edit has those before it. So a majority has all that its slowest member has:
        // if three voters lack 0, 2 and 9 edits, a majority lacks 2. If less than a majority is active, all edits
        // count.
        each.order();
        each.get(voters.majority() - 1).copied().unwrap_or_else(|| own.len())
    }
}
