//! Who looks at a page, and at which line. None of it is stored.
//!
//! Three readers are at three servers. One is cut off and scrolls on. The others miss her, and later see only where she is now.

use std::error::Error;
use std::time::Duration;

use crdt_core::types::map::LwwMap;
use crdt_examples::trio::{PATIENCE, Trio};
use crdt_sync::drive::Presence;

/// A name and a line.
type Reader = (String, u32);

const GONE_AFTER: Duration = Duration::from_secs(3);

pub(crate) fn main() -> Result<(), Box<dyn Error>> {
    let mut servers = Trio::<LwwMap<String, String>>::open("presence")?;
    let enter = |server: usize| servers[server].presence::<Reader>(GONE_AFTER);
    let (ada, ben, cleo) = (enter(1)?, enter(2)?, enter(3)?);
    ben.set(("ben".to_owned(), 4))?;
    cleo.set(("cleo".to_owned(), 9))?;
    println!("ada sees {}", wait_for(&ada, "ben at line 4 and cleo at line 9")?);

    servers.cut(3);
    println!("cleo is cut off: ada sees {}", wait_for(&ada, "ben at line 4")?);
    (10..=50).try_for_each(|line| cleo.set(("cleo".to_owned(), line)))?;
    servers.join(3)?;
    println!("cleo is back: ada sees {}", wait_for(&ada, "ben at line 4 and cleo at line 50")?);
    drop(ben);
    println!("ben leaves: ada sees {}", wait_for(&ada, "cleo at line 50")?);

    assert!((1..=3).all(|server| servers[server].received().is_empty()), "presence makes no edit");
    Ok(())
}

/// Waits until a reader sees exactly these others.
fn wait_for(me: &Presence<Reader>, expected: &str) -> Result<String, Box<dyn Error>> {
    let seen = me.until(PATIENCE, |others| {
        let mut names: Vec<_> = others.iter().map(|(_, (name, line))| format!("{name} at line {line}")).collect();
        names.sort();
        Some(names.join(" and ")).filter(|names| names == expected)
    });
    Ok(seen.wait()?.ok_or_else(|| format!("{:?} are here, and not {expected}", me.others()))?)
}
