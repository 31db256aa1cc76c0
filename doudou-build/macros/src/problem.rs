//! `#[derive(Problem)]`: the conversion of `#[from_any]`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Error, Field, ItemEnum};

/// Returns the `From` implementation for a field with `#[from_any]`, if the enum has one.
///
/// An implementation for all errors would include the enum itself, and so overlap with
/// `From<T> for T`. It is therefore limited to `Unpin` types, and the enum is made `!Unpin` by a
/// bound that never holds. For `?` between two such enums, rustc shows only the name of that bound,
/// so the name says what to do.
pub(crate) fn derive(item: &ItemEnum) -> TokenStream {
    let is_marked =
        |field: &Field| field.attrs.iter().any(|attribute| attribute.path().is_ident("from_any"));
    let marked = item.variants.iter().filter(|variant| variant.fields.iter().any(is_marked));
    let conversions = marked.map(|variant| {
        let [member] = &variant.fields.members().collect::<Vec<_>>()[..] else {
            let message = "a variant with `#[from_any]` has only one field, a `doudou_rt::Error`";
            return Error::new_spanned(&variant.fields, message).to_compile_error();
        };
        let runtime = crate::package::runtime();
        let name = &item.ident;
        let variant = &variant.ident;
        quote! {
            const _: () = {
                trait MustBeConvertedWithToProblem {}

                impl ::core::marker::Unpin for #name where for<'never> Self: MustBeConvertedWithToProblem {}
            };

            impl<__E> ::core::convert::From<__E> for #name
            where
                __E: ::core::convert::Into<::#runtime::Error> + ::core::marker::Unpin,
            {
                fn from(error: __E) -> Self {
                    Self::#variant { #member: ::core::convert::Into::<::#runtime::Error>::into(error) }
                }
            }
        }
    });
    conversions.collect()
}
