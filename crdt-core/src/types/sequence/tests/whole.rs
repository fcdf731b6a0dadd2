//! What writers insert at the same time stays whole and in order, in texts and lists, at every depth.

use core::ops::Range;
use std::prelude::rust_2024::*;

use super::super::Branch;
use super::{Chance, nested, seeds};
use crate::clock::dot::Dot;
use crate::state::store::DotStore;
use crate::{Causal, Merge, ReplicaId, Writer};

/// A text or a list.
pub(crate) trait Subject: DotStore {
    /// Puts one element into a branch.
    fn plant(edit: &mut Self::Cursor<'_>, branch: &Branch, dot: Dot);
    fn add(edit: &mut Self::Cursor<'_>, index: usize, elements: usize);
    fn cut(edit: &mut Self::Cursor<'_>, range: Range<usize>);
    /// The dots of the elements, in order.
    fn elements(&self) -> Vec<Dot>;
}

/// A replica, and where its user types.
#[derive(Clone)]
struct Desk<S: Subject> {
    state: Causal<S>,
    caret: usize,
}

impl<S: Subject> Desk<S> {
    fn add(&mut self, writer: &mut Writer, index: usize, elements: usize) {
        let mut expected = self.state.elements();
        let last = writer.last();
        let _ = self.state.edit(writer, |edit| S::add(edit, index, elements));
        expected.splice(index..index, (last + 1..).take(elements).map(|counter| Dot::known(writer.id(), counter)));
        assert_eq!(self.state.elements(), expected, "nothing else is moved or copied");
    }

    fn cut(&mut self, writer: &mut Writer, range: Range<usize>) {
        let _ = self.state.edit(writer, |edit| S::cut(edit, range));
    }

    /// Types forwards, backwards, anywhere in the passage, or that with corrections. Returns where the passage is.
    fn type_passage(&mut self, writer: &mut Writer, manner: usize, chance: &mut Chance) -> Range<usize> {
        let mut len = 0;
        for _ in 0..=chance.below(5) {
            let at = self.caret + [len, 0, chance.below(len + 1)][manner.min(2)];
            let elements = [1, 1, 3][chance.below(3)];
            self.add(writer, at, elements);
            len += elements;
            if manner == 3 && chance.below(2) == 0 {
                self.cut(writer, at + elements - 1..at + elements);
                len -= 1;
            }
        }
        self.caret..self.caret + len
    }
}

/// Three writers who have edited one place by turns. Each has missed some of the turns after its own last one, if `lags` is set.
fn past<S: Subject>(seed: u64, lags: bool, chance: &mut Chance) -> ([Writer; 3], [Desk<S>; 3]) {
    // Half of the histories begin shortly above a depth at which the rules change.
    let depth =
        if seed.is_multiple_of(2) { [1, 1, 3, 12, 28, 60, 124][chance.below(7)] } else { 1 + chance.below(480) };
    let mut writers = [1, 2, 3].map(|id| Writer::new(ReplicaId::from_u128(id + 4 * chance.below(9) as u128)));
    let mut desk = Desk { state: Causal::<S>::new(), caret: chance.below(3) };
    let dots = [1, 2].map(|counter| Dot::known(writers[0].id(), counter));
    let branch = nested((depth + chance.below(3)) as u32, 0, dots[0]);
    let _ = desk.state.edit(&mut writers[0], |edit| dots.iter().for_each(|dot| S::plant(edit, &branch, *dot)));
    let mut desks = [(); 3].map(|()| desk.clone());
    for _ in 0..chance.below(7) {
        let who = chance.below(3);
        let passage = desk.type_passage(&mut writers[who], chance.below(4), chance);
        desk.caret += [0, passage.len(), passage.len() / 2][chance.below(3)];
        let gone = match chance.below(8) {
            0 => 0..desk.state.elements().len(),
            1 | 2 => desk.caret.saturating_sub(2)..desk.caret,
            _ => desk.caret..desk.caret,
        };
        desk.caret = gone.start;
        desk.cut(&mut writers[who], gone);
        if !lags && chance.below(6) == 0 {
            desk.state.forget_removed();
        }

        for other in (0..3).filter(|other| *other == who || !lags || chance.below(2) == 0) {
            desks[other] = desk.clone();
        }
    }
    (writers, desks)
}

fn merged<S: Subject>(desks: &[Desk<S>]) -> Vec<Dot> {
    let mut all = desks[0].state.clone();
    desks[1..].iter().for_each(|desk| _ = all.merge(&desk.state));
    all.elements()
}

pub(crate) fn passages_stay_whole<S: Subject>() {
    for seed in seeds(300) {
        let chance = &mut Chance::new(seed);
        let (mut writers, mut desks) = past::<S>(seed, chance.below(2) == 0, chance);
        let passages = [0, 1, 2].map(|who| {
            let passage = desks[who].type_passage(&mut writers[who], chance.below(4), chance);
            desks[who].state.elements()[passage].to_vec()
        });
        let all = merged(&desks);
        for passage in passages.iter().filter(|passage| !passage.is_empty()) {
            assert!(all.windows(passage.len()).any(|part| part == passage), "seed {seed}: {passage:?} in {all:?}");
        }
    }
}

/// One removes a word, at once or with the backspace key, and types another. A second one types behind the old word.
pub(crate) fn a_retyped_word_keeps_its_place<S: Subject>() {
    for seed in seeds(150) {
        let chance = &mut Chance::new(seed);
        let (mut writers, [mut one, ..]) = past::<S>(seed, false, chance);
        let typed = one.type_passage(&mut writers[[0, 0, 1, 2][chance.below(4)]], 0, chance);
        let word = typed.start + chance.below(typed.len())..typed.end;
        let mut other = Desk { caret: word.end, ..one.clone() };
        one.caret = word.start;

        match chance.below(2) {
            0 => one.cut(&mut writers[0], word),
            _ => word.rev().for_each(|at| one.cut(&mut writers[0], at..at + 1)),
        }

        let new = one.type_passage(&mut writers[0], chance.below(4), chance);
        let behind = other.type_passage(&mut writers[1], chance.below(4), chance);
        let mut expected = one.state.elements();
        expected.splice(new.end..new.end, other.state.elements().drain(behind));
        assert_eq!(merged(&[one, other]), expected, "seed {seed}");
    }
}
