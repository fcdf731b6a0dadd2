//! `cargo xtask service [--nodes COUNT]`: starts five or more processes of `examples/service` on the loopback address.

use std::process::Command;

use crate::run::{self, Failure, Outcome};

pub(crate) fn service(arguments: &[String]) -> Outcome {
    let count = match arguments {
        [] => "5",
        [option, count] if option == "--nodes" && count.parse().is_ok_and(|count: u8| (5..=200).contains(&count)) => {
            count
        }
        _ => return Err(Failure::new(format!("service takes only --nodes with 5 to 200, but got {arguments:?}"))),
    };
    println!("Building the service. The first time, this takes about 2 minutes of processor time.");
    run::run(&mut run::cargo(["build", "--locked", "--package", "service"]))?;
    run::run(Command::new(run::target_dir().join("debug/launch")).arg(run::target_dir().join("service")).arg(count))
}
