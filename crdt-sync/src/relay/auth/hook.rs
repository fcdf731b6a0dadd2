//! Asks the application's own server, over HTTP, who may do what.
//!
//! ```text
//! POST {"document": "1758…", "name": "board-1", "token": "…", "address": "203.0.113.7"}
//!  200 {"access": "write", "user": "alice", "expires": 1767225600}        "read", "write" or "none"
//! ```
//! 401, 403 and 404 refuse as well. Any other answer, or none within five seconds, refuses for now: the client comes
//! again. A 404 without `access` in its body may also come from an ingress during a deployment, so open connections
//! outlast it for a while.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use ureq::Agent;

use super::access::{Access, Name, Pass, is_in_milliseconds, moment};
use super::agent::agent_for;
use crate::primitives::ScopeId;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::config::{RelayConfigError, RelayHook};

const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// Questions at a time: each holds a thread.
const QUESTIONS_MAX: usize = 64;
const ANSWER_BYTES_MAX: u64 = 64 << 10;

/// The server that is asked.
pub(crate) struct Hook {
    agent: Agent,
    url: Arc<str>,
    questions: Semaphore,
}

/// May somebody enter?
#[derive(Clone, Serialize)]
pub(crate) struct Question {
    #[serde(rename = "document", serialize_with = "as_text")]
    pub(crate) scope: ScopeId,
    /// The document's name, where the relay knows it: from its configuration, or from the path of the address.
    pub(crate) name: Option<String>,
    pub(crate) token: Option<String>,
    pub(crate) address: IpAddr,
    #[serde(skip)]
    pub(crate) is_local: bool,
}

fn as_text<S: serde::Serializer>(scope: &ScopeId, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(scope)
}

#[derive(Deserialize)]
struct Answer {
    access: Answered,
    user: Option<Name>,
    /// Seconds since 1970.
    expires: Option<f64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Answered {
    None,
    Read,
    Write,
}

impl Hook {
    /// Sets up the HTTP client for the hook. Fails if its `authority` file can't be used.
    pub(crate) fn new(config: &RelayHook) -> Result<Self, RelayConfigError> {
        let agent = agent_for(&config.url, config.authority.as_deref(), ANSWER_WITHIN)?;
        Ok(Self { agent, url: config.url.as_str().into(), questions: Semaphore::new(QUESTIONS_MAX) })
    }

    /// Asks the hook what a client may do, on a thread that may block. If the hook fails, the client is refused for
    /// now, with `UNCHECKED`.
    pub(crate) async fn ask(&self, question: Question) -> Result<Pass, CloseReason> {
        let _place = self.questions.acquire().await;
        let agent = self.agent.clone();
        let url = Arc::clone(&self.url);
        let answer = spawn_blocking(move || post_question(&agent, &url, &question)).await;
        match answer.unwrap_or_else(|panic| Err(panic.to_string())) {
            Ok(Ok(pass)) if pass.until.is_some_and(|end| end <= SystemTime::now()) => Err(CloseReason::EXPIRED),
            Ok(verdict) => verdict,
            Err(why) => {
                warn!(%why, "the access hook failed, so a client was refused for now");
                Err(CloseReason::UNCHECKED)
            }
        }
    }
}

/// Posts the question and interprets the answer. It blocks.
///
/// The inner result is the hook's verdict. The outer error says that the hook has failed, and has given none.
fn post_question(agent: &Agent, url: &str, question: &Question) -> Result<Result<Pass, CloseReason>, String> {
    let question = serde_json::to_vec(question).map_err(|error| error.to_string())?;
    let sent = agent.post(url).content_type("application/json; charset=utf-8").send(&question[..]);
    let mut response = sent.map_err(|error| error.to_string())?;
    let status = response.status().as_u16();
    let body = response.body_mut().with_config().limit(ANSWER_BYTES_MAX);
    match status {
        200..300 => {}
        401 | 403 => return Ok(Err(CloseReason::UNAUTHORIZED)),
        404 => {
            // A body with `access` shows that the hook itself has answered.
            if body.read_json::<Answer>().is_ok() {
                return Ok(Err(CloseReason::UNAUTHORIZED));
            }
            // A wrong URL, or an ingress during a deployment, looks the same as a refusal.
            info!("the access hook answered 404, which refuses new clients");
            return Ok(Err(CloseReason::HOOK_NOT_FOUND));
        }
        other => return Err(format!("status {other}")),
    }

    let answer: Answer = body.read_json().map_err(|error| error.to_string())?;
    let access = match answer.access {
        Answered::None => return Ok(Err(CloseReason::UNAUTHORIZED)),
        Answered::Read => Access::Read,
        Answered::Write => Access::Write,
    };
    if answer.expires.is_some_and(is_in_milliseconds) {
        return Err("`expires` must be in seconds since 1970, not in milliseconds".to_owned());
    }

    Ok(Ok(Pass {
        access,
        user: answer.user.map(String::from),
        name: None,
        by_prefix: false,
        until: answer.expires.and_then(moment),
        asked: true,
        by_token: false,
        is_relay: false,
    }))
}
