//! One call changes the voters of nodes that run.

use std::assert_matches;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_sync::consistency::SealError;
use crdt_sync::drive::sequencer::{Page, Sequencer, SequencerError};
use crdt_sync::drive::{ChangeError, Node, blocking};
use crdt_sync::store::{Batch, Loaded, LogRecord, Storage, StorageError};
use crdt_sync::{Ack, Config, Level, MemoryStorage, ScopeId, Voters};

use super::levels::{listen, voter, voter_of};
use super::relay::Board;

const LONG: Duration = Duration::from_mins(1);

fn set(numbers: [u128; 3]) -> Voters {
    Voters::new(numbers.map(ReplicaId::from_u128)).unwrap()
}

#[test]
fn of_two_operators_one_replaces_the_dead_voter_and_the_other_is_told() {
    let nodes = [1, 2, 4, 5].map(voter_of::<Board>);
    let doors = nodes.each_ref().map(listen);
    let pairs = (0..4).flat_map(|a| (0..a).map(move |b| (a, b)));
    let _links: Vec<_> = pairs.map(|(a, b)| blocking::connect(&nodes[a], doors[b].1).unwrap()).collect();
    nodes[0].edit(|board| board.notes().entry("old").write("kept")).acked(Ack::Majority, LONG).wait().unwrap();
    let (old, wishes) = (set([1, 2, 3]), [set([1, 2, 4]), set([1, 2, 5])]);

    let mistyped = nodes[0].change_voters(&old, &set([1, 2, 9]), Duration::from_secs(2)).wait();
    assert_matches!(mistyped, Err(ChangeError::NotBegun(SealError::NotLinked(_))));

    let calls = [0, 1].map(|at| nodes[at].change_voters(&old, &wishes[at], LONG));
    let ends = calls.map(|call| std::thread::spawn(|| call.wait())).map(|thread| thread.join().unwrap());
    let won = ends.iter().position(Result::is_ok).unwrap_or_else(|| panic!("{ends:?}"));
    assert_matches!(&ends[1 - won], Err(ChangeError::OtherVoters(voters)) if *voters == wishes[won], "{ends:?}");

    nodes[0].clone().close().wait().unwrap();
    let new = &nodes[2 + won];
    new.change_voters(&old, &wishes[won], LONG).wait().unwrap();
    assert_eq!(new.electorate().unwrap().revision, 2, "a repeated call changes nothing");
    assert_eq!(new.read_at(Level::quorum(), LONG, |board| board.notes().len()).wait().unwrap().value, 1);

    // A state that has seen all edits and holds none would remove the voters, too.
    let emptied = crdt_core::Delta::retiring(new.read_causal(|state| state.seen().clone()), DotSet::new());
    let refusal = new.merge(emptied).wait().unwrap_err();
    assert_eq!(refusal.downcast_ref(), Some(&crdt_sync::sans_io::ParcelError::Reserved));
}

#[test]
fn a_bare_set_has_no_room_for_voters() {
    let (one, other) = (voter(1), voter(2));
    let (_door, address) = listen(&one);
    let _link = blocking::connect(&other, address).unwrap();
    let refused = one.change_voters(&set([1, 2, 3]), &set([1, 2, 2]), LONG).wait();
    assert_matches!(refused, Err(ChangeError::NotBegun(SealError::NotARecord)));
}

/// A store that outlasts its node.
#[derive(Clone, Default)]
struct Disk {
    store: Arc<Mutex<MemoryStorage>>,
    was_rebooted: bool,
}

impl Storage for Disk {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        Ok(Loaded { is_newest: !self.was_rebooted, ..self.store.lock().unwrap().load()? })
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        self.store.lock().unwrap().commit(batches)
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.store.lock().unwrap().records(dots, bytes_max)
    }
}

/// A sequencer that takes no commits.
struct Idle;

impl Sequencer for Idle {
    fn append(&mut self, _: ScopeId, _: u64, _: u64, _: &[u8], _: Duration) -> Result<bool, SequencerError> {
        Ok(false)
    }

    fn read(&mut self, _: ScopeId, _: u64, _: u32, _: Duration) -> Result<Page, SequencerError> {
        Ok(Page::default())
    }

    fn trim(&mut self, _: ScopeId, _: u64, _: Duration) -> Result<(), SequencerError> {
        Ok(())
    }
}

/// Links the nodes with each other while `work` runs, and then closes them.
fn with_links<R>(nodes: [Node<Board>; 3], work: impl FnOnce(&[Node<Board>; 3]) -> R) -> R {
    let doors = nodes.each_ref().map(listen);
    let _links = [(0, 1), (0, 2), (1, 2)].map(|(a, b)| blocking::connect(&nodes[a], doors[b].1).unwrap());
    let result = work(&nodes);
    nodes.into_iter().for_each(|node| node.close().wait().unwrap());
    result
}

#[test]
fn changed_voters_with_a_sequencer_answer_after_a_reboot() {
    let disks: [Disk; 3] = Default::default();
    let open = |config: &Config| disks.clone().map(|disk| Node::open(disk, config.clone()).unwrap());
    let ids = with_links(open(&super::config()), |nodes| nodes.each_ref().map(Node::id));
    let (old, new) = (Voters::new([ids[0], ids[1]]).unwrap(), Voters::new(ids).unwrap());
    let config = Config { voters: Some(old.clone()), ..super::config() };
    let write = |node: &Node<Board>| {
        node.edit(|board| board.notes().entry("note").write("kept")).acked(Ack::All, LONG).wait().unwrap();
    };
    with_links(open(&config), |nodes| {
        nodes[0].change_voters(&old, &new, LONG).wait().unwrap();
        write(&nodes[0]);
    });

    let reboot = |disk| Node::open_with_sequencer(Disk { was_rebooted: true, ..disk }, config.clone(), Idle).unwrap();
    with_links(disks.map(reboot), |nodes| {
        assert_eq!(nodes[0].read_at(Level::quorum(), LONG, |board| board.notes().len()).wait().unwrap().value, 1);
        write(&nodes[1]);
    });
}
