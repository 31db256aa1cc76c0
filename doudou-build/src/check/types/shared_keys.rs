//! Finds keys that flattened enums, nested tags and flattened maps would write twice.

use std::collections::{BTreeMap, BTreeSet};

use super::Names;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Data, Field, Fields, Service, Tagging, Type, TypeId, TypeKind};

/// The keys that a type may add to an enclosing object.
#[derive(Default)]
struct Keys<'s> {
    /// The keys of enums. Those of structs are checked with the enclosing struct's own.
    of_enums: BTreeMap<&'s str, Span>,
    /// Whether a map inside the type captures all other keys.
    has_map: bool,
    seen: BTreeSet<TypeId>,
}

impl<'s> Keys<'s> {
    fn of(service: &'s Service, ty: &Type) -> Self {
        let mut keys = Self::default();
        keys.add(service, ty, false);
        keys
    }

    /// Adds the keys of a type. `in_enum` says whether it is part of an enum's variant, so that its
    /// fields count as keys of that enum.
    fn add(&mut self, service: &'s Service, ty: &Type, in_enum: bool) {
        let Type::Named(id) = ty.without_option() else {
            self.has_map = true;
            return;
        };
        if !self.seen.insert(*id) {
            return;
        }

        let def = service.type_def(*id);
        match &def.kind {
            TypeKind::Struct(fields) => self.add_fields(service, fields, in_enum),
            TypeKind::Newtype(inner, _) => self.add(service, &inner.ty, in_enum),
            TypeKind::Enum(item) if let Tagging::Adjacent { tag, content } = &item.tagging => {
                self.of_enums.extend([(&**tag, def.span), (&**content, def.span)]);
            }
            TypeKind::Enum(item) if let Tagging::Internal { tag } = &item.tagging => {
                self.of_enums.insert(tag, def.span);
                for variant in &item.variants {
                    match &variant.data {
                        Data::None => {}
                        Data::Value(value) => self.add(service, &value.ty, true),
                        Data::Fields(fields) => self.add_fields(service, fields, true),
                    }
                }
            }
            _ => {}
        }
    }

    fn add_fields(&mut self, service: &'s Service, fields: &'s Fields, in_enum: bool) {
        for field in &fields.fields {
            if field.flatten {
                self.add(service, &field.ty.ty, in_enum);
            } else if in_enum && !field.write_only {
                self.of_enums.entry(&field.wire).or_insert(field.span);
            }
        }
    }
}

/// Checks the flattened fields of an object. `names` are its other keys.
pub(super) fn check_flattened(
    service: &Service,
    fields: &Fields,
    names: &Names,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut earlier: Vec<(&Field, Keys<'_>)> = Vec::new();
    for field in fields.fields.iter().filter(|field| field.flatten) {
        let keys = Keys::of(service, &field.ty.ty);
        for (name, span) in &keys.of_enums {
            if let Some(first) = names.get(*name) {
                diagnostics.push(super::duplicate(name, *span, *first));
            }
        }
        for (other, other_keys) in &earlier {
            let shared = keys.of_enums.keys().any(|name| other_keys.of_enums.contains_key(name));
            // A flattened map that isn't last is an error elsewhere.
            let is_captured = matches!(other.ty.ty, Type::Named(_))
                && (other_keys.has_map || (keys.has_map && leaves_keys(service, &other.ty.ty)));
            // Not an error, because such a type can be deserialized.
            if shared || is_captured {
                let message = format!(
                    "`{}` and `{}` read the same keys, which are then written twice",
                    other.name, field.name
                );
                let warning = Diagnostic::warning(message, field.span, "");
                diagnostics.push(warning.with_help("flatten only one of them"));
            }
        }
        earlier.push((field, keys));
    }
}

/// Checks that no enum inside the value of an internally tagged variant has the tag as a key.
pub(super) fn check_tagged(service: &Service, ty: &Type, tag: &str) -> Option<Diagnostic> {
    if let Type::Named(id) = ty
        && let TypeKind::Enum(item) = &service.type_def(*id).kind
    {
        // The parser reports an enum that has this tag itself.
        let has_other_tag =
            matches!(&item.tagging, Tagging::Internal { tag: inner_tag } if inner_tag != tag);
        if !has_other_tag {
            return None;
        }
    }

    let keys = Keys::of(service, ty);
    let span = *keys.of_enums.get(tag)?;
    Some(super::duplicate(tag, span, None))
}

/// Whether serde leaves the keys of a flattened type for the flattened fields after it.
fn leaves_keys(service: &Service, ty: &Type) -> bool {
    let Type::Named(id) = ty else { return false };
    match &service.type_def(*id).kind {
        TypeKind::Enum(item) => matches!(item.tagging, Tagging::Internal { .. }),
        kind => kind.fields().iter().any(|field| field.flatten),
    }
}
