//! `#[derive(Crdt)]`. It checks a struct and hands its fields to the code behind `crdt_core::fields!`, so both give the same bytes.

use proc_macro2::TokenStream;
use quote::quote;
use syn::ext::IdentExt as _;
use syn::{Data, DataStruct, DeriveInput, Error, Fields, Ident, LitStr, Result, Type};

use crate::library;

/// Validates a struct, and returns the call of `fields!` that implements it. Exactly one field must be marked
/// `#[crdt(unknown)]`, and no two of the others may have the same stored name.
pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let Data::Struct(DataStruct { fields: Fields::Named(fields), .. }) = &input.data else {
        return Err(Error::new_spanned(&input.ident, "`Crdt` needs a struct with named fields"));
    };
    if !input.generics.params.is_empty() {
        return Err(Error::new_spanned(&input.generics, "`Crdt` takes no generic parameters"));
    }

    let mut unknown = None;
    let mut names = Vec::new();
    let mut known = Vec::new();
    for (field, ident) in fields.named.iter().filter_map(|field| Some((field, field.ident.as_ref()?))) {
        let Some(name) = stored_name(field, ident)? else {
            if unknown.replace(ident).is_some() {
                return Err(Error::new_spanned(ident, "only one field can be `#[crdt(unknown)]`"));
            }
            continue;
        };
        if names.contains(&name.value()) {
            return Err(Error::new(name.span(), format!("another field is stored as {:?}", name.value())));
        }
        names.push(name.value());
        let docs = field.attrs.iter().filter(|attribute| attribute.path().is_ident("doc"));
        let store = &field.ty;
        check_type(store)?;
        known.push(quote!(#(#docs)* #ident (#name): #store as #store));
    }

    let unknown = unknown.ok_or_else(|| {
        Error::new_spanned(
            &input.ident,
            "add `#[crdt(unknown)] unknown: Document`, which keeps the fields that newer programs write",
        )
    })?;

    // `@store` selects the internal rule of `fields!` that implements a struct which is declared already.
    let library = library(input)?;
    let name = &input.ident;
    Ok(quote!(#library::fields!(@store #name, #unknown, #(#known),*);))
}

/// Returns the name of a field in the encoded data: its identifier, or its `rename`. Returns `None` for the field
/// marked `unknown`, which holds the data of all fields that the struct does not declare.
fn stored_name(field: &syn::Field, ident: &Ident) -> Result<Option<LitStr>> {
    let mut name = Some(LitStr::new(&ident.unraw().to_string(), ident.span()));
    let mut is_set = false;
    for attribute in field.attrs.iter().filter(|attribute| attribute.path().is_ident("crdt")) {
        attribute.parse_nested_meta(|setting| {
            // A field takes one setting at most, so a second one falls through to the error.
            let is_first = !std::mem::replace(&mut is_set, true);
            name = match setting.path.get_ident() {
                Some(key) if is_first && key == "rename" => Some(setting.value()?.parse()?),
                Some(key) if is_first && key == "unknown" => None,
                _ => return Err(setting.error("a field takes either `rename = \"name\"` or `unknown`")),
            };
            Ok(())
        })?;
    }

    match name {
        Some(name) if name.value() == "$voters" => {
            Err(Error::new(name.span(), "crdt-sync keeps the voters under this name"))
        }
        name => Ok(name),
    }
}

/// Refuses the two types that merge by themselves and are most often taken for fields. The compiler would report each of
/// their uses in the generated code.
fn check_type(store: &Type) -> Result<()> {
    let Type::Path(path) = store else { return Ok(()) };
    let advice = match path.path.segments.last() {
        Some(last) if last.ident == "Causal" => {
            "a `Causal` cannot be a field: write its content alone, such as `OrSet<String>`, as the whole struct lives in one `Causal`"
        }
        Some(last) if last.ident == "VersionVector" => {
            "a `VersionVector` cannot be a field: write `GCounter`, which also keeps a count for each replica"
        }
        _ => return Ok(()),
    };
    Err(Error::new_spanned(store, advice))
}
