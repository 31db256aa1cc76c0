//! Makes a client's method take a form with many fields as one struct.
//!
//! The generator takes a form as single parameters, so its method is rewritten.

use std::collections::BTreeSet;

use quote::format_ident;
use syn::{FnArg, ImplItem, ImplItemFn, Item, Pat, parse_quote};

use super::model::{Api, Field, GROUP_FROM, Method, Place};
use super::names::pascal;
use super::write::Writer;

/// Rewrites the methods in `library` that have a large form, and adds their structs to `types`.
pub(super) fn group(api: &Api, library: &mut syn::File, types: &mut syn::File) {
    let writer = Writer::new(api);
    let mut taken: BTreeSet<_> = api.types.iter().map(|ty| ty.name.clone()).collect();
    for item in &mut library.items {
        let Item::Impl(block) = item else { continue };
        for item in &mut block.items {
            let ImplItem::Fn(function) = item else { continue };
            let Some(method) = api.methods.iter().find(|method| function.sig.ident == method.name)
            else {
                continue;
            };
            let fields: Vec<_> = method
                .parameters
                .iter()
                .filter(|parameter| is_grouped(method, parameter))
                .collect();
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
    let is_in_form = |field: &&Field| matches!(field.place, Place::Text("form", _) | Place::Part);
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
    let mut members = Vec::<syn::Field>::new();
    let mut names = Vec::new();
    let mut others = Vec::new();
    // The generator keeps the order of the parameters, but may change their names. The first input
    // is `self`, which has no parameter.
    let parameters = [None].into_iter().chain(method.parameters.iter().map(Some));
    for (input, parameter) in std::mem::take(&mut function.sig.inputs).into_iter().zip(parameters) {
        if let Some(field) = parameter
            && is_grouped(method, field)
            && let FnArg::Typed(syn::PatType { pat, ty, .. }) = &input
            && let Pat::Ident(pat) = &**pat
        {
            let ident = &pat.ident;
            let docs = writer.parameter_docs(field);
            members.push(parse_quote!(#(#[doc = #docs])* pub #ident: #ty));
            names.push(ident.clone());
        } else {
            others.push(input);
        }
    }

    // The struct is taken apart into variables with the names of the former parameters, so the
    // generated body works as before.
    let ty = format_ident!("{name}");
    let variable = format_ident!("{}", form_parameter_name(method));
    others.push(parse_quote!(#variable: crate::types::#ty));
    function.sig.inputs.extend(others);
    let destructuring = parse_quote!(let crate::types::#ty { #(#names),* } = #variable;);
    function.block.stmts.insert(0, destructuring);

    let mut derives = vec![format_ident!("Debug")];
    if fields.iter().all(|field| writer.has_default(field, None)) {
        derives.push(format_ident!("Default"));
    }
    let docs = format!(" The form of `{}`.", method.origin);
    parse_quote!(#[doc = #docs] #[derive(#(#derives),*)] pub struct #ty { #(#members),* })
}

/// Returns a name for the form that none of the method's remaining parameters has.
fn form_parameter_name(method: &Method) -> String {
    let mut variable = "form".to_owned();
    while method
        .parameters
        .iter()
        .any(|parameter| parameter.name == variable && !is_grouped(method, parameter))
    {
        variable.push('_');
    }
    variable
}
