//! Starts five processes of the service, three of them voters, and runs until Ctrl-C. Its argument is a folder for the stores.

#![allow(clippy::print_stdout, reason = "it tells the addresses")]

use std::path::PathBuf;
use std::{env, fs, io};

use service::{Launcher, VOTERS};

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let folder = PathBuf::from(env::args_os().nth(1).ok_or_else(|| io::Error::other("usage: five FOLDER"))?);
    fs::create_dir_all(&folder)?;
    let program = env::current_exe()?.with_file_name(format!("service{}", env::consts::EXE_SUFFIX));
    let (launcher, mut all) = (Launcher::new(&program, &folder)?, Vec::new());
    for number in 0..5 {
        let process = launcher.start(number, &all)?;
        let role = if number < VOTERS { "voter " } else { "worker" };
        println!("{role} http://{}  process {}", process.http, process.child.id());
        all.push(process);
    }
    let (one, other) = (&all[3].http, &all[4].http);
    println!("\nTry these, and stop with Ctrl-C:\n  curl -X POST {one}/hit/ada\n  curl {other}/total");
    println!("  curl -d on {one}/flag/dark\n  curl {other}/flag/dark");
    tokio::signal::ctrl_c().await
}
