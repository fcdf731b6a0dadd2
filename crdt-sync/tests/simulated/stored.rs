//! Schedules that once broke a promise. They are written out, so that no change of the generator turns them into others.
//!
//! A seed still draws the delays and losses. Each profile lists where it differs from a calm one.

use std::time::Duration;

use crdt_core::laws::op::{CounterOp, Either, MapOp, RegisterOp, SetOp, StampedOp};
use crdt_sync::internal::messages::Plan;
use crdt_sync::internal::sim::{self, HouseholdOp, Marker};
use crdt_sync::sans_io::LinkKind;
use crdt_sync::sim::Step::{
    Backup, Borrow, Break, ClientRead, ClientWrite, Close, Commit, Courier, Crash, Crowd, Cut, CutOneWay, Damage, Edit,
    FailFlush, FailedEdit, Flush, GiveBack, Heal, Hostile, JumpClock, Loss, Pack, Relapse, Repair, Request, Restart,
    Restore, Retire, Rot, SlowDisk, Unpack, Vanish, Wait,
};
use crdt_sync::sim::{Profile, Schedule, Step, Topology};
use crdt_sync::{Ack, Durability, Level, Mode};

/// What went wrong, and the schedule.
pub(crate) type Stored<Op> = (&'static str, Schedule<Op>);

fn stored<Op>(
    story: &'static str,
    seed: u64,
    replicas: usize,
    adjust: fn(&mut Profile),
    steps: Vec<Step<Op>>,
) -> Stored<Op> {
    let mut profile = Profile::calm(replicas);
    adjust(&mut profile);
    (story, Schedule { seed, profile, steps })
}

fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn stock(op: MapOp<String, CounterOp>) -> HouseholdOp {
    Either::First(Either::First(op))
}

fn lists(op: MapOp<u8, MapOp<u8, SetOp<u8>>>) -> HouseholdOp {
    Either::First(Either::Second(op))
}

fn tags(op: SetOp<u8>) -> HouseholdOp {
    Either::Second(Either::First(Either::First(op)))
}

fn balance(op: CounterOp) -> HouseholdOp {
    Either::Second(Either::First(Either::Second(op)))
}

fn note(op: RegisterOp<u8>) -> HouseholdOp {
    Either::Second(Either::Second(Either::First(op)))
}

fn title(op: StampedOp<u8>) -> HouseholdOp {
    Either::Second(Either::Second(Either::Second(op)))
}

/// Replicas with all kinds of trouble.
#[rustfmt::skip]
pub(crate) fn of_servers() -> Vec<Stored<HouseholdOp>> {
    vec![
        stored("a tab's unconfirmed edit was overwritten, and the server had no record of it", 484_533_384, 3, |it| {
            it.topology = Topology::Ring; it.tabs = 1; it.engine = true; it.apart = true; it.machines_stop = true;
            it.weather.loss_percent = 20; it.weather.delay_ms = 40; it.weather.tail_percent = 5; it.weather.tail_ms = 3000;
            it.config.limits.log_bytes_max = 0; it.config.timing.dormant_after = ms(30_000);
            it.config.sketch_key = Some(16_590_194_885_607_824_892);
        }, vec![
            Edit(2, note(RegisterOp::Write(128))), Close(1), Wait(300), Edit(5, balance(CounterOp::Add(3))),
            Edit(0, note(RegisterOp::Write(1))), Wait(4000),
        ]),
        stored("a copy of a datagram won the slot for a proposal that was said to be dropped", 19_622, 4, |it| {
            it.topology = Topology::Ring; it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.clients = 5;
            it.voters = 3; it.weather.loss_percent = 5; it.weather.repeat_percent = 30; it.weather.delay_ms = 0;
            it.weather.tail_percent = 20; it.weather.tail_ms = 3000; it.flush_ms = 0;
            it.config.sketch_key = Some(32_483_257_082_210_169); it.config.report_changes = true;
            it.config.limits.log_bytes_max = 400; it.config.limits.whole_bytes_max = 0;
            it.config.plan = Some(Plan::LiveSet);
        }, vec![
            ClientWrite(1, 5, stock(MapOp::At("a".into(), CounterOp::Sub(200))), Some(Ack::Peers(1)), 4000),
            ClientWrite(1, 6, stock(MapOp::At("a".into(), CounterOp::Add(2))), None, 0),
            Edit(3, lists(MapOp::At(2, MapOp::Remove(1)))), Heal, Commit(6, title(StampedOp::Clear), 1000), Wait(10),
            Edit(5, balance(CounterOp::Sub(1))), Commit(0, tags(SetOp::Remove(2)), 4000),
            ClientRead(4, 7, Level::bounded(ms(1000)), 0),
            ClientWrite(4, 4, note(RegisterOp::Clear), Some(Ack::Majority), 1000), Edit(4, note(RegisterOp::Clear)),
            Edit(1, stock(MapOp::At("e\u{301}".into(), CounterOp::Sub(2)))), ClientRead(3, 7, Level::stable(), 100),
            ClientWrite(1, 4, stock(MapOp::Remove("".into())), None, 4000),
            Hostile(0, sim::Hostile::Unknown, 6_571_272_751_157_128_360), Borrow(2), GiveBack(6),
            ClientRead(4, 2, Level::bounded(ms(30)), 1000), Commit(2, tags(SetOp::Clear), 4000),
            ClientWrite(0, 2, stock(MapOp::At("e\u{301}".into(), CounterOp::Add(1))), Some(Ack::Majority), 100),
            ClientRead(3, 2, Level::linearizable(), 1000), ClientRead(1, 6, Level::eventual(), 4000),
            ClientWrite(0, 1, lists(MapOp::Clear), None, 100), Restart(5), ClientRead(4, 0, Level::session(), 1000),
            ClientWrite(2, 5, tags(SetOp::Remove(1)), Some(Ack::Majority), 0), Wait(60_000),
            Commit(7, tags(SetOp::Remove(255)), 20), ClientRead(2, 5, Level::bounded(ms(1000)), 4000),
            ClientRead(4, 7, Level::quorum(), 0),
            ClientWrite(0, 7, stock(MapOp::At("a".into(), CounterOp::Add(1))), None, 100),
            Commit(7, stock(MapOp::At("".into(), CounterOp::Add(1))), 20), Restore(0, Marker::Stays),
            ClientRead(4, 2, Level::bounded(ms(10_000)), 0), Commit(4, tags(SetOp::Insert(1)), 20), Wait(10),
            JumpClock(2, -1000), Wait(60_000), JumpClock(6, 700),
            Edit(7, stock(MapOp::At("e\u{301}".into(), CounterOp::Add(1)))), ClientRead(2, 3, Level::stable(), 4000),
            Commit(5, stock(MapOp::Remove("a".into())), 4000),
        ]),
        stored("a stale request was answered with records that did not fit a parcel, although entries did", 192_945, 5, |it| {
            it.tabs = 1; it.clients = 2; it.voters = 3; it.engine = true; it.weather.delay_ms = 0;
            it.weather.tail_ms = 500; it.flush_ms = 0; it.machines_stop = true; it.config.report_changes = true;
            it.config.keep_fresh = Some(ms(700)); it.config.limits.staged_bytes_max = 500;
            it.config.plan = Some(Plan::LiveSet);
        }, vec![
            Commit(2, lists(MapOp::At(1, MapOp::At(2, SetOp::Insert(2)))), 20),
            Commit(1, title(StampedOp::Write(2, 2)), 4000), Borrow(0), Edit(3, note(RegisterOp::WriteOverFirst(2))),
            Commit(2, lists(MapOp::Remove(2)), 4000), Commit(1, lists(MapOp::At(2, MapOp::Remove(255))), 20),
            Commit(0, stock(MapOp::At("a".into(), CounterOp::Add(1))), 4000), Courier(6, 5, 40),
            ClientWrite(4, 3, lists(MapOp::At(128, MapOp::At(2, SetOp::Insert(2)))), Some(Ack::Peers(1)), 100),
            Borrow(5), SlowDisk(0, 20), ClientRead(0, 1, Level::quorum().and(Level::committed()), 1000),
            ClientWrite(4, 2, stock(MapOp::At("".into(), CounterOp::Sub(1))), None, 4000), Flush(7),
            ClientWrite(1, 0, lists(MapOp::At(1, MapOp::At(128, SetOp::Insert(128)))), None, 1000), GiveBack(5),
            Wait(3), ClientRead(3, 6, Level::quorum(), 100),
            ClientWrite(4, 1, stock(MapOp::At("a".into(), CounterOp::Add(200))), None, 0),
            Commit(2, note(RegisterOp::Write(1)), 1000), Wait(100),
            Commit(4, stock(MapOp::At("a".into(), CounterOp::Sub(1))), 20), ClientRead(0, 7, Level::eventual(), 1000),
            ClientWrite(1, 3, tags(SetOp::Insert(128)), Some(Ack::Peers(1)), 0),
            ClientWrite(2, 2, lists(MapOp::At(1, MapOp::At(1, SetOp::Insert(1)))), Some(Ack::All), 0),
            Commit(3, tags(SetOp::Insert(2)), 20), Restore(2, Marker::Matches), Break(5, 1, 1000), Backup(3),
            Edit(5, tags(SetOp::Insert(255))),
            ClientWrite(2, 6, note(RegisterOp::WriteOverFirst(1)), Some(Ack::Active), 100),
            ClientRead(1, 2, Level::committed(), 4000), Edit(7, stock(MapOp::Remove("a".into()))),
            Edit(2, title(StampedOp::Write(2, 1))), ClientRead(2, 2, Level::linearizable(), 4000),
            ClientWrite(0, 2, note(RegisterOp::Write(1)), Some(Ack::Active), 1000),
            ClientRead(4, 4, Level::bounded(ms(10_000)), 0), Pack(7, 0),
            Edit(2, lists(MapOp::At(2, MapOp::At(1, SetOp::Insert(255))))), Cut(2, 2),
            ClientWrite(4, 0, note(RegisterOp::Write(255)), Some(Ack::Active), 1000),
            ClientWrite(2, 4, stock(MapOp::At("é".into(), CounterOp::Add(2))), Some(Ack::Peers(1)), 100),
            ClientRead(0, 7, Level::quorum(), 4000), ClientRead(1, 2, Level::eventual(), 100),
            ClientRead(2, 3, Level::committed(), 1000),
        ]),
        stored("the questions of a minute arrived at once, and their answers piled up behind the disk", 326_489, 3, |it| {
            it.topology = Topology::Ring; it.clients = 5; it.voters = 3; it.weather.loss_percent = 5;
            it.weather.repeat_percent = 30; it.weather.delay_ms = 0; it.weather.tail_ms = 500; it.flush_ms = 5;
            it.machines_stop = true; it.config.keep_fresh = Some(ms(700)); it.config.timing.flush_after = ms(200);
            it.config.timing.batch_every = ms(30); it.config.limits.link_bytes_max = 200;
        }, vec![
            ClientWrite(1, 7, stock(MapOp::At("a".into(), CounterOp::Add(2))), Some(Ack::All), 1000), Cut(7, 4),
            ClientRead(4, 1, Level::bounded(ms(2000)).and(Level::quorum()), 0), Borrow(1),
            ClientWrite(3, 6, note(RegisterOp::Write(2)), None, 100), Commit(4, tags(SetOp::Insert(1)), 4000),
            Break(6, 3, 1000), Commit(5, title(StampedOp::Write(2, 128)), 1000), Commit(5, tags(SetOp::Insert(2)), 300),
            Commit(3, tags(SetOp::Remove(2)), 4000), ClientRead(3, 3, Level::linearizable(), 300),
            Hostile(3, sim::Hostile::Long, 2_120_038_623_473_700_672),
            ClientWrite(3, 6, note(RegisterOp::Write(1)), Some(Ack::All), 0), Unpack(4, 5, sim::Damage::None),
            Commit(4, note(RegisterOp::Write(2)), 300),
            ClientWrite(1, 3, lists(MapOp::Remove(128)), Some(Ack::All), 4000), Backup(3), Courier(4, 7, 40),
            CutOneWay(1, 2), Edit(3, note(RegisterOp::Write(1))), Edit(0, lists(MapOp::At(1, MapOp::Remove(128)))),
            ClientRead(1, 3, Level::bounded(ms(10_000)), 1000), ClientRead(0, 7, Level::bounded(ms(30)), 4000),
            ClientRead(1, 7, Level::bounded(ms(1000)), 1000), GiveBack(6), ClientRead(2, 2, Level::linearizable(), 300),
            ClientWrite(0, 2, tags(SetOp::Insert(128)), None, 100), Edit(0, stock(MapOp::Remove("a".into()))),
            Commit(3, balance(CounterOp::Add(2)), 300), Edit(5, lists(MapOp::Remove(1))),
            ClientRead(1, 2, Level::bounded(ms(1000)), 0), Borrow(0),
            ClientWrite(4, 5, lists(MapOp::At(2, MapOp::At(128, SetOp::Insert(2)))), Some(Ack::All), 0), Wait(60_000),
            ClientRead(1, 2, Level::bounded(ms(10_000)), 1000), ClientRead(1, 7, Level::quorum(), 100),
            ClientRead(1, 1, Level::bounded(ms(1000)), 1000),
            FailedEdit(5, stock(MapOp::At("".into(), CounterOp::Add(3)))), ClientRead(1, 0, Level::quorum(), 0),
            Commit(7, lists(MapOp::At(2, MapOp::At(1, SetOp::Remove(255)))), 20),
            ClientRead(4, 0, Level::linearizable(), 1000), FailFlush(5),
            ClientRead(4, 2, Level::bounded(ms(1000)), 4000), Repair(3, 3),
            ClientWrite(3, 3, balance(CounterOp::Sub(1)), None, 4000), Backup(5),
            ClientWrite(4, 3, lists(MapOp::At(1, MapOp::At(2, SetOp::Remove(2)))), Some(Ack::Active), 100),
            Edit(2, note(RegisterOp::Write(128))), Damage(0),
            ClientWrite(4, 0, stock(MapOp::At("é".into(), CounterOp::Sub(2))), None, 1000), Break(4, 7, 50),
            ClientRead(2, 4, Level::stable(), 4000), ClientRead(0, 3, Level::quorum(), 4000), Heal,
            ClientRead(2, 4, Level::session(), 4000), Courier(3, 4, 40), Borrow(7),
            ClientRead(1, 6, Level::quorum(), 100), Crash(4, 0), ClientRead(2, 7, Level::eventual(), 0), Crash(4, 0),
            Cut(6, 5), ClientRead(4, 7, Level::bounded(ms(1000)), 4000),
            ClientWrite(4, 7, lists(MapOp::Remove(1)), Some(Ack::Peers(1)), 4000),
            ClientRead(1, 0, Level::quorum().and(Level::committed()), 100), ClientRead(3, 4, Level::linearizable(), 20),
            Commit(6, stock(MapOp::Remove("".into())), 4000),
            Commit(5, stock(MapOp::At("".into(), CounterOp::Sub(3))), 4000), ClientRead(4, 2, Level::quorum(), 0),
            Commit(0, stock(MapOp::At("".into(), CounterOp::Add(200))), 1000),
        ]),
        stored("a push overtook the change of its sender's id, and passed for durable there", 402_270, 4, |it| {
            it.topology = Topology::Line; it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.clients = 2;
            it.voters = 3; it.weather.loss_percent = 5; it.weather.delay_ms = 10; it.weather.tail_percent = 20;
            it.weather.tail_ms = 500; it.flush_ms = 30; it.machines_stop = true;
            it.config.durability = Durability::Lease; it.config.report_changes = true;
            it.config.limits.log_memory_bytes_max = 0; it.config.limits.whole_bytes_max = 0;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Courier(4, 1, 300), Crash(3, 2), ClientWrite(3, 1, title(StampedOp::Write(2, 1)), None, 4000),
            ClientRead(0, 0, Level::eventual(), 4000), Wait(10), Commit(5, tags(SetOp::Insert(255)), 20),
            ClientWrite(3, 2, note(RegisterOp::Write(255)), Some(Ack::Peers(1)), 100),
            Commit(7, note(RegisterOp::WriteOverFirst(1)), 4000), ClientRead(1, 5, Level::session(), 0),
            ClientWrite(0, 1, stock(MapOp::Remove("a".into())), None, 0), Wait(1000),
            ClientWrite(1, 5, stock(MapOp::At("e\u{301}".into(), CounterOp::Sub(3))), Some(Ack::All), 0), Restart(6),
            Restart(3), Edit(1, title(StampedOp::Write(0, 128))), Restart(4),
            ClientRead(1, 3, Level::quorum().and(Level::committed()), 100), Wait(30), Heal,
            Commit(3, tags(SetOp::Clear), 20), Wait(15_000), ClientRead(0, 2, Level::bounded(ms(1000)), 100),
            ClientWrite(2, 1, tags(SetOp::Remove(2)), Some(Ack::Majority), 1000),
            ClientWrite(1, 7, title(StampedOp::Write(0, 255)), Some(Ack::Peers(1)), 1000),
            ClientRead(1, 1, Level::quorum(), 1000), Retire(2, 4), ClientRead(3, 3, Level::eventual(), 4000),
            ClientWrite(3, 0, balance(CounterOp::Sub(3)), Some(Ack::Active), 1000),
            Edit(3, lists(MapOp::At(2, MapOp::At(255, SetOp::Remove(2))))),
            ClientRead(2, 5, Level::bounded(ms(1000)), 0),
            ClientWrite(2, 5, lists(MapOp::At(128, MapOp::Remove(128))), Some(Ack::Majority), 100),
            ClientWrite(3, 7, lists(MapOp::At(1, MapOp::Remove(1))), None, 0),
            ClientWrite(2, 4, title(StampedOp::Write(2, 1)), None, 100), Close(2),
            ClientRead(1, 4, Level::quorum(), 4000), ClientWrite(4, 4, lists(MapOp::Remove(1)), Some(Ack::Active), 100),
            Retire(5, 7), ClientRead(3, 4, Level::quorum().and(Level::committed()), 1000),
            ClientRead(3, 0, Level::session(), 4000), ClientRead(1, 0, Level::committed(), 0),
            ClientWrite(0, 1, stock(MapOp::At("é".into(), CounterOp::Sub(1))), None, 100),
            ClientWrite(3, 2, tags(SetOp::Insert(255)), None, 4000), Repair(1, 0),
            ClientRead(4, 7, Level::session(), 100), Cut(3, 1), Edit(4, title(StampedOp::Write(1, 255))), Heal,
            Commit(5, title(StampedOp::Write(2, 1)), 1000), Restart(2), ClientRead(2, 2, Level::session(), 1000),
            ClientRead(3, 5, Level::linearizable(), 20), Wait(4000), Borrow(4),
            Commit(5, note(RegisterOp::Write(2)), 4000), Commit(6, tags(SetOp::Remove(2)), 300), Restart(3),
            Commit(3, note(RegisterOp::Write(1)), 4000), Borrow(4), Wait(1000), Backup(6), Restore(0, Marker::Matches),
            ClientRead(2, 7, Level::linearizable(), 300),
            ClientWrite(4, 7, stock(MapOp::At("é".into(), CounterOp::Add(1))), None, 0),
            ClientRead(3, 6, Level::quorum().and(Level::committed()), 4000),
            ClientRead(3, 3, Level::linearizable(), 1000),
            ClientWrite(3, 7, lists(MapOp::At(128, MapOp::At(2, SetOp::Insert(1)))), None, 100), GiveBack(3),
            ClientRead(4, 7, Level::bounded(ms(10_000)), 0), ClientWrite(2, 0, note(RegisterOp::Write(1)), None, 0),
            Commit(3, lists(MapOp::At(128, MapOp::At(1, SetOp::Remove(1)))), 20),
            Commit(4, stock(MapOp::Remove("e\u{301}".into())), 4000), Heal,
            ClientWrite(2, 5, lists(MapOp::Remove(255)), None, 0), Commit(7, title(StampedOp::Write(0, 1)), 20),
            ClientRead(2, 3, Level::bounded(ms(2000)).and(Level::quorum()), 4000), Wait(3),
            ClientWrite(2, 3, tags(SetOp::Insert(2)), Some(Ack::Peers(1)), 100), Edit(2, tags(SetOp::Insert(1))),
            Courier(6, 3, 300), ClientRead(4, 0, Level::bounded(ms(30)), 100), Edit(5, tags(SetOp::Remove(2))),
            ClientWrite(4, 6, lists(MapOp::At(1, MapOp::At(1, SetOp::Insert(1)))), None, 100), GiveBack(3),
            Unpack(7, 1, sim::Damage::Long(1_161_898_609_705_670_456)), ClientRead(1, 0, Level::linearizable(), 4000),
            Commit(4, lists(MapOp::At(128, MapOp::At(1, SetOp::Insert(2)))), 20), Edit(5, lists(MapOp::Clear)),
            Commit(2, balance(CounterOp::Sub(1)), 300),
            ClientRead(4, 2, Level::bounded(ms(2000)).and(Level::quorum()), 0), GiveBack(4),
            Edit(2, lists(MapOp::At(1, MapOp::Remove(255)))), ClientRead(0, 2, Level::linearizable(), 20), Restart(2),
            ClientRead(1, 6, Level::session(), 0), ClientRead(2, 4, Level::linearizable(), 300),
            ClientRead(2, 1, Level::bounded(ms(10_000)), 1000), ClientRead(0, 0, Level::linearizable(), 20),
        ]),
        stored("a rescued store proposed a commit although it lacked an earlier one", 574_554, 2, |it| {
            it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.clients = 2; it.voters = 1;
            it.weather.loss_percent = 5; it.weather.repeat_percent = 30; it.weather.delay_ms = 2;
            it.weather.tail_percent = 20; it.weather.tail_ms = 500; it.flush_ms = 0; it.machines_stop = true;
            it.config.keep_fresh = Some(ms(700)); it.config.limits.datagram_bytes_max = 128;
            it.config.limits.push_records_max = 1; it.config.plan = Some(Plan::Sketch);
        }, vec![
            ClientRead(3, 3, Level::stable(), 0), Hostile(7, sim::Hostile::Short, 11_487_674_420_046_298_253),
            SlowDisk(1, 20), Edit(1, stock(MapOp::At("a".into(), CounterOp::Add(200)))),
            ClientRead(0, 2, Level::committed(), 100),
            ClientWrite(4, 3, stock(MapOp::At("".into(), CounterOp::Sub(2))), None, 100),
            Unpack(5, 0, sim::Damage::Short(5_994_551_275_865_987_752)),
            ClientRead(1, 7, Level::bounded(ms(10_000)), 0),
            ClientRead(0, 3, Level::quorum().and(Level::committed()), 4000), Cut(6, 0), GiveBack(0),
            Hostile(7, sim::Hostile::Replay, 7_453_635_357_756_095_931),
            ClientWrite(4, 7, stock(MapOp::At("é".into(), CounterOp::Add(2))), Some(Ack::Peers(1)), 1000),
            Edit(4, stock(MapOp::At("a".into(), CounterOp::Sub(200)))), Commit(7, lists(MapOp::Remove(2)), 20),
            ClientRead(0, 1, Level::session(), 100), Heal, Wait(3), Commit(6, balance(CounterOp::Add(2)), 4000),
            Break(1, 6, 1000), Break(0, 6, 0), Crash(5, 1), ClientRead(3, 2, Level::linearizable(), 300),
            ClientRead(4, 2, Level::bounded(ms(2000)).and(Level::quorum()), 0),
            Commit(5, title(StampedOp::Write(1, 128)), 4000), Commit(0, lists(MapOp::Remove(255)), 300),
            Edit(0, title(StampedOp::Write(0, 1))), Cut(6, 6),
            ClientRead(1, 2, Level::quorum().and(Level::committed()), 100),
            ClientWrite(2, 0, stock(MapOp::Remove("e\u{301}".into())), Some(Ack::Peers(1)), 1000), Request(1),
            Edit(5, title(StampedOp::Write(1, 128))), Borrow(7), Wait(1),
            ClientRead(1, 3, Level::bounded(ms(10_000)), 100), Pack(1, 5), ClientRead(3, 3, Level::eventual(), 4000),
            ClientRead(0, 1, Level::bounded(ms(10_000)), 1000),
            ClientWrite(3, 7, note(RegisterOp::Write(128)), None, 100), Wait(30), Wait(10),
            ClientRead(3, 4, Level::committed(), 1000), ClientRead(2, 1, Level::linearizable(), 1000),
            ClientWrite(0, 6, title(StampedOp::Write(0, 128)), Some(Ack::All), 0),
            Commit(4, stock(MapOp::At("a".into(), CounterOp::Add(1))), 300), ClientRead(1, 5, Level::eventual(), 1000),
            ClientWrite(1, 7, lists(MapOp::Clear), Some(Ack::Active), 1000),
            ClientWrite(3, 4, stock(MapOp::Remove("a".into())), Some(Ack::Majority), 4000),
            ClientRead(0, 0, Level::bounded(ms(10_000)), 4000), ClientRead(1, 3, Level::bounded(ms(1000)), 0),
            Commit(4, note(RegisterOp::Write(128)), 300), Crash(4, 0), Rot(0, 7_456_175_329_592_701_504),
            Commit(2, note(RegisterOp::Write(255)), 20),
            ClientWrite(4, 2, tags(SetOp::Insert(1)), Some(Ack::All), 4000),
            Edit(3, lists(MapOp::At(128, MapOp::At(1, SetOp::Remove(1))))),
            ClientWrite(4, 1, lists(MapOp::At(2, MapOp::Remove(1))), None, 1000),
            Commit(0, title(StampedOp::Write(0, 2)), 300), Pack(2, 0), ClientRead(1, 3, Level::committed(), 0),
            ClientRead(4, 3, Level::quorum(), 1000), ClientRead(0, 1, Level::eventual(), 0),
            ClientWrite(3, 5, tags(SetOp::Insert(1)), Some(Ack::All), 0), Commit(7, balance(CounterOp::Add(3)), 20),
            Break(5, 0, 50), ClientRead(2, 2, Level::session(), 0), Courier(2, 0, 1),
            Commit(6, balance(CounterOp::Add(200)), 20), ClientRead(1, 3, Level::linearizable(), 20),
            ClientWrite(0, 5, stock(MapOp::At("a".into(), CounterOp::Sub(200))), Some(Ack::Peers(1)), 0),
            Edit(0, title(StampedOp::Write(1, 2))), ClientRead(1, 6, Level::linearizable(), 300), Break(5, 3, 1000),
            ClientRead(4, 6, Level::committed(), 100), Wait(30), Commit(4, title(StampedOp::Write(1, 2)), 300),
            ClientRead(4, 4, Level::eventual(), 0), Edit(5, title(StampedOp::Clear)),
            Commit(5, note(RegisterOp::WriteOverFirst(2)), 300),
            ClientRead(0, 3, Level::bounded(ms(2000)).and(Level::quorum()), 4000), Edit(1, lists(MapOp::Remove(1))),
            ClientRead(0, 3, Level::bounded(ms(30)), 0), Wait(30), ClientRead(1, 5, Level::eventual(), 0),
            Commit(2, lists(MapOp::At(2, MapOp::At(255, SetOp::Insert(1)))), 300), Borrow(7),
        ]),
        stored("a datagram that named withdrawn dots arrived after the new id", 881_533, 4, |it| {
            it.topology = Topology::Star; it.links = vec![LinkKind::Stream, LinkKind::Datagram];
            it.weather.delay_ms = 2; it.weather.tail_percent = 20; it.weather.tail_ms = 3000; it.flush_ms = 5;
            it.machines_stop = true; it.config.sketch_key = Some(9_609_897_954_511_711_297);
            it.config.report_changes = true; it.config.limits.log_memory_bytes_max = 0;
        }, vec![
            Close(2), GiveBack(3), Retire(4, 7), Vanish(4),
            Edit(6, lists(MapOp::At(2, MapOp::At(1, SetOp::Insert(1))))), Crash(3, 1), GiveBack(3), Break(2, 4, 50),
            Wait(10), Wait(10), Wait(15_000), Edit(0, balance(CounterOp::Add(3))),
            Relapse(6, stock(MapOp::At("".into(), CounterOp::Add(200))), title(StampedOp::Write(2, 128))),
            Unpack(7, 1, sim::Damage::None), Crash(7, 0), Edit(5, stock(MapOp::Clear)),
            Edit(1, lists(MapOp::At(128, MapOp::At(2, SetOp::Insert(2))))), Borrow(6),
            Edit(3, stock(MapOp::At("".into(), CounterOp::Add(3)))), Unpack(0, 1, sim::Damage::None), Wait(4000),
            Edit(3, lists(MapOp::At(1, MapOp::At(128, SetOp::Insert(2))))), GiveBack(0), Courier(3, 5, 1),
            Edit(2, note(RegisterOp::Write(1))), Wait(60_000), Wait(100), Unpack(4, 5, sim::Damage::None),
            FailedEdit(5, stock(MapOp::At("é".into(), CounterOp::Add(2)))),
            Hostile(1, sim::Hostile::Replay, 5_964_255_400_109_995_497), Edit(5, lists(MapOp::Remove(128))),
            Edit(2, stock(MapOp::At("é".into(), CounterOp::Sub(2)))), Restart(2), Wait(1000),
        ]),
        stored("the oracle took an edit that was yet to be issued again for the last copy of its twin", 952_102, 3, |it| {
            it.topology = Topology::Star; it.weather.loss_percent = 20; it.weather.delay_ms = 0;
            it.weather.tail_percent = 20; it.weather.tail_ms = 3000; it.flush_ms = 30;
            it.config.sketch_key = Some(15_564_610_317_927_858_519); it.config.report_changes = true;
            it.config.timing.batch_every = ms(30); it.config.limits.whole_bytes_max = 0;
            it.config.limits.staged_bytes_max = 500; it.config.plan = Some(Plan::Sketch);
        }, vec![
            Courier(6, 2, 40), SlowDisk(2, 20), Edit(7, title(StampedOp::Write(1, 1))),
            Edit(4, note(RegisterOp::WriteOverFirst(1))), Restart(3), Edit(4, note(RegisterOp::Clear)),
            Edit(1, note(RegisterOp::WriteOverFirst(1))), Borrow(4), Edit(6, balance(CounterOp::Add(2))),
            Edit(7, tags(SetOp::Insert(255))), Flush(1), Hostile(7, sim::Hostile::Flipped, 5_617_608_241_827_593_693),
            Unpack(1, 1, sim::Damage::None), Break(0, 6, 5),
            FailedEdit(1, stock(MapOp::At("é".into(), CounterOp::Add(2)))),
            Relapse(0, lists(MapOp::Remove(2)), balance(CounterOp::Add(1))), Wait(100), Cut(1, 5), Borrow(7),
            Edit(2, note(RegisterOp::Write(2))), GiveBack(7), Edit(7, note(RegisterOp::Clear)),
            Step::Clone(1, 5, Marker::Gone), Pack(7, 0),
        ]),
    ]
}

/// Tabs that edit a set.
#[rustfmt::skip]
pub(crate) fn of_tabs() -> Vec<Stored<SetOp<u8>>> {
    vec![
        stored("a tab was put back and used a dot again, and nobody reported that", 9_223_372_036_855_275_928, 3, |it| {
            it.topology = Topology::Star; it.tabs = 1; it.engine = true; it.weather.repeat_percent = 5;
            it.weather.delay_ms = 2; it.weather.tail_ms = 500; it.machines_stop = true;
            it.config.sketch_key = Some(10_557_660_919_359_087_328); it.config.report_changes = true;
            it.config.timing.batch_every = ms(30); it.config.limits.log_bytes_max = 0;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Edit(3, SetOp::Insert(2)), Step::Clone(2, 3, Marker::Stays), Wait(100), Edit(3, SetOp::Remove(128)),
            Close(6), Crash(6, 3), Pack(0, 1), FailFlush(4), GiveBack(4), Edit(6, SetOp::Remove(128)),
            Edit(0, SetOp::Remove(1)), Edit(2, SetOp::Remove(1)), Wait(300), Edit(1, SetOp::Insert(1)),
            JumpClock(1, -3_600_000), Relapse(2, SetOp::Insert(2), SetOp::Insert(2)), Vanish(7), Wait(300),
            Edit(3, SetOp::Remove(2)), Borrow(6), Edit(3, SetOp::Insert(255)), Crash(3, 2), Borrow(4), Retire(4, 2),
            CutOneWay(6, 1), CutOneWay(0, 4), Edit(4, SetOp::Insert(1)), Crash(3, 2), Edit(2, SetOp::Insert(2)),
        ]),
        stored("a tab was put back and used a dot again, and nobody reported that", 9_223_372_036_855_284_990, 3, |it| {
            it.topology = Topology::Ring; it.tabs = 1; it.weather.loss_percent = 50; it.weather.delay_ms = 0;
            it.weather.tail_percent = 20; it.weather.tail_ms = 3000; it.flush_ms = 30; it.config.report_changes = true;
            it.config.timing.dormant_after = ms(30_000); it.config.limits.staged_bytes_max = 500;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Wait(100), Wait(100), Cut(7, 6), Hostile(1, sim::Hostile::Replay, 8_663_502_849_347_733_306),
            Edit(1, SetOp::Remove(255)), Hostile(0, sim::Hostile::Flipped, 6_961_810_285_716_969_385), Wait(1),
            CutOneWay(7, 6), Restart(6), GiveBack(7), Edit(3, SetOp::Remove(128)), Wait(10), Wait(30),
            Edit(1, SetOp::Remove(1)), Borrow(2), SlowDisk(3, 1000), Heal, Cut(5, 3), Backup(2), GiveBack(5),
            Crowd(1, 10), GiveBack(5), Cut(3, 1), Relapse(2, SetOp::Insert(1), SetOp::Clear), Wait(3), Wait(1000),
            Edit(0, SetOp::Remove(1)), Crash(6, 1), Edit(2, SetOp::Insert(1)), Edit(7, SetOp::Remove(1)),
        ]),
        stored("a tab was put back and used a dot again, and nobody reported that", 9_223_372_036_855_586_565, 4, |it| {
            it.topology = Topology::Line; it.tabs = 2; it.clients = 2; it.weather.loss_percent = 50;
            it.weather.repeat_percent = 5; it.weather.delay_ms = 0; it.weather.tail_ms = 500; it.flush_ms = 5;
            it.config.sketch_key = Some(10_596_792_325_498_576_253); it.config.keep_fresh = Some(ms(700));
            it.config.timing.batch_every = ms(30); it.config.timing.dormant_after = ms(30_000);
            it.config.limits.inbox_records_max = 1; it.config.limits.inbox_bytes_max = 200;
        }, vec![
            Restart(4), Crash(1, 0), Retire(5, 4), ClientWrite(4, 5, SetOp::Insert(2), Some(Ack::Active), 0),
            ClientRead(0, 0, Level::session(), 4000), Backup(3), ClientWrite(3, 1, SetOp::Clear, Some(Ack::All), 100),
            Wait(100), ClientWrite(4, 6, SetOp::Remove(2), Some(Ack::Peers(1)), 1000), Borrow(3),
            ClientRead(2, 4, Level::stable(), 1000), Edit(2, SetOp::Insert(1)), Request(0), Edit(6, SetOp::Insert(128)),
            Hostile(5, sim::Hostile::Claims, 2_479_199_645_431_233_576), ClientRead(4, 6, Level::quorum(), 4000),
            ClientRead(3, 2, Level::committed(), 1000), ClientWrite(1, 4, SetOp::Insert(2), Some(Ack::Peers(1)), 1000),
            ClientWrite(3, 2, SetOp::Insert(2), Some(Ack::Peers(1)), 0), Edit(3, SetOp::Remove(2)), Heal,
            ClientWrite(0, 2, SetOp::Clear, Some(Ack::Peers(1)), 1000), ClientWrite(3, 2, SetOp::Insert(2), None, 0),
            ClientRead(2, 0, Level::bounded(ms(10_000)), 1000), Edit(4, SetOp::Insert(2)), Restart(0),
            ClientWrite(0, 3, SetOp::Remove(2), None, 0), Wait(120_000), ClientRead(4, 1, Level::eventual(), 4000),
            ClientWrite(3, 2, SetOp::Remove(1), None, 100), Wait(100), ClientRead(2, 7, Level::bounded(ms(10_000)), 0),
            ClientRead(0, 5, Level::eventual(), 4000), ClientRead(4, 0, Level::quorum(), 1000), Wait(300),
            ClientRead(1, 7, Level::committed(), 100), Wait(3), Edit(5, SetOp::Insert(1)),
            Relapse(2, SetOp::Insert(2), SetOp::Insert(2)),
            ClientWrite(0, 5, SetOp::Insert(2), Some(Ack::Active), 1000),
        ]),
    ]
}

/// Clients that move between voters.
#[rustfmt::skip]
pub(crate) fn of_roaming_clients() -> Vec<Stored<HouseholdOp>> {
    vec![
        stored("a replayed answer to one replica's first proposal passed for the answer to another one's", 135_027, 4, |it| {
            it.topology = Topology::Ring; it.tabs = 1; it.clients = 5; it.voters = 3; it.engine = true;
            it.weather.delay_ms = 10; it.weather.tail_percent = 20; it.weather.tail_ms = 50; it.flush_ms = 30;
            it.config.limits.datagram_bytes_max = 128; it.config.limits.push_records_max = 1;
            it.config.limits.whole_bytes_max = 0; it.config.plan = Some(Plan::Sketch);
        }, vec![
            ClientWrite(4, 4, tags(SetOp::Remove(2)), None, 100), Wait(30),
            ClientWrite(4, 3, title(StampedOp::Write(0, 128)), Some(Ack::Peers(1)), 4000), Close(4),
            ClientWrite(1, 1, stock(MapOp::At("a".into(), CounterOp::Add(2))), None, 0),
            FailedEdit(1, lists(MapOp::At(1, MapOp::At(2, SetOp::Insert(128))))), Request(3),
            Commit(0, lists(MapOp::Clear), 300), Edit(1, stock(MapOp::At("a".into(), CounterOp::Sub(1)))),
            ClientRead(1, 0, Level::stable(), 4000), Break(6, 5, 50),
            Commit(7, stock(MapOp::At("a".into(), CounterOp::Add(1))), 300),
            Commit(1, balance(CounterOp::Add(200)), 1000), Restart(0),
            ClientWrite(2, 2, tags(SetOp::Remove(2)), Some(Ack::Active), 4000),
            Commit(0, note(RegisterOp::Write(128)), 4000), Backup(5), Wait(10),
            ClientWrite(2, 5, stock(MapOp::At("a".into(), CounterOp::Add(200))), None, 0),
            FailedEdit(3, note(RegisterOp::Write(1))),
            ClientWrite(4, 3, stock(MapOp::At("a".into(), CounterOp::Sub(200))), Some(Ack::Majority), 1000),
            ClientRead(3, 7, Level::bounded(ms(10_000)), 0), ClientRead(3, 7, Level::linearizable(), 20),
            ClientRead(2, 3, Level::eventual(), 1000), Courier(5, 4, 300), Edit(6, stock(MapOp::Remove("a".into()))),
            ClientRead(4, 1, Level::bounded(ms(30)), 0), JumpClock(2, 700),
            ClientWrite(0, 6, stock(MapOp::At("a".into(), CounterOp::Sub(2))), None, 0),
            ClientRead(0, 4, Level::eventual(), 100), Heal,
            ClientWrite(3, 0, stock(MapOp::At("a".into(), CounterOp::Sub(3))), Some(Ack::Majority), 4000), Pack(1, 0),
            Commit(0, stock(MapOp::At("a".into(), CounterOp::Add(200))), 20), Commit(1, tags(SetOp::Remove(2)), 20),
            ClientRead(4, 5, Level::eventual(), 0), ClientRead(1, 0, Level::stable(), 4000), Restore(1, Marker::Gone),
            ClientRead(4, 4, Level::bounded(ms(2000)).and(Level::quorum()), 0),
            Commit(1, note(RegisterOp::Write(1)), 20), Commit(5, tags(SetOp::Remove(128)), 20), GiveBack(7),
            ClientRead(3, 5, Level::bounded(ms(1000)), 100),
            Hostile(1, sim::Hostile::Replay, 11_733_027_302_613_954_048), Cut(7, 2),
            ClientRead(2, 0, Level::bounded(ms(1000)), 0), Edit(3, tags(SetOp::Insert(255))),
            Edit(3, stock(MapOp::At("a".into(), CounterOp::Sub(1)))),
            ClientRead(3, 2, Level::quorum().and(Level::committed()), 100), ClientRead(0, 2, Level::session(), 0),
            Commit(6, title(StampedOp::Write(2, 1)), 1000), ClientRead(1, 7, Level::stable(), 0),
            ClientWrite(1, 6, note(RegisterOp::Write(128)), None, 1000), Wait(120_000), JumpClock(6, -1000),
            ClientWrite(3, 6, note(RegisterOp::WriteOverFirst(1)), Some(Ack::Active), 0),
            Edit(7, balance(CounterOp::Sub(1))),
            ClientWrite(4, 3, note(RegisterOp::WriteOverFirst(2)), Some(Ack::Active), 1000),
            Commit(4, note(RegisterOp::Write(2)), 20), Commit(6, balance(CounterOp::Add(1)), 4000),
        ]),
        stored("two voters outbid each other without a pause, each before its own promise was on disk", 140_240, 4, |it| {
            it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.clients = 5; it.voters = 5;
            it.lagging_voter = true; it.weather.loss_percent = 50; it.weather.repeat_percent = 30;
            it.weather.delay_ms = 0; it.weather.tail_ms = 50; it.flush_ms = 0; it.machines_stop = true;
            it.config.limits.log_bytes_max = 0; it.config.limits.whole_bytes_max = 0;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Commit(5, balance(CounterOp::Add(200)), 1000),
            ClientWrite(1, 4, tags(SetOp::Insert(1)), Some(Ack::Active), 0),
            ClientRead(1, 4, Level::bounded(ms(10_000)), 1000), Crash(0, 1), Restart(1), Wait(1000),
            Commit(5, stock(MapOp::Remove("".into())), 300), Commit(5, note(RegisterOp::Write(2)), 4000),
            Commit(3, note(RegisterOp::WriteOverFirst(128)), 300), Edit(2, tags(SetOp::Insert(1))),
            ClientRead(2, 4, Level::linearizable(), 300),
            ClientWrite(1, 4, tags(SetOp::Remove(2)), Some(Ack::All), 1000), Edit(1, balance(CounterOp::Add(3))),
            ClientWrite(3, 0, note(RegisterOp::Clear), None, 1000),
            ClientWrite(4, 0, note(RegisterOp::Write(1)), None, 1000),
            ClientWrite(2, 5, stock(MapOp::At("a".into(), CounterOp::Add(200))), Some(Ack::Active), 100),
            ClientRead(0, 6, Level::committed(), 4000), Repair(0, 1),
            ClientWrite(4, 3, lists(MapOp::Remove(2)), Some(Ack::Peers(1)), 1000),
            ClientRead(4, 1, Level::session(), 4000), ClientRead(4, 7, Level::session(), 4000),
            Commit(3, lists(MapOp::Clear), 1000), ClientRead(4, 1, Level::bounded(ms(10_000)), 100),
            Edit(4, lists(MapOp::At(128, MapOp::Remove(128)))), Cut(2, 0), Cut(2, 1), Cut(2, 3),
            Commit(0, lists(MapOp::At(128, MapOp::Remove(1))), 1000), Wait(700), Heal,
            Commit(2, stock(MapOp::At("a".into(), CounterOp::Add(200))), 1000),
            Commit(1, note(RegisterOp::Clear), 4000), Wait(60_000),
            FailedEdit(4, lists(MapOp::At(128, MapOp::At(1, SetOp::Insert(2))))), JumpClock(1, 700),
            ClientRead(3, 0, Level::bounded(ms(30)), 1000), CutOneWay(6, 3), Break(5, 5, 1000), Borrow(2),
            ClientWrite(4, 1, lists(MapOp::At(1, MapOp::At(128, SetOp::Remove(2)))), Some(Ack::Peers(1)), 4000),
            ClientWrite(2, 4, note(RegisterOp::Write(255)), Some(Ack::All), 0),
            ClientRead(0, 0, Level::bounded(ms(1000)), 1000), Wait(1),
            Edit(7, lists(MapOp::At(128, MapOp::At(2, SetOp::Insert(2))))),
            Commit(5, lists(MapOp::At(1, MapOp::At(2, SetOp::Remove(255)))), 20), Commit(6, tags(SetOp::Insert(1)), 20),
            Edit(1, tags(SetOp::Remove(2))), Commit(1, lists(MapOp::Remove(128)), 4000),
            Commit(0, lists(MapOp::At(128, MapOp::Remove(2))), 20),
            Commit(1, stock(MapOp::At("".into(), CounterOp::Sub(200))), 300),
            ClientWrite(3, 4, lists(MapOp::At(1, MapOp::At(255, SetOp::Insert(1)))), Some(Ack::Peers(1)), 1000),
            Edit(5, lists(MapOp::At(2, MapOp::At(128, SetOp::Remove(1))))), ClientRead(0, 7, Level::eventual(), 100),
            ClientWrite(4, 1, lists(MapOp::Remove(2)), Some(Ack::All), 100),
            ClientWrite(4, 6, stock(MapOp::At("a".into(), CounterOp::Add(200))), Some(Ack::Peers(1)), 100), Borrow(2),
            Restart(0), ClientWrite(3, 0, tags(SetOp::Insert(1)), Some(Ack::Active), 4000),
            FailedEdit(0, title(StampedOp::Write(0, 255))), ClientRead(4, 5, Level::bounded(ms(30)), 0),
            ClientWrite(3, 4, lists(MapOp::At(1, MapOp::At(128, SetOp::Insert(1)))), Some(Ack::Active), 1000),
            ClientRead(3, 1, Level::committed(), 4000), Crash(2, 1), Commit(2, stock(MapOp::Remove("a".into())), 300),
            ClientWrite(0, 1, note(RegisterOp::Write(1)), None, 0), ClientRead(3, 7, Level::quorum(), 1000),
            Crash(3, 0), Borrow(0), Wait(30), Wait(3), ClientRead(4, 0, Level::stable(), 0),
            ClientRead(4, 6, Level::committed(), 4000), Unpack(5, 5, sim::Damage::None), Wait(120_000),
        ]),
        stored("the oracle took a stranger's replay of a withdrawn proposal for a fault of the replicas", 370_928, 6, |it| {
            it.topology = Topology::Star; it.tabs = 1; it.clients = 5; it.voters = 3; it.engine = true;
            it.weather.loss_percent = 5; it.weather.repeat_percent = 30; it.weather.delay_ms = 0;
            it.weather.tail_percent = 20; it.weather.tail_ms = 3000; it.flush_ms = 30;
            it.config.timing.dormant_after = ms(30_000); it.config.limits.link_bytes_max = 200;
            it.config.limits.whole_bytes_max = 0;
        }, vec![
            Commit(3, lists(MapOp::At(128, MapOp::Remove(1))), 300),
            Commit(3, note(RegisterOp::WriteOverFirst(2)), 300), ClientRead(4, 3, Level::quorum(), 1000),
            Hostile(5, sim::Hostile::Replay, 14_852_836_221_665_772_764),
            ClientWrite(1, 4, tags(SetOp::Insert(2)), Some(Ack::Active), 100),
            ClientRead(4, 6, Level::committed(), 4000), Unpack(3, 5, sim::Damage::Short(12_007_406_731_639_013_980)),
            ClientRead(3, 7, Level::quorum(), 0), Wait(300), ClientRead(4, 7, Level::bounded(ms(10_000)), 4000),
            ClientRead(3, 1, Level::bounded(ms(2000)).and(Level::quorum()), 100),
            ClientRead(4, 1, Level::linearizable(), 20), Edit(3, lists(MapOp::Remove(2))),
            ClientRead(2, 3, Level::bounded(ms(2000)).and(Level::quorum()), 0), GiveBack(5),
            ClientRead(1, 7, Level::quorum(), 1000), ClientWrite(0, 2, title(StampedOp::Write(1, 1)), None, 4000),
            Edit(2, lists(MapOp::Clear)), Commit(7, stock(MapOp::Remove("é".into())), 4000),
            ClientRead(2, 0, Level::bounded(ms(1000)), 1000), Edit(1, title(StampedOp::Write(0, 2))),
            Unpack(1, 5, sim::Damage::None), ClientRead(0, 6, Level::linearizable(), 300), Pack(5, 0),
            Hostile(5, sim::Hostile::Replay, 2_214_979_443_266_883_760),
        ]),
        stored("a voter with a gap in its commits, from a rescued peer, passed for one that has them all", 472_695, 7, |it| {
            it.links = vec![LinkKind::Datagram]; it.clients = 5; it.voters = 3; it.lagging_voter = true;
            it.weather.repeat_percent = 5; it.weather.delay_ms = 0; it.weather.tail_percent = 5;
            it.weather.tail_ms = 3000; it.flush_ms = 0; it.machines_stop = true;
            it.config.timing.dormant_after = ms(30_000); it.config.limits.log_memory_bytes_max = 0;
            it.config.limits.whole_bytes_max = 0;
        }, vec![
            ClientRead(2, 4, Level::bounded(ms(1000)), 4000),
            Commit(4, stock(MapOp::At("a".into(), CounterOp::Add(2))), 1000), JumpClock(5, 700),
            Commit(4, lists(MapOp::At(1, MapOp::At(255, SetOp::Insert(2)))), 4000),
            ClientRead(3, 2, Level::bounded(ms(2000)).and(Level::quorum()), 4000),
            ClientRead(1, 7, Level::bounded(ms(1000)), 4000), Edit(3, lists(MapOp::Remove(1))),
            ClientRead(0, 6, Level::bounded(ms(2000)).and(Level::quorum()), 100),
            Commit(1, stock(MapOp::At("e\u{301}".into(), CounterOp::Add(1))), 20), Wait(30),
            ClientRead(3, 4, Level::quorum(), 1000), ClientRead(1, 5, Level::quorum().and(Level::committed()), 4000),
            Cut(2, 0), Cut(2, 1), Cut(2, 3), Cut(2, 4), Cut(2, 5), Cut(2, 6),
            Commit(0, title(StampedOp::Write(0, 2)), 1000), Wait(700), Heal, Commit(2, tags(SetOp::Remove(1)), 1000),
            ClientWrite(0, 2, lists(MapOp::Remove(255)), None, 100), CutOneWay(5, 4), GiveBack(1),
            ClientRead(2, 4, Level::eventual(), 4000), Wait(30), Unpack(7, 0, sim::Damage::None),
            ClientRead(4, 6, Level::quorum().and(Level::committed()), 0),
            ClientWrite(0, 0, title(StampedOp::Write(0, 1)), Some(Ack::Peers(1)), 100), Heal, GiveBack(5),
            ClientRead(1, 7, Level::bounded(ms(10_000)), 0), Backup(7), Wait(1), Commit(0, note(RegisterOp::Clear), 20),
            Edit(3, stock(MapOp::At("".into(), CounterOp::Add(3)))),
            ClientWrite(4, 7, stock(MapOp::At("a".into(), CounterOp::Add(2))), None, 1000),
            ClientRead(2, 2, Level::eventual(), 4000), ClientRead(0, 5, Level::bounded(ms(10_000)), 4000),
            Courier(6, 5, 1), Borrow(2), Edit(2, stock(MapOp::Clear)), SlowDisk(3, 200),
            ClientRead(4, 1, Level::committed(), 100), Commit(0, title(StampedOp::Write(0, 128)), 4000),
            Commit(3, lists(MapOp::Remove(2)), 1000), SlowDisk(5, 20),
            Edit(0, stock(MapOp::At("a".into(), CounterOp::Add(200)))),
            ClientRead(2, 4, Level::bounded(ms(1000)), 4000), Backup(6), Commit(0, balance(CounterOp::Add(200)), 20),
            ClientRead(1, 4, Level::committed(), 1000), Break(4, 1, 50),
            ClientWrite(4, 2, title(StampedOp::Write(2, 2)), None, 0), ClientRead(0, 3, Level::eventual(), 4000),
            Commit(4, balance(CounterOp::Add(200)), 4000), ClientRead(2, 5, Level::eventual(), 100), Borrow(7),
            Unpack(4, 2, sim::Damage::None), Rot(0, 15_465_096_294_789_442_521), Wait(300),
            Relapse(1, lists(MapOp::At(128, MapOp::At(128, SetOp::Remove(2)))), lists(MapOp::Remove(255))),
            ClientRead(0, 2, Level::bounded(ms(2000)).and(Level::quorum()), 0), Commit(5, lists(MapOp::Remove(1)), 20),
            Crash(5, 0), Unpack(3, 0, sim::Damage::None),
            ClientWrite(2, 7, note(RegisterOp::Write(128)), Some(Ack::All), 1000), Unpack(5, 5, sim::Damage::None),
            Wait(1), ClientWrite(3, 4, stock(MapOp::At("a".into(), CounterOp::Add(3))), None, 100), Wait(30),
            ClientRead(1, 2, Level::linearizable(), 4000),
            Commit(6, lists(MapOp::At(1, MapOp::At(128, SetOp::Remove(1)))), 300),
            ClientRead(2, 6, Level::session(), 1000), ClientRead(0, 4, Level::bounded(ms(1000)), 0), Heal,
            Commit(4, lists(MapOp::At(1, MapOp::At(2, SetOp::Insert(1)))), 20),
            ClientRead(2, 5, Level::quorum().and(Level::committed()), 100), ClientRead(0, 3, Level::eventual(), 0),
            ClientRead(1, 6, Level::quorum(), 100), ClientWrite(1, 0, tags(SetOp::Insert(255)), None, 1000),
            Commit(7, tags(SetOp::Remove(2)), 20), Commit(1, balance(CounterOp::Add(1)), 1000), Pack(6, 0),
            ClientRead(0, 5, Level::bounded(ms(1000)), 1000),
            ClientWrite(4, 7, stock(MapOp::At("é".into(), CounterOp::Add(3))), Some(Ack::All), 4000),
            Commit(2, tags(SetOp::Remove(2)), 4000), Request(1),
            ClientWrite(1, 4, lists(MapOp::At(1, MapOp::At(1, SetOp::Insert(2)))), None, 1000),
            ClientRead(2, 5, Level::linearizable(), 20),
        ]),
    ]
}

/// Roll-backs of edits that all peers have.
#[rustfmt::skip]
pub(crate) fn of_known_roll_backs() -> Vec<Stored<HouseholdOp>> {
    vec![
        stored("both had the same dots after a roll-back, and the first repair was lost", 18_326, 2, |it| {
            it.links = vec![LinkKind::Datagram]; it.config.mode = Mode::Immediate;
        }, vec![
            Wait(200), Edit(0, balance(CounterOp::Add(5))), Edit(1, tags(SetOp::Insert(9))), Wait(200),
            Edit(0, balance(CounterOp::Add(3))), Edit(0, tags(SetOp::Remove(1))), Edit(0, balance(CounterOp::Add(1))),
            Wait(9), Backup(0), Edit(0, balance(CounterOp::Add(1))), Edit(0, balance(CounterOp::Sub(3))), Wait(1000),
            Edit(1, stock(MapOp::Remove("e\u{301}".into()))), Edit(1, lists(MapOp::Clear)), Cut(0, 1),
            Restore(0, Marker::Matches), Edit(0, balance(CounterOp::Add(2))), Edit(0, tags(SetOp::Remove(9))), Wait(0),
            Heal,
        ]),
    ]
}

/// Roll-backs in the middle of other trouble.
#[rustfmt::skip]
pub(crate) fn of_roll_backs() -> Vec<Stored<HouseholdOp>> {
    vec![
        stored("only a page had the lost edit, and it remembered no opening", 731_904_523, 3, |it| {
            it.topology = Topology::Star; it.tabs = 1; it.clients = 5; it.voters = 3; it.weather.repeat_percent = 5;
            it.weather.delay_ms = 2; it.weather.tail_percent = 20; it.weather.tail_ms = 50; it.flush_ms = 30;
            it.config.mode = Mode::Fifo; it.config.limits.held_bytes_max = 300; it.config.limits.whole_bytes_max = 0;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Cut(0, 1), Wait(1000), Backup(0), Edit(0, stock(MapOp::At("a".into(), CounterOp::Add(1)))), Wait(123),
            Restore(0, Marker::Matches), Edit(0, tags(SetOp::Insert(2))), Heal, Wait(100), Edit(4, tags(SetOp::Clear)),
        ]),
        stored("a parcel moved the edits", 3897, 4, |it| {
            it.tabs = 1; it.weather.loss_percent = 20; it.weather.delay_ms = 10; it.weather.tail_ms = 3000;
            it.flush_ms = 30; it.config.mode = Mode::Fifo; it.config.sketch_key = Some(12_712_424_503_719_998_624);
            it.config.timing.batch_every = ms(30); it.config.limits.repairs_max = 1;
        }, vec![
            Edit(4, stock(MapOp::At("".into(), CounterOp::Add(2)))), Wait(30),
            Edit(2, stock(MapOp::At("e\u{301}".into(), CounterOp::Add(1)))), Borrow(6), GiveBack(0), Wait(3),
            Restart(3), Edit(1, note(RegisterOp::Clear)), Borrow(5), Wait(3), Borrow(3), Courier(3, 4, 300), Backup(0),
            Edit(0, stock(MapOp::At("a".into(), CounterOp::Sub(3)))), Wait(297), Cut(0, 1), Cut(0, 2), Cut(0, 3),
            Restore(0, Marker::Matches), Edit(0, lists(MapOp::At(255, MapOp::At(1, SetOp::Insert(2))))),
            Edit(0, note(RegisterOp::Write(1))), Heal, SlowDisk(4, 20), Pack(5, 0),
            FailedEdit(7, balance(CounterOp::Sub(3))), Unpack(0, 5, sim::Damage::None), Borrow(7), Borrow(7),
            Break(2, 2, 5), Step::Clone(2, 5, Marker::Gone),
        ]),
        stored("the lost edit left by an engine, a parcel or a datagram, or only a copy of a store had it", 6651, 3, |it| {
            it.topology = Topology::Star; it.tabs = 1; it.engine = true; it.weather.loss_percent = 5;
            it.weather.delay_ms = 40; it.weather.tail_percent = 5; it.weather.tail_ms = 500; it.flush_ms = 30;
            it.config.mode = Mode::Immediate; it.config.sketch_key = Some(6_259_106_220_679_591_058);
            it.config.report_changes = true; it.config.limits.whole_bytes_max = 0; it.config.limits.repairs_max = 1;
        }, vec![
            Borrow(0), Borrow(5), Heal, Flush(1), Hostile(4, sim::Hostile::Short, 11_779_839_204_055_669_214),
            Repair(6, 0), Wait(30), Borrow(4), FailedEdit(1, balance(CounterOp::Add(3))), Crash(1, 2), Cut(5, 0),
            Edit(2, balance(CounterOp::Add(1))), Edit(5, title(StampedOp::Write(1, 128))), Backup(0), GiveBack(1),
            Wait(10), Edit(0, stock(MapOp::At("".into(), CounterOp::Add(3)))), Wait(251), Cut(0, 1), Cut(0, 2),
            Restore(0, Marker::Matches), Edit(0, title(StampedOp::Write(1, 2))), Edit(0, lists(MapOp::Clear)),
            Edit(0, title(StampedOp::Write(1, 128))), Edit(0, lists(MapOp::Clear)), Heal, Borrow(4),
            Hostile(6, sim::Hostile::Flipped, 5_525_211_745_294_996_015), GiveBack(4), SlowDisk(4, 1000),
            Edit(0, stock(MapOp::At("".into(), CounterOp::Add(1)))), Unpack(7, 2, sim::Damage::None), Repair(0, 7),
            Restart(4), Edit(6, title(StampedOp::Write(1, 1))),
            Hostile(1, sim::Hostile::Long, 15_765_973_328_174_748_365), Edit(7, balance(CounterOp::Sub(200))), Wait(1),
        ]),
        stored("the lost edit left by an engine, a parcel or a datagram, or only a copy of a store had it", 8670, 2, |it| {
            it.topology = Topology::Star; it.links = vec![LinkKind::Datagram]; it.clients = 5; it.voters = 5;
            it.weather.loss_percent = 20; it.weather.repeat_percent = 5; it.weather.delay_ms = 2;
            it.weather.tail_percent = 5; it.weather.tail_ms = 50; it.flush_ms = 0;
            it.config.sketch_key = Some(3_917_777_837_279_026_614); it.config.keep_fresh = Some(ms(700));
            it.config.limits.inbox_records_max = 1; it.config.limits.inbox_bytes_max = 200;
            it.config.plan = Some(Plan::LiveSet);
        }, vec![
            ClientRead(3, 0, Level::quorum(), 0), Edit(0, balance(CounterOp::Add(200))),
            ClientRead(3, 2, Level::eventual(), 100), Cut(0, 4),
            ClientWrite(2, 0, title(StampedOp::Write(0, 1)), None, 4000),
            ClientWrite(3, 0, stock(MapOp::At("a".into(), CounterOp::Add(2))), Some(Ack::Active), 100),
            ClientRead(4, 3, Level::linearizable(), 1000), Damage(1),
            ClientWrite(0, 7, stock(MapOp::At("".into(), CounterOp::Sub(200))), Some(Ack::Peers(1)), 4000), Wait(300),
            ClientRead(0, 7, Level::quorum(), 4000), ClientRead(4, 2, Level::bounded(ms(30)), 0), Restart(3),
            ClientRead(1, 4, Level::session(), 4000), Commit(4, title(StampedOp::Write(0, 2)), 300),
            ClientRead(0, 5, Level::eventual(), 1000), Wait(300), Repair(4, 4), ClientRead(0, 6, Level::stable(), 1000),
            ClientRead(2, 6, Level::bounded(ms(1000)), 1000), Commit(4, balance(CounterOp::Add(3)), 4000),
            ClientRead(2, 6, Level::quorum().and(Level::committed()), 100), Backup(0),
            ClientRead(3, 3, Level::stable(), 0), ClientRead(4, 6, Level::bounded(ms(10_000)), 1000),
            Edit(0, lists(MapOp::At(2, MapOp::At(128, SetOp::Insert(128))))), Wait(270), Cut(0, 1),
            Restore(0, Marker::Matches), Edit(0, title(StampedOp::Clear)),
            Edit(0, lists(MapOp::At(2, MapOp::At(2, SetOp::Remove(1))))), Edit(0, note(RegisterOp::Write(128))), Heal,
            Commit(0, tags(SetOp::Insert(2)), 20), ClientRead(1, 5, Level::stable(), 1000),
            ClientRead(4, 3, Level::quorum().and(Level::committed()), 4000),
            ClientRead(4, 7, Level::bounded(ms(2000)).and(Level::quorum()), 0), Courier(7, 5, 40),
            Commit(5, balance(CounterOp::Add(3)), 1000), Edit(2, balance(CounterOp::Sub(1))),
            ClientRead(3, 1, Level::linearizable(), 20),
            ClientWrite(1, 5, title(StampedOp::Write(2, 255)), Some(Ack::Peers(1)), 4000),
            Edit(5, note(RegisterOp::Write(255))), Commit(5, balance(CounterOp::Add(200)), 4000),
            Edit(5, lists(MapOp::Remove(1))), Backup(1), Edit(4, stock(MapOp::Clear)),
            ClientRead(2, 3, Level::committed(), 4000), ClientRead(4, 0, Level::committed(), 4000),
            Edit(1, lists(MapOp::Remove(255))), ClientRead(4, 2, Level::bounded(ms(30)), 4000),
            ClientRead(4, 4, Level::quorum().and(Level::committed()), 100), ClientRead(0, 4, Level::eventual(), 4000),
            ClientWrite(2, 5, balance(CounterOp::Add(3)), Some(Ack::Peers(1)), 0), Crash(3, 3),
            Commit(1, note(RegisterOp::Clear), 1000), ClientRead(3, 7, Level::linearizable(), 1000),
            Commit(7, stock(MapOp::At("a".into(), CounterOp::Add(3))), 20),
            ClientWrite(3, 2, title(StampedOp::Write(1, 255)), Some(Ack::All), 4000), Crash(1, 0),
            ClientRead(4, 0, Level::linearizable(), 4000),
            Edit(6, lists(MapOp::At(1, MapOp::At(128, SetOp::Remove(1))))), Courier(7, 6, 1), GiveBack(6),
            Commit(7, balance(CounterOp::Add(2)), 4000), Crash(6, 1), ClientRead(2, 7, Level::bounded(ms(1000)), 100),
            Edit(2, tags(SetOp::Insert(2))), CutOneWay(1, 6), Wait(10), Commit(1, title(StampedOp::Clear), 300),
            Wait(10), Break(1, 7, 5), Edit(1, balance(CounterOp::Add(3))),
        ]),
        stored("the lost edit left by an engine, a parcel or a datagram, or only a copy of a store had it", 9463, 3, |it| {
            it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.weather.delay_ms = 2;
            it.weather.tail_percent = 20; it.weather.tail_ms = 3000; it.flush_ms = 30;
            it.config.sketch_key = Some(17_363_819_968_841_648_349); it.config.report_changes = true;
            it.config.limits.inbox_records_max = 1; it.config.limits.inbox_bytes_max = 200;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Edit(1, tags(SetOp::Remove(1))), Edit(2, title(StampedOp::Write(0, 1))), Wait(30), Repair(7, 1), Request(2),
            Heal, CutOneWay(1, 0), Restore(1, Marker::Gone), Wait(10), Edit(3, title(StampedOp::Write(0, 128))),
            Edit(3, title(StampedOp::Write(1, 255))), Edit(2, title(StampedOp::Write(2, 2))), Borrow(5),
            Step::Clone(6, 6, Marker::Gone), Backup(4), Step::Clone(4, 3, Marker::Stays), Courier(5, 7, 40), Borrow(7),
            Borrow(1), Edit(0, lists(MapOp::At(2, MapOp::Clear))), Edit(2, tags(SetOp::Remove(128))),
            Edit(3, title(StampedOp::Write(2, 255))), Borrow(5), Backup(5),
            Hostile(6, sim::Hostile::Replay, 6_088_852_524_328_235_093), Wait(30), Borrow(1),
            Edit(4, title(StampedOp::Clear)), Edit(2, title(StampedOp::Write(1, 2))), Pack(3, 1), Backup(0),
            Edit(2, stock(MapOp::At("é".into(), CounterOp::Sub(1)))), SlowDisk(0, 20), GiveBack(2),
            Edit(0, lists(MapOp::At(1, MapOp::At(2, SetOp::Insert(128))))), Edit(0, balance(CounterOp::Add(3))),
            Wait(263), Cut(0, 1), Cut(0, 2), Restore(0, Marker::Matches), Edit(0, title(StampedOp::Write(0, 2))),
            Edit(0, title(StampedOp::Write(1, 1))), Edit(0, note(RegisterOp::Write(128))),
            Edit(0, note(RegisterOp::Write(1))), Heal, Cut(0, 2), Loss(50), Pack(0, 5),
            Edit(3, balance(CounterOp::Add(2))), Edit(3, title(StampedOp::Write(1, 2))), CutOneWay(7, 3), Wait(1),
        ]),
        stored("the lost edit left by an engine, a parcel or a datagram, or only a copy of a store had it", 12_636, 3, |it| {
            it.topology = Topology::Line; it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.apart = true;
            it.weather.delay_ms = 40; it.weather.tail_percent = 5; it.weather.tail_ms = 500; it.flush_ms = 5;
            it.config.report_changes = true; it.config.timing.dormant_after = ms(30_000);
            it.config.limits.inbox_records_max = 1; it.config.limits.inbox_bytes_max = 200;
        }, vec![
            Courier(1, 6, 300), Edit(5, stock(MapOp::At("".into(), CounterOp::Add(2)))), Flush(0), Courier(4, 5, 300),
            Repair(2, 6), Restore(3, Marker::Matches), Restart(4), Pack(2, 2), Unpack(4, 0, sim::Damage::None),
            Courier(1, 7, 40), JumpClock(4, -1000), Courier(7, 1, 1), Request(5),
            Edit(3, stock(MapOp::At("".into(), CounterOp::Add(2)))), Backup(0), Courier(2, 6, 300),
            Edit(0, stock(MapOp::Remove("é".into()))), Wait(236), Cut(0, 1), Cut(0, 2), Restore(0, Marker::Matches),
            Edit(0, title(StampedOp::Write(0, 1))), Heal, Unpack(0, 1, sim::Damage::None), Wait(300),
            Courier(4, 5, 300), Courier(7, 3, 300), Edit(1, title(StampedOp::Clear)),
        ]),
        stored("the lost edit left by an engine, a parcel or a datagram, or only a copy of a store had it", 14_999, 2, |it| {
            it.links = vec![LinkKind::Stream, LinkKind::Datagram]; it.weather.loss_percent = 5;
            it.weather.repeat_percent = 30; it.weather.delay_ms = 2; it.weather.tail_ms = 3000; it.flush_ms = 0;
            it.config.sketch_key = Some(16_651_490_516_765_145_832); it.config.report_changes = true;
            it.config.limits.inbox_records_max = 1; it.config.limits.inbox_bytes_max = 200;
            it.config.plan = Some(Plan::Sketch);
        }, vec![
            Edit(6, balance(CounterOp::Sub(3))), Backup(6), Edit(2, lists(MapOp::Remove(2))), Heal,
            Edit(3, lists(MapOp::At(2, MapOp::Remove(128)))), Edit(7, note(RegisterOp::WriteOverFirst(1))), Backup(0),
            Wait(1000), Wait(10), Edit(0, note(RegisterOp::Write(2))),
            Edit(0, lists(MapOp::At(1, MapOp::At(255, SetOp::Insert(2))))), Edit(0, title(StampedOp::Write(1, 1))),
            Wait(199), Cut(0, 1), Restore(0, Marker::Matches), Edit(0, stock(MapOp::At("a".into(), CounterOp::Add(3)))),
            Wait(50), Crash(0, 0), Restart(0), Edit(0, title(StampedOp::Write(0, 255))),
            Edit(0, balance(CounterOp::Add(2))), Edit(0, tags(SetOp::Clear)), Heal, Edit(2, balance(CounterOp::Add(1))),
            GiveBack(6), Wait(3), Wait(3), Repair(7, 0), Edit(0, title(StampedOp::Write(2, 2))),
            Hostile(2, sim::Hostile::Flipped, 1_828_485_919_021_011_587), Repair(4, 5), Step::Clone(5, 6, Marker::Gone),
            Backup(7),
        ]),
    ]
}
