//! Finishes the methods of a generated client, and moves them into the modules of their tags.

use std::collections::BTreeMap;

use quote::format_ident;
use syn::{ImplItem, Item, Stmt, parse_quote};

use super::model::{Api, Type};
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
            let mut module = None;
            if let ImplItem::Fn(function) = &mut item
                && let Some(index) =
                    api.methods.iter().position(|method| function.sig.ident == method.name)
                && let Some(Stmt::Expr(call, None)) = function.block.stmts.last_mut()
            {
                *call = parse_quote!(#call.keep_response());
                let result = api.methods[index].output.as_ref().and_then(Type::declared);
                let mut variants = result.iter().flat_map(|id| &api.types[*id].variants);
                if variants.any(|variant| variant.name == "Undocumented") {
                    *call = parse_quote!(#call.ok_or_created());
                }
                module = modules.find(index);
            }
            module.map_or(&mut block.items, |module| moved.entry(module).or_default()).push(item);
        }
    }
    if !moved.is_empty() {
        let names = moved.keys().map(|name| format_ident!("{name}"));
        library.items.push(parse_quote!(mod operations { #(mod #names;)* }));
    }
    let client = format_ident!("{}Client", api.name);
    let file = |(module, methods): (&str, Vec<ImplItem>)| {
        let title = format!(" The operations of `{module}`.");
        let file = parse_quote! {
            use crate::*;
            #[doc = #title]
            impl #client { #(#methods)* }
        };
        (format!("src/operations/{module}.rs"), file)
    };
    moved.into_iter().map(file).collect()
}
