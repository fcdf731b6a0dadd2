//! A `nats-server` of the test's own.

use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use crdt_sync::drive::engine::Nats;
use tempfile::TempDir;

use crate::rides::until;

pub(super) const ADA: &str = "user: ada, password: 'open/sesame'";

pub(super) fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

pub(super) struct Server {
    pub(super) port: u16,
    settings: String,
    store: TempDir,
    process: Option<Child>,
}

impl Server {
    pub(super) async fn new() -> Self {
        Self::with(format!("max_payload: 8MB, jetstream {{ STORE }}, authorization {{ {ADA} }}")).await
    }

    /// `STORE` in the settings stands for the folder of JetStream.
    pub(super) async fn with(settings: String) -> Self {
        let mut server = Self { port: free_port(), settings, store: tempfile::tempdir().unwrap(), process: None };
        server.start().await;
        server
    }

    pub(super) async fn start(&mut self) {
        let mut command = Command::new("nats-server");
        let (file, store) = (self.store.path().join("settings"), format!("store_dir: {:?}", self.store.path()));
        std::fs::write(&file, self.settings.replace("STORE", &store) + "\n").unwrap();
        command.args(["-a", "127.0.0.1", "-p", &self.port.to_string(), "-c"]).arg(file);
        self.process = Some(command.stderr(Stdio::null()).spawn().expect("nats-server is on the path"));
        until(|| TcpStream::connect(("127.0.0.1", self.port)).is_ok()).await;
    }

    /// As `kill -9` does.
    pub(super) fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = (process.kill(), process.wait());
        }
    }

    pub(super) fn delete_store(&self) {
        std::fs::remove_dir_all(self.store.path().join("jetstream")).unwrap();
    }

    pub(super) fn streams(&self) -> usize {
        std::fs::read_dir(self.store.path().join("jetstream/$G/streams")).map_or(0, Iterator::count)
    }

    pub(super) fn address(&self) -> String {
        format!("nats://ada:open%2Fsesame@127.0.0.1:{}", self.port)
    }

    pub(super) fn client(&self) -> Nats {
        Nats::new(&self.address()).unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}
