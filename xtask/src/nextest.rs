//! Runs chosen Rust tests of the one build with cargo-nextest, which gives each test a process and a deadline.
//! `.config/nextest.toml` has the deadlines.

use std::process::Command;

use crate::ignored::{self, Runner};
use crate::run::{self, Failure, Outcome};
use crate::{programs, times};

/// A profile of the configuration.
#[derive(Clone, Copy)]
pub(crate) enum Profile {
    Test,
    Ship,
    Soak,
}

impl Profile {
    fn name(self) -> &'static str {
        match self {
            Self::Test => "default",
            Self::Ship => "ship",
            Self::Soak => "soak",
        }
    }
}

/// One run of nextest.
pub(crate) struct Tests {
    command: Command,
    profile: Profile,
    /// Words that must each be in the name of a test that ran, so that no test drops out unnoticed.
    words: Vec<String>,
}

impl Tests {
    /// The tests of one program that plain `cargo test` runs, with as few cases as there.
    pub(crate) fn quick_ones(program: &str) -> Self {
        let mut tests = Self::new(Profile::Test, Vec::new()).args(["-E", &format!("binary_id(={program})")]);
        tests.command.env("TEST_CASES", "few");
        tests
    }

    /// The ignored tests whose reasons name this runner, under the time limits of `profile`.
    pub(crate) fn ignored(profile: Profile, runner: Runner) -> Result<Self, Failure> {
        let tests = ignored::of(runner)?;
        let filters =
            Vec::from_iter(tests.iter().map(|test| format!("binary_id(={}) & test(={})", test.program, test.name)));
        let words = tests.into_iter().map(|test| test.name).collect();
        Ok(Self::new(profile, words).args(["--run-ignored=only", "-E", &filters.join(" | ")]))
    }

    /// The tests among `filterset` whose names contain one of the words, ignored or not, under the time limits of `profile`.
    pub(crate) fn named(profile: Profile, filterset: &str, words: &[&str]) -> Self {
        let any = Vec::from_iter(words.iter().map(|word| format!("test({word})"))).join(" | ");
        let tests = Self::new(profile, words.iter().copied().map(String::from).collect());
        tests.args(["--run-ignored=all", "-E", &format!("({filterset}) and ({any})")])
    }

    fn new(profile: Profile, words: Vec<String>) -> Self {
        let mut command = programs::cargo(&["nextest", "run", "--profile", profile.name(), "--hide-progress-bar"]);
        command.envs(programs::ALL_CASES);
        Self { command, profile, words }
    }

    /// Prints the output of tests that pass, too.
    pub(crate) fn verbose(self) -> Self {
        self.args(["--success-output=immediate", "--status-level=pass"])
    }

    pub(crate) fn args<'a, A: AsRef<str> + ?Sized + 'a>(mut self, arguments: impl IntoIterator<Item = &'a A>) -> Self {
        self.command.args(arguments.into_iter().map(AsRef::as_ref));
        self
    }

    pub(crate) fn env(mut self, name: &str, value: impl std::fmt::Display) -> Self {
        self.command.env(name, value.to_string());
        self
    }

    /// Runs the tests and records their times. A failure names the tests that failed.
    pub(crate) fn run(mut self) -> Outcome {
        let report = run::root().join("target/nextest").join(self.profile.name()).join("junit.xml");
        run::write(&report, "")?;
        let outcome = run::run(&mut self.command);
        let report = run::read(&report)?;
        let cases = Vec::from_iter(report.split("<testcase").skip(1).filter_map(Case::parse));
        cases.iter().try_for_each(|case| times::add(&case.name, case.seconds))?;
        let failed = Vec::from_iter(cases.iter().filter(|case| case.has_failed).map(|case| &*case.name));
        if !failed.is_empty() {
            return Err(Failure::new(format!("these tests failed:\n    {}", failed.join("\n    "))));
        }
        outcome?;
        match self.words.iter().find(|word| !cases.iter().any(|case| case.name.contains(*word))) {
            Some(word) => Err(Failure::new(format!("no test ran for {word:?}"))),
            None => Ok(()),
        }
    }
}

/// One test in nextest's JUnit report.
#[derive(Debug, PartialEq)]
struct Case {
    /// The test program and the test, as `PROGRAM: NAME`.
    name: String,
    seconds: f64,
    has_failed: bool,
}

impl Case {
    /// Parses the text from one `<testcase` to the next.
    fn parse(element: &str) -> Option<Self> {
        let attribute = |name| element.split_once(&format!(" {name}=\""))?.1.split('"').next();
        Some(Self {
            name: format!("{}: {}", attribute("classname")?, attribute("name")?),
            seconds: attribute("time")?.parse().ok()?,
            has_failed: element.contains("<failure") || element.contains("<error"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_has_its_name_time_and_verdict() {
        let head = r#" name="a::b" classname="core::laws" timestamp="2020-01-01T00:00:00Z" time="1.250">"#;
        let case = |has_failed| Some(Case { name: "core::laws: a::b".into(), seconds: 1.25, has_failed });
        assert_eq!(Case::parse(&format!("{head}</testcase>")), case(false));
        assert_eq!(Case::parse(&format!("{head}<failure type=\"test timeout\"/></testcase>")), case(true));
    }
}
