//! The native side of the market stall: what a replica in a terminal does with what it is told.

use crdt_examples::market::bank::Bank;
use crdt_examples::market::goods::Stall;
use crdt_examples::market::pair::Pair;
use crdt_examples::market::{site, terminal};
use crdt_examples::scratch::Scratch;
use crdt_sync::drive::Node;
use crdt_sync::{Config, MemoryStorage, ScopeId};

fn told(lines: &str) -> String {
    let node = Node::<Stall>::open(MemoryStorage::new(), Config::new(ScopeId::named("stall"))).unwrap();
    let mut said = Vec::new();
    terminal::obey(&node, "127.0.0.1:1", lines.as_bytes(), &mut said).unwrap();
    String::from_utf8(said).unwrap()
}

#[test]
fn lines_are_obeyed_in_order() {
    let said = told("like\nshow\nseats add\nshow\n");
    assert_eq!(
        said,
        "ok\n1 likes, 0 seats left, 0 to be sold here\nok\nok\n1 likes, 1 seats left, 1 to be sold here\nok\n"
    );
}

#[test]
fn the_last_seat_is_sold_once() {
    let said = told("seats sell\nseats add\nseats sell\nseats sell\nshow\n");
    let lines: Vec<&str> = said.lines().collect();
    assert!(lines[0].starts_with("no: ") && lines[3].starts_with("no: "), "{said}");
    assert_eq!((lines[1], lines[2]), ("ok", "ok"));
    assert!(said.ends_with("0 seats left, 0 to be sold here\nok\n"), "{said}");
}

#[test]
fn what_is_no_edit_is_refused_and_changes_nothing() {
    let said = told("like\nbytes\nseats paint\nlike it\nbytes\n");
    let lines: Vec<&str> = said.lines().filter(|line| line.starts_with("no: ") || !line.contains(' ')).collect();
    let ["ok", before, "ok", "no: say one of", "no: say one of", after, "ok"] = lines[..] else { panic!("{said}") };
    assert_eq!(before, after);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_was_not_built_is_named() {
    let folder = Scratch::new("crdt-no-page").unwrap();
    let pair = Pair::start(folder.path(), [127, 0, 0, 1].into(), "board".to_owned()).await.unwrap();
    let bank = Bank::new(folder.path(), [127, 0, 0, 1].into(), "bank".to_owned()).await.unwrap();
    let error = site::site(folder.path(), "127.0.0.1:1", "stall", &[], &pair, bank.into()).unwrap_err();
    pair.close().await.unwrap();
    assert!(error.to_string().contains("index.html"), "{error}");
}

#[cfg(feature = "nats")]
mod engine {
    #[test]
    #[ignore = "needs nats-server"]
    fn the_stall_goes_on_when_the_plug_of_nats_is_pulled() {
        let played = crate::example("market").arg("nats").output().unwrap();
        assert!(played.status.success() && played.stdout.ends_with(b"the same bytes.\n"), "{played:?}");
    }
}
