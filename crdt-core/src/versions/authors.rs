//! Who wrote under which dots.

use alloc::vec::Vec;

use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::{Dot, DotSet, DotStore as _, Edit, Element, GSet, Text, Value};

/// Leads from dots to users. A replica id alone does not, as several users may write under it, one after the other.
///
/// Each writer [signs in](Edit::sign_in) to a [`GSet`] of the state. The npm package uses the field `$authors`. Anybody can
/// claim any name. The empty text stands for nobody: sign in with it when the next user of an id is unknown.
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
        let mut claims = Vec::new();
        users.visit(&mut |dots, place| {
            dots.iter().for_each(|dot| claims.push((dot, somebody(users.entry(dot, &place)))))
        });
        claims.order_by_key(|(dot, _)| *dot);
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
    /// so call it only when the user or the replica id is new.
    pub fn sign_in(&mut self, user: impl Into<T>) {
        let user = user.into();
        let next = self.next_dot(1);
        let present = self.view().zip(next).and_then(|(users, next)| Authors::new(users).of(next).cloned());
        if next.is_none() || present != somebody(user.clone()) {
            self.put(user);
        }
    }
}

/// Returns the user, unless it is the empty text.
fn somebody<T: Element>(user: T) -> Option<T> {
    if matches!(user.to_value(), Value::Text(name) if name.is_empty()) { None } else { Some(user) }
}
