//! Nodes that run, over loopback.
#![cfg(feature = "drive")]
#![allow(clippy::print_stdout, reason = "what was measured or left out is shown beside the verdict")]

use std::assert_matches;
use std::io::Write as _;
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crdt_core::clocks::DotSet;
use crdt_core::{OrSet, ReplicaId};
use crdt_sync::access::{Authorise, RefuseReason};
use crdt_sync::drive::{Node, NodeError, blocking};
use crdt_sync::internal::messages::{FrameReader, FrameWriter, Message, Open};
use crdt_sync::sans_io::{EditError, LinkKind};
use crdt_sync::{Config, Limits, MemoryStorage, ScopeId};

#[cfg(feature = "relay")]
mod admission;
#[cfg(feature = "relay")]
mod alone;
mod backup;
#[cfg(feature = "relay")]
mod channels;
#[cfg(all(feature = "relay", unix))]
mod closed;
mod closures;
mod commits;
#[cfg(all(feature = "documents", feature = "relay"))]
mod documents;
#[cfg(feature = "relay")]
mod elected;
#[cfg(feature = "relay")]
mod endpoint;
#[cfg(all(feature = "engine-nats", feature = "relay"))]
mod engine;
mod expiry;
#[cfg(all(feature = "feed", feature = "redb"))]
mod feed;
mod follow;
mod health;
mod hidden;
mod kill;
mod leases;
mod levels;
#[cfg(all(feature = "relay", unix))]
mod load;
#[cfg(feature = "documents")]
mod mapping;
mod members;
mod merge;
#[cfg(feature = "documents")]
mod migrations;
#[cfg(all(feature = "relay", unix))]
mod operator;
#[cfg(feature = "relay")]
mod peers;
#[cfg(feature = "policy")]
mod policy;
mod presence;
#[cfg(all(feature = "relay", unix))]
mod printed;
mod proxy;
#[cfg(feature = "relay")]
mod ranks;
#[cfg(feature = "relay")]
mod relay;
#[cfg(feature = "engine")]
mod rides;
#[cfg(feature = "relay")]
mod rights;
#[cfg(all(feature = "relay", unix))]
mod roam;
#[cfg(all(feature = "relay", unix))]
mod scale;
#[cfg(feature = "relay")]
mod seats;
#[cfg(feature = "tcp")]
mod slow_lines;
#[cfg(all(feature = "websocket", unix))]
mod transport;
#[cfg(feature = "documents")]
mod unreadable;
#[cfg(feature = "relay")]
mod voters;
#[cfg(feature = "tcp")]
mod workers;

type Names = OrSet<String>;

fn config() -> Config {
    Config::new(ScopeId::from_bytes([3; 16]))
}

fn node() -> Node<Names> {
    Node::open(MemoryStorage::new(), config()).unwrap()
}

fn soon(mut done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !done() {
        assert!(start.elapsed() < Duration::from_mins(1), "not even after {:?}", start.elapsed());
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn digest(node: &Node<Names>) -> u128 {
    node.read_causal(crdt_core::Causal::content_digest)
}

#[test]
fn two_nodes_meet_over_blocking_tcp() {
    let (a, b) = (node(), node());
    a.edit(|set| set.insert("before")).wait().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&a, listener).unwrap();
    let connection = blocking::connect(&b, address).unwrap();
    soon(|| b.read(|set| set.contains("before")));
    b.edit(|set| set.insert("after")).wait().unwrap();
    assert!(b.spread(1, Duration::from_mins(1)).wait(), "the peer says that it has it");
    assert!(a.read(|set| set.contains("after")), "and it has");

    drop(connection);
    a.edit(|set| set.insert("apart")).wait().unwrap();
    assert!(!a.spread(1, Duration::from_millis(100)).wait(), "nobody can have it");
    let _again = blocking::connect(&b, address).unwrap();
    soon(|| b.read(|set| set.contains("apart")));
    assert_eq!(digest(&a), digest(&b));
}

#[test]
fn what_one_repair_sends_at_once_does_not_count_as_a_peer_that_does_not_read() {
    let small = || {
        let limits = Limits { link_bytes_max: 10_000, flush_bytes: 4_000, ..Limits::default() };
        let config = Config { limits, ..config() };
        Node::<Names>::open(MemoryStorage::new(), config).unwrap()
    };
    let (a, b) = (small(), small());
    for index in 0..300 {
        a.edit(|set| set.insert(format!("{index} {}", "x".repeat(1_000)))).wait().unwrap();
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&a, listener).unwrap();
    let _connection = blocking::connect(&b, address).unwrap();
    soon(|| b.read(|set| set.len()) == 300);
    assert_eq!(digest(&a), digest(&b));
}

#[test]
fn an_event_tells_what_came_and_a_closed_node_refuses() {
    let (a, b) = (node(), node());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&a, listener).unwrap();
    let _connection = blocking::connect(&b, address).unwrap();
    let mut events = a.subscribe();
    b.edit(|set| set.insert("news")).wait().unwrap();
    soon(|| {
        let event = events.wait(Duration::from_secs(5));
        matches!(event, Some(crdt_sync::Event::Changed { .. }))
    });
    let other = b.clone();
    b.close().wait().unwrap();
    let refused = other.edit(|set| set.insert("late")).wait();
    assert_matches!(refused, Err(NodeError::Closed));
}

#[test]
fn an_edit_that_fails_or_panics_changes_nothing_and_the_node_goes_on() {
    let node = node();
    node.edit(|set| set.insert("kept")).wait().unwrap();
    let failed = node.try_edit(|set| {
        set.insert("undone");
        Err::<(), _>("no")
    });
    assert_eq!(failed.unwrap_err(), "no");
    assert!(node.read(|set| set.contains("kept") && !set.contains("undone")));
    let panicked = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        drop(node.edit(|set| {
            set.insert("half");
            panic!("in the middle");
        }));
    }));
    assert!(panicked.is_err());
    assert!(node.read(|set| set.contains("kept") && !set.contains("half")));
    assert!(node.edit(|set| set.insert("more")).wait().unwrap());
}

/// Each of these waited for itself for ever, and all links with it.
#[test]
fn a_closure_that_calls_its_own_node_panics_at_once_and_changes_nothing() {
    let node = node();
    type Call = fn(&Node<Names>);
    let calls: [(&str, Call); 7] = [
        ("edit", |node| {
            drop(node.edit(|set| set.insert("inside")));
        }),
        ("try_edit", |node| {
            let _ = node.try_edit(|set| Ok::<_, ()>(set.insert("inside")));
        }),
        ("read", |node| {
            let _ = node.read(|set| set.len());
        }),
        ("spread", |node| {
            drop(node.spread(1, Duration::from_mins(1)));
        }),
        ("subscribe", |node| {
            let _ = node.subscribe();
        }),
        ("export_all", |node| {
            let _ = node.export_all();
        }),
        ("with_store", |node| node.with_store(|_| ())),
    ];
    for (name, call) in calls {
        let edits = || {
            drop(node.edit(|set| {
                set.insert(name);
                call(&node);
            }));
        };
        let reads = || node.read(|_| call(&node));
        for closure in [&edits as &dyn Fn(), &reads] {
            let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(closure)).expect_err(name);
            let words = panic.downcast_ref::<&str>().copied().unwrap_or_default();
            assert!(words.contains("has called the same node"), "{name}: {words}");
        }
        assert!(node.read(|set| set.is_empty()), "{name} left something behind");
        // Another node may be called.
        let other = self::node();
        node.edit(|_| call(&other)).wait().unwrap();
    }
    assert!(node.edit(|set| set.insert("after")).wait().unwrap());
}

#[test]
fn a_node_whose_store_failed_says_so_and_ends_its_links() {
    use crdt_sync::store::{Batch, Loaded, LogRecord, Storage, StorageError};

    struct Fails(MemoryStorage);
    impl Storage for Fails {
        fn load(&mut self) -> Result<Loaded, StorageError> {
            self.0.load()
        }
        fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
            if batches.iter().any(|batch| !batch.put.is_empty()) {
                return Err(std::io::Error::other("no room").into());
            }
            self.0.commit(batches)
        }
        fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
            self.0.records(dots, bytes_max)
        }
    }
    let node = Node::<Names>::open(Fails(MemoryStorage::new()), config()).unwrap();
    assert_matches!(node.edit(|set| set.insert("lost")).wait(), Err(NodeError::StoreFailed(_)));
    let refused = node.edit(|set| set.insert("more")).wait();
    assert_matches!(refused, Err(NodeError::Refused(EditError::Failed)));

    let start = Instant::now();
    assert!(!node.spread(1, Duration::from_mins(2)).wait() && start.elapsed() < Duration::from_mins(1));
    // Peers find out at once, rather than wait for words that do not come.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&node, listener).unwrap();
    let mut peer = TcpStream::connect(address).unwrap();
    peer.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    assert_eq!(std::io::Read::read(&mut peer, &mut [0; 8]).unwrap(), 0);
}

/// While an earlier batch waited for the disk, what was edited after it was once left out.
#[test]
fn what_is_run_on_the_store_finds_all_that_was_edited_before() {
    let node = node();
    let (go, wait) = std::sync::mpsc::channel::<()>();
    node.with_store(move |_| wait.recv().unwrap());
    let mut edits = vec![node.edit(|set| set.insert("one"))];
    // Closes the record: it waits for the disk from now on.
    drop(node.spread(0, Duration::from_mins(1)));
    edits.push(node.edit(|set| set.insert("two")));
    let (told, found) = std::sync::mpsc::channel();
    node.with_store(move |store| told.send(store.load().unwrap().rows.len()).unwrap());
    go.send(()).unwrap();
    assert_eq!(found.recv(), Ok(2));
    edits.into_iter().for_each(|edit| assert!(edit.wait().unwrap()));
}

#[test]
fn strangers_cost_no_memory_and_no_peace() {
    let (a, b) = (node(), node());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&a, listener).unwrap();
    // One claims a frame of 4 GiB, one sends noise in valid lengths, one says nothing.
    let mut liar = TcpStream::connect(address).unwrap();
    liar.write_all(&[0xff; 8]).unwrap();
    let mut noisy = TcpStream::connect(address).unwrap();
    for round in 0..100_u8 {
        let frame = on_tcp(&[round; 100]);
        // The link is closed after the first.
        if noisy.write_all(&frame).is_err() {
            break;
        }
    }
    let _silent = TcpStream::connect(address).unwrap();
    let _connection = blocking::connect(&b, address).unwrap();
    b.edit(|set| set.insert("through")).wait().unwrap();
    assert!(b.spread(1, Duration::from_mins(1)).wait());
    soon(|| a.stats().frames_refused > 0);
    liar.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
    soon(|| std::io::Read::read(&mut liar, &mut [0; 4096]).is_ok_and(|read| read == 0));
}

/// A node that lets nobody in, and how often it was asked.
fn one_that_refuses() -> (Node<Names>, Arc<AtomicUsize>) {
    let asked = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&asked);
    let authorise = Authorise::new(move |_| {
        count.fetch_add(1, Ordering::Relaxed);
        false
    });
    let config = Config { authorise: Some(authorise), ..config() };
    (Node::open(MemoryStorage::new(), config).unwrap(), asked)
}

/// It came again after a tenth of a second, and so on.
#[test]
fn one_that_was_refused_does_not_come_again_soon() {
    let ((a, asked), b) = (one_that_refuses(), node());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&a, listener).unwrap();
    let connection = blocking::connect(&b, address).unwrap();
    soon(|| asked.load(Ordering::Relaxed) > 0);
    std::thread::sleep(Duration::from_millis(1_500));
    assert_eq!(asked.load(Ordering::Relaxed), 1);
    let start = Instant::now();
    drop(connection);
    assert!(start.elapsed() < Duration::from_mins(1), "and nobody has to wait for that long");
}

/// A frame as it stands on TCP: behind its length, and that length with every bit turned.
fn on_tcp(frame: &[u8]) -> Vec<u8> {
    let length = u32::try_from(frame.len()).unwrap();
    [&length.to_be_bytes(), &(!length).to_be_bytes(), frame].concat()
}

/// A peer of `node` says who it is and much more, and reads only then. What it is told last.
fn refused_while_it_talks(address: std::net::SocketAddr) -> Message<Names> {
    let config = config();
    let mut peer = TcpStream::connect(address).unwrap();
    let mut open = Open::new(ReplicaId::from_u128(2), 1, &config);
    open.schema = <Names as crdt_core::dot_store::DotStore>::KIND as u64;
    let mut writer = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits);
    for message in [Message::<Names>::Open(open), Message::Gossip(vec![7; 1_000]), Message::Gossip(vec![7; 1_000])] {
        let frame = writer.write(&message);
        peer.write_all(&on_tcp(&frame)).unwrap();
        std::thread::sleep(Duration::from_millis(200));
    }
    peer.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    let mut heard = Vec::new();
    std::io::Read::read_to_end(&mut peer, &mut heard).unwrap();
    let mut reader = FrameReader::new(LinkKind::Stream, config.scope, &config.limits);
    let mut last = None;
    while let Some((lengths, rest)) = heard.split_at_checked(8) {
        let (frame, rest) = rest.split_at(u32::from_be_bytes(lengths[..4].try_into().unwrap()) as usize);
        last = reader.read::<Names>(frame).unwrap();
        heard = rest.to_vec();
    }
    last.unwrap()
}

fn is_forbidden(message: &Message<Names>) -> bool {
    matches!(message, Message::Refuse(refuse) if refuse.reason == RefuseReason::Forbidden)
}

/// The socket was closed on what it had not read: the peer could write no more, and took that for the end.
#[test]
fn a_refusal_arrives_though_its_peer_goes_on_talking() {
    let (a, _) = one_that_refuses();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&a, listener).unwrap();
    assert!(is_forbidden(&refused_while_it_talks(address)));
}

#[cfg(feature = "tcp")]
mod tokio_driver {
    use std::assert_matches;

    use super::*;
    use crdt_sync::drive::tcp::{self, Security};

    #[tokio::test(flavor = "multi_thread")]
    async fn a_refusal_arrives_though_its_peer_goes_on_talking() {
        let (a, _) = one_that_refuses();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let _listening = tcp::listen(&a, listener, Security::Plain);
        let told = tokio::task::spawn_blocking(move || refused_while_it_talks(address)).await.unwrap();
        assert!(is_forbidden(&told));
    }

    async fn meet(a: &Node<Names>, b: &Node<Names>, of_a: Security, of_b: Security) -> (tcp::Service, tcp::Service) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        (tcp::listen(a, listener, of_a), tcp::connect(b, address, of_b))
    }

    async fn both_hear_each_other(a: &Node<Names>, b: &Node<Names>) {
        a.edit(|set| set.insert("of a")).await.unwrap();
        b.edit(|set| set.insert("of b")).await.unwrap();
        let both = async { (a.spread(1, Duration::from_mins(1)).await, b.spread(1, Duration::from_mins(1)).await) };
        let both = tokio::time::timeout(Duration::from_mins(1), both).await;
        assert_eq!(both, Ok((true, true)));
        // Who has it may be a third one.
        let equal = async {
            while digest(a) != digest(b) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_mins(1), equal).await.expect("both hear each other");
    }

    #[tokio::test]
    async fn two_nodes_meet_on_tokio() {
        let (a, b) = (node(), node());
        let _links = meet(&a, &b, Security::Plain, Security::Plain).await;
        both_hear_each_other(&a, &b).await;
        a.close().await.unwrap();
    }

    #[tokio::test]
    async fn one_that_was_refused_does_not_come_again_soon() {
        let ((a, asked), b) = (one_that_refuses(), node());
        let _links = meet(&a, &b, Security::Plain, Security::Plain).await;
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        assert_eq!(asked.load(Ordering::Relaxed), 1);
    }

    /// Each had a task of its own for ten seconds.
    #[cfg(feature = "websocket")]
    #[tokio::test]
    async fn sockets_that_say_nothing_are_bounded() {
        use tokio::io::AsyncReadExt as _;

        let limits = Limits { links_max: 2, ..Limits::default() };
        let a = Node::<Names>::open(MemoryStorage::new(), Config { limits, ..config() }).unwrap();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let _listening = crdt_sync::drive::websocket::listen(&a, listener);
        let mut sockets = Vec::new();
        for _ in 0..20 {
            sockets.push(tokio::net::TcpStream::connect(&address).await.unwrap());
        }
        let mut closed = 0;
        for socket in &mut sockets {
            let read = tokio::time::timeout(Duration::from_millis(200), socket.read(&mut [0; 8])).await;
            closed += usize::from(matches!(read, Ok(Ok(0) | Err(_))));
        }
        assert_eq!(closed, 16, "two for links, and two that may become some");
        // Those that went make room.
        drop(sockets);
        let b = node();
        let _connection = crdt_sync::drive::websocket::connect(&b, address);
        both_hear_each_other(&a, &b).await;
    }

    #[cfg(feature = "websocket")]
    #[tokio::test]
    async fn two_nodes_meet_over_a_websocket() {
        let (a, b) = (node(), node());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let _listening = crdt_sync::drive::websocket::listen(&a, listener);
        let _connection = crdt_sync::drive::websocket::connect(&b, address);
        both_hear_each_other(&a, &b).await;
    }

    #[cfg(feature = "websocket")]
    #[tokio::test]
    async fn an_invalid_handshake_gets_an_http_error() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = node();
        let _listening = crdt_sync::drive::websocket::listen(&server, listener);
        let answer = async |headers: &str| {
            let mut socket = tokio::net::TcpStream::connect(address).await.unwrap();
            let request = format!("GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n{headers}\r\n\r\n");
            socket.write_all(request.as_bytes()).await.unwrap();
            let mut answer = String::new();
            socket.read_to_string(&mut answer).await.unwrap();
            answer
        };

        let other_version = answer("Sec-WebSocket-Version: 8\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==").await;
        assert!(other_version.starts_with("HTTP/1.1 426"), "{other_version}");
        assert!(other_version.contains("Sec-WebSocket-Version: 13"), "{other_version}");
        let without_key = answer("Sec-WebSocket-Version: 13").await;
        assert!(without_key.starts_with("HTTP/1.1 400"), "{without_key}");
    }

    #[cfg(feature = "tls")]
    mod certificates {
        use super::*;
        use crdt_sync::drive::tcp::Tls;
        use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};

        type Authority = CertifiedIssuer<'static, KeyPair>;

        fn authority() -> Authority {
            let mut params = CertificateParams::new(Vec::new()).unwrap();
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
        }

        fn member(trusted: &Authority, issuer: &Authority) -> Security {
            member_and_certificate(trusted, issuer).0
        }

        fn member_and_certificate(trusted: &Authority, issuer: &Authority) -> (Security, Vec<u8>) {
            let key = KeyPair::generate().unwrap();
            let params = CertificateParams::new(vec!["replicas.test".to_owned()]).unwrap();
            let certificate = params.signed_by(&key, issuer).unwrap();
            let tls = Tls::mutual(&trusted.pem(), &certificate.pem(), &key.serialize_pem(), "replicas.test");
            (Security::Tls(tls.unwrap()), certificate.der().to_vec())
        }

        #[tokio::test]
        async fn a_member_has_what_its_certificate_is_good_for() {
            let ours = authority();
            let (as_bob, of_bob) = member_and_certificate(&ours, &ours);
            let (as_eve, _) = member_and_certificate(&ours, &ours);
            let expected = of_bob.clone();
            let authorise = Authorise::new(move |applicant| applicant.certificate == Some(expected.as_slice()));
            let config = Config { authorise: Some(authorise), ..config() };
            let a = Node::<Names>::open(MemoryStorage::new(), config).unwrap();
            let (bob, eve) = (node(), node());
            let _links = meet(&a, &bob, member(&ours, &ours), as_bob.clone()).await;
            both_hear_each_other(&a, &bob).await;
            let mut heard = eve.subscribe();
            let _links = meet(&a, &eve, member(&ours, &ours), as_eve).await;
            let refused = async {
                while let Some(event) = heard.next().await {
                    if matches!(event, crdt_sync::Event::Incompatible { .. }) {
                        return event;
                    }
                }
                unreachable!("it is not closed")
            };
            let refused = tokio::time::timeout(Duration::from_mins(1), refused).await.unwrap();
            let forbidden = RefuseReason::Forbidden;
            assert_matches!(refused, crdt_sync::Event::Incompatible { reason, .. } if reason == forbidden);
            assert!(eve.read(|set| set.iter().next().is_none()));

            // Who dials sees the certificate of whom it reached, too.
            let careful = Authorise::new(move |applicant| applicant.certificate == Some(of_bob.as_slice()));
            let config = Config { authorise: Some(careful), ..super::super::config() };
            let c = Node::<Names>::open(MemoryStorage::new(), config).unwrap();
            let _links = meet(&bob, &c, as_bob, member(&ours, &ours)).await;
            both_hear_each_other(&bob, &c).await;
        }

        #[tokio::test]
        async fn members_meet_and_others_do_not_get_in() {
            let (ours, theirs) = (authority(), authority());
            let (a, b) = (node(), node());
            let _links = meet(&a, &b, member(&ours, &ours), member(&ours, &ours)).await;
            both_hear_each_other(&a, &b).await;

            let (c, d) = (node(), node());
            // d trusts c's authority but shows a certificate of another one.
            let _links = meet(&c, &d, member(&ours, &ours), member(&ours, &theirs)).await;
            d.edit(|set| set.insert("not for c")).await.unwrap();
            let heard = d.spread(1, Duration::from_secs(1)).await;
            assert!(!heard, "nobody acknowledges to a stranger");
            assert!(c.read(|set| !set.contains("not for c")));
        }

        /// A plain node took the answer of a TLS seed for none, and itself for the first of its group.
        #[cfg(feature = "foca")]
        #[tokio::test]
        async fn a_node_whose_security_does_not_fit_its_seed_is_unauthorized() {
            let (ours, theirs) = (authority(), authority());
            let misfits = [
                ("no TLS", member(&ours, &ours), Security::Plain),
                ("no TLS at the seed", Security::Plain, member(&ours, &ours)),
                ("an unknown certificate", member(&ours, &ours), member(&ours, &theirs)),
                ("an unknown certificate at the seed", member(&ours, &theirs), member(&ours, &ours)),
            ];
            for (fault, of_seed, of_new) in misfits {
                let (seed, new) = (node(), node());
                let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
                let own = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
                let seeds = [listener.local_addr().unwrap().to_string()];
                let _listening = tcp::listen(&seed, listener, of_seed);
                let _members = tcp::join(&new, tcp::Membership::new(own.local_addr().unwrap(), seeds), of_new);

                let refused = async {
                    while new.health().refusal != Some(crdt_sync::drive::ErrorKind::Unauthorized) {
                        tokio::time::sleep(Duration::from_millis(5)).await;
                    }
                };
                tokio::time::timeout(Duration::from_mins(1), refused).await.expect(fault);
                assert!(!new.health().is_well(), "{fault}");
            }
        }

        #[tokio::test]
        async fn a_member_does_not_talk_in_the_clear() {
            let ours = authority();
            let (a, b) = (node(), node());
            let _links = meet(&a, &b, member(&ours, &ours), Security::Plain).await;
            b.edit(|set| set.insert("in the clear")).await.unwrap();
            assert!(!b.spread(1, Duration::from_secs(1)).await);
        }
    }
}
