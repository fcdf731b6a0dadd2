//! The documents that the next tidying has to look at. It passes over all others, so an idle document costs no time.

use std::collections::HashSet;
use std::sync::Arc;

use crate::drive::core::watch::Watch;
use crate::primitives::ScopeId;

#[derive(Clone, Default)]
pub(crate) struct Dirty(Arc<Watch<HashSet<ScopeId>>>);

/// Marks one document, also when it is dropped.
#[derive(Clone)]
pub(super) struct Marker(Dirty, ScopeId);

impl Dirty {
    pub(super) fn mark(&self, document: ScopeId) {
        self.0.update(|all| all.insert(document));
    }

    pub(super) fn marker(&self, document: ScopeId) -> Marker {
        self.mark(document);
        Marker(self.clone(), document)
    }

    /// Takes all marked documents. The caller marks again those that it is not done with.
    pub(super) fn take(&self) -> HashSet<ScopeId> {
        self.0.update(std::mem::take)
    }
}

impl Marker {
    pub(super) fn mark(&self) {
        self.0.mark(self.1);
    }
}

impl Drop for Marker {
    fn drop(&mut self) {
        self.mark();
    }
}
