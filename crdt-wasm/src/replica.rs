//! One document: a replica, the handles into it, and what waits to be told.

use std::rc::Rc;

use crdt_sync::crdt_core::plain::{Shape, Type};
use crdt_sync::crdt_core::{
    Delta, Document, Dot, DotSet, Float, History, Kind, Outline, Path, ReplicaId, Timestamp, Value,
};
use crdt_sync::{Config, Durability, LinkKind, Now, Own, PeerId, Replica, Role, ScopeId};

use crate::acks::Acks;
use crate::ask::set_voters;
use crate::change::{self, Touched};
use crate::code::Code;
use crate::convert::{self, Out};
use crate::draft::Trial;
use crate::edit::{Op, apply};
use crate::handle::{Handle, Handles, Name, path_of};
use crate::planned::Plan;
use crate::read::{self, Place};
use crate::rows::{self, Stored};
use crate::table::{NEVER, Table};
use crate::tables::{Output, Report};
use crate::unsent::Ledger;
use crate::window::Window;

/// A tab that never counts for stability.
const TAB: u32 = 1;
/// Nothing is stored, and everything counts as durable.
const MEMORY: u32 = 2;
/// Deltas are wanted.
const DELTAS: u32 = 4;
/// It hands out the rights of its former ids.
const HEIR: u32 = 8;

/// Added to the kind of a list or map whose items are whole.
const WHOLE: u32 = 0x100;

/// How far another clock may be ahead before it is not followed: browsers' clocks are set by people.
const SKEW_MS_MAX: u64 = 60_000;

/// Bytes of records that are kept for peers: what is older they get by a repair. In memory a small record takes some
/// twenty times its bytes, and a page has not much.
const LOG_BYTES_MAX: usize = 512 << 10;

/// Bytes on their way to one peer, above which pushes are dropped for a repair to bring: what a page queues is its memory.
const LINK_BYTES_MAX: usize = 1 << 20;

/// A record is closed once it has about this size between two batches. So records of small batches fit a datagram.
const RECORD_BYTES: usize = 1_200;

/// The same within a batch. Peers get a smaller batch in one step. If it fits no frame of a link, a repair brings it.
const BATCH_BYTES: usize = 24 << 10;

/// One document.
pub(crate) struct Doc {
    pub(crate) replica: Replica<Document>,
    pub(crate) handles: Handles,
    pub(crate) shape: Rc<Shape>,
    /// What was planned in this batch and is not written yet.
    pub(crate) plans: Vec<Plan>,
    pub(crate) now: Now,
    /// Tells this run of the document from all others in the names of rows.
    pub(crate) run: u64,
    /// Keys the hash tables of the state.
    pub(crate) seed: u64,
    links: u32,
    /// The link that stands for the application's own transports.
    pub(crate) deltas: Option<PeerId>,
    /// What the edits of this batch touch; none if nobody wants to know.
    touched: Option<Touched>,
    outline: Outline,
    written: rows::Written,
    /// The counter of the last dot before the first edit of this batch.
    pub(crate) before: Option<u64>,
    pub(crate) histories: Table<History<Document>>,
    /// The history that records edits, if this number names one.
    pub(crate) recording: u32,
    /// How many own writes others may lack before a batch is refused.
    pub(crate) window: Option<Window>,
    pub(crate) acks: Acks,
    pub(crate) ledger: Ledger,
    /// The commit whose function runs.
    pub(crate) trial: Option<Trial>,
    /// The newest commit of this replica that took effect.
    pub(crate) committed: Option<Own>,
    /// Items for the next `poll`.
    pub(crate) items: Out,
    /// Deltas that build on what is not here.
    pub(crate) waiting: Vec<(Delta<Document>, DotSet)>,
    /// Bytes of frames that came in.
    pub(crate) bytes_in: u64,
    /// How many items with changes were written, modulo 2³².
    pub(crate) changes_made: u32,
    /// Whether edits have arrived since the last `merge` began.
    pub(crate) has_grown: bool,
}

impl Doc {
    pub(crate) fn open(
        about: &[u8],
        fresh: ReplicaId,
        seed: [u8; 32],
        flags: u32,
        mut stored: Stored,
        now: Now,
    ) -> Result<Self, Code> {
        stored.check()?;
        let (scope, voters) = about.split_at_checked(16).ok_or(Code::BadBytes)?;
        let scope = ScopeId::from_bytes(convert::array(scope)?);
        let mut config = Config::new(scope);
        set_voters(&mut config, voters)?;
        if flags & MEMORY != 0 {
            config.durability = Durability::Memory;
        }
        config.role = if flags & TAB != 0 { Role::Tab } else { Role::Replica };
        config.report_changes = true;
        config.report_places = true;
        config.limits.skew_ms_max = SKEW_MS_MAX;
        config.limits.log_bytes_max = LOG_BYTES_MAX;
        config.limits.log_memory_bytes_max = LOG_BYTES_MAX;
        config.limits.link_bytes_max = LINK_BYTES_MAX;
        config.limits.flush_bytes = BATCH_BYTES;
        let part = |at: usize| u64::from_le_bytes(seed[at..at + 8].try_into().expect("eight bytes"));
        let (time_hi, state_seed) = (stored.time_hi, stored.seed);
        let mut acks = core::mem::take(&mut stored.acks);
        let ledger = Ledger::new(core::mem::take(&mut stored.checkpoints), &acks);
        let (state, loaded) = stored.into_loaded(scope, fresh);
        let replica = Replica::open_state(state, loaded, config, fresh, seed, now)?;
        acks.note(replica.id(), 0);
        let written = rows::Written { time_hi, uncovered: replica.frontier().clone() };
        let mut doc = Self {
            replica,
            handles: Handles::new(),
            shape: Rc::new(Shape::new(Type::Any)),
            plans: Vec::new(),
            now,
            // Not what drives the machine, and drawn by the same call.
            run: part(8).rotate_left(17) ^ part(16),
            seed: state_seed,
            links: 0,
            deltas: None,
            touched: Some(Touched::default()),
            outline: Outline::Nothing,
            written,
            before: None,
            histories: Table::new(),
            recording: NEVER,
            window: None,
            acks,
            ledger,
            trial: None,
            committed: None,
            items: Out::default(),
            waiting: Vec::new(),
            bytes_in: 0,
            changes_made: 0,
            has_grown: false,
        };
        if flags & HEIR != 0 {
            doc.replica.answer_for_former_ids();
        }
        if flags & DELTAS != 0 {
            doc.set_deltas(true);
        }
        doc.settle();
        Ok(doc)
    }

    pub(crate) fn scope(&self) -> ScopeId {
        self.replica.config().scope
    }

    pub(crate) fn own_last(&self) -> u64 {
        self.replica.state().seen().last(self.replica.id())
    }

    /// What is confirmed by now. A draft has borrowed the state, and changes nothing of this.
    pub(crate) fn present_acks(&mut self) -> &mut Acks {
        if self.trial.is_none() {
            self.acks.update(&self.replica);
        }
        &mut self.acks
    }

    /// Hands batches on to the store.
    pub(crate) fn settle(&mut self) {
        while let Some(persist) = self.replica.poll_persist() {
            if !persist.batch.withdrawn.is_empty() {
                self.acks.note(self.replica.id(), 0);
                self.items.u8(Output::Withdraw as u8);
                rows::write_withdrawal(&persist, &mut self.items);
            }
            self.items.u8(Output::Persist as u8);
            self.items.count(persist.ticket.0);
            rows::write(
                &persist,
                &self.replica,
                self.run,
                &mut self.written,
                &mut self.acks,
                &mut self.ledger,
                &mut self.items,
            );
        }
        // Only what is in memory is in the log, so this is for questions that nobody can answer.
        while let Some(fetch) = self.replica.poll_fetch() {
            self.replica.fetched(fetch.id, Vec::new(), self.now);
        }
    }

    /// A name for a link that no link had before.
    fn new_link(&mut self) -> PeerId {
        self.links += 1;
        PeerId(u64::from(self.links))
    }

    pub(crate) fn link_open(&mut self, kind: LinkKind) -> u32 {
        self.acks
            .iter()
            .filter_map(|(id, acked)| Dot::new(id, acked))
            .for_each(|last| self.replica.confirm_edits(last));
        let link = self.new_link();
        self.replica.peer_up(link, kind, self.now);
        self.settle();
        self.links
    }

    pub(crate) fn set_home(&mut self, link: u32) {
        self.replica.set_home(PeerId(u64::from(link)));
    }

    /// Raises or shuts the link of the application's own transports.
    pub(crate) fn set_deltas(&mut self, wanted: bool) {
        match (self.deltas, wanted) {
            (None, true) => {
                let link = self.new_link();
                self.replica.peer_up(link, LinkKind::Hint, self.now);
                self.deltas = Some(link);
            }
            (Some(link), false) => {
                self.replica.peer_down(link, self.now);
                self.deltas = None;
            }
            _ => {}
        }
        self.settle();
    }

    /// The lasting handle of a child.
    pub(crate) fn field(&mut self, parent: u32, key: &[u8], kind: u32) -> Result<u32, Code> {
        let (name, kind, is_whole) = self.child(parent, key, kind)?;
        // It would outlast its parent.
        if parent >= NEVER {
            return Err(Code::Disposed);
        }
        self.handles.open(parent, name, kind, is_whole)
    }

    /// The handle of a child, for what comes next.
    pub(crate) fn pass(&mut self, parent: u32, key: &[u8], kind: u32) -> Result<u32, Code> {
        let (name, kind, is_whole) = self.child(parent, key, kind)?;
        self.handles.pass(parent, name, kind, is_whole)
    }

    /// What is called so in a place, if it can be there.
    fn child(&self, parent: u32, key: &[u8], kind: u32) -> Result<(Name, Kind, bool), Code> {
        let is_whole = [Kind::List, Kind::OrMap].into_iter().any(|known| known as u32 + WHOLE == kind);
        let code = if is_whole { kind - WHOLE } else { kind };
        let kind = Kind::KNOWN.iter().copied().find(|known| *known as u32 == code).ok_or(Code::Schema)?;
        let name = match self.handles.get(parent)?.kind {
            Kind::Record => Name::Field(String::from_utf8(key.to_vec()).map_err(|_| Code::BadValue)?),
            Kind::OrMap | Kind::GMap => Name::Key(self.stored_as(parent, key)?),
            Kind::List | Kind::Tree => Name::Item(convert::dot(key)?),
            _ => return Err(Code::Schema),
        };
        Ok((name, kind, is_whole))
    }

    pub(crate) fn place(&self, handle: u32) -> Result<Option<Place<'_>>, Code> {
        Ok(Place::at(self.data(), &self.handles.way(handle)?))
    }

    /// Where a handle leads, if it is of one of these kinds.
    pub(crate) fn place_of(&self, handle: u32, fits: impl Fn(Kind) -> bool) -> Result<Option<Place<'_>>, Code> {
        if fits(self.handles.get(handle)?.kind) { self.place(handle) } else { Err(Code::Schema) }
    }

    pub(crate) fn read(&self, handle: u32, out: &mut Out) -> Result<(), Code> {
        if self.handles.get(handle)?.is_whole
            && let Some(Place::Map(map)) = self.place(handle)?
        {
            crate::whole::write_keys(map, out);
            return Ok(());
        }
        read::read(self.place(handle)?, self.handles.get(handle)?.kind, self.replica.id(), out)
    }

    /// A timestamp for a write, where one is needed.
    pub(crate) fn stamp(&mut self, handle: u32) -> Result<Timestamp, Code> {
        let needed = matches!(self.handles.get(handle)?.kind, Kind::LwwRegister | Kind::LwwMap);
        Ok(if needed { self.replica.stamp(self.now) } else { Timestamp::default() })
    }

    /// Does one thing at one place; says whether anything changed.
    pub(crate) fn edit(&mut self, handle: u32, op: &Op<'_>) -> Result<bool, Code> {
        if self.trial.is_some() {
            return self.edit_draft(handle, op);
        }
        if self.before.is_none() && self.is_window_full() {
            return Err(Code::Unavailable);
        }
        let item = if let Op::Arrange { from: Some(from), .. } = op { self.item_at(handle, *from)? } else { None };
        let way = self.handles.way(handle)?;
        let touched = self.touched.as_mut().filter(|touched| !touched.skips(&way));
        let is_told = touched.map(|touched| touched.note(self.replica.state(), &way, op, item, self.outline)).is_some();
        let at_stake = if is_told { self.items_at_stake(handle, op, item)? } else { Vec::new() };
        let len = if let (Op::Splice(_), true) = (op, is_told) { self.place(handle)?.map_or(0, Place::len) } else { 0 };
        let before = self.own_last();
        self.before.get_or_insert(before);
        let history = self.histories.get_mut(self.recording);
        let (noted, _) = self.replica.try_edit(self.now, |root| match history {
            Some(history) => {
                history.record(root, |root| apply(root, &way, op)).transpose().map(|noted| Some(Box::new(noted)))
            }
            None => apply(root, &way, op).map(|()| None),
        })??;
        if let Some(noted) = noted {
            noted.join();
        }
        let changed = self.own_last() > before;
        if is_told {
            let placed = self.placed(handle, op)?;
            let steps = self.list_steps(handle, op, item.or(placed), at_stake)?;
            let touched = self.touched.get_or_insert_default();
            touched.steps.extend(steps);
            if let Op::Splice(splices) = op {
                touched.note_splices(path_of(&way), len, splices);
            }
            if let Some(id) = placed {
                touched.note_item(&way, id, item.is_none());
                if self.outline != Outline::Nothing && item.is_none() {
                    touched.whole.insert(id);
                }
            }
        }
        self.settle();
        Ok(changed)
    }

    /// The item that an edit has just put at an index, or the node that it has created.
    pub(crate) fn placed(&self, handle: u32, op: &Op<'_>) -> Result<Option<Dot>, Code> {
        if let Op::Arrange { to: Some(to), .. } = op { self.item_at(handle, *to) } else { self.created(handle, op) }
    }

    /// Notes that an edit has written at a path in JSON.
    pub(crate) fn note_place(&mut self, handle: u32, below: Path) -> Result<(), Code> {
        let way = self.handles.way(handle)?;
        if let Some(touched) = self.touched.as_mut().filter(|touched| self.trial.is_none() && !touched.skips(&way)) {
            touched.json.push(change::at([path_of(&way), below].concat()));
        }
        Ok(())
    }

    /// Puts a new item into a list, and answers the counter of its id. Or takes an item out, or moves it: then the answer is whether
    /// anything changed.
    pub(crate) fn arrange(&mut self, handle: u32, from: Option<usize>, to: Option<usize>) -> Result<u64, Code> {
        let changed = self.edit(handle, &Op::Arrange { from, to })?;
        let new = if let (None, Some(to)) = (from, to) { self.item_at(handle, to)? } else { None };
        Ok(new.map_or(u64::from(changed), |id| id.counter()))
    }

    /// The id of an item of a list.
    pub(crate) fn item_at(&self, handle: u32, index: usize) -> Result<Option<Dot>, Code> {
        Ok(if let Some(Place::List(list)) = self.place(handle)? { list.id(index) } else { None })
    }

    /// Sets whether it is said what changed, just where, or neither; from now on, within a batch.
    pub(crate) fn set_changes(&mut self, report: Report) {
        self.outline = match report {
            Report::Items => Outline::Items,
            Report::ItemsAndValues => Outline::ItemsAndValues,
            _ => Outline::Nothing,
        };
        self.replica.report_changes(report == Report::Changes || self.outline != Outline::Nothing);
        self.replica.report_outline(self.outline);
        self.replica.report_places(report != Report::Nothing);
        match report {
            Report::Changes => self.touched.get_or_insert_default().tell_all(),
            Report::Items | Report::ItemsAndValues => _ = self.touched.get_or_insert_default(),
            _ => self.touched = None,
        }
    }

    /// Ends a batch of which nothing is to be told; answers the counter of its last edit, 0 if it made none.
    pub(crate) fn end(&mut self) -> u64 {
        self.touched.as_mut().map(core::mem::take);
        self.plans.clear();
        self.replica.flush_if_full(RECORD_BYTES, self.now);
        self.settle();
        let last = self.own_last();
        if self.before.take().is_some_and(|before| before < last) { last } else { 0 }
    }

    /// Ends a batch: what it changed, and how it is named.
    pub(crate) fn commit(&mut self, flush: bool, out: &mut Out) -> Result<(), Code> {
        let before = self.before.take();
        let touched = self.touched.as_mut().map(core::mem::take).unwrap_or_default();
        let changes = touched.changes(self.replica.state(), self.outline == Outline::Nothing);
        self.plans.clear();
        let ticket = self.replica.ticket();
        if flush {
            self.replica.flush(self.now);
        }
        self.replica.flush_if_full(RECORD_BYTES, self.now);
        self.settle();
        out.count(ticket?.0);
        out.id(self.replica.id());
        let last = self.own_last();
        out.count(before.unwrap_or(last) + 1);
        out.count(last);
        change::write(&changes, &self.handles, out);
        Ok(())
    }

    pub(crate) fn flush(&mut self) {
        self.replica.flush(self.now);
        self.settle();
    }

    /// Begins to keep unsent edits safe. The store has given it these ids, the present one and earlier ones.
    pub(crate) fn guard(&mut self, ids: &[u8]) -> Result<(), Code> {
        let ids = ids.chunks(16).map(convert::id).collect::<Result<Vec<_>, _>>()?;
        let config = self.replica.config();
        let is_shared = config.role == Role::Tab && config.durability != Durability::Memory;
        self.ledger.guard(&mut self.replica, &ids, is_shared);
        self.flush();
        Ok(())
    }

    /// The edits so far leave by a way that is no link.
    pub(crate) fn show(&mut self) {
        self.replica.show_edits(self.now);
        self.settle();
    }

    /// Tells the replica whether others have taken its unsent edits. If the store could not be read, they may have.
    pub(crate) fn tell_readers(&mut self, stored: Option<&Stored>) {
        let were_read = stored.is_none_or(|stored| self.ledger.were_read(&stored.checkpoints));
        self.flush();
        self.replica.tell_readers(were_read, self.now);
        self.settle();
    }

    /// Goes on under another id.
    pub(crate) fn adopt(&mut self, id: ReplicaId, next: u64) {
        // Whoever lends an id has all that was written under it.
        self.acks.note(id, next.saturating_sub(1));
        let next = next.max(self.replica.state().seen().last(id).saturating_add(1));
        self.replica.adopt_lent(id, next, self.now);
        self.settle();
    }

    /// Reads an element or a key, and spells its numbers as they are stored at a place.
    pub(crate) fn stored_as(&self, handle: u32, bytes: &[u8]) -> Result<Value, Code> {
        let value = convert::value(bytes)?;
        let other = match (&value, if matches!(value, Value::Text(_)) { None } else { self.place(handle)? }) {
            (_, Some(Place::Leaf(set))) => set.other_spelling(&value).cloned(),
            (Value::Int(int), Some(Place::Map(map))) => Float::new(*int as i64 as f64)
                .map(Value::Float)
                .filter(|key| Kind::KNOWN.iter().any(|kind| map.get(key.clone(), *kind).is_some())),
            _ => None,
        };
        Ok(other.unwrap_or(value))
    }

    /// Whether a place holds an element, or a value under a key.
    pub(crate) fn has(&self, handle: u32, item: &Value) -> Result<bool, Code> {
        if let Handle { is_whole: true, kind: Kind::OrMap, .. } = self.handles.get(handle)? {
            return Ok(matches!(self.place(handle)?, Some(Place::Map(map)) if map.whole(item.clone()).is_some()));
        }
        let kinds = |kind| matches!(kind, Kind::GSet | Kind::OrSet | Kind::RwSet | Kind::LwwMap);
        Ok(self.place_of(handle, kinds)?.is_some_and(|place| place.has(item)))
    }
}
