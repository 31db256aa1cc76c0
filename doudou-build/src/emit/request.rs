//! Generated code for paths, defaults, separated lists and whole bodies.

use serde_json::Value;

use super::code::{Code, lines};
use super::fields::{Table, is_opaque};
use super::shapes::{self, of_form, read_body};
use crate::model::{Method, Param, Piece, Place, Service, Type, Wrapper, flat_fields};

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
    // Such a list is `None` if it is absent, and empty after a blank input.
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

/// Emits the statements that decode a whole body from the variable `bytes`. `rpc` is the variable
/// of the gRPC call, if they may be its message.
pub(super) fn push_body_decoder(
    service: &Service,
    method: &Method,
    param: &Param,
    [parts, bytes]: [&str; 2],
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
    let ty = &param.ty.ty;
    let table = Table::of_pairs(service, method);
    let is_struct = service.fields_of(ty.without_option()).is_some() && !is_opaque(service, param);
    let value = match param.place {
        Place::Body
            if is_struct && !table.params.is_empty() && shapes::of(service, ty).is_none() =>
        {
            let shape = shapes::checked(service, ty)
                .map_or("None".to_owned(), |shape| format!("Some({shape})"));
            let bytes = shapes::normalised(service, ty, bytes);
            format!(
                "{}.beside_json({parts}, &{bytes}, {shape}, &{:?})?",
                table.path(),
                table.lookalikes(param)
            )
        }
        Place::Body => read_body(service, &param.ty.ty, bytes),
        Place::Text => format!("{CODEC}::from_text({bytes})?"),
        _ if *param.ty.ty.without_option() == Type::Bytes => bytes.to_owned(),
        _ => format!("{bytes}.into()"),
    };
    let value = match param.place {
        _ if !param.is_optional_body() => value,
        Place::Body => {
            format!("{CODEC}::optional_json(&{bytes}, || {})?", value.trim_end_matches('?'))
        }
        _ => format!("if {bytes}.is_empty() {{ None }} else {{ Some({value}) }}"),
    };
    let value = match rpc {
        Some(rpc) => {
            format!("match {rpc}.body(&{bytes})? {{\nSome(body) => body,\nNone => {value},\n}}")
        }
        None => value,
    };
    lines!(code, "let {}: {} = {value};", param.ident, param.ty.rust);
}

/// Returns the fields of a form that the server reads as `null` or `[]` if they are absent.
fn implied<'s>(service: &'s Service, ty: &Type) -> Vec<(&'s str, &'static str)> {
    let options = flat_fields(ty, &service.types).into_iter().filter(|field| {
        matches!(&field.ty.wrappers[..], [Wrapper::Option, inner @ ..] if inner.first() != Some(&Wrapper::Option))
            && !field.required
            && (!field.has_default || field.defaults_to_null)
    });
    let lists = service.fields_of(ty).into_iter().flatten().filter(|field| {
        let is_empty = field.default.as_ref().and_then(Value::as_array).is_some_and(Vec::is_empty);
        matches!(field.ty.ty, Type::List(_, None)) && (field.required || is_empty)
    });
    let all = options.map(|field| (field, "null")).chain(lists.map(|field| (field, "[]")));
    let all = all.filter(|(field, _)| field.always_written && !field.ty.is_declared);
    all.map(|(field, json)| (&*field.wire, json)).collect()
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
