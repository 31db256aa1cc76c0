//! Implements `ProblemType` for error enums: the conversion to and from problem details.
//!
//! `derive(Problem)` is inert. The first included service of a crate implements the trait instead,
//! so that several services can share an enum.

use super::code::{Code, lines};
use super::replies::encode::Access;
use super::replies::{decode, encode};
use crate::model::{ErrorDef, ErrorVariant, Service, Statuses};

/// Implements `ProblemType` for each of the `errors` that this crate declares.
pub(super) fn emit(service: &Service, errors: &[&ErrorDef], has_server: bool, code: &mut Code) {
    // The enum of a path dependency has its implementation there.
    for error in errors.iter().filter(|error| !error.rust.starts_with("::")) {
        lines!(code, "\nimpl ::doudou_rt::ProblemType for {} {{", error.rust);
        push_to_problem(error, has_server, code);
        push_from_problem(service, error, code);
        code.push("}");
    }
}

/// Lists the enums that the service's `Authenticate` may return.
fn of_authenticator(service: &Service) -> impl Iterator<Item = &ErrorDef> {
    let is_secured = service.is_secured();
    service.errors.iter().chain(&service.auth_errors).filter(move |_| is_secured)
}

/// Returns the call that gives a secured route the function of [`push_variant_search`].
pub(super) fn with_variants(service: &Service) -> &'static str {
    let has_enums = !service.errors.is_empty() || !service.auth_errors.is_empty();
    if has_enums { ".with_variants(variant_problem)" } else { "" }
}

/// Emits the function that finds a variant in the error of an `Authenticate`.
pub(super) fn push_variant_search(service: &Service, code: &mut Code) {
    let mut enums = of_authenticator(service).map(|error| {
        format!("::doudou_rt::codec::ErrorEnum::<{}>::NEW.problem(error)", error.rust)
    });
    let Some(first) = enums.next() else { return };
    code.push(
        "\n/// Returns the response for a variant that an `Authenticate` has returned with `?`.
        fn variant_problem(error: &::doudou_rt::Error) -> ::core::option::Option<::doudou_rt::Problem> {",
    );
    code.push(&first);
    code.indent();
    for other in enums {
        lines!(code, ".or_else(|| {other})");
    }
    code.dedent();
    code.push("}");
}

fn push_to_problem(error: &ErrorDef, has_server: bool, code: &mut Code) {
    code.push("fn to_problem(&self) -> ::doudou_rt::Problem {\nmatch self {");
    for variant in &error.variants {
        push_write(variant, code);
    }
    // A client's copy of the enum may lack the internal variants.
    let causes = if has_server { &error.causes[..] } else { &[] };
    for (variant, field) in causes {
        let convert = "::doudou_rt::codec::of_cause(self, cause)";
        lines!(code, "Self::{variant} {{ {field}: cause, .. }} => {convert},");
    }
    if error.has_others || causes.len() < error.causes.len() {
        code.push("_ => ::doudou_rt::Problem::internal(self),");
    }
    code.push("}\n}\n\n");
}

fn push_from_problem(service: &Service, error: &ErrorDef, code: &mut Code) {
    code.push(
        "fn from_problem(problem: ::doudou_rt::Problem) -> Result<Self, ::doudou_rt::Problem> {",
    );

    // A variant that is sent as problem details is recognised by its code.
    let (problems, declared): (Vec<_>, _) =
        error.variants.iter().partition(|variant| variant.is_problem);
    if let [only] = problems[..] {
        lines!(code, "if problem.code() == Some({:?}) {{", only.code);
        push_read(service, only, code);
        code.push("}");
    } else if !problems.is_empty() {
        code.push("match problem.code() {");
        for variant in problems {
            lines!(code, "Some({:?}) => {{", variant.code);
            push_read(service, variant, code);
            code.push("}");
        }
        code.push("_ => {}\n}");
    }

    push_read_declared(service, declared, code);
    code.push("Err(problem)\n}");
}

/// Emits code that tries the variants with a body of their own, the most specific first.
fn push_read_declared(service: &Service, mut variants: Vec<&ErrorVariant>, code: &mut Code) {
    // With `#[errors]` or `#[from_problem]`, the router's 404 and 405 may look like a variant.
    let may_be_unrouted = |variant: &&ErrorVariant| {
        [404, 405].iter().any(|status| variant.statuses.range().contains(status))
    };
    if variants.iter().any(may_be_unrouted) {
        code.push("if problem.is_unrouted() {\nreturn Err(problem);\n}");
    }

    variants.sort_by_key(|variant| (variant.statuses, variant.reply.format));
    let needs_exact_type = need_exact_media_type(&variants);
    for (variant, needs_exact_type) in variants.iter().zip(needs_exact_type) {
        // For these, the service itself sends no problem details.
        let is_converted = service.error_format.is_some()
            || variant.from_problem && matches!(variant.statuses, Statuses::Exact(_));
        let function = if needs_exact_type {
            "is"
        } else if is_converted {
            "fits"
        } else {
            "may_be"
        };
        lines!(
            code,
            "if {} {{",
            decode::error_condition(variant.statuses, &variant.reply, function)
        );
        push_read(service, variant, code);
        code.push("}");
    }
}

/// Returns for each of the sorted variants whether a response must have its exact media type. That
/// is so if a later variant has the same statuses and other media types. The last media type of a
/// status thus also takes the responses with a wrong one.
fn need_exact_media_type(sorted: &[&ErrorVariant]) -> Vec<bool> {
    let mut is_exact = vec![false; sorted.len()];
    for (at, [variant, next]) in sorted.array_windows().enumerate().rev() {
        is_exact[at] = next.statuses == variant.statuses
            && (is_exact[at + 1] || next.reply.media_types() != variant.reply.media_types());
    }
    is_exact
}

/// Emits the arm of `to_problem` for one variant.
fn push_write(variant: &ErrorVariant, code: &mut Code) {
    let bindings = encode::bindings(&variant.reply);
    let pattern = fields_pattern(variant, &bindings);
    let ident = &variant.ident;
    let wire = &variant.code;
    let status = variant.status;
    // Such a variant has no status, header or body field, so its arm builds no response.
    let is_plain = variant.is_problem && bindings.is_empty();
    let block = if is_plain { "" } else { "{\n" };

    lines!(code, "Self::{ident}{pattern} => {block}::doudou_rt::Problem::new({status})");
    code.indent();
    lines!(code, ".with_code({wire:?})");
    if let Some(variant_code) = super::envelope::variant_code(variant) {
        lines!(code, ".with_variant({variant_code})");
    }
    for field in variant.fields.iter().filter(|field| !field.write_only) {
        lines!(code, ".with({:?}, {})", field.wire, field.ident);
    }
    if is_plain {
        code.push(".with_detail(self),");
        return code.dedent();
    }

    let function = if variant.is_problem { "with_head" } else { "with_response" };
    lines!(code, ".with_detail(self)\n.{function}(|| {{");
    encode::push_response(variant.response(), Access::Borrowed, false, code);
    code.push("})");
    code.dedent();
    code.push("}");
}

/// Returns the pattern that follows a variant's name. It binds the members of the problem that are
/// sent, and then has the `bindings` of the status, the headers and the body.
fn fields_pattern(variant: &ErrorVariant, bindings: &[String]) -> String {
    if !variant.braces {
        return String::new();
    }
    let members = variant.fields.iter().filter(|field| !field.write_only).map(|field| &field.ident);
    let mut patterns: Vec<&str> = members.chain(bindings).map(String::as_str).collect();
    if patterns.is_empty() || variant.fields.iter().any(|field| field.write_only) {
        patterns.push("..");
    }
    format!(" {{ {} }}", patterns.join(", "))
}

/// Emits code that returns the variant if the problem has all its fields.
fn push_read(service: &Service, variant: &ErrorVariant, code: &mut Code) {
    let ident = &variant.ident;
    let has_response_fields = !encode::bindings(&variant.reply).is_empty();
    if has_response_fields {
        lines!(code, "let read = || {{\nSome(Self::{ident} {{");
        for field in &variant.fields {
            lines!(code, "{}: {}?,", field.ident, super::shapes::read_member(service, field));
        }
        decode::push_error_fields(service, &variant.reply, code);
        return code.push("})\n};\nif let Some(error) = read() {\nreturn Ok(error);\n}");
    }
    if variant.fields.is_empty() {
        let braces = if variant.braces { " {}" } else { "" };
        lines!(code, "return Ok(Self::{ident}{braces});");
        return;
    }

    let names: Vec<&str> = variant.fields.iter().map(|field| &*field.ident).collect();
    let patterns: Vec<String> = names.iter().map(|name| format!("Some({name})")).collect();
    let reads: Vec<String> =
        variant.fields.iter().map(|field| super::shapes::read_member(service, field)).collect();
    let pattern = tuple(&patterns);
    let value = tuple(&reads);
    let names = names.join(", ");
    lines!(code, "if let {pattern} = {value} {{\nreturn Ok(Self::{ident} {{ {names} }});\n}}");
}

/// Joins patterns or expressions into a tuple. A single one stays as it is.
fn tuple(items: &[String]) -> String {
    match items {
        [one] => one.clone(),
        items => format!("({})", items.join(", ")),
    }
}
