//! A rich text as plain text, Markdown or HTML.
//!
//! ```text
//! blocks ─► outline.rs ─► markdown.rs, html.rs        Markdown ─► parse.rs ─► blocks
//! ```

mod blocknote;
mod html;
mod markdown;
mod names;
mod outline;
mod parse;

use alloc::string::String;
use alloc::vec::Vec;

use super::RichText;
use super::blocks::{Attrs, Block, Inline, Parser, plain_blocks};
use crate::data::error::PlainError;
use crate::data::error::PlainErrorKind::TooLarge;
use crate::data::shape::Format;
use crate::plain::{self};
use crate::{Edit, Timestamp, Value};

/// These need the feature `markdown`. They know the names of blocks and marks in TipTap, ProseMirror, Milkdown and BlockNote.
/// Other blocks read as paragraphs, and other marks as plain text.
///
/// # Errors
/// If the blocks would take over 64 times the memory of the rich text, as with a huge mark across thousands of them.
impl RichText {
    /// Returns the text alone: a line for each block and for each row of a table, with tabs between cells.
    pub fn to_plain_text(&self) -> Result<String, PlainError> {
        self.formatted(Format::PlainText)
    }

    /// Returns CommonMark, with the tables, task lists and strikethrough of GitHub.
    pub fn to_markdown(&self) -> Result<String, PlainError> {
        self.formatted(Format::Markdown)
    }

    /// Returns HTML. All text is escaped, and URLs that could run a script are left out.
    pub fn to_html(&self) -> Result<String, PlainError> {
        self.formatted(Format::Html)
    }

    pub(crate) fn formatted(&self, format: Format) -> Result<String, PlainError> {
        let blocks = self.blocks()?;
        Ok(match format {
            Format::PlainText => plain_text(&blocks, "\n"),
            Format::Markdown => markdown::write(&blocks),
            Format::Html => html::write(&blocks),
        })
    }

    fn blocks(&self) -> Result<Vec<Block>, PlainError> {
        Parser::STORED
            .blocks(&self.bounded_value().ok_or_else(|| TooLarge.because("the rich text is too large to be read"))?)
    }

    /// Parses two versions of Markdown, a base and an edited one, into plain blocks that can be assigned to this rich
    /// text. Editors name types and marks differently, so it guesses the editor from the stored blocks, and uses its
    /// names. BlockNote also nests blocks in its own way. Fails if a text exceeds a limit.
    pub(crate) fn parsed(&self, texts: [&str; 2]) -> Result<[Value; 2], PlainError> {
        let stored = self.blocks()?;
        let names = names::Names::of(&stored);
        let is_blocknote = stored.iter().any(blocknote::wrote);
        let [base, next] = texts.map(|text| parse::blocks(text, &names));
        Ok([base?, next?].map(|mut blocks| {
            if is_blocknote {
                blocks.iter_mut().for_each(blocknote::convert);
            }
            plain_blocks(&blocks)
        }))
    }
}

impl Edit<'_, RichText> {
    /// Writes what differs between some Markdown and its `base`, which is what [`to_markdown`](RichText::to_markdown) gave.
    /// All else stays: comments, unknown attributes, and what others have written since. Without a base, it is the text as it is now.
    ///
    /// HTML in the Markdown stays text, except for the few tags that `to_markdown` writes.
    ///
    /// # Errors
    /// If it is beyond the limits of a rich text. Then nothing was written.
    pub fn assign_markdown(&mut self, base: Option<&str>, markdown: &str) -> Result<(), PlainError> {
        let empty = RichText::default();
        let now = self.view().unwrap_or(&empty);
        let base = base.map_or_else(|| now.to_markdown(), |base| Ok(base.into()))?;
        let [base, next] = now.parsed([&base, markdown])?;
        plain::assign_from(self, Timestamp::default(), &mut plain::Snapshot::from(base).into(), next).map(drop)
    }
}

fn plain_text(blocks: &[Block], newline: &str) -> String {
    let line = |block: &Block| String::from_iter(block.content.iter().map(|inline| label(inline, newline)));
    Vec::from_iter(blocks.iter().map(line)).join(newline)
}

/// Text, or the words that stand for an embed.
fn label(Inline { text, embed, rows, .. }: &Inline, newline: &str) -> String {
    let first = |keys: &[&str]| keys.iter().map(|key| text_of(embed, key)).find(|it| !it.is_empty()).unwrap_or("");
    match names::kind_of(embed) {
        _ if embed.is_empty() => text.replace('\r', "").replace('\u{2028}', newline),
        _ if !rows.is_empty() => {
            let cells = rows.iter().map(|row| row.cells.iter().flatten().map(|cell| plain_text(&cell.blocks, " ")));
            Vec::from_iter(cells.map(|cells| Vec::from_iter(cells).join("\t"))).join(newline)
        }
        "hardBreak" => newline.into(),
        "mention" => String::from("@") + first(&["label", "id"]),
        _ => first(&["label", "alt", "name", "title"]).into(),
    }
}

fn text_of<'a>(attrs: &'a Attrs, key: &str) -> &'a str {
    as_text(attrs.get(key))
}

fn as_text(value: Option<&Value>) -> &str {
    if let Some(Value::Text(text)) = value { text } else { "" }
}
