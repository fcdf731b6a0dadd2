//! Opens what each release in `xtask/releases.txt` wrote, and keeps what a newer one may write.
//!
//! The samples in `releases/COMMIT/` come from `releases/writer/`, built against that commit. They never change: if a test
//! fails here, a change has locked users out of their data.
#![cfg(all(feature = "relay", feature = "feed", feature = "engine"))]

mod releases {
    mod bytes;
    mod common;
    #[cfg(feature = "documents")]
    mod documents;
    mod links;
    mod logs;
    mod migrations;
    mod newer;
    mod nodes;
    mod notebook;
    mod packed;
    mod parcels;
    mod samples;
    mod service;
    mod stores;
    mod touches;
    mod whole;
}
