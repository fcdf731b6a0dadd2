//! The command line.

use std::path::PathBuf;

use clap::{Arg, ArgAction, Command, value_parser};

pub(crate) const USAGE: &str = "\
usage: crdt-relay [CONFIG.toml]             runs the relay
       crdt-relay --check [CONFIG.toml]     checks the configuration, with its certificates and keys
       crdt-relay --id [CONFIG.toml]        prints the id of the relay, for the list of voters
       crdt-relay voters replace ID [--config CONFIG.toml]
                                            makes this data folder that of the voter ID, which is gone for good
       crdt-relay documents COMMAND … [--config CONFIG.toml]
                  list                      lists id, size in bytes, time since the last change, and name
                  export DOCUMENT FILE      writes a document to a new file and its checksum to FILE.sha256
                  export DOCUMENT FILE --hidden
                                            also writes what no reader sees, such as overruled values
                  delete-for-good DOCUMENT  deletes a document so that nobody can bring it back, or use its name again
                  drop-copy DOCUMENT        removes this store's copy, which a client, a peer or `restore` can bring back
                  check [DOCUMENT]          checks one document, or all, for damage
                  rescue DOCUMENT           sets a damaged document aside, and starts an empty one that peers fill
                  salvage DOCUMENT FILE     after that, adds the intact entries of the damaged FILE that no peer had
                  rebuild                   sets a damaged store aside, and copies its intact documents to a new one
                  backup FILE               writes all documents to a new file
                  restore FILE [DOCUMENT]   adds the documents of a backup that the relay lacks: one, or all
                  restore FILE DOCUMENT --as NAME
                                            adds one of them under another name
                  restore FILE --deletions  deletes for good what was deleted for good when the backup was made

DOCUMENT is the name or the id of a document. The FILE - is the standard input or output.

Without CONFIG.toml, the relay listens on 127.0.0.1:8787, stores documents in ./crdt-relay-data, and accepts every
client on this computer.

Each setting has an environment variable, which overrides the file: CRDT_RELAY__ADDRESS, CRDT_RELAY__LOG__LEVEL, …

Signals: SIGTERM and SIGINT shut the relay down properly. SIGHUP reloads tokens, certificates and limits.";

/// Builds the parser for the commands that `USAGE` lists. The help of clap is turned off, as the caller prints `USAGE`
/// for `--help` and for every mistake.
pub(crate) fn grammar() -> Command {
    let config = |name| Arg::new(name).value_parser(value_parser!(PathBuf));
    let flag = |name, short| Arg::new(name).long(name).short(short).action(ArgAction::SetTrue).exclusive(true);
    // `--check` and `--id` stand alone, and take the configuration file as an optional value.
    let mode = |name| config(name).long(name).num_args(0..=1).allow_hyphen_values(true).exclusive(true);
    let run = Arg::new("run").value_parser(|file: &str| (file != "-").then(|| PathBuf::from(file)).ok_or("no file"));

    // The name of a document may begin with a hyphen.
    let [document, file] = ["document", "file"].map(|name| Arg::new(name).required(true).allow_hyphen_values(true));
    let name = Arg::new("as").long("as").allow_hyphen_values(true).requires("document");
    let deletions = Arg::new("deletions").long("deletions").action(ArgAction::SetTrue).conflicts_with("document");
    let hidden = Arg::new("hidden").long("hidden").action(ArgAction::SetTrue);
    let documents = Command::new("documents")
        .subcommand_required(true)
        .arg(config("config").long("config").allow_hyphen_values(true).global(true))
        .subcommand(Command::new("list"))
        .subcommand(Command::new("export").args([&document, &file, &hidden]))
        .subcommands(["delete", "delete-for-good", "drop-copy"].map(|name| Command::new(name).arg(&document)))
        .subcommand(Command::new("rescue").arg(&document))
        .subcommand(Command::new("salvage").args([&document, &file]))
        .subcommand(Command::new("rebuild"))
        .subcommand(Command::new("backup").arg(&file))
        .subcommand(Command::new("restore").args([file, document.clone().required(false), name, deletions]))
        .subcommand(Command::new("check").arg(document.required(false)));

    let replace = Command::new("replace").arg(Arg::new("voter").required(true)).arg(config("config").long("config"));
    Command::new("crdt-relay")
        .disable_help_flag(true)
        .disable_help_subcommand(true)
        .args_conflicts_with_subcommands(true)
        .args([flag("help", 'h'), flag("version", 'V'), mode("check"), mode("id"), run])
        .subcommand(documents)
        .subcommand(Command::new("voters").subcommand_required(true).subcommand(replace))
}
