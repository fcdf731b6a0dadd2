//! Reads a stream with the pull consumer of `async-nats`. The server sends only what was asked for, so a slow node needs no more memory.
//!
//! A *batch* is what one request to the server brings. A *page* is what has arrived when the reader of the log asks for
//! more.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use async_nats::connection::State;
use async_nats::jetstream::consumer::{AckPolicy, DeliverPolicy, PullConsumer, pull};
use async_nats::jetstream::stream::ConsumerErrorKind;
use async_nats::jetstream::{self, ErrorCode, Message};
use async_nats::{Client, Subscriber};
use futures_util::{StreamExt as _, stream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::timeout;

use super::answer::{disconnected, failed, no_jetstream};
use super::{ANSWER_WITHIN, Nats};
use crate::drive::core::watch::Watch;
use crate::drive::engine::{EngineError, Page, Pages};
use crate::drive::net::buffers::Buffered;
use crate::primitives::ScopeId;

/// Returns the pages of a scope's log from the message `from` on, until the first error.
///
/// While the stream does not exist, it yields empty pages that mark the end of the log. It tries again when a writer
/// announces the stream, or after `PULL_FOR`. The first page of an existing stream is empty, too, and only says whether
/// messages follow.
pub(super) fn pages(nats: &Nats, scope: ScopeId, from: u64) -> Pages<'_> {
    Box::pin(stream::try_unfold(Stage::New, move |stage| async move {
        let client = nats.client().await?;
        let created = match stage {
            // Subscribe before looking for the stream, so that no announcement is missed in between.
            Stage::New => client.subscribe(format!("crdt.{scope}.created")).await.map_err(EngineError::new)?,
            Stage::NoStream(mut created) => {
                let _ = timeout(PULL_FOR, created.next()).await;
                created
            }
            Stage::Reading(mut reader) => return Ok(Some((reader.page(nats, client).await?, Stage::Reading(reader)))),
        };

        let (is_end, stage) = match Reader::create(nats, client, scope, from).await? {
            Some(reader) => (reader.left == 0, Stage::Reading(Box::new(reader))),
            None => (true, Stage::NoStream(created)),
        };
        Ok(Some((Page { messages: Vec::new(), is_end }, stage)))
    }))
}

enum Stage {
    New,
    /// Readers create no stream, or every name that a client tries would leave one. They hear here when a writer does.
    NoStream(Subscriber),
    Reading(Box<Reader>),
}

/// It asks for one batch at a time. The endless streams of the library go on after a lost connection, when the log may be another.
struct Reader {
    consumer: PullConsumer,
    batch: Option<UnboundedReceiver<Pulled>>,
    /// The messages that were pulled, and the part of them that the last page has. That counts until the next one is asked for.
    memory: Arc<Watch<Buffered>>,
    page_bytes: usize,
    /// The error that came behind the last page.
    failure: Option<EngineError>,
    delivered: u64,
    /// How many messages followed the last one.
    left: u64,
    /// How often the client had connected when the consumer was made.
    connects: u64,
}

type Pulled = Result<Message, EngineError>;

impl Reader {
    /// Creates a consumer that reads the stream of a scope from the message `from` on. Returns `None` if there is no
    /// stream. The server deletes the consumer when it is idle.
    async fn create(nats: &Nats, client: &Client, scope: ScopeId, from: u64) -> Result<Option<Self>, EngineError> {
        let config = pull::Config {
            deliver_policy: DeliverPolicy::ByStartSequence { start_sequence: from },
            ack_policy: AckPolicy::None,
            inactive_threshold: IDLE_MAX,
            memory_storage: true,
            num_replicas: 1,
            ..pull::Config::default()
        };

        let connects = connects(client);
        let mut context = jetstream::with_prefix(client.clone(), &nats.api);
        context.set_timeout(ANSWER_WITHIN);
        let create = context.create_consumer_on_stream(config, format!("crdt-{scope}"));
        match nats.denials.guard(&format!("CONSUMER.CREATE.crdt-{scope}"), create).await? {
            Ok(consumer) => Ok(Some(Self {
                left: consumer.cached_info().num_pending,
                consumer,
                batch: None,
                memory: Arc::new(Watch::new(nats.buffers.empty())),
                page_bytes: 0,
                failure: None,
                delivered: 0,
                connects,
            })),
            Err(error) => match error.kind() {
                ConsumerErrorKind::JetStream(why) if why.error_code() == ErrorCode::STREAM_NOT_FOUND => Ok(None),
                ConsumerErrorKind::Request => Err(no_jetstream()),
                _ => Err(failed(error)),
            },
        }
    }

    /// Returns the next page: it waits for one message or the end of a batch, and takes all that has come. It fails if
    /// the connection was lost meanwhile, as the log may be another one then.
    async fn page(&mut self, nats: &Nats, client: &Client) -> Result<Page, EngineError> {
        // The caller is done with the previous page, so its bytes no longer count against the memory budget.
        self.memory.update(|memory| memory.shrink_to(memory.bytes() - std::mem::take(&mut self.page_bytes)));
        self.failure.take().map_or(Ok(()), Err)?;
        let is_new = self.batch.is_none();
        let batch = self.batch.get_or_insert_with(|| start_batch(nats, &self.consumer, Arc::clone(&self.memory)));
        let mut pulled = Vec::new();
        loop {
            if client.connection_state() != State::Connected || connects(client) != self.connects {
                return Err(disconnected());
            }
            if timeout(Duration::from_secs(1), batch.recv_many(&mut pulled, PULL_MESSAGES)).await.is_ok() {
                break;
            }
        }

        if pulled.is_empty() {
            self.batch = None;
            if is_new {
                // A new batch has brought nothing, so the messages that were left have been deleted.
                self.left = 0;
            }
        }

        // Return the messages before an error now, and the error with the next call. Otherwise a batch that is refused
        // for lack of memory would bring no progress.
        self.failure = pulled.pop_if(|last| last.is_err()).and_then(Result::err);
        if pulled.is_empty() {
            self.failure.take().map_or(Ok(()), Err)?;
        }

        let messages = pulled.into_iter().map(|message| self.take(message?)).collect::<Result<_, _>>()?;
        Ok(Page { messages, is_end: self.left == 0 })
    }

    /// Returns the number in the stream and the payload of a pulled message, and notes how many are left. Fails if the
    /// consumer's sequence shows that a message was lost.
    fn take(&mut self, message: Message) -> Result<(u64, Vec<u8>), EngineError> {
        self.delivered += 1;
        self.page_bytes += message.length;
        let info = message.info().ok().filter(|info| info.consumer_sequence == self.delivered);
        let info = info.ok_or_else(|| EngineError::new("a message from JetStream was lost on its way"))?;
        self.left = info.pending;
        Ok((info.stream_sequence, message.message.payload.into()))
    }
}

/// Spawns a task that pulls one batch into a channel, and returns the receiver. The channel closes at the end of the
/// batch, after an error if there is one.
///
/// It takes a task, because the library drops what is not taken in time, and the ride may be busy for long.
fn start_batch(nats: &Nats, consumer: &PullConsumer, memory: Arc<Watch<Buffered>>) -> UnboundedReceiver<Pulled> {
    let (to, batch) = unbounded_channel();
    let denials = nats.denials.clone();
    let consumer = consumer.clone();
    tokio::spawn(async move {
        let subject = format!("CONSUMER.MSG.NEXT.{}", consumer.cached_info().stream_name);
        tokio::select! {
            () = to.closed() => {}
            ended = denials.guard(&subject, pull_batch(&consumer, &to, &memory)) => {
                if let Err(error) = ended.flatten() {
                    let _ = to.send(Err(error));
                }
            }
        }
    });
    batch
}

/// Requests one batch from the server, charges each message to `memory`, and sends it to `to`. Returns when the batch
/// is full or has expired. Fails if memory runs out, or the server ends the read or falls silent.
async fn pull_batch(
    consumer: &PullConsumer,
    to: &UnboundedSender<Pulled>,
    memory: &Watch<Buffered>,
) -> Result<(), EngineError> {
    // The server may limit the messages of a batch. A value that is not positive means no limit.
    let allowed = usize::try_from(consumer.cached_info().config.max_batch).ok().filter(|most| *most > 0);
    let request = consumer.batch().max_messages(allowed.map_or(PULL_MESSAGES, |most| most.min(PULL_MESSAGES)));
    let start = Instant::now();
    let mut is_empty = true;
    let mut batch = request.max_bytes(PULL_BYTES).expires(PULL_FOR).messages().await.map_err(failed)?;
    while let Some(message) = batch.next().await {
        match message.map_err(|error| error.to_string()) {
            Ok(message) => {
                memory
                    .update(|memory| memory.resize(memory.bytes() + message.length))
                    .map_err(EngineError::without_memory)?;
                drop(to.send(Ok(message)));
            }
            // Even the first message is too large, so the next request would end in the same way.
            Err(why) if why.contains("Exceeds MaxBytes") && is_empty => {
                return Err(EngineError::new("the stream has a foreign message of more than 4 MiB: delete it"));
            }
            Err(why) if why.contains("Exceeds MaxBytes") || why.contains("Batch Completed") => return Ok(()),
            Err(why) => return Err(EngineError::new(format_args!("JetStream has ended the read: {why}"))),
        }
        is_empty = false;
    }

    // The library ends an overdue batch without an error, so only the time shows that the server was silent.
    if start.elapsed() < PULL_FOR + GRACE {
        Ok(())
    } else {
        Err(EngineError::new("JetStream has stopped sending the stream"))
    }
}

fn connects(client: &Client) -> u64 {
    client.statistics().connects.load(Ordering::Relaxed)
}

const PULL_MESSAGES: usize = 1_024;
const PULL_BYTES: usize = 4 << 20;
const PULL_FOR: Duration = Duration::from_secs(5);
const IDLE_MAX: Duration = Duration::from_mins(1);
/// If the server has not ended a batch this long after its time, the library does, and reports no error.
const GRACE: Duration = Duration::from_secs(5);
