//! The program, with a page of three files and a mock of the stall.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

fn get(url: &str) -> (u16, String) {
    let request = ureq::get(url).config().proxy(None).http_status_as_error(false).build();
    let mut answer = request.call().unwrap();
    (answer.status().as_u16(), answer.body_mut().read_to_string().unwrap())
}

/// Answers each request with its first line.
fn start_stall() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            let head =
                Vec::from_iter(BufReader::new(&socket).lines().map(Result::unwrap).take_while(|line| !line.is_empty()));
            write!(socket, "HTTP/1.1 201 Created\r\ncontent-length: {}\r\n\r\n{}", head[0].len(), head[0]).unwrap();
        }
    });
    address
}

#[test]
fn the_workspace_shows_at_once_and_the_scenes_when_their_address_is_known() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("workspace-server");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(folder.join("assets")).unwrap();
    for file in ["index.html", "sw.js", "assets/a.css"] {
        fs::write(folder.join(file), file).unwrap();
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_workspace-server"));
    command.arg(&folder).arg(folder.join("data")).args(["127.0.0.1", "0"]);
    let mut server = Server(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap());
    let line = BufReader::new(server.0.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    let url = line.split(' ').next_back().unwrap();

    assert_eq!(get(url), (200, "index.html".into()));
    assert_eq!(get(&format!("{url}assets/a.css")), (200, "assets/a.css".into()));
    let (status, text) = get(&format!("{url}scenes/"));
    assert!(status == 503 && text.contains("being built"), "{status} {text}");

    writeln!(server.0.stdin.as_ref().unwrap(), "{}", start_stall()).unwrap();
    let start = Instant::now();
    while get(&format!("{url}scenes/")).0 == 503 {
        assert!(start.elapsed() < Duration::from_secs(30), "the scenes never show");
        thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(get(&format!("{url}scenes/switches/plug")), (201, "GET /switches/plug HTTP/1.1".into()));
}
