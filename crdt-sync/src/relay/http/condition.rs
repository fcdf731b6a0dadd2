//! Entity tags, and the conditional requests of RFC 9110.
//!
//! A document's tag is a hash of its live dots. The field in which the library lists the voters is left out of it.

use crdt_core::Document;
use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore as _;
use hyper::HeaderMap;
use serde::{Deserialize, Serialize};

use super::reply::Reply;
use crate::relay::documents::existence::{dots_of_voters, exists};
use crate::relay::documents::versions::State;

/// The relay has no exact time of a change, no ranges and no locks.
const UNSUPPORTED: [&str; 4] = ["if-unmodified-since", "if-modified-since", "if-range", "if"];
/// Apache and Caddy append these to the tag of an answer that they compress.
const CODINGS: [&str; 4] = ["-gzip", "-br", "-zstd", "-deflate"];

/// The facts about a document that conditions test: its entity tag, and whether it exists. The field of the voters does
/// not count.
#[derive(Clone, Default)]
pub(super) struct Current {
    /// A hash of the live dots. So all replicas with the same entries have the same one.
    tag: String,
    exists: bool,
}

impl Current {
    /// Computes the tag and the existence of a document from its whole state.
    pub(super) fn of(state: &State) -> Self {
        Self { tag: tag(&state.live(), &dots_of_voters(state)), exists: exists(state) }
    }

    /// Computes the tag and the existence of a document from its data alone, as inside a read or a commit. Data without
    /// entries does not tell an emptied document from a new one, so the caller says whether it `has_existed`.
    pub(super) fn of_data(data: Option<&Document>, has_existed: bool) -> Self {
        let mut live = DotSet::new();
        let voters = data.map_or_default(dots_of_voters);
        if let Some(data) = data {
            data.visit(&mut |dots, _| _ = live.insert_dots(dots));
        }
        Self { tag: tag(&live, &voters), exists: has_existed || live.len() > voters.len() }
    }

    pub(super) fn exists(&self) -> bool {
        self.exists
    }

    /// Returns true if the document exists in the state `now`, and still has this tag. A read that has found no entries
    /// calls this to tell an emptied document from a missing one, which gets a 404.
    pub(super) fn is_emptied(&self, now: &State) -> bool {
        exists(now) && Self::of(now).tag == self.tag
    }

    pub(super) fn into_tag(self) -> String {
        self.tag
    }
}

fn tag(live: &DotSet, voters: &DotSet) -> String {
    format!("\"{:016x}\"", live.difference(voters).digest())
}

/// Each list has tags as the relay gave them out, or `*`.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Condition {
    if_match: Option<Vec<String>>,
    if_none_match: Option<Vec<String>>,
}

impl Condition {
    pub(super) fn parse(headers: &HeaderMap) -> Result<Self, Reply> {
        Ok(Self { if_match: tags(headers, "if-match")?, if_none_match: tags(headers, "if-none-match")? })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.if_match.is_none() && self.if_none_match.is_none()
    }

    pub(super) fn check_write(&self, current: &Current) -> Result<(), Reply> {
        let tag = Some(current.tag.as_str());
        let holds = if current.exists { self.matches(tag) && !self.excludes(tag) } else { self.if_match.is_none() };
        if holds { Ok(()) } else { Err(failed()) }
    }

    /// Judges the answer to a read. An error has no tag, and is passed on.
    pub(super) fn check_read(&self, reply: Reply) -> Reply {
        match reply.tag() {
            _ if !reply.is_ok() => reply,
            tag if !self.matches(tag) => failed(),
            tag if self.excludes(tag) => reply.not_modified(),
            _ => reply,
        }
    }

    fn matches(&self, tag: Option<&str>) -> bool {
        self.if_match.as_ref().is_none_or(|all| all.iter().any(|given| given == "*" || Some(given.as_str()) == tag))
    }

    fn excludes(&self, tag: Option<&str>) -> bool {
        self.if_none_match.iter().flatten().any(|given| given == "*" || Some(given.trim_start_matches("W/")) == tag)
    }
}

/// Refuses a write with a condition that nobody would evaluate.
pub(super) fn refuse_unsupported(headers: &HeaderMap, has_tag: bool) -> Result<(), Reply> {
    let of_tags: &[&str] = if has_tag { &[] } else { &["if-match", "if-none-match"] };
    // `If-Match` replaces it.
    let is_replaced = |name: &str| name == "if-unmodified-since" && headers.contains_key("if-match");
    let found =
        of_tags.iter().copied().chain(UNSUPPORTED).find(|name| headers.contains_key(*name) && !is_replaced(name));
    match found {
        Some(name) => Err(Reply::bad(format_args!("this request cannot evaluate the header `{name}`"))),
        None => Ok(()),
    }
}

pub(super) fn failed() -> Reply {
    Reply::problem(412, "precondition_failed", "`If-Match` or `If-None-Match` does not hold; read the document again")
}

/// Parses all lines of the header `name` into one list of tags. Returns `None` if the request lacks it, and a 400 if it
/// is malformed.
fn tags(headers: &HeaderMap, name: &str) -> Result<Option<Vec<String>>, Reply> {
    if !headers.contains_key(name) {
        return Ok(None);
    }
    let lines = headers.get_all(name).iter().map(|line| String::from_utf8_lossy(line.as_bytes()));
    let malformed = || Reply::bad(format_args!("`{name}` must be `*`, or tags in double quotes"));
    parse_tag_list(&Vec::from_iter(lines).join(",")).map(Some).ok_or_else(malformed)
}

/// Parses the value of `If-Match` or `If-None-Match` into quoted tags, or `*`. Returns `None` if it is malformed or
/// empty. A tag may have commas in it.
///
/// A proxy that compresses an answer makes its tag weak, or appends to it. This undoes both, also for `If-Match`, which RFC 9110
/// compares strongly: the relay's tags name the data and not its bytes, so such a tag is as exact as before.
fn parse_tag_list(mut text: &str) -> Option<Vec<String>> {
    if text.trim() == "*" {
        return Some(vec!["*".to_owned()]);
    }
    let mut all = Vec::new();
    loop {
        text = text.trim_start_matches([' ', '\t', ',']);
        if text.is_empty() {
            return Some(all).filter(|all| !all.is_empty());
        }
        let (tag, rest) = text.trim_prefix("W/").strip_prefix('"')?.split_once('"')?;
        all.push(format!("\"{}\"", CODINGS.iter().find_map(|coding| tag.strip_suffix(coding)).unwrap_or(tag)));
        text = rest;
    }
}
