//! Several writers against a naive specification, which keeps every write and every removal for ever.

use std::collections::BTreeSet;
use std::prelude::rust_2024::*;

use crdt_test_cases::few_or_full;

use super::{All, people};
use crate::Merge;
use crate::types::sequence::tests::Chance;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Fact {
    /// With the turn in which it was typed. A copy of it is the same letter.
    Letter(char, usize),
    Amount(i64),
    Value(u64),
    Tag(u64),
}

impl Fact {
    fn replaces(self, other: Self) -> bool {
        matches!((self, other), (Self::Value(_), Self::Value(_))) || matches!(self, Self::Tag(_)) && self == other
    }
}

/// Facts, each with a number of its own.
type Writes = BTreeSet<(Fact, usize)>;

#[derive(Clone, Default)]
struct Step {
    added: Writes,
    removed: Writes,
    /// All that was there afterwards.
    left: Writes,
}

#[derive(Default)]
struct Model {
    added: Writes,
    removed: Writes,
    stacks: [Vec<Step>; 2],
}

impl Model {
    fn live(&self) -> Writes {
        &self.added - &self.removed
    }

    fn hear(&mut self, step: &Step) {
        self.added.extend(&step.added);
        self.removed.extend(&step.removed);
    }

    fn make(&mut self, stack: usize, added: Writes, removed: Writes) -> Option<Step> {
        if added.is_empty() && removed.is_empty() {
            return None;
        }
        let step = Step { left: &(&self.live() | &added) - &removed, added, removed };
        self.hear(&step);
        self.stacks[stack].push(step.clone());
        Some(step)
    }

    fn edit(&mut self, write: Option<(Fact, usize)>, removed: Writes) -> Option<Step> {
        let Some(new @ (Fact::Tag(_), _)) = write.filter(|_| !removed.is_empty()) else {
            return self.make(0, write.into_iter().collect(), removed).inspect(|_| self.stacks[1].clear());
        };

        // A tag that is there already makes no step. If it had one write, the new one stands for that.
        if let [old] = Vec::from_iter(&removed)[..] {
            for writes in self.stacks.iter_mut().flatten().flat_map(|step| [&mut step.added, &mut step.left]) {
                if writes.remove(old) {
                    writes.insert(new);
                }
            }
        }
        let step = Step { added: Writes::from([new]), removed, left: Writes::new() };
        self.hear(&step);
        Some(step)
    }

    fn invert(&mut self, stack: usize, turn: usize) -> Option<Step> {
        let step = self.stacks[stack].pop()?;
        let live = self.live();
        let since = &step.left ^ &live;
        let mut copies = Writes::new();
        for old in step.removed.iter().filter(|old| !since.iter().any(|other| other.0.replaces(old.0))) {
            // All writes of one letter come back as one.
            let copy = (old.0, turn * 1_000 + if matches!(old.0, Fact::Letter(..)) { 0 } else { copies.len() });
            copies.insert(copy);
            for writes in self.stacks[stack].iter_mut().flat_map(|step| [&mut step.added, &mut step.left]) {
                if writes.remove(old) {
                    writes.insert(copy);
                }
            }
        }

        // If somebody else has removed the step's letter and brought it back, that copy goes in its place.
        let gone = &step.added - &live;
        let is_its_letter = |fact| matches!(fact, Fact::Letter(..)) && gone.iter().any(|added| added.0 == fact);
        let removed = live.into_iter().filter(|write| step.added.contains(write) || is_its_letter(write.0)).collect();
        self.make(1 - stack, copies, removed).or_else(|| self.invert(stack, turn))
    }

    fn read(&self) -> Read {
        let mut read = Read::default();
        let mut letters = BTreeSet::new();
        let mut copies = BTreeSet::new();
        for (fact, number) in self.live() {
            match fact {
                Fact::Letter(letter, _) => read.0.extend(letters.insert(fact).then_some(letter)),
                // An amount is the turn in which it was added. Its copies count once.
                Fact::Amount(amount) if number != amount as usize * 1_000 && !copies.insert(amount) => {}
                Fact::Amount(amount) => read.1 += i128::from(amount),
                Fact::Value(value) => _ = read.2.insert(value),
                Fact::Tag(tag) => _ = read.3.insert(tag),
            }
        }
        read
    }
}

type Read = (Vec<char>, i128, BTreeSet<u64>, BTreeSet<u64>);

fn read(all: &All) -> Read {
    let mut letters: Vec<char> = all.text().chars().collect();
    letters.sort_unstable();
    let count = all.counts().get(&0).map_or(0, crate::Counter::value);
    (letters, count, all.many().values().into_iter().copied().collect(), all.tags().iter().copied().collect())
}

#[test]
fn several_writers_read_what_the_specification_says() {
    for seed in 0..few_or_full(20, 100) {
        let mut chance = Chance::new(seed);
        let mut people = people::<3>();
        let mut models = <[Model; 3]>::default();
        let mut sent = Vec::new();
        for turn in 1..60 {
            let who = chance.below(3);
            let person = &mut people[who];
            let model = &mut models[who];
            for (delta, step) in sent.iter().rev().take(8).filter(|_| chance.below(2) == 0) {
                person.state.merge(delta);
                model.hear(step);
            }

            let choice = chance.below(9);
            let (delta, step) = if choice < 3 {
                (person.invert(choice == 2), model.invert(choice / 2, turn))
            } else {
                let letter = Fact::Letter(['a', 'b'][chance.below(2)], turn);
                let fact = [letter, Fact::Amount(turn as i64), Fact::Value(turn as u64), Fact::Tag(turn as u64 % 2)]
                    [chance.below(4)];
                let writes = choice < 7;
                let text = person.state.text().to_string();
                let delta = person.record(false, &mut |all| match (fact, writes) {
                    (Fact::Letter(letter, _), true) => {
                        all.text().insert(chance.below(text.len() + 1), &letter.to_string())
                    }
                    (Fact::Letter(letter, _), false) => {
                        text.rmatch_indices(letter).for_each(|(at, _)| all.text().remove(at..=at))
                    }
                    (Fact::Amount(amount), true) => all.counts().entry(0).add(amount),
                    (Fact::Amount(_), false) => _ = all.counts().remove(&0),
                    (Fact::Value(value), true) => all.many().write(value),
                    (Fact::Value(_), false) => _ = all.many().clear(),
                    (Fact::Tag(tag), true) => _ = all.tags().insert(tag),
                    (Fact::Tag(tag), false) => _ = all.tags().remove(&tag),
                });

                let is_meant = |old| match (old, fact) {
                    (Fact::Letter(old, _), Fact::Letter(letter, _)) => old == letter,
                    (Fact::Amount(_), Fact::Amount(_)) => true,
                    _ => old == fact,
                };
                let removed =
                    model.live().into_iter().filter(|old| fact.replaces(old.0) || !writes && is_meant(old.0)).collect();
                (delta, model.edit(writes.then_some((fact, turn * 1_000)), removed))
            };

            sent.push((delta, step.unwrap_or_default()));
            assert_eq!(read(&person.state), model.read(), "seed {seed}, turn {turn}");
        }
    }
}
