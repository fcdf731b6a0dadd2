//! Which result of a migration stays, what it has missed, and versions from before it.

use std::collections::BTreeSet;

use crdt_core::changes::Step;
use crdt_core::conflicts::{Conflict, ConflictWatch};
use crdt_core::dot_store::DotStore;
use crdt_core::laws::op::below;
use crdt_core::migrations::{Migration, Migrator};
use crdt_core::{Causal, EditError, LwwRegister, Merge, OrSet, ReplicaId, Text, Timestamp, Writer};
use crdt_test_cases::few_or_full;
use quickcheck::Gen;

crdt_core::fields! { struct Old { tags: OrSet<u64> } }
crdt_core::fields! { struct Before { tags: OrSet<u64>, zoom: LwwRegister<u64> } }
crdt_core::fields! { struct Shown { line: Text, zoom: LwwRegister<u64> } }
crdt_core::fields! { struct Note { tags: OrSet<u64>, line: Text, zoom: LwwRegister<u64> } }

#[derive(Clone)]
struct Device(Causal<Note>);

fn migration() -> Migration {
    Migration::named("tags as a line")
}

fn migrator() -> Migrator {
    Migrator::new(migration()).reading(Old::plain_shape())
}

fn line_of(note: &Note) -> String {
    note.tags().iter().collect::<BTreeSet<_>>().into_iter().map(|tag| format!("{tag};")).collect()
}

impl Device {
    fn with(tags: &[u64]) -> Self {
        let mut device = Self(Causal::new());
        tags.iter().for_each(|tag| device.edit(1, |note| _ = note.tags().insert(*tag)));
        device
    }

    fn edit(&mut self, writer: u128, f: impl FnOnce(&mut <Note as DotStore>::Cursor<'_>)) {
        let _ = self.0.edit(&mut Writer::new(ReplicaId::from_u128(u128::MAX / 2 + writer)), f);
    }

    fn migrate(&mut self, migrator: &Migrator) {
        let line = line_of(&self.0);
        let written = migrator.run(&self.0, |new| {
            new.line().push(&line);
            Ok::<_, EditError>(())
        });
        self.0.merge(written.unwrap());
    }

    fn line(&self) -> String {
        self.0.line().to_string()
    }
}

/// The laptop has missed a removal. Its result is the longer and the earlier one.
fn office_and_laptop(tags: &[u64]) -> [Device; 2] {
    let mut laptop = Device::with(tags);
    let mut office = laptop.clone();
    office.edit(1, |note| _ = note.tags().remove(&tags[0]));
    laptop.migrate(&migrator().at(1));
    office.migrate(&migrator().at(2));
    [office, laptop]
}

#[test]
fn a_result_that_has_seen_a_removal_wins_even_if_it_is_empty() {
    for (tags, line) in [(&[7, 8][..], "8;"), (&[7], "")] {
        let [mut office, laptop] = office_and_laptop(tags);
        office.0.merge(laptop.0);
        assert_eq!(migrator().replaced(&office.0)[0].line().to_string(), format!("7;{line}"));
        office.migrate(&migrator());
        assert_eq!(office.line(), line);
    }
}

#[test]
fn an_edited_result_stays_against_a_later_one_that_has_seen_more() {
    let (mut office, mut laptop) = (Device::with(&[7]), Device::with(&[7, 8]));
    office.migrate(&migrator().at(1));
    office.edit(2, |note| {
        note.line().push("a week of notes");
    });
    laptop.migrate(&migrator().at(2));
    laptop.0.merge(office.0);
    for _ in 0..2 {
        laptop.migrate(&migrator().at(3));
        assert_eq!(laptop.line(), "7;a week of notes");
    }
    assert!(migrator().missed(&laptop.0).unwrap().written.tags().contains(&8));
}

#[test]
fn of_two_edited_results_the_one_stays_that_hides_fewer_edits() {
    for (office_ms, laptop_ms) in [(1, 2), (2, 1)] {
        for (laptop_tags, line) in [(&[7, 8][..], "7;four"), (&[7, 8, 9, 10, 11], "8;9;10;11;")] {
            let mut office = Device::with(&[7]);
            office.migrate(&migrator().at(office_ms));
            office.edit(2, |note| note.line().push("four"));
            let mut laptop = Device::with(laptop_tags);
            laptop.migrate(&migrator().at(laptop_ms));
            laptop.edit(3, |note| note.line().remove(0..2));

            laptop.0.merge(office.0);
            for _ in 0..2 {
                laptop.migrate(&migrator().at(3));
                // What was typed into a replaced text stays.
                assert_eq!(laptop.line().replace("four", ""), line.replace("four", ""));
            }
        }
    }
}

#[test]
fn an_unedited_result_gives_way_to_more_old_data() {
    let mut device = Device::with(&[7, 8]);
    device.migrate(&migrator());
    device.edit(1, |note| _ = note.tags().insert(9u64));
    device.migrate(&migrator());
    assert_eq!(device.line(), "7;8;9;");
    device.edit(1, |note| _ = note.tags().remove(&7));
    device.migrate(&migrator());
    assert_eq!(device.line(), "8;9;");
    assert!(migrator().missed(&device.0).is_none());
}

#[test]
fn a_result_stays_once_it_is_edited_or_dismissed_or_its_old_field_is_cleared() {
    let stories: [fn(&mut Device); 3] = [
        |device| {
            device.edit(2, |note| note.line().push("!"));
            device.edit(1, |note| _ = note.tags().insert(8u64));
        },
        |device| {
            device.edit(1, |note| _ = note.tags().insert(8u64));
            device.0.merge(migrator().dismiss(&device.0));
            device.edit(1, |note| _ = note.tags().insert(9u64));
        },
        |device| device.edit(1, |note| _ = note.tags().remove(&7)),
    ];
    for story in stories {
        let mut device = Device::with(&[7]);
        device.migrate(&migrator());
        story(&mut device);
        let line = device.line();
        device.migrate(&migrator());
        assert_eq!(device.line(), line);
        assert!(migrator().missed(&device.0).is_some());
    }
}

#[test]
fn an_old_edit_that_does_not_change_the_result_keeps_concurrent_edits_of_it() {
    let mut office = Device::with(&[7, 8]);
    office.migrate(&migrator());
    let mut laptop = office.clone();
    laptop.edit(2, |note| note.line().remove(0..2));
    office.edit(1, |note| _ = note.tags().remove(&8));
    office.edit(1, |note| _ = note.tags().insert(8u64));
    office.migrate(&migrator());
    office.0.merge(laptop.0);
    assert_eq!(office.line(), "8;");
    assert!(migrator().missed(&office.0).is_none());
}

#[test]
fn an_old_client_that_goes_on_editing_leaves_few_results() {
    let mut device = Device::with(&[]);
    for tag in 0..100u64 {
        device.edit(1, |note| _ = note.tags().insert(tag));
        device.migrate(&migrator());
    }
    let replaced = migrator().removed_results(device.0.seen());
    assert!((32..40).contains(&replaced), "{replaced} results were replaced");
    assert!(migrator().missed(&device.0).unwrap().written.tags().contains(&99));
}

#[test]
fn a_deletion_in_a_replaced_result_is_reported_with_its_field_and_comes_back() {
    let (mut office, mut laptop) = (Device::with(&[7, 8]), Device::with(&[7, 8, 9, 10, 11]));
    laptop.migrate(&migrator().at(1));
    office.migrate(&migrator().at(2));
    office.edit(2, |note| {
        note.line().remove(0..2);
    });
    laptop.0.merge(office.0.clone());
    laptop.migrate(&migrator().at(3));

    let (mut watch, delta) = (ConflictWatch::new(Note::plain_shape()), laptop.0.into_delta());
    let merging = ConflictWatch::before(&office.0, &delta);
    office.0.merge(&delta);
    let conflicts = Migration::conflicts_after(&mut watch, &office.0, &merging, None);
    let [conflict] = &conflicts[..] else { panic!("{conflicts:?}") };
    assert_eq!([&conflict.written, &conflict.shown].map(|it| it.to_value()), ["8;".into(), "7;8;9;10;11;".into()]);
    let recall = |state: &Causal<Note>| {
        ConflictWatch::new(Note::plain_shape()).recall(state, std::slice::from_ref(&conflict.edit))
    };
    assert_eq!(recall(&office.0), conflicts);
    office.edit(2, |note| conflict.write_again(note, Timestamp::new(4, 0)).unwrap());
    office.migrate(&migrator().at(5));
    assert_eq!((office.line().as_str(), recall(&office.0)), ("8;", Vec::new()));
}

#[test]
fn a_replaced_result_that_comes_back_replaces_a_third_one() {
    let [mut office, mut laptop, mut phone] =
        [&[7, 8][..], &[7, 8, 9, 10, 11], &[7, 8, 9, 10, 11, 12]].map(Device::with);
    phone.migrate(&migrator().at(1));
    laptop.migrate(&migrator().at(2));
    office.migrate(&migrator().at(3));
    office.edit(2, |note| {
        note.line().remove(0..2);
    });
    laptop.0.merge(office.0.clone());
    laptop.migrate(&migrator().at(4));
    let (mut watch, delta) = (ConflictWatch::new(Note::plain_shape()), laptop.0.into_delta());
    let merging = ConflictWatch::before(&office.0, &delta);
    office.0.merge(&delta);
    let conflict = Migration::conflicts_after(&mut watch, &office.0, &merging, None).remove(0);

    office.0.merge(phone.0);
    office.migrate(&migrator().at(5));
    assert_eq!(office.line(), "7;8;9;10;11;12;");
    office.edit(2, |note| conflict.write_again(note, Timestamp::new(6, 0)).unwrap());
    assert_eq!(office.line(), "8;");
    assert_eq!(
        [Note::plain_shape(), Old::plain_shape()].map(|it| Conflict::is_outside(&it, &conflict.edit)),
        [false, true]
    );
}

#[test]
fn edits_of_an_old_field_that_still_shows_are_not_missed() {
    let all = Migrator::new(migration()).reading(Before::plain_shape());
    let (dropped, mut device) = (all.clone().keeping(&Shown::plain_shape()), Device::with(&[7]));
    device.migrate(&dropped);
    device.edit(1, |note| note.zoom().write(Timestamp::new(1, 0), 2u64));
    assert!(all.missed(&device.0).is_some() && dropped.missed(&device.0).is_none());
}

#[test]
fn settling_by_the_seen_dots_keeps_the_result_that_has_seen_more_edits() {
    let [mut office, laptop] = office_and_laptop(&[7, 8]);
    office.0.merge(laptop.0);
    office.0.merge(migration().settle::<Note>(office.0.seen()));
    assert_eq!(office.line(), "8;");
}

#[test]
fn a_data_type_that_is_no_struct_keeps_the_result_that_has_seen_more_edits() {
    let mut office = Causal::<Text>::new();
    let mut laptop = office.clone();
    office.mark(&mut Writer::new(ReplicaId::from_u128(1)));
    let migrate = |text: &mut Causal<Text>, words: &str| {
        let written = migration().run(text, |new| {
            new.push(words);
            Ok::<_, EditError>(())
        });
        text.merge(written.unwrap());
    };
    migrate(&mut office, "new");
    migrate(&mut laptop, "older and longer");
    office.merge(laptop);
    migrate(&mut office, "a third");
    assert_eq!(office.to_string(), "new");
}

#[test]
fn a_restore_leaves_a_field_that_is_newer_than_the_version_unless_that_was_migrated() {
    let mut version = Device::with(&[7, 8]);
    let [mut office, _] = office_and_laptop(&[7, 8]);
    let mut skipped = Vec::new();
    office.clone().edit(1, |note| skipped = version.0.restore_into(note));
    assert_eq!(skipped, [[Step::Field("line".into())]]);

    version.migrate(&migrator().for_restore(office.0.seen().clone()));
    office.0.merge(Migrator::drafts(&version.0));
    office.edit(1, |note| skipped = version.0.restore_into(note));
    office.migrate(&migrator());
    assert_eq!((office.line(), skipped), ("7;8;".into(), Vec::new()));
}

#[test]
fn a_restore_stays_although_an_earlier_result_with_the_same_content_was_replaced() {
    let mut version = Device::with(&[7]);
    let mut device = version.clone();
    device.edit(1, |note| _ = note.tags().insert(8u64));
    device.migrate(&migrator());
    device.edit(1, |note| _ = note.tags().insert(9u64));
    device.migrate(&migrator());
    device.edit(1, |note| _ = note.tags().remove(&9));
    device.migrate(&migrator());
    assert_eq!(device.line(), "7;8;");

    version.migrate(&migrator().for_restore(device.0.seen().clone()));
    device.0.merge(Migrator::drafts(&version.0));
    device.edit(1, |note| _ = version.0.restore_into(note));
    device.migrate(&migrator());
    assert_eq!(device.line(), "7;");
}

/// Each device knows which edits of the old field it has seen, by their numbers.
#[test]
fn no_result_stays_that_has_seen_less_than_another_and_all_that_it_lacks_is_missed() {
    let (mut contests, mut misses) = (0, 0);
    for seed in 0..few_or_full(30, 150) {
        let g = &mut Gen::from_size_and_seed(10, seed);
        let (mut devices, mut runs) = (vec![(Device::with(&[100, 101, 102]), BTreeSet::new()); 3], Vec::new());
        let mut migrate = |(device, history): &mut (Device, BTreeSet<u64>), time_ms| {
            let before = device.0.live();
            device.migrate(&migrator().at(time_ms));
            if !device.0.live().is_subset(&before) {
                runs.push((history.clone(), device.line()));
            }
        };
        for step in 0..14 {
            let (at, other) = (below(g, 3), devices[below(g, 3)].clone());
            let (device, history) = &mut devices[at];
            let oldest = device.0.tags().iter().min().copied();
            match (below(g, 6), oldest) {
                (0, _) => {
                    device.edit(at as u128 + 2, |note| _ = note.tags().insert(200 + step));
                    history.insert(step);
                }
                (1, Some(tag)) => {
                    device.edit(at as u128 + 2, |note| _ = note.tags().remove(&tag));
                    history.insert(tag);
                }
                (2, _) => {
                    (0..9).for_each(|n| device.edit(at as u128 + 2, |it| it.zoom().write(Timestamp::new(n, 0), n)))
                }
                (3, _) => {
                    device.0.merge(other.0.0);
                    history.extend(other.1);
                }
                _ => migrate(&mut devices[at], below(g, 100) as u64),
            }
        }

        // An unedited result follows the old data. So the history also ends in a second way, in which all have edited theirs.
        let mut edited = Device::with(&[]);
        for (at, (mut device, _)) in devices.clone().into_iter().enumerate() {
            device.edit(at as u128 + 2, |note| note.line().push(" and a week of notes"));
            edited.0.merge(device.0);
        }
        (0..2).for_each(|_| edited.migrate(&migrator().at(100)));

        for round in 0..6 {
            for other in devices.clone() {
                devices[round % 3].0.0.merge(other.0.0);
                devices[round % 3].1.extend(other.1);
            }
            migrate(&mut devices[round % 3], 100);
        }
        let (device, line) = (&devices[0].0, devices[0].0.line());
        assert!(devices.iter().all(|other| other.0.0 == device.0), "seed {seed}");
        let is_outdated = |seen: &BTreeSet<u64>| {
            runs.iter().any(|(more, other)| *other != line && seen.is_subset(more) && seen != more)
        };
        assert!(runs.iter().any(|(seen, own)| *own == line && !is_outdated(seen)), "seed {seed}: {line} of {runs:?}");
        for device in [device, &edited] {
            let missed = migrator().missed(&device.0);
            for tag in device.0.tags().iter() {
                let is_missed = missed.as_ref().is_some_and(|missed| missed.written.tags().contains(tag));
                assert_ne!(device.line().contains(&format!("{tag};")), is_missed, "seed {seed}: {tag}");
            }
            misses += usize::from(missed.is_some());
        }
        assert!(line == line_of(&device.0) || migrator().missed(&device.0).is_some(), "seed {seed}");
        contests += usize::from(runs.iter().any(|(_, other)| *other != line));
    }
    let floor = few_or_full(0, 50);
    assert!(contests > floor && misses > floor, "{contests} contests, {misses} misses");
}
