//! Finds the code of crdt-sync's protocol in the LLVM IR of an application.

/// A function that calls the replica of a node from generic code brings along all that it reaches. Most calls reach these.
const PROTOCOL: [&str; 3] = ["9crdt_sync6repair", "9crdt_sync4wire", "9crdt_sync7replica4flow6commit"];

/// The symbols of the functions that the IR defines, with their numbers of lines.
fn functions(ir: &str) -> impl Iterator<Item = (&str, usize)> {
    ir.split("\ndefine ").skip(1).filter_map(|function| {
        let symbol = function.split_once('@')?.1.split_once('(')?.0;
        Some((symbol, function.lines().take_while(|line| *line != "}").count()))
    })
}

/// Returns the number of lines of all functions, or the first function of the protocol.
pub(super) fn judge(ir: &str) -> Result<usize, String> {
    match functions(ir).find(|(symbol, _)| PROTOCOL.iter().any(|module| symbol.contains(module))) {
        Some((symbol, _)) => Err(format!("an application compiles the protocol again, such as {symbol}")),
        None if functions(ir).all(|(symbol, _)| !symbol.contains("9crdt_sync5drive")) => {
            Err("no symbol names a driver: the compiler may spell them differently".into())
        }
        None => Ok(functions(ir).map(|(_, lines)| lines).sum()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_definition_of_the_protocol_fails() {
        let shell = "\ndefine void @_ZN9crdt_sync5drive4edit() {\n  call void @_ZN9crdt_sync6repair4open()\n}\n";
        assert_eq!(judge(&format!("{shell}declare void @_ZN9crdt_sync6repair4open()\n")), Ok(2));
        assert!(judge(&format!("{shell}\ndefine void @_ZN9crdt_sync6repair4open() {{\n}}\n")).is_err());
        assert!(judge("\ndefine void @main() {\n}\n").is_err());
    }
}
