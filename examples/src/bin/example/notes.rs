//! The pages of `cargo xtask demo` in a terminal, also offline. `docs/guides/rust/documents.md` explains the calls.

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use crdt_sync::app::*;
use serde::Deserialize;

const USAGE: &str = "usage: notes FOLDER [--offline] COMMAND
  login ADDRESS           with the address that the demo prints; fetches all pages
  sync                    sends all edits, and fetches all pages
  list
  show TITLE
  new TITLE
  add TITLE TEXT          appends a paragraph
  replace TITLE OLD NEW
  logout";

/// After this, a command goes on with what is on this device.
const PATIENCE: Duration = Duration::from_secs(10);

/// As in `examples/web/workspace/src/data/schema.ts`. Comments and boards are left out, and are kept all the same.
#[derive(Clone, Default, Crdt)]
struct Workspace {
    pages: Tree<Link>,
    #[crdt(unknown)]
    unknown: Document,
}

#[derive(Clone, Default, Crdt)]
struct Link {
    key: LwwRegister<String>,
    title: Text,
    #[crdt(unknown)]
    unknown: Document,
}

#[derive(Clone, Default, Crdt)]
struct Page {
    body: RichText,
    #[crdt(unknown)]
    unknown: Document,
}

#[derive(Deserialize)]
struct Settings {
    relay: String,
    workspace: String,
    token: String,
}

struct Notes {
    documents: Documents,
    workspace: Doc<Workspace>,
}

impl Notes {
    fn open(folder: &Path, is_offline: bool) -> Result<Self, Error> {
        let settings: Settings =
            serde_json::from_slice(&fs::read(folder.join("settings.json")).map_err(|_| "log in first")?)?;
        let relay = Endpoint::new(&settings.relay)?.fixed_token(settings.token);
        let documents = Documents::new(folder, (!is_offline).then_some(relay))?;
        let notes = Self { workspace: documents.open(&settings.workspace).wait()?, documents };
        notes.catch_up();
        Ok(notes)
    }

    /// Waits while the relay answers. The last line of each command tells how that has ended.
    fn catch_up(&self) {
        if self.documents.status_after(Status::Connecting).wait() == Status::Syncing {
            let _ = self.documents.synced(PATIENCE).wait();
        }
    }

    /// The depth, the title and the key of each page.
    fn outline(&self) -> Vec<(usize, String, String)> {
        self.workspace.read(|workspace| {
            let row = |(id, depth)| {
                let link: &Link = workspace.pages().get(id)??;
                Some((depth, link.title().to_string(), link.key().get()?.clone()))
            };
            workspace.pages().descendants(Parent::Root).filter_map(row).collect()
        })
    }

    fn fetch(&self, key: &str) -> Result<Doc<Page>, Error> {
        self.documents.open(&format!("{}/{key}", self.workspace.name())).wait().inspect(|_| self.catch_up())
    }

    fn page(&self, title: &str) -> Result<Doc<Page>, Error> {
        self.fetch(&self.outline().into_iter().find(|row| row.1 == title).ok_or("there is no page with this title")?.2)
    }

    fn run(&self, command: &[&str]) -> Result<(), Error> {
        match *command {
            ["login", _] | ["sync"] => self.outline().iter().try_for_each(|(.., key)| self.fetch(key).map(drop)),
            ["list"] => self.outline().iter().try_for_each(|(depth, title, _)| say(&("  ".repeat(*depth) + title))),
            ["show", title] => say(&self.page(title)?.read(|page| page.body().main().text().to_string())),
            ["new", title] => {
                self.workspace.try_edit(|workspace, now| add_page(&mut workspace.pages(), now, title)).wait()
            }
            ["add", title, text] => self.page(title)?.edit(|page, _| append(&mut page.body(), text)).wait(),
            ["replace", title, old, new] => {
                self.page(title)?.try_edit(|page, _| replace(&mut page.body(), old, new)).wait()
            }
            _ => Err(USAGE.into()),
        }
    }
}

fn add_page(pages: &mut crdt_core::Edit<'_, Tree<Link>>, now: Timestamp, title: &str) -> Result<(), Error> {
    let id = pages.create(Parent::Root, pages.view().map_or(0, |pages| pages.child_count(Parent::Root)))?;
    let mut link = pages.at(id).ok_or("the page is gone")?;
    link.key().write(now, ReplicaId::random().to_string());
    link.title().push(title);
    Ok(())
}

fn append(body: &mut crdt_core::Edit<'_, RichText>, text: &str) {
    let end = body.main().view().text().len();
    body.main().insert(end, &if end == 0 { text.to_owned() } else { format!("\n{text}") });
}

/// The new words get the formats and the comments of the old ones.
fn replace(body: &mut crdt_core::Edit<'_, RichText>, old: &str, new: &str) -> Result<(), Error> {
    let text = body.main().view().text().to_string();
    let start = text.split_once(old).ok_or("the page does not have these words")?.0.chars().count();
    body.main().splice(start..start + old.chars().count(), new);
    Ok(())
}

/// What others wrote must not steer the terminal.
fn say(text: &str) -> Result<(), Error> {
    Ok(writeln!(io::stdout(), "{}", text.replace(|letter: char| letter.is_control() && letter != '\n', " "))?)
}

fn run(arguments: &[&str]) -> Result<(), Error> {
    let (folder, is_offline, command) = match arguments {
        [folder, "--offline", command @ ..] => (Path::new(folder), true, command),
        [folder, command @ ..] => (Path::new(folder), false, command),
        [] => return Err(USAGE.into()),
    };
    if let ["login", address] = command {
        let request =
            ureq::get(format!("{}/settings.json", address.trim_end_matches('/'))).config().proxy(None).build();
        let settings = request.call().and_then(|mut answer| answer.body_mut().read_to_vec());
        fs::create_dir_all(folder)?;
        fs::write(folder.join("settings.json"), settings.map_err(|error| Error::new(ErrorKind::Offline, error))?)?;
    }
    let notes = Notes::open(folder, is_offline)?;
    if command != ["logout"] {
        notes.run(command)?;
        notes.catch_up();
        return say(&format!("({}; unsent documents: {})", notes.documents.status(), notes.documents.unsent().len()));
    }
    match notes.documents.logout().wait()? {
        Removal::Done => Ok(fs::remove_file(folder.join("settings.json"))?),
        _ => Err("some edits are unsent: sync first".into()),
    }
}

pub(crate) fn main() -> ExitCode {
    let arguments = Vec::from_iter(crate::arguments());
    let Err(error) = run(&Vec::from_iter(arguments.iter().map(String::as_str))) else { return ExitCode::SUCCESS };
    let _ = writeln!(io::stderr(), "{error}");
    ExitCode::FAILURE
}
