//! Texts: the letters that are left, and the order in which they stand.

use super::Specification;
use crate::laws::execution::{Occurrence, View};
use crate::laws::op::{LETTERS, TextOp, position};
use std::collections::BTreeMap;
use std::prelude::rust_2024::*;

/// The letters that were typed, without those that a visible removal saw.
///
/// Where nothing was removed, their order is specified, too. It is that of *Fugue* (Weidner, Kleppmann 2023), by the book:
/// all letters stand in one tree, which is built and read anew for each question.
#[derive(Debug)]
pub struct Typed;

/// What a reader sees of a text.
#[derive(Clone, Debug)]
pub struct Reading {
    /// How often each letter is there.
    pub letters: BTreeMap<char, usize>,
    /// The text. None if its order is not specified: it may depend on which removed letters a writer still remembers.
    pub text: Option<String>,
}

impl PartialEq for Reading {
    fn eq(&self, other: &Self) -> bool {
        let order = self.text.is_none() || other.text.is_none() || self.text == other.text;
        self.letters == other.letters && order
    }
}

/// How often each letter is left.
pub(super) fn letters(view: &View<'_, TextOp>) -> BTreeMap<char, usize> {
    let left = |letter: &char| {
        let removals = view.filter(|event| matches!(event.op, TextOp::Remove(gone) if gone.contains(*letter)));
        let typed = view.filter(|event| matches!(event.op, TextOp::Insert(..))).unseen_by(&removals);
        let count = typed.iter().map(|event| match event.op {
            TextOp::Insert(_, text) => text.matches(*letter).count(),
            TextOp::Remove(_) => 0,
        });
        count.sum::<usize>()
    };
    let counted = LETTERS.iter().map(|letter| (*letter, left(letter)));
    counted.filter(|(_, count)| *count > 0).collect()
}

struct Letter<'a> {
    letter: char,
    event: Occurrence<'a, TextOp>,
    branch: usize,
}

/// Letters that one writer typed one after the other.
struct Branch {
    /// Writer and event of the first letter. Branches at one place stand in this order.
    first: (usize, usize),
    /// None for the first one of a text.
    beside: Option<Beside>,
}

#[derive(Clone, Copy, PartialEq)]
enum Beside {
    /// Before a letter.
    Left(usize),
    /// Behind a letter.
    Right(usize),
    /// Behind a whole branch, however that goes on.
    End(usize),
}

#[derive(Default)]
struct Tree<'a> {
    letters: Vec<Letter<'a>>,
    branches: Vec<Branch>,
}

impl<'a> Tree<'a> {
    /// The branches at one place.
    fn at(&self, place: Option<Beside>) -> Vec<usize> {
        let mut found: Vec<usize> = (0..self.branches.len()).filter(|at| self.branches[*at].beside == place).collect();
        found.sort_by_key(|at| self.branches[*at].first);
        found
    }

    fn read(&self, branches: &[usize], out: &mut Vec<usize>) {
        for branch in branches {
            for letter in (0..self.letters.len()).filter(|at| self.letters[*at].branch == *branch) {
                self.read(&self.at(Some(Beside::Left(letter))), out);
                out.push(letter);
                self.read(&self.at(Some(Beside::Right(letter))), out);
            }
            self.read(&self.at(Some(Beside::End(*branch))), out);
        }
    }

    fn text(&self) -> Vec<usize> {
        let mut text = Vec::new();
        self.read(&self.at(None), &mut text);
        text
    }

    /// The branches from this one to the root.
    fn way_up(&self, branch: usize) -> Vec<usize> {
        let up = |branch: &usize| match self.branches[*branch].beside? {
            Beside::Left(letter) | Beside::Right(letter) => Some(self.letters[letter].branch),
            Beside::End(above) => Some(above),
        };
        std::iter::successors(Some(branch), up).collect()
    }

    /// Adds the letters that an event has typed. `place` goes from 0, the start of the text that its writer saw, to
    /// 255, its end. The letters either continue the branch of their left neighbour, or begin a new branch.
    ///
    /// The choice mirrors that of `types/sequence/place.rs`, which keeps passages whole that are typed concurrently at
    /// one place.
    fn insert(&mut self, event: Occurrence<'a, TextOp>, place: u8, typed: &str) {
        // Find the neighbours in the text that the writer saw.
        let seen: Vec<usize> = self.text().into_iter().filter(|at| event.saw(&self.letters[*at].event)).collect();
        let at = position(place, seen.len());
        let before = at.checked_sub(1).map(|at| seen[at]);
        let after = seen.get(at).copied();

        // `after` is *below* `before` if it lies in the branch of `before`, or in one that hangs on that at any depth.
        // It is also *inside* unless it hangs on the `End` of that branch. A letter is the writer's *own* if the writer
        // began its branch.
        let branch = |letter: usize| self.letters[letter].branch;
        let is_own = |letter: usize| self.branches[branch(letter)].first.0 == event.writer;
        let below = |before: usize, after: usize| self.way_up(branch(after)).contains(&branch(before));
        let inside = |before: usize, after: usize| {
            let end = Some(Beside::End(branch(before)));
            below(before, after) && self.way_up(branch(after)).iter().all(|branch| self.branches[*branch].beside != end)
        };
        let first = (event.writer, event.id);

        // Whether a new branch on the left of `after` would stand behind `before`, which may hang there too.
        let fits = |before: usize, after: usize| {
            let way = self.way_up(branch(before));
            let here = way.into_iter().find(|branch| self.branches[*branch].beside == Some(Beside::Left(after)));
            here.is_none_or(|branch| self.branches[branch].first < first)
        };
        let beside = match (before, after) {
            (None, None) => None,
            (None, Some(after)) => Some(Beside::Left(after)),
            // A writer who types on at the end of its own branch continues it.
            (Some(before), after) if is_own(before) && !after.is_some_and(|after| inside(before, after)) => {
                let branch = branch(before);
                return self.letters.extend(typed.chars().map(|letter| Letter { letter, event, branch }));
            }
            // Fugue goes left of `after` if that is below `before`. So does a writer who types backwards, before its
            // own letter.
            (Some(before), Some(after))
                if below(before, after) || is_own(after) && !is_own(before) && fits(before, after) =>
            {
                Some(Beside::Left(after))
            }
            // Deep in the tree, the owner of a branch continues it after a correction. Text that others type behind it
            // hangs on its end, so that it follows the correction.
            (Some(before), _) if self.way_up(branch(before)).len() >= END_DEPTH => Some(Beside::End(branch(before))),
            (Some(before), _) => Some(Beside::Right(before)),
        };

        let branch = self.branches.len();
        self.branches.push(Branch { first, beside });
        self.letters.extend(typed.chars().map(|letter| Letter { letter, event, branch }));
    }
}

/// So deep a writer may choose another place, to keep names short.
const DEPTH_MAX: usize = 16;

/// From this depth on, who types behind the branch of another writer goes to its end.
const END_DEPTH: usize = 3;

fn order(view: &View<'_, TextOp>) -> Option<String> {
    let mut tree = Tree::default();
    if view.iter().count() < view.iter_all().count() {
        return None;
    }
    for event in view.iter() {
        match event.op {
            TextOp::Insert(place, typed) => tree.insert(event, *place, typed),
            TextOp::Remove(_) => return None,
        }
    }
    let deepest = (0..tree.branches.len()).map(|branch| tree.way_up(branch).len()).max();
    let text = tree.text().into_iter().map(|at| tree.letters[at].letter).collect();
    (deepest.unwrap_or(0) < DEPTH_MAX).then_some(text)
}

impl Specification for Typed {
    type Op = TextOp;
    type Value = Reading;

    fn value(view: &View<'_, TextOp>) -> Reading {
        Reading { letters: letters(view), text: order(view) }
    }

    fn is_bottom(view: &View<'_, TextOp>) -> bool {
        letters(view).is_empty()
    }
}
