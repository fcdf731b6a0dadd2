//! What a reader, a writer and a server can cause at a voter: the table of `docs/operation/security.md`, cell by cell.

use std::sync::Arc;
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::{Delta, Merge as _, ReplicaId, Timestamp};
use crdt_sync::access::{RefuseReason, Role};
use crdt_sync::internal::messages::Opening;
use crdt_sync::internal::messages::{Answer, Ask, Ballot, Fate, Message, Open, Plan, Refuse, SlotMessage, Verdict};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::sans_io::{EditError, Outcome, Own, PeerId, Replica};
use crdt_sync::{Ack, Config, Event, Voters};

use crate::net::{Net, Shop, Stranger};

#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
enum Rank {
    Reader,
    Writer,
    Server,
}
use Rank::{Reader, Server, Writer};

const CLIENT: usize = 3;
const STRANGER: usize = 76;
const SECOND: Duration = Duration::from_secs(1);

fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

fn record(own: Own, after: DotSet, payload: Payload<Shop>) -> Arc<Record<Shop>> {
    Arc::new(Record { own, after, time: Timestamp::default(), payload, extensions: Vec::new() })
}

fn edit(own: Own, after: DotSet, removed: DotSet) -> Arc<Record<Shop>> {
    record(own, after, Payload::Edit(Delta::retiring(own.to_dot_set(), removed)))
}

fn push(own: Own) -> Message<Shop> {
    Message::Push(vec![edit(own, DotSet::new(), DotSet::new())])
}

fn ask(need: DotSet, pass_to: Vec<ReplicaId>) -> Message<Shop> {
    Message::Ask(Ask { call: 1, voters: None, within_ms: 1_000, need, tell: false, slot: false, pass_to })
}

fn refuse(reason: RefuseReason) -> Message<Shop> {
    Message::Refuse(Refuse { reason, kind: 0, detail: String::new() })
}

/// Three linked voters that have made one commit, and a client without a link. Clients come to voter 0.
struct Cluster {
    net: Net,
    rank: Rank,
    group: ReplicaId,
}

impl Cluster {
    fn new(rank: Rank, adapt: impl Fn(&mut Config)) -> Self {
        let mut net = Net::with(4, |_, mut config| {
            config.voters = Voters::new((0..3).map(id)).ok();
            adapt(&mut config);
            config
        });
        [(0, 1), (0, 2), (1, 2)].into_iter().for_each(|(a, b)| net.link(a, b));
        net.pass(100);
        let mut cluster = Self { net, rank, group: id(0) };
        cluster.group = cluster.commit(0, "first", 100).expect("all voters are there").replica;
        cluster
    }

    fn at(&mut self, at: usize) -> &mut Replica<Shop> {
        &mut self.net.replicas[at].0
    }

    fn limit(&self) -> impl FnOnce(&mut Replica<Shop>, PeerId) + use<> {
        let (rank, now) = (self.rank, self.net.now());
        move |server, link| match rank {
            Reader => server.limit_to_reading(link, now),
            Writer => server.limit_to_writing(link),
            Server => {}
        }
    }

    fn link_client(&mut self, server: usize) {
        self.net.link_limited(server, CLIENT, self.limit());
        self.net.pass(100);
    }

    fn stranger(&mut self, at: usize) -> Stranger {
        self.net.limited_stranger(0, at as u128 + 1, self.limit())
    }

    /// A stranger says this, and there is time to pass it on. Returns the answers.
    fn say(&mut self, message: Message<Shop>) -> Vec<Message<Shop>> {
        let mut stranger = self.stranger(STRANGER);
        self.net.say(&mut stranger, message);
        self.net.pass(20_000);
        stranger.told
    }

    fn next(&self, replica: ReplicaId) -> Own {
        let counter = self.net.replicas[0].0.received().last(replica) + 1;
        Own { replica, first: counter, last: counter }
    }

    fn commit(&mut self, at: usize, tag: &str, ms: u64) -> Option<Own> {
        let now = self.net.now();
        let (_, call) =
            self.at(at).propose(now, now.steady + SECOND, |shop| Ok::<_, ()>(shop.tags().insert(tag))).ok()?.ok()?;
        self.net.drain();
        self.net.pass(ms);
        self.net.events[at].iter().find_map(|event| match event {
            Event::Answered { call: to, outcome: Outcome::Committed(own) } if Some(*to) == call => Some(*own),
            _ => None,
        })
    }

    fn has(&self, tag: &str) -> bool {
        self.net.replicas[0].0.state().tags().contains(tag)
    }

    fn reports(&self, fits: fn(&Event) -> bool) -> bool {
        self.net.events[..3].iter().flatten().any(fits)
    }

    fn is_harmed(&self) -> bool {
        let has_retired = self.net.replicas[..3].iter().any(|(voter, _)| voter.retired().count() > 0);
        has_retired || self.reports(|event| matches!(event, Event::IdentityLost { .. } | Event::Equivocation(_)))
    }

    /// The client takes in a delta that no honest replica has made, and links.
    fn bring(&mut self, delta: &Delta<Shop>) {
        let now = self.net.now();
        assert_eq!(self.at(CLIENT).merge_outside(delta, &DotSet::new(), now), Ok(true));
        self.link_client(0);
        self.net.pass(30_000);
    }
}

/// One row of the table: this rank and those above it get the effect, and the others do not.
#[track_caller]
fn needs(least: Rank, what: &str, has_effect: impl Fn(&mut Cluster) -> bool) {
    needs_with(least, what, |_| (), has_effect);
}

#[track_caller]
fn needs_with(least: Rank, what: &str, adapt: impl Fn(&mut Config), has_effect: impl Fn(&mut Cluster) -> bool) {
    for rank in [Reader, Writer, Server] {
        assert_eq!(has_effect(&mut Cluster::new(rank, &adapt)), rank >= least, "{rank:?}: {what}");
    }
}

#[test]
fn everybody_may_fetch_ask_and_gossip() {
    needs(Reader, "Want", |c| {
        let dots = c.at(0).received().clone();
        c.say(Message::Want(dots)).iter().any(|told| matches!(told, Message::Push(_)))
    });
    needs(Reader, "Ask", |c| {
        let told = c.say(ask(DotSet::new(), vec![id(1)]));
        told.iter().any(|told| matches!(told, Message::Answer(answer) if answer.of == Some(id(1))))
    });
    needs(Reader, "Gossip", |c| {
        c.say(Message::Gossip(vec![1]));
        c.reports(|event| matches!(event, Event::Gossip { .. }))
    });
    needs(Reader, "Prune, Graft", |c| {
        let mut stranger = c.stranger(STRANGER);
        let is_pushed = [Message::Prune(vec![id(0)]), Message::Graft(vec![id(0)])].map(|message| {
            c.net.say(&mut stranger, message);
            c.net.edit(0, |shop| shop.items().entry("milk").add(1));
            c.net.pass(50);
            c.net.say(&mut stranger, Message::Gossip(Vec::new()));
            stranger.told.iter().any(|told| matches!(told, Message::Push(_)))
        });
        is_pushed == [false, true]
    });
}

#[test]
fn writers_may_edit_commit_and_speak_of_other_clients() {
    needs(Writer, "Push", |c| {
        c.say(push(c.next(id(50))));
        c.at(1).received().last(id(50)) == 1
    });
    needs(Writer, "Have", |c| {
        let mut stranger = c.stranger(STRANGER);
        c.net.say(&mut stranger, Message::Have(c.next(id(50)).to_dot_set()));
        c.net.pass(1_000);
        c.net.say(&mut stranger, Message::Gossip(Vec::new()));
        stranger.told.iter().any(|told| matches!(told, Message::Want(_)))
    });
    needs(Writer, "NotInLog", |c| {
        c.say(Message::NotInLog(c.next(id(50)).to_dot_set())).iter().any(|told| matches!(told, Message::Hello(_)))
    });
    needs_with(
        Writer,
        "Offer",
        |config| (config.limits.part_bytes_max, config.limits.frame_bytes_max) = (2_000, 1_000),
        |c| {
            c.net.edit(CLIENT, |shop| (0..40).for_each(|n| _ = shop.tags().insert(format!("{n:200}"))));
            c.link_client(0);
            c.reports(|event| matches!(event, Event::Progress(transfer) if !transfer.is_upload))
        },
    );
    needs(Writer, "Known", |c| {
        c.say(Message::Known(vec![(id(50), DotSet::new())]));
        c.at(0).standing(id(50)).is_some()
    });
    needs(Writer, "Retirements", |c| {
        c.say(Message::Retirements(vec![(id(50), 0)]));
        c.at(0).retired().count() == 1
    });
    needs(Writer, "Propose", |c| {
        let value = edit(c.next(c.group), DotSet::new(), DotSet::new());
        let told = c.say(Message::Slot(SlotMessage::Propose { call: 1, hops: 0, within_ms: 1_000, value }));
        told.contains(&Message::Slot(SlotMessage::Proposed { call: 1, fate: Fate::Chosen }))
    });
    needs(Writer, "Answer", |c| {
        c.net.cut(0, 1);
        c.net.cut(0, 2);
        c.link_client(0);
        is_acked(c, Ack::Peers(1))
    });
    needs(Writer, "AskRights", |c| {
        c.net.edit(0, |shop| shop.seats().at("hall").mint(5).unwrap());
        c.link_client(0);
        let now = c.net.now();
        c.at(CLIENT).gather_rights(2, now.steady + SECOND, now, |shop| shop.seats().get("hall"));
        c.net.drain();
        c.net.pass(1_000);
        c.at(0).state().seats().get("hall").unwrap().available(id(CLIENT)) == 2
    });
}

#[test]
fn writers_may_borrow_an_id_and_return_it() {
    let as_tab = |c: &mut Cluster, at, message| {
        let (mut tab, open) = (c.stranger(at), Open::new(id(at), 1, c.at(0).config()));
        c.net.say(&mut tab, Message::Open(Open { role: Role::Tab, ..open }));
        c.net.say(&mut tab, message);
        tab.told.contains(&Message::Lent { replica: id(50), next: 1 })
    };
    needs(Writer, "Borrow", |c| {
        c.at(0).offer_ids([id(50)]);
        as_tab(c, STRANGER, Message::Borrow)
    });
    needs(Writer, "Return", |c| {
        c.at(0).offer_ids([id(50)]);
        let turns = [
            (Writer, Message::Borrow),
            (c.rank, Message::Return { replica: id(50), last: 0 }),
            (Writer, Message::Borrow),
        ];
        let is_lent = turns.map(|(rank, message)| {
            c.rank = rank;
            as_tab(c, if message == Message::Borrow { STRANGER } else { 50 }, message)
        });
        is_lent == [true, false, true]
    });
    needs(Server, "Lent", |c| {
        let mut lender = c.stranger(STRANGER);
        c.at(0).borrow_id(lender.link);
        c.net.say(&mut lender, Message::Lent { replica: id(50), next: 1 });
        c.reports(|event| matches!(event, Event::Lent { .. }))
    });
}

#[test]
fn only_servers_can_cost_a_voter_its_id() {
    type Claim = fn(&Cluster, Own) -> Message<Shop>;
    let claims: [(&str, usize, Claim); 11] = [
        ("Push", 2, |_, forged| push(forged)),
        ("Push, as a cause", 1, |c, forged| {
            Message::Push(vec![edit(c.next(id(50)), forged.to_dot_set(), DotSet::new())])
        }),
        ("Push, as removed", 2, |c, forged| {
            Message::Push(vec![edit(c.next(id(50)), DotSet::new(), forged.to_dot_set())])
        }),
        ("Push, as retired", 2, |c, Own { replica, .. }| {
            Message::Push(vec![record(c.next(id(50)), DotSet::new(), Payload::Retire { replica, last: 0 })])
        }),
        ("Have", 1, |_, forged| Message::Have(forged.to_dot_set())),
        ("Known", 1, |_, forged| Message::Known(vec![(id(50), forged.to_dot_set())])),
        ("Retirements", 2, |_, forged| Message::Retirements(vec![(forged.replica, 0)])),
        ("Ask", 1, |_, forged| ask(forged.to_dot_set(), Vec::new())),
        ("Heard", 1, |_, Own { replica, last, .. }| Message::Heard(Opening { replica, nonce: 1, last })),
        ("Propose", 1, |c, forged| {
            let value = edit(c.next(c.group), forged.to_dot_set(), DotSet::new());
            Message::Slot(SlotMessage::Propose { call: 1, hops: 0, within_ms: 1_000, value })
        }),
        ("Open", 1, |c, forged| Message::Open(Open::new(forged.replica, 1, c.net.replicas[0].0.config()))),
    ];
    // Some claims harm only the voter that hears them, and some are passed on to a second one.
    for (what, victims, claim) in claims {
        for victim in 0..victims {
            needs(Server, &format!("{what}, of voter {victim}"), |c| {
                c.say(claim(c, c.next(id(victim))));
                c.is_harmed()
            });
        }
    }
    needs(Server, "Known, to be passed on", |c| {
        let mut dots = c.next(id(1)).to_dot_set();
        dots.union_with(c.at(0).received());
        c.say(Message::Known(vec![(id(50), dots)]));
        c.at(0).active().any(|(_, has)| has.last(id(1)) > 0)
    });
    for reason in [RefuseReason::IdInUse, RefuseReason::RetiredId] {
        needs(Server, "Refuse", |c| {
            c.say(refuse(reason));
            c.is_harmed()
        });
    }
}

fn is_acked(c: &mut Cluster, ack: Ack) -> bool {
    let (dots, now) = (c.at(0).newest(), c.net.now());
    c.at(0).acknowledge(&dots, ack, now.steady + SECOND, now).unwrap();
    c.net.drain();
    c.net.pass(1_000);
    c.reports(|event| matches!(event, Event::Answered { outcome: Outcome::Acked(_), .. }))
}

#[test]
fn only_servers_vote() {
    let alone_with_a_double = |c: &mut Cluster| {
        c.net.cut(0, 1);
        c.net.cut(0, 2);
        let now = c.net.now();
        c.at(CLIENT).adopt_id(id(1), now);
        c.link_client(0);
    };
    needs(Server, "Answer, for a majority", |c| {
        alone_with_a_double(c);
        is_acked(c, Ack::Majority)
    });
    needs(Server, "Promise, Accepted", |c| {
        alone_with_a_double(c);
        c.net.restart(0, 200);
        c.net.cut(0, CLIENT);
        c.link_client(0);
        c.commit(0, "second", 1_000).is_some()
    });
    needs(Server, "Prepare, Accept", |c| {
        let (mut double, voters) =
            (c.stranger(1), xxhash_rust::xxh3::xxh3_64([0, 1, 2].map(|at| id(at).to_bytes()).as_flattened()) as u32);
        let (ballot, value) = (Ballot { round: 9, by: id(1) }, edit(c.next(c.group), DotSet::new(), DotSet::new()));
        [SlotMessage::Prepare { ballot, voters }, SlotMessage::Accept { ballot, voters, value }].into_iter().any(
            |vote| {
                let _ = c.net.try_say(&mut double, Message::Slot(vote));
                double.told.iter().any(|told| matches!(told, Message::Slot(_)))
            },
        )
    });
    needs(Server, "Answer, as a voter that only the asker knows", |c| {
        c.link_client(0);
        let told = c.say(ask(DotSet::new(), vec![id(CLIENT)]));
        told.iter().any(|told| matches!(told, Message::Answer(Answer { of: Some(_), verdict: Verdict::Yes, .. })))
    });
}

#[test]
fn only_servers_bring_commits() {
    needs(Server, "Push of the next one", |c| {
        let next = c.next(c.group);
        c.say(push(next));
        next.is_within(c.at(0).received())
    });
    needs(Server, "Push of another first one", |c| {
        c.say(push(Own { replica: c.group, first: 1, last: 1 }));
        c.is_harmed()
    });
}

#[test]
fn only_servers_change_the_voters() {
    let change = |c: &mut Cluster, at| {
        let now = c.net.now();
        let _ = c.at(at).propose_voters(&Voters::new([id(0), id(1)]).unwrap(), now.steady + SECOND, now);
        c.net.drain();
        c.net.pass(10_000);
        c.at(0).electorate().unwrap().revision > 0
    };
    needs(Server, "Propose", |c| {
        (0..3).for_each(|server| c.link_client(server));
        change(c, CLIENT)
    });
    for by_repair in [false, true] {
        needs(Server, "removing a change", |c| {
            assert!(change(c, 0));
            let removal = edit(c.next(id(50)), DotSet::new(), c.at(0).state().live());
            if by_repair {
                let mut state = c.at(0).state().clone();
                state.merge(removal.delta());
                c.bring(&state.delta_since(&DotSet::new()));
            } else {
                c.say(Message::Push(vec![removal]));
            }
            c.at(0).state().live_len() == 0
        });
    }
}

#[test]
fn a_repair_brings_what_a_push_may_bring() {
    let forged = |c: &mut Cluster, own: Own| {
        let mut state = c.at(0).state().clone();
        let _ =
            state.edit(&mut crdt_core::Writer::resume(own.replica, own.first - 1), |shop| shop.tags().insert("new"));
        c.bring(&state.delta_since(&DotSet::new()));
        c.has("new")
    };
    for plan in [None, Some(Plan::Sketch), Some(Plan::LiveSet), Some(Plan::Whole)] {
        let adapt = |config: &mut Config| config.plan = plan;
        needs_with(Reader, "fetching", adapt, |c| {
            c.link_client(0);
            c.at(CLIENT).state().tags().contains("first")
        });
        needs_with(Writer, "an edit of a client", adapt, |c| forged(c, c.next(id(50))));
        needs_with(Server, "an edit of a voter", adapt, |c| forged(c, c.next(id(1))) || c.is_harmed());
        needs_with(Server, "a commit", adapt, |c| forged(c, c.next(c.group)));
    }
}

#[test]
fn a_writer_that_is_ahead_of_its_server_waits_until_that_has_caught_up() {
    let mut c = Cluster::new(Writer, |_| ());
    c.net.cut(0, 1);
    c.net.cut(0, 2);
    c.link_client(1);
    assert!(c.commit(CLIENT, "second", 1_000).is_some());
    c.net.cut(1, CLIENT);
    c.net.edit(CLIENT, |shop| _ = shop.tags().insert("on top"));
    c.link_client(0);
    let is_reported = |c: &Cluster| c.reports(|event| matches!(event, Event::Withheld { .. }));
    assert!(!is_reported(&c));
    c.net.pass(6_000);
    assert!(is_reported(&c) && !c.has("second") && !c.has("on top"));
    c.net.link(0, 1);
    c.net.pass(50);
    assert!(c.has("second") && c.has("on top"));
}

#[test]
fn a_client_that_is_made_a_voter_loses_its_link_and_keeps_its_id() {
    let mut c = Cluster::new(Writer, |_| ());
    c.link_client(0);
    c.net.link(1, CLIENT);
    let now = c.net.now();
    c.at(1).propose_voters(&Voters::new([0, 1, CLIENT].map(id)).unwrap(), now.steady + SECOND, now).unwrap();
    c.net.drain();
    c.net.pass(1_000);
    assert!(c.reports(|event| matches!(event, Event::Incompatible { reason: RefuseReason::Forbidden, .. })));
    assert!(c.at(CLIENT).votes());
}

#[test]
fn the_questions_of_readers_leave_room_for_others() {
    needs_with(
        Writer,
        "a question",
        |config| config.limits.calls_max = 8,
        |c| {
            let rank = std::mem::replace(&mut c.rank, Reader);
            for at in 60..70 {
                let mut reader = c.stranger(at);
                c.net.say(&mut reader, ask(c.next(id(50)).to_dot_set(), vec![id(1)]));
            }
            c.rank = rank;
            let told = c.say(ask(DotSet::new(), vec![id(1)]));
            told.iter().any(|told| matches!(told, Message::Answer(answer) if answer.of == Some(id(1))))
        },
    );
}

#[test]
fn a_reader_hears_that_its_commit_is_forbidden() {
    let mut c = Cluster::new(Reader, |_| ());
    c.link_client(0);
    let now = c.net.now();
    let proposed = c.at(CLIENT).propose(now, now.steady + SECOND, |shop| Ok::<_, ()>(shop.tags().insert("mine")));
    assert_eq!(proposed, Err(EditError::Forbidden));
}

#[test]
fn commits_do_not_wait_for_the_next_batch() {
    let mut c = Cluster::new(Writer, |config| config.timing.batch_every = Duration::from_millis(50));
    c.link_client(1);
    for tag in ["a", "b", "c"] {
        c.net.edit(CLIENT, |shop| shop.items().entry("milk").add(1));
        assert!(c.commit(CLIENT, tag, 0).is_some(), "{tag}");
    }
}

#[test]
fn proposals_that_cannot_be_decided_keep_no_commit_out() {
    for (slot, cause) in [(9, None), (2, Some(id(50)))] {
        needs(Server, "blocking", |c| {
            let after = cause.map_or_default(|cause| c.next(cause).to_dot_set());
            let value = edit(Own { replica: c.group, first: slot, last: slot }, after, DotSet::new());
            for at in 60..80 {
                let mut greedy = c.stranger(at);
                for call in 0..16 {
                    c.net.say(
                        &mut greedy,
                        Message::Slot(SlotMessage::Propose { call, hops: 0, within_ms: 60_000, value: value.clone() }),
                    );
                }
            }
            c.net.link(0, CLIENT);
            c.commit(CLIENT, "second", 1_000).is_none()
        });
    }
}

#[test]
fn a_restarted_voter_that_loses_its_temporary_id_gets_its_vote_back() {
    let mut c = Cluster::new(Writer, |_| ());
    c.net.reboot(2, c.net.replicas[2].1.clone(), 200);
    let now = c.net.now();
    c.at(2).adopt_id(id(200), now);
    [0, 1].into_iter().for_each(|other| c.net.link(other, 2));
    c.net.pass(5_000);
    assert!(c.at(2).votes());
}
