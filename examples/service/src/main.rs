//! A service whose processes share a rate limiter, sessions that expire, and feature flags. `docs/guides/rust/service.md` explains it.
//!
//! Its settings are the variables `HTTP`, `GOSSIP`, `SEEDS`, `STORE` and `VOTERS`. `service id` prints the id of the store.

#![allow(clippy::print_stdout, reason = "the launcher reads the addresses")]

use std::env;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use crdt_sync::service::*;
use tokio::net::TcpListener;

fields! {
    struct Shared {
        total: GCounter,
        hits: ExpiringMap<String, Counter>,
        sessions: ExpiringMap<String, LwwRegister<String>>,
        flags: OrMap<String, LwwRegister<String>>,
    }
}

const LIMIT: i128 = 1_000;
const WINDOW: Duration = Duration::from_secs(2);
const SESSION: Duration = Duration::from_mins(30);
const TIMEOUT: Duration = Duration::from_secs(5);

type App = State<Node<Shared>>;
type Reply = Result<String, (StatusCode, String)>;

fn unavailable(error: impl ToString) -> (StatusCode, String) {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
}

async fn hit(State(node): App, Path(client): Path<String>) -> Reply {
    let edit = node.edit(|shared| {
        shared.total().increment(1).expect("far from 2^64");
        shared.hits().entry(client.as_str(), node.now(), WINDOW).add(1);
        shared.hits().get(&client, node.now()).map_or(0, Counter::value)
    });
    let count = edit.await.map_err(unavailable)?;
    if count > LIMIT { Err((StatusCode::TOO_MANY_REQUESTS, count.to_string())) } else { Ok(count.to_string()) }
}

/// Stores the body as the user of a session. Returns a token with which every process shows it.
async fn sign_in(State(node): App, Path(id): Path<String>, user: String) -> Reply {
    let (mut session, now) = (node.session().map_err(unavailable)?, node.stamp());
    let edit = session.edit(TIMEOUT, move |shared| shared.sessions().insert(id, now, SESSION).write(now, user));
    edit.await.map_err(unavailable)?;
    Ok(session.token().await.map_err(unavailable)?.to_string())
}

async fn user(State(node): App, Path(id): Path<String>, headers: HeaderMap) -> Reply {
    let (token, now) = (headers.get("token").and_then(|token| token.to_str().ok()?.parse().ok()), node.now());
    let mut session = token.map_or_else(|| node.session(), |token| node.resume(token)).map_err(unavailable)?;
    let key = id.clone();
    let read = session.read(Level::eventual(), TIMEOUT, move |shared| shared.sessions().get(&key, now)?.get().cloned());
    let user = read.await.map_err(unavailable)?.value.ok_or((StatusCode::UNAUTHORIZED, "no such session".into()))?;

    // The answer does not wait for this edit.
    drop(node.edit(|shared| shared.sessions().touch(&id, now, SESSION)));
    Ok(user)
}

fn flag_of(shared: &Shared, name: &str) -> String {
    shared.flags().get(name).and_then(LwwRegister::get).cloned().unwrap_or_default()
}

async fn set_flag(State(node): App, Path(name): Path<String>, value: String) -> Reply {
    let edit = node.edit(|shared| shared.flags().entry(name).write(node.stamp(), value));
    edit.acked(Ack::Majority, TIMEOUT).await.map(|_| String::new()).map_err(unavailable)
}

async fn flag(State(node): App, Path(name): Path<String>) -> Reply {
    Ok(node.read_at(Level::quorum(), TIMEOUT, |shared| flag_of(shared, &name)).await.map_err(unavailable)?.value)
}

/// Answers once the flag differs from the body, or after twenty seconds.
async fn watch(State(node): App, Path(name): Path<String>, known: String) -> Reply {
    let mut flag = node.follow(["flags", name.as_str()], |shared| flag_of(shared, &name)).map_err(unavailable)?;
    let changed = flag.until(Duration::from_secs(20), |value| *value != known).await.map_err(unavailable)?;
    Ok(changed.unwrap_or(known))
}

async fn ready(State(node): App) -> Reply {
    let health = node.health();
    if health.is_ready() { Ok(node.id().to_string()) } else { Err(unavailable(format!("{health:?}"))) }
}

async fn stop_signal() {
    #[cfg(unix)]
    if let Ok(mut term) = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate()) {
        return tokio::select! { _ = term.recv() => (), _ = tokio::signal::ctrl_c() => () };
    }
    drop(tokio::signal::ctrl_c().await);
}

fn list(name: &str) -> Vec<String> {
    env::var(name).unwrap_or_default().split(',').filter(|item| !item.is_empty()).map(String::from).collect()
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let metrics = metrics_exporter_prometheus::PrometheusBuilder::new().install_recorder()?;
    let mut config = Config::new(ScopeId::named("service"));
    let voters = list("VOTERS").iter().map(|id| id.parse()).collect::<Result<Vec<_>, _>>()?;
    config.voters = (!voters.is_empty()).then(|| Voters::new(voters)).transpose()?;
    let store = env::var_os("STORE");
    let node: Node<Shared> = match &store {
        Some(file) => Node::open(RedbStorage::open(file)?, config)?,
        None => Node::open(MemoryStorage::new(), config)?,
    };
    if env::args().nth(1).is_some_and(|word| word == "id") {
        println!("{}", node.id());
        return Ok(node.close().await?);
    }

    let bind = |name| TcpListener::bind(env::var(name).unwrap_or("127.0.0.1:0".into()));
    let (http, gossip) = (bind("HTTP").await?, bind("GOSSIP").await?);
    let mut membership = Membership::new(gossip.local_addr()?, list("SEEDS"));
    membership.retire_after = Some(Duration::from_mins(1));
    println!("{} {}", http.local_addr()?, membership.advertise);
    let _listening = listen(&node, gossip, Security::Plain);
    let members = join(&node, membership, Security::Plain);
    let _expiry = node.expire_keys();

    let router = Router::new()
        .route("/hit/{client}", post(hit))
        .route("/total", get(async |State(node): App| node.read(|shared| shared.total().value().to_string())))
        .route("/session/{id}", post(sign_in).get(user))
        .route("/flag/{name}", post(set_flag).get(flag))
        .route("/watch/{name}", post(watch))
        .route("/ready", get(ready))
        .route("/metrics", get(async move || metrics.render()));
    axum::serve(http, router.with_state(node.clone())).with_graceful_shutdown(stop_signal()).await?;

    let is_safe = if store.is_some() { node.spread(1, TIMEOUT).await } else { node.leave_for_good(TIMEOUT).await? };
    members.leave().await;
    node.close().await?;
    if is_safe || store.is_some() { Ok(()) } else { Err("no other process has confirmed the last edits".into()) }
}
