//! A check that no fault can turn red checks nothing: each fault is switched on, and the check that is named for it must
//! see it. The whole suite is green without them.
//!
//! `cargo test -p crdt-sync --test simulated faults:: -- --nocapture` prints the table.

use crdt_core::ReplicaId;
use crdt_core::dot_store::DotStore;
use crdt_sync::access::RefuseReason;
use crdt_sync::internal::messages::{FrameReader, FrameWriter, Message, Open};
use crdt_sync::internal::sim::{Fault, Household, HouseholdOp, hunt};
use crdt_sync::internal::with_check;
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica, Steady, Wall};
use crdt_sync::sim::{Check, Counterexample, Plan, Profile, Topology};
use crdt_sync::store::Loaded;
use crdt_sync::{Config, Durability, Mode, ScopeId};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// A fault, the check that must see it, and what is made likely for it.
struct Row {
    /// What the design names for it.
    named: &'static str,
    faults: Vec<Fault>,
    check: Check,
    /// Words of the story, where a check stands for several things.
    says: &'static str,
    /// Checks that see it before, and are left out.
    blind: &'static [Check],
    adjust: fn(&mut Profile),
    /// Why it is this check and not, or not only, the one that is named.
    why: &'static str,
    /// The search starts here. The table prints the seed that has shown the fault.
    seed: u64,
}

impl Row {
    fn new(named: &'static str, fault: Fault, check: Check) -> Self {
        Self { named, faults: vec![fault], check, says: "", blind: &[], adjust: |_| (), why: "", seed: 0 }
    }

    /// Left blind to what sees it before.
    fn blind(self, blind: &'static [Check]) -> Self {
        Self { blind, ..self }
    }

    fn with(mut self, other: Fault) -> Self {
        self.faults.push(other);
        self
    }

    fn saying(self, says: &'static str) -> Self {
        Self { says, ..self }
    }

    fn when(self, adjust: fn(&mut Profile)) -> Self {
        Self { adjust, ..self }
    }

    fn at_seed(self, seed: u64) -> Self {
        Self { seed, ..self }
    }

    fn since(self, why: &'static str) -> Self {
        Self { why, ..self }
    }
}

/// Records in any order, so that a delta is all there is to go by.
fn unordered(profile: &mut Profile) {
    profile.config.mode = Mode::Immediate;
    profile.links = vec![LinkKind::Datagram];
}

fn datagrams(profile: &mut Profile) {
    profile.links = vec![LinkKind::Datagram];
}

/// Repairs compare states, however small, as they would large ones, and are what spreads edits.
fn compared(profile: &mut Profile) {
    profile.config.limits.whole_bytes_max = 0;
    profile.config.limits.log_bytes_max = 0;
    profile.config.plan = Some(crdt_sync::internal::messages::Plan::Sketch);
}

/// Pushes get lost, and only repairs bring what was in them.
fn full_of_gaps(profile: &mut Profile) {
    unordered(profile);
    compared(profile);
    profile.weather.loss_percent = 40;
    profile.config.timing.want_after = Duration::from_mins(10);
    profile.config.timing.repair_every_max = Duration::from_secs(2);
}

/// Something changes between the two halves of a repair.
fn slow_repairs(profile: &mut Profile) {
    compared(profile);
    profile.weather.delay_ms = 200;
}

fn slow_disk(profile: &mut Profile) {
    profile.flush_ms = 30;
}

fn leased(profile: &mut Profile) {
    profile.config.durability = Durability::Lease;
}

fn one_waits(profile: &mut Profile) {
    datagrams(profile);
    profile.config.limits.inbox_records_max = 1;
}

fn home_of_two(profile: &mut Profile) {
    (profile.replicas, profile.tabs, profile.topology) = (4, 2, Topology::Star);
    profile.links = vec![LinkKind::Stream];
}

/// Clients move between replicas, of which three vote.
fn served(profile: &mut Profile) {
    (profile.replicas, profile.clients, profile.voters, profile.tabs) = (profile.replicas.max(4), 5, 3, 0);
    profile.config.mode = Mode::Causal;
    profile.config.durability = Durability::Strict;
}

/// The same, and edits are slow to arrive.
fn served_slowly(profile: &mut Profile) {
    served(profile);
    profile.weather.delay_ms = 200;
}

fn served_from_slow_disks(profile: &mut Profile) {
    served(profile);
    slow_disk(profile);
}

/// Voters lead by turns, as links between them are cut again and again; of two records for a slot each is told.
fn contended(profile: &mut Profile) {
    served(profile);
    (profile.replicas, profile.topology, profile.apart) = (4, Topology::Mesh, false);
    profile.links = vec![LinkKind::Datagram];
    profile.weather.loss_percent = 30;
}

/// Bits turn on the way, in every fifth frame.
fn damaging(profile: &mut Profile) {
    profile.weather.damage_percent = 20;
}

/// In the order of the table in the design.
fn rows() -> Vec<Row> {
    use Check::{
        AckedStays, Age, Belief, Causes, CommitStays, Converges, Effect, Honest, Intact, Ledger, MonotonicReads,
        MonotonicWrites, OneCommit, OneDotOneEdit, Panics, Peace, QuorumSees, ReadYourWrites, Reads, Same, Shown,
        TokenDurable, Unchanged, Whole, WritesFollowReads,
    };
    let row = Row::new;
    vec![
        row("oracle", Fault::VersionPrefix, Reads).blind(&[Effect]),
        row("I2", Fault::ReceivedIsSeen, Effect).at_seed(3_655).blind(&[Belief, Whole]).when(full_of_gaps),
        row("I1", Fault::ReceivedIsSeen, Whole).at_seed(766)
            .blind(&[Belief])
            .when(unordered)
            .since("in place of the oracle: reads are compared where nothing before them is missing, and there is a gap"),
        row("repairs until Same", Fault::PushedIsSeen, Peace).at_seed(6_007)
            .blind(&[Effect, Reads])
            .when(unordered)
            .saying("Diverged")
            .since("the answer is not Same, nor ever would be: it is that equal sets came to different states"),
        row("", Fault::PushedIsSeen, Effect).at_seed(5_433).when(unordered),
        row("I6", Fault::HashesUnread, Same),
        row("I2", Fault::UnitedBeforeFinish, Effect),
        row("I2", Fault::UnitedPerChunk, Effect),
        row("oracle", Fault::FinishWithoutProof, Reads).blind(&[Effect]).when(datagrams),
        row("I2", Fault::RetiredSinceUnnamed, Effect)
            .with(Fault::SumUnread)
            .when(slow_repairs)
            .since("the sum in Finish is an alarm that comes before; here it is off"),
        row("", Fault::RetiredSinceUnnamed, Peace).when(slow_repairs).saying("Diverged"),
        row("check in Finish", Fault::SketchOverLive, Converges)
            .when(compared)
            .since("no sum is reached: dots that only one side has seen have no place in the alphabet, so nothing is read off"),
        row("I2", Fault::RemovalUndotted, Effect),
        row("hash", Fault::RemovalUndotted, Peace).blind(&[Effect, Reads]).saying("Diverged"),
        row("oracle", Fault::RemovalUntold, Reads).blind(&[Effect]),
        row("I2", Fault::RemovalUntold, Effect),
        row("I4", Fault::UsedIsForgotten, OneDotOneEdit).when(leased),
        row("Equivocation", Fault::UsedIsForgotten, Peace)
            .blind(&[OneDotOneEdit])
            .when(leased)
            .saying("Equivocation"),
        row("oracle", Fault::UsedIsForgotten, Reads).blind(&[OneDotOneEdit, Effect, Peace]).when(leased),
        row("I4", Fault::CopyKeepsId, OneDotOneEdit),
        row("I4", Fault::FormerKept, OneDotOneEdit),
        row("Equivocation", Fault::CopyKeepsId, Peace).blind(&[OneDotOneEdit]).saying("Equivocation"),
        row("oracle", Fault::CopyKeepsId, Reads).blind(&[OneDotOneEdit, Effect, Peace]),
        row("I4", Fault::FreshFromStore, OneDotOneEdit).at_seed(1_785),
        row("I3", Fault::HintIsAcked, Belief).when(|profile| profile.engine = true),
        row("I3", Fault::SentIsAcked, Belief),
        row("I7", Fault::AfterAtOpening, Causes).when(|profile| {
            profile.config.mode = Mode::Causal;
            profile.config.timing.flush_after = Duration::from_millis(200);
        }),
        row("I3", Fault::ShownBeforeDurable, Belief).blind(&[Shown]).when(slow_disk),
        row("oracle after crash", Fault::ShownBeforeDurable, Reads)
            .blind(&[Shown, Belief, Effect, Causes, Whole])
            .when(slow_disk),
        row("I4", Fault::ShownBeforeDurable, Shown).when(slow_disk),
        row("oracle after crash", Fault::FlushRetried, Ledger).at_seed(2_149).blind(&[Shown, Belief, OneDotOneEdit]),
        row("I3", Fault::StableSkipsOne, Belief),
        row("oracle", Fault::DormantCounts, Belief).at_seed(2_359)
            .when(|profile| profile.config.timing.dormant_after = Duration::from_secs(30))
            .since("no read hangs on what is stable: it cuts the log and the summaries, and a repair brings what they lack"),
        row("oracle", Fault::HoleVoid, Reads).blind(&[Effect]).when(datagrams),
        row("I7", Fault::OverflowAcknowledged, Causes).when(one_waits),
        row("oracle", Fault::OverflowAcknowledged, Reads).blind(&[Causes, Effect]).when(one_waits),
        row("I13", Fault::RetiredLeftOut, Belief).at_seed(6_614)
            .when(|profile| {
                unordered(profile);
                profile.config.limits.log_bytes_max = 0;
            })
            .since("it is believed to have what it lacks; with that left out, 4,000 schedules came to nothing worse"),
        row("I4", Fault::LentAgain, OneDotOneEdit).at_seed(1_706).when(home_of_two),
        row("oracle", Fault::LentAgain, Reads).at_seed(2_289).blind(&[OneDotOneEdit, Effect, Peace]).when(home_of_two),
        row("oracle", Fault::LargestTimeWins, Reads).blind(&[Effect]),
        row("I11", Fault::SkewRefused, Peace)
            .saying("refuses a frame")
            .since("all become equal even so: a repair by state has no times in it, and brings what was refused"),
        row("", Fault::DictionaryKept, Converges).blind(&[Peace]).when(|profile| profile.links = vec![LinkKind::Stream]),
        row("golden, oracle", Fault::DictionaryKept, Peace)
            .when(|profile| profile.links = vec![LinkKind::Stream])
            .saying("refuses a frame")
            .since("a frame that leans on a kept dictionary is refused before anything of it is believed or read"),
        row("I9", Fault::LengthBelieved, Panics),
        row("checks of frames", Fault::CheckUnread, Intact).when(damaging),
        row("oracle", Fault::CheckUnread, Reads).blind(&[Intact, Effect, Peace, Unchanged]).when(damaging),
        row("damaged stores", Fault::DamageUnnoticed, Check::NotDeleted),
        row("rude links", Fault::PermitBeforeAnswer, Check::Served),
        row("sessions", Fault::StrictTest, Honest).when(served),
        row("sessions", Fault::TokenReplaced, ReadYourWrites).when(served_slowly),
        row("sessions", Fault::VersionBeforeValue, MonotonicReads).when(served_slowly),
        row("sessions", Fault::WriteNotInToken, ReadYourWrites).when(served_slowly),
        row("sessions", Fault::WriteNotInToken, MonotonicWrites).when(served_slowly),
        row("sessions", Fault::VersionBeforeValue, WritesFollowReads).at_seed(404).when(served_slowly),
        row("sessions", Fault::TokenBeforeDisk, TokenDurable).when(served_from_slow_disks),
        row("acknowledged", Fault::AnsweredBeforeDisk, AckedStays).when(served_from_slow_disks),
        row("acknowledged", Fault::AckIsSent, AckedStays).when(served),
        row("acknowledged", Fault::NonVoterCounted, AckedStays).when(served),
        row("quorum", Fault::FirstAnswerOnly, QuorumSees).at_seed(652).when(served_slowly),
        row("age", Fault::AgeFromAnswer, Age).when(served_slowly),
        row("age", Fault::SilentVoterSkipped, Age).when(served),
        row("labels", Fault::AchievedIsAsked, Honest).when(served_slowly),
        row("labels", Fault::FallbackUnlabelled, Honest).when(served_slowly),
        row("slots", Fault::AcceptedIgnored, OneCommit).when(contended),
        row("slots", Fault::PromiseBroken, OneCommit).when(contended),
        row("slots", Fault::MinorityDecides, OneCommit).when(contended),
        row("slots", Fault::OlderSlotsRecord, Peace)
            .when(contended)
            .since("a voter that tells it breaks the rules of frames"),
        row("slots", Fault::PassedIsCommitted, CommitStays).when(contended),
    ]
}

/// Faults that only one schedule in thousands brings to light. The first of them is seen by another check above, and the
/// last by the model of the slots (`strong/model.rs`), each time the tests run.
fn rare_rows() -> Vec<Row> {
    use Check::{AckedStays, CommitSeen, OneAnswer, QuorumSees};
    let row = Row::new;
    vec![
        row("quorum", Fault::NonVoterCounted, QuorumSees).at_seed(1_824).blind(&[AckedStays]).when(served_slowly),
        row("calls", Fault::RetiredDotAwaitedForEver, OneAnswer).at_seed(2_763).when(served_slowly),
        row("slots", Fault::OpenSlotUnread, CommitSeen).at_seed(8_630).when(contended),
    ]
}

fn hunted(row: &Row) -> Result<Box<Counterexample<HouseholdOp>>, String> {
    let plan = Plan {
        adjust: row.adjust,
        faults: row.faults.iter().copied().collect(),
        blind: row.blind.to_vec(),
        shrink_for: Duration::from_millis(500),
        ..Plan::from_environment(40_000)
    };
    let plan = Plan { seed: plan.seed + row.seed, ..plan };
    let mut made = 0;
    while made < plan.runs {
        let rest = Plan { seed: plan.seed + made, runs: plan.runs - made, ..plan.clone() };
        let found = hunt::<Household>(&rest, row.check);
        let mut found = found.map_err(|others| format!("not in {} runs; others: {others:?}", plan.runs))?;
        found.runs += made;
        if found.violation.story.contains(row.says) {
            return Ok(found);
        }
        made = found.runs;
    }
    Err(format!("never told as {:?}", row.says))
}

/// Faults of what is reserved and not built: there is nothing yet that could do them wrong. Each with the kinds of frames
/// that a build without it must refuse, and a test below that it does.
const RESERVED: [(&str, &[u8]); 2] =
    [("a Write repeated without a look at its ticket", &[20]), ("whatever later versions say", &[35, 63])];

#[test]
fn what_is_reserved_is_refused_as_unsupported() {
    let config = Config::new(ScopeId::from_bytes([5; 16]));
    let now = Now { steady: Steady(0), wall: Wall(1_780_000_000_000) };
    for kind in RESERVED.iter().flat_map(|(_, kinds)| *kinds) {
        let (id, peer) = (ReplicaId::from_u128(1), PeerId(1));
        let mut replica = Replica::<Household>::open(Loaded::default(), config.clone(), id, [0; 32], now).unwrap();
        let mut writer = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits);
        let mut open = Open::new(ReplicaId::from_u128(2), 1, &config);
        open.schema = <Household as DotStore>::KIND as u64;
        replica.peer_up(peer, LinkKind::Stream, now);
        replica.handle_message(peer, &writer.write(&Message::<Household>::Open(open)), now).unwrap();
        let mut frame = writer.write(&Message::<Household>::Write(vec![7]));
        frame[1] = *kind;
        frame.truncate(frame.len() - 4);
        let frame = with_check(frame);
        let _ = replica.handle_message(peer, &frame, now);
        while let Some(persist) = replica.poll_persist() {
            replica.durable(persist.ticket, now);
        }
        let mut reader = FrameReader::new(LinkKind::Stream, config.scope, &config.limits);
        let mut refused = Vec::new();
        while let Some(transmit) = replica.poll_transmit() {
            if let Ok(Some(Message::Refuse(refuse))) = reader.read::<Household>(&transmit.frame) {
                refused.push((refuse.kind, refuse.reason));
            }
        }
        assert_eq!(refused, [(*kind, RefuseReason::Unsupported)]);
        assert!(replica.received().is_empty());
    }
}

#[test]
#[ignore = "slow"]
fn some_faults_turn_their_checks_red() {
    turn_red(&rows()[6..12]);
}

#[test]
#[ignore = "very slow"]
fn each_fault_turns_its_check_red() {
    turn_red(&Vec::from_iter(rows().into_iter().chain(rare_rows())));
}

fn turn_red(rows: &[Row]) {
    // Some take a hundred times as long as others, so each thread takes the next when it is ready.
    let next = AtomicUsize::new(0);
    let results: Vec<OnceLock<_>> = rows.iter().map(|_| OnceLock::new()).collect();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(2, usize::from) {
            scope.spawn(|| {
                while let Some((row, result)) = rows.iter().zip(&results).nth(next.fetch_add(1, Ordering::Relaxed)) {
                    let begun = Instant::now();
                    let _ = result.set((hunted(row), begun.elapsed()));
                }
            });
        }
    });
    let mut missed = Vec::new();
    eprintln!(
        "{:<32} {:<20} {:<14} {:<40} {:>6} {:>6} {:>6}",
        "fault", "named", "caught by", "blind to", "ms", "seed", "steps"
    );
    for (row, result) in rows.iter().zip(results) {
        let (result, took) = result.into_inner().unwrap();
        let (faults, check, blind) =
            (format!("{:?}", row.faults), format!("{:?}", row.check), format!("{:?}", row.blind));
        let told = match result {
            Ok(found) => format!("{:>6} {:>6}", found.schedule.seed, found.schedule.steps.len()),
            Err(story) => {
                missed.push(format!("{faults} by {check}"));
                story
            }
        };
        eprintln!("{faults:<32} {:<20} {check:<14} {blind:<40} {:>6} {told}  {}", row.named, took.as_millis(), row.why);
    }
    for (fault, kinds) in RESERVED {
        eprintln!("reserved: {fault}; frames of kinds {kinds:?} are refused");
    }
    assert!(missed.is_empty(), "faults that no check saw: {missed:?}");
}
