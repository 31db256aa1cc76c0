//! Checks of the separators, defaults and media types of parameters.

use serde_json::{Number, Value};

use crate::diagnostics::Diagnostic;
use crate::model::{
    LengthUnit, Method, Param, Place, Rule, RuleKind, Service, Type, is_form, is_scalar_union,
};

/// An attribute of a parameter that doesn't fit its type or its location.
struct Mismatch {
    message: String,
    /// The suggested fix.
    help: &'static str,
}

impl Mismatch {
    fn new(message: impl Into<String>, help: &'static str) -> Self {
        Self { message: message.into(), help }
    }

    /// Converts this to an error that points at the name of a parameter.
    fn into_error(self, param: &Param) -> Diagnostic {
        Diagnostic::error(self.message, param.span, "").with_help(self.help)
    }
}

/// Checks each parameter of a method. `client_only` receives the problems that affect only the calls
/// of the generated client.
pub(super) fn check(
    service: &Service,
    method: &Method,
    diagnostics: &mut Vec<Diagnostic>,
    client_only: &mut Vec<Diagnostic>,
) {
    let multipart_body = method.params.iter().find(|param| param.takes_parts());
    for param in &method.params {
        let mismatches = [
            check_separator(param),
            check_default(service, param),
            check_media_types(service, param),
            multipart_body.and_then(|body| check_part_beside_body(service, body, param)),
        ];
        for mismatch in mismatches.into_iter().flatten() {
            diagnostics.push(mismatch.into_error(param));
        }
        if let Some(mismatch) = check_sent_content_type(method, param) {
            client_only.push(mismatch.into_error(param));
        }
    }
}

/// Rejects a `separator` on anything but a list in the query or in a urlencoded form.
fn check_separator(param: &Param) -> Option<Mismatch> {
    param.separator?;
    let help = match (param.place, param.ty.ty.without_option()) {
        (Place::Query | Place::Form, Type::List(..)) => return None,
        (Place::Query | Place::Form | Place::QueryFields, _) => "take a `Vec` of scalars",
        (Place::Header, _) => "remove it: a list in a header is always separated by commas",
        _ => "remove it",
    };
    let message = "`separator` applies only to a list in the query or a urlencoded form";
    Some(Mismatch::new(message, help))
}

/// Rejects a `#[default]` that the parameter's location doesn't allow, that is `null`, or that doesn't
/// satisfy the parameter's type and rules.
fn check_default(service: &Service, param: &Param) -> Option<Mismatch> {
    let value = param.default.as_ref()?;
    let name = &param.name;

    // A location that allows no default has an alternative to it.
    let alternative = match param.place {
        Place::Path => Some("add a method whose path lacks the parameter"),
        Place::QueryFields => Some("put `#[serde(default = \"…\")]` on the fields"),
        Place::Part if !service.is_text(param.ty.ty.item()) => Some("take an `Option`"),
        _ if param.is_whole_body() => Some("take an `Option`"),
        _ => None,
    };
    if let Some(help) = alternative {
        return Some(Mismatch::new(
            format!("`{name}` can't have a default in this location"),
            help,
        ));
    }

    if value.is_null() {
        let help = "take an `Option` without `#[default]`";
        return Some(Mismatch::new("a default can't be `null`", help));
    }
    if !super::types::fits(service, value, &param.ty.ty) {
        let message = format!("the default `{value}` doesn't match the type of `{name}`");
        return Some(Mismatch::new(message, "write the value as it appears in JSON"));
    }

    let violated = param.rules.all.iter().find(|rule| violates(value, &param.ty.ty, rule))?;
    let message = format!("the default `{value}` violates the rule `{}`", violated.name);
    Some(Mismatch::new(message, "change one of them"))
}

/// Whether a value is outside the bounds of a `range` or `length` rule. Other rules, and lengths that
/// can't be measured here, count as satisfied.
fn violates(value: &Value, ty: &Type, rule: &Rule) -> bool {
    match &rule.kind {
        RuleKind::Range { min, max } => {
            let Some(number) = value.as_f64() else { return false };
            let min = min.as_ref().and_then(Number::as_f64);
            let max = max.as_ref().and_then(Number::as_f64);
            is_outside(number, min, max)
        }
        RuleKind::Length { unit, min, max } => {
            let length = match value {
                // All units agree on ASCII text.
                Value::String(text) if *unit == LengthUnit::Chars || text.is_ascii() => {
                    text.chars().count()
                }
                Value::Array(items) => items.len(),
                _ => return false,
            };
            is_outside(length as u64, *min, *max)
        }
        // `inner` applies to each item of a list, or to the value of an `Option`.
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

/// Whether a value is outside two inclusive bounds.
fn is_outside<T: PartialOrd + Copy>(value: T, min: Option<T>, max: Option<T>) -> bool {
    min.is_some_and(|min| value < min) || max.is_some_and(|max| value > max)
}

/// Rejects a part that a request without a multipart form would lack, or that hides a field. `body`
/// is the method's parameter that may be read from the parts of a multipart form.
fn check_part_beside_body(service: &Service, body: &Param, part: &Param) -> Option<Mismatch> {
    if part.place != Place::Part {
        return None;
    }

    let fields = service.fields_of(body.ty.ty.without_option()).unwrap_or_default();
    if fields.iter().any(|field| !field.flatten && field.wire == part.wire) {
        let message = format!("`{}` is both a part and a field of `{}`", part.wire, body.name);
        return Some(Mismatch::new(message, "rename one of them"));
    }

    let may_be_absent = match &part.ty.ty {
        // Each item is a part of its own, unless the whole list is sent as JSON.
        Type::List(..) => !service.is_json_part(&part.ty.ty),
        Type::Option(_) => true,
        _ => part.default.is_some(),
    };
    let accepts_other_media_types = body.media_types.len() > 1;
    if accepts_other_media_types && !may_be_absent {
        let message = format!("`{}` is required, but only a multipart form can have it", part.name);
        return Some(Mismatch::new(message, "take an `Option`"));
    }
    None
}

/// Rejects the first of a parameter's media types that the server couldn't read it from.
fn check_media_types(service: &Service, param: &Param) -> Option<Mismatch> {
    for media_type in &param.media_types {
        if let Some(Obstacle { param_is, help }) = obstacle_to(media_type, service, param) {
            let message =
                format!("`{}` is {param_is} and can't be sent as `{media_type}`", param.name);
            return Some(Mismatch::new(message, help));
        }
    }
    None
}

/// The reason why a parameter can't have a media type.
struct Obstacle {
    /// The end of the sentence "The parameter is …".
    param_is: &'static str,
    help: &'static str,
}

/// Returns the reason why a parameter can't have a media type, if there is one.
fn obstacle_to(media_type: &str, service: &Service, param: &Param) -> Option<Obstacle> {
    /// The ends of media types that are known not to be JSON.
    const NOT_JSON: [&str; 5] = ["urlencoded", "form-data", "xml", "yaml", "cbor"];

    let lower = media_type.to_ascii_lowercase();
    let (essence, options) = lower.split_once(';').unwrap_or((&lower, ""));
    let has_other_charset = options.contains("charset") && !options.contains("utf-8");
    match param.place {
        Place::Part => {
            Some(Obstacle { param_is: "a part of a multipart form", help: "remove `media_type`" })
        }
        Place::Body if is_form(essence) => obstacle_to_form(service, param),
        Place::Body if NOT_JSON.iter().any(|end| essence.trim_end().ends_with(end)) => {
            Some(Obstacle {
                param_is: "JSON",
                help: "use `#[form]` parameters, or decode a `#[body(bytes)]` in the handler",
            })
        }
        Place::Body | Place::Text if has_other_charset => Some(Obstacle {
            param_is: "UTF-8",
            help: "remove the charset, or decode a `#[body(bytes)]` in the handler",
        }),
        _ => None,
    }
}

/// Returns the reason why a `#[body]` can't have the media type of a form, if there is one.
fn obstacle_to_form(service: &Service, param: &Param) -> Option<Obstacle> {
    let ty = &param.ty.ty;
    let value = ty.without_option();
    if service.is_text(value) || matches!(value, Type::List(..)) {
        return Some(Obstacle { param_is: "not an object", help: "remove this media type" });
    }

    // Clients prefer JSON, so the remaining limits apply only if they must send a form.
    if !param.is_form_only() {
        return None;
    }
    if service.fields_of(ty).is_none() {
        let help = "take a struct, or list `application/json` as well";
        return Some(Obstacle { param_is: "not a struct", help });
    }

    let is_scalar = |ty: &Type| service.is_text(ty) || is_scalar_union(ty, &service.types);
    if !param.takes_parts() && !service.is_flat(ty, is_scalar) {
        return Some(Obstacle {
            param_is: "not a struct of scalars and lists of scalars",
            help: "list `application/json` as well, which clients then send",
        });
    }
    None
}

/// Rejects a body that has only media ranges, if the client can't choose a type in them.
fn check_sent_content_type(method: &Method, param: &Param) -> Option<Mismatch> {
    let first_range = param.media_types.first()?;
    if param.sent_media_type().is_some() || param.is_form_only() {
        return None;
    }

    // The client then sends the default type for this kind of body, unless the caller gives one.
    let default_range = if param.place == Place::Text { "text/*" } else { "application/*" };
    let accepts_default =
        param.media_types.iter().any(|range| range == "*/*" || range == default_range);
    let caller_gives_type = method
        .params_in(Place::Header)
        .any(|header| header.wire.eq_ignore_ascii_case("content-type"));
    if accepts_default || caller_gives_type {
        return None;
    }

    let message = format!("the client can't send the range `{first_range}` as a content type");
    Some(Mismatch::new(message, "add the parameter `#[header] content_type: String`"))
}
