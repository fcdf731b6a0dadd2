//! Runs the programs of the manual that talk to each other, as several processes.

use crate::run::{self, Failure, Outcome};
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

const AGREE_WITHIN: Duration = Duration::from_mins(1);

/// Runs two processes of the program in crdt-sync's README until they show the same, with what either wrote. Then it
/// kills both, and runs them again on the same stores.
pub(super) fn agree(program: &dyn Fn() -> Command) -> Outcome {
    // The second time the notes of the first are seen, so they are written over; the amounts add up.
    both_show(program, ["milk", "eggs"], "1 eggs, 1 milk | from alice or from bob")?;
    both_show(program, ["milk", "milk"], "1 eggs, 3 milk | from alice or from bob")
}

fn both_show(program: &dyn Fn() -> Command, items: [&str; 2], expected: &str) -> Outcome {
    let mut alice = Running::start(program(), &["alice", "listen", "127.0.0.1:0", items[0], "from alice"])?;
    let address = alice.address()?;
    let mut bob = Running::start(program(), &["bob", "connect", &address, items[1], "from bob"])?;
    let expected = in_any_order(expected);
    for running in [&mut alice, &mut bob] {
        let shown = running.until(|line| (in_any_order(line) == expected).then(|| line.to_owned()))?;
        println!("{shown}");
    }
    Ok(())
}

/// Runs three processes of the tutorial on gossip, each of which knows only the one before, until all print `expected`.
pub(super) fn gossip(program: &dyn Fn() -> Command, expected: &str) -> Outcome {
    let mut jam = Running::start(program(), &["jam"])?;
    let mut milk = Running::start(program(), &["milk", &jam.address()?])?;
    let mut rye = Running::start(program(), &["rye", &milk.address()?])?;
    for running in [&mut jam, &mut milk, &mut rye] {
        running.until(|line| (line == expected.trim_end()).then_some(()))?;
    }
    Ok(())
}

/// A conflict's values may stand in either order.
fn in_any_order(line: &str) -> Vec<&str> {
    let mut words: Vec<&str> = line.split([',', '|', ' ']).filter(|word| !word.is_empty()).collect();
    words.sort_unstable();
    words
}

/// A process, and what it has said. It is killed when this goes.
struct Running {
    child: Child,
    said: Arc<Mutex<Vec<String>>>,
}

impl Running {
    fn start(mut command: Command, arguments: &[&str]) -> Result<Self, Failure> {
        command.args(arguments).stdout(Stdio::piped());
        println!("$ {}", run::spelled(&command));
        let mut child = command.spawn().map_err(|error| run::could_not_start(&command, &error))?;
        let said = Arc::new(Mutex::new(Vec::new()));
        if let Some(out) = child.stdout.take() {
            let lines = Arc::clone(&said);
            std::thread::spawn(move || {
                for line in BufReader::new(out).lines().map_while(Result::ok) {
                    lines.lock().unwrap_or_else(PoisonError::into_inner).push(line);
                }
            });
        }
        Ok(Self { child, said })
    }

    fn address(&mut self) -> Result<String, Failure> {
        self.until(|line| line.strip_prefix("listening on ").map(str::to_owned))
    }

    /// Waits for a line.
    fn until<R>(&mut self, f: impl Fn(&str) -> Option<R>) -> Result<R, Failure> {
        let start = Instant::now();
        loop {
            let said = self.said.lock().unwrap_or_else(PoisonError::into_inner).clone();
            if let Some(found) = said.iter().find_map(|line| f(line)) {
                return Ok(found);
            }
            let ended = self.child.try_wait().ok().flatten().is_some();
            if ended || start.elapsed() > AGREE_WITHIN {
                return Err(Failure::new(format!("a process did not come to agree; it said {said:?}")));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Drop for Running {
    /// As a reader would who pulls the plug.
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
