//! PostgreSQL as hosts set it up: with TLS, and with a role that may create nothing.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};

use crdt_sync::ScopeId;
use crdt_sync::drive::sequencer::{Postgres, Sequencer as _};

use super::database::{Database, Kind};
use super::failover::sql;
use crate::PATIENCE;

const SCOPE: ScopeId = ScopeId::from_bytes([5; 16]);
const WORKS: &str = "it works";

fn outcome(address: &str) -> String {
    let read = Postgres::new(address).and_then(|mut client| client.read(SCOPE, 0, 1, PATIENCE));
    read.map_or_else(|error| error.to_string(), |_| WORKS.to_owned())
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_ordinary_role_works_with_the_grants_of_the_manual_and_over_tls() {
    let server = Database::start(Kind::Postgres);
    the_grants_of_the_manual_are_enough(&server);
    each_sslmode_checks_what_libpq_checks(&server);
}

fn the_grants_of_the_manual_are_enough(server: &Database) {
    sql(server, "drop table crdt_heads, crdt_entries; revoke create on schema public from public; create user shop");
    let address = server.address.replace("postgres@", "shop@") + "/postgres";
    assert!(outcome(&address).contains("docs/operation/sequencers.md"));
    let mut blocks = include_str!("../../../../docs/operation/sequencers.md").split("```");
    sql(server, blocks.find_map(|block| block.strip_prefix("sql")).unwrap());
    let mut client = Postgres::new(&address).unwrap();
    (0..2).for_each(|at| assert_eq!(client.append(SCOPE, at, at + 1, b"ada", PATIENCE), Ok(true)));
    client.trim(SCOPE, 2, PATIENCE).unwrap();
    assert_eq!(client.read(SCOPE, 0, 9, PATIENCE).unwrap().entries, [b"ada"]);
}

fn each_sslmode_checks_what_libpq_checks(server: &Database) {
    let data = server.folder.path().join("data");
    let write = |name: &str, text: &str| {
        let file = data.join(name);
        fs::write(&file, text).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
        chown(&file, Some(data.metadata().unwrap().uid()), None).unwrap();
        file.display().to_string()
    };
    let [made, other] = [(); 2].map(|()| rcgen::generate_simple_self_signed(["db.test".to_owned()]).unwrap());
    let (ours, theirs) = (write("server.crt", &made.cert.pem()), write("other.crt", &other.cert.pem()));
    let key = write("server.key", &made.signing_key.serialize_pem());
    let (ip, port) = server.address.split_once('@').unwrap().1.split_once(':').unwrap();
    let with = |options: &str| outcome(&format!("hostaddr={ip} port={port} user=postgres dbname=postgres {options}"));
    assert!(with("sslmode=require").contains("does not support TLS"));

    write("postgresql.auto.conf", "ssl = on\nssl_ca_file = 'server.crt'\n");
    write("pg_hba.conf", "hostssl all postgres all trust\nhostssl all shop all trust clientcert=verify-ca\n");
    sql(server, "select pg_reload_conf()");
    super::soon(|| with("sslmode=disable").contains("pg_hba.conf"));
    for (options, expected) in [
        (String::new(), WORKS),
        ("sslmode=require".to_owned(), WORKS),
        (format!("sslmode=require sslrootcert={theirs}"), "invalid peer certificate"),
        (format!("sslmode=verify-ca sslrootcert={ours}"), WORKS),
        (format!("sslmode=verify-ca sslrootcert={theirs}"), "invalid peer certificate"),
        (format!("sslmode=verify-full sslrootcert={ours}"), "not valid for name"),
        (format!("sslmode=verify-full sslrootcert={ours} host=db.test"), WORKS),
        ("sslmode=verify-full host=db.test".to_owned(), "certificate"),
        ("sslrootcert=system host=db.test".to_owned(), "certificate"),
        (format!("sslrootcert={ours}.lost"), "server.crt.lost"),
        ("sslmode=require user=shop".to_owned(), "client certificate"),
        (format!("sslmode=require user=shop sslcert={ours} sslkey={key}"), WORKS),
    ] {
        let told = with(&options);
        assert!(told.contains(expected), "{options}: {told}");
    }

    // A client that has an outdated authority connects once its file is renewed.
    let options = format!("user=postgres dbname=postgres sslmode=verify-ca sslrootcert={theirs}");
    let mut client = Postgres::new(&format!("hostaddr={ip} port={port} {options}")).unwrap();
    assert!(client.read(SCOPE, 0, 1, PATIENCE).is_err());
    write("other.crt", &made.cert.pem());
    client.read(SCOPE, 0, 1, PATIENCE).unwrap();
}
