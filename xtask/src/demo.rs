//! `cargo xtask demo`: a team workspace, and under `/scenes/` a market stall with five scenes on consistency. It builds
//! the workspace and its server, and prints the address to open. The stall is built afterwards. `--check` drives both
//! pages in browsers without a window, and succeeds only if all end with the same data. With
//! `--listen ADDRESS`, one that this machine has on a network, a phone there can open the page, too.
//!
//! `--nats` plays the stall over a `nats-server`, which is killed and loses its store.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::wasm::Build;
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
            None => serve("127.0.0.1"),
            Some(missing) => Err(Failure::new(format!("the page can't be built: {missing}"))),
        },
        ["--check"] => check(),
        ["--nats"] => nats(),
        ["--listen", address] => serve(address),
        _ => Err(Failure::new("demo takes --check, --nats, or --listen with an address")),
    }
}

fn serve(host: &str) -> Outcome {
    println!("Building the workspace and its server. The first time, this takes about 8 minutes of processor time.");
    std::thread::scope(|scope| {
        let server = scope.spawn(|| run::run(&mut cargo_build("workspace-server", "workspace-server")));
        wasm::build_default_entry(Build::Fast)?;
        workspace::bundle()?;
        server.join().expect("building does not panic")
    })?;
    let mut command = Command::new(program("workspace-server"));
    let (mut server, address) = Server::start(command.arg(workspace::folder()).arg(data()).args([host, PORT]))?;
    println!(
        "\nOpen the workspace: {address}\nIts scenes are built meanwhile, which takes a few minutes the first time."
    );

    let stall = start_stall(host);
    match (&stall, &mut server.0.stdin) {
        (Ok((_, stall)), Some(input)) if writeln!(&*input, "{stall}").is_ok() => {
            println!("\nThe scenes are ready. Open the workspace: {address}");
        }
        (Err(failure), _) => println!("\nThe scenes do not run: {failure}\nThe workspace still does: {address}"),
        _ => {}
    }
    match server.0.wait() {
        Ok(status) if status.success() => Ok(()),
        status => Err(Failure::new(format!("the server of the workspace has ended: {status:?}"))),
    }
}

fn start_stall(host: &str) -> Result<(Server, String), Failure> {
    wasm::build_other_files()?;
    page::build()?;
    // Quiet, so that the address of the workspace stays in view.
    run::output(&mut cargo_build("crdt-examples", "example"))?;
    let mut command = Command::new(program("example"));
    Server::start(
        command.args(["market", "serve"]).arg(page::folder()).arg(data().join("scenes")).args(["--listen", host]),
    )
}

/// The servers are not optimised, as they mostly wait.
fn cargo_build(package: &str, program: &str) -> Command {
    run::cargo(["build", "--locked", "--package", package, "--bin", program])
}

fn program(name: &str) -> PathBuf {
    run::target_dir().join("debug").join(name)
}

fn data() -> PathBuf {
    run::target_dir().join("market")
}

/// A child process that serves a page. Dropping it kills the process.
struct Server(Child);

impl Server {
    /// Waits until it prints the address of its page, and returns that, too.
    fn start(command: &mut Command) -> Result<(Self, String), Failure> {
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut server = Self(child.map_err(|error| run::could_not_start(command, &error))?);
        let mut lines = BufReader::new(server.0.stdout.as_mut().expect("it is piped")).lines().map_while(Result::ok);
        let address = lines.find_map(|line| Some(line.strip_prefix("page")?.trim().to_owned()));
        let address = address.ok_or_else(|| Failure::new(format!("`{}` has ended", run::spelled(command))))?;
        Ok((server, address))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// All tests of both pages. They leave pictures in `target/screenshots`.
fn check() -> Outcome {
    wasm::build(Build::Fast)?;
    for tests in [workspace::browsers, workspace::long, page::browser, page::long] {
        if let Verdict::Skipped(missing) = tests(Programs::Build)? {
            return Err(Failure::new(missing));
        }
    }
    Ok(())
}

fn nats() -> Outcome {
    println!("Building the scene. The first time, this takes at least 5 minutes of processor time.");
    let mut command = run::cargo(["run", "--locked", "--package", "crdt-examples", "--features", "nats"]);
    run::run(command.args(["--", "market", "nats"]))
}
