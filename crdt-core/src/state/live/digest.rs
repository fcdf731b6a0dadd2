//! The digest of the live dots, which follows each dot that comes or goes.

use crate::clock::dot::{Dot, DotRun};

/// The sum of the hashes of a set of dots.
///
/// A run of any length costs as much to hash as one dot. So the latest run is hashed only when it ends, and a replica
/// that writes in turn or overwrites its last write hashes nothing.
#[derive(Clone, Default)]
pub(super) struct Digest {
    /// The sum without `latest`.
    sum: u64,
    latest: Option<DotRun>,
}

impl Digest {
    pub(super) fn get(&self) -> u64 {
        self.sum.wrapping_add(self.latest.map_or(0, DotRun::digest))
    }

    #[inline]
    pub(super) fn add(&mut self, dots: DotRun) {
        match &mut self.latest {
            Some(latest) if is_next(*latest, dots.first()) => {
                *latest = DotRun::known(latest.first(), latest.len() + dots.len());
            }
            _ => self.begin_run(dots),
        }
    }

    #[inline(never)]
    fn begin_run(&mut self, dots: DotRun) {
        *self = Self { sum: self.get(), latest: Some(dots) };
    }

    #[inline]
    pub(super) fn subtract(&mut self, dots: DotRun) {
        match self.latest {
            Some(latest) if latest.first() == dots.first() && dots.len() < latest.len() => {
                let first = Dot::known(dots.first().replica(), dots.first().counter() + dots.len());
                self.latest = Some(DotRun::known(first, latest.len() - dots.len()));
            }
            // This is right for dots within `latest`, too, as the order of a sum does not matter.
            _ => self.sum = self.sum.wrapping_sub(dots.digest()),
        }
    }
}

#[inline]
fn is_next(run: DotRun, dot: Dot) -> bool {
    run.first().counter() + run.len() == dot.counter() && run.first().replica() == dot.replica()
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::ReplicaId;

    #[test]
    fn it_is_the_sum_over_single_dots_whatever_runs_come_and_go() {
        fn holds(steps: Vec<(bool, bool, u8, u8)>) -> bool {
            let mut digest = Digest::default();
            let mut sum = 0u64;
            steps.into_iter().all(|(comes, replica, first, len)| {
                let first = Dot::known(ReplicaId::from_u128(replica.into()), u64::from(first % 4 + 1));
                let dots = DotRun::known(first, u64::from(len % 3 + 1));
                let hashes = dots.iter().map(|dot| DotRun::from(dot).digest());
                if comes {
                    digest.add(dots);
                    sum = hashes.fold(sum, u64::wrapping_add);
                } else {
                    digest.subtract(dots);
                    sum = hashes.fold(sum, u64::wrapping_sub);
                }
                digest.get() == sum
            })
        }
        quickcheck::quickcheck(holds as fn(_) -> bool);
    }
}
