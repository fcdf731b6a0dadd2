//! Everybody can read the secrets that the manual and the examples print, so a relay takes none of them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::closed::{SECRET_SETTINGS, check, check_with};

/// The names of settings, options and functions that take a secret, in the singular.
const NAMES: [&str; 6] = ["token", "secret", "password", "admin", "server", "reader"];
const SKIPPED_FOLDERS: [&str; 6] = ["target", "node_modules", "dist", "build", "test", "tests"];

/// Collects the secrets of all pages, examples and doc comments below a folder, each with a file that prints it.
fn collect(folder: &Path, found: &mut BTreeMap<String, PathBuf>) {
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let (path, name) = (entry.path(), entry.file_name().into_string().unwrap());
        if entry.file_type().unwrap().is_dir() {
            if !name.starts_with('.') && !SKIPPED_FOLDERS.contains(&name.as_str()) {
                collect(&path, found);
            }
            continue;
        }
        let is_read_whole = name.ends_with(".md") || name == "openapi.json" || path.iter().any(|it| it == "examples");
        if is_read_whole || name.ends_with(".rs") || name.ends_with(".ts") {
            let is_doc = |line: &str| ["///", "//!", "/**", "* "].iter().any(|mark| line.trim().starts_with(mark));
            let text = fs::read_to_string(&path).unwrap_or_default();
            let lines = text.lines().filter(|line| is_read_whole || is_doc(line));
            found.extend(lines.flat_map(secrets_in).map(|secret| (secret.to_owned(), path.clone())));
        }
    }
}

fn secrets_in(line: &str) -> Vec<&str> {
    let (lower, mut found) = (line.to_ascii_lowercase(), Vec::new());
    for (at, name) in NAMES.iter().flat_map(|name| lower.match_indices(name)) {
        let (before, after) = (&line[..at], &line[at + name.len()..]);
        let is_plural = after.starts_with(['s', 'S']);
        // A single `server` is an address.
        if before.ends_with(char::is_alphanumeric) || !is_plural && NAMES[3..].contains(&name) {
            continue;
        }
        let after = &after[usize::from(is_plural)..];
        match after.trim_start_matches(['"', ' ']).strip_prefix(['=', ':', '(']) {
            // An environment variable needs no quotes.
            Some(value) if after.starts_with('=') && !value.starts_with(['"', '\'', '[']) => {
                found.extend(value.split(['#', '`']).next().map(str::trim));
            }
            Some(value) => found.extend(quoted(value)),
            None => {}
        }
    }
    found.extend(line.split("Authorization: Bearer ").skip(1).filter_map(|rest| rest.split(['"', '\'', '`']).next()));
    let logins = line.split("://").skip(1).filter_map(|rest| rest.split(['/', ' ']).next()?.split_once('@'));
    found.extend(logins.filter_map(|(login, _)| Some(login.split_once(':')?.1)));
    // The program fills in a format string.
    found.retain(|secret| !secret.contains('{'));
    found
}

/// The string, or the list of strings, with which a text begins.
fn quoted(text: &str) -> Vec<&str> {
    let (mut rest, mut found) = (text.trim_start_matches([' ', '[']), Vec::new());
    while let Some(quote @ ('"' | '\'')) = rest.chars().next()
        && let Some((string, after)) = rest[1..].split_once(quote)
    {
        found.push(string);
        rest = after.strip_prefix(',').filter(|_| text.trim_start().starts_with('[')).unwrap_or("").trim_start();
    }
    found
}

fn printed() -> BTreeMap<String, PathBuf> {
    let mut found = BTreeMap::new();
    collect(Path::new(".."), &mut found);
    for known in ["a long random word", "another long random word", "from your backend", "password", "whsec_…"] {
        assert!(found.contains_key(known), "{known:?} is missing from {found:#?}");
    }
    found
}

#[test]
fn a_secret_is_found_in_each_way_of_printing_it() {
    for line in [
        r#"# admins = ["one", 'two']   # "three""#,
        r#"webSocket(url, { token: "one", name: "three" }); endpoint.fixed_token("two")"#,
        r#"{"token": "one", "server": "three"} postgresql://ada:two@db/app"#,
        r#"`CRDT_RELAY__SERVERS=one` and curl -H "Authorization: Bearer two""#,
    ] {
        assert_eq!(secrets_in(line), ["one", "two"], "{line}");
    }
}

/// If this fails for a new page, print "a long random word" there, or add the secret to `relay/config/tokens.rs`.
#[test]
fn no_setting_takes_a_secret_that_a_page_or_an_example_prints() {
    let webhook = "[webhook]\nurl = 'http://127.0.0.1:1'\nsecrets";
    for (secret, file) in printed() {
        for setting in SECRET_SETTINGS.into_iter().chain([webhook]) {
            let refusal = check(&format!("{setting} = {secret:?}")).err().unwrap_or_default();
            assert!(refusal.contains("openssl rand"), "{setting} = {secret:?} of {}: {refusal}", file.display());
        }
    }
}

#[test]
fn a_printed_secret_is_refused_in_a_variable_in_a_list_and_with_small_changes() {
    for name in ["API__ADMINS", "SERVERS", "DOCUMENTS__A__TOKENS", "DOCUMENTS__A__READERS"] {
        for value in ["a long random word", "A-Long-Random-Word-2", "['7c1e5a9d3b8f4026c7e1', 'a long random word']"] {
            let (is_taken, said) = check_with("others = false", &[(&format!("CRDT_RELAY__{name}"), value)]);
            assert!(!is_taken && said.contains("manual") && !said.contains(value), "{name}={value}: {said}");
        }
    }
}
