//! Who may do what at a relay, and how much.

use std::assert_matches;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::SystemTime;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::post;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use crdt_sync::Event;
use futures_util::{SinkExt as _, StreamExt as _};
use ring::hmac;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;

use super::relay::{board, closed, closed_after, connect_as, entered, greeted, note, opening, relay, until};
use super::*;

pub(super) const SECRET: &str = "0123456789abcdef0123456789abcdef";

/// A token as the application's server would make it.
fn signed(documents: &str, access: &str, for_seconds: i64) -> String {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs();
    sign(&serde_json::json!({
        "exp": now.checked_add_signed(for_seconds), "sub": "alice", "documents": documents, "access": access,
    }))
}

pub(super) fn sign(claims: &serde_json::Value) -> String {
    let message = format!(
        "{}.{}",
        URL_SAFE_NO_PAD.encode(br#"{"alg":"HS256"}"#),
        URL_SAFE_NO_PAD.encode(claims.to_string().as_bytes())
    );
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes()), message.as_bytes());
    format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature.as_ref()))
}

/// Starts a hook, and returns the lines that make a relay ask it.
pub(super) async fn hook<T: 'static>(answer: impl axum::handler::Handler<T, ()>) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let lines = format!("[hook]\nurl = 'http://{}/may'", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, Router::new().route("/may", post(answer))).await });
    lines
}

#[tokio::test]
async fn a_reader_gets_all_gives_nothing_and_is_told() {
    only_reads("[documents.board]\ntokens = 'writes'\nreaders = 'reads'", ["writes", "reads"]).await;

    let key = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&key, SECRET).unwrap();
    let lines = format!("[signed_tokens]\nalgorithm = 'HS256'\nkey = '{}'", key.path().display());
    only_reads(&lines, [&signed("board", "write", 600), &signed("board", "read", 600)]).await;

    let as_its_token = |question: String| async move {
        let question: serde_json::Value = serde_json::from_str(&question).unwrap();
        serde_json::json!({ "access": question["token"] }).to_string()
    };
    only_reads(&hook(as_its_token).await, ["write", "read"]).await;
}

async fn only_reads(lines: &str, [writes, reads]: [&str; 2]) {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), lines).await;
    let (writer, reader) = (board("board"), board("board"));
    reader.edit(|board| board.notes().entry("mine").write("x")).await.unwrap();
    let mut events = reader.subscribe();
    let _links = [(&writer, writes), (&reader, reads)].map(|(node, token)| connect_as(node, &running.address, token));
    writer.edit(|board| board.notes().entry("milk").write("two")).await.unwrap();
    until(|| note(&reader, "milk").as_deref() == Some("two")).await;
    let told = async { while !matches!(events.next().await, Some(Event::ReadOnly { .. }) | None) {} };
    tokio::time::timeout(Duration::from_mins(1), told).await.expect("it is told");
    writer.edit(|board| board.notes().entry("milk").write("three")).await.unwrap();
    until(|| note(&reader, "milk").as_deref() == Some("three")).await;
    assert_eq!((note(&writer, "mine"), note(&reader, "mine").as_deref()), (None, Some("x")));
}

#[tokio::test]
async fn signed_tokens_open_their_documents_and_end() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("secret"), SECRET).unwrap();
    let key = folder.path().join("secret");
    let lines = format!("[signed_tokens]\nalgorithm = 'HS256'\nkey = '{}'", key.display());
    let running = relay(&folder.path().join("data"), &lines).await;
    let shown = |token: String| vec![Message::Text(token.into()), opening("board")];
    assert_eq!(closed_after(&running.address, vec![opening("board")]).await, 4001, "others are not open by themselves");
    assert_eq!(closed_after(&running.address, shown(signed("list", "write", 60))).await, 4001);
    assert_eq!(closed_after(&running.address, shown(signed("board", "write", -60))).await, 4002);
    // Clocks may differ by half a minute, so this one has a second left.
    let mut leaving = entered(&running.address, Some(&signed("board", "write", -29)), "board").await;
    let _stays = entered(&running.address, Some(&signed("board", "read", 60)), "board").await;
    let (code, why) = closed(&mut leaving).await;
    assert!(code == 4002 && why.contains("expired"), "{code} {why}");
}

#[tokio::test]
async fn a_hook_decides_and_its_silence_refuses_for_now() {
    let questions = Arc::new(Mutex::new(Vec::new()));
    let heard = Arc::clone(&questions);
    let answer = move |question: String| {
        let question: serde_json::Value = serde_json::from_str(&question).unwrap();
        let answer = match question["token"].as_str() {
            Some("alice") => (StatusCode::OK, r#"{"access":"write","user":"alice"}"#),
            Some("nobody") => (StatusCode::OK, r#"{"access":"none"}"#),
            Some("broken") => (StatusCode::INTERNAL_SERVER_ERROR, ""),
            _ => (StatusCode::FORBIDDEN, ""),
        };
        let is_silent = question["token"] == "unheard";
        heard.lock().unwrap().push(question);
        async move { if is_silent { std::future::pending().await } else { answer } }
    };
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), &hook(answer).await).await;
    let shown = |token: &'static str| vec![Message::Text(token.into()), opening("board 1")];
    assert_eq!(closed_after(&running.address, shown("nobody")).await, 4001);
    assert_eq!(closed_after(&running.address, shown("stranger")).await, 4001);
    assert_eq!(closed_after(&running.address, shown("broken")).await, 1013);
    assert_eq!(closed_after(&running.address, shown("unheard")).await, 1013);
    let mut request = format!("ws://{}/board%201", running.address).into_client_request().unwrap();
    request.headers_mut().insert("X-Forwarded-For", "203.0.113.7".parse().unwrap());
    let (mut socket, _) = greeted(&running.address, request).await.unwrap();
    for word in shown("alice") {
        socket.send(word).await.unwrap();
    }
    assert_matches!(socket.next().await, Some(Ok(Message::Binary(_))));
    let asked = questions.lock().unwrap().pop().unwrap();
    assert_eq!(asked["document"], ScopeId::named("board 1").to_string());
    assert_eq!((&asked["name"], &asked["address"]), (&"board 1".into(), &"203.0.113.7".into()));
}

#[tokio::test]
async fn access_from_a_hook_ends_when_it_says() {
    let soon = || async {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs();
        serde_json::json!({ "access": "write", "expires": now + 2 }).to_string()
    };
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), &hook(soon).await).await;
    assert_eq!(closed_after(&running.address, vec![Message::Text("any".into()), opening("board")]).await, 4002);
}

#[tokio::test]
async fn one_token_can_only_have_its_share_of_documents() {
    for limit in ["documents_max", "new_documents_per_minute"] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), &format!("[limits.token]\n{limit} = 1")).await;
        let _one = entered(&running.address, Some("a token"), "one").await;
        let second = vec![Message::Text("a token".into()), opening("two")];
        assert_eq!(closed_after(&running.address, second).await, 1013, "{limit}");
        let _other = entered(&running.address, Some("another token"), "two").await;
    }
}

#[tokio::test]
async fn new_rules_send_away_whom_they_no_longer_admit() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "[documents.board]\ntokens = ['old', 'kept']").await;
    let mut old = entered(&running.address, Some("old"), "board").await;
    let mut kept = entered(&running.address, Some("kept"), "board").await;
    let read = |text: &str| {
        let mut config = crdt_sync::relay::RelayConfig::parse(text).unwrap();
        config.data = folder.path().to_owned();
        config
    };
    assert!(running.relay.reload(read("address = '0.0.0.0:1'")).is_err(), "nothing has changed");
    running.relay.reload(read("[documents.board]\ntokens = ['kept', 'new']")).unwrap();
    assert_eq!(closed(&mut old).await.0, 4002, "it may come again with a new token");
    let _new = entered(&running.address, Some("new"), "board").await;
    let refused = vec![Message::Text("old".into()), opening("board")];
    assert_eq!(closed_after(&running.address, refused).await, 4001);
    kept.send(Message::Ping(vec![1].into())).await.unwrap();
    while !matches!(kept.next().await.unwrap().unwrap(), Message::Pong(_)) {}
}

/// Whoever guesses has to wait, and whoever has the right token still enters.
#[tokio::test]
async fn wrong_tokens_slow_their_address_down() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "[documents.board]\ntokens = 'right'").await;
    let wrong = |_| closed_after(&running.address, vec![Message::Text("wrong".into()), opening("board")]);
    let start = Instant::now();
    let codes = futures_util::future::join_all((0..13).map(wrong)).await;
    assert!(codes.iter().all(|code| *code == 4001));
    assert!(start.elapsed() > Duration::from_millis(900), "ten are free, and then one a second: {:?}", start.elapsed());
    let _member = entered(&running.address, Some("right"), "board").await;
}

#[tokio::test]
async fn one_client_can_only_have_its_share() {
    let folder = tempfile::tempdir().unwrap();
    let lines = "[limits.address]\ndocuments_max = 2\nnew_documents_per_minute = 3\n[limits.token]\nsockets_max = 1";
    let running = relay(folder.path(), lines).await;
    let one = entered(&running.address, None, "one").await;
    let _two = entered(&running.address, None, "two").await;
    let _again = entered(&running.address, None, "two").await;
    let (mut third, _) = greeted(&running.address, format!("ws://{}/", running.address)).await.unwrap();
    third.send(opening("three")).await.unwrap();
    let (code, why) = closed(&mut third).await;
    assert!(code == 1013 && why.contains("too many documents"), "{code} {why}");
    drop(one);
    until(|| running.relay.connections() == 2).await;
    let three = entered(&running.address, Some("a token"), "three").await;
    let same = vec![Message::Text("a token".into()), opening("three")];
    assert_eq!(closed_after(&running.address, same).await, 1013, "one connection with each token");
    drop(three);
    until(|| running.relay.connections() == 2).await;
    assert_eq!(closed_after(&running.address, vec![opening("four")]).await, 1013, "three new ones a minute");
}

/// They wait in the client, and none is lost.
#[tokio::test]
async fn what_comes_too_fast_is_taken_later() {
    for whose in ["address", "token"] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), &format!("[limits.{whose}]\nbytes_per_second = 20_000")).await;
        let (fast, start) = (board("board"), Instant::now());
        let _link = connect_as(&fast, &running.address, "a token");
        for key in 0..12 {
            let long = "0123456789".repeat(1_000);
            fast.edit(|board| board.notes().entry(key.to_string()).write(long)).await.unwrap();
        }
        assert!(fast.spread(1, Duration::from_mins(1)).await);
        assert!(start.elapsed() > Duration::from_secs(1), "{whose}: {:?}", start.elapsed());
    }
}

#[tokio::test]
async fn edits_that_come_too_often_are_taken_later() {
    for whose in ["address", "token"] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), &format!("[limits.{whose}]\nedits_per_second = 10")).await;
        let (fast, start) = (board("board"), Instant::now());
        let _link = connect_as(&fast, &running.address, "a token");
        for _ in 0..60 {
            fast.edit(|board| board.votes().entry("all".to_owned()).add(1)).await.unwrap();
            // Those made within 5 ms count as one.
            tokio::time::sleep(Duration::from_millis(6)).await;
        }
        assert!(fast.spread(1, Duration::from_mins(1)).await);
        assert!(start.elapsed() > Duration::from_secs(1), "{whose}: {:?}", start.elapsed());
    }
}

/// Sockets that say nothing take no place from those who speak, even from the same address.
#[tokio::test]
async fn silent_sockets_keep_nobody_out() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "sockets_max = 60\n[limits.address]\nsockets_max = 40").await;
    let address: SocketAddr = running.address.parse().unwrap();
    let mut silent = Vec::new();
    for _ in 0..200 {
        silent.push(tokio::net::TcpStream::connect(address).await.unwrap());
    }
    let _honest = entered(&running.address, None, "board").await;
    assert!(running.relay.connections() > 1, "it has not waited until the others were timed out");
    until(|| running.relay.connections() <= 40).await;
    // Greeted, and silent since: they are told.
    let (mut greeted, _) = client_async(format!("ws://{address}/"), silent.pop().unwrap()).await.unwrap();
    for _ in 0..100 {
        silent.push(tokio::net::TcpStream::connect(address).await.unwrap());
    }
    assert_eq!(closed(&mut greeted).await.0, 1008);
}

#[tokio::test]
async fn documents_that_nobody_wrote_to_leave_nothing_behind() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "documents_max = 5\ndocuments_open_max = 3").await;
    for number in 0..30 {
        drop(entered(&running.address, None, &format!("empty {number}")).await);
        until(|| running.relay.connections() == 0).await;
    }
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
}
