//! The rows of a set of dots, which copies of a large set may share until one of them changes.

use alloc::sync::Arc;
use core::mem;
use core::ops::{Deref, DerefMut};

use crate::clock::by_id::ById;
use crate::collections::runs::Runs;

/// Up to this many rows, a copy costs too little to be worth avoiding.
const COPIED_ROWS_MAX: usize = 16;

#[derive(Clone)]
pub(super) enum Rows {
    Own(ById<Runs>),
    Shared(Arc<ById<Runs>>),
}

impl Rows {
    /// From now until the next change, clones share the rows.
    pub(super) fn share(&mut self) {
        if let Self::Own(rows) = self
            && rows.len() > COPIED_ROWS_MAX
        {
            *self = Self::Shared(Arc::new(mem::take(rows)));
        }
    }

    #[cold]
    #[inline(never)]
    fn make_own(&mut self) -> &mut ById<Runs> {
        if let Self::Shared(rows) = self {
            *self = Self::Own(mem::take(Arc::make_mut(rows)));
        }
        self
    }
}

impl Default for Rows {
    fn default() -> Self {
        Self::Own(ById::default())
    }
}

impl Deref for Rows {
    type Target = ById<Runs>;

    #[inline(always)]
    fn deref(&self) -> &ById<Runs> {
        match self {
            Self::Own(rows) => rows,
            Self::Shared(rows) => rows,
        }
    }
}

impl DerefMut for Rows {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut ById<Runs> {
        match self {
            Self::Own(rows) => rows,
            Self::Shared(_) => self.make_own(),
        }
    }
}
