//! Fits generated code to the package that is being compiled.

use std::path::PathBuf;

use doudou_build::syntax::{Lints, dependency_names};
use proc_macro2::{Ident, Span, TokenStream};
use quote::quote;

fn folder() -> PathBuf {
    std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default().into()
}

/// Returns the name that Cargo.toml gives the runtime.
pub(crate) fn runtime() -> Ident {
    let names = dependency_names(&folder(), &["doudou-rt"]);
    Ident::new_raw(names.first().map_or("doudou_rt", String::as_str), Span::call_site())
}

/// Returns attributes that allow the comma-separated lints, except those in `forbidden` and those
/// that the package or the file of `span` forbids.
pub(crate) fn allow(wanted: &str, span: Span, forbidden: &[String]) -> TokenStream {
    let file = std::path::absolute(span.local_file().unwrap_or_default()).unwrap_or_default();
    let names = Lints::read(&folder(), &file, forbidden).allowed(wanted);
    let lints = names.iter().filter_map(|name| name.parse::<TokenStream>().ok());
    quote!(#(#[allow(#lints)])*)
}
