//! Lets an editor explain and complete the attributes that only the generators read.
//!
//! rust-analyzer follows a token into the macro's expansion, and describes what it names there. So
//! the expansion gets a documented item for each attribute, and each written name refers to one.

use doudou_build::ATTRIBUTES;
use doudou_build::syntax::attribute_table::Spec;
use doudou_build::syntax::{JOB_ATTRIBUTES, ident_text, table_attributes};
use proc_macro2::{Delimiter, Ident, Span, TokenStream, TokenTree};
use quote::quote;

/// The attributes of Rust that a trait often has. The editor explains these itself.
const BUILT_IN: [&str; 6] = ["allow", "cfg", "cfg_attr", "deprecated", "doc", "expect"];

/// Explains the attributes in a `#[service]` trait. Unknown names are included, because the editor
/// can complete only those that the expansion has.
pub(crate) fn service(item: TokenStream) -> TokenStream {
    explain(ATTRIBUTES, || names_in_trait(item))
}

/// Explains the attributes in a `#[jobs]` trait.
pub(crate) fn jobs(item: TokenStream) -> TokenStream {
    explain(JOB_ATTRIBUTES, || names_in_trait(item))
}

/// Explains the items of each `#[dd(…)]` in a struct or an enum.
pub(crate) fn table(item: TokenStream) -> TokenStream {
    explain(table_attributes::ATTRIBUTES, || {
        let lists = attributes(item).into_iter().filter(|(name, _)| name == "dd");
        lists.flat_map(|(_, arguments)| item_names(arguments)).collect()
    })
}

/// Returns an item in which each of the `written` names refers to its description in `specs`.
/// The compiler gets nothing.
fn explain<T>(specs: &[Spec<T>], written: impl FnOnce() -> Vec<Ident>) -> TokenStream {
    if !crate::host::is_editor() {
        return TokenStream::new();
    }

    let descriptions = specs.iter().map(|spec| {
        let name = raw(spec.name, Span::call_site());
        let docs = format!("{}\n\n```text\n{}\n```", spec.doc, spec.form);
        quote!(#[doc = #docs] pub enum #name {})
    });
    // These are types, because the editor reports an unknown name anywhere else as an error.
    let uses = written().into_iter().map(|name| raw(&ident_text(&name), name.span()));
    quote! {
        #[allow(warnings)]
        const _: () = {
            mod attribute { #(#descriptions)* }
            #(let _: attribute::#uses;)*
        };
    }
}

/// Makes an identifier of a name that may be a keyword, such as `type`.
fn raw(name: &str, span: Span) -> Ident {
    let mut ident = syn::parse_str(name)
        .or_else(|_| syn::parse_str(&format!("r#{name}")))
        .unwrap_or_else(|_| Ident::new("unknown", span));
    ident.set_span(span);
    ident
}

fn names_in_trait(item: TokenStream) -> Vec<Ident> {
    let names = attributes(item).into_iter().map(|(name, _)| name);
    names.filter(|name| !BUILT_IN.iter().any(|built_in| name == built_in)).collect()
}

/// Lists the attributes at any depth of an item, each as its name and the tokens in its parentheses.
/// It reads tokens, because an item that is being typed often can't be parsed.
fn attributes(item: TokenStream) -> Vec<(Ident, TokenStream)> {
    let mut found = Vec::new();
    let mut follows_hash = false;
    for token in item {
        if let TokenTree::Group(group) = &token {
            if follows_hash && group.delimiter() == Delimiter::Bracket {
                found.extend(attribute(group.stream()));
            } else {
                found.extend(attributes(group.stream()));
            }
        }
        follows_hash = matches!(&token, TokenTree::Punct(punct) if punct.as_char() == '#');
    }
    found
}

/// Reads the tokens between `#[` and `]`. Returns `None` for a path or an assignment.
fn attribute(contents: TokenStream) -> Option<(Ident, TokenStream)> {
    let mut tokens = contents.into_iter();
    match (tokens.next()?, tokens.next()) {
        (TokenTree::Ident(name), None) => Some((name, TokenStream::new())),
        (TokenTree::Ident(name), Some(TokenTree::Group(group))) => Some((name, group.stream())),
        _ => None,
    }
}

/// Returns the first word of each item in a list such as `pk, name = "id"`.
fn item_names(list: TokenStream) -> Vec<Ident> {
    let mut names = Vec::new();
    let mut is_at_start = true;
    for token in list {
        if is_at_start && let TokenTree::Ident(name) = &token {
            names.push(name.clone());
        }
        is_at_start = matches!(&token, TokenTree::Punct(punct) if punct.as_char() == ',');
    }
    names
}
