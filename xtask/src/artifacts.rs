//! Finds the libraries and test programs that a cargo command has built.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::run::{self, Failure};

/// Cargo's messages of the kind `compiler-artifact`.
pub(crate) struct Artifacts(Vec<Value>);

pub(crate) struct TestProgram {
    /// As nextest names it, such as `crdt-core` for unit tests, or `crdt-core::behaviour`.
    pub(crate) name: String,
    pub(crate) file: PathBuf,
}

impl TestProgram {
    /// Returns the names of the tests that these options select.
    pub(crate) fn list(&self, options: &[&str]) -> Result<Vec<String>, Failure> {
        let list = run::output(Command::new(&self.file).arg("--list").args(options))?;
        Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(String::from).collect())
    }

    fn of(artifact: &Value) -> Option<Self> {
        let package = package_name(artifact["package_id"].as_str()?)?;
        let target = artifact["target"]["name"].as_str()?;
        let name = match artifact["target"]["kind"][0].as_str()? {
            "test" => format!("{package}::{target}"),
            kind @ ("bin" | "example" | "bench") => format!("{package}::{kind}/{target}"),
            _ => package.to_owned(),
        };
        Some(Self { name, file: artifact["executable"].as_str()?.into() })
    }
}

/// The id of a package ends with `FOLDER#NAME@VERSION`, or with `FOLDER#VERSION` if the folder has the package's name.
fn package_name(id: &str) -> Option<&str> {
    let (url, fragment) = id.rsplit_once('#')?;
    match fragment.split_once('@') {
        Some((name, _)) => Some(name),
        None => url.rsplit('/').next(),
    }
}

fn files_of(artifact: &Value) -> impl Iterator<Item = &str> {
    artifact["filenames"].as_array().into_iter().flatten().filter_map(Value::as_str)
}

impl Artifacts {
    /// Runs a build, which shows no progress. So it should be done already.
    pub(crate) fn of(build: &mut Command) -> Result<Self, Failure> {
        Ok(Self::parse(&run::output(build.arg("--message-format=json-render-diagnostics"))?))
    }

    fn parse(messages: &str) -> Self {
        let messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        Self(messages.filter(|message| message["reason"] == "compiler-artifact").collect())
    }

    /// The rlib of a crate, by its name in Rust.
    pub(crate) fn library(&self, name: &str) -> Result<PathBuf, Failure> {
        let files = self.0.iter().filter(|artifact| artifact["target"]["name"] == name).flat_map(files_of);
        match Vec::from_iter(files.filter(|file| file.ends_with(".rlib")))[..] {
            [file] => Ok(file.into()),
            ref files => Err(Failure::new(format!("cargo built {name} {} times, not once", files.len()))),
        }
    }

    /// The folders in which rustc finds the libraries and macros that others depend on.
    pub(crate) fn library_folders(&self) -> BTreeSet<&Path> {
        let libraries = self.0.iter().filter(|artifact| artifact["executable"].is_null());
        libraries.flat_map(files_of).filter_map(|file| Path::new(file).parent()).collect()
    }

    pub(crate) fn test_programs(&self) -> impl Iterator<Item = TestProgram> {
        self.0.iter().filter(|artifact| artifact["profile"]["test"] == true).filter_map(TestProgram::of)
    }

    /// Finds a test program by its [name](TestProgram::name).
    pub(crate) fn test_program(&self, name: &str) -> Option<TestProgram> {
        self.test_programs().find(|program| program.name == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_library_is_told_from_its_tests() {
        let messages = [("lib", "core", false, "a.rlib"), ("lib", "core", true, "b"), ("test", "laws", true, "c")].map(
            |(kind, name, test, file)| {
                serde_json::json!({
                    "reason": "compiler-artifact", "package_id": "path+file:///tree/core#0.1.0", "profile": { "test": test },
                    "target": { "kind": [kind], "name": name }, "filenames": [file], "executable": test.then_some(file),
                })
                .to_string()
            },
        );
        let artifacts = Artifacts::parse(&messages.join("\n"));
        assert_eq!(artifacts.library("core").unwrap(), PathBuf::from("a.rlib"));
        let file_of = |name| artifacts.test_program(name).map(|program| program.file);
        assert_eq!(["core", "core::laws", "sync::laws"].map(file_of), [Some("b".into()), Some("c".into()), None]);
    }

    #[test]
    fn a_package_may_have_another_name_than_its_folder() {
        assert_eq!(package_name("path+file:///tree/examples#crdt-examples@0.1.0"), Some("crdt-examples"));
    }
}
