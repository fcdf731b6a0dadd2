//! The migrations of a `Doc`, and its versions from before them.

use crdt_core::dot_store::DotStore as _;
use crdt_sync::app::*;

crdt_core::fields! { struct Old { name: LwwRegister<String> } }
crdt_core::fields! { struct Note { name: LwwRegister<String>, title: Text } }

#[test]
fn a_version_is_migrated_for_a_view_and_a_restore_and_a_late_edit_is_missed() {
    let folder = tempfile::tempdir().unwrap();
    let documents = Documents::new(folder.path(), None).unwrap();
    let doc = documents.open::<Note>("plan").wait().unwrap();
    let rename = |name: &str| doc.edit(|note, now| note.name().write(now, name)).wait().unwrap();
    let title = || doc.read(|note| note.title().to_string());
    let migrate = || {
        let wrote = doc.migrate("title", Old::plain_shape(), |old, new| {
            new.title().push(old.name().get().map_or("", String::as_str));
            Ok(())
        });
        wrote.unwrap()
    };
    rename("Draft");
    let draft = doc.versions().save(None).wait().unwrap();
    rename("Plan");
    assert_eq!([migrate(), migrate()], [true, false]);
    assert!(title() == "Plan" && doc.missed("title").is_none());

    rename("Late");
    assert_eq!(doc.missed("title").unwrap().written.name().get().unwrap(), "Late");
    doc.dismiss_missed("title");
    assert!(doc.missed("title").is_none());

    assert_eq!(doc.versions().view(draft).wait().unwrap().title().to_string(), "Draft");
    assert!(doc.versions().restore(draft).wait().unwrap().is_empty());
    assert!(!migrate() && title() == "Draft");
}

#[test]
fn a_replaced_result_is_taken_once() {
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let documents = folders.each_ref().map(|folder| Documents::new(folder.path(), None).unwrap());
    let [office, laptop] = documents.each_ref().map(|all| all.open::<Note>("plan").wait().unwrap());
    let carry = |from: &Doc<Note>, to: &Doc<Note>| {
        to.node().import(&from.node().export_all().unwrap().wait().unwrap()).unwrap().wait().unwrap();
    };
    let migrate = |doc: &Doc<Note>| {
        let wrote = doc.migrate("title", Old::plain_shape(), |old, new| {
            new.title().push(old.name().get().map_or("", String::as_str));
            Ok(())
        });
        wrote.unwrap()
    };
    office.edit(|note, now| note.name().write(now, "Draft")).wait().unwrap();
    carry(&office, &laptop);
    laptop.edit(|note, now| note.name().write(now, "Plan")).wait().unwrap();
    assert!(migrate(&laptop) && migrate(&office) && office.take_replaced("title").is_empty());

    carry(&laptop, &office);
    // The second call replaces nothing, and keeps what the first one has.
    migrate(&office);
    migrate(&office);
    let replaced: Vec<_> = office.take_replaced("title").iter().map(|note| note.title().to_string()).collect();
    assert_eq!(replaced, ["Draft"]);
    assert_eq!(office.read(|note| note.title().to_string()), "Plan");
    assert!(office.take_replaced("title").is_empty() && office.take_replaced("other").is_empty());
}
