//! Checks a path of names and keys against a shape.

use alloc::vec::Vec;

use super::shape::{Shape, Type};
use crate::Value;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::Step;

impl Shape {
    /// Returns a path as [`Step::into_value`] spells the paths of entries, or `None` if this shape has no such place.
    ///
    /// The result ends at JSON and at rich text, whose entries do not lie where a reader sees them.
    #[doc(hidden)]
    #[must_use]
    pub fn resolve(&self, path: &[Value]) -> Option<Vec<Value>> {
        let mut around = Some(self);
        let mut resolved = Vec::new();
        for step in path {
            let shape = around?;
            let (step, below) = match (shape.of, step) {
                (Type::Any, _) => (step.clone(), around),
                (Type::Json | Type::WholeJson | Type::Of(Kind::RichText), _) => break,
                (Type::Of(Kind::Record), Value::Text(name)) => {
                    (step.clone(), Some(shape.below(&Step::Field(name.clone()))?))
                }
                (Type::WholeMap | Type::Of(Kind::OrMap | Kind::GMap), _) => {
                    (shape.key_type.convert(step)?.into_owned(), Some(shape.item()))
                }
                (Type::Of(Kind::LwwMap), _) => (shape.key_type.convert(step)?.into_owned(), None),
                (Type::Of(Kind::GSet | Kind::OrSet | Kind::RwSet), _) => {
                    (shape.values.convert(step)?.into_owned(), None)
                }
                (Type::Of(Kind::List | Kind::Tree), Value::Text(id)) => {
                    (id.parse::<Dot>().ok()?.to_id().into(), Some(shape.item()))
                }
                _ => return None,
            };

            resolved.push(step);
            around = below;
        }
        Some(resolved)
    }
}
