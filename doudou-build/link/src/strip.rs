//! Removes the parts of a type that only the server needs: tables, rules and internal errors.

use doudou_build::syntax::hold;
use syn::{Attribute, Fields, Item, ItemEnum, parse_quote};

use crate::attributes::{self, ends_with};

/// The traits whose derives and implementations are copied.
#[rustfmt::skip]
pub(crate) const TRAITS: &[&str] = &[
    "Clone", "Copy", "Debug", "Default", "Deserialize", "Display", "Eq", "Error", "FromStr", "Hash",
    "Ord", "PartialEq", "PartialOrd", "Serialize", "Visitor", "Serialize_repr", "Deserialize_repr",
];

/// The attributes that are copied, apart from `derive`.
#[rustfmt::skip]
const ATTRIBUTES: &[&str] = &[
    "allow", "default", "deprecated", "display", "doc", "error", "from", "non_exhaustive", "repr",
    "serde", "serde_as", "skip_serializing_none", "source", "strum",
];

/// Returns the client's copy of an item.
pub fn for_client(item: &Item) -> Item {
    let mut item = item.clone();
    match &mut item {
        Item::Struct(item) => {
            item.vis = parse_quote!(pub);
            strip_attributes(&mut item.attrs);
            strip_fields(&mut item.fields);
            // Constructors and accessors are not copied.
            item.fields.iter_mut().for_each(|field| field.vis = parse_quote!(pub));
        }
        Item::Enum(item) => strip_enum(item),
        Item::Type(item) => item.vis = parse_quote!(pub),
        _ => {}
    }
    item
}

fn strip_enum(item: &mut ItemEnum) {
    let derives = attributes::arguments(&item.attrs, "derive");
    let derives_trait = |name: &str| attributes::find(&derives, &[name]).is_some();
    // A variant without `#[status]` is an internal error. It is dropped only if `Error` is derived,
    // because a hand-written `Display` needs all variants.
    let drops_internal = derives_trait("Problem") && derives_trait("Error");
    item.vis = parse_quote!(pub);
    strip_attributes(&mut item.attrs);
    for mut variant in std::mem::take(&mut item.variants) {
        let has_status = variant.attrs.iter().any(|attribute| attribute.path().is_ident("status"));
        if hold(&variant.attrs) && (has_status || !drops_internal) {
            strip_attributes(&mut variant.attrs);
            strip_fields(&mut variant.fields);
            item.variants.push(variant);
        }
    }

    // On an error enum, `derive(Problem)` has declared these attributes, and the copy lacks it.
    let has_serde = derives_trait("Serialize") || derives_trait("Deserialize");
    if derives_trait("Problem") && !has_serde {
        remove_serde(&mut item.attrs);
        for variant in &mut item.variants {
            remove_serde(&mut variant.attrs);
            variant.fields.iter_mut().for_each(|field| remove_serde(&mut field.attrs));
        }
    }
}

fn remove_serde(attrs: &mut Vec<Attribute>) {
    attrs.retain(|attribute| !attribute.path().is_ident("serde"));
}

fn strip_fields(fields: &mut Fields) {
    if let Fields::Named(fields) = fields {
        fields.named = fields.named.iter().filter(|field| hold(&field.attrs)).cloned().collect();
    }
    fields.iter_mut().for_each(|field| strip_attributes(&mut field.attrs));
}

/// Keeps only the [`ATTRIBUTES`], and the derives of [`TRAITS`].
fn strip_attributes(attrs: &mut Vec<Attribute>) {
    attrs.retain_mut(|attribute| {
        let mut derives = attributes::arguments(std::slice::from_ref(attribute), "derive");
        derives.retain(|derive| ends_with(derive.path(), TRAITS));
        if derives.is_empty() {
            return ends_with(attribute.path(), ATTRIBUTES);
        }
        *attribute = parse_quote!(#[derive(#(#derives),*)]);
        true
    });
}
