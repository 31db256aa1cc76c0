//! Shows rustc the types and constants that only attributes name. Otherwise it would report their
//! imports as unused, and `cargo fix` would remove them.

use proc_macro2::{Span, TokenStream, TokenTree};
use quote::{format_ident, quote};
use syn::punctuated::Punctuated;
use syn::{Attribute, Expr, FnArg, Ident, Item, ItemTrait, Lit, Token, TraitItem};

/// Returns an item that uses the type in `#[errors(T)]`.
pub(crate) fn error_format(item: &ItemTrait) -> TokenStream {
    let attributes = item.attrs.iter().filter(|attribute| attribute.path().is_ident("errors"));
    let types = attributes.filter_map(|attribute| attribute.parse_args::<syn::Type>().ok());
    quote!(#(const _: ::core::marker::PhantomData<#types> = ::core::marker::PhantomData;)*)
}

/// Returns items that use the constants in the rules of parameters. Generated code has only their
/// values.
pub(crate) fn constants(item: &ItemTrait) -> TokenStream {
    let mut items = TokenStream::new();
    for item in &item.items {
        let TraitItem::Fn(method) = item else { continue };
        for input in &method.sig.inputs {
            let FnArg::Typed(param) = input else { continue };
            for name in garde_rules(&param.attrs).into_iter().flat_map(constant_names) {
                let attributes = method.attrs.iter().chain(&param.attrs);
                let cfgs = attributes.filter(|attribute| attribute.path().is_ident("cfg"));
                items.extend(quote!(#(#cfgs)* const _: () = { let _ = &#name; };));
            }
        }
    }
    items
}

/// Returns the rules of each `#[garde(…)]` that can be parsed.
fn garde_rules(attributes: &[Attribute]) -> Vec<Expr> {
    let parser = Punctuated::<Expr, Token![,]>::parse_terminated;
    let mut rules = Vec::new();
    for attribute in attributes {
        if attribute.path().is_ident("garde") {
            rules.extend(attribute.parse_args_with(parser).unwrap_or_default());
        }
    }
    rules
}

/// Returns the capitalised names in a rule, such as `LIMIT` in `length(max = LIMIT)`.
fn constant_names(rule: Expr) -> Vec<Ident> {
    match rule {
        Expr::Call(call) => call.args.into_iter().flat_map(constant_names).collect(),
        Expr::Assign(pair) => constant_names(*pair.right),
        Expr::Path(value) => match value.path.get_ident() {
            Some(name) if name.to_string().starts_with(char::is_uppercase) => vec![name.clone()],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// Returns items that use the unqualified names in each `#[schema(as = "…")]`.
///
/// Qualified paths are skipped: `as = "uuid::Uuid"` needs no dependency on uuid.
pub(crate) fn wire_types(item: &Item) -> TokenStream {
    let (attrs, generics, fields): (_, _, Vec<_>) = match item {
        Item::Struct(item) => (&item.attrs, &item.generics, item.fields.iter().collect()),
        Item::Enum(item) => (
            &item.attrs,
            &item.generics,
            item.variants.iter().flat_map(|variant| &variant.fields).collect(),
        ),
        _ => return TokenStream::new(),
    };
    let attributes = attrs.iter().chain(fields.iter().flat_map(|field| &field.attrs));
    let names = attributes
        .filter_map(wire_type)
        .flat_map(type_names)
        .filter(|name| name != "Self" && generics.type_params().all(|param| param.ident != *name))
        // rustc reports no unused import that a macro made.
        .map(|name| format_ident!("{name}", span = name.span().resolved_at(Span::call_site())));
    quote!(#(const _: () = { use #names as _; };)*)
}

/// Returns the type in `#[schema(as = "…")]`, or `None` for any other attribute.
fn wire_type(attribute: &Attribute) -> Option<TokenStream> {
    let list = attribute.meta.require_list().ok()?;
    if !list.path.is_ident("schema") {
        return None;
    }

    // The value follows the two tokens `as` and `=`.
    let tokens = list.tokens.clone().into_iter();
    let value = tokens.skip_while(|token| token.to_string() != "as").nth(2)?;
    let Ok(Lit::Str(text)) = syn::parse2(value.into()) else { return None };
    text.parse().ok()
}

/// Returns the capitalised identifiers that don't follow `::`.
fn type_names(ty: TokenStream) -> Vec<Ident> {
    let mut names = Vec::new();
    let mut is_qualified = false;
    for token in ty {
        let text = token.to_string();
        match token {
            TokenTree::Group(group) => names.extend(type_names(group.stream())),
            TokenTree::Ident(name) if !is_qualified && text.starts_with(char::is_uppercase) => {
                names.push(name);
            }
            _ => {}
        }
        is_qualified = text == ":";
    }
    names
}
