//! `cargo xtask dist [npm]`: builds what a user installs into `target/dist`. That is the npm tarball, and then, unless
//! `npm` is given, the `.crate` files and the relay for this system.
//!
//! npm installs a git repository from its root. So the root has a `package.json`, too, which calls `dist --from-git`.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::wasm::{self, Build};

/// `crdt-wasm` is shipped as the npm package.
const CRATES: [&str; 3] = ["crdt-core-derive", "crdt-core", "crdt-sync"];

/// The two manifests of the npm package may differ only in these.
const OWN_FIELDS: [&str; 6] = ["//", "devDependencies", "files", "private", "publishConfig", "scripts"];

pub(crate) fn dist(arguments: &[String]) -> Outcome {
    match arguments {
        [] => crate::setup::ensure(&[crate::setup::NODE]).and_then(|()| build()),
        [part] if part == "npm" => crate::setup::ensure(&[crate::setup::NODE]).and_then(|()| pack_npm()),
        [flag] if flag == "--from-git" => from_git(),
        _ => Err(Failure::new("usage: cargo xtask dist [npm]")),
    }
}

fn folder() -> PathBuf {
    run::target_dir().join("dist")
}

fn pack_npm() -> Outcome {
    if let Some(missing) = wasm::missing() {
        return Err(Failure::new(missing));
    }
    std::fs::create_dir_all(folder()).map_err(|error| Failure::file(&folder(), &error))?;
    wasm::build(Build::Shipped)?;
    let name = run::output(wasm::npm(&wasm::package()).args(["pack", "--silent", "--pack-destination"]).arg(folder()))?;
    println!("\nThe npm package is ready: npm install {}\n", folder().join(name.trim()).display());
    Ok(())
}

fn build() -> Outcome {
    empty(&folder())?;
    pack_npm()?;
    for file in crates()? {
        copy_into(&file, &folder())?;
    }
    println!("The crates are packed. Building the optimised relay takes about 17 minutes of processor time.");
    println!("If you need only the npm package, press Ctrl-C. `cargo xtask dist npm` builds nothing else.");
    let mut relay = run::cargo(["build", "--locked", "--profile=relay", "-p", "crdt-sync", "--bin=crdt-relay"]);
    run::run(relay.args(["--features=relay,engine-nats", "--target-dir"]).arg(run::target_dir()))?;
    let relay = format!("relay/crdt-relay{}", std::env::consts::EXE_SUFFIX);
    copy_into(&run::target_dir().join(relay), &folder())?;
    println!("the packages and the relay are in {}", folder().display());
    Ok(())
}

/// Packs the crates. All at once, or cargo would look for crdt-core on crates.io.
fn crates() -> Result<[PathBuf; 3], Failure> {
    let mut package = run::cargo(["package", "--locked", "--allow-dirty", "--quiet", "--no-verify"]);
    package.arg("--target-dir").arg(run::target_dir());
    run::run(package.args(CRATES.map(|name| format!("--package={name}"))))?;
    Ok(CRATES.map(|name| run::target_dir().join(format!("package/{name}-{}.crate", env!("CARGO_PKG_VERSION")))))
}

fn from_git() -> Outcome {
    wasm::build(Build::Shipped)?;
    let dist = run::root().join("dist");
    empty(&dist)?;
    copy_into(&wasm::package().join("dist"), &run::root())?;
    copy_into(&wasm::package().join("THIRD-PARTY.md"), &dist)
}

/// The step of `test`: the crates can be packed, and a git URL gives the same npm package as the tarball.
pub(crate) fn packages() -> Result<Verdict, Failure> {
    if shared_fields(&run::root())? != shared_fields(&wasm::package())? {
        let own = OWN_FIELDS.join(", ");
        return Err(Failure::new(format!("package.json and crdt-wasm/npm/package.json may differ only in {own}")));
    }
    crates()?;
    Ok(Verdict::Passed)
}

/// Builds each crate from its package, and goes through all of publishing but the upload.
pub(crate) fn dry_runs() -> Result<Verdict, Failure> {
    let options = ["--locked", "--allow-dirty"];
    let packages = CRATES.map(|name| format!("--package={name}"));
    // The name of crdt-sync is taken on crates.io, so that crate is only packed.
    let published = packages.iter().filter(|package| !package.ends_with("crdt-sync"));
    run::run(run::cargo(["publish", "--dry-run"]).args(options).args(published))?;
    run::run(run::cargo(["package"]).args(options).args(&packages))?;
    run::run(wasm::npm(&wasm::package()).args(["publish", "--dry-run"]))?;
    Ok(Verdict::Passed)
}

/// Installs everything outside the checkout, from `dist` and from the last commit, and uses it.
pub(crate) fn install() -> Result<Verdict, Failure> {
    build()?;
    let mut tests = wasm::node(&["test/run.mjs", "install"]);
    run::run(run::forget_xtask(tests.env("DIST", folder()).env("TEST_SECONDS_MAX", "3600")))?;
    Ok(Verdict::Passed)
}

fn shared_fields(folder: &Path) -> Result<serde_json::Map<String, Value>, Failure> {
    let path = folder.join("package.json");
    let mut fields: serde_json::Map<String, Value> = serde_json::from_str(&run::read(&path)?)
        .map_err(|error| Failure::new(format!("{}: {error}", path.display())))?;
    fields.retain(|name, _| !OWN_FIELDS.contains(&name.as_str()));
    Ok(fields)
}

fn empty(folder: &Path) -> Outcome {
    let cleared = if folder.exists() { std::fs::remove_dir_all(folder) } else { Ok(()) };
    cleared.and_then(|()| std::fs::create_dir_all(folder)).map_err(|error| Failure::file(folder, &error))
}

/// Copies a file or a folder under its own name.
fn copy_into(from: &Path, folder: &Path) -> Outcome {
    let to = folder.join(from.file_name().expect("the path ends with a name"));
    if from.is_dir() { run::copy_sources(from, &to) } else { run::copy(from, &to) }
}
