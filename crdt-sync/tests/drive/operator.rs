//! The program `crdt-relay`, as those who run it see it.

use std::assert_matches;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use crdt_core::{Causal, Document};
use crdt_sync::drive::websocket;
use crdt_sync::relay::RelayConfig;
use futures_util::{SinkExt as _, StreamExt as _};
use tokio_tungstenite::tungstenite::Message;

use super::admission::{ENTERS, answer};
use super::relay::{board, certify, closed, closed_after, connect_as, entered, note, opening, secured, until};
use super::rights::{SECRET, hook, sign};
use super::*;

/// A relay in a process of its own, which is killed when this is dropped.
pub(super) struct Program {
    child: Child,
    pub(super) address: String,
    /// Where its status is.
    pub(super) status: String,
    out: Option<BufReader<std::process::ChildStdout>>,
}

impl Program {
    pub(super) fn start(config: &Path) -> Self {
        Self::start_with(config, |_| ())
    }

    pub(super) fn start_with(config: &Path, adapt: impl FnOnce(&mut Command)) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_crdt-relay"));
        command.arg(config).stdout(Stdio::piped()).stderr(Stdio::piped());
        adapt(&mut command);
        let mut child = command.spawn().unwrap();
        let mut out = BufReader::new(child.stdout.take().unwrap());
        let mut said = |before: &str| {
            let mut line = String::new();
            out.read_line(&mut line).unwrap();
            line.trim().strip_prefix(before).unwrap_or_else(|| panic!("{before}: {line}")).to_owned()
        };
        let (listening, status) = (said("listening on "), said("status on http://"));
        let (_, address) = listening.split_once("://").unwrap();
        Self { child, address: address.to_owned(), status, out: Some(out) }
    }

    /// A number that Linux states of the process, such as `VmRSS` in KiB. Zero on other systems.
    pub(super) fn stat(&self, name: &str) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap_or_default();
        let line = status.lines().find(|line| line.starts_with(name));
        line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok()).unwrap_or(0)
    }

    fn signal(&self, name: &str) {
        let done = Command::new("sh").arg("-c").arg(format!("kill -{name} {}", self.child.id())).status().unwrap();
        assert!(done.success());
    }

    /// Waits for its end; answers with the exit code, the rest of what it said, and its log.
    fn end(mut self) -> (Option<i32>, String, String) {
        let (mut out, mut log) = (String::new(), String::new());
        self.out.take().unwrap().read_to_string(&mut out).unwrap();
        self.child.stderr.take().unwrap().read_to_string(&mut log).unwrap();
        (self.child.wait().unwrap().code(), out, log)
    }

    /// The answer to one request.
    pub(super) async fn get(&self, path: &str) -> String {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
        let mut stream = tokio::net::TcpStream::connect(&self.status).await.unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nHost: relay\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Writes a configuration that listens wherever there is room. It is open unless the lines say who may enter.
pub(super) fn configure(folder: &Path, lines: &str) -> PathBuf {
    let config = folder.join("relay.toml");
    let is_open = !["others", "signed_tokens", "hook"].iter().any(|word| lines.contains(word));
    let others = if is_open { "others = true" } else { "" };
    let text = format!("{others}\naddress = '127.0.0.1:0'\nstatus = '127.0.0.1:0'\ndata = 'kept'\n{lines}\n");
    std::fs::write(&config, text).unwrap();
    config
}

fn call(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_crdt-relay")).args(arguments).output().unwrap()
}

/// Calls it with arguments that must work.
fn done(arguments: &[&str]) -> String {
    let output = call(arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn the_program_keeps_what_it_acknowledged_when_it_is_killed() {
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), "");
    let first = Program::start(&config);
    let writer = board("shared");
    let link = websocket::connect(&writer, first.address.clone());
    writer.edit(|board| board.notes().entry("kept").write("yes")).await.unwrap();
    let acknowledged = writer.spread(1, Duration::from_secs(20)).await;
    drop(first);
    assert!(acknowledged);
    drop((writer, link));

    let second = Program::start(&config);
    let reader = board("shared");
    let _link = websocket::connect(&reader, second.address.clone());
    until(|| note(&reader, "kept").as_deref() == Some("yes")).await;
}

#[test]
fn a_configuration_that_lets_nobody_in_is_refused_in_one_line() {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("relay.toml");
    std::fs::write(&config, "address = '0.0.0.0:0'\n").unwrap();
    for arguments in [vec![config.to_str().unwrap()], vec!["--check", config.to_str().unwrap()]] {
        let output = call(&arguments);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.lines().count() == 1 && said.contains("nobody could enter"), "{said}");
    }
    std::fs::write(&config, "others = true\n[tls]\ncertificate = 'none.pem'\nkey = 'none.key'\n").unwrap();
    let output = call(&["--check", config.to_str().unwrap()]);
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains("none.pem"));
    std::fs::write(&config, "others = true\n").unwrap();
    done(&["--check", config.to_str().unwrap()]);
    assert_eq!(call(&["documents", "lose"]).status.code(), Some(2));
}

/// Clients hear why, the log has who came, and the next start finds all documents closed cleanly.
#[tokio::test]
async fn sigterm_ends_it_in_order() {
    let folder = tempfile::tempdir().unwrap();
    let config =
        configure(folder.path(), "others = true\n[log]\nformat = 'json'\n[documents.board]\ntokens = 'sesame'");
    let socket = folder.path().join("notify");
    let systemd = UnixDatagram::bind(&socket).unwrap();
    systemd.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    let heard = || {
        let mut bytes = [0; 200];
        let length = systemd.recv(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    };
    let program = Program::start_with(&config, |command| {
        command.env("NOTIFY_SOCKET", &socket);
    });
    assert!(heard().contains("READY=1"));

    let writer = board("board");
    let _link = connect_as(&writer, &program.address, "sesame");
    writer.edit(|board| board.notes().entry("kept").write("yes")).await.unwrap();
    assert!(writer.spread(1, Duration::from_mins(1)).await);
    let refused = vec![Message::Text("open".into()), opening("board")];
    assert_eq!(closed_after(&program.address, refused).await, 4001);
    let mut other = entered(&program.address, None, "other").await;
    let mut guest = entered(&program.address, None, "other").await;
    guest.close(None).await.unwrap();
    while let Some(Ok(_)) = guest.next().await {}

    assert!(program.get("/healthz").await.starts_with("HTTP/1.1 200"));
    assert!(program.get("/readyz").await.starts_with("HTTP/1.1 200"));
    let expected = [
        r#"crdt_relay_entered_total{access="write"} 3"#,
        r#"crdt_relay_refused_total{reason="unauthorized"} 1"#,
        "crdt_sync_links 2",
        "crdt_relay_documents_kept 1",
        "# TYPE crdt_relay_connections gauge",
    ];
    let mut numbers = String::new();
    for _ in 0..100 {
        numbers = program.get("/metrics").await;
        if expected.iter().all(|line| numbers.contains(line)) {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(expected.iter().find(|line| !numbers.contains(**line)), None, "{numbers}");

    program.signal("TERM");
    let (code, why) = closed(&mut other).await;
    assert!(code == 1001 && why.contains("shutting down"), "{code} {why}");
    drop(other);
    let (code, out, log) = program.end();
    assert_eq!((code, out.trim()), (Some(0), "closed"), "{log}");
    assert!(heard().contains("STOPPING=1"));

    let lines: Vec<serde_json::Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let said = |message: &str, document: &str| {
        let said = |line: &&serde_json::Value| line["message"] == message && line["span"]["document"] == document;
        lines.iter().find(said).unwrap_or_else(|| panic!("{message}: {log}")).clone()
    };
    assert_eq!(said("client entered", "board")["span"]["address"], "127.0.0.1");
    assert_eq!(said("client refused", "board")["reason"], "this token does not open this document");
    said("client left", &ScopeId::named("other").to_string());
    said("client disconnected by the relay", "board");
    assert!(!log.contains("sesame"), "tokens are secret: {log}");

    // What the folder has can be looked at, taken out and deleted.
    let config = config.to_str().unwrap();
    let list = done(&["documents", "list", "--config", config]);
    assert!(list.lines().count() == 1 && list.trim().ends_with("board"), "{list}");
    assert!(done(&["documents", "check", "--config", config]).contains("1 good, 0 damaged"));
    let file = folder.path().join("board.crdt");
    done(&["documents", "export", "board", file.to_str().unwrap(), "--config", config]);
    let exported = Causal::<Document>::decode(&std::fs::read(&file).unwrap()).unwrap();
    assert_eq!(exported.encode(), writer.read_causal(Causal::encode));
    if cfg!(target_os = "linux") {
        let check =
            || Command::new("sha256sum").args(["-c", "board.crdt.sha256"]).current_dir(&folder).output().unwrap();
        assert!(check().status.success());
        std::fs::write(&file, "changed").unwrap();
        assert!(!check().status.success());
    }
    done(&["documents", "drop-copy", "board", "--config", config]);
    assert_eq!(done(&["documents", "list", "--config", config]), "");
    assert!(!call(&["documents", "drop-copy", "board", "--config", config]).status.success());
}

#[tokio::test]
async fn the_level_of_the_log_decides_whether_visits_are_in_it() {
    for (level, is_logged) in [("info", true), ("warn", false)] {
        let folder = tempfile::tempdir().unwrap();
        let program = Program::start(&configure(folder.path(), &format!("[log]\nlevel = '{level}'")));
        drop(entered(&program.address, None, "board").await);
        program.signal("TERM");
        let (_, _, log) = program.end();
        assert_eq!(log.contains("client entered"), is_logged, "{level}: {log}");
    }
}

/// As after `crdt-relay 2>&1 | head -2`, or when the collector of logs has ended.
#[tokio::test]
async fn the_program_goes_on_and_ends_well_if_nobody_reads_its_output() {
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), "");
    let unread = || std::io::pipe().unwrap().1;
    let mut program = Program::start_with(&config, |command| _ = command.stderr(unread()));
    program.out = None;
    let writer = board("board");
    writer.edit(|board| board.notes().entry("note".to_owned()).write("kept")).await.unwrap();
    let link = websocket::connect(&writer, program.address.clone());
    assert!(writer.spread(1, Duration::from_mins(1)).await);
    drop(link);
    program.signal("TERM");
    assert_eq!(program.child.wait().unwrap().code(), Some(0));

    let mut list = Command::new(env!("CARGO_BIN_EXE_crdt-relay"));
    assert!(list.args(["documents", "list", "--config"]).arg(config).stdout(unread()).status().unwrap().success());
}

/// The log, `check`, `rescue` and `salvage` lead from a damaged document to one that is whole again.
#[tokio::test]
async fn a_damaged_document_is_told_and_rescued_with_the_program_that_is_there() {
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), "");
    let writer = board("board");
    let keys: Vec<String> = (0..3_000).map(|number| format!("note {number}")).collect();
    // The snapshot has to fill several pieces of 64 KiB, as damage takes a whole one.
    let fill = writer.edit(|board| keys.iter().for_each(|key| board.notes().entry(key.clone()).write(key.repeat(8))));
    fill.await.unwrap();
    let program = Program::start(&config);
    let link = websocket::connect(&writer, program.address.clone());
    assert!(writer.spread(1, Duration::from_mins(1)).await);
    drop(link);
    program.signal("TERM");
    assert_eq!(program.end().0, Some(0));
    let (file, backup) = (folder.path().join("kept/documents.sqlite"), folder.path().join("backup"));
    RelayConfig::read(&config).unwrap().backup(&backup).unwrap();
    let damage = "UPDATE chunks SET bytes = zeroblob(9) WHERE first = (SELECT min(first) FROM chunks)";
    rusqlite::Connection::open(&file).unwrap().execute_batch(damage).unwrap();

    let program = Program::start(&config);
    assert_eq!(closed_after(&program.address, vec![opening("board")]).await, 1011);
    program.signal("TERM");
    let (_, _, log) = program.end();
    let said =
        log.lines().find(|line| line.contains("the store of a document failed")).unwrap_or_else(|| panic!("{log}"));
    assert!(said.contains("ERROR") && said.contains(file.to_str().unwrap()), "{said}");
    assert!(said.contains("crdt-relay documents rescue"), "{said}");

    let config = config.to_str().unwrap();
    let checked = call(&["documents", "check", "--config", config]);
    let said = String::from_utf8(checked.stdout).unwrap();
    assert!(!checked.status.success() && said.contains("crdt-relay documents rescue"), "{said}");
    assert!(done(&["documents", "rescue", "board", "--config", config]).contains(".damaged"));
    assert!(done(&["documents", "check", "--config", config]).contains("1 good, 0 damaged"));
    assert!(done(&["documents", "rescue", "board", "--config", config]).contains("not damaged"));

    let damaged = file.with_file_name(format!("{}.damaged", ScopeId::named("board")));
    let [intact, rest] = [damaged, backup].map(|file| {
        let said = done(&["documents", "salvage", "board", file.to_str().unwrap(), "--config", config]);
        said.strip_suffix(" entries added\n").unwrap().parse::<usize>().unwrap()
    });
    assert!(intact > 0 && rest > 0 && intact + rest == 3_000, "{intact} and {rest}");

    let program = Program::start(Path::new(config));
    let reader = board("board");
    let _link = websocket::connect(&reader, program.address.clone());
    until(|| keys.iter().all(|key| note(&reader, key).is_some())).await;
}

#[tokio::test]
async fn a_document_is_backed_up_deleted_and_restored_while_the_relay_runs() {
    let folder = tempfile::tempdir().unwrap();
    let (config, backup) = (configure(folder.path(), "document_idle_seconds = 0"), folder.path().join("backup"));
    let (program, backup) = (Program::start(&config), backup.to_str().unwrap());
    let said = |words: &[&str]| {
        let output = call(&[&["documents"], words, &["--config", config.to_str().unwrap()]].concat());
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let writer = board("board");
    let link = websocket::connect(&writer, program.address.clone());
    for (key, answer) in [("before", "1 documents written"), ("after", "already exists")] {
        writer.edit(|board| board.notes().entry(key).write("yes")).await.unwrap();
        assert!(writer.spread(1, Duration::from_mins(1)).await);
        assert!(said(&["backup", backup]).contains(answer));
    }
    assert!(said(&["drop-copy", "board"]).contains("has this document open"));
    assert!(said(&["restore", backup]).starts_with("0 documents restored; 1 are there"));
    assert!(said(&["restore", backup, "other"]).contains("no document `other`"));
    assert!(said(&["restore", config.to_str().unwrap()]).contains("not a store"));
    drop(link);
    until(|| said(&["drop-copy", "board"]).starts_with("dropped")).await;
    assert!(said(&["restore", backup, "board"]).starts_with("1 documents restored"));

    let reader = board("board");
    let _link = websocket::connect(&reader, program.address.clone());
    until(|| note(&reader, "before").is_some()).await;
    assert_eq!(note(&reader, "after"), None);
    let _link = websocket::connect(&writer, program.address.clone());
    until(|| note(&reader, "after").is_some()).await;
}

#[tokio::test]
async fn a_relay_that_cannot_write_says_that_it_is_not_ready() {
    let folder = tempfile::tempdir().unwrap();
    let program = Program::start(&configure(folder.path(), ""));
    let data = folder.path().join("kept");
    std::fs::remove_dir(&data).unwrap();
    let answer = program.get("/readyz").await;
    assert!(answer.starts_with("HTTP/1.1 503") && answer.contains("the data folder can't be written to"), "{answer}");
    assert!(program.get("/healthz").await.starts_with("HTTP/1.1 200"));
    std::fs::create_dir(&data).unwrap();
    assert!(program.get("/readyz").await.starts_with("HTTP/1.1 200"));
}

#[tokio::test]
async fn sighup_reads_the_tokens_again() {
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), "[documents.board]\ntokens = 'old'");
    let program = Program::start(&config);
    let mut old = entered(&program.address, Some("old"), "board").await;
    std::fs::write(&config, "nonsense").unwrap();
    program.signal("HUP");
    // Nothing has changed, so whoever has the old token still enters.
    tokio::time::sleep(Duration::from_millis(100)).await;
    drop(entered(&program.address, Some("old"), "board").await);
    configure(folder.path(), "[log]\nformat = 'json'\n[documents.board]\ntokens = 'new'");
    program.signal("HUP");
    assert_eq!(closed(&mut old).await.0, 4002);
    drop(entered(&program.address, Some("new"), "board").await);
    program.signal("INT");
    let (code, _, log) = program.end();
    assert_eq!(code, Some(0), "{log}");
    assert!(log.contains("can't be used") && log.contains("line 1") && log.contains("reloaded"), "{log}");
    assert_eq!(log.matches("take effect after a restart").count(), 1, "the format of the log stays: {log}");
}

/// Certificates are renewed every few weeks, and nobody should have to leave for that.
#[tokio::test]
async fn sighup_reads_the_certificates_again_and_disconnects_nobody() {
    let folder = tempfile::tempdir().unwrap();
    let old = certify(folder.path());
    let config = configure(folder.path(), "[tls]\ncertificate = 'relay.pem'\nkey = 'relay.key'");
    let program = Program::start(&config);
    let mut stays = secured(&program.address, &old).await.unwrap();
    stays.send(opening("board")).await.unwrap();
    assert_matches!(stays.next().await, Some(Ok(Message::Binary(_))));

    let new = certify(folder.path());
    assert!(secured(&program.address, &new).await.is_err(), "nobody has told it yet");
    program.signal("HUP");
    let renewed = async {
        while secured(&program.address, &new).await.is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), renewed).await.expect("it shows the new one");
    assert!(secured(&program.address, &old).await.is_err(), "and the old one no more");

    stays.send(Message::Ping("still here?".into())).await.unwrap();
    let answered = async { while !matches!(stays.next().await.unwrap().unwrap(), Message::Pong(_)) {} };
    tokio::time::timeout(Duration::from_mins(1), answered).await.expect("whoever was connected stays so");
}

/// Each line that the configuration may have, as its errors list them.
#[test]
fn the_operators_page_names_every_line_of_the_configuration() {
    let page = include_str!("../../RELAY.md");
    let tables = [
        "",
        "[log]",
        "[tls]",
        "[documents.a]",
        "[signed_tokens]",
        "[hook]",
        "[api]",
        "[webhook]",
        "[engine]",
        "[limits]",
        "[limits.address]",
        "[[peers]]",
    ];
    for table in tables {
        let error = RelayConfig::parse(&format!("{table}\nunheard_of = 1")).unwrap_err().to_string();
        let names: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
        assert!(!names.is_empty(), "{error}");
        for name in names {
            let is_there = page.contains(&format!("\n{name} = ")) || page.contains(&format!("[{name}"));
            assert!(is_there || page.contains(&format!(".{name}]")), "RELAY.md says nothing about {table} {name}");
        }
    }
    for example in page.split("```toml\n").skip(1) {
        let example = example.split("```").next().unwrap();
        RelayConfig::parse(example).unwrap_or_else(|error| panic!("{error}: {example}"));
    }
}

/// What `examples/deploy` ships works, as far as this machine has what it is for.
#[tokio::test]
async fn the_examples_of_a_deployment_work() {
    let deploy = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/deploy");
    let read = |name: &str| std::fs::read_to_string(deploy.join(name)).unwrap();
    done(&["--check", deploy.join("relay.toml").to_str().unwrap()]);

    // By default, systemd gives up after five starts in ten seconds. A late database must not use those up.
    let unit = read("crdt-relay.service");
    let pause_seconds: u64 = unit.lines().find_map(|line| line.strip_prefix("RestartSec=")).unwrap().parse().unwrap();
    assert!(4 * pause_seconds > 10);

    // Kubernetes checks `runAsNonRoot` only against a number.
    for image in ["Containerfile", "service.Containerfile"].map(read) {
        assert!(image.lines().find_map(|line| line.strip_prefix("USER ")).unwrap().parse::<u32>().unwrap() > 0);
    }

    // The container asks for its health as its file says.
    let folder = tempfile::tempdir().unwrap();
    let program = Program::start(&configure(folder.path(), ""));
    let container = read("Containerfile");
    let health = container.lines().find_map(|line| line.trim().strip_prefix("CMD bash -c ")).expect("a health check");
    let health = health.trim_matches('\'').replace("127.0.0.1/8788", &program.status.replace(':', "/"));
    let ask = || Command::new("bash").arg("-c").arg(&health).status().unwrap().success();
    assert!(ask());
    drop(program);
    assert!(!ask());
}

#[test]
#[ignore = "needs systemd-analyze"]
fn systemd_takes_the_unit_of_the_examples() {
    let (folder, text) = (tempfile::tempdir().unwrap(), include_str!("../../../examples/deploy/crdt-relay.service"));
    let unit = folder.path().join("crdt-relay.service");
    std::fs::write(&unit, text.replace("/usr/local/bin/crdt-relay", env!("CARGO_BIN_EXE_crdt-relay"))).unwrap();
    let verified = Command::new("systemd-analyze").arg("verify").arg(&unit).output().unwrap();
    let said = String::from_utf8_lossy(&verified.stderr);
    assert!(verified.status.success() && !said.contains("crdt-relay"), "{said}");
}

/// Sends a request to the relay's own address, and returns the head of the answer in lower case.
fn head_of_answer(program: &Program, request: &str) -> String {
    let mut stream = TcpStream::connect(&program.address).unwrap();
    stream.write_all(format!("{request}\r\nHost: localhost\r\n\r\n").as_bytes()).unwrap();
    let lines = BufReader::new(stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
    Vec::from_iter(lines).join("\n").to_lowercase()
}

/// The volume is not mounted, or the database is named only in the service's environment. The nightly script must stop there.
#[test]
fn a_backup_without_a_store_fails_and_that_of_a_new_relay_does_not() {
    const ADMIN: &str = "7c1e5a9d3b8f4026c7e1";
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), &format!("api.admins = '{ADMIN}'"));
    let file = folder.path().join("night.backup");
    let backup = ["documents", "backup", file.to_str().unwrap(), "--config", config.to_str().unwrap()];

    for has_folder in [false, true] {
        if has_folder {
            std::fs::create_dir_all(folder.path().join("kept")).unwrap();
        }
        let output = call(&backup);
        assert!(!output.status.success() && !file.exists());
        assert!(String::from_utf8_lossy(&output.stderr).contains("no store"), "{output:?}");
    }

    let program = Program::start(&config);
    let head = head_of_answer(&program, &format!("GET /v1/backup HTTP/1.1\r\nAuthorization: Bearer {ADMIN}"));
    assert!(head.starts_with("http/1.1 200") && head.contains("documents-written: 0"), "{head}");
    assert!(done(&backup).starts_with("0 documents"));
}

/// `check` said "0 good, 0 damaged" of a volume that was not mounted.
#[test]
fn no_command_takes_a_missing_store_for_an_empty_one() {
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), "");
    std::fs::create_dir(folder.path().join("kept")).unwrap();
    for words in [&["list"][..], &["check"], &["rebuild"], &["export", "board", "-"], &["backup", "-"]] {
        let output = call(&[&["documents"], words, &["--config", config.to_str().unwrap()]].concat());
        assert!(!output.status.success() && output.stdout.is_empty(), "{words:?}: {output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("no store"), "{words:?}: {output:?}");
    }
}

/// `backup -` made a file of that name, and wrote its report to where the backup was expected.
#[tokio::test]
async fn a_backup_passes_through_a_pipe_and_leaves_no_file() {
    let [from, to, scratch] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [from_config, to_config] = [&from, &to].map(|folder| configure(folder.path(), ""));
    let program = Program::start(&from_config);
    let writer = board("board");
    writer.edit(|board| board.notes().entry("note").write("kept")).await.unwrap();
    let _link = websocket::connect(&writer, program.address.clone());
    assert!(writer.spread(1, Duration::from_mins(1)).await);

    let command = |name: &str, config: &Path| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_crdt-relay"));
        command
            .args(["documents", name, "-", "--config"])
            .arg(config)
            .current_dir(&scratch)
            .env("TMPDIR", scratch.path());
        command
    };
    let mut backup = command("backup", &from_config).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let restored = command("restore", &to_config).stdin(backup.stdout.take().unwrap()).output().unwrap();
    assert!(backup.wait().unwrap().success());
    assert!(String::from_utf8_lossy(&restored.stdout).contains("1 documents restored"), "{restored:?}");

    let unread = std::io::pipe().unwrap().1;
    assert!(!command("backup", &from_config).stdout(unread).output().unwrap().status.success());
    assert_eq!(std::fs::read_dir(&scratch).unwrap().count(), 0);
}

#[test]
fn an_invalid_handshake_gets_the_answer_of_rfc_6455() {
    let folder = tempfile::tempdir().unwrap();
    let program = Program::start(&configure(folder.path(), ""));
    let answer = |headers: &str| {
        head_of_answer(&program, &format!("GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n{headers}"))
    };
    let key = "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==";

    let other_version = answer(&format!("Sec-WebSocket-Version: 8\r\n{key}"));
    assert!(other_version.starts_with("http/1.1 426"), "{other_version}");
    assert!(other_version.contains("sec-websocket-version: 13"), "{other_version}");
    assert!(answer("Sec-WebSocket-Version: 13").starts_with("http/1.1 400"));
    assert!(answer(&format!("Sec-WebSocket-Version: 13\r\n{key}")).starts_with("http/1.1 101"));
}

#[test]
fn variables_and_the_file_below_them_may_spell_a_setting_in_any_way() {
    let folder = tempfile::tempdir().unwrap();
    let config = configure(folder.path(), "sockets_max = '1024'");
    let mut check = Command::new(env!("CARGO_BIN_EXE_crdt-relay"));
    check.arg("--check").arg(config).env("CRDT_RELAY__OTHERS", "True").env("CRDT_RELAY__LOG__LEVEL", "INFO");
    let output = check.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
async fn misuse_prints_the_usage_and_a_name_may_begin_with_a_hyphen() {
    let usage = done(&["--help"]);
    for wrong in ["--nope", "a b", "--check a b", "-h a", "a documents list", "documents", "documents export a"] {
        let Output { status, stdout, stderr } = call(&Vec::from_iter(wrong.split(' ')));
        assert_eq!((status.code(), &stdout[..], &stderr[..]), (Some(2), &b""[..], usage.as_bytes()), "{wrong}");
    }
    let folder = tempfile::tempdir().unwrap();
    let running = relay::relay(&folder.path().join("kept"), "").await;
    let guest = running.relay.document("another").await.unwrap();
    guest.node().edit(|document| document.register("note").write("makes the store")).await.unwrap();
    let output = call(&["documents", "export", "-h", "-", "--config", configure(folder.path(), "").to_str().unwrap()]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("no document `-h`"), "{output:?}");
}

#[tokio::test]
async fn the_default_log_and_the_metrics_say_why_nobody_gets_through() {
    let (folder, peer) = (tempfile::tempdir().unwrap(), tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap());
    std::fs::write(folder.path().join("key"), SECRET).unwrap();
    let lines = format!(
        "origins = ['https://app.example']\n[documents.a]\ntokens = 'sesame'\n\
         [signed_tokens]\nalgorithm = 'HS256'\nkey = 'key'\n[[peers]]\naddress = '{}'\ntokens = '{SECRET}'",
        peer.local_addr().unwrap()
    );
    let program = Program::start(&configure(folder.path(), &lines));
    let token = sign(&serde_json::json!({ "exp": 1e10, "aud": "billing", "all": true, "access": "read" }));
    assert_eq!(answer(&program.address, None, Some(&token)).await, 4001);
    assert_eq!(answer(&program.address, Some(("origin", "https://other.example")), None).await, 403);
    let client = entered(&program.address, Some("sesame"), "a").await;
    // The second attempt comes after the first has failed.
    for _ in 0..2 {
        drop(peer.accept().await.unwrap());
    }
    let metrics = program.get("/metrics").await;
    let mut alerts = include_str!("../../../docs/concepts/choosing.md").split('`');
    let alert = alerts.find(|name| name.starts_with("crdt_sync_violations")).unwrap();
    assert!(metrics.contains(&format!("\n{alert}{{")) && metrics.contains("\"origin\"} 1"), "{metrics}");
    drop(client);
    program.signal("KILL");
    let (_, _, log) = program.end();
    for words in ["InvalidAudience", "https://other.example", "a link to this peer failed"] {
        assert!(log.contains(words), "{words}: {log}");
    }
}

#[tokio::test]
async fn a_hook_on_this_computer_is_asked_through_no_proxy() {
    let (folder, proxy) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
    let config = configure(folder.path(), &hook(|| async { r#"{"access":"read"}"# }).await);
    let program = Program::start_with(&config, |command| {
        for name in ["ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"] {
            command.env_remove(name);
        }
        command.env("HTTPS_PROXY", format!("http://{}", proxy.local_addr().unwrap()));
    });
    assert_eq!(answer(&program.address, None, None).await, ENTERS);
}
