//! The parameters of a request. An unknown one is an error: a misspelt `level` must not give a weaker read.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::reply::Reply;
use crate::primitives::ScopeId;

pub(super) struct Query(BTreeMap<String, String>);

impl Query {
    pub(super) fn parse(text: &str) -> Result<Self, Reply> {
        let mut all = BTreeMap::new();
        for (name, value) in form_urlencoded::parse(text.as_bytes()) {
            if all.insert(name.to_string(), value.into_owned()).is_some() {
                return Err(Reply::bad(format_args!("`{name}` is given twice")));
            }
        }
        Ok(Self(all))
    }

    pub(super) fn text(&mut self, name: &str) -> Option<String> {
        self.0.remove(name)
    }

    pub(super) fn take<T>(
        &mut self,
        name: &str,
        expected: &str,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, Reply> {
        self.text(name)
            .map(|text| read(&text).ok_or_else(|| Reply::bad(format_args!("`{name}` must be {expected}"))))
            .transpose()
    }

    pub(super) fn number(&mut self, name: &str, range: RangeInclusive<u32>) -> Result<Option<u32>, Reply> {
        let expected = format!("a number from {} to {}", range.start(), range.end());
        self.take(name, &expected, |text| text.parse().ok().filter(|number| range.contains(number)))
    }

    /// Whether a parameter is given, which has only this value.
    pub(super) fn is(&mut self, name: &str, value: &str) -> Result<bool, Reply> {
        Ok(self.take(name, &format!("`{value}`"), |text| (text == value).then_some(()))?.is_some())
    }

    pub(super) fn end(self) -> Result<(), Reply> {
        self.0
            .keys()
            .next()
            .map_or(Ok(()), |name| Err(Reply::bad(format_args!("this request has no parameter `{name}`"))))
    }
}

pub(super) fn id(text: &str) -> Option<ScopeId> {
    Some(ScopeId::from_bytes(u128::from_str_radix(text, 16).ok()?.to_be_bytes())).filter(|id| id.to_string() == text)
}
