//! Messages as bytes. `PROTOCOL.md` has the whole layout; what holds for every frame is here.
//!
//! ```text
//! frame      := version u8 · kind u8 · flags u8 · [scope, 16 bytes] · [new ids] · body · [extensions] · check, 4 bytes
//! flags      := bit 0: scope · 1: new ids · 2: forget all ids before these · 3: extensions · 4: packed, see `pack.rs`
//! new ids    := count · per id: kind u8 (0: plain) · 16 bytes; ascending, none known before, each used in the body
//! extensions := count · per extension: tag · length · bytes; odd tags must be understood
//! check      := over all bytes before it; see `check.rs`
//! ```
//!
//! Nothing says how long a frame is: WebSockets and datagrams delimit by themselves, a byte stream needs a length in
//! front. On a stream the scope stands in `Open` alone, as a link carries one scope; frames that may arrive without
//! their `Open` (datagrams, somebody else's message system) all name it, since merging another scope's dots could not
//! be undone. Such frames bring all their ids along; a stream's dictionary lasts as long as the link.
//!
//! The *dictionary* numbers the replica ids, so that a body names each by a short index. A *bare* frame is one that is
//! not packed and has no check yet.

mod body;
#[cfg(not(crdt_small))]
pub(crate) mod broadcast;
mod check;
mod codec;
#[cfg(feature = "relay")]
pub(crate) mod glance;
pub(crate) mod long;
pub(super) mod outdated;
mod pack;
pub(crate) mod pieces;
mod postmark;
pub(super) mod sets;
#[cfg(any(feature = "relay", feature = "sim"))]
mod shrink;

pub use check::has_check;
pub use check::with_check;
pub use codec::DeltaCodec;
pub(crate) use pack::plain_len;

use check::{CHECK_BYTES, checked};
use crdt_core::ReplicaId;
use crdt_core::codec::{DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids, VERSION_MAX};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::Memo;
use crdt_core::internal::small::Sort as _;
use pack::{Packer, Past};

use crate::model::{DataType, Model, data_type};
use crate::primitives::{Config, DECIDES, FrameError, Limits, LinkKind, Open, ScopeId};
use crate::wire::announcement::{ASK_VOTERS, VOTERS};
use crate::wire::record::codec::read_extensions;
use crate::wire::rights::ASK_RIGHTS;
use crate::wire::transfer::{OFFER, OVER_QUOTA};
use crate::wire::{Message, VOTES};

const SCOPE: u8 = 1;
const NEW_IDS: u8 = 1 << 1;
const FORGET: u8 = 1 << 2;
const EXTENSIONS: u8 = 1 << 3;
const KNOWN_FLAGS: u8 = SCOPE | NEW_IDS | FORGET | EXTENSIONS;

/// The kind of dictionary entry that is an id as it is. A tab's provisional ids will be another kind.
const PLAIN: u8 = 0;

/// From this kind on, frames of a kind that is not known are skipped.
const SKIPPED_FROM: u8 = 128;
const HEARD: u8 = 128;

/// Whether codecs cache the path to the last keystroke. A page has few links, and a server would keep one cache for
/// each of thousands.
const HAS_MEMOS: bool = cfg!(crdt_small);

/// The initial capacity of a frame. That of a page takes a keystroke with its scope and ids; a server has many frames
/// waiting.
const ROOM_BYTES: usize = if cfg!(crdt_small) { 256 } else { 64 };

/// Returns whether this build can read frames of a kind. Builds that decide no commits lack the kinds for voting.
fn is_known(kind: u8) -> bool {
    #[cfg(feature = "drive")]
    if kind == crate::wire::group::GROUP {
        return true;
    }
    // The kinds from 0 to `ASK_RIGHTS` have no gap. `VOTES` is the range of those that voters exchange in Paxos.
    kind <= ASK_RIGHTS && (DECIDES || !VOTES.contains(&kind))
        || kind == HEARD
        || matches!(kind, OFFER..=OVER_QUOTA | ASK_VOTERS | VOTERS)
}

const OPEN: u8 = 0;
const REFUSE: u8 = 1;
pub(crate) const PUSH: u8 = 2;
pub(crate) const HAVE: u8 = 3;
pub(crate) const HELLO: u8 = 8;
const SAME: u8 = 9;
const ENTRIES: u8 = 11;
pub(crate) const KNOWN: u8 = 18;
pub(crate) const GOSSIP: u8 = 25;

/// Finishes a frame or a record, and overwrites its first byte with the version that its data needs. That is known only
/// once the data is encoded.
pub(crate) fn with_version(to: Encoder<'_>) -> Vec<u8> {
    let version = to.version();
    let mut bytes = to.into_bytes();
    bytes[0] = version;
    bytes
}

/// Returns whether a frame of this kind has the scope in its head. On a stream, only `Open` does.
fn names_scope(link: LinkKind, kind: u8) -> bool {
    link != LinkKind::Stream || kind == OPEN
}

fn bytes_max(link: LinkKind, limits: &Limits) -> usize {
    match link {
        LinkKind::Stream | LinkKind::Hint => limits.frame_bytes_max,
        LinkKind::Datagram => pieces::bytes_max(limits),
    }
}

/// Whether it is a short acknowledgement or message of presence. Neither changes the data.
#[cfg(feature = "tcp")]
pub(crate) fn is_notice(frame: &[u8]) -> bool {
    frame.len() <= 1 << 10 && matches!(frame, [_, HAVE | GOSSIP, ..])
}

/// Encodes messages as frames for one link.
///
/// On a stream link, the writer remembers which ids and bytes the peer already knows. You must therefore send every
/// frame, in the order in which they were written. Create a new writer when the link comes up again.
///
/// A frame may be longer than a datagram. A [`Replica`](crate::sans_io::Replica) cuts it into pieces; this writer does not.
#[derive(Clone)]
pub struct FrameWriter {
    link: LinkKind,
    scope: ScopeId,
    ids: Ids,
    /// Whether the next frame has to say that all ids before it are void.
    forget: bool,
    ids_max: usize,
    bytes_max: usize,
    /// None until a stream pushes an edit of a text or list. Other records repeat too little to pay for it.
    packer: Option<Packer>,
    memo: Memo,
    /// Whether the peer takes [`long`] frames.
    pub(crate) writes_long: bool,
    /// The postmark for the next frame.
    pub(crate) postmark: Option<crate::primitives::Opening>,
}

impl FrameWriter {
    /// Creates a writer for a link that has just come up.
    #[must_use]
    pub fn new(link: LinkKind, scope: ScopeId, limits: &Limits) -> Self {
        Self {
            link,
            scope,
            ids: Ids::default(),
            forget: false,
            ids_max: limits.dictionary_ids_max,
            bytes_max: bytes_max(link, limits),
            packer: None,
            memo: Memo::default(),
            writes_long: false,
            postmark: None,
        }
    }

    /// Sets the seed of the writer's hash table. A random seed protects against ids that an attacker chose to collide.
    #[must_use]
    pub fn seeded(mut self, seed: u64) -> Self {
        self.ids = Ids::with_seed(seed);
        self
    }

    /// Sets the largest frame that the peer accepts, from its [`Open`].
    pub fn peer_takes(&mut self, frame_bytes_max: u32) {
        self.bytes_max = self.bytes_max.min(usize::try_from(frame_bytes_max).unwrap_or(usize::MAX));
    }

    /// Encodes a message, without a limit on the size of the frame.
    #[must_use]
    pub fn write<S: Model>(&mut self, message: &Message<S>) -> Vec<u8> {
        let bare = self.write_bare(message);
        self.finish(bare)
    }

    /// Packs a frame that will be sent, and adds its check.
    fn finish(&mut self, bare: Vec<u8>) -> Vec<u8> {
        with_check(match &mut self.packer {
            Some(packer) if bare[1] == PUSH => packer.pack(bare, self.bytes_max.saturating_sub(CHECK_BYTES)),
            _ => bare,
        })
    }

    /// Encodes a message as a frame that is not packed and has no check, and adds its ids to the dictionary.
    fn write_bare<S: Model>(&mut self, message: &Message<S>) -> Vec<u8> {
        let kind = message.kind();
        let mut flags = if names_scope(self.link, kind) { SCOPE } else { 0 };
        let new = self.intern_ids(message, &mut flags);
        let postmark =
            self.postmark.take().map(|postmark| postmark::write(postmark, &self.ids)).inspect(|_| flags |= EXTENSIONS);

        let mut to = Encoder::append_to(Vec::with_capacity(ROOM_BYTES), &self.ids);
        if HAS_MEMOS {
            to.remember_in(&self.memo);
        }

        to.byte(Open::VERSION);
        to.byte(kind);
        to.byte(flags | if new.is_empty() { 0 } else { NEW_IDS });
        if flags & SCOPE != 0 {
            to.raw(&self.scope.to_bytes());
        }

        if !new.is_empty() {
            to.varint(new.len() as u64);
            for id in &new {
                to.byte(PLAIN);
                to.raw(&id.to_bytes());
            }
        }

        message.write_body(&mut to);
        if let Some(postmark) = postmark {
            crate::wire::record::codec::write_extensions(&[postmark], &mut to);
        }

        // Packing pays only for edits of texts and lists, so it begins with the first one that a stream pushes.
        if to.has_sequence() && kind == PUSH && self.link == LinkKind::Stream {
            self.packer.get_or_insert_with(Packer::new);
        }
        with_version(to)
    }

    /// Encodes a message within the limits that the peer accepts.
    ///
    /// # Errors
    /// If the frame would be too large, or would contain too many new ids. Send a smaller message instead.
    pub fn try_write<S: Model>(&mut self, message: &Message<S>) -> Result<Vec<u8>, FrameError> {
        self.try_write_bare(message).map(|bare| self.finish(bare))
    }

    /// Encodes a bare frame, and fails if it exceeds the peer's limit of bytes or of ids. Parcels use it directly, as
    /// they have one check for all frames.
    pub(crate) fn try_write_bare<S: Model>(&mut self, message: &Message<S>) -> Result<Vec<u8>, FrameError> {
        let frame = self.write_bare(message);
        let error = if frame.len() + CHECK_BYTES > self.bytes_max {
            too_long(self.bytes_max)
        } else if self.ids.len() > self.ids_max {
            too_many_ids(self.ids_max)
        } else {
            return Ok(frame);
        };

        // The peer will not receive the ids that this frame has added, so the dictionary starts over.
        self.ids = Ids::with_seed(self.ids.seed());
        self.forget = self.link == LinkKind::Stream;
        Err(error)
    }

    /// Adds the ids of a message to the dictionary, and returns those that the frame has to introduce, in ascending
    /// order.
    ///
    /// A stream keeps its dictionary. If that is full or void, it starts over, and `FORGET` is set in `flags`. On other
    /// links, each frame has a dictionary of its own.
    fn intern_ids<S: Model>(&mut self, message: &Message<S>, flags: &mut u8) -> Vec<ReplicaId> {
        let mut new = Vec::new();
        message.each_id(&mut |id| new.push(id));
        new.order();
        new.dedup();
        if self.link == LinkKind::Stream {
            let all = new.clone();
            new.retain(|id| self.ids.index_of(*id).is_none());
            if self.forget || self.ids.len() + new.len() > self.ids_max {
                self.ids = Ids::with_seed(self.ids.seed());
                *flags |= FORGET;
                new = all;
            }
            self.forget = false;
        } else {
            self.ids = Ids::with_seed(self.ids.seed());
        }

        for id in &new {
            self.ids.insert(*id);
        }
        new
    }
}

fn too_long(allowed: usize) -> FrameError {
    FrameError::too_large("frame_bytes_max", allowed as u64)
}

fn too_many_ids(allowed: usize) -> FrameError {
    FrameError::too_large("dictionary_ids_max", allowed as u64)
}

/// Decodes the frames of one link, in the order in which they arrive.
///
/// A frame with a wrong checksum was corrupted in transit and is ignored completely.
///
/// Of an invalid frame on a stream link, the reader still learns the new replica ids, because later frames refer to
/// them. If it can't read them, it refuses all later frames of that link: it might otherwise mistake one replica for
/// another.
#[derive(Clone)]
pub struct FrameReader {
    link: LinkKind,
    scope: ScopeId,
    limits: Limits,
    ids: Ids,
    past: Past,
    pub(crate) memo: Memo,
    seed: u64,
    opened: bool,
    /// Whether the dictionary or the packed bytes may differ from the writer's, so that all later frames are refused.
    out_of_step: bool,
    /// Whether the peer has said that it knows [`long`] frames.
    reads_long: bool,
    /// What has come of such a frame.
    parts: Vec<u8>,
    /// The bytes of the last message that came in frames before its last one.
    pub(crate) earlier_bytes: usize,
    /// An injected fault: a count of ids is trusted before it is compared with the bytes that are left.
    #[cfg(any(test, feature = "sim"))]
    believes_id_count: bool,
    /// An injected fault: damaged frames are read.
    ignores_check: bool,
    /// The postmark of the last frame that was read.
    pub(crate) postmark: Option<crate::primitives::Opening>,
}

/// The part of a frame before its body.
struct Head {
    kind: u8,
    flags: u8,
    scope: Option<ScopeId>,
    new: Vec<ReplicaId>,
    /// The offset of the body.
    body: usize,
}

impl FrameReader {
    /// Creates a reader for a link that has just come up.
    #[must_use]
    pub fn new(link: LinkKind, scope: ScopeId, limits: &Limits) -> Self {
        Self {
            link,
            scope,
            limits: limits.clone(),
            ids: Ids::default(),
            past: Past::default(),
            memo: Memo::default(),
            seed: 0,
            opened: false,
            out_of_step: false,
            reads_long: false,
            parts: Vec::new(),
            earlier_bytes: 0,
            #[cfg(any(test, feature = "sim"))]
            believes_id_count: false,
            ignores_check: false,
            postmark: None,
        }
    }

    /// Whether the reader refuses all later frames of this stream, because one was damaged or its new ids could not be
    /// read. Close the link in that case.
    pub(crate) fn is_out_of_step(&self) -> bool {
        self.out_of_step
    }

    /// Switches on the faults that a test has injected in this configuration.
    pub(crate) fn with_faults_of(mut self, config: &Config) -> Self {
        self.ignores_check = faulty!(config, CheckUnread);
        #[cfg(any(test, feature = "sim"))]
        {
            self.believes_id_count = faulty!(config, LengthBelieved);
        }
        self
    }

    /// Sets the seed of the hash tables in decoded messages. A random seed protects against ids and keys that an
    /// attacker chose to collide.
    #[must_use]
    pub fn seeded(mut self, seed: u64) -> Self {
        self.seed = seed;
        self.ids = Ids::with_seed(seed);
        self
    }

    /// Decodes a frame. Returns `None` for an unknown kind of message that may be ignored, and for each part of a long
    /// message but the last.
    ///
    /// Memory and time are bounded by the length of the frame and the limits, whatever the frame contains.
    ///
    /// # Errors
    /// If the frame is invalid; see [`FrameError`].
    pub fn read<S: DotStore>(&mut self, frame: &[u8]) -> Result<Option<Message<S>>, FrameError> {
        self.read_as(data_type::<S, S>(), frame)
    }

    /// Verifies the length and the check of a frame, unpacks it if it is packed, and decodes it as data of this type.
    /// It is [`read`](Self::read) for any model.
    pub(crate) fn read_as<S: Model>(
        &mut self,
        data: DataType<S>,
        frame: &[u8],
    ) -> Result<Option<Message<S>>, FrameError> {
        if self.out_of_step {
            return Err(FrameError::Closed);
        }

        let bytes_max = bytes_max(self.link, &self.limits);
        let whole = if frame.len() > bytes_max {
            Err(too_long(bytes_max))
        } else {
            checked(frame, self.ignores_check).ok_or(FrameError::Damaged)
        };
        match whole {
            Ok(bare) if self.link == LinkKind::Stream && pack::is_packed(bare) => {
                let plain = self.past.unpack(bare).inspect_err(|_| self.out_of_step = true)?;
                self.read_bare(data, &plain)
            }
            Ok(bare) => self.read_bare(data, bare),
            Err(error) => {
                // A stream can't go on after a lost frame, which may have had new ids.
                self.out_of_step = self.link == LinkKind::Stream;
                Err(error)
            }
        }
    }

    /// Decodes a frame that is unpacked and has no check. Returns `None` for a kind that may be skipped, and for each
    /// part of a long frame but the last.
    pub(crate) fn read_bare<S: Model>(
        &mut self,
        data: DataType<S>,
        frame: &[u8],
    ) -> Result<Option<Message<S>>, FrameError> {
        if self.out_of_step {
            return Err(FrameError::Closed);
        }

        let head = match self.read_head(frame) {
            Ok(head) => head,
            Err(error) => {
                self.out_of_step = self.link == LinkKind::Stream;
                return Err(error);
            }
        };

        // Learn the new ids before anything can fail, as later frames refer to them.
        if self.link != LinkKind::Stream || head.flags & FORGET != 0 {
            self.ids = Ids::with_seed(self.seed);
        }

        for id in &head.new {
            self.ids.insert(*id);
        }

        if head.scope.is_some_and(|scope| scope != self.scope) {
            return Err(FrameError::OtherScope);
        }
        if self.link == LinkKind::Stream && !self.opened && !matches!(head.kind, OPEN | REFUSE) {
            return Err(FrameError::OutOfTurn(head.kind));
        }

        self.opened |= head.kind == OPEN;
        self.earlier_bytes = 0;
        if head.kind == long::PART && self.reads_long {
            // After a bad part, the next one could not be told from the first part of another frame. So the stream
            // ends.
            return self.read_part(data, frame).inspect_err(|_| self.out_of_step = true);
        }
        if !is_known(head.kind) {
            return if head.kind >= SKIPPED_FROM { Ok(None) } else { Err(FrameError::Unsupported(head.kind)) };
        }

        let message = self.read_message(data, frame, &head)?;
        if let Message::Open(open) = &message {
            self.reads_long = self.link == LinkKind::Stream && open.features & Open::LONG_FRAMES != 0;
        }
        Ok(Some(message))
    }

    /// Reads and validates all that stands before the body.
    fn read_head(&self, frame: &[u8]) -> Result<Head, FrameError> {
        let bytes_max = bytes_max(self.link, &self.limits);
        if frame.len() > bytes_max {
            return Err(too_long(bytes_max));
        }

        let mut from = Decoder::new(frame, &self.ids);
        let version = from.byte()?;
        // Only some data types need `VERSION_MAX`, and an `Open` or a refusal never does. Other known kinds pass here.
        // `read_message` refuses them later if their body did not need that version.
        let may_hold_data = matches!(frame, [_, kind, _, _, ..] if *kind > REFUSE && is_known(*kind));
        if version != Open::VERSION && !(version == VERSION_MAX && may_hold_data) {
            return Err(FrameError::Version(version));
        }

        let kind = from.byte()?;
        let flags = from.byte()?;
        if flags & !KNOWN_FLAGS != 0 {
            return Err(from.error(DecodeErrorKind::Unknown(flags)).into());
        }

        // Each frame has one valid form: it has the scope exactly where `names_scope` says so, and only a stream has a
        // dictionary to forget. For an unknown kind, the rule for the scope is unknown, too.
        let says_scope = flags & SCOPE != 0;
        if is_known(kind) && says_scope != names_scope(self.link, kind)
            || flags & FORGET != 0 && self.link != LinkKind::Stream
        {
            return Err(from.error(DecodeErrorKind::NotCanonical).into());
        }

        let scope =
            if says_scope { Some(ScopeId::from_bytes(from.raw(16)?.try_into().expect("16 bytes"))) } else { None };
        let new = if flags & NEW_IDS != 0 { self.read_new_ids(flags, &mut from)? } else { Vec::new() };
        Ok(Head { kind, flags, scope, new, body: from.position() })
    }

    /// Reads the ids that a frame adds to the dictionary. They must be ascending, unknown, and within the limit.
    fn read_new_ids(&self, flags: u8, from: &mut Decoder<'_>) -> Result<Vec<ReplicaId>, FrameError> {
        let count = self.count_of_ids(from)?;
        let keeps_dictionary = self.link == LinkKind::Stream && flags & FORGET == 0;
        let known = if keeps_dictionary { self.ids.len() } else { 0 };
        let ids_max = self.limits.dictionary_ids_max;
        if known + count > ids_max {
            return Err(too_many_ids(ids_max));
        }
        if count == 0 {
            return Err(from.error(DecodeErrorKind::NotCanonical).into());
        }

        let mut new: Vec<ReplicaId> = Vec::with_capacity(count);
        for _ in 0..count {
            let kind = from.byte()?;
            if kind != PLAIN {
                return Err(from.error(DecodeErrorKind::Unknown(kind)).into());
            }
            let id = ReplicaId::from_bytes(from.raw(16)?.try_into().expect("16 bytes"));
            if new.last().is_some_and(|before| *before >= id) || keeps_dictionary && self.ids.index_of(id).is_some() {
                return Err(from.error(DecodeErrorKind::NotCanonical).into());
            }
            new.push(id);
        }
        Ok(new)
    }

    /// Reads the count of new ids, and checks it against the bytes that are left before anything is allocated. Each
    /// takes 17 bytes.
    fn count_of_ids(&self, from: &mut Decoder<'_>) -> Result<usize, FrameError> {
        #[cfg(any(test, feature = "sim"))]
        if self.believes_id_count {
            let count = from.varint()? as usize;
            // A real allocation that fails would abort all tests, and no check could see it.
            assert!(count <= 1 << 30, "asked for the memory of {count} ids");
            let fits = count <= from.remaining() / 17;
            return if fits { Ok(count) } else { Err(from.error(DecodeErrorKind::TooShort).into()) };
        }
        Ok(from.count(17)?)
    }

    /// Decodes the body and the extensions of a frame, and notes its postmark. Fails unless the frame is canonical:
    /// nothing may follow, its version must fit its data, and each new id must be used.
    fn read_message<S: Model>(
        &mut self,
        data: DataType<S>,
        frame: &[u8],
        head: &Head,
    ) -> Result<Message<S>, FrameError> {
        let limits = DecodeLimits {
            set_replicas_max: self.limits.set_replicas_max,
            set_runs_max: self.limits.set_runs_max,
            entries_max: self.limits.frame_entries_max,
            copied_bytes_max: self.limits.copied_bytes_max,
            seed: self.seed,
        };

        let mut from = Decoder::within(frame, head.body, &self.ids, limits);
        if HAS_MEMOS {
            from.remember_in(&self.memo);
        }

        let message = Message::read_body(data, head.kind, self.scope, &self.limits, &mut from)
            .map_err(|error| self.name_limit(error))?;
        let extensions =
            if head.flags & EXTENSIONS == 0 { Vec::new() } else { read_extensions(&self.limits, &mut from)? };

        // Keep a postmark only from a push or the end of a repair, and never on a stream. Other frames bring no edits,
        // and some are read before their sender is authorised. A stranger's postmark could cost a writer its id.
        let may_have_postmark =
            self.link != LinkKind::Stream && matches!(message, Message::Push(_) | Message::Finish(_));
        self.postmark = if may_have_postmark { postmark::read(&extensions, &self.ids) } else { None };
        if from.remaining() > 0 {
            return Err(from.error(DecodeErrorKind::TooLong).into());
        }

        // The first byte must be exactly the version that the decoded data needs.
        from.check_version(frame[0])
            .map_err(|error| if error.is_newer() { FrameError::Version(frame[0]) } else { error.into() })?;

        if !head.new.is_empty() {
            let mut used = Vec::new();
            message.each_id(&mut |id| used.push(id));
            used.order();
            if head.new.iter().any(|id| used.binary_search(id).is_err()) {
                return Err(crdt_core::DecodeError { at: head.body, kind: DecodeErrorKind::NotCanonical }.into());
            }
        }
        Ok(message)
    }

    /// Turns a decoding error about a limit into one that names the setting and its value. Other errors stay as they
    /// are.
    fn name_limit(&self, error: FrameError) -> FrameError {
        let FrameError::Malformed(broken) = &error else { return error };
        match broken.kind {
            DecodeErrorKind::TooManyReplicas => {
                FrameError::too_large("set_replicas_max", self.limits.set_replicas_max as u64)
            }
            DecodeErrorKind::TooManyRuns => FrameError::too_large("set_runs_max", self.limits.set_runs_max as u64),
            DecodeErrorKind::TooManyEntries => {
                FrameError::too_large("frame_entries_max", self.limits.frame_entries_max)
            }
            DecodeErrorKind::TooManyCopies => FrameError::too_large("copied_bytes_max", self.limits.copied_bytes_max),
            _ => error,
        }
    }
}
