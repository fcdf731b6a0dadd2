//! NATS as hosts and careful operators set it up: with quotas, permissions, leaf nodes and certificates.

use std::fs;
use std::path::Path;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use crdt_sync::ScopeId;
use crdt_sync::drive::engine::{Engine as _, EngineError, Nats, Ride};
use crdt_sync::drive::websocket;
use crdt_sync::relay::{Relay, RelayConfig};
use futures_util::TryStreamExt as _;
use nkeys::KeyPair;
use serde_json::{Value, json};

use super::server::{ADA, Server, free_port};
use crate::relay::{board, note, relay};
use crate::rides::{LONG, quick, until, visit};
use crate::{config, digest, node};

pub(super) async fn limited(server: &str, account: &str) -> Server {
    let account = format!("shop {{ jetstream {{ {account} }}, users [{{ {ADA} }}] }}");
    Server::with(format!("jetstream {{ STORE, {server} }}, accounts {{ {account} }}")).await
}

/// Appends messages, reads them back, and deletes them.
async fn round_trip(nats: &Nats) -> Result<(), EngineError> {
    let (scope, mut read) = (config().scope, Vec::new());
    for number in 0..10 {
        nats.append(scope, vec![number]).await?;
    }
    let mut pages = nats.follow(scope, 1);
    loop {
        let page = pages.try_next().await?.unwrap();
        read.extend(page.messages.into_iter().flat_map(|(_, message)| message));
        if page.is_end {
            assert_eq!(read, Vec::from_iter(0..10));
            return nats.trim(scope, 10).await;
        }
    }
}

async fn assert_refused(nats: &Nats, words: &str) {
    let told = round_trip(nats).await.unwrap_err().to_string();
    assert!(told.contains(words), "{told}");
}

/// An edit gets from one relay to another, both with these lines in `[engine]`.
async fn relays_share(folder: &Path, lines: &str) {
    let lines = format!("[engine]\n{lines}");
    let (one, two) = (relay(&folder.join("1"), &lines).await, relay(&folder.join("2"), &lines).await);
    let (here, there) = (board("shared"), board("shared"));
    let _links = (websocket::connect(&here, &one.address), websocket::connect(&there, &two.address));
    here.edit(|board| board.notes().entry("hosted").write("yes")).await.unwrap();
    until(|| note(&there, "hosted").is_some()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_full_server_account_or_stream_gets_room_again() {
    for (server, account, max_bytes) in
        [("max_file: 100KB", "", None), ("", "max_file: 100KB", None), ("", "", Some(100_000))]
    {
        let (server, writer, reader, late) = (limited(server, account).await, node(), node(), node());
        let nats = max_bytes.map_or(server.client(), |bytes| server.client().max_bytes(bytes));
        let rides = [visit(&writer, nats.clone(), quick()).await, visit(&reader, nats.clone(), quick()).await];
        for round in 0..25 {
            writer.edit(|names| names.insert((round % 2).to_string().repeat(10_000))).await.unwrap();
            assert!(rides[0].caught_up(LONG).await, "{rides:?}");
        }
        until(|| digest(&reader) == digest(&writer)).await;
        assert!(rides[0].status().last_error.unwrap().is_full(), "{rides:?}");
        drop(rides);
        drop(visit(&late, nats, Ride::default()).await);
        assert_eq!(digest(&late), digest(&writer), "the log alone has everything");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn the_limits_of_an_account_are_kept_or_named() {
    let server = limited("limits { max_request_batch: 3 }", "max_bytes_required: true, max_streams: 1").await;
    assert_refused(&server.client(), "set `max_bytes`").await;
    let nats = server.client().max_bytes(100_000);
    round_trip(&nats).await.unwrap();
    assert!(nats.append(ScopeId::named("another"), vec![1]).await.unwrap_err().to_string().contains("`max_streams`"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn each_missing_permission_is_named() {
    let calls = ["STREAM.CREATE", "STREAM.PURGE", "CONSUMER.CREATE", "CONSUMER.MSG.NEXT"]
        .map(|call| format!("$JS.API.{call}."));
    let all = Vec::from_iter(calls.iter().map(String::as_str).chain(["crdt.", "_INBOX."]));
    for missing in all.iter().copied().map(Some).chain([None]) {
        let rest = Vec::from_iter(all.iter().filter(|it| Some(**it) != missing).map(|it| format!("{it}>")));
        let user = format!("{ADA}, permissions {{ publish: {rest:?}, subscribe: {rest:?} }}");
        let server = Server::with(format!("jetstream {{ STORE }}, authorization {{ users [{{ {user} }}] }}")).await;
        match missing {
            Some(subject) => assert_refused(&server.client(), &format!(" to \"{subject}")).await,
            None => round_trip(&server.client()).await.unwrap(),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_leaf_node_reaches_the_domain_of_its_hub() {
    let (address, folder) = (format!("127.0.0.1:{}", free_port()), tempfile::tempdir().unwrap());
    let _hub = Server::with(format!("jetstream {{ STORE, domain: hub }}, leafnodes {{ listen: '{address}' }}")).await;
    let leaf = Server::with(format!("leafnodes {{ remotes [{{ url: 'nats://{address}' }}] }}")).await;
    relays_share(folder.path(), &format!("nats = '{}'\ndomain = 'hub'", leaf.address())).await;
    assert_refused(&leaf.client(), "`domain`").await;
    round_trip(&leaf.client().domain("hub").unwrap()).await.unwrap();
}

fn jwt(issuer: &KeyPair, subject: &KeyPair, mut claims: Value) -> String {
    claims["version"] = 2.into();
    let body = json!({ "iss": issuer.public_key(), "sub": subject.public_key(), "nats": claims });
    let parts = [json!({ "typ": "JWT", "alg": "ed25519-nkey" }), body];
    let signed = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(issuer.sign(signed.as_bytes()).unwrap()))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn relays_enter_a_hosted_account_with_a_creds_file_and_certificates() {
    let folder = tempfile::tempdir().unwrap();
    let [creds, pem, key] = ["creds", "pem", "key"].map(|name| folder.path().join(name));
    let [operator, system, account, user] =
        [KeyPair::new_operator(), KeyPair::new_account(), KeyPair::new_account(), KeyPair::new_user()];
    let token = jwt(&account, &user, json!({ "type": "user", "subs": -1, "data": -1, "payload": -1 }));
    let block = |name, text| format!("-----BEGIN {name}-----\n{text}\n------END {name}------");
    fs::write(&creds, [block("NATS USER JWT", token), block("USER NKEY SEED", user.seed().unwrap())].join("\n\n"))
        .unwrap();
    let made = crate::endpoint::like_openssl();
    fs::write(&pem, made.cert.pem()).unwrap();
    fs::write(&key, made.signing_key.serialize_pem()).unwrap();
    let limits =
        json!({ "subs": -1, "data": -1, "payload": -1, "conn": -1, "disk_storage": -1, "max_bytes_required": true });
    let settings = json!({
        "operator": jwt(&operator, &operator, json!({ "type": "operator" })),
        "system_account": system.public_key(),
        "resolver": "MEMORY",
        "resolver_preload": {
            system.public_key(): jwt(&operator, &system, json!({ "type": "account" })),
            account.public_key(): jwt(&operator, &account, json!({ "type": "account", "limits": limits })),
        },
        "tls": { "cert_file": pem, "key_file": key, "ca_file": pem, "verify": true },
    });
    let lines = Vec::from_iter(settings.as_object().unwrap().iter().map(|(name, value)| format!("{name}: {value}\n")));
    let server = Server::with(lines.concat() + "jetstream { STORE }").await;

    let address = format!("tls://127.0.0.1:{}", server.port);
    let nats = Nats::new(&address).unwrap().certificate(&pem, &key).unwrap();
    assert_refused(&nats, "certificate").await;
    assert_refused(&nats.authority(&pem).unwrap(), "authorization").await;
    let files = format!("credentials = {creds:?}\nauthority = {pem:?}\ncertificate = {pem:?}\nkey = {key:?}");
    relays_share(folder.path(), &format!("nats = '{address}'\nmax_bytes = 100_000\n{files}")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn the_seed_of_an_nkey_logs_in() {
    let (user, seed) = (KeyPair::new_user(), tempfile::NamedTempFile::new().unwrap());
    fs::write(&seed, user.seed().unwrap() + "\n").unwrap();
    let users = format!("users [{{ nkey: {} }}]", user.public_key());
    let server = Server::with(format!("jetstream {{ STORE }}, authorization {{ {users} }}")).await;
    let nats = Nats::new(&format!("nats://127.0.0.1:{}", server.port)).unwrap();
    round_trip(&nats.clone().credentials(&seed).unwrap()).await.unwrap();
    assert_refused(&nats, "authorization").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_client_with_an_authority_or_a_secure_address_refuses_a_server_without_tls() {
    let (server, pem) = (Server::with("jetstream { STORE }".to_owned()).await, tempfile::NamedTempFile::new().unwrap());
    fs::write(&pem, crate::endpoint::like_openssl().cert.pem()).unwrap();
    let at = |scheme: &str| Nats::new(&format!("{scheme}://127.0.0.1:{}", server.port)).unwrap();
    round_trip(&at("nats")).await.unwrap();
    assert_refused(&at("nats").authority(&pem).unwrap(), "TLS").await;
    assert_refused(&at("tls"), "TLS").await;
}

#[test]
fn a_check_reads_the_files_beside_the_configuration() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("relay.toml");
    fs::write(folder.path().join("word"), "sesame").unwrap();
    for (line, words) in [
        ("credentials = 'word'", "neither a .creds file"),
        ("authority = 'word'", "no certificate"),
        ("certificate = 'word'\nkey = 'word'", "no certificate"),
        ("certificate = 'word'", "need each other"),
        ("domain = 'a.b'", "domain"),
        ("max_bytes = 16", "at least"),
    ] {
        fs::write(&file, format!("others = true\n[engine]\nnats = 'nats://127.0.0.1:1'\n{line}")).unwrap();
        let told = Relay::check(RelayConfig::read(&file).unwrap()).unwrap_err().to_string();
        assert!(told.contains(words) && !told.contains("sesame"), "{told}");
    }
}
