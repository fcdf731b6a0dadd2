//! Serves the consistency guarantees of a client: session tokens, read levels, and acknowledgements of its edits.
//!
//! A question that needs other replicas starts a [`Call`], whose [`Outcome`] comes later as an event.

use core::time::Duration;

use crdt_sync::consistency::{Achieved, Guarantees};
use crdt_sync::crdt_core::clocks::{Dot, DotSet};
use crdt_sync::crdt_core::{Node, ReplicaId};
use crdt_sync::sans_io::{Call, Outcome, Session, Steady};
use crdt_sync::{Ack, Config, Level, Token, Voters};

use crate::code::Code;
use crate::convert::{self, In, Out};
use crate::read::Place;
use crate::replica::Doc;
use crate::tables::{Acker, End, Quorum};

/// Reads the options for voters into `config`: `keep_fresh` in milliseconds as an f64, where 0 turns it off, and then
/// the ids of the voters. Empty bytes set nothing.
pub(crate) fn set_voters(config: &mut Config, bytes: &[u8]) -> Result<(), Code> {
    if bytes.is_empty() {
        return Ok(());
    }
    let mut from = In::new(bytes);
    let fresh = f64::from_bits(from.u64()?) as u64;
    config.keep_fresh = Some(fresh).filter(|fresh| *fresh > 0).map(Duration::from_millis);
    let ids: Vec<ReplicaId> = from.rest().chunks(16).map(convert::id).collect::<Result<Vec<_>, _>>()?;
    if !ids.is_empty() {
        config.voters = Some(Voters::new(ids).map_err(|_| Code::OutOfRange)?);
    }
    Ok(())
}

impl Doc {
    /// Parses and validates a client's token. Empty bytes stand for a client that has seen nothing.
    fn token(&self, text: &[u8]) -> Result<Token, Code> {
        if text.is_empty() {
            return Ok(Token::new(self.scope()));
        }
        let token: Token = str::from_utf8(text).map_err(|_| Code::BadBytes)?.parse()?;
        self.replica.check_token(&token)?;
        Ok(token)
    }

    fn session(&self, token: &[u8]) -> Result<Session, Code> {
        Session::open(&self.replica, Some(self.token(token)?), Guarantees::ALL).map_err(|_| Code::BadBytes)
    }

    /// Writes the union of two tokens, or the first alone if the union would be too long to be read back.
    pub(crate) fn join(&self, first: &[u8], second: &[u8], out: &mut Out) -> Result<(), Code> {
        let first = self.token(first)?;
        let mut both = first.clone();
        both.join(&self.token(second)?)?;
        let token = if both.encode().len() > Token::BYTES_MAX { first } else { both };
        out.raw(token.to_string().as_bytes());
        Ok(())
    }

    /// Writes the token of a client that has just read the current state. The token also covers the client's writes:
    /// this replica's edits above the counter `before`, or without a counter its newest commit.
    ///
    /// Before the token come two bits that say whether the data is committed and stable, and the ticket of the write to
    /// the store that must be durable before the token is handed out.
    pub(crate) fn seen(&mut self, token: &[u8], before: Option<u64>, out: &mut Out) -> Result<(), Code> {
        let mut session = self.session(token)?;
        // An empty read makes the session record the current state as seen.
        session.read_anyway(&mut self.replica, |_| ());
        if let Some(before) = before {
            session.note_edit(&self.replica, before);
        } else if let Some(own) = self.committed {
            session.note_commit(&self.replica, own);
        }

        let got = self.replica.achieved(None, self.now);
        let (token, ticket) = session.token(&mut self.replica, self.now);
        self.settle();
        out.u8(u8::from(got.committed) | u8::from(got.stable) << 1);
        out.count(ticket.0);
        out.raw(token.to_string().as_bytes());
        Ok(())
    }

    /// Starts a call that ends when this replica can serve a read level to the client with this token. The level is
    /// `quorum`, and also bounds the staleness to `age_ms` unless that is negative.
    pub(crate) fn ask(&mut self, token: &[u8], quorum: u32, age_ms: f64, within_ms: u64) -> Result<Call, Code> {
        let session = self.session(token)?;
        let mut level = match Quorum::of(quorum).ok_or(Code::OutOfRange)? {
            Quorum::None => Level::eventual(),
            Quorum::Majority => Level::quorum(),
            Quorum::Linearizable => Level::linearizable(),
        };
        if age_ms >= 0.0 {
            level = level.and(Level::bounded(Duration::from_millis(age_ms as u64)));
        }
        let by = self.by(within_ms);
        let call = session.ask(&mut self.replica, &level, by, self.now)?;
        self.settle();
        Ok(call)
    }

    /// Starts a call that ends when the replicas that `ack` selects have the edits of the writer `id` up to the counter
    /// `last`. If `id` is empty, they must have all edits that are here.
    pub(crate) fn acknowledge(&mut self, id: &[u8], last: u64, ack: i64, within_ms: u64) -> Result<Call, Code> {
        let dots: DotSet = match id {
            [] => self.replica.newest(),
            id => Dot::new(convert::id(id)?, last).into_iter().collect(),
        };

        // Zero and negative numbers name a group of replicas. A positive one is a count of peers.
        let ack = match u32::try_from(ack.saturating_neg()).ok().and_then(Acker::of) {
            Some(Acker::All) => Ack::All,
            Some(Acker::Majority) => Ack::Majority,
            Some(Acker::Active) => Ack::Active,
            None => Ack::Peers(usize::try_from(ack).map_err(|_| Code::OutOfRange)?),
        };

        let by = self.by(within_ms);
        let call = self.replica.acknowledge(&dots, ack, by, self.now)?;
        self.settle();
        Ok(call)
    }

    /// Starts a call that asks other replicas for rights, until this one may spend `amount` from the bounded counter at
    /// `handle`.
    pub(crate) fn rights(&mut self, handle: u32, amount: u64, within_ms: u64) -> Result<Call, Code> {
        let way = self.handles.way(handle)?;
        let by = self.by(within_ms);
        let call = self.replica.gather_rights(amount, by, self.now, |root| match Place::at(root, &way)? {
            Place::Leaf(Node::BoundedCounter(counter)) => Some(counter),
            _ => None,
        });
        self.settle();
        Ok(call)
    }

    /// Returns the deadline that lies `within_ms` from now.
    pub(crate) fn by(&self, within_ms: u64) -> Steady {
        self.now.steady + Duration::from_millis(within_ms)
    }
}

/// Encodes the outcome of a call: its number, how it ended, the guarantees that were achieved as bits, and the replicas
/// that confirmed it.
///
/// `since` tells how fresh the data is: this replica has all that the voters had at that time of the steady clock. It
/// is NaN if no such time is known.
pub(crate) fn write_answer(call: Call, outcome: Outcome, since: f64, out: &mut Out) {
    let none = Achieved::default();
    let (code, achieved, confirmers) = match &outcome {
        Outcome::Here(achieved) => (End::Here, achieved, &achieved.quorum),
        Outcome::NotYet { best, .. } => (End::NotYet, best, &none.quorum),
        Outcome::TooOld { best, .. } => (End::TooOld, best, &none.quorum),
        Outcome::NoMajority { best, .. } => (End::NoMajority, best, &none.quorum),
        Outcome::Acked(receipt) => (End::Acked, &none, &receipt.by),
        Outcome::Unknown(receipt) => (End::Unknown, &none, &receipt.by),
        Outcome::Closed => (End::Closed, &none, &none.quorum),
        Outcome::Committed(_) => (End::Committed, &none, &none.quorum),
        Outcome::Passed => (End::Passed, &none, &none.quorum),
        Outcome::Undecided => (End::Undecided, &none, &none.quorum),
        Outcome::Rights { .. } => (End::Rights, &none, &none.quorum),
        Outcome::OverQuota(_) => (End::OverQuota, &none, &none.quorum),
        _ => (End::Busy, &none, &none.quorum),
    };

    let session = achieved.guarantees == Guarantees::ALL;
    out.count(call.number());
    out.u8(code as u8);
    out.u8(u8::from(session)
        | u8::from(achieved.committed) << 1
        | u8::from(achieved.stable) << 2
        | u8::from(achieved.linearizable) << 3);
    out.f64(since);
    out.u32(confirmers.len());
    for id in confirmers {
        out.id(*id);
    }
    if let Outcome::Rights { here, elsewhere } = outcome {
        out.f64(here as f64);
        out.f64(elsewhere as f64);
    }
}
