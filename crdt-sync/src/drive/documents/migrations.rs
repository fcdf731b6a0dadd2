//! The migrations of an open document. Its versions go through them, too.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crdt_core::dot_store::DotStore;
use crdt_core::migrations::{Migration, Migrator, Missed};
use crdt_core::plain::Shape;
use crdt_core::{Causal, Merge as _};

use super::{Doc, Schema};
use crate::drive::node::error::Error;

type Fill<S> = dyn Fn(&S, &mut <S as DotStore>::Cursor<'_>) -> Result<(), Error> + Send + Sync;

/// In the order of their first calls.
pub(super) type Migrations<S> = Mutex<Vec<Known<S>>>;

#[derive(Clone)]
pub(super) struct Known<S: Schema> {
    migration: Migration,
    migrator: Migrator,
    fill: Arc<Fill<S>>,
    /// The states with the results that were replaced, until they are taken.
    replaced: Vec<Causal<S>>,
}

impl<S: Schema> Doc<S> {
    /// Runs a [`Migration`], unless some replica has. `old` is the shape of the old fields. `fill` reads the present data, and
    /// writes the new fields as [`Migrator::run`] demands. Returns whether the data has changed.
    ///
    /// Call it after opening, and again after a sync. Until the document is closed, its [versions](Self::versions) are migrated
    /// before they are viewed or restored.
    ///
    /// The old fields that `S` does not declare count as replaced, so copies and reads without a schema leave them out. `fill`
    /// finds those among the unknown fields.
    ///
    /// # Errors
    /// That of `fill`.
    pub fn migrate(
        &self,
        name: &str,
        old: Shape,
        fill: impl Fn(&S, &mut S::Cursor<'_>) -> Result<(), Error> + Send + Sync + 'static,
    ) -> Result<bool, Error> {
        let migration = Migration::named(name);
        let migrator = Migrator::new(migration).reading(old).keeping(&S::plain_shape());
        let (has_changed, replaced) = self.node().migrate_reporting(migrator.clone(), &fill)?;
        let mut known = Known { migration, migrator, fill: Arc::new(fill), replaced };
        let mut all = self.migrations();
        match all.iter_mut().find(|other| other.migration == migration) {
            Some(earlier) => {
                earlier.replaced.append(&mut known.replaced);
                *earlier = Known { replaced: std::mem::take(&mut earlier.replaced), ..known };
            }
            None => all.push(known),
        }
        Ok(has_changed)
    }

    /// Returns the edits of the old fields that the result of a migration has not seen. It is `None` if there are none, or if
    /// [`migrate`](Self::migrate) was not called with this name.
    #[must_use]
    pub fn missed(&self, name: &str) -> Option<Missed<S>> {
        let migrator = self.migrator(name)?;
        self.node().read_causal(|state| migrator.missed(state))
    }

    /// Returns the data as it looked with each result that [`migrate`](Self::migrate) has [replaced](Migrator::replaced) since the
    /// last call. They are kept only until the document is closed.
    #[must_use]
    pub fn take_replaced(&self, name: &str) -> Vec<Causal<S>> {
        let mut all = self.migrations();
        let known = all.iter_mut().find(|known| known.migration == Migration::named(name));
        known.map_or_default(|known| std::mem::take(&mut known.replaced))
    }

    /// Says that the [missed](Self::missed) edits are dealt with, on all replicas.
    pub fn dismiss_missed(&self, name: &str) {
        if let Some(migrator) = self.migrator(name) {
            self.node().dismiss_missed(migrator);
        }
    }

    /// Runs all known migrations on a saved version, in order, and returns the result. `adapt` configures each migrator
    /// first, as for a restore.
    pub(super) fn migrated(
        &self,
        mut version: Causal<S>,
        adapt: impl Fn(Migrator) -> Migrator,
    ) -> Result<Causal<S>, Error> {
        let all = self.migrations().clone();
        for Known { migrator, fill, .. } in all {
            version.merge(adapt(migrator).run(&version, |new| fill(&version, new))?);
        }
        Ok(version)
    }

    /// Returns the migrator of a migration, if [`migrate`](Self::migrate) was called with this name.
    fn migrator(&self, name: &str) -> Option<Migrator> {
        self.migrations().iter().find(|known| known.migration == Migration::named(name)).map(|it| it.migrator.clone())
    }

    fn migrations(&self) -> MutexGuard<'_, Vec<Known<S>>> {
        self.0.migrations.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
