//! The parts of a client's types that accept what the document doesn't describe.

use super::{GeneratedFile, Writer};
use crate::import::model::{Base, Definition, Field, Kind, Place, Type};

impl Writer<'_> {
    /// Returns the name of an enum's variant for unknown values, if it has one.
    pub(super) fn unknown_variant(&self, ty: &Definition) -> Option<String> {
        let is_open = match ty.kind {
            Kind::Strings | Kind::Numbers | Kind::Tagged(_) => true,
            // The type `null` is an enum too.
            Kind::Untagged { .. } => ty.fields().next().is_some(),
            _ => false,
        };
        let mut name = (self.is_tolerant && is_open).then(|| "Unknown".to_owned())?;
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
        wrapper: &str,
    ) -> Option<String> {
        // serde doesn't read the fields of an error.
        if owner.is_some_and(|id| self.api.types[id].kind == Kind::Errors) {
            return None;
        }
        let described =
            containers(&field.ty).filter(|_| self.is_tolerant && field.place == Place::Json)?;
        let described = match wrapper {
            "" => described,
            _ if described == "imported::OrEmpty" => return None,
            _ => format!("imported::Optional<{described}>"),
        };
        let default = match wrapper {
            _ if owner.is_some_and(|id| self.api.types[id].kind == Kind::Tuple) => "",
            "" => "default = \"imported::absent\", ",
            "Option" => "default, ",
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
    let list = |item: &dyn Fn(&str, &str) -> String| {
        ty.variants
            .iter()
            .map(|variant| item(&variant.name, &variant.wire))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let (value, form, arguments) = match &ty.kind {
        Kind::Strings => ("String", "values", list(&|name, wire| format!("{name} = {wire:?}"))),
        Kind::Numbers => ("i64", "values", list(&|name, wire| format!("{name} = {wire}_i64"))),
        Kind::Tagged(tag) => (
            "#[serde(skip)] imported::Value",
            "tagged",
            format!("{tag:?}, [{}]", list(&|_, wire| format!("{wire:?}"))),
        ),
        _ => (
            "#[serde(serialize_with = \"imported::write_unknown\")] imported::Value",
            "untagged",
            list(&|name, _| name.to_owned()),
        ),
    };
    let (attribute, value) = value.rsplit_once(' ').unwrap_or(("", value));
    source.head(
        1,
        "A value that the document doesn't describe, as a newer server may send it.",
        &[],
    );
    source.line(1, format!("{attribute} {unknown}({value}),\n}}"));
    let wire = if form == "values" { format!("({value})") } else { String::new() };
    source.line(0, format!("imported::{form}!({}, {unknown}{wire}, {arguments});", ty.name));
}
