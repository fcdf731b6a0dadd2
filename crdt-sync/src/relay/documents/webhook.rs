//! Delivers the webhooks that the store has as due, by the Standard Webhooks specification.
//!
//! One stays in the store until the receiver has taken it, or a newer one about its document replaces it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use crdt_core::DotSet;
use ring::digest::{SHA256, digest};
use ring::hmac;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;
use ureq::http::StatusCode;

use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::relay::auth::agent::Agent;
use crate::relay::base::webhook_payload::WebhookPayload;
use crate::relay::config::{RelayConfigError, RelayWebhook};
use crate::relay::storage::repository::Repository;
use crate::relay::storage::wait;
use crate::terms::{ScopeId, StorageError};

const ANSWER_WITHIN: Duration = Duration::from_secs(15);
/// Each holds a thread.
const POSTS_MAX: usize = 16;
const PAUSE_MAX: Duration = Duration::from_secs(600);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(24 * 3_600);
const PAGE: usize = 256;

pub(crate) struct Webhook {
    agent: Agent,
    url: String,
    keys: Vec<hmac::Key>,
    interval: Duration,
    /// When the receiver last asked for a pause, and how long that is.
    rest: Watch<Option<(Instant, Duration)>>,
}

impl Webhook {
    pub(crate) fn new(config: &RelayWebhook) -> Result<Arc<Self>, RelayConfigError> {
        Ok(Arc::new(Self {
            agent: Agent::new(&config.url, config.authority.as_deref(), ANSWER_WITHIN)?,
            url: config.url.clone(),
            keys: config.keys().map_err(|why| RelayConfigError::Contradiction(why.to_owned()))?,
            interval: Duration::from_millis(config.interval_ms.unwrap_or(1_000).into()),
            rest: Watch::default(),
        }))
    }

    fn is_resting(&self) -> bool {
        self.rest.read(|rest| rest.is_some_and(|(since, pause)| since.elapsed() < pause))
    }

    /// Some answers are about the receiver, and not about one report. They pause all reports.
    fn heed(&self, status: StatusCode, retry_after: Option<&str>) {
        let asked = retry_after.and_then(|text| match text.trim().parse() {
            Ok(seconds) => Some(Duration::from_secs(seconds)),
            Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok(),
        });
        self.rest.update(|rest| {
            // Reports that were under way neither end a pause nor double it.
            let left = rest.map_or(Duration::ZERO, |(since, pause)| pause.saturating_sub(since.elapsed()));
            let pause = match (status.as_u16(), asked) {
                (200..300, _) if left.is_zero() => return *rest = None,
                (410, _) => {
                    error!("the receiver of webhooks has answered 410; it gets no more of them until a reload");
                    Duration::MAX
                }
                (300.., Some(asked)) => asked.min(RETRY_AFTER_MAX),
                (429 | 502 | 504, _) if left.is_zero() => {
                    rest.map_or(self.interval, |(_, last)| 2 * last).min(PAUSE_MAX)
                }
                _ => return,
            };
            *rest = Some((Instant::now(), pause.max(left)));
        });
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
        self.heed(response.status(), response.headers().get("retry-after").and_then(|text| text.to_str().ok()));
        // Only a connection that was read to its end is used again.
        let _ = response.body_mut().with_config().limit(4 << 10).read_to_vec();
        if response.status().is_success() { Ok(()) } else { Err(format!("status {}", response.status())) }
    }

    fn deliver(&self, repository: &Repository, document: ScopeId, due: Vec<u8>) -> Result<(), String> {
        if !due.is_empty() {
            self.post(&due)?;
        } else if repository.has_tombstone(document).map_err(|error| error.to_string())? {
            self.post(&WebhookPayload::deleted(document, None).encode())?;
        } else {
            // Its row is damaged, so only the id is known.
            self.post(&WebhookPayload::changed(document, None, &DotSet::new()).encode())?;
        }
        repository.ask(|backend| wait(|done| backend.delivered(document, due, done))).map_err(|error| error.to_string())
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
    async fn round(&mut self, repository: &Arc<Repository>, webhook: &Arc<Webhook>) -> Result<(), StorageError> {
        while let Some(ended) = self.posts.try_join_next() {
            self.end(ended.ok());
        }
        let (start, mut after, mut seen) = (Instant::now(), None, HashSet::new());
        loop {
            let page = repository.run(move |repository| repository.ask(|backend| backend.due(after, PAGE))).await?;
            after = page.get(PAGE - 1).map(|(document, _)| *document);
            for (document, due) in page {
                seen.insert(document);
                // By the start of the round: what was delivered since may still be on this page.
                let (since, pause) = self.pauses.get(&document).copied().unwrap_or((start, Duration::ZERO));
                if since + pause > start || self.posting.contains(&document) {
                    continue;
                }
                if self.posts.len() >= POSTS_MAX {
                    let ended = self.posts.join_next().await;
                    self.end(ended.and_then(Result::ok));
                }
                if webhook.is_resting() {
                    return Ok(());
                }
                self.posting.insert(document);
                let (webhook, repository) = (Arc::clone(webhook), Arc::clone(repository));
                self.posts.spawn_blocking(move || (document, attempt(&webhook, &repository, document, due, pause)));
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
fn attempt(webhook: &Webhook, repository: &Repository, document: ScopeId, due: Vec<u8>, pause: Duration) -> Duration {
    let outcome = webhook.deliver(repository, document, due);
    metrics::counter!("crdt_relay_webhooks", "outcome" => if outcome.is_ok() { "delivered" } else { "failed" })
        .increment(1);
    let Err(why) = outcome else { return Duration::ZERO };
    warn!(%document, why, "a webhook failed, and is sent again later");
    let jitter = f64::from(u8::from_le_bytes(random())) / 256.0;
    pause.max(webhook.interval).mul_f64(1.5 + jitter).min(PAUSE_MAX)
}

/// Delivers to the present receiver, until the relay closes.
pub(crate) async fn deliver(
    repository: Arc<Repository>,
    mut receiver: watch::Receiver<Option<Arc<Webhook>>>,
    closing: watch::Receiver<bool>,
) {
    let mut deliveries = Deliveries::default();
    while !*closing.borrow() {
        let webhook = receiver.borrow_and_update().clone();
        if let Some(webhook) = &webhook
            && let Err(error) = deliveries.round(&repository, webhook).await
        {
            warn!(%error, "the webhooks that are due can't be read");
        }
        tokio::select! {
            () = sleep(webhook.map_or(Duration::MAX, |webhook| webhook.interval)) => {}
            // The new settings may have mended what failed.
            _ = receiver.changed() => deliveries.pauses.clear(),
        }
    }
}
