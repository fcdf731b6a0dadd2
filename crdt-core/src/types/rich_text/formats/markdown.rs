//! Writes Markdown that reads back as the same characters.
//!
//! A mark is written with its sign in Markdown, such as `**`, or with its tag in HTML, such as `<strong>`.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::super::blocks::{Block, Cell, Inline, Row, plain_blocks};
use super::names::{Names, kind_of};
use super::outline::{self, Part, Wrapper, image_of, marks_of, nested};
use super::{label, parse};

/// An embed that Markdown lacks is this tag, with its attributes as JSON, around its label.
pub(super) const EMBED_TAG: [&str; 2] = ["<span data-embed='", "'>"];
/// The key of its content in that JSON. No attribute has this name.
pub(super) const ROWS: &str = "table";
/// Stands for an empty paragraph.
pub(super) const BLANK: &str = "<p></p>";

pub(super) fn write(blocks: &[Block]) -> String {
    let mut all = outline::of(blocks);
    while matches!(all.last(), Some(Part::Paragraph([]))) {
        all.pop();
    }
    if all.is_empty() { String::new() } else { parts(&all) + "\n" }
}

fn parts(all: &[Part<'_>]) -> String {
    // Another sign ends a list.
    let mut lists = 0;
    let each = all.iter().map(|of| {
        lists = if matches!(of, Part::Wrapped(Wrapper::List(_), _)) { lists + 1 } else { 0 };
        part(of, lists % 2)
    });
    Vec::from_iter(each).join("\n\n")
}

fn indented(text: &str, first: &str, rest: &str) -> String {
    let lines = text.split('\n').enumerate().map(|(at, line)| {
        let prefix = if at == 0 { first } else { rest };
        if line.is_empty() { prefix.trim_end().into() } else { format!("{prefix}{line}") }
    });
    Vec::from_iter(lines).join("\n")
}

fn part(of: &Part<'_>, sign: usize) -> String {
    match *of {
        Part::Wrapped(Wrapper::Quote, ref children) => indented(&parts(children), "> ", "> "),
        Part::Wrapped(Wrapper::List(start), ref items) => {
            let item = |(nth, item): (u32, &Part<'_>)| {
                let bullet =
                    start.map_or(["* ", "- "][sign].into(), |start| format!("{}{} ", start + nth, [')', '.'][sign]));
                indented(&part(item, 0), &bullet, &" ".repeat(bullet.len()))
            };
            Vec::from_iter((0..).zip(items).map(item)).join("\n")
        }
        Part::Wrapped(Wrapper::Item(tick), ref children) => {
            let checkbox = match (tick, children.first()) {
                (Some(true), Some(Part::Paragraph(_))) => "[x] ",
                (Some(false), Some(Part::Paragraph(_))) => "[ ] ",
                _ => "",
            };
            String::from(checkbox) + &parts(children)
        }
        Part::Paragraph([]) => BLANK.into(),
        Part::Paragraph(content) => line(content),
        Part::Heading(level, content) => format!("{} {}", "#".repeat(level), line(content)),
        Part::Code(language, content) => {
            let code = String::from_iter(content.iter().map(|inline| label(inline, "\n")));
            let fence = "`".repeat(code.split(|it| it != '`').map(str::len).fold(2, usize::max) + 1);
            format!("{fence}{language}\n{code}\n{fence}")
        }
        Part::Rule => "___".into(),
        Part::Table(rows) => {
            let cell = |cell: &Option<Cell>| {
                Vec::from_iter(cell.iter().flat_map(|cell| &cell.blocks).map(|block| line(&block.content))).join(BLANK)
            };
            let row = |row: &Row| format!("| {} |", Vec::from_iter(row.cells.iter().map(cell)).join(" | "));
            let mut lines = Vec::from_iter(rows.iter().map(row));
            lines.insert(1, "| --- ".repeat(rows[0].cells.len()) + "|");
            lines.join("\n")
        }
    }
}

/// Whether a sign such as `**` counts depends on its neighbours. Where the parser reads something else, tags take their place.
fn line(content: &[Inline]) -> String {
    fn letters(content: &[Inline]) -> impl Iterator<Item = [Option<&str>; 6]> {
        content.iter().flat_map(|inline| core::iter::repeat_n(marks_of(inline), inline.text.chars().count()))
    }
    let content = &joined(content);
    let [with_signs, with_tags] = [true, false].map(|uses_signs| inlines(content, uses_signs));
    let is_right = |read: Vec<Block>| read.len() == 1 && letters(&read[0].content).eq(letters(content));
    if with_signs == with_tags || parse::blocks(&with_signs, &Names::default()).is_ok_and(is_right) {
        with_signs
    } else {
        with_tags
    }
}

/// Joins neighbouring texts that differ only in marks which Markdown lacks, so that a URL across them is escaped, too.
fn joined(content: &[Inline]) -> Vec<Inline> {
    let mut joined = Vec::<Inline>::new();
    for inline in content {
        match joined.last_mut() {
            Some(last) if last.embed.is_empty() && inline.embed.is_empty() && marks_of(last) == marks_of(inline) => {
                last.text.push_str(&inline.text);
            }
            _ => joined.push(inline.clone()),
        }
    }
    joined
}

/// Writes the content of one block as a line of Markdown. With `uses_signs`, marks get their signs where they have any,
/// and otherwise tags. It escapes what a parser would take for syntax at the ends of the line.
fn inlines(content: &[Inline], uses_signs: bool) -> String {
    // `nested` groups the content by each mark in turn, and writes unmarked pieces with `leaf`. For each marked group,
    // the closure gets the mark, the URL of a link, the inlines of the group, and their Markdown so far.
    let mut line = nested(content, 0, &leaf, &|[_, tag, sign], url, stored, inner| {
        let raw = || String::from_iter(stored.iter().map(|inline| inline.text.as_str()));
        match sign {
            // A NUL marks the start of each link until the line is complete. Those in the text are escaped.
            _ if tag == "a" => format!("\0[{inner}]({})", destination(url)),
            // A code span has no escapes, so code that needs any, or has an embed (U+FFFC), is written with a tag.
            "`" if uses_signs && !raw().contains(['`', '|', '\r', '\0', '\u{fffc}']) => format!("`{}`", raw()),
            "*" | "**" | "~~" if uses_signs => format!("{sign}{inner}{sign}"),
            _ => format!("<{tag}>{inner}</{tag}>"),
        }
    });

    // A `!` would turn the link behind it into an image.
    line = line.replace("!\0", "\\!").replace('\0', "");

    // Escape a start that would read as a list item, a heading, its underline or a quote.
    let digits = line.bytes().take_while(u8::is_ascii_digit).count();
    if line[digits..].starts_with(if digits > 0 { &['.', ')'][..] } else { &['-', '+', '=', '#', '>'] }) {
        line.insert(digits, '\\');
    }
    // A parser drops white space at both ends, and a `#` at the end of a heading. Character references keep them. A
    // line of only `#` was escaped above.
    if let Some(last) = line.chars().next_back().filter(|last| last.is_whitespace() || *last == '#' && line != "\\#") {
        line.replace_range(line.len() - last.len_utf8().., &entity(last));
    }

    if let Some(first) = line.chars().next().filter(|first| first.is_whitespace()) {
        line.replace_range(..first.len_utf8(), &entity(first));
    }
    line
}

fn leaf(inline: &Inline) -> String {
    let words = unlinked(&escaped(&label(inline, if inline.embed.is_empty() { "\u{2028}" } else { " " })));
    match image_of(&inline.embed) {
        _ if inline.embed.is_empty() => words,
        Some(url) => format!("![{words}]({})", destination(url)),
        None if kind_of(&inline.embed) == "hardBreak" => "<br>".into(),
        None => {
            let alone = Block { content: [inline.clone()].into(), ..Block::default() };
            let mut plain = plain_blocks(&[alone]).to_json()[0]["content"][0].take();
            let mut json = plain["embed"].take();
            if !inline.rows.is_empty() {
                json[ROWS] = plain["rows"].take();
            }
            let hide = |json: String, sign: char| json.replace(sign, &format!("\\u{:04x}", u32::from(sign)));
            format!("{}{}{}{words}</span>", EMBED_TAG[0], "'<>&|`".chars().fold(json.to_string(), hide), EMBED_TAG[1])
        }
    }
}

fn entity(character: char) -> String {
    format!("&#{};", u32::from(character))
}

/// Escapes text so that Markdown reads it literally. Control characters become character references. An `_` inside a
/// word and an `&` before a space mean nothing in Markdown, and stay as they are to be readable.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    let mut rest = text.chars();
    while let Some(character) = rest.next() {
        let is_in_word = escaped.ends_with(char::is_alphanumeric) && rest.as_str().starts_with(char::is_alphanumeric);
        match character {
            '_' if is_in_word => escaped.push(character),
            '&' if rest.as_str().starts_with(' ') => escaped.push(character),
            '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '&' | '~' | '|' => escaped.extend(['\\', character]),
            _ if character.is_control() => escaped.push_str(&entity(character)),
            _ => escaped.push(character),
        }
    }
    escaped
}

/// Escapes the sign at which GitHub's Markdown would take text for a URL or an email address. Inside such an automatic
/// link a backslash is no escape: it would show, and the tag behind it would be real.
fn unlinked(text: &str) -> String {
    let mut unlinked = String::new();
    for (at, character) in text.char_indices() {
        let (before, after) = text.as_bytes().split_at(at);
        let begins_link = match character {
            ':' => after.starts_with(b"://"),
            '.' => before.last_chunk::<3>().is_some_and(|word| word.eq_ignore_ascii_case(b"www")),
            '@' => before.last().is_some_and(|last| *last != b' '),
            _ => false,
        };
        if begins_link {
            unlinked.push('\\');
        }
        unlinked.push(character);
    }
    unlinked
}

fn destination(url: &str) -> String {
    escaped(url).replace('(', "\\(").replace(')', "\\)").replace(' ', "&#32;")
}
