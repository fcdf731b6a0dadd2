//! The nodes of one row, and the writes that they make.

use std::sync::{Arc, mpsc};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;

use crate::meter::Spent;
use crate::peer::{Peer, System};

const KEYS_PER_NODE: usize = 10;
const VALUE_BYTES: usize = 16;
const WARM_UP: Duration = Duration::from_secs(2);
const MEASURED: Duration = Duration::from_secs(5);
/// A group has fallen behind if a write has not arrived so long after the last one.
const PATIENCE: Duration = Duration::from_secs(15);

pub struct Group {
    runtime: Runtime,
    peers: Vec<Arc<Peer>>,
    written: usize,
    random: u64,
}

/// Time and bytes are for one write and one receiving node. The delay lasts until all nodes have a write.
pub struct Cost {
    pub micros: f64,
    pub bytes: f64,
    pub median_delay: Duration,
}

#[derive(Clone)]
pub struct Write {
    pub owner: usize,
    pub key: String,
    pub value: String,
}

/// A write that some nodes may still lack.
struct Watched {
    write: Write,
    began: Instant,
    /// So many nodes were seen to have it.
    reached: usize,
    next_look: Instant,
}

impl Group {
    /// Starts the nodes with the first as their seed. Returns once each has the first values of all keys.
    pub fn form(system: System, nodes: usize) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        let mut group = Self { runtime, peers: Vec::new(), written: 0, random: 1 };
        for number in 0..nodes {
            let seed = group.peers.first().map(|seed| seed.address());
            let peer = group.runtime.block_on(Peer::start(system, number, seed));
            group.peers.push(Arc::new(peer));
        }
        wait_until("the group forms", || group.peers.iter().all(|peer| peer.has_joined(nodes)));

        let mut last_writes = Vec::new();
        for owner in 0..nodes {
            let writes: Vec<Write> = (0..KEYS_PER_NODE).map(|key| group.draw_write(owner, key)).collect();
            last_writes.extend(writes.last().cloned());
            group.runtime.block_on(group.peers[owner].write(writes));
            sleep(Duration::from_millis(20));
        }
        for write in last_writes {
            wait_until("the first writes arrive", || group.count_reached(&write, 0) == nodes);
        }
        sleep(WARM_UP);
        group
    }

    /// Lets random nodes overwrite their keys at a steady rate. Returns `None` if the group falls behind.
    pub fn write_steadily(&mut self, rate: usize) -> Option<Cost> {
        let mut writes = Vec::new();
        for _ in 0..rate * (WARM_UP + MEASURED).as_secs() as usize {
            let owner = self.draw(self.peers.len());
            let key = self.draw(KEYS_PER_NODE);
            writes.push(self.draw_write(owner, key));
        }

        let counted = rate * MEASURED.as_secs() as usize;
        let start = Instant::now();
        let begun = self.spawn_writes(writes, start, rate, counted);
        sleep(WARM_UP);

        let before = Spent::so_far();
        let end = start + WARM_UP + MEASURED;
        let mut after = None;
        let mut watched = Vec::new();
        let mut delays = Vec::new();
        while delays.len() < counted || after.is_none() {
            if Instant::now() > end + PATIENCE {
                return None;
            }
            sleep(Duration::from_millis(1));
            watched.extend(begun.try_iter());
            delays.extend(self.take_arrived(&mut watched));
            after = after.or_else(|| (Instant::now() >= end).then(Spent::so_far));
        }

        delays.sort();
        let after = after?;
        let deliveries = (after.at - before.at).as_secs_f64() * (rate * (self.peers.len() - 1)) as f64;
        Some(Cost {
            micros: (after.seconds - before.seconds) * 1e6 / deliveries,
            bytes: after.bytes.saturating_sub(before.bytes) as f64 / deliveries,
            median_delay: delays[counted / 2],
        })
    }

    /// Makes the writes on time, and tells of the last `counted` ones as they begin.
    fn spawn_writes(&self, writes: Vec<Write>, start: Instant, rate: usize, counted: usize) -> mpsc::Receiver<Watched> {
        // One queue for each node keeps its writes in order, and a slow node does not hold up the others.
        let mut queues = Vec::new();
        for peer in &self.peers {
            let peer = peer.clone();
            let (queue, mut waiting) = tokio::sync::mpsc::unbounded_channel();
            queues.push(queue);
            self.runtime.spawn(async move {
                while let Some(write) = waiting.recv().await {
                    peer.write(vec![write]).await;
                }
            });
        }

        let (tell, begun) = mpsc::channel();
        let first_counted = writes.len() - counted;
        self.runtime.spawn(async move {
            for (number, write) in writes.into_iter().enumerate() {
                tokio::time::sleep_until((start + Duration::from_secs_f64(number as f64 / rate as f64)).into()).await;
                let began = Instant::now();
                let _ = queues[write.owner].send(write.clone());
                if number >= first_counted {
                    let _ = tell.send(Watched { write, began, reached: 0, next_look: began });
                }
            }
        });
        begun
    }

    /// Removes the writes that all nodes have, and returns their delays. Older writes are looked at less often.
    fn take_arrived(&self, watched: &mut Vec<Watched>) -> Vec<Duration> {
        let now = Instant::now();
        for one in watched.iter_mut().filter(|one| one.next_look <= now) {
            one.reached = self.count_reached(&one.write, one.reached);
            one.next_look = now + one.began.elapsed() / 20;
        }
        watched.extract_if(.., |one| one.reached == self.peers.len()).map(|one| one.began.elapsed()).collect()
    }

    /// The number of the first node that lacks a write, looked for from `known` on.
    fn count_reached(&self, write: &Write, known: usize) -> usize {
        known + self.peers[known..].iter().take_while(|peer| peer.has(&self.peers[write.owner], write)).count()
    }

    fn draw(&mut self, below: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) as usize % below
    }

    /// A value is its number and random letters, so a later one is greater.
    fn draw_write(&mut self, owner: usize, key: usize) -> Write {
        self.written += 1;
        let mut value = format!("{:06}", self.written);
        while value.len() < VALUE_BYTES {
            value.push(char::from(b'!' + self.draw(94) as u8));
        }
        Write { owner, key: format!("n{owner:03}/{key}"), value }
    }
}

fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < 4 * PATIENCE, "never happened: {what}");
        sleep(Duration::from_millis(20));
    }
}
