//! Runs Rust tests of the one build with cargo-nextest. `.config/nextest.toml` has their budgets, and says which tests belong to
//! `ship` and to `soak`.

use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::{programs, times};

const CONFIG: &str = ".config/nextest.toml";

/// How many cases the suites try, unless a step asks for more.
pub(crate) const COUNTS: [(&str, &str); 7] = [
    ("CODEC_STATES", "1500"),
    ("CODEC_STRING_LENGTH", "5"),
    ("COST_ENTRIES", "4000"),
    ("LAWS_HISTORIES", "300"),
    ("LAWS_FRESH", "0"),
    ("LAWS_CONFIGURATIONS", "300"),
    ("SHORT", "1"),
];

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
    /// Words that must each be in the name of a test that ran, so that a renamed test does not drop out unnoticed.
    words: Vec<&'static str>,
}

impl Tests {
    /// The tests that belong to a profile. Those of `Test` are all that the other two do not name.
    pub(crate) fn of(profile: Profile) -> Result<Self, Failure> {
        match profile {
            Profile::Test => Self::of_test_among("all()"),
            Profile::Ship | Profile::Soak => Ok(Self::new(profile)),
        }
    }

    /// The tests of `Profile::Test` that a filterset selects.
    pub(crate) fn of_test_among(filterset: &str) -> Result<Self, Failure> {
        let config = run::read(&run::root().join(CONFIG))?;
        let (ship, soak) = (default_filter(&config, "ship")?, default_filter(&config, "soak")?);
        Ok(Self::new(Profile::Test).args(["-E", &format!("{filterset} and not ({ship}) and not ({soak})")]))
    }

    /// The tests among `filterset` whose names contain one of the words, under the time limits of `profile`.
    pub(crate) fn named(profile: Profile, filterset: &str, words: &[&'static str]) -> Self {
        let any = Vec::from_iter(words.iter().map(|word| format!("test({word})"))).join(" | ");
        let tests = Self { words: words.to_vec(), ..Self::new(profile) };
        tests.args(["--ignore-default-filter", "-E", &format!("({filterset}) and ({any})")])
    }

    fn new(profile: Profile) -> Self {
        let mut command = programs::cargo(&["nextest", "run", "--profile", profile.name(), "--hide-progress-bar"]);
        command.envs(COUNTS);
        Self { command, profile, words: Vec::new() }
    }

    /// Takes the tests that are marked `#[ignore]`, in place of the others.
    pub(crate) fn ignored(self) -> Self {
        self.args(["--run-ignored=only"])
    }

    /// Runs two tests more than there are cores, as many tests wait for sockets and timers. `NEXTEST_TEST_THREADS` overrides it.
    pub(crate) fn oversubscribed(self) -> Self {
        if std::env::var_os("NEXTEST_TEST_THREADS").is_some() {
            return self;
        }
        self.args([&format!("--test-threads={}", run::cores() + 2)])
    }

    /// Prints the output of tests that pass, too.
    pub(crate) fn verbose(self) -> Self {
        self.args(["--success-output=immediate", "--status-level=pass"])
    }

    pub(crate) fn args<'a, A: AsRef<str> + ?Sized + 'a>(mut self, arguments: impl IntoIterator<Item = &'a A>) -> Self {
        self.command.args(arguments.into_iter().map(AsRef::as_ref));
        self
    }

    pub(crate) fn env(mut self, name: &str, number: u64) -> Self {
        self.command.env(name, number.to_string());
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
        match self.words.iter().find(|word| !cases.iter().any(|case| case.name.contains(**word))) {
            Some(word) => Err(Failure::new(format!("no test ran for {word:?}"))),
            None => Ok(()),
        }
    }
}

/// Reads the filter of a profile from the configuration, as one line.
fn default_filter(config: &str, profile: &str) -> Result<String, Failure> {
    let rest = config.split_once(&format!("[profile.{profile}]")).map(|(_, rest)| rest.trim_start());
    let filter = rest.and_then(|rest| rest.strip_prefix("default-filter = '''")?.split_once("'''"));
    let (filter, _) = filter.ok_or_else(|| Failure::new(format!("{CONFIG}: {profile} must begin with its filter")))?;
    Ok(Vec::from_iter(filter.split_whitespace()).join(" "))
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

    #[test]
    fn a_profile_never_gets_the_filter_of_the_next() {
        let config = "[profile.a]\nretries = 1\n[profile.b]\ndefault-filter = '''\n  test(x)\n| test(y)\n'''\n";
        assert_eq!(default_filter(config, "b").unwrap(), "test(x) | test(y)");
        assert!(default_filter(config, "a").is_err());
    }
}
