//! Rights to spend that go where they are needed.

use std::collections::VecDeque;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::internal::messages::{AskRights, Message};
use crdt_sync::sans_io::{Call, LinkKind, Now, Outcome, PeerId, Replica, Steady, Wall};
use crdt_sync::store::{Loaded, Storage as _};
use crdt_sync::{Config, Event, MemoryStorage, ScopeId};

use crate::net::{Net, Shop};

const FRONT: &str = "front";

fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

fn mint(net: &mut Net, at: usize, amount: u64) {
    net.edit(at, |shop| shop.seats().at(FRONT).mint(amount).unwrap());
    net.pass(200);
}

fn gather(net: &mut Net, at: usize, amount: u64, ms: u64) -> Call {
    let now = net.now();
    let by = now.steady + Duration::from_millis(ms);
    let call = net.replicas[at].0.gather_rights(amount, by, now, |shop| shop.seats().get(FRONT));
    net.drain();
    call
}

fn answer(net: &Net, at: usize, to: Call) -> Option<(u64, u64)> {
    net.events[at].iter().find_map(|event| match event {
        Event::Answered { call, outcome: Outcome::Rights { here, elsewhere } } if *call == to => {
            Some((*here, *elsewhere))
        }
        _ => None,
    })
}

fn held(net: &Net, at: usize) -> u64 {
    net.replicas[at].0.state().seats().get(FRONT).map_or(0, |seats| seats.available(id(at)))
}

fn spend(net: &mut Net, at: usize, amount: u64) {
    net.edit(at, |shop| shop.seats().at(FRONT).spend(amount).unwrap());
}

#[test]
fn a_replica_gets_the_rights_that_it_lacks_in_one_round_trip_and_no_more() {
    let mut net = Net::new(3);
    [(0, 1), (1, 2)].iter().for_each(|(a, b)| net.link(*a, *b));
    mint(&mut net, 0, 5);
    let call = gather(&mut net, 1, 3, 1_000);
    assert_eq!(answer(&net, 1, call), Some((3, 2)));
    assert_eq!([0, 1, 2].map(|at| held(&net, at)), [2, 3, 0]);
    // They are here, and the buyer who was told of them has gone, so nobody is asked.
    net.pass(500);
    let call = gather(&mut net, 1, 3, 1_000);
    assert_eq!(answer(&net, 1, call), Some((3, 2)));

    // The last one is not linked with the first: its neighbour passes the question on.
    spend(&mut net, 1, 3);
    net.pass(1_000);
    let call = gather(&mut net, 2, 2, 1_000);
    assert_eq!(answer(&net, 2, call), Some((2, 0)));
    spend(&mut net, 2, 2);
    net.pass(200);
    let call = gather(&mut net, 0, 1, 60_000);
    assert_eq!(answer(&net, 0, call), Some((0, 0)), "who knows that it is sold out does not wait");
}

#[test]
fn a_question_to_a_former_id_finds_its_heir_among_many_links() {
    for (inherits, expected) in [(true, Some((3, 2))), (false, None)] {
        let mut net = Net::new(12);
        mint(&mut net, 1, 5);
        let (now, heir) = (net.now(), ReplicaId::from_u128(1 << 64 | 2));
        net.replicas[1].0.adopt_id(heir, now);
        if inherits {
            net.replicas[1].0.answer_for_former_ids();
        }
        // The edit reaches the hub by another link than the heir's.
        [(1, 3), (3, 0)].iter().for_each(|(a, b)| net.link(*a, *b));
        net.pass(1_000);
        net.cut(1, 3);
        (1..12).filter(|at| *at != 3).for_each(|at| net.link(0, at));
        net.pass(1_000);
        let call = gather(&mut net, 2, 3, 1_000);
        assert_eq!(answer(&net, 2, call), expected);
    }
}

/// The heir waited until its time was over, and asked its own former id.
#[test]
fn rights_that_come_late_to_a_former_id_end_the_wait_of_its_heir() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 1);
    net.cut(0, 1);
    net.edit(0, |shop| shop.seats().at(FRONT).grant(id(1), 1).unwrap());
    let now = net.now();
    net.replicas[1].0.adopt_id(ReplicaId::from_u128(1 << 64 | 2), now);
    net.replicas[1].0.answer_for_former_ids();
    let call = gather(&mut net, 1, 1, 60_000);
    assert_eq!(answer(&net, 1, call), None);
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!(answer(&net, 1, call), Some((1, 0)));
}

#[test]
fn rights_take_one_round_trip_from_a_neighbour_and_two_through_one() {
    const TRIP_MS: u64 = 100;
    for trips in [1, 2] {
        let mut net = Net::new(3);
        [(0, 1), (1, 2)].iter().for_each(|(a, b)| net.link(*a, *b));
        mint(&mut net, 0, 5);
        net.delay_ms = TRIP_MS / 2;
        let call = gather(&mut net, trips, 3, 5_000);
        net.pass(trips as u64 * TRIP_MS - 1);
        assert_eq!(answer(&net, trips, call), None);
        net.pass(1);
        assert_eq!(answer(&net, trips, call), Some((3, 2)), "after {trips} trips");
    }
}

/// Two that wait for each other's rights would else have half of them each, for ever.
#[test]
fn of_two_that_want_all_one_gets_them() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 2);
    mint(&mut net, 1, 1);
    net.cut(0, 1);
    let calls = [0, 1].map(|at| gather(&mut net, at, 3, 5_000));
    net.link(0, 1);
    net.pass(600);
    assert_eq!([0, 1].map(|at| answer(&net, at, calls[at]).is_some()), [false, true]);
    assert_eq!([0, 1].map(|at| held(&net, at)), [0, 3]);
    // It did not need them after all.
    net.pass(4_000);
    assert_eq!(answer(&net, 0, calls[0]), Some((3, 0)));
}

#[test]
fn when_the_time_is_over_what_came_stays() {
    let mut net = Net::new(3);
    [(0, 1), (0, 2)].iter().for_each(|(a, b)| net.link(*a, *b));
    mint(&mut net, 0, 2);
    mint(&mut net, 2, 2);
    net.cut(0, 2);
    let call = gather(&mut net, 1, 3, 1_000);
    net.pass(999);
    assert_eq!(answer(&net, 1, call), None);
    net.pass(1);
    assert_eq!(answer(&net, 1, call), Some((2, 2)));
    assert_eq!(held(&net, 1), 2);
}

/// A question for rights of the first replica.
fn question(net: &Net, to: u128, hops: u8, granted: u64, amount: u64) -> Message<Shop> {
    let state = net.replicas[0].0.state();
    let entry = state.rights_entry(state.seats().get(FRONT).unwrap()).unwrap();
    Message::AskRights(Box::new(AskRights { of: id(0), to: ReplicaId::from_u128(to), hops, granted, amount, entry }))
}

/// The question says what its asker has had until then.
#[test]
fn a_question_that_comes_again_grants_nothing_more_also_after_a_restart() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 9);
    let mut stranger = net.stranger(0, 99);
    let ask = |net: &mut Net, stranger: &mut _, granted, amount| {
        let question = question(net, 99, 0, granted, amount);
        net.say(stranger, question);
        held(net, 0)
    };
    assert_eq!([2, 2].map(|amount| ask(&mut net, &mut stranger, 0, amount)), [7, 7]);
    net.restart(0, 50);
    let mut stranger = net.stranger(0, 99);
    assert_eq!(ask(&mut net, &mut stranger, 0, 2), 7);
    ask(&mut net, &mut stranger, 0, 3);
    assert_eq!(ask(&mut net, &mut stranger, 2, 1), 6, "one more is one more, whichever way it is said");
    assert_eq!(ask(&mut net, &mut stranger, 4, 1), 6, "who had more than is known here speaks of lost edits");
    assert_eq!(ask(&mut net, &mut stranger, 3, u64::MAX), 0);
}

/// One frame gave all rights to nobody.
#[test]
fn rights_go_to_who_asks_and_not_to_who_is_retired() {
    let mut net = Net::new(1);
    mint(&mut net, 0, 9);
    let mut stranger = net.stranger(0, 99);
    let forged = question(&net, 7, 0, 0, u64::MAX);
    net.say(&mut stranger, forged);
    assert_eq!(held(&net, 0), 9);
    let now = net.now();
    net.replicas[0].0.retire(ReplicaId::from_u128(7), now).unwrap();
    let late = question(&net, 7, 1, 0, u64::MAX);
    net.say(&mut stranger, late);
    assert_eq!(held(&net, 0), 9);
}

#[test]
fn a_flood_of_questions_leaves_a_counter_that_can_be_edited() {
    let mut net = Net::with(1, |_, mut config| {
        config.limits.frame_bytes_max = 4_096;
        config
    });
    mint(&mut net, 0, 10_000);
    let mut stranger = net.stranger(0, 99);
    for to in 1_000..1_600 {
        let forged = question(&net, to, 1, 0, 1);
        net.say(&mut stranger, forged);
    }
    assert!(held(&net, 0) >= 10_000 - 256, "{} are left", held(&net, 0));
    spend(&mut net, 0, 1);
    mint(&mut net, 0, 1);
}

/// What peers sent made the link of somebody else too long, and it ended.
#[test]
fn no_question_is_passed_on_to_who_does_not_read() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 9);
    let (link, mut stranger) = (net.link_to(1, 0), net.stranger(1, 99));
    for (backlog, passed_on) in [(5 << 20, 0), (0, 1)] {
        net.replicas[1].0.set_backlog(link, backlog);
        let question = question(&net, 99, 0, 0, 1);
        net.say(&mut stranger, question);
        assert_eq!(net.heard[1].iter().filter(|frame| frame[1] == 34).count(), passed_on);
    }
    assert_eq!(held(&net, 0), 8);
}

#[test]
fn who_is_linked_is_asked_before_those_that_may_be_gone() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 100);
    for gone in 101..105 {
        net.edit(0, |shop| shop.seats().at(FRONT).grant(ReplicaId::from_u128(gone), 24).unwrap());
    }
    net.pass(200);
    let call = gather(&mut net, 1, 1, 1_000);
    assert_eq!(answer(&net, 1, call), Some((1, 99)));
}

/// Each buyer waited for it anew.
#[test]
fn who_did_not_answer_is_asked_last_from_then_on() {
    let mut net = Net::new(4);
    [(0, 1), (1, 2), (1, 3)].iter().for_each(|(a, b)| net.link(*a, *b));
    // Twice, so that the way to each is known.
    for _ in 0..2 {
        mint(&mut net, 0, 3);
        mint(&mut net, 3, 1);
    }
    net.cut(0, 1);
    let call = gather(&mut net, 2, 1, 1_000);
    assert_eq!(answer(&net, 2, call), None);
    net.pass(300);
    assert_eq!(answer(&net, 2, call), Some((1, 7)));
    spend(&mut net, 2, 1);
    let call = gather(&mut net, 2, 1, 1_000);
    assert_eq!(answer(&net, 2, call), Some((1, 6)));
}

/// The number of the question chose the holder and the link, so that one was always asked by the same wrong link.
#[test]
fn who_is_not_linked_is_asked_by_each_link() {
    let mut net = Net::new(4);
    [(0, 1), (0, 2), (2, 3)].iter().for_each(|(a, b)| net.link(*a, *b));
    mint(&mut net, 3, 11);
    net.edit(3, |shop| shop.seats().at(FRONT).grant(ReplicaId::from_u128(50), 5).unwrap());
    net.pass(200);
    // It no longer knows by which link the records came.
    net.restart(0, 77);
    let call = gather(&mut net, 0, 1, 60_000);
    net.pass(60_000);
    assert_eq!(answer(&net, 0, call), Some((1, 10)));
}

#[test]
fn a_right_is_promised_to_one_buyer_until_it_is_spent() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 9);
    mint(&mut net, 1, 1);
    let calls = [(); 2].map(|()| gather(&mut net, 1, 1, 1_000));
    assert!(calls.iter().all(|call| answer(&net, 1, *call).is_some()));
    assert_eq!(held(&net, 1), 2, "one for each");

    // What was bought keeps nothing from others.
    mint(&mut net, 1, 4);
    net.pass(500);
    gather(&mut net, 1, 3, 1_000);
    spend(&mut net, 1, 3);
    let call = gather(&mut net, 0, 11, 1_000);
    assert_eq!(answer(&net, 0, call), Some((11, 0)));
}

#[test]
fn what_is_kept_for_another_buyer_is_waited_for() {
    let mut net = Net::new(1);
    mint(&mut net, 0, 1);
    let calls = [400, 600].map(|ms| gather(&mut net, 0, 1, ms));
    let late = gather(&mut net, 0, 1, 400);
    assert_eq!([calls[0], calls[1], late].map(|call| answer(&net, 0, call)), [Some((1, 0)), None, None]);
    net.pass(400);
    assert_eq!(answer(&net, 0, late), Some((0, 1)));
    net.pass(100);
    assert_eq!(answer(&net, 0, calls[1]), Some((1, 0)));
}

/// Buyers waited until their time was over.
#[test]
fn what_a_retired_replica_had_is_not_waited_for() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 5);
    net.edit(0, |shop| shop.seats().at(FRONT).grant(ReplicaId::from_u128(50), 5).unwrap());
    let now = net.now();
    net.replicas[0].0.retire(ReplicaId::from_u128(50), now).unwrap();
    net.pass(200);
    let call = gather(&mut net, 1, 1, 60_000);
    assert_eq!(answer(&net, 1, call), Some((0, 0)));
}

/// Offices that sell seats, on a network that loses, repeats and reorders, and with processes that die.
struct Offices {
    offices: Vec<(Replica<Shop>, MemoryStorage)>,
    /// To whom, from whom, when at the earliest.
    wires: VecDeque<(usize, usize, u64, Vec<u8>)>,
    time: u64,
    seed: u64,
    is_calm: bool,
    sold: u64,
    asked: u64,
    kills: u64,
}

impl Offices {
    fn below(&mut self, end: u64) -> u64 {
        self.seed = self.seed.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        (self.seed >> 33) % end
    }

    fn now(&self) -> Now {
        Now { steady: Steady(self.time), wall: Wall(1_700_000_000_000 + self.time) }
    }

    fn open(&mut self, at: usize, loaded: Loaded) -> Replica<Shop> {
        let (config, now) = (Config::new(ScopeId::named("hall")), self.now());
        let mut replica = Replica::open(loaded, config, id(at), [self.below(256) as u8; 32], now).unwrap();
        (0..5)
            .filter(|other| *other != at)
            .for_each(|other| replica.peer_up(PeerId(other as u64), LinkKind::Datagram, now));
        replica
    }

    /// Writes what an office has to write, and sends what it has to say.
    fn drain(&mut self, at: usize) {
        let now = self.now();
        loop {
            let (replica, store) = &mut self.offices[at];
            if let Some(persist) = replica.poll_persist() {
                store.commit(&[persist.batch]).unwrap();
                replica.durable(persist.ticket, now);
            } else if let Some(transmit) = replica.poll_transmit() {
                let to = transmit.peer.0 as usize;
                self.asked += u64::from(transmit.frame[1] == 34);
                let copies = if self.is_calm { 1 } else { [0, 0, 0, 1, 1, 1, 1, 1, 2, 3][self.below(10) as usize] };
                for _ in 0..copies {
                    let arrives = self.time + 1 + self.below(30);
                    self.wires.push_back((to, at, arrives, transmit.frame.clone()));
                }
            } else if replica.poll_fetch().is_none() && replica.poll_event().is_none() {
                break;
            }
        }
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms {
            self.time += 1;
            let now = self.now();
            for _ in 0..self.wires.len() {
                let Some((to, from, arrives, frame)) = self.wires.pop_front() else { break };
                if arrives > self.time {
                    self.wires.push_back((to, from, arrives, frame));
                    continue;
                }
                let _ = self.offices[to].0.handle_message(PeerId(from as u64), &frame, now);
                self.drain(to);
            }
            for at in 0..self.offices.len() {
                if self.offices[at].0.poll_timeout().is_some_and(|due| due <= now.steady) {
                    self.offices[at].0.handle_timeout(now);
                    self.drain(at);
                }
            }
        }
    }

    /// Somebody wants seats at an office, and buys them if they are there.
    fn sell(&mut self, at: usize, amount: u64) {
        let now = self.now();
        let by = now.steady + Duration::from_millis(300);
        self.offices[at].0.gather_rights(amount, by, now, |shop| shop.seats().get(FRONT));
        let sold = self.offices[at].0.try_edit(now, |shop| shop.seats().at(FRONT).spend(amount));
        if sold.unwrap().is_ok() {
            if !self.is_calm && self.below(10) == 0 {
                // The process dies before that is on disk, and the buyer hears nothing.
                self.kills += 1;
                let loaded = self.offices[at].1.load().unwrap();
                self.offices[at].0 = self.open(at, loaded);
                for other in (0..5).filter(|other| *other != at) {
                    self.offices[other].0.peer_down(PeerId(at as u64), now);
                    self.offices[other].0.peer_up(PeerId(at as u64), LinkKind::Datagram, now);
                    self.drain(other);
                }
            } else {
                self.offices[at].0.flush(now);
                self.sold += amount;
            }
        }
        self.drain(at);
    }
}

#[test]
#[ignore = "slow"]
fn each_seat_is_sold_once_though_messages_are_lost_and_offices_die() {
    const SEATS: u64 = 1_000;
    let mut offices = Offices {
        offices: Vec::new(),
        wires: VecDeque::new(),
        time: 1_000,
        seed: 7,
        is_calm: false,
        sold: 0,
        asked: 0,
        kills: 0,
    };
    for at in 0..5 {
        let mut store = MemoryStorage::new();
        let replica = offices.open(at, store.load().unwrap());
        offices.offices.push((replica, store));
    }
    let now = offices.now();
    offices.offices[0].0.edit(now, |shop| shop.seats().at(FRONT).mint(SEATS).unwrap()).unwrap();
    (0..5).for_each(|at| offices.drain(at));
    offices.pass(3_000);
    for round in 0..4_000 {
        // The last ones are sold in peace, or one that was lost with its office could be awaited for ever.
        offices.is_calm = round > 1_500;
        let (at, amount) = (offices.below(5) as usize, 1 + offices.below(3));
        offices.sell(at, if offices.is_calm { 1 } else { amount });
        let wait = offices.below(40);
        offices.pass(wait);
        assert!(offices.sold <= SEATS, "{} of {SEATS} seats are sold", offices.sold);
        if offices.sold == SEATS {
            break;
        }
    }
    assert_eq!(offices.sold, SEATS, "and none is left over");
    assert!(offices.asked > 20, "rights were asked for {} times", offices.asked);
    assert!(offices.kills > 20, "offices were killed {} times", offices.kills);
    offices.is_calm = true;
    offices.pass(30_000);
    for (replica, _) in &offices.offices {
        let seats = replica.state().seats().get(FRONT).unwrap();
        assert_eq!((seats.value(), seats.holders().count()), (0, 0));
    }
}

/// Programs use `id` both to count their rights and to name their latest edit.
#[test]
fn after_a_reboot_one_id_holds_the_rights_and_names_the_edits() {
    let mut net = Net::new(2);
    net.link(0, 1);
    mint(&mut net, 0, 5);
    net.cut(0, 1);
    net.reboot(0, net.replicas[0].1.clone(), 1 << 64 | 1);
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!(net.replicas[0].0.id(), id(0));
    let before = net.replicas[0].0.received().last(id(0));
    mint(&mut net, 0, 1);
    assert_eq!((held(&net, 0), net.replicas[0].0.received().last(id(0))), (6, before + 1));
    spend(&mut net, 0, 6);
}
