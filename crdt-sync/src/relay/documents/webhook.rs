//! Delivers the webhooks that the store has as due, by the Standard Webhooks specification.
//!
//! One stays in the store until the receiver has taken it, or a newer one about its document replaces it.
//!
//! Each document has a backoff of its own. A report that has failed before says nothing about the receiver, so it pauses no other
//! one. Such retries are sent after all first attempts, and leave half of the threads to them.
//!
//! Delivery works in rounds, one for each interval. The [`Throttle`] holds the pauses that the receiver has caused for
//! all documents.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use crdt_core::clocks::DotSet;
use metrics::gauge;
use ring::digest::{SHA256, digest};
use ring::hmac;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout_at};
use ureq::Agent;
use ureq::http::StatusCode;

use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::primitives::{ScopeId, StorageError};
use crate::relay::auth::agent::agent_for;
use crate::relay::base::warnings::{Topic, Warnings};
use crate::relay::base::webhook_payload::WebhookPayload;
use crate::relay::config::{RelayConfigError, RelayWebhook};
use crate::relay::database::repository::Repository;
use crate::relay::database::wait;

const ANSWER_WITHIN: Duration = Duration::from_secs(15);
/// Each holds a thread.
const POSTS_MAX: usize = 16;
const PAUSE_MAX: Duration = Duration::from_mins(10);
const RETRY_AFTER_MAX: Duration = Duration::from_hours(24);
const PAGE: usize = 256;
/// A round keeps so many retries in memory: those that have been due longest.
const RETRIES_MAX: usize = 4 * PAGE;
/// While nothing may be sent, counting the backlog is followed by a rest that is so many times as long.
const RECOUNT_FACTOR: u32 = 50;

pub(crate) struct Webhook {
    agent: Agent,
    url: String,
    keys: Vec<hmac::Key>,
    interval: Duration,
    throttle: Watch<Throttle>,
}

/// The pauses that hold for the reports of all documents.
#[derive(Clone, Copy, Default)]
struct Throttle {
    /// The receiver has answered 410, so nothing is sent until a reload.
    is_stopped: bool,
    /// The end of a pause that the receiver has asked for.
    all_until: Option<Instant>,
    /// The end of the backoff for retries, after answers that suggest an overloaded receiver.
    retries_until: Option<Instant>,
    /// The length of the last pause of retries. Each success resets it.
    backoff: Duration,
}

struct Answer {
    status: StatusCode,
    retry_after: Option<Duration>,
}

impl Throttle {
    /// Returns true if no report at all may be sent now.
    fn pauses_all(&self) -> bool {
        self.is_stopped || self.all_until > Some(Instant::now())
    }

    /// Returns true if reports that have failed before may not be sent now.
    fn pauses_retries(&self) -> bool {
        self.pauses_all() || self.retries_until > Some(Instant::now())
    }

    /// Extends the pauses after a first attempt has failed with `answer`.
    ///
    /// A 429 or a `Retry-After` pauses all reports. A 502 or 504 may be about that one document, so by itself it holds
    /// back only retries.
    fn note_failure(&mut self, answer: &Answer, interval: Duration) {
        let now = Instant::now();
        let status = answer.status.as_u16();
        // Double the backoff only if no pause is running. Posts that were under way together then count as one failure.
        if matches!(status, 429 | 502 | 504) && self.retries_until <= Some(now) {
            self.backoff = (2 * self.backoff).max(interval).min(PAUSE_MAX);
            self.retries_until = Some(now + self.backoff);
        }
        let asked = answer.retry_after.or((status == 429).then_some(interval));
        self.all_until = self.all_until.max(asked.map(|pause| now + pause));
    }
}

/// One webhook that waits in the store.
struct Report {
    document: ScopeId,
    body: Vec<u8>,
    /// The last pause of its document. It is zero for a first attempt.
    pause: Duration,
}

/// Why a report was not delivered, and the pause that the receiver has asked for.
struct Failure(String, Option<Duration>);

impl From<StorageError> for Failure {
    fn from(error: StorageError) -> Self {
        Self(error.to_string(), None)
    }
}

impl Webhook {
    /// Validates the table `[webhook]`, and sets up the HTTP client and the signing keys.
    pub(crate) fn new(config: &RelayWebhook) -> Result<Arc<Self>, RelayConfigError> {
        Ok(Arc::new(Self {
            agent: agent_for(&config.url, config.authority.as_deref(), ANSWER_WITHIN)?,
            url: config.url.clone(),
            keys: config.keys().map_err(|why| RelayConfigError::Contradiction(why.to_owned()))?,
            interval: Duration::from_millis(config.interval_ms.unwrap_or(1_000).into()),
            throttle: Watch::default(),
        }))
    }

    fn throttle(&self) -> Throttle {
        self.throttle.read(|throttle| *throttle)
    }

    /// Signs `body` and posts it to the receiver. It blocks, and fails only if no HTTP answer arrives.
    fn post(&self, body: &[u8]) -> Result<Answer, Failure> {
        // The id is a hash of the body, so that the receiver can recognize a retry.
        let id = format!("msg_{}", URL_SAFE_NO_PAD.encode(&digest(&SHA256, body).as_ref()[..18]));
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let signed = [format!("{id}.{now}.").as_bytes(), body].concat();
        let signatures = self.keys.iter().map(|key| format!("v1,{}", STANDARD.encode(hmac::sign(key, &signed))));

        let request = self.agent.post(&self.url).content_type("application/json");
        let request = request.header("webhook-id", id).header("webhook-timestamp", now);
        let request = request.header("webhook-signature", Vec::from_iter(signatures).join(" "));
        let mut response = request.send(body).map_err(|error| Failure(error.to_string(), None))?;
        // Only a connection that was read to its end is used again.
        let _ = response.body_mut().with_config().limit(4 << 10).read_to_vec();
        let retry_after = response.headers().get("retry-after").and_then(|text| retry_after(text.to_str().ok()?));
        Ok(Answer { status: response.status(), retry_after })
    }

    /// Posts one report, and removes it from the store if the receiver accepts it. Otherwise it updates the throttle by
    /// the answer. It blocks.
    fn deliver(&self, repository: &Repository, Report { document, body, pause }: Report) -> Result<(), Failure> {
        // If the store has no body for the report, one is built from the document's id.
        let answer = if !body.is_empty() {
            self.post(&body)?
        } else if repository.has_tombstone(document)? {
            self.post(&WebhookPayload::deleted(document, None).encode())?
        } else {
            // Its row is damaged, so only the id is known.
            self.post(&WebhookPayload::changed(document, None, &DotSet::new()).encode())?
        };

        if answer.status.is_success() {
            self.throttle.update(|throttle| (throttle.retries_until, throttle.backoff) = (None, Duration::ZERO));
            return Ok(repository.ask(|backend| wait(|done| backend.delivered(document, body, done)))?);
        }

        // A 410 asks for no more webhooks. But not for a deleted document: a handler that reads it may only be passing
        // on the relay's own 410.
        if answer.status == StatusCode::GONE && !repository.has_tombstone(document)? {
            error!("the receiver of webhooks has answered 410; it gets no more of them until a reload");
            self.throttle.update(|throttle| throttle.is_stopped = true);
        } else if pause.is_zero() {
            // Only a first attempt can pause other reports. A failed retry may be the fault of its document.
            self.throttle.update(|throttle| throttle.note_failure(&answer, self.interval));
        }
        Err(Failure(format!("status {}", answer.status), answer.retry_after))
    }
}

/// Parses a `Retry-After` header, which has seconds or a date, into a pause of at most [`RETRY_AFTER_MAX`].
fn retry_after(text: &str) -> Option<Duration> {
    let pause = match text.trim().parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok()?,
    };
    Some(pause.min(RETRY_AFTER_MAX))
}

/// The state that the delivery task keeps from round to round.
#[derive(Default)]
struct Deliveries {
    /// Each ends with the pause that its document takes next.
    posts: JoinSet<(ScopeId, Duration)>,
    /// The documents whose report is under way.
    posting: HashSet<ScopeId>,
    /// When each pause began, and how long it is.
    pauses: HashMap<ScopeId, (Instant, Duration)>,
    /// How many reports the last round has found in the store.
    backlog: usize,
    /// While all reports are paused, the earliest time to count the backlog again.
    recount_at: Option<Instant>,
}

impl Deliveries {
    /// Starts the posts that are due: all first attempts, and then retries for up to one interval.
    async fn round(&mut self, repository: &Arc<Repository>, webhook: &Arc<Webhook>) -> Result<(), StorageError> {
        while let Some(ended) = self.posts.try_join_next() {
            self.finish_post(ended.ok());
        }

        let start = Instant::now();

        // During a pause, a round only counts the backlog. That reads the store, so it is done less often.
        let only_counts = webhook.throttle().pauses_all();
        if only_counts && self.recount_at > Some(start) {
            return Ok(());
        }

        let retries = self.send_first_attempts(repository, webhook).await?;
        self.recount_at = only_counts.then(|| start + RECOUNT_FACTOR * start.elapsed());

        // Retries get half of the threads and one interval, so that the next first attempts wait for no retry that
        // hangs.
        let deadline = Instant::now() + webhook.interval;
        for (_, report) in retries {
            while self.posts.len() >= POSTS_MAX / 2 {
                let Ok(ended) = timeout_at(deadline.into(), self.posts.join_next()).await else { return Ok(()) };
                self.finish_post(ended.and_then(Result::ok));
            }
            if webhook.throttle().pauses_retries() || Instant::now() > deadline {
                break;
            }
            self.start_post(repository, webhook, report);
        }
        Ok(())
    }

    /// Reads the whole backlog page by page, and starts a post for each report that has not failed before.
    ///
    /// Returns the retries that are due, each with the time since which it is, the oldest first.
    async fn send_first_attempts(
        &mut self,
        repository: &Arc<Repository>,
        webhook: &Arc<Webhook>,
    ) -> Result<Vec<(Instant, Report)>, StorageError> {
        let start = Instant::now();
        let mut after = None;
        let mut seen = HashSet::new();
        let mut retries = Vec::new();
        loop {
            let page = repository.run(move |repository| repository.ask(|backend| backend.due(after, PAGE))).await?;

            // The next page begins after this one's last document. A page that is not full is the last one.
            after = page.get(PAGE - 1).map(|(document, _)| *document);
            for (document, body) in page {
                seen.insert(document);

                // Skip a report that is paused or under way. The page may still list one that was delivered during this
                // round, so pauses are compared with the round's start.
                let (since, pause) = self.pauses.get(&document).copied().unwrap_or((start, Duration::ZERO));
                if since + pause > start || self.posting.contains(&document) {
                    continue;
                }

                let report = Report { document, body, pause };
                if !pause.is_zero() {
                    retries.push((since + pause, report));
                    continue;
                }

                if self.posts.len() >= POSTS_MAX {
                    let ended = self.posts.join_next().await;
                    self.finish_post(ended.and_then(Result::ok));
                }
                if !webhook.throttle().pauses_all() {
                    self.start_post(repository, webhook, report);
                }
            }

            retries.sort_by_key(|(due, _)| *due);
            retries.truncate(RETRIES_MAX);
            if after.is_none() {
                // Forget the pauses of documents that no longer have a report in the store.
                self.pauses.retain(|document, _| seen.contains(document));
                self.backlog = seen.len();
                return Ok(retries);
            }
        }
    }

    /// Starts an attempt on a blocking thread, and notes that its document has a post under way.
    fn start_post(&mut self, repository: &Arc<Repository>, webhook: &Arc<Webhook>, report: Report) {
        self.posting.insert(report.document);
        let webhook = Arc::clone(webhook);
        let repository = Arc::clone(repository);
        self.posts.spawn_blocking(move || (report.document, attempt(&webhook, &repository, report)));
    }

    /// Records the end of a post, and starts the pause of its document. `None` stands for a post that has panicked.
    fn finish_post(&mut self, ended: Option<(ScopeId, Duration)>) {
        // After a panic, it is unknown which one has ended.
        let Some((document, pause)) = ended else { return self.posting.clear() };
        self.posting.remove(&document);
        self.pauses.insert(document, (Instant::now(), pause));
    }

    /// Sets the gauges for the backlog, and raises or clears the operator's warning about it.
    fn update_status(&self, webhook: Option<&Webhook>, warnings: &Warnings) {
        let (throttle, backlog) = webhook.map_or_default(|webhook| (webhook.throttle(), self.backlog));
        let failing = self.pauses.values().filter(|(_, pause)| !pause.is_zero()).count().min(backlog);
        gauge!("crdt_relay_webhooks_backlog").set(backlog as f64);
        gauge!("crdt_relay_webhooks_failing").set(failing as f64);
        gauge!("crdt_relay_webhooks_paused").set(u8::from(throttle.pauses_all()));
        let why = if throttle.is_stopped {
            Some("their receiver has answered 410, so none is sent until a reload".to_owned())
        } else if throttle.pauses_all() {
            Some("their receiver has asked for a pause, which a reload would end".to_owned())
        } else {
            (failing > 0).then(|| format!("{failing} of them have failed, and are sent again later"))
        };
        warnings.set(Topic::Webhooks, why.map(|why| format!("{backlog} webhooks wait: {why}")));
    }
}

/// Tries once to deliver a report, and counts the outcome. Returns the pause before the document's next attempt: zero
/// after a success, else about twice the last one, or as long as the receiver has asked.
fn attempt(webhook: &Webhook, repository: &Repository, report: Report) -> Duration {
    let document = report.document;
    let pause = report.pause;
    let outcome = webhook.deliver(repository, report);
    metrics::counter!("crdt_relay_webhooks", "outcome" => if outcome.is_ok() { "delivered" } else { "failed" })
        .increment(1);
    let Err(Failure(why, asked)) = outcome else { return Duration::ZERO };
    warn!(%document, why, "a webhook failed, and is sent again later");
    let jitter = f64::from(u8::from_le_bytes(random())) / 256.0;
    let backoff = pause.max(webhook.interval).mul_f64(1.5 + jitter).min(PAUSE_MAX);
    backoff.max(asked.unwrap_or_default())
}

/// Runs a round of deliveries in each interval, until the relay closes. `receiver` has the present settings, which a
/// reload may change.
pub(crate) async fn deliver(
    repository: Arc<Repository>,
    warnings: Arc<Warnings>,
    mut receiver: watch::Receiver<Option<Arc<Webhook>>>,
    closing: watch::Receiver<bool>,
) {
    let mut deliveries = Deliveries::default();
    let mut last = None::<Arc<Webhook>>;
    while !*closing.borrow() {
        let webhook = receiver.borrow_and_update().clone();

        // New settings may have fixed what failed, so all reports are tried again at once.
        if webhook.as_ref().map(Arc::as_ptr) != last.as_ref().map(Arc::as_ptr) {
            deliveries.pauses.clear();
            last.clone_from(&webhook);
        }

        if let Some(webhook) = &webhook
            && let Err(error) = deliveries.round(&repository, webhook).await
        {
            warn!(%error, "the webhooks that are due can't be read");
        }

        deliveries.update_status(webhook.as_deref(), &warnings);
        tokio::select! {
            () = sleep(webhook.map_or(Duration::MAX, |webhook| webhook.interval)) => {}
            _ = receiver.changed() => {}
        }
    }
}
