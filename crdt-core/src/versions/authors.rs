//! Who wrote under which dots.

use alloc::vec::Vec;

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::state::indexed::runs_among;
use crate::state::store::DotStore;
use crate::value::Element;
use crate::{Causal, Document, Edit, GSet, Text, Value, Writer};

/// The field of a document in which users sign in.
const FIELD: &str = "$authors";

/// Leads from dots to users. A replica id alone does not, as several users may write under it, one after the other.
///
/// Each writer [signs in](Edit::sign_in) to a [`GSet`] of the state. Anybody can claim any name. The empty text stands for
/// nobody: sign in with it when the next user of an id is unknown. The documents of crdt-sync and of the npm package do that
/// themselves after each opening, in the field `$authors`.
///
/// ```
/// use crdt_core::archive::Authors;
/// use crdt_core::{Causal, GSet, ReplicaId, Text, Writer};
///
/// crdt_core::fields! { pub struct Page { body: Text, authors: GSet<String> } }
///
/// let (mut page, mut device) = (Causal::<Page>::new(), Writer::new(ReplicaId::from_u128(1)));
/// for (user, words) in [("ada", "Hello"), ("bob", "!")] {
///     let _ = page.edit(&mut device, |page| {
///         page.authors().sign_in(user);
///         page.body().push(words);
///     });
/// }
/// let authors = Authors::new(page.authors());
/// assert_eq!(authors.passages(page.body()), [(Some(&"ada".into()), 5), (Some(&"bob".into()), 1)]);
/// ```
#[derive(Clone, Debug)]
pub struct Authors<T> {
    /// Ascending. Each holds from its own dot on, so it follows edits that are reissued with it. `None` is nobody.
    claims: Vec<(Dot, Option<T>)>,
}

impl<T: Element> Authors<T> {
    /// Reads who has signed in.
    #[must_use]
    pub fn new(users: &GSet<T>) -> Self {
        let mut written = Vec::new();
        users.visit(&mut |dots, place| {
            for dot in dots.iter() {
                written.push((dot, somebody(users.entry(dot, &place))));
            }
        });
        written.order_by_key(|(dot, _)| *dot);

        // A claim that the next dot repeats also holds from the first dot of its id. Only `sign_in_from_start` repeats
        // one, and a release that lacks this rule reads an ordinary claim.
        let mut claims = Vec::new();
        for of_id in written.chunk_by(|(one, _), (other, _)| one.replica() == other.replica()) {
            let repeated = of_id
                .array_windows()
                .find(|[(dot, user), (next, again)]| dot.counter() + 1 == next.counter() && user == again);
            if let Some([(dot, user), _]) = repeated {
                claims.push((Dot::known(dot.replica(), 1), user.clone()));
            }
            claims.extend_from_slice(of_id);
        }
        Self { claims }
    }

    /// Returns who wrote a dot, such as the id of an item or node.
    #[must_use]
    pub fn of(&self, dot: Dot) -> Option<&T> {
        let (since, user) = self.claims[..self.up_to(dot)].last()?;
        if since.replica() == dot.replica() { user.as_ref() } else { None }
    }

    /// Returns the passages of a text in order: who typed each, and how many characters it has.
    #[must_use]
    pub fn passages(&self, text: &Text) -> Vec<(Option<&T>, usize)> {
        text.origins().map(|run| (self.of(run.first()), run.len() as usize)).collect()
    }

    /// Returns who wrote any of these dots, ascending. For those who edited between two versions, pass the difference of what
    /// these have seen.
    #[must_use]
    pub fn among(&self, dots: &DotSet) -> Vec<&T> {
        let of_run = |(replica, first, last)| {
            let [first, last] = [first, last].map(|counter| Dot::known(replica, counter));
            self.claims[self.up_to(first)..self.up_to(last)]
                .iter()
                .filter_map(|(_, user)| user.as_ref())
                .chain(self.of(first))
        };
        let mut users: Vec<_> = dots.runs().through(of_run).collect();
        users.order();
        users.dedup();
        users
    }

    /// Counts the claims whose dots are at most this one.
    fn up_to(&self, dot: Dot) -> usize {
        self.claims.partition_point(|(since, _)| *since <= dot)
    }
}

impl<T: Element> Edit<'_, GSet<T>> {
    /// Says that the writer's edits from here on are this user's, unless that is known; see [`Authors`]. It reads the whole set,
    /// so call it only when the user or the replica id is new. A [`Writer::resume`](crate::Writer::resume) keeps its id,
    /// and a new writer takes another one after it has edited a copy.
    pub fn sign_in(&mut self, user: impl Into<T>) {
        let user = user.into();
        let next = self.next_dot(1);
        let present = self.view().zip(next).and_then(|(users, next)| Authors::new(users).of(next).cloned());
        if next.is_none() || present != somebody(user.clone()) {
            self.put(user);
        }
    }

    /// Signs in late: also gives this user the edits that the writer's id has made before anybody signed in under it. It
    /// does nothing if the first of them has an author. Use it only for an id that no other user has had.
    pub fn sign_in_from_start(&mut self, user: impl Into<T>) {
        let first = Dot::known(self.replica(), 1);
        if self.view().is_some_and(|users| Authors::new(users).of(first).is_some()) {
            return;
        }

        let user = user.into();
        self.put(user.clone());
        self.put(user);
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Lets the writer's edits count for nobody from here on, if its latest claim in the field `$authors` is among the dots of
    /// `earlier`. It may visit all entries of the writer.
    ///
    /// # Panics
    /// If this is not the cursor that the edit passed to its closure.
    #[doc(hidden)]
    pub fn end_claim_among(&mut self, earlier: &DotSet) {
        let writer = self.replica();
        let held = self.held();
        let is_declared = S::plain_shape().field_mut(FIELD).is_some();
        if !is_declared && held.store.untyped().is_none_or(|fields| fields.g_set(FIELD).is_none()) {
            return;
        }

        // The path of a set's entry ends with its element. That finds the user whatever type `S` is.
        let claim_in = |run: DotRun| {
            let mut path = Path::new();
            held.store.observe(&held.entry(run.last())?, &mut path);
            let [Step::Field(field), Step::Element(Value::Text(user))] = &path[..] else { return None };
            (field.as_str() == FIELD).then_some((run.last(), user.is_empty()))
        };
        let mut own = DotSet::new();
        own.insert_run(writer, 1, crate::clock::dot::COUNTER_MAX);
        let Some((claim, is_nobody)) = runs_among(held, &own).into_iter().rev().find_map(claim_in) else { return };
        if is_nobody || !earlier.contains(claim) {
            return;
        }

        // Only its bytes turn an entry of a document into one of `S`.
        let mut document = Causal::<Document>::new();
        document.edit_root(&mut Writer::new(writer), &mut |root| _ = root.g_set(FIELD).insert(""));
        let typed = Causal::<S>::decode(&document.encode()).ok();
        if let Some(entry) = typed.and_then(|typed| typed.held.entry(Dot::known(writer, 1))) {
            self.put_copy(entry);
        }
    }
}

/// Returns the user, unless it is the empty text.
fn somebody<T: Element>(user: T) -> Option<T> {
    if matches!(user.to_value(), Value::Text(name) if name.is_empty()) { None } else { Some(user) }
}
