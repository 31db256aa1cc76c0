//! Generates the functions that decode a request into the arguments of a method.
//!
//! A method gets up to two: `multipart_<name>` for the parts of a multipart form, and `decode_<name>`
//! for all other parameters. They are apart because a multipart form may be large, so it is read
//! only after the other parameters have been accepted, unless the `#[body]` itself may be that form.

use std::collections::BTreeSet;
use std::ops::Range;

use doudou_text::is_alike;

use super::code::{Code, lines};
use super::fields::{Table, fields, is_opaque};
use super::{decoder, fresh, push_deprecation, request, rules, shapes};
use crate::model::names::unique;
use crate::model::{Method, Param, Place, Scheme, Service, Type, Wrapper};

/// Returns the parameters that are not parts of a multipart form.
fn non_part_params(method: &Method) -> Vec<&Param> {
    method.params.iter().filter(|param| param.place != Place::Part).collect()
}

/// Returns the parameters that are parts of a multipart form.
fn part_params(method: &Method) -> Vec<&Param> {
    method.params_in(Place::Part).collect()
}

/// Returns the `#[body]` parameter that may be sent as a multipart form, if the method has one.
fn multipart_body(method: &Method) -> Option<&Param> {
    method.params.iter().find(|param| param.takes_parts())
}

/// Returns an expression that decodes a method's only parameter, if that is a body or path
/// parameter that can't have rules. Such a method needs no decoding function.
fn inline_expression(service: &Service, method: &Method) -> Option<String> {
    let [param] = &method.params[..] else { return None };
    if rules::may_have_rules(param) {
        return None;
    }

    match param.place {
        Place::Path => Some(request::decode_path(service, method, param, "captures[0]")),
        Place::Body => {
            let needs_function = method.reads_message(service)
                || needs_request_head(param)
                || param.is_optional_body();
            if needs_function {
                None
            } else {
                Some(shapes::read_body(service, &param.ty.ty, "bytes"))
            }
        }
        _ => None,
    }
}

/// Whether decoding needs the request's headers or query. A body needs the headers only to check its
/// declared media types.
fn needs_request_head(param: &Param) -> bool {
    match param.place {
        Place::Path | Place::Body | Place::Text | Place::Bytes => !param.media_types.is_empty(),
        _ => true,
    }
}

/// Whether a parameter may come from a form. Its bytes are then kept, for the names in errors.
fn may_be_in_form(param: &Param) -> bool {
    param.place == Place::Form || param.converts_form()
}

/// Whether a parameter is decoded from the `bytes` of the body.
fn is_in_body(param: &Param) -> bool {
    matches!(param.place, Place::Body | Place::Text | Place::Bytes | Place::Form)
}

/// Whether a parameter is a list, or an `Option` of one.
fn is_list(param: &Param) -> bool {
    matches!(param.ty.ty.without_option(), Type::List(..))
}

/// Joins patterns, expressions or types into a tuple. A single one stays as it is.
fn tuple(items: &[&str]) -> String {
    match items {
        [one] => (*one).to_owned(),
        items => format!("({})", items.join(", ")),
    }
}

/// Emits the statements that decode a method's arguments in its arm of the server, and returns their
/// variables in the order of the parameters.
///
/// `reserved` are the names that the surrounding code still needs afterwards.
pub(super) fn push_bindings(
    service: &Service,
    method: &Method,
    reserved: &[&str],
    code: &mut Code,
) -> Vec<String> {
    let variables = argument_variables(method, reserved);
    let mut part_variables = Vec::new();
    let mut other_variables = Vec::new();
    for (param, variable) in method.params.iter().zip(&variables) {
        if param.place == Place::Part {
            part_variables.push(variable.as_str());
        } else {
            other_variables.push(variable.as_str());
        }
    }

    // Such a body is made of parts, so its form must be read before `decode_<name>` is called.
    if let Some(body) = multipart_body(method) {
        push_body_or_parts_read(service, method, body, code);
    }

    if let Some(value) = inline_expression(service, method) {
        push_inline_binding(service, method, &tuple(&other_variables), &value, code);
    } else if !other_variables.is_empty() {
        lines!(code, "let {} = {}?;", tuple(&other_variables), decode_call(service, method));
    }

    if !part_variables.is_empty() {
        push_part_bindings(service, method, &tuple(&part_variables), code);
    }
    variables
}

/// Returns a variable for each parameter: its own name, with a suffix if that is `reserved`.
fn argument_variables(method: &Method, reserved: &[&str]) -> Vec<String> {
    let mut taken: BTreeSet<String> = reserved.iter().map(|name| (*name).to_owned()).collect();
    // The parts are read and decoded after the other variables are bound.
    if method.params_in(Place::Part).next().is_some() {
        taken.extend(["body".to_owned(), "form".to_owned(), format!("multipart_{}", method.name)]);
    }
    method.params.iter().map(|param| unique(&param.ident, &mut taken)).collect()
}

/// Emits the statement that reads a request whose `body` parameter may be a multipart form. It binds
/// `bytes` for that parameter, and `form` for the method's own parts.
fn push_body_or_parts_read(service: &Service, method: &Method, body: &Param, code: &mut Code) {
    // Only `multipart_<name>` needs a mutable form.
    let form = if part_params(method).is_empty() { "form" } else { "mut form" };
    let decoder = decoder::of(service, method);
    let table = Table::of_parts(service, method).path();
    let arguments = multipart_arguments(service, method);
    let shape = shapes::of_form(service, body);
    let limit = match body.limit {
        Some(bytes) => bytes.to_string(),
        None => "u64::MAX".to_owned(),
    };
    lines!(
        code,
        "let (bytes, {form}) = {decoder}\n.during({table}.body_or_parts({arguments}, {shape}, {limit})).await?;"
    );
}

/// Emits the statement that binds a method's only parameter to its [`inline_expression`], `value`.
fn push_inline_binding(
    service: &Service,
    method: &Method,
    variable: &str,
    value: &str,
    code: &mut Code,
) {
    // The decoder has the settings for warnings about the request. They concern input such as an
    // ignored key or an unsafe file path, which an integer can't have.
    if matches!(method.params[0].ty.ty, Type::Integer(_)) {
        lines!(code, "let {variable} = {value};");
        return;
    }
    let decoder = decoder::of(service, method);
    lines!(code, "let {variable} = {{\nlet _decoding = {decoder}.enter();\n{value}\n}};");
}

/// Returns the call of `decode_<name>`. Its arguments match those of [`push_decode_function`].
fn decode_call(service: &Service, method: &Method) -> String {
    let params = non_part_params(method);
    let has_form = params.iter().any(|param| may_be_in_form(param));

    let mut arguments = Vec::new();
    if params.iter().any(|param| needs_request_head(param)) {
        arguments.push("parts".to_owned());
    }
    for index in 0..method.path.params().count() {
        arguments.push(format!("captures[{index}]"));
    }
    if params.iter().any(|param| is_in_body(param)) {
        let bytes = if has_form { "&bytes" } else { "bytes" };
        arguments.push(bytes.to_owned());
    }
    if method.reads_message(service) {
        arguments.push("rpc".to_owned());
    }
    let call = format!("decode_{}({})", method.name, arguments.join(", "));

    // These names are accepted in several spellings. `as_sent` puts that of the request into an error.
    let has_flexible_names = has_form
        || params
            .iter()
            .any(|param| matches!(param.place, Place::Query | Place::QueryFields | Place::Cookie));
    if !has_flexible_names {
        return call;
    }
    let table = Table::of_pairs(service, method).path();
    let bytes = if has_form { "&bytes" } else { "&[]" };
    let form = if multipart_body(method).is_some() { "Some(&form)" } else { "None" };
    format!("{call}.map_err(|error| {{\n{table}.as_sent(error, parts, {bytes}, {form})\n}})")
}

/// Emits the statements that read a method's multipart form, and bind its parts to `pattern`.
fn push_part_bindings(service: &Service, method: &Method, pattern: &str, code: &mut Code) {
    let table = Table::of_parts(service, method).path();

    // With such a body, `push_body_or_parts_read` has already read the form.
    if multipart_body(method).is_none() {
        let decoder = decoder::of(service, method);
        let arguments = multipart_arguments(service, method);
        // `#[form(multipart)]` makes a multipart body that may be absent.
        let is_optional = method.params_in(Place::Part).any(|param| param.is_multipart);
        lines!(
            code,
            "let mut form = {decoder}\n.during({table}.multipart({arguments}, {is_optional})).await?;"
        );
    }

    lines!(code, "let {pattern} = multipart_{}(&mut form).map_err(|error| {{", method.name);
    lines!(code, "{table}.as_sent(error, parts, &[], Some(&form))\n}})?;");
}

/// Returns the first arguments of both runtime functions that read a multipart form: the table of the
/// query parameters, the request's head and body, and the expected parts.
fn multipart_arguments(service: &Service, method: &Method) -> String {
    let query_table = Table::of_pairs(service, method).path();
    let expected: Vec<String> =
        method.params_in(Place::Part).map(|param| expected_part(service, param)).collect();
    format!("&{query_table}, parts, ::std::mem::take(body), &[{}]", expected.join(", "))
}

/// Returns the expression for the runtime's `Part`, which describes one expected part.
fn expected_part(service: &Service, param: &Param) -> String {
    let kind = match PartKind::of(service, param) {
        PartKind::File | PartKind::OptionalFile | PartKind::Files => "File",
        PartKind::Text => "Text",
        PartKind::Json | PartKind::OptionalJson => "Json",
    };
    let limit = match param.limit {
        Some(bytes) => format!("Some({bytes})"),
        None => "None".to_owned(),
    };
    format!(
        "::doudou_rt::codec::Part {{ name: {:?}, kind: ::doudou_rt::codec::PartKind::{kind}, limit: {limit} }}",
        param.wire
    )
}

/// The content of a parameter that is a part of a multipart form.
enum PartKind {
    File,
    OptionalFile,
    /// Any number of files with the same name.
    Files,
    /// A scalar or a list of scalars, which may be optional.
    Text,
    Json,
    OptionalJson,
}

impl PartKind {
    fn of(service: &Service, param: &Param) -> Self {
        match &param.ty.ty {
            Type::Upload => Self::File,
            Type::Option(inner) if **inner == Type::Upload => Self::OptionalFile,
            Type::List(inner, None) if **inner == Type::Upload => Self::Files,
            ty if !service.is_json_part(ty) => Self::Text,
            Type::Option(_) => Self::OptionalJson,
            _ => Self::Json,
        }
    }
}

/// Emits a method's decoding functions.
pub(super) fn emit(service: &Service, method: &Method, code: &mut Code) {
    if inline_expression(service, method).is_some() {
        return;
    }

    let others = non_part_params(method);
    if !others.is_empty() {
        push_decode_function(service, method, &others, code);
    }
    let parts = part_params(method);
    if !parts.is_empty() {
        push_multipart_function(service, method, &parts, code);
    }
}

/// Emits the start of the function `<prefix>_<name>`, which takes `arguments` and returns `params`.
/// Its first statement applies the method's decoder settings to the thread.
fn push_function_start(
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
    let types: Vec<&str> = params.iter().map(|param| param.ty.rust.as_str()).collect();
    let output = tuple(&types);
    lines!(code, ") -> ::core::result::Result<{output}, ::doudou_rt::codec::Rejection> {{");

    let guard = fresh("_decoding", &method.params);
    lines!(code, "let {guard} = {}.enter();", decoder::of(service, method));
}

/// Emits the end of a decoding function, which validates `params` and returns them.
fn push_function_end(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    rules::push_checks(service, method, params, code);
    let values: Vec<&str> = params.iter().map(|param| param.ident.as_str()).collect();
    lines!(code, "Ok({})\n}}", tuple(&values));
}

/// Emits `multipart_<name>`, which decodes `params` from a multipart form that has been read.
fn push_multipart_function(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    let form = fresh("form", &method.params);
    let arguments = [format!("{form}: &mut ::doudou_rt::codec::Multipart")];
    push_function_start(service, method, "multipart", &arguments, params, code);
    for param in params {
        let value = part_expression(service, param, &form);
        lines!(code, "let {}: {} = {value};", param.ident, param.ty.rust);
    }
    push_function_end(service, method, params, code);
}

/// Returns the expression that takes one parameter from the multipart form in the variable `form`.
fn part_expression(service: &Service, param: &Param, form: &str) -> String {
    let wire = &param.wire;
    let checked_form = || shapes::checked_form(service, &param.ty.ty, form, wire);
    match PartKind::of(service, param) {
        PartKind::File => format!("{form}.upload({wire:?})?"),
        PartKind::OptionalFile => format!("{form}.optional_upload({wire:?})"),
        PartKind::Files => format!("{form}.uploads({wire:?})"),
        PartKind::Json => format!("{}.json({wire:?})?", checked_form()),
        PartKind::OptionalJson => format!("{}.optional_json({wire:?})?", checked_form()),
        PartKind::Text => {
            let read = if is_list(param) { "texts" } else { "text" };
            parse_expression(service, param, &format!("{form}.{read}({wire:?})"))
        }
    }
}

/// Emits `decode_<name>`, which decodes `params`: all parameters that aren't parts of a multipart
/// form. It takes only the pieces of the request that they need.
fn push_decode_function(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    let locals = Locals::of(method);

    let mut arguments = Vec::new();
    if params.iter().any(|param| needs_request_head(param)) {
        arguments.push(format!("{}: &::doudou_rt::http::request::Parts", locals.parts));
    }
    // The text of a path parameter has the parameter's name, and its decoded value shadows it.
    for wire in method.path.params() {
        // The parser rejects placeholders without a parameter.
        let param = method.params_in(Place::Path).find(|param| param.wire == wire);
        arguments.push(format!("{}: &str", param.map_or("_", |param| &*param.ident)));
    }
    if params.iter().any(|param| is_in_body(param)) {
        let borrow = if params.iter().any(|param| may_be_in_form(param)) { "&" } else { "" };
        arguments.push(format!("{}: {borrow}::doudou_rt::codec::Bytes", locals.bytes));
    }
    if method.reads_message(service) {
        arguments.push(format!("{}: ::doudou_rt::grpc::Call", locals.rpc));
    }

    push_function_start(service, method, "decode", &arguments, params, code);
    for param in params {
        push_single_param(service, method, param, &locals, code);
    }
    push_query_and_form(service, method, &locals, code);
    push_function_end(service, method, params, code);
}

/// The names of the variables in `decode_<name>`, which do not collide with any parameter.
struct Locals {
    /// The head of the request.
    parts: String,
    /// The body.
    bytes: String,
    /// The slots with the values of the query and the form.
    sent: String,
    /// The gRPC call.
    rpc: String,
}

impl Locals {
    fn of(method: &Method) -> Self {
        Self {
            parts: fresh("parts", &method.params),
            bytes: fresh("bytes", &method.params),
            sent: fresh("sent", &method.params),
            rpc: fresh("rpc", &method.params),
        }
    }
}

/// Emits the statement that decodes a parameter by itself. Emits nothing for a query parameter or
/// form field, which [`push_query_and_form`] decodes.
fn push_single_param(
    service: &Service,
    method: &Method,
    param: &Param,
    locals: &Locals,
    code: &mut Code,
) {
    let Locals { parts, bytes, rpc, .. } = locals;
    let from_headers = |function: &str| {
        let texts = format!("::doudou_rt::codec::{function}(&{parts}.headers, {:?})?", param.wire);
        parse_expression(service, param, &texts)
    };

    let value = match param.place {
        Place::Path => request::decode_path(service, method, param, &param.ident),
        // The names of its fields are unknown, so it has no slots and reads the whole query.
        Place::QueryFields if is_opaque(service, param) => {
            format!("::doudou_rt::codec::query({parts}.uri.query())?")
        }
        Place::Header if is_list(param) => from_headers("headers"),
        Place::Header => from_headers("header"),
        Place::Cookie if has_similar_cookie(method, param) => from_headers("cookie"),
        Place::Cookie => from_headers("cookie_alike"),
        Place::Body | Place::Text | Place::Bytes => {
            let rpc = if method.reads_message(service) { Some(rpc.as_str()) } else { None };
            request::push_body_decoder(service, method, param, parts, bytes, rpc, code);
            return;
        }
        Place::Query | Place::QueryFields | Place::Form | Place::Part => return,
    };
    lines!(code, "let {}: {} = {value};", param.ident, param.ty.rust);
}

/// Whether another cookie of the method, a parameter or an API key, is named like this one. Both
/// must then be spelled exactly.
fn has_similar_cookie(method: &Method, cookie: &Param) -> bool {
    let api_keys = method.security.iter().filter_map(|scheme| match scheme {
        Scheme::ApiKey { place: "cookie", name } => Some(name),
        _ => None,
    });
    let mut names = method.params_in(Place::Cookie).map(|param| &param.wire).chain(api_keys);
    names.any(|name| *name != cookie.wire && is_alike(name, &cookie.wire))
}

/// Emits the statements that decode the parameters in the query and in a urlencoded form.
///
/// One pass over the request sorts the values into slots: one for each parameter, or for each field of
/// a struct. Each parameter is then decoded from its slots.
fn push_query_and_form(service: &Service, method: &Method, locals: &Locals, code: &mut Code) {
    let table = Table::of_pairs(service, method);
    let Some((_, last_slots)) = table.params.last() else { return };
    let slot_count = last_slots.end;
    let table_path = table.path();
    let Locals { parts, bytes, sent, .. } = locals;

    let has_form = table.params.iter().any(|(param, _)| param.place == Place::Form);
    let form_bytes = if has_form { bytes.as_str() } else { "&[]" };
    lines!(code, "let mut {sent} = ::doudou_rt::codec::Slot::all::<{slot_count}>();");
    lines!(code, "{table_path}.read({parts}.uri.query(), {form_bytes}, &mut {sent})?;");
    // A gRPC call or a tool passes the fields of a form as values, not as text in the body.
    let takes_passed_fields = method.takes_passed_fields(service);
    if takes_passed_fields {
        lines!(code, "{table_path}.read_passed({parts}, &mut {sent})?;");
    }

    for (param, slots) in &table.params {
        let slot = format!("{sent}[{}]", slots.start);
        let value = if param.place == Place::QueryFields {
            push_lenient_conversions(service, param, sent, slots.clone(), code);
            let own_fields = service.fields_of(&param.ty.ty).unwrap_or_default();
            let has_flattened = own_fields.iter().any(|field| field.flatten);
            format!("{table_path}.structure(&{sent}, {slots:?}, {has_flattened})?")
        } else if !is_list(param) {
            parse_expression(service, param, &format!("{slot}.last()"))
        } else if takes_passed_fields && param.place == Place::Form {
            // `read_passed` fills only the slots of single values.
            let arguments = format!("{parts}, {}", slots.start);
            let from_slot = list_expression(service, param, &slot);
            passed_list_or(service, param, &table_path, &arguments, &from_slot)
        } else {
            list_expression(service, param, &slot)
        };
        lines!(code, "let {}: {} = {value};", param.ident, param.ty.rust);
    }
}

/// Emits the statements by which a `#[lenient]` service converts the texts of a struct's fields, which
/// are in these `slots` of the variable `sent`. Emits nothing for another service.
fn push_lenient_conversions(
    service: &Service,
    param: &Param,
    sent: &str,
    slots: Range<usize>,
    code: &mut Code,
) {
    for (field, index) in fields(service, param).zip(slots) {
        if let Some(shape) = shapes::of_lenient_text(service, &field.ty) {
            lines!(code, "{sent}[{index}].convert({shape});");
        }
    }
}

/// Returns the expression that decodes a list, or an `Option` of one, from the expression `slot`.
fn list_expression(service: &Service, param: &Param, slot: &str) -> String {
    let list = parse_expression(service, param, &format!("{slot}.list()"));
    match param.ty.ty {
        // The default replaces an absent list, so there always is one.
        Type::Option(_) if param.default.is_some() => format!("Some({list})"),
        Type::Option(_) => format!("if {slot}.is_absent() {{ None }} else {{ Some({list}) }}"),
        _ => list,
    }
}

/// Returns an expression for a list that a gRPC call or a tool has passed, or else for `fallback`.
/// `arguments` are those of the `table`'s function `passed_list`.
fn passed_list_or(
    service: &Service,
    param: &Param,
    table: &str,
    arguments: &str,
    fallback: &str,
) -> String {
    let (wrapper, unwrap) = request::union_wrapper(service, param);
    let mut items = format!("items{unwrap}{}", collect_calls(param));
    if matches!(param.ty.ty, Type::Option(_)) {
        items = format!("Some({items})");
    }
    format!(
        "match {table}.passed_list{wrapper}({arguments})? {{\nSome(items) => {items},\nNone => {fallback},\n}}"
    )
}

/// Returns the calls that convert a `Vec` to the collection of a parameter, if that is another one.
fn collect_calls(param: &Param) -> &'static str {
    let is_vec =
        matches!(param.ty.wrappers[..], [Wrapper::Vec, ..] | [Wrapper::Option, Wrapper::Vec, ..]);
    if is_list(param) && !is_vec { ".into_iter().collect()" } else { "" }
}

/// Returns an expression that parses a parameter from the text or texts in the expression `received`.
/// It applies the parameter's separator and default first.
fn parse_expression(service: &Service, param: &Param, received: &str) -> String {
    let mut strings = request::strings(param, received);
    if matches!(param.place, Place::Query | Place::Form | Place::Part)
        && let Some(shape) = shapes::of_lenient_text(service, &param.ty)
    {
        // `lenient_texts` always returns a list, even for a single value.
        let single = if is_list(param) { "" } else { ".pop()" };
        strings = format!("::doudou_rt::codec::lenient_texts({strings}, {shape}){single}");
    }

    let function = match param.ty.ty {
        _ if is_list(param) => "list",
        Type::Option(_) => "optional",
        _ => "required",
    };
    let (wrapper, unwrap) = request::union_wrapper(service, param);
    let place = rules::place(param.place);
    let wire = &param.wire;
    let collect = collect_calls(param);
    format!(
        "::doudou_rt::codec::{function}{wrapper}({place}, {wire:?}, {strings})?{unwrap}{collect}"
    )
}
