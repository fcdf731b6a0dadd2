//! Counts the instructions of a closure, with callgrind. Whatever the code does is counted, and the load of the machine is not.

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
    let files = format!("{}/{}-{test}", env!("CARGO_TARGET_TMPDIR"), process::id());
    let run = Command::new("valgrind")
        .args(["--quiet", "--tool=callgrind", "--instr-atstart=no", "--collect-atstart=no", "--dump-line=no"])
        .args(["--toggle-collect=*counted_call", "--dump-after=*counted_call"])
        .arg(format!("--callgrind-out-file={files}"))
        .arg(env::current_exe().unwrap())
        .args([&test, "--exact", "--nocapture"])
        .envs([(FILES, &*files), ("RUST_BACKTRACE", "0")])
        .output();
    let _ = fs::remove_file(files);
    match run {
        Ok(run) => {
            let [out, errors] = [&run.stdout, &run.stderr].map(|bytes| String::from_utf8_lossy(bytes));
            eprintln!("{errors}");
            assert!(run.status.success() && out.contains("1 passed"), "{out}");
        }
        Err(error) if env::var_os("CI").is_some() && cfg!(target_os = "linux") => panic!("install valgrind: {error}"),
        Err(error) => eprintln!("{test} is skipped, as it needs valgrind: {error}"),
    }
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
        let total = counts.trim_ascii_end().rsplit(|byte| *byte == b' ').next().unwrap();
        String::from_utf8_lossy(total).parse().ok().filter(|total| *total > 0).expect("the counts end with their sum")
    }
}

#[inline(never)]
fn counted_call(f: &mut dyn FnMut()) {
    std::hint::black_box(f)();
    // So that the call above is no jump.
    std::hint::black_box(());
}
