//! Rendered pages in a cache that is never older than the rule for their data allows.
//!
//! There are three layers: pages in `moka`, the replica of this server, and the voters. A request first brings the replica to
//! its level. Then the change feed throws out each page whose data has changed. All other pages are still right.

use std::error::Error;
use std::time::Duration;

use crdt_core::Value;
use crdt_core::changes::Step;
use crdt_core::types::map::LwwMap;
use crdt_examples::trio::{PATIENCE, SOON, Trio};
use crdt_sync::drive::ReadError;
use crdt_sync::drive::policy::{Policies, Policy, on};
use crdt_sync::feed::{FeedCursor, FeedError};
use crdt_sync::service::*;

/// A page shows all values whose keys begin with its name and a slash.
type Site = LwwMap<String, String>;
type Outcome<T> = Result<T, Box<dyn Error>>;

const PAGES: [&str; 5] = ["inventory", "sessions", "catalog", "recommendations", "analytics"];

pub(crate) fn main() -> Outcome<()> {
    let mut servers = Trio::<Site>::open_with("cache", |config| config.feed_bytes_max = Some(1 << 20))?;
    let policies = Policies::builder()
        .rule(on("inventory"), Policy::new(Level::quorum()))
        .rule(on("sessions"), Policy::new(Level::read_your_writes()))
        .rule(on("catalog"), Policy::new(Level::bounded(Duration::from_mins(5))))
        .otherwise(Policy::new(Level::eventual()))
        .build(&servers[3])?;
    let pages = moka::sync::Cache::new(10_000);
    let mut cache = Cache { server: servers[3].clone(), policies, pages, cursor: FeedCursor::default() };
    let mut visit = |title: &str, cookie: &Token, within| -> Outcome<Vec<String>> {
        let got = PAGES.iter().map(|page| cache.get(page, cookie, within)).collect::<Outcome<Vec<_>>>()?;
        println!("{title}: {}", got.join(", "));
        Ok(got)
    };

    println!("pages: {}", PAGES.join(", "));
    let cookie = write(&servers[1], &PAGES, "old")?;
    servers.settle()?;
    assert_eq!(visit("first visit", &cookie, PATIENCE)?, ["old (miss)"; 5]);
    assert_eq!(visit("second visit", &cookie, PATIENCE)?, ["old (hit)"; 5]);

    servers.cut(3);
    let cookie = write(&servers[1], &PAGES[..4], "new")?;
    let got = visit("cut off, while four change", &cookie, SOON)?;
    assert_eq!(got, ["refused", "refused", "old (hit)", "old (hit)", "old (hit)"], "old only where a rule allows it");

    servers.join(3)?;
    servers.settle()?;
    let got = visit("linked again", &cookie, PATIENCE)?;
    assert_eq!(got, ["new (miss)", "new (miss)", "new (miss)", "new (miss)", "old (hit)"]);
    Ok(())
}

struct Cache {
    server: Node<Site>,
    policies: Policies,
    pages: moka::sync::Cache<String, String>,
    cursor: FeedCursor,
}

impl Cache {
    /// One request at a time: else a page could be put in just after its change was handled.
    fn get(&mut self, page: &str, cookie: &Token, within: Duration) -> Outcome<String> {
        match self.server.resume(cookie.clone())?.with(self.policies.of(page)).read(within, |_| ()).wait() {
            Ok(_) => self.throw_out_changed()?,
            Err(ReadError::Node(error)) => return Err(error.into()),
            Err(_) => return Ok("refused".to_owned()),
        }
        let render =
            |site: &Site| site.iter().filter(|(key, _)| page_of(key) == page).map(|(_, text)| &**text).collect();
        let entry = self.pages.entry_by_ref(page).or_insert_with(|| self.server.read(render));
        Ok(format!("{} ({})", entry.value(), if entry.is_fresh() { "miss" } else { "hit" }))
    }

    fn throw_out_changed(&mut self) -> Outcome<()> {
        match self.server.feed_after(self.cursor, usize::MAX, Duration::ZERO).wait() {
            Ok(entries) => {
                for change in entries.iter().flat_map(|entry| &entry.changes) {
                    if let [Step::Key(Value::Text(key))] = change.path.as_slice() {
                        self.pages.invalidate(page_of(key));
                    }
                }
                self.cursor = entries.last().map_or(self.cursor, |entry| entry.cursor);
            }
            Err(FeedError::StartAnew) => {
                ((), self.cursor) = self.server.feed_start(|_| self.pages.invalidate_all()).wait()?
            }
            Err(error) => return Err(error.into()),
        }
        Ok(self.server.feed_acknowledge(self.cursor).wait()?)
    }
}

fn page_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(page, _)| page)
}

/// A user changes data of these pages, and gets a cookie.
fn write(server: &Node<Site>, pages: &[&str], text: &str) -> Outcome<Token> {
    let (mut session, stamp) = (server.session()?, server.stamp());
    session
        .edit(PATIENCE, |site| pages.iter().for_each(|page| site.insert(stamp, format!("{page}/tea"), text)))
        .wait()?;
    Ok(session.token().wait()?)
}
