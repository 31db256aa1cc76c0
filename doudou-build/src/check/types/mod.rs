//! Checks of declared types: duplicate names and unbounded recursion.

mod endless;
mod examples;
mod shadowed;
mod shared_keys;

use std::collections::HashMap;

pub(super) use examples::fits;

use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Data, Field, Fields, Service, Tagging, Type, TypeDef, TypeKind};

pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    for ty in &service.types {
        match &ty.kind {
            TypeKind::Struct(fields) => check_fields(service, fields, None, diagnostics),
            TypeKind::Enum(item) if item.variants.is_empty() => {
                diagnostics.push(Diagnostic::error(
                    format!("`{}` has no variant that can be serialized", ty.name),
                    ty.span,
                    "",
                ));
            }
            TypeKind::Enum(item) => {
                variant_names(ty, diagnostics);
                if item.tagging == Tagging::Untagged {
                    shadowed::check(service, item, diagnostics);
                }
                let tag = match &item.tagging {
                    Tagging::Internal { tag } => Some(&**tag),
                    _ => None,
                };
                for variant in &item.variants {
                    if let Data::Fields(fields) = &variant.data {
                        check_fields(service, fields, tag, diagnostics);
                    } else if let (Data::Value(value), Some(tag)) = (&variant.data, tag) {
                        diagnostics.extend(shared_keys::check_tagged(service, &value.ty, tag));
                    }
                }
            }
            TypeKind::Reply(_) | TypeKind::Newtype(..) | TypeKind::Tuple(_) => {}
        }
    }
    for error in &service.errors {
        if error.variants.is_empty() && !error.has_internal {
            let message = format!("`{}` has no variants: it can't be an error", error.name);
            diagnostics.push(Diagnostic::error(message, error.span, ""));
        }
        for variant in &error.variants {
            let mut names = HashMap::new();
            for field in &variant.fields {
                field_name(field, &mut names, diagnostics);
            }
        }
    }
    endless::check(service, diagnostics);
    examples::check(service, diagnostics);
}

fn check_fields(
    service: &Service,
    fields: &Fields,
    tag: Option<&str>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut names: HashMap<String, Option<Span>> = HashMap::new();
    let tags = tag.into_iter().chain(fields.tag.as_ref().map(|(tag, _)| &**tag));
    names.extend(tags.map(|tag| (tag.to_owned(), None)));
    field_names(service, fields, None, &mut names, diagnostics);
    shared_keys::check_flattened(service, fields, &names, diagnostics);
    flattened_maps(fields, diagnostics);
}

/// Collects field names. `at` is the span of the field that `fields` is flattened into, if any.
fn field_names(
    service: &Service,
    fields: &Fields,
    at: Option<Span>,
    names: &mut HashMap<String, Option<Span>>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for field in &fields.fields {
        let span = at.unwrap_or(field.span);
        match inside(service, field) {
            Some(inner) => {
                inner.tag.iter().for_each(|(tag, _)| one_name(tag, span, names, diagnostics));
                field_names(service, inner, Some(span), names, diagnostics);
            }
            None if field.flatten => {}
            None => one_name(&field.wire, span, names, diagnostics),
        }
    }
}

/// Returns the fields that a flattened struct contributes.
fn inside<'a>(service: &'a Service, field: &Field) -> Option<&'a Fields> {
    let mut ty = &field.ty.ty;
    if let Type::Option(inner) = ty {
        ty = inner;
    }
    let Type::Named(id) = ty else { return None };
    match &service.type_def(*id).kind {
        TypeKind::Struct(fields) if field.flatten => Some(fields),
        _ => None,
    }
}

fn field_name(
    field: &Field,
    names: &mut HashMap<String, Option<Span>>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    one_name(&field.wire, field.span, names, diagnostics);
}

fn one_name(
    name: &str,
    span: Span,
    names: &mut HashMap<String, Option<Span>>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    match names.get(name) {
        None => drop(names.insert(name.to_owned(), Some(span))),
        Some(first) => diagnostics.push(duplicate(name, span, *first)),
    }
}

/// Reports the second use of a key. `first` is `None` if the first use is a tag.
fn duplicate(name: &str, span: Span, first: Option<Span>) -> Diagnostic {
    let error = Diagnostic::error(format!("two fields are called `{name}` on the wire"), span, "");
    match first {
        Some(first) => error.with_secondary(first, "the first").with_help(
            "give one a `#[serde(rename = \"…\")]`, or nest a struct instead of flattening it",
        ),
        None => error.with_help("the tag has this name too: rename the field or the tag"),
    }
}

fn variant_names(ty: &TypeDef, diagnostics: &mut Vec<Diagnostic>) {
    let TypeKind::Enum(item) = &ty.kind else { return };
    if item.tagging == Tagging::Untagged {
        return;
    }
    let mut names: HashMap<&str, Span> = HashMap::new();
    for variant in &item.variants {
        if let Some(first) = names.insert(&variant.wire, variant.span) {
            let message = format!("two variants are called `{}` on the wire", variant.wire);
            diagnostics.push(
                Diagnostic::error(message, variant.span, "").with_secondary(first, "the first"),
            );
        }
    }
}

/// Rejects duplicate response headers, ignoring case (RFC 9110 §5.1).
pub(super) fn header_names(headers: &[Field], diagnostics: &mut Vec<Diagnostic>) {
    let mut names: HashMap<String, Span> = HashMap::new();
    for header in headers {
        if let Some(first) = names.insert(header.wire.to_ascii_lowercase(), header.span) {
            let message = format!("two headers are called `{}`", header.wire);
            diagnostics.push(
                Diagnostic::error(message, header.span, "").with_secondary(first, "the first"),
            );
        }
    }
}

/// Checks that a flattened map comes last, because it captures all remaining keys.
fn flattened_maps(fields: &Fields, diagnostics: &mut Vec<Diagnostic>) {
    let flattened: Vec<&Field> = fields.fields.iter().filter(|field| field.flatten).collect();
    let is_map = |field: &&Field| matches!(field.ty.ty, Type::Map(..) | Type::Extern(_));
    let Some(at) = flattened.iter().position(is_map) else { return };
    let shares = |field: &&Field| !matches!(field.ty.ty, Type::Named(_));
    let before = flattened[..at].iter().copied().find(shares);
    let Some(other) = flattened.get(at + 1).copied().or(before) else { return };
    let message =
        format!("`{}` would also capture the fields of `{}`", flattened[at].name, other.name);
    diagnostics.push(
        Diagnostic::error(message, flattened[at].span, "captures all remaining keys")
            .with_secondary(other.span, "also flattened")
            .with_help("flatten at most one map, put it last, and don't combine it with a flattened `Option`"),
    );
}
