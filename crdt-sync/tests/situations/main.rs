//! Situations told step by step, on a network and disks that are driven by hand. One program for all of them: each
//! would compile the whole machine anew.

mod asking;
mod atomic;
mod bars;
mod bounds;
mod broadcast;
mod bytes;
mod chronicle;
mod commits;
mod costs;
mod crowd;
mod datagrams;
mod departures;
mod door;
mod durability;
mod edges;
#[cfg(feature = "feed")]
mod feed;
mod fits;
mod graves;
#[cfg(feature = "drive")]
mod group;
mod identity;
#[path = "../../../crdt-core/tests/growth/instructions.rs"]
mod instructions;
mod layout;
mod leaf;
mod lend;
mod limits;
mod memory;
mod net;
mod openings;
mod pair;
mod parcel;
mod quota;
#[cfg(feature = "sim")]
mod ranks;
mod reading;
mod reboots;
mod reclaim;
mod reopened;
mod resting;
mod restored;
mod retire;
mod rights;
mod sessions;
mod strange;
mod timestamps;
mod transfers;
mod trips;
mod unlogged;
mod unshown;
mod upgrade;
mod usurped;
mod voters;
mod window;
mod writers;
