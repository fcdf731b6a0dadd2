//! Carries out each step of a schedule: an edit, a fault, or the passing of time.
//!
//! Steps name nodes by any number, which is taken modulo the number of nodes. The oracle is told of all that changes
//! what must be true.

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::laws::{Enrolled, Refused, StoreOp};

use super::{Happening, World};
use crate::model::{Holds, with_editor};
use crate::primitives::Fault;
use crate::sim::chance::Chance;
use crate::sim::disk::{Image, Marker};
use crate::sim::step::Step;
use crate::sim::violation::{Check, Violation};

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// Takes one step, and lets what it sets off at once happen.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn take(&mut self, step: &Step<StoreOp<S>>) -> Result<(), Violation> {
        let count = self.nodes.len();
        // The other steps take a replica that is not at hand for one that is stopped.
        match step {
            Step::Wait(_) | Step::Edit(..) | Step::Flush(_) | Step::Repair(..) | Step::Break(..) => {
                self.sleepers.are_expected = true;
            }
            Step::Cut(..) | Step::CutOneWay(..) | Step::Heal | Step::JumpClock(..) | Step::SlowDisk(..) => {}
            Step::Crash(at, _) | Step::Close(at) | Step::Restart(at) => self.wake_up(at % count)?,
            _ => self.wake_all()?,
        }

        match step {
            Step::Edit(at, op) => self.edit(at % count, op.clone()).map(|_| ())?,
            Step::FailedEdit(at, op) => self.failed_edit(at % count, op)?,
            Step::Wait(ms) => self.run(*ms)?,
            Step::Flush(at) => self.input(at % count, |replica, now| replica.flush(now))?,
            Step::Repair(at, with) => self.repair(at % count, with % count)?,
            Step::CutOneWay(from, to) => self.cut(from % count, to % count, false),
            Step::Cut(from, to) => self.cut(from % count, to % count, true),
            Step::Heal => self.heal(),
            Step::Break(one, other, ms) => {
                if let Some(link) = self.between(one % count, other % count) {
                    self.break_link(link, *ms)?;
                }
            }
            Step::Crash(at, keep) => self.stop(at % count, *keep),
            Step::Restart(at) => self.open(at % count)?,
            Step::Close(at) => self.close_cleanly(at % count)?,
            Step::Backup(at) => {
                let node = &mut self.nodes[at % count];
                node.backup = Some(node.disk.image());
            }
            Step::Restore(at, marker) => {
                let node = at % count;
                if let Some(image) = self.nodes[node].backup.clone() {
                    self.tally.restores += 1;
                    self.replace_disk(node, &image, *marker)?;
                }
            }
            Step::Clone(at, of, marker) if at % count != of % count => {
                let image = self.nodes[of % count].disk.image();
                self.tally.clones += 1;
                // The copy saves no edit that its original lacks, although it may have other edits under the same dots.
                let mut disks: Vec<_> = self.nodes.iter().map(|node| node.disk.received()).collect();
                let none = DotSet::new();
                disks[at % count] = &none;
                self.oracle.disks_replaced(&disks);
                self.replace_disk(at % count, &image, *marker)?;
            }
            Step::Clone(..) => {}
            Step::Relapse(at, one, other) => self.relapse(at % count, one, other)?,
            Step::Rot(at, seed) => self.rot(at % count, *seed)?,
            Step::Crowd(at, ms) => self.crowd(at % count, *ms)?,
            Step::Vanish(at) => self.vanish(*at)?,
            Step::JumpClock(at, ms) => {
                self.tally.clock_jumps += 1;
                self.nodes[at % count].skew_ms += ms;
            }
            Step::SlowDisk(at, ms) => self.nodes[at % count].disk.flush_ms = *ms,
            Step::FailFlush(at) => {
                let node = &mut self.nodes[at % count];
                node.disk.fail_next = node.replica.is_some();
            }
            Step::Loss(percent) => self.profile.weather.loss_percent = *percent,
            Step::Damage(percent) => self.profile.weather.damage_percent = *percent,
            Step::Hostile(at, what, seed) => self.harass(at % count, *what, *seed)?,
            Step::Retire(at, whom) => self.retire(at % count, whom % count)?,
            Step::Borrow(at) => self.borrow(*at)?,
            Step::GiveBack(at) => self.give_back(*at)?,
            Step::Courier(to, from, ms) => self.courier(to % count, from % count, *ms)?,
            Step::Request(at) => self.request(at % count)?,
            Step::Pack(at, which) => self.pack(at % count, *which)?,
            Step::Unpack(at, which, damage) => self.unpack(at % count, *which, *damage)?,
            Step::ClientRead(client, at, level, ms) => self.client_reads(*client, at % count, *level, *ms)?,
            Step::Commit(at, op, ms) => self.propose(at % count, op.clone(), *ms)?,
            Step::ClientWrite(client, at, op, ack, ms) => {
                self.client_writes(*client, at % count, op.clone(), *ack, *ms)?;
            }
        }

        // What has no delay belongs to the step.
        self.sleepers.are_expected = true;
        self.run(0)?;
        self.put_some_to_sleep()?;
        self.sleepers.are_expected = false;
        self.look_closely()
    }

    /// Makes an edit whose closure performs `op` and then fails on purpose, and checks that the replica is unchanged.
    fn failed_edit(&mut self, node: usize, op: &StoreOp<S>) -> Result<(), Violation> {
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let before = (replica.data::<S>().summary(), replica.data::<S>().encode());
        let edited = with_editor::<S, M, _, _, _, _>(
            |cursor| {
                S::perform(cursor, op)?;
                Err::<(), _>(Refused("on purpose".into()))
            },
            |editor| replica.apply_edit(editor, now),
        );

        let after = (replica.data::<S>().summary(), replica.data::<S>().encode());
        Check::Unchanged.holds(!matches!(edited, Ok(Ok(_))) && before == after, || {
            format!("an edit that failed has changed replica {node}")
        })?;
        self.tally.failed_edits += u64::from(edited.is_ok());
        self.drain(node)
    }

    fn repair(&mut self, node: usize, with: usize) -> Result<(), Violation> {
        let Some(link) = self.between(node, with) else { return Ok(()) };
        let Some(side) = self.links[link].side_of(node) else { return Ok(()) };
        let Some(peer) = self.links[link].ends[side].peer else { return Ok(()) };
        self.input(node, |replica, now| replica.repair_with(peer, now))
    }

    fn cut(&mut self, from: usize, to: usize, both: bool) {
        let Some(number) = self.between(from, to) else { return };
        let Some(side) = self.links[number].side_of(from) else { return };
        self.links[number].cut[side] = true;
        if both {
            self.links[number].cut[1 - side] = true;
            self.tally.two_way_cuts += 1;
        } else {
            self.tally.one_way_cuts += 1;
        }
    }

    /// Closes a replica in good order, with all its batches on disk, and queues its reopening after a random delay.
    fn close_cleanly(&mut self, node: usize) -> Result<(), Violation> {
        if self.nodes[node].replica.is_none() {
            return Ok(());
        }
        self.tally.closes += 1;
        self.nodes[node].disk.fail_next = false;
        self.input(node, |replica, now| replica.close(now))?;

        // Keep all batches. `stop` counts a crash, which this is not.
        self.stop(node, usize::MAX);
        self.tally.crashes -= 1;
        let life = self.nodes[node].life;
        let wait = self.chance.between(1, 2_000);
        self.after(wait, Happening::Open { node, life });
        Ok(())
    }

    /// Stops a node, replaces its disk by `image`, and opens it again. `marker` decides whether the replica can notice.
    /// The oracle is told which edits may now be lost, and which dots may be made twice.
    fn replace_disk(&mut self, node: usize, image: &Image, marker: Marker) -> Result<(), Violation> {
        self.stop(node, 0);
        // The old disk's edits can no longer be issued again under other dots.
        self.oracle.keep_dots_before(node, &[])?;
        // As a voter, it forgets what it has promised and accepted since the image was taken.
        self.oracle.commits.rewinds += 1;
        self.nodes[node].disk.replace(image, marker);
        self.nodes[node].memory += 1;

        // If nothing shows the replacement, the replica keeps its id, and may make dots a second time.
        if self.nodes[node].disk.looks_untouched() {
            self.tally.rewound += 1;
            self.oracle.rewound = true;
        }

        // Tell the oracle what is left on the disks, and what only pages have.
        let disks: Vec<&DotSet> = self.nodes.iter().map(|node| node.disk.received()).collect();
        self.oracle.disks_replaced(&disks);
        let mut in_pages = DotSet::new();
        let mut elsewhere = DotSet::new();
        for (place, disk) in self.nodes.iter().zip(&disks) {
            if place.was_page { &mut in_pages } else { &mut elsewhere }.union_with(disk);
        }

        self.oracle.only_in_pages = in_pages.difference(&elsewhere);
        self.oracle.copied(disks[node]);
        let id = self.nodes[node].id;
        let all_have = |dot: &Dot| disks.iter().enumerate().all(|(other, disk)| other == node || disk.contains(*dot));

        // If all peers have the next dot that this node will make, it must notice when it makes it again. That does not
        // hold with a message system, which takes edits without an answer.
        let next = Dot::new(id, disks[node].last(id) + 1).filter(|dot| all_have(dot) && !self.profile.engine);
        self.oracle.owe(next.map(|dot| (node, dot)));
        self.open(node)
    }

    /// Damages the disk of a node, and reopens it with what a rescue saves.
    fn rot(&mut self, node: usize, seed: u64) -> Result<(), Violation> {
        self.stop(node, 0);
        let is_noticed = !self.profile.config.faults.has(Fault::DamageUnnoticed);
        let Some(image) = self.nodes[node].disk.damaged(&mut Chance::new(seed), is_noticed) else {
            return self.open(node);
        };
        self.tally.rescues += 1;
        // It has parts of records now, without their causes. What still holds is checked in the end.
        self.oracle.tainted = true;
        self.replace_disk(node, &image, Marker::Gone)
    }

    /// Provokes a reused dot: makes one edit and lets it spread, puts the disk back unnoticed, and makes another edit.
    fn relapse(&mut self, node: usize, one: &StoreOp<S>, other: &StoreOp<S>) -> Result<(), Violation> {
        if self.nodes[node].replica.is_none() || self.nodes[node].disk.unsafe_batches() > 0 {
            return Ok(());
        }
        let image = self.nodes[node].disk.image();
        self.edit(node, one.clone())?;
        self.input(node, |replica, now| replica.flush(now))?;
        self.run(500)?;
        self.tally.restores += 1;
        self.replace_disk(node, &image, Marker::Matches)?;
        self.edit(node, other.clone())?;
        self.input(node, |replica, now| replica.flush(now))
    }

    /// Has `node` retire the id of node `whom`, and checks that this does not change what it reads. A refusal is no
    /// failure.
    fn retire(&mut self, node: usize, whom: usize) -> Result<(), Violation> {
        let id = self.nodes[whom].id;
        let down = self.nodes[whom].replica.is_none();
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let read = replica.data::<S>().read();
        let before = replica.received().clone();
        if replica.retire(id, now).is_err() {
            return self.drain(node);
        }

        let took = replica.received().difference(&before);
        let read_after = replica.data::<S>().read();
        self.tally.retirements += 1;
        self.tally.retired_dormant += u64::from(down);
        Check::Retirement.holds(read == read_after, || {
            format!("retiring {id} at replica {node} changed what is read from {read:?} to {read_after:?}")
        })?;

        // A retirement is an edit without data, and takes a dot.
        self.oracle.edited_roster(node, &took)?;
        self.drain(node)
    }
}
