//! What NATS answers or leaves unanswered, as errors that say what to do.

use std::error::Error;

use async_nats::{ConnectOptions, Event, RequestError, RequestErrorKind, ServerError};
use serde_json::Value;
use tokio::sync::{broadcast, watch};

use crate::drive::engine::EngineError;

/// The server does not answer a request that the user may not make. It complains to the connection instead.
#[derive(Clone)]
pub(super) struct Denials {
    each: broadcast::Sender<String>,
    /// All requests share one subscription for their answers. So this complaint comes once, and holds for the connection.
    of_inbox: watch::Sender<Option<String>>,
}

impl Default for Denials {
    fn default() -> Self {
        Self { each: broadcast::Sender::new(128), of_inbox: watch::Sender::default() }
    }
}

impl Denials {
    pub(super) fn hear(&self, options: ConnectOptions) -> ConnectOptions {
        let Self { each, of_inbox } = self.clone();
        options.event_callback(move |event| {
            match event {
                Event::ServerError(ServerError::Other(why)) if why.contains("Subscription to \"_INBOX.") => {
                    of_inbox.send_replace(Some(why));
                }
                Event::ServerError(ServerError::Other(why)) => drop(each.send(why)),
                Event::Disconnected => drop(of_inbox.send_replace(None)),
                _ => {}
            }
            std::future::ready(())
        })
    }

    /// Waits for `work`, a request on `subject`. Fails at once if the server complains that the user may not use that
    /// subject, or may not subscribe to answers. Otherwise the request would only time out, without a reason.
    pub(super) async fn guard<T>(&self, subject: &str, work: impl Future<Output = T>) -> Result<T, EngineError> {
        let mut each = self.each.subscribe();
        let mut of_inbox = self.of_inbox.subscribe();
        let denied = async {
            loop {
                if let Ok(why) = each.recv().await
                    && why.contains(subject)
                {
                    return why;
                }
            }
        };

        let why = tokio::select! {
            done = work => return Ok(done),
            why = denied => why,
            Ok(why) = of_inbox.wait_for(Option::is_some) => why.clone().unwrap_or_default(),
        };
        Err(EngineError::new(format_args!("the user of NATS lacks a permission: {why}")))
    }
}

pub(super) fn accepted(answer: Value) -> Result<Value, EngineError> {
    let Some(error) = answer.get("error") else { return Ok(answer) };
    let why = error["description"].as_str().unwrap_or_default();
    let told = |advice: &str| format!("JetStream refuses: {why}{advice}");
    Err(match error["err_code"].as_u64().unwrap_or_default() {
        ACCOUNT_FULL | SERVER_FULL => EngineError::full(told("")),
        STORE_FAILED if why.starts_with("maximum") => EngineError::full(told("")),
        MAX_BYTES_REQUIRED => EngineError::new(told("; set `max_bytes`")),
        TOO_MANY_STREAMS => {
            EngineError::new(told("; each document needs one, so raise `max_streams` or delete unused streams"))
        }
        _ => EngineError::new(told("")),
    })
}

pub(super) fn unanswered(error: RequestError) -> EngineError {
    if error.kind() == RequestErrorKind::NoResponders { no_jetstream() } else { failed(error) }
}

pub(super) fn failed(error: impl Error) -> EngineError {
    EngineError::new(format_args!("a request to NATS has failed: {error}"))
}

pub(super) fn no_jetstream() -> EngineError {
    EngineError::new(
        "JetStream does not answer: start nats-server with -js or, behind a leaf node, set the `domain` of the hub",
    )
}

pub(super) fn disconnected() -> EngineError {
    EngineError::new("the connection to NATS is lost")
}

const ACCOUNT_FULL: u64 = 10_002;
const SERVER_FULL: u64 = 10_023;
const TOO_MANY_STREAMS: u64 = 10_027;
const STORE_FAILED: u64 = 10_077;
const MAX_BYTES_REQUIRED: u64 = 10_113;
