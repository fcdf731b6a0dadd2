//! The binary format. Equal values have equal bytes on every platform, and no two values have the same bytes.
//!
//! ```text
//! buffer   := 0xC1 (format, version) · form and id count (1 byte) · ids, ascending, 16 bytes each · body
//! state    := seen : dot set · root                    delta := own : dot set · retired : dot set · root
//! root     := 0 (empty)  or  kind · column of one store
//! dot set  := replicas · per replica: index · m (1..=m has no gap) · holes · (gap − 1 · length − 1)*
//! dots     := (where there are several stores: 0) · segments, or, if that is shorter: 1 · packed ids · packed counters
//! segment  := last of its store? (1 bit) · gap (3 bits, 7: escape) · length − 1 (4 bits)
//! packed   := lowest · width in bits · (distance from the lowest)*
//! values   := tag (1 byte) · payload, one type for the whole column where it has one
//! ```
//!
//! Stores of one kind that are next to each other are written column by column: first all of their dots, then all of
//! their values. So a type is named once for the whole column, not once per entry. Flat stores are ordered by dot, maps
//! by key. Every container names its kind and every struct names its fields, so a reader without the Rust types sees
//! the same data. Integers are varints in their shortest form.
//!
//! A buffer that holds a kind above 17 begins with 0xC2. Early releases take an unknown kind for damage, but ask for an update
//! when they meet a higher version.
//!
//! Decoding accepts only the canonical encoding of a value. Wherever an encoder has a choice, such as of an order, a
//! layout or a width, the reader checks that choice as it reads. Only elements and stores of the user's own types are
//! encoded again and compared, as nothing is known of how they read. There is one exception: more than 256 structs with
//! more than 256 fields are also read as release `b7c24c6` spells them.
//!
//! These bytes have no checksum. [`Causal::encode_checked`](crate::Causal::encode_checked) adds one around them.

mod arrays;
pub(crate) mod checked;
mod column;
mod decode;
mod dots;
mod encode;
mod error;
mod extreme;
mod ids;
pub(crate) mod memo;
mod packed;
pub(crate) mod short;
#[cfg(feature = "serde")]
pub(crate) mod token;

pub(crate) use checked::Checked;
pub(crate) use column::ColumnTag;
pub use decode::{DecodeLimits, Decoder};
pub use encode::Encoder;
pub use error::{DecodeError, DecodeErrorKind};
pub use ids::Ids;
pub(crate) use memo::Memo;

pub use crate::state::bytes::{Canonical, decode};
pub(crate) use decode::Typing;
pub(crate) use dots::ENTRIES_PER_BYTE;

/// The version of bytes that hold a kind beyond [`Kind::ALL`]. All other bytes have version 1.
pub const VERSION_MAX: u8 = 2;

/// The deepest nesting of containers and values: 64 levels. Edits and decoders refuse anything deeper.
pub const DEPTH_MAX: usize = 64;

/// The longest name of a field: 1 KiB. Edits refuse a longer one, and a struct with one does not compile.
///
/// Neighbouring documents share a name in the encoded bytes, but each holds its own copy in memory. Relays limit what these
/// copies take.
pub const NAME_BYTES_MAX: usize = 1 << 10;

/// The longest key or value: 512 KiB. Edits and decoders refuse anything longer.
pub const VALUE_BYTES_MAX: usize = 512 * 1024;

/// The kind of a container, as its encoded bytes name it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[repr(u8)]
#[non_exhaustive]
pub enum Kind {
    /// [`GCounter`](crate::GCounter)
    GCounter = 1,
    /// [`PnCounter`](crate::PnCounter)
    PnCounter = 2,
    /// [`BoundedCounter`](crate::types::counter::BoundedCounter)
    BoundedCounter = 3,
    /// [`Counter`](crate::Counter)
    Counter = 4,
    /// [`LwwRegister`](crate::LwwRegister)
    LwwRegister = 5,
    /// [`MvRegister`](crate::MvRegister)
    MvRegister = 6,
    /// [`EwFlag`](crate::EwFlag)
    EwFlag = 7,
    /// [`DwFlag`](crate::types::flag::DwFlag)
    DwFlag = 8,
    /// [`GSet`](crate::GSet)
    GSet = 9,
    /// [`OrSet`](crate::OrSet)
    OrSet = 10,
    /// [`RwSet`](crate::types::set::RwSet)
    RwSet = 11,
    /// [`OrMap`](crate::OrMap)
    OrMap = 12,
    /// [`LwwMap`](crate::types::map::LwwMap)
    LwwMap = 13,
    /// A struct made by [`fields!`](crate::fields), or a [`Document`](crate::Document)
    Record = 14,
    /// [`GMap`](crate::types::map::GMap)
    GMap = 15,
    /// [`Text`](crate::Text)
    Text = 16,
    /// [`List`](crate::List)
    List = 17,
    /// [`Tree`](crate::Tree)
    Tree = 18,
    /// [`RichText`](crate::RichText)
    RichText = 19,
}

impl Kind {
    /// All kinds that this version knows.
    pub const KNOWN: &'static [Kind] = &[
        Kind::GCounter,
        Kind::PnCounter,
        Kind::BoundedCounter,
        Kind::Counter,
        Kind::LwwRegister,
        Kind::MvRegister,
        Kind::EwFlag,
        Kind::DwFlag,
        Kind::GSet,
        Kind::OrSet,
        Kind::RwSet,
        Kind::OrMap,
        Kind::LwwMap,
        Kind::Record,
        Kind::GMap,
        Kind::Text,
        Kind::List,
        Kind::Tree,
        Kind::RichText,
    ];

    /// The kinds of version 1 of the format. [`KNOWN`](Self::KNOWN) has the later ones, too.
    pub const ALL: [Kind; 17] = *Self::KNOWN.first_chunk().unwrap();

    /// The version of bytes that hold this kind. Readers of version 2 call each unknown kind newer, so no kind needs a third.
    const fn version(self) -> u8 {
        if self.code() as usize > Self::ALL.len() { VERSION_MAX } else { 1 }
    }

    pub(crate) const fn code(self) -> u8 {
        self as u8
    }

    pub(crate) fn from_code(code: u8) -> Option<Self> {
        // The codes count from 1, in the order of this list.
        Self::KNOWN.get(usize::from(code).checked_sub(1)?).copied()
    }

    /// Returns whether a store of this kind may implement `DotStore::decode_one`, the fast path that reads a delta of
    /// one entry without building a store. A `GMap` of any other kind gives up that path before it reads a key in vain.
    pub(crate) const fn has_single_reader(self) -> bool {
        use Kind::{GMap, GSet, List, LwwRegister, MvRegister, OrMap, OrSet, Record, RichText, Text};
        matches!(self, Text | RichText | LwwRegister | MvRegister | GSet | OrSet | Record | OrMap | GMap | List)
    }

    /// Returns whether containers of this kind can be values of an [`OrMap`](crate::OrMap), where their key may be
    /// removed; see [`Removable`](crate::dot_store::Removable).
    #[must_use]
    pub const fn is_removable(self) -> bool {
        !matches!(
            self,
            Kind::GCounter
                | Kind::PnCounter
                | Kind::BoundedCounter
                | Kind::GSet
                | Kind::RwSet
                | Kind::DwFlag
                | Kind::GMap
        )
    }
}
