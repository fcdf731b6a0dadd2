//! What becomes of texts that several people edit at the same time: situations known from papers and from the trackers of
//! other libraries.

use crate::replica::{Replica, concurrently, done, id};
use crdt_core::changes::{Observed, Step};
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder, Ids, Kind};
use crdt_core::{Causal, Delta, Document, Edit, EditError, Merge, OrMap, Text, Writer};

/// Edits a text.
type Typing<'f> = &'f dyn Fn(&mut Edit<'_, Text>);

/// What comes of edits that are made at the same time on top of `base`, for each order of the writers' ids and of the
/// deliveries. All replicas must agree each time.
fn outcomes<const N: usize>(base: &str, edits: [Typing<'_>; N]) -> Vec<String> {
    let mut texts = Vec::new();
    for shift in 0..N {
        for reverse in [false, true] {
            let mut first = Replica::<Text>::new(100);
            let _ = first.edit(|text| text.push(base));
            let mut deltas = Vec::new();
            for (number, edit) in edits.iter().enumerate() {
                let place = (number + shift) % N;
                let mut writer = first.fork(if reverse { N - place } else { place + 1 } as u128);
                deltas.push(writer.edit(edit));
            }
            let mut other = first.fork(200);
            deltas.iter().for_each(|delta| done(first.merge(delta)));
            deltas.iter().rev().for_each(|delta| done(other.merge(delta)));
            assert_eq!(first.state, other.state);
            assert_eq!(first.state.encode(), other.state.encode());
            texts.push(first.state.to_string());
        }
    }
    texts.sort();
    texts.dedup();
    texts
}

fn letter_by_letter(text: &mut Edit<'_, Text>, at: usize, letters: &str) {
    letters.chars().enumerate().for_each(|(step, letter)| text.insert(at + step, &letter.to_string()));
}

fn backwards(text: &mut Edit<'_, Text>, at: usize, letters: &str) {
    letters.chars().rev().for_each(|letter| text.insert(at, &letter.to_string()));
}

#[test]
fn s01_two_words_typed_at_one_place() {
    let typed = outcomes("()", [&|text| letter_by_letter(text, 1, "milk"), &|text| letter_by_letter(text, 1, "eggs")]);
    assert_eq!(typed, ["(eggsmilk)", "(milkeggs)"]);
}

#[test]
fn s02_two_words_typed_backwards() {
    let typed = outcomes("()", [&|text| backwards(text, 1, "milk"), &|text| backwards(text, 1, "eggs")]);
    assert_eq!(typed, ["(eggsmilk)", "(milkeggs)"]);
}

#[test]
fn s03_a_writer_who_jumps_about_in_his_own_passage() {
    let jumps: Typing<'_> = &|text| {
        letter_by_letter(text, 1, "ad");
        letter_by_letter(text, 2, "bc");
        letter_by_letter(text, 1, "<");
        letter_by_letter(text, 6, ">");
    };
    let typed = outcomes("()", [jumps, &|text| letter_by_letter(text, 1, "xyz")]);
    assert_eq!(typed, ["(<abcd>xyz)", "(xyz<abcd>)"]);
}

#[test]
fn s04_a_passage_from_two_sessions_stays_whole() {
    for ids in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let mut base = Replica::<Text>::new(9);
        let _ = base.edit(|text| text.push("()"));
        let mut first = base.fork(ids[0]);
        let _ = first.edit(|text| letter_by_letter(text, 1, "cd"));
        let mut second = first.fork(ids[1]);
        let _ = second.edit(|text| letter_by_letter(text, 1, "ab"));
        second.merge(&base.fork(ids[2]).edit(|text| letter_by_letter(text, 1, "xy")));
        assert!(*second.state == "(abcdxy)" || *second.state == "(xyabcd)", "{ids:?}: {}", *second.state);
    }
}

/// Three type at once, and one of them then types between two of the letters. It cannot stand beside both, whatever the
/// algorithm (Weidner, Kleppmann 2023, theorem 5).
#[test]
fn s05_three_writers_in_each_others_way() {
    for (who, expected) in [(0, "AXBC"), (2, "ABXC")] {
        let mut writers = [1, 2, 3].map(Replica::<Text>::new);
        let mut deltas: Vec<_> =
            writers.iter_mut().zip(["A", "B", "C"]).map(|(one, letter)| one.edit(|text| text.push(letter))).collect();
        writers[who].merge(&deltas[2 - who]);
        deltas.push(writers[who].edit(|text| text.insert(1, "X")));
        for writer in &mut writers {
            deltas.iter().rev().for_each(|delta| done(writer.merge(delta)));
            assert_eq!(writer.state.to_string(), expected);
        }
    }
}

/// RGA once gave "Hello reader Alice dear!" (Kleppmann et al. 2019, figure 2).
#[test]
fn s06_a_reply_inserted_before_what_was_typed_first() {
    let greets: Typing<'_> = &|text| {
        text.insert(5, " reader");
        text.insert(5, " dear");
    };
    let typed = outcomes("Hello!", [greets, &|text| text.insert(5, " Alice")]);
    assert_eq!(typed, ["Hello Alice dear reader!", "Hello dear reader Alice!"]);
}

/// The full stop that one replaces is what the other one types behind.
#[test]
fn s07_replacing_a_full_stop_while_somebody_goes_on_after_it() {
    let goes_on: Typing<'_> = &|text| text.push(" The whole");
    assert_eq!(
        outcomes("in the 90s.", [&|text| text.splice(10..11, ", huh?"), goes_on]),
        ["in the 90s, huh? The whole"]
    );
    // Removed first, and replaced later: the writer remembers where it was.
    let in_steps: Typing<'_> = &|text| {
        text.remove(10..11);
        letter_by_letter(text, 10, ", huh?");
    };
    assert_eq!(outcomes("in the 90s.", [in_steps, goes_on]), ["in the 90s, huh? The whole"]);
}

#[test]
fn s08_the_same_by_a_third_who_heard_of_the_removal_only() {
    for ids in [[1, 2, 3], [3, 2, 1], [2, 3, 1]] {
        let mut first = Replica::<Text>::new(ids[0]);
        // The stop is a passage of its own, typed later.
        let _ = first.edit(|text| text.push("90s"));
        let mut second = first.fork(ids[1]);
        let stop = second.edit(|text| text.push("."));
        first.merge(&stop);
        let mut third = first.fork(ids[2]);
        let goes_on = second.edit(|text| text.push(" The whole"));
        let removal = first.edit(|text| text.remove(3..4));
        third.merge(&removal);
        let typed = third.edit(|text| text.push(", huh?"));
        [&goes_on, &typed].into_iter().for_each(|delta| done(first.merge(delta)));
        assert_eq!(first.state.to_string(), "90s, huh? The whole");
    }
}

/// Ports of Yjs disagree here (reearth/ygo #160).
#[test]
fn s09_inserting_on_both_sides_of_a_removed_stretch() {
    let removes: Typing<'_> = &|text| text.remove(1..3);
    let typed = outcomes("abcd", [removes, &|text| text.insert(1, "x"), &|text| text.insert(3, "y")]);
    assert_eq!(typed, ["axyd"]);
}

#[test]
fn s09_the_one_who_removed_it_inserts_too() {
    let replaces: Typing<'_> = &|text| {
        text.remove(1..3);
        text.insert(1, "x");
    };
    assert_eq!(outcomes("abcd", [replaces, &|text| text.insert(3, "y")]), ["axyd"]);
}

#[test]
fn s10_what_is_put_first_stands_first_whatever_the_ids() {
    for (one, other) in [(1, 2), (2, 1)] {
        let mut a = Replica::<Text>::new(one);
        let _ = a.edit(|text| text.push("b"));
        let mut b = a.fork(other);
        let delta = b.edit(|text| text.insert(0, "a"));
        a.merge(&delta);
        assert_eq!(a.state.to_string(), "ab");
    }
}

#[test]
fn s11_s12_removals_take_what_their_writer_saw() {
    let all: Typing<'_> = &|text| done(text.clear());
    assert_eq!(outcomes("abcdef", [all, &|text| text.insert(3, "new")]), ["new"]);
    assert_eq!(outcomes("abcdef", [&|text| text.remove(0..4), &|text| text.remove(2..5)]), ["f"]);
}

#[test]
fn s13_s14_s16_deltas_in_any_order_and_in_parts() {
    let mut a = Replica::<Text>::new(1);
    let word = a.edit(|text| text.push("typewriter"));
    let removal = a.edit(|text| text.remove(4..9));
    let mut b = Replica::<Text>::new(2);
    b.merge(&removal);
    assert_eq!(b.state.to_string(), "", "a removal comes before what it removes");
    // The later half first; what was removed does not show up.
    let mut earlier = word.clone();
    let later = earlier.split_off(6);
    b.merge(&later);
    assert_eq!(b.state.to_string(), "r");
    b.merge(&earlier);
    assert_eq!((b.state.to_string().as_str(), &b.state), ("typer", &a.state));
    // Both in one group: it retires what it brings itself.
    let mut group = removal;
    group.merge(&word);
    let mut c = Causal::<Text>::new();
    c.merge(&group);
    assert_eq!(c, a.state);
    assert_eq!(group.entry_count(), 5);
}

#[test]
fn s15_a_passage_that_was_split_is_removed_across() {
    let mut a = Replica::<Text>::new(1);
    let _ = a.edit(|text| text.push("one two"));
    let mut b = a.fork(2);
    let inside = b.edit(|text| text.insert(3, ", one and a half,"));
    a.merge(&inside);
    let removal = a.edit(|text| text.remove(2..22));
    b.merge(&removal);
    assert_eq!((b.state.to_string().as_str(), &a.state), ("onwo", &b.state));
}

#[test]
fn s17_s18_a_writer_goes_on_in_what_others_have_forgotten() {
    let mut a = Replica::<Text>::new(1);
    let draft = a.edit(|text| text.push("draft"));
    let mut b = Replica::<Text>::new(2);
    b.merge(&draft);
    let removal = b.edit(|text| done(text.clear()));
    let kept = b.edit(|text| text.push("final"));
    // Away for long: b has no trace of the draft, not even after a restart.
    b.state = Causal::decode(&b.state.encode()).unwrap();
    let late = a.edit(|text| letter_by_letter(text, 5, " two"));
    b.merge(&late);
    a.merge(&removal);
    a.merge(&kept);
    assert_eq!(a.state, b.state);
    let text = a.state.to_string();
    assert!(text == " twofinal" || text == "final two", "{text}");
}

#[test]
fn s19_what_a_replica_remembers_is_no_part_of_its_state() {
    let mut a = Replica::<Text>::new(1);
    let mut b = Replica::<Text>::new(2);
    for round in 0..1_500 {
        let typed = a.edit(|text| text.insert(text.len() / 2, if round % 3 == 0 { "ab" } else { "c" }));
        b.merge(&typed);
        if round % 2 == 0 {
            let removal = b.edit(|text| text.remove(text.len() / 3..text.len() / 3 + 1));
            a.merge(&removal);
        }
        if round % 100 == 0 {
            b.state = Causal::decode(&b.state.encode()).unwrap();
        }
    }
    assert_eq!((a.state.encode(), &a.state), (b.state.encode(), &b.state));
}

/// A replica remembers its last 1,024 removals. Where it has forgotten the removed full stop, the ids decide.
#[test]
fn s20_places_are_forgotten_while_somebody_types_there() {
    let mut base = Replica::<Text>::new(9);
    let _ = base.edit(|text| text.push(&"ab.".repeat(1_500)));
    let (mut a, mut b) = (base.fork(2), base.fork(1));
    let mut ours: Vec<_> = (0..1_500).map(|n| a.edit(|text| text.remove(2 * n + 2..2 * n + 3))).collect();
    ours.push(a.edit(|text| (0..1_500).rev().for_each(|n| text.insert(2 * n + 2, ","))));
    a.merge(&b.edit(|text| (0..1_500).rev().for_each(|n| text.insert(3 * n + 3, "+"))));
    ours.iter().rev().for_each(|delta| done(b.merge(delta)));
    a.state.validate().unwrap();
    assert_eq!(a.state.encode(), b.state.encode());
    // The oldest generation of 257 is forgotten. At least the last 1,024 places are always kept.
    assert_eq!(a.state.to_string(), "ab+,".repeat(257) + &"ab,+".repeat(1_243));
}

#[test]
fn s21_a_removed_key_is_typed_again() {
    let after = concurrently::<OrMap<u8, Text>>(
        |notes| notes.entry(1).push("old"),
        |notes| notes.entry(1).insert(1, "X"),
        |notes| {
            done(notes.remove(&1));
            notes.entry(1).push("new");
        },
    );
    let text = after.get(&1).unwrap().to_string();
    assert!(text == "Xnew" || text == "newX", "{text}");
}

#[test]
fn s21_a_key_removed_while_somebody_types_below_it() {
    let after = concurrently::<OrMap<u8, Text>>(
        |notes| notes.entry(1).push("buy milk"),
        |notes| done(notes.remove(&1)),
        |notes| notes.entry(1).push(" and eggs"),
    );
    assert!(after.get(&1).is_none());
}

#[test]
fn s22_a_text_in_a_list_in_a_map_is_removed_at_each_level() {
    for (level, left) in [&["one", "!"][..], &["one"], &[], &[]].into_iter().enumerate() {
        let after = concurrently::<Document>(
            |doc| ["one", "two"].into_iter().for_each(|line| doc.map("notes").list(7u8).push().text(()).push(line)),
            |doc| match level {
                0 => done(doc.map("notes").list(7u8).at(1).text(()).clear()),
                1 => doc.map("notes").list(7u8).remove(1..),
                2 => done(doc.map("notes").remove(7u8)),
                _ => done(doc.remove("notes")),
            },
            |doc| doc.map("notes").list(7u8).at(1).text(()).insert(1, "!"),
        );
        let lines = after.map("notes").unwrap().list(7u8).into_iter().flat_map(|list| list.data());
        assert_eq!(lines.map(|line| line.text(()).unwrap().to_string()).collect::<Vec<_>>(), left);
    }
}

/// From a depth of 32 on, a writer looks for a place further up.
#[test]
fn s24_two_passages_stay_whole_at_each_depth() {
    let mut writers = [1, 2].map(Replica::<Text>::new);
    for turn in 0..70 {
        let [mut a, mut b] = [3, 4].map(|number| writers[0].fork(number));
        let _ = a.edit(|text| letter_by_letter(text, turn, "abc"));
        a.merge(&b.edit(|text| letter_by_letter(text, turn, "xyz")));
        assert!(["abcxyz", "xyzabc"].contains(&&*a.state.slice(turn..)), "{}", *a.state);
        let deeper = writers[turn % 2].edit(|text| text.push("."));
        writers[1 - turn % 2].merge(&deeper);
    }
}

/// They append, prepend or type in the middle. A name of its place is sent with each letter.
#[test]
fn s23_names_stay_short_after_five_thousand_turns() {
    type At = fn(usize) -> usize;
    let cases: [(At, usize, usize); 4] =
        [(|len| len, 2, 300), (|_| 0, 2, 300), (|_| 0, 1, 300), (|len| len / 2, 2, 1_500)];
    for (at, writers, bytes_max) in cases {
        let mut replicas = [1, 2].map(Replica::<Text>::new);
        let (mut expected, mut most) = (String::new(), 0);
        for turn in 0..5_000 {
            let (who, index, letter) = (turn % writers, at(turn), &"abcdefg"[turn % 7..][..1]);
            expected.insert_str(index, letter);
            let typed = replicas[who].edit(|text| text.insert(index, letter));
            most = most.max(typed.encode().len());
            replicas[1 - who].merge(&typed);
        }
        assert!(replicas.iter().all(|replica| replica.state.to_string() == expected));
        assert!(most <= bytes_max, "{most} of {bytes_max}");
    }
}

#[test]
fn s26_characters_are_scalar_values_whatever_they_look_like() {
    let family = "👩\u{200d}👧\r\n\0e\u{301}";
    let mut a = Replica::<Text>::new(1);
    let _ = a.edit(|text| text.push(family));
    assert_eq!((a.state.len(), a.state.len_utf16()), (8, 10));
    assert_eq!(a.state, Causal::decode(&a.state.encode()).unwrap());
    // The second half of a surrogate pair belongs to the character before it.
    let positions: Vec<usize> = (0..=11).map(|utf16| a.state.index_at_utf16(utf16)).collect();
    assert_eq!(positions, [0, 0, 1, 2, 2, 3, 4, 5, 6, 7, 8, 8]);
    let _ = a.edit(|text| text.remove(1..3));
    assert_eq!(*a.state, "👩\r\n\0e\u{301}");
}

#[test]
fn s27_nothing_inserted_nothing_removed_and_beyond_the_end() {
    let mut a = Replica::<Text>::new(1);
    let _ = a.edit(|text| text.push("abc"));
    let before = a.state.encode();
    let nothing = a.edit(|text| {
        text.insert(3, "");
        text.remove(1..1);
    });
    assert!(nothing.is_empty());
    for (start, end, at) in [(0, 4, 4), (4, 4, 4), (3, 2, 3)] {
        let refused = a.state.try_edit(&mut a.writer, |text| {
            text.push("def");
            text.remove(0..3);
            text.splice(start..end, "x");
            Ok::<_, EditError>(())
        });
        assert_eq!(refused.err(), Some(EditError::OutOfBounds { at, len: 3 }));
        assert_eq!(a.state.encode(), before);
    }
    assert_eq!(
        (a.state.slice(1..9), a.state.slice(..=1), a.state.slice(5..)),
        ("bc".into(), "ab".into(), String::new())
    );
}

/// The next edit takes the same dots, so it must not be placed beside the text that was taken back.
#[test]
fn a_failed_insertion_does_not_move_the_next_one() {
    for (failed_at, next_at) in (0..4).flat_map(|one| (0..4).map(move |other| (one, other))) {
        let [with, without] = ["lost", ""].map(|failed| {
            let (mut state, mut writer) = (Causal::<Text>::new(), Writer::new(id(1)));
            let _ = state.edit(&mut writer, |text| text.push("abc"));
            let _ = state.try_edit(&mut writer, |text| {
                text.insert(failed_at, failed);
                Err::<(), _>(EditError::NoSuchNode)
            });
            let _ = state.edit(&mut writer, |text| text.insert(next_at, "x"));
            state.encode()
        });
        assert_eq!(with, without, "at {failed_at}, then at {next_at}");
    }
}

#[test]
#[should_panic = "position 2 is out of bounds: the length is 1"]
fn s27_an_edit_that_cannot_be_undone_panics() {
    let _ = Replica::<Text>::new(1).edit(|text| {
        text.push("a");
        text.insert(2, "b");
    });
}

/// Changes name what was replaced, and never the whole text.
#[test]
fn s31_changes_are_splices() {
    let mut a = Replica::<Document>::new(1);
    let long = "lorem ipsum ".repeat(1_000);
    let first = a.edit(|doc| doc.record("page").text("body").push(&long));
    let mut b = Replica::<Document>::new(2);
    b.merge(&first);
    let mut second = a.edit(|doc| {
        let mut page = doc.record("page");
        page.text("body").splice(6..11, "😀");
        page.text("body").push("end");
    });
    second.merge(a.edit(|doc| doc.record("page").text("title").push("Lorem")));
    let changes = b.state.merge_changes(&second);
    let path = |field: &str| vec![Step::Field("page".into()), Step::Field(field.into())];
    assert_eq!(changes.iter().map(|change| change.path.clone()).collect::<Vec<_>>(), [path("body"), path("title")]);
    assert_eq!((&changes[0].before, &changes[0].after), (&Observed::Length(12_000), &Observed::Length(11_999)));
    let told: Vec<_> = changes[0]
        .splices
        .iter()
        .map(|splice| (splice.at.len, splice.at.utf16, splice.removed.len, splice.text.as_str()))
        .collect();
    assert_eq!(told, [(6, 6, 5, "😀"), (11_996, 11_997, 0, "end")]);
    assert_eq!((&changes[1].before, changes[1].splices.len()), (&Observed::Absent, 1));
}

#[test]
fn a_document_shows_and_edits_texts() {
    let mut a = Replica::<Document>::new(1);
    let _ = a.edit(|doc| {
        doc.text("body").push("Hello");
        doc.map("notes").text(7u8).push("note");
        doc.text("body").insert(5, ", world");
    });
    let body = a.state.text("body").unwrap();
    assert_eq!(
        (body.to_string().as_str(), a.state.get("body", Kind::Text).unwrap().kind()),
        ("Hello, world", Kind::Text)
    );
    assert_eq!(a.state.map("notes").unwrap().text(7u8).map(Text::to_string).as_deref(), Some("note"));
    let _ = a.edit(|doc| done(doc.remove("body")));
    assert!(a.state.text("body").is_none());
}

/// The column of one text with these branches (above, hook, elements), as a delta.
fn read(heads: &[u64], rows: &[[u64; 3]], text: &[u8]) -> Result<Delta<Text>, DecodeErrorKind> {
    let ids = Ids::ascending([id(1)]);
    let mut to = Encoder::new(&ids);
    to.byte(Kind::Text as u8);
    // One replica, the first one of the table.
    [1, 1, heads.len() as u64].into_iter().for_each(|int| to.varint(int));
    heads.iter().zip([&0].into_iter().chain(heads)).for_each(|(head, before)| to.varint((head - before) << 1));
    for (number, [above, hook, elements]) in (1..).zip(rows) {
        to.zigzag(number - *above as i64);
        to.varint(*hook);
        if hook & 1 == 1 {
            to.zigzag(0);
        }
        to.varint(*elements);
    }
    to.byte(0);
    to.bytes(text);
    let bytes = to.into_bytes();
    Delta::read_entries_from(&mut Decoder::new(&bytes, &ids)).map_err(|error| error.kind)
}

#[test]
fn s38_hostile_bytes() {
    const RIGHT: u64 = 2;
    let delta = read(&[1, 5], &[[0, RIGHT, 4 << 1], [1, 2 << 2, 1 << 1]], b"abXcd").unwrap();
    let mut text = Causal::<Text>::new();
    text.merge(delta);
    assert_eq!(*text, "abXcd");
    // Branches that hang on themselves, on each other, or on none that there is.
    assert_eq!(read(&[1], &[[1, RIGHT, 1 << 1]], b"a").unwrap_err(), DecodeErrorKind::TooDeep);
    assert_eq!(read(&[1, 5], &[[2, RIGHT, 2], [1, RIGHT, 2]], b"ab").unwrap_err(), DecodeErrorKind::TooDeep);
    assert_eq!(read(&[1], &[[7, RIGHT, 2]], b"a").unwrap_err(), DecodeErrorKind::TooLarge);
    // One that hangs deeper than any writer goes.
    let heads: Vec<u64> = (0..2_000).map(|n| 1 + 2 * n).collect();
    let rows: Vec<[u64; 3]> =
        (0..2_000).map(|n| [n, RIGHT, u64::from(n == 1_999) * 2 + u64::from(n < 1_999)]).collect();
    assert_eq!(read(&heads, &rows, b"a").unwrap_err(), DecodeErrorKind::TooDeep);
    assert!(read(&heads[1_000..], &rows[..1_000], b"").is_err());
    // The same branch twice; one that nothing needs; elements that are no dots, or more than there are bytes.
    assert_eq!(read(&[1, 1], &[[0, RIGHT, 2], [0, RIGHT, 2]], b"ab").unwrap_err(), DecodeErrorKind::KeyTwice);
    assert_eq!(read(&[1, 5], &[[0, RIGHT, 2], [0, RIGHT, 1]], b"a").unwrap_err(), DecodeErrorKind::NotCanonical);
    assert_eq!(read(&[1 << 48], &[[0, RIGHT, 4]], b"ab").unwrap_err(), DecodeErrorKind::Counter);
    assert_eq!(read(&[1], &[[0, RIGHT, u64::MAX]], b"a").unwrap_err(), DecodeErrorKind::TooShort);
    assert_eq!(read(&[1], &[[0, u64::MAX, 2]], b"a").unwrap_err(), DecodeErrorKind::TooLarge);
    // Two elements under one dot; fewer letters than elements; half a letter.
    assert_eq!(read(&[1, 2], &[[0, RIGHT, 4], [0, RIGHT, 2]], b"abc").unwrap_err(), DecodeErrorKind::DotTwice);
    assert_eq!(read(&[1], &[[0, RIGHT, 4]], b"a").unwrap_err(), DecodeErrorKind::NotCanonical);
    assert_eq!(read(&[1], &[[0, RIGHT, 2]], &[0xc3]).unwrap_err(), DecodeErrorKind::NotText);
}

#[test]
fn s38_hostile_bytes_of_restored_text() {
    const RIGHT: u64 = 2;
    const SAME: u64 = 3;
    let (original, restored) = ([0, RIGHT, 3 << 1], [1, 1 << 2 | SAME, 3 << 1]);
    let mut text = Causal::<Text>::new();
    text.merge(read(&[1, 5], &[original, restored], b"aBCDbc").unwrap());
    assert_eq!((text.to_string().as_str(), text.live_len()), ("aBCD", 6));
    // Covered letters are missing; the root has no text; nothing hangs on restored text.
    assert_eq!(read(&[1, 5], &[original, restored], b"aBCD").unwrap_err(), DecodeErrorKind::NotCanonical);
    assert_eq!(read(&[1], &[[0, SAME, 2]], b"a").unwrap_err(), DecodeErrorKind::NotCanonical);
    for hook in [RIGHT, SAME] {
        let read = read(&[1, 5, 9], &[[0, RIGHT, 1], restored, [2, hook, 2]], b"abcd");
        assert_eq!(read.unwrap_err(), DecodeErrorKind::NotCanonical);
    }
    // Places that no original can have.
    let far = [1, (u64::from(u32::MAX) - 1) << 2 | SAME, 2 << 1];
    assert_eq!(read(&[1, 5], &[[0, RIGHT, 1], far], b"ab").unwrap_err(), DecodeErrorKind::Counter);
    assert_eq!(read(&[1, 1 << 48], &[[2, SAME, 4], [0, RIGHT, 1]], b"ab").unwrap_err(), DecodeErrorKind::Counter);
}

#[test]
fn s38_a_million_branches_on_each_other() {
    const COUNT: u64 = 1_000_000;
    let heads: Vec<u64> = (1..=COUNT).collect();
    // Each hangs on the one before, or on the next one.
    for step in [0, 2] {
        let rows: Vec<_> = (0..COUNT).map(|n| [(n + step) % (COUNT + 1), 2, 1 + u64::from(n + 1 == COUNT)]).collect();
        assert_eq!(read(&heads, &rows, b"a").unwrap_err(), DecodeErrorKind::TooDeep);
    }
}

/// Formatting has its place in the bytes already. This version must refuse it, not drop it.
#[test]
fn a_text_with_marks_is_refused() {
    let mut bytes = Replica::<Text>::new(1).edit(|text| text.push("bold")).encode();
    let marks = bytes.windows(6).position(|bytes| bytes == b"\0\x04bold").expect("no marks, and then the text");
    bytes[marks] = 1;
    assert_eq!(Delta::<Text>::decode(&bytes).unwrap_err().kind, DecodeErrorKind::Unknown(1));
}

/// Two replicas write under one id by mistake: one dot, two letters in two places. Everybody keeps the same one.
#[test]
fn an_id_used_twice_does_not_tear_texts_apart() {
    let mut a = Replica::<Text>::new(1);
    let base = a.edit(|text| text.push("base"));
    let mut twin = Replica::<Text> { writer: Writer::resume(id(1), 4), state: a.state.clone() };
    let ours = a.edit(|text| letter_by_letter(text, 2, "one"));
    let theirs = twin.edit(|text| letter_by_letter(text, 0, "other"));
    let more = a.edit(|text| text.push("!"));
    let merged = |deltas: [&Delta<Text>; 4]| {
        let mut state = Causal::<Text>::new();
        deltas.into_iter().for_each(|delta| done(state.merge(delta)));
        state.validate().unwrap();
        state
    };
    let one = merged([&base, &ours, &theirs, &more]);
    let other = merged([&more, &theirs, &ours, &base]);
    assert_eq!((one.to_string(), one.encode()), (other.to_string(), other.encode()));
}
