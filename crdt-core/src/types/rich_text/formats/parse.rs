//! Reads Markdown as the blocks that an editor would store.
//!
//! Markdown nests, while stored blocks are flat: each has a path of wrappers, as `outline.rs` describes. The `Reader`
//! consumes the events of the Markdown parser, and keeps the open wrappers and marks.
//!
//! The *label* of an embed is the text that stands for it. `weight` estimates the bytes of repeated paths and marks, to
//! limit them.
//!
//! The code uses TipTap's names of types and marks, and `names.get` translates one to that of the editor. Each of the
//! `MARKS` is `[name, HTML tag, Markdown sign]`.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem::take;

use pulldown_cmark::{CodeBlockKind, Event, LinkType, Options, Parser, Tag, TagEnd};

use super::super::EMBED;
use super::super::blocks::{self, Attrs, Block, Cell, Inline, Row, WRAPPERS_MAX, plain_path};
use super::super::plain::record;
use super::markdown::{BLANK, EMBED_TAG, ROWS};
use super::names::Names;
use super::outline::{MARKS, key_of};
use crate::Value;
use crate::data::error::PlainError;
use crate::data::error::PlainErrorKind::{TooDeep, TooLarge};
use crate::value::Element as _;

/// Each piece of text repeats its link, and each block its path. Beyond a first MiB, they may take so many times the Markdown.
const GROWTH_MAX: usize = 64;

/// Parses Markdown into blocks, with the `names` that the editor uses for types and marks. Fails if it nests too
/// deeply, or if the blocks would be far larger than the text.
pub(super) fn blocks(markdown: &str, names: &Names) -> Result<Vec<Block>, PlainError> {
    let options = Options::ENABLE_TABLES | Options::ENABLE_TASKLISTS | Options::ENABLE_STRIKETHROUGH;
    // Without this one, a footnote of one word would be the definition of a link.
    let options = options | Options::ENABLE_FOOTNOTES;
    // In code and HTML, the parser ends no line at a lone CR.
    let text = markdown.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    let mut reader = Reader { names, state: State::default() };
    let mut rest = text.as_str();

    // Front matter becomes a block of code.
    if let Some(FrontMatter { language, code, after }) = front_matter(rest) {
        reader.start(Tag::CodeBlock(CodeBlockKind::Fenced(language.into())));
        reader.handle(Event::Text(code.into()));
        reader.end(TagEnd::CodeBlock);
        rest = after;
    }

    for event in Parser::new_ext(rest, options) {
        reader.handle(event);
        if reader.state.wrappers.len() > WRAPPERS_MAX {
            return Err(TooDeep.because("lists nest at most 50 deep, and quotes 100"));
        }
        if reader.state.weight > (1 << 20) + markdown.len().saturating_mul(GROWTH_MAX) {
            return Err(TooLarge.because("the Markdown repeats its links or lists too often"));
        }
    }
    Ok(reader.state.blocks)
}

/// Metadata between two delimiter lines at the start of Markdown.
struct FrontMatter<'t> {
    language: &'static str,
    /// The lines between the delimiters.
    code: &'t str,
    /// The Markdown behind them.
    after: &'t str,
}

/// Splits off YAML or TOML at the very start of a text. It must have a key and a closing line. The parser's own option
/// would also take a heading below a rule, anywhere in the text.
fn front_matter(text: &str) -> Option<FrontMatter<'_>> {
    let (first, body) = text.split_once('\n')?;
    let (language, key_separator, closers) = match first.trim_end() {
        "---" => ("yaml", ':', ["---", "..."]),
        "+++" => ("toml", '=', ["+++"; 2]),
        _ => return None,
    };
    let mut length = 0;
    let mut has_key = false;
    for line in body.split_inclusive('\n') {
        if closers.contains(&line.trim_end()) {
            return has_key.then(|| FrontMatter {
                language,
                code: &body[..length],
                after: &body[length + line.len()..],
            });
        }
        // Only comments and the head of a table may precede the first key.
        has_key = has_key || line.contains(key_separator);
        if !has_key && !line.starts_with(['#', '[']) {
            return None;
        }
        length += line.len();
    }
    None
}

struct Wrapper {
    name: &'static str,
    how: &'static str,
    attribute: Option<(&'static str, Value)>,
}

#[derive(Default)]
struct State {
    blocks: Vec<Block>,
    /// Whether text goes on in the last block.
    is_open: bool,
    /// That block has only the label of a footnote, which its first paragraph follows.
    has_only_label: bool,
    wrappers: Vec<Wrapper>,
    /// The wrapper that has just ended.
    ended: &'static str,
    /// For each of the [`MARKS`], the values of its open tags.
    marks: [Vec<Value>; 6],
    /// The embed whose label is being read, and how many images have begun in that.
    embed: Option<(Attrs, usize)>,
    /// The text of that label, or of a block of code or HTML.
    raw: Option<String>,
    rows: Vec<Row>,
    /// While a table is read, the blocks and wrappers outside of it.
    outside: (Vec<Block>, Vec<Wrapper>),
    weight: usize,
}

struct Reader<'n> {
    names: &'n Names,
    state: State,
}

impl Reader<'_> {
    /// Handles one event of the Markdown parser. Syntax that blocks cannot express, such as a footnote, stays as text.
    fn handle(&mut self, event: Event<'_>) {
        match (event, &mut self.state.raw, &mut self.state.embed) {
            // An image within the label of an embed is only counted, so that its end does not end the embed.
            (Event::Start(Tag::Image { .. }), _, Some((_, inner))) => *inner += 1,
            (Event::End(TagEnd::Image), _, Some((_, inner @ 1..))) => *inner -= 1,
            (Event::InlineHtml(tag), _, Some(_)) if &*tag == "</span>" => self.end_embed(false),
            // Within a label, or a block of code or HTML, all text is collected as it is.
            (Event::Text(text) | Event::Code(text) | Event::Html(text) | Event::InlineHtml(text), Some(raw), _) => {
                raw.push_str(&text);
            }
            (Event::Start(tag), ..) => self.start(tag),
            (Event::End(tag), ..) => self.end(tag),
            (Event::Text(text), ..) => self.text(&text),
            (Event::Code(text), ..) => {
                self.mark("code", Some(true.into()));
                self.text(&text);
                self.mark("code", None);
            }
            (Event::InlineHtml(tag), ..) => self.html(&tag),
            (Event::FootnoteReference(label), ..) => self.handle(Event::Text(format!("[^{label}]").into())),
            (Event::SoftBreak, ..) => self.handle(Event::Text(" ".into())),
            (Event::HardBreak, ..) => self.html("<br>"),
            (Event::Rule, ..) => self.block_embed("horizontalRule", Vec::new()),
            (Event::TaskListMarker(is_done), ..) => self.task(is_done),
            _ => {}
        }
    }

    /// Handles the start of an element: opens a block, a wrapper, a mark, an embed or a part of a table. Default
    /// values, such as level 1 of a heading, are left out, as an editor does.
    fn start(&mut self, tag: Tag<'_>) {
        let given = |key: &'static str, text: &str| (!text.is_empty()).then(|| (key, Value::from(text)));
        match tag {
            Tag::Heading { level, .. } => {
                self.open(self.typed("heading", (level as u8 > 1).then(|| ("level", (level as u8).into()))));
            }
            Tag::CodeBlock(kind) => {
                let language = if let CodeBlockKind::Fenced(info) = &kind { info.split(' ').next() } else { None };
                self.open(self.typed("codeBlock", language.and_then(|name| given("language", name))));
                self.state.raw = Some(String::new());
            }
            Tag::HtmlBlock => {
                self.open(Attrs::new());
                self.state.raw = Some(String::new());
            }
            Tag::FootnoteDefinition(label) => {
                self.close();
                self.text(&format!("[^{label}]:"));
                self.state.has_only_label = true;
            }
            Tag::Paragraph if self.state.has_only_label => self.text(" "),
            Tag::BlockQuote(_) => self.wrap("blockquote", None),
            Tag::List(None) => self.wrap("bulletList", None),
            Tag::List(Some(start)) => self.wrap("orderedList", (start != 1).then(|| ("start", start.into()))),
            Tag::Item => self.wrap("listItem", None),
            // The cells collect blocks of their own, so those outside are set aside until the table ends.
            Tag::Table(_) => {
                self.close();
                self.state.outside = (take(&mut self.state.blocks), take(&mut self.state.wrappers));
            }
            Tag::TableHead | Tag::TableRow => self.state.rows.push(Row::default()),
            Tag::TableCell => self.open(Attrs::new()),
            Tag::Emphasis => self.mark("em", Some(true.into())),
            Tag::Strong => self.mark("strong", Some(true.into())),
            Tag::Strikethrough => self.mark("s", Some(true.into())),
            Tag::Link { link_type, dest_url, title, .. } => {
                let href = String::from(if link_type == LinkType::Email { "mailto:" } else { "" }) + &dest_url;
                self.mark("a", Some(record([("href", href.into())].into_iter().chain(given("title", &title)))));
            }
            // The embed is added at its end, when its label has been collected.
            Tag::Image { dest_url, title, .. } => {
                let embed = self.typed("image", given("src", &dest_url).into_iter().chain(given("title", &title)));
                self.state.embed = Some((embed, 0));
                self.state.raw = Some(String::new());
            }
            _ => self.close(),
        }
    }

    fn end(&mut self, tag: TagEnd) {
        match tag {
            TagEnd::Emphasis => return self.mark("em", None),
            TagEnd::Strong => return self.mark("strong", None),
            TagEnd::Strikethrough => return self.mark("s", None),
            TagEnd::Link => return self.mark("a", None),
            TagEnd::Image => return self.end_embed(true),
            TagEnd::HtmlBlock => match self.state.raw.take().unwrap_or_default().trim_end() {
                BLANK => {}
                html => self.html(html),
            },
            _ => {}
        }
        self.close();
        match tag {
            TagEnd::BlockQuote(_) | TagEnd::List(_) | TagEnd::Item => {
                if self.state.wrappers.last().is_some_and(|wrapper| wrapper.how != "more") {
                    self.open(Attrs::new());
                    self.close();
                }
                self.state.ended = self.state.wrappers.pop().map_or("", |wrapper| wrapper.name);
            }
            TagEnd::TableCell => {
                let attrs = Attrs::from_iter((self.state.rows.len() == 1).then(|| ("header".into(), true.into())));
                let cell = Cell { attrs, span: [1, 1], blocks: take(&mut self.state.blocks) };
                if let Some(row) = self.state.rows.last_mut() {
                    row.cells.push(Some(cell));
                }
            }
            TagEnd::Table => {
                (self.state.blocks, self.state.wrappers) = take(&mut self.state.outside);
                let rows = take(&mut self.state.rows);
                self.block_embed("table", rows);
            }
            _ => {}
        }
    }

    /// Handles a piece of HTML. It knows only the tags that the writer of Markdown uses: the `span` that holds an embed
    /// as JSON, line breaks, paragraphs, and marks. Any other HTML stays as text.
    fn html(&mut self, tag: &str) {
        let name = tag.trim_matches(['<', '>', '/', ' ']);
        // `EMBED_TAG` has the text before and behind the JSON in the opening tag.
        let json = tag.strip_circumfix(EMBED_TAG[0], EMBED_TAG[1]);
        match json.and_then(|json| Value::from_json(&json.parse().ok()?).ok()) {
            Some(Value::Record(embed)) => {
                self.state.embed = Some((embed.into_iter().collect(), 0));
                self.state.raw = Some(String::new());
            }
            _ if name == "br" => self.push(Inline { embed: self.typed("hardBreak", None), ..Inline::default() }),
            _ if tag == "<p>" => self.open(Attrs::new()),
            _ if tag == "</p>" => {}
            // The first mark is the link, which has no URL as a bare tag.
            _ if MARKS[1..].iter().any(|mark| mark[1] == name) => {
                self.mark(name, (!tag.starts_with("</")).then(|| true.into()))
            }
            _ => self.text(tag),
        }
    }

    fn typed(&self, name: &'static str, more: impl IntoIterator<Item = (&'static str, Value)>) -> Attrs {
        more.into_iter()
            .chain([("type", self.names.get(name).into())])
            .map(|(key, value)| (key.into(), value))
            .collect()
    }

    fn mark(&mut self, tag: &str, value: Option<Value>) {
        let Some(at) = MARKS.iter().position(|mark| mark[1] == tag) else { return };
        match value {
            Some(value) => self.state.marks[at].push(value),
            None => drop(self.state.marks[at].pop()),
        }
    }

    fn wrap(&mut self, name: &'static str, attribute: Option<(&'static str, Value)>) {
        self.close();
        let how = if take(&mut self.state.ended) == name || name == "listItem" { "new" } else { "first" };
        self.state.wrappers.push(Wrapper { name, how, attribute });
    }

    /// Turns the list item that has just begun into a task, when the parser reports its check box.
    fn task(&mut self, is_done: bool) {
        if let Some(item) = self.state.wrappers.last_mut() {
            // An editor with a type for tasks needs `checked` only if it is true. In the others, `taskItem` translates
            // to an ordinary list item. Only the attribute tells a task from that, so it is always stored.
            let is_stored = is_done || self.names.get("taskItem") != "taskItem";
            item.name = "taskItem";
            item.attribute = is_stored.then(|| ("checked", is_done.into()));
        }
    }

    /// Begins a block with these attributes and the path of the open wrappers, after ending the block before it.
    fn open(&mut self, mut attrs: Attrs) {
        if self.state.is_open {
            self.close();
        }

        let state = &mut self.state;
        let mut path = Vec::from_iter(state.wrappers.iter().map(|wrapper| [self.names.get(wrapper.name), wrapper.how]));

        // The parser tells only at an item that its list is one of tasks. So correct the type of that list, which is
        // the step before the item in the path.
        for level in (1..path.len()).filter(|level| state.wrappers[*level].name == "taskItem") {
            path[level - 1][0] = self.names.get("taskList");
        }

        // Only the first block in a wrapper stores the wrapper's attribute. Later blocks continue the wrapper.
        for (level, wrapper) in state.wrappers.iter_mut().enumerate() {
            attrs.extend(
                wrapper.attribute.take().map(|(name, value)| (key_of(&path, level, self.names.get(name)), value)),
            );
            wrapper.how = "more";
        }

        attrs.extend((!path.is_empty()).then(|| ("path".into(), plain_path(&path))));
        state.blocks.push(Block { attrs, content: Vec::new() });
        state.is_open = true;
        state.ended = "";
        state.weight += 16 * (1 + path.len());
    }

    /// Ends the open block and its marks, so that further text begins a new block. Collected raw text is added first:
    /// that of a block of code or HTML, or the label of an embed whose tag never ended.
    fn close(&mut self) {
        self.state.embed = None;
        self.state.has_only_label = false;
        if let Some(raw) = self.state.raw.take() {
            self.text(raw.trim_suffix('\n'));
        }
        self.state.is_open = false;
        self.state.marks = Default::default();
    }

    fn block_embed(&mut self, name: &'static str, rows: Vec<Row>) {
        self.close();
        self.push(Inline { embed: self.typed(name, None), rows, ..Inline::default() });
        self.close();
    }

    fn end_embed(&mut self, is_image: bool) {
        let Some((mut embed, _)) = self.state.embed.take() else { return };
        let alt = self.state.raw.take().filter(|alt| is_image && !alt.is_empty());
        embed.extend(alt.map(|alt| ("alt".into(), alt.into())));
        // Rows that are not valid stay an attribute, which the planner refuses.
        let rows = embed.get(ROWS).and_then(|rows| blocks::Parser::default().rows(rows).ok()).unwrap_or_default();
        embed.retain(|key, _| key != ROWS || rows.is_empty());
        self.push(Inline { embed, rows, ..Inline::default() });
    }

    fn text(&mut self, text: &str) {
        if !text.is_empty() {
            self.push(Inline { text: text.replace("\r\n", "\n").replace('\n', "\u{2028}"), ..Inline::default() });
        }
    }

    /// Appends text or an embed to the open block, with the open marks, and begins a paragraph if no block is open.
    /// Text joins the text before it if their marks are equal.
    fn push(&mut self, mut inline: Inline) {
        if !self.state.is_open {
            self.open(Attrs::new());
        }

        let marks = MARKS.iter().zip(&self.state.marks);
        inline
            .marks
            .extend(marks.filter_map(|(mark, open)| Some((self.names.get(mark[0]).into(), open.last()?.clone()))));
        inline.text.extend((!inline.embed.is_empty()).then_some(EMBED));
        self.state.weight +=
            inline.marks.values().chain(inline.embed.values()).filter_map(|it| it.weigh(usize::MAX)).sum::<usize>();

        let Some(Block { content, .. }) = self.state.blocks.last_mut() else { return };
        match content.last_mut() {
            Some(last) if last.embed.is_empty() && inline.embed.is_empty() && last.marks == inline.marks => {
                last.text += &inline.text
            }
            _ => content.push(inline),
        }
    }
}
