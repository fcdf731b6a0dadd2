//! An A/B test: a user gets one variant at every server, and counts once.
//!
//! The variant follows from the user and an agreed salt. The results are sets of users: counters would count a user twice who
//! visits both sides of a cut.

use crdt_examples::random::Random;
use crdt_examples::trio::{PATIENCE, Trio};
use crdt_sync::service::*;

use super::lab::{Lab, Outcome, decide};

pub(crate) fn run(servers: &mut Trio<Lab>) -> Outcome<String> {
    decide(&servers[1], "salt", None, 7, PATIENCE)?;
    servers.settle()?;

    servers.cut(3);
    let (mut users, mut buyers) = ([0; 2], [0; 2]);
    for user in 0..40 {
        let buys = user % 4 == 0;
        let variant = visit(&servers[3], user, buys)?;
        if user % 3 == 0 {
            assert_eq!(visit(&servers[1], user, buys)?, variant, "the same variant on both sides");
        }
        users[variant] += 1;
        buyers[variant] += usize::from(buys);
    }

    servers.join(3)?;
    servers.settle()?;
    let counted = servers[2].read(|lab| {
        let count = |set: &OrSet<u64>| {
            [0, 1].map(|which| set.iter().filter(|user| variant(lab, **user) == Some(which)).count())
        };
        (count(lab.seen()), count(lab.bought()))
    });
    assert_eq!(counted, (users, buyers));
    Ok(format!("{} of {} users buy with A, and {} of {} with B", buyers[0], users[0], buyers[1], users[1]))
}

fn variant(lab: &Lab, user: u64) -> Option<usize> {
    Some(Random::new(lab.decided().get("salt")? ^ user).below(2))
}

fn visit(server: &Node<Lab>, user: u64, buys: bool) -> Outcome<usize> {
    let variant = server.read(|lab| variant(lab, user)).ok_or("the test has not begun")?;
    let noted = server.edit(|lab| {
        lab.seen().insert(user);
        if buys {
            lab.bought().insert(user);
        }
    });
    noted.wait()?;
    Ok(variant)
}
