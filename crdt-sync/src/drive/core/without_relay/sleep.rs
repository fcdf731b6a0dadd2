//! The module `sleep` of a build without the relay. Only a relay lets replicas sleep, so this one is always awake.

use super::any::AnyReplica;
use super::lock::Locked;
use super::{Driver, Machine};
use crate::primitives::{Now, Steady, StorageError};

pub(super) type Resident = AnyReplica;

pub(super) fn resident(replica: AnyReplica) -> Resident {
    replica
}

/// A guard with nothing to keep awake.
#[derive(Clone)]
pub(crate) struct Awake;

/// Callers end the guard with `drop`, as they do in a relay.
impl Drop for Awake {
    fn drop(&mut self) {}
}

/// No replica has a time at which to fall asleep.
pub(super) enum Idle {}

impl Driver {
    #[inline]
    pub(super) fn ensure_awake<'c>(&'c self, machine: Locked<'c>) -> Locked<'c> {
        machine
    }

    pub(super) fn give_up_loading(&self, _: &StorageError) {}

    #[inline]
    pub(super) fn drain_if_asleep(&self, _: &mut Machine) -> bool {
        false
    }

    #[inline]
    pub(super) fn sleep_due(&self, machine: &mut Machine) -> Option<Steady> {
        machine.idle.as_ref().map(|idle| match *idle {})
    }

    pub(super) fn sleep_if_due(&self, _: &mut Machine, _: Now) {}
}

#[cfg(feature = "tcp")]
impl Driver {
    pub(crate) async fn wake_for_link(&self) -> Awake {
        Awake
    }

    pub(crate) fn keep_while_deferred(&self, _: Option<tokio::sync::OwnedSemaphorePermit>) {}
}
