//! Situations told step by step, on a network and disks that are driven by hand. One program for all of them: each
//! would compile the whole machine anew.

#[path = "situations/asking.rs"]
mod asking;
#[path = "situations/bounds.rs"]
mod bounds;
#[path = "situations/commits.rs"]
mod commits;
#[path = "situations/costs.rs"]
mod costs;
#[path = "situations/crowd.rs"]
mod crowd;
#[path = "situations/datagrams.rs"]
mod datagrams;
#[path = "situations/door.rs"]
mod door;
#[path = "situations/durability.rs"]
mod durability;
#[path = "situations/edges.rs"]
mod edges;
#[cfg(feature = "feed")]
#[path = "situations/feed.rs"]
mod feed;
#[path = "situations/graves.rs"]
mod graves;
#[path = "situations/identity.rs"]
mod identity;
#[path = "situations/leaf.rs"]
mod leaf;
#[path = "situations/lend.rs"]
mod lend;
#[path = "situations/limits.rs"]
mod limits;
#[path = "situations/memory.rs"]
mod memory;
#[path = "situations/net.rs"]
mod net;
#[path = "situations/openings.rs"]
mod openings;
#[path = "situations/pair.rs"]
mod pair;
#[path = "situations/parcel.rs"]
mod parcel;
#[path = "situations/reading.rs"]
mod reading;
#[path = "situations/reclaim.rs"]
mod reclaim;
#[path = "situations/reopened.rs"]
mod reopened;
#[path = "situations/restored.rs"]
mod restored;
#[path = "situations/retire.rs"]
mod retire;
#[path = "situations/rights.rs"]
mod rights;
#[path = "situations/sessions.rs"]
mod sessions;
#[path = "situations/strange.rs"]
mod strange;
#[path = "situations/unshown.rs"]
mod unshown;
#[path = "situations/upgrade.rs"]
mod upgrade;
#[path = "situations/voters.rs"]
mod voters;
#[path = "situations/window.rs"]
mod window;
