//! etcd as a sequencer, through the JSON form of its API.
// Why not `etcd-client` (2026-12-25): its build needs `protoc` on the computer of each user, and compiles a gRPC stack. This file
// makes three kinds of requests, with the HTTP client that the relay has anyway.

use std::fmt;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use ureq::Agent;

use super::{Page, Sequencer};
use crate::drive::net::http;
use crate::drive::net::trust::{self, Authorities};
use crate::primitives::{ScopeId, SequencerError};

const ANSWER_BYTES_MAX: u64 = 64 << 20;

/// A [`Sequencer`] on etcd 3.4 or later, which orders by Raft (feature `sequencer-etcd`).
///
/// It writes the keys `crdt/SCOPE/head` and `crdt/SCOPE/entry/NUMBER`. Run etcd with `--auto-compaction-retention`, or it keeps
/// deleted entries until it is full.
///
/// ```
/// use crdt_sync::drive::sequencer::Etcd;
///
/// let etcd = Etcd::new(["https://etcd-1:2379", "https://etcd-2:2379", "https://etcd-3:2379"])?.login("shop", "secret");
/// assert!(Etcd::new(["etcd-1:2379"]).is_err());
/// # Ok::<(), crdt_sync::drive::sequencer::SequencerError>(())
/// ```
#[derive(Clone)]
pub struct Etcd {
    /// The first one is in use.
    members: Vec<String>,
    agent: Agent,
    login: Option<Value>,
    /// It is empty while etcd needs none.
    token: Option<String>,
}

impl Etcd {
    /// Uses these members of one cluster. After an error it turns to the next one.
    ///
    /// # Errors
    /// If there is none, or an address does not begin with `http://` or `https://`.
    pub fn new(members: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Self, SequencerError> {
        let members: Vec<String> =
            members.into_iter().map(|url| url.as_ref().trim_end_matches('/').to_owned()).collect();
        if members.is_empty() || !members.iter().all(|url| url.starts_with("http://") || url.starts_with("https://")) {
            return Err(SequencerError::Setup("etcd needs addresses that begin with http:// or https://".into()));
        }
        Ok(Self { members, agent: agent(Authorities::System), login: None, token: None })
    }

    /// Trusts these certificates, in PEM form, instead of the authorities of the system.
    ///
    /// # Errors
    /// If the text is not a list of certificates.
    pub fn trust(self, pem: &[u8]) -> Result<Self, SequencerError> {
        let roots = trust::roots(pem).map_err(|error| SequencerError::Setup(error.to_string()))?;
        Ok(Self { agent: agent(Authorities::Given(roots)), ..self })
    }

    /// Logs in as this user of etcd, who must be allowed to read and write the prefix `crdt/`. While etcd has
    /// authentication turned off, calls go on without a login.
    #[must_use]
    pub fn login(self, user: &str, password: &str) -> Self {
        Self { login: Some(json!({ "name": user, "password": password })), token: None, ..self }
    }

    fn call(&mut self, path: &str, request: &Value, within: Duration) -> Result<Value, SequencerError> {
        let start = Instant::now();
        let answer =
            self.log_in(within).and_then(|()| self.post(path, request, within.saturating_sub(start.elapsed())));
        if answer.is_err() {
            self.members.rotate_left(1);
            self.token = None;
        }
        answer
    }

    fn log_in(&mut self, within: Duration) -> Result<(), SequencerError> {
        if let (Some(login), None) = (&self.login, &self.token) {
            self.token = Some(match self.post("auth/authenticate", login, within) {
                // Once it is turned on, one call fails, and the next one logs in.
                Err(SequencerError::Unavailable(why)) if why.ends_with("authentication is not enabled") => {
                    String::new()
                }
                answer => answer?["token"].as_str().unwrap_or_default().to_owned(),
            });
        }
        Ok(())
    }

    /// Posts one request to the member that is in use, with the login's token, and returns etcd's answer. Each failure
    /// is reported as `Unavailable`, with the member's address.
    fn post(&self, path: &str, body: &Value, within: Duration) -> Result<Value, SequencerError> {
        let member = &self.members[0];
        let failed =
            |why: &dyn fmt::Display| SequencerError::Unavailable(format!("{}: {why}", without_secrets(member)));
        let mut request = self.agent.post(format!("{member}/v3/{path}")).config().timeout_global(Some(within)).build();
        if let Some(token) = self.token.as_ref().filter(|token| !token.is_empty()) {
            request = request.header("authorization", token);
        }

        let mut response = request.send_json(body).map_err(|error| failed(&error))?;
        let status = response.status();
        match response.body_mut().with_config().limit(ANSWER_BYTES_MAX).read_json::<Value>() {
            // etcd leaves out what is false or empty. Without this check, any `{}` would pass for an empty log.
            Ok(answer) if status.is_success() && answer["header"].is_object() => Ok(answer),
            Ok(answer) => Err(failed(&answer["message"].as_str().unwrap_or("not a valid etcd response"))),
            Err(_) if status == 404 => {
                Err(failed(&"404 Not Found: set `enable-grpc-gateway: true` in the file of etcd"))
            }
            Err(error) => Err(failed(&format_args!("{status}, {error}"))),
        }
    }
}

impl Sequencer for Etcd {
    fn append(
        &mut self,
        scope: ScopeId,
        at: u64,
        to: u64,
        entry: &[u8],
        within: Duration,
    ) -> Result<bool, SequencerError> {
        let compare = match at {
            0 => json!({ "key": head_key(scope), "target": "VERSION", "version": 0 }),
            _ => json!({ "key": head_key(scope), "target": "VALUE", "value": BASE64_STANDARD.encode(at.to_string()) }),
        };
        let put = |key, value: &[u8]| json!({ "request_put": { "key": key, "value": BASE64_STANDARD.encode(value) } });
        let puts = [put(head_key(scope), to.to_string().as_bytes()), put(entry_key(scope, to), entry)];
        Ok(self.call("kv/txn", &json!({ "compare": [compare], "success": puts }), within)?["succeeded"] == true)
    }

    fn read(&mut self, scope: ScopeId, from: u64, count: u32, within: Duration) -> Result<Page, SequencerError> {
        let entries = json!({ "key": entry_key(scope, from), "range_end": entry_key(scope, u64::MAX), "limit": count });
        let ranges = json!([{ "request_range": { "key": head_key(scope) } }, { "request_range": entries }]);
        let answer = self.call("kv/txn", &json!({ "success": ranges }), within)?;
        let head = values(&answer["responses"][0])?.pop().map_or(Ok(0), |head| String::from_utf8_lossy(&head).parse());
        let head = head.map_err(|_| SequencerError::damaged("the head is not a number"))?;
        Ok(Page { head, entries: values(&answer["responses"][1])? })
    }

    fn trim(&mut self, scope: ScopeId, below: u64, within: Duration) -> Result<(), SequencerError> {
        let range = json!({ "key": entry_key(scope, 0), "range_end": entry_key(scope, below) });
        self.call("kv/deleterange", &range, within).map(drop)
    }
}

impl fmt::Debug for Etcd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let members = Vec::from_iter(self.members.iter().map(|url| without_secrets(url)));
        f.debug_struct("Etcd").field("members", &members).finish_non_exhaustive()
    }
}

fn without_secrets(url: &str) -> String {
    match (url.split_once("://"), url.rsplit_once('@')) {
        (Some((scheme, _)), Some((_, host))) => format!("{scheme}://{host}"),
        _ => url.to_owned(),
    }
}

/// Builds the HTTP client, which trusts `authorities`. It uses no proxy and follows no redirect. It returns answers with an
/// error status as they are, as etcd gives the reason in their body.
fn agent(authorities: Authorities) -> Agent {
    let config = Agent::config_builder().http_status_as_error(false).max_redirects(0).proxy(None);
    http::agent(config.build(), authorities)
}

fn head_key(scope: ScopeId) -> String {
    BASE64_STANDARD.encode(format!("crdt/{scope}/head"))
}

fn entry_key(scope: ScopeId, number: u64) -> String {
    BASE64_STANDARD.encode(format!("crdt/{scope}/entry/{number:020}"))
}

fn values(response: &Value) -> Result<Vec<Vec<u8>>, SequencerError> {
    let range = response.get("response_range").ok_or_else(|| SequencerError::damaged("a range is missing"))?;
    let value = |pair: &Value| BASE64_STANDARD.decode(pair["value"].as_str().unwrap_or_default());
    range["kvs"].as_array().into_iter().flatten().map(|pair| value(pair).map_err(SequencerError::damaged)).collect()
}
