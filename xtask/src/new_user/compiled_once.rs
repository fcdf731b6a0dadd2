//! Finds the code of crdt-sync's protocol in the LLVM IR of an application.

/// The modules of the protocol, as symbols spell them.
const PROTOCOL: [&str; 3] = ["9crdt_sync7replica", "9crdt_sync6repair", "9crdt_sync4wire"];

/// Typed calls may use accessors of the replica, which take a few hundred lines. A call that handles an input reaches most of
/// the protocol, and takes tens of thousands.
const PROTOCOL_LINES_MAX: usize = 2_000;

/// The symbols of the functions that the IR defines, with their numbers of lines.
fn functions(ir: &str) -> impl Iterator<Item = (&str, usize)> {
    ir.split("\ndefine ").skip(1).filter_map(|function| {
        let symbol = function.split_once('@')?.1.split_once('(')?.0;
        Some((symbol, function.lines().take_while(|line| *line != "}").count()))
    })
}

/// Returns the number of lines of all functions. Fails if too many of them belong to the protocol.
pub(super) fn judge(ir: &str) -> Result<usize, String> {
    let protocol = || functions(ir).filter(|(symbol, _)| PROTOCOL.iter().any(|module| symbol.contains(module)));
    let lines: usize = protocol().map(|(_, lines)| lines).sum();
    match protocol().max_by_key(|(_, lines)| *lines) {
        None => Err("no symbol names the replica: the compiler may spell them differently".into()),
        Some((largest, _)) if lines > PROTOCOL_LINES_MAX => {
            Err(format!("an application compiles {lines} lines of the protocol again, such as {largest}"))
        }
        Some(_) => Ok(functions(ir).map(|(_, lines)| lines).sum()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_definitions_of_the_protocol_fail() {
        let define =
            |name: &str, lines| format!("\ndefine void @_ZN9crdt_sync{name}() {{\n{}}}\n", "  ret\n".repeat(lines));
        let shell = define("7replica2id", 1) + &define("5drive4edit", 3_000);
        assert_eq!(judge(&format!("{shell}declare void @_ZN9crdt_sync6repair4open()\n")), Ok(3_003));
        assert!(judge(&(shell + &define("6repair4open", PROTOCOL_LINES_MAX))).is_err());
        assert!(judge(&define("5drive4edit", 1)).is_err());
    }
}
