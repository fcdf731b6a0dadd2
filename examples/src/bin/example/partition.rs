//! The four classes of PACELC at a server that is cut off. The demo shows them too, so the code is in
//! [`crdt_examples::partition`].
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("{}", crdt_examples::partition::table()?);
    Ok(())
}
