//! The larger examples: `cargo run -p crdt-examples -- NAME`. Without a name, it lists them.
//!
//! Each is a module, to be read from top to bottom. They are one program, so that the code of a node is compiled once
//! for each type.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

mod accounts;
mod cache;
mod cart;
mod chat;
mod comments;
mod garden;
mod git_history;
mod inspect;
mod likes;
mod lock;
mod market;
mod ml;
mod names;
mod notes;
mod partition;
mod presence;
mod seats;
mod sessions;
mod settings;
mod shop;

use std::env;
use std::process::{ExitCode, Termination as _};

const USAGE: &str = "\
usage: cargo run -p crdt-examples -- NAME [ARGUMENT...]

  accounts     payments between accounts that are never overdrawn, while servers drop out
  cache        rendered pages in a cache that the change feed keeps right
  cart         a shopping cart on devices that meet through a shop
  chat         causal order: an answer that comes first waits for its question
  comments     threads in which no reply shows without its parent
  garden       an application's own object around a replica, with its own events
  git_history  the history of a git repository, replayed as concurrent edits
  inspect      what a store on disk holds, without the types that wrote it
  likes        a count that says how old it may be, while a server drops out
  lock         one server at a time prints, and the printer refuses whoever is late
  market       a market stall in browser tabs and native replicas, over a relay
  ml           training and serving a model, in eight stories
  names        three servers that give each name to one user
  notes        the pages of the demo in a terminal, also offline
  partition    one order and one price under each class of PACELC
  presence     who looks at a page; nothing is stored
  seats        the last seat is sold once, at whichever office the buyer is
  sessions     a user finds at the next web server what was saved at the last
  settings     a struct on two devices, without a runtime, and its conflicts
  shop         rules in a file say which data needs which consistency";

fn main() -> ExitCode {
    let name = env::args_os().nth(1).unwrap_or_default();
    match name.to_str() {
        Some("accounts") => accounts::main().report(),
        Some("cache") => cache::main().report(),
        Some("cart") => cart::main().report(),
        Some("chat") => chat::main().report(),
        Some("comments") => comments::main().report(),
        Some("garden") => garden::main().report(),
        Some("git_history") => git_history::main(),
        Some("inspect") => inspect::main(),
        Some("likes") => likes::main().report(),
        Some("lock") => lock::main().report(),
        Some("market") => market::main(),
        Some("ml") => ml::main().report(),
        Some("names") => names::main().report(),
        Some("notes") => notes::main(),
        Some("partition") => partition::main().report(),
        Some("presence") => presence::main().report(),
        Some("seats") => seats::main().report(),
        Some("sessions") => sessions::main().report(),
        Some("settings") => settings::main().report(),
        Some("shop") => shop::main().report(),
        _ => {
            eprintln!("{USAGE}");
            ExitCode::from(2)
        }
    }
}

/// The words after the name of the example.
fn arguments() -> impl Iterator<Item = String> {
    env::args().skip(2)
}
