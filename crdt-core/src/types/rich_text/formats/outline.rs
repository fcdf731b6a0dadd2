//! Turns flat blocks into a tree of lists and quotes, with only what Markdown and HTML can say.
//!
//! The attribute `path` of a block lists its wrappers, from the outside. Each has a type, and says how the block enters
//! it: `new` always opens a wrapper, `first` joins an open list or quote of its type, and `more` continues the open
//! one.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::super::blocks::{Attrs, Block, Inline, Row, path_of};
use super::names::{kind_of, usual};
use super::{as_text, text_of};
use crate::Value;
use crate::value::Element as _;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Wrapper {
    Quote,
    /// With its first number.
    List(Option<u32>),
    /// With its tick.
    Item(Option<bool>),
}

pub(super) enum Part<'a> {
    Wrapped(Wrapper, Vec<Self>),
    Paragraph(&'a [Inline]),
    Heading(usize, &'a [Inline]),
    /// With its language.
    Code(&'a str, &'a [Inline]),
    Rule,
    Table(&'a [Row]),
}

pub(super) fn of(blocks: &[Block]) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    for block in blocks.iter() {
        add(&mut parts, &wrappers(&block.attrs), block);
    }
    parts
}

fn add<'a>(parts: &mut Vec<Part<'a>>, path: &[(Wrapper, &str)], block: &'a Block) {
    let [(wrapper, how), inner @ ..] = path else { return add_leaves(parts, block) };
    let goes_on = |open: Wrapper| match (open, *wrapper, *how) {
        (.., "new") => false,
        (Wrapper::List(open), Wrapper::List(own), how) => how == "more" || open.is_some() == own.is_some(),
        (Wrapper::Item(_), Wrapper::Item(_), how) => how == "more",
        (open, own, _) => open == own,
    };
    if !matches!(parts.last(), Some(Part::Wrapped(open, _)) if goes_on(*open)) {
        parts.push(Part::Wrapped(*wrapper, Vec::new()));
    }
    if let Some(Part::Wrapped(_, children)) = parts.last_mut() {
        add(children, inner, block);
    }
}

/// Appends the parts that one block becomes inside its wrappers: mostly one paragraph, heading or block of code. Rules
/// and tables are stored as embeds, but cannot stand within a line, so they split the block.
fn add_leaves<'a>(parts: &mut Vec<Part<'a>>, Block { attrs, content }: &'a Block) {
    let as_block = |inline: &'a Inline| match kind_of(&inline.embed) {
        "horizontalRule" | "divider" => Some(Part::Rule),
        "table" if !inline.rows.is_empty() => Some(Part::Table(&inline.rows)),
        _ => None,
    };
    let text = |content: &'a [Inline]| match kind_of(attrs) {
        "heading" => Part::Heading(number(attrs.get("level")).clamp(1, 6) as usize, content),
        "codeBlock" => {
            // The language is written into the output, so only a plain name is accepted.
            let is_name = |name: &&str| name.chars().all(|it| it.is_ascii_alphanumeric() || "+-#._".contains(it));
            Part::Code(Some(text_of(attrs, "language")).filter(is_name).unwrap_or(""), content)
        }
        _ => Part::Paragraph(content),
    };

    let mut start = 0;
    for (at, part) in content.iter().enumerate().filter_map(|(at, inline)| Some((at, as_block(inline)?))) {
        parts.extend((start < at).then(|| text(&content[start..at])).into_iter().chain([part]));
        start = at + 1;
    }
    // Add the text behind the last such embed. A block without any is added even if it is empty.
    parts.extend((start == 0 || start < content.len()).then(|| text(&content[start..])));
}

fn number(value: Option<&Value>) -> u32 {
    value.cloned().and_then(u32::from_value).unwrap_or(1).min(99_999_999)
}

/// The key of an attribute of a wrapper.
pub(super) fn key_of(path: &[[&str; 2]], level: usize, name: &str) -> String {
    let own = path[level][0];
    format!("{own}^{}.{name}", path[level + 1..].iter().filter(|step| step[0] == own).count())
}

/// Returns the quotes, lists and items around a block, from the outside, each with how the block enters it. Wrappers of
/// other types are left out. Each list is followed by an item: a list without one is dropped, and an item without a
/// list gets a bullet list.
fn wrappers(attrs: &Attrs) -> Vec<(Wrapper, &str)> {
    let path = path_of(attrs);
    let mut wrappers = Vec::new();
    let mut list = None;
    let tick = |value: Option<&Value>| value.cloned().and_then(bool::from_value);
    for (level, [name, how]) in path.iter().copied().enumerate() {
        // Reads an attribute of this wrapper, such as the first number of a list.
        let own = |name| attrs.get(&key_of(&path, level, name));

        // `usual` maps the names of several editors to one. A list waits in `list` until its item comes.
        match usual(name) {
            "blockquote" => wrappers.push((Wrapper::Quote, how)),
            "bulletList" => list = Some((Wrapper::List(None), how)),
            // A task list is a bullet list here too. So `first` becomes `new`, or it would join an open bullet list.
            "taskList" => list = Some((Wrapper::List(None), if how == "more" { how } else { "new" })),
            "orderedList" => list = Some((Wrapper::List(Some(number(own("start").or(own("order"))))), how)),
            "listItem" | "taskItem" => {
                let item = Wrapper::Item(tick(own("checked")).or((name == "taskItem").then_some(false)));
                wrappers.extend([list.take().unwrap_or((Wrapper::List(None), "more")), (item, how)]);
            }
            _ => {}
        }
    }

    // In the editor BlockNote, items and quotes are types of blocks, and no wrappers.
    let (first_number, checked) = match kind_of(attrs) {
        "bulletListItem" | "toggleListItem" => (None, None),
        "numberedListItem" => (Some(number(attrs.get("start"))), None),
        "checkListItem" => (None, tick(attrs.get("checked")).or(Some(false))),
        "quote" => return [(Wrapper::Quote, "new")].into(),
        _ => return wrappers,
    };

    // Each group but the outermost is one level of indentation, which becomes an item of an outer list.
    let parents = path.iter().filter(|[name, _]| *name == "blockGroup").skip(1);
    wrappers.extend(parents.flat_map(|_| [(Wrapper::List(None), "more"), (Wrapper::Item(None), "more")]));
    wrappers.extend([(Wrapper::List(first_number), "first"), (Wrapper::Item(checked), "new")]);
    wrappers
}

/// A mark, its tag in HTML, and its sign in Markdown. Links come first, so that other marks do not cut them.
pub(super) const MARKS: [[&str; 3]; 6] = [
    ["link", "a", ""],
    ["bold", "strong", "**"],
    ["italic", "em", "*"],
    ["strike", "s", "~~"],
    ["underline", "u", ""],
    ["code", "code", "`"],
];

/// For each of the [`MARKS`], whether the text has it. A link has its URL.
pub(super) fn marks_of(inline: &Inline) -> [Option<&str>; 6] {
    MARKS.map(|[name, ..]| match inline.marks.iter().find(|(key, _)| usual(key) == name)?.1 {
        Value::Record(link) if name == "link" => safe_url(as_text(link.get("href")), false),
        value => (name != "link" && *value != Value::Bool(false)).then_some(""),
    })
}

pub(super) fn image_of(embed: &Attrs) -> Option<&str> {
    if kind_of(embed) != "image" {
        return None;
    }
    safe_url(as_text(embed.get("src").or(embed.get("url"))), true)
}

/// Returns the URL if it cannot run a script: it is relative, has a harmless scheme, or is the data of an image where
/// `is_image` allows that.
fn safe_url(url: &str, is_image: bool) -> Option<&str> {
    // The URL has a scheme if a colon comes before any path, query or fragment.
    let start = url.split_inclusive([':', '/', '?', '#']).next()?.to_ascii_lowercase();
    let is_raster =
        ["png", "gif", "jpeg", "webp", "avif"].iter().any(|it| url.starts_with(&format!("data:image/{it};")));
    // An SVG runs no script as the source of an `img`.
    let is_svg = url.strip_prefix("data:image/svg+xml").is_some_and(|rest| rest.starts_with([';', ',']));
    let is_known = ["http:", "https:", "mailto:", "tel:", "ftp:"].contains(&start.as_str());
    (!start.ends_with(':') || is_known || is_image && (is_raster || is_svg)).then_some(url)
}

/// Gets a mark, its value, and its content: as it is stored, and as it is written.
type Wrap<'f> = &'f dyn Fn([&str; 3], &str, &[Inline], &str) -> String;

/// Groups text by each mark in turn.
pub(super) fn nested(content: &[Inline], level: usize, leaf: &dyn Fn(&Inline) -> String, wrap: Wrap<'_>) -> String {
    let Some(mark) = MARKS.get(level) else { return content.iter().map(leaf).collect() };
    let group = |same: &[Inline]| {
        let inner = nested(same, level + 1, leaf, wrap);
        marks_of(&same[0])[level].map(|value| wrap(*mark, value, same, &inner)).unwrap_or(inner)
    };
    content.chunk_by(|one, other| marks_of(one)[level] == marks_of(other)[level]).map(group).collect()
}
