//! `#[derive(Settings)]`: describes each field to the runtime's reader.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{Error, Expr, ExprLit, Field, Fields, GenericArgument, Item, Lit, PathArguments, Type};

pub(crate) fn derive(item: &Item) -> syn::Result<TokenStream> {
    let item = match item {
        Item::Struct(item)
            if matches!(item.fields, Fields::Named(_)) && item.generics.params.is_empty() =>
        {
            item
        }
        _ => {
            let message = "`Settings` needs a struct with named fields and no generic parameters";
            return Err(Error::new_spanned(item, message));
        }
    };
    let name = &item.ident;
    let fields = item.fields.iter().map(|field| &field.ident);
    // A local with the name of a field could be taken for a constant or hide `reader`.
    let values: Vec<_> = (0..item.fields.len()).map(|at| format_ident!("value_{at}")).collect();
    let runtime = crate::package::runtime();
    let reads =
        item.fields.iter().map(|field| read(field, &runtime)).collect::<syn::Result<Vec<_>>>()?;
    Ok(quote! {
        impl ::#runtime::Settings for #name {
            fn read(reader: &mut ::#runtime::config::own::Reader<'_>) -> ::core::option::Option<Self> {
                use ::#runtime::config::own::Parsed as _;
                #(let #values = reader.#reads;)*
                ::core::option::Option::Some(Self { #(#fields: #values?,)* })
            }
        }
    })
}

/// Returns the call of the reader's method for a field.
fn read(field: &Field, runtime: &Ident) -> syn::Result<TokenStream> {
    let name = field.ident.iter().map(|ident| ident.unraw().to_string().to_uppercase());
    let (method, ty) = if let Some(inner) = argument(&field.ty, "Option") {
        (quote!(optional), inner)
    } else if let Some(inner) = argument(&field.ty, "Vec") {
        (quote!(list), inner)
    } else {
        (quote!(required), &field.ty)
    };
    let is_nested = argument(ty, "Option").is_some() || argument(ty, "Vec").is_some();
    if is_nested {
        let message = "this type can't be a setting\nhelp: write `Vec<T>`, which is empty without a \
                       value, or `Option<T>`";
        return Err(Error::new_spanned(&field.ty, message));
    }
    let default = match default(field)? {
        Some(text) => quote!(::core::option::Option::Some(#text)),
        None => quote!(::core::option::Option::None),
    };
    let doc = doc(field);
    let format = quote_spanned!(ty.span()=> ::#runtime::config::own::Format::<#ty>::of_field());
    Ok(quote! {
        #method(&::#runtime::config::own::Field { name: #(#name)*, default: #default, doc: #doc }, &#format)
    })
}

/// Returns `T` if the type is written as `wrapper<T>`.
fn argument<'a>(ty: &'a Type, wrapper: &str) -> Option<&'a Type> {
    let path = match ty {
        Type::Group(group) => return argument(&group.elem, wrapper),
        Type::Path(ty) => &ty.path,
        _ => return None,
    };
    let last = path.segments.last().filter(|last| last.ident == wrapper)?;
    let PathArguments::AngleBracketed(arguments) = &last.arguments else { return None };
    let GenericArgument::Type(ty) = arguments.args.first()? else { return None };
    Some(ty)
}

/// Returns the value of `#[default(…)]` as the text of a variable.
fn default(field: &Field) -> syn::Result<Option<String>> {
    let mut attributes =
        field.attrs.iter().filter(|attribute| attribute.path().is_ident("default"));
    let Some(attribute) = attributes.next() else { return Ok(None) };
    if let Some(second) = attributes.next() {
        return Err(Error::new_spanned(second, "`#[default]` is given twice"));
    }
    Ok(Some(match attribute.parse_args() {
        Ok(Lit::Str(text)) => text.value(),
        Ok(Lit::Int(number)) if number.suffix().is_empty() => number.base10_digits().to_owned(),
        Ok(Lit::Float(number)) if number.suffix().is_empty() => number.base10_digits().to_owned(),
        Ok(Lit::Bool(switch)) => switch.to_token_stream().to_string(),
        _ => {
            let message = "`#[default]` takes a text, a number or a `bool`\nhelp: write the value \
                           as in a `.env` file: `#[default(\"24h\")]`, `#[default(20)]`";
            return Err(Error::new_spanned(attribute, message));
        }
    }))
}

/// Returns the doc comment on one line.
fn doc(field: &Field) -> String {
    let mut words = Vec::new();
    for attribute in &field.attrs {
        if attribute.path().is_ident("doc")
            && let Ok(pair) = attribute.meta.require_name_value()
            && let Expr::Lit(ExprLit { lit: Lit::Str(line), .. }) = &pair.value
        {
            words.extend(line.value().split_whitespace().map(str::to_owned));
        }
    }
    words.join(" ")
}
