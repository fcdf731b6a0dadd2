//! Commits that relays decide.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::drive::tcp::Service;
use crdt_sync::drive::{CommitError, Node, websocket};
use crdt_sync::relay::{Relay, RelayConfig};
use crdt_sync::{Config, Level, MemoryStorage, ScopeId, Voters};
use tokio::net::TcpListener;

use super::relay::{Board, connect_as, until};

pub(super) const SERVER: &str = "only servers know this";
pub(super) const LONG: Duration = Duration::from_mins(1);

/// Relays of which the first three are to vote. None of them is started yet.
pub(super) struct Electorate {
    pub(super) folder: tempfile::TempDir,
    listeners: Vec<Option<TcpListener>>,
    pub(super) addresses: Vec<String>,
    pub(super) lines: String,
    pub(super) ids: Vec<ReplicaId>,
}

impl Electorate {
    pub(super) async fn new(relays: usize) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (mut listeners, mut addresses, mut peers, mut ids) = (Vec::new(), Vec::new(), String::new(), Vec::new());
        for number in 0..relays {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            addresses.push(listener.local_addr().unwrap().to_string());
            peers += &format!("[[peers]]\naddress = '{}'\ntokens = 'only relays know this'\n", addresses[number]);
            listeners.push(Some(listener));
            let mut config = RelayConfig::default();
            config.data = folder.path().join(number.to_string());
            ids.push(config.id().unwrap());
        }
        let names: Vec<String> = ids[..3].iter().map(ToString::to_string).collect();
        Self {
            folder,
            listeners,
            addresses,
            lines: format!("others = true\nvoters = {names:?}\nservers = '{SERVER}'\n{peers}"),
            ids,
        }
    }

    pub(super) fn start(&mut self, number: usize) -> (Service, Arc<Relay>) {
        let mut config = RelayConfig::parse(&self.lines).unwrap();
        config.data = self.folder.path().join(number.to_string());
        let relay = Relay::new(config).unwrap();
        (relay.serve(self.listeners[number].take().expect("started once")), relay)
    }

    fn client(&self, relays: &[usize]) -> (Node<Board>, Vec<Service>) {
        let voters = Some(Voters::new(self.ids[..3].to_vec()).unwrap());
        let config = Config { voters, ..Config::new(ScopeId::named("shared")) };
        let node = Node::<Board>::open(MemoryStorage::new(), config).unwrap();
        let links = relays.iter().map(|at| websocket::connect(&node, self.addresses[*at].clone())).collect();
        (node, links)
    }
}

/// The relays do not know what a note is, and the clients have no vote.
#[tokio::test(flavor = "multi_thread")]
async fn relays_that_vote_give_a_name_to_one_client_also_when_one_of_them_is_gone() {
    let mut voters = Electorate::new(3).await;
    let mut relays: Vec<_> = (0..3).map(|at| voters.start(at)).collect();
    let [(one, _first), (two, _second)] = [voters.client(&[0, 1, 2]), voters.client(&[2, 1, 0])];
    let claim = |client: &Node<Board>, name: &'static str, owner: &'static str| {
        client.commit(LONG, move |board| {
            if board.notes().get(name).is_some() {
                return Err("taken");
            }
            board.notes().entry(name).write(owner);
            Ok(())
        })
    };
    let claims = futures_util::future::join(claim(&one, "ada", "one"), claim(&two, "ada", "two")).await;
    assert_matches!(
        claims,
        (Ok(()), Err(CommitError::Refused("taken"))) | (Err(CommitError::Refused("taken")), Ok(()))
    );
    // The vote of a new document counts once its relay has heard from both others.
    for (_, relay) in &relays {
        let document = relay.document("shared").await.unwrap();
        until(|| document.node().health().voters.is_some_and(|voters| voters.votes)).await;
    }
    let (service, gone) = relays.remove(0);
    drop(service);
    gone.close().await.unwrap();
    claim(&two, "ben", "two").await.unwrap();
    let read = one.read_at(Level::linearizable(), LONG, |board| board.notes().len()).await.unwrap();
    assert_eq!(read.value, 2);
    assert_matches!(claim(&one, "ben", "one").await, Err(CommitError::Refused("taken")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_relay_takes_the_vote_of_a_dead_one() {
    let mut voters = Electorate::new(4).await;
    let mut relays: Vec<_> = (0..3).map(|at| voters.start(at)).collect();
    let (client, _link) = voters.client(&[2]);
    let note = |client: &Node<Board>, name: &'static str| {
        client.commit(LONG, move |board| {
            board.notes().entry(name).write("mine");
            Ok::<_, ()>(())
        })
    };
    let has_vote = async |relay: &Relay| {
        let document = relay.document("shared").await.unwrap();
        until(|| document.node().health().voters.is_some_and(|voters| voters.votes)).await;
    };
    note(&client, "before").await.unwrap();
    for (_, relay) in &relays {
        has_vote(relay).await;
    }
    relays[0].1.close().await.unwrap();

    relays.push(voters.start(3));
    let (operator, _) = voters.client(&[]);
    let _links = [1, 2, 3].map(|at| connect_as(&operator, &voters.addresses[at], SERVER));
    let [from, to] = [&voters.ids[..3], &voters.ids[1..]].map(|ids| Voters::new(ids.to_vec()).unwrap());
    operator.change_voters(&from, &to, LONG).await.unwrap();
    has_vote(&relays[3].1).await;
    relays[1].1.close().await.unwrap();

    note(&client, "after").await.unwrap();
    // It knows the founding voters only, and two of these are gone.
    let (late, _link) = voters.client(&[3]);
    assert_eq!(late.read_at(Level::linearizable(), LONG, |board| board.notes().len()).await.unwrap().value, 2);
}
