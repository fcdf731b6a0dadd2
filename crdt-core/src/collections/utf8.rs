//! Offsets in UTF-8.

/// Returns the byte offset of the character with the index `element`, in a text of `all` characters. An ASCII text
/// needs no scan.
#[inline]
pub(crate) fn byte_at(text: &str, all: usize, element: usize) -> usize {
    if text.len() == all {
        return element;
    }
    if element == all {
        return text.len();
    }
    // `Chars` skips many bytes at a time, which `CharIndices` does not.
    let mut rest = text.chars();
    rest.nth(element).map_or(text.len(), |found| text.len() - rest.as_str().len() - found.len_utf8())
}
