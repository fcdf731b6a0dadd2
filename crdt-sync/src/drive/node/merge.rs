//! Merges states and deltas that were made without a node, as values or as bytes.

use crdt_core::clocks::DotSet;
use crdt_core::codec::{DecodeErrorKind, DecodeLimits};
use crdt_core::internal::Checked;
use crdt_core::{Causal, DecodeError, Delta, Document};

use super::error::Error;
use super::shared::Shared;
use super::{Node, Pending};
use crate::drive::core::Data;
use crate::drive::core::later::Later;
use crate::model::{Erased, Holds as _};
use crate::primitives::{NodeError, ScopeId, Ticket};
use crate::replica::Offer;
use crate::wire::ParcelError;

impl<S: Data> Node<S> {
    /// Merges a state or a delta that was made elsewhere, and passes its new edits on to the peers. Resolves to whether
    /// any edit was new, once all of them are on disk. Readers of this node see them when this method returns.
    ///
    /// It takes a [`Causal<S>`](Causal) or a [`Delta<S>`](Delta), owned or borrowed. It also takes their bytes, with or
    /// without a checksum, those of `encode` and `deltaSince` in JavaScript, and a [parcel](Self::export).
    ///
    /// ```
    /// use crdt_core::{Causal, OrSet, ReplicaId, Writer};
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// let mut me = Writer::new(ReplicaId::from_u128(1));
    /// let mut list = Causal::<OrSet<String>>::new();
    /// let _ = list.edit(&mut me, |list| list.insert("milk"));
    /// let saved = list.encode_checked();
    /// let (delta, _) = list.edit(&mut me, |list| list.insert("tea"));
    ///
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("groceries")))?;
    /// assert!(node.merge(&saved).wait()?);                    // or `.await?`
    /// assert!(node.merge(delta).wait()?);
    /// assert!(!node.merge(&list).wait()?);                    // nothing is new
    /// assert_eq!(node.read(|list| list.len()), 2);
    /// # Ok::<(), crdt_sync::drive::Error>(())
    /// ```
    ///
    /// **Order.** A state can be merged at any time. If it has merged deltas out of order, readers here see those edits
    /// before their causes, too. A delta is refused until the node has what it builds on. A bare delta
    /// shows only the edits that it removes, and the earlier ones of its writers. Those of `deltaSince` name all.
    ///
    /// **Trust.** The sender has the rights of a client that may write: it can add or remove any data, except what belongs
    /// to commits and voters. So authenticate it first. A node that knows no voters takes the commits in a state on trust.
    ///
    /// **The node's own edits.** If a state has more of them than the store, the node merges them, and goes on under a fresh
    /// id. If it has some that no peer has received yet, the node can't tell it from a later save of a restored store, and
    /// reports [`Event::Contested`](crate::Event::Contested).
    ///
    /// **Cost.** Peers fetch the new edits in a repair, which takes a few more round trips than the push of an edit.
    ///
    /// # Errors
    /// A [`ParcelError`], which [`Error::downcast_ref`] gives, says why the merge was refused. The data has not changed then.
    /// It also fails like [`Pending::wait`].
    #[expect(private_bounds, reason = "callers only pass one of the types above")]
    pub fn merge(&self, other: impl Mergeable<S>) -> Later<'static, Result<bool, Error>> {
        has_merged_any(other.merge_into(self))
    }

    /// Decodes a state or a delta, and merges it.
    pub(super) fn merge_encoded(&self, bytes: &[u8]) -> Result<Pending<DotSet>, ParcelError> {
        let allowed = self.core.limits.staged_bytes_max;
        if bytes.len() > allowed {
            return Err(ParcelError::TooLarge { allowed });
        }

        let ((scope, since), content) = Checked::decode_of_page(bytes).map_err(ParcelError::Undecodable)?;
        let limits = DecodeLimits { seed: self.read_causal(Causal::hash_seed), ..DecodeLimits::of_len(content.len()) };
        let offer = match Causal::<S>::decode_within(content, limits) {
            Err(DecodeError { kind: DecodeErrorKind::OtherForm, .. }) => {
                Delta::<S>::decode_within(content, limits).map(offer_of_delta)
            }
            state => state.map(|state| offer_of_state(state.into_delta())),
        };
        let mut offer = offer.map_err(ParcelError::Undecodable)?;

        offer.scope = scope.copied().map(ScopeId::from_bytes);
        if let Some(since) = since {
            // A page spells a set of dots as a delta without entries.
            offer.since = Some(Delta::<Document>::decode(since).map_err(ParcelError::Undecodable)?.own().clone());
        }
        self.merge_offer(offer)
    }

    fn merge_offer(&self, offer: Offer<Erased>) -> Result<Pending<DotSet>, ParcelError> {
        self.core.merge_offer(offer).map(|done| self.pending(done))
    }
}

/// What [`Node::merge`] takes.
#[diagnostic::on_unimplemented(
    message = "a node of `{S}` cannot merge `{Self}`",
    note = "pass a `Causal<{S}>`, a `Delta<{S}>`, or their bytes as `&[u8]`"
)]
pub(crate) trait Mergeable<S: Data> {
    fn merge_into(self, node: &Node<S>) -> Result<Pending<DotSet>, ParcelError>;
}

macro_rules! mergeable {
    ($($type:ty => |$value:ident, $node:ident| $merge:expr,)+) => { $(
        impl<S: Data> Mergeable<S> for $type {
            fn merge_into(self, $node: &Node<S>) -> Result<Pending<DotSet>, ParcelError> {
                let $value = self;
                $merge
            }
        }
    )+ };
}

mergeable! {
    Causal<S> => |state, node| node.merge_offer(offer_of_state(state.into_delta())),
    &Causal<S> => |state, node| node.merge_offer(offer_of_state(state.to_delta())),
    Delta<S> => |delta, node| node.merge_offer(offer_of_delta(delta)),
    &Delta<S> => |delta, node| node.merge_offer(offer_of_delta(delta.clone())),
    &[u8] => |bytes, node| node.import(bytes),
    &Vec<u8> => |bytes, node| node.import(bytes),
    Vec<u8> => |bytes, node| node.import(&bytes),
}

fn offer_of_state<S: Data>(whole: Delta<S>) -> Offer<Erased> {
    Offer { since: Some(DotSet::new()), ..offer_of_delta(whole) }
}

fn offer_of_delta<S: Data>(delta: Delta<S>) -> Offer<Erased> {
    Offer { delta: Erased::from_delta(delta), scope: None, since: None }
}

fn has_merged_any(merged: Result<Pending<DotSet>, ParcelError>) -> Later<'static, Result<bool, Error>> {
    Later::new(async { Ok(!merged?.await?.is_empty()) })
}

impl Shared {
    /// The part of a merge that is not generic, so that it is compiled only once.
    fn merge_offer(&self, offer: Offer<Erased>) -> Result<Result<(DotSet, Ticket), NodeError>, ParcelError> {
        self.carry(|replica, now| replica.merge_offer(offer, now))
    }
}
