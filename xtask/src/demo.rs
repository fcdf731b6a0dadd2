//! `cargo xtask demo`: a team workspace, and under `/scenes/` a market stall that tabs and native replicas edit at once. It
//! builds the browser package and both pages, starts a relay, and prints the address to open. `--check` drives the same
//! pages in browsers without a window, and succeeds only if all end with the same data. With
//! `--listen ADDRESS`, one that this machine has on a network, a phone there can open the page, too.
//!
//! `--headless` is the part without a browser: replicas in processes of their own, each with a durable store, linked over
//! loopback TCP; a script of edits, an outage, a kill and a rejoin, which succeeds only if all digests are equal and
//! no acknowledged edit is lost. `--endless` lets those replicas edit until Ctrl-C. Other options are that program's own.
//!
//! `--nats` plays the stall over a `nats-server`, which is killed and loses its store.

use crate::run::{self, Outcome};
use crate::{page, setup, wasm, workspace};

/// Always the same, if it is free: a browser keeps data by address.
const PORT: &str = "8088";

pub(crate) fn demo(arguments: &[String]) -> Outcome {
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    setup::build_once();
    setup::ensure(match arguments[..] {
        [] | ["--listen", _] => &[setup::NODE],
        ["--check"] => &[setup::NODE, setup::CHROMIUM, setup::FIREFOX],
        ["--nats"] => &[setup::NATS],
        _ => &[],
    })?;
    match arguments.as_slice() {
        [] => match wasm::missing() {
            None => serve(&[]),
            Some(missing) => {
                println!("The page can't be built: {missing}. This is the part without a browser:");
                replicas(&["--headless"])
            }
        },
        ["--check"] => workspace::check().and_then(|()| page::check()),
        ["--nats"] => nats(),
        listen @ ["--listen", _address] => serve(listen),
        ["--endless", options @ ..] => replicas(options),
        options => replicas(options),
    }
}

fn serve(options: &[&str]) -> Outcome {
    // The server is not optimised, as it mostly waits. It compiles while the pages wait for npm, or use one core.
    let market = |verb| run::cargo([verb, "--locked", "--package", "crdt-examples", "--bin", "market"]);
    std::thread::scope(|scope| {
        let server = scope.spawn(|| run::run(&mut market("build")));
        page::build(true)?;
        workspace::build()?;
        server.join().expect("building does not panic")
    })?;
    let mut command = market("run");
    command.args(["--", "serve"]).arg(page::folder()).arg(run::target_dir().join("market"));
    run::run(command.arg("--workspace").arg(workspace::folder()).args(["--port", PORT]).args(options))
}

fn nats() -> Outcome {
    let mut command = run::cargo(["run", "--locked", "--package", "crdt-examples", "--features", "nats"]);
    run::run(command.args(["--bin", "market", "--", "nats"]))
}

fn replicas(options: &[&str]) -> Outcome {
    let example = ["--package", "crdt-examples", "--bin", "demo", "--"];
    // Optimised it takes two minutes to build, for two seconds of work.
    let mut command = run::cargo(["run", "--locked"]);
    run::run(command.args(example).args(options))
}
