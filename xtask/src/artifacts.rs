//! Finds the libraries and test programs that a cargo command has built.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::run::{self, Failure};

/// Cargo's messages of the kind `compiler-artifact`.
pub(crate) struct Artifacts(Vec<Value>);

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
        let built = self.0.iter().filter(|artifact| artifact["target"]["name"] == name);
        let files = built.filter_map(|artifact| artifact["filenames"].as_array()).flatten().filter_map(Value::as_str);
        match Vec::from_iter(files.filter(|file| file.ends_with(".rlib")))[..] {
            [file] => Ok(file.into()),
            ref files => Err(Failure::new(format!("cargo built {name} {} times, not once", files.len()))),
        }
    }

    /// The test program of the package in `folder`. The target is `lib`, or a name in `tests/`.
    pub(crate) fn test_program(&self, folder: &str, target: &str) -> Option<PathBuf> {
        let artifact = self.0.iter().find(|artifact| {
            let manifest = Path::new(artifact["manifest_path"].as_str().unwrap_or_default());
            let is_target = match artifact["target"]["kind"][0].as_str() {
                Some("test") => artifact["target"]["name"] == target,
                Some("bin" | "example" | "bench") => false,
                _ => target == "lib",
            };
            is_target && artifact["profile"]["test"] == true && manifest.ends_with(format!("{folder}/Cargo.toml"))
        })?;
        artifact["executable"].as_str().map(PathBuf::from)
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
                    "reason": "compiler-artifact", "manifest_path": "/tree/core/Cargo.toml", "profile": { "test": test },
                    "target": { "kind": [kind], "name": name }, "filenames": [file], "executable": test.then_some(file),
                })
                .to_string()
            },
        );
        let artifacts = Artifacts::parse(&messages.join("\n"));
        assert_eq!(artifacts.library("core").unwrap(), Path::new("a.rlib"));
        let found = [("core", "lib"), ("core", "laws"), ("sync", "laws")].map(|(a, b)| artifacts.test_program(a, b));
        assert_eq!(found, [Some("b".into()), Some("c".into()), None]);
    }
}
