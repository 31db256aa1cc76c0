//! Finds the untagged variants that serde reads as an earlier one.

use crate::diagnostics::Diagnostic;
use crate::model::types::is_string;
use crate::model::{Data, Enum, Field, Fields, Service, Type, TypeKind, TypeRef};

/// Warns of each variant all of whose values an earlier one accepts. serde takes the first that fits.
pub(super) fn check(service: &Service, item: &Enum, diagnostics: &mut Vec<Diagnostic>) {
    for (position, variant) in item.variants.iter().enumerate() {
        let mut earlier = item.variants[..position].iter();
        let Some(first) = earlier.find(|it| accepts_all(service, &it.data, &variant.data)) else {
            continue;
        };
        let message =
            format!("serde reads every `{}` as the variant `{}`", variant.ident, first.ident);
        let warning = Diagnostic::warning(message, variant.span, "never read").unless_meant();
        diagnostics.push(warning.with_secondary(first.span, "tried first").with_help(
            "an untagged variant is told by its JSON alone: give the variants a tag, or put the \
             more specific one first",
        ));
    }
}

fn accepts_all(service: &Service, first: &Data, later: &Data) -> bool {
    match (first, later) {
        (Data::None, Data::None) => true,
        // A custom deserializer may refuse some values.
        (Data::Value(first), _) if first.is_declared => false,
        (Data::Value(first), Data::Value(later)) if first.ty == later.ty => true,
        (Data::Value(first), Data::Value(later)) if first.ty == Type::String => {
            is_string(&later.ty, &service.types)
        }
        _ => match (fields_of(service, first), fields_of(service, later)) {
            (Some(first), Some(later)) => {
                !first.closed
                    && later.fields.iter().all(|field| !field.flatten)
                    && first.fields.iter().all(|field| is_satisfied(field, later))
            }
            _ => false,
        },
    }
}

fn fields_of<'a>(service: &'a Service, data: &'a Data) -> Option<&'a Fields> {
    match data {
        Data::Fields(fields) => Some(fields),
        Data::Value(TypeRef { ty: Type::Named(id), .. }) => match service.type_def(*id) {
            def if def.is_opaque => None,
            def if let TypeKind::Struct(fields) = &def.kind => Some(fields),
            _ => None,
        },
        _ => None,
    }
}

/// Whether every object with the fields `sent` has a value for `field`, or needs none.
fn is_satisfied(field: &Field, sent: &Fields) -> bool {
    if field.flatten || field.ty.is_declared || !field.aliases.is_empty() {
        return false;
    }
    match sent.fields.iter().find(|other| other.wire == field.wire) {
        Some(other) => other.ty.ty == field.ty.ty && (other.always_written || !field.required),
        None => !field.required,
    }
}
