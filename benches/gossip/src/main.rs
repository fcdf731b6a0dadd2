//! Gossip side by side: crdt-sync and chitchat do the same work on the loopback address. Linux only.
//!
//! Without arguments it prints its table of `docs/reference/performance.md`. `SYSTEM NODES` prints one row, where the system is `join`,
//! or `chitchat:MS` with an interval. All nodes of a row share one process.

mod group;
mod meter;
mod peer;

use std::process::{Command, ExitCode};

use group::Group;
use peer::System;

const ROWS: [(&str, usize); 6] =
    [("join", 20), ("join", 50), ("join", 100), ("chitchat:1000", 20), ("chitchat:1000", 100), ("chitchat:20", 20)];

/// Writes a second, in the whole group.
const RATES: [usize; 2] = [5, 200];

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match &arguments[..] {
        [] => print_table(),
        [name, nodes] if System::parse(name).is_some() && nodes.parse().is_ok_and(|nodes: usize| nodes > 1) => {
            print_row(name, nodes.parse().expect("it was checked"))
        }
        _ => {
            eprintln!("usage: crdt-gossip-bench [join|chitchat:MS NODES]");
            ExitCode::FAILURE
        }
    }
}

fn print_table() -> ExitCode {
    println!("| system | nodes | 5 writes a second: µs | bytes | ms | 200 a second: µs | bytes | ms |");
    println!("|---|--:|--:|--:|--:|--:|--:|--:|");

    let program = std::env::current_exe().expect("the program has a path");
    let mut code = ExitCode::SUCCESS;
    for (name, nodes) in ROWS {
        let status = Command::new(&program).args([name, &nodes.to_string()]).status();
        if !status.is_ok_and(|status| status.success()) {
            code = ExitCode::FAILURE;
        }
    }
    code
}

fn print_row(name: &str, nodes: usize) -> ! {
    meter::raise_file_limit();
    let mut group = Group::form(System::parse(name).expect("it was checked"), nodes);

    let cells = RATES.map(|rate| match group.write_steadily(rate) {
        Some(cost) => format!("{:.0} | {:.0} | {:.0}", cost.micros, cost.bytes, cost.median_delay.as_secs_f64() * 1e3),
        None => "falls behind | | ".to_owned(),
    });
    println!("| `{name}` | {nodes} | {} |", cells.join(" | "));

    // All nodes end at once, so none dials a port that has been given up.
    std::process::exit(0)
}
