//! Texts under random edits, whatever arrives when.

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};
use std::prelude::rust_2024::*;
use std::string::ToString;

use super::*;
use crate::clock::dot_set::DotSet;
use crate::codec::Ids;
use crate::data::change::Splice;
use crate::types::sequence::tests::{Chance, Step, fit_one_order, nested, seeds, whole, written_out};
use crate::{Causal, Delta, Merge, OrMap, ReplicaId, Writer};

/// The name of the place at which the character of a dot stands, written out.
fn place_of(branch: &Branch, dot: Dot) -> Vec<Step> {
    let (branch, index) = branch.place(branch.index_of(dot).unwrap());
    written_out(branch, index)
}

/// The text that follows from the names of its characters alone: they are sorted as lists. At each, the greatest dot counts.
fn by_names(state: &Causal<Text>) -> String {
    let delta = state.to_delta();
    let letters: BTreeMap<_, _> =
        delta.entries().map(|(dot, entry)| (place_of(&entry.branch, dot), entry.text)).collect();
    letters.into_values().map(|piece| if let Piece::One(letter) = piece { letter } else { '?' }).collect()
}

/// Applies splices to a text that counts characters, and to one that counts UTF-16 code units.
fn apply(splices: &[Splice], text: &str) -> String {
    let mut chars: Vec<char> = text.chars().collect();
    let mut units: Vec<u16> = text.encode_utf16().collect();
    for Splice { at, removed, inserted, text } in splices {
        chars.splice(at.len..at.len + removed.len, text.chars());
        units.splice(at.utf16..at.utf16 + removed.utf16, text.encode_utf16());
        assert_eq!((text.chars().count(), text.encode_utf16().count()), (inserted.len, inserted.utf16));
    }
    let text: String = chars.into_iter().collect();
    assert_eq!(String::from_utf16(&units).unwrap(), text);
    text
}

struct Replica {
    state: Causal<Text>,
    writer: Writer,
    /// What it has not heard of.
    inbox: Vec<Delta<Text>>,
    /// Its characters at the last check.
    dots: Vec<Dot>,
    /// All characters that it has seen side by side.
    neighbours: BTreeSet<(Dot, Dot)>,
}

impl Replica {
    /// The characters stand in the order of their names, written out.
    fn check(&mut self) {
        self.state.validate().unwrap();
        let mut dots = Vec::with_capacity(self.state.len());
        let mut before = Vec::new();
        for (run, handle) in self.state.sequence.iter().flat_map(|sequence| sequence.shown()) {
            let branch = self.state.known().branch(handle);
            let mut name = place_of(branch, run.first());
            assert!(before < name);
            name.last_mut().unwrap().0 += run.len() as u32 - 1;
            before = name;
            // A restored character counts as its original, so places stand for characters here.
            let (original, first) = branch.place(branch.index_of(run.first()).unwrap());
            let head = original.head();
            dots.extend(
                DotRun::known(Dot::known(head.replica(), head.counter() << 20 | u64::from(first)), run.len()).iter(),
            );
        }

        // Pairs before and behind the change were noted at an earlier check.
        let now = dots.windows(2);
        let then = self.dots.windows(2);
        let start = now.clone().zip(then.clone()).take_while(|(now, then)| now == then).count();
        let end = now.clone().rev().zip(then.rev()).take_while(|(now, then)| now == then).count();
        self.neighbours.extend(now.clone().take(now.len() - end).skip(start).map(|pair| (pair[0], pair[1])));
        self.dots = dots;
    }

    /// Its own edit does what the same edit does to a plain string.
    fn splice(&mut self, range: Range<usize>, with: &str) -> Delta<Text> {
        let mut expected: Vec<char> = self.state.chars().collect();
        expected.splice(range.clone(), with.chars());
        let (delta, ()) = self.state.edit(&mut self.writer, |text| text.splice(range, with));
        assert!(self.state.chars().eq(expected));
        delta
    }

    /// Puts back some characters that it once had, as an undo does. Like a faulty peer, it may put back other ones.
    fn restore(&mut self, written: &Delta<Text>, chance: &mut Chance) -> Delta<Text> {
        let Some((dot, entry)) = written.entries().nth(chance.below(written.entry_count() + 1)) else {
            return Delta::new();
        };
        let text = ["r", "rr", "r😀r", "restored"][chance.below(4)];
        let head = Dot::known(self.writer.id(), self.writer.last() + 1);
        let entry = TextEntry { branch: Name::new(&entry.branch, dot).restoring(head), text: Piece::of(text) };
        let (delta, ()) = self.state.clone().edit(&mut self.writer, |text| text.put(entry));
        self.merge(&delta);
        assert_eq!(by_names(&self.state), self.state.to_string());
        delta
    }

    fn merge(&mut self, delta: &Delta<Text>) {
        let before = self.state.to_string();
        let changes = self.state.merge_changes(delta);
        assert!(changes.len() <= 1);
        let splices = changes.first().map_or(&[][..], |change| &change.splices);
        assert_eq!(apply(splices, &before), self.state.to_string());
    }

    /// Takes some delta from the inbox: perhaps again, perhaps in two halves with the later one first.
    fn hear(&mut self, chance: &mut Chance) {
        if self.inbox.is_empty() {
            return;
        }

        let at = chance.below(self.inbox.len());
        let delta = if chance.below(8) == 0 { self.inbox[at].clone() } else { self.inbox.swap_remove(at) };
        if chance.below(4) == 0 && delta.entry_count() > 1 {
            let mut earlier = delta.clone();
            let later = earlier.split_off(1 + chance.below(delta.entry_count() - 1));
            self.merge(&later);
            self.check();
            self.merge(&earlier);
        } else if chance.below(4) == 0 {
            self.merge(&Delta::decode(&delta.encode()).unwrap());
        } else {
            self.merge(&delta);
        }
        self.check();
    }
}

/// Mostly nothing. Sometimes a word that hangs so deep that writers have to climb.
fn base(chance: &mut Chance) -> Delta<Text> {
    let Some(depth) = [31, 32, 64, 128].get(chance.below(64)) else { return Delta::new() };
    let mut writer = Writer::new(ReplicaId::from_u128(9));
    let entry = TextEntry { branch: nested(*depth, 0, Dot::known(writer.id(), 1)), text: Piece::of("a deep word") };
    Causal::<Text>::new().edit(&mut writer, |text| text.put(entry)).0
}

fn history(seed: u64) {
    let mut chance = Chance::new(seed);
    let count = 2 + chance.below(3);
    let base = base(&mut chance);
    let mut replicas: Vec<Replica> = (1..=count as u128)
        .map(|id| Replica {
            state: Causal::with_seed(seed),
            writer: Writer::new(ReplicaId::from_u128(id)),
            inbox: Vec::new(),
            dots: Vec::new(),
            neighbours: BTreeSet::new(),
        })
        .collect();

    replicas.iter_mut().for_each(|replica| replica.merge(&base));
    let mut written = Vec::from([base]);
    for _ in 0..10 + chance.below(50) {
        let at = chance.below(count);
        let replica = &mut replicas[at];
        let len = replica.state.len();
        let mut deltas = Vec::new();
        match chance.below(if seed.is_multiple_of(2) { 11 } else { 15 }) {
            11..14 => deltas
                .push(replica.restore(&written[written.len() - 1 - chance.below(written.len().min(4))], &mut chance)),
            0..5 => {
                let index = if chance.below(3) == 0 { len } else { chance.below(len + 1) };
                let letter = ['a', 'b', 'é', '😀', 'x', 'y', 'z', '\n'][chance.below(8)];
                let letters: String = (0..=chance.below(6)).map(|at| if at % 2 == 0 { letter } else { '-' }).collect();
                if chance.below(2) == 0 {
                    deltas.push(replica.splice(index..index, &letters));
                } else {
                    for (at, letter) in (index..).zip(letters.chars()) {
                        deltas.push(replica.splice(at..at, letter.encode_utf8(&mut [0; 4])));
                    }
                }
            }
            5..7 => {
                let start = chance.below(len + 1);
                let most = if chance.below(4) == 0 { 40 } else { 5 };
                let end = start + chance.below(most).min(len - start);
                let with = ["", "", "new"][chance.below(3)];
                deltas.push(replica.splice(start..end, with));
            }
            7 => {
                // An edit that fails leaves no trace.
                let before = replica.state.encode();
                let failed = replica.state.try_edit(&mut replica.writer, |text| {
                    text.insert(chance.below(len + 1), "gone");
                    text.remove(0..text.len() / 2);
                    text.insert(usize::MAX, "!");
                    Ok::<_, EditError>(())
                });
                assert_matches!(failed, Err(EditError::OutOfBounds { at: usize::MAX, .. }));
                assert_eq!(replica.state.encode(), before);
            }
            // It forgets where removed characters were: all of them by a restart, or the oldest ones.
            8 if chance.below(2) == 0 => replica.state = Causal::decode(&replica.state.encode()).unwrap(),
            8 => replica.state.held.store.sequence_mut().age(chance.below(3) as u8),
            _ => (0..=chance.below(8)).for_each(|_| replica.hear(&mut chance)),
        }

        replica.check();
        written.extend(deltas.iter().filter(|delta| delta.entry_count() > 0).cloned());
        for (_, replica) in replicas.iter_mut().enumerate().filter(|(other, _)| *other != at) {
            replica.inbox.extend(deltas.iter().filter(|delta| !delta.is_empty()).cloned());
        }
    }

    for replica in &mut replicas {
        while !replica.inbox.is_empty() {
            replica.hear(&mut chance);
        }
    }

    let seen = replicas.iter().flat_map(|replica| replica.neighbours.iter().copied());
    assert!(fit_one_order(&seen.collect()), "seed {seed}");
    let bytes = replicas[0].state.encode();
    for replica in &replicas {
        assert_eq!(replica.state.to_string(), replicas[0].state.to_string(), "seed {seed}");
        assert_eq!(replica.state.encode(), bytes, "seed {seed}");
    }

    let read = Causal::<Text>::decode(&bytes).unwrap();
    assert_eq!([read.to_string(), by_names(&read)], [(); 2].map(|()| replicas[0].state.to_string()));
    assert_eq!(read, replicas[0].state);
}

/// No causal order, repeats, halves in reverse, failed edits, restarts, deep places: replicas agree, in text and in bytes, and the order is what
/// the names alone say. No two characters ever change their order.
#[test]
fn replicas_agree_whatever_arrives_when() {
    seeds(400).for_each(history);
}

#[test]
fn a_long_paste_is_one_entry_in_the_bytes_and_splits_anywhere() {
    let long = "lörem ipsum 😀\n".repeat(20_000);
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    let _ = state.edit(&mut writer, |text| text.push("<>"));
    let (delta, ()) = state.edit(&mut writer, |text| text.insert(1, &long));
    let chars = long.chars().count();
    assert_eq!((state.len(), state.len_utf16()), (chars + 2, long.encode_utf16().count() + 2));
    assert!(delta.encode().len() < long.len() + 60);

    let mut first = delta.clone();
    let mut parts = Vec::new();
    while first.entry_count() > 1_000 {
        parts.push(first.split_off(first.entry_count() * 2 / 3));
    }

    let mut other = Causal::<Text>::new();
    parts.iter().for_each(|part| assert!(other.merge(part)));
    other.merge(&first);
    assert_eq!(other.to_string(), long);

    // Taken back as a whole, and by a failure.
    let before = state.encode();
    let failed = state.try_edit(&mut writer, |text| {
        text.remove(..);
        text.push(&long);
        Err::<(), _>(EditError::Overflow)
    });
    assert!(failed.is_err() && state.encode() == before);
    let (removal, ()) = state.edit(&mut writer, |text| text.remove(1..=chars));
    assert!(state.to_string() == "<>" && removal.encode().len() < 60);
}

/// Pairs of brackets, each typed inside the one before: the deepest that anybody writes by hand, and by program.
#[test]
fn brackets_nest_as_deep_as_one_likes() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    let mut other = Causal::<Text>::new();
    for depth in 0..2_000 {
        let (delta, ()) = state.edit(&mut writer, |text| text.insert(depth, "()"));
        other.merge(delta);
    }
    assert_eq!(state.to_string(), "(".repeat(2_000) + &")".repeat(2_000));
    assert_eq!(Causal::decode(&state.encode()).as_ref(), Ok(&other));
}

/// What is kept follows what is there, not what once was.
#[test]
fn a_text_that_is_typed_over_for_long_stays_small() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    let mut chance = Chance::new(3);
    let mut most = 0;
    for round in 0..30_000 {
        let len = state.len();
        let _ = state.edit(&mut writer, |text| text.insert(chance.below(len + 1), "word "));
        if len > 1_000 {
            let at = chance.below(len - 5);
            let _ = state.edit(&mut writer, |text| text.remove(at..at + 5));
        }
        if round == 10_000 {
            most = state.heap_bytes();
        }
    }
    assert!(state.heap_bytes() < most * 3 / 2, "{} after {most}", state.heap_bytes());
}

#[test]
fn a_text_below_a_key_is_removed_with_it_whatever_others_type() {
    let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut mine = Causal::<OrMap<u8, Text>>::new();
    let (delta, ()) = mine.edit(&mut writers[0], |notes| notes.entry(1).push("call the plumber"));
    let mut theirs = Causal::<OrMap<u8, Text>>::new();
    theirs.merge(delta);
    let (typed, ()) = theirs.edit(&mut writers[1], |notes| notes.entry(1).insert(8, " nice"));
    let (removal, count) = mine.edit(&mut writers[0], |notes| notes.remove(&1));
    assert_eq!(count, 17, "the letters and the mark of the key");
    mine.merge(typed);
    theirs.merge(removal);
    assert_eq!(mine, theirs);
    assert!(mine.get(&1).is_none());
}

/// The first step that is refused ends the edit. The steps after it do nothing, and look for nothing.
#[test]
fn steps_after_a_refused_one_do_nothing() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    let _ = state.edit(&mut writer, |text| text.push("ab"));
    let before = state.encode();
    let refused = state.try_edit(&mut writer, |text| {
        text.insert(9, "x");
        text.push("hello");
        text.splice(0..2, "new");
        Ok::<_, EditError>(())
    });
    assert_eq!(refused.err(), Some(EditError::OutOfBounds { at: 9, len: 2 }));
    assert_eq!(state.encode(), before);
}

/// Each word goes into the middle of the one before. Names get long there, but not as fast as words are typed.
#[test]
fn two_can_type_in_the_middle_by_turns_for_long() {
    let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut state = Causal::<Text>::new();
    let mut expected = String::new();
    let mut most = 0;
    for turn in 0..2_000 {
        let middle = expected.len() / 2;
        expected.insert_str(middle, "words");
        let (delta, ()) = state.edit(&mut writers[turn % 2], |text| text.insert(middle, "words"));
        most = most.max(delta.encode().len());
    }
    assert_eq!(*state, *expected);
    assert!(most < 4_600, "{most}");
}

/// A peer can hang branches on each other as deep as is allowed, and leave no room beside them.
#[test]
fn there_is_room_at_the_deepest_place() {
    for rank in [0, i64::MAX, i64::MIN] {
        let [mut peer, mut me] = [2, 1].map(|id| Writer::new(ReplicaId::from_u128(id)));
        let mut state = Causal::<Text>::new();
        let _ = state.edit(&mut peer, |text| text.push("<>"));
        let branch = nested(DEPTH_MAX - 1, rank, Dot::known(peer.id(), 3));
        let _ = state.edit(&mut peer, |text| text.put(TextEntry { branch, text: Piece::of("abcdef") }));
        let mut other = state.clone();
        let mut expected = state.to_string();
        let mut chance = Chance::new(9);
        for turn in 0..200 {
            // First between two letters, then anywhere.
            let start = if turn == 0 { 5 } else { chance.below(expected.len() + 1) };
            let end = start + chance.below(3).min(expected.len() - start);
            let word = ["x", "yz", "words"][chance.below(3)];
            expected.replace_range(start..end, word);
            let (delta, ()) = state.edit(&mut me, |text| text.splice(start..end, word));
            other.merge(delta);
            assert_eq!(*state, *expected);
        }

        assert_eq!(state, other);
        assert_eq!(Causal::decode(&state.encode()).as_ref(), Ok(&other));
    }
}

/// An empty text is never written. Each would take far more memory than bytes.
#[test]
fn empty_texts_are_refused_at_the_first() {
    let ids = Ids::ascending([]);
    let bytes = [0, 0, 0, 0, 0, 0, 0, 0];
    let read = Text::decode_many(3, &mut Decoder::new(&bytes, &ids));
    assert_eq!(read.map_err(|error| (error.kind, error.at)).err(), Some((DecodeErrorKind::NotCanonical, 2)));
}

/// Somebody forged dots under the writer's id, so that the next one is free but not as many as a paste needs.
#[test]
fn a_paste_gets_past_forged_dots() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    let mut forged = DotSet::new();
    forged.insert_run(writer.id(), 1 << 32, 1 << 32);
    forged.insert_run(writer.id(), (1 << 32) + 10, (1 << 33) - 19);
    state.merge(Delta::retiring(forged, DotSet::new()));
    let long = "word ".repeat(200);
    let _ = state.edit(&mut writer, |text| text.push(&long));
    assert_eq!(*state, *long);
    assert_eq!(Causal::decode(&state.encode()).as_ref(), Ok(&state));
}

#[test]
fn a_line_that_is_cleared_and_typed_anew_has_short_names() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    for _ in 0..100 {
        let (delta, ()) = state.edit(&mut writer, |text| text.push("hello"));
        let deepest = delta.entries().map(|(_, entry)| entry.branch.depth()).max();
        assert!(deepest <= Some(8), "{deepest:?}");
        let _ = state.edit(&mut writer, |text| text.clear());
    }
}

/// Two wrote under one id by mistake, each into another text. What wins leaves the one and comes into the other.
#[test]
fn a_letter_that_moves_to_another_text_is_told_in_both() {
    let [mut one, mut other] = [1, 1].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let [mut mine, mut theirs] = [(); 2].map(|()| Causal::<OrMap<u8, Text>>::new());
    let (here, ()) = mine.edit(&mut one, |notes| notes.entry(1).push("abc"));
    let (there, ()) = theirs.edit(&mut other, |notes| notes.entry(2).push("vwxyz"));
    for (state, delta) in [(&mut mine, &there), (&mut theirs, &here)] {
        let read = |state: &Causal<OrMap<u8, Text>>| [1, 2].map(|key| state.get(&key).map_or_default(Text::to_string));
        let before = read(state);
        let changes = state.merge_changes(delta);
        let told = [1u8, 2].map(|key| {
            // The key that comes or goes has a change of its own.
            let mut texts = changes.iter().filter(|change| !change.splices.is_empty());
            let change = texts.find(|change| change.path == [crate::data::change::Step::Key(key.into())]);
            apply(change.map_or(&[], |change| &change.splices), &before[usize::from(key) - 1])
        });
        assert_eq!(told, read(state));
    }
}

/// Replicas may disagree about the kind of a map. Both maps then exist, and their contents have the same paths.
#[test]
fn texts_with_one_path_in_two_kinds_of_map_change_apart() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let (delta, ()) = Causal::<crate::Document>::new().edit(&mut writer, |document| {
        document.map("a").text(1).push("abc");
        document.grow_map("a").text(1).push("xy");
    });
    let changes = Causal::<crate::Document>::new().merge_changes(&delta);
    let mut texts: Vec<_> = changes.iter().map(|change| apply(&change.splices, "")).collect();
    texts.sort();
    assert_eq!(texts, ["", "abc", "xy"], "the first is the key that has come");
}

/// The places of removed text and items take memory, at any depth.
#[test]
fn forgetting_what_was_removed_frees_memory_and_changes_no_byte() {
    type Notes = OrMap<u8, crate::List<Text>>;
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Notes>::new();
    let _ = state.edit(&mut writer, |notes| notes.entry(1).push().push("stays"));
    let edits: [fn(&mut Edit<'_, Notes>); 4] = [
        |notes| drop(notes.entry(1).insert(0)),
        |notes| notes.entry(1).remove(..1),
        |notes| notes.entry(1).at(0).insert(0, "x"),
        |notes| notes.entry(1).at(0).remove(..1),
    ];

    for pair in edits.chunks(2) {
        (0..200).flat_map(|_| pair).for_each(|edit| drop(state.edit(&mut writer, edit)));
        let bytes = state.encode();
        let heap = state.heap_bytes();
        state.forget_removed();
        assert!(state.heap_bytes() + 200 * 60 < heap, "{} of {heap}", state.heap_bytes());
        assert_eq!(state.encode(), bytes);
    }
}

/// Each of many dots at one place, and a long passage twice: neither may cost its square.
#[test]
#[ignore = "slow"]
fn many_dots_can_share_places() {
    let dot = |counter| Dot::known(ReplicaId::from_u128(1), counter);
    let original = Name::new(&nested(1, 0, dot(1)), dot(1));
    for (copies, len) in [(20_000, 1), (2, 20_000)] {
        let mut writer = Writer::resume(ReplicaId::from_u128(1), 100_000);
        let mut state = Causal::<Text>::new();
        let mut other = Causal::<Text>::new();
        let (delta, ()) = state.edit(&mut writer, |text| {
            for head in (0..copies).map(|copy| dot(100_001 + copy * len)) {
                text.put(TextEntry { branch: original.restoring(head), text: Piece::of(&"é".repeat(len as usize)) });
            }
        });
        let changes = other.merge_changes(&Delta::decode(&delta.encode()).unwrap());
        assert_eq!(apply(&changes[0].splices, ""), "é".repeat(len as usize));

        // The greatest dot goes first, so that another one comes to light each time.
        for counter in (100_001 + len..=writer.last()).rev() {
            let gone = [dot(counter)].into_iter().collect();
            assert_eq!(other.merge_changes(&Delta::retiring(DotSet::new(), gone)), []);
        }
        assert_eq!((other.live_len() as u64, &*other), (len, &*state));
    }
}

/// Loading puts in the elements first, and their characters afterwards.
#[test]
fn a_writer_types_on_in_a_text_that_was_loaded() {
    for len in [1, 256, 300, 512, 600, 2_000] {
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        let mut state = Causal::<Text>::new();
        let _ = state.edit(&mut writer, |text| text.push(&"a".repeat(len)));
        let mut loaded = Causal::<Text>::decode(&state.encode()).unwrap();
        loaded.merge(state.edit(&mut writer, |text| text.push("X")).0);
        assert_eq!(loaded.to_string(), state.to_string());
    }
}

impl whole::Subject for Text {
    fn plant(edit: &mut Edit<'_, Self>, branch: &Branch, _: Dot) {
        edit.put(TextEntry { branch: branch.clone(), text: Piece::One('.') });
    }

    fn add(edit: &mut Edit<'_, Self>, index: usize, elements: usize) {
        edit.insert(index, &"x".repeat(elements));
    }

    fn cut(edit: &mut Edit<'_, Self>, range: Range<usize>) {
        edit.remove(range);
    }

    fn elements(&self) -> Vec<Dot> {
        self.sequence.iter().flat_map(|sequence| sequence.shown()).flat_map(|(run, _)| run.iter()).collect()
    }
}

#[test]
fn passages_stay_whole_at_every_depth() {
    whole::passages_stay_whole::<Text>();
}

#[test]
fn a_retyped_word_keeps_its_place_at_every_depth() {
    whole::a_retyped_word_keeps_its_place::<Text>();
}

/// Two sentences were once mixed letter by letter inside 130 pairs of brackets.
#[test]
fn sentences_stay_whole_inside_many_brackets() {
    let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut one = Causal::<Text>::new();
    (0..130).for_each(|at| _ = one.edit(&mut writers[0], |text| text.insert(at, "()")));
    let mut other = one.clone();
    for at in 0..5 {
        let _ = one.edit(&mut writers[0], |text| text.insert(130 + at, &"hello"[at..=at]));
        let _ = other.edit(&mut writers[1], |text| text.insert(130 + at, &"WORLD"[at..=at]));
    }
    one.merge(other);
    assert!(["helloWORLD", "WORLDhello"].contains(&&*one.slice(130..140)), "{}", one.slice(130..140));
}

/// Each passage once took a level of its own. Where none was left, an insert copied the text around it.
#[test]
fn passages_in_the_middle_of_each_other_copy_nothing() {
    for (len, count) in [(120, 1), (120, 2), (300, 2)] {
        let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
        let mut state = Causal::<Text>::new();
        let branch = nested(DEPTH_MAX - 8, 0, Dot::known(writers[0].id(), 1));
        let _ = state.edit(&mut writers[0], |text| text.put(TextEntry { branch, text: Piece::of("()") }));
        for turn in 0..20 {
            let (delta, ()) =
                state.edit(&mut writers[turn % count], |text| text.insert(text.len() / 2, &"x".repeat(len)));
            assert_eq!(delta.entry_count(), len, "turn {turn}");
        }
    }
}

/// So long that its rope has many blocks, which come and go.
#[test]
fn positions_in_a_long_text_are_those_of_a_string() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Text>::new();
    let mut expected = Vec::<char>::new();
    let mut chance = Chance::new(4);
    for turn in 1..=24 {
        let start = chance.below(expected.len() + 1);
        let end = expected.len().min(start + if turn % 5 == 0 { 30_000 } else { 3 });
        for (range, with) in [(start..end, "abc😀defgh".repeat(1_000)), (start + 9_000..start + 9_000, "!".into())] {
            expected.splice(range.clone(), with.chars());
            let _ = state.edit(&mut writer, |text| text.splice(range, &with));
        }

        match turn {
            11 => state.forget_removed(),
            18 => state = Causal::decode(&state.encode()).unwrap(),
            _ => {}
        }

        let at = chance.below(expected.len());
        let utf16 = expected[..at].iter().map(|letter| letter.len_utf16()).sum();
        assert_eq!((state.utf16_at(at), state.index_at_utf16(utf16)), (utf16, at));
    }
    assert!(state.chars().eq(expected));
}

/// Each insert halved the room between two ranks, so every fortieth took a level.
#[test]
fn names_stop_growing_where_each_letter_goes_into_the_middle() {
    let mut text = Causal::<Text>::new();
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut plain = String::new();
    let mut bytes_after = |inserts| {
        let deltas = ('a'..='z').cycle().take(inserts).map(|letter| {
            plain.insert(plain.len() / 2, letter);
            text.edit(&mut writer, |text| text.insert(text.len() / 2, letter.encode_utf8(&mut [0; 4]))).0
        });
        deltas.last().unwrap().encode().len()
    };

    let early = bytes_after(1_000);
    let late = bytes_after(9_000);
    assert!(late <= early + 16, "{early} B, then {late} B");
    assert!(*text == *plain);
}
