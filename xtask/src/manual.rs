//! The manual: all pages that links lead to from its index. `cargo xtask test manual` checks the links, and the npm package
//! gets a copy.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

use crate::run::{self, Failure, Outcome};
use crate::sources;
use crate::steps::Verdict;

const INDEX: &str = "docs/README.md";

/// Relative links and their anchors resolve, the index leads to all of `docs/`, and the pages that sources name exist.
pub(crate) fn check() -> Result<Verdict, Failure> {
    let root = run::root();
    let (markdown, others): (Vec<_>, Vec<_>) = sources::all()?.into_iter().partition(|file| file.ends_with(".md"));
    let pages = reachable(markdown.iter().map(String::as_str))?;
    let mut wrong = broken_links(&pages, |path| root.join(path).exists());

    let indexed = reachable([INDEX])?;
    let orphans = pages.keys().filter(|path| path.starts_with("docs") && !indexed.contains_key(*path));
    wrong.extend(orphans.map(|path| format!("{INDEX} does not lead to {}", path.display())));

    for source in others {
        // A file that is no text names no page.
        let text = run::read(&root.join(&source)).unwrap_or_default();
        let gone = named_pages(&text).filter(|page| !root.join(page).exists());
        wrong.extend(gone.map(|page| format!("{source}: there is no {page}")));
    }

    if wrong.is_empty() { Ok(Verdict::Passed) } else { Err(Failure::new(wrong.join("\n"))) }
}

/// Finds the paths of pages in the folder `docs` that a source file mentions.
fn named_pages(source: &str) -> impl Iterator<Item = &str> {
    source.match_indices("docs/").filter_map(|(start, _)| {
        let rest = &source[start..];
        let stem = rest.find(|letter| !matches!(letter, 'a'..='z' | '/' | '-'))?;
        rest[stem..].starts_with(".md").then(|| &rest[..stem + ".md".len()])
    })
}

/// Copies the pages with their folders, so that links between them still work.
pub(crate) fn copy_to(folder: &Path) -> Outcome {
    reachable([INDEX])?.keys().try_for_each(|path| run::write(&folder.join(path), &run::read(&run::root().join(path))?))
}

/// The paths of all pages, from the root.
pub(crate) fn pages() -> Result<Vec<PathBuf>, Failure> {
    Ok(reachable([INDEX])?.into_keys().collect())
}

/// These pages and all that their links lead to, by their paths from the root.
fn reachable<'a>(starts: impl IntoIterator<Item = &'a str>) -> Result<BTreeMap<PathBuf, Page>, Failure> {
    let mut waiting: Vec<PathBuf> = starts.into_iter().map(PathBuf::from).collect();
    let mut pages = BTreeMap::new();
    while let Some(path) = waiting.pop() {
        let file = run::root().join(&path);
        if path.extension().is_some_and(|extension| extension == "md") && file.exists() && !pages.contains_key(&path) {
            let page = Page::parse(&run::read(&file)?);
            waiting.extend(page.links.iter().filter_map(|link| Some(resolve(&path, link)?.0)));
            pages.insert(path, page);
        }
    }
    Ok(pages)
}

fn broken_links(pages: &BTreeMap<PathBuf, Page>, exists: impl Fn(&Path) -> bool) -> Vec<String> {
    let is_there = |(target, anchor): (PathBuf, &str)| match pages.get(&target) {
        Some(page) => anchor.is_empty() || page.anchors.contains(anchor),
        None => exists(&target),
    };
    pages
        .iter()
        .flat_map(|(path, page)| page.links.iter().map(move |link| (path, link)))
        .filter(|(path, link)| !resolve(path, link).is_some_and(is_there))
        .map(|(path, link)| format!("{}: there is no {link}", path.display()))
        .collect()
}

/// The path and anchor that a link on this page leads to; none if it leaves the repository.
pub(crate) fn resolve<'a>(page: &Path, link: &'a str) -> Option<(PathBuf, &'a str)> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let mut target = if file.is_empty() { page } else { page.parent()? }.to_path_buf();
    for part in Path::new(file).components() {
        match part {
            Component::Normal(name) => target.push(name),
            Component::CurDir => {}
            Component::ParentDir => target = target.parent()?.to_path_buf(),
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some((target, anchor))
}

#[derive(Default)]
struct Page {
    /// Only those without a scheme.
    links: Vec<String>,
    anchors: BTreeSet<String>,
}

impl Page {
    fn parse(markdown: &str) -> Self {
        let (mut page, mut heading) = (Self::default(), String::new());
        for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) if !dest_url.contains(':') => {
                    page.links.push(dest_url.into_string());
                }
                Event::Start(Tag::Heading { .. }) => heading.clear(),
                Event::Text(text) | Event::Code(text) => heading.push_str(&text),
                Event::End(TagEnd::Heading(_)) => page.add_anchor(&heading),
                _ => {}
            }
        }
        page
    }

    /// As GitHub spells it: lower case, without punctuation, and with a number if it is taken.
    fn add_anchor(&mut self, heading: &str) {
        let mut plain = heading.to_lowercase().replace(' ', "-");
        plain.retain(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_'));
        let mut spellings = std::iter::once(plain.clone()).chain((1..).map(|number| format!("{plain}-{number}")));
        let free = spellings.find(|anchor| !self.anchors.contains(anchor));
        self.anchors.extend(free);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_broken(markdown: &str) -> bool {
        let pages = [("guides/a.md", &*format!("# Own\n{markdown}")), ("b.md", "# 1. Why `a_b`?\n# Twice\n# Twice")];
        let pages = pages.map(|(path, text)| (PathBuf::from(path), Page::parse(text))).into();
        !broken_links(&pages, |path| path == Path::new("guides/c.rs")).is_empty()
    }

    #[test]
    fn a_source_names_a_page_by_its_path() {
        let source = "See `docs/internals/testing.md`, and the folder docs/guides.";
        assert_eq!(Vec::from_iter(named_pages(source)), ["docs/internals/testing.md"]);
    }

    #[test]
    fn a_link_needs_its_file_and_its_heading() {
        for link in ["#own", "../b.md", "../b.md#1-why-a_b", "../b.md#twice-1", "./c.rs", "https://example.org"] {
            assert!(!is_broken(&format!("[x]({link})")), "{link}");
        }
        for link in ["#twice", "b.md", "../b.md#twice-2", "../../b.md", "/c.rs"] {
            assert!(is_broken(&format!("[two\nlines]({link})")), "{link}");
        }
        assert!(!is_broken("`[code](none)`"));
    }
}
