//! A migration that a release has run does not run again.

use crdt_core::dot_store::DotStore as _;
use crdt_core::migrations::{Migration, Migrator};
use crdt_core::{Causal, EditError, LwwRegister, Merge as _, Text};

use super::samples::Samples;

crdt_core::fields! { struct Old { name: LwwRegister<String> } }
crdt_core::fields! { struct Note { name: LwwRegister<String>, title: Text } }

const NAME: &str = "title as text";

fn note(samples: &Samples, stage: &str) -> Causal<Note> {
    Causal::decode(&samples.bytes(&format!("migration.{stage}"))).unwrap()
}

fn migrated(mut note: Causal<Note>) -> Causal<Note> {
    let name = note.name().get().cloned().unwrap();
    note.merge(
        Migration::named(NAME)
            .run(&note, |new| {
                new.title().push(&name);
                Ok::<_, EditError>(())
            })
            .unwrap(),
    );
    note
}

#[test]
fn a_migrated_field_keeps_its_content_when_the_migration_is_called_again() {
    for samples in Samples::since_fourth() {
        for (stage, title) in [("after", "Plan"), ("settled", "Plan for May!")] {
            let note = note(&samples, stage);
            assert!(Migration::named(NAME).has_run(note.seen()));
            assert_eq!(note.title().to_string(), title);
            assert_eq!(migrated(note).title().to_string(), title);
        }
    }
}

#[test]
fn a_migration_that_a_release_and_this_version_both_run_counts_once() {
    for samples in Samples::since_fourth() {
        let mut both = migrated(note(&samples, "before"));
        assert_eq!(both.title().to_string(), "Plan");
        both.merge(note(&samples, "after"));
        assert_eq!(migrated(both).title().to_string(), "Plan");
    }
}

#[test]
fn an_edit_that_a_result_has_missed_is_reported_until_it_is_dismissed() {
    let migrator = Migrator::new(Migration::named(NAME)).reading(Old::plain_shape());
    for samples in Samples::since_fifth() {
        let [missed, dismissed] = ["missed", "dismissed"].map(|stage| note(&samples, stage));
        assert_eq!(missed.title().to_string(), "Plan!");
        assert_eq!(migrator.missed(&missed).unwrap().written.name().get().unwrap(), "Late");
        assert_eq!(dismissed.title().to_string(), "Plan!");
        assert!(migrator.missed(&dismissed).is_none());
    }
}
