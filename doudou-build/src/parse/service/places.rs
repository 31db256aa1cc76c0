//! Assigns each parameter a location in the request.

use serde_json::Value;

use crate::diagnostics::{Diagnostic, Severity, Span};
use crate::model::names::unique;
use crate::model::types::{is_decimal, is_json_number, is_text};
use crate::model::{
    Field, MULTIPART, Param, PathTemplate, Place, Type, TypeDef, TypeKind, TypeRef, Verb, Wrapper,
    body_type, flat_fields, has_essence, ident_text, is_bytes, is_scalar_union, is_string_union,
    kebab,
};
use crate::parse::Options;
use crate::parse::contract::ParamSyntax;
use crate::parse::habits::Habit;
use crate::parse::inspect;
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

/// Builds a method's parameters. Returns `None` after reporting errors.
pub(crate) fn place_params(
    types: &mut Types<'_>,
    module: ModuleId,
    verb: Verb,
    path: &PathTemplate,
    params: &[(&ParamSyntax<'_>, TypeRef)],
    options: &Options,
) -> Option<Vec<Param>> {
    let body = Body::of(verb, path, params, &types.defs);
    let mut placed = Vec::new();
    let mut is_valid = true;
    for (param, ty) in params {
        let name = ident_text(param.ident);
        let scalar = union_as_scalar(param, ty, path, body, &types.defs);
        let encoded = scalar.as_ref().unwrap_or(ty);
        let place = place(param, &encoded.ty, path, body, &types.defs);
        let span = types.modules.span(module, param.ident.span());

        // Of these four checks, only the first that fails is reported.
        let misplacement = misplaced(place, encoded, param, verb, &types.defs)
            .or_else(|| misplaced_limit(place, param, span));
        let rules = types.read_rules(module, param.attrs, &ty.ty);
        let mistake = misplacement
            .or_else(|| types.check_param_rules(&name, ty, &rules))
            .or_else(|| types.check_type_rules(ty));
        if let Some(mistake) = mistake {
            is_valid &= mistake.severity == Severity::Warning;
            types.modules.diagnostics.push(mistake);
        }
        types.modules.diagnostics.extend(unreadable_number(place, ty, &types.defs));
        if place == Place::QueryFields && options.client {
            warn_of_defaults(types, &ty.ty);
        }

        let written_name = param.place.as_ref().and_then(|place| place.name.as_ref());
        let wire = match (written_name, place) {
            (Some((name, _)), _) => name.clone(),
            (None, Place::Header) => kebab(&name),
            (None, _) => options.case.apply(&name),
        };
        placed.push(Param {
            ident: variable(param, params),
            docs: inspect::docs(param.attrs),
            name,
            wire,
            span,
            place,
            ty: ty.clone(),
            rules,
            is_checkable: true,
            limit: param.limit,
            separator: param.place.as_ref().and_then(|place| place.separator),
            is_multipart: param.place.as_ref().is_some_and(|place| place.is_multipart),
            default: param.default.clone(),
            media_types: param.place.iter().flat_map(|place| place.media_types.clone()).collect(),
            example: types.read_example(module, param.attrs),
            deprecated: inspect::is_deprecated(param.attrs),
        });
    }
    if is_valid { Some(placed) } else { None }
}

/// Warns of the fields of a query struct whose default replaces a client's `None` or empty list.
fn warn_of_defaults(types: &mut Types<'_>, ty: &Type) {
    let with_defaults: Vec<Field> = flat_fields(ty, &types.defs)
        .into_iter()
        .filter(|field| field.has_default && !field.read_only && !field.ty.is_declared)
        .cloned()
        .collect();
    for field in with_defaults {
        let (unsent, empty_value) = match field.ty.ty {
            Type::Option(_) => ("`None`", Value::Null),
            Type::List(..) => ("an empty list", Value::Array(Vec::new())),
            _ => continue,
        };
        if default_of_field(types, &field) != Some(empty_value) {
            let message = format!(
                "a query can't spell {unsent}, so `{}` gets its default instead",
                field.name
            );
            let help =
                "give the field a plain `#[serde(default)]`; the method can apply another value";
            let warning = Diagnostic::warning(message, field.span, "").with_help(help);
            types.modules.diagnostics.push(warning);
        }
    }
}

/// Returns the default value of a field, if it is known at build time.
fn default_of_field(types: &mut Types<'_>, field: &Field) -> Option<Value> {
    // The source is taken out for the call, which borrows all of `types` mutably.
    let source = types.defaults.remove(&field.span)?;
    let default = types.default_value(&source);
    types.defaults.insert(field.span, source);
    default
}

/// Rejects a `serde_json::Number` in a location where it would be read from text.
fn unreadable_number(place: Place, ty: &TypeRef, defs: &[TypeDef]) -> Option<Diagnostic> {
    let parts = match (place, &ty.ty) {
        (Place::Body | Place::Part, _) => return None,
        (Place::QueryFields, Type::Named(id)) => defs[id.0].kind.parts(),
        _ => vec![ty],
    };
    let number = parts.into_iter().find(|part| is_json_number(part.ty.item(), defs))?;
    let message = "a `serde_json::Number` can't be read from text: a request with one gets a 400";
    let help = "take an `f64`, an integer or a `Decimal`";
    Some(Diagnostic::error(message, number.span, "").with_help(help))
}

/// Replaces a `serde_json::Number` or an untagged enum of scalars with a string, unless the
/// parameter is sent as JSON.
fn union_as_scalar(
    param: &ParamSyntax<'_>,
    ty: &TypeRef,
    path: &PathTemplate,
    body: Body,
    defs: &[TypeDef],
) -> Option<TypeRef> {
    let place = place(param, &ty.ty, path, body, defs);
    if matches!(place, Place::Body | Place::Part | Place::Text) {
        return None;
    }
    let item = ty.ty.item();
    if !is_scalar_union(item, defs) && !is_json_number(item, defs) {
        return None;
    }
    let scalar = match ty.ty {
        Type::Option(_) => Type::Option(Box::new(Type::String)),
        Type::List(_, length) => Type::List(Box::new(Type::String), length),
        _ => Type::String,
    };
    Some(TypeRef { ty: scalar, ..ty.clone() })
}

/// Returns the variable for a parameter. A variable can't shadow a constant of the generated code.
fn variable(param: &ParamSyntax<'_>, all: &[(&ParamSyntax<'_>, TypeRef)]) -> String {
    const CONSTANTS: [&str; 6] =
        ["BODY_KINDS", "LOOKUP", "OPENAPI", "OPENAPI_YAML", "PATTERN", "ROUTES"];
    let name = ident_text(param.ident);
    if !CONSTANTS.contains(&&*name) && !name.starts_with("NAMES_") {
        return param.ident.to_string();
    }
    let mut taken = all.iter().map(|(other, _)| ident_text(other.ident)).collect();
    unique(&format!("{}_param", name.to_lowercase()), &mut taken)
}

/// The kind of request body that a method's parameters imply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Body {
    /// Parameters default to the query.
    None,
    /// Parameters default to fields of a urlencoded form.
    Form,
    /// Parameters default to parts of a multipart form.
    Multipart,
    /// One parameter is the body.
    Whole,
    /// One parameter is the body, which may be a multipart form with the files.
    Shared,
    /// The only decimal or list of decimals is the JSON body.
    Decimal,
}

impl Body {
    fn of(
        verb: Verb,
        path: &PathTemplate,
        params: &[(&ParamSyntax<'_>, TypeRef)],
        defs: &[TypeDef],
    ) -> Self {
        let has_parts = params.iter().any(|(param, ty)| {
            encoding(&ty.ty, defs) == Encoding::File
                || param.place.as_ref().is_some_and(|place| place.is_multipart)
                || takes_parts(param)
        });
        let has_body = verb.has_body() || (verb == Verb::Delete && has_parts);
        if !has_body {
            return Self::None;
        }
        if params.iter().any(|(param, _)| takes_parts(param)) {
            return Self::Shared;
        }
        if has_parts {
            return Self::Multipart;
        }
        if params.iter().any(|(param, ty)| is_whole_body(param, &ty.ty, path, defs)) {
            return Self::Whole;
        }

        let decimals = params
            .iter()
            .filter(|(param, ty)| is_unplaced(param, path) && has_decimals(&ty.ty, defs));
        let has_form = params.iter().any(|(param, _)| param.location() == Some("form"));
        if decimals.count() == 1 && !has_form { Self::Decimal } else { Self::Form }
    }
}

/// Whether a parameter has neither a location attribute nor a placeholder in the path.
fn is_unplaced(param: &ParamSyntax<'_>, path: &PathTemplate) -> bool {
    param.place.is_none() && !path.params().any(|name| name == param.path_name())
}

/// Whether a parameter's attribute, or else its type, makes it the whole body.
fn is_whole_body(
    param: &ParamSyntax<'_>,
    ty: &Type,
    path: &PathTemplate,
    defs: &[TypeDef],
) -> bool {
    match param.location() {
        Some(kind) => matches!(kind, "body" | "text" | "bytes"),
        None => {
            is_unplaced(param, path)
                && matches!(encoding(ty, defs), Encoding::Data | Encoding::Bytes)
        }
    }
}

/// Whether a parameter is a `#[body]` that may be a multipart form.
fn takes_parts(param: &ParamSyntax<'_>) -> bool {
    let mut media_types = param.place.iter().flat_map(|place| &place.media_types);
    param.location() == Some("body")
        && media_types.any(|media_type| has_essence(media_type, MULTIPART))
}

/// Whether a type is a decimal or a list of decimals.
fn has_decimals(ty: &Type, defs: &[TypeDef]) -> bool {
    !matches!(ty, Type::Option(_)) && is_decimal(ty.item(), defs)
}

/// Returns a parameter's location. Its attribute decides first, then a placeholder in the path, and
/// then its type and the method's `body`.
fn place(
    param: &ParamSyntax<'_>,
    ty: &Type,
    path: &PathTemplate,
    body: Body,
    defs: &[TypeDef],
) -> Place {
    let encoding = encoding(ty, defs);
    let has_fields = encoding == Encoding::Data && !is_optional_list(ty, defs);
    match (param.location(), body) {
        (Some("path"), _) => Place::Path,
        (Some("query"), _) if has_fields => Place::QueryFields,
        (Some("query"), _) => Place::Query,
        (Some("header"), _) => Place::Header,
        (Some("cookie"), _) => Place::Cookie,
        (Some("form" | "body"), Body::Multipart) | (Some("form"), Body::Shared) => Place::Part,
        (Some("form"), _) => Place::Form,
        (Some("text"), _) => Place::Text,
        (Some("bytes"), _) => Place::Bytes,
        (Some("body"), _) => Place::Body,
        _ if path.params().any(|name| name == param.path_name()) => Place::Path,
        (_, Body::Multipart) => Place::Part,
        (_, Body::None) if has_fields => Place::QueryFields,
        (_, Body::None) if encoding == Encoding::Data => Place::Query,
        (_, Body::None | Body::Shared) if encoding == Encoding::File => Place::Part,
        _ if encoding == Encoding::Bytes => Place::Bytes,
        _ if encoding == Encoding::Data => Place::Body,
        (_, Body::Decimal) if has_decimals(ty, defs) => Place::Body,
        (_, Body::Form) => Place::Form,
        _ => Place::Query,
    }
}

/// The encoding class of a type, which decides the locations it supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Encoding {
    /// A scalar.
    Text,
    /// An optional scalar.
    OptionalText,
    /// A list of scalars.
    Texts,
    /// A structured value, which can only be sent as JSON.
    Data,
    /// An upload, an optional upload or a list of uploads.
    File,
    /// Raw bytes.
    Bytes,
}

fn encoding(ty: &Type, defs: &[TypeDef]) -> Encoding {
    match ty {
        Type::Option(inner) | Type::List(inner, None) if **inner == Type::Upload => Encoding::File,
        Type::Option(inner) if encoding(inner, defs) == Encoding::Text => Encoding::OptionalText,
        Type::List(inner, None) if encoding(inner, defs) == Encoding::Text => Encoding::Texts,
        ty if is_text(ty, defs) => Encoding::Text,
        Type::Upload => Encoding::File,
        ty if *ty.item() == Type::Bytes => Encoding::Bytes,
        _ => Encoding::Data,
    }
}

fn is_optional_list(ty: &Type, defs: &[TypeDef]) -> bool {
    matches!(ty, Type::Option(inner) if encoding(inner, defs) == Encoding::Texts)
}

/// Rejects a type that its location cannot carry.
fn misplaced(
    place: Place,
    ty: &TypeRef,
    param: &ParamSyntax<'_>,
    verb: Verb,
    defs: &[TypeDef],
) -> Option<Diagnostic> {
    // An optional list in the query is checked like the list itself.
    if let (Place::Query, [Wrapper::Option, inner @ ..]) = (place, &ty.wrappers[..])
        && is_optional_list(&ty.ty, defs)
    {
        let list = TypeRef { ty: ty.ty.item().clone(), wrappers: inner.to_vec(), ..ty.clone() };
        return misplaced(place, &list, param, verb, defs);
    }

    let name = &ident_text(param.ident);
    let refuse =
        |message: String, help: &str| Some(Diagnostic::error(message, ty.span, "").with_help(help));
    let encoding = encoding(&ty.ty, defs);
    if let Some((what, help)) = response_only(&ty.ty, defs) {
        return refuse(format!("{what} can only be a result, not a parameter"), help);
    }
    let takes_lists = !matches!(place, Place::Path | Place::Cookie | Place::Part)
        && !matches!(param.location(), Some("body" | "bytes"));
    let help = match redundant_option(&ty.ty, defs) {
        Some(help) if takes_lists => Some(help),
        _ => unsupported_wrapper(place, ty, encoding),
    };
    if let Some(help) = help {
        return refuse(format!("the type of `{name}` isn't supported in this location"), help);
    }
    let needs_text = matches!(
        place,
        Place::Path | Place::Cookie | Place::Header | Place::Form | Place::QueryFields
    );
    if needs_text && let Some(described) = described_as_any(ty.ty.item(), defs) {
        return refuse(
            format!("`{name}` must be a scalar, but build.rs allows any JSON for `{described}`"),
            "give its `extern_type` the kind of the value, such as `ExternType::string()`",
        );
    }

    match place {
        Place::Form | Place::Body | Place::Text | Place::Bytes | Place::Part
            if !verb.has_body() && verb != Verb::Delete =>
        {
            refuse(
                format!("a {} request has no body", verb.as_str()),
                "take the value from the query, or choose POST, PUT or PATCH",
            )
        }
        Place::Text if !matches!(body_type(ty), (Type::String, [])) => {
            refuse(format!("the text body `{name}` has an unsupported type"), "take a `String`")
        }
        Place::Bytes if !is_bytes(ty) => refuse(
            format!("the binary body `{name}` has an unsupported type"),
            "take a `bytes::Bytes` or a `Vec<u8>`",
        ),
        Place::Text | Place::Bytes => None,
        Place::Part if encoding != Encoding::Bytes || ty.ty == Type::Bytes => None,
        _ if encoding == Encoding::Bytes => refuse(
            format!("`{name}` is `Bytes`, which can only be the whole body"),
            "write `#[body(bytes)]`, or take a `doudou_rt::Base64`",
        ),
        _ if encoding == Encoding::File => refuse(
            format!("`{name}` is a file, which can only be a part of a multipart form"),
            "remove its attribute; the other parameters become parts of the same form",
        ),
        Place::Path if encoding != Encoding::Text => refuse(
            format!("the path parameter `{name}` must be a scalar"),
            "take a number, a `String`, an enum without data or a newtype of these; never an `Option`",
        ),
        Place::Cookie if encoding == Encoding::Texts || encoding == Encoding::Data => refuse(
            format!("the cookie `{name}` must be a scalar"),
            "take a scalar or an `Option` of one",
        ),
        Place::Form if encoding == Encoding::Data => {
            refuse(format!("`{name}` can't be written as text"), Habit::named("Form").cure)
        }
        Place::Query | Place::Header if encoding == Encoding::Data => refuse(
            format!("`{name}` can't be written as text"),
            "take a scalar, an `Option` or a `Vec` of one; or send it as the JSON body of a POST, PUT or PATCH",
        ),
        Place::Body
            if matches!(ty.ty, Type::Option(_))
                && ty.wrappers.first() != Some(&Wrapper::Option) =>
        {
            refuse(
                format!("the optional body `{name}` must be a plain `Option`"),
                "make `Option` the outermost type",
            )
        }
        Place::QueryFields => query_fields(ty, name, defs),
        _ => None,
    }
}

/// Returns the name of a type whose `extern_type` has no kind, also inside a newtype.
fn described_as_any<'a>(ty: &'a Type, defs: &'a [TypeDef]) -> Option<&'a str> {
    match ty {
        // `#[schema]` gives a type no name, and `RawValue` needs no `extern_type`.
        Type::Extern(ty) if ty.built_in || ["", "RawValue"].contains(&&*ty.name) => None,
        Type::Extern(ty) if ty.kind.is_none() => Some(ty.name.as_str()),
        Type::Named(id) => match &defs[id.0].kind {
            TypeKind::Newtype(inner, _) => described_as_any(&inner.ty, defs),
            _ => None,
        },
        _ => None,
    }
}

/// Rejects a type that cannot be split into query parameters.
fn query_fields(ty: &TypeRef, name: &str, defs: &[TypeDef]) -> Option<Diagnostic> {
    let refuse =
        |message: String, help: &str| Some(Diagnostic::error(message, ty.span, "").with_help(help));
    if !matches!(ty.ty, Type::Named(id) if matches!(defs[id.0].kind, TypeKind::Struct(_))) {
        return refuse(
            format!("`{name}` can't be written as query parameters"),
            "take a struct of scalars, without an `Option` around it, or choose POST; for unknown keys or all headers, take a `Context`",
        );
    }

    let field = flat_fields(&ty.ty, defs).into_iter().find(|field| !fits_query(&field.ty, defs))?;
    let help = if field.flatten {
        "flatten a plain struct, whose fields may be optional, or take each value as a parameter of its own"
    } else {
        "a struct in the query has fields that are scalars, or an `Option` or a `Vec` of one; or choose POST"
    };
    refuse(format!("`{}` of `{name}` can't be written as a query parameter", field.name), help)
}

/// Whether a field of this type can be written as a query parameter.
fn fits_query(ty: &TypeRef, defs: &[TypeDef]) -> bool {
    if ty.is_maybe() {
        return false;
    }
    is_json_number(ty.ty.item(), defs)
        || is_string_union(ty.ty.item(), defs)
        || is_optional_list(&ty.ty, defs)
        || matches!(
            encoding(&ty.ty, defs),
            Encoding::Text | Encoding::OptionalText | Encoding::Texts
        )
}

/// Describes a response-only type and its replacement in requests.
fn response_only(ty: &Type, defs: &[TypeDef]) -> Option<(&'static str, &'static str)> {
    match ty {
        Type::Download => Some(("a `Download`", "take an `Upload`")),
        Type::Events(_) => Some(("an `EventStream`", "take a `Vec`")),
        Type::Named(id) if matches!(defs[id.0].kind, TypeKind::Reply(_)) => Some((
            "a type that describes a response",
            "take each header as a parameter: `#[header] name: String`",
        )),
        _ => None,
    }
}

/// Returns help if the Rust type has containers that the location's decoder cannot build.
fn unsupported_wrapper(place: Place, ty: &TypeRef, encoding: Encoding) -> Option<&'static str> {
    match (encoding, &ty.wrappers[..]) {
        (Encoding::File, [Wrapper::Collection(_)]) => Some("take a `Vec<Upload>`"),
        _ if place == Place::Body => None,
        (Encoding::Texts, [_, Wrapper::Slice, ..]) => None,
        (_, [outer, ..])
            if outer.is_pointer()
                && (encoding == Encoding::Texts || matches!(ty.ty, Type::Option(_))) =>
        {
            Some("take the `Option` or the list without the pointer around it")
        }
        _ => None,
    }
}

/// Returns help for an `Option` that a location without `null` cannot represent.
fn redundant_option(ty: &Type, defs: &[TypeDef]) -> Option<&'static str> {
    let Type::Option(inner) = ty else { return None };
    match encoding(inner, defs) {
        Encoding::Texts => Some("take the list without the `Option`: it is empty when absent"),
        Encoding::OptionalText => Some("take a single `Option`"),
        _ => None,
    }
}

/// Rejects `#[limit]` on a parameter that is neither a body nor a multipart part.
fn misplaced_limit(place: Place, param: &ParamSyntax<'_>, span: Span) -> Option<Diagnostic> {
    let takes_limit = matches!(place, Place::Body | Place::Text | Place::Bytes | Place::Part);
    if param.limit.is_none() || takes_limit {
        return None;
    }
    let message = "`#[limit]` applies only to a body or a multipart part";
    let help = "limit the length of a string with `#[garde(length(chars, max = 64))]`";
    Some(Diagnostic::error(message, span, "this is neither").with_help(help))
}
