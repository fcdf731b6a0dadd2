//! Reads wide structs in the encoding of release `b7c24c6`.
//!
//! Where more than 256 structs have more than 256 fields, the canonical encoding lists for each field the structs that
//! have it. That release writes a flag for each struct instead, under the same version. So bytes that fail to decode
//! are read once more in this *flagged* encoding.

use alloc::vec::Vec;

use super::Form;
use super::{read_root, write_root};
use crate::codec::{DecodeLimits, Decoder, Encoder};
use crate::state::store::DotStore;

/// The least size of such flags. Shorter bytes are read only once.
pub(crate) const BYTES_MIN: usize = 257 * 257;

/// Reads the outermost store in the flagged encoding. Returns `None` unless that release would have written exactly
/// these bytes.
pub(crate) fn root<S: DotStore>(from: &mut Decoder<'_>) -> Option<S> {
    let start = from.position();
    from.is_flagged = true;
    let store = from.checking(false, read_root);
    from.is_flagged = false;
    let store: S = store.ok()?;

    // Write it again with flags, and compare. `origin` is the dot that all dots are written relative to.
    let given = from.between(start, from.position());
    let mut again = Encoder::new(from.table());
    again.origin = from.origin;
    // Flags cannot take more room than the given bytes. Without that bound, a short input in which each struct has
    // other fields would be encoded to the square of its length.
    again.flags_left = given.len();
    write_root(&store, &mut again);
    (again.into_bytes() == given).then_some(store)
}

/// Converts a state or a delta from the flagged encoding to the canonical one. Returns `None` if the bytes are not
/// such.
pub(crate) fn to_canonical<S: DotStore>(bytes: &[u8], limits: DecodeLimits) -> Option<Vec<u8>> {
    let converted = super::read(bytes, limits, false, &[Form::State, Form::Delta, Form::Additions], |form, from| {
        // The header and the sets of dots are the same in both encodings, so they are copied. A state has its seen
        // dots, a delta its created and its retired ones, and a delta that only adds has no set.
        let dot_sets = match form {
            Form::State => 1,
            Form::Delta => 2,
            _ => 0,
        };
        (0..dot_sets).try_for_each(|_| from.dot_set().map(drop))?;
        let mut to = Encoder::append_to(bytes[..from.position()].to_vec(), from.table());
        Ok(root::<S>(from).map(|store| {
            write_root(&store, &mut to);
            to.into_bytes()
        }))
    });
    converted.ok().flatten()
}
