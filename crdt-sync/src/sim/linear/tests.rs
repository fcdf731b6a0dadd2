//! Histories written by hand, the same verdicts as another checker's, and how long it takes.

use core::assert_matches;

use super::{History, Object, Unexplained};
use crate::sim::Chance;
use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialConsistencyTester, SequentialSpec};

/// A register that begins at 0.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
struct Register(u16);

#[derive(Clone, PartialEq, Debug)]
enum Ask {
    Read,
    Write(u16),
    /// Writes the second if the first is there.
    Swap(u16, u16),
}

/// The value that was there before.
type Answer = u16;

impl Object for Register {
    type Ask = Ask;
    type Answer = Answer;

    fn answer(&mut self, ask: &Ask) -> Answer {
        let before = self.0;
        match *ask {
            // Nobody learns from a write what it replaced.
            Ask::Write(value) => {
                self.0 = value;
                return 0;
            }
            Ask::Swap(from, to) if from == before => self.0 = to,
            Ask::Read | Ask::Swap(..) => {}
        }
        before
    }
}

impl SequentialSpec for Register {
    type Op = Ask;
    type Ret = Answer;

    fn invoke(&mut self, ask: &Ask) -> Answer {
        self.answer(ask)
    }
}

/// `a 0-3 w1` is a write of 1 by client a from 0 to 3, `r1` a read of 1, `s0>2=1` an attempt to swap 0 for 2 that found
/// 1. A call to `?` has no known outcome.
fn history(text: &str) -> History<Register> {
    let mut history = History::new();
    for call in text.split(';').map(str::trim).filter(|call| !call.is_empty()) {
        let [client, time, what] = call.split(' ').collect::<Vec<_>>()[..] else { panic!("{call}") };
        let (begin, end) = time.split_once('-').unwrap();
        let number = |text: &str| text.parse::<u16>().unwrap();
        let (ask, answer) = match what.split_at(1) {
            ("w", value) => (Ask::Write(number(value)), 0),
            ("r", "") => (Ask::Read, 0),
            ("r", value) => (Ask::Read, number(value)),
            (_, swap) => {
                let (swap, found) = swap.split_once('=').unwrap_or((swap, "0"));
                let (from, to) = swap.split_once('>').unwrap();
                (Ask::Swap(number(from), number(to)), number(found))
            }
        };

        let call = history.begin(client.as_bytes()[0].into(), begin.parse().unwrap(), ask);
        if end != "?" {
            history.end(call, end.parse().unwrap(), answer);
        }
    }
    history
}

#[test]
fn a_read_that_misses_a_finished_write_is_sequential_and_not_linearizable() {
    let verdicts = |last_read| {
        let history = history(&format!("a 0-1 w1; b 2-3 r1; c 4-5 w2; b 6-7 r{last_read}"));
        (history.linearizable(&Register(0)).ok(), history.sequential(&Register(0)).ok())
    };
    assert_eq!(verdicts(2).0, Some(vec![0, 1, 2, 3]));
    assert_matches!(verdicts(1), (None, Some(_)));
}

const LINEARIZABLE: [&str; 17] = [
    "",
    "a 0-1 w1; a 2-3 r1",
    // A read during the write may see either value, and one after it the new one.
    "a 0-3 w1; b 1-2 r0; b 4-5 r1",
    "a 0-3 w1; b 1-2 r1; c 4-5 r1",
    "a 0-9 w1; b 1-4 r1; c 2-5 r0",
    // Writes at the same time: any of them is the last.
    "a 0-5 w1; b 0-5 w2; c 6-7 r1; d 8-9 r1",
    "a 0-5 w1; b 0-5 w2; c 6-7 r2; d 8-9 r2",
    "a 0-5 w1; b 1-4 w2; c 2-3 r2; c 6-7 r1",
    // What ends when another begins is not before it.
    "a 0-2 w1; b 2-3 r0",
    "a 0-3 s0>1=0; b 0-3 s0>2=1; b 4-5 r1",
    // An unknown outcome: it happened, it did not, it did so late, or after what came later.
    "a 0-? w1; b 5-6 r1",
    "a 0-? w1; b 5-6 r0",
    "a 0-? w1; b 1-2 r0; b 3-4 r1",
    "a 0-? w1; b 2-3 w2; b 4-5 r1",
    "a 0-? s0>1; b 1-2 s0>2=1",
    "a 0-? w1; a 2-3 w2; a 4-5 r1; b 6-7 r1",
    "a 0-? r; b 1-2 r0",
];

/// Each client for itself is told nothing wrong.
const SEQUENTIAL_ONLY: [&str; 9] = [
    "a 0-1 w1; b 2-3 r0",
    "a 0-1 w1; b 2-3 w2; c 4-5 r2; c 6-7 r1; d 4-5 r2; d 6-7 r1",
    "a 0-1 w1; b 2-3 r0; b 4-5 r1",
    "a 0-1 w1; a 2-3 w2; b 4-5 r1; b 6-7 r2",
    // The new value was read before the old one.
    "a 0-9 w1; b 1-2 r1; c 3-4 r0",
    "a 0-1 r1; b 2-3 w1",
    "a 0-1 r1; b 2-? w1",
    "a 0-1 w1; b 2-3 s0>2=0; b 4-5 r2",
    "a 0-1 w1; b 2-3 s0>2=0; b 4-5 r1",
];

const IMPOSSIBLE: [&str; 14] = [
    "a 0-1 r1",
    "a 0-1 w1; a 2-3 r0",
    "a 0-1 w1; a 2-3 w2; b 4-5 r2; b 6-7 r1",
    // Two clients saw two writes in different orders.
    "a 0-1 w1; b 0-1 w2; c 2-3 r1; c 4-5 r2; d 2-3 r2; d 4-5 r1",
    "a 0-3 s0>1=0; b 0-3 s0>2=0",
    "a 0-1 s1>2=1",
    "a 0-9 w1; b 1-2 r1; b 3-4 r0",
    "a 0-1 r1; a 2-3 w1",
    // What may have happened happened at most once, and not before it was asked for.
    "a 0-? w1; b 1-2 r1; b 3-4 r0",
    "a 0-? w1; b 1-2 r1; b 3-4 w2; b 5-6 r2; b 7-8 r1",
    "a 0-1 r1; a 2-? w1",
    "a 0-? s1>2; b 1-2 r2",
    "a 0-? w1; b 0-? w2; c 1-2 r1; c 3-4 r2; c 5-6 r1",
    "a 0-1 w1; a 2-3 s0>2=0; b 0-9 r",
];

#[test]
fn histories_written_by_hand_are_judged_as_they_should_be() {
    assert_eq!(LINEARIZABLE.len() + SEQUENTIAL_ONLY.len() + IMPOSSIBLE.len(), 40);
    let start = Register::default();
    for text in LINEARIZABLE {
        assert!(history(text).linearizable(&start).is_ok() && history(text).sequential(&start).is_ok(), "{text}");
    }
    for text in SEQUENTIAL_ONLY {
        assert!(history(text).linearizable(&start).is_err() && history(text).sequential(&start).is_ok(), "{text}");
    }
    for text in IMPOSSIBLE {
        assert!(history(text).linearizable(&start).is_err() && history(text).sequential(&start).is_err(), "{text}");
    }
}

#[test]
fn an_answer_says_the_order_or_what_does_not_fit() {
    let order = history("a 0-9 w1; b 1-2 r0; c 0-? w7; b 3-4 r7").linearizable(&Register::default());
    assert_eq!(order, Ok(vec![1, 0, 2, 3]));
    let error = history("a 0-1 w1; b 2-3 r0").linearizable(&Register::default()).unwrap_err().to_string();
    assert!(error.contains("1 calls fit") && error.ends_with("client 98, 2 to 3: Read → 0\n"), "{error}");
}

/// What clients of one register might note: with answers that it gave, or with some that it did not.
struct Random {
    history: History<Register>,
    /// For the other checker, in the order of time: the client, and what it asks or is answered.
    events: Vec<(usize, Result<Ask, Answer>)>,
}

/// Calls begin, take effect and end in any order. One that a client gives up on takes effect late, or never. Then the
/// client goes on under a new number, as the other checker knows no other way.
fn random(chance: &mut Chance, clients: usize, calls: usize, lost: u64, wrong: u64) -> Random {
    enum Client {
        Idle,
        Asked(usize, Ask),
        Done(usize, Answer),
    }

    let mut made = Random { history: History::new(), events: Vec::new() };
    let mut states: Vec<Client> = (0..clients).map(|_| Client::Idle).collect();
    let mut late = Vec::new();
    let mut register = Register::default();
    let mut names: Vec<usize> = (0..clients).collect();
    let mut begun = 0;
    let mut time = 0;
    let mut unused = clients;
    while begun < calls || states.iter().any(|state| !matches!(state, Client::Idle)) {
        time += 1;
        let who = chance.below(clients as u64) as usize;
        let few = |chance: &mut Chance| chance.below(3) as u16;
        states[who] = match std::mem::replace(&mut states[who], Client::Idle) {
            Client::Idle if begun == calls => Client::Idle,
            Client::Idle => {
                let ask = match chance.below(5) {
                    0 | 1 => Ask::Read,
                    2 | 3 => Ask::Write(few(chance)),
                    _ => Ask::Swap(few(chance), few(chance)),
                };
                begun += 1;
                made.events.push((names[who], Ok(ask.clone())));
                Client::Asked(made.history.begin(names[who] as u64, time, ask.clone()), ask)
            }
            Client::Asked(_, ask) if chance.percent(lost) => {
                late.push(ask);
                names[who] = unused;
                unused += 1;
                Client::Idle
            }
            Client::Asked(call, ask) => {
                let answer = register.answer(&ask);
                Client::Done(call, if chance.percent(wrong) { few(chance) } else { answer })
            }
            Client::Done(call, answer) => {
                made.history.end(call, time, answer);
                made.events.push((names[who], Err(answer)));
                Client::Idle
            }
        };

        if chance.percent(20)
            && let Some(ask) = late.pop()
        {
            register.answer(&ask);
        }
    }
    made
}

fn other<T: ConsistencyTester<usize, Register>>(mut tester: T, events: &[(usize, Result<Ask, Answer>)]) -> bool {
    for (client, event) in events {
        let noted = match event.clone() {
            Ok(ask) => tester.on_invoke(*client, ask),
            Err(answer) => tester.on_return(*client, answer),
        };
        assert!(noted.is_ok());
    }
    tester.is_consistent()
}

/// `LINEAR_HISTORIES` sets how many, and `SEED` chooses others.
#[test]
fn random_histories_are_judged_as_by_stateright() {
    let count = std::env::var("LINEAR_HISTORIES").ok().and_then(|count| count.parse().ok()).unwrap_or(3_000);
    let mut chance = Chance::new(std::env::var("SEED").map_or(7, |seed| seed.parse().unwrap()));
    let mut verdicts = [0; 3];
    for number in 0..count {
        let clients = chance.between(2, 3) as usize;
        let calls = chance.between(1, 12) as usize;
        let Random { history, events } = random(&mut chance, clients, calls, 8, 15 * (number % 2));
        let start = Register::default();
        let linearizable = other(LinearizabilityTester::new(start.clone()), &events);
        let sequential = other(SequentialConsistencyTester::new(start.clone()), &events);
        assert_eq!(history.linearizable(&start).is_ok(), linearizable, "{history:?}");
        assert_eq!(history.sequential(&start).is_ok(), sequential, "{history:?}");
        assert!(linearizable || number % 2 == 1, "one register gave these answers: {history:?}");
        verdicts[usize::from(linearizable) + usize::from(sequential)] += 1;
    }
    assert!(verdicts.iter().all(|verdict| *verdict > count / 100), "{verdicts:?}");
}

/// The search counts its steps: it would give up after `STATES_MAX`.
#[test]
fn two_thousand_calls_of_ten_clients_are_decided() {
    let mut chance = Chance::new(3);
    // One in a hundred has no known outcome.
    let Random { history, .. } = random(&mut chance, 10, 2_000, 1, 0);
    assert!(history.linearizable(&Register::default()).is_ok());
    let Random { mut history, .. } = random(&mut chance, 10, 2_000, 0, 0);
    assert!(history.linearizable(&Register::default()).is_ok());
    // A value that nobody wrote, at the end.
    let last = history.begin(0, 1 << 40, Ask::Read);
    history.end(last, 1 << 41, 99);
    let refused = history.linearizable(&Register::default());
    assert_matches!(refused, Err(Unexplained::Impossible(_)));
}
