//! Checks what a new user meets.
//!
//! * The programs of the manual, and `new_user/product_surface.rs`, compile without a warning and run to their end.
//!   Each `rust` block is a program. One that is marked `no_run` is only compiled, and one that a block `text,output` follows must
//!   print that. Those that take arguments run as several processes.
//! * Each file of `new_user/misuse` fails to compile, with the words that its first lines ask for.
//! * An optimised build of `new_user/every_node_call.rs` compiles none of the protocol again.
//! * The programs compile with only the dependencies and features that their guide names.
//! * The page on types of one's own works as a crate; see [`own_type`].
//!
//! The first three use the libraries that were built for the tests.

mod compiled_once;
mod markdown;
mod misuse;
pub(crate) mod own_type;
mod processes;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::artifacts::Artifacts;
use crate::run::{self, Failure};
use crate::steps::{Checked, Verdict};
use crate::{manual, programs};

const PRODUCT_SURFACE: &str = "xtask/new_user/product_surface.rs";
const EVERY_NODE_CALL: &str = "xtask/new_user/every_node_call.rs";
const MISUSE: &str = "xtask/new_user/misuse";

/// The first `toml` block of each that names one of our crates gives the dependencies: of the programs with `Documents` or without
/// crdt-sync, of those that `join` a group, and of all others.
const PAGES_WITH_MANIFESTS: [&str; 3] =
    ["docs/guides/rust/documents.md", "docs/tutorials/gossip.md", "crdt-sync/README.md"];

/// The blocks of these pages are parts of larger programs, which [`own_type`], the tests of `examples/service` and
/// crdt-sync's tests of transports check.
const CHECKED_ELSEWHERE: [&str; 3] = [own_type::PAGE, "docs/guides/rust/service.md", "docs/guides/rust/transport.md"];

const PRODUCT_SURFACE_DEPENDENCIES: &str = r#"crdt-core = { version = "*", features = ["derive", "serde"] }
serde = { version = "1", features = ["derive"] }
serde_json = "1"
"#;

/// The variable that tells the joint executable which program to run.
const PROGRAM: &str = "PROGRAM";

struct Program {
    /// The name of its module, made of that of its file.
    name: String,
    source: String,
    /// One that needs a server is only compiled.
    runs: bool,
    /// What the page says that it prints.
    output: Option<String>,
}

/// Programs, and the lines of a manifest that they need.
struct Project {
    dependencies: String,
    programs: Vec<Program>,
}

/// Compiles all programs into one executable, so that generic code is compiled and linked once, and runs each.
pub(crate) fn run_programs() -> Checked {
    let programs = Vec::from_iter(projects()?.into_iter().flat_map(|project| project.programs));
    let folder = scratch("programs")?;
    let (source, executable) = (folder.join("main.rs"), folder.join(format!("main{}", std::env::consts::EXE_SUFFIX)));
    run::write(&source, &joined(&programs))?;
    run::run(rustc(&libraries()?).arg(&source).arg("-o").arg(&executable))?;
    let command = |program: &Program| {
        let mut command = Command::new(&executable);
        command.env(PROGRAM, &program.name).current_dir(&folder);
        command
    };
    let running = programs.iter().filter(|program| program.runs);
    let (talking, alone): (Vec<_>, Vec<_>) = running.partition(|one| one.source.contains("std::env::args"));
    let [gossiping, two_nodes] = talking[..] else {
        return Err(Failure::new("the manual has to show two programs that take arguments"));
    };
    let mut saved_in = None;
    for program in alone {
        // Programs of different pages may give their stores the same name.
        let own_folder = scratch(&format!("programs/{}", program.name))?;
        let printed = run::output(command(program).current_dir(&own_folder))
            .map_err(|failure| Failure::new(format!("{}: {failure}", program.name)))?;
        if declaration(program).is_some() && declaration(program) == declaration(gossiping) {
            saved_in = Some(own_folder);
        }
        if program.output.as_ref().is_some_and(|shown| shown.trim_end() != printed.trim_end()) {
            return Err(Failure::new(format!("{} does not print what its page shows, but:\n{printed}", program.name)));
        }
    }
    processes::agree(&|| command(two_nodes))?;

    // The tutorial on gossip goes on with the struct and the file of the first one.
    let saved_in = saved_in.ok_or_else(|| Failure::new("the tutorials declare different structs"))?;
    let expected = gossiping.output.as_ref().ok_or_else(|| Failure::new("the tutorial on gossip shows no output"))?;
    let beside_the_file = || {
        let mut command = command(gossiping);
        command.current_dir(&saved_in);
        command
    };
    processes::gossip(&beside_the_file, expected)?;
    Ok(Verdict::Passed)
}

/// The line with which a program declares its struct.
fn declaration(program: &Program) -> Option<&str> {
    program.source.lines().find(|line| line.starts_with("fields! { struct"))
}

pub(crate) fn misuse() -> Checked {
    let (libraries, folder, mut wrong) = (libraries()?, scratch("misuse")?, Vec::new());
    let files = rust_files(&run::root().join(MISUSE))?;
    for file in &files {
        // A misuse may ask for a place, such as `derives.rs:11:21`.
        let mut command = rustc(&libraries);
        command.current_dir(run::root().join(MISUSE)).args(file.file_name());
        let said = run::complaint(command.args(["--emit=metadata", "--out-dir"]).arg(&folder))?;
        if let Err(why) = misuse::judge(&run::read(file)?, said.as_deref()) {
            println!("{}", said.unwrap_or_default());
            wrong.push(format!("{} {why}", file.display()));
        }
    }
    if !wrong.is_empty() {
        return Err(Failure::new(wrong.join("; ")));
    }
    Ok(Verdict::Covered(format!("{} programs", files.len())))
}

/// A build without optimisation takes generic code from its libraries, so only an optimised one shows what is compiled again.
pub(crate) fn compiled_once() -> Checked {
    let file = scratch("compiled-once")?.join("main.ll");
    let options =
        ["-Dwarnings", "-Copt-level=3", "-Cno-prepopulate-passes", "-Ccodegen-units=1", "--emit=llvm-ir", "-o"];
    run::run(rustc(&libraries()?).arg(EVERY_NODE_CALL).args(options).arg(&file))?;
    let lines = compiled_once::judge(&run::read(&file)?).map_err(Failure::new)?;
    Ok(Verdict::Covered(format!("{lines} lines of LLVM IR")))
}

/// Checks each project as a crate of its own, without the features that the workspace switches on.
pub(crate) fn dependencies() -> Checked {
    for Project { dependencies, programs } in projects()? {
        let folder = scratch("project")?;
        // The profile is that of our workspace, so that most dependencies are checked already.
        let head = "[workspace]\n[profile.dev]\ndebug = false\n[package]\nname = \"new-user\"\nedition = \"2024\"\n";
        run::write(&folder.join("Cargo.toml"), &format!("{head}[dependencies]\n{dependencies}"))?;
        // Without the tested versions, this would fail on the day that a dependency publishes something broken.
        run::copy(&run::root().join("Cargo.lock"), &folder.join("Cargo.lock"))?;
        run::write(&folder.join("src/main.rs"), &joined(&programs))?;
        let mut check = run::cargo(["check", "--target-dir"]);
        let said = run::printed(check.arg(run::target_dir()).arg("--color=never").current_dir(&folder))?;
        if said.lines().any(|line| line.starts_with("warning")) {
            return Err(Failure::new(format!("a new user's build prints a warning:\n{said}")));
        }
    }
    Ok(Verdict::Passed)
}

/// The programs that no page holds.
pub(crate) fn files() -> Result<Vec<PathBuf>, Failure> {
    Ok([
        rust_files(&run::root().join(MISUSE))?,
        [PRODUCT_SURFACE, EVERY_NODE_CALL].map(|file| run::root().join(file)).to_vec(),
    ]
    .concat())
}

fn projects() -> Result<[Project; 4], Failure> {
    let surface = Project {
        dependencies: markdown::dependencies(PRODUCT_SURFACE_DEPENDENCIES, &run::root()).expect("it names crdt-core"),
        programs: vec![Program {
            name: "product_surface".into(),
            source: run::read(&run::root().join(PRODUCT_SURFACE))?,
            runs: true,
            output: None,
        }],
    };
    let has_nodes = |program: &Program| program.source.contains("crdt_sync") && !program.source.contains("Documents");
    let (with_nodes, others): (Vec<_>, _) = programs_of_manual()?.into_iter().partition(has_nodes);
    let (joining, with_nodes) = with_nodes.into_iter().partition(|program| program.source.contains("Membership"));
    let [of_others, of_joining, of_nodes] = PAGES_WITH_MANIFESTS;
    Ok([project(of_others, others)?, project(of_joining, joining)?, project(of_nodes, with_nodes)?, surface])
}

fn project(page: &str, programs: Vec<Program>) -> Result<Project, Failure> {
    let blocks = markdown::code_blocks(&run::read(&run::root().join(page))?);
    let mut manifests = blocks.iter().filter(|block| block.language() == "toml");
    let dependencies = manifests.find_map(|block| markdown::dependencies(&block.text, &run::root()));
    let missing = || Failure::new(format!("{page} does not say how to depend on its crate"));
    Ok(Project { dependencies: dependencies.ok_or_else(missing)?, programs })
}

/// Each `rust` block of the manual.
fn programs_of_manual() -> Result<Vec<Program>, Failure> {
    let mut programs = Vec::new();
    for page in manual::pages()? {
        if CHECKED_ELSEWHERE.iter().any(|other| page == Path::new(other)) {
            continue;
        }
        let blocks = markdown::code_blocks(&run::read(&run::root().join(&page))?);
        let name = page.to_string_lossy().to_lowercase().replace(['/', '\\', '-', '.'], "_");
        for (at, block) in blocks.iter().enumerate().filter(|(_, block)| block.language() == "rust") {
            programs.push(Program {
                name: format!("{name}_{}", at + 1),
                source: markdown::program(&block.text),
                runs: !block.has_mark("no_run"),
                output: blocks.get(at + 1).filter(|next| next.has_mark("output")).map(|next| next.text.clone()),
            });
        }
    }
    Ok(programs)
}

/// The source of an executable that has each program as a module.
fn joined(programs: &[Program]) -> String {
    let (mut modules, mut arms) = (String::new(), String::new());
    for Program { name, source, .. } in programs {
        let run = "pub fn run_main() -> std::process::ExitCode { std::process::Termination::report(main()) }";
        modules += &format!("mod {name} {{\n{source}\n{run}\n}}\n");
        arms += &format!("Ok({name:?}) => {name}::run_main(),\n");
    }
    let choice = format!("match std::env::var({PROGRAM:?}).as_deref() {{\n{arms}_ => panic!(\"no such program\"),\n}}");
    format!("#![deny(warnings)]\n{modules}fn main() -> std::process::ExitCode {{\n{choice}\n}}\n")
}

/// The options that give rustc the libraries of the tests' build.
fn libraries() -> Result<Vec<String>, Failure> {
    let artifacts = Artifacts::of(&mut programs::build_tests())?;
    let mut options =
        Vec::from_iter(artifacts.library_folders().iter().map(|it| format!("-Ldependency={}", it.display())));
    for name in ["crdt_core", "crdt_sync", "serde", "serde_json", "tokio"] {
        options.push(format!("--extern={name}={}", artifacts.library(name)?.display()));
    }
    Ok(options)
}

fn rustc(libraries: &[String]) -> Command {
    let mut command = run::rustc();
    command.arg("--edition=2024").args(libraries);
    command
}

/// An empty folder. It stays afterwards, so that a failure can be looked at.
fn scratch(name: &str) -> Result<PathBuf, Failure> {
    let folder = run::target_dir().join("tmp/new-user").join(name);
    let cleared = if folder.exists() { std::fs::remove_dir_all(&folder) } else { Ok(()) };
    cleared.and_then(|()| std::fs::create_dir_all(&folder)).map_err(|error| Failure::file(&folder, &error))?;
    Ok(folder)
}

/// The Rust files of a folder, by name: at least one.
fn rust_files(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let entries = std::fs::read_dir(folder).map_err(|error| Failure::file(folder, &error))?;
    let mut files: Vec<PathBuf> = entries
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .collect();
    files.sort();
    if files.is_empty() {
        return Err(Failure::new(format!("{} holds no program", folder.display())));
    }
    Ok(files)
}
