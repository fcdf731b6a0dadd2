//! A user's name on two web servers. Each request may go to either of them, as behind a load balancer.
//!
//! Each server is a replica. What the user has saved and seen is named by a token of some 50 characters, which travels in a
//! cookie. So the next server knows what it has to wait for, and never shows an older name as if it were the present one.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::header::{COOKIE, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::routing::get;
use crdt_sync::drive::tcp;
use crdt_sync::drive::{ReadError, Session};
use crdt_sync::service::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

type Name = LwwRegister<String>;

/// A page with its cookie, or why there is none.
type Page = Result<([(HeaderName, String); 1], String), (StatusCode, String)>;

/// A user waits no longer than this for an edit that is on its way between the servers.
const PATIENCE: Duration = Duration::from_secs(2);

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn main() -> Result<(), Box<dyn Error>> {
    let config = Config::new(ScopeId::named("the name of user 1"));
    let open = || Node::<Name>::open(MemoryStorage::new(), config.clone());
    let (one, two) = (open()?, open()?);
    let (first, second) = (serve(&one).await?, serve(&two).await?);

    println!("The servers can't reach each other at the moment.");
    let mut cookie = String::new();
    println!("  server 1, save Ada: {}", request(first, "POST", "Ada", &mut cookie).await?);
    println!("  server 2, show: {}", request(second, "GET", "", &mut cookie).await?);
    println!("  server 2, show, without the cookie: {}", request(second, "GET", "", &mut String::new()).await?);

    println!("Now they can.");
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let plain = Security::Plain;
    let _links = (listen(&one, listener, plain.clone()), tcp::connect(&two, address.to_string(), plain));
    println!("  server 2, show: {}", request(second, "GET", "", &mut cookie).await?);
    println!("  server 2, save Ada L.: {}", request(second, "POST", "Ada L.", &mut cookie).await?);
    println!("  server 1, show: {}", request(first, "GET", "", &mut cookie).await?);
    Ok(())
}

/// Starts a web server on this replica.
async fn serve(node: &Node<Name>) -> Result<SocketAddr, Box<dyn Error>> {
    let site = Router::new().route("/name", get(show).post(save)).with_state(node.clone());
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    tokio::spawn(async { axum::serve(listener, site).await });
    Ok(address)
}

async fn show(State(node): State<Node<Name>>, headers: HeaderMap) -> Page {
    let mut session = session(&node, &headers)?;
    let text = match session.read(Level::eventual(), PATIENCE, |name| name.get().cloned()).await {
        Ok(answer) => answer.value.unwrap_or_else(|| "no name yet".to_owned()),
        Err(ReadError::NotYet { .. }) => "your last change is still on its way".to_owned(),
        Err(error) => return Err(unavailable(&error)),
    };
    page(session, text).await
}

async fn save(State(node): State<Node<Name>>, headers: HeaderMap, name: String) -> Page {
    let mut session = session(&node, &headers)?;
    let stamp = node.stamp();
    session.edit(PATIENCE, |register| register.write(stamp, name)).await.map_err(|error| unavailable(&error))?;
    page(session, "saved".to_owned()).await
}

/// The session of the cookie. Without one, or with one that can't be used here, that of a user who has seen nothing yet.
fn session(node: &Node<Name>, headers: &HeaderMap) -> Result<Session<Name>, (StatusCode, String)> {
    let cookies = headers.get(COOKIE).and_then(|cookies| cookies.to_str().ok()).unwrap_or_default();
    let token = cookies.split("; ").find_map(|cookie| cookie.strip_prefix("session="));
    match token.and_then(|token| node.resume(token.parse().ok()?).ok()) {
        Some(session) => Ok(session),
        None => node.session().map_err(|error| unavailable(&error)),
    }
}

async fn page(mut session: Session<Name>, text: String) -> Page {
    let token = session.token().await.map_err(|error| unavailable(&error))?;
    Ok(([(SET_COOKIE, format!("session={token}; HttpOnly; SameSite=Lax"))], text))
}

fn unavailable(error: &impl ToString) -> (StatusCode, String) {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
}

/// What a browser does: it sends its cookie, and keeps the one that comes back.
async fn request(to: SocketAddr, method: &str, body: &str, cookie: &mut String) -> Result<String, Box<dyn Error>> {
    let mut stream = TcpStream::connect(to).await?;
    let length = body.len();
    let head = format!("{method} /name HTTP/1.1\r\nHost: {to}\r\nCookie: {cookie}\r\nContent-Length: {length}");
    stream.write_all(format!("{head}\r\nConnection: close\r\n\r\n{body}").as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    let (head, text) = answer.split_once("\r\n\r\n").ok_or("the server did not answer in full")?;
    if let Some(set) = head.lines().find_map(|line| line.strip_prefix("set-cookie: ")) {
        *cookie = set.split(';').next().unwrap_or_default().to_owned();
    }
    Ok(text.to_owned())
}
