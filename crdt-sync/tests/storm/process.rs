//! The process of a server, from outside. It never outlives the test: a drop kills it, and if the test itself is killed,
//! the server finds its input closed.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::thread;

use crate::PATIENCE;
use crate::history::History;
use crate::server::SETUP;
use crate::words::{Answer, Request, Setup};

/// Who waits for the answer to which request; none once the process has ended.
type Waiting = Mutex<Option<BTreeMap<u64, Sender<Answer>>>>;

pub(crate) struct Process {
    child: Mutex<Child>,
    waiting: Arc<Waiting>,
}

impl Process {
    pub(crate) fn start(program: &Path, at: usize, setup: &Setup, history: Arc<History>) -> Self {
        // With this signal ignored, a write beyond the limit of a file fails as it does on a full disk.
        let mut child = shell("trap '' XFSZ; exec \"$0\" server::serve --exact --ignored --nocapture")
            .arg(program)
            .env(SETUP, serde_json::to_string(setup).unwrap())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let alarms = BufReader::new(child.stderr.take().unwrap()).lines().map_while(Result::ok);
        thread::spawn(move || alarms.for_each(|line| history.alarm(at, &line)));
        let lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let waiting: Arc<Waiting> = Arc::new(Mutex::new(Some(BTreeMap::new())));
        let callers = Arc::clone(&waiting);
        thread::spawn(move || {
            // The other lines are those of the test harness, and one that a kill has cut.
            for (number, answer) in lines.filter_map(|line| serde_json::from_str::<(u64, Answer)>(&line).ok()) {
                if let Some(caller) = callers.lock().unwrap().as_mut().and_then(|callers| callers.remove(&number)) {
                    let _ = caller.send(answer);
                }
            }
            *callers.lock().unwrap() = None;
        });
        Self { child: Mutex::new(child), waiting }
    }

    /// None if the server lives and does not answer.
    pub(crate) fn ask(&self, request: &Request) -> Option<Answer> {
        let (caller, answer) = mpsc::channel();
        match &mut *self.waiting.lock().unwrap() {
            Some(waiting) => waiting.insert(request.number, caller),
            None => return Some(Answer::Failed("down".into())),
        };
        let line = serde_json::to_string(request).unwrap() + "\n";
        if let Some(input) = &mut self.child.lock().unwrap().stdin {
            let _ = input.write_all(line.as_bytes());
        }
        match answer.recv_timeout(2 * PATIENCE) {
            Ok(answer) => Some(answer),
            Err(RecvTimeoutError::Disconnected) => Some(Answer::Unknown("killed".into())),
            Err(RecvTimeoutError::Timeout) => None,
        }
    }

    /// Sends SIGKILL, and waits until the process is gone.
    pub(crate) fn kill(&self) {
        let mut child = self.child.lock().unwrap();
        let _ = (child.kill(), child.wait());
    }

    /// A stopped server can't find its input closed. So a shell stops it, and wakes it when the shell's own input closes.
    pub(crate) fn pause(&self) -> Pause {
        let id = self.child.lock().unwrap().id();
        Pause(shell(&format!("kill -STOP {id}; read _; kill -CONT {id}")).process_group(0).spawn().unwrap())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A server stands still until this is dropped.
pub(crate) struct Pause(Child);

impl Drop for Pause {
    fn drop(&mut self) {
        // To wait closes the input.
        let _ = self.0.wait();
    }
}

fn shell(script: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", script]).stdin(Stdio::piped());
    command
}
