//! Generated code for paths, defaults, separated lists and whole bodies.

use serde_json::Value;

use super::code::{Code, lines};
use super::fields::{Table, is_opaque};
use super::shapes::{self, of_form, read_body};
use crate::model::{Field, Method, Param, Piece, Place, Service, Type, Wrapper, flat_fields};

const CODEC: &str = "::doudou_rt::codec";

/// Returns the expression that decodes a path parameter from the expression `text`.
pub(super) fn decode_path(service: &Service, method: &Method, param: &Param, text: &str) -> String {
    let function = if method.path.rest() == Some(&param.wire) { "path_rest" } else { "path" };
    let (wrapper, unwrap) = union_wrapper(service, param);
    format!("{CODEC}::{function}{wrapper}({:?}, {text})?{unwrap}", param.wire)
}

/// Returns the type argument that decodes an untagged enum of scalars, and the code that unwraps
/// the result. Both are empty for other types.
pub(super) fn union_wrapper(service: &Service, param: &Param) -> (&'static str, &'static str) {
    if !crate::model::is_scalar_union(param.ty.ty.item(), &service.types) {
        return ("", "");
    }
    let unwrap = match param.ty.ty {
        Type::Option(_) => ".map(|it| it.0)",
        Type::List(..) => ".into_iter().map(|it| it.0).collect::<::std::vec::Vec<_>>()",
        _ => ".0",
    };
    ("::<::doudou_rt::codec::Untagged<_>>", unwrap)
}

/// Applies a parameter's separator and default to the expression for its received strings.
pub(super) fn strings(param: &Param, received: &str) -> String {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    // A list from a slot is `None` if it is absent, and empty after a blank input.
    let is_slot = matches!(param.place, Place::Query | Place::Form)
        && matches!(param.ty.ty.without_option(), Type::List(..));
    match (&param.default, param.separator) {
        (None, None) if is_slot => format!("{received}.unwrap_or_default()"),
        (None, None) => received.to_owned(),
        (Some(value), _) if !value.is_array() => {
            format!("{received}.or(Some({:?}.into()))", text(value))
        }
        (default, separator) => {
            let items = default.iter().filter_map(Value::as_array).flatten();
            let default: Vec<String> = items.map(text).collect();
            let function = if is_slot { "sent_items" } else { "items" };
            format!("{CODEC}::{function}({received}, {separator:?}, &{default:?})")
        }
    }
}

/// Emits the statements that decode a whole body. `parts` and `bytes` are the variables of the
/// request's head and body. `rpc` is that of the gRPC call, if the body may be its message.
pub(super) fn push_body_decoder(
    service: &Service,
    method: &Method,
    param: &Param,
    parts: &str,
    bytes: &str,
    rpc: Option<&str>,
    code: &mut Code,
) {
    if !param.media_types.is_empty() {
        let check = if param.place == Place::Text { "check_text_type" } else { "check_media_type" };
        lines!(code, "{CODEC}::{check}(&{parts}.headers, &{bytes}, &{:?})?;", param.media_types);
    }
    if param.takes_form() || param.is_form_only() {
        let is_form = format!("{CODEC}::is_form(&{parts}.headers)");
        let condition =
            if param.is_form_only() { format!("{bytes}.is_empty() || {is_form}") } else { is_form };
        let json = format!("{CODEC}::form_as_json(&{bytes}, {})?", of_form(service, param));
        lines!(code, "let {bytes} = if {condition} {{\n{json}\n}} else {{\n{bytes}.clone()\n}};");
    }

    let mut value = match param.place {
        Place::Body => decode_json(service, method, param, parts, bytes),
        Place::Text => format!("{CODEC}::from_text({bytes})?"),
        _ if *param.ty.ty.without_option() == Type::Bytes => bytes.to_owned(),
        _ => format!("{bytes}.into()"),
    };
    if param.is_optional_body() {
        value = if param.place == Place::Body {
            format!("{CODEC}::optional_json(&{bytes}, || {})?", value.trim_end_matches('?'))
        } else {
            format!("if {bytes}.is_empty() {{ None }} else {{ Some({value}) }}")
        };
    }
    if let Some(rpc) = rpc {
        value =
            format!("match {rpc}.body(&{bytes})? {{\nSome(body) => body,\nNone => {value},\n}}");
    }
    lines!(code, "let {}: {} = {value};", param.ident, param.ty.rust);
}

/// Returns the expression that decodes a JSON body. For a struct beside query parameters, it also
/// refuses a member that belongs in the query, unless the type needs the work limit.
fn decode_json(
    service: &Service,
    method: &Method,
    param: &Param,
    parts: &str,
    bytes: &str,
) -> String {
    let ty = &param.ty.ty;
    let table = Table::of_pairs(service, method);
    let is_struct = service.fields_of(ty.without_option()).is_some() && !is_opaque(service, param);
    if !is_struct || table.params.is_empty() || shapes::of(service, ty).is_some() {
        return read_body(service, ty, bytes);
    }

    let shape = match shapes::checked(service, ty) {
        Some(shape) => format!("Some({shape})"),
        None => "None".to_owned(),
    };
    let bytes = shapes::normalised(service, ty, bytes);
    let lookalikes = table.lookalikes(param);
    format!("{}.beside_json({parts}, &{bytes}, {shape}, &{lookalikes:?})?", table.path())
}

/// Returns the fields of a form that the server reads as `null` or `[]` if they are absent, each
/// with that JSON text.
fn implied<'s>(service: &'s Service, ty: &Type) -> Vec<(&'s str, &'static str)> {
    let is_written_as_is = |field: &Field| field.always_written && !field.ty.is_declared;
    let mut implied = Vec::new();
    for field in flat_fields(ty, &service.types) {
        if is_null_if_absent(field) && is_written_as_is(field) {
            implied.push((&*field.wire, "null"));
        }
    }
    for field in service.fields_of(ty).unwrap_or_default() {
        if is_empty_list_if_absent(field) && is_written_as_is(field) {
            implied.push((&*field.wire, "[]"));
        }
    }
    implied
}

fn is_null_if_absent(field: &Field) -> bool {
    let is_single_option = match &field.ty.wrappers[..] {
        [Wrapper::Option, inner @ ..] => inner.first() != Some(&Wrapper::Option),
        _ => false,
    };
    is_single_option && !field.required && (!field.has_default || field.defaults_to_null)
}

fn is_empty_list_if_absent(field: &Field) -> bool {
    let defaults_to_empty = matches!(&field.default, Some(Value::Array(items)) if items.is_empty());
    matches!(field.ty.ty, Type::List(_, None)) && (field.required || defaults_to_empty)
}

/// Emits the client's calls that set a whole body.
pub(super) fn push_body(service: &Service, param: &Param, code: &mut Code) {
    if param.takes_parts() && !is_opaque(service, param) {
        let fields = implied(service, &param.ty.ty);
        if !fields.is_empty() {
            lines!(code, ".implying(&{fields:?})");
        }
    }

    let set = |value: &str| match param.place {
        Place::Body => format!(".json(&{value})"),
        Place::Text => format!(".text_body({value})"),
        _ => format!(".bytes_body({value})"),
    };
    let ident = &param.ident;
    if param.is_form_only() && param.takes_parts() {
        lines!(code, ".part_struct(&{ident})");
    } else if param.is_form_only() {
        lines!(code, ".form_struct(&{ident})");
    } else if param.takes_parts() && param.is_optional_body() {
        lines!(code, ".parts_or_json({ident}.as_ref())");
    } else if param.takes_parts() {
        lines!(code, ".parts_or_json(Some(&{ident}))");
    } else if param.is_optional_body() {
        lines!(code, ".optional({}, |request, body| request{})", param.ident, set("body"));
    } else {
        code.push(&set(&param.ident));
    }

    if let Some(media_type) = param.sent_media_type() {
        lines!(code, ".media_type({media_type:?})");
    }
}

/// Emits the client's calls that build the path.
pub(super) fn push_path(method: &Method, code: &mut Code) {
    let ident = |wire: &str| {
        method
            .params_in(Place::Path)
            .find(|param| param.wire == wire)
            .map_or("", |param| &*param.ident)
    };
    // Texts and parameters alternate, starting with a text.
    for pair in method.path.pieces().chunks(2) {
        match pair {
            [Piece::Text(text), Piece::Param(wire)] if !text.contains('/') => {
                lines!(code, ".path_after({text:?}, {wire:?}, &{})", ident(wire));
            }
            [Piece::Text(text), Piece::Param(wire)] => {
                lines!(code, ".literal({text:?})\n.path({wire:?}, &{})", ident(wire));
            }
            [Piece::Text(text), Piece::Rest(wire)] => {
                lines!(code, ".literal({text:?})\n.path_rest({wire:?}, &{})", ident(wire));
            }
            [Piece::Text(text)] => lines!(code, ".literal({text:?})"),
            _ => {}
        }
    }
    if method.path.params().any(doudou_text::secret::is_secret_name) {
        code.push(".sensitive_path()");
    }
}
