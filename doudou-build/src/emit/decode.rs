//! Generates the functions that decode a request into the arguments of a method.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use super::{fresh, push_deprecation, request, rules};
use crate::model::names::unique;
use crate::model::{Method, Param, Place, Service, Type, TypeKind, Wrapper};

/// Returns the parameters that are not parts of a multipart form.
fn head(method: &Method) -> Vec<&Param> {
    method.params.iter().filter(|param| param.place != Place::Part).collect()
}

fn parts_of_form(method: &Method) -> Vec<&Param> {
    method.params_in(Place::Part).collect()
}

/// Returns an expression that decodes a method's only parameter, if that is a body or path
/// parameter that can't have rules. Such a method needs no decoding function.
fn inline(service: &Service, method: &Method) -> Option<String> {
    let [param] = &method.params[..] else { return None };
    let has_no_rules = !rules::may_have_rules(param);
    match param.place {
        Place::Body if method.reads_message(service) => None,
        Place::Body if has_no_rules && !reads_parts(param) && !param.is_optional_body() => {
            Some(super::shapes::read_body(service, &param.ty.ty, "bytes"))
        }
        Place::Path if has_no_rules => {
            Some(request::decode_path(service, method, param, "captures[0]"))
        }
        _ => None,
    }
}

/// Whether decoding needs the request's headers or query.
fn reads_parts(param: &Param) -> bool {
    !matches!(param.place, Place::Path | Place::Body | Place::Text | Place::Bytes)
        || !param.media_types.is_empty()
}

/// Emits the statements that decode a method's arguments, and returns their variables.
///
/// `locals` are the names that the surrounding code still needs afterwards.
pub(super) fn push_bindings(
    service: &Service,
    method: &Method,
    locals: &[&str],
    code: &mut Code,
) -> Vec<String> {
    let name = &method.name;
    let (head, form) = (head(method), parts_of_form(method));
    let mut taken: BTreeSet<String> = locals.iter().map(|name| (*name).to_owned()).collect();
    if !form.is_empty() {
        taken.extend(["body".to_owned(), "form".to_owned(), format!("multipart_{name}")]);
    }
    let variables: Vec<String> =
        method.params.iter().map(|param| unique(&param.ident, &mut taken)).collect();
    let pattern = |in_form: bool| {
        let pairs = method.params.iter().zip(&variables);
        let pairs = pairs.filter(|(param, _)| (param.place == Place::Part) == in_form);
        tuple(pairs.map(|(_, variable)| &**variable))
    };
    let shared = method.params.iter().find(|param| param.takes_parts());
    if let Some(body) = shared {
        let (parts, shape) = (parts(service, &form), super::shapes::of_form(service, body));
        let limit = body.limit.map_or("u64::MAX".to_owned(), |bytes| bytes.to_string());
        let arguments =
            format!("&parts.headers, ::std::mem::take(body), &[{parts}], {shape}, {limit}");
        let form = if form.is_empty() { "_" } else { "form" };
        lines!(
            code,
            "let (bytes, {form}) = ::doudou_rt::codec::body_or_parts({arguments}).await?;"
        );
    }
    if let Some(value) = inline(service, method) {
        lines!(code, "let {} = {value};", pattern(false));
    } else if !head.is_empty() {
        let mut arguments = Vec::new();
        if head.iter().any(|param| reads_parts(param)) {
            arguments.push("parts".to_owned());
        }
        arguments.extend((0..method.path.params().count()).map(|i| format!("captures[{i}]")));
        if head.iter().any(|param| is_body(param)) {
            arguments.push("bytes".to_owned());
        }
        arguments.extend(method.reads_message(service).then(|| "rpc".to_owned()));
        lines!(code, "let {} = decode_{name}({})?;", pattern(false), arguments.join(", "));
    }
    if !form.is_empty() {
        let parts = parts(service, &form);
        let arguments = format!("&parts.headers, ::std::mem::take(body), &[{parts}]");
        let read =
            if form.iter().any(|it| it.is_multipart) { "optional_multipart" } else { "multipart" };
        if shared.is_none() {
            lines!(code, "let form = ::doudou_rt::codec::{read}({arguments}).await?;");
        }
        lines!(code, "let {} = multipart_{name}(form)?;", pattern(true));
    }
    variables
}

fn is_body(param: &Param) -> bool {
    matches!(param.place, Place::Body | Place::Text | Place::Bytes | Place::Form)
}

fn tuple<'a>(items: impl Iterator<Item = &'a str>) -> String {
    let items: Vec<&str> = items.collect();
    match &items[..] {
        [one] => (*one).to_owned(),
        items => format!("({})", items.join(", ")),
    }
}

/// Emits a method's decoding functions.
pub(super) fn emit(service: &Service, method: &Method, code: &mut Code) {
    if inline(service, method).is_some() {
        return;
    }
    let head = head(method);
    if !head.is_empty() {
        push_head(service, method, &head, code);
    }
    let form = parts_of_form(method);
    if !form.is_empty() {
        push_form(service, method, &form, code);
    }
}

fn push_signature(
    service: &Service,
    method: &Method,
    prefix: &str,
    arguments: &[String],
    params: &[&Param],
    code: &mut Code,
) {
    lines!(code, "\n/// Decodes the arguments of `{} {}`.", method.verb.as_str(), method.path);
    push_deprecation(service, method, code);
    lines!(code, "fn {prefix}_{}(", method.name);
    for argument in arguments {
        lines!(code, "{argument},");
    }
    let types = tuple(params.iter().map(|param| &*param.ty.rust));
    lines!(code, ") -> ::core::result::Result<{types}, ::doudou_rt::codec::Rejection> {{");
}

fn push_end(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    rules::push_checks(service, method, params, code);
    lines!(code, "Ok({})\n}}", tuple(params.iter().map(|param| &*param.ident)));
}

fn push_head(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    let names = Locals::of(method);
    let mut arguments = Vec::new();
    if params.iter().any(|param| reads_parts(param)) {
        arguments.push(format!("{}: &::doudou_rt::http::request::Parts", names.parts));
    }
    for wire in method.path.params() {
        // The parser rejects placeholders without a parameter.
        let param = method.params_in(Place::Path).find(|param| param.wire == wire);
        arguments.push(format!("{}: &str", param.map_or("_", |param| &*param.ident)));
    }
    if params.iter().any(|param| is_body(param)) {
        arguments.push(format!("{}: ::doudou_rt::codec::Bytes", names.bytes));
    }
    if method.reads_message(service) {
        arguments.push(format!("{}: ::doudou_rt::grpc::Call", names.rpc));
    }
    push_signature(service, method, "decode", &arguments, params, code);
    let (pairs, single): (Vec<&Param>, Vec<&Param>) =
        params.iter().partition(|param| matches!(param.place, Place::Query | Place::Form));
    single.iter().for_each(|param| push_single(service, method, param, &names, code));
    push_pairs(service, &pairs, &names, code);
    push_end(service, method, params, code);
}

/// Local variable names that do not collide with any parameter.
struct Locals {
    parts: String,
    bytes: String,
    key: String,
    value: String,
    rpc: String,
}

impl Locals {
    fn of(method: &Method) -> Self {
        let fresh = |name| fresh(name, &method.params);
        Self {
            parts: fresh("parts"),
            bytes: fresh("bytes"),
            key: fresh("key"),
            value: fresh("value"),
            rpc: fresh("rpc"),
        }
    }
}

/// Decodes a parameter that is not a query parameter or form field.
fn push_single(service: &Service, method: &Method, param: &Param, names: &Locals, code: &mut Code) {
    let (ident, rust, wire) = (&param.ident, &param.ty.rust, &param.wire);
    let Locals { parts, bytes, .. } = names;
    let text = match param.place {
        Place::Path => request::decode_path(service, method, param, ident),
        Place::QueryFields
            if let Some(fields) = super::shapes::of_flattened(service, &param.ty.ty) =>
        {
            format!("::doudou_rt::codec::query_flattened({parts}.uri.query(), {fields})?")
        }
        Place::QueryFields => match foreign_keys(service, param) {
            keys if keys.is_empty() => format!("::doudou_rt::codec::query({parts}.uri.query())?"),
            keys => format!("::doudou_rt::codec::query_without({parts}.uri.query(), &{keys:?})?"),
        },
        Place::Body | Place::Text | Place::Bytes => {
            let rpc = method.reads_message(service).then_some(&*names.rpc);
            return request::push_body_decoder(service, param, [parts, bytes], rpc, code);
        }
        Place::Header => {
            let read = if is_list(param) { "headers" } else { "header" };
            decoded(
                service,
                param,
                &format!("::doudou_rt::codec::{read}(&{parts}.headers, {wire:?})?"),
            )
        }
        Place::Cookie => decoded(
            service,
            param,
            &format!("::doudou_rt::codec::cookie(&{parts}.headers, {wire:?})?"),
        ),
        Place::Query | Place::Form | Place::Part => return,
    };
    lines!(code, "let {ident}: {rust} = {text};");
}

/// Returns the names of the service's API keys in the query that a struct would reject as unknown.
/// A client may send its key to any method.
fn foreign_keys<'a>(service: &'a Service, param: &Param) -> Vec<&'a str> {
    let Type::Named(id) = param.ty.ty else { return Vec::new() };
    match &service.type_def(id).kind {
        TypeKind::Struct(own) if own.closed => {
            let is_own = |key: &str| {
                own.fields.iter().any(|it| it.wire == key || it.aliases.iter().any(|it| it == key))
            };
            service.query_keys().iter().map(String::as_str).filter(|key| !is_own(key)).collect()
        }
        _ => Vec::new(),
    }
}

/// Decodes the parameters that are keys of the query or of a form, in one pass.
fn push_pairs(service: &Service, params: &[&Param], names: &Locals, code: &mut Code) {
    if params.is_empty() {
        return;
    }
    let Locals { parts, bytes, key, value, .. } = names;
    let mut pairs = format!("::doudou_rt::codec::query_fields({parts}.uri.query())");
    if params.iter().any(|param| param.place == Place::Form) {
        pairs.push_str(&format!(".chain(::doudou_rt::codec::form_fields(&{bytes}))"));
    }
    for param in params {
        let empty = if is_list(param) { "::std::vec::Vec::new()" } else { "None" };
        lines!(code, "let mut {} = {empty};", param.ident);
    }
    lines!(code, "for ({key}, {value}) in {pairs} {{");
    let keep = |param: &Param| match is_list(param) {
        true => format!("{}.push({value}.decode(&{key})?)", param.ident),
        false => format!("{} = Some({value}.decode(&{key})?)", param.ident),
    };
    if let [param] = params {
        lines!(code, "if {key} == {:?} {{\n{};\n}}", param.wire, keep(param));
    } else {
        lines!(code, "match &*{key} {{");
        for param in params {
            lines!(code, "{:?} => {},", param.wire, keep(param));
        }
        code.push("_ => {}\n}");
    }
    code.push("}");
    for param in params {
        let (ident, rust) = (&param.ident, &param.ty.rust);
        lines!(code, "let {ident}: {rust} = {};", decoded(service, param, ident));
    }
}

/// Returns an expression that parses the strings in the expression `text`.
fn decoded(service: &Service, param: &Param, text: &str) -> String {
    let decode = match param.ty.ty {
        _ if is_list(param) => "list",
        Type::Option(_) => "optional",
        _ => "required",
    };
    let place = rules::place(param.place);
    let is_vec =
        matches!(param.ty.wrappers[..], [Wrapper::Vec, ..] | [Wrapper::Option, Wrapper::Vec, ..]);
    let collect = if is_list(param) && !is_vec { ".into_iter().collect()" } else { "" };
    let wire = &param.wire;
    let strings = request::strings(param, text);
    let (wrapper, unwrap) = request::union_wrapper(service, param);
    let value = format!(
        "::doudou_rt::codec::{decode}{wrapper}({place}, {wire:?}, {strings})?{unwrap}{collect}"
    );
    match param.ty.ty {
        Type::Option(_) if is_list(param) && param.default.is_some() => format!("Some({value})"),
        Type::Option(_) if is_list(param) => {
            format!("if {text}.is_empty() {{ None }} else {{ Some({value}) }}")
        }
        _ => value,
    }
}

fn is_list(param: &Param) -> bool {
    matches!(param.ty.ty.without_option(), Type::List(..))
}

/// Returns Rust code that lists the expected multipart parts.
fn parts(service: &Service, params: &[&Param]) -> String {
    let parts = params.iter().map(|param| {
        let kind = match form_part(service, param) {
            FormPart::File(_) => "File",
            FormPart::Text => "Text",
            FormPart::Json(_) => "Json",
        };
        let limit = param.limit.map_or("None".to_owned(), |bytes| format!("Some({bytes})"));
        format!(
            "::doudou_rt::codec::Part {{ name: {:?}, kind: ::doudou_rt::codec::PartKind::{kind}, limit: {limit} }}",
            param.wire
        )
    });
    parts.collect::<Vec<_>>().join(", ")
}

/// The kind of a multipart part, with the name of the runtime function that reads it.
enum FormPart {
    File(&'static str),
    Text,
    Json(&'static str),
}

fn form_part(service: &Service, param: &Param) -> FormPart {
    match &param.ty.ty {
        Type::Upload => FormPart::File("upload"),
        Type::Option(inner) if **inner == Type::Upload => FormPart::File("optional_upload"),
        Type::List(inner, None) if **inner == Type::Upload => FormPart::File("uploads"),
        ty if !service.is_json_part(ty) => FormPart::Text,
        Type::Option(_) => FormPart::Json("optional_json"),
        _ => FormPart::Json("json"),
    }
}

fn push_form(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    let form = fresh("form", &method.params);
    let arguments = [format!("mut {form}: ::doudou_rt::codec::Multipart")];
    push_signature(service, method, "multipart", &arguments, params, code);
    for param in params {
        let (ident, rust, wire) = (&param.ident, &param.ty.rust, &param.wire);
        let text = match form_part(service, param) {
            FormPart::File("upload") => format!("{form}.upload({wire:?})?"),
            FormPart::File(read) => format!("{form}.{read}({wire:?})"),
            FormPart::Json(read) => {
                let form = super::shapes::checked_form(service, &param.ty.ty, &form, wire);
                format!("{form}.{read}({wire:?})?")
            }
            FormPart::Text => {
                let read = if is_list(param) { "texts" } else { "text" };
                decoded(service, param, &format!("{form}.{read}({wire:?})"))
            }
        };
        lines!(code, "let {ident}: {rust} = {text};");
    }
    push_end(service, method, params, code);
}
