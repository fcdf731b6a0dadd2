//! Applies the messages of the log to the node, and accounts for them in its ledger.
//!
//! The [`Ledger`] tracks which edits the log holds, and how far the node has read. A message has frames with records,
//! or a piece of a [`Note`]. A note is a parcel of edits, or a request for those that some node lacks.

use xxhash_rust::xxh3::xxh3_64;

use super::EngineError;
use super::cursor::Cursor;
use super::ledger::Ledger;
use super::pieces::Joined;
use super::rider::{Progress, Rider};
use super::status::Count;
use super::wire::{Message, Note};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::aside;
use crate::primitives::{FrameError, Now};
use crate::wire::ParcelError;

impl Rider {
    /// Applies a page of numbered messages, and advances the cursor. Many small messages share one turn at the node's
    /// lock and one batch, as a batch costs more than a record.
    pub(super) async fn read(&self, messages: &[(u64, Vec<u8>)], progress: &mut Progress) -> Result<(), EngineError> {
        // A deliberate fault for tests: the cursor is stored before the edits that it covers.
        if faulty!(self.config, CursorBeforeBatch)
            && let Some((number, last)) = messages.last()
        {
            Cursor { number: *number, hash: xxh3_64(last), ..progress.ledger.cursor.clone() }
                .save(&self.hint.core.driver());
        }

        let mut messages = messages.iter();
        while messages.len() > 0 {
            // Wait while the disk is far behind.
            self.hint.room().await;
            let mut bytes = 0;
            let mut refused = 0;
            let turn = aside::run(|| {
                self.hint.core.ask(|replica, _, now| {
                    while bytes < TURN_BYTES
                        && let Some((number, message)) = messages.next()
                    {
                        bytes += message.len();
                        progress.ledger.advance(*number, message);
                        refused += usize::from(!self.apply_message(message, replica, progress, now));
                    }
                    // Write all that this turn has brought as one batch.
                    replica.end_hints(now);
                })
            });

            turn.map_err(EngineError::new)?;
            self.report.count(Count::ReceivedBytes, bytes);
            self.report.count(Count::Refused, refused);
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Applies one message: its frames, or its piece of a note and then the note if that is complete. Returns whether
    /// the node could use all of it. If not, the ledger records a gap, or a message that must be kept.
    fn apply_message(&self, message: &[u8], replica: &mut AnyReplica, progress: &mut Progress, now: Now) -> bool {
        let ledger = &mut progress.ledger;
        let is_intact = match Message::read(message) {
            Some(Message::Frames(frames)) => frames.into_iter().all(|frame| {
                let records = replica.take_hint(self.hint.peer, frame, now);
                match &records {
                    Err(error) if error.is_newer() => self.keep_unread(ledger, NEWER),
                    // The frame's checksum is right, so it is not damaged, but of another data type.
                    Err(FrameError::Malformed(_)) => self.keep_unread(ledger, OTHER_TYPE),
                    Err(FrameError::TooLarge { limit, .. }) => self.keep_oversized(ledger, limit),
                    _ => {}
                }
                let Ok(records) = records else { return false };
                for record in records {
                    ledger.record(record, &self.config);
                }
                true
            }),
            Some(Message::Piece(piece)) => match ledger.pieces.add(&piece) {
                Joined::Whole(note) => {
                    let Some(note) = Note::read(&note) else {
                        // The note's hash is right, so it is not damaged, but of a newer version.
                        self.keep_unread(ledger, NEWER);
                        return false;
                    };
                    // Return without recording a gap: to ask again for a note that is intact and of no use would only
                    // bring the same. `read_back` confirms the append if the note is this node's own.
                    let is_used = self.apply_note(note, replica, progress, now);
                    if is_used {
                        progress.repair.read_back(piece.note);
                    }
                    return is_used;
                }
                Joined::Waiting => true,
                Joined::Lost => false,
                Joined::TooLarge => {
                    self.keep_unread(ledger, TOO_LARGE);
                    false
                }
            },
            Some(Message::Newer) => {
                self.keep_unread(ledger, NEWER);
                false
            }
            None => false,
        };

        if !is_intact {
            ledger.miss(ledger.cursor.number);
        }
        is_intact
    }

    /// Applies a complete note, and returns false if its parcel was refused.
    ///
    /// A request says which dots its author could get from the log, so the ledger counts only those as logged from now
    /// on. A parcel is imported. If it is a snapshot, it also takes the place of the older messages.
    fn apply_note(&self, note: Note<'_>, replica: &mut AnyReplica, progress: &mut Progress, now: Now) -> bool {
        let ledger = &mut progress.ledger;
        match note {
            Note::Request(dots) => {
                ledger.request(&dots);

                // This node has all that the requester has, so the answer will fill its own gaps, too.
                if dots.is_subset(replica.received()) {
                    ledger.forget_gaps();
                    progress.repair.requested();
                }
            }
            Note::Parcel { replaces, base, dots, parcel } => {
                match replica.import_hint(self.hint.peer, parcel, &dots, now) {
                    Ok(()) => {
                        // A parcel without a base is a whole state. One that `replaces` the messages up to some number
                        // is a snapshot.
                        if base.is_empty() {
                            ledger.cursor.state_bytes = parcel.len() as u64;
                        }
                        if replaces > 0 {
                            ledger.replace(replaces, parcel.len() as u64);
                            progress.repair.shortened();
                        }
                        // Count as logged only those of the parcel's dots that the node now has.
                        ledger.parcel(&base, dots.intersection(replica.received()), &self.config);
                    }
                    // The node lacks the parcel's base, so it has to ask for these edits.
                    Err(ParcelError::Gap) => ledger.want(&dots),
                    Err(error) => {
                        match error {
                            ParcelError::TooLarge { .. } => self.keep_unread(ledger, TOO_LARGE),
                            ParcelError::Frame(FrameError::TooLarge { limit, .. }) => {
                                self.keep_oversized(ledger, limit)
                            }
                            _ if error.is_newer() => self.keep_unread(ledger, NEWER),
                            ParcelError::Incompatible(_) | ParcelError::Frame(FrameError::Malformed(_)) => {
                                self.keep_unread(ledger, OTHER_TYPE);
                            }
                            _ => {}
                        }
                        return false;
                    }
                }
            }
        }
        true
    }

    /// Marks the current message as unreadable here, and reports `why`. It is intact and other nodes can use it, so
    /// this node must neither delete nor skip it.
    fn keep_unread(&self, ledger: &mut Ledger, why: &str) {
        ledger.unread = Some(ledger.cursor.number);
        self.report.failed(EngineError::new(why));
    }

    /// Marks the current message as too large for this node, so that it is not deleted, and reports which `limit` to
    /// raise.
    fn keep_oversized(&self, ledger: &mut Ledger, limit: &str) {
        ledger.oversized = Some(ledger.cursor.number);
        self.report
            .failed(EngineError::new(format_args!("a message in the log is too large for this node: raise `{limit}`")));
    }
}

const NEWER: &str = "a newer version wrote a message in the log: update this node";
const TOO_LARGE: &str = "a parcel in the log is too large for this node: raise `staged_bytes_max`";
const OTHER_TYPE: &str = "a message in the log is of another data type: give all nodes of the scope the same one";
const TURN_BYTES: usize = 32 << 10;
