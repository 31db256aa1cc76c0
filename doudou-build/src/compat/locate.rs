//! Maps a change to the line of svc.rs that caused it.

use std::collections::HashMap;

use super::document::steps;
use super::{Change, ChangeKind, summarise};
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Data, Field, Method, Param, Place, Service, Type, TypeKind, flat_fields};

/// Converts breaking changes to diagnostics. `accept` is the advice on how to accept a change.
pub(crate) fn diagnostics(service: &Service, changes: &[Change], accept: &str) -> Vec<Diagnostic> {
    let index = Index::new(service);
    let breaking: Vec<Change> =
        changes.iter().filter(|change| !index.is_still_written(change)).cloned().collect();

    let mut diagnostics = Vec::new();
    for change in summarise(&breaking) {
        let help = match &change.help {
            Some(help) => format!("{help}; or {accept}"),
            None => accept.to_owned(),
        };
        let span = index.place(&change);
        let error = Diagnostic::error(&change.message, span, "breaks existing clients");
        diagnostics.push(error.with_help(help));
    }
    diagnostics
}

/// Converts the risky ones among compatible changes to warnings.
pub(crate) fn warnings(service: &Service, changes: &[Change]) -> Vec<Diagnostic> {
    let risky: Vec<_> = changes.iter().filter(|change| change.is_risky).collect();
    if risky.is_empty() {
        return Vec::new();
    }
    let index = Index::new(service);
    let help = "keep the status until those clients are updated";
    let warning = |change: &Change| Diagnostic::warning(&change.message, index.place(change), "");
    risky.into_iter().map(|change| warning(change).with_help(help)).collect()
}

/// The elements of a service by their names in the document.
struct Index<'a> {
    service: &'a Service,
    methods: HashMap<&'a str, &'a Method>,
    schemas: HashMap<&'a str, Span>,
    /// The fields by schema and wire name, including flattened ones.
    fields: HashMap<(&'a str, &'a str), &'a Field>,
}

impl<'a> Index<'a> {
    fn new(service: &'a Service) -> Self {
        let methods = service.methods.iter().map(|method| (&*method.name, method)).collect();
        let mut index = Self { service, methods, schemas: HashMap::new(), fields: HashMap::new() };
        for variant in service.errors.iter().flat_map(|error| &error.variants) {
            index.schemas.insert(&variant.schema, variant.span);
            index.add_fields(&variant.schema, &variant.fields);
        }
        for ty in &service.types {
            index.schemas.insert(&ty.name, ty.span);
            match &ty.kind {
                TypeKind::Struct(fields) => index.add_fields(&ty.name, &fields.fields),
                TypeKind::Enum(item) => {
                    for variant in &item.variants {
                        index.schemas.entry(&variant.schema).or_insert(variant.span);
                        match &variant.data {
                            Data::Fields(data) => index.add_fields(&variant.schema, &data.fields),
                            Data::Value(value) => index.add_struct(&variant.schema, &value.ty),
                            Data::None => {}
                        }
                    }
                }
                _ => {}
            }
        }
        index
    }

    fn add_fields(&mut self, schema: &'a str, fields: &'a [Field]) {
        for field in fields {
            if field.flatten {
                self.add_struct(schema, &field.ty.ty);
            } else {
                self.fields.insert((schema, &*field.wire), field);
            }
        }
    }

    fn add_struct(&mut self, schema: &'a str, ty: &Type) {
        if let Type::Named(id) = ty
            && let TypeKind::Struct(fields) = &self.service.type_def(*id).kind
        {
            self.add_fields(schema, &fields.fields);
        }
    }

    /// Whether a field became optional for requests only. A type has one schema for both
    /// directions, so the document can't say that.
    fn is_still_written(&self, change: &Change) -> bool {
        let steps = steps(&change.new);
        let steps: Vec<&str> = steps.iter().map(String::as_str).collect();
        let ["components", "schemas", schema, .., "properties", field] = steps[..] else {
            return false;
        };
        change.kind == ChangeKind::FieldRequired
            && change.is_wider
            && self.fields.get(&(schema, field)).is_some_and(|field| field.always_written)
    }

    /// Locates the changed element, or its parent if it was removed. Falls back to the trait's name.
    fn place(&self, change: &Change) -> Span {
        let steps = steps(&change.new);
        let steps: Vec<&str> = steps.iter().map(String::as_str).collect();
        let method = change.operation_id.as_deref().and_then(|id| self.methods.get(id));
        let element_span = match &steps[..] {
            ["components", "schemas", name, rest @ ..] => {
                let field = first_field(rest).and_then(|field| self.fields.get(&(*name, field)));
                field.map(|field| field.span).or_else(|| self.schemas.get(name).copied())
            }
            ["paths", _path, _verb, rest @ ..] => {
                method.and_then(|method| in_method(self.service, method, rest, change))
            }
            ["paths"] => Some(self.service.span),
            _ => None,
        };
        let method_span = method.map(|method| method.span);
        element_span.or(method_span).unwrap_or(self.service.span)
    }
}

/// Locates the part of a method that has changed. `rest` is the pointer within its operation.
fn in_method(service: &Service, method: &Method, rest: &[&str], change: &Change) -> Option<Span> {
    match rest {
        [] if change.kind == ChangeKind::RouteChanged => Some(method.route_span),
        ["parameters", ..] => {
            method.params.iter().find_map(|param| parameter(service, param, &change.subject))
        }
        ["requestBody", rest @ ..] => {
            let field = first_field(rest);
            let mut form = method.params_in(Place::Form);
            let part = form.find(|param| Some(&*param.wire) == field);
            part.or_else(|| method.params_in(Place::Body).next()).map(|param| param.span)
        }
        ["x-envelope"] => {
            let mut variants = method.error_variants(service).iter();
            variants.find(|variant| variant.code == change.subject).map(|variant| variant.span)
        }
        ["responses", ..] if change.kind == ChangeKind::SuccessChanged => None,
        ["responses", status, ..] if status.starts_with(['2', '3']) => {
            method.output.as_ref().map(|output| output.span)
        }
        ["responses", status, ..] => {
            let mut variants = method.error_variants(service).iter();
            let variant = variants.find(|variant| variant.statuses.to_string() == *status);
            variant.map(|variant| variant.span)
        }
        _ => None,
    }
}

/// Locates an operation's parameter: a parameter of the method, or a field of one.
fn parameter(service: &Service, param: &Param, wire: &str) -> Option<Span> {
    match param.place {
        Place::Body | Place::Form => None,
        Place::QueryFields => {
            let fields = flat_fields(&param.ty.ty, &service.types);
            fields.into_iter().find(|field| field.wire == wire).map(|field| field.span)
        }
        _ if param.wire == wire => Some(param.span),
        _ => None,
    }
}

/// Returns the outermost field in a pointer into a schema.
fn first_field<'s>(steps: &[&'s str]) -> Option<&'s str> {
    let at = steps.iter().position(|step| *step == "properties")?;
    steps.get(at + 1).copied()
}
