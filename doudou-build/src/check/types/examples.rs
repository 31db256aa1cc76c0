//! Checks that each `#[example]` matches its type.

use std::cell::Cell;
use std::collections::BTreeSet;

use serde_json::Value;

use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Data, Enum, Field, Fields, Service, Tagging, Type, TypeId, TypeKind, Variant};

/// Work limit per example. An example that exceeds it is accepted.
const MAX_STEPS: usize = 1_000;

pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    for method in &service.methods {
        for param in &method.params {
            if let Some(example) = &param.example
                && !fits(service, example, &param.ty.ty)
            {
                diagnostics.push(mismatch(example, param.span));
            }
        }
    }

    for (number, ty) in service.types.iter().enumerate() {
        if let Some(example) = &ty.example
            && !fits_declared(service, example, TypeId(number))
        {
            diagnostics.push(mismatch(example, ty.span));
        }
        for field in ty.kind.fields() {
            check_field(service, field, diagnostics);
        }
    }

    let variants = service.errors.iter().flat_map(|error| &error.variants);
    for field in variants.flat_map(crate::model::ErrorVariant::all_fields) {
        check_field(service, field, diagnostics);
    }
}

fn check_field(service: &Service, field: &Field, diagnostics: &mut Vec<Diagnostic>) {
    if let Some(example) = &field.example
        && !fits(service, example, &field.ty.ty)
    {
        diagnostics.push(mismatch(example, field.span));
    }
}

fn mismatch(example: &Value, span: Span) -> Diagnostic {
    Diagnostic::error("the example doesn't match the type", span, "")
        .with_help(format!("replace `{example}` with a valid value"))
}

/// Whether a JSON value matches a type, as far as the generator can tell.
pub(crate) fn fits(service: &Service, value: &Value, ty: &Type) -> bool {
    Checker { service, steps: &Cell::new(0) }.ty(value, ty)
}

/// Like [`fits`], for the declared type `id`.
fn fits_declared(service: &Service, value: &Value, id: TypeId) -> bool {
    Checker { service, steps: &Cell::new(0) }.named(value, id)
}

/// A best-effort type checker for JSON values.
#[derive(Clone, Copy)]
struct Checker<'a> {
    service: &'a Service,
    steps: &'a Cell<usize>,
}

impl Checker<'_> {
    fn ty(self, value: &Value, ty: &Type) -> bool {
        self.steps.set(self.steps.get() + 1);
        if self.steps.get() > MAX_STEPS {
            return true;
        }
        match ty {
            Type::Bool => value.is_boolean(),
            Type::Integer(integer) => {
                value.as_number().is_some_and(|number| integer.contains(number))
            }
            Type::Float(_) => value.is_number(),
            Type::Char => value.as_str().is_some_and(|text| text.chars().count() == 1),
            Type::String | Type::Bytes | Type::Upload | Type::Download => value.is_string(),
            Type::Option(inner) => value.is_null() || self.ty(value, inner),
            Type::List(item, length) => value.as_array().is_some_and(|items| {
                length.is_none_or(|length| items.len() == length)
                    && items.iter().all(|value| self.ty(value, item))
            }),
            Type::Map(_, item) => value
                .as_object()
                .is_some_and(|members| members.values().all(|value| self.ty(value, item))),
            Type::Named(id) => self.named(value, *id),
            Type::Extern(ty) => match ty.kind {
                Some("string") => value.is_string(),
                Some("integer" | "number") => value.is_number(),
                Some("boolean") => value.is_boolean(),
                Some("array") => value.is_array(),
                Some("object") => value.is_object(),
                _ => true,
            },
            Type::Events(event) => self.ty(value, event),
        }
    }

    fn named(self, value: &Value, id: TypeId) -> bool {
        match &self.service.type_def(id).kind {
            TypeKind::Struct(fields) => self.fields(value, fields, &[]),
            TypeKind::Tuple(Fields { fields, .. }) => value.as_array().is_some_and(|items| {
                items.len() == fields.len()
                    && items.iter().zip(fields).all(|(item, field)| self.ty(item, &field.ty.ty))
            }),
            TypeKind::Newtype(inner, _) => self.ty(value, &inner.ty),
            TypeKind::Enum(item) => self.variant(value, item),
            TypeKind::Reply(_) => true,
        }
    }

    /// Checks an object. `extra_keys` are allowed in addition to the fields, such as a tag.
    fn fields(self, value: &Value, fields: &Fields, extra_keys: &[&str]) -> bool {
        let Some(members) = value.as_object() else { return false };
        for field in fields.fields.iter().filter(|field| !field.flatten) {
            let is_valid = match members.get(&field.wire) {
                Some(member) => self.ty(member, &field.ty.ty),
                None => !field.required,
            };
            if !is_valid {
                return false;
            }
        }
        if !fields.closed {
            return true;
        }

        let mut known: BTreeSet<&str> = fields.fields.iter().map(|field| &*field.wire).collect();
        known.extend(extra_keys.iter().copied());
        members.keys().all(|name| known.contains(name.as_str()))
    }

    /// Checks that a value is one of an enum's variants.
    fn variant(self, value: &Value, item: &Enum) -> bool {
        let named_by_tag = |tag: &str| item.by_wire(value.get(tag)?.as_str()?);
        match &item.tagging {
            Tagging::External => self.externally_tagged(value, item),
            Tagging::Internal { tag } => {
                let Some(variant) = named_by_tag(tag) else { return false };
                match &variant.data {
                    // The inner type may reject the tag as an unknown field.
                    Data::Value(_) => true,
                    _ => self.payload(value, variant, &[tag.as_str()]),
                }
            }
            Tagging::Adjacent { tag, content } => {
                let Some(variant) = named_by_tag(tag) else { return false };
                self.payload(value.get(content).unwrap_or(&Value::Null), variant, &[])
            }
            Tagging::Untagged => item.variants.iter().any(|variant| match &variant.data {
                Data::None => value.is_null(),
                _ => self.payload(value, variant, &[]),
            }),
        }
    }

    fn externally_tagged(self, value: &Value, item: &Enum) -> bool {
        if item.repr.is_some() {
            return value.is_number() && item.by_wire(&value.to_string()).is_some();
        }
        match value {
            Value::String(name) => {
                item.by_wire(name).is_some_and(|variant| matches!(variant.data, Data::None))
            }
            Value::Object(members) if members.len() == 1 => {
                let Some((name, payload)) = members.iter().next() else { return false };
                item.by_wire(name).is_some_and(|variant| self.payload(payload, variant, &[]))
            }
            _ => false,
        }
    }

    /// Checks the data of a variant. A unit variant accepts any value.
    fn payload(self, value: &Value, variant: &Variant, extra_keys: &[&str]) -> bool {
        match &variant.data {
            Data::None => true,
            Data::Value(inner) => self.ty(value, &inner.ty),
            Data::Fields(fields) => self.fields(value, fields, extra_keys),
        }
    }
}
