//! What every type promises: one program, as the code of a type takes longer to build than its tests take to run.

mod anchors;
mod codec;
mod converge;
mod custom;
mod derive;
mod expiry;
mod first_guesses;
mod forms;
mod golden;
mod grants;
mod hidden;
mod identity;
mod json;
mod keys;
mod laws;
mod laws_of_structs;
mod lists;
mod markdown;
mod merge;
mod merged;
mod middle;
mod migrations;
mod mismatches;
mod own_types;
mod panics;
mod parts;
mod plain;
mod reads;
mod red;
mod regressions;
#[path = "../replica/mod.rs"]
mod replica;
#[path = "../sample/mod.rs"]
mod sample;
mod scenarios;
mod sequences;
mod serde;
mod specification;
mod state_based;
mod textbook;
mod traps;
mod trees;
mod unknown_fields;
mod values;
mod versions;
mod whole;
