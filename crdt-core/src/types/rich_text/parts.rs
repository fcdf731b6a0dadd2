//! An attribute that is too long for one entry, such as a pasted image, is stored in parts.
//!
//! Its own value is then `\0part` and a hash. The key of each part is the attribute's name, that value, and a letter that counts.
//! So parts of concurrent values never mix.

use alloc::string::String;
use alloc::vec::Vec;

use super::style::Style;
use crate::Value;
use crate::collections::hash;

const TAG: &str = "\0part";
const PART_BYTES: usize = 480 << 10;

/// The longest text that an attribute can hold, in bytes.
pub const ATTRIBUTE_BYTES_MAX: usize = 16 << 20;

impl Style {
    /// Its key, or that of the attribute of which it is a part.
    pub(super) fn name(&self) -> &str {
        let tag = self.key.as_bytes().windows(TAG.len()).position(|bytes| bytes == TAG.as_bytes());
        &self.key[..tag.unwrap_or(self.key.len())]
    }

    /// Whether it is a part of the attribute with this value.
    pub(super) fn is_part_of(&self, head: &Value) -> bool {
        matches!(head, Value::Text(head) if head.starts_with(TAG) && self.key[self.name().len()..].starts_with(head.as_str()))
    }
}

/// Returns the keys and values to store for the attribute `name`. Mostly that is the attribute alone. A text of more
/// than `PART_BYTES` is cut into parts at character boundaries, and the attribute itself follows with their hash. A
/// text above `ATTRIBUTE_BYTES_MAX` stays whole, so the edit refuses it as too large.
pub(super) fn split(name: &str, mut value: Value) -> Vec<(String, Value)> {
    let mut parts = Vec::new();
    if let Value::Text(text) = &value
        && (PART_BYTES + 1..=ATTRIBUTE_BYTES_MAX).contains(&text.len())
    {
        let mut head = String::from(TAG);
        let mut rest = text.as_str();
        for byte in hash::of(0, &value).to_le_bytes() {
            head.push(byte.into());
        }
        while !rest.is_empty() {
            let end = rest.floor_char_boundary(PART_BYTES);
            let mut key = String::from(name) + &head;
            key.push((b'0' + parts.len() as u8).into());
            parts.push((key, rest[..end].into()));
            rest = &rest[end..];
        }
        value = head.into();
    }

    parts.push((name.into(), value));
    parts
}

/// Reverses `split`: returns the value of an attribute, given the winning style of each of its keys, in the order of
/// the keys. The attribute's own key sorts first, and parts with another hash are ignored. The value is null if there
/// are only parts.
pub(super) fn joined(styles: &[&Style]) -> Value {
    let head = styles[0];
    let mut text = String::new();
    for part in styles.iter().filter(|part| part.is_part_of(&head.value)) {
        if let Value::Text(more) = &part.value {
            text.push_str(more);
        }
    }
    match text.is_empty() {
        _ if head.name() != head.key => Value::Null,
        true => head.value.clone(),
        false => text.into(),
    }
}
