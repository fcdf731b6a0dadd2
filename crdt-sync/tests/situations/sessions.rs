//! Clients that move between servers: what they may rely on, told as the stories that the literature tells.

use crdt_core::ReplicaId;
use crdt_core::clocks::Dot;
use crdt_sync::consistency::Guarantees;
use crdt_sync::sans_io::{Outcome, Session, SessionError};
use crdt_sync::{Event, Token};

use crate::net::Net;

fn open(net: &Net, at: usize, token: Option<Token>) -> Session {
    Session::open(&net.replicas[at].0, token, Guarantees::ALL).unwrap()
}

fn insert(net: &mut Net, session: &mut Session, at: usize, tag: &str) -> Result<(), SessionError> {
    let now = net.now();
    let edited = session.edit(&mut net.replicas[at].0, now, |shop| shop.tags().insert(tag));
    net.drain();
    edited.map(drop)
}

fn remove(net: &mut Net, session: &mut Session, at: usize, tag: &str) {
    let now = net.now();
    session.edit(&mut net.replicas[at].0, now, |shop| shop.tags().remove(tag)).unwrap();
    net.drain();
}

fn sees(net: &mut Net, session: &mut Session, at: usize, tag: &str) -> Result<bool, SessionError> {
    session.read(&mut net.replicas[at].0, |shop| shop.tags().contains(tag)).map(|(sees, _)| sees)
}

/// The client leaves a server with its token.
fn leave(net: &mut Net, mut session: Session, at: usize) -> Option<Token> {
    net.pass(50);
    let now = net.now();
    Some(session.token(&mut net.replicas[at].0, now).0)
}

fn is_refused<T>(outcome: &Result<T, SessionError>) -> bool {
    matches!(outcome, Err(SessionError::NotYet(missing)) if !missing.is_empty())
}

/// Three servers that know the same tag, and are cut off from each other.
fn servers(tag: &str) -> Net {
    let mut net = Net::new(3);
    [(0, 1), (1, 2)].into_iter().for_each(|(one, other)| net.link(one, other));
    net.edit(0, |shop| {
        shop.tags().insert(tag);
    });
    net.pass(15_000);
    [(0, 1), (1, 2)].into_iter().for_each(|(one, other)| net.cut(one, other));
    net
}

fn connect(net: &mut Net, one: usize, other: usize) {
    net.link(one, other);
    net.pass(1_000);
}

#[test]
fn nobody_sees_the_photo_who_was_taken_off_the_list_before_it() {
    let mut net = servers("boss");
    let mut session = open(&net, 0, None);
    remove(&mut net, &mut session, 0, "boss");
    let token = leave(&mut net, session, 0);
    let mut session = open(&net, 1, token);
    assert!(is_refused(&insert(&mut net, &mut session, 1, "photo")), "the list is still the old one here");
    connect(&mut net, 0, 1);
    insert(&mut net, &mut session, 1, "photo").unwrap();
    connect(&mut net, 1, 2);
    let tags = net.replicas[2].0.state().tags();
    assert!(tags.contains("photo") && !tags.contains("boss"));
}

#[test]
fn who_removes_what_is_gone_already_does_not_see_it_again_elsewhere() {
    let mut net = servers("boss");
    net.edit(0, |shop| _ = shop.tags().remove("boss"));
    let mut session = open(&net, 0, None);
    remove(&mut net, &mut session, 0, "boss");
    let token = leave(&mut net, session, 0);
    let mut session = open(&net, 1, token);
    assert!(is_refused(&sees(&mut net, &mut session, 1, "boss")));
    connect(&mut net, 0, 1);
    assert_eq!(sees(&mut net, &mut session, 1, "boss"), Ok(false));
}

#[test]
fn a_reply_comes_after_the_post_that_it_answers() {
    let mut net = servers("rules");
    net.edit(0, |shop| {
        shop.tags().insert("post");
    });
    connect(&mut net, 0, 1);
    let mut session = open(&net, 1, None);
    assert_eq!(sees(&mut net, &mut session, 1, "post"), Ok(true));
    let token = leave(&mut net, session, 1);
    let mut session = open(&net, 2, token);
    assert!(is_refused(&insert(&mut net, &mut session, 2, "reply")));
    connect(&mut net, 1, 2);
    assert_eq!(insert(&mut net, &mut session, 2, "reply"), Ok(()));
}

#[test]
fn a_comment_that_was_deleted_before_a_users_eyes_does_not_come_back() {
    let mut net = servers("comment");
    let mut session = open(&net, 0, None);
    assert_eq!(sees(&mut net, &mut session, 0, "comment"), Ok(true));
    net.edit(0, |shop| {
        shop.tags().remove("comment");
    });
    assert_eq!(sees(&mut net, &mut session, 0, "comment"), Ok(false));
    let token = leave(&mut net, session, 0);
    let mut session = open(&net, 1, token);
    assert!(is_refused(&sees(&mut net, &mut session, 1, "comment")));
    connect(&mut net, 0, 1);
    assert_eq!(sees(&mut net, &mut session, 1, "comment"), Ok(false));
}

#[test]
fn a_write_survives_the_death_of_its_server_if_the_token_waited_for_the_disk() {
    let mut net = servers("rules");
    let mut session = open(&net, 0, None);
    insert(&mut net, &mut session, 0, "kept").unwrap();
    let token = leave(&mut net, session, 0);
    net.restart(0, 90);
    let mut session = open(&net, 0, token);
    assert_eq!(sees(&mut net, &mut session, 0, "kept"), Ok(true));

    // Nobody may have this one: its ticket was never durable. Tickets count anew since the restart.
    net.events[0].clear();
    insert(&mut net, &mut session, 0, "lost").unwrap();
    let now = net.now();
    let (token, ticket) = session.token(&mut net.replicas[0].0, now);
    let is_durable = |event: &Event| matches!(event, Event::Durable(reached) if *reached >= ticket);
    assert!(!net.events[0].iter().any(is_durable));
    net.restart(0, 91);
    let mut session = open(&net, 0, Some(token));
    assert!(is_refused(&sees(&mut net, &mut session, 0, "lost")));
}

#[test]
fn the_last_edit_of_a_retired_replica_may_be_given_up() {
    let mut net = servers("rules");
    let gone = ReplicaId::from_u128(3);
    let mut session = open(&net, 2, None);
    insert(&mut net, &mut session, 2, "heard by nobody").unwrap();
    let mut token = leave(&mut net, session, 2).unwrap();
    let now = net.now();
    net.replicas[0].0.retire(gone, now).unwrap();
    net.drain();
    let call = net.replicas[0].0.wait_for(&token.dots(), now.steady, now);
    net.drain();
    let is_given_up = |event: &Event| matches!(event, Event::Answered { call: of, outcome: Outcome::NotYet { retired: true, .. } } if *of == call);
    assert!(net.events[0].iter().any(is_given_up), "{:?}", net.events[0].last());
    assert!(token.forget(Dot::new(gone, token.dots().last(gone)).unwrap()));
    let mut session = open(&net, 0, Some(token));
    assert_eq!(sees(&mut net, &mut session, 0, "rules"), Ok(true));
}

#[test]
fn a_client_that_has_seen_nothing_is_answered_at_once_where_nothing_is() {
    let mut net = Net::new(1);
    let mut session = open(&net, 0, None);
    assert_eq!(sees(&mut net, &mut session, 0, "anything"), Ok(false));
    let token = leave(&mut net, session, 0).unwrap();
    assert!(token.dots().is_empty());
}

/// `session.test.mjs` of the npm package has the same text.
#[test]
fn a_token_has_the_text_that_a_page_gives_it() {
    let dots =
        [Dot::new(ReplicaId::from_u128(0x2823_178b_042a_55af_a44e_8edf_7a2f_4ff0), 1).unwrap()].into_iter().collect();
    let token = Token::of(crdt_sync::ScopeId::named("a document"), &dots, &dots);
    assert_eq!(token.to_string(), "gb9as4X9xOdXcwk2tsB22LEBKCMXiwQqVa-kTo7fei9P8AIAAQ");
}
