//! Model versions: one release follows another, and a conversation never falls back to an older model.

use std::assert_matches;
use std::time::Duration;

use crdt_examples::trio::{PATIENCE, SOON, Trio};
use crdt_sync::drive::{CommitError, ReadError};
use crdt_sync::service::*;

use super::lab::{Lab, Outcome, decide};

pub(crate) fn run(servers: &mut Trio<Lab>) -> Outcome<String> {
    decide(&servers[1], "version", None, 1, PATIENCE)?;
    servers.settle()?;
    let mut ada = servers[1].session()?.token().wait()?;
    let mut ben = ada.clone();

    servers.cut(3);
    decide(&servers[1], "version", Some(1), 2, PATIENCE)?;
    let rival = decide(&servers[2], "version", Some(1), 3, PATIENCE);
    assert_matches!(rival, Err(CommitError::Refused(_)), "only one release replaces version 1: {rival:?}");

    assert_eq!(serve(&servers[1], &mut ada, PATIENCE)?, Some(2));
    assert_eq!(serve(&servers[3], &mut ada, SOON)?, None, "ada has talked to version 2");
    assert_eq!(serve(&servers[3], &mut ben, SOON)?, Some(1), "ben has not");

    servers.join(3)?;
    assert_eq!(serve(&servers[3], &mut ada, PATIENCE)?, Some(2));
    Ok("in the cut, version 1 answers only users who have not met version 2".to_owned())
}

/// Returns the version that answers the user, or `None` if the user has to try another server.
fn serve(server: &Node<Lab>, cookie: &mut Token, within: Duration) -> Outcome<Option<u64>> {
    let mut session = server.resume(cookie.clone())?;
    let version = match session.read(Level::sequential(), within, |lab| lab.decided().get("version").copied()).wait() {
        Err(ReadError::NotYet { .. }) => None,
        read => read?.value,
    };
    *cookie = session.token().wait()?;
    Ok(version)
}
