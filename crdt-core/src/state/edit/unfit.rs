//! An edit also removes the [values that its place skips](crate::Mismatch). The struct around the place keeps those, so the
//! request goes up to that, and gathers its path only if there are any.

use core::any::Any;

use super::Inside;
use crate::types::list::Rule;
use crate::types::record::FieldName;
use crate::types::sequence::Name;
use crate::{Dot, DotStore, EditError, Kind, Path, Step};

/// Appends the way from a cursor to the place.
pub(super) type Below<'b> = &'b dyn Fn(&mut Path);

/// Which of the values at and below a place are meant.
#[derive(Clone, Copy)]
pub(crate) enum Which<'w> {
    All,
    /// Those in a store of this kind, right there.
    Overwritten(Kind),
    /// Those whose next step passes a test.
    Under(&'w dyn Fn(&Step) -> bool),
}

impl<S: DotStore, K: 'static, F: DotStore> Inside<'_, S, K, F> {
    pub(super) fn pass_up(&mut self, below: Below<'_>, which: Which<'_>) {
        let key: &dyn Any = &self.key;
        let Some(FieldName(field)) = key.downcast_ref() else {
            let below = |path: &mut Path| {
                path.extend(S::map_key(key).map(Step::Key).or_else(|| item_of(key)));
                below(path);
            };
            return self.up.retire_unfit(&below, which);
        };

        let Some(unknown) = self.up.store().and_then(S::untyped).filter(|unknown| unknown.has_originals()) else {
            return;
        };

        let mut path = Path::from([Step::Field((*field).into())]);
        below(&mut path);
        for dot in unknown.unfit_at(path, which) {
            if matches!(which, Which::Overwritten(_)) && self.up.ledger().is_in_order() {
                return self.up.ledger().refuse(EditError::Mismatch);
            }
            self.up.retire(dot);
        }
    }
}

/// The value of a whole map is an item without a step.
fn item_of(key: &dyn Any) -> Option<Step> {
    let name = key.downcast_ref::<Name>().filter(|name| Rule::of(&name.branch) != Rule::Value);
    name.map(Name::id).or(key.downcast_ref::<Dot>().copied()).map(crate::types::view::item)
}
