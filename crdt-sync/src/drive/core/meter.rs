//! What a node does, as numbers for a recorder of `metrics` (feature `metrics`).
//!
//! They are fed from the machine's [`Stats`] after each input. Several nodes in one process add up.
//!
//! The *lag* counts the own edits that the slowest peer is not known to have.

use core::time::Duration;

use metrics::{Counter, Gauge, Unit, counter, describe_counter, describe_gauge, describe_histogram, gauge, histogram};

use super::any::AnyReplica;
use crate::primitives::{Now, RepairTier, Steady};
use crate::replica::Health;
use crate::wire::{Stats, Tier, Violations};

/// The lag and the health cost a look at every active replica, so they are looked at no oftener.
const LAG_EVERY: Duration = Duration::from_millis(250);
/// A relay would set a timer for each keystroke at that pace.
const LAG_EVERY_IN_RELAY: Duration = Duration::from_secs(5);

fn tier_name(tier: Tier) -> &'static str {
    match tier {
        Tier::Push => "push",
        Tier::Repair => "repair",
        Tier::Control => "control",
    }
}

fn outcome_name(tier: RepairTier) -> &'static str {
    match tier {
        RepairTier::Same => "same",
        RepairTier::Log => "log",
        RepairTier::Sketch => "sketch",
        RepairTier::LiveSet => "live_set",
        RepairTier::Whole => "whole",
    }
}

fn by_kind(violations: Violations) -> [(&'static str, u64); 4] {
    let Violations { diverged, equivocation, identity_lost, rolled_back } = violations;
    [
        ("diverged", diverged),
        ("equivocation", equivocation),
        ("identity_lost", identity_lost),
        ("rolled_back", rolled_back),
    ]
}

/// This node's share of a gauge. All nodes of a process add to the same gauge, so each reports differences.
struct Level {
    gauge: Gauge,
    /// The share that the gauge has from this node.
    reported: f64,
}

impl Level {
    fn new(gauge: Gauge) -> Self {
        Self { gauge, reported: 0.0 }
    }

    fn set(&mut self, value: u64) {
        self.set_exactly(value as f64);
    }

    /// Changes this node's share of the gauge to `value`.
    fn set_exactly(&mut self, value: f64) {
        if value != self.reported {
            self.gauge.increment(value - self.reported);
            self.reported = value;
        }
    }
}

impl Drop for Level {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Bytes and messages of one direction.
struct Traffic {
    bytes: [Counter; 3],
    messages: [Counter; 3],
}

/// The metrics of one node, with the statistics that it has last reported.
pub(super) struct Meter {
    reported: Stats,
    sent: Traffic,
    received: Traffic,
    repairs: [Counter; 5],
    repairs_failed: Counter,
    records: [Counter; 3],
    dropped: [Counter; 2],
    frames_refused: Counter,
    violations: [Counter; 4],
    parked: [Level; 2],
    log_bytes: Level,
    held_bytes: Level,
    links: Level,
    /// Whether the node is well, and whether it is not.
    health: [Level; 2],
    ready: Level,
    behind: Level,
    lag: Level,
    lag_every: Duration,
    lag_due: Steady,
    /// Something happened since the lag was looked at, or it grows with time.
    lag_stale: bool,
}

impl Meter {
    /// Registers the metrics with whichever recorder is installed now. With `is_in_relay`, the lag and the health are
    /// updated less often.
    pub(super) fn new(is_in_relay: bool) -> Self {
        describe();
        let traffic = |direction: &'static str| Traffic {
            bytes: Tier::ALL
                .map(|tier| counter!("crdt_sync_traffic_bytes", "direction" => direction, "tier" => tier_name(tier))),
            messages: Tier::ALL.map(
                |tier| counter!("crdt_sync_traffic_messages", "direction" => direction, "tier" => tier_name(tier)),
            ),
        };
        Self {
            reported: Stats::default(),
            sent: traffic("sent"),
            received: traffic("received"),
            repairs: RepairTier::ALL.map(|tier| counter!("crdt_sync_repairs", "outcome" => outcome_name(tier))),
            repairs_failed: counter!("crdt_sync_repairs", "outcome" => "failed"),
            records: ["pushed", "fresh", "repeated"].map(|what| counter!("crdt_sync_records", "what" => what)),
            dropped: ["push", "parked"].map(|what| counter!("crdt_sync_records_dropped", "what" => what)),
            frames_refused: counter!("crdt_sync_frames_refused"),
            violations: by_kind(Violations::default())
                .map(|(kind, _)| counter!("crdt_sync_violations", "kind" => kind)),
            parked: [Level::new(gauge!("crdt_sync_parked_records")), Level::new(gauge!("crdt_sync_parked_bytes"))],
            log_bytes: Level::new(gauge!("crdt_sync_log_bytes")),
            held_bytes: Level::new(gauge!("crdt_sync_held_bytes")),
            links: Level::new(gauge!("crdt_sync_links")),
            health: ["well", "unwell"].map(|state| Level::new(gauge!("crdt_sync_health", "state" => state))),
            ready: Level::new(gauge!("crdt_sync_ready")),
            behind: Level::new(gauge!("crdt_sync_behind_seconds")),
            lag: Level::new(gauge!("crdt_sync_lag_dots")),
            lag_every: if is_in_relay { LAG_EVERY_IN_RELAY } else { LAG_EVERY },
            lag_due: Steady(0),
            lag_stale: false,
        }
    }

    /// Updates all metrics after an input. The lag and the health are costly, and are updated at most once in
    /// `lag_every`.
    pub(super) fn report(&mut self, replica: &AnyReplica, links: usize, health: impl FnOnce() -> Health, now: Now) {
        self.report_stats(replica.stats(), links);
        self.lag_stale = now.steady < self.lag_due;
        if !self.lag_stale {
            self.lag_due = now.steady + self.lag_every;
            self.lag.set(replica.behind());
            let health = health();
            let is_well = health.is_well();
            self.ready.set(u64::from(health.is_ready()));

            // Round to 1/1024 s. The gauge is a running sum of differences, and floats add such steps without drift.
            let behind = health.behind.unwrap_or_default();
            self.behind.set_exactly((behind.as_secs_f64() * 1_024.0).round() / 1_024.0);
            // A peer that is behind falls further behind without any input, so ask for a timer.
            self.lag_stale = behind > LAG_EVERY;

            // The age says how long ago this replica had all that the voters had. Without `keep_fresh` it does not ask
            // them regularly, and the age only says when it last did.
            if let Some(age) = replica.config().keep_fresh.and(health.voters).and_then(|voters| voters.age) {
                histogram!("crdt_sync_lag_seconds").record(age);
            }

            let [well, unwell] = &mut self.health;
            well.set(u64::from(is_well));
            unwell.set(u64::from(!is_well));
        }
    }

    /// Updates the metrics that follow from `stats` and the number of links. It needs no replica, so it also serves a
    /// sleeping one. Counters grow by the difference to the previous call.
    pub(super) fn report_stats(&mut self, stats: Stats, links: usize) {
        let reported = &self.reported;
        let traffic =
            [(&self.sent, &stats.sent, &reported.sent), (&self.received, &stats.received, &reported.received)];
        for (traffic, new, old) in traffic {
            for tier in Tier::ALL.map(|tier| tier as usize) {
                add(&traffic.bytes[tier], new[tier].bytes, old[tier].bytes);
                add(&traffic.messages[tier], new[tier].messages, old[tier].messages);
            }
        }

        for (counter, (new, old)) in self.repairs.iter().zip(stats.repairs.iter().zip(reported.repairs)) {
            add(counter, *new, old);
        }

        add(&self.repairs_failed, stats.repairs_failed, reported.repairs_failed);
        let [pushed, fresh, repeated] = &self.records;
        add(pushed, stats.records_pushed, reported.records_pushed);
        add(fresh, stats.records_fresh, reported.records_fresh);
        add(repeated, stats.records_repeated, reported.records_repeated);

        let [push, parked] = &self.dropped;
        add(push, stats.pushes_dropped, reported.pushes_dropped);
        add(parked, stats.parked_dropped, reported.parked_dropped);
        add(&self.frames_refused, stats.frames_refused, reported.frames_refused);

        let violations = by_kind(stats.violations).into_iter().zip(by_kind(reported.violations));
        for (counter, ((_, new), (_, old))) in self.violations.iter().zip(violations) {
            add(counter, new, old);
        }

        let [records, bytes] = &mut self.parked;
        records.set(stats.parked_records as u64);
        bytes.set(stats.parked_bytes as u64);
        self.log_bytes.set(stats.log_bytes as u64);
        self.held_bytes.set(stats.held_bytes as u64);
        self.links.set(links as u64);
        self.reported = stats;
    }

    /// When to look at the lag again. While it is low, it changes only with an input.
    pub(super) fn due(&self) -> Option<Steady> {
        self.lag_stale.then_some(self.lag_due)
    }
}

/// Notes how long somebody waited for edits, or for an answer of others.
pub(super) fn time_answer(waited: Duration) {
    histogram!("crdt_sync_ask_seconds").record(waited);
}

fn add(counter: &Counter, new: u64, old: u64) {
    if new > old {
        counter.increment(new - old);
    }
}

/// Registers the unit and the help text of each metric with the recorder.
fn describe() {
    describe_counter!("crdt_sync_traffic_bytes", Unit::Bytes, "Bytes of frames, by direction and by what they serve.");
    describe_counter!("crdt_sync_traffic_messages", Unit::Count, "Frames, by direction and by what they serve.");
    describe_counter!("crdt_sync_repairs", Unit::Count, "Repairs that ended, by what they used, or failed.");
    describe_counter!("crdt_sync_records", Unit::Count, "Records pushed to peers, received, and received again.");
    describe_counter!("crdt_sync_records_dropped", Unit::Count, "Records left out; a repair brings them.");
    describe_counter!("crdt_sync_frames_refused", Unit::Count, "Frames that broke a rule.");
    describe_counter!("crdt_sync_reads", Unit::Count, "Reads that asked for a level, by outcome.");
    describe_counter!("crdt_sync_commits", Unit::Count, "Commits, by what their callers were told.");
    describe_counter!("crdt_sync_acks", Unit::Count, "Edits that others were to confirm, by outcome.");
    describe_histogram!(
        "crdt_sync_read_age_seconds",
        Unit::Seconds,
        "How old the data of reads with a bounded age may be."
    );
    describe_histogram!("crdt_sync_ask_seconds", Unit::Seconds, "How long reads and edits waited for others.");
    describe_histogram!("crdt_sync_lag_seconds", Unit::Seconds, "How far the data may be behind that of the voters.");
    describe_counter!("crdt_sync_violations", Unit::Count, "Events that report a broken promise, by kind.");
    describe_gauge!("crdt_sync_health", Unit::Count, "Nodes that are well, and nodes that are not.");
    describe_gauge!("crdt_sync_ready", Unit::Count, "Nodes that are well and have caught up.");
    describe_gauge!("crdt_sync_behind_seconds", Unit::Seconds, "How long edits of the slowest linked peer take.");
    describe_gauge!("crdt_sync_parked_records", Unit::Count, "Records that wait for their causes.");
    describe_gauge!("crdt_sync_parked_bytes", Unit::Bytes, "Bytes of those.");
    describe_gauge!("crdt_sync_log_bytes", Unit::Bytes, "Bytes of records that can be sent again.");
    describe_gauge!("crdt_sync_held_bytes", Unit::Bytes, "Bytes of messages that wait for the disk.");
    describe_gauge!("crdt_sync_links", Unit::Count, "Links that are up.");
    describe_gauge!("crdt_sync_lag_dots", Unit::Count, "Own edits that the peer lagging most is not known to have.");
}
