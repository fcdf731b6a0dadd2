//! Operations on the types that hold no others.

use std::collections::BTreeSet;

use crdt_core::{
    Counter, DwFlag, Edit, EwFlag, GCounter, GSet, LwwMap, LwwRegister, MvRegister, OrSet, PnCounter, RwSet, Text,
    Value,
};
use serde_json::Value as Json;

use super::super::values::{from_json, to_json};
use super::{Act, Done, Step, UNFIT, conflict, test};

const ONLY_GROWS: &str = "this type only grows";

impl<'p> Step<'p> {
    fn value(self) -> Done<&'p Json> {
        if let Act::Set(value) = self.act { Ok(value) } else { Err(UNFIT.into()) }
    }

    /// What to add to a counter that has this value.
    fn amount(self, now: i128) -> Done<i64> {
        if let Act::Increment(by) = self.act {
            return Ok(by);
        }
        let Value::Int(new) = from_json(self.value()?)? else { return Err("expected an integer".into()) };
        Ok(new.saturating_sub(now).try_into().map_err(|_| "a counter changes by at most 63 bits")?)
    }

    pub(super) fn counter(self, counter: &mut Edit<'_, Counter>) -> Done {
        self.amount(counter.view().map_or(0, Counter::value)).map(|by| counter.add(by))
    }

    pub(super) fn g_counter(self, counter: &mut Edit<'_, GCounter>) -> Done {
        let by = self.amount(counter.view().map_or(0, GCounter::value).try_into().unwrap_or(i128::MAX))?;
        counter.increment(by.try_into().map_err(|_| ONLY_GROWS)?).map_err(conflict)
    }

    pub(super) fn pn_counter(self, counter: &mut Edit<'_, PnCounter>) -> Done {
        let by = self.amount(counter.view().map_or(0, PnCounter::value))?;
        if by < 0 { counter.decrement(by.unsigned_abs()) } else { counter.increment(by.unsigned_abs()) }
            .map_err(conflict)
    }

    fn flag(self) -> Done<bool> {
        Ok(self.value()?.as_bool().ok_or("expected a boolean")?)
    }

    pub(super) fn ew_flag(self, flag: &mut Edit<'_, EwFlag>) -> Done {
        self.flag().map(|is_set| if is_set { flag.enable() } else { flag.disable() })
    }

    pub(super) fn dw_flag(self, flag: &mut Edit<'_, DwFlag>) -> Done {
        self.flag().map(|is_set| if is_set { flag.enable() } else { flag.disable() })
    }

    pub(super) fn lww_register(self, register: &mut Edit<'_, LwwRegister<Value>>) -> Done {
        register.write(self.stamp, from_json(self.value()?)?);
        Ok(())
    }

    pub(super) fn mv_register(self, register: &mut Edit<'_, MvRegister<Value>>) -> Done {
        match self.value()?.as_array().map(Vec::as_slice) {
            Some([]) => _ = register.clear(),
            Some([value]) => register.write(from_json(value)?),
            _ => return Err("expected [value] or []".into()),
        }
        Ok(())
    }

    /// What to add to a set, and what to take out.
    fn elements<'s>(self, now: impl Iterator<Item = &'s Value>) -> Done<(BTreeSet<Value>, Vec<Value>)> {
        match self.act {
            Act::Add(value) => Ok(([from_json(value)?].into(), Vec::new())),
            Act::Discard(value) => Ok((BTreeSet::new(), vec![from_json(value)?])),
            _ => {
                let values = self.value()?.as_array().ok_or("expected an array")?;
                let mut new = values.iter().map(from_json).collect::<Result<BTreeSet<_>, _>>()?;
                let gone = now.filter(|old| !new.remove(*old)).cloned().collect();
                Ok((new, gone))
            }
        }
    }

    pub(super) fn g_set(self, set: &mut Edit<'_, GSet<Value>>) -> Done {
        let (new, gone) = self.elements(set.view().into_iter().flat_map(GSet::iter))?;
        for value in new {
            set.insert(value);
        }
        if gone.is_empty() { Ok(()) } else { Err(ONLY_GROWS.into()) }
    }

    pub(super) fn or_set(self, set: &mut Edit<'_, OrSet<Value>>) -> Done {
        let (new, gone) = self.elements(set.view().into_iter().flat_map(OrSet::iter))?;
        gone.iter().for_each(|value| _ = set.remove(value));
        for value in new {
            set.insert(value);
        }
        Ok(())
    }

    pub(super) fn rw_set(self, set: &mut Edit<'_, RwSet<Value>>) -> Done {
        let (new, gone) = self.elements(set.view().into_iter().flat_map(RwSet::iter))?;
        gone.into_iter().for_each(|value| set.remove(value));
        new.into_iter().for_each(|value| set.insert(value));
        Ok(())
    }

    pub(super) fn lww_map(self, map: &mut Edit<'_, LwwMap<Value, Value>>) -> Done {
        let entries = map.view().filter(|_| self.path.is_empty()).into_iter().flat_map(LwwMap::iter);
        self.in_map(entries.map(|(key, _)| key.clone()).collect(), &mut |key, step| {
            match (step.path, step.act) {
                ([], Act::Set(value)) => map.insert(self.stamp, key, from_json(value)?),
                ([], Act::Remove) => map.remove(self.stamp, key),
                ([], Act::Test(expected)) => {
                    test(&map.view().and_then(|map| map.get(&key)).map_or(Json::Null, to_json), expected)?
                }
                _ => return Err("a value of an lwwMap is set or removed as a whole".into()),
            }
            Ok(())
        })
    }

    pub(super) fn text(self, text: &mut Edit<'_, Text>) -> Done {
        let len = text.view().map_or(0, Text::len);
        if let Act::Splice(at, remove, new) = self.act {
            let start = at.unwrap_or(len.saturating_sub(remove));
            let end = start.checked_add(remove).filter(|end| *end <= len);
            text.splice(start..end.ok_or_else(|| conflict(format_args!("the text has only {len} characters")))?, new);
            return Ok(());
        }
        // What is equal at both ends stays, with the cursors and concurrent edits in it.
        let new: Vec<char> = self.value()?.as_str().ok_or("expected a string")?.chars().collect();
        let old = text.view().map(Text::to_string).unwrap_or_default();
        let start = old.chars().zip(&new).take_while(|(old, new)| old == *new).count();
        let end = old
            .chars()
            .rev()
            .take(len - start)
            .zip(new[start..].iter().rev())
            .take_while(|(old, new)| old == *new)
            .count();
        text.splice(start..len - end, &String::from_iter(&new[start..new.len() - end]));
        Ok(())
    }
}
