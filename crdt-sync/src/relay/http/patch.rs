//! The body of a patch: a schema and operations, which make one edit or none.

use crdt_core::changes::Step;
use crdt_core::clocks::Dot;
use crdt_core::codec::NAME_BYTES_MAX;
use crdt_core::internal::{Planner, Stored, Sweep, View, spell_id};
use crdt_core::types::tree::Parent;
use crdt_core::{Document, Edit, Timestamp};
use serde::Deserialize;
use serde_json::Value as Json;

use super::edit::{Act, Refusal, plan};
use super::reply::Reply;
use super::results::Results;
use super::schema::{self, Fields, Type};

const OPS_MAX: usize = 1_000;
/// As in JavaScript.
const DEPTH_MAX: usize = 32;
/// Each value is written with its whole path, so a small patch can be much work. A step weighs its key and `STEP_WEIGHT`.
const WEIGHT_MAX: usize = 32 << 20;
const STEP_WEIGHT: usize = 64;
/// The most memory that a value takes while it is applied, and what each step of its path adds: in JSON, and in other types.
const JSON_BYTES: [usize; 2] = [1_536, 1_024];
const TYPED_BYTES: [usize; 2] = [6_144, 3_072];
/// The same for each sign of Markdown that can begin a block, a cell or a mark.
const SIGN_BYTES: usize = 4_096;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `schema` and `ops`")]
pub(super) struct Patch {
    schema: Fields,
    ops: Vec<Op>,
}

#[derive(Deserialize)]
#[serde(tag = "op", rename_all = "lowercase", deny_unknown_fields, expecting = "an object with `op` and `path`")]
enum Op {
    Set { path: Vec<Json>, value: Json },
    Assign { path: Vec<Json>, base: Json, value: Json },
    Remove { path: Vec<Json> },
    Increment { path: Vec<Json>, value: i64 },
    Add { path: Vec<Json>, value: Json },
    Discard { path: Vec<Json>, value: Json },
    Insert { path: Vec<Json>, at: Option<usize>, value: Json },
    Move { path: Vec<Json>, from: usize, to: usize },
    Splice { path: Vec<Json>, at: Option<usize>, remove: Option<usize>, value: Option<String> },
    Test { path: Vec<Json>, value: Json },
}

impl Op {
    fn parts(&self) -> (&[Json], Act<'_>) {
        match self {
            Self::Set { path, value } => (path, Act::Set(value)),
            Self::Assign { path, base, value } => (path, Act::Assign([base, value])),
            Self::Remove { path } => (path, Act::Remove),
            Self::Increment { path, value } => (path, Act::Increment(*value)),
            Self::Add { path, value } => (path, Act::Add(value)),
            Self::Discard { path, value } => (path, Act::Discard(value)),
            Self::Insert { path, at, value } => (path, Act::Insert(*at, value)),
            Self::Move { path, from, to } => (path, Act::Move(*from, *to)),
            Self::Splice { path, at, remove, value } => {
                (path, Act::Splice(*at, remove.unwrap_or(0), value.as_deref().unwrap_or_default()))
            }
            Self::Test { path, value } => (path, Act::Test(value)),
        }
    }

    /// Estimates the work of this operation as the total size of the paths of its values. Returns `None` if a key is
    /// too long, or a value lies too deep.
    fn weigh(&self) -> Option<usize> {
        let (path, act) = self.parts();
        let above = path
            .iter()
            .map(|key| weigh_step(key.as_str().map_or_else(|| key.to_string().len(), str::len)))
            .sum::<Option<_>>()?;
        match act {
            Act::Set(value) | Act::Add(value) => weigh(value, path.len(), above),
            Act::Assign(both) => both.iter().map(|value| weigh(value, path.len(), above)).sum(),
            Act::Insert(_, value) => weigh(value, path.len() + 1, above),
            _ => weigh(&Json::Null, path.len(), above),
        }
    }
}

/// Whether a patch has a `test`. This keeps none of its values.
pub(super) fn has_test(text: &str) -> bool {
    #[derive(Deserialize)]
    struct Outline {
        ops: Vec<Named>,
    }
    #[derive(Deserialize)]
    struct Named {
        op: String,
    }
    serde_json::from_str(text).is_ok_and(|outline: Outline| outline.ops.iter().any(|named| named.op == "test"))
}

/// The memory that the entries for a value take, without their keys.
fn entry_bytes(value: &Json, depth: usize, costs: [usize; 2], is_markdown: bool) -> usize {
    let inner = |value| entry_bytes(value, depth + 1, costs, is_markdown);
    let inside: usize = match value {
        Json::Array(items) => items.iter().map(inner).sum(),
        Json::Object(fields) => fields.values().map(inner).sum(),
        Json::String(text) if is_markdown => text.split("\n\n").map(signs).sum::<usize>() * SIGN_BYTES,
        _ => 0,
    };
    costs[0] + depth * costs[1] + inside
}

/// Counts the places in a block of Markdown that can begin a block, a cell or a mark. Each row of a table gets as many
/// cells as its head has.
fn signs(block: &str) -> usize {
    let columns = block.lines().map(|line| line.matches('|').count()).max().unwrap_or(0);
    let written = block.bytes().filter(|byte| b"\n\r*_~`[<>-+".contains(byte)).count();
    1 + written + columns * block.split(['\n', '\r']).count()
}

/// The id of the item or node that an insert has made at a place.
fn created(root: View<'_>, path: &[Step], parent: Parent, index: usize) -> Option<Dot> {
    let place = path.iter().try_fold(root, |place, step| place.below(step))?;
    match (place.stored, place.step(&index.into())) {
        (Stored::Tree(tree), _) => tree.child(parent, index),
        (_, Some(Step::Item { id, .. })) => Some(id),
        _ => None,
    }
}

fn weigh_step(key_bytes: usize) -> Option<usize> {
    (key_bytes <= NAME_BYTES_MAX).then_some(key_bytes + STEP_WEIGHT)
}

/// Sums the weights of the paths of `value` and of all values inside it. `above` is the weight of its own path, which
/// has `depth` steps. Returns `None` if a limit is exceeded.
fn weigh(value: &Json, depth: usize, above: usize) -> Option<usize> {
    let inner = |key_bytes, value| weigh(value, depth + 1, above + weigh_step(key_bytes)?);
    let inside: Option<usize> = match value {
        _ if depth > DEPTH_MAX => None,
        Json::Array(items) => items.iter().map(|item| inner(0, item)).sum(),
        Json::Object(fields) => fields.iter().map(|(key, value)| inner(key.len(), value)).sum(),
        _ => Some(0),
    };
    Some(above + inside?)
}

impl Patch {
    pub(super) fn parse(text: &str) -> Result<Self, Reply> {
        let patch: Self = serde_json::from_str(text).map_err(Reply::bad)?;
        schema::shape_of(&patch.schema)?;
        match (patch.ops.len(), patch.ops.iter().map(Op::weigh).sum::<Option<usize>>()) {
            (0, _) => Err(Reply::bad("`ops` is empty")),
            (..=OPS_MAX, Some(..=WEIGHT_MAX)) => Ok(patch),
            (_, None) => Err(Reply::too_large(format_args!(
                "a key has at most {NAME_BYTES_MAX} bytes, and a value lies at most {DEPTH_MAX} steps deep"
            ))),
            _ => Err(Reply::too_large(format_args!(
                "the patch has over {OPS_MAX} operations, or too many values: split it"
            ))),
        }
    }

    pub(super) fn has_test(&self) -> bool {
        self.ops.iter().any(|op| matches!(op, Op::Test { .. }))
    }

    /// Returns true if the patch leaves the document no larger, apart from tombstones. Such a patch need not wait for
    /// room in memory.
    pub(super) fn only_removes(&self) -> bool {
        self.ops.iter().all(|op| match op {
            Op::Splice { value, .. } => value.as_ref().is_none_or(String::is_empty),
            op => matches!(op, Op::Remove { .. } | Op::Discard { .. } | Op::Test { .. }),
        })
    }

    /// The most memory that applying takes, beside that of the patch itself.
    pub(super) fn memory_bytes(&self) -> usize {
        let of_op = |op: &Op| {
            let (path, act) = op.parts();
            let field = path.first().and_then(|name| self.schema.get(name.as_str()?));
            let is_markdown = field.map_or_else(|| self.schema.values().any(Type::has_markdown), Type::has_markdown);
            let costs = if matches!(field, Some(Type::Json | Type::WholeJson)) { JSON_BYTES } else { TYPED_BYTES };
            let entries = |value: &Json| entry_bytes(value, path.len(), costs, is_markdown);
            let keys = op.weigh().unwrap_or(WEIGHT_MAX);
            match (field, act) {
                // These keep a value in one entry.
                (Some(Type::LwwRegister | Type::MvRegister), _) | (_, Act::Add(_)) => entries(&Json::Null),
                (Some(Type::LwwMap), _) if path.len() > 1 => entries(&Json::Null),
                (_, Act::Set(value) | Act::Insert(_, value)) => entries(value) + 2 * keys,
                (_, Act::Assign([base, value])) => entries(base).max(entries(value)) + 2 * keys,
                _ => entries(&Json::Null) + 2 * keys,
            }
        };
        self.ops.iter().map(of_op).sum()
    }

    /// Applies the operations in order to the edit `root`, with `stamp` as their time. Returns their conflicts and the
    /// ids of inserted items. On an error, which names the operation, the caller drops the whole edit.
    pub(super) fn apply(&self, root: &mut Edit<'_, Document>, stamp: Timestamp) -> Result<Results, Reply> {
        let shape = schema::shape_of(&self.schema)?;
        let mut results = Results::default();
        for (number, (path, act)) in self.ops.iter().map(Op::parts).enumerate() {
            // Plan against the data as the earlier operations have left it.
            let mut planner = Planner::default();
            let planned =
                plan(&mut planner, View::new(&shape, root.view().map_or(Stored::Empty, Stored::Record)), path, act);

            // A *loss* is a place where the operation takes away an edit that its base lacks. Applying reports it as a
            // conflict.
            let losses = std::mem::take(&mut planner.losses);
            let planned = planned.map(|()| planner.finish());

            // Note where an insert creates its item, to look up the id once it is applied.
            let mut writes = planned.iter().flat_map(|it| &it.writes);
            let creation =
                writes.find_map(|(place, op)| op.creation().map(|(parent, index)| (place.clone(), parent, index)));

            // With `Sweep::Nested`, a write to JSON also drops what is left of removed containers there.
            let done = planned.and_then(|planned| {
                let applied = planned.apply_reporting(losses, root, &shape, stamp, Sweep::Nested);
                applied.map_err(|error| Refusal { place: path.iter().rev().cloned().collect(), ..error.into() })
            });
            let conflicts = done.map_err(|Refusal { is_conflict, is_too_large, place, why }| {
                let detail = format!("ops[{number}]: {why}, at {}", Json::from_iter(place.into_iter().rev()));
                let (status, code) = if is_conflict { (409, "conflict") } else { (422, "bad_patch") };
                if is_too_large { Reply::too_large(detail) } else { Reply::problem(status, code, detail) }
            })?;

            results.add_conflicts(number, &shape, &conflicts)?;
            if matches!(act, Act::Insert(..)) {
                let now = View::new(&shape, root.view().map_or(Stored::Empty, Stored::Record));
                results.ids.push(
                    creation.and_then(|(place, parent, index)| created(now, &place, parent, index)).map(spell_id),
                );
            }
        }
        Ok(results)
    }
}
