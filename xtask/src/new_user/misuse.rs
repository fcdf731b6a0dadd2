//! Judges the compiler's answer to a program that must not compile.

/// Marks the words that the compiler must use, at the top of a misuse.
const SAYS: &str = "// says: ";

/// Fails unless the compiler refused the program with all the words that it asks for, spaces and line breaks aside.
pub(super) fn judge(program: &str, refusal: Option<&str>) -> Result<(), String> {
    if !program.starts_with(SAYS) {
        return Err(format!("does not begin with {SAYS:?}"));
    }
    let words = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    let said = words(refusal.ok_or("compiles")?);
    let wanted = program.lines().map_while(|line| line.strip_prefix(SAYS));
    let unsaid = Vec::from_iter(wanted.filter(|line| !said.contains(&words(line))));
    if unsaid.is_empty() { Ok(()) } else { Err(format!("is refused without the words {unsaid:?}")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refusal_with_all_the_words_passes() {
        let program = "// says: not a store\n// says: use a register\nfn main() {}\n// says: no more\n";
        assert_eq!(judge(program, Some("not a\n  store: use a register")), Ok(()));
        assert!(judge(program, Some("error: not a\n  store")).unwrap_err().ends_with("[\"use a register\"]"));
        assert_eq!(judge(program, None), Err("compiles".into()));
    }
}
