//! What may happen in a run. Every step is total: numbers of replicas are taken modulo how many there are, and a step
//! that makes no sense at its moment does nothing, so a schedule stays one when steps are taken out of it.

use std::fmt::Debug;
use std::time::Duration;

use super::chance::Chance;
use super::disk::Marker;
use crate::primitives::{Ack, Level};
use quickcheck::{Arbitrary, Gen};

/// One thing that happens.
#[derive(Clone, Debug, PartialEq)]
pub enum Step<Op> {
    /// An edit.
    Edit(usize, Op),
    /// An edit whose closure fails after doing what it was asked.
    FailedEdit(usize, Op),
    /// Time passes, in milliseconds.
    Wait(u64),
    /// The open record is closed at once.
    Flush(usize),
    /// A repair between neighbours is opened without need.
    Repair(usize, usize),
    /// Nothing passes from one replica to another any more.
    CutOneWay(usize, usize),
    /// Nothing passes between two replicas any more.
    Cut(usize, usize),
    /// All cuts end.
    Heal,
    /// A link breaks and comes back after so many milliseconds.
    Break(usize, usize, u64),
    /// A replica stops where it stands; of its batches that are not flushed, so many are on disk.
    Crash(usize, usize),
    /// It is opened again.
    Restart(usize),
    /// It is closed in good order.
    Close(usize),
    /// Its disk is copied.
    Backup(usize),
    /// It stops, and is opened with the last copy of its disk.
    Restore(usize, Marker),
    /// It stops, and is opened with a copy of another one's disk.
    Clone(usize, usize, Marker),
    /// A machine is put back to a moment ago, as from a snapshot of all its memory and disks: it edits, tells the others,
    /// is put back, and makes another edit with the same dot before anything passes that would tell it.
    Relapse(usize, Op, Op),
    /// It stops, some rows of its store are damaged, and it is opened with what could be rescued. The number says which rows.
    Rot(usize, u64),
    /// Strangers link with it, introduce themselves, and say nothing more for so many milliseconds.
    Crowd(usize, u64),
    /// The page of a tab that writes under a borrowed id is gone for good, and time passes.
    Vanish(usize),
    /// Its wall clock jumps by so many milliseconds.
    JumpClock(usize, i64),
    /// Its flushes take so long, in milliseconds.
    SlowDisk(usize, u64),
    /// Its next flush fails.
    FailFlush(usize),
    /// Datagrams are lost, so many in a hundred.
    Loss(u64),
    /// Of so many frames in a hundred one bit turns on the way.
    Damage(u64),
    /// A stranger sends something.
    Hostile(usize, Hostile, u64),
    /// A replica says that another one will make no more dots.
    Retire(usize, usize),
    /// A tab asks for an id.
    Borrow(usize),
    /// A tab gives its id back.
    GiveBack(usize),
    /// Somebody carries a request from one replica to another, and brings back the answer; each way takes so many
    /// milliseconds.
    Courier(usize, usize, u64),
    /// A replica says what it has, for a parcel; see [`export_request`](crate::sans_io::Replica::export_request).
    Request(usize),
    /// A replica packs a parcel: the answer to one of the requests that lie about, or all that it has.
    Pack(usize, usize),
    /// A replica takes in one of the parcels that lie about, whoever it was packed for.
    Unpack(usize, usize, Damage),
    /// A client reads at a replica, at some level, and waits so many milliseconds at most.
    ClientRead(usize, usize, Level, u64),
    /// Somebody commits at a replica, and waits so many milliseconds at most.
    Commit(usize, Op, u64),
    /// A client edits at a replica, and waits so many milliseconds at most until its edit may be made; then others are
    /// asked to acknowledge it.
    ClientWrite(usize, usize, Op, Option<Ack>, u64),
}

/// What became of a parcel on its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// It arrived as it was.
    None,
    /// One bit turned.
    Flipped(u64),
    /// It was cut short.
    Short(u64),
    /// Bytes were added.
    Long(u64),
}

/// What a stranger sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hostile {
    /// Random bytes.
    Noise,
    /// A frame that was overheard, with one bit turned.
    Flipped,
    /// A frame that was overheard, cut short.
    Short,
    /// A frame that was overheard, with bytes behind it.
    Long,
    /// A frame that was overheard, of another kind or version: what a newer build might send.
    Unknown,
    /// A frame that was overheard, up to some place, and there a count or length of more than there is.
    Claims,
    /// All that was overheard of one connection, from its beginning: it may be believed, and must do no harm.
    Replay,
}

impl Hostile {
    /// All of them.
    pub const ALL: [Self; 7] =
        [Self::Noise, Self::Flipped, Self::Short, Self::Long, Self::Unknown, Self::Claims, Self::Replay];
}

const HOUR_MS: i64 = 3_600_000;

impl Damage {
    fn draw(chance: &mut Chance) -> Self {
        let place = chance.draw();
        let damage = chance.pick(&[Self::Flipped(place), Self::Short(place), Self::Long(place)]);
        if chance.percent(25) { damage } else { Self::None }
    }
}

impl<Op: Arbitrary + Debug> Step<Op> {
    /// Draws a random step, with the widths of the ranges below as weights. Parcels, which carry edits without a link,
    /// are rare unless the replicas begin `apart`, with all links cut.
    pub(super) fn draw(chance: &mut Chance, apart: bool) -> Self {
        let node = chance.below(8) as usize;
        let other = chance.below(8) as usize;
        if apart && chance.percent(40) {
            return Self::draw_parcel(node, other, chance);
        }

        let op = |chance: &mut Chance| Op::arbitrary(&mut Gen::from_size_and_seed(8, chance.draw()));
        match chance.below(124) {
            0..34 => Self::Edit(node, op(chance)),
            34..36 => Self::FailedEdit(node, op(chance)),
            36..52 => Self::Wait(chance.pick(&[1, 3, 10, 30, 100, 300, 1_000])),
            52..54 => Self::Wait(chance.pick(&[4_000, 15_000, 60_000, 120_000])),
            54..55 => Self::Flush(node),
            55..58 => Self::Repair(node, other),
            58..60 => Self::CutOneWay(node, other),
            60..64 => Self::Cut(node, other),
            64..67 => Self::Heal,
            67..71 => Self::Break(node, other, chance.pick(&[0, 5, 50, 1_000])),
            71..77 => Self::Crash(node, chance.below(4) as usize),
            77..82 => Self::Restart(node),
            82..83 => Self::Close(node),
            83..85 => Self::Backup(node),
            85..87 => Self::Restore(node, chance.pick(&[Marker::Stays, Marker::Gone, Marker::Gone, Marker::Matches])),
            87..88 => Self::Clone(node, other, chance.pick(&[Marker::Stays, Marker::Gone])),
            88..90 => Self::JumpClock(node, chance.pick(&[-HOUR_MS, -1_000, 700, HOUR_MS])),
            90..92 => Self::SlowDisk(node, chance.pick(&[1, 20, 200, 1_000])),
            92..93 => Self::FailFlush(node),
            93 if chance.percent(50) => Self::Damage(chance.pick(&[0, 1, 10])),
            93 => Self::Loss(chance.pick(&[0, 10, 50])),
            94..99 => Self::Hostile(node, chance.pick(&Hostile::ALL), chance.draw()),
            99 if chance.percent(15) => Self::Relapse(node, op(chance), op(chance)),
            99 => Self::Retire(node, other),
            100..108 => Self::Borrow(node),
            108..113 => Self::GiveBack(node),
            113 => Self::Vanish(node),
            _ => Self::draw_parcel(node, other, chance),
        }
    }

    /// Draws a client's edit or read at a random replica, with a random acknowledgement or level. `patience` is its
    /// timeout in milliseconds.
    pub(super) fn draw_client(chance: &mut Chance) -> Self {
        let client = chance.below(5) as usize;
        let node = chance.below(8) as usize;
        let patience = chance.pick(&[0, 100, 1_000, 4_000]);
        if chance.percent(45) {
            let op = Op::arbitrary(&mut Gen::from_size_and_seed(8, chance.draw()));
            let ack =
                chance.pick(&[None, None, Some(Ack::Majority), Some(Ack::All), Some(Ack::Peers(1)), Some(Ack::Active)]);
            return Self::ClientWrite(client, node, op, ack, patience);
        }

        let bounded = |ms| Level::bounded(Duration::from_millis(ms));
        let level = chance.pick(&[
            Level::eventual(),
            Level::eventual(),
            Level::session(),
            Level::quorum(),
            Level::quorum(),
            bounded(30),
            bounded(1_000),
            bounded(10_000),
            bounded(2_000).and(Level::quorum()),
            Level::committed(),
            Level::committed().and(Level::quorum()),
            Level::stable(),
        ]);
        Self::ClientRead(client, node, level, patience)
    }

    /// Draws a commit, or a linearizable read, which has to see all earlier commits. `patience` is its timeout in
    /// milliseconds.
    pub(super) fn draw_commit(chance: &mut Chance) -> Self {
        let node = chance.below(8) as usize;
        let patience = chance.pick(&[20, 300, 1_000, 4_000]);
        if chance.percent(25) {
            return Self::ClientRead(chance.below(5) as usize, node, Level::linearizable(), patience);
        }
        Self::Commit(node, Op::arbitrary(&mut Gen::from_size_and_seed(8, chance.draw())), patience)
    }

    /// The third voter is cut off while the others commit. It commits as soon as it is back.
    pub(super) fn draw_lagging_voter(replicas: usize, chance: &mut Chance) -> Vec<Self> {
        let mut commit = |at| Self::Commit(at, Op::arbitrary(&mut Gen::from_size_and_seed(8, chance.draw())), 1_000);
        let cuts = (0..replicas).filter(|other| *other != 2).map(|other| Self::Cut(2, other));
        cuts.chain([commit(0), Self::Wait(700), Self::Heal, commit(2)]).collect()
    }

    fn draw_parcel(at: usize, other: usize, chance: &mut Chance) -> Self {
        // The newest are those that are most often at hand.
        let which = chance.pick(&[0, 0, 0, 1, 2, 5]);
        match chance.below(10) {
            0..3 => Self::Courier(at, other, chance.pick(&[1, 40, 300])),
            3 => Self::Request(at),
            4..6 => Self::Pack(at, which),
            _ => Self::Unpack(at, which, Damage::draw(chance)),
        }
    }

    /// Simpler steps to try in place of this one.
    pub(super) fn simpler(&self) -> Vec<Self> {
        match self {
            Self::Edit(at, op) => op.shrink().map(|op| Self::Edit(*at, op)).take(8).collect(),
            Self::FailedEdit(at, op) => op.shrink().map(|op| Self::FailedEdit(*at, op)).take(8).collect(),
            Self::Commit(at, op, ms) => op.shrink().map(|op| Self::Commit(*at, op, *ms)).take(8).collect(),
            Self::Wait(ms) if *ms > 1 => vec![Self::Wait(1), Self::Wait(ms / 2)],
            Self::ClientWrite(client, at, op, ack, ms) => {
                let simpler = ack.map(|_| Self::ClientWrite(*client, *at, op.clone(), None, *ms));
                simpler
                    .into_iter()
                    .chain(op.shrink().map(|op| Self::ClientWrite(*client, *at, op, *ack, *ms)))
                    .take(8)
                    .collect()
            }
            Self::ClientRead(client, at, level, ms) if *level != Level::eventual() => {
                vec![Self::ClientRead(*client, *at, Level::eventual(), *ms)]
            }
            Self::Break(one, other, ms) if *ms > 0 => vec![Self::Break(*one, *other, 0)],
            Self::Crash(at, keep) if *keep > 0 => vec![Self::Crash(*at, 0)],
            _ => Vec::new(),
        }
    }
}
