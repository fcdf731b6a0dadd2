//! Counts the instructions of a closure, with callgrind. The load of the machine has no effect on a count.
//!
//! Everything is counted except the resizing of hash tables. That cost is amortised over all earlier inserts, and it
//! would fall into the few counted calls only by chance.

use std::process::{self, Command, Stdio};
use std::{env, fs, thread};

/// Set in the process that runs under callgrind: where the counts are written.
const FILES: &str = "INSTRUCTION_FILES";

/// Returns true under callgrind. Otherwise it runs the calling test there, and fails if that does.
pub(crate) fn is_counted_here() -> bool {
    if env::var_os(FILES).is_some() {
        return true;
    }
    let test = thread::current().name().expect("a test has a name").to_owned();
    let files = format!("{}/callgrind-{}-{test}", env::temp_dir().display(), process::id());
    let run = Command::new("valgrind")
        .args(["--quiet", "--tool=callgrind", "--instr-atstart=no", "--collect-atstart=no", "--dump-line=no"])
        .args(["--toggle-collect=*counted_call", "--dump-after=*counted_call", "--compress-strings=no"])
        .arg(format!("--callgrind-out-file={files}"))
        .arg(env::current_exe().unwrap())
        .args([&test, "--exact", "--include-ignored", "--nocapture"])
        .envs([(FILES, &*files), ("RUST_BACKTRACE", "0")])
        .output();
    let _ = fs::remove_file(files);
    let run = run.expect("this test needs valgrind, which `cargo xtask test` installs");
    let [out, errors] = [&run.stdout, &run.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    eprintln!("{errors}");
    assert!(run.status.success() && out.contains("1 passed"), "{out}");
    false
}

/// There is one in a process.
pub(crate) struct Meter {
    calls: u64,
}

impl Meter {
    /// Everything is ten times slower from now on, so prepare first.
    pub(crate) fn start() -> Self {
        let mut switch = Command::new("vgdb");
        switch.arg(format!("--pid={}", process::id())).args(["--max-invoke-ms=0", "instrumentation", "on"]);
        let mut switch = switch.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("vgdb comes with valgrind");
        // Callgrind looks for commands only while the program runs.
        while switch.try_wait().unwrap().is_none() {}
        Self { calls: 0 }
    }

    pub(crate) fn count(&mut self, mut f: impl FnMut()) -> u64 {
        counted_call(&mut f);
        self.calls += 1;
        let file = format!("{}.{}", env::var(FILES).unwrap(), self.calls);
        let counts = fs::read(&file).expect("callgrind wrote its counts");
        fs::remove_file(file).unwrap();

        let counts = String::from_utf8_lossy(&counts);
        let total = last_number(&counts).filter(|total| *total > 0).expect("the counts end with their sum");
        total - growth_of_tables(&counts)
    }
}

/// Returns the instructions that hashbrown took to grow tables. Callgrind writes three lines for the calls of a
/// function from one place: its name, their number, and their instructions.
fn growth_of_tables(counts: &str) -> u64 {
    let lines = Vec::from_iter(counts.lines());
    // The closures of that function end with a brace. Their instructions are part of its own.
    let is_growth = |name: &str| {
        name.starts_with("cfn=<hashbrown::") && name.contains("::reserve_rehash::<") && name.ends_with('>')
    };
    let calls = lines.windows(3).filter(|call| is_growth(call[0]));
    calls.map(|call| last_number(call[2]).expect("a call ends with its instructions")).sum()
}

fn last_number(text: &str) -> Option<u64> {
    text.split_ascii_whitespace().next_back()?.parse().ok()
}

#[inline(never)]
fn counted_call(f: &mut dyn FnMut()) {
    std::hint::black_box(f)();
    // So that the call above is no jump.
    std::hint::black_box(());
}

/// Fails if ten times as much takes over twenty times the instructions. `prepare` returns the work for a size.
#[allow(dead_code, reason = "not each program that includes this file needs it")]
pub(crate) fn assert_about_linear<F: FnMut()>(n: u64, prepare: impl Fn(u64) -> F) {
    if is_counted_here() {
        let (works, mut meter) = ([n, 10 * n].map(prepare), Meter::start());
        let [few, many] = works.map(|work| meter.count(work));
        assert!(many <= 20 * few, "{few} instructions for {n}, and {many} for ten times as many");
    }
}
