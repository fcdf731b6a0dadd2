//! Clients that move between a page and a native replica.

use crdt_core::clocks::DotSet;
use crdt_core::codec::decode;
use crdt_core::{Causal, Document, ReplicaId};
use crdt_sync::consistency::Guarantees;
use crdt_sync::sans_io::{Now, Replica, Session, Steady, Wall};
use crdt_sync::store::Loaded;
use crdt_sync::{Config, Durability, ScopeId, Token};

use crate::page::{MEMORY, Page, answer, ok, value};

const LWW: u32 = 5;
/// Above all that a replica has made: the client only reads.
const READS: f64 = 9_007_199_254_740_991.0;

// The first byte of an answer: success, or a `Code` of `src/tables.rs`.
const ACCEPTED: u8 = 0;
const BAD_BYTES: u8 = 5;
const TOO_LARGE: u8 = 7;
const WRONG_DOCUMENT: u8 = 11;
const UNAVAILABLE: u8 = 14;

// The outcomes of calls, as `End` in `src/tables.rs` numbers them.
const HERE: u8 = 0;
const UNKNOWN: u8 = 5;

// Whom `acknowledge` waits for.
const MAJORITY: f64 = -1.0;
const ONE_PEER: f64 = 1.0;

fn seen(page: &Page, token: &str, before: f64) -> String {
    let seen = answer(crdt_wasm::seen(page.doc, token.as_bytes(), before, page.now, 1.79e12 + page.now));
    String::from_utf8(seen[9..].to_vec()).unwrap()
}

#[test]
fn a_token_leads_from_a_native_replica_to_a_page_and_back_byte_for_byte() {
    let now = Now { steady: Steady(1_000), wall: Wall(1_790_000_001_000) };
    let mut config = Config::new(ScopeId::from_bytes([7; 16]));
    config.durability = Durability::Memory;
    let mut native =
        Replica::<Document>::open(Loaded::default(), config, ReplicaId::from_bytes([9; 16]), [9; 32], now).unwrap();
    let mut session = Session::open(&native, None, Guarantees::ALL).unwrap();
    session.edit(&mut native, now, |document| document.register("title").write("Ada")).unwrap();
    session.read(&mut native, |_| ()).unwrap();
    let text = session.token(&mut native, now).0.to_string();

    let mut page = Page::open(1, MEMORY);
    ok(crdt_wasm::ask(page.doc, text.as_bytes(), 0, -1.0, 100.0, page.now, 1.79e12 + page.now));
    assert!(page.poll().answers.is_empty(), "the page lacks what the client has seen");
    page.merge(&native.state().encode()).unwrap();
    assert_eq!(page.poll().answers, [HERE]);
    assert_eq!(seen(&page, &text, READS), text, "it has seen the same, and the same bytes say so");

    page.begin();
    ok(crdt_wasm::write(page.doc, page.field(0, "title", LWW), &value("Ada L.")));
    page.commit();
    let text = seen(&page, &text, 0.0);
    let mut session = Session::open(&native, Some(text.parse().unwrap()), Guarantees::ALL).unwrap();
    session.read(&mut native, |_| ()).unwrap_err();
    let state: Causal<Document> = decode(&page.state()).unwrap();
    native.merge_outside(&state.delta_since(&DotSet::new()), &DotSet::new(), now).unwrap();
    session.read(&mut native, |_| ()).unwrap();
    assert_eq!(text.parse::<Token>().unwrap().to_string(), text);
}

#[test]
fn what_is_no_token_of_this_document_is_refused() {
    let page = Page::open(1, MEMORY);
    let empty = seen(&page, "", READS);
    let join = |token: &[u8]| crdt_wasm::join(page.doc, token, empty.as_bytes())[0];
    let elsewhere = Token::new(ScopeId::from_bytes([8; 16])).to_string();

    assert_eq!(join(empty.as_bytes()), ACCEPTED);
    assert_eq!(join(b""), ACCEPTED, "no bytes stand for a client that has seen nothing");
    assert_eq!(join(b"x"), BAD_BYTES);
    assert_eq!(join(&[0xff]), BAD_BYTES, "a token is UTF-8");
    assert_eq!(join(elsewhere.as_bytes()), WRONG_DOCUMENT);
    assert_eq!(join(&[b'A'; 5_000]), TOO_LARGE);
}

#[test]
fn a_question_is_answered_when_its_time_is_over_and_needs_voters_where_they_decide() {
    let mut page = Page::open(1, MEMORY);
    let acknowledge =
        |page: &Page, ack: f64| crdt_wasm::acknowledge(page.doc, &[], 0.0, ack, 50.0, page.now, 1.79e12 + page.now);
    assert_eq!(acknowledge(&page, MAJORITY), -f64::from(UNAVAILABLE));
    ok(acknowledge(&page, ONE_PEER));
    assert!(page.poll().answers.is_empty());
    page.now += 50.0;
    assert_eq!(page.poll().answers, [UNKNOWN]);
}
