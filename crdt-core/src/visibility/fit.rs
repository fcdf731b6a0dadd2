//! Finds the path of an entry, and checks it against a shape.
//!
//! A state also holds what programs with other schemas have written. An entry *fits* a shape if the shape knows each
//! name on its path, and has the same kind of store at each level.
//!
//! ```text
//! shape:  { title: register }
//!
//! a register at title   fits
//! a text at title       leaves the shape after 1 step, which has another type there
//! a register at colour  leaves the shape after 1 step, which does not know the name
//! ```

use alloc::vec::Vec;

use crate::WholeJson;
use crate::clock::dot::DotRun;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::{Observed, Path, Step};
use crate::data::shape::{Shape, Type};
use crate::state::indexed::{Indexed, first_entry, runs_among};
use crate::state::marks::{Event, KeyMark};
use crate::state::store::DotStore;
use crate::types::json::shown::marker;
use crate::types::json::shown_path;

/// An entry with its path. It stands for a run of dots that show or are hidden together, such as the characters of a
/// passage.
pub(crate) struct Located<S: DotStore> {
    pub(crate) dots: DotRun,
    /// The entry of the first dot.
    pub(crate) entry: S::Entry,
    /// The path as a reader knows it, without the steps that only the stored layout has.
    pub(crate) path: Path,
    /// The kind of the innermost store.
    pub(crate) kind: Kind,
    pub(crate) fit: Fit,
    /// What the entry says of its key, if it is a mark. Its kind is then that of the map.
    pub(crate) mark: Option<Event>,
}

/// The result of checking an entry against a shape.
#[derive(Clone, Copy, Default)]
pub(crate) struct Fit {
    /// The number of steps after which the path leaves the shape, or `None` if the entry fits.
    pub(crate) leaves_at: Option<usize>,
    /// Whether the shape has another type where the path leaves it. If not, it does not know the name.
    pub(crate) is_other_type: bool,
    /// Whether the entry lies in a field that only commits may write.
    pub(crate) is_red: bool,
    /// See [`Visibility::json_depth`](super::Visibility::json_depth). It is `Some(0)` outside JSON.
    pub(super) json_depth: Option<usize>,
}

impl<S: DotStore> Located<S> {
    /// Works out the path and the fit of an entry. The entry names its whole path, so it need not be in any state.
    pub(crate) fn new(dots: DotRun, entry: S::Entry, shape: &Shape) -> Self {
        let mut path = Path::new();
        let mut kinds = Vec::new();
        let observed = S::default().observe(&entry, &mut path);
        S::kinds_of(&entry, &mut kinds);

        // A `WholeMap` stores a key with the kind of a flag, and a map behind that. The entry that inserts the key
        // lacks that map, and would pass for a real flag, so add it. A real flag is never observed as absent.
        if observed == Observed::Absent && kinds.last() == Some(&Kind::EwFlag) {
            kinds.push(Kind::OrMap);
        }

        let fit = Fit::new(shape, &mut path, &kinds);
        let mark = KeyMark::of_kinds(&kinds).map(|mark| mark.event);
        let kind = if mark.is_some() { Kind::OrMap } else { kinds.pop().unwrap_or(S::KIND) };
        // In a rich text, the last step names a flow, which is no place of its own.
        path.pop_if(|_| kind == Kind::RichText);
        Self { dots, fit: Fit { is_red: fit.is_red || S::is_red(&entry), ..fit }, entry, path, kind, mark }
    }

    /// Visits the entries that `held` has among `dots`, ascending. A run of characters or amounts is visited once, and
    /// all other entries one by one.
    pub(crate) fn each(held: &Indexed<S>, dots: &DotSet, shape: &Shape, visit: &mut dyn FnMut(Self)) {
        for run in runs_among(held, dots) {
            let first = Self::new(run, first_entry(held, run), shape);
            if run.len() == 1 || matches!(first.kind, Kind::Text | Kind::RichText | Kind::Counter) {
                visit(first);
            } else {
                for dot in run.iter() {
                    visit(Self::new(dot.into(), first_entry(held, dot.into()), shape));
                }
            }
        }
    }
}

impl Fit {
    /// Walks down a shape along the path of an entry. `kinds` are those of the stores around the entry, the outermost
    /// first.
    ///
    /// If the entry lies in JSON, it also turns `path` into the one that a reader knows.
    fn new(mut shape: &Shape, path: &mut Path, mut kinds: &[Kind]) -> Self {
        let mut fit = Self { json_depth: Some(0), ..Self::default() };
        let mut steps = 0;
        while let [kind, kinds_below @ ..] = kinds {
            fit.is_red |= shape.is_red;
            let other_type = Self { leaves_at: Some(steps), is_other_type: true, ..fit };
            let unknown_name = Self { leaves_at: Some(steps + 1), ..fit };

            // `WholeJson` is a map with everything under one marker key. `Json` can only be recognised by its kinds.
            let step = path.get(steps);
            let is_whole_json = matches!(step, Some(Step::Key(key)) if *key == marker());
            let has_json_kinds =
                kinds_below.iter().all(|kind| matches!(kind, Kind::OrMap | Kind::List | Kind::LwwRegister));

            kinds = match (shape.of, step, kinds_below) {
                // Without a type, everything fits, and the stores have to guess where JSON begins.
                (Type::Any, ..) => {
                    *path = WholeJson::place_of(path);
                    return Self { json_depth: None, ..fit };
                }
                _ if shape.kind() != Some(*kind) || is_whole_json != (shape.of == Type::WholeJson) => {
                    return other_type;
                }
                // The key has another type than those of the shape. The marker and the name of a flow are no keys of a
                // user.
                (_, Some(Step::Key(key)), _) if !is_whole_json && *kind != Kind::RichText && !shape.shows_key(key) => {
                    return other_type;
                }
                (Type::Json | Type::WholeJson, ..) if is_whole_json || has_json_kinds => {
                    *path = shown_path(path, steps);
                    return Self { json_depth: Some(kinds_below.len()), ..fit };
                }
                // This is the innermost store.
                (.., []) => break,
                // This is the mark of a key. It fits if the value does.
                (Type::Of(Kind::OrMap), _, [value, _]) if KeyMark::of_kinds(kinds).is_some() => {
                    if shape.item().kind().is_some_and(|kind| kind != *value) {
                        return Self { leaves_at: Some(steps + 1), ..other_type };
                    }
                    break;
                }
                // Skip the kinds that take no step: the key of a whole map, and the map that holds the data of an item.
                (Type::WholeMap, _, [Kind::EwFlag, _, rest @ ..])
                | (Type::Of(Kind::List | Kind::Tree), _, [_, rest @ ..])
                | (Type::Of(Kind::Record | Kind::OrMap | Kind::GMap), _, rest) => rest,
                _ => return other_type,
            };

            let Some(inner) = step.and_then(|step| shape.below(step)) else { return unknown_name };
            shape = inner;
            steps += 1;
        }
        fit
    }
}
