//! Finishes the methods of a generated client, and moves them into the modules of their tags.

use std::collections::BTreeMap;

use quote::format_ident;
use syn::{ImplItem, Item, Stmt, parse_quote};

use super::model::{Api, Method, Type};
use super::modules::Modules;

/// Returns the files of the modules by their paths.
pub(super) fn finish(
    api: &Api,
    modules: &Modules,
    library: &mut syn::File,
) -> Vec<(String, syn::File)> {
    let mut moved: BTreeMap<&str, Vec<ImplItem>> = BTreeMap::new();
    for item in &mut library.items {
        let Item::Impl(block @ syn::ItemImpl { trait_: None, .. }) = item else { continue };
        for mut item in std::mem::take(&mut block.items) {
            let module = finish_method(api, &mut item).and_then(|index| modules.find(index));
            match module {
                Some(module) => moved.entry(module).or_default().push(item),
                None => block.items.push(item),
            }
        }
    }
    if !moved.is_empty() {
        let names = moved.keys().map(|name| format_ident!("{name}"));
        library.items.push(parse_quote!(mod operations { #(mod #names;)* }));
    }

    let client = format_ident!("{}Client", api.name);
    let mut files = Vec::new();
    for (module, methods) in moved {
        let title = format!(" The operations of `{module}`.");
        let file: syn::File = parse_quote! {
            use crate::*;
            #[doc = #title]
            impl #client { #(#methods)* }
        };
        files.push((format!("src/operations/{module}.rs"), file));
    }
    files
}

/// Adds options to the call that a method returns, and returns the method's index in the API.
/// Returns `None` for an item that isn't the method of an operation.
fn finish_method(api: &Api, item: &mut ImplItem) -> Option<usize> {
    let ImplItem::Fn(function) = item else { return None };
    let index = api.methods.iter().position(|method| function.sig.ident == method.name)?;
    let Some(Stmt::Expr(call, None)) = function.block.stmts.last_mut() else { return None };

    if has_undocumented_success(api, &api.methods[index]) {
        *call = parse_quote!(#call.ok_or_created());
    }
    Some(index)
}

/// Whether a method's result has the variant for the successes that the document doesn't list.
fn has_undocumented_success(api: &Api, method: &Method) -> bool {
    let Some(id) = method.output.as_ref().and_then(Type::declared) else { return false };
    api.types[id].variants.iter().any(|variant| variant.name == "Undocumented")
}
