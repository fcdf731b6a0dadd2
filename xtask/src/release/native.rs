//! Samples of all that the Rust crates of a release store and send. `crdt-sync/tests/releases.rs` opens them.

use std::path::Path;

use crate::run::{self, Outcome};

/// Builds the writer against the checkout, and runs it.
pub(super) fn record(checkout: &Path, release: &str) -> Outcome {
    let samples = run::root().join("crdt-sync/tests/releases");
    if samples.join(release).exists() {
        println!("the native samples of {release} are there, and stay as they are");
        return Ok(());
    }
    let project = run::target_dir().join("release-writers").join(release);
    run::write(&project.join("Cargo.toml"), &manifest(checkout, &samples.join("writer/main.rs"), release))?;
    // The embedded database has a format, too.
    run::copy(&checkout.join("Cargo.lock"), &project.join("Cargo.lock"))?;
    let mut writer = run::cargo(["run", "--quiet", "--manifest-path"]);
    writer.arg(project.join("Cargo.toml")).arg("--target-dir").arg(run::target_dir());
    run::run(writer.arg("--").arg(checkout).arg(samples.join(release)))
}

fn manifest(checkout: &Path, main: &Path, release: &str) -> String {
    let [core, sync, main] = [checkout.join("crdt-core"), checkout.join("crdt-sync"), main.to_owned()]
        .map(|path| serde_json::Value::from(path.to_string_lossy()));
    format!(
        r#"[package]
name = "writer-{release}"
edition = "2024"

[[bin]]
name = "writer-{release}"
path = {main}

[dependencies]
crdt-core = {{ path = {core}, features = ["serde"] }}
crdt-sync = {{ path = {sync}, features = ["relay", "documents", "feed", "engine"] }}
futures-util = {{ version = "0.3", default-features = false }}
miniz_oxide = "0.9"
serde_json = "1"
tempfile = "3"
tokio = "1"

[workspace]
"#
    )
}
