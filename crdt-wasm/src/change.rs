//! What a reader sees differently.

use crdt_sync::crdt_core::small::Nested as _;
use crdt_sync::crdt_core::{Change, Document, Dot, Extent, Kind, Observed, Path, Splice, Step};

use crate::code::Code;
use crate::convert::Out;
use crate::handle::{Handles, Index, Name};
use crate::read::{Place, observe};
use crate::tree::TreeOp;

/// A place: its path, and what kind of thing is seen there, as two fields may have one name.
type At = (Path, u8);

/// The parts of a document that a batch of local edits touched, and what a reader saw there before.
#[derive(Default)]
pub(crate) struct Touched {
    parts: Vec<Part>,
    places: Vec<(At, Seen)>,
    /// Which parts and places there are.
    known: Index,
    /// Where items of lists were put in and taken out, in order.
    pub(crate) steps: Vec<Change>,
    /// The places in JSON that were written. JavaScript reads those again.
    pub(crate) json: Vec<Change>,
}

/// What a reader saw at one place before a batch, and what is there after it.
struct Seen {
    before: Observed,
    after: Observed,
    /// What was replaced in a text meanwhile, one piece after the other, and how long that left it, in UTF-16 code units.
    splices: Vec<Splice>,
    len: usize,
    /// Whether an item of a list was moved.
    is_moved: bool,
}

impl Seen {
    fn new(before: Observed) -> Self {
        Self { len: length(&before), before, after: Observed::Absent, splices: Vec::new(), is_moved: false }
    }

    fn push(&mut self, splice: Splice) {
        self.len = self.len + splice.inserted.utf16 - splice.removed.utf16;
        self.splices.push(splice);
    }

    /// Goes on with a text of this length. If it was left with another one, all of it was removed since: with its key, for example.
    fn go_on(&mut self, len: usize) {
        if self.len != len {
            let (nothing, removed) = (Extent::default(), Extent { len: 0, utf16: self.len });
            self.push(Splice { at: nothing, removed, inserted: nothing, text: String::new() });
        }
    }

    /// What is different at this place.
    fn change(mut self, (path, class): At) -> Option<Change> {
        if class == LENGTH {
            self.go_on(length(&self.after));
        }
        let Self { before, after, splices, is_moved, .. } = self;
        let differs = before != after || before != Observed::Absent && (is_moved || !splices.is_empty());
        differs.then_some(Change { path, before, after, splices })
    }
}

/// All of the place of a handle, or what is one step below: with everything under it, or just whether it is there.
struct Part {
    handle: u32,
    step: Option<Step>,
    deep: bool,
}

impl Touched {
    /// Notes what is seen before an edit at `handle`, of one step below it or of all of it.
    pub(crate) fn note(
        &mut self,
        root: &Document,
        handles: &mut Handles,
        handle: u32,
        step: Option<Step>,
    ) -> Result<(), Code> {
        self.note_keys(root, handles, handle)?;
        self.note_part(root, handles, Part { handle, step, deep: true })
    }

    /// Notes which keys above a place are there: an edit below a key may make the key.
    pub(crate) fn note_keys(&mut self, root: &Document, handles: &mut Handles, handle: u32) -> Result<(), Code> {
        for (place, key) in keys_above(handles, handle)? {
            self.note_part(root, handles, Part { handle: place, step: Some(key), deep: false })?;
        }
        Ok(())
    }

    /// Notes what is seen before the shape of a tree is edited. A move does not look into its node.
    pub(crate) fn note_nodes(
        &mut self,
        root: &Document,
        handles: &mut Handles,
        handle: u32,
        op: TreeOp,
    ) -> Result<(), Code> {
        self.note_keys(root, handles, handle)?;
        for node in op.nodes(Place::at(root, &handles.way(handle)?)) {
            self.note_part(root, handles, Part { handle, step: Some(node), deep: op.removes() })?;
        }
        Ok(())
    }

    /// Notes that an item was put into a list, or moved in it.
    pub(crate) fn note_item(&mut self, handles: &mut Handles, handle: u32, id: Dot, is_new: bool) -> Result<(), Code> {
        let step = Step::Item { id, index: None };
        let mut path = handles.path(handle)?;
        path.push(step.clone());
        let before = if is_new { Observed::Absent } else { Observed::Present };
        self.place((path, PRESENCE), before).is_moved = !is_new;
        if is_new {
            handles.hold(handle);
            self.parts.push(Part { handle, step: Some(step), deep: false });
        }
        Ok(())
    }

    /// Notes what an edit has replaced in a text that had this length before.
    pub(crate) fn note_splices(&mut self, path: Path, len: usize, splices: &[Splice]) {
        let text = self.place((path, LENGTH), Observed::Absent);
        text.go_on(len);
        splices.iter().cloned().for_each(|splice| text.push(splice));
    }

    pub(crate) fn release(self, handles: &mut Handles) {
        for part in self.parts {
            // It is held since it was noted.
            let _ = handles.release(part.handle);
        }
    }

    fn note_part(&mut self, root: &Document, handles: &mut Handles, part: Part) -> Result<(), Code> {
        let kind = handles.get(part.handle)?.kind;
        let mut name = Out::default();
        name.u8(PART + u8::from(part.deep));
        part.step.iter().for_each(|step| write_step(step, &mut name));
        if self.known.insert((part.handle, name.into_bytes(), kind), 0).is_some() {
            return Ok(());
        }
        let mut path = handles.path(part.handle)?;
        let seen = look(root, handles, &part)?;
        // What is not there now must not count as having been there when a larger part is noted later.
        let class = match &part.step {
            Some(step) => {
                path.push(step.clone());
                Some(if kind == Kind::LwwMap { VALUES } else { PRESENCE })
            }
            None => class_of(kind),
        };
        let absent = class.filter(|_| seen.is_empty()).map(|class| ((path, class), Observed::Absent));
        for (at, observed) in seen.into_iter().chain(absent) {
            self.place(at, observed);
        }
        // Whoever asked for it may let go of it before the batch ends.
        handles.hold(part.handle);
        self.parts.push(part);
        Ok(())
    }

    /// What is known of a place. If nothing is, this was there before.
    fn place(&mut self, at: At, before: Observed) -> &mut Seen {
        let mut name = Out::default();
        name.u8(at.1);
        at.0.iter().for_each(|step| write_step(step, &mut name));
        let key = (0, name.into_bytes(), Kind::Record);
        let row = self.known.get(&key).map_or(self.places.len(), |row| *row as usize);
        if row == self.places.len() {
            self.known.insert(key, row as u32);
            self.places.push((at, Seen::new(before)));
        }
        &mut self.places[row].1
    }

    /// What differs now. The handles are let go by [`release`](Self::release), once the changes are told.
    pub(crate) fn changes(&mut self, root: &Document, handles: &Handles) -> Result<Vec<Change>, Code> {
        for part in 0..self.parts.len() {
            for (at, observed) in look(root, handles, &self.parts[part])? {
                self.place(at, Observed::Absent).after = observed;
            }
        }
        let places = core::mem::take(&mut self.places);
        let mut changes = places.into_iter().filter_map(|(at, seen)| seen.change(at)).into_vec();
        changes.append(&mut self.json);
        Ok(crate::list::with_steps(changes, core::mem::take(&mut self.steps)))
    }
}

fn look(root: &Document, handles: &Handles, part: &Part) -> Result<Vec<(At, Observed)>, Code> {
    let mut seen = Vec::new();
    let place = Place::at(root, &handles.way(part.handle)?);
    let mut path = handles.path(part.handle)?;
    observe(place, part.step.as_ref(), part.deep, &mut path, &mut |path, observed| {
        if let Some(class) = class(&observed) {
            seen.push(((path.clone(), class), observed));
        }
    });
    Ok(seen)
}

/// The keys of maps on the way to a handle, each with the handle of its map.
fn keys_above(handles: &Handles, handle: u32) -> Result<Vec<(u32, Step)>, Code> {
    let way = handles.way(handle)?;
    let keys = way.into_iter().filter(|handle| matches!(handle.name, Name::Key(_)));
    Ok(keys.map(|handle| (handle.parent, handle.name.step())).into_vec())
}

const FLAG: u8 = 0;
const NUMBER: u8 = 1;
const VALUES: u8 = 2;
const PRESENCE: u8 = 3;
const LENGTH: u8 = 4;
const REVISION: u8 = 5;
/// Above the classes: the names of parts begin with this, and with the next.
const PART: u8 = 6;

fn class(observed: &Observed) -> Option<u8> {
    match observed {
        Observed::Node { .. } => Some(PRESENCE),
        Observed::Flag(_) => Some(FLAG),
        Observed::Number(_) => Some(NUMBER),
        Observed::Values(_) | Observed::Crowded => Some(VALUES),
        Observed::Present => Some(PRESENCE),
        Observed::Length(_) => Some(LENGTH),
        Observed::Revision(_) => Some(REVISION),
        _ => None,
    }
}

fn length(text: &Observed) -> usize {
    if let Observed::Length(len) = text { *len } else { 0 }
}

/// What a place of this kind shows; none of one that shows only what is below it.
fn class_of(kind: Kind) -> Option<u8> {
    match kind {
        Kind::EwFlag | Kind::DwFlag => Some(FLAG),
        Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter | Kind::Counter => Some(NUMBER),
        Kind::LwwRegister | Kind::MvRegister => Some(VALUES),
        Kind::Text => Some(LENGTH),
        Kind::RichText => Some(REVISION),
        _ => None,
    }
}

/// Says only that something at a place may be different.
pub(crate) fn at(path: Path) -> Change {
    Change { path, before: Observed::Absent, after: Observed::Absent, splices: Vec::new() }
}

/// Writes changes, each with the deepest open handle on its way.
pub(crate) fn write(changes: &[Change], handles: &Handles, out: &mut Out) {
    out.u32(changes.len());
    for change in changes {
        let class = class(&change.before).or_else(|| class(&change.after));
        // A place of which nothing more is said may be of any kind.
        let fits = |kind| class.is_none() || class_of(kind) == class || class == Some(PRESENCE);
        // A page asks a rich text itself what has changed in its flows.
        let is_rich = class == Some(REVISION);
        let path = &change.path[..change.path.len() - usize::from(is_rich)];
        let (handle, taken) = handles.resolve(path, fits);
        out.u32(handle as usize);
        let steps = &path[taken..];
        out.u8(steps.len() as u8);
        steps.iter().for_each(|step| write_step(step, out));
        write_observed(&change.before, out);
        if change.splices.is_empty() || is_rich {
            write_observed(&change.after, out);
        } else {
            out.u8(6);
            out.splices(&change.splices);
        }
    }
}

pub(crate) fn write_step(step: &Step, out: &mut Out) {
    match step {
        Step::Field(name) => {
            out.u8(0);
            out.bytes(name.as_bytes());
        }
        Step::Key(key) => {
            out.u8(1);
            out.value(key);
        }
        Step::Item { id, .. } => {
            out.u8(3);
            out.dot(*id);
        }
        Step::Element(element) => {
            out.u8(2);
            out.value(element);
        }
    }
}

fn write_observed(observed: &Observed, out: &mut Out) {
    match observed {
        Observed::Present | Observed::Node { .. } => out.u8(1),
        Observed::Index(index) => {
            out.u8(8);
            out.u32(*index);
        }
        Observed::Flag(set) => out.u8(2 + u8::from(*set)),
        Observed::Number(number) => {
            out.u8(4);
            out.i128(*number);
        }
        Observed::Values(values) => {
            out.u8(5);
            out.u32(values.len());
            values.iter().for_each(|value| out.value(value));
        }
        Observed::Crowded => out.u8(7),
        Observed::Revision(_) => out.u8(80),
        _ => out.u8(0),
    }
}
