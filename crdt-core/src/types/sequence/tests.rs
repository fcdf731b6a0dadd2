//! Authors who type at one place, and what becomes of their passages.

use core::ops::Range;
use std::collections::{BTreeMap, BTreeSet};
use std::prelude::rust_2024::*;
use std::vec;

use crdt_test_cases::{env_or, few_or_full};

use super::*;
use crate::ReplicaId;

pub(crate) mod whole;

/// Random numbers that are the same in each run.
pub(crate) struct Chance(u64);

impl Chance {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 11) as usize % bound
    }
}

/// The seeds of random histories: so many in CI, an eighth of them in a plain run, or as many as `SEQUENCE_HISTORIES` says.
/// They start at `SEQUENCE_SEED`, or at 0.
pub(crate) fn seeds(full: u64) -> Range<u64> {
    let first = env_or("SEQUENCE_SEED", 0);
    first..first + env_or("SEQUENCE_HISTORIES", few_or_full(full.div_ceil(8), full))
}

/// Whether one order of all elements, removed ones too, has each pair as it was seen. That is the strong list specification
/// (Attiya et al., *Specification and Complexity of Collaborative Text Editing*, 2016).
pub(crate) fn fit_one_order(pairs: &BTreeSet<(Dot, Dot)>) -> bool {
    let mut after = BTreeMap::<Dot, Vec<Dot>>::new();
    let mut waits_for = BTreeMap::<Dot, usize>::new();
    for (left, right) in pairs {
        after.entry(*left).or_default().push(*right);
        *waits_for.entry(*right).or_default() += 1;
    }

    let mut free: Vec<Dot> = after.keys().filter(|dot| !waits_for.contains_key(dot)).copied().collect();
    while let Some(left) = free.pop() {
        for right in after.remove(&left).unwrap_or_default() {
            waits_for.entry(right).and_modify(|count| *count -= 1);
            free.extend((waits_for[&right] == 0).then_some(right));
        }
    }
    after.is_empty()
}

#[test]
fn pairs_that_form_a_ring_fit_no_order() {
    let [a, b, c] = [1, 2, 3].map(|counter| Dot::known(ReplicaId::from_u128(1), counter));
    assert!(fit_one_order(&[(a, b), (b, c), (a, c)].into()));
    assert!(!fit_one_order(&[(a, b), (b, c), (c, a)].into()));
}

/// Branches of which each hangs on the first element of the one above, down to a depth.
pub(crate) fn nested(depth: u32, rank: i64, head: Dot) -> Branch {
    let hook = branch::Hook { index: 0, side: branch::Side::Right, rank };
    (1..depth).fold(Branch::new(None, hook, head), |above, _| Branch::new(Some(&above), hook, head))
}

/// One step from the root to an element: where it stands among its neighbours there.
pub(crate) type Step = (u32, u8, i64, Option<Dot>);

/// The name of an element, written out. Elements stand in the order of these lists.
pub(crate) fn written_out(branch: &Branch, index: u32) -> Vec<Step> {
    let steps = branch.way_up().map(|branch| {
        let hook = branch.hook();
        let side = if hook.compare_to(hook.index).is_lt() { 0 } else { 2 };
        (hook.index, side, hook.rank, Some(branch.head()))
    });
    let mut steps: Vec<Step> = steps.collect();
    steps.reverse();
    steps.push((index, 1, 0, None));
    steps
}

impl Sequence {
    /// The elements that a reader sees, in order, with the handles of their branches.
    pub(crate) fn shown(&self) -> impl Iterator<Item = (DotRun, u32)> {
        self.live().map(|span| (self.dots(&span), span.owner()))
    }
}

/// A sequence, and who writes to it.
struct Author {
    sequence: Sequence,
    id: u128,
    last: u64,
}

/// What an author typed at once.
#[derive(Clone)]
struct Typed {
    branch: Branch,
    dots: DotRun,
    text: String,
}

/// Removed elements.
type Gone = Vec<(Branch, DotRun)>;

impl Author {
    fn new(id: u128) -> Self {
        Self { sequence: Sequence::with_seed(7), id, last: 0 }
    }

    fn type_at(&mut self, index: usize, text: &str) -> Typed {
        let next = Dot::known(ReplicaId::from_u128(self.id), self.last + 1);
        let (branch, misplaced) = self.sequence.branch_at(index, next, 1);
        assert!(misplaced.is_empty());
        let dots = DotRun::known(next, text.chars().count() as u64);
        self.last += dots.len();
        let typed = Typed { branch, dots, text: text.into() };
        self.hear(&typed);
        assert_eq!(self.sequence.slice(index, text.chars().count()), text);
        typed
    }

    fn remove(&mut self, index: usize, elements: usize) -> Gone {
        self.last += 1;
        let dots = self.sequence.dots_at(index, elements);
        let mut gone = Gone::new();
        self.sequence.visit(&mut |run, handle| {
            let inside = |dots: &&DotRun| dots.first() >= run.first() && dots.last() <= run.last();
            gone.extend(dots.iter().filter(inside).map(|dots| (self.sequence.branch(handle).clone(), *dots)));
        });
        self.hear_removal(&gone);
        gone
    }

    fn hear(&mut self, typed: &Typed) {
        let handle = self.sequence.enter(&typed.branch);
        self.sequence.insert(typed.dots, handle, &typed.text);
    }

    fn hear_removal(&mut self, gone: &Gone) {
        for (branch, dots) in gone {
            let handle = self.sequence.enter(branch);
            self.sequence.remove(*dots, handle, true);
        }
    }

    fn text(&self) -> String {
        self.sequence.texts().collect()
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Manner {
    Forwards,
    Backwards,
    Anywhere,
    /// Forwards, with a fresh id in the middle.
    InTwoSessions,
}

/// In how many of many histories passages that were typed at one place at the same time got mixed.
///
/// This is what the rules in `place.rs` are measured by: a first version that climbed from any depth mixed a quarter.
fn mixed(manner: Manner) -> usize {
    let mut mixed = 0;
    for seed in 1..=500u64 {
        let mut chance = Chance::new(seed * 7_919 + manner as u64);
        let mut base = Author::new(1);
        let mut so_far = Vec::new();
        // Half of the texts are deep already, as two have appended or prepended by turns.
        for turn in 0..if seed % 2 == 0 { 0 } else { 50 } {
            base.id = 40 + turn % 2;
            base.last = 1_000 + turn as u64;
            let end = if seed % 4 == 1 { base.sequence.len().len } else { 0 };
            so_far.push(base.type_at(end, "."));
        }

        base.id = 1;
        base.last = 0;
        for at in 0..40 {
            let at = if chance.below(3) == 0 { chance.below(at + 1) } else { at };
            so_far.push(base.type_at(at, "."));
        }

        let gone = if chance.below(2) == 0 { base.remove(15, 10) } else { Gone::new() };
        let place = chance.below(base.sequence.len().len + 1);
        let mut ids: Vec<u128> = (2..30).collect();
        (0..ids.len()).for_each(|at| ids.swap(at, chance.below(28)));

        let writers = 2 + chance.below(3);
        let mut typed = Vec::new();
        for writer in 0..writers {
            let mut author = Author::new(ids[writer * 3]);
            so_far.iter().for_each(|typed| author.hear(typed));
            author.hear_removal(&gone);
            let mut first = place;
            for (letter, end) in (0..12).zip(place..) {
                if manner == Manner::InTwoSessions && letter == 6 {
                    author.id = ids[writer * 3 + 1];
                    author.last = 0;
                }
                let at = match manner {
                    Manner::Forwards | Manner::InTwoSessions => end,
                    Manner::Backwards => first,
                    Manner::Anywhere => first + chance.below(end - first + 1),
                };
                typed.push(author.type_at(at, &char::from(b'a' + writer as u8).to_string()));
                first = first.min(at);
            }
        }

        typed.iter().for_each(|typed| base.hear(typed));
        let text = base.text();
        let passages = text.trim_matches('.');
        let changes = passages.as_bytes().array_windows().filter(|[one, next]| one != next).count();
        mixed += usize::from(changes + 1 != writers || passages.contains('.'));
    }
    mixed
}

#[test]
fn passages_typed_at_one_place_stay_whole() {
    assert_eq!(mixed(Manner::Forwards), 0);
    assert_eq!(mixed(Manner::Anywhere), 0);
    assert_eq!(mixed(Manner::InTwoSessions), 0);
    assert_eq!(mixed(Manner::Backwards), 0);
}

/// The deepest branch, and the ranks in use, after many edits by turns.
fn depth_after(edits: usize, place: impl Fn(usize, usize) -> usize, writers: usize) -> u32 {
    let mut authors: Vec<Author> = (1..=writers).map(|id| Author::new(id as u128)).collect();
    let mut deepest = 0;
    for edit in 0..edits {
        let index = place(edit, authors[0].sequence.len().len);
        let typed = authors[edit % writers].type_at(index, "x");
        deepest = deepest.max(typed.branch.depth());
        for (number, author) in authors.iter_mut().enumerate() {
            if number != edit % writers {
                author.hear(&typed);
            }
        }
    }

    assert!(authors.iter().all(|author| author.text() == authors[0].text()));
    deepest
}

/// Without `climb` each of these would be as deep as there are edits.
#[test]
fn names_stay_short_whoever_types_by_turns() {
    let end = |_, len| len;
    let start = |_, _| 0;
    let deep = [depth_after(2_000, end, 2), depth_after(2_000, start, 2), depth_after(2_000, start, 1)];
    assert!(deep.iter().all(|depth| *depth <= 40), "{deep:?}");
    // Each letter between the last two: the worst place there is.
    let middle = depth_after(2_000, |edit, len| if edit == 0 { 0 } else { len / 2 }, 2);
    assert!(middle <= 100, "{middle}");
    // The same by one and by three, who now come from the left of what was typed last and now from the right.
    let middle = [1, 3].map(|writers| depth_after(2_000, |_, len| len / 2, writers));
    assert!(middle.iter().all(|depth| *depth <= 180), "{middle:?}");
}

#[test]
fn a_typist_who_goes_on_stays_in_one_branch() {
    let mut author = Author::new(1);
    let first = author.type_at(0, "H");
    for (at, letter) in "ello wrold".chars().enumerate() {
        assert!(author.type_at(at + 1, &letter.to_string()).branch.is(&first.branch));
    }
    // Only the first corrections begin a new one.
    for _ in 0..10 {
        author.remove(author.sequence.len().len - 4, 4);
        author.type_at(author.sequence.len().len, "o1234");
    }
    assert_eq!((author.text().as_str(), author.sequence.order.len()), ("Hello woooooooooo1234", 3));
}

#[test]
#[ignore = "slow"]
fn the_places_of_removed_elements_are_remembered_for_a_while() {
    let mut author = Author::new(1);
    let removals = 3 * GRAVES;
    // Branches of one letter each, as each is typed before the others.
    for _ in 0..2 * removals {
        author.type_at(0, "x");
    }

    let all = author.sequence.order.len();
    for (done, left) in (1..).zip((0..removals).rev()) {
        author.remove(2 * left, 1);
        // The latest removals stand first.
        let spans = author.sequence.rope.spans_after(author.sequence.rope.gap(2 * left)).map(|(_, span)| span);
        let kept = spans.step_by(2).take_while(Span::is_dead).count();
        assert!((done.min(GRAVES)..=GRAVES + GRAVES / 3).contains(&kept), "{kept} of {done}");
    }

    // What hangs on nothing is gone.
    author.remove(0, removals);
    for _ in 0..2 * GRAVES {
        author.type_at(0, "y");
        author.remove(0, 1);
    }

    assert_eq!(author.sequence.len(), Extent::default());
    assert!(author.sequence.order.len() < all, "{} of {all}", author.sequence.order.len());
}

#[test]
fn removed_elements_come_back_to_their_place() {
    let mut author = Author::new(1);
    let typed = author.type_at(0, "abcdef");
    let mut other = Author::new(2);
    other.hear(&typed);

    let inside = other.type_at(3, "X");
    author.hear(&inside);
    let gone = author.remove(1, 5);
    assert_eq!(author.text(), "af");
    for (branch, dots) in &gone {
        let text: String = dots
            .iter()
            .map(|dot| {
                if dot.replica() == inside.dots.first().replica() {
                    'X'
                } else {
                    char::from(b'a' - 1 + dot.counter() as u8)
                }
            })
            .collect();
        author.hear(&Typed { branch: branch.clone(), dots: *dots, text });
    }

    assert_eq!(author.text(), "abcXdef", "{gone:?}");
    assert!(author.sequence.rope.spans_after(Gap::default()).all(|(_, span)| !span.is_dead()));
}

/// Automerge-classic #395: z writes a passage, x writes another one before it, and y one at the same place without having
/// seen either. Yjs puts y's between two lines of x's.
#[test]
fn a_passage_does_not_get_between_two_that_belong_together() {
    for ids in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        for backwards in [false, true] {
            let [mut x, mut y, mut z] = ids.map(Author::new);
            let mut typed = vec![];
            let at = |letter| if backwards { 0 } else { letter };
            for letter in 0..5 {
                typed.push(z.type_at(at(letter), "z"));
            }

            typed.iter().for_each(|typed| x.hear(typed));
            for letter in 0..5 {
                typed.push(x.type_at(at(letter), "x"));
                typed.push(y.type_at(at(letter), "y"));
            }

            let mut reader = Author::new(9);
            typed.iter().for_each(|typed| reader.hear(typed));
            let text = reader.text();
            assert!(["xxxxxzzzzzyyyyy", "yyyyyxxxxxzzzzz"].contains(&text.as_str()), "{text}");
        }
    }
}

/// Between the ranks 0 and 2 there is one more. Between 0 and 1 there is none, and the writer goes one level down.
#[test]
fn s25_no_rank_is_left_between_two_branches() {
    for (rank, depth) in [(2, 1), (1, 2)] {
        let mut author = Author::new(3);
        for (id, rank, text) in [(1, 0, "a"), (2, rank, "b")] {
            let head = Dot::known(ReplicaId::from_u128(id), 1);
            author.hear(&Typed { branch: nested(40, rank, head), dots: DotRun::known(head, 1), text: text.into() });
        }
        assert_eq!(author.type_at(1, "x").branch.depth(), depth);
        assert_eq!(author.text(), "axb");
    }
}

#[test]
fn leaves_are_joined_when_little_is_left_in_them() {
    let mut author = Author::new(1);
    let typed = author.type_at(0, &"x".repeat(4_000));
    (1..25).for_each(|nth| _ = author.type_at(4_000 * nth, &"x".repeat(4_000)));
    let handle = author.sequence.enter(&typed.branch);
    let leaves = author.sequence.texts().count();
    for block in (0..100).rev() {
        author.sequence.remove(DotRun::known(typed.branch.dot(1_000 * block + 1), 999), handle, false);
    }
    assert!(leaves > 200 && author.sequence.texts().count() < 40, "{} of {leaves}", author.sequence.texts().count());
}

#[test]
fn pastes_of_any_length_leave_short_leaves_and_the_right_text() {
    for seed in seeds(6) {
        let mut chance = Chance::new(seed);
        let mut author = Author::new(1);
        let mut model = Vec::<char>::new();
        for _ in 0..30 {
            let at = chance.below(model.len() + 1);
            let len = [1, 300, 700, 3_000, 70_000][chance.below(5)];
            let paste = Vec::from_iter((0..=chance.below(len)).map(|_| ['a', 'ö', '😀', '\n'][chance.below(4)]));
            author.type_at(at, &String::from_iter(&paste));
            model.splice(at..at, paste);
            let at = chance.below(model.len());
            let gone = at..model.len().min(at + 1 + chance.below(600));
            author.remove(at, gone.len());
            model.drain(gone);
            assert_eq!(author.sequence.len().utf16, model.iter().map(|letter| letter.len_utf16()).sum::<usize>());
        }

        assert!(author.text() == String::from_iter(model), "seed {seed}");
        assert!(author.sequence.texts().all(|leaf| leaf.chars().count() <= 768), "seed {seed}");
    }
}

#[test]
fn a_long_paste_lies_in_large_leaves_where_it_is_ascii_and_nobody_has_typed() {
    let mut chance = Chance::new(1);
    let mut author = Author::new(1);
    let mut model: Vec<char> = (0..900_000).map(|at| if at > 300_000 && at % 999 == 0 { 'ö' } else { 'a' }).collect();
    author.type_at(0, &String::from_iter(&model));
    assert!(author.sequence.texts().filter(|leaf| leaf.len() > 768).count() > 30);
    for _ in 0..40 {
        let at = chance.below(model.len());
        author.type_at(at, "!");
        model.insert(at, '!');
        let is_plain = |leaf: &str| leaf.is_ascii() && !leaf.contains('!');
        assert!(author.sequence.texts().all(|leaf| leaf.len() <= 800 || is_plain(leaf)));
    }
    assert!(author.text() == String::from_iter(model));
}

/// Its id would put it between them at the rank of the second one, too. But then no rank would be left between these two.
#[test]
fn a_writer_who_climbs_takes_a_rank_of_its_own() {
    let mut author = Author::new(2);
    for (id, rank, text) in [(1, 0, "a"), (3, branch::STEP, "b")] {
        let head = Dot::known(ReplicaId::from_u128(id), 1);
        author.hear(&Typed { branch: nested(40, rank, head), dots: DotRun::known(head, 1), text: text.into() });
    }
    assert_eq!(author.type_at(1, "x").branch.hook().rank, branch::STEP / 2);
}
