//! Rescue: notices that own edits have taken dots which a peer already has, and saves these edits.
//!
//! That happens if a store was put back unnoticed, or somebody else has used the id. `docs/internals/restores.md` has the cases.
//!
//! An *opening* is one run of a replica on its store, named by a random nonce. Two different edits under one dot are a
//! *clash*. To *reissue* edits, or to *move* them, is to make them again under a fresh id after a clash.
//!
//! Own edits are *unshown* until any of them has left this replica. A *checkpoint* marks where they begin, so that they
//! can be rolled back.

mod checkpoints;
pub(super) mod guard;
pub(super) mod id_conflict;
mod openings;
pub(super) mod peek;
mod reissue;
mod unshown;
mod watch;

use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};

use self::checkpoints::Checkpoints;
use self::guard::Guard;
use self::id_conflict::Suspicion;
use self::openings::Openings;
use self::reissue::{Moves, Reissue};
use self::unshown::Unshown;
use self::watch::Watch;
use super::identity::is_copied;
use super::journal::log::Log;
use super::view::View;
use crate::model::{Model, StateOps as _};
use crate::persistence::Loaded;
use crate::primitives::few::Few;
use crate::primitives::schedule::Draw;
use crate::primitives::{Event, LinkKind, Now, PeerId, Steady};
use crate::wire::Message;

pub(super) struct Rescue<S: Model> {
    unshown: Unshown,
    openings: Openings,
    reissue: Reissue<S>,
    moves: Moves<S>,
    suspicion: Suspicion,
    guard: Guard,
    watch: Watch<S>,
    links: Few<PeerId, Link>,
    /// The checkpoints changed. That alone needs no batch: an opening ignores those whose edits were shown.
    has_new_checkpoints: bool,
}

#[derive(Default)]
struct Link {
    /// Unshown edits wait until the peer has said what it has, or so many more repairs have failed. On some links none succeeds.
    tries_left: u8,
    /// The records that have waited for that.
    held_back: DotSet,
    /// The dot whose record it was asked for as a proof, and until when the replica waits for that.
    proof: Option<(Dot, Steady)>,
    /// After so many more repairs it is told again of the earlier openings of its store.
    reminders_left: u8,
}

/// What this part reads, and where its actions go.
pub(super) struct Context<'a, S: Model> {
    pub(super) view: &'a View<'a>,
    pub(super) state: &'a S::State,
    pub(super) log: &'a Log<S>,
    pub(super) draw: &'a mut Draw,
    pub(super) events: &'a mut VecDeque<Event>,
    pub(super) actions: Vec<Action<S>>,
}

pub(super) enum Action<S: Model> {
    Send(PeerId, Message<S>),
    SaveMeta,
    /// The same, before any edit leaves.
    SaveMetaFirst,
    /// Own edits have their final dots, so peers can be asked for them.
    AskForAcknowledgements,
    /// Commits that build on own edits need not wait any longer.
    ReleaseProposals,
}

impl<S: Model> Rescue<S> {
    /// Builds the part from what the store holds: its earlier openings, its unshown edits and their checkpoints.
    /// `fresh` is an unused id for a reissue, and `draw` makes further ones of it.
    pub(super) fn open(
        view: &View<'_>,
        state: &S::State,
        loaded: &Loaded,
        fresh: ReplicaId,
        draw: Draw,
        now: Now,
    ) -> Self {
        let meta = loaded.meta.as_ref();
        let identity = view.identity;

        // This opening may write under two ids: its present one, and a former one that it may take back. Each comes
        // with its last counter.
        let former = identity.former().map(|former| (former.replica, former.last));
        let ids = former.into_iter().chain([(identity.id(), identity.writer().last())]);
        let mut rescue = Self {
            unshown: Unshown::default(),
            openings: Openings::open(meta, &loaded.received, identity.instance(), ids, now.steady),
            reissue: Reissue::Never,
            moves: Moves::new(fresh, draw),
            suspicion: Suspicion::default(),
            guard: Guard::default(),
            watch: Watch::new(),
            links: Few::new(),
            has_new_checkpoints: false,
        };

        // A store that keeps the state in its own form is protected only once its driver asks for that (`guard.rs`).
        if view.has_rows {
            // If the store is a copy, its original may have sent the edits that the copy takes for unshown. So its
            // notes on them are ignored.
            let meta = if !is_copied(loaded) && view.has_disk() { meta } else { None };
            rescue.unshown = Unshown::open(meta, identity.writer());
            rescue.unshown.has_stored_checkpoints = !loaded.checkpoints.is_empty();
            if let Some(meta) = meta {
                rescue.set_checkpoint(
                    view,
                    state,
                    Checkpoints::load(state.data_type(), &loaded.checkpoints, &meta.unshown),
                    fresh,
                );
            }

            // If no stored checkpoint is of use any more, the next batch deletes them.
            rescue.has_new_checkpoints = rescue.checkpoint_firsts(state).is_empty();
        }
        rescue
    }

    pub(super) fn is_on(&self) -> bool {
        self.unshown.is_on
    }

    pub(super) fn has_unshown(&self) -> bool {
        self.unshown.is_pending()
    }

    pub(super) fn guard(&self) -> &Guard {
        &self.guard
    }

    pub(super) fn guard_mut(&mut self) -> &mut Guard {
        &mut self.guard
    }

    /// Returns whether the peer on this link may have other edits under the dots of unconfirmed own ones. It had those
    /// dots before it was sent them.
    pub(super) fn has_doubts(&self, link: PeerId) -> bool {
        self.watch.has_doubts(link)
    }

    pub(super) fn watch_mut(&mut self) -> &mut Watch<S> {
        &mut self.watch
    }

    pub(super) fn add_link(&mut self, link: PeerId, kind: LinkKind) {
        self.links.insert(link, Link { tries_left: if kind == LinkKind::Hint { 0 } else { 3 }, ..Link::default() });
    }

    pub(super) fn remove_link(&mut self, link: PeerId) {
        self.links.remove(&link);
    }

    /// Returns how many more repairs on this link may fail before it gets unshown edits all the same.
    pub(super) fn tries_left(&self, link: PeerId) -> u8 {
        self.links.get(&link).map_or(0, |link| link.tries_left)
    }

    pub(super) fn set_tries_left(&mut self, link: PeerId, tries: u8) {
        if let Some(link) = self.links.get_mut(&link) {
            link.tries_left = tries;
        }
    }
}
