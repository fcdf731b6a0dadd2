//! The public types take any model. Programs that name only a `DotStore` must compile as they would without models.

use std::panic::{RefUnwindSafe, UnwindSafe};

use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, Delta, OrSet, ReplicaId, Timestamp, Writer};
use crdt_sync::internal::messages::Message::Entries;
use crdt_sync::internal::messages::{AskRights, Message, RepairId};
use crdt_sync::internal::{Payload, Record, Unsent};
use crdt_sync::sans_io::{Own, Replica};

#[test]
fn the_store_of_a_record_or_message_is_inferred_from_its_delta() {
    let replica = ReplicaId::from_u128(1);
    let (delta, _) = Causal::<OrSet<u64>>::new().edit(&mut Writer::new(replica), |set| set.insert(7_u64));
    let (own, payload) = (Own { replica, first: 1, last: 1 }, Payload::Edit(delta.clone()));
    let record = Record { own, after: DotSet::new(), time: Timestamp::default(), payload, extensions: Vec::new() };
    assert_eq!(Record::decode(&record.encode()).as_ref(), Ok(&record));
    assert_eq!(Unsent::new(own.last_dot(), 0, delta.clone()).totals, record.delta());

    let ask = AskRights { of: replica, to: replica, hops: 0, granted: 0, amount: 1, entry: delta.clone() };
    let entries = Entries { repair: RepairId(1), index: 0, entries: delta };
    assert_ne!(Message::AskRights(Box::new(ask)).kind(), entries.kind());
}

/// These functions compile only if the auto traits follow from the bounds on the store.
#[test]
fn auto_traits_follow_from_those_of_the_store() {
    fn is_shared<T: Send + Sync>() {}
    fn is_sent<T: Send>() {}
    fn is_unpinned<T: Unpin>() {}
    fn is_unwind_safe<T: UnwindSafe + RefUnwindSafe>() {}

    fn shared<S: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync>() {
        is_shared::<(Replica<S>, Message<S>, Record<S>)>();
    }
    fn sent<S: DotStore<Entry: Send, Place: Send> + Send>() {
        is_sent::<(Payload<S>, Record<S>, AskRights<S>, Unsent<S>, Delta<S>)>();
    }
    fn unpinned<S: DotStore<Entry: Unpin, Place: Unpin> + Unpin>() {
        is_unpinned::<(Replica<S>, Message<S>)>();
    }
    fn unwind_safe<S>()
    where
        S: DotStore<Entry: UnwindSafe + RefUnwindSafe, Place: UnwindSafe + RefUnwindSafe> + UnwindSafe + RefUnwindSafe,
    {
        is_unwind_safe::<(Message<S>, Record<S>)>();
    }
    let _ = [shared::<OrSet<u64>>, sent::<OrSet<u64>>, unpinned::<OrSet<u64>>, unwind_safe::<OrSet<u64>>];
}
