//! Parser for `#[schema(…)]`, the wire type of a field with a custom serializer.

use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::{Attribute, LitStr};

use super::finding::Finding;
use crate::model::{ExternType, closest};

const KEYS: [&str; 3] = ["type", "format", "pattern"];

/// Parses `#[schema(…)]`, if present, and returns the wire type with its span.
pub(super) fn read(attributes: &[Attribute]) -> Result<Option<(ExternType, Span)>, Finding> {
    let mut of_this = attributes.iter().filter(|attribute| attribute.path().is_ident("schema"));
    let Some(attribute) = of_this.next() else { return Ok(None) };
    let mut declared = ExternType::any();
    let mut wrong = None;
    let read = attribute.parse_nested_meta(|meta| {
        let name = meta.path.get_ident().map(ToString::to_string).unwrap_or_default();
        let span = meta.path.span();
        if !KEYS.contains(&&*name) {
            let help = match closest(&name, KEYS) {
                Some(suggestion) => format!("did you mean `{suggestion}`?"),
                None => format!("expected one of `{}`", KEYS.join("`, `")),
            };
            let message = format!("`#[schema]` has no `{name}`");
            wrong.get_or_insert(Finding::new(span, message, "").with_help(help));
            return Err(meta.error(""));
        }
        let text: LitStr = meta.value()?.parse()?;
        let value = text.value();
        match &*name {
            "type" => match ExternType::KINDS.into_iter().find(|kind| *kind == value) {
                Some(kind) => declared.kind = Some(kind),
                None => {
                    let message = format!("`{value}` isn't a JSON Schema type");
                    let help = format!("expected one of `{}`", ExternType::KINDS.join("`, `"));
                    wrong.get_or_insert(Finding::new(text.span(), message, "").with_help(help));
                }
            },
            "format" => declared.format = Some(value),
            _ => declared.pattern = Some(value),
        }
        Ok(())
    });
    match (read, wrong) {
        (_, Some(wrong)) => Err(wrong),
        (Err(_), None) => {
            Err(Finding::over(attribute, "`#[schema]` takes keys with string values", "")
                .with_help("write `#[schema(type = \"string\", format = \"date\")]`"))
        }
        (Ok(()), None) => Ok(Some((declared, attribute.span()))),
    }
}
