//! Puts many faults into one build, each behind a switch (mutant schemata). To compile is what takes a fault's time.
//!
//! The function around a fault gets a second body, which runs if an environment variable has the fault's name. Functions are found
//! by their indentation, which rustfmt keeps regular.

use std::collections::BTreeMap;
use std::ops::Range;

use super::fault::Fault;
use crate::run::Failure;

pub(super) const VARIABLE: &str = "SEEDED_FAULT";

/// The body of the outermost function around a fault, if that can have two. A constant or an `impl Trait` cannot.
fn body_around(sound: &str, fault: &Fault) -> Option<Range<usize>> {
    let place = fault.place(sound).filter(|_| fault.file.ends_with(".rs"))?;
    let (head, body) = sound[..place.start].match_indices("fn ").find_map(|(at, _)| {
        function_at(sound, at).filter(|(_, body)| body.start <= place.start && place.end <= body.end)
    })?;
    let is_opaque = head.split_once("->").is_some_and(|(_, result)| result.contains("impl "));
    (!is_opaque && !head.contains("const fn")).then_some(body)
}

/// The head and the body of the function whose `fn` is here.
fn function_at(text: &str, at: usize) -> Option<(&str, Range<usize>)> {
    let line = text[..at].rfind('\n').map_or(0, |end| end + 1);
    let words = text[line..at].trim_start();
    let start = at + text[at..].find("{\n")? + 2;
    let end = start + text[start..].find(&format!("\n{}}}", &text[line..at - words.len()]))?;
    let head = &text[line..start];
    (!words.contains("//") && !head.contains(";\n") && !head.contains("}\n")).then_some((head, start..end))
}

/// The text of a file with a switch for each of these faults.
pub(super) fn with_switches(sound: &str, faults: &[&Fault]) -> Result<String, Failure> {
    let mut branches = BTreeMap::<(usize, usize), String>::new();
    for fault in faults {
        fault.apply(sound)?;
        let unfit = || Failure::new("a switch needs a fault inside a function that is not const and returns no `impl`");
        let body = body_around(sound, fault).ok_or_else(unfit)?;
        let is_on = format!(
            "extern crate std; static ON: std::sync::OnceLock<bool> = std::sync::OnceLock::new(); \
             *ON.get_or_init(|| std::env::var_os({VARIABLE:?}).is_some_and(|name| name == {:?}))",
            fault.name
        );
        let faulty = fault.apply(&sound[body.clone()])?;
        *branches.entry((body.start, body.end)).or_default() += &format!("if {{ {is_on} }} {{\n{faulty}\n}} else ");
    }
    let mut text = sound.to_owned();
    for ((start, end), branches) in branches.into_iter().rev() {
        text.replace_range(start..end, &format!("{branches}{{\n{}\n}}", &sound[start..end]));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fault_in_an_ordinary_function_gets_a_switch() {
        let fault = &super::super::fault::parse("fault x\nfile a.rs\ntest p lib n\n- 1 + 2\n+ 1 - 2").unwrap()[0];
        let switched = |text| with_switches(text, &[fault]);
        let text = switched("fn a();\nfn b() {}\nimpl C {\n    fn c() -> u8 {\n        1 + 2\n    }\n}\n").unwrap();
        assert!(
            text.contains("u8 {\nif {") && text.ends_with("1 - 2\n} else {\n        1 + 2\n}\n    }\n}\n"),
            "{text}"
        );
        for sound in ["const A: u8 = 1 + 2;\n", "const fn a() {\n    1 + 2\n}\n", "fn a() -> impl B {\n    1 + 2\n}\n"]
        {
            assert!(switched(sound).is_err(), "{sound}");
        }
    }
}
