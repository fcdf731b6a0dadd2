//! Durations as elements.

use core::time::Duration;

use super::{Element, Fields, Value};

const NANOS_PER_SECOND: u32 = 1_000_000_000;

/// Encoded as serde writes it: a record of `secs` and `nanos`.
impl Element for Duration {
    const HAS_ONE_SPELLING: bool = true;

    fn to_value(&self) -> Value {
        Fields::of(&[("nanos", &self.subsec_nanos().into()), ("secs", &self.as_secs().into())])
    }

    fn from_value(value: Value) -> Option<Self> {
        let Value::Record(fields) = &value else { return None };
        let are_integers = fields.iter().all(|(_, part)| matches!(part, Value::Int(_)));
        if are_integers { Self::from_any_spelling(&value) } else { None }
    }

    fn from_any_spelling(value: &Value) -> Option<Self> {
        let Value::Record(fields) = value else { return None };
        let secs = u64::from_any_spelling(fields.get("secs")?)?;
        let nanos = u32::from_any_spelling(fields.get("nanos")?)?;
        (fields.len() == 2 && nanos < NANOS_PER_SECOND).then(|| Self::new(secs, nanos))
    }
}
