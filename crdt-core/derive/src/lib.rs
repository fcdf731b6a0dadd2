//! The derives of crdt-core: `Crdt` and `Merge`.
#![forbid(unsafe_code)]

mod crdt;
mod merge;

use syn::{DeriveInput, Error, LitStr, Path, Result, parse_macro_input, parse_quote};

/// The macro lives in the crate `crdt-core-derive`.
#[proc_macro_derive(Crdt, attributes(crdt))]
pub fn derive_crdt(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    crdt::expand(&parse_macro_input!(input)).unwrap_or_else(Error::into_compile_error).into()
}

/// The macro lives in the crate `crdt-core-derive`.
#[proc_macro_derive(Merge, attributes(crdt))]
pub fn derive_merge(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    merge::expand(&parse_macro_input!(input)).unwrap_or_else(Error::into_compile_error).into()
}

/// Where crdt-core is.
fn library(input: &DeriveInput) -> Result<Path> {
    let mut library = parse_quote!(::crdt_core);
    for attribute in input.attrs.iter().filter(|attribute| attribute.path().is_ident("crdt")) {
        attribute.parse_nested_meta(|setting| {
            if !setting.path.is_ident("crate") {
                return Err(setting.error("a struct takes only `crate = \"path\"`"));
            }
            library = setting.value()?.parse::<LitStr>()?.parse()?;
            Ok(())
        })?;
    }
    Ok(library)
}
