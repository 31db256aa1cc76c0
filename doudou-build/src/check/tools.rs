//! Checks that MCP clients can list and call each method with `#[tool]`.

use std::collections::HashMap;

use crate::diagnostics::{Diagnostic, Span};
use crate::model::tools::{Argument, MAX_INLINED, NotInlined, is_portable_name};
use crate::model::{BodyFormat, Method, Param, Place, Service, Type, Verb};

const SECOND_METHOD: &str = "remove `#[tool]`, and add a method for assistants that uses JSON";

pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let mut tools = HashMap::new();
    for (_, name, method) in service.tools() {
        let help = "name the tool with `#[tool(\"other_name\")]`";
        diagnostics.extend(check_name("tool", name, method.span, &mut tools, help));
        check_method(service, method, diagnostics);
        diagnostics.extend(method.params_in(Place::Header).filter_map(check_header));
        let mut names = HashMap::new();
        for argument in method.arguments(service) {
            let help = "rename the parameter";
            diagnostics.extend(check_name(
                "argument",
                argument.tool_name(),
                argument.span,
                &mut names,
                help,
            ));
            diagnostics.extend(check_argument(service, &argument));
        }
    }
}

/// Refuses a repeated name, and one for which the APIs of common models would refuse all tools.
fn check_name<'a>(
    kind: &str,
    name: &'a str,
    span: Span,
    taken: &mut HashMap<&'a str, Span>,
    help: &str,
) -> Option<Diagnostic> {
    if !is_portable_name(name) {
        let message = format!("MCP clients may refuse the {kind} name `{name}`");
        let label = "needs at most 64 ASCII letters, digits, `_` and `-`";
        return Some(Diagnostic::error(message, span, label).with_help(help));
    }
    let first = taken.insert(name, span)?;
    let error = Diagnostic::error(format!("two {kind}s are called `{name}`"), span, "the second");
    Some(error.with_secondary(first, "the first").with_help(help))
}

/// Refuses the attributes and results that a tool can't have.
fn check_method(service: &Service, method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    let mut refuse = |problem: &str, help: &str| {
        let message = format!("a tool {problem}");
        diagnostics.push(Diagnostic::error(message, method.span, "").with_help(help));
    };

    if method.docs.trim().is_empty() {
        refuse(
            "needs a doc comment: a model chooses tools by their descriptions",
            "write `/// …` above the method, and say what it does",
        );
    }
    if method.hidden {
        refuse(
            "can't be `#[hidden]`: clients list it, and `doudou diff` needs it in the document",
            "remove one of the two attributes",
        );
    }
    if method.idempotency_key.is_some_and(|key| key.required) {
        refuse(
            "can't require an idempotency key: MCP clients send none",
            "remove `required`, or `#[tool]`",
        );
    }

    let raw_formats = [BodyFormat::Bytes, BodyFormat::Download, BodyFormat::Events];
    if raw_formats.iter().any(|&format| method.may_send(service, format)) {
        refuse(
            "can't return bytes, a download or an event stream: its result is one JSON value",
            SECOND_METHOD,
        );
    }
    let reply = method.reply(service);
    let has_variants = reply.is_some_and(|reply| !reply.variants.is_empty());
    if has_variants || method.status >= 300 {
        refuse(
            "can't return a result enum or a redirect: a model sees no HTTP status",
            SECOND_METHOD,
        );
    }
    let has_only_headers = !has_variants && reply.is_some_and(|reply| reply.body.is_none());
    if method.verb == Verb::Head || has_only_headers {
        refuse("can't answer with headers alone: a model sees only the body", SECOND_METHOD);
    }
}

/// Refuses a required header that the server removes from calls.
fn check_header(param: &Param) -> Option<Diagnostic> {
    let name = param.wire.to_ascii_lowercase();
    let is_optional =
        param.default.is_some() || matches!(param.ty.ty, Type::Option(_) | Type::List(..));
    let is_per_call =
        name.starts_with("if-") || ["content-digest", "idempotency-key", "range"].contains(&&*name);
    if is_optional || !is_per_call {
        return None;
    }
    let message = format!("a tool can't require `{name}`: MCP clients can't set a header per call");
    Some(Diagnostic::error(message, param.span, "").with_help("take the value with `#[query]`"))
}

fn check_argument(service: &Service, argument: &Argument<'_>) -> Option<Diagnostic> {
    let refuse = |problem: &str, help: &str| {
        let message = format!("a tool can't take {problem}");
        Some(Diagnostic::error(message, argument.span, "").with_help(help))
    };
    if matches!(argument.param.place, Place::Part | Place::Bytes) {
        return refuse("bytes or a multipart form: its arguments are JSON", SECOND_METHOD);
    }
    if argument.param.is_form_only() {
        let help = "add \"application/json\" to its `media_type`";
        return refuse("a body that is only a form: its arguments are JSON", help);
    }
    let problem = match service.check_inlining(argument.ty).err()? {
        NotInlined::Recursive(id) => format!("the recursive type `{}`", service.type_def(id).name),
        NotInlined::TooLarge => format!("a type that contains more than {MAX_INLINED} others"),
    };
    let help = "take a flat type, such as a list whose items name their parent";
    refuse(&format!("{problem}: its schema needs references, which many clients refuse"), help)
}
