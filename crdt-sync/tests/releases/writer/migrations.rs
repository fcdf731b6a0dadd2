//! A field that a migration has filled: by one replica, and by two whose old data differed.

use crdt_core::dot_store::DotStore as _;
use crdt_core::migrations::{Migration, Migrator};
use crdt_core::{Causal, EditError, LwwRegister, Merge as _, Text, Timestamp, Writer};

use crate::common::id;
use crate::save;

crdt_core::fields! { struct Old { name: LwwRegister<String> } }
crdt_core::fields! { struct Note { name: LwwRegister<String>, title: Text } }

fn migrated(mut note: Causal<Note>) -> Causal<Note> {
    let name = note.name().get().cloned().unwrap();
    let filled = Migration::named("title as text").run(&note, |new| Ok::<_, EditError>(new.title().push(&name)));
    note.merge(filled.unwrap());
    note
}

pub(crate) fn write() {
    let (mut note, mut writer) = (Causal::<Note>::new(), Writer::new(id(1)));
    let _ = note.edit(&mut writer, |note| note.name().write(Timestamp::new(1, 0), "Plan"));
    save("migration.before", note.encode());
    let mut first = migrated(note.clone());
    save("migration.after", first.encode());

    let _ = note.edit(&mut writer, |note| note.name().write(Timestamp::new(2, 0), "Plan for May"));
    first.merge(migrated(note));
    let mut settled = migrated(first);
    let _ = settled.edit(&mut writer, |note| note.title().push("!"));
    save("migration.settled", settled.encode());
}

/// A result records which old edits it has seen. An old client edits afterwards, and a user dismisses the notice.
pub(crate) fn write_with_missed_edits() {
    let migrator = Migrator::new(Migration::named("title as text")).reading(Old::plain_shape()).at(1_000);
    let mut note = Causal::<Note>::new();
    let mut old_client = Writer::new(id(1));
    let _ = note.edit(&mut old_client, |note| note.name().write(Timestamp::new(1, 0), "Plan"));
    note.merge(migrator.run(&note, |new| Ok::<_, EditError>(new.title().push("Plan"))).unwrap());

    let _ = note.edit(&mut Writer::new(id(2)), |note| note.title().push("!"));
    let _ = note.edit(&mut old_client, |note| note.name().write(Timestamp::new(2, 0), "Late"));
    save("migration.missed", note.encode());

    note.merge(migrator.dismiss(&note));
    save("migration.dismissed", note.encode());
}
