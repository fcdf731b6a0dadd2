//! What a reader sees differently.

use crdt_sync::crdt_core::small::{BTreeSet, Nested as _, hash_of};
use crdt_sync::crdt_core::{Change, Document, Dot, DotSet, Extent, Kind, Observed, Outline, Path, Splice, Step};

use crate::convert::Out;
use crate::edit::Op;
use crate::handle::{Handle, Handles, Index, Name, path_of};
use crate::read::{Place, observe};
use crate::tables::{Observation, StepType};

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
    /// New items and nodes of which only their arrival is told.
    pub(crate) whole: DotSet,
    /// The same for new keys of whole maps.
    values: BTreeSet<Path>,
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

/// All of a place, or what is one step below: with everything under it, or just whether it is there.
struct Part {
    way: Vec<Handle>,
    step: Option<Step>,
    deep: bool,
}

impl Touched {
    /// Whether a place lies in an item or a value of which only its arrival is told.
    pub(crate) fn skips(&self, way: &[&Handle]) -> bool {
        way.iter().enumerate().any(|(depth, handle)| match handle.name {
            Name::Item(id) => self.whole.contains(id),
            _ => handle.in_whole && self.values.contains(&path_of(&way[..=depth])),
        })
    }

    /// From now on, no place is skipped.
    pub(crate) fn tell_all(&mut self) {
        (self.whole, self.values) = (DotSet::new(), BTreeSet::new());
    }

    /// Notes what is seen before an edit of a place. `item` is the one of a list that the edit names.
    pub(crate) fn note(&mut self, root: &Document, way: &[&Handle], op: &Op<'_>, item: Option<Dot>, outline: Outline) {
        // An edit below a key may make the key.
        for (depth, handle) in way.iter().enumerate() {
            if let Name::Key(_) = handle.name {
                self.note_part(root, &way[..depth], Some(handle.name.step()), false);
            }
        }
        let step = match (op, kind_of(way)) {
            // Nothing that is there becomes different by a new item. JSON is told by its places.
            (Op::Arrange { from: None, .. } | Op::Json(..), _) => return,
            (Op::Tree(op), _) => {
                // A move does not look into its node.
                let nodes = op.nodes(Place::at(root, way));
                return nodes.into_iter().for_each(|node| self.note_part(root, way, Some(node), op.removes()));
            }
            (Op::Insert(value) | Op::Remove(value, _), Kind::GSet | Kind::OrSet | Kind::RwSet) => {
                Some(Step::Element((*value).clone()))
            }
            (
                Op::Insert(key) | Op::Remove(key, _) | Op::RemoveKind(key, _) | Op::WriteEntry(key, ..),
                Kind::OrMap | Kind::LwwMap,
            ) => Some(Step::Key((*key).clone())),
            _ => item.map(|id| Step::Item { id, index: None }),
        };
        if let (Outline::ItemsAndValues, Op::Insert(_), Some(key @ Step::Key(_))) = (outline, op, &step) {
            self.note_part(root, way, step.clone(), false);
            let mut path = path_of(way);
            path.push(key.clone());
            if self.place((path.clone(), PRESENCE), Observed::Absent).before == Observed::Absent {
                self.values.insert(path);
                return;
            }
        }
        self.note_part(root, way, step, true);
    }

    /// Notes that an item was put into a list, or moved in it.
    pub(crate) fn note_item(&mut self, way: &[&Handle], id: Dot, is_new: bool) {
        let step = Step::Item { id, index: None };
        let mut path = path_of(way);
        path.push(step.clone());
        let before = if is_new { Observed::Absent } else { Observed::Present };
        self.place((path, PRESENCE), before).is_moved = !is_new;
        if is_new {
            self.parts.push(Part::new(way, Some(step), false));
        }
    }

    /// Notes what an edit has replaced in a text that had this length before.
    pub(crate) fn note_splices(&mut self, path: Path, len: usize, splices: &[Splice]) {
        let text = self.place((path, LENGTH), Observed::Absent);
        text.go_on(len);
        splices.iter().cloned().for_each(|splice| text.push(splice));
    }

    fn note_part(&mut self, root: &Document, way: &[&Handle], step: Option<Step>, deep: bool) {
        let (kind, mut path) = (kind_of(way), path_of(way));
        let mut name = Out::default();
        name.u8(PART + u8::from(deep));
        name.u8(way.len() as u8);
        way.iter().for_each(|handle| name.u8(handle.kind as u8));
        path.iter().chain(&step).for_each(|step| write_step(step, &mut name));
        if self.known.insert(key_of(name, kind), 0).is_some() {
            return;
        }
        let part = Part::new(way, step, deep);
        let seen = part.look(root);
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
        self.parts.push(part);
    }

    /// What is known of a place. If nothing is, this was there before.
    fn place(&mut self, at: At, before: Observed) -> &mut Seen {
        let mut name = Out::default();
        name.u8(at.1);
        at.0.iter().for_each(|step| write_step(step, &mut name));
        let key = key_of(name, Kind::Record);
        let row = self.known.get(&key).map_or(self.places.len(), |row| *row as usize);
        if row == self.places.len() {
            self.known.insert(key, row as u32);
            self.places.push((at, Seen::new(before)));
        }
        &mut self.places[row].1
    }

    /// What differs now. Only with `has_steps` is it said at which indexes items came and went.
    pub(crate) fn changes(mut self, root: &Document, has_steps: bool) -> Vec<Change> {
        for part in core::mem::take(&mut self.parts) {
            for (at, observed) in part.look(root) {
                self.place(at, Observed::Absent).after = observed;
            }
        }
        // A removal above such an item has looked into it.
        let is_told = |(path, class): &At| {
            !(0..path.len() - usize::from(*class == PRESENCE)).any(|at| match path[at] {
                Step::Item { id, .. } => self.whole.contains(id),
                _ => self.values.contains(&path[..=at]),
            })
        };
        let places = self.places.into_iter().filter(|(at, _)| is_told(at));
        let mut changes = places.filter_map(|(at, seen)| seen.change(at)).into_vec();
        changes.append(&mut self.json);
        if has_steps { crate::list::with_steps(changes, self.steps) } else { changes }
    }
}

impl Part {
    fn new(way: &[&Handle], step: Option<Step>, deep: bool) -> Self {
        Self { way: way.iter().copied().cloned().into_vec(), step, deep }
    }

    fn look(&self, root: &Document) -> Vec<(At, Observed)> {
        let (way, mut seen) = (self.way.iter().into_vec(), Vec::new());
        observe(Place::at(root, &way), self.step.as_ref(), self.deep, &mut path_of(&way), &mut |path, observed| {
            if let Some(class) = class(&observed) {
                seen.push(((path.clone(), class), observed));
            }
        });
        seen
    }
}

/// Most names begin alike, so their hashes are compared first.
fn key_of(name: Out, kind: Kind) -> (u32, Vec<u8>, Kind) {
    let name = name.into_bytes();
    (hash_of(0, &name) as u32, name, kind)
}

fn kind_of(way: &[&Handle]) -> Kind {
    way.last().map_or(Kind::Record, |handle| handle.kind)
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
            out.u8(Observation::Splices as u8);
            out.splices(&change.splices);
        }
    }
}

pub(crate) fn write_step(step: &Step, out: &mut Out) {
    match step {
        Step::Field(name) => {
            out.u8(StepType::Field as u8);
            out.bytes(name.as_bytes());
        }
        Step::Key(key) => {
            out.u8(StepType::Key as u8);
            out.value(key);
        }
        Step::Item { id, .. } => {
            out.u8(StepType::Item as u8);
            out.dot(*id);
        }
        Step::Element(element) => {
            out.u8(StepType::Element as u8);
            out.value(element);
        }
    }
}

fn write_observed(observed: &Observed, out: &mut Out) {
    match observed {
        Observed::Present | Observed::Node { .. } => out.u8(Observation::Present as u8),
        Observed::Index(index) => {
            out.u8(Observation::Index as u8);
            out.u32(*index);
        }
        Observed::Flag(set) => out.u8(if *set { Observation::On } else { Observation::Off } as u8),
        Observed::Number(number) => {
            out.u8(Observation::Number as u8);
            out.i128(*number);
        }
        Observed::Values(values) => {
            out.u8(Observation::Values as u8);
            out.u32(values.len());
            values.iter().for_each(|value| out.value(value));
        }
        Observed::Crowded => out.u8(Observation::Crowded as u8),
        Observed::Revision(_) => out.u8(Observation::Revision as u8),
        _ => out.u8(Observation::Absent as u8),
    }
}
