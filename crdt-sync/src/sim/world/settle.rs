//! The end of a run: faults stop, and all must soon be equal.
//!
//! After a disk was put back unnoticed, one dot may name two edits, and replicas must report that by an event. They
//! find it by comparing hashes of their content, and by telling each other of the openings of their stores.

use crdt_core::laws::Enrolled;

use super::World;
use crate::model::Holds;
use crate::sim::net::Weather;
use crate::sim::violation::{Check, Violation};

/// How often it is looked whether all are equal.
const LOOK_EVERY_MS: u64 = 50;
/// Repairs that began before all were equal are over by then.
const REST_MS: u64 = 3_000;
/// A rescued store lacks removals that came with the entries it has. Periodic repairs have found that out by then.
const RESCUE_MS: u64 = 120_000;
/// Whoever has proposed a commit asks again by then, and hears what became of it.
const COMMITS_MS: u64 = 30_000;
/// A replica tells the hash of its content to one peer at a time. After so many rounds it has told each that differs.
const CONTENT_ROUNDS: u64 = 40;
/// What may still go on is given up when nothing is heard for half of this.
const ANSWER_MS: u64 = 60_000;

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// Ends all faults: cuts, losses, slow disks, stopped replicas.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn calm(&mut self) -> Result<(), Violation> {
        self.heal();
        self.profile.weather = Weather::fair();
        for node in 0..self.nodes.len() {
            self.nodes[node].disk.flush_ms = 1;
            self.nodes[node].disk.fail_next = false;
            self.open(node)?;
        }
        for link in 0..self.links.len() {
            if !self.links[link].is_up() {
                self.raise(link, 10);
            }
        }
        Ok(())
    }

    /// Whether all replicas are up and have received the same.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let mut received = self.nodes.iter().map(|node| match &node.replica {
            Some(replica) if node.disk.unsafe_batches() == 0 => Some(replica.received()),
            _ => None,
        });
        let first = received.next().flatten();
        first.is_some() && received.all(|other| other == first)
    }

    /// Whether a replica has yet to store what it has just received. Its frontier moves only with that batch.
    fn has_batch_put_off(&self) -> bool {
        self.nodes.iter().filter_map(|node| node.replica.as_ref()).any(|replica| replica.has_batch_put_off())
    }

    /// Whether all know of the same retirements. What is told of them may be lost, and the next repair brings it: until
    /// then that one has something to do, though all have received the same.
    fn agree_on_retirements(&self) -> bool {
        let replicas: Vec<_> = self.nodes.iter().filter_map(|node| node.replica.as_ref()).collect();
        replicas.array_windows().all(|[one, next]| one.retired().eq(next.retired()))
    }

    /// Ends all faults, and waits until all replicas are equal: in what they received, in their bytes, in what is read;
    /// and nothing that was acknowledged is missing.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn settle(&mut self) -> Result<(), Violation> {
        self.dismiss_clients();
        self.calm()?;
        if self.tally.proposals > 0 {
            // Commits that nobody has heard of yet may still take effect.
            self.run(COMMITS_MS)?;
        }

        let start = self.now;
        // Records that are still open close by then.
        self.run(self.profile.config.timing.flush_after.as_millis() as u64 + 100)?;
        self.until_equal()?;
        self.tally.settle_ms += self.now - start;

        // What was on its way all that time may still bring something: a record, say, of a writer that lost it.
        self.run(if self.tally.rescues > 0 { RESCUE_MS } else { REST_MS })?;
        self.until_equal()?;
        self.tally.tainted += u64::from(self.oracle.has_reused_dots());
        if self.oracle.has_reused_dots() && !self.have_equal_bytes() {
            self.reconcile()?;
        }

        self.await_report()?;
        self.tally.saved += u64::from(self.tally.reissues > 0 && !self.oracle.tainted);
        self.oracle.check_owed()?;
        self.look_closely()?;
        self.oracle.check_history()?;

        let first = self.nodes[0].replica.as_ref().map_or_default(|replica| replica.data::<S>().encode());
        for number in 0..self.nodes.len() {
            let Some(replica) = &self.nodes[number].replica else { continue };
            if self.tally.rescues > 0 {
                self.oracle.check_removals(number, replica.data::<S>())?;
            }

            let bytes = replica.data::<S>().encode();
            Check::Converges.holds(bytes == first, || {
                format!("replicas 0 and {number} have received the same and hold different bytes")
            })?;

            let top = replica.frontier().clone();
            let own = self.nodes[0].replica.as_ref().map(|first| first.frontier());
            // Where records come before their causes, so may the top.
            let ordered = self.profile.config.mode == crate::primitives::Mode::Causal && !self.oracle.tainted;
            Check::Causes.holds(own == Some(&top) || !ordered, || {
                format!("replicas 0 and {number} have received the same, and their frontiers are {own:?} and {top:?}")
            })?;
            self.tally.ledger += self.oracle.check_ledger(number, replica.received())?;
            let stats = replica.stats();
            self.transcript.add_bytes(&bytes);
            self.add_stats(&stats);
        }
        self.check_rest()
    }

    /// Returns whether the states of all running replicas encode to the same bytes.
    fn have_equal_bytes(&self) -> bool {
        let mut bytes = self.nodes.iter().filter_map(|node| Some(node.replica.as_ref()?.data::<S>().encode()));
        let first = bytes.next();
        bytes.all(|other| Some(other) == first)
    }

    /// Runs until all states are equal, when replicas hold different edits under one dot. Fails unless their periodic
    /// content hashes bring that about in time, and some replica reports the clash.
    fn reconcile(&mut self) -> Result<(), Violation> {
        let ms_max = CONTENT_ROUNDS * self.profile.config.timing.content_hash_every.as_millis() as u64;
        let start = self.now;
        while !self.have_equal_bytes() {
            Check::Told.holds(self.now - start < ms_max, || format!("replicas still differ after {ms_max} ms"))?;
            self.run(REST_MS)?;
            self.until_equal()?;
        }
        self.tally.reconciled += 1;
        Check::Told
            .holds(self.oracle.is_clash_reported, || "replicas differed, and none of them has reported it".into())
    }

    /// Waits for a report if two acknowledged edits share a dot although the replicas agree, so that one edit is lost.
    /// News of the lost opening has to travel to its writer, so this allows two rounds of content hashes for each node.
    /// Fails if no report comes.
    fn await_report(&mut self) -> Result<(), Violation> {
        let round_ms = self.profile.config.timing.content_hash_every.as_millis() as u64;
        for _ in 0..2 * self.nodes.len() {
            if self.oracle.has_unreported_loss() {
                self.run(round_ms)?;
                self.until_equal()?;
            }
        }
        self.oracle.blind.holds(Check::Told, !self.oracle.has_unreported_loss(), || {
            format!("two acknowledged edits share a dot of {:?}, and no replica has reported it", self.oracle.reused)
        })
    }

    fn until_equal(&mut self) -> Result<(), Violation> {
        let start = self.now;
        while !self.is_settled()
            || self.has_batch_put_off()
            || !self.agree_on_retirements()
            || self.oracle.has_open_clash()
        {
            if self.now - start > self.profile.settle_ms {
                return Err(Check::Converges.broken(self.differences()));
            }
            self.run(LOOK_EVERY_MS)?;
        }
        Ok(())
    }

    /// Opens a repair on a random link after all replicas are equal, and checks that it ends in time and finds nothing
    /// to exchange.
    fn check_rest(&mut self) -> Result<(), Violation> {
        self.run(REST_MS)?;
        let up: Vec<usize> = (0..self.links.len()).filter(|link| self.links[*link].is_up()).collect();
        if up.is_empty() || self.oracle.tainted {
            return Ok(());
        }

        let link = self.chance.pick(&up);
        let side = self.chance.below(2) as usize;
        let end = self.links[link].ends[side];
        let (same, others) = self.repairs_so_far();
        if let Some(peer) = end.peer {
            self.input(end.node, |replica, now| replica.repair_with(peer, now))?;
        }

        let start = self.now;
        loop {
            self.run(LOOK_EVERY_MS)?;
            let (same_now, others_now) = self.repairs_so_far();
            Check::Same.holds(others == others_now, || {
                format!("all have received the same, and repairs found something to do: {others:?}, now {others_now:?}")
            })?;
            if same_now > same {
                self.tally.rests += 1;
                return Ok(());
            }

            Check::Same.holds(self.now - start <= ANSWER_MS, || {
                format!(
                    "a repair between replicas that have received the same has no end, {ANSWER_MS} ms after its start"
                )
            })?;
        }
    }

    /// Counts the finished repairs of all running replicas: those that found no difference, and the others by their
    /// method.
    fn repairs_so_far(&self) -> (u64, [u64; 4]) {
        use crate::primitives::RepairTier::{LiveSet, Log, Same, Sketch, Whole};
        let by = |tier| {
            let replicas = self.nodes.iter().filter_map(|node| node.replica.as_ref());
            replicas.map(|replica| replica.stats().repairs_by(tier)).sum::<u64>()
        };
        (by(Same), [Log, Sketch, LiveSet, Whole].map(by))
    }

    /// Describes what each replica has received and knows as retired, for the message of a run that did not converge.
    fn differences(&self) -> String {
        let row = |(number, node): (usize, &crate::sim::node::Node<M>)| match &node.replica {
            Some(replica) => {
                let received = replica.received();
                let retired = replica.retired().collect::<Vec<_>>();
                format!("\n  replica {number} ({}) has {received:?} and knows as retired {retired:?}", node.id)
            }
            None => format!("\n  replica {number} is stopped"),
        };
        let rows: String = self.nodes.iter().enumerate().map(row).collect();
        format!("{} ms after the faults ended replicas differ:{rows}", self.profile.settle_ms)
    }
}
