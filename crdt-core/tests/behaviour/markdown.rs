//! Rich text as plain text, Markdown and HTML.

use crdt_core::plain::PlainErrorKind;
use crdt_core::{Causal, Merge as _, ReplicaId, RichText, Value, Writer};
use crdt_test_cases::few_or_full;
use quickcheck::Gen;
use serde_json::{Value as Json, json};

#[derive(Clone)]
struct Page(Causal<RichText>);

fn writer(id: u128) -> Writer {
    Writer::new(ReplicaId::from_u128(id))
}

impl Page {
    fn of(blocks: &Json) -> Self {
        let mut page = Causal::<RichText>::new();
        let _ = page.edit(&mut writer(1), |body| body.assign(Value::from_json(blocks).unwrap()).unwrap());
        Self(page)
    }

    fn parsed(markdown: &str) -> Self {
        Self::of(&json!([])).assigned(None, markdown)
    }

    fn assigned(mut self, base: Option<&str>, markdown: &str) -> Self {
        let _ = self.0.edit(&mut writer(2), |body| body.assign_markdown(base, markdown).unwrap());
        self
    }

    fn markdown(&self) -> String {
        self.0.to_markdown().unwrap()
    }

    fn blocks(&self) -> Json {
        self.0.to_value(usize::MAX).unwrap().to_json()
    }
}

const SAMPLE: &str = "## Plan

Some **bold**, *slanted* and `fixed` [words](/a) in ![a map](/m.png)

3. one
4. two

   - inner

> - [x] done
> - [ ] open

```rust
a < b

c
```

___

| k | v |
| --- | --- |
| 1 | x\\|y |
";

#[test]
fn a_page_reads_in_each_format() {
    for saved in [SAMPLE.to_owned(), format!("\u{feff}{}", SAMPLE.replace('\n', "\r\n")), SAMPLE.replace('\n', "\r")] {
        let page = Page::parsed(&saved);
        assert_eq!(page.markdown(), SAMPLE);
        assert_eq!(
            page.0.to_plain_text().unwrap(),
            "Plan\nSome bold, slanted and fixed words in a map\none\ntwo\ninner\ndone\nopen\na < b\n\nc\n\nk\tv\n1\tx|y"
        );
        let html = page.0.to_html().unwrap();
        assert!(
            html.contains("<ol start=\"3\"><li><p>one</p></li><li><p>two</p><ul><li><p>inner</p></li></ul></li></ol>"),
            "{html}"
        );
        assert!(html.contains("a &lt; b\n\nc</code></pre><hr><table><tr><th><p>k</p></th>"), "{html}");
    }
}

#[test]
fn footnotes_and_front_matter_keep_their_text() {
    for (saved, read) in [
        ("So[^1].\n\n[^1]: Ibid.\n", "So\\[^1\\].\n\n\\[^1\\]: Ibid.\n"),
        ("[^a]: *One*\n\n    Two\n[^b]:\n\nEnd", "\\[^a\\]: *One*\n\nTwo\n\n\\[^b\\]:\n\nEnd\n"),
        ("[^up](/a)\n", "[^up](/a)\n"),
        ("---\ntitle: Plan\n\ntags: [a]\n---\nText", "```yaml\ntitle: Plan\n\ntags: [a]\n```\n\nText\n"),
        ("\u{feff}+++\r\n# Hugo\r\ndraft = true\r\n+++", "```toml\n# Hugo\ndraft = true\n```\n"),
        ("---\nPlan\n---\n", "___\n\n## Plan\n"),
        ("---\nTo: all\n", "___\n\nTo: all\n"),
        ("A\n\n---\nTo: all\n---\n", "A\n\n___\n\n## To: all\n"),
    ] {
        assert_eq!(Page::parsed(saved).markdown(), read, "{saved:?}");
        assert_eq!(Page::parsed(read).markdown(), read, "{saved:?}");
    }
}

const SIGNS: [&str; 40] = [
    "a", "b", "1", "2.", " ", "  ", "\t", "\u{a0}", "*", "**", "_", "`", "~~", "#", "-", "+", "=", ">", "<", "<b>",
    "&", "&amp;", "\\", "|", "[", "]", "(", ")", "!", ":", "'", "\"", "---", "```", "[x]", "é", "漢", "🌍", "<br>",
    "</span>",
];

fn noise(random: &mut Gen, signs: &[&str], most: usize) -> String {
    (0..*random.choose(&Vec::from_iter(1..=most)).unwrap()).map(|_| *random.choose(signs).unwrap()).collect()
}

#[test]
fn any_text_with_any_marks_comes_back_from_its_markdown() {
    let random = &mut Gen::from_size_and_seed(9, 1);
    for _ in 0..few_or_full(300, 1_000) {
        let content = Vec::from_iter((0..*random.choose(&[1, 2, 3, 5]).unwrap()).map(|_| {
            let mut marks = json!({});
            for key in
                noise(random, &["bold ", "italic ", "code ", "strike ", "link ", " ", " ", " "], 2).split_whitespace()
            {
                marks[key] = if key == "link" {
                    json!({ "href": format!("/{}", noise(random, &SIGNS, 2)) })
                } else {
                    json!(true)
                };
            }
            let text = noise(random, &SIGNS, 3);
            match random.choose(&[0, 1, 2, 3, 3, 3, 3, 3, 3]).unwrap() {
                0 => json!({ "marks": marks, "embed": { "type": "mention", "label": text } }),
                1 => json!({ "marks": marks, "embed": { "type": "image", "src": "/i", "alt": text } }),
                2 => json!({ "marks": marks, "embed": { "type": "hardBreak" } }),
                _ => json!({ "marks": marks, "text": text }),
            }
        }));
        let places = [
            json!({ "content": content }),
            json!({ "content": content, "attrs": { "type": "heading" } }),
            json!({ "content": content, "attrs": { "path": [["blockquote", "first"], ["bulletList", "first"], ["listItem", "new"]] } }),
            json!({ "content": content, "attrs": { "path": [["taskList", "first"], ["taskItem", "new"]] } }),
            json!({ "content": [{ "rows": [{ "cells": [{ "attrs": { "header": true }, "blocks": [{}, { "content": content }] }] }] }] }),
        ];
        let page = Page::of(&json!([{}, random.choose(&places).unwrap()]));
        assert_eq!(
            Page::parsed(&page.markdown()).blocks().to_string(),
            page.blocks().to_string(),
            "{}",
            page.markdown()
        );
    }
}

#[test]
fn any_markdown_is_taken_and_keeps_its_letters() {
    let random = &mut Gen::from_size_and_seed(9, 2);
    let more = [
        "\n",
        "\n",
        "\n\n",
        "- ",
        "1. ",
        "> ",
        "    ",
        "![",
        "](/)",
        "\n|-|\n",
        "<p>",
        "<em>",
        "\r",
        "[^1]",
        "\n[^1]: ",
        "---\na: b\n",
        "<span data-embed='{\"type\":\"m\"}'>",
    ];
    for _ in 0..few_or_full(300, 1_000) {
        let markdown = noise(random, &[&SIGNS[..], &more].concat(), 20) + "\n\nZ";
        let page = Page::parsed(&markdown);
        assert!(page.0.to_plain_text().unwrap().ends_with('Z'), "{markdown:?}");
        assert!(!page.0.to_html().unwrap().contains("<b>"), "{markdown:?}");
    }
    let repeated = format!("[{}](/{})", "a *b* ".repeat(5_000), "x".repeat(50_000));
    for (markdown, kind) in [(">".repeat(100_000), PlainErrorKind::TooDeep), (repeated, PlainErrorKind::TooLarge)] {
        let (_, refused) = Causal::<RichText>::new().edit(&mut writer(1), |body| body.assign_markdown(None, &markdown));
        assert_eq!(refused.unwrap_err().kind, kind);
    }
}

#[test]
fn a_mended_typo_keeps_comments_mentions_wrappers_and_concurrent_typing() {
    let blocks = |word: &str, added: &[Json], last: &str| {
        let first = json!({ "attrs": { "align": "right", "path": [["callout", "first"]] }, "content": [
            { "text": format!("ask {word} team"), "marks": { "comment:1": { "id": 1 }, "strong": true } },
            { "embed": { "type": "mention", "id": 7, "label": "Ada" } },
        ] });
        json!([&[first], added, &[json!({ "attrs": { "path": [["callout", "more"]] }, "content": last })]].concat())
    };
    let mut page = Page::of(&blocks("teh", &[], "end"));
    let (base, mut offline) = (page.markdown(), page.clone());
    let _ = page.0.edit(&mut writer(3), |body| body.main().insert(18, " now"));
    let (typed, ()) = offline.0.edit(&mut writer(4), |body| body.main().insert(16, "X"));
    let mut page = page.assigned(Some(&base), &base.replace("teh", "the").replace("\nend", "\n- new\n\nend"));
    page.0.merge(typed);
    let item = json!({ "attrs": { "path": [["callout", "more"], ["bullet_list", "first"], ["list_item", "new"]] }, "content": "new" });
    assert_eq!(page.blocks(), Page::of(&blocks("the", &[item], "eXnd now")).blocks());
}

#[test]
fn no_stored_value_becomes_markup_or_a_script() {
    for url in ["javascript:a()", " JaVa\tscript:a()", "data:text/html,x", "data:image/svg+xmlx,x"] {
        let content = json!([{ "text": "<i>", "marks": { "link": { "href": url } } }, { "embed": { "type": "image", "src": url } }]);
        let code = json!({ "attrs": { "type": "codeBlock", "language": "\"><i>" } });
        let quoted = json!({ "content": [{ "embed": { "type": "image", "src": "/\"", "alt": "\"" } }] });
        let page = Page::of(
            &json!([{ "attrs": { "type": "heading", "level": "1 onclick=a()" }, "content": content }, code, quoted]),
        );
        assert_eq!(
            page.0.to_html().unwrap(),
            "<h1>&lt;i&gt;</h1><pre><code></code></pre><p><img src=\"/&quot;\" alt=\"&quot;\"></p>"
        );
    }
}

#[test]
fn plain_text_begins_no_automatic_link() {
    let commented = json!({ "text": "//a.example", "marks": { "comment:1": true } });
    let linked = json!({ "text": "here", "marks": { "link": { "href": "https://www.a.example/@ada" } } });
    for (content, markdown) in [
        (json!("https://a.example/<img src=x>?v=1&t=4"), r"https\://a.example/\<img src=x>?v=1\&t=4"),
        (json!("Mail: ada@WWW.a.example, or @ada."), r"Mail: ada\@WWW\.a.example, or @ada."),
        (json!([{ "text": "https:" }, commented]), r"https\://a.example"),
        (json!([linked]), "[here](https://www.a.example/@ada)"),
    ] {
        let page = Page::of(&json!([{ "content": content }]));
        assert_eq!(page.markdown().trim_end(), markdown);
        assert_eq!(Page::parsed(markdown).0.to_plain_text(), page.0.to_plain_text());
    }
}

#[test]
fn an_svg_is_exported_as_an_image_and_not_as_a_link() {
    let url = "data:image/svg+xml;base64,AA";
    let content =
        json!([{ "text": "a", "marks": { "link": { "href": url } } }, { "embed": { "type": "image", "src": url } }]);
    let page = Page::of(&json!([{ "content": content }]));
    assert_eq!(page.0.to_html().unwrap(), format!("<p>a<img src=\"{url}\" alt=\"\"></p>"));
    assert_eq!(page.markdown(), format!("a![]({url})\n"));
}

#[test]
fn a_mended_word_keeps_the_settings_of_its_link() {
    let link = json!({ "link": { "href": "/a", "target": "_blank" } });
    let page = |words: &str| Page::of(&json!([{ "content": [{ "text": "see " }, { "text": words, "marks": link }] }]));
    // The last one keeps no letter of the link.
    for words in ["a green tea", "the black tea", "the green cup", "milk"] {
        let mended = page("the green tea").assigned(None, &format!("see [{words}](/a)"));
        assert_eq!(mended.blocks(), page(words).blocks());
    }
}

/// Paragraphs that begin alike, each with an id, a footnote, and the number of its column or 0.
fn columns(blocks: &[(&str, u8)]) -> Page {
    let block = |(at, &(word, column)): (usize, &(&str, u8))| {
        let (above, mut attrs) =
            (at.checked_sub(1).map_or(0, |at| blocks[at].1), json!({ "id": (word != "new").then_some(word) }));
        if column > 0 {
            attrs["path"] = json!([
                ["columns", if above > 0 { "more" } else { "first" }],
                ["column", if above == column { "more" } else { "new" }]
            ]);
            attrs["column^0.width"] = json!((above != column).then_some(column));
        }
        let note = json!({ "embed": { "type": "note" }, "rows": [{ "cells": [{ "blocks": word }] }] });
        json!({ "attrs": attrs, "content": [{ "text": format!("The {word}") }, note] })
    };
    Page::of(&blocks.iter().enumerate().map(block).collect())
}

#[test]
fn a_paragraph_comes_or_goes_without_a_change_of_the_others() {
    let all = [("ant", 0), ("bee", 0), ("cat", 1), ("dog", 1), ("elk", 2), ("fox", 2), ("gnu", 0)];
    for (at, column) in [0, 0, 0, 1, 1, 2, 0].into_iter().enumerate() {
        for wanted in [[&all[..at], &all[at + 1..]].concat(), [&all[..at], &[("new", column)], &all[at..]].concat()] {
            let got = columns(&all).assigned(None, &columns(&wanted).markdown());
            assert_eq!(got.blocks().to_string(), columns(&wanted).blocks().to_string(), "{wanted:?}");
        }
    }
}

#[test]
fn a_page_of_blocknote_gets_its_own_names() {
    let task = json!({ "type": "checkListItem", "path": [["blockGroup", "first"], ["blockContainer", "new"]] });
    let markdown = "- [x] buy\n\n  - milk\n\n![map](/m.png)\n";
    let page = Page::of(&json!([{ "attrs": task, "content": "buy" }])).assigned(None, markdown);
    let blocks = page.blocks();
    let got =
        json!([blocks[0]["attrs"]["checked"], blocks[1]["attrs"]["type"], blocks[2]["content"][0]["embed"]["url"]]);
    assert_eq!((got, page.markdown().as_str()), (json!([true, "bulletListItem", "/m.png"]), markdown));
}

#[test]
fn assigned_blocks_start_with_a_line_break_and_an_emptied_text_has_no_character() {
    let page = Page::parsed("Monday");
    assert_eq!(page.0.main().text().to_string(), "\nMonday");
    assert_eq!(page.markdown(), "Monday\n");

    let page = page.assigned(None, "");
    assert_eq!(page.0.main().text().to_string(), "");
}

#[test]
fn programs_that_fill_one_empty_text_or_cell_keep_their_blocks_apart() {
    let heading = json!({ "attrs": { "type": "heading" }, "content": "Monday" });
    let paragraph = json!({ "content": "milk" });
    let places: [fn(Json) -> Json; 2] =
        [|blocks| blocks, |blocks| json!([{ "content": [{ "rows": [{ "cells": [{ "blocks": blocks }] }] }] }])];

    for place in places {
        let start = Page::of(&place(json!([])));
        let mut merged = start.clone();
        for (number, block) in [(3, &heading), (4, &paragraph)] {
            let blocks = Value::from_json(&place(json!([block]))).unwrap();
            let (delta, ()) = start.clone().0.edit(&mut writer(number), |body| body.assign(blocks).unwrap());
            merged.0.merge(delta);
        }

        let orders = [json!([heading, paragraph]), json!([paragraph, heading])];
        assert!(orders.map(|blocks| Page::of(&place(blocks)).blocks()).contains(&merged.blocks()));
    }
}
