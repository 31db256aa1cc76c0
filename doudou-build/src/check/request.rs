//! Checks of the separators, defaults and media types of parameters.

use serde_json::{Number, Value};

use crate::diagnostics::Diagnostic;
use crate::model::{
    LengthUnit, Method, Param, Place, Rule, RuleKind, Service, Type, is_form, is_scalar_union,
};

/// An error message and a suggested fix.
type Mismatch = (String, &'static str);

pub(super) fn check(
    service: &Service,
    method: &Method,
    diagnostics: &mut Vec<Diagnostic>,
    client_only: &mut Vec<Diagnostic>,
) {
    let shared = method.params.iter().find(|param| param.takes_parts());
    for param in &method.params {
        let error =
            |(message, help): Mismatch| Diagnostic::error(message, param.span, "").with_help(help);
        let found = [
            separator(param),
            default(service, param),
            media_types(service, param),
            shared.and_then(|body| beside_body(service, body, param)),
        ];
        diagnostics.extend(found.into_iter().flatten().map(error));
        client_only.extend(unknown_content_type(method, param).map(error));
    }
}

fn separator(param: &Param) -> Option<Mismatch> {
    param.separator?;
    let help = match (param.place, param.ty.ty.without_option()) {
        (Place::Query | Place::Form, Type::List(..)) => return None,
        (Place::Query | Place::Form | Place::QueryFields, _) => "take a `Vec` of scalars",
        (Place::Header, _) => "remove it: a list in a header is always separated by commas",
        _ => "remove it",
    };
    Some(("`separator` applies only to a list in the query or a urlencoded form".into(), help))
}

fn default(service: &Service, param: &Param) -> Option<Mismatch> {
    let value = param.default.as_ref()?;
    let name = &param.name;
    let help = match param.place {
        Place::Path => Some("add a method whose path lacks the parameter"),
        Place::QueryFields => Some("put `#[serde(default = \"…\")]` on the fields"),
        Place::Part if !service.is_text(param.ty.ty.item()) => Some("take an `Option`"),
        _ => param.is_whole_body().then_some("take an `Option`"),
    };
    if let Some(help) = help {
        return Some((format!("`{name}` can't have a default in this location"), help));
    }
    if value.is_null() {
        return Some(("a default can't be `null`".into(), "take an `Option` without `#[default]`"));
    }
    if !super::types::fits(service, value, &param.ty.ty) {
        let message = format!("the default `{value}` doesn't match the type of `{name}`");
        return Some((message, "write the value as it appears in JSON"));
    }
    let rule = &param.rules.all.iter().find(|rule| violates(value, &param.ty.ty, rule))?.name;
    Some((format!("the default `{value}` violates the rule `{rule}`"), "change one of them"))
}

/// Whether a value is outside the bounds of a `range` or `length` rule.
fn violates(value: &Value, ty: &Type, rule: &Rule) -> bool {
    fn is_outside<T: PartialOrd + Copy>(value: Option<T>, min: Option<T>, max: Option<T>) -> bool {
        value.is_some_and(|value| {
            min.is_some_and(|min| value < min) || max.is_some_and(|max| value > max)
        })
    }
    match &rule.kind {
        RuleKind::Range { min, max } => {
            let [min, max] = [min, max].map(|bound| bound.as_ref().and_then(Number::as_f64));
            is_outside(value.as_f64(), min, max)
        }
        RuleKind::Length { unit, min, max } => {
            // All units agree on ASCII text.
            let text = value.as_str().filter(|text| *unit == LengthUnit::Chars || text.is_ascii());
            let length = text.map(|text| text.chars().count()).or(value.as_array().map(Vec::len));
            is_outside(length.map(|length| length as u64), *min, *max)
        }
        RuleKind::Inner(rules) => {
            let items = match (ty, value) {
                (Type::List(..), Value::Array(items)) => items,
                _ => std::slice::from_ref(value),
            };
            items.iter().any(|item| rules.iter().any(|rule| violates(item, ty.item(), rule)))
        }
        _ => false,
    }
}

/// Rejects a part that a request without a multipart form would lack, or that hides a field.
fn beside_body(service: &Service, body: &Param, part: &Param) -> Option<Mismatch> {
    if part.place != Place::Part {
        return None;
    }
    let fields = service.fields_of(body.ty.ty.without_option()).unwrap_or_default();
    if fields.iter().any(|field| !field.flatten && field.wire == part.wire) {
        let message = format!("`{}` is both a part and a field of `{}`", part.wire, body.name);
        return Some((message, "rename one of them"));
    }
    let may_be_absent = match &part.ty.ty {
        Type::List(..) => !service.is_json_part(&part.ty.ty),
        ty => matches!(ty, Type::Option(_)) || part.default.is_some(),
    };
    let message = format!("`{}` is required, but only a multipart form can have it", part.name);
    (body.media_types.len() > 1 && !may_be_absent).then_some((message, "take an `Option`"))
}

fn media_types(service: &Service, param: &Param) -> Option<Mismatch> {
    const NOT_JSON: [&str; 5] = ["urlencoded", "form-data", "xml", "yaml", "cbor"];
    param.media_types.iter().find_map(|media_type| {
        let lower = media_type.to_ascii_lowercase();
        let (essence, options) = lower.split_once(';').unwrap_or((&lower, ""));
        let (what, help) = match param.place {
            Place::Part => ("a part of a multipart form", "remove `media_type`"),
            Place::Body if is_form(essence) => {
                let ty = &param.ty.ty;
                let value = param.ty.ty.without_option();
                let is_scalar =
                    |ty: &Type| service.is_text(ty) || is_scalar_union(ty, &service.types);
                let help = "take a struct, or list `application/json` as well";
                if service.is_text(value) || matches!(value, Type::List(..)) {
                    ("not an object", "remove this media type")
                } else if !param.is_form_only() {
                    return None;
                } else if service.fields_of(ty).is_none() {
                    ("not a struct", help)
                } else if !param.takes_parts() && !service.is_flat(ty, is_scalar) {
                    (
                        "not a struct of scalars and lists of scalars",
                        "list `application/json` as well, which clients then send",
                    )
                } else {
                    return None;
                }
            }
            Place::Body if NOT_JSON.iter().any(|end| essence.trim_end().ends_with(end)) => {
                ("JSON", "use `#[form]` parameters, or decode a `#[body(bytes)]` in the handler")
            }
            Place::Body | Place::Text
                if options.contains("charset") && !options.contains("utf-8") =>
            {
                ("UTF-8", "remove the charset, or decode a `#[body(bytes)]` in the handler")
            }
            _ => return None,
        };
        Some((format!("`{}` is {what} and can't be sent as `{media_type}`", param.name), help))
    })
}

/// Rejects a body that has only media ranges, if the client can't choose a type in them.
fn unknown_content_type(method: &Method, param: &Param) -> Option<Mismatch> {
    let range = param
        .media_types
        .first()
        .filter(|_| param.sent_media_type().is_none() && !param.is_form_only())?;
    let default = if param.place == Place::Text { "text/*" } else { "application/*" };
    let is_known = param.media_types.iter().any(|range| range == "*/*" || range == default)
        || method
            .params_in(Place::Header)
            .any(|header| header.wire.eq_ignore_ascii_case("content-type"));
    let message = format!("the client can't send the range `{range}` as a content type");
    (!is_known).then_some((message, "add the parameter `#[header] content_type: String`"))
}
