//! One name, one owner: three servers hand out user names.
//!
//! Two users want the same name at the same moment, at different servers. Then one server is cut off. It hands out no names,
//! but still takes edits that need no order. At last a server is killed, and the names keep their owners.

use std::error::Error;
use std::time::Duration;

use crdt_core::types::Red;
use crdt_examples::trio::{PATIENCE, SOON, Trio};
use crdt_sync::drive::CommitError;
use crdt_sync::service::*;

fields! {
    struct Site {
        /// Who has which name. `Red`: only commits can write it.
        owners: Red<OrMap<String, MvRegister<String>>>,
        /// Edited by everybody at any time.
        visits: Counter,
    }
}

pub(crate) fn main() -> Result<(), Box<dyn Error>> {
    let mut servers = Trio::<Site>::open("names of users")?;

    let claims = std::thread::scope(|scope| {
        let claims = [(1, "user 1"), (2, "user 2")].map(|(server, user)| {
            let node = &servers[server];
            scope.spawn(move || claim(node, "ada", user, PATIENCE))
        });
        claims.map(|claim| claim.join().expect("a claim does not panic"))
    });
    claims.iter().for_each(|claim| println!("{claim}"));
    assert_eq!(claims.iter().filter(|claim| claim.ends_with("has it")).count(), 1);

    println!("server 3 is cut off");
    servers.cut(3);
    println!("{}", claim(&servers[3], "ben", "user 3", SOON));
    servers[3].edit(|site| site.visits().add(1)).wait()?;
    println!("{}", claim(&servers[1], "ben", "user 4", PATIENCE));

    // An edit would ask nobody, so red data refuses it.
    let by_mistake = servers[1].edit(|site| site.owners().entry("ada").write("user 5")).wait();
    println!("an edit without a commit: {}", by_mistake.expect_err("red data is written by commits alone"));

    println!("server 3 is back");
    servers.join(3)?;
    // The server that gave the name away is killed, and the name stays taken.
    servers.restart(1)?;
    println!("{}", claim(&servers[3], "ben", "user 3", PATIENCE));
    for server in 1..=3 {
        let owners = servers[server].read_at(Level::linearizable(), PATIENCE, |site| {
            site.owners().iter().map(|(name, owner)| (name.clone(), owner.values().len())).collect::<Vec<_>>()
        });
        assert_eq!(owners.wait()?.value, [("ada".to_owned(), 1), ("ben".to_owned(), 1)]);
    }
    Ok(())
}

/// Gives a name to a user, if nobody has it.
fn claim(server: &Node<Site>, name: &str, user: &str, within: Duration) -> String {
    let claimed = server.commit(within, |site| {
        if site.owners().get(name).is_some() {
            return Err("it is taken");
        }
        site.owners().entry(name).write(user);
        Ok(())
    });
    match claimed.wait() {
        Ok(()) => format!("  {name}: {user} has it"),
        Err(CommitError::NoMajority) => format!("  {name}: {user} has to wait, as most servers can't be reached"),
        Err(error) => format!("  {name}: not for {user}: {error}"),
    }
}
