//! `cargo xtask service`: starts five processes of `examples/service` on the loopback address.

use std::process::Command;

use crate::run::{self, Failure, Outcome};

pub(crate) fn service(arguments: &[String]) -> Outcome {
    if let Some(unknown) = arguments.first() {
        return Err(Failure::new(format!("service takes no argument, but got {unknown:?}")));
    }
    println!("Building the service. The first time, this takes about 2 minutes on two slow cores.");
    run::run(&mut run::cargo(["build", "--locked", "--package", "service"]))?;
    run::run(Command::new(run::target_dir().join("debug/five")).arg(run::target_dir().join("service")))
}
