//! PostgreSQL with more than one server.

use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};

use crdt_sync::ScopeId;
use crdt_sync::drive::sequencer::{Postgres, Sequencer as _};

use super::SOON;
use super::database::{Database, Kind, program};
use crate::PATIENCE;

const SCOPE: ScopeId = ScopeId::from_bytes([4; 16]);
const WAITING: &str = "from pg_stat_activity where wait_event = 'SyncRep'";

pub(super) fn sql(server: &Database, statement: &str) -> String {
    let output = Command::new(program("psql")).args(["-XAtc", statement, &server.address]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn until(mut done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !done() {
        assert!(start.elapsed() < PATIENCE);
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn restart_with_standby(server: &mut Database, name: &str) {
    sql(server, &format!("alter system set synchronous_standby_names = '{name}'"));
    server.kill();
    server.launch();
}

/// A transaction that waits for a standby becomes visible if its wait is cancelled, or the primary restarts. A failover
/// would still lose it.
#[test]
#[ignore = "needs PostgreSQL"]
fn an_entry_that_the_synchronous_standby_lacks_is_neither_confirmed_nor_read() {
    let mut server = Database::start(Kind::Postgres);
    let address = server.address.clone();
    let client = || Postgres::new(&address).unwrap();
    restart_with_standby(&mut server, "absent");
    std::thread::scope(|scope| {
        let append = scope.spawn(|| client().append(SCOPE, 0, 1, b"ada", PATIENCE));
        until(|| sql(&server, &format!("select pg_cancel_backend(pid) {WAITING}")).contains('t'));
        assert!(append.join().unwrap().unwrap_err().to_string().contains("standby"));
    });
    restart_with_standby(&mut server, "absent");
    assert_eq!(sql(&server, "select head from crdt_heads").trim(), "1");
    assert!(client().read(SCOPE, 0, 1, 3 * SOON).is_err());

    restart_with_standby(&mut server, "");
    assert_eq!(client().read(SCOPE, 0, 1, PATIENCE).unwrap().entries, [b"ada"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_entry_that_the_synchronous_standby_has_is_read() {
    let mut server = Database::start(Kind::Postgres);
    restart_with_standby(&mut server, "pg_receivewal");
    let folder = tempfile::tempdir().unwrap();
    let mut standby = Command::new(program("pg_receivewal"));
    standby.args(["--synchronous", "--no-loop", "-d", &server.address, "-D"]).arg(folder.path());
    let mut standby = standby.spawn().unwrap();
    let [mut writer, mut reader] = [(); 2].map(|()| Postgres::new(&server.address).unwrap());
    assert!(writer.append(SCOPE, 0, 1, b"ada", PATIENCE).unwrap());
    assert_eq!(reader.read(SCOPE, 0, 1, PATIENCE).unwrap().entries, [b"ada"]);
    standby.kill().unwrap();
    standby.wait().unwrap();
    // Both know that this head is safe, so they need no standby to read it again.
    for mut client in [writer, reader] {
        assert_eq!(client.read(SCOPE, 0, 1, PATIENCE).unwrap().head, 1);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_frozen_first_host_does_not_hide_the_second() {
    let (server, frozen) = (Database::start(Kind::Postgres), TcpListener::bind("127.0.0.1:0").unwrap());
    let both = server.address.replace('@', &format!("@{},", frozen.local_addr().unwrap()));
    let mut client = Postgres::new(&both).unwrap();
    assert!(client.read(SCOPE, 0, 1, SOON).is_err());
    client.read(SCOPE, 0, 1, PATIENCE).unwrap();
    frozen.set_nonblocking(true).unwrap();
    assert_eq!(frozen.incoming().map_while(Result::ok).count(), 1, "the second call began at the second host");
    // A call with time enough gets past it.
    Postgres::new(&both).unwrap().read(SCOPE, 0, 1, PATIENCE).unwrap();
}
