//! Encodes and merges states and deltas that the application carries itself, outside any link. The first byte tells the
//! form:
//!
//! ```text
//! 0xC1 …                                     a bare state, as any Rust program writes it
//! 0xD6 …                                     a state or a delta with a label and a checksum: crdt-core's `Checked`
//! 0xD0, 0xD1 …                               those of release `90405b14` or older, which `Checked` reads, too
//! others up to 0xDF                          kept for newer versions
//! else                                       one frame that stands alone, with records
//! ```

use std::borrow::Cow;

use crdt_sync::Event;
use crdt_sync::crdt_core::clocks::DotSet;
use crdt_sync::crdt_core::codec::DecodeLimits;
use crdt_sync::crdt_core::internal::Checked;
use crdt_sync::crdt_core::{Causal, Delta, Document};
use crdt_sync::sans_io::{LinkKind, PeerId};

use crate::code::Code;
use crate::convert::Out;
use crate::replica::Doc;
use crate::rows::{Stored, dots, dots_to_bytes};
use crate::unchecked;
use crate::visits::frontier_of;

/// The upper half of the first byte of the forms with a label.
const LABELLED: u8 = 0xD0;
/// The upper half of the first byte of all that crdt-core writes.
const CORE: u8 = 0xC0;

/// Deltas that may wait for what they build on. Dropping one is safe: it was not acknowledged.
const WAITING_MAX: usize = 64;

impl Doc {
    pub(crate) fn encode(&self, out: &mut Out) {
        out.raw(&Checked { label: &self.scope().to_bytes(), content: &self.replica.state().encode() }.encode());
    }

    pub(crate) fn delta_since(&self, version: &[u8], out: &mut Out) -> Result<(), Code> {
        let state = self.replica.state();
        let seen = dots(version)?.intersection(state.seen());
        let delta = state.delta_since(&seen);
        let label = [&self.scope().to_bytes()[..], &dots_to_bytes(&seen)].concat();
        out.raw(&Checked { label: &label, content: &delta.encode() }.encode());
        Ok(())
    }

    /// Merges bytes in any of the forms above. Writes whether they brought new edits, and how many deltas and records
    /// still wait for their causes.
    pub(crate) fn merge(&mut self, bytes: &[u8], out: &mut Out) -> Result<(), Code> {
        // Writing an event sets `has_grown`, so earlier events must be written before it is reset.
        self.write_events();
        self.has_grown = false;

        match bytes.first() {
            None => return Err(Code::BadBytes),
            Some(first) if matches!(first & 0xF0, CORE | LABELLED) => self.merge_carried(bytes)?,
            // The first release wrote frames without a checksum, and `completed` adds one to such a frame. No newer
            // version writes those, so one that cannot be decoded counts as damaged.
            Some(_) => match unchecked::completed(bytes) {
                Some(frame) => self.merge_frame(&frame).map_err(Code::of_unchecked)?,
                None => self.merge_frame(bytes)?,
            },
        }

        self.retry_waiting();
        self.settle();
        self.write_events();
        out.u8(u8::from(self.has_grown));
        out.u32(self.waiting.len() + self.replica.stats().parked_records);
        Ok(())
    }

    /// Merges a state or a delta, unless it belongs to another document.
    fn merge_carried(&mut self, bytes: &[u8]) -> Result<(), Code> {
        let ((scope, since), content) = Checked::decode_of_page(bytes)?;
        if scope.is_some_and(|scope| *scope != self.scope().to_bytes()) {
            return Err(Code::WrongDocument);
        }
        let Some(since) = since else { return self.merge_state(content) };

        let seen = dots(since)?;
        let delta = Delta::decode(content)?;
        // A valid delta of this form retires only dots that its receiver is said to have seen.
        if !delta.retired().is_subset(&seen) {
            return Err(Code::BadBytes);
        }
        self.merge_since(delta, seen)
    }

    fn merge_state(&mut self, bytes: &[u8]) -> Result<(), Code> {
        // Its header says that all of it is known: as a link would, it is left at that.
        if Causal::<Document>::peek_seen(bytes)?.is_subset(self.replica.received()) {
            return Ok(());
        }
        let limits = DecodeLimits { seed: self.seed, ..DecodeLimits::of_len(bytes.len()) };
        let state = Causal::<Document>::decode_within(bytes, limits)?;
        let frontier = frontier_of(state.seen());
        if self.replica.state().seen().is_empty() {
            return self.merge_missing(state.into_delta(), &DotSet::new(), &frontier);
        }
        self.merge_whole(&state, &frontier)
    }

    /// Takes in what other tabs have left in the store.
    pub(crate) fn merge_stored(&mut self, stored: &Stored) -> Result<(), Code> {
        stored.check()?;
        for (writer, acked) in stored.acks.iter() {
            self.acks.note_stored(writer, acked);
        }
        if !stored.received.is_subset(self.replica.received()) {
            self.ledger.take_from(&stored.checkpoints);
            self.show();
            self.merge_whole(&stored.state, &stored.frontier())?;
            self.retry_waiting();
            self.settle();
        }
        Ok(())
    }

    /// Merges a full state by reducing it to the delta that this replica lacks. `frontier` has the newest dots of that
    /// state, as far as they are known.
    fn merge_whole(&mut self, state: &Causal<Document>, frontier: &DotSet) -> Result<(), Code> {
        // `diff_to` gives the smallest delta, which leaves out the dots that both sides have removed. But only those
        // reveal a removal that has lost a conflict. So `delta_since`, which keeps them, is used while conflicts are
        // watched.
        let here = self.replica.state();
        let delta = if self.replica.watches_conflicts() { state.delta_since(here.seen()) } else { state.diff_to(here) };

        // The delta builds on all other dots of that state.
        let seen = state.seen().difference(delta.own());
        self.merge_missing(delta, &seen, frontier)
    }

    /// Takes in what this replica lacks of a state, of which it has seen the rest.
    fn merge_missing(&mut self, delta: Delta<Document>, seen: &DotSet, frontier: &DotSet) -> Result<(), Code> {
        if self.replica.merge_outside_with_frontier(Cow::Owned(delta), seen, frontier, self.now)? {
            Ok(())
        } else {
            Err(Code::Storage)
        }
    }

    /// Merges a delta that builds on the dots `seen`. If some of those are missing, it keeps the delta for a retry.
    fn merge_since(&mut self, delta: Delta<Document>, seen: DotSet) -> Result<(), Code> {
        let mut all = seen.clone();
        all.union_with(delta.own());
        if !self.replica.merge_outside_with_frontier(Cow::Borrowed(&delta), &seen, &frontier_of(&all), self.now)? {
            if self.waiting.len() == WAITING_MAX {
                return Err(Code::TooLarge);
            }
            // The dots tell deltas apart. Comparing the entries would copy a long key for each of them.
            let is_same = |(other, its_seen): &(Delta<Document>, DotSet)| {
                other.own() == delta.own() && *its_seen == seen && other.retired() == delta.retired()
            };
            if !self.waiting.iter().any(is_same) {
                self.waiting.push((delta, seen));
            }
        }
        Ok(())
    }

    /// Retries the deltas that wait for missing causes. It repeats as long as one leaves the queue, as that may be the
    /// cause of another. A delta that the replica refuses as invalid is dropped.
    pub(crate) fn retry_waiting(&mut self) {
        let mut more = !self.waiting.is_empty();
        while more {
            let before = self.waiting.len();
            let replica = &mut self.replica;
            let now = self.now;
            // `Ok(false)` means that some of the dots `seen` are still missing, so only such a delta stays.
            self.waiting.retain(|(delta, seen)| matches!(replica.merge_outside(delta, seen, now), Ok(false)));
            more = self.waiting.len() < before && !self.waiting.is_empty();
        }
    }

    /// Merges a frame that stands alone. The replica takes frames only from links, so this uses the pseudo-link of the
    /// application's transports, or else opens a temporary one.
    fn merge_frame(&mut self, frame: &[u8]) -> Result<(), Code> {
        let link = match self.deltas {
            Some(link) => link,
            None => {
                let link = self.link_open(LinkKind::Hint);
                PeerId(u64::from(link))
            }
        };

        let result = self.replica.handle_message(link, frame, self.now);
        self.settle();
        if self.deltas.is_none() {
            self.replica.peer_down(link, self.now);
        }

        self.forget_events_of(link);
        Ok(result?)
    }

    /// Writes all pending events, but for the errors of this link. The application's own bytes are no link, and the
    /// call has answered those errors already.
    fn forget_events_of(&mut self, link: PeerId) {
        while let Some(event) = self.replica.poll_event() {
            let of_it = match &event {
                Event::BadFrame { peer, .. } | Event::Close { peer } | Event::Incompatible { peer, .. } => {
                    *peer == link
                }
                _ => false,
            };
            if !of_it {
                self.write_event(event);
            }
        }
    }
}
