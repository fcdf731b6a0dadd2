//! `cargo xtask mutants [filter]`: checks that the tests find faults. All faults of `xtask/faults.txt` go into one build of a copy
//! of the tree, each behind a switch. With its switch on, the test that a fault names must fail. A test that also fails without the
//! fault, or that gives no verdict in time, proves nothing, and its fault counts as broken.

mod fault;
mod outcome;
mod switch;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Instant;

use crate::artifacts::Artifacts;
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict, seconds};
use crate::wasm::Build;
use crate::{programs, test, times, wasm};
use fault::{Fault, NamedTest};
use outcome::Color;
use tree::Tree;

const LIST: &str = "xtask/faults.txt";

/// Tries all faults, or those that have one of the filters in their name or in their file's.
pub(crate) fn mutants(filters: &[String]) -> Outcome {
    let (all, start) = (listed()?, Instant::now());
    let chosen = Vec::from_iter(all.iter().filter(|fault| {
        filters.is_empty() || filters.iter().any(|filter| fault.name.contains(filter) || fault.file.contains(filter))
    }));
    if chosen.is_empty() {
        return Err(Failure::new(format!("{LIST} lists no such fault")));
    }
    test::set_up()?;
    if chosen.iter().any(|fault| fault.test.is_in_node()) && !wasm::package().join("dist/index.js").exists() {
        wasm::build(Build::Fast)?;
    }
    let passed = times::passed();
    let tree = Tree::build(&chosen)?;
    let built = start.elapsed();

    let tests = BTreeSet::from_iter(chosen.iter().map(|fault| &fault.test));
    let unproven = Vec::from_iter(tests.iter().copied().filter(|test| !passed.iter().any(|line| test.is(line))));
    println!(
        "{} of {} tests have not passed at this commit, so they first run without a fault",
        unproven.len(),
        tests.len()
    );
    let red = failing(unproven, |test| {
        matches!(tree.run(test, None).inspect_err(|failure| println!("without any fault: {failure}")), Ok(Color::Green))
    });
    let survivors = failing(chosen.clone(), |fault| {
        let start = Instant::now();
        let color = if red.contains(&&fault.test) {
            Err(Failure::new("the test does not pass without the fault"))
        } else {
            tree.run(&fault.test, Some(&fault.name))
        };
        report(fault, &color, start);
        matches!(color, Ok(Color::Red))
    });
    let (caught, took) = (chosen.len() - survivors.len(), seconds(start.elapsed()));
    println!("\nmutants: {caught} of {} faults caught, in {took}; the build took {}", chosen.len(), seconds(built));
    if survivors.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("not caught: {}", Vec::from_iter(survivors.iter().map(|fault| &*fault.name)).join("; "))))
}

/// Reads the list. Fails with all faults whose text is gone, that can have no switch, or whose name is taken.
fn listed() -> Result<Vec<Fault>, Failure> {
    let faults = fault::parse(&run::read(&run::root().join(LIST))?)?;
    let mut names = BTreeSet::new();
    require_of_each(&faults, |fault| {
        switch::with_switches(&run::read(&run::root().join(&fault.file))?, &[fault])?;
        if names.insert(fault.name.clone()) { Ok(()) } else { Err(Failure::new("another fault has this name")) }
    })?;
    Ok(faults)
}

/// The step of `test`: each fault still applies, and names a test that exists.
pub(crate) fn check_list() -> Checked {
    let (faults, artifacts) = (listed()?, Artifacts::of(&mut programs::build_tests())?);
    let mut lists = BTreeMap::new();
    require_of_each(&faults, |Fault { test, .. }| {
        let NamedTest { package, target, name } = test;
        let exists = if test.is_in_node() {
            run::read(&run::root().join(package).join("test").join(target))?.contains(name)
        } else if let Some(program) = artifacts.test_program(&test.program()) {
            if !lists.contains_key(&program.name) {
                lists.insert(program.name.clone(), program.list(&[])?);
            }
            lists[&program.name].contains(name)
        } else {
            false
        };
        if exists { Ok(()) } else { Err(Failure::new(format!("there is no test {test}"))) }
    })?;
    Ok(Verdict::Covered(format!("{} faults", faults.len())))
}

fn require_of_each(faults: &[Fault], mut check: impl FnMut(&Fault) -> Outcome) -> Outcome {
    let wrong = String::from_iter(
        faults.iter().filter_map(|fault| Some(format!("\n    {}: {}", fault.name, check(fault).err()?))),
    );
    if wrong.is_empty() { Ok(()) } else { Err(Failure::new(format!("{LIST} is out of date:{wrong}"))) }
}

/// Those that do not pass. It tries several at once, as many tests mostly wait.
fn failing<T: Sync>(all: Vec<&T>, passes: impl Fn(&T) -> bool + Sync) -> Vec<&T> {
    let (left, failed) = (Mutex::new(all), Mutex::new(Vec::new()));
    let next = || left.lock().expect("taking one does not panic").pop();
    std::thread::scope(|scope| {
        for _ in 0..=run::cores() {
            scope.spawn(|| {
                let own = Vec::from_iter(std::iter::from_fn(next).filter(|one| !passes(one)));
                failed.lock().expect("adding does not panic").extend(own);
            });
        }
    });
    failed.into_inner().expect("adding does not panic")
}

fn report(fault: &Fault, color: &Result<Color, Failure>, start: Instant) {
    let (Fault { name, file, test, .. }, took) = (fault, seconds(start.elapsed()));
    match color {
        Ok(Color::Red) => println!("caught    {took:>8}  {name}"),
        Ok(Color::Green) => println!("SURVIVED  {took:>8}  {name}\n    {file} · {test}"),
        Err(failure) => println!("BROKEN    {took:>8}  {name}\n    {file} · {test}\n    {failure}"),
    }
}
