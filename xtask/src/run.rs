//! Running other programs: each is printed before it runs, none reads from the
//! terminal, and a failure names the command line that failed.

use std::ffi::{OsStr, OsString};
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// Why a command of ours did not do what it promises, in words for the reader.
#[derive(Debug)]
pub(crate) struct Failure {
    message: String,
    is_timeout: bool,
}

pub(crate) type Outcome = Result<(), Failure>;

impl Failure {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), is_timeout: false }
    }

    /// Whether a process was killed at its deadline.
    pub(crate) fn is_timeout(&self) -> bool {
        self.is_timeout
    }

    /// A failure to read or write `path`.
    pub(crate) fn file(path: &Path, error: &std::io::Error) -> Self {
        Self::new(format!("{}: {error}", path.display()))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

/// Where the workspace is. Asked at run time first, as a tree may be moved
/// together with what was built in it.
pub(crate) fn root() -> PathBuf {
    let manifest = std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").into());
    Path::new(&manifest).parent().expect("xtask is a folder of the workspace").to_path_buf()
}

pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Where builds go: scratch copies and tools of ours live in folders of it, so
/// that `cargo clean` removes them too.
pub(crate) fn target_dir() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(folder) => root().join(folder),
        None => root().join("target"),
    }
}

/// The text of a file, or a failure that names it.
pub(crate) fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| Failure::file(path, &error))
}

/// Writes a file and the folders it needs.
pub(crate) fn write(path: &Path, text: &str) -> Outcome {
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder).map_err(|error| Failure::file(folder, &error))?;
    }
    std::fs::write(path, text).map_err(|error| Failure::file(path, &error))
}

pub(crate) fn copy(from: &Path, to: &Path) -> Outcome {
    std::fs::copy(from, to).map_err(|error| Failure::file(from, &error))?;
    Ok(())
}

/// Copies the sources, and leaves out version control and what was built or downloaded.
pub(crate) fn copy_sources(from: &Path, to: &Path) -> Outcome {
    const LEFT_OUT: [&str; 4] = [".git", "target", "node_modules", "corpus"];
    std::fs::create_dir_all(to).map_err(|error| Failure::file(to, &error))?;
    let entries = std::fs::read_dir(from).map_err(|error| Failure::file(from, &error))?;
    for entry in entries {
        let entry = entry.map_err(|error| Failure::file(from, &error))?;
        let name = entry.file_name();
        if LEFT_OUT.iter().any(|left_out| name == *left_out) {
            continue;
        }
        let (source, copy) = (entry.path(), to.join(&name));
        if source.is_dir() {
            copy_sources(&source, &copy)?;
        } else {
            self::copy(&source, &copy)?;
        }
    }
    Ok(())
}

/// Git, in the workspace.
pub(crate) fn git<A: AsRef<OsStr>>(arguments: impl IntoIterator<Item = A>) -> Command {
    let mut command = Command::new("git");
    command.args(arguments).current_dir(root());
    command
}

/// The cargo that runs us, in the workspace.
pub(crate) fn cargo<A: AsRef<OsStr>>(arguments: impl IntoIterator<Item = A>) -> Command {
    let program = std::env::var_os("CARGO").unwrap_or(OsString::from("cargo"));
    let mut command = Command::new(program);
    forget_xtask(command.args(arguments).current_dir(root()));
    command
}

/// The compiler that cargo uses, in the workspace.
pub(crate) fn rustc() -> Command {
    let mut command = Command::new(std::env::var_os("RUSTC").unwrap_or("rustc".into()));
    command.current_dir(root());
    command
}

/// Cargo for one of the workspaces under `xtask`.
pub(crate) fn cargo_of_tool(tool: &str, verb: &str) -> Command {
    let mut command = cargo([verb, "--quiet", "--locked", "--manifest-path", &format!("xtask/{tool}/Cargo.toml")]);
    command.env("CARGO_TARGET_DIR", target_dir().join(tool));
    command
}

/// Removes the variables that cargo has set for xtask. The build script of ring watches them, so passing them on would
/// rebuild all that depends on it, each time that somebody changes between `cargo xtask` and plain `cargo`.
pub(crate) fn forget_xtask(command: &mut Command) -> &mut Command {
    let is_about_xtask = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_about_xtask)) {
        command.env_remove(name);
    }
    command
}

/// Runs a command to its end, or to the deadline of this thread.
pub(crate) fn finish(command: &mut Command) -> Result<Output, Failure> {
    let child = command.stdin(Stdio::null()).spawn().map_err(|error| could_not_start(command, &error))?;
    crate::deadline::wait(child).map_err(|error| Failure {
        message: format!("`{}` did not end: {error}", spelled(command)),
        is_timeout: error.kind() == std::io::ErrorKind::TimedOut,
    })
}

fn capture(command: &mut Command) -> Result<Output, Failure> {
    finish(command.stdout(Stdio::piped()).stderr(Stdio::piped()))
}

/// Fails unless the command has succeeded, and then shows its standard error if that was captured.
fn successful(command: &Command, output: Output) -> Result<Output, Failure> {
    if output.status.success() {
        return Ok(output);
    }
    let message =
        format!("`{}` failed: {}\n{}", spelled(command), output.status, String::from_utf8_lossy(&output.stderr));
    Err(Failure::new(message.trim_end()))
}

/// Prints the command, runs it with our output, and fails if it fails.
pub(crate) fn run(command: &mut Command) -> Outcome {
    println!("$ {}", spelled(command));
    finish(command).and_then(|output| successful(command, output)).map(drop)
}

/// Like [`run`], but prints both outputs only at the end, and returns them.
pub(crate) fn printed(command: &mut Command) -> Result<String, Failure> {
    println!("$ {}", spelled(command));
    let output = capture(command)?;
    let said = String::from_utf8_lossy_owned([&output.stdout[..], &output.stderr].concat());
    print!("{said}");
    successful(command, output).map(|_| said)
}

/// Whether the command runs and succeeds; its output is not shown.
pub(crate) fn succeeds(command: &mut Command) -> bool {
    finish(command.stdout(Stdio::null()).stderr(Stdio::null())).is_ok_and(|output| output.status.success())
}

/// What the command prints on its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String, Failure> {
    let output = capture(command).and_then(|output| successful(command, output))?;
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

/// What the command says on its standard error if it fails; none if it succeeds.
pub(crate) fn complaint(command: &mut Command) -> Result<Option<String>, Failure> {
    let output = capture(command)?;
    Ok((!output.status.success()).then(|| String::from_utf8_lossy_owned(output.stderr)))
}

/// The command as one would type it.
pub(crate) fn spelled(command: &Command) -> String {
    let variables = command.get_envs().filter_map(|(name, value)| {
        // A long search path says nothing to the reader.
        let value = value.filter(|_| name != "PATH")?;
        Some(format!("{}={}", name.to_string_lossy(), quoted(&value.to_string_lossy())))
    });
    let program = Path::new(command.get_program());
    let program = program.file_name().unwrap_or(command.get_program()).to_string_lossy().into_owned();
    let arguments = command.get_args().map(|argument| quoted(&argument.to_string_lossy()));
    let words: Vec<String> = variables.chain([program]).chain(arguments).collect();
    words.join(" ")
}

fn quoted(word: &str) -> String {
    if word.is_empty() || word.contains(char::is_whitespace) { format!("'{word}'") } else { word.to_owned() }
}

pub(crate) fn could_not_start(command: &Command, error: &std::io::Error) -> Failure {
    Failure::new(format!("could not start `{}`: {error}", command.get_program().to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_spelled_as_one_would_type_it() {
        let mut command = Command::new("/usr/bin/cargo");
        command.args(["doc", "--flag", "two words"]).env("RUSTDOCFLAGS", "-D warnings");
        assert_eq!(spelled(&command), "RUSTDOCFLAGS='-D warnings' cargo doc --flag 'two words'");
    }

    #[test]
    fn a_failing_command_is_named() {
        let failure = run(&mut cargo(["no-such-subcommand"])).unwrap_err();
        assert!(failure.to_string().contains("cargo no-such-subcommand"));
    }

    #[test]
    fn a_missing_program_is_named() {
        let failure = run(&mut Command::new("no-such-program")).unwrap_err();
        assert!(failure.to_string().contains("no-such-program"));
    }
}
