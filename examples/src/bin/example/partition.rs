//! The four classes of PACELC at a server that is cut off. The market stall shows them too, so the code is in
//! [`crdt_examples::partition`].

pub(crate) fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("{}", crdt_examples::partition::table()?);
    Ok(())
}
