//! Reads the verdict on one test from the output of its program.

/// What became of one test.
#[derive(Debug, PartialEq, Eq, Clone, Copy)]
pub(crate) enum Color {
    Green,
    Red,
}

/// The verdict on the test of that name in what the test program printed. None
/// if there is no verdict: the name is unknown, or the program died on the way.
pub(crate) fn color_of(printed: &str, name: &str) -> Option<Color> {
    printed.lines().find_map(|line| {
        let rest = line.strip_prefix("test ")?.strip_prefix(name)?;
        // `test name - should panic ... ok` is the same test; `test name_2 …` is not.
        if !rest.starts_with(' ') {
            return None;
        }
        match rest.rsplit("... ").next()? {
            "ok" => Some(Color::Green),
            "FAILED" => Some(Color::Red),
            _ => None,
        }
    })
}

/// The same in what Node prints by the Test Anything Protocol, for the tests whose names contain this one.
pub(crate) fn color_in_node(printed: &str, name: &str) -> Option<Color> {
    let lines = printed.lines().map(str::trim_start).filter(|line| line.contains(name) && !line.contains("# SKIP"));
    let has = |verdict| lines.clone().any(|line| line.starts_with(verdict));
    if has("not ok ") { Some(Color::Red) } else { has("ok ").then_some(Color::Green) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_test_has_a_say() {
        let printed = "running 2 tests\ntest sums_twice ... FAILED\ntest sums ... ok\n";
        assert_eq!(color_of(printed, "sums"), Some(Color::Green));
        assert_eq!(color_of(printed, "sums_twice"), Some(Color::Red));
        assert_eq!(color_of(printed, "other"), None);
    }

    #[test]
    fn a_test_that_should_panic_has_a_verdict_too() {
        let printed = "test sums - should panic ... FAILED\n";
        assert_eq!(color_of(printed, "sums"), Some(Color::Red));
    }

    #[test]
    fn a_test_that_node_skipped_has_no_verdict() {
        let printed = "ok 1 - one\n  not ok 2 - two\nok 3 - three # SKIP\n";
        let colors = ["one", "two", "three"].map(|name| color_in_node(printed, name));
        assert_eq!(colors, [Some(Color::Green), Some(Color::Red), None]);
    }

    #[test]
    fn a_test_that_died_has_no_verdict() {
        assert_eq!(color_of("running 1 test\ntest sums ... ", "sums"), None);
    }
}
