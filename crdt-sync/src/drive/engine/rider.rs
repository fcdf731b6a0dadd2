//! The task of one ride, which connects a node to the log of a message system. It appends the node's frames and follows
//! the log, each at its own pace.

use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use super::cursor::Cursor;
use super::ledger::Ledger;
use super::repair::Repair;
use super::status::{Count, Report};
use super::{Engine, EngineError, Reply, Ride, wire};
use crate::drive::core::random::random;
use crate::drive::net::backoff::Backoff;
use crate::drive::net::buffers::{Buffered, Buffers};
use crate::drive::net::hint::AnyHint;
use crate::primitives::{Config, Durability};

pub(super) struct Rider {
    pub(super) hint: AnyHint,
    pub(super) engine: Box<dyn Engine>,
    pub(super) ride: Ride,
    pub(super) config: Config,
    pub(super) report: Report,
    buffers: Buffers,
}

/// What changes while a node follows the log.
pub(super) struct Progress {
    pub(super) ledger: Ledger,
    pub(super) repair: Repair,
    /// The memory of the ledger's pieces.
    memory: Buffered,
    /// The number and hash of the cursor in the store.
    saved: (u64, u64),
    saved_at: Instant,
}

impl Progress {
    /// Charges the pieces of incomplete notes to the memory account. If the account refuses, it also asks others to
    /// free memory. So this retries after a few pauses before it returns the reason.
    async fn charge_pieces(&mut self) -> Result<(), &'static str> {
        let mut pauses = ROOM_PAUSES.into_iter();
        while let Err(reason) = self.memory.resize(self.ledger.pieces.bytes()) {
            sleep(pauses.next().ok_or(reason)?).await;
        }
        Ok(())
    }
}

impl Rider {
    /// Builds the task's state, with the ride's patience clamped to its documented range.
    pub(super) fn new(
        hint: AnyHint,
        engine: Box<dyn Engine>,
        mut ride: Ride,
        buffers: Buffers,
        report: Report,
    ) -> Self {
        ride.patience = ride.patience.clamp(Duration::from_millis(1), Duration::from_hours(1));
        Self { config: hint.core.read(|replica| replica.config().clone()), hint, engine, ride, report, buffers }
    }

    pub(super) async fn run(self) {
        tokio::select! {
            () = self.hint.outgoing.gone() => {}
            () = self.publish() => {}
            () = self.follow_always() => {}
        }
        self.report.disconnected();
    }

    /// Appends the node's outgoing frames to the log, until its link ends. Frames that have gathered during one append
    /// share the next. It drops those that fail: a later repair will carry their edits.
    async fn publish(&self) {
        while let Some(first) = self.hint.next().await {
            let room = self.room();
            let mut bytes = first.len();
            let mut frames = vec![first];
            while bytes < room.min(self.config.limits.link_bytes_max)
                && let Some(frame) = self.hint.wait(Duration::ZERO)
            {
                bytes += frame.len();
                frames.push(frame);
            }
            if let Err(error) = self.append(wire::pack(&frames, room)).await {
                self.report.failed(error);
                sleep(self.ride.patience).await;
            }
        }
    }

    /// Returns how many bytes of content fit one message of the engine.
    pub(super) fn room(&self) -> usize {
        wire::room(self.engine.message_bytes_max())
    }

    pub(super) async fn append(&self, messages: Vec<Vec<u8>>) -> Result<(), EngineError> {
        for message in messages {
            let bytes = message.len();
            in_time(self.engine.append(self.report.scope, message)).await?;
            self.report.count(Count::PublishedBytes, bytes);
        }
        Ok(())
    }

    /// Follows the log for ever. It starts from the beginning if the log was replaced, and retries with backoff after
    /// an error.
    async fn follow_always(&self) {
        let mut progress = self.start_at(Cursor::load(&self.hint.core).await);
        let mut backoff = Backoff::new();
        loop {
            backoff.begin();
            let ended = self.follow(&mut progress).await;
            self.report.disconnected();
            match ended {
                Ok(Gone) => {
                    self.report.count(Count::Gone, 1);
                    progress = self.start_at(Cursor::default());
                }
                Err(error) => {
                    self.report.failed(error);
                    // Keep the status up to date on how long the log has lacked edits, also while the engine is down.
                    self.compare(&mut progress);
                    // `Ok` chooses the ordinary backoff, as an error of the engine is no refusal by a peer.
                    sleep(backoff.ended(&Ok(()))).await;
                }
            }
        }
    }

    /// Returns fresh progress at a cursor, which counts as saved. Pieces and pending repairs of an earlier read are
    /// forgotten.
    fn start_at(&self, cursor: Cursor) -> Progress {
        let saved = (cursor.number, cursor.hash);
        let saved_at = Instant::now();
        Progress {
            ledger: Ledger::new(cursor, &self.config),
            repair: Repair::new(),
            memory: self.buffers.empty(),
            saved,
            saved_at,
        }
    }

    /// Reads and applies the log from the cursor on, repairs it while at its end, and saves the cursor. It runs until
    /// the engine fails, or returns [`Gone`] if the log is another one. To see that, it reads the message at the cursor
    /// again and compares its hash.
    async fn follow(&self, progress: &mut Progress) -> Result<Gone, EngineError> {
        let Cursor { number, hash, .. } = progress.ledger.cursor;
        let mut pages = self.engine.follow(self.report.scope, number.max(1));
        let mut is_same_log = number == 0;
        let mut is_at_end = false;
        let mut heard = Instant::now();
        let mut repair_at = self.next_repair();
        loop {
            let wake = if is_at_end { repair_at.min(heard + ANSWER_WITHIN) } else { heard + ANSWER_WITHIN };
            if let Ok(page) = tokio::time::timeout_at(wake.into(), pages.next()).await {
                let page = page.ok_or_else(|| EngineError::new("the engine has stopped sending the log"))??;

                // Until the log is known to be the same, the first message must have the cursor's number and hash. That
                // message was applied before, so skip it. An empty page before the end of the log proves nothing.
                let messages = match page.messages.split_first() {
                    _ if is_same_log => &page.messages,
                    Some(((at, first), rest)) if (*at, xxh3_64(first)) == (number, hash) => rest,
                    None if !page.is_end => continue,
                    _ => return Ok(Gone),
                };

                self.read(messages, progress).await?;
                if let Err(reason) = progress.charge_pieces().await {
                    // Drop the pieces and go back to the stored cursor, which never lies within a note. To wait longer
                    // with them could block other documents for ever.
                    *progress = self.start_at(Cursor::load(&self.hint.core).await);
                    return Err(EngineError::without_memory(reason));
                }

                // A restarted node holds back its new edits until it has read the log, which may have edits that its
                // store has lost.
                if page.is_end && !is_at_end {
                    self.hint.core.ask(|replica, _, _| replica.log_read(self.hint.peer)).map_err(EngineError::new)?;
                }

                is_same_log = true;
                is_at_end = page.is_end;
                heard = Instant::now();
                self.report.read(&progress.ledger.cursor.logged, is_at_end);
            } else if heard.elapsed() >= ANSWER_WITHIN {
                return Err(silent());
            }

            // Only a node that has read all of the log knows what it lacks.
            if is_at_end && Instant::now() >= repair_at {
                let began = Instant::now();
                self.repair(progress).await.unwrap_or_else(|error| self.report.failed(error));
                // The time of a repair does not count as silence of the engine.
                heard += began.elapsed();
                repair_at = self.next_repair();
            }
            self.save(progress);
        }
    }

    /// Returns when to run the next round of repair. The jitter keeps nodes from appending the same note at once.
    fn next_repair(&self) -> Instant {
        let jitter = f64::from(u16::from_le_bytes(random())) / f64::from(u16::MAX);
        Instant::now() + self.ride.patience.mul_f64(0.25 + 0.75 * jitter)
    }

    /// Stores the cursor if it has moved, at most once in `cursor_every`. It waits until the node needs no message
    /// before the cursor, as a restart would skip those.
    fn save(&self, Progress { ledger, saved, saved_at, .. }: &mut Progress) {
        let place = (ledger.cursor.number, ledger.cursor.hash);
        let is_due = *saved != place && saved_at.elapsed() >= self.ride.cursor_every;

        // The ledger is settled if the node has applied all that the log has brought or named so far.
        if is_due && ledger.is_settled() && self.config.durability != Durability::Memory {
            ledger.cursor.save(&self.hint.core.driver());
            *saved = place;
            *saved_at = Instant::now();
        }
    }
}

/// The message at the cursor is no longer in the log.
struct Gone;

pub(super) async fn in_time(reply: Reply<'_>) -> Result<(), EngineError> {
    timeout(ANSWER_WITHIN, reply).await.unwrap_or_else(|_| Err(silent()))
}

fn silent() -> EngineError {
    EngineError::new(format_args!("the engine has not answered for {} seconds", ANSWER_WITHIN.as_secs()))
}

const ANSWER_WITHIN: Duration = Duration::from_secs(30);
const ROOM_PAUSES: [Duration; 3] = [Duration::from_millis(100), Duration::from_millis(400), Duration::from_secs(1)];
