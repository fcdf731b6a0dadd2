//! Holds the Rust API against all that the releases have offered, which `xtask/api/released.txt` keeps as one fact a line.
//!
//! A release offers the items that its docs show, and the hidden ones that its macros expand to. What was offered once stays on the
//! list, also if a later release hides it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;

const RELEASED: &str = "xtask/api/released.txt";

/// The released lines that have changed without breaking a program, each with its reason.
const CHANGED: &str = "xtask/api/changed.txt";
const CHANGED_HEADER: &str = "\
# The lines of released.txt that no longer hold, although no program breaks. Write the reason as a comment, then the old line, and
# then `+ ` and the line that replaces it. `cargo xtask release add` moves these changes into released.txt.
";

/// The files with the macros that users call. The derive expands to the first.
const MACROS: [&str; 3] =
    ["crdt-core/src/types/record/fields.rs", "crdt-core/src/laws/enrol/fields.rs", "crdt-core/src/laws.rs"];

/// How many names the docs may show at the root of a crate, apart from its modules. A newcomer reads them all.
const ROOT_NAMES_MAX: usize = 35;

/// The step of `ship`.
pub(crate) fn check() -> Result<Verdict, Failure> {
    let today = run::output(&mut lister(&run::root())?)?;
    let promised = promises_kept_by(&today)?;

    let roots = run::output(lister(&run::root())?.arg("--roots"))?;
    let counts = count_root_names(&roots)?;
    Ok(Verdict::Covered(format!("{} lines; names at the roots: {counts}", promised.len())))
}

/// Counts the names of each crate in lines of the form `crate name`. Fails if a crate has too many.
fn count_root_names(roots: &str) -> Result<String, Failure> {
    let mut names_by_crate = BTreeMap::<&str, Vec<&str>>::new();
    for (library, name) in roots.lines().filter_map(|line| line.split_once(' ')) {
        names_by_crate.entry(library).or_default().push(name);
    }
    if names_by_crate.is_empty() {
        return Err(Failure::new("found no name at the root of any crate"));
    }

    let mut counts = Vec::new();
    for (library, names) in names_by_crate {
        if names.len() > ROOT_NAMES_MAX {
            return Err(Failure::new(format!(
                "the root of {library} shows {} names, but may show {ROOT_NAMES_MAX}. Move some to a module: {}",
                names.len(),
                names.join(", ")
            )));
        }
        counts.push(format!("{library} {}", names.len()));
    }
    Ok(counts.join(", "))
}

/// Adds what a release offers to the list.
pub(super) fn record(checkout: &Path, _release: &str) -> Outcome {
    let all = run::output(lister(checkout)?.env_remove("CARGO_TARGET_DIR"))?;
    let shown = run::output(lister(checkout)?.env_remove("CARGO_TARGET_DIR").arg("--shown"))?;
    let shown: BTreeSet<&str> = shown.lines().collect();
    let macros = MACROS.iter().map(|file| run::read(&checkout.join(file))).collect::<Result<String, _>>()?;
    let macro_words = words_in_code(&macros);

    let mut promised = promises_kept_by(&all)?;
    let offered = all.lines().filter(|line| shown.contains(line) || is_named_by(line, &macro_words));
    promised.extend(offered.map(String::from));

    run::write(&run::root().join(RELEASED), &String::from_iter(promised.iter().map(|line| format!("{line}\n"))))?;
    run::write(&run::root().join(CHANGED), CHANGED_HEADER)
}

/// Returns all promised lines. Fails if this API lacks one of them.
fn promises_kept_by(api: &str) -> Result<BTreeSet<String>, Failure> {
    let released = run::read(&run::root().join(RELEASED))?;
    let changed = run::read(&run::root().join(CHANGED))?;
    let promised = promises(&released, &changed);

    let api: BTreeSet<&str> = api.lines().collect();
    let gone = Vec::from_iter(promised.difference(&api).copied());
    if !gone.is_empty() {
        return Err(Failure::new(format!(
            "programs rely on these, which no longer hold:\n    {}",
            gone.join("\n    ")
        )));
    }
    Ok(promised.into_iter().map(String::from).collect())
}

/// Applies the listed changes to the released lines.
fn promises<'a>(released: &'a str, changed: &'a str) -> BTreeSet<&'a str> {
    let excused: BTreeSet<&str> = changed.lines().collect();
    let replacements = changed.lines().filter_map(|line| line.strip_prefix("+ "));
    released.lines().filter(|line| !excused.contains(line)).chain(replacements).collect()
}

fn is_word_letter(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

fn words_in_code(source: &str) -> BTreeSet<&str> {
    let code = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    code.flat_map(|line| line.split(|letter| !is_word_letter(letter))).collect()
}

/// Whether each part of the path of a line's item is among the words. That may keep an item too many, but never one too few.
fn is_named_by(line: &str, words: &BTreeSet<&str>) -> bool {
    let Some((_, rest)) = line.split_once("crdt_core::") else { return false };
    // A part may have parameters, as in `Columns<'s>::new`, and the last one a signature.
    let path = rest.split(['(', ' ']).next().unwrap_or_default();
    path.split("::")
        .all(|part| part.split(|letter| !is_word_letter(letter)).next().is_some_and(|name| words.contains(name)))
}

/// The program that prints the API of a checkout.
fn lister(checkout: &Path) -> Result<Command, Failure> {
    run::run(&mut run::cargo_of_tool("api", "build"))?;
    let mut command = Command::new(run::target_dir().join("api/debug/api"));
    run::forget_xtask(command.current_dir(checkout));
    Ok(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listed_change_puts_the_new_line_in_place_of_the_released_one() {
        let promised = promises("fn a()\nfn b()\nfn c()", "# why\nfn b()\n+ fn b<T>()\n# why\nfn c()");
        assert_eq!(promised, BTreeSet::from(["fn a()", "fn b<T>()"]));
    }

    #[test]
    fn each_root_has_its_own_bound_on_names() {
        let root =
            |library: &str, count: usize| String::from_iter((0..count).map(|nth| format!("{library} Name{nth}\n")));
        let full = root("core", ROOT_NAMES_MAX) + &root("sync", 2);
        assert_eq!(count_root_names(&full).ok().as_deref(), Some("core 35, sync 2"));
        assert!(count_root_names(&root("core", ROOT_NAMES_MAX + 1)).is_err());
        assert!(count_root_names("").is_err());
    }

    #[test]
    fn a_hidden_item_is_offered_if_the_code_of_a_macro_names_it() {
        let words = words_in_code("// It needs no Columns::len.\nlet columns = $crate::record::Columns::new();");
        assert!(is_named_by("pub fn crdt_core::record::Columns<'s>::new(usize) -> Self", &words));
        assert!(!is_named_by("pub fn crdt_core::record::Columns<'s>::len(&self) -> usize", &words));
    }
}
