//! Checks of declared types: duplicate names and unbounded recursion.

mod endless;
mod examples;
mod shadowed;
mod shared_keys;

use std::collections::HashMap;

pub(super) use examples::fits;

use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Data, Enum, Field, Fields, Service, Tagging, Type, TypeKind};

/// The keys of a JSON object, each with the span of its first use. The object's tag has no span.
type Names = HashMap<String, Option<Span>>;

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
            TypeKind::Enum(item) => check_enum(service, item, diagnostics),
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
                add_name(&field.wire, field.span, &mut names, diagnostics);
            }
        }
    }
    endless::check(service, diagnostics);
    examples::check(service, diagnostics);
}

fn check_enum(service: &Service, item: &Enum, diagnostics: &mut Vec<Diagnostic>) {
    if item.tagging == Tagging::Untagged {
        shadowed::check(service, item, diagnostics);
    } else {
        variant_names(item, diagnostics);
    }

    // Only an internal tag is in the same object as a variant's fields.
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

/// Checks the keys of a struct or a struct variant. `tag` is the internal tag of a variant's enum.
fn check_fields(
    service: &Service,
    fields: &Fields,
    tag: Option<&str>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut names = Names::new();
    if let Some(tag) = tag {
        names.insert(tag.to_owned(), None);
    }
    if let Some((struct_tag, _)) = &fields.tag {
        names.insert(struct_tag.clone(), None);
    }

    add_field_names(service, fields, None, &mut names, diagnostics);
    shared_keys::check_flattened(service, fields, &names, diagnostics);
    flattened_maps(fields, diagnostics);
}

/// Adds the keys of fields, including those of flattened structs. `flattened_at` is the span of the
/// outermost field that `fields` is flattened into, if any.
fn add_field_names(
    service: &Service,
    fields: &Fields,
    flattened_at: Option<Span>,
    names: &mut Names,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for field in &fields.fields {
        let span = flattened_at.unwrap_or(field.span);
        if !field.flatten {
            add_name(&field.wire, span, names, diagnostics);
        } else if let Some(inner) = struct_fields(service, &field.ty.ty) {
            if let Some((tag, _)) = &inner.tag {
                add_name(tag, span, names, diagnostics);
            }
            add_field_names(service, inner, Some(span), names, diagnostics);
        }
    }
}

/// Returns the fields of a struct, or of an `Option` of one.
fn struct_fields<'a>(service: &'a Service, mut ty: &Type) -> Option<&'a Fields> {
    if let Type::Option(inner) = ty {
        ty = inner;
    }
    let Type::Named(id) = ty else { return None };
    match &service.type_def(*id).kind {
        TypeKind::Struct(fields) => Some(fields),
        _ => None,
    }
}

/// Adds a key to `names`, or reports it as a duplicate.
fn add_name(name: &str, span: Span, names: &mut Names, diagnostics: &mut Vec<Diagnostic>) {
    if let Some(first) = names.get(name) {
        diagnostics.push(duplicate(name, span, *first));
    } else {
        names.insert(name.to_owned(), Some(span));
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

/// Rejects variants that have the same name on the wire.
fn variant_names(item: &Enum, diagnostics: &mut Vec<Diagnostic>) {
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
    let map = flattened[at];

    // No flattened field may follow the map, and only declared types may precede it.
    let is_declared_type = |field: &Field| matches!(field.ty.ty, Type::Named(_));
    let following = flattened.get(at + 1).copied();
    let preceding = flattened[..at].iter().copied().find(|field| !is_declared_type(field));
    let Some(other) = following.or(preceding) else { return };

    let message = format!("`{}` would also capture the fields of `{}`", map.name, other.name);
    diagnostics.push(
        Diagnostic::error(message, map.span, "captures all remaining keys")
            .with_secondary(other.span, "also flattened")
            .with_help("flatten at most one map, put it last, and don't combine it with a flattened `Option`"),
    );
}
