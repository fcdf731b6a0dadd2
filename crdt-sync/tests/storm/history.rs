//! Everything that happened in a round, by the one steady clock of the test.

use std::fmt;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::words::{Answer, Ask};

#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) number: u64,
    pub(crate) server: usize,
    /// Microseconds since the round began.
    pub(crate) began: u64,
    pub(crate) ended: u64,
    pub(crate) ask: Ask,
    pub(crate) answer: Answer,
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, server, began, ended, ask, answer } = self;
        write!(f, "{began:>9} to {ended:>9}: call {number} at server {server}: {ask:?} → {answer:?}")
    }
}

pub(crate) struct History {
    start: Instant,
    calls: Mutex<Vec<Call>>,
    notes: Mutex<Vec<String>>,
    alarms: Mutex<Vec<String>>,
}

impl History {
    pub(crate) fn new() -> Self {
        Self { start: Instant::now(), calls: Mutex::default(), notes: Mutex::default(), alarms: Mutex::default() }
    }

    pub(crate) fn now(&self) -> u64 {
        self.start.elapsed().as_micros() as u64
    }

    /// Notes a call, which `make` makes under the number that it is given.
    pub(crate) fn record(&self, server: usize, ask: Ask, make: impl FnOnce(u64) -> Answer) -> Call {
        let mut calls = self.calls.lock().unwrap();
        let (at, answer) = (calls.len(), Answer::Unknown("under way".into()));
        let number = at as u64 + 1;
        calls.push(Call { number, server, began: self.now(), ended: u64::MAX, ask, answer });
        drop(calls);
        let answer = make(number);
        let call = &mut self.calls.lock().unwrap()[at];
        (call.ended, call.answer) = (self.now(), answer);
        call.clone()
    }

    /// In the order in which they began.
    pub(crate) fn calls(&self) -> Vec<Call> {
        self.calls.lock().unwrap().clone()
    }

    /// How long it took from this moment until a commit had begun and succeeded.
    pub(crate) fn first_commit_after(&self, start: u64) -> Option<Duration> {
        let calls = self.calls.lock().unwrap();
        let commits = calls.iter().filter(|call| call.began >= start && matches!(call.answer, Answer::Committed(_)));
        commits.map(|call| Duration::from_micros(call.ended - start)).min()
    }

    pub(crate) fn note(&self, text: &str) {
        self.notes.lock().unwrap().push(format!("{:>9} === {text}", self.now()));
    }

    pub(crate) fn alarm(&self, server: usize, text: &str) {
        let text = format!("server {server}: {text}");
        self.note(&text);
        self.alarms.lock().unwrap().push(text);
    }

    pub(crate) fn alarms(&self) -> Vec<String> {
        self.alarms.lock().unwrap().clone()
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = self.notes.lock().unwrap().clone();
        lines.extend(self.calls().iter().map(Call::to_string));
        lines.sort();
        f.write_str(&lines.join("\n"))
    }
}
