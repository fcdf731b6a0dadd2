//! Prints the public API of the libraries in the current folder, one fact a line. A program that compiled against one
//! version compiles against another if no line is gone. With `--shown`, it leaves out the items that are `#[doc(hidden)]`.
//! With `--roots`, it prints instead the names that the docs show at the root of each library, apart from modules.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::Path;
use std::process::{Command, Stdio};

use public_api::tokens::Token;
use public_api::{Builder, PublicItem};
use rustdoc_types::{Attribute, Crate, Id, Item, ItemEnum, ItemKind, StructKind, Type, VariantKind};
use serde_json::Value;

const LIBRARIES: [&str; 2] = ["crdt-core", "crdt-sync"];
const AS_RUSTDOC: &str = "API_AS_RUSTDOC";

/// No program on a stable compiler can name these.
const UNSTABLE_TRAITS: [&str; 4] = ["Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"];

type Fallible<T> = Result<T, Box<dyn Error>>;

fn main() -> Fallible<()> {
    // Rustdoc writes JSON only with this variable. If cargo saw it, it would compile all dependencies again.
    if std::env::var_os(AS_RUSTDOC).is_some() {
        let status = Command::new("rustdoc").args(std::env::args_os().skip(1)).env("RUSTC_BOOTSTRAP", "1").status()?;
        std::process::exit(status.code().unwrap_or(1));
    }
    let mut doc = Command::new("cargo");
    doc.args(["doc", "--locked", "--workspace", "--all-features", "--no-deps", "--lib"]);
    doc.env("RUSTDOC", std::env::current_exe()?).env(AS_RUSTDOC, "1");
    let only_shown = std::env::args().any(|argument| argument == "--shown");
    let hidden_items = if only_shown { "" } else { "--document-hidden-items" };
    output(doc.env("RUSTDOCFLAGS", format!("-Zunstable-options --output-format=json {hidden_items}")))?;

    let metadata = output(Command::new("cargo").args(["metadata", "--no-deps", "--format-version=1"]))?;
    let metadata: Value = serde_json::from_slice(&metadata)?;
    let folder = Path::new(metadata["target_directory"].as_str().ok_or("cargo names no target folder")?).join("doc");
    let only_roots = std::env::args().any(|argument| argument == "--roots");
    let mut lines = BTreeSet::new();
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let Some(name) = package["name"].as_str().filter(|name| LIBRARIES.contains(name)) else { continue };
        let json = folder.join(name.replace('-', "_")).with_extension("json");
        if only_roots {
            lines.extend(root_names(&json)?.iter().map(|shown| format!("{name} {shown}")));
        } else {
            lines.extend(features(name, package));
            lines.extend(items(&json)?);
        }
    }
    lines.iter().for_each(|line| println!("{line}"));
    Ok(())
}

fn output(command: &mut Command) -> Fallible<Vec<u8>> {
    let output = command.stderr(Stdio::inherit()).output()?;
    if output.status.success() { Ok(output.stdout) } else { Err(format!("{command:?} failed").into()) }
}

/// Each feature, and each other one of the package that it switches on.
fn features(name: &str, package: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    for (feature, implied) in package["features"].as_object().into_iter().flatten() {
        lines.push(format!("feature {name}/{feature}"));
        let implied = implied.as_array().into_iter().flatten().filter_map(Value::as_str);
        let own = implied.filter(|other| !other.contains([':', '/']));
        lines.extend(own.map(|other| format!("feature {name}/{feature} implies {other}")));
    }
    lines
}

/// The names that the docs show at the root of a library, apart from modules and crates.
fn root_names(json: &Path) -> Fallible<Vec<String>> {
    let library: Crate = serde_json::from_slice(&std::fs::read(json)?)?;
    let ItemEnum::Module(root) = &library.index[&library.root].inner else {
        return Err("the root is no module".into());
    };
    let is_module = |id: Id| library.paths.get(&id).is_some_and(|summary| summary.kind == ItemKind::Module);

    let mut names = Vec::new();
    for item in root.items.iter().map(|id| &library.index[id]).filter(|item| !is_hidden(item)) {
        match &item.inner {
            ItemEnum::Module(_) | ItemEnum::ExternCrate { .. } => {}
            ItemEnum::Use(import) if import.is_glob => {
                return Err(format!("name the exports of {}, so that they can be counted", import.source).into());
            }
            ItemEnum::Use(import) if import.id.is_some_and(is_module) => {}
            ItemEnum::Use(import) => names.push(import.name.clone()),
            _ => names.extend(item.name.clone()),
        }
    }
    Ok(names)
}

fn is_hidden(item: &Item) -> bool {
    item.attrs.iter().any(|attribute| matches!(attribute, Attribute::Other(text) if text.contains("doc(hidden)")))
}

fn items(json: &Path) -> Fallible<Vec<String>> {
    let api = Builder::from_rustdoc_json(json).omit_blanket_impls(true).include_function_parameter_names(false).build();
    let api = api.map_err(|error| format!("{error}: update public-api in xtask/api to suit this rustdoc"))?;
    let library: Crate = serde_json::from_slice(&std::fs::read(json)?)?;
    let (mut lines, paths) = (Vec::new(), paths_of_types(api.items(), &library));
    for item in api.items() {
        let parent = item.parent_id().and_then(|id| library.index.get(&id)).map(|parent| &parent.inner);
        let is_in_trait_impl = matches!(parent, Some(ItemEnum::Impl(block)) if block.trait_.is_some());
        let is_promise = match &library.index[&item.id()].inner {
            // The line of the `impl` stands for its methods.
            ItemEnum::Function(_) => !is_in_trait_impl,
            ItemEnum::Impl(block) => {
                !block.is_negative && !item.tokens().any(|token| UNSTABLE_TRAITS.contains(&token.text()))
            }
            _ => true,
        };
        if is_promise {
            let line = spell(item);
            lines.extend(closed(&library, item.id()).map(|members| format!("{line} {members}")));
            // A method is listed only under the shortest path of its type, which a new re-export may change.
            if let Some(ItemEnum::Impl(block)) = parent
                && let Type::ResolvedPath(of) = &block.for_
                && let Some(all) = paths.get(&of.id)
                && let Some(listed) = all.iter().filter(|path| line.contains(*path)).max_by_key(|path| path.len())
            {
                lines.extend(all.iter().map(|path| line.replacen(listed, path, 1)));
            }
            lines.push(line);
        }
    }
    Ok(lines)
}

/// All paths under which each struct and enum is public.
fn paths_of_types<'a>(items: impl Iterator<Item = &'a PublicItem>, library: &Crate) -> BTreeMap<Id, Vec<String>> {
    let mut paths = BTreeMap::<Id, Vec<String>>::new();
    for item in items.filter(|item| matches!(library.index[&item.id()].inner, ItemEnum::Struct(_) | ItemEnum::Enum(_)))
    {
        let line = spell(item);
        let path = line.split([' ', '<', '(']).find(|word| word.starts_with("crdt_"));
        paths.entry(item.id()).or_default().extend(path.map(str::to_owned));
    }
    paths
}

/// An item under its full path. The types that it mentions lose theirs, as these lead through private modules.
fn spell(item: &PublicItem) -> String {
    let tokens: Vec<&Token> = item.tokens().collect();
    let is_module = |at: usize| {
        tokens[at].text().starts_with(char::is_lowercase) && tokens.get(at + 1).is_some_and(|next| next.text() == "::")
    };
    let mut keeps_path = tokens.iter().any(|token| token.text() == "pub");
    let (mut line, mut at) = (String::new(), 0);
    while at < tokens.len() {
        if is_module(at) && !keeps_path {
            at += 2;
            continue;
        }
        keeps_path &= !["<", "(", ":", "="].contains(&tokens[at].text());
        line.push_str(tokens[at].text());
        at += 1;
    }
    line
}

/// The members of an item to which nothing can be added: a program may match, build or implement exactly these.
fn closed(library: &Crate, id: Id) -> Option<String> {
    let item = &library.index[&id];
    if item.attrs.contains(&Attribute::NonExhaustive) {
        return None;
    }
    let is_required = |id: &Id| match &library.index[id].inner {
        ItemEnum::Function(function) => !function.has_body,
        ItemEnum::AssocConst { value, .. } => value.is_none(),
        _ => true,
    };
    let (verb, members) = match &item.inner {
        ItemEnum::Enum(inner) => ("has only", inner.variants.clone()),
        ItemEnum::Struct(inner) => match &inner.kind {
            StructKind::Plain { fields, has_stripped_fields: false } => ("has only", fields.clone()),
            StructKind::Unit => ("has only", Vec::new()),
            _ => return None,
        },
        ItemEnum::Variant(inner) => match &inner.kind {
            VariantKind::Struct { fields, .. } => ("has only", fields.clone()),
            VariantKind::Plain => ("has only", Vec::new()),
            VariantKind::Tuple(_) => return None,
        },
        ItemEnum::Trait(inner) => {
            let verb = if inner.is_dyn_compatible { "is dyn compatible and requires only" } else { "requires only" };
            (verb, inner.items.iter().copied().filter(is_required).collect())
        }
        _ => return None,
    };
    let shown = members.iter().filter(|id| !is_hidden(&library.index[id]));
    let names: BTreeSet<&str> = shown.filter_map(|id| library.index[id].name.as_deref()).collect();
    Some(format!("{verb} {{{}}}", Vec::from_iter(names).join(", ")))
}
