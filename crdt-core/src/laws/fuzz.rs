//! Runs the history that a fuzzer's input stands for.
//!
//! The first byte chooses the replicas, the order of delivery and the range of values. Each further four bytes seed one step.
//! So a fuzzer that mutates an input adds, drops or replaces single steps, and keeps the rest of a history that reached new code.

use super::check::{WIDE_BOUNDS, attempt, shrink};
use super::history::{History, Step};
use super::op::{Operation, noting_few, widely};
use super::subject::Subject;
use quickcheck::{Arbitrary, Gen};

const STEP_BYTES: usize = 4;

/// As many steps as the longest random history has by default. The time for a history grows faster than its length.
const STEPS_MAX: usize = 160;

/// The size that an edit's own `Arbitrary` is given, as in a random history by default.
const GEN_SIZE: usize = 40;

/// Checks the laws on the history that these bytes stand for. This is the body of a fuzz target.
///
/// All bytes are a valid history, and equal bytes the same one. Another version of this crate or of quickcheck may read them
/// differently, so keep a failure as the history that it prints, for [`replay_subject`](super::replay_subject).
///
/// ```
/// use crdt_core::GCounter;
/// use crdt_core::laws::{Plain, fuzz_subject};
///
/// fuzz_subject::<Plain<GCounter>>(b"any bytes that the fuzzer makes up");
/// ```
///
/// # Panics
/// If the history breaks a law. The message has the law and the shrunk history.
pub fn fuzz_subject<T: Subject>(bytes: &[u8]) {
    let Some((&head, steps)) = bytes.split_first() else { return };
    let draw = || history_of(head, steps);
    // Half of all inputs have four values, so that edits meet.
    let mut history = WIDE_BOUNDS.get(usize::from(head >> 5)).map_or_else(draw, |bound| widely(*bound, draw));
    let (mut outcome, knows_only_few) = noting_few(|| attempt::<T>(&history));
    if knows_only_few && outcome.is_err() {
        history = draw();
        outcome = attempt::<T>(&history);
    }

    if let Err(broken) = outcome {
        let (history, broken) = shrink::<T>(history, broken);
        let name = std::any::type_name::<T>();
        panic!("{name}: {broken}\n\n{history:?}\n\nagain: `laws::replay_subject` on the history above");
    }
}

/// Decodes a history from the input of a fuzzer. Bit 0 of `head` chooses 3 or 4 replicas, and bit 1 whether deltas
/// arrive only in causal order. Each chunk of `steps` seeds the generator of one step.
fn history_of<Op: Operation>(head: u8, steps: &[u8]) -> History<Op> {
    let (seeds, _rest) = steps.as_chunks::<STEP_BYTES>();
    let step = |seed| Step::arbitrary(&mut Gen::from_size_and_seed(GEN_SIZE, u32::from_le_bytes(seed).into()));
    History {
        replicas: 3 + (head & 1),
        causes_first: head & 2 != 0,
        steps: seeds.iter().copied().take(STEPS_MAX).map(step).collect(),
    }
}
