//! Runs tests, and ends them if they hang. Rust's harness has no time limit of its own.

use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use crate::run::{self, Failure, Outcome};

/// The slowest test takes about a minute.
const SILENCE_MAX: Duration = Duration::from_secs(600);

/// Runs tests that are built already. A failure names the tests that failed or hung.
pub(crate) fn watch(command: &mut Command) -> Outcome {
    watch_for(command, SILENCE_MAX)
}

/// The same for tests that may print nothing for that long.
pub(crate) fn watch_for(command: &mut Command, silence_max: Duration) -> Outcome {
    println!("$ {}", run::spelled(command));
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    let mut child = command.spawn().map_err(|error| run::could_not_start(command, &error))?;
    let mut output = child.stdout.take().expect("the output was piped");
    let (sender, chunks) = mpsc::channel();
    std::thread::spawn(move || {
        let mut chunk = [0; 4096];
        while output.read(&mut chunk).is_ok_and(|len| len > 0 && sender.send(chunk[..len].to_vec()).is_ok()) {}
    });
    let arguments =
        command.get_args().filter_map(|argument| argument.to_str()).skip_while(|argument| *argument != "--");
    let unmatched = arguments.filter(|argument| !argument.starts_with('-')).map(str::to_owned).collect();
    let mut progress = Progress { unmatched, ..Progress::default() };
    let end = loop {
        match chunks.recv_timeout(silence_max) {
            Ok(chunk) => {
                // The made-up failures of this file's tests would pass for real ones.
                if !cfg!(test) {
                    let _ = std::io::stdout().write_all(&chunk);
                }
                progress.read(&chunk);
            }
            Err(end) => break end,
        }
    };
    let hangs = end == RecvTimeoutError::Timeout;
    if hangs {
        kill_tree(&child.id().to_string());
        let _ = child.kill();
        progress.failures.push(format!("ended after {silence_max:?} without output: {}", progress.unfinished()));
    }
    let status = child.wait().map_err(|error| run::could_not_start(command, &error))?;
    let is_empty = (progress.passed == Some(0) || !progress.unmatched.is_empty()) && status.success();
    progress.failures.extend(is_empty.then(|| format!("no test ran for {:?}", progress.unmatched)));
    if status.success() && !hangs && !is_empty {
        return Ok(());
    }
    progress.failures.insert(0, format!("`{}` failed: {status}", run::spelled(command)));
    Err(Failure::new(progress.failures.join("\n    ")))
}

/// What the output of a test harness has said so far.
#[derive(Default)]
struct Progress {
    /// The line that has not ended yet.
    line: Vec<u8>,
    /// Tests that the harness has called slow, and that have no result yet.
    slow: BTreeSet<String>,
    failures: Vec<String>,
    /// The sum of the closing lines. A filter that matches no test is no error to a harness.
    passed: Option<u64>,
    /// The filters of Rust's harness that no test has matched so far. Write its options as `--name=value`.
    unmatched: Vec<String>,
}

impl Progress {
    fn read(&mut self, chunk: &[u8]) {
        for &byte in chunk {
            if byte != b'\n' {
                self.line.push(byte);
                continue;
            }
            let line = String::from_utf8_lossy(&std::mem::take(&mut self.line)).into_owned();
            if let Some(name) = test_before(&line, " has been running for over ") {
                self.slow.insert(name.to_owned());
            } else if let Some(name) = test_before(&line, " ... ") {
                self.slow.remove(name);
                self.unmatched.retain(|filter| !name.contains(filter));
            }
            let closing = line.strip_prefix("test result: ok. ").or_else(|| line.strip_prefix("ℹ pass "));
            if let Some(count) = closing.and_then(|rest| rest.split(' ').next()?.parse::<u64>().ok()) {
                *self.passed.get_or_insert(0) += count;
            }
            if tells_of_failure(&line) {
                self.failures.push(line);
            }
        }
    }

    /// With one thread, the harness prints a test's name before it runs. With several, it does so after a minute.
    fn unfinished(&self) -> String {
        let line = String::from_utf8_lossy(&self.line);
        let names: Vec<&str> = self.slow.iter().map(String::as_str).chain(test_before(&line, " ... ")).collect();
        if names.is_empty() { "no test was running".to_owned() } else { names.join(", ") }
    }
}

fn test_before<'l>(line: &'l str, words: &str) -> Option<&'l str> {
    Some(line.strip_prefix("test ")?.split_once(words)?.0)
}

/// Lines of Rust's or Node's test harness that say which test failed, where, and what it had to say.
fn tells_of_failure(line: &str) -> bool {
    let text = line.trim_start();
    let is_error = text.split([' ', ':']).next().is_some_and(|word| word.ends_with("Error"));
    let in_node = text.starts_with('✖') || is_error || text.starts_with("at ") && text.contains(".test.mjs:");
    let named = in_node || line.starts_with("test ") && line.ends_with("FAILED");
    named || line.contains("panicked at") || line.starts_with("assertion ") || line.starts_with("again: ")
}

/// Ends a process and all that it has started. A process group would be simpler, but Ctrl-C would not reach it.
pub(crate) fn kill_tree(process: &str) {
    if cfg!(windows) {
        run::succeeds(Command::new("taskkill").args(["/F", "/T", "/PID", process]));
        return;
    }
    let children = run::output(Command::new("pgrep").args(["-P", process])).unwrap_or_default();
    run::succeeds(Command::new("kill").args(["-KILL", process]));
    children.lines().for_each(kill_tree);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure_of(script: &str) -> String {
        watch_for(Command::new("sh").args(["-c", script]), Duration::from_secs(2)).unwrap_err().to_string()
    }

    #[test]
    fn a_failed_test_is_named_with_its_place() {
        assert!(tells_of_failure("test a_word_stays ... FAILED"));
        assert!(tells_of_failure("thread 'a_word_stays' (7) panicked at tests/words.rs:7:5:"));
        assert!(tells_of_failure("✖ a word stays (12.5ms)") && tells_of_failure("  Error: still 7"));
        assert!(tells_of_failure("      at TestContext.<anonymous> (file:///test/words.test.mjs:7:5)"));
        assert!(!tells_of_failure("test a_word_stays ... ok") && !tells_of_failure("✔ an Error is told (1ms)"));
        let failure = failure_of("echo test one ... ok; echo test two ... FAILED; exit 101");
        assert!(failure.ends_with("\n    test two ... FAILED"), "{failure}");
    }

    #[test]
    fn a_test_that_hangs_beside_others_is_ended_and_named() {
        let slow = "has been running for over 60 seconds";
        let failure =
            failure_of(&format!("echo test one {slow}; echo test two {slow}; echo test one ... ok; sleep 60"));
        assert!(failure.ends_with("without output: two"), "{failure}");
    }

    #[test]
    fn a_filter_that_matches_nothing_fails() {
        for closing in ["test result: ok. 0 passed", "ℹ pass 0"] {
            assert!(failure_of(&format!("echo {closing}")).contains("no test ran"));
        }
        let failure = watch(Command::new("sh").args(["-c", "echo test one ... ok", "--", "one", "two"])).unwrap_err();
        assert!(failure.to_string().ends_with("no test ran for [\"two\"]"), "{failure}");
    }

    #[test]
    fn a_test_that_hangs_alone_is_ended_and_named() {
        let failure = failure_of("echo test one ... ok; printf 'test two ... '; sleep 60");
        assert!(failure.ends_with("without output: two"), "{failure}");
    }
}
