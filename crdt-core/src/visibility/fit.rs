//! Whether a shape has a place for an entry.

use alloc::vec::Vec;

use crate::data::shape::{Shape, Type};
use crate::state::indexed::Indexed;
use crate::state::indexed::{first_entry, runs_among};
use crate::types::json::shown::marker;
use crate::types::json::shown_path;
use crate::{DotRun, DotSet, DotStore, Kind, Observed, Path, Step, WholeJson};

/// Dots with one fate, the entry of the first, and where that lies.
pub(crate) struct Located<S: DotStore> {
    pub(crate) dots: DotRun,
    pub(crate) entry: S::Entry,
    /// As a reader knows it.
    pub(crate) path: Path,
    /// That of the innermost store.
    pub(crate) kind: Kind,
    pub(crate) fit: Fit,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Fit {
    /// After how many steps the path leaves the shape.
    pub(crate) leaves_at: Option<usize>,
    /// Whether the shape has another type there. If not, it does not know the name.
    pub(crate) is_other_type: bool,
    pub(crate) is_red: bool,
    /// See [`Visibility::json_depth`](super::Visibility::json_depth).
    pub(super) json_depth: Option<usize>,
}

impl<S: DotStore> Located<S> {
    pub(crate) fn new(dots: DotRun, entry: S::Entry, shape: &Shape) -> Self {
        let mut path = Path::new();
        let mut kinds = Vec::new();
        let observed = S::default().observe(&entry, &mut path);
        S::kinds_of(&entry, &mut kinds);
        // The key of a whole map has the kind of a flag, and is told from one by the map behind that.
        if observed == Observed::Absent && kinds.last() == Some(&Kind::EwFlag) {
            kinds.push(Kind::OrMap);
        }
        let fit = Fit::new(shape, &mut path, &kinds);
        let kind = kinds.pop().unwrap_or(S::KIND);
        // The last step names a flow.
        path.pop_if(|_| kind == Kind::RichText);
        Self { dots, fit: Fit { is_red: fit.is_red || S::is_red(&entry), ..fit }, entry, path, kind }
    }

    /// Visits those of some dots that have entries, ascending.
    pub(crate) fn each(held: &Indexed<S>, dots: &DotSet, shape: &Shape, visit: &mut dyn FnMut(Self)) {
        for run in runs_among(held, dots) {
            let first = Self::new(run, first_entry(held, run), shape);
            if run.len() == 1 || matches!(first.kind, Kind::Text | Kind::RichText | Kind::Counter) {
                visit(first);
            } else {
                run.iter().for_each(|dot| visit(Self::new(dot.into(), first_entry(held, dot.into()), shape)));
            }
        }
    }
}

impl Fit {
    fn new(mut shape: &Shape, path: &mut Path, mut kinds: &[Kind]) -> Self {
        let mut fit = Self { json_depth: Some(0), ..Self::default() };
        let mut steps = 0;
        while let [kind, below @ ..] = kinds {
            fit.is_red |= shape.is_red;
            let other_type = Self { leaves_at: Some(steps), is_other_type: true, ..fit };
            let step = path.get(steps);
            let unknown = Self { leaves_at: Some(steps + 1), ..fit };
            let is_marked = matches!(step, Some(Step::Key(key)) if *key == marker());
            let is_json = below.iter().all(|kind| matches!(kind, Kind::OrMap | Kind::List | Kind::LwwRegister));
            kinds = match (shape.of, step, below) {
                (Type::Any, ..) => {
                    *path = WholeJson::place_of(path);
                    return Self { json_depth: None, ..fit };
                }
                _ if shape.kind() != Some(*kind) || is_marked != (shape.of == Type::WholeJson) => return other_type,
                (_, Some(Step::Key(key)), _) if !is_marked && *kind != Kind::RichText && !shape.shows_key(key) => {
                    return other_type;
                }
                (Type::Json | Type::WholeJson, ..) if is_marked || is_json => {
                    *path = shown_path(path, steps);
                    return Self { json_depth: Some(below.len()), ..fit };
                }
                (.., []) => break,
                (Type::WholeMap, _, [Kind::EwFlag, _, rest @ ..])
                | (Type::WholeList | Type::Of(Kind::List | Kind::Tree), _, [_, rest @ ..])
                | (Type::Of(Kind::Record | Kind::OrMap | Kind::GMap), _, rest) => rest,
                _ => return other_type,
            };

            let Some(inner) = step.and_then(|step| shape.below(step)) else { return unknown };
            shape = inner;
            steps = steps + 1;
        }
        fit
    }
}
