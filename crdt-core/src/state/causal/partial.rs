//! An edit that makes only what its caller uses.

use alloc::vec::Vec;

use super::Causal;
use super::report::{Report, Reporter, Reporting};
use crate::state::edit::rollback::Rollback;
use crate::state::edit::{Observer, Transaction};
use crate::state::store::DotStore;
use crate::{Delta, EditError, Writer};

/// What [`Causal::try_edit_with`] makes beside the edit.
#[derive(Clone, Debug)]
pub struct EditOptions {
    /// What its report says. Without this, the report is empty.
    pub reporting: Option<Reporting>,
    /// Whether the delta has its entries. One without says only which dots were taken and retired, and must never be merged.
    pub has_entries: bool,
    /// Whether the report has the [removed](Report::removed) entries.
    pub has_removed: bool,
    /// The delta is checked only if an entry [weighs](DotStore::weigh) more than this.
    pub unchecked_max: usize,
}

impl<S: DotStore> Causal<S> {
    /// Like [`try_edit_if`](Self::try_edit_if). The report says what merging the delta into the earlier state would
    /// have reported. An edit that succeeds fills `rollback`, if that is given.
    ///
    /// # Errors
    /// As [`try_edit_if`](Self::try_edit_if).
    #[doc(hidden)]
    pub fn try_edit_with<E: From<EditError>>(
        &mut self,
        writer: &mut Writer,
        options: EditOptions,
        f: &mut dyn FnMut(&mut S::Cursor<'_>) -> Result<(), E>,
        allow: &dyn Fn(&Delta<S>) -> Result<(), E>,
        rollback: Option<&mut Option<Rollback<S>>>,
    ) -> Result<(Delta<S>, Report), E> {
        let mut reporter = options.reporting.map(|wanted| Reporter::for_edit(self, wanted));
        let mut delta = Delta::with_seed(self.hash_seed());
        let mut transaction = Transaction::new(self, writer, &mut delta, true);
        transaction.observer = reporter.as_mut().map(|reporter| reporter as &mut dyn Observer<S>);
        transaction.has_entries = options.has_entries;
        f(&mut transaction.cursor())?;
        if let Some(error) = transaction.refusal() {
            return Err(error.into());
        }
        if transaction.heaviest > options.unchecked_max {
            allow(&transaction.entries())?;
        }
        let removed = if options.has_removed { transaction.encode_removed() } else { Vec::new() };
        match rollback {
            Some(rollback) => *rollback = Some(transaction.commit_with_rollback()),
            None => transaction.commit(),
        }

        let report = match reporter {
            Some(reporter) => Report { removed, retired: delta.retired().clone(), ..reporter.finish(self) },
            None => Report { removed, ..Report::default() },
        };
        Ok((delta, report))
    }
}
