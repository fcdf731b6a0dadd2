//! A server of the test's own, in a temporary folder. It never outlives the test.

use std::fs::{self, File};
use std::hash::{BuildHasher as _, RandomState};
use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::{MetadataExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crdt_sync::ScopeId;
use crdt_sync::drive::sequencer::{Etcd, Postgres, Sequencer};
use serde_json::json;
use tempfile::TempDir;

use super::{SOON, Tricky};
use crate::PATIENCE;

/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;
/// Runs its arguments. A line of input kills the server and its children, and the end of the input shuts it down.
const KEEPER: &str = r#""$@" & server=$!
if read _; then
    kill -STOP $server
    children=$(grep -ls "^PPid:.$server$" /proc/[0-9]*/status | cut -d/ -f3)
    kill -KILL $server $children
    for child in $children; do while grep -qs '^State:.[^Z]' /proc/$child/status; do sleep 0.05; done; done
else
    kill -QUIT $server
fi
wait"#;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Kind {
    Etcd,
    Postgres,
}

pub(super) struct Database {
    pub(super) address: String,
    /// Where etcd speaks TLS.
    secure: SocketAddr,
    command: Command,
    keeper: Option<Child>,
    pub(super) folder: TempDir,
}

pub(super) fn connect(address: &str) -> Tricky {
    if address.starts_with("http") {
        Tricky::new(Etcd::new([address]).unwrap())
    } else {
        Tricky::new(Postgres::new(address).unwrap())
    }
}

impl Database {
    pub(super) fn start(kind: Kind) -> Self {
        let folder = tempfile::tempdir().unwrap();
        // On a loopback address of its own, no other test takes a port while the server is down.
        let [a, b, ..] = RandomState::new().hash_one(0).to_le_bytes();
        let ip = Ipv4Addr::new(127, a, b, 2);
        let [plain, secure, peer] =
            [0; 3].map(|any| TcpListener::bind((ip, any)).unwrap()).map(|free| free.local_addr().unwrap());
        let is_root = folder.path().metadata().unwrap().uid() == 0;
        let unprivileged = |program: PathBuf| {
            let mut command = Command::new(program);
            if is_root {
                chown(&folder, Some(NOBODY), Some(NOBODY)).unwrap();
                command.uid(NOBODY).gid(NOBODY);
            }
            command.current_dir(&folder);
            command
        };
        let (server, arguments, address) = match kind {
            Kind::Etcd => {
                let made = rcgen::generate_simple_self_signed([ip.to_string()]).unwrap();
                fs::write(folder.path().join("cert"), made.cert.pem()).unwrap();
                fs::write(folder.path().join("key"), made.signing_key.serialize_pem()).unwrap();
                let arguments = format!(
                    "--listen-client-urls http://{plain},https://{secure} --advertise-client-urls http://{plain} \
                     --listen-peer-urls http://{peer} --cert-file cert --key-file key --heartbeat-interval 20 --election-timeout 200"
                );
                ("etcd", arguments, format!("http://{plain}"))
            }
            Kind::Postgres => {
                let made = unprivileged(program("initdb"))
                    .args("-D data -U postgres -A trust --no-sync --no-locale".split(' '))
                    .output();
                assert!(made.as_ref().unwrap().status.success(), "{made:?}");
                // The sequencer must turn synchronous commits on by itself, or a kill loses some.
                let arguments = format!(
                    "-D data -h {ip} -p {} --unix_socket_directories= --dynamic_shared_memory_type=mmap --synchronous_commit=off",
                    plain.port()
                );
                ("postgres", arguments, format!("postgresql://postgres@{plain}"))
            }
        };
        let (mut command, log) = (unprivileged("sh".into()), File::create(folder.path().join("log")).unwrap());
        command.args(["-c", KEEPER, "keeper"]).arg(program(server)).args(arguments.split(' '));
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log);
        let mut database = Self { address, secure, command, keeper: None, folder };
        database.launch();
        database
    }

    /// Starts the server, and waits until it answers.
    pub(super) fn launch(&mut self) {
        self.keeper = Some(self.command.spawn().unwrap());
        let (mut client, start) = (connect(&self.address), Instant::now());
        while let Err(error) = client.read(ScopeId::named("ready"), 0, 1, Duration::from_secs(3)) {
            assert!(
                start.elapsed() < PATIENCE,
                "{error}\n{}",
                fs::read_to_string(self.folder.path().join("log")).unwrap()
            );
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Sends SIGKILL to all processes of the server.
    pub(super) fn kill(&mut self) {
        let mut keeper = self.keeper.take().unwrap();
        writeln!(keeper.stdin.as_mut().unwrap()).unwrap();
        keeper.wait().unwrap();
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // To wait closes the input.
        let _ = self.keeper.as_mut().map(Child::wait);
    }
}

/// Debian keeps the programs of PostgreSQL off the path.
pub(super) fn program(name: &str) -> PathBuf {
    let debian =
        fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten().map(|version| version.path().join("bin"));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).chain(debian).map(|folder| folder.join(name)).find(|file| file.is_file());
    found.unwrap_or_else(|| panic!("{name} is missing: on Debian, install etcd-server and postgresql"))
}

#[test]
fn a_server_that_never_answers_costs_the_given_time() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    for scheme in ["http://", "postgresql://postgres@"] {
        let (mut client, start) = (connect(&format!("{scheme}{}", silent.local_addr().unwrap())), Instant::now());
        assert!(client.append(ScopeId::named("silent"), 0, 1, b"entry", SOON).is_err());
        assert!((SOON / 2..PATIENCE).contains(&start.elapsed()), "{scheme} {:?}", start.elapsed());
    }
}

#[test]
#[ignore = "needs etcd"]
fn etcd_is_reached_over_tls_with_a_password_at_its_second_address() {
    let server = Database::start(Kind::Etcd);
    let mut early = Etcd::new([&server.address]).unwrap().login("root", "secret");
    early.read(ScopeId::named("secure"), 0, 1, PATIENCE).expect("a login does no harm while etcd needs none");
    let agent = ureq::Agent::config_builder().proxy(None).build().new_agent();
    for (path, body) in [
        ("user/add", json!({ "name": "root", "password": "secret" })),
        ("role/add", json!({ "name": "root" })),
        ("user/grant", json!({ "user": "root", "role": "root" })),
        ("enable", json!({})),
    ] {
        agent.post(format!("{}/v3/auth/{path}", server.address)).send_json(body).unwrap();
    }
    assert!((0..2).any(|_| early.read(ScopeId::named("secure"), 0, 1, PATIENCE).is_ok()));
    let append = |mut etcd: Etcd| {
        assert!(etcd.read(ScopeId::named("secure"), 0, 1, PATIENCE).is_err(), "nobody is at the first address");
        etcd.append(ScopeId::named("secure"), 0, 1, b"entry", PATIENCE).map_err(|error| error.to_string())
    };
    let wary = Etcd::new([format!("https://{}:1", server.secure.ip()), format!("https://{}", server.secure)]).unwrap();
    let trusting = wary.clone().trust(&fs::read(server.folder.path().join("cert")).unwrap()).unwrap();
    assert!(append(wary.login("root", "secret")).unwrap_err().contains("certificate"));
    assert!(append(trusting.clone().login("root", "guess")).unwrap_err().contains("password"));
    assert_eq!(append(trusting.login("root", "secret")), Ok(true));
}

#[test]
#[ignore = "needs etcd"]
fn etcd_without_its_gateway_is_told_apart_and_no_password_is_shown() {
    let mut server = Database::start(Kind::Etcd);
    server.kill();
    server.keeper = Some(server.command.arg("--enable-grpc-gateway=false").spawn().unwrap());
    let mut etcd = Etcd::new([server.address.replace("://", "://ada:sesame@")]).unwrap();
    super::soon(|| {
        let told = format!("{} {etcd:?}", etcd.read(ScopeId::named("ready"), 0, 1, PATIENCE).unwrap_err());
        assert!(!told.contains("sesame"), "{told}");
        told.contains("enable-grpc-gateway")
    });
}
