//! Adapts a page of the repository to the site: names of the API become links, and the files that it links to come along.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

use super::api::Api;
use crate::manual::resolve;
use crate::run::{self, Failure};

#[derive(Default)]
struct Adapted {
    markdown: String,
    /// Each file that it links to, and the path of its copy.
    files: Vec<(PathBuf, PathBuf)>,
    api_links: BTreeSet<String>,
}

/// Returns how many links into the API docs the page has got.
pub(super) fn write(path: &Path, api: &Api, site: &Path) -> Result<usize, Failure> {
    let Adapted { markdown, files, api_links } = adapt(path, &run::read(&run::root().join(path))?, api);
    run::write(&site.join(path), &markdown)?;
    for (file, copy) in files {
        let copy = site.join(copy);
        // That makes its folder.
        run::write(&copy, "")?;
        run::copy(&run::root().join(file), &copy)?;
    }
    Ok(api_links.len())
}

fn adapt(path: &Path, markdown: &str, api: &Api) -> Adapted {
    let is_about_javascript = path.iter().any(|folder| folder == "web" || folder == "crdt-wasm");
    let root = "../".repeat(path.iter().count() - 1);
    let (mut page, mut copied, mut links_and_headings) = (Adapted::default(), 0, 0);
    for (event, range) in Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter() {
        let source = &markdown[range.clone()];
        let other_file = |link: &str| {
            let file = resolve(path, link).filter(|_| !link.contains(':'))?.0;
            file.extension().is_none_or(|extension| extension != "md").then_some(file)
        };
        let replacement = match event {
            Event::Start(Tag::Image { dest_url, .. }) => {
                page.files.extend(other_file(&dest_url).map(|file| (file.clone(), file)));
                None
            }
            Event::Start(Tag::Link { dest_url, .. }) => {
                links_and_headings += 1;
                other_file(&dest_url).zip(source.rsplit_once("](")).map(|(file, (text, _))| {
                    if run::root().join(&file).is_dir() {
                        return text[1..].to_owned();
                    }
                    // A browser would download a source file under its own name.
                    let copy = format!("{}.txt", file.to_string_lossy().replace('\\', "/"));
                    page.files.push((file, PathBuf::from(&copy)));
                    format!("{text}]({root}{copy})")
                })
            }
            Event::Start(Tag::Heading { .. }) => {
                links_and_headings += 1;
                None
            }
            Event::End(TagEnd::Link | TagEnd::Heading(_)) => {
                links_and_headings -= 1;
                None
            }
            Event::Code(code) if links_and_headings == 0 => api
                .find(&code, is_about_javascript)
                .filter(|target| page.api_links.insert(target.clone()))
                .map(|target| format!("[{source}]({root}{target})")),
            _ => None,
        };
        if let Some(replacement) = replacement {
            page.markdown += &markdown[copied..range.start];
            page.markdown += &replacement;
            copied = range.end;
        }
    }
    page.markdown += &markdown[copied..];
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    fn adapted(path: &str, markdown: &str) -> String {
        let mut api = Api::default();
        api.rust.insert("Doc".into(), "r.html".into());
        api.javascript.extend([("Doc".into(), "j.html".into()), ("createDoc".into(), "c.html".into())]);
        adapt(Path::new(path), markdown, &api).markdown
    }

    #[test]
    fn the_first_mention_of_a_name_leads_to_the_api_of_the_language_of_the_page() {
        let text = "# `Doc`\n[`Doc`](b.md) `Doc<S>` `Doc` `createDoc()`";
        assert_eq!(
            adapted("docs/A.md", text),
            "# `Doc`\n[`Doc`](b.md) [`Doc<S>`](../r.html) `Doc` [`createDoc()`](../c.html)"
        );
        assert_eq!(adapted("docs/guides/web/A.md", "`Doc`"), "[`Doc`](../../../j.html)");
    }

    #[test]
    fn a_source_file_is_shown_as_text_and_a_folder_is_no_link() {
        let text = "[a](../xtask/Cargo.toml), [b](../xtask), [c](https://example.org/c.rs)";
        assert_eq!(adapted("docs/A.md", text), "[a](../xtask/Cargo.toml.txt), b, [c](https://example.org/c.rs)");
    }
}
