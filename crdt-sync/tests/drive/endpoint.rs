//! Clients in Rust that reach a relay by its URL.

use std::sync::Mutex;
use std::{fs, io};

use crdt_sync::drive::websocket::{self, Endpoint};
use crdt_sync::relay::RelayConfig;
use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::relay::{board, relay};
use super::rights::hook;

const LONG: std::time::Duration = std::time::Duration::from_mins(1);

fn with_errors(endpoint: Endpoint) -> (Endpoint, UnboundedReceiver<String>) {
    let (tell, errors) = unbounded_channel();
    (endpoint.on_error(move |error| drop(tell.send(error.to_string()))), errors)
}

async fn assert_hears(errors: &mut UnboundedReceiver<String>, words: &str) {
    let told = tokio::time::timeout(LONG, errors.recv()).await.unwrap().unwrap();
    assert!(told.contains(words), "{told}");
}

#[tokio::test]
async fn a_client_checks_the_certificate_and_names_its_document_in_the_path() {
    let (folder, node) = (tempfile::tempdir().unwrap(), board("team/a b"));
    let [pem, key] = ["pem", "key"].map(|name| folder.path().join(name));
    let certify = |name: &str| {
        let made = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        fs::write(&pem, made.cert.pem()).unwrap();
        fs::write(&key, made.signing_key.serialize_pem()).unwrap();
    };
    certify("another.test");
    let by_name = |question: String| async move {
        let is_named = serde_json::from_str::<Value>(&question).unwrap()["name"] == "team/a b";
        json!({ "access": if is_named { "write" } else { "none" } }).to_string()
    };
    let lines = format!("[tls]\ncertificate = {pem:?}\nkey = {key:?}\n{}", hook(by_name).await);
    let running = relay(&folder.path().join("data"), &lines).await;
    let wary = Endpoint::new(&format!("wss://{}/team/a%20b", running.address)).unwrap();
    let trusting = || wary.clone().trust(&fs::read(&pem).unwrap()).unwrap();
    for (endpoint, words) in [(wary.clone(), "certificate"), (trusting(), "not valid for name")] {
        let (endpoint, mut errors) = with_errors(endpoint);
        let _link = websocket::connect_to(&node, endpoint);
        assert_hears(&mut errors, words).await;
    }
    certify("127.0.0.1");
    running.relay.reload(RelayConfig::parse(&lines).unwrap()).unwrap();
    let _link = websocket::connect_to(&node, trusting());
    node.edit(|board| board.notes().entry("secure").write("yes")).await.unwrap();
    assert!(node.spread(1, LONG).await);
}

#[tokio::test]
async fn a_client_gets_another_token_after_a_failure_a_change_of_rules_and_a_refusal() {
    let (folder, node) = (tempfile::tempdir().unwrap(), board("a"));
    let running = relay(folder.path(), "[documents.a]\ntokens = 'old'").await;
    let tokens = Mutex::new([None, Some("old"), Some("old"), Some("new")].into_iter());
    let next = move || tokens.lock().unwrap().next().flatten().map(String::from).ok_or(io::Error::other("no issuer"));
    let endpoint = Endpoint::new(&format!("ws://{}", running.address)).unwrap();
    let (endpoint, mut errors) = with_errors(endpoint.token(move || std::future::ready(next())));
    let _link = websocket::connect_to(&node, endpoint);
    assert_hears(&mut errors, "no issuer").await;
    node.edit(|board| board.notes().entry("before").write("yes")).await.unwrap();
    assert!(node.spread(1, LONG).await);

    running.relay.reload(RelayConfig::parse("[documents.a]\ntokens = 'new'").unwrap()).unwrap();
    assert_hears(&mut errors, "4002").await;
    assert_hears(&mut errors, "another token").await;
    node.edit(|board| board.notes().entry("after").write("yes")).await.unwrap();
    assert!(node.spread(1, LONG).await);
}

#[test]
fn a_url_is_checked_at_once_and_its_secrets_are_not_shown() {
    for wrong in ["", "https://a", "wss://", "wss://:1", "ws://a:99999", "ws://a/b c", "wss://ada:sesame@a:1"] {
        assert!(!Endpoint::new(wrong).unwrap_err().to_string().contains("sesame"));
    }
    for (url, address) in [("wss://a/b?sesame", "a:443"), ("ws://[::1]", "[::1]:80"), ("a:7", "a:7")] {
        assert_eq!(format!("{:?}", Endpoint::new(url).unwrap()), format!("Endpoint {{ address: {address:?}, .. }}"));
    }
}

/// A self-signed certificate for 127.0.0.1 that calls itself an authority, as `openssl req -x509` makes it.
pub(super) fn like_openssl() -> rcgen::CertifiedKey<rcgen::KeyPair> {
    let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let signing_key = rcgen::KeyPair::generate().unwrap();
    rcgen::CertifiedKey { cert: params.self_signed(&signing_key).unwrap(), signing_key }
}

#[tokio::test]
async fn a_self_signed_certificate_is_its_own_authority_for_its_own_name() {
    let (folder, node, made) = (tempfile::tempdir().unwrap(), board("a"), like_openssl());
    let [pem, key] = ["pem", "key"].map(|name| folder.path().join(name));
    fs::write(&pem, made.cert.pem()).unwrap();
    fs::write(&key, made.signing_key.serialize_pem()).unwrap();
    let lines = format!("others = true\n[tls]\ncertificate = {pem:?}\nkey = {key:?}");
    let running = relay(&folder.path().join("data"), &lines).await;
    let endpoint = |address: &str, trusted: &rcgen::Certificate| {
        Endpoint::new(&format!("wss://{address}/a")).unwrap().trust(trusted.pem().as_bytes()).unwrap()
    };

    for (endpoint, words) in [
        (endpoint(&running.address, &like_openssl().cert), "invalid peer certificate"),
        (endpoint(&running.address.replace("127.0.0.1", "localhost"), &made.cert), "not valid for name"),
    ] {
        let (endpoint, mut errors) = with_errors(endpoint);
        let _link = websocket::connect_to(&node, endpoint);
        assert_hears(&mut errors, words).await;
    }

    let _link = websocket::connect_to(&node, endpoint(&running.address, &made.cert));
    node.edit(|board| board.notes().entry("secure").write("yes")).await.unwrap();
    assert!(node.spread(1, LONG).await);
}
