//! How commands reach the database. One that changes a document owns it meanwhile, as a relay would.

use std::io;
use std::path::Path;
use std::sync::Arc;

use super::{Database, Postgres, Remains, Tables, Tenure};
use crate::primitives::{ScopeId, StorageFault};
use crate::relay::config::RelayPostgres;
use crate::relay::database::admin::replayed;
use crate::relay::database::content::Replay;
use crate::relay::database::direct::{Added, Adding, Changing, Deletion, Direct, Moved, Outcome, Reading};
use crate::relay::database::repository::DATABASE;
use crate::relay::database::{Catalog as _, Each, EntryLog as _, Listed, Stored, Trust, WriteMetadata, wait};

/// Each document is read at a moment of its own. Changes wait here until the command has succeeded.
struct Session<'t> {
    tables: &'t Tables,
    entries: Option<Vec<Vec<u8>>>,
    drops_claims: bool,
}

impl<'t> Session<'t> {
    fn new(tables: &'t Tables) -> Self {
        Self { tables, entries: None, drops_claims: false }
    }

    fn found(&self, document: ScopeId) -> Stored<Remains> {
        let missing = || io::Error::new(io::ErrorKind::NotFound, format!("the database has no document {document}"));
        Ok(self.tables.remains(document)?.ok_or_else(missing)?)
    }
}

impl Reading for Session<'_> {
    fn documents(&self) -> Stored<Vec<ScopeId>> {
        Ok(self.tables.all()?.into_iter().map(|listed| listed.id).collect())
    }

    fn tombstones(&self) -> Stored<Vec<ScopeId>> {
        self.tables.tombstones(ScopeId::from_bytes([0; 16]), usize::MAX)
    }

    fn replay(&self, document: ScopeId) -> Stored<Replay> {
        let Remains { entries, damage } = self.found(document)?;
        damage.map_or_else(|| replayed(&entries), Err)
    }

    fn size(&self, document: ScopeId) -> u64 {
        self.tables.size(document).ok().flatten().unwrap_or(0)
    }

    fn scan(&self, document: ScopeId, each: Each<'_>) -> Stored<()> {
        self.found(document)?.scan(each)
    }

    fn remains(&self, document: ScopeId) -> Stored<Vec<Vec<u8>>> {
        Ok(self.found(document)?.entries)
    }

    fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.tables.claims(document)
    }

    fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.tables.versions(document)
    }

    fn of_document(&self, fault: StorageFault) -> Stored<Option<StorageFault>> {
        match fault {
            StorageFault::Damaged(_) | StorageFault::Foreign(_) => Ok(Some(fault)),
            StorageFault::Io(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            fault => Err(fault),
        }
    }
}

impl Changing for Session<'_> {
    fn replace(&mut self, _: ScopeId, entries: Vec<Vec<u8>>, _: bool) -> Stored<()> {
        self.entries = Some(entries);
        Ok(())
    }

    fn drop_claims(&mut self, document: ScopeId) -> Stored<()> {
        self.entries = Some(self.remains(document)?);
        self.drops_claims = true;
        Ok(())
    }
}

impl RelayPostgres {
    fn database(&self) -> Stored<Arc<Database>> {
        Ok(Database::new(self).map_err(io::Error::other)?)
    }

    fn backend(&self) -> Stored<Arc<Postgres>> {
        Postgres::open(&self.database()?)
    }
}

impl Direct for RelayPostgres {
    fn path(&self) -> &Path {
        Path::new(DATABASE)
    }

    fn folder(&self) -> Option<&Path> {
        None
    }

    fn exists(&self) -> Outcome<bool> {
        Ok(true)
    }

    fn list(&self) -> Outcome<Vec<Listed>> {
        Ok(self.database()?.tables()?.all()?)
    }

    fn check_newest(&self) -> Outcome {
        Ok(())
    }

    fn check_shared(&self) -> Outcome {
        self.read_with(&mut |_| Ok(()))
    }

    fn read_with(&self, f: &mut dyn FnMut(&dyn Reading) -> Outcome) -> Outcome {
        f(&Session::new(&self.database()?.tables()?))
    }

    fn change_with(&self, document: ScopeId, f: &mut dyn FnMut(&mut dyn Changing) -> Stored<()>) -> Outcome {
        let tenure = self.backend()?.own(document)?;
        let mut session = Session::new(&tenure.backend.tables);
        f(&mut session)?;
        let Some(entries) = session.entries.take() else { return Ok(()) };
        Ok(tenure.replace(entries, if session.drops_claims { None } else { session.claims(document)? })?)
    }

    fn delete(&self, document: ScopeId, deletion: Deletion) -> Outcome {
        let tenure = self.backend()?.own(document)?;
        match deletion {
            Deletion::OfCopy => Ok(tenure.delete()?),
            Deletion::ForGood { due } => Ok(wait(|done| tenure.backend.tombstone(document, due, done))?),
        }
    }

    fn open_to_add(&self) -> Outcome<Box<dyn Adding>> {
        self.database()?.set_up()?;
        Ok(Box::new(Opened(self.backend()?)))
    }
}

struct Opened(Arc<Postgres>);

impl Opened {
    /// Only the owner can be sure that a document is not there.
    fn own_if_absent(&self, document: ScopeId) -> Stored<Option<Tenure>> {
        let tenure = if self.0.has(document)? { None } else { Some(self.0.own(document)?) };
        Ok(if self.0.has(document)? { None } else { tenure })
    }
}

impl Adding for Opened {
    fn add_tombstones(&self, documents: &[ScopeId]) -> Outcome {
        let mut outcome = Ok(());
        for &document in documents {
            match self.own_if_absent(document) {
                Ok(Some(_tenure)) => wait(|done| self.0.tombstone(document, None, done))?,
                Ok(None) => {}
                Err(of_one @ (StorageFault::Damaged(_) | StorageFault::InUse)) => outcome = Err(of_one.into()),
                Err(fault) => return Err(fault.into()),
            }
        }
        outcome
    }

    fn add(&self, document: ScopeId, Moved { entries, claims, versions }: Moved) -> Outcome<Added> {
        if self.0.tombstones(document, 1)? == [document] {
            return Ok(Added::IsDeleted);
        }
        let Some(_tenure) = self.own_if_absent(document)? else { return Ok(Added::IsPresent) };
        // These first: a second attempt leaves a document alone that is there.
        versions.iter().try_for_each(|versions| self.0.set_versions(document, versions))?;
        wait(|done| {
            self.0.create(document, entries, Trust::COPIED, WriteMetadata { claims, ..WriteMetadata::default() }, done)
        })?;
        Ok(Added::Now)
    }
}
