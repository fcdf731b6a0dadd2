//! Turns one operation of a patch into calls of crdt-core's planner, so it writes what the same edit in JavaScript does.
//!
//! The planner collects the writes of an operation without making them. The functions here walk down the operation's
//! path: `now` is a view of the present data at the place that they have reached, and `act` is what to do at its end.

use crdt_core::changes::{Extent, Splice, Step};
use crdt_core::codec::Kind;
use crdt_core::internal::{Op, Planner, Stored, View};
use crdt_core::plain::{PlainError, PlainErrorKind, Snapshot, Type};
use crdt_core::types::tree::Parent;
use crdt_core::{EditError, Node, Value};
use serde_json::Value as Json;

use super::read;

#[derive(Clone, Copy)]
pub(super) enum Act<'p> {
    Set(&'p Json),
    /// The base and the value.
    Assign([&'p Json; 2]),
    Remove,
    Increment(i64),
    Add(&'p Json),
    Discard(&'p Json),
    Insert(Option<usize>, &'p Json),
    Move(usize, usize),
    Splice(Option<usize>, usize, &'p str),
    Test(&'p Json),
}

pub(super) struct Refusal {
    /// The operation might fit other data.
    pub(super) is_conflict: bool,
    pub(super) is_too_large: bool,
    /// Its last step comes first.
    pub(super) place: Vec<Json>,
    pub(super) why: String,
}

type Done<T = ()> = Result<T, Refusal>;

const UNFIT: &str = "this type has no such operation";

impl From<&str> for Refusal {
    fn from(why: &str) -> Self {
        Self { is_conflict: false, is_too_large: false, place: Vec::new(), why: why.to_owned() }
    }
}

fn conflict(why: impl ToString) -> Refusal {
    Refusal { is_conflict: true, is_too_large: false, place: Vec::new(), why: why.to_string() }
}

/// Adds `step` to the place that a refusal names.
fn at(step: &Json, mut done: Done) -> Done {
    if let Err(refusal) = &mut done {
        refusal.place.push(step.clone());
    }
    done
}

impl From<PlainError> for Refusal {
    fn from(PlainError { kind, path, why, .. }: PlainError) -> Self {
        let is_conflict = matches!(kind, PlainErrorKind::OtherType | PlainErrorKind::Missing);
        let is_too_large = matches!(kind, PlainErrorKind::TooLarge | PlainErrorKind::TooDeep);
        Self { is_conflict, is_too_large, place: path.iter().rev().map(Value::to_json).collect(), why: why.to_owned() }
    }
}

impl From<EditError> for Refusal {
    fn from(error: EditError) -> Self {
        conflict(error)
    }
}

/// Plans `act` at `path` below the place `now`, one step at a time. A refusal names the steps that led to it.
pub(super) fn plan(planner: &mut Planner, now: View<'_>, path: &[Json], act: Act<'_>) -> Done {
    let [name, rest @ ..] = path else { return plan_at_target(planner, now, act) };

    // In a tree, a step names a node by its id, or the root or the bin.
    if now.kind() == Some(Kind::Tree) {
        return at(name, in_tree(planner, now, parent_of(name)?, rest, act));
    }
    at(name, step_of(now, name).and_then(|step| below(planner, now, step, rest, act)))
}

fn step_of(now: View<'_>, name: &Json) -> Done<Step> {
    now.step(&Value::from_json(name)?).filter(|step| now.shape.below(step).is_some()).ok_or_else(|| match now.kind() {
        Some(Kind::Record) => "the schema has no such field".into(),
        Some(Kind::List) => name.as_u64().map_or("expected an index".into(), |index| beyond(now, index)),
        Some(Kind::OrMap) => conflict("this is an object, whose keys are strings"),
        None => conflict(NO_CONTAINER),
        _ => "the path goes on, but this type has no parts".into(),
    })
}

const NO_CONTAINER: &str = "there is no object or array here";

fn beyond(list: View<'_>, index: impl std::fmt::Display) -> Refusal {
    conflict(format_args!("{index} is beyond the {} items of the list", list.count()))
}

/// An edit with another type would make data that no page shows, or hide theirs.
fn check_type(now: View<'_>, step: &Step) -> Done {
    const SAMPLES: usize = 32;
    let name = match now.survey(step, SAMPLES).mismatch() {
        None => return Ok(()),
        Some(Kind::OrMap) => "another map, a wholeMap or JSON".to_owned(),
        Some(kind) => format!("{kind:?}"),
    };
    Err(conflict(format_args!("the document has another type here, {name}")))
}

/// JSON has no spelling for such keys, so a map that is set would lose them.
fn has_other_keys(data: &Snapshot) -> bool {
    match data {
        Snapshot::List(items, _) => items.iter().any(has_other_keys),
        Snapshot::Map(entries) => {
            entries.iter().any(|(key, data)| !matches!(key, Value::Text(_) | Value::Int(_)) || has_other_keys(data))
        }
        _ => false,
    }
}

/// Plans an operation one `step` below the container `now`. It handles a test, set or removal of that child itself, and
/// goes on down the `rest` of the path for all else.
fn below(planner: &mut Planner, now: View<'_>, step: Step, rest: &[Json], act: Act<'_>) -> Done {
    check_type(now, &step)?;
    let existing = now.below(&step);
    let empty = now.empty_below(&step).ok_or(UNFIT)?;

    // In records and in these maps, a child without data counts as an empty one, so an operation can create it.
    let child = existing.or(matches!(now.shape.of, Type::Of(Kind::Record | Kind::OrMap | Kind::GMap)).then_some(empty));
    match (rest, act) {
        ([], Act::Test(expected)) => test(child, expected),
        // JSON can't spell some keys of this value, so a set would lose them. Only one that changes nothing is
        // accepted.
        ([], Act::Set(value)) if !now.shape.is_json() && existing.is_some_and(|it| has_other_keys(&it.read())) => {
            test(existing, value)
                .map_err(|_| conflict("a map has keys that are no strings or integers: set them one by one"))
        }
        ([], Act::Set(value)) => Ok(planner.set(now, step, &Snapshot::from_json(value, empty.shape)?)?),
        ([], Act::Remove) if now.kind() == Some(Kind::GMap) => Err("a growMap keeps its keys".into()),
        ([], Act::Remove) if !child.is_none_or(View::is_removable) => Err("this type cannot be removed".into()),
        ([], Act::Remove) => Ok(planner.remove(now, step)?),
        _ if now.kind() == Some(Kind::LwwMap) => Err("a value of an lwwMap is set or removed as a whole".into()),
        _ => {
            planner.path.push(step);
            plan(planner, child.ok_or_else(|| conflict("there is no such key or node"))?, rest, act)
        }
    }
}

fn test(place: Option<View<'_>>, expected: &Json) -> Done {
    let holds =
        |place: View<'_>| Snapshot::from_json(expected, place.shape).is_ok_and(|data| Planner::holds(place, &data));
    if Value::from_json(&place.map_or(Json::Null, read::shown)) == Ok(Value::from_json(expected)?)
        || place.is_some_and(holds)
    {
        return Ok(());
    }
    Err(conflict("the test has found another value"))
}

/// Plans `act` on the value `now`, at which the path has ended. The kind of that value decides which acts are allowed.
fn plan_at_target(planner: &mut Planner, now: View<'_>, act: Act<'_>) -> Done {
    let check_index = |index: usize, end: usize| if index < end { Ok(index) } else { Err(beyond(now, index)) };

    // A set may hold the same JSON value in another representation. Add and discard use that one.
    let other_spelling =
        |value: &Value| if let Stored::Leaf(set) = now.stored { set.other_spelling(value).cloned() } else { None };
    let op = match (now.kind().ok_or_else(|| conflict(NO_CONTAINER))?, act) {
        (_, Act::Test(expected)) => return test(Some(now), expected),
        // `below` handles a set at any other place, so this is the root: each field is set by itself.
        (_, Act::Set(value)) => {
            let mut fields = value.as_object().ok_or("expected an object")?.iter();
            return fields.try_for_each(|(name, value)| plan(planner, now, &[name.as_str().into()], Act::Set(value)));
        }
        (Kind::BoundedCounter, _) => {
            return Err("a patch holds no rights, so it cannot change a bounded counter".into());
        }

        // An assign saves a form: it writes only the difference between the caller's base and its new value. The root,
        // whose path is empty, takes none.
        (_, Act::Assign(both)) if !planner.path.is_empty() => {
            let [base, next] = both.map(|json| Snapshot::from_json(json, now.shape));
            return Ok(planner.save(now, &base?, &next?)?);
        }
        (Kind::GCounter, Act::Increment(..0)) | (Kind::GSet, Act::Discard(_)) => {
            return Err("this type only grows".into());
        }
        (Kind::GCounter | Kind::PnCounter | Kind::Counter, Act::Increment(by)) => Op::Add(by),
        (Kind::GSet | Kind::OrSet | Kind::RwSet, Act::Add(value)) => {
            Op::Insert(Value::from_json(value).map(|value| other_spelling(&value).unwrap_or(value))?)
        }
        (Kind::OrSet | Kind::RwSet, Act::Discard(value)) => {
            let value = Value::from_json(value)?;
            if let Some(other) = other_spelling(&value) {
                planner.push(now, Op::Remove(Step::Element(other)))?;
            }
            Op::Remove(Step::Element(value))
        }
        (Kind::List, Act::Insert(index, value)) => {
            return insert(
                planner,
                now,
                Parent::Root,
                check_index(index.unwrap_or(now.count()), now.count() + 1)?,
                value,
            );
        }
        (Kind::List, Act::Move(from, to)) => match now.step(&from.into()) {
            Some(Step::Item { id, .. }) => Op::Move(id, Parent::Root, check_index(to, now.count())?),
            _ => return Err(beyond(now, from)),
        },
        (Kind::Text, Act::Splice(at, remove, text)) => {
            let len = if let Stored::Leaf(Node::Text(text)) = now.stored { text.len() } else { 0 };

            // Without a position, the splice works on the end of the text. `Extent::len` counts characters.
            let [at, removed] = [at.unwrap_or(len.saturating_sub(remove)), remove].map(|len| Extent { len, utf16: 0 });
            if at.len.saturating_add(remove) > len {
                return Err(conflict(format_args!("the text has only {len} characters")));
            }
            Op::Splice(vec![Splice { at, removed, inserted: Extent::default(), text: text.into() }])
        }
        _ => return Err(UNFIT.into()),
    };
    Ok(planner.push(now, op)?)
}

fn insert(planner: &mut Planner, now: View<'_>, parent: Parent, index: usize, value: &Json) -> Done {
    let data = Snapshot::from_json(value, now.shape.below(&Step::Key(Value::Null)).ok_or(UNFIT)?)?;
    at(&index.into(), planner.insert(now, parent, index, &data).map(drop).map_err(Refusal::from))
}

fn in_tree(planner: &mut Planner, now: View<'_>, parent: Parent, path: &[Json], act: Act<'_>) -> Done {
    let item = |id| Step::Item { id, index: None };
    match (parent, path, act) {
        (Parent::Strays, _, Act::Insert(..)) => Err(EditError::NoSuchNode.into()),
        (_, [part], Act::Insert(index, value)) if *part == "children" => {
            let len = if let Stored::Tree(tree) = now.stored { tree.child_count(parent) } else { 0 };
            let at = index.unwrap_or(len);
            if at > len {
                Err(EditError::OutOfBounds { at, len }.into())
            } else {
                insert(planner, now, parent, at, value)
            }
        }
        (Parent::Node(node), [part], Act::Set(to)) if *part == "parent" => {
            Ok(planner.push(now, Op::Move(node, parent_of(to)?, usize::MAX))?)
        }
        (Parent::Node(node), [], Act::Remove) => Ok(planner.remove(now, item(node))?),
        (Parent::Node(node), [part, ..], _) if *part == "data" && now.below(&item(node)).is_none() => {
            Err(conflict("there is no such node"))
        }
        (Parent::Node(node), [part], Act::Remove) if *part == "data" => Ok(planner.empty(now, item(node))?),
        (Parent::Node(node), [part, rest @ ..], _) if *part == "data" => below(planner, now, item(node), rest, act),
        _ => Err(UNFIT.into()),
    }
}

fn parent_of(step: &Json) -> Done<Parent> {
    step.as_str().unwrap_or_default().parse().map_err(|_| "expected the id of a node, root or bin".into())
}
