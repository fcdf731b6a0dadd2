//! Whether twice as much costs about twice as much.
//!
//! The cost is processor time, which a busy machine hardly changes. `cargo xtask costs` runs the same tests under callgrind.
//! There the cost is the exact number of instructions, each shown as one nanosecond. That count also decides where the times look
//! too steep.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// What grows with the square takes four times as long.
const RATIO_MAX: f64 = 2.8;

/// Caches and the system take their part now and then.
const TRIES: usize = 8;

/// Processor time of this thread.
fn clock() -> Duration {
    // The system brings the figure up to date when it looks for another thread to run.
    std::thread::yield_now();
    let spent = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let spent = spent.and_then(|text| text.split(' ').next()?.parse().ok()).map(Duration::from_nanos);
    static START: std::sync::OnceLock<Instant> = std::sync::OnceLock::new();
    spent.unwrap_or_else(|| START.get_or_init(Instant::now).elapsed())
}

/// Instructions since the last call. Callgrind writes a numbered file each time that this function is entered.
#[inline(never)]
fn steps_since_last(files: &str) -> u64 {
    static CALLS: AtomicU64 = AtomicU64::new(1);
    let file = format!("{files}.{}", CALLS.fetch_add(1, Relaxed));
    let counts = std::fs::read_to_string(&file).expect("callgrind wrote its counts");
    std::fs::remove_file(file).unwrap();
    counts
        .lines()
        .rev()
        .find_map(|line| line.strip_prefix("totals: ")?.parse().ok())
        .expect("the counts end with their sum")
}

/// What `f` returns, and what it took.
pub(crate) fn timed<R>(f: impl FnOnce() -> R) -> (R, Duration) {
    if let Ok(files) = std::env::var("STEPS_FILES") {
        steps_since_last(&files);
        return (f(), Duration::from_nanos(steps_since_last(&files)));
    }
    let start = clock();
    let result = f();
    (result, clock() - start)
}

/// Compares what `n` and `2 n` cost; `cost` prepares what it needs, and says what was spent.
///
/// # Errors
/// If twice as much costs clearly more than twice as much.
pub(crate) fn is_even(what: &str, n: u64, cost: impl Fn(u64) -> Duration) -> Result<(), String> {
    if std::env::var("STEPS_OF").is_ok_and(|only| only != what) {
        return Ok(());
    }
    let (mut once, mut twice, mut told) = (Duration::MAX, Duration::MAX, String::new());
    let is_counted = std::env::var_os("STEPS_FILES").is_some();
    for done in 1..=TRIES {
        // Each try does all of the work, and a disturbance only adds time. One slow run of the smaller size must hide nothing.
        (once, twice) = (once.min(cost(n)), twice.min(cost(2 * n)));
        let ratio = twice.as_secs_f64() / once.as_secs_f64().max(1e-6);
        told = format!("{what}: {once:.1?} for {n}, {twice:.1?} for twice as many");
        if ratio <= RATIO_MAX && (done > 1 || is_counted) {
            eprintln!("{ratio:.2}  {told}");
            return Ok(());
        }
        if is_counted {
            return Err(told);
        }
    }
    if is_even_in_steps(what) { Ok(()) } else { Err(told) }
}

/// Runs this one comparison of the calling test under callgrind.
fn is_even_in_steps(what: &str) -> bool {
    let test = std::thread::current().name().expect("a test has a name").to_owned();
    let files = format!("{}/steps-{}-{test}", std::env::temp_dir().display(), std::process::id());
    let run = std::process::Command::new("valgrind")
        .args([
            "--quiet",
            "--tool=callgrind",
            "--dump-before=*steps_since_last",
            &format!("--callgrind-out-file={files}"),
        ])
        .arg(std::env::current_exe().unwrap())
        .args([&test, "--exact", "--include-ignored", "--nocapture"])
        .envs([("STEPS_FILES", &*files), ("STEPS_OF", what)])
        .output();
    let _ = std::fs::remove_file(files);
    run.is_ok_and(|run| run.status.success() && String::from_utf8_lossy(&run.stderr).contains(what))
}
