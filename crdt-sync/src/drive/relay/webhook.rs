//! Delivers the webhooks that the store has as due, by the Standard Webhooks specification.
//!
//! One stays in the store until the receiver has taken it, or a newer one about its document replaces it.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use crdt_core::DotSet;
use ring::digest::{SHA256, digest};
use ring::hmac;
use serde::Deserialize;
use tokio::task::JoinSet;
use tokio::time::sleep;
use ureq::Agent;
use ureq::http::Uri;

use super::notice::Notice;
use super::shelf::Shelf;
use super::store::wait;
use super::{Relay, RelayConfigError, Tokens, hook};
use crate::drive::core::random::random;
use crate::terms::{ScopeId, StorageError};

const ANSWER_WITHIN: Duration = Duration::from_secs(15);
/// Each holds a thread.
const POSTS_MAX: usize = 16;
const PAUSE_MAX: Duration = Duration::from_secs(600);
const PAGE: usize = 256;

/// An HTTP endpoint to which the relay reports that documents were changed or deleted.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayWebhook {
    /// The URL, which begins with `http://` or `https://`.
    pub url: String,
    /// Each is `whsec_` and at least 24 bytes in base64. A report has a signature for each.
    pub secrets: Tokens,
    /// The least time between two reports about one document. Default: 1,000.
    pub interval_ms: Option<u32>,
    /// A PEM file with the authority that signed the server's certificate. Default: the usual public authorities.
    pub authority: Option<PathBuf>,
}

impl RelayWebhook {
    /// Checks the other settings, too.
    pub(super) fn keys(&self) -> Result<Vec<hmac::Key>, &'static str> {
        if !self.url.parse().is_ok_and(|url: Uri| matches!(url.scheme_str(), Some("http" | "https"))) {
            return Err("the url of the webhook must be one with http:// or https://");
        }
        if self.interval_ms.is_some_and(|ms| ms < 10) {
            return Err("`interval_ms` of the webhook must be at least 10");
        }
        let key = |secret: &String| {
            let bytes = STANDARD.decode(secret.strip_prefix("whsec_")?).ok().filter(|bytes| bytes.len() >= 24)?;
            Some(hmac::Key::new(hmac::HMAC_SHA256, &bytes))
        };
        let keys = self.secrets.iter().map(key).collect::<Option<Vec<_>>>().filter(|keys| !keys.is_empty());
        keys.ok_or("make each secret of the webhook with `echo whsec_$(openssl rand -base64 32)`")
    }
}

pub(super) struct Webhook {
    agent: Agent,
    url: String,
    keys: Vec<hmac::Key>,
    interval: Duration,
}

impl Webhook {
    pub(super) fn new(config: &RelayWebhook) -> Result<Arc<Self>, RelayConfigError> {
        Ok(Arc::new(Self {
            agent: hook::agent(&config.url, config.authority.as_deref(), ANSWER_WITHIN)?,
            url: config.url.clone(),
            keys: config.keys().map_err(|why| RelayConfigError::Contradiction(why.to_owned()))?,
            interval: Duration::from_millis(config.interval_ms.unwrap_or(1_000).into()),
        }))
    }

    fn post(&self, body: &[u8]) -> Result<(), String> {
        let id = format!("msg_{}", URL_SAFE_NO_PAD.encode(&digest(&SHA256, body).as_ref()[..18]));
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let signed = [format!("{id}.{now}.").as_bytes(), body].concat();
        let signatures = self.keys.iter().map(|key| format!("v1,{}", STANDARD.encode(hmac::sign(key, &signed))));
        let request = self.agent.post(&self.url).content_type("application/json");
        let request = request.header("webhook-id", id).header("webhook-timestamp", now);
        let request = request.header("webhook-signature", Vec::from_iter(signatures).join(" "));
        let mut response = request.send(body).map_err(|error| error.to_string())?;
        // Only a connection that was read to its end is used again.
        let _ = response.body_mut().with_config().limit(4 << 10).read_to_vec();
        if response.status().is_success() { Ok(()) } else { Err(format!("status {}", response.status())) }
    }

    fn deliver(&self, shelf: &Shelf, document: ScopeId, due: Vec<u8>) -> Result<(), String> {
        if !due.is_empty() {
            self.post(&due)?;
        } else if shelf.is_buried(document).map_err(|error| error.to_string())? {
            self.post(&Notice::deleted(document, None).encode())?;
        } else {
            // Its row is damaged, so only the id is known.
            self.post(&Notice::changed(document, None, &DotSet::new()).encode())?;
        }
        shelf.ask(|archive| wait(|done| archive.delivered(document, due, done))).map_err(|error| error.to_string())
    }
}

#[derive(Default)]
struct Deliveries {
    /// Each ends with the pause that its document takes next.
    posts: JoinSet<(ScopeId, Duration)>,
    posting: HashSet<ScopeId>,
    /// When each pause began, and how long it is.
    pauses: HashMap<ScopeId, (Instant, Duration)>,
}

impl Deliveries {
    async fn round(&mut self, relay: &Relay, webhook: &Arc<Webhook>) -> Result<(), StorageError> {
        while let Some(ended) = self.posts.try_join_next() {
            self.end(ended.ok());
        }
        let (start, mut after, mut seen) = (Instant::now(), None, HashSet::new());
        loop {
            let page = relay.with_shelf(move |shelf| shelf.ask(|archive| archive.due(after, PAGE))).await?;
            after = page.get(PAGE - 1).map(|(document, _)| *document);
            for (document, due) in page {
                seen.insert(document);
                // By the start of the round: what was delivered since may still be on this page.
                let (since, pause) = self.pauses.get(&document).copied().unwrap_or((start, Duration::ZERO));
                if since + pause > start || !self.posting.insert(document) {
                    continue;
                }
                if self.posts.len() >= POSTS_MAX {
                    let ended = self.posts.join_next().await;
                    self.end(ended.and_then(Result::ok));
                }
                let (webhook, shelf) = (Arc::clone(webhook), Arc::clone(&relay.shelf));
                self.posts.spawn_blocking(move || (document, attempt(&webhook, &shelf, document, due, pause)));
            }
            if after.is_none() {
                self.pauses.retain(|document, _| seen.contains(document));
                return Ok(());
            }
        }
    }

    fn end(&mut self, ended: Option<(ScopeId, Duration)>) {
        // After a panic, it is unknown which one has ended.
        let Some((document, pause)) = ended else { return self.posting.clear() };
        self.posting.remove(&document);
        self.pauses.insert(document, (Instant::now(), pause));
    }
}

/// Returns the next pause: none, or about twice the last one.
fn attempt(webhook: &Webhook, shelf: &Shelf, document: ScopeId, due: Vec<u8>, pause: Duration) -> Duration {
    let outcome = webhook.deliver(shelf, document, due);
    metrics::counter!("crdt_relay_webhooks", "outcome" => if outcome.is_ok() { "delivered" } else { "failed" })
        .increment(1);
    let Err(why) = outcome else { return Duration::ZERO };
    tracing::warn!(%document, why, "a webhook failed, and is sent again later");
    let jitter = f64::from(u8::from_le_bytes(random())) / 256.0;
    pause.max(webhook.interval).mul_f64(1.5 + jitter).min(PAUSE_MAX)
}

impl Relay {
    pub(super) async fn deliver_webhooks(self: Arc<Self>) {
        let (mut settings, mut deliveries) = (self.settings.subscribe(), Deliveries::default());
        while !*self.closing.borrow() {
            let webhook = settings.borrow_and_update().webhook.clone();
            if let Some(webhook) = &webhook
                && let Err(error) = deliveries.round(&self, webhook).await
            {
                tracing::warn!(%error, "the webhooks that are due can't be read");
            }
            tokio::select! {
                () = sleep(webhook.map_or(Duration::MAX, |webhook| webhook.interval)) => {}
                // The new settings may have mended what failed.
                _ = settings.changed() => deliveries.pauses.clear(),
            }
        }
    }
}
