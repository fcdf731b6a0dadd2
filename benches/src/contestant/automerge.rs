//! `automerge`: a document; its root is the map. Merging takes the other document itself.

use crate::Who;
use crate::replica::{Replica, Stored, Write};
use automerge::transaction::Transactable;
use automerge::{ActorId, AutoCommit, ROOT};

pub fn document(id: u64) -> AutoCommit {
    AutoCommit::new().with_actor(ActorId::from(id.to_be_bytes()))
}

pub struct Document(AutoCommit);

impl Replica for Document {
    const WHO: Who = Who::Automerge;
    const MAKES_DELTAS: bool = false;
    type Edit = Write;
    type State = AutoCommit;

    fn new(id: u64) -> Self {
        Self(document(id))
    }

    fn fork(&self, id: u64) -> Self {
        Self(self.state().with_actor(id.to_be_bytes().into()))
    }

    fn edit(&mut self, write: &Write) {
        self.fill(std::slice::from_ref(write));
    }

    /// In one commit: a commit for each write is far slower.
    fn fill(&mut self, writes: &[Write]) {
        for Write { key, value, .. } in writes {
            match value {
                Some(value) => self.0.put(ROOT, key, *value),
                None => self.0.delete(ROOT, key),
            }
            .expect("the root is a map");
        }
        self.0.commit();
    }

    fn state(&self) -> AutoCommit {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<AutoCommit>) {
        self.0.merge(other.as_mut().expect("each run has its own input")).expect("one history");
    }
}

impl Stored for Document {
    fn encode(&self) -> Vec<u8> {
        self.state().save()
    }

    fn decode(bytes: &[u8]) -> Self {
        Self(AutoCommit::load(bytes).expect("its own bytes"))
    }
}
