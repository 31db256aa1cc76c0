//! Types that serde converts from or into another: `#[serde(from, try_from, into)]`.

use quote::ToTokens;
use syn::{Fields, Item};

use super::fields::json_type;
use crate::model::{Direction, Rules, TypeId, TypeKind};
use crate::parse::attributes::serde::{self, On, SerdeAttributes};
use crate::parse::inspect::last_name;
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::{Types, unreadable};

impl Types<'_> {
    /// Parses a type with `from`, `try_from` or `into` as a newtype of the type that they name.
    pub(super) fn read_conversion(
        &mut self,
        module: ModuleId,
        item: &Item,
        container: &SerdeAttributes,
        number: TypeId,
    ) -> Option<TypeKind> {
        let from = container.from.as_ref().map(|(from, _)| from);
        let ty: syn::Type = from.or(container.into.as_ref())?.parse().ok()?;
        let only_direction = match (from, &container.into) {
            (Some(_), Some(into)) if !is_same(&ty, &into.parse().ok()?) => {
                let name = &self.origins[number.0].name;
                let cause = "has different types in `from` and `into`";
                let (message, help) =
                    unreadable(name, cause, &self.modules.path_to(module, name), None);
                let help =
                    format!("write the same type for both; or, if their JSON is the same, {help}");
                return self.refuse(module, into.span(), message, Some(help));
            }
            (Some(_), Some(_)) => None,
            // The other direction uses serde's derive, which may give the same JSON.
            _ if has_json_of(item, container, &ty, |field| self.is_known_string(module, field)) => {
                None
            }
            (Some(_), None) => Some(Direction::Request),
            (None, _) => Some(Direction::Response),
        };

        let inner = self.read_part(module, &ty)?;
        let def = &mut self.defs[number.0];
        def.converted_in = only_direction;
        // The fields are not serialized, but their rules still apply to the converted value.
        def.garde.has_rules |= def.validates;
        let is_try_from = matches!(container.from, Some((_, true)));
        if is_try_from {
            if !def.docs.is_empty() {
                def.docs += "\n\n";
            }
            def.docs += "The server may reject some values that match this schema.";
        }
        Some(TypeKind::Newtype(inner, Rules::default()))
    }

    /// Whether a type is a well-known one that is always a string, such as `Uuid`.
    fn is_known_string(&mut self, module: ModuleId, ty: &syn::Type) -> bool {
        let syn::Type::Path(syn::TypePath { path, .. }) = ty else { return false };
        let resolved = self.modules.resolve_across(module, &segments_of(path));
        matches!(resolved, Some(Resolved::Extern(_)))
            && last_name(path) != "Option"
            && json_type(ty) == Some("string")
    }
}

fn is_same(one: &syn::Type, other: &syn::Type) -> bool {
    one.to_token_stream().to_string() == other.to_token_stream().to_string()
}

/// Whether serde's derives give an item JSON that the schema of `other` describes.
fn has_json_of(
    item: &Item,
    container: &SerdeAttributes,
    other: &syn::Type,
    is_text: impl FnOnce(&syn::Type) -> bool,
) -> bool {
    let is_string = matches!(other, syn::Type::Path(path) if path.path.is_ident("String"));
    match item {
        Item::Struct(item) => {
            let [field] = item.fields.iter().collect::<Vec<_>>()[..] else { return false };
            let is_newtype = field.ident.is_none() || container.transparent;
            let field_serde = serde::read(&field.attrs, On::Field, &mut Vec::new());
            is_newtype
                && field_serde.custom_format().is_none()
                && (is_same(&field.ty, other) || (is_string && is_text(&field.ty)))
        }
        Item::Enum(item) => {
            let is_written_as_name = |variant: &syn::Variant| {
                let variant_serde = serde::read(&variant.attrs, On::Variant, &mut Vec::new());
                matches!(variant.fields, Fields::Unit) && !variant_serde.untagged
            };
            let is_externally_tagged = container.tag.is_none() && !container.untagged;
            is_string && is_externally_tagged && item.variants.iter().all(is_written_as_name)
        }
        _ => false,
    }
}
