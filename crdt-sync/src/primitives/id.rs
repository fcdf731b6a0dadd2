//! Identifiers of scopes and links, and kinds of links and replicas.

use core::fmt;

use crdt_core::internal::small::xxh3_64_with_seed;

/// Identifies a scope: the set of replicas that share one piece of data. Only replicas of the same scope synchronise.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ScopeId([u8; 16]);

impl ScopeId {
    /// The scope with these 16 bytes. Generate them at random once, or hash a unique name.
    #[must_use]
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// The scope with this name. The same name gives the same scope in every program and language: the bytes are the
    /// XXH3 hashes of the name with the seeds 0 and 1.
    ///
    /// ```
    /// # use crdt_sync::ScopeId;
    /// assert_eq!(ScopeId::named("board-1").to_string(), "1758ef6c5eee832cad48b2f29a7a5c9e");
    /// ```
    #[must_use]
    pub fn named(name: &str) -> Self {
        let mut bytes = [0; 16];
        for (seed, half) in (0..).zip(bytes.as_chunks_mut().0) {
            *half = xxh3_64_with_seed(name.as_bytes(), seed).to_be_bytes();
        }
        Self(bytes)
    }

    /// The 16 bytes of the id.
    #[must_use]
    pub const fn to_bytes(self) -> [u8; 16] {
        self.0
    }
}

impl fmt::Display for ScopeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for ScopeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Identifies one link within this process. The driver chooses it, and must choose a new one whenever a link comes up
/// again. The peer's [`ReplicaId`](crdt_core::ReplicaId) is known once it has introduced itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerId(pub u64);

/// How reliably a link delivers frames.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LinkKind {
    /// In order and each frame once, until the link breaks. Examples: TCP, WebSockets.
    Stream,
    /// Frames may be lost, repeated and reordered. Examples: datagrams of QUIC, DTLS, UDP.
    ///
    /// A frame that is longer than a [datagram](crate::Limits::datagram_bytes_max) is sent in pieces. If one is lost, all are sent
    /// again, and later edits wait. So long values are slow on a link that loses much.
    ///
    /// A repair that loses a frame is repeated for what is missing. That works for up to about 400 runs of dots; the rest has to
    /// arrive without a loss. So give a new replica a large state over a stream.
    ///
    /// A frame does not name its sender. So if another replica takes over an address, a late frame can make peers believe that
    /// it has stored edits which it lacks. QUIC and DTLS drop such frames. With plain UDP, leave the address unused until no
    /// frame can be on its way any more.
    Datagram,
    /// An external message system that may deliver frames to any number of replicas. It only speeds up the distribution
    /// of edits: nothing depends on it, and no acknowledgement is expected from it.
    Hint,
}

/// The role of a replica in its scope.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A full replica. It forwards edits of others, and counts for [`Event::Stable`](crate::Event::Stable).
    Replica,
    /// A short-lived browser tab. It can edit, but never counts for [`Event::Stable`](crate::Event::Stable).
    /// [`Replica::open`](crate::sans_io::Replica::open) gives it a fresh id each time.
    Tab,
}
