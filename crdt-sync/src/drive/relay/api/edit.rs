//! One operation of a patch, on its way down its path. It writes what the same edit in JavaScript does.

mod leaves;
mod tree;

use crdt_core::types::record::{Name, NodeEntry, Nodes};
use crdt_core::{Document, DocumentList, DocumentMap, Edit, Kind, Node, Timestamp, Value};
use serde_json::{Value as Json, json};

use super::read;
use super::schema::{Fields, Type};
use super::values::{from_json, integer};

#[derive(Clone, Copy)]
pub(super) enum Act<'p> {
    Set(&'p Json),
    Remove,
    Increment(i64),
    Add(&'p Json),
    Discard(&'p Json),
    Insert(Option<usize>, &'p Json),
    Move(usize, usize),
    Splice(Option<usize>, usize, &'p str),
    Test(&'p Json),
}

/// An operation, with the rest of its path.
#[derive(Clone, Copy)]
pub(super) struct Step<'p> {
    pub(super) path: &'p [Json],
    pub(super) act: Act<'p>,
    pub(super) stamp: Timestamp,
}

pub(super) struct Refusal {
    /// The operation might fit other data.
    pub(super) is_conflict: bool,
    /// Its last step comes first.
    pub(super) place: Vec<Json>,
    pub(super) why: String,
}

type Done<T = ()> = Result<T, Refusal>;

const UNFIT: &str = "this type has no such operation";

impl From<&str> for Refusal {
    fn from(why: &str) -> Self {
        Self { is_conflict: false, place: Vec::new(), why: why.to_owned() }
    }
}

fn conflict(why: impl ToString) -> Refusal {
    Refusal { is_conflict: true, place: Vec::new(), why: why.to_string() }
}

fn at(step: &Json, mut done: Done) -> Done {
    if let Err(refusal) = &mut done {
        refusal.place.push(step.clone());
    }
    done
}

fn test(found: &Json, expected: &Json) -> Done {
    if from_json(found) == Ok(from_json(expected)?) {
        Ok(())
    } else {
        Err(conflict("the test has found another value"))
    }
}

impl<'p> Step<'p> {
    fn here(self, act: Act<'p>) -> Self {
        Self { path: &[], act, ..self }
    }

    /// Goes on below the next key of the path, or below each key of an object that is set.
    fn by_key(self, below: &mut dyn FnMut(&Json, Self) -> Done) -> Done {
        let mut below = |key: &Json, step| at(key, below(key, step));
        match (self.path, self.act) {
            ([key, path @ ..], _) => below(key, Self { path, ..self }),
            (_, Act::Set(value)) => {
                let fields = value.as_object().ok_or("expected an object")?;
                fields.iter().try_for_each(|(key, value)| below(&json!(key), self.here(Act::Set(value))))
            }
            _ => Err(UNFIT.into()),
        }
    }

    /// The same for a map, which also loses the keys that such an object lacks.
    fn in_map(self, keys: Vec<Value>, below: &mut dyn FnMut(Value, Self) -> Done) -> Done {
        if let Act::Set(Json::Object(fields)) = self.act {
            for key in keys {
                match &key {
                    Value::Text(text) if fields.contains_key(text) => {}
                    Value::Text(_) => below(key, self.here(Act::Remove))?,
                    _ => return Err(conflict("the map has keys that are no strings: set them one by one")),
                }
            }
        }
        self.by_key(&mut |key, step| below(from_json(key)?, step))
    }

    pub(super) fn record(self, record: &mut Edit<'_, Document>, fields: &Fields) -> Done {
        self.by_key(&mut |name, step| {
            let field = name.as_str().and_then(|name| fields.get_key_value(name));
            let (name, of) = field.ok_or("the schema has no such field")?;
            step.under(record, name.clone(), of)
        })
    }

    fn under<K: Name>(self, nodes: &mut Edit<'_, Nodes<K>>, name: K, of: &Type) -> Done {
        // The cursors of maps and items lack the kinds that the check of the schema rules out there.
        macro_rules! cursor {
            ($kind:ident: $store:ty $(, $boxed:path)?) => {
                &mut nodes.inside::<K, $store>(
                    name,
                    |nodes, name| match nodes.get(name.clone(), Kind::$kind) {
                        Some(Node::$kind(store)) => Some(store),
                        _ => None,
                    },
                    |name, entry| (name.clone(), NodeEntry::$kind($($boxed)?(entry))),
                )
            };
        }
        let has = |kind: &Kind| nodes.view().is_some_and(|nodes| nodes.get(name.clone(), *kind).is_some());
        // It would make a second field of that name, which no page shows.
        if !matches!(of, Type::InJson)
            && !has(&of.kind())
            && let Some(kind) = Kind::KNOWN.iter().copied().find(has)
        {
            return Err(conflict(format_args!("the document has another type here, {kind:?}")));
        }
        match (self.path, self.act, of) {
            ([], Act::Test(expected), _) => {
                let found = nodes.view().and_then(|nodes| read::under(nodes, &name, Some(of)));
                test(&found.unwrap_or_else(|| read::empty(of)), expected)
            }
            ([], Act::Remove, _) => {
                nodes.remove(name.clone());
                let is_gone = of.fits(true) && nodes.view().is_none_or(|nodes| nodes.get(name, Kind::Record).is_none());
                if is_gone { Ok(()) } else { Err("this type cannot be removed".into()) }
            }
            (.., Type::Struct(fields)) => self.record(cursor!(Record: Document, Box::new), fields),
            (.., Type::GrowMap(item)) => self.grow_map(cursor!(GMap: DocumentMap, Box::new), item),
            (.., Type::Map(item)) => self.map(&mut nodes.map(name), item),
            (.., Type::WholeMap(item)) => self.whole_map(&mut nodes.map(name), item),
            (.., Type::List(item)) => self.list(&mut nodes.list(name), item, false),
            (.., Type::WholeList(item)) => self.list(&mut nodes.list(name), item, true),
            (.., Type::Tree(item)) => self.tree(&mut nodes.tree(name), item),
            (.., Type::Json) => self.map(&mut nodes.map(name), &Type::InJson),
            (.., Type::InJson) => self.json(nodes, name),
            (.., Type::LwwMap) => self.lww_map(&mut nodes.lww_map(name)),
            ([_, ..], ..) => Err("the path goes on, but this type has no parts".into()),
            (.., Type::GCounter) => self.g_counter(cursor!(GCounter: crdt_core::GCounter)),
            (.., Type::PnCounter) => self.pn_counter(cursor!(PnCounter: crdt_core::PnCounter)),
            (.., Type::BoundedCounter) => Err("a patch holds no rights, so it cannot change a bounded counter".into()),
            (.., Type::Counter) => self.counter(&mut nodes.counter(name)),
            (.., Type::EwFlag) => self.ew_flag(&mut nodes.flag(name)),
            (.., Type::DwFlag) => self.dw_flag(cursor!(DwFlag: crdt_core::DwFlag)),
            (.., Type::LwwRegister) => self.lww_register(&mut nodes.lww(name)),
            (.., Type::MvRegister) => self.mv_register(&mut nodes.register(name)),
            (.., Type::GSet) => self.g_set(cursor!(GSet: crdt_core::GSet<Value>)),
            (.., Type::OrSet) => self.or_set(&mut nodes.set(name)),
            (.., Type::RwSet) => self.rw_set(cursor!(RwSet: crdt_core::RwSet<Value>)),
            (.., Type::RichText) => Err("a patch can only test or remove a rich text".into()),
            (.., Type::Text) => self.text(&mut nodes.text(name)),
        }
    }

    /// The keys of a map, if the operation is about all of it.
    fn keys(self, map: &Edit<'_, DocumentMap>) -> Vec<Value> {
        map.view().filter(|_| self.path.is_empty()).into_iter().flat_map(read::names).cloned().collect()
    }

    fn map(self, map: &mut Edit<'_, DocumentMap>, item: &Type) -> Done {
        self.in_map(self.keys(map), &mut |key, step| match (item, &key) {
            (Type::InJson, key) if !matches!(key, Value::Text(_)) => {
                Err(conflict("this is an object, whose keys are strings"))
            }
            _ if map.view().is_some_and(|map| map.whole(key.clone()).is_some()) => {
                Err(conflict("the document has a wholeMap here"))
            }
            _ => step.under(map, key, item),
        })
    }

    fn grow_map(self, map: &mut Edit<'_, DocumentMap>, item: &Type) -> Done {
        self.in_map(self.keys(map), &mut |key, step| match (step.path, step.act) {
            ([], Act::Remove) => Err("a growMap keeps its keys".into()),
            _ => step.under(map, key, item),
        })
    }

    fn whole_map(self, map: &mut Edit<'_, DocumentMap>, item: &Type) -> Done {
        self.in_map(self.keys(map), &mut |key, step| {
            let mut stored =
                Kind::KNOWN.iter().copied().filter_map(|kind| map.view()?.get(key.clone(), kind)).peekable();
            if stored.peek().is_some() && stored.all(|node| node.as_whole().is_none()) {
                return Err(conflict("the document has no wholeMap here"));
            }
            if let ([], Act::Remove) = (step.path, step.act) {
                map.remove_whole(key);
                return Ok(());
            }
            if let Some(mut value) = map.whole(key.clone()) {
                return step.under(&mut value, ().into(), item);
            }
            match (step.path, step.act) {
                ([], Act::Set(_)) => step.under(&mut map.insert_whole(key), ().into(), item),
                ([], Act::Test(expected)) => test(&Json::Null, expected),
                _ => Err(conflict("there is no such key")),
            }
        })
    }

    fn list(self, list: &mut Edit<'_, DocumentList>, item: &Type, is_whole: bool) -> Done {
        let len = list.len();
        let below = |index: usize, end: usize| {
            if index < end {
                Ok(index)
            } else {
                Err(conflict(format_args!("{index} is beyond the {len} items of the list")))
            }
        };
        let insert = |list: &mut Edit<'_, DocumentList>, index: usize, value| {
            let mut new = if is_whole { list.insert_whole(index) } else { list.insert(index) };
            at(&json!(index), self.here(Act::Set(value)).under(&mut new, ().into(), item))
        };
        match (self.path, self.act) {
            ([step, path @ ..], act) => {
                let index =
                    below(step.as_u64().and_then(|index| index.try_into().ok()).ok_or("expected an index")?, len)?;
                match (path, act) {
                    ([], Act::Remove) => list.remove(index..index + 1),
                    _ => at(step, Self { path, ..self }.under(&mut list.at(index), ().into(), item))?,
                }
            }
            (_, Act::Insert(index, value)) => insert(list, below(index.unwrap_or(len), len + 1)?, value)?,
            (_, Act::Move(from, to)) => list.move_to(below(from, len)?, below(to, len)?),
            (_, Act::Set(value)) => {
                list.clear();
                let values = value.as_array().ok_or("expected an array")?;
                values.iter().enumerate().try_for_each(|(index, value)| insert(list, index, value))?;
            }
            _ => return Err(UNFIT.into()),
        }
        Ok(())
    }

    fn json<K: Name>(self, nodes: &mut Edit<'_, Nodes<K>>, name: K) -> Done {
        let mut tag = nodes.view().and_then(|nodes| nodes.lww(name.clone())?.get()).cloned();
        let mut is_set = false;
        if let ([], Act::Set(value)) = (self.path, self.act) {
            let new = match value {
                Json::Object(_) => from_json(&json!({}))?,
                Json::Array(_) => Value::List(Vec::new()),
                scalar => match from_json(scalar)? {
                    Value::Int(number) if !integer(number).is_number() => {
                        return Err("JSON has integers of only 53 bits: send a string".into());
                    }
                    scalar => scalar,
                },
            };
            if tag.as_ref() != Some(&new) {
                // The containers go, too: they hold the old value, or edits that came after that was removed.
                nodes.remove(name.clone());
                nodes.lww(name.clone()).write(self.stamp, new.clone());
            }
            (tag, is_set) = (Some(new), true);
        }
        match tag.as_ref().and_then(read::container_of) {
            Some(Kind::List) => self.list(&mut nodes.list(name), &Type::InJson, true),
            Some(_) => self.map(&mut nodes.map(name), &Type::InJson),
            None if is_set => Ok(()),
            None => Err(conflict("there is no object or array here")),
        }
    }
}
