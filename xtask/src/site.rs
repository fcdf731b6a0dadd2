//! `cargo xtask docs`: builds the manual as a site with search, beside the API docs of the crates and of the npm package.
//!
//! mdBook, rustdoc and TypeDoc do the work. The pages are written for the repository, so [`page`] adapts a copy of each.

mod api;
mod page;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict};
use crate::wasm::Build;
use crate::{lints, manual, setup, tools, wasm, web};
use api::Api;

/// It lists the pages in the order of the sidebar.
const SUMMARY: &str = "docs/SUMMARY.md";

pub(crate) fn docs(arguments: &[String]) -> Outcome {
    if !arguments.is_empty() {
        return Err(Failure::new("docs takes no arguments"));
    }
    setup::ensure(&[setup::NODE])?;
    setup::tool(&tools::MDBOOK)?;
    if !wasm::package().join("dist/index.d.ts").exists() {
        web::build(Build::Fast)?;
    }
    build()?;
    println!("Open {}", folder().join("site/index.html").display());
    Ok(())
}

/// Needs mdBook, and the package's declarations.
pub(crate) fn build() -> Checked {
    let (folder, settings) = (folder(), run::root().join("xtask/site"));
    if folder.exists() {
        std::fs::remove_dir_all(&folder).map_err(|error| Failure::file(&folder, &error))?;
    }
    let sources = folder.join("src");
    lints::documentation()?;
    run::copy_sources(&run::target_dir().join("doc"), &sources.join(api::RUST))?;
    wasm::install(&settings)?;
    let mut typedoc = Command::new("node");
    typedoc.args(["node_modules/typedoc/bin/typedoc", "--out"]).arg(sources.join(api::JAVASCRIPT));
    run::run(typedoc.current_dir(&settings))?;

    let (api, pages) = (Api::read(&sources)?, manual::pages()?);
    let mut linked = 0;
    for path in &pages {
        linked += page::write(path, &api, &sources)?;
    }
    run::write(&sources.join("SUMMARY.md"), &summary(&run::read(&run::root().join(SUMMARY))?, &pages)?)?;
    run::write(&sources.join("api/README.md"), api::PAGE)?;
    run::copy(&settings.join("book.toml"), &folder.join("book.toml"))?;

    run::run(Command::new(tools::MDBOOK.package).args(["build", "--dest-dir", "site"]).current_dir(&folder))?;
    Ok(Verdict::Covered(format!("{} pages, with {linked} links into the API docs", pages.len())))
}

fn folder() -> PathBuf {
    run::target_dir().join("docs")
}

/// The same list with paths from the root. mdBook builds only the pages that it names, so a missing one is an error.
fn summary(list: &str, pages: &[PathBuf]) -> Result<String, Failure> {
    let list = list.replace("](", "](docs/").replace("](docs/../", "](");
    let is_listed = |page: &&PathBuf| {
        *page == Path::new(SUMMARY) || list.contains(&format!("]({})", page.to_string_lossy().replace('\\', "/")))
    };
    match pages.iter().find(|page| !is_listed(page)) {
        Some(page) => Err(Failure::new(format!("{SUMMARY} does not list {}", page.display()))),
        None => Ok(list + "\n---\n\n[API documentation](api/README.md)\n[Contents](docs/SUMMARY.md)\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_must_list_each_page() {
        let (list, pages) = ("[A](../README.md)\n- [B](types/B.md)\n", ["README.md", "docs/types/B.md", "docs/C.md"]);
        let pages = pages.map(PathBuf::from);
        assert!(summary(list, &pages[..2]).unwrap().starts_with("[A](README.md)\n- [B](docs/types/B.md)\n"));
        assert!(summary(list, &pages).is_err());
    }
}
