//! Starts processes of the service on the loopback address, as an orchestrator would.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// How many of the processes vote, and so keep a store.
pub const VOTERS: usize = 3;

/// A running process. It is killed when this is dropped.
#[derive(Debug)]
pub struct Process {
    /// The process itself.
    pub child: Child,
    /// The address of its HTTP server.
    pub http: String,
    gossip: String,
}

impl Process {
    /// Sends a request, such as `GET /total`. Returns the status and the body of the reply.
    ///
    /// # Errors
    /// If the process does not answer.
    pub fn call(&self, request: &str, token: &str, body: &str) -> io::Result<(u16, String)> {
        let mut stream = TcpStream::connect(&self.http)?;
        let head = format!("{request} HTTP/1.0\r\ntoken: {token}\r\ncontent-length: {}", body.len());
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes())?;

        let mut reply = String::new();
        stream.read_to_string(&mut reply)?;
        let status = reply.split(' ').nth(1).and_then(|status| status.parse().ok());
        let body = reply.split_once("\r\n\r\n").map(|(_, body)| body.to_owned());
        status.zip(body).ok_or_else(|| io::Error::other("the reply is no HTTP"))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The settings that all processes share.
#[derive(Debug)]
pub struct Launcher {
    program: PathBuf,
    stores: Vec<PathBuf>,
    voters: String,
}

impl Launcher {
    /// Makes the stores of the voters in a folder, unless it has them.
    ///
    /// # Errors
    /// If the program does not start, or can't open a store.
    pub fn new(program: &Path, folder: &Path) -> io::Result<Self> {
        let stores = Vec::from_iter((0..VOTERS).map(|number| folder.join(format!("voter-{number}.redb"))));
        let id_of = |store: &PathBuf| {
            let output = Command::new(program).arg("id").env("STORE", store).stderr(Stdio::inherit()).output()?;
            let id = String::from_utf8_lossy(&output.stdout).trim().to_owned();
            if output.status.success() { Ok(id) } else { Err(io::Error::other("a store could not be opened")) }
        };
        let voters = stores.iter().map(id_of).collect::<io::Result<Vec<_>>>()?.join(",");
        Ok(Self { program: program.to_owned(), stores, voters })
    }

    /// Returns the same settings for another program, such as a newer release.
    #[must_use]
    pub fn with_program(&self, program: &Path) -> Self {
        Self { program: program.to_owned(), stores: self.stores.clone(), voters: self.voters.clone() }
    }

    /// Starts a process at new addresses, with the others as its seeds. The first [`VOTERS`] numbers are voters.
    ///
    /// # Errors
    /// If it does not start.
    pub fn start(&self, number: usize, others: &[Process]) -> io::Result<Process> {
        let seeds = Vec::from_iter(others.iter().map(|other| other.gossip.as_str())).join(",");
        let mut command = Command::new(&self.program);
        command.env_remove("HTTP").env_remove("GOSSIP").env_remove("STORE");
        command
            .env("VOTERS", &self.voters)
            .env("SEEDS", seeds)
            .envs(self.stores.get(number).map(|store| ("STORE", store)));
        let child = command.stdout(Stdio::piped()).spawn()?;
        let (mut process, mut line) = (Process { child, http: String::new(), gossip: String::new() }, String::new());
        BufReader::new(process.child.stdout.as_mut().expect("it is piped")).read_line(&mut line)?;
        let (http, gossip) =
            line.trim().split_once(' ').ok_or_else(|| io::Error::other("the service did not start"))?;
        (process.http, process.gossip) = (http.to_owned(), gossip.to_owned());
        Ok(process)
    }
}
