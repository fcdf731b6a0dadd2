use crdt_core::clocks::DotSet;
use crdt_core::{Delta, Document, ReplicaId};

use crate::persistence::{Loaded, MemoryStorage, Storage as _};
use crate::primitives::{Call, Config, Event, Level, LinkKind, Now, Outcome, PeerId, ScopeId, Steady, Voters};
use crate::replica::{Alone, Mandate, Replica};

const LINK: PeerId = PeerId(1);
const LATE: Steady = Steady(60_000);

/// A relay that votes alone, and its client.
struct Pair([Replica<Document>; 2]);

impl Pair {
    fn new() -> Self {
        let now = Now::default();
        let config = Config::new(ScopeId::named("alone"));
        let open =
            |id| Replica::open(Loaded::default(), config.clone(), ReplicaId::from_u128(id), [7; 32], now).unwrap();
        let [mut relay, mut client] = [1, 2].map(open);
        relay.announce_voters(Some(Alone { store: ReplicaId::from_u128(9), mandate: Mandate::Free }), &[], now);
        relay.peer_up(LINK, LinkKind::Stream, now);
        relay.limit_to_writing(LINK);
        client.peer_up(LINK, LinkKind::Stream, now);
        client.set_home(LINK);
        client.seek_voters(now);
        let mut pair = Self([relay, client]);
        pair.run(true);
        pair
    }

    fn run(&mut self, relay_stores: bool) {
        for from in [0, 1].repeat(16) {
            while (relay_stores || from == 1)
                && let Some(persist) = self.0[from].poll_persist()
            {
                self.0[from].durable(persist.ticket, Now::default());
            }
            while let Some(sent) = self.0[from].poll_transmit() {
                self.0[1 - from].handle_message(LINK, &sent.frame, Now::default()).unwrap();
            }
        }
    }

    fn outcome(&mut self, of: Call, relay_stores: bool) -> Option<Outcome> {
        self.run(relay_stores);
        std::iter::from_fn(|| self.0[1].poll_event()).find_map(|event| match event {
            Event::Answered { call, outcome } if call == of => Some(outcome),
            _ => None,
        })
    }

    /// Commits as the second of a new group, and returns that group.
    fn commit(&mut self) -> ReplicaId {
        let propose = |pair: &mut Self| {
            let proposed = pair.0[1].propose(Now::default(), LATE, |data| {
                data.register("a").write("b");
                Ok::<_, ()>(())
            });
            let call = proposed.unwrap().unwrap().1.unwrap();
            assert_eq!(pair.outcome(call, false), None, "only the store decides");
            pair.outcome(call, true)
        };
        assert_eq!(propose(self), Some(Outcome::Passed));
        let Some(Outcome::Committed(own)) = propose(self) else { panic!("the second attempt has no rival") };
        own.replica
    }
}

#[test]
fn a_fenced_voter_answers_only_after_a_batch_that_began_after_the_question() {
    for (is_fenced, is_empty) in [(false, false), (true, true), (true, false)] {
        let mut pair = Pair::new();
        let now = Now::default();
        if !is_empty {
            pair.commit();
        }
        if is_fenced {
            pair.0[0].fence_answers();
        }
        pair.0[0].ask(&Level::linearizable(), None, LATE, now).unwrap();
        let earlier = pair.0[0].poll_persist().map(|persist| persist.ticket);
        assert_eq!(earlier, is_fenced.then(|| pair.0[0].shown_with()), "a local reader waits for it");

        let call = pair.0[1].ask(&Level::linearizable(), None, LATE, now).unwrap();
        pair.run(false);
        earlier.into_iter().for_each(|ticket| pair.0[0].durable(ticket, now));
        assert_eq!(pair.outcome(call, false).is_none(), is_fenced);
        assert_eq!(pair.outcome(call, true).is_some(), is_fenced);
    }
}

#[test]
fn a_client_that_is_ahead_in_the_group_does_not_stop_commits() {
    for first in [3, 7] {
        let mut pair = Pair::new();
        let mut lost = DotSet::new();
        let group = pair.commit();
        lost.insert_run(group, first, 9);
        assert_eq!(
            pair.0[1].merge_outside(&Delta::retiring(lost, DotSet::new()), &DotSet::new(), Now::default()),
            Ok(true)
        );
        pair.0[1].repair_with(LINK, Now::default());
        pair.run(true);
        assert_ne!(pair.commit(), group);
    }
}

#[test]
fn a_relay_that_is_made_a_voter_in_a_new_container_stands_for_the_documents_that_it_has() {
    let config = Config::new(ScopeId::named("old"));
    let id = ReplicaId::from_u128;
    let open = |loaded, config, fresh| {
        Replica::<crdt_core::OrSet<u8>>::open(loaded, config, id(fresh), [0; 32], Now::default()).unwrap()
    };
    let mut store = MemoryStorage::new();
    store.commit(&[open(Loaded::default(), config.clone(), 70).poll_persist().unwrap().batch]).unwrap();

    let voters = Voters::new([1, 2, 3].map(id)).ok();
    let mut replica = open(Loaded { is_newest: false, ..store.load().unwrap() }, Config { voters, ..config }, 71);
    replica.stand_as(id(1));
    assert!(replica.stands());
    replica.try_resume_former_id(true, Now::default());
    assert_eq!(replica.id(), id(71), "it has not met the other voters");
    replica.adopt_id(id(72), Now::default());
    assert!(replica.stands(), "also after it has lost the id of this run");
}
