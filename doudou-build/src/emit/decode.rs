//! Generates the functions that decode a request into the arguments of a method.

use std::collections::BTreeSet;

use doudou_text::is_alike;

use super::code::{Code, lines};
use super::fields::{Table, fields, is_opaque};
use super::shapes::of_lenient_text;
use super::{decoder, fresh, push_deprecation, request, rules};
use crate::model::names::unique;
use crate::model::{Method, Param, Place, Scheme, Service, Type, Wrapper};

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
    let head = head(method);
    let form = parts_of_form(method);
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
    let pairs_table = Table::of_pairs(service, method).path();
    let parts_table = Table::of_parts(service, method).path();
    let expected =
        format!("&{pairs_table}, parts, ::std::mem::take(body), &[{}]", parts(service, &form));
    let shared = method.params.iter().find(|param| param.takes_parts());
    if let Some(body) = shared {
        let shape = super::shapes::of_form(service, body);
        let limit = body.limit.map_or("u64::MAX".to_owned(), |bytes| bytes.to_string());
        let form = if form.is_empty() { "form" } else { "mut form" };
        lines!(
            code,
            "let (bytes, {form}) = {}\n.during({parts_table}.body_or_parts({expected}, {shape}, {limit})).await?;",
            decoder::of(service, method)
        );
    }
    if let Some(value) = inline(service, method) {
        match method.params[0].ty.ty {
            // A number has nothing to warn of.
            Type::Integer(_) => lines!(code, "let {} = {value};", pattern(false)),
            _ => {
                let decoder = decoder::of(service, method);
                lines!(
                    code,
                    "let {} = {{\nlet _decoding = {decoder}.enter();\n{value}\n}};",
                    pattern(false)
                );
            }
        }
    } else if !head.is_empty() {
        let mut arguments = Vec::new();
        if head.iter().any(|param| reads_parts(param)) {
            arguments.push("parts".to_owned());
        }
        arguments.extend((0..method.path.params().count()).map(|i| format!("captures[{i}]")));
        let has_form = head.iter().any(|param| is_form(param));
        if head.iter().any(|param| is_body(param)) {
            arguments.push(if has_form { "&bytes" } else { "bytes" }.to_owned());
        }
        arguments.extend(method.reads_message(service).then(|| "rpc".to_owned()));
        let mut call = format!("decode_{name}({})", arguments.join(", "));
        let is_named = |param: &&Param| {
            matches!(param.place, Place::Query | Place::QueryFields | Place::Cookie)
        };
        if has_form || head.iter().any(is_named) {
            let bytes = if has_form { "&bytes" } else { "&[]" };
            let form = if shared.is_some() { "Some(&form)" } else { "None" };
            call += &format!(
                ".map_err(|error| {{\n{pairs_table}.as_sent(error, parts, {bytes}, {form})\n}})"
            );
        }
        lines!(code, "let {} = {call}?;", pattern(false));
    }
    if !form.is_empty() {
        if shared.is_none() {
            let is_optional = form.iter().any(|param| param.is_multipart);
            lines!(
                code,
                "let mut form = {}\n.during({parts_table}.multipart({expected}, {is_optional})).await?;",
                decoder::of(service, method)
            );
        }
        lines!(code, "let {} = multipart_{name}(&mut form).map_err(|error| {{", pattern(true));
        lines!(code, "{parts_table}.as_sent(error, parts, &[], Some(&form))\n}})?;");
    }
    variables
}

/// Whether a parameter may come from a form. Its bytes are then kept, for the names in errors.
fn is_form(param: &Param) -> bool {
    param.place == Place::Form || param.converts_form()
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
    let guard = fresh("_decoding", &method.params);
    lines!(code, "let {guard} = {}.enter();", decoder::of(service, method));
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
        let borrow = if params.iter().any(|param| is_form(param)) { "&" } else { "" };
        arguments.push(format!("{}: {borrow}::doudou_rt::codec::Bytes", names.bytes));
    }
    if method.reads_message(service) {
        arguments.push(format!("{}: ::doudou_rt::grpc::Call", names.rpc));
    }
    push_signature(service, method, "decode", &arguments, params, code);
    params.iter().for_each(|param| push_single(service, method, param, &names, code));
    push_pairs(service, method, &names, code);
    push_end(service, method, params, code);
}

/// Local variable names that do not collide with any parameter.
struct Locals {
    parts: String,
    bytes: String,
    sent: String,
    rpc: String,
}

impl Locals {
    fn of(method: &Method) -> Self {
        let fresh = |name| fresh(name, &method.params);
        Self {
            parts: fresh("parts"),
            bytes: fresh("bytes"),
            sent: fresh("sent"),
            rpc: fresh("rpc"),
        }
    }
}

/// Decodes a parameter that is not a query parameter or form field.
fn push_single(service: &Service, method: &Method, param: &Param, names: &Locals, code: &mut Code) {
    let ident = &param.ident;
    let rust = &param.ty.rust;
    let wire = &param.wire;
    let Locals { parts, bytes, .. } = names;
    let text = match param.place {
        Place::Path => request::decode_path(service, method, param, ident),
        Place::QueryFields if is_opaque(service, param) => {
            format!("::doudou_rt::codec::query({parts}.uri.query())?")
        }
        Place::Body | Place::Text | Place::Bytes => {
            let rpc = method.reads_message(service).then_some(&*names.rpc);
            return request::push_body_decoder(service, method, param, [parts, bytes], rpc, code);
        }
        Place::Header => {
            let read = if is_list(param) { "headers" } else { "header" };
            decoded(
                service,
                param,
                &format!("::doudou_rt::codec::{read}(&{parts}.headers, {wire:?})?"),
            )
        }
        Place::Cookie => {
            let read = if has_twin(method, param) { "cookie" } else { "cookie_alike" };
            decoded(
                service,
                param,
                &format!("::doudou_rt::codec::{read}(&{parts}.headers, {wire:?})?"),
            )
        }
        Place::Query | Place::QueryFields | Place::Form | Place::Part => return,
    };
    lines!(code, "let {ident}: {rust} = {text};");
}

/// Whether another cookie of the method is named like this one, so that both must be exact.
fn has_twin(method: &Method, cookie: &Param) -> bool {
    let keys = method.security.iter().filter_map(|scheme| match scheme {
        Scheme::ApiKey { place: "cookie", name } => Some(name),
        _ => None,
    });
    let mut names = method.params_in(Place::Cookie).map(|param| &param.wire).chain(keys);
    names.any(|name| *name != cookie.wire && is_alike(name, &cookie.wire))
}

/// Decodes the parameters that are keys of the query or of a form, in one pass.
fn push_pairs(service: &Service, method: &Method, names: &Locals, code: &mut Code) {
    let table = Table::of_pairs(service, method);
    let is_passed = method.takes_passed_fields(service);
    let Some((_, last)) = table.params.last() else { return };
    let Locals { parts, bytes, sent, .. } = names;
    let has_form = table.params.iter().any(|(param, _)| param.place == Place::Form);
    let path = table.path();
    lines!(code, "let mut {sent} = ::doudou_rt::codec::Slot::all::<{}>();", last.end);
    lines!(
        code,
        "{path}.read({parts}.uri.query(), {}, &mut {sent})?;",
        if has_form { bytes } else { "&[]" }
    );
    if is_passed {
        lines!(code, "{path}.read_passed({parts}, &mut {sent})?;");
    }
    for (param, slots) in &table.params {
        let slot = format!("{sent}[{}]", slots.start);
        let value = if param.place == Place::QueryFields {
            for (field, index) in fields(service, param).zip(slots.clone()) {
                if let Some(shape) = of_lenient_text(service, &field.ty) {
                    lines!(code, "{sent}[{index}].convert({shape});");
                }
            }
            let flattens =
                service.fields_of(&param.ty.ty).into_iter().flatten().any(|field| field.flatten);
            format!("{path}.structure(&{sent}, {slots:?}, {flattens})?")
        } else if is_list(param) {
            let list = decoded(service, param, &format!("{slot}.list()"));
            let list = match param.ty.ty {
                Type::Option(_) if param.default.is_some() => format!("Some({list})"),
                Type::Option(_) => {
                    format!("if {slot}.is_absent() {{ None }} else {{ Some({list}) }}")
                }
                _ => list,
            };
            if is_passed && param.place == Place::Form {
                passed_or(service, param, &path, &format!("{parts}, {}", slots.start), &list)
            } else {
                list
            }
        } else {
            decoded(service, param, &format!("{slot}.last()"))
        };
        lines!(code, "let {}: {} = {value};", param.ident, param.ty.rust);
    }
}

/// Returns an expression for a list that another protocol has passed, or else for the list `sent`.
fn passed_or(service: &Service, param: &Param, table: &str, arguments: &str, sent: &str) -> String {
    let (wrapper, unwrap) = request::union_wrapper(service, param);
    let mut items = format!("items{unwrap}{}", collect(param));
    if matches!(param.ty.ty, Type::Option(_)) {
        items = format!("Some({items})");
    }
    format!(
        "match {table}.passed_list{wrapper}({arguments})? {{\nSome(items) => {items},\nNone => {sent},\n}}"
    )
}

/// Returns the calls that convert a `Vec` to the collection of a parameter, if that is another one.
fn collect(param: &Param) -> &'static str {
    let is_vec =
        matches!(param.ty.wrappers[..], [Wrapper::Vec, ..] | [Wrapper::Option, Wrapper::Vec, ..]);
    if is_list(param) && !is_vec { ".into_iter().collect()" } else { "" }
}

/// Returns an expression that parses the strings in the expression `text`.
fn decoded(service: &Service, param: &Param, text: &str) -> String {
    let decode = match param.ty.ty {
        _ if is_list(param) => "list",
        Type::Option(_) => "optional",
        _ => "required",
    };
    let place = rules::place(param.place);
    let collect = collect(param);
    let wire = &param.wire;
    let mut strings = request::strings(param, text);
    if matches!(param.place, Place::Query | Place::Form | Place::Part)
        && let Some(shape) = of_lenient_text(service, &param.ty)
    {
        let single = if is_list(param) { "" } else { ".pop()" };
        strings = format!("::doudou_rt::codec::lenient_texts({strings}, {shape}){single}");
    }
    let (wrapper, unwrap) = request::union_wrapper(service, param);
    format!("::doudou_rt::codec::{decode}{wrapper}({place}, {wire:?}, {strings})?{unwrap}{collect}")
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
    let arguments = [format!("{form}: &mut ::doudou_rt::codec::Multipart")];
    push_signature(service, method, "multipart", &arguments, params, code);
    for param in params {
        let ident = &param.ident;
        let rust = &param.ty.rust;
        let wire = &param.wire;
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
