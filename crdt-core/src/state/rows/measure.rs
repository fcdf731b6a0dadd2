//! Validates [rows](super) in one pass, and counts the dots and timestamps that they will take.
//!
//! The parent module has the grammar of rows. Their entries are never checked one by one, so this pass also finds upper
//! bounds on the [weight](crate::dot_store::DotStore::weigh) of an entry, and on the levels of stores and values that
//! it is nested in.
//!
//! A method that returns `None` has found the bytes invalid.

use alloc::vec::Vec;

use super::{END, TEXT, Tag};
use crate::Value;
use crate::codec::{DEPTH_MAX, Decoder, Ids, Kind, NAME_BYTES_MAX, VALUE_BYTES_MAX};
use crate::data::matching::TUPLE_MAX;
use crate::value::Element as _;

/// No store adds more than this to the weight of a new entry, beside its key. Neither does a value, beside its bytes.
const STORE_WEIGHT_MAX: usize = 80;

const MARK_NAME_BYTES: usize = 3;

/// The number of dots that fit one run of a text, and one branch of a list.
const DOTS_MAX: u64 = 1 << 30;

/// Rows that were found to be valid.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Layout {
    pub(super) tag: Tag,
    pub(super) bytes: Vec<u8>,
    /// The start of each row, and the end of the last one.
    pub(super) starts: Vec<RowStart>,
    /// The number of dots before the id of each item, node and value of a whole map, at any depth.
    pub(super) items: Vec<u64>,
    /// An upper bound on the weight of an entry.
    pub(super) heaviest: usize,
    /// An upper bound on the levels of an entry. It is `usize::MAX` if an entry may be refused for another reason than
    /// its depth, so that the entries are put and checked one by one.
    pub(super) levels: usize,
}

/// Where a row starts, and what the rows before it take.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RowStart {
    /// The number of bytes before it.
    pub offset: usize,
    /// The number of dots before it.
    pub dots: u64,
    /// How many of those lie in JSON.
    pub json_dots: u64,
    /// The number of [items](super::Rows::items) before it.
    pub items: usize,
    pub(super) stamps: u64,
    pub(super) text_bytes: usize,
}

/// The stores around an entry, from the container of the rows on.
#[derive(Clone, Copy)]
struct Around {
    levels: usize,
    weight: usize,
}

impl Around {
    /// Goes into one more store, under a key of this weight.
    fn inside(self, key_weight: usize) -> Self {
        Self { levels: self.levels + 1, weight: self.weight + STORE_WEIGHT_MAX + key_weight }
    }
}

/// A pass through rows, with the counts and bounds of [`Layout`] so far.
struct Measure<'b> {
    from: Decoder<'b>,
    /// The counts so far.
    taken: RowStart,
    items: Vec<u64>,
    heaviest: usize,
    levels: usize,
}

impl Layout {
    /// Validates the body of a map, a list or a tree, and notes where each of its rows starts.
    pub(super) fn measure(tag: Tag, bytes: Vec<u8>) -> Option<Self> {
        let kind = tag.kind().filter(|kind| matches!(kind, Kind::OrMap | Kind::GMap | Kind::List | Kind::Tree))?;
        let no_ids = Ids::default();
        let from = Decoder::new(&bytes, &no_ids);
        let mut measure = Measure { from, taken: RowStart::default(), items: Vec::new(), heaviest: 0, levels: 0 };

        let mut starts = Vec::new();
        loop {
            starts.push(RowStart { offset: measure.from.position(), items: measure.items.len(), ..measure.taken });
            if !measure.has_more() {
                break;
            }
            measure.child(tag, kind, Around { levels: 0, weight: 0 })?;
        }

        let Measure { from, taken, items, heaviest, levels } = measure;

        // So many dots may not fit one run or branch, so have each entry checked.
        let levels = if taken.dots > DOTS_MAX { usize::MAX } else { levels };
        (from.remaining() == 0).then_some(Self { tag, bytes, starts, items, heaviest, levels })
    }
}

impl Measure<'_> {
    /// Returns whether the body goes on. If not, it skips the byte that ends it. Truncated bytes count as going on, so
    /// that the next read fails.
    fn has_more(&mut self) -> bool {
        // The second half consumes the end mark that was peeked, and is always false.
        self.from.peek() != Some(END) || self.from.byte().is_err()
    }

    /// Measures all children of a container, up to the end of its body.
    fn children(&mut self, tag: Tag, kind: Kind, around: Around) -> Option<()> {
        while self.has_more() {
            self.child(tag, kind, around)?;
        }
        Some(())
    }

    /// Measures one child of a container: an element, an entry, a field, a key, an item or a node. Each begins with a
    /// value, its label.
    fn child(&mut self, tag: Tag, kind: Kind, around: Around) -> Option<()> {
        let label_weight = self.skip_value(around)?;
        let inside = around.inside(label_weight);
        match kind {
            Kind::OrSet => self.count_entry(inside, 1),
            // A key of an `LwwMap` has one value, whose write takes a timestamp.
            Kind::LwwMap => {
                self.taken.stamps += 1;
                self.leaf(around.inside(label_weight))?;
            }
            Kind::List | Kind::Tree => self.item(inside)?,
            // The value of a whole map is stored as an item of a list under its key, which is one more store.
            Kind::OrMap if tag.is_whole() => self.item(inside.inside(0))?,
            _ => {
                // A field name that is too long makes the edit fail. This value of `levels` has the entries put one by
                // one, where the name is refused.
                if kind == Kind::Record && label_weight > NAME_BYTES_MAX {
                    self.levels = usize::MAX;
                }
                // A mark is a flag in a struct under the key.
                if tag.has_marks() {
                    self.count_entry(inside.inside(MARK_NAME_BYTES).inside(0), 1);
                }
                self.tagged_body(inside)?;
            }
        }
        Some(())
    }

    /// Measures an item, a node or the value of a whole map: the entry that creates it, and then its content.
    fn item(&mut self, around: Around) -> Option<()> {
        self.items.push(self.taken.dots);
        self.count_entry(around, 1);

        // The content of an item is a map without a tag of its own.
        self.children(Tag::MAP, Kind::OrMap, around)
    }

    /// Measures a tag and its body.
    fn tagged_body(&mut self, around: Around) -> Option<()> {
        // No document is this deep. The limit only protects the stack.
        if around.levels > 2 * DEPTH_MAX {
            return None;
        }
        let tag = Tag(self.from.byte().ok()?);
        match tag.kind()? {
            _ if tag.is_json_value() => self.json_value(tag, around),
            // Each number takes one entry for its item, and one for the register in the map of that item.
            _ if tag == Tag::TUPLE => {
                let Value::List(numbers) = self.from.likely_short_value()? else { return None };
                let is_number = |number: &Value| matches!(number, Value::Int(_) | Value::Float(_));
                if !(1..=TUPLE_MAX).contains(&numbers.len()) || !numbers.iter().all(is_number) {
                    return None;
                }
                let number_weight = numbers.iter().filter_map(|number| number.weigh(DEPTH_MAX)).max()?;
                self.count_entry(around.inside(0).inside(0).inside(number_weight), 2 * numbers.len() as u64);
                Some(())
            }
            // A flag has no body. Its only entry enables it.
            Kind::EwFlag => {
                self.count_entry(around.inside(0), 1);
                Some(())
            }
            Kind::Counter | Kind::MvRegister => self.leaf(around),
            Kind::LwwRegister => {
                self.taken.stamps += 1;
                self.leaf(around)
            }
            // A text takes one dot for each character.
            Kind::Text => {
                let text = str::from_utf8(self.from.text_bytes()?).ok()?;
                self.taken.text_bytes += text.len();
                self.count_entry(around.inside(text.len()), text.chars().count() as u64);
                Some(())
            }
            kind => {
                // Skip the number of fields.
                if kind == Kind::Record {
                    self.from.byte().ok()?;
                }
                self.children(tag, kind, around)
            }
        }
    }

    /// Measures a value of JSON: the entry of its register, and the content of an object or an array if one follows.
    /// All their dots count as lying in JSON.
    fn json_value(&mut self, tag: Tag, around: Around) -> Option<()> {
        let before = self.taken;
        self.taken.stamps += u64::from(tag.is_timed());

        // With an id, the register holds the list `[id, value]`, and the content lies under the id in a map. Either is
        // one more level.
        let around = if tag.has_content_id() { around.inside(0) } else { around };
        self.leaf(around)?;
        if self.has_more() {
            self.tagged_body(around)?;
        }

        // Nested values have added their dots to `json_dots` already. Start from the count before, so that none counts
        // twice.
        self.taken.json_dots = before.json_dots + self.taken.dots - before.dots;
        Some(())
    }

    /// Measures an entry that holds one value, such as the write of a register.
    fn leaf(&mut self, around: Around) -> Option<()> {
        let is_text = self.from.peek() == Some(TEXT);
        let weight = self.skip_value(around)?;
        self.taken.text_bytes += if is_text { weight } else { 0 };
        self.count_entry(around.inside(weight), 1);
        Some(())
    }

    /// Skips a name, a key or a value. Returns its weight, which for a string is its length.
    #[inline]
    fn skip_value(&mut self, around: Around) -> Option<usize> {
        if self.from.peek()? == TEXT {
            return Some(self.from.text_bytes()?.len()).filter(|len| *len <= VALUE_BYTES_MAX);
        }

        // Null, a boolean and a small integer are skipped without building a value.
        self.from.skip_small_scalar().or_else(|| self.decode_value(around))
    }

    /// Decodes a value that is no string and no small scalar, to count its levels. Returns its weight.
    #[inline(never)]
    fn decode_value(&mut self, around: Around) -> Option<usize> {
        let value = self.from.likely_short_value()?;
        self.levels = self.levels.max(around.levels + 1 + depth_of(&value));
        value.weigh(DEPTH_MAX)
    }

    /// Counts an entry that takes so many dots, and raises the bounds to the stores around it.
    #[inline]
    fn count_entry(&mut self, around: Around, dots: u64) {
        self.taken.dots += dots;
        self.heaviest = self.heaviest.max(around.weight);
        self.levels = self.levels.max(around.levels);
    }
}

/// Returns how deep lists and records are nested in a value. That is 0 for a scalar.
fn depth_of(value: &Value) -> usize {
    match value {
        Value::List(items) => 1 + items.iter().map(depth_of).max().unwrap_or(0),
        Value::Record(fields) => 1 + fields.iter().map(|(_, value)| depth_of(value)).max().unwrap_or(0),
        _ => 0,
    }
}
