//! Gives a client crate a newtype in place of each type that a macro declares.
//!
//! The macro isn't copied, because it usually implements the server's traits too.

use doudou_build::model::Service;
use doudou_build::syntax::{ItemId, Modules, Target};
use doudou_build::tooling::{self, GeneratedType};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::parse_quote;

use crate::paths;

/// Declares the newtypes in `tree`, and returns their items. `dependencies` are those of the service's package.
///
/// # Errors
/// A type is generic, or needs a crate that the package lacks.
pub(crate) fn declare(
    tree: &mut Modules,
    service: &Service,
    dependencies: &[String],
) -> Result<Vec<ItemId>, String> {
    let mut items = Vec::new();
    let Some(root) = tree.ids().next() else { return Ok(items) };
    for ty in tooling::generated_types(service) {
        let path = paths::split(ty.path);
        let Some((name, parent)) = path.split_last() else { continue };
        // The client takes a dependency's type from that dependency.
        let Some(Target::Module(module)) = tree.targets(root, parent).first().cloned() else {
            continue;
        };
        // The newtype may already be declared, for another service of the package.
        if !tree.targets(root, &path).is_empty() {
            continue;
        }
        if ty.is_generic {
            return Err(format!(
                "a client can't replace `{}`, because a macro declares it with type parameters\n\
                 declare it without the macro, or in a crate that the service and its callers share",
                ty.path
            ));
        }
        let (inner, derives) = representation(&ty, dependencies)?;
        let name = format_ident!("{name}");
        let item = parse_quote! {
            /// The JSON value of a type that a macro declares in the service.
            #[derive(Debug, Clone, Default, PartialEq, #derives serde::Serialize, serde::Deserialize)]
            #[serde(transparent)]
            pub struct #name(pub #inner);
        };
        let display = parse_quote! {
            impl std::fmt::Display for #name {
                fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                    std::fmt::Display::fmt(&self.0, formatter)
                }
            }
        };
        items.push(tree.add_item(module, item));
        items.push(tree.add_item(module, display));
    }
    Ok(items)
}

/// Returns the type inside a newtype, and the further traits that it can derive.
fn representation(
    ty: &GeneratedType<'_>,
    dependencies: &[String],
) -> Result<(TokenStream, TokenStream), String> {
    let has = |name| dependencies.iter().any(|dependency| dependency == name);
    let ordered = quote!(Eq, Hash, PartialOrd, Ord,);
    let copied = quote!(Copy, #ordered);
    Ok(match (ty.kind, ty.format) {
        (Some("string"), Some("uuid")) if has("uuid") => (quote!(uuid::Uuid), copied),
        (Some("string"), _) => (quote!(String), ordered),
        (Some("integer"), Some("uint64")) => (quote!(u64), copied),
        (Some("integer"), _) => (quote!(i64), copied),
        (Some("boolean"), _) => (quote!(bool), copied),
        (Some("number"), _) => (quote!(f64), quote!(Copy, PartialOrd,)),
        _ if has("serde_json") => (quote!(serde_json::Value), quote!(Eq, Hash,)),
        _ => {
            return Err(format!(
                "the client holds `{}` as a JSON value\nrun `cargo add serde_json` for the service",
                ty.path
            ));
        }
    })
}
