//! Starts processes of the service, three of them voters, and runs until Ctrl-C. Its arguments are a folder for the stores, and
//! the number of processes.

#![allow(clippy::print_stdout, reason = "it tells the addresses")]

use std::path::Path;
use std::time::{Duration, Instant};
use std::{env, fs, io, thread};

use service::{Launcher, Process, VOTERS};

const WRITES: usize = 11;

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let usage = || io::Error::other("usage: launch FOLDER COUNT, with a count of at least 5");
    let [folder, count] = <[String; 2]>::try_from(Vec::from_iter(env::args().skip(1))).map_err(|_| usage())?;
    let count = count.parse().ok().filter(|count| *count >= 5).ok_or_else(usage)?;

    fs::create_dir_all(&folder)?;
    let program = env::current_exe()?.with_file_name(format!("service{}", env::consts::EXE_SUFFIX));
    let launcher = Launcher::new(&program, Path::new(&folder))?;
    let mut all = Vec::new();
    for number in 0..count {
        let process = launcher.start(number, &all)?;
        let role = if number < VOTERS { "voter " } else { "worker" };
        println!("{role} http://{}  process {}", process.http, process.child.id());
        all.push(process);
    }

    for process in &all {
        wait_until(|| Ok(process.call("GET /ready", "", "")?.0 == 200))?;
    }
    let mut delays = (0..WRITES).map(|_| time_write(&all)).collect::<io::Result<Vec<_>>>()?;
    delays.sort();
    println!(
        "\nA write reaches all {count} processes in {:.0?} (median of {WRITES}, with the time to ask each).",
        delays[WRITES / 2]
    );

    let one = &all[3].http;
    let other = &all[4].http;
    println!("\nTry these, and stop with Ctrl-C:\n  curl -X POST {one}/hit/ada\n  curl {other}/total");
    println!("  curl -d on {one}/flag/dark\n  curl {other}/flag/dark");
    tokio::signal::ctrl_c().await
}

/// Counts a request at the last process, and returns the time until each has shown it.
fn time_write(all: &[Process]) -> io::Result<Duration> {
    let total = |process: &Process| process.call("GET /total", "", "")?.1.parse::<u64>().map_err(io::Error::other);
    let writer = all.last().expect("there are at least five");
    thread::sleep(Duration::from_millis(300));
    let before = total(writer)?;

    let start = Instant::now();
    writer.call("POST /hit/launch", "", "")?;
    for process in all {
        wait_until(|| Ok(total(process)? > before))?;
    }
    Ok(start.elapsed())
}

fn wait_until(mut is_done: impl FnMut() -> io::Result<bool>) -> io::Result<()> {
    let start = Instant::now();
    while !is_done()? {
        if start.elapsed() > Duration::from_mins(2) {
            return Err(io::Error::other("a process has not caught up in two minutes"));
        }
        thread::sleep(Duration::from_millis(1).max(start.elapsed() / 10));
    }
    Ok(())
}
