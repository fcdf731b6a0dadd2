//! Removes the unfit values at a place that an edit clears or overwrites.
//!
//! A value is *unfit* if another program wrote it into a field whose Rust type cannot hold it, such as a string in a
//! register of numbers. The field [skips it](crate::conflicts::Mismatch), and the struct around the field keeps it. So the request
//! goes up from cursor to cursor until it reaches that struct, which builds the path only if it has any such values.

use core::any::Any;

use super::Inside;
use crate::EditError;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::state::store::DotStore;
use crate::types::list::Rule;
use crate::types::record::originals::FieldName;
use crate::types::sequence::Name;

/// A function that appends the steps from a cursor down to the edited place.
pub(super) type Below<'b> = &'b dyn Fn(&mut Path);

/// The values at and below a place that are to be removed.
#[derive(Clone, Copy)]
pub(crate) enum Which<'w> {
    All,
    /// Those in a store of this kind, right there.
    Overwritten(Kind),
    /// Those whose next step passes a test.
    Under(&'w dyn Fn(&Step) -> bool),
}

impl<S: DotStore, K: 'static, F: DotStore> Inside<'_, S, K, F> {
    /// Removes the unfit values at the edited place if this cursor is that of a struct's field. Otherwise passes the
    /// request to the cursor above, with its own step before the path.
    pub(super) fn pass_up(&mut self, below: Below<'_>, which: Which<'_>) {
        let key: &dyn Any = &self.key;
        // The type of the key tells what this cursor stands at: a field of a struct, or else a key of a map, an item or
        // a node.
        let Some(FieldName(field)) = key.downcast_ref() else {
            let below = |path: &mut Path| {
                path.extend(S::map_key(key).map(Step::Key).or_else(|| item_of(key)));
                below(path);
            };
            return self.up.retire_unfit(&below, which);
        };

        // The struct keeps unfit values with its untyped fields, among the originals: the entries that it has to pass
        // on as their writers wrote them. Most structs have none.
        let Some(unknown) = self.up.store().and_then(S::untyped).filter(|unknown| unknown.has_originals()) else {
            return;
        };

        let mut path = Path::from([Step::Field((*field).into())]);
        below(&mut path);
        for dot in unknown.unfit_at(path, which) {
            // A commit, which is an edit in one agreed order, cannot see an unfit value, and may have taken the place
            // to be free. So it is refused, and does not overwrite that value.
            if matches!(which, Which::Overwritten(_)) && self.up.ledger().is_in_order() {
                return self.up.ledger().refuse(EditError::Mismatch);
            }
            self.up.retire(dot);
        }
    }
}

/// Returns the step to the list item or tree node that the key of a cursor names. The value of a whole map is stored as
/// an item, but has no step.
fn item_of(key: &dyn Any) -> Option<Step> {
    // The key of an item is its `Name`, and that of a node its dot. `Rule::Value` marks the value of a whole map.
    let name = key.downcast_ref::<Name>().filter(|name| Rule::of(&name.branch) != Rule::Value);
    name.map(Name::id).or(key.downcast_ref::<Dot>().copied()).map(crate::types::view::item)
}
