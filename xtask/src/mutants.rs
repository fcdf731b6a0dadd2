//! `cargo xtask mutants [filter]`: does the suite bite? Each fault of
//! `xtask/faults.txt` is put into a copy of the tree, and the one test that it
//! names must turn red. A fault that does not compile, whose text is not found
//! exactly once, or whose test does not exist, proves nothing and counts as
//! broken; so does a test that fails without any fault.

mod fault;
mod outcome;
mod switch;
mod tree;

use crate::run::{self, Failure, Outcome};
use crate::steps::seconds;
use crate::{test, wasm};
use fault::Fault;
use outcome::Color;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Instant;
use tree::Tree;

const LIST: &str = "xtask/faults.txt";

pub(crate) fn mutants(filters: &[String]) -> Outcome {
    test::set_up().and_then(|()| hunt(filters))
}

/// Tries all faults, or those that have one of the filters in their name or in their file's.
pub(crate) fn hunt(filters: &[String]) -> Outcome {
    let all = fault::parse(&run::read(&run::root().join(LIST))?)?;
    let chosen = Vec::from_iter(all.iter().filter(|fault| {
        filters.is_empty() || filters.iter().any(|filter| fault.name.contains(filter) || fault.file.contains(filter))
    }));
    if chosen.is_empty() {
        return Err(Failure::new(format!("{LIST} lists no such fault")));
    }
    if chosen.iter().any(|fault| fault.test.is_in_node()) && !wasm::package().join("dist/index.js").exists() {
        wasm::build(true)?;
    }
    let tree = Tree::copy(&run::root(), &run::target_dir().join("mutants"))?;
    // All switches, whatever the filter: the next run then finds most of its build done.
    let mut sources = BTreeMap::new();
    for file in BTreeSet::from_iter(all.iter().map(|fault| &fault.file)) {
        let sound = run::read(&tree.folder.join(file))?;
        let switched = switch::with_switches(&sound, &Vec::from_iter(all.iter().filter(|fault| fault.file == *file)))?;
        run::write(&tree.folder.join(file), &switched)?;
        sources.insert(file, (sound, switched));
    }
    let mut built = BTreeMap::new();
    for test in BTreeSet::from_iter(chosen.iter().map(|fault| &fault.test)) {
        built.insert(test, tree.build(test)?);
    }
    let red = failing(built.keys().copied().collect(), |test| {
        let color = tree.run(&built[test], test, "").inspect_err(|failure| println!("without any fault: {failure}"));
        matches!(color, Ok(Color::Green))
    });
    let judge = |fault: &Fault, color: &dyn Fn() -> Result<Color, Failure>| {
        let start = Instant::now();
        let color = if red.contains(&&fault.test) {
            Err(Failure::new("the test does not pass without the fault"))
        } else {
            color()
        };
        report(fault, &color, start);
        matches!(color, Ok(Color::Red))
    };

    let (switched, apart): (Vec<&Fault>, _) =
        chosen.iter().partition(|fault| switch::body_around(&sources[&fault.file].0, fault).is_some());
    let mut survivors =
        failing(switched, |fault| judge(fault, &|| tree.run(&built[&fault.test], &fault.test, &fault.name)));
    for fault in apart {
        let (file, (sound, switched)) = (tree.folder.join(&fault.file), &sources[&fault.file]);
        run::write(&file, &fault.apply(sound)?)?;
        if !judge(fault, &|| tree.run(&tree.build(&fault.test)?, &fault.test, &fault.name)) {
            survivors.push(fault);
        }
        run::write(&file, switched)?;
    }
    println!("\nmutants: {} of {} faults caught", chosen.len() - survivors.len(), chosen.len());
    if survivors.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("not caught: {}", Vec::from_iter(survivors.iter().map(|fault| &*fault.name)).join("; "))))
}

/// Those that do not pass. It tries several at once, as many tests mostly wait.
fn failing<T: Sync>(all: Vec<&T>, passes: impl Fn(&T) -> bool + Sync) -> Vec<&T> {
    let (left, failed) = (Mutex::new(all), Mutex::new(Vec::new()));
    let next = || left.lock().expect("taking one does not panic").pop();
    std::thread::scope(|scope| {
        for _ in 0..=std::thread::available_parallelism().map_or(1, usize::from) {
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

#[cfg(test)]
mod tests {
    use super::fault::NamedTest;
    use super::*;
    use std::path::Path;

    /// Stale entries would otherwise show only when the faults are run.
    #[test]
    fn each_listed_fault_has_its_place_in_the_code_as_it_is() {
        let faults = fault::parse(&run::read(&run::root().join(LIST)).unwrap()).unwrap();
        assert!(faults.len() >= 20);
        assert_eq!(
            BTreeSet::from_iter(faults.iter().map(|fault| &fault.name)).len(),
            faults.len(),
            "a name is a switch"
        );
        for fault in faults {
            if let Err(failure) = fault.apply(&run::read(&run::root().join(&fault.file)).unwrap()) {
                panic!("{}: {failure}", fault.name);
            }
            assert!(has_function(&fault.test), "{}: there is no test {}", fault.name, fault.test);
        }
    }

    /// Cargo builds no test of a package if one of its targets is missing.
    #[test]
    fn the_copy_has_all_targets() {
        let (root, scratch) = (run::root(), run::target_dir().join("mutants-copy"));
        let tree = Tree::copy(&root, &scratch).unwrap();
        for package in ["crdt-core", "crdt-sync", "crdt-wasm"] {
            for folder in ["src", "tests", "benches", "examples"].map(|name| Path::new(package).join(name)) {
                assert_eq!(tree.folder.join(&folder).exists(), root.join(&folder).exists(), "{}", folder.display());
            }
        }
        std::fs::remove_dir_all(scratch).unwrap();
    }

    /// Whether the sources of the test's target have a function of its name, or a macro of the library that writes it.
    fn has_function(test: &NamedTest) -> bool {
        let package = run::root().join(&test.package);
        if test.is_in_node() {
            return run::read(&package.join("test").join(&test.target)).unwrap().contains(&test.name);
        }
        let function = format!("fn {}(", test.name.rsplit("::").next().unwrap());
        let mut places = match test.target.as_str() {
            "lib" => vec![package.join("src")],
            name => [format!("tests/{name}"), format!("tests/{name}.rs"), "src".to_owned()]
                .map(|place| package.join(place))
                .to_vec(),
        };
        while let Some(place) = places.pop() {
            if place.is_dir() {
                places.extend(std::fs::read_dir(&place).unwrap().map(|entry| entry.unwrap().path()));
            } else if std::fs::read_to_string(&place).is_ok_and(|text| text.contains(&function)) {
                return true;
            }
        }
        false
    }
}
