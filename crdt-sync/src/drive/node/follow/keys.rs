//! Followers that learn which keys of a map, or elements of a set, were written.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;

use crdt_core::Value;
use crdt_core::changes::{Observed, Path, Step};
use crdt_core::codec::Kind;
use crdt_core::plain::Shape;
use crdt_core::values::Element;

use super::{Follower, resolve};
use crate::drive::core::Data;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::followers::WrittenKeys;
use crate::drive::node::Node;
use crate::drive::node::error::Error;
use crate::primitives::ErrorKind;

impl<S: Data> Node<S> {
    /// Follows the map or set at a path, key by key. The [`Follower`] gives keys in their order, each with the result of
    /// `read` for it: first all of them, and then those that were written or removed since its last value, here or
    /// elsewhere. The keys of a set are its elements. [`follow`](Self::follow) says how to write a path.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_sync::service::*;
    ///
    /// fields! { struct Chat { room: OrSet<String> } }
    ///
    /// let node = Node::<Chat>::open(MemoryStorage::new(), Config::new(ScopeId::named("chat")))?;
    /// node.edit(|chat| chat.room().insert("ada")).wait()?;
    /// let mut room = node.follow_keys(["room"], |chat, name: &String| chat.room().contains(name))?;
    /// assert_eq!(room.wait(Duration::from_secs(5))?, Some(vec![("ada".into(), true)]));   // or `room.next().await?`
    ///
    /// node.edit(|chat| chat.room().insert("ben")).wait()?;
    /// node.edit(|chat| chat.room().remove("ada")).wait()?;
    /// assert_eq!(room.wait(Duration::from_secs(5))?, Some(vec![("ada".into(), false), ("ben".into(), true)]));
    /// # Ok::<(), crdt_sync::drive::Error>(())
    /// ```
    ///
    /// No change is lost, however late you ask. A key may come although it reads as before, or is absent. Keys that are no `K`
    /// are left out.
    ///
    /// **Cost.** A value costs time in its keys, whatever the size of the collection. Each written key is kept once until you
    /// take it, so drop a follower that you no longer ask. The first value passes over all data of the node, and has all keys.
    /// So does one after a key around the collection has come or gone, and it may after an edit of a list around it.
    ///
    /// # Errors
    /// As [`follow`](Self::follow), and [`InvalidData`](ErrorKind::InvalidData) if the place holds no map or set.
    pub fn follow_keys<'a, K: Element + Send, R>(
        &self,
        path: impl IntoIterator<Item: Into<Value>>,
        mut read: impl FnMut(&S, &K) -> R + Send + 'a,
    ) -> Result<Follower<'a, Vec<(K, R)>>, Error> {
        let core = self.core.driver();
        let path = resolve_collection(&S::plain_shape(), &Vec::from_iter(path.into_iter().map(Into::into)))?;
        let signal = core.add_follower(path.clone(), Some(WrittenKeys::default()))?;

        let source = Arc::clone(&signal);
        let mut untold = BTreeSet::new();
        let mut surroundings: Option<Surroundings<S>> = None;
        let read = Box::new(move |replica: &AnyReplica, has_given_last: bool| {
            if has_given_last {
                untold.clear();
            }

            let data: &S = replica.data::<S>();
            let mut written = source.keys.as_ref().expect("it follows keys").update_quietly(mem::take);
            if !surroundings.as_ref().is_some_and(|around| around.are_unchanged(data, &written.above)) {
                surroundings = Some(scan(data, &path, &mut written.some));
            }
            untold.extend(written.some.into_iter().filter_map(K::from_value));
            untold.iter().map(|key| (key.clone(), read(data, key))).collect()
        });
        Ok(Follower { core, signal, given: None, has_given_last: false, read })
    }
}

/// Like [`resolve`], for a path that leads to a map or a set. An untyped document may hold one anywhere.
fn resolve_collection(root: &Shape, path: &[Value]) -> Result<Vec<Value>, Error> {
    let resolved = resolve(root, path)?;
    let shape = resolved.iter().try_fold(root, |shape, step| match (shape.kind(), step) {
        (Some(Kind::Record), Value::Text(name)) => shape.below(&Step::Field(name.clone())),
        (Some(Kind::LwwMap | Kind::GSet | Kind::OrSet | Kind::RwSet), _) => None,
        _ => shape.below(&Step::Key(step.clone())),
    });
    let has_keys = |shape: &Shape| {
        let is_map = matches!(shape.kind(), Some(Kind::OrMap | Kind::GMap | Kind::LwwMap)) && !shape.is_json();
        is_map || matches!(shape.kind(), None | Some(Kind::GSet | Kind::OrSet | Kind::RwSet))
    };
    if !shape.is_some_and(has_keys) {
        return Err(Error::new(ErrorKind::InvalidData, format!("the place {path:?} holds no map or set")));
    }
    Ok(resolved)
}

/// The marks of the keys on the way to a collection. Each edit below such a key writes its mark anew, so only what the mark
/// shows tells whether the collection has come or gone.
struct Surroundings<S: Data>(Vec<Mark<S>>);

struct Mark<S: Data> {
    path_len: usize,
    entry: S::Entry,
    showed: Observed,
}

impl<S: Data> Surroundings<S> {
    /// Returns whether writes at paths of these lengths are known to have neither shown nor hidden the collection.
    fn are_unchanged(&self, data: &S, path_lens: &BTreeSet<usize>) -> bool {
        let has_mark = |len: &usize| self.0.iter().any(|mark| mark.path_len == *len);
        let shows_same = |mark: &Mark<S>| data.observe(&mark.entry, &mut Path::new()) == mark.showed;
        path_lens.is_empty() || path_lens.iter().all(has_mark) && self.0.iter().all(shows_same)
    }
}

/// Adds each key under which the collection at `path` has an entry, and returns the marks around it. That includes hidden
/// keys, which a follower may have seen before.
fn scan<S: Data>(data: &S, path: &[Value], keys: &mut BTreeSet<Value>) -> Surroundings<S> {
    // Observing an entry in an empty store gives its path, and reads no data.
    let empty = S::default();
    let mut marks = Vec::new();
    data.visit(&mut |dots, place| {
        let entry = data.entry(dots.first(), &place);
        let mut steps = Path::new();
        empty.observe(&entry, &mut steps);
        let steps = Vec::from_iter(steps.into_iter().map(Step::into_value));

        if path.starts_with(&steps) {
            // A `WholeMap` keeps the values of a key in a list. One may replace another while the key stays present.
            let mut kinds = Vec::new();
            S::kinds_of(&entry, &mut kinds);
            let showed = data.observe(&entry, &mut Path::new());
            if matches!(showed, Observed::Present | Observed::Absent) && kinds.last() != Some(&Kind::List) {
                marks.push(Mark { path_len: steps.len(), entry, showed });
            }
        } else if steps.starts_with(path) {
            keys.extend(steps.into_iter().nth(path.len()));
        }
    });
    Surroundings(marks)
}
