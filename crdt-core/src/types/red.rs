//! Data that is written in one order.

use core::fmt;
use core::ops::{Deref, DerefMut};

use alloc::vec::Vec;

use crate::Edit;
use crate::codec::{DecodeError, Decoder, Kind};
use crate::state::store::{DotStore, store_around};

/// Data that only edits in one agreed order can write. All replicas read it, and edit everything beside it on their own.
///
/// Merging makes replicas agree on *a* result. It cannot promise that a name has one owner, or that an account is never
/// overdrawn: for that, each edit has to see all edits before it. Put such data into a `Red`. Then an ordinary edit cannot
/// write it by mistake: [`try_edit`](crate::Causal::try_edit) undoes all of the edit and returns [`EditError::Red`](crate::EditError::Red), and
/// [`edit`](crate::Causal::edit) panics before the write.
///
/// Edits in one order are made with a [`Writer::in_order`](crate::Writer::in_order). Whoever holds one decides with the
/// other replicas which edit is next. What arrives from other replicas is merged as ever.
///
/// ```
/// use crdt_core::types::Red;
/// use crdt_core::types::map::GMap;
/// use crdt_core::{Causal, Counter, EditError, MvRegister, OrMap, ReplicaId, Writer};
///
/// crdt_core::fields! {
///     struct Shop { carts: OrMap<String, Counter>, names: Red<GMap<String, MvRegister<String>>> }
/// }
///
/// let mut shop = Causal::<Shop>::new();
/// let mut alone = Writer::new(ReplicaId::from_u128(1));
/// let refused = shop.try_edit(&mut alone, |shop| {
///     shop.carts().entry("tea").add(1);
///     shop.names().at("ada").write("user-1");
///     Ok::<_, EditError>(())
/// });
/// assert_eq!(refused.unwrap_err(), EditError::Red);
/// assert!(shop.carts().is_empty());                                  // the whole edit was undone
///
/// let mut in_order = Writer::in_order(ReplicaId::from_u128(2), 0);
/// let (_, _) = shop.edit(&mut in_order, |shop| shop.names().at("ada").write("user-1"));
/// assert_eq!(shop.names().get("ada").unwrap().values(), ["user-1"]);
/// ```
///
/// **Cost.** None: it is stored, encoded and merged as the data in it, byte for byte. So a field can become red, or stop
/// to be, without a new name. A program that reads the same bytes without this type, as a
/// [`Document`](crate::Document), does not know what is red.
///
/// **Source.** Red and blue operations are those of Li et al., *Making Geo-Replicated Systems Fast as Possible, Consistent
/// when Necessary* (OSDI 2012). There operations have colours, here data has one. `laws::color` (feature `laws`) finds
/// which operations have to be red.
// Why a check at run time, and not the compiler (2026-12-22): a permit that only closures of ordered edits get,
// `shop.names().by(order).at("ada")`, could be used in an ordinary edit of another state inside that closure. `put` and
// `retire` of a cursor would need the check below all the same. And a function that reads and writes could not serve both
// sorts of edits.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Red<S: DotStore> {
    data: S,
}

impl<S: DotStore> Deref for Red<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.data
    }
}

/// The cursor of the data in a [`Red`].
pub struct RedCursor<'a, S: DotStore> {
    cursor: S::Cursor<'a>,
}

impl<'a, S: DotStore> From<Edit<'a, Red<S>>> for RedCursor<'a, S> {
    fn from(edit: Edit<'a, Red<S>>) -> Self {
        Self { cursor: edit.into_only(|red| &red.data).into() }
    }
}

impl<'a, S: DotStore> Deref for RedCursor<'a, S> {
    type Target = S::Cursor<'a>;

    fn deref(&self) -> &S::Cursor<'a> {
        &self.cursor
    }
}

impl<S: DotStore> DerefMut for RedCursor<'_, S> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.cursor
    }
}

impl<S: DotStore> DotStore for Red<S> {
    type Cursor<'a> = RedCursor<'a, S>;

    const KIND: Kind = S::KIND;
    const HAS_RED: bool = true;

    crate::types::apply::plain_methods!();

    store_around!(data: S);

    fn is_red(_: &S::Entry) -> bool {
        true
    }

    fn untyped(&self) -> Option<&crate::Document> {
        self.data.untyped()
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(S::decode_many(count, from)?.into_iter().map(|data| Self { data }).collect())
    }
}

impl<S: DotStore + fmt::Debug> fmt::Debug for Red<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.data.fmt(f)
    }
}
