//! Counts the letters, marks and attributes of a rich text, to tell whether an edit has added or removed some.
//!
//! The save of a form uses this to detect lost edits. A rich text reads as blocks, such as paragraphs, whose inline
//! content is letters with marks, embeds and tables.
//!
//! Web pages do this in `fields/rich/parts.ts`, as they write their rich texts themselves.

use alloc::collections::BTreeMap;

use super::Snapshot;
use crate::collections::hash;
use crate::types::rich_text::blocks::{Attrs, Block, Parser};

/// A multiset of the *parts* of a rich text: letters, marks on letters, and attributes. It maps the hash of each part
/// to how often that occurs, and ignores positions.
#[derive(Clone, Default, Debug)]
pub(super) struct Parts(BTreeMap<u64, usize>);

impl Parts {
    /// Counts the parts of blocks that are given as plain data. Data that is no blocks has no parts.
    pub(super) fn read(blocks: &Snapshot) -> Self {
        Self::of(&Parser::STORED.blocks(&blocks.to_value()).unwrap_or_default())
    }

    /// Counts the parts of parsed blocks.
    pub(super) fn of(blocks: &[Block]) -> Self {
        let mut parts = Self::default();
        parts.add_blocks(blocks);
        parts
    }

    /// Subtracts the parts that a form has removed on purpose: those that its `base` has more often than its data
    /// `next`. The rest of a stored text has to survive the save.
    pub(super) fn without_removed(mut self, base: &Self, next: &Self) -> Self {
        for (part, count) in &mut self.0 {
            *count = count.saturating_sub(base.count(*part).saturating_sub(next.count(*part)));
        }
        self
    }

    /// Returns true if `other` has each of these parts at least as often.
    pub(super) fn is_within(&self, other: &Self) -> bool {
        self.0.iter().all(|(part, count)| *count <= other.count(*part))
    }

    fn count(&self, part: u64) -> usize {
        self.0.get(&part).copied().unwrap_or(0)
    }

    /// Counts all parts of some blocks, including those in the cells of their tables.
    fn add_blocks(&mut self, blocks: &[Block]) {
        for block in blocks {
            self.add_attrs('\n', &block.attrs);
            for inline in &block.content {
                for letter in inline.text.chars() {
                    *self.0.entry(letter.into()).or_default() += 1;
                    self.add_attrs(letter, &inline.marks);
                }
                self.add_attrs('\n', &inline.embed);
                for row in &inline.rows {
                    self.add_attrs('\n', &row.attrs);
                    for cell in row.cells.iter().flatten() {
                        self.add_attrs('\n', &cell.attrs);
                        self.add_blocks(&cell.blocks);
                    }
                }
            }
        }
    }

    /// Counts each mark or attribute together with the letter that has it. Blocks, embeds, rows and cells pass `\n`.
    fn add_attrs(&mut self, letter: char, attrs: &Attrs) {
        for attribute in attrs {
            *self.0.entry(hash::of(letter.into(), &attribute)).or_default() += 1;
        }
    }
}

/// Returns whether stored blocks differ from their base by more than deletions. Only then would removing the text lose
/// an edit.
pub(super) fn has_additions(stored: &Snapshot, base: &Snapshot) -> bool {
    let [stored, base] = [stored, base].map(|data| Parser::STORED.blocks(&data.to_value()).unwrap_or_default());
    let are = Parts::of(&stored);
    let were = Parts::of(&base);

    // Either a part is new, or no part is gone and the difference is in their order.
    stored != base && (!are.is_within(&were) || were.is_within(&are))
}
