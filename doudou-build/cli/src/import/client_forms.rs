//! Makes a client's method take a form with many fields as one struct.
//!
//! The generator takes a form as single parameters, so its method is rewritten.

use std::collections::BTreeSet;

use quote::format_ident;
use syn::{FnArg, ImplItem, ImplItemFn, Item, Pat, parse_quote};

use super::model::{Api, Field, GROUP_FROM, Method, Place};
use super::names::pascal;
use super::write::Writer;

pub(super) fn group(api: &Api, library: &mut syn::File, types: &mut syn::File) {
    let writer = Writer::new(api);
    let mut taken = BTreeSet::from_iter(api.types.iter().map(|it| it.name.clone()));
    for item in &mut library.items {
        let Item::Impl(block) = item else { continue };
        for item in &mut block.items {
            let ImplItem::Fn(function) = item else { continue };
            let Some(method) = api.methods.iter().find(|it| function.sig.ident == it.name) else {
                continue;
            };
            let fields =
                Vec::from_iter(method.parameters.iter().filter(|it| is_grouped(method, it)));
            if !fields.is_empty() {
                let mut name = pascal(method.name.trim_start_matches("r#")) + "Form";
                while !taken.insert(name.clone()) {
                    name += "Fields";
                }
                types.items.push(rewrite(function, method, &fields, &name, &writer));
            }
        }
    }
}

/// Whether a parameter becomes a field of its method's form.
pub(super) fn is_grouped(method: &Method, parameter: &Field) -> bool {
    let is_in_form = |it: &&Field| matches!(it.place, Place::Text("form", _) | Place::Part);
    is_in_form(&parameter) && method.parameters.iter().filter(is_in_form).count() >= GROUP_FROM
}

/// Replaces parameters by a struct with this name, and returns that struct.
fn rewrite(
    function: &mut ImplItemFn,
    method: &Method,
    fields: &[&Field],
    name: &str,
    writer: &Writer<'_>,
) -> Item {
    let (mut members, mut names, mut others) = (Vec::<syn::Field>::new(), Vec::new(), Vec::new());
    // The generator keeps the order of the parameters, but may change their names.
    let parameters = [None].into_iter().chain(method.parameters.iter().map(Some));
    for (input, parameter) in std::mem::take(&mut function.sig.inputs).into_iter().zip(parameters) {
        match (&input, parameter.filter(|it| is_grouped(method, it))) {
            (FnArg::Typed(syn::PatType { pat, ty, .. }), Some(field))
                if let Pat::Ident(pat) = &**pat =>
            {
                let (ident, docs) = (&pat.ident, writer.parameter_docs(field));
                members.push(parse_quote!(#(#[doc = #docs])* pub #ident: #ty));
                names.push(ident.clone());
            }
            _ => others.push(input),
        }
    }
    let mut variable = "form".to_owned();
    while method.parameters.iter().any(|it| it.name == variable && !is_grouped(method, it)) {
        variable.push('_');
    }
    let (ty, variable) = (format_ident!("{name}"), format_ident!("{variable}"));
    others.push(parse_quote!(#variable: crate::types::#ty));
    function.sig.inputs.extend(others);
    function
        .block
        .stmts
        .insert(0, parse_quote!(let crate::types::#ty { #(#names),* } = #variable;));
    let default =
        fields.iter().all(|it| writer.has_default(it, None)).then(|| format_ident!("Default"));
    let (default, docs) = (default.iter(), format!(" The form of `{}`.", method.origin));
    parse_quote!(#[doc = #docs] #[derive(Debug #(, #default)*)] pub struct #ty { #(#members),* })
}
