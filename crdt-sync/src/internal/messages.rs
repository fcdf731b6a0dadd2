//! The messages of the protocol, and the parts that make them, for tests, benchmarks and the fuzzer.

pub use crate::primitives::{Ballot, Open, Opening, Plan};
#[cfg(feature = "drive")]
pub use crate::wire::GroupMessage;
pub use crate::wire::{
    Announcement, Answer, Ask, AskRights, CancelReason, Cell, Extension, Fate, Finish, FrameReader, FrameWriter, Hello,
    Message, Promise, Refuse, RepairId, Reply, SlotMessage, SummaryOf, TransferMessage, Verdict,
};

/// Set reconciliation.
pub mod sketch {
    pub use crate::sketch::{Alphabet, LiveSketch, SketchKey, cells_of, peel, subtract, window};
}
