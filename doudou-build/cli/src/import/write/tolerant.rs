//! The parts of a client's types that accept what the document doesn't describe.

use super::fields::Wrapper;
use super::{GeneratedFile, Writer};
use crate::import::model::{Base, Definition, Field, Kind, Place, Type};
use crate::output;

impl Writer<'_> {
    /// Returns the name of an enum's variant for unknown values, if it has one.
    pub(super) fn unknown_variant(&self, ty: &Definition) -> Option<String> {
        let is_open = match ty.kind {
            Kind::Strings | Kind::Numbers | Kind::Tagged(_) => true,
            // The type `null` is an enum too.
            Kind::Untagged { .. } => ty.fields().next().is_some(),
            _ => false,
        };
        if !self.is_tolerant || !is_open {
            return None;
        }
        let mut name = "Unknown".to_owned();
        while ty.variants.iter().any(|variant| variant.name == name) {
            name += "Value";
        }
        Some(name)
    }

    /// Returns the serde option that makes a field read `null` or nothing as an empty list or map.
    pub(super) fn tolerance(
        &self,
        field: &Field,
        owner: Option<usize>,
        wrapper: Wrapper,
    ) -> Option<String> {
        if !self.is_tolerant || field.place != Place::Json {
            return None;
        }
        let owner_kind = owner.map(|id| &self.api.types[id].kind);
        // serde doesn't read the fields of an error.
        if owner_kind == Some(&Kind::Errors) {
            return None;
        }

        let mut described = containers(&field.ty)?;
        if wrapper != Wrapper::Bare {
            // The wrapper reads `null` itself, so only nested lists and maps need the option.
            if described == "imported::OrEmpty" {
                return None;
            }
            described = format!("imported::Optional<{described}>");
        }
        let in_tuple = owner_kind == Some(&Kind::Tuple);
        let default = match wrapper {
            Wrapper::Bare if !in_tuple => "default = \"imported::absent\", ",
            Wrapper::Option if !in_tuple => "default, ",
            _ => "",
        };
        Some(format!("{default}deserialize_with = \"imported::read::<{described}, _, _>\""))
    }
}

/// Describes the lists and maps of a type for `imported::read`.
fn containers(ty: &Type) -> Option<String> {
    let (Base::List(item) | Base::Map(item)) = &ty.base else { return None };
    Some(match containers(item) {
        None => "imported::OrEmpty".to_owned(),
        Some(inner) if item.nullable => format!("imported::OrEmpty<imported::Optional<{inner}>>"),
        Some(inner) => format!("imported::OrEmpty<{inner}>"),
    })
}

/// Writes the variant for unknown values, the end of the enum, and its implementations of serde.
pub(super) fn finish_enum(ty: &Definition, unknown: &str, source: &mut GeneratedFile) {
    let (attribute, value) = match ty.kind {
        Kind::Strings => ("", "String"),
        Kind::Numbers => ("", "i64"),
        Kind::Tagged(_) => ("#[serde(skip)]", "imported::Value"),
        _ => ("#[serde(serialize_with = \"imported::write_unknown\")]", "imported::Value"),
    };
    source.head(
        1,
        "A value that the document doesn't describe, as a newer server may send it.",
        &[],
    );
    source.line(1, format!("{attribute} {unknown}({value}),\n}}"));
    source.line(0, serde_macro(ty, unknown));
}

/// Returns the macro call that implements serde for an enum with the variant `unknown`.
fn serde_macro(ty: &Definition, unknown: &str) -> String {
    let name = &ty.name;
    let variants = ty.variants.iter();
    match &ty.kind {
        Kind::Strings => {
            let values = variants.map(|variant| format!("{} = {:?}", variant.name, variant.wire));
            format!("imported::values!({name}, {unknown}(String), {});", output::list(values))
        }
        Kind::Numbers => {
            let values = variants.map(|variant| format!("{} = {}_i64", variant.name, variant.wire));
            format!("imported::values!({name}, {unknown}(i64), {});", output::list(values))
        }
        Kind::Tagged(tag) => {
            let values = variants.map(|variant| format!("{:?}", variant.wire));
            format!("imported::tagged!({name}, {unknown}, {tag:?}, [{}]);", output::list(values))
        }
        _ => {
            let names = variants.map(|variant| &variant.name);
            format!("imported::untagged!({name}, {unknown}, {});", output::list(names))
        }
    }
}
