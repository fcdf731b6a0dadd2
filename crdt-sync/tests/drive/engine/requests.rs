//! HTTP requests at relays on NATS. Each is the first at its relay about a document that another relay has written.

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::server::Server;
use crate::relay::{Running, relay};
use crate::rides::until;

const ADMIN: &str = "3f9c0d7e5b1a48c2a6e4d8f0b2c4e6a8";

/// Returns the status and the body. A patch sets a text to "Hello".
async fn ask(at: &Running, method: &str, path: &str, header: &str) -> (u16, Value) {
    let patch = json!({ "schema": { "text": "text" }, "ops": [{ "op": "set", "path": ["text"], "value": "Hello" }] });
    let body = if method == "PATCH" { patch.to_string() } else { String::new() };
    let folder = if path == "status" { "" } else { "documents/" };
    let request = format!(
        "{method} /v1/{folder}{path} HTTP/1.1\r\nHost: relay\r\nConnection: close\r\nAuthorization: Bearer {ADMIN}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n{header}\r\n{body}",
        body.len()
    );
    let (mut socket, mut reply) = (tokio::net::TcpStream::connect(&at.address).await.unwrap(), String::new());
    socket.write_all(request.as_bytes()).await.unwrap();
    socket.read_to_string(&mut reply).await.unwrap();
    (reply[9..12].parse().unwrap(), serde_json::from_str(reply.split_once("\r\n\r\n").unwrap().1).unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_request_waits_for_the_log_and_an_outage_refuses_those_that_need_it() {
    const CREATE: &str = "If-None-Match: *\r\n";
    let (mut server, folder) = (Server::new().await, tempfile::tempdir().unwrap());
    let lines = format!("api.admins = '{ADMIN}'\n[engine]\nnats = '{}'", server.address());
    let (one, two) = (relay(&folder.path().join("1"), &lines).await, relay(&folder.path().join("2"), &lines).await);
    let names = ["set", "read", "create", "delete", "unread"];
    for name in names {
        assert_eq!(ask(&one, "PATCH", name, "").await.0, 200);
    }
    until(|| server.streams() == names.len()).await;
    // It sends its last edits first.
    one.relay.close().await.unwrap();

    assert_eq!(ask(&two, "PATCH", "set", "").await.0, 200);
    assert_eq!(ask(&two, "PATCH", "create", CREATE).await.0, 412);
    assert_eq!(ask(&two, "DELETE", "delete", CREATE).await.0, 412);
    assert_eq!(ask(&two, "GET", "new", "").await.0, 404);
    for name in ["read", "set"] {
        assert_eq!(ask(&two, "GET", name, "").await.1["data"], json!({ "text": "Hello" }), "{name}");
    }

    server.kill();
    for method in ["GET", "PATCH"] {
        assert_eq!(ask(&two, method, "unread?within_ms=100", "").await.1["code"], "not_yet");
        assert_eq!(ask(&two, method, "set", "").await.0, 200, "an open document goes on");
    }
    two.relay.close().await.unwrap();
    let again = relay(&folder.path().join("2"), &lines).await;
    assert_eq!(ask(&again, "GET", "set", "").await.1["data"], json!({ "text": "Hello" }));
    assert!(ask(&again, "GET", "status", "").await.1["warnings"].to_string().contains("NATS"));
    assert_eq!(ask(&again, "PATCH", "set?within_ms=100", "If-Match: *\r\n").await.1["code"], "not_yet");
}
