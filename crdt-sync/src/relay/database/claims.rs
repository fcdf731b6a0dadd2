//! What was claimed first in a document: its name, and the replica ids of each user.
//!
//! The id of a document is a fast hash of its name, so somebody who may choose names could find a second name for it. And each
//! client chooses its own replica id. In both cases the first claim holds.

use std::collections::VecDeque;
use std::io;

use crdt_core::ReplicaId;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

/// Each load of a page may bring a new id. Beyond these numbers, the one that was unused for the longest time is free again.
const IDS_MAX: usize = 4_096;
const IDS_OF_USER_MAX: usize = 64;

/// A hash of a user's name, which may be long, and is personal data.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User(u128);

impl User {
    pub(crate) fn named(name: &str) -> Self {
        Self(digest(&SHA256, name.as_bytes()).as_ref().first_chunk().copied().map_or(0, u128::from_be_bytes))
    }
}

/// A document's name, and which user owns which replica id. They are stored with the document, as JSON.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Claims {
    name: Option<String>,
    /// In the order of their last use.
    ids: VecDeque<(u128, User)>,
    #[serde(skip)]
    pub(crate) is_unsaved: bool,
}

impl Claims {
    pub(crate) fn named(name: String) -> Self {
        Self { name: Some(name), ..Self::default() }
    }

    pub(crate) fn decode(bytes: &[u8]) -> io::Result<Self> {
        Ok(serde_json::from_slice(bytes)?)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a text and numbers are JSON")
    }

    pub(crate) fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// Returns false if the document has another name.
    pub(crate) fn claim_name(&mut self, name: &str) -> bool {
        self.is_unsaved |= self.name.is_none();
        self.name.get_or_insert_with(|| name.to_owned()) == name
    }

    pub(crate) fn owner(&self, id: ReplicaId) -> Option<User> {
        let id = u128::from_be_bytes(id.to_bytes());
        self.ids.iter().rfind(|(other, _)| *other == id).map(|(_, user)| *user)
    }

    /// Gives a replica id to a user, or frees it with `None`. At a limit, the id that was unused longest is freed.
    pub(crate) fn set_owner(&mut self, id: ReplicaId, owner: Option<User>) {
        self.is_unsaved |= self.owner(id) != owner;
        let id = u128::from_be_bytes(id.to_bytes());
        self.ids.retain(|(other, _)| *other != id);
        let Some(owner) = owner else { return };
        let own: Vec<usize> = (0..self.ids.len()).filter(|at| self.ids[*at].1 == owner).collect();
        if own.len() >= IDS_OF_USER_MAX {
            self.ids.remove(own[0]);
        } else if self.ids.len() >= IDS_MAX {
            self.ids.pop_front();
        }
        self.ids.push_back((id, owner));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_with_many_ids_frees_only_ids_of_their_own() {
        let mut claims = Claims::default();
        let id = ReplicaId::from_u128;
        let [alice, bob] = ["alice", "bob"].map(|name| Some(User::named(name)));
        claims.set_owner(id(0), alice);
        (1..=5_000).for_each(|number| claims.set_owner(id(number), bob));
        assert!([0, 1, 5_000].map(|number| claims.owner(id(number))) == [alice, None, bob]);
        assert_eq!(claims.ids.len(), 1 + IDS_OF_USER_MAX);
    }
}
