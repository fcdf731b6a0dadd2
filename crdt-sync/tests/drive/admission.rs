//! A relay among proxies, templates, token issuers and probes, which behave as their own manuals say.

use crdt_sync::drive::websocket;
use crdt_sync::relay::{Relay, RelayConfig};
use futures_util::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::{Error, Message};

use super::relay::{board, greeted, opening, relay};
use super::rights::{SECRET, hook, sign};

pub(super) const ENTERS: u16 = 0;
const IN_2500: f64 = 16_725_225_600.5;

/// What a client of the document `team/b` gets: `ENTERS`, the status of the greeting, or a close code.
pub(super) async fn answer(address: &str, header: Option<(&'static str, &str)>, token: Option<&str>) -> u16 {
    let mut request = format!("ws://{address}/sync/team/b").into_client_request().unwrap();
    if let Some((name, value)) = header {
        request.headers_mut().insert(name, value.parse().unwrap());
    }
    let (mut socket, _) = match greeted(address, request).await {
        Err(Error::Http(refusal)) => return refusal.status().as_u16(),
        greeted => greeted.unwrap(),
    };
    for word in token.map(|token| Message::Text(token.into())).into_iter().chain([opening("team/b")]) {
        socket.send(word).await.unwrap();
    }
    match socket.next().await.unwrap().unwrap() {
        Message::Close(frame) => frame.unwrap().code.into(),
        _ => ENTERS,
    }
}

#[tokio::test]
async fn a_reload_that_has_lost_lines_opens_no_document() {
    for closed in ["others = false", "address = '0.0.0.0:1'"] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), &format!("{closed}\n[documents.'team/b']\ntokens = 'sesame'")).await;
        for (rest, is_taken) in [
            ("", false),
            ("[documents.'team/b']", true),
            ("[documents.a]\ntokens = 'one'", true),
            ("# a comment", false),
        ] {
            let reloaded = running.relay.reload(RelayConfig::parse(rest).unwrap());
            assert_eq!((answer(&running.address, None, None).await, reloaded.is_ok()), (4001, is_taken), "{rest}");
        }
        running.relay.reload(RelayConfig::parse("others = true\n[documents.a]\ntokens = 'one'").unwrap()).unwrap();
        assert_eq!(answer(&running.address, None, None).await, ENTERS);
    }
}

#[tokio::test]
async fn a_file_that_is_cut_at_any_byte_opens_no_guarded_document() {
    for others in ["", "others = true", "others = false"] {
        let (folder, whole) =
            (tempfile::tempdir().unwrap(), format!("{others}\n[documents.'team/b']\ntokens = 'sesame'"));
        let running = relay(folder.path(), &whole).await;
        for cut in (0..whole.len()).map(|length| &whole[..length]) {
            if RelayConfig::parse(cut).and_then(|config| running.relay.reload(config)).is_ok() {
                assert_eq!(answer(&running.address, None, None).await, 4001, "{cut}");
            }
        }
    }
}

#[test]
fn an_empty_file_is_no_configuration() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for text in ["", "\u{feff} \r\n"] {
        std::fs::write(&file, text).unwrap();
        assert!(RelayConfig::read(file.path()).unwrap_err().to_string().contains("is empty"));
    }
}

#[tokio::test]
async fn a_client_behind_a_local_proxy_is_not_local() {
    for (lines, expected) in [("", 4001), ("proxies = []", 4001), ("others = true", ENTERS)] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), lines).await;
        assert_eq!(answer(&running.address, None, None).await, ENTERS);
        for header in [("x-forwarded-for", "203.0.113.7"), ("x-real-ip", "203.0.113.7"), ("forwarded", "for=unknown")] {
            assert_eq!(answer(&running.address, Some(header), None).await, expected, "{lines} {header:?}");
        }
    }
}

#[tokio::test]
async fn a_node_answers_the_subprotocol_that_pages_offer() {
    let (node, listener) = (board("team/b"), tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap());
    let address = listener.local_addr().unwrap().to_string();
    let _service = websocket::listen(&node, listener);
    // Like a browser, this client gives up unless it gets its subprotocol back.
    assert_eq!(answer(&address, Some(("sec-websocket-protocol", "crdt.v1")), None).await, ENTERS);
}

#[tokio::test]
async fn a_node_admits_only_pages_of_this_computer_unless_it_lists_origins() {
    const FORBIDDEN: u16 = 403;
    let bind = async || tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (node, plain, listing) = (board("team/b"), bind().await, bind().await);
    let addresses = [&plain, &listing].map(|listener| listener.local_addr().unwrap().to_string());
    let _plain = websocket::listen(&node, plain);
    let _listing = websocket::listen_for(&node, listing, ["HTTPS://App.example/"]).unwrap();

    for (origin, expected) in [
        (None, [ENTERS, ENTERS]),
        (Some("http://localhost:5173"), [ENTERS, FORBIDDEN]),
        (Some("http://[::1]:3000"), [ENTERS, FORBIDDEN]),
        (Some("https://app.example"), [FORBIDDEN, ENTERS]),
        (Some("http://localhost.example"), [FORBIDDEN, FORBIDDEN]),
        (Some("null"), [FORBIDDEN, FORBIDDEN]),
    ] {
        for (address, expected) in addresses.iter().zip(expected) {
            assert_eq!(answer(address, origin.map(|origin| ("origin", origin)), None).await, expected, "{origin:?}");
        }
    }
    assert!(websocket::listen_for(&node, bind().await, ["*"]).is_err());
}

#[tokio::test]
async fn an_origin_counts_as_a_browser_spells_it() {
    for origin in ["https://app.example/", "HTTPS://App.example", "https://app.example:443"] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), &format!("origins = ['{origin}']")).await;
        for (page, expected) in [("https://app.example", ENTERS), ("https://app.example:80", 403), ("null", 403)] {
            assert_eq!(answer(&running.address, Some(("origin", page)), None).await, expected, "{origin} {page}");
        }
    }
}

#[test]
fn settings_that_cannot_do_what_was_meant_are_refused() {
    let check = |lines: &str| Relay::check(RelayConfig::parse(lines).unwrap()).map_err(|error| error.to_string());
    let peer = |address: &str, token: &str| format!("[[peers]]\naddress = '{address}'\ntokens = '{token}'");
    for origin in ["*", "https://*.example", "app.example", "https://app.example/board", "https://bücher.example"] {
        assert!(check(&format!("origins = ['{origin}']")).unwrap_err().contains(origin));
    }
    for address in ["http://relay-2:8787", "relay-2", ":8787", "relay-2:8787/"] {
        assert!(check(&peer(address, SECRET)).unwrap_err().contains("HOST:PORT"), "{address}");
    }
    for token in ["", " ", "${TOKEN_OF_THE_BOARD}", "{{ token_of_the_board }}", "change me: this one may write"] {
        let listed = ["tokens", "readers"].map(|list| format!("[documents.a]\n{list} = ['fine', '{token}']"));
        for lines in listed.into_iter().chain([peer("relay-2:8787", token)]) {
            assert!(check(&lines).unwrap_err().contains("token"), "{lines}");
        }
    }
    let origins = "origins = ['null', 'capacitor://localhost', 'http://[::1]:5173']";
    assert_eq!(check(&format!("{origins}\n{}", peer("[::1]:8787", SECRET))), Ok(()));
}

#[tokio::test]
async fn claims_are_read_as_rfc_7519_has_them() {
    let key = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&key, SECRET).unwrap();
    for (setting, mut claims, expected) in [
        ("", json!({}), ENTERS),
        ("", json!({ "nbf": IN_2500 - 1.0 }), 1013),
        ("", json!({ "aud": "billing" }), 4001),
        ("audience = 'relay'", json!({ "aud": ["billing", "relay"] }), ENTERS),
        ("issuer = 'app'", json!({ "iss": "app" }), ENTERS),
        ("issuer = 'app'", json!({ "iss": "another" }), 4001),
        ("issuer = 'app'", json!({}), 4001),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let lines = format!("[signed_tokens]\nalgorithm = 'HS256'\nkey = '{}'\n{setting}", key.path().display());
        let running = relay(folder.path(), &lines).await;
        (claims["exp"], claims["all"], claims["access"]) = (json!(IN_2500), json!(true), json!("read"));
        assert_eq!(answer(&running.address, None, Some(&sign(&claims))).await, expected, "{setting} {claims}");
    }
}

#[tokio::test]
async fn a_hook_hears_a_name_with_slashes_and_may_answer_with_any_number() {
    let with_the_token = |question: String| async move {
        let question: Value = serde_json::from_str(&question).unwrap();
        assert_eq!(question["name"], "team/b");
        question["token"].as_str().unwrap().to_owned()
    };
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), &hook(with_the_token).await).await;
    let (in_2001, in_milliseconds) = (1e9, 1e12);
    for (expires, expected) in [(IN_2500, ENTERS), (in_2001, 4002), (-1.0, 4002), (in_milliseconds, 1013)] {
        let token = json!({ "access": "write", "user": 42, "expires": expires }).to_string();
        assert_eq!(answer(&running.address, None, Some(&token)).await, expected, "{expires}");
    }
}

#[tokio::test]
async fn probes_that_overlap_all_find_the_relay_ready() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "").await;
    for _ in 0..100 {
        futures_util::future::try_join_all((0..16).map(|_| running.relay.ready())).await.unwrap();
    }
}
