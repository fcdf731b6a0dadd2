//! Finds the page of the API docs for a name that the manual writes as code.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::run::{self, Failure};

/// Where the API docs lie in the site.
pub(super) const RUST: &str = "api/rust";
pub(super) const JAVASCRIPT: &str = "api/javascript";

pub(super) const PAGE: &str = "# API documentation

- [`crdt-core`](rust/crdt_core/index.html) has the data types. Begin with [`textbook`](rust/crdt_core/textbook/index.html).
- [`crdt-sync`](rust/crdt_sync/index.html) has replication, stores and the relay. Begin with [`service`](rust/crdt_sync/service/index.html) or [`app`](rust/crdt_sync/app/index.html).
- [`crdt-wasm`](javascript/index.html) is the npm package.
";

/// The paths of the items' pages from the root of the site, by the items' names.
#[derive(Default)]
pub(super) struct Api {
    pub(super) rust: BTreeMap<String, String>,
    pub(super) javascript: BTreeMap<String, String>,
    site: PathBuf,
}

impl Api {
    pub(super) fn read(site: &Path) -> Result<Self, Failure> {
        let mut api = Self { site: site.to_owned(), ..Self::default() };
        for name in ["crdt_core", "crdt_sync"] {
            let list = run::read(&site.join(RUST).join(name).join("all.html"))?;
            let files = list.split("<li><a href=\"").filter_map(|rest| rest.split('"').next());
            // Names in lower case are mostly those of methods and settings, which a function may share by chance.
            for file in files.filter(|file| name_of(file).starts_with(char::is_uppercase)) {
                keep_shortest(&mut api.rust, format!("{RUST}/{name}/{file}"));
            }
        }
        for kind in ["classes", "functions", "interfaces", "types"] {
            let folder = site.join(JAVASCRIPT).join(kind);
            for file in std::fs::read_dir(&folder).map_err(|error| Failure::file(&folder, &error))?.flatten() {
                keep_shortest(&mut api.javascript, format!("{JAVASCRIPT}/{kind}/{}", file.file_name().display()));
            }
        }
        Ok(api)
    }

    /// Takes `OrSet<T>`, `Node::read` and `createDoc()`. Many types have one name in both languages, so the page decides.
    pub(super) fn find(&self, code: &str, is_about_javascript: bool) -> Option<String> {
        let name = code.split(['<', '(']).next()?;
        if let Some((owner, member)) = name.split_once("::") {
            let page = self.rust.get(owner)?;
            let html = run::read(&self.site.join(page)).unwrap_or_default();
            let mut anchors =
                ["method", "tymethod", "variant", "structfield"].map(|kind| format!("{kind}.{member}")).into_iter();
            let anchor = anchors.find(|anchor| html.contains(&format!("id=\"{anchor}\"")));
            return Some(anchor.map_or_else(|| page.clone(), |anchor| format!("{page}#{anchor}")));
        }
        let is_camel_case = name.starts_with(char::is_lowercase) && name.contains(char::is_uppercase);
        if is_about_javascript || is_camel_case { &self.javascript } else { &self.rust }.get(name).cloned()
    }
}

/// Both tools name a file like `struct.OrSet.html`.
fn name_of(file: &str) -> &str {
    file.rsplit('.').nth(1).unwrap_or_default()
}

/// Of the items with one name, users mostly mean the one that is least nested.
fn keep_shortest(pages: &mut BTreeMap<String, String>, page: String) {
    let known = pages.entry(name_of(&page).to_owned()).or_insert_with(|| page.clone());
    if (page.len(), &page) < (known.len(), known) {
        *known = page;
    }
}
