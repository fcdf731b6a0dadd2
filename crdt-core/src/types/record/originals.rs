//! What other programs wrote into the typed fields of a struct, where the Rust types would not encode it alike.
//!
//! An entry is *converted* if the Rust type can hold its value in another spelling, such as `2.0` for `2`. It then lies
//! in its field, too, under the same dot. An *unfit* one, which the type cannot hold at all, lies only here. Entries of
//! the struct carry the [`Original`], so deltas, undo and repair pass it on without knowing of it. The code of
//! [`fields!`](crate::fields) calls all this.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{Columns, Document, Node, NodeEntry};
use crate::Value;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, DecodeError, DecodeErrorKind, Decoder, Kind, Typing};
use crate::data::change::{Observed, Path, Step};
use crate::data::shape::Shape;
use crate::state::bytes::recode;
use crate::state::edit::unfit::Which;
use crate::state::marks::KeyMark;
use crate::state::query::{Query, Undoing};
use crate::state::store::DotStore;
use crate::types::view::untyped;

/// The key of a cursor for a typed field.
#[derive(Clone, Copy, Debug)]
pub struct FieldName(pub &'static str);

/// An entry of a typed field, as its writer wrote it.
#[derive(Clone, PartialEq, Debug)]
pub struct Original {
    field: &'static str,
    entry: NodeEntry,
    is_unfit: bool,
    /// The keys that the field shows in another spelling, such as `2.0` for `2`, each with its index in the path.
    shown_keys: Vec<(usize, Value)>,
    /// Whether its field has red data.
    pub is_red: bool,
}

/// Those of one struct.
#[derive(Clone, Default)]
pub(super) struct Originals {
    entries: BTreeMap<Dot, Original>,
    unfit: Places,
    /// Those below a key that is shown in another spelling.
    respelled: Places,
}

type Places = BTreeMap<Path, BTreeSet<Dot>>;

impl Original {
    /// The same entry in a document.
    #[must_use]
    pub fn untyped(&self) -> <Document as DotStore>::Entry {
        (self.field.into(), self.entry.clone())
    }

    /// Appends the way to it. A reader sees nothing there.
    pub fn observe(&self, path: &mut Path) -> Observed {
        Document::default().observe(&self.untyped(), path)
    }

    /// Its path, as the typed field spells it.
    fn place(&self) -> Path {
        let mut path = path_of(&self.untyped());
        for (at, key) in self.shown_keys.iter() {
            path[*at] = Step::Key(key.clone());
        }
        path
    }

    fn kind(&self) -> Option<Kind> {
        let mut kinds = Vec::new();
        self.entry.kinds(&mut kinds);
        kinds.pop()
    }

    /// Follows its entry to a new dot or time; see [`DotStore::undo`].
    pub fn undo(&mut self, undoing: &mut Undoing) {
        let mut alone = Node::empty(self.entry.kind(), 0);
        let query = match &mut undoing.query {
            Query::Unfit(unfit) => return unfit.0 = self.is_unfit.then(|| self.entry.leaf_value()),
            Query::Restore(restore) => {
                alone.graft(restore.dots.first(), self.entry.clone());
                // Each dot has its own original, so they come back one by one.
                restore.dots = restore.dots.first().into();
                Query::Restore(*restore)
            }
            Query::Identity(_) => return self.entry.undo(None, None, undoing),
            Query::Reissue(reissue) => Query::Reissue(reissue.clone()),
            Query::Label(label) => Query::Label(*label),
            _ => return,
        };
        self.entry.undo(None, Some(&alone), &mut Undoing { query, became: None });
    }

    /// Turns it into the mark that a map has just turned the converted entry into, under the keys as they are stored.
    pub fn follow_mark(&mut self, undoing: &Undoing) {
        let Some((mark, depth)) = undoing.became else { return };
        self.entry.cut_to_mark(mark, depth);
        let steps = path_of(&self.untyped()).len();
        self.shown_keys.retain(|(at, _)| *at < steps);
    }
}

impl NodeEntry {
    /// What a register, a set or an `LwwMap` holds at the end of the way.
    fn leaf_value(&self) -> Value {
        let inner = match self {
            Self::LwwRegister((_, value)) | Self::MvRegister(value) | Self::LwwMap((_, _, Some(value))) => {
                return value.clone();
            }
            Self::GSet(value) | Self::OrSet(value) | Self::RwSet((value, _)) => return value.clone(),
            Self::OrMap(inner) | Self::GMap(inner) => Some(&inner.1),
            Self::Record(inner) => Some(&inner.1),
            Self::List(item) => item.data().map(|inner| &inner.1),
            Self::Tree(node) => node.data().map(|inner| &inner.1),
            _ => None,
        };
        inner.map_or(Value::Null, Self::leaf_value)
    }

    /// Replaces what lies under the key that has `depth` stores below it by a mark on that key.
    fn cut_to_mark(&mut self, mark: KeyMark, depth: usize) {
        let mut kinds = Vec::new();
        self.kinds(&mut kinds);
        let inner = match self {
            Self::OrMap(inner) if kinds.len() == depth + 1 => return inner.1 = mark.under_key(),
            Self::OrMap(inner) | Self::GMap(inner) => Some(&mut inner.1),
            Self::Record(inner) => Some(&mut inner.1),
            Self::List(item) => item.data_mut().map(|inner| &mut inner.1),
            Self::Tree(node) => node.data_mut().map(|inner| &mut inner.1),
            _ => None,
        };
        if let Some(inner) = inner {
            inner.cut_to_mark(mark, depth);
        }
    }

    /// Visits the keys of the maps on the way, the outermost first.
    fn visit_keys(&mut self, visit: &mut dyn FnMut(&mut Value)) {
        let inner = match self {
            Self::LwwMap((key, ..)) => return visit(key),
            Self::OrMap(inner) | Self::GMap(inner) => {
                visit(&mut inner.0);
                Some(&mut inner.1)
            }
            Self::Record(inner) => Some(&mut inner.1),
            Self::List(item) => item.data_mut().map(|inner| &mut inner.1),
            Self::Tree(node) => node.data_mut().map(|inner| &mut inner.1),
            _ => None,
        };
        if let Some(inner) = inner {
            inner.visit_keys(visit);
        }
    }
}

fn path_of(entry: &<Document as DotStore>::Entry) -> Path {
    let mut path = Path::new();
    Document::default().observe(entry, &mut path);
    without_item_keys(path)
}

/// An item keeps its data under the key null. Some cursors take that step, and paths do not have it.
fn without_item_keys(mut path: Path) -> Path {
    path.retain(|step| *step != Step::Key(Value::Null));
    path
}

/// The untyped fields of a struct also hold its originals, as a derive cannot add a field.
#[doc(hidden)]
impl Document {
    #[inline]
    #[must_use]
    pub fn has_originals(&self) -> bool {
        self.originals().is_some_and(|all| !all.entries.is_empty())
    }

    #[inline]
    #[must_use]
    pub fn original(&self, dot: Dot) -> Option<Original> {
        self.originals()?.entries.get(&dot).cloned()
    }

    pub fn put_original(&mut self, dot: Dot, original: Original) {
        let all = self.originals_mut();
        if original.is_unfit {
            all.unfit.entry(original.place()).or_default().insert(dot);
        }
        if !original.shown_keys.is_empty() {
            all.respelled.entry(original.place()).or_default().insert(dot);
        }
        all.entries.insert(dot, original);
    }

    #[inline]
    pub fn copy_originals(&mut self, dots: DotRun, from: &Self) {
        if from.has_originals() {
            for (dot, original) in from.originals_in(dots) {
                self.put_original(*dot, original.clone());
            }
        }
    }

    #[inline]
    pub fn remove_originals(&mut self, dots: DotRun) {
        if self.has_originals() {
            self.originals_mut().remove(dots);
        }
    }

    pub fn visit_unfit(&self, visit: &mut dyn FnMut(Dot)) {
        let Some(all) = self.originals() else { return };
        for dot in all.unfit.values().flatten() {
            visit(*dot);
        }
    }

    fn originals_in(&self, dots: DotRun) -> impl Iterator<Item = (&Dot, &Original)> {
        self.originals().into_iter().flat_map(move |all| all.entries.range(dots.first()..=dots.last()))
    }

    fn originals_of(&self, field: &'static str) -> impl Iterator<Item = (&Dot, &Original)> {
        self.originals().into_iter().flat_map(|all| &all.entries).filter(move |(_, original)| original.field == field)
    }

    #[inline]
    pub(crate) fn has_respelled_keys(&self) -> bool {
        self.originals().is_some_and(|all| !all.respelled.is_empty())
    }

    /// Returns a copy of `new`, which holds new entries of this struct, with each key of a map in the spelling in which
    /// that key is stored already. Without that, an edit below `2.0` would miss the `2` that another program reads.
    /// Returns `None` if no key changes.
    pub(crate) fn with_stored_keys(&self, new: &Node) -> Option<Node> {
        let all = self.originals()?;
        let mut stored = Node::empty(Kind::Record, 0);
        let mut differs = false;
        new.visit(&mut |dots, place| {
            for dot in dots.iter() {
                let mut entry = new.entry(dot, &place);
                let NodeEntry::Record(in_field) = &entry else { continue };
                let path = path_of(in_field);

                // Pair each key in the entry with its step in the path, as a stored spelling is looked up by the path
                // up to that step. The null key of an item has no step.
                let mut keys = (0..path.len()).filter(|at| matches!(path[*at], Step::Key(_)));
                entry.visit_keys(&mut |key| {
                    let at = if *key == Value::Null { None } else { keys.next() };
                    if let Some(spelling) = at.and_then(|at| all.stored_key(&path[..=at])) {
                        *key = spelling;
                        differs = true;
                    }
                });
                stored.graft(dot, entry);
            }
        });
        differs.then_some(stored)
    }

    pub(crate) fn unfit_at(&self, path: Path, which: Which<'_>) -> Vec<Dot> {
        let (Some(all), path) = (self.originals(), without_item_keys(path)) else { return Vec::new() };
        let is_meant = |place: &Path, dot: &Dot| match which {
            Which::All => true,
            Which::Overwritten(kind) => *place == path && all.entries.get(dot).and_then(Original::kind) == Some(kind),
            Which::Under(is_meant) => place.get(path.len()).is_some_and(is_meant),
        };
        let places = all.unfit.range(path.clone()..).take_while(|(place, _)| place.starts_with(&path));
        places.flat_map(|(place, dots)| dots.iter().filter(|dot| is_meant(place, dot))).copied().collect()
    }
}

impl Originals {
    #[cold]
    fn remove(&mut self, dots: DotRun) {
        while let Some((&dot, _)) = self.entries.range(dots.first()..=dots.last()).next() {
            let listed = self.entries.remove(&dot).filter(|it| it.is_unfit || !it.shown_keys.is_empty());
            let Some(place) = listed.map(|it| it.place()) else { continue };
            for places in [&mut self.unfit, &mut self.respelled] {
                if places.get_mut(&place).is_some_and(|dots| dots.remove(&dot) && dots.is_empty()) {
                    places.remove(&place);
                }
            }
        }
    }

    /// How the last key of a path is stored, if in another spelling.
    fn stored_key(&self, path: &[Step]) -> Option<Value> {
        let (_, dots) = self.respelled.range(path.to_vec()..).next().filter(|(place, _)| place.starts_with(path))?;
        match path_of(&self.entries.get(dots.first()?)?.untyped()).swap_remove(path.len() - 1) {
            key if Some(&key) == path.last() => None,
            key => Some(key.into_value()),
        }
    }
}

/// The fields of some structs, and the originals with the index of their struct.
type Decoded<F> = (Vec<F>, Vec<(usize, Dot, Original)>);

/// Decodes a typed field of so many structs.
///
/// # Errors
/// If the bytes are not valid without types either.
pub fn decode_field<F: DotStore>(
    field: &'static str,
    count: usize,
    from: &mut Decoder<'_>,
) -> Result<Decoded<F>, DecodeError> {
    let start = from.fork();
    from.typing = Typing::Exact;
    let error = match F::decode_many(count, from) {
        Ok(fields) => {
            from.typing = start.typing;
            // An absent field and an empty one are the same, and absence is how it is written.
            from.spelled(!fields.iter().any(F::is_bottom))?;
            return Ok((fields, Vec::new()));
        }
        Err(error) => error,
    };

    // The bytes of a store of the user's own may not be those of its kind.
    let shape = F::plain_shape();
    if !matches!(error.kind, DecodeErrorKind::OtherType | DecodeErrorKind::OtherKind) || !shape.is_known() {
        return Err(error);
    }

    *from = start;
    let mut fields = Vec::from_iter((0..count).map(|_| F::with_seed(from.seed())));
    let originals = sort_out((field, F::KIND, F::HAS_RED), &shape, count, from, &mut |at, from| {
        for part in F::decode_many(1, from)? {
            part.visit(&mut |dots, place| _ = fields[at].graft_from(dots, &part, &place));
        }
        Ok(())
    })?;
    Ok((fields, originals))
}

type Offer<'o> = dyn FnMut(usize, &mut Decoder<'_>) -> Result<(), DecodeError> + 'o;

/// Decodes one field of `count` structs whose bytes its Rust type has refused, and returns the originals, each with the
/// index of its struct and its dot.
///
/// It decodes the field without types, encodes each run of entries by itself, and passes that to `offer`, which adds it
/// to the typed field or fails. A run that does not fit exactly is offered again with conversion, and is unfit if that
/// fails too.
fn sort_out(
    (field, kind, is_red): (&'static str, Kind, bool),
    shape: &Shape,
    count: usize,
    from: &mut Decoder<'_>,
    offer: &mut Offer<'_>,
) -> Result<Vec<(usize, Dot, Original)>, DecodeError> {
    let mut originals = Vec::new();
    let mut seen = DotSet::with_seed(from.seed());
    for (at, node) in Node::decode_many(kind, count, from)?.iter().enumerate() {
        from.spelled(!node.is_bottom())?;
        let mut runs = Vec::new();
        node.visit(&mut |dots, place| runs.push((dots, place)));
        for (dots, place) in runs {
            if !seen.is_disjoint(&DotSet::from_iter([dots])) {
                return Err(from.error(DecodeErrorKind::DotTwice));
            }

            seen.insert_dots(dots);
            // Each entry is copied with its keys, which counts against the decoder's memory limit.
            let weight = node.entry(dots.first(), &place).weigh(DEPTH_MAX).unwrap_or(usize::MAX);
            from.charge_copies(weight, 1)?;

            let mut part = Node::empty(kind, 0);
            part.graft_from(dots, node, &place);

            // Encodes the run, and offers it with exact types or with conversion. If it fits, it is in the typed field.
            let mut fits = |typing| {
                let read = |from: &mut Decoder<'_>| {
                    from.typing = typing;
                    offer(at, from)
                };
                recode(&DotSet::from_iter([dots]), kind, &|to| Node::encode_many(kind, &[&part], to), read).is_some()
            };

            if !fits(Typing::Exact) {
                // A run that does not fit exactly gets an original for each dot, which counts against the limit too.
                let is_unfit = !fits(Typing::Converting);
                from.charge_copies(
                    weight.saturating_add(size_of::<Original>()),
                    dots.len().try_into().unwrap_or(usize::MAX),
                )?;
                for dot in dots.iter() {
                    let entry = node.entry(dot, &place);
                    // Walk the path and the shape, which describes the types in the field, together. Collect each key
                    // that the Rust type spells differently, with its index in the path. The first step is the field
                    // itself.
                    let path = path_of(&(field.into(), entry.clone()));
                    let mut around = Some(shape);
                    let shown = |(index, step): (usize, &Step)| {
                        let inner = around?.below(step);
                        Some((index, core::mem::replace(&mut around, inner)?.respelled_key(step)?))
                    };
                    let shown_keys = path.iter().enumerate().skip(1).filter_map(shown).collect();
                    originals.push((at, dot, Original { field, entry, is_unfit, shown_keys, is_red }));
                }
            }
        }
    }
    Ok(originals)
}

impl<'s> Columns<'s> {
    /// Adds a typed field of all structs, with the originals among their untyped fields.
    pub fn typed_field<F: DotStore>(
        &mut self,
        name: &'static str,
        fields: impl Iterator<Item = &'s F>,
        unknown: &[&Document],
    ) {
        if unknown.iter().all(|unknown| !unknown.has_originals() || unknown.originals_of(name).next().is_none()) {
            return self.field(name, fields);
        }
        self.with_originals(
            name,
            F::KIND,
            fields.map(|field| (!field.is_bottom()).then(|| untyped(field)).flatten()).collect(),
            unknown,
        );
    }

    /// Adds the column of a field that has originals, so that the bytes are those that its writers wrote. For each
    /// struct, `typed` has the field as an untyped node, and `unknown` the untyped fields, which hold the originals.
    fn with_originals(&mut self, name: &'static str, kind: Kind, typed: Vec<Option<Node>>, unknown: &[&Document]) {
        let restored = typed.into_iter().zip(unknown).map(|(node, unknown)| {
            let mut node = node.unwrap_or_else(|| Node::empty(kind, 0));

            // Take out the converted entries, and then add all originals, the unfit ones too.
            let mut converted = Vec::new();
            node.visit(&mut |dots, place| {
                converted.extend(unknown.originals_in(dots).map(|(dot, _)| (*dot, place.clone())))
            });
            for (dot, place) in converted {
                node.prune_run(dot.into(), &place);
            }
            for (dot, original) in unknown.originals_of(name) {
                node.graft(*dot, original.entry.clone());
            }
            node
        });
        let (present, nodes): (Vec<_>, Vec<_>) = restored.enumerate().filter(|(_, node)| !node.is_bottom()).unzip();
        self.push(name.into(), kind, present, move |to| Node::encode_many(kind, &Vec::from_iter(&nodes), to));
    }
}
