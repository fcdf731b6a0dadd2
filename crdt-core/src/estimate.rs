//! Formulas for planning: what more threads gain, and how often a small quorum misses a write.
//!
//! Each function returns `None` if its arguments make no sense, such as no threads or a share above 1.

/// How many times faster a job of a fixed size runs, if the share `serial` of its time on one thread can't be divided
/// (Amdahl 1967). Use it for one merge of given states. The result never exceeds `1 / serial`.
///
/// ```
/// use crdt_core::estimate::amdahl;
///
/// assert_eq!(format!("{:.2}", amdahl(0.01, 1_000).unwrap()), "90.99");
/// assert_eq!(format!("{:.2}", amdahl(0.01, 100).unwrap()), "50.25");
/// assert_eq!((amdahl(0.01, 0), amdahl(1.5, 2), amdahl(f64::NAN, 2)), (None, None, None));
/// ```
#[must_use]
pub fn amdahl(serial: f64, threads: u32) -> Option<f64> {
    is_job(serial, threads).then(|| 1.0 / (serial + (1.0 - serial) / f64::from(threads)))
}

/// How many times more work gets done in a fixed time, if only one thread works for the share `serial` of that time
/// (Gustafson 1988). Use it where the work grows with the machine, as on a server that takes more documents.
///
/// ```
/// use crdt_core::estimate::gustafson;
///
/// assert_eq!(format!("{:.2}", gustafson(0.01, 1_000).unwrap()), "990.01");
/// ```
#[must_use]
pub fn gustafson(serial: f64, threads: u32) -> Option<f64> {
    is_job(serial, threads).then(|| serial + (1.0 - serial) * f64::from(threads))
}

/// The serial share that explains a measured speedup on two or more threads (Karp, Flatt 1990). If it grows with the
/// threads, dividing the job adds work. Above 1, the threads made the job slower.
///
/// ```
/// use crdt_core::estimate::{amdahl, karp_flatt};
///
/// assert_eq!(karp_flatt(amdahl(0.25, 3).unwrap(), 3).map(|serial| (100.0 * serial).round()), Some(25.0));
/// assert_eq!((karp_flatt(1.0, 1), karp_flatt(0.0, 2)), (None, None));
/// ```
#[must_use]
pub fn karp_flatt(speedup: f64, threads: u32) -> Option<f64> {
    let threads = f64::from(threads);
    (speedup > 0.0 && threads > 1.0).then(|| (threads / speedup - 1.0) / (threads - 1.0))
}

/// The chance that a read misses a write. Of all `replicas`, `written` have the write, and the reader asks `read` of them
/// at random (Bailis et al., *Probabilistically Bounded Staleness for Practical Partial Quorums*, 2012).
///
/// A write goes on spreading, so the chance falls with time. To miss each of k independent writes has this chance to
/// the power of k.
///
/// ```
/// use crdt_core::estimate::stale_read;
///
/// assert_eq!(stale_read(3, 1, 1), Some(2.0 / 3.0));
/// assert_eq!(stale_read(3, 2, 2), Some(0.0));                    // two majorities always meet
/// assert_eq!((stale_read(3, 4, 1), stale_read(3, 1, 4)), (None, None));
/// ```
#[must_use]
pub fn stale_read(replicas: u16, written: u16, read: u16) -> Option<f64> {
    if read > replicas {
        return None;
    }
    let lacking = replicas.checked_sub(written)?;
    Some((0..read).map(|asked| f64::from(lacking.saturating_sub(asked)) / f64::from(replicas - asked)).product())
}

fn is_job(serial: f64, threads: u32) -> bool {
    (0.0..=1.0).contains(&serial) && threads > 0
}
