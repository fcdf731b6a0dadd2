//! Threads of comments: no server shows a reply without the comment that it answers.
//!
//! Ben reads a question at one server, and his reply goes to another one that is cut off. His session makes the reply wait
//! for the question. Replies that do not depend on it go on.

use std::error::Error;
use std::time::Duration;

use crdt_core::types::map::LwwMap;
use crdt_examples::trio::{PATIENCE, SOON, Trio};
use crdt_sync::drive::WriteError;
use crdt_sync::service::*;

/// The key of a reply is that of its parent, a slash and its own id. So the order of the keys is that of the threads.
type Comments = LwwMap<String, String>;
type Outcome<T> = Result<T, Box<dyn Error>>;

pub(crate) fn main() -> Outcome<()> {
    let mut servers = Trio::<Comments>::open("comments")?;
    post(&servers[1], look(&servers[1])?, "ada", "The bridge is open.", PATIENCE)?;
    servers.settle()?;

    servers.cut(3);
    post(&servers[1], look(&servers[1])?, "ada/cleo", "For bikes too?", PATIENCE)?;
    let ben = look(&servers[1])?;
    println!("server 3 is cut off");
    println!("  ben answers cleo there: {}", post(&servers[3], ben.clone(), "ada/cleo/ben", "Yes.", SOON)?);
    println!("  dan answers ada there: {}", post(&servers[3], look(&servers[3])?, "ada/dan", "At last!", PATIENCE)?);

    servers.join(3)?;
    println!("it is back, and ben tries again: {}", post(&servers[3], ben, "ada/cleo/ben", "Yes.", PATIENCE)?);
    look(&servers[3])?;
    servers.settle()?;
    servers[2].read(|comments| {
        for (key, text) in comments.iter() {
            println!("{}{text}", "  ".repeat(key.matches('/').count()));
        }
    });
    Ok(())
}

/// A user loads the page, and gets a cookie that says what was on it.
fn look(server: &Node<Comments>) -> Outcome<Token> {
    let mut session = server.session()?;
    let whole = session.read(Level::session(), PATIENCE, |comments| {
        comments.iter().filter_map(|(key, _)| key.rsplit_once('/')).all(|(parent, _)| comments.contains_key(parent))
    });
    assert!(whole.wait()?.value, "every reply has its parent");
    Ok(session.token().wait()?)
}

fn post(server: &Node<Comments>, cookie: Token, key: &str, text: &str, within: Duration) -> Outcome<&'static str> {
    let stamp = server.stamp();
    match server.resume(cookie)?.edit(within, |comments| comments.insert(stamp, key, text)).wait() {
        Ok(()) => Ok("posted"),
        Err(WriteError::NotYet { .. }) => Ok("not yet"),
        Err(error) => Err(error.into()),
    }
}
