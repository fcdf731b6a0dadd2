//! The data of the stall.

use crdt_core::types::counter::BoundedCounter;
use crdt_core::{GCounter, PnCounter};

crdt_core::fields! {
    /// The stall.
    pub struct Stall {
        /// Every like counts.
        likes: GCounter,
        /// Seats at tonight's tasting. Each comes with a right to sell it, and who holds none sells none: never too many.
        seats: BoundedCounter,
        /// Loaves in stock. Only the scene over NATS has them.
        loaves: PnCounter,
    }
}
