//! A mistake in the configuration of a relay lets no stranger in, and prints no secret.

use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use crdt_sync::relay::{Relay, RelayConfig};
use rcgen::PublicKeyData as _;
use serde_json::json;

use super::admission::{ENTERS, answer};
use super::operator::Program;
use super::relay::relay;
use super::rights::{SECRET, sign};

const REFUSED: u16 = 4001;

/// Each setting that takes any text as a secret, up to its `=`.
pub(super) const SECRET_SETTINGS: [&str; 6] = [
    "documents.a.tokens",
    "documents.a.readers",
    "servers",
    "api.admins",
    "[[peers]]\naddress = 'b:1'\ntokens",
    "[signed_tokens]\nalgorithm = 'HS256'\nsecret",
];

pub(super) fn check(lines: &str) -> Result<(), String> {
    Relay::check(RelayConfig::parse(lines).unwrap()).map_err(|error| error.to_string())
}

/// Whether the program takes a file with these lines and these variables, and what it says.
pub(super) fn check_with(lines: &str, variables: &[(&str, &str)]) -> (bool, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, lines).unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_crdt-relay"));
    let output = program.arg("--check").arg(file.path()).envs(variables.iter().copied()).output().unwrap();
    (output.status.success(), String::from_utf8(output.stderr).unwrap())
}

#[tokio::test]
async fn taking_out_the_last_token_closes_a_document() {
    for table in ["others = true\n[documents.'team/b']", "wildcards = true\n[documents.'team/*']"] {
        for list in ["tokens", "readers"] {
            let folder = tempfile::tempdir().unwrap();
            let running = relay(folder.path(), &format!("{table}\n{list} = ['sesame']")).await;
            assert_eq!(answer(&running.address, None, Some("sesame")).await, ENTERS);
            running.relay.reload(RelayConfig::parse(&format!("{table}\n{list} = []")).unwrap()).unwrap();
            for token in [Some("sesame"), None] {
                assert_eq!(answer(&running.address, None, token).await, REFUSED, "{table} {list}");
            }
        }
    }
}

/// An operator put `#` before the tokens of a document to shut everybody out, and so published it.
#[tokio::test]
async fn a_table_opens_its_document_only_by_a_word_that_says_so() {
    for others in ["", "others = false", "others = true"] {
        for (line, expected) in [("# tokens = ['sesame']", REFUSED), ("open = false", REFUSED), ("open = true", ENTERS)]
        {
            let (folder, lines) = (tempfile::tempdir().unwrap(), format!("{others}\n[documents.'team/b']\n{line}"));
            let running = relay(folder.path(), &lines).await;
            assert_eq!(answer(&running.address, None, None).await, expected, "{lines}");
            assert_eq!(check_with(&lines, &[]).1.contains("`open = true`"), expected == REFUSED, "{lines}");
        }
    }

    for list in ["tokens", "readers"] {
        assert!(check(&format!("[documents.a]\nopen = true\n{list} = '{SECRET}'")).unwrap_err().contains("`open`"));
    }
}

/// With its defaults, nginx adds no header, and names the relay's own address as the host. So it looks like this client.
#[tokio::test]
async fn a_relay_that_was_set_up_admits_local_strangers_only_if_told_to() {
    for rule in ["documents.a.tokens", "servers", "api.admins"] {
        for (word, expected) in [("", REFUSED), ("others = true", ENTERS)] {
            let (folder, lines) = (tempfile::tempdir().unwrap(), format!("{word}\n{rule} = '{SECRET}'"));
            assert_eq!(answer(&relay(folder.path(), &lines).await.address, None, None).await, expected, "{lines}");
            assert_eq!(check_with(&lines, &[]).1.contains("`others = true`"), expected == REFUSED, "{lines}");
        }
    }
    let (is_taken, said) = check_with("data = 'data'", &[]);
    assert!(!is_taken && said.contains("`others = true`"), "{said}");
}

#[tokio::test]
async fn only_pages_of_this_computer_are_local() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "").await;
    for origin in
        ["http://localhost:5173", "https://app.localhost", "http://[::1]:3000", "http://127.0.0.1", "tauri://localhost"]
    {
        assert_eq!(answer(&running.address, Some(("origin", origin)), None).await, ENTERS, "{origin}");
    }
    for origin in ["https://app.example", "http://localhost.example", "http://127.0.0.1.example", "null"] {
        assert_eq!(answer(&running.address, Some(("origin", origin)), None).await, REFUSED, "{origin}");
    }
    assert_eq!(answer(&running.address, Some(("host", "relay.example")), None).await, REFUSED);
}

#[test]
fn what_a_template_leaves_is_no_secret_anywhere() {
    let forms = [
        "$(N)",
        "${N}",
        "${N:-}",
        "$N",
        "%N%",
        "{{ .N }}",
        "${{ secrets.N }}",
        "<N>",
        "<%= N %>",
        "#{N}#",
        "__N__",
        "key-$(N)-1",
        "prod-$N",
    ];
    let variables = forms.map(|form| form.replace('N', "THE_TOKEN_OF_THE_RELAY_IN_PRODUCTION"));
    for place in SECRET_SETTINGS {
        for left in variables.iter().map(String::as_str).chain(["<no value>", "undefined", "None", "CHANGE_ME"]) {
            assert!(check(&format!("{place} = '{left}'")).is_err(), "{place} = {left}");
        }
        for phrase in [
            "$5 for a coffee (or two), said the horse",
            "$uperCalifragilisticExpialidocious",
            "q{7%Zk$(w3!vX<9>_L#p2&Rr8*Tt4^Yy6}",
        ] {
            assert_eq!(check(&format!("{place} = '{phrase}'")), Ok(()), "{place} = {phrase}");
        }
    }
    assert!(check_with("documents.a.tokens = 'sesame'", &[]).1.contains("short"));
}

/// An operator added a new secret to the old one. They were read as one, which locked everybody out.
#[test]
fn several_secrets_in_one_text_are_refused_with_the_syntax_of_a_list() {
    let new = BASE64_STANDARD.encode([7; 32]);
    let file = tempfile::NamedTempFile::new().unwrap();
    let check_file = |bytes: &[u8]| {
        std::fs::write(&file, bytes).unwrap();
        check(&format!("signed_tokens = {{ algorithm = 'HS256', key = '{}' }}", file.path().display()))
    };

    for between in ["\n", "\r\n\r\n", ",", ", ", " ", ";"] {
        let both = format!("{SECRET}{between}{new}");
        let settings = SECRET_SETTINGS.map(|place| check(&format!("{place} = {both:?}")));
        for verdict in settings.into_iter().chain([check_file(both.as_bytes())]) {
            let why = verdict.unwrap_err();
            assert!(why.contains(r#"["OLD", "NEW"]"#) && !why.contains(SECRET), "{why}");
        }
    }

    let short_tokens = format!("{}\n{}", &SECRET[..20], &new[..20]);
    assert!(check(&format!("servers = {short_tokens:?}")).unwrap_err().contains("several"));

    // As `openssl rand -base64 64` prints it.
    let mut wrapped = BASE64_STANDARD.encode([7; 64]);
    wrapped.insert(64, '\n');
    for place in SECRET_SETTINGS {
        assert_eq!(check(&format!("{place} = {wrapped:?}")), Ok(()), "{place}");
        assert_eq!(check(&format!("{place} = ['{SECRET}', '{new}']")), Ok(()), "{place}");
    }
    assert_eq!(check_file(wrapped.as_bytes()), Ok(()));
    assert_eq!(check_file(&[&[0x9c; 40][..], b"\n", &[0xe1; 40]].concat()), Ok(()), "raw bytes have no lines");
}

#[test]
fn a_table_that_only_looks_like_a_pattern_does_not_pass_in_silence() {
    let table = |name: &str| format!("documents.'{name}'.tokens = '{SECRET}'");
    for (settings, name, starts) in [
        ("others = true", "team/*", false),
        ("others = true", "*", false),
        ("others = true\nwildcards = true", "team/*/notes", false),
        // Here it lets no stranger in.
        ("others = false", "team/*", true),
        ("others = false\nwildcards = true", "*.md", true),
        ("documents.'team/a' = {}", "team/*", true),
        ("documents.'a draft.md' = {}", "*draft*", true),
        ("documents.lobby.open = true", "*.md", true),
        ("documents.lobby.open = true\nwildcards = true", "lo*y", true),
    ] {
        let (is_taken, said) = check_with(&format!("{settings}\n{}", table(name)), &[]);
        assert!(is_taken == starts && said.contains(name) && said.contains("`wildcards = true`"), "{settings}: {said}");
    }
    let (silent, team) = ((true, String::new()), table("team/*"));
    assert_eq!(check_with(&format!("wildcards = true\n{team}"), &[]), silent);
    assert_eq!(check_with(&format!("others = true\nwildcards = false\n{team}"), &[]), silent);
    assert_eq!(check_with(&format!("others = true\n{team}"), &[("CRDT_RELAY__WILDCARDS", "false")]), silent);
}

#[tokio::test]
async fn a_signed_token_with_a_time_in_milliseconds_opens_and_lists_nothing() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let folder = tempfile::tempdir().unwrap();
    let running =
        relay(folder.path(), &format!("[api]\n[signed_tokens]\nalgorithm = 'HS256'\nsecret = '{SECRET}'")).await;
    let get = async |path: &str, token: &str| {
        let (mut socket, mut reply) = (tokio::net::TcpStream::connect(&running.address).await.unwrap(), String::new());
        let headers = format!("Host: relay\r\nConnection: close\r\nAuthorization: Bearer {token}");
        socket.write_all(format!("GET /v1/{path} HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes()).await.unwrap();
        socket.read_to_string(&mut reply).await.unwrap();
        reply
    };
    let (in_2001, in_2096) = (1e9, 4e9);
    for (nbf, exp, is_valid) in
        [(in_2001, in_2096, true), (in_2001, 1e3 * in_2001, false), (1e3 * in_2001, in_2096, false), (0.0, 9e15, false)]
    {
        let token = sign(&json!({ "nbf": nbf, "exp": exp, "all": true, "access": "write" }));
        assert_eq!(answer(&running.address, None, Some(&token)).await, if is_valid { ENTERS } else { REFUSED });
        let (list, read) = (get("documents", &token).await, get("documents/a", &token).await);
        assert!(list.starts_with(if is_valid { "HTTP/1.1 200" } else { "HTTP/1.1 401" }), "{list}");
        assert_eq!(read.starts_with("HTTP/1.1 401") && read.contains("milliseconds"), !is_valid, "{read}");
    }
}

#[test]
fn a_public_key_is_no_secret_in_any_form() {
    let made = rcgen::generate_simple_self_signed(["issuer".to_owned()]).unwrap();
    let jwk = json!({ "kty": "OKP", "crv": "Ed25519", "x": "A".repeat(43) });
    let texts = [
        made.signing_key.public_key_pem(),
        made.cert.pem(),
        jwk.to_string(),
        json!([jwk]).to_string(),
        json!({ "keys": [jwk] }).to_string(),
        format!("ssh-ed25519 {} ada", "A".repeat(68)),
        "https://issuer.example/.well-known/jwks.json".to_owned(),
    ];
    let file = tempfile::NamedTempFile::new().unwrap();
    let check_as = |algorithm: &str, bytes: &[u8]| {
        std::fs::write(&file, bytes).unwrap();
        check(&format!("signed_tokens = {{ algorithm = '{algorithm}', key = '{}' }}", file.path().display()))
    };
    for key in
        texts.map(Vec::from).into_iter().chain([made.signing_key.subject_public_key_info(), made.cert.der().to_vec()])
    {
        let hex: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
        let utf16 = [0xFF, 0xFE].into_iter().chain(key.iter().flat_map(|byte| [*byte, 0])).collect();
        for form in [
            BASE64_STANDARD.encode(&key).into(),
            hex.into(),
            utf16,
            ["\u{feff}".as_bytes(), &key, b"\r\n"].concat(),
            key,
        ] {
            assert!(check_as("HS256", &form).is_err(), "{}", String::from_utf8_lossy(&form));
        }
    }
    assert_eq!(check_as("EdDSA", jwk.to_string().as_bytes()), Ok(()));
}

#[tokio::test]
async fn a_secret_works_as_a_value_and_behind_a_byte_order_mark() {
    let (folder, file) = (tempfile::tempdir().unwrap(), tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, format!("\u{feff}{SECRET}\r\n")).unwrap();
    let config = super::operator::configure(folder.path(), "others = false\nsigned_tokens.algorithm = 'HS256'");
    let token = sign(&json!({ "exp": 4e9, "all": true, "access": "write" }));
    for (name, value) in [("SECRET", SECRET), ("KEY", file.path().to_str().unwrap())] {
        let program = Program::start_with(&config, |command| {
            _ = command.env(format!("CRDT_RELAY__SIGNED_TOKENS__{name}"), value)
        });
        assert_eq!(answer(&program.address, None, Some(&token)).await, ENTERS, "{name}");
    }
}

#[test]
fn a_secret_in_the_wrong_variable_is_not_printed() {
    for (lines, name) in [
        ("signed_tokens.algorithm = 'HS256'", "SIGNED_TOKENS__KEY"),
        ("signed_tokens.algorithm = 'RS256'", "SIGNED_TOKENS__SECRET"),
        ("signed_tokens.key = '.'", "SIGNED_TOKENS__ALGORITHM"),
        ("tls.certificate = '.'", "TLS__KEY"),
        ("engine.nats = 'nats://127.0.0.1:1'", "ENGINE__CREDENTIALS"),
        ("webhook.url = 'http://127.0.0.1:1'", "WEBHOOK__SECRETS"),
        ("", "POSTGRES__URL"),
        ("", "POSTGRES__PASSWORD"),
        ("", "API"),
    ] {
        for secret in ["7c1e5a9d3b8f4026c7e1a5d9b3f80462", "918273645546372819"] {
            let (is_taken, said) =
                check_with(&format!("others = true\n{lines}"), &[(&format!("CRDT_RELAY__{name}"), secret)]);
            assert!(!is_taken && !said.contains(secret), "{name}: {said}");
        }
    }
}

#[test]
fn a_variable_that_may_not_do_what_was_meant_is_named() {
    let lines = format!("others = false\ndocuments.Payroll.tokens = '{SECRET}'");
    for (name, starts) in [
        ("CRDT_RELAY_POSTGRES__URL", false),
        ("CRDT_REALY__OTHERS", false),
        ("crdt_relay__others", false),
        ("CRDT_RELAY__DOCUMENTS__PAYROLL__TOKENS", false),
        ("CRDT_RELAY__DOCUMENTS__Minutes__TOKENS", false),
        ("CRDT_RELAY__DOCUMENTS__MINUTES__TOKENS", true),
        ("CRDT_RELAY_OTHERS", true),
        ("CRDT_APP__DATABASE", true),
    ] {
        let (is_taken, said) = check_with(&lines, &[(name, SECRET)]);
        assert!(is_taken == starts && said.contains(name) && !said.contains(SECRET), "{name}: {said}");
    }
    let of_kubernetes = [("CRDT_RELAY_PORT_8787_TCP", "tcp"), ("CRDT_RELAY_SERVICE_HOST", "relay")];
    assert_eq!(check_with(&lines, &of_kubernetes), (true, String::new()));
    assert!(check_with("others = true\nadress = 1", &[("CRDT_RELAY__LOG__LEVEL", "warn")]).1.contains("line 2"));
}

#[tokio::test]
async fn the_file_of_the_image_starts_closed_and_takes_variables() {
    let (folder, file) =
        (tempfile::tempdir().unwrap(), concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/deploy/relay.toml"));
    let program = Program::start_with(file.as_ref(), |command| {
        command.envs(["ADDRESS", "STATUS"].map(|name| (format!("CRDT_RELAY__{name}"), "127.0.0.1:0")));
        command.env("CRDT_RELAY__DATA", folder.path()).env("CRDT_RELAY__SERVERS", SECRET);
    });
    assert_eq!(answer(&program.address, None, None).await, REFUSED);
    assert_eq!(answer(&program.address, None, Some(SECRET)).await, ENTERS);
}

/// A load balancer reuses a connection for a minute, and answers 502 if the relay has closed it.
#[tokio::test]
async fn a_connection_that_was_used_outlasts_a_silent_one_unless_that_is_set_otherwise() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (usual, hasty) =
        (relay(folders[0].path(), "[api]").await, relay(folders[1].path(), "api.idle_seconds = 1").await);
    let dial = async |address: &str, request: &str| {
        let mut socket = tokio::net::TcpStream::connect(address).await.unwrap();
        socket.write_all(request.as_bytes()).await.unwrap();
        socket
    };
    let head = "HEAD /admin HTTP/1.1\r\nHost: relay\r\n";
    let used = [
        (dial(&usual.address, &format!("{head}\r\n")).await, 2),
        (dial(&hasty.address, &format!("{head}\r\n")).await, 1),
    ];
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    dial(&usual.address, "").await.read_to_end(&mut Vec::new()).await.unwrap();
    for (mut socket, expected) in used {
        let mut answers = String::new();
        let _ = socket.write_all(format!("{head}Connection: close\r\n\r\n").as_bytes()).await;
        let _ = socket.read_to_string(&mut answers).await;
        assert_eq!(answers.matches("200 OK").count(), expected);
    }
}
