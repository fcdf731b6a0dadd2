//! A market stall that everybody edits at once: browser tabs, and two native replicas beside them.
//!
//! ```text
//!   tab ═══════ tab            Warehouse    Kiosk
//!     ╲  tabs   ╱                  ║          ║        the same frames,
//!      ╲       ╱   WebSocket       ║          ║        the same bytes
//!       ╚═════╩══════════► relay ◄═╩══════════╝
//! ```
//! [`goods`] is the data, the same as `examples/page/market.ts` declares. [`terminal`] edits it when it is told to,
//! and [`site`] serves the page. A [`pair`] of further relays, with a slow [`cable`] between them, shows
//! sessions and bounded age. The [`bank`] has three more, each a [`voter`] in a process of its own, and shows commits.

pub mod bank;
pub mod cable;
pub mod goods;
pub mod pair;
#[cfg(feature = "nats")]
pub mod plug;
mod policies;
pub mod seats;
pub mod site;
mod switches;
pub mod terminal;
pub mod voter;
