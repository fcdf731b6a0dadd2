//! Wide structs as release `b7c24c6` spells them.
//!
//! Of more than 256 structs with more than 256 fields, each field lists the structs that have it. That release writes a
//! flag for each struct instead, under the same version. So bytes that fail are read once more in its way.

use alloc::vec::Vec;

use super::Form;
use super::{read_root, write_root};
use crate::DotStore;
use crate::codec::{DecodeLimits, Decoder, Encoder};

/// The flags alone take this much, so shorter bytes are read only once.
pub(crate) const BYTES_MIN: usize = 257 * 257;

/// Reads a root, if it is spelled exactly as that release would.
pub(crate) fn root<S: DotStore>(from: &mut Decoder<'_>) -> Option<S> {
    let start = from.position();
    from.is_flagged = true;
    let store = read_root(from);
    from.is_flagged = false;
    let store: S = store.ok()?;
    let given = from.between(start, from.position());
    let mut again = Encoder::new(from.table());
    // Without a bound, structs that came one by one would take the square of their length.
    again.origin = from.origin;
    again.flags_left = given.len();
    write_root(&store, &mut again);
    (again.into_bytes() == given).then_some(store)
}

/// A state or delta of that release with its root in the canonical spelling.
pub(crate) fn respell<S: DotStore>(bytes: &[u8], limits: DecodeLimits) -> Option<Vec<u8>> {
    if bytes.len() < BYTES_MIN {
        return None;
    }
    let respelled = super::read(bytes, limits, &[Form::State, Form::Delta, Form::Additions], |form, from| {
        let sets = match form {
            Form::State => 1,
            Form::Delta => 2,
            _ => 0,
        };
        (0..sets).try_for_each(|_| from.dot_set().map(drop))?;
        let mut to = Encoder::append_to(bytes[..from.position()].to_vec(), from.table());
        Ok(root::<S>(from).map(|store| {
            write_root(&store, &mut to);
            to.into_bytes()
        }))
    });
    respelled.ok().flatten()
}
