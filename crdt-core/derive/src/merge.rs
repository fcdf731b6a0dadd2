//! `#[derive(Merge)]`. It merges a struct field by field, by value and by reference.

use proc_macro2::{Span, TokenStream, TokenTree};
use quote::{ToTokens as _, quote};
use syn::spanned::Spanned as _;
use syn::{Data, DeriveInput, Error, Ident, Result};

use crate::library;

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(name, "`Merge` needs a struct, as only you can say which of two variants wins"));
    };
    let library = library(input)?;

    // The bounds are on the types of the fields, and not on the parameters: a `Max<T>` merges, and its `T` does not.
    // The bounds for references have a binder, so a field that merges only by value is no error.
    let mut owned_bounds = Vec::new();
    let mut borrowed_bounds = Vec::new();
    for field in &data.fields {
        let part = &field.ty;
        if let Some(attribute) = field.attrs.iter().find(|attribute| attribute.path().is_ident("crdt")) {
            return Err(Error::new_spanned(attribute, "`Merge` merges every field, and takes no setting for one"));
        }

        if mentions(part.to_token_stream(), name) {
            // A bound on this field would depend on itself. Collections copy the values that they lack.
            borrowed_bounds.push(quote!(for<'__other> Self: ::core::clone::Clone));
        } else {
            let merge = located_at(part.span(), quote!(#library::Merge));
            owned_bounds.push(quote!(#part: #merge));
            borrowed_bounds.push(quote!(for<'__other> #part: #library::Merge<&'__other #part>));
        }
    }

    let (parameters, arguments, clause) = input.generics.split_for_impl();
    let declared = Vec::from_iter(clause.iter().flat_map(|clause| &clause.predicates));
    let members = Vec::from_iter(data.fields.members());

    // Unlike `||`, `|` goes on after the first field that has grown.
    Ok(quote! {
        #[automatically_derived]
        impl #parameters #library::Merge for #name #arguments where #(#declared,)* #(#owned_bounds,)* {
            fn merge(&mut self, __other: Self) -> bool {
                false #(| #library::Merge::merge(&mut self.#members, __other.#members))*
            }
        }

        #[automatically_derived]
        impl #parameters #library::Merge<&Self> for #name #arguments where #(#declared,)* #(#borrowed_bounds,)* {
            fn merge(&mut self, __other: &Self) -> bool {
                false #(| #library::Merge::merge(&mut self.#members, &__other.#members))*
            }
        }
    })
}

/// Makes the compiler report an error in these tokens at another place.
fn located_at(place: Span, tokens: TokenStream) -> TokenStream {
    let mut tokens = Vec::from_iter(tokens);
    for token in &mut tokens {
        token.set_span(token.span().located_at(place));
    }
    tokens.into_iter().collect()
}

/// Whether a type holds the struct of this name.
fn mentions(tokens: TokenStream, name: &Ident) -> bool {
    let mut follows_colon = false;
    tokens.into_iter().any(|token| {
        // After a path, the same name is that of another type.
        let is_qualified = std::mem::replace(&mut follows_colon, token.to_string() == ":");
        match token {
            TokenTree::Ident(ident) => !is_qualified && (ident == *name || ident == "Self"),
            TokenTree::Group(group) => mentions(group.stream(), name),
            TokenTree::Punct(_) | TokenTree::Literal(_) => false,
        }
    })
}
