//! The table of svc.rs attributes, and parsers for route and parameter attributes.

pub(super) mod body;
pub(super) mod envelope;
pub(super) mod example;
mod expose;
pub(super) mod garde;
mod idempotency;
pub(super) mod operation;
pub(super) mod pattern;
pub(super) mod separator;
pub(super) mod serde;
pub(super) mod statuses;

use std::fmt;

use proc_macro2::Span;
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Attribute, LitInt, LitStr, Meta};

use super::attribute_table::{Spec, misplaced, spec, suggest};
use super::finding::Finding;
use super::habits::Habit;
use crate::model::names::is_token;
use crate::model::{PathError, PathTemplate, Verb};

/// A kind of item that an attribute can be applied to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// The service's trait.
    Trait,
    /// A method of the trait.
    Method,
    /// A parameter of a method.
    Parameter,
    /// A variant of a result or error enum.
    Variant,
    /// A struct or enum used in a request or response.
    Type,
    /// A field of a type used in a request or response.
    Field,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Trait => "the trait",
            Self::Method => "a method",
            Self::Parameter => "a parameter",
            Self::Variant => "a variant",
            Self::Type => "a type",
            Self::Field => "a field",
        })
    }
}

/// An attribute of the service language.
pub type AttributeSpec = Spec<Target>;

/// All attributes of the service language.
pub const ATTRIBUTES: &[AttributeSpec] = &[
    spec(
        "get",
        &[Target::Method],
        "#[get(\"/users/{id}\")]",
        "Routes `GET` and `HEAD` requests for this path to the method.",
    ),
    spec(
        "post",
        &[Target::Method],
        "#[post(\"/users\")]",
        "Routes `POST` requests for this path to the method.",
    ),
    spec(
        "put",
        &[Target::Method],
        "#[put(\"/users/{id}\")]",
        "Routes `PUT` requests for this path to the method.",
    ),
    spec(
        "delete",
        &[Target::Method],
        "#[delete(\"/users/{id}\")]",
        "Routes `DELETE` requests for this path to the method.",
    ),
    spec(
        "patch",
        &[Target::Method],
        "#[patch(\"/users/{id}\")]",
        "Routes `PATCH` requests for this path to the method.",
    ),
    spec(
        "head",
        &[Target::Method],
        "#[head(\"/users/{id}\")]",
        "Routes `HEAD` requests for this path to the method.",
    ),
    spec(
        "status",
        &[Target::Method, Target::Variant, Target::Field],
        "#[status(201)]",
        "The HTTP status of a result or an error. A class such as `\"4XX\"` takes it from a field.",
    ),
    spec(
        "envelope",
        &[Target::Trait, Target::Method],
        envelope::FORM,
        "Puts every result and error into a JSON object with a code. `#[envelope(false)]` exempts \
         a method.",
    ),
    spec(
        "errors",
        &[Target::Trait],
        "#[errors(MyError)]",
        "The body of all errors, in place of problem details.",
    ),
    spec(
        "from_problem",
        &[Target::Variant],
        "#[from_problem]",
        "Gives the runtime's errors with this variant's status its body, through `From<Problem>`.",
    ),
    spec(
        "invalid",
        &[Target::Trait],
        "#[invalid(422)]",
        "The status for a request that can't be decoded or breaks a rule, in place of 400.",
    ),
    spec(
        "lenient",
        &[Target::Trait],
        "#[lenient]",
        "Accepts JSON, queries and forms as Spring and Go do: `\"1\"` for a number, `null` for an \
         omitted field, and keys in another letter case.",
    ),
    spec(
        "summary",
        &[Target::Method],
        "#[summary(\"Finds a user\")]",
        "The OpenAPI summary. Default: the first paragraph of the doc comment.",
    ),
    spec(
        "tag",
        &[Target::Trait, Target::Method],
        "#[tag(\"accounts\")]",
        "An OpenAPI tag; may be repeated. Default: the service's name.",
    ),
    spec(
        "hidden",
        &[Target::Method],
        "#[hidden]",
        "Omits the method from the OpenAPI document. The server and client still have it.",
    ),
    spec("grpc", &[Target::Method], "#[grpc(skip)]", "Omits the method from gRPC."),
    spec(
        "expose",
        &[Target::Trait, Target::Method],
        "#[expose]",
        "Publishes methods at the workspace's API gateway. `#[expose(false)]` excepts a method; \
         `#[expose(mcp)]` also publishes the MCP endpoint.",
    ),
    spec(
        "security",
        &[Target::Trait, Target::Method],
        "#[security(basic | bearer | api_key(header = \"X-Api-Key\"))]",
        "The accepted authentication schemes. On the trait it applies to every method; \
         `#[security(none)]` makes a method public, and `none` beside a scheme makes it optional.",
    ),
    spec(
        "undecided_access",
        &[Target::Trait, Target::Method],
        "#[undecided_access]",
        "Marks generated methods. The server starts only in development until they have `#[roles]`, \
         `#[callers]` or `#[security(none)]`, or you delete this attribute.",
    ),
    spec(
        "roles",
        &[Target::Trait, Target::Method],
        "#[roles(\"ADMIN\", \"OPERATOR\")]",
        "The caller needs at least one of these roles; otherwise the response is a 403.",
    ),
    spec(
        "scopes",
        &[Target::Trait, Target::Method],
        "#[scopes(\"books:write\")]",
        "The caller needs all of these scopes; otherwise the response is a 403.",
    ),
    spec(
        "callers",
        &[Target::Trait, Target::Method],
        "#[callers(\"orders\", \"billing\")]",
        "Only the services of these packages may call, in addition to any `#[security]`. It needs \
         the feature `identity`.",
    ),
    spec(
        "annotation",
        &[Target::Trait, Target::Method],
        "#[annotation(audit = \"full\")]",
        "Route metadata for middleware. `timeout = \"2s\"` limits the duration of a call; \
         `idempotent = \"true\"` allows retries.",
    ),
    spec(
        "idempotency_key",
        &[Target::Method],
        "#[idempotency_key(required, keep = \"30d\")]",
        "Runs the method once per `Idempotency-Key`, in one transaction. A repeat gets the first \
         answer. By default the key is optional, and is kept for 7 days.",
    ),
    spec(
        "tool",
        &[Target::Method],
        "#[tool(\"find_user\")]",
        "Also serves the method as an MCP tool for assistants. Default name: that of the method.",
    ),
    spec(
        "path",
        &[Target::Parameter],
        "#[path(\"user-id\")]",
        "A path parameter. Needed only if the placeholder has a different name.",
    ),
    spec("query", &[Target::Parameter], "#[query(\"q\")]", "A query parameter."),
    spec(
        "header",
        &[Target::Parameter, Target::Field],
        "#[header(\"x-tenant\")]",
        "A request header, or a response header on a field of a result or error. Without \
         a name, `x_tenant` becomes `x-tenant`.",
    ),
    spec("cookie", &[Target::Parameter], "#[cookie(\"session\")]", "A cookie."),
    spec("form", &[Target::Parameter], "#[form(\"name\")]", "A field of a urlencoded form."),
    spec(
        "body",
        &[Target::Parameter, Target::Field, Target::Variant],
        "#[body]",
        "The JSON body. `#[body(text)]` takes a `String`, `#[body(bytes)]` raw bytes. On a field \
         of a result or error: the response body. `#[body(none)]` on a variant sends none.",
    ),
    spec(
        "limit",
        &[Target::Parameter],
        "#[limit(\"10MiB\")]",
        "The maximum size of a body or multipart part. A larger one gets a 413.",
    ),
    spec(
        "default",
        &[Target::Parameter],
        "#[default(20)]",
        "The JSON value that an absent parameter gets.",
    ),
    spec(
        "garde",
        &[Target::Parameter, Target::Field],
        "#[garde(length(chars, min = 1))]",
        "A garde validation rule, enforced with a 400 and described in the document.",
    ),
    spec(
        "example",
        &[Target::Parameter, Target::Type, Target::Field],
        "#[example(\"ada@example.com\")]",
        "A JSON value that the document shows and the mock returns.",
    ),
    spec(
        "schema",
        &[Target::Type, Target::Field],
        "#[schema(as = \"Vec<String>\")]",
        "The wire type, if the generator can't derive it. On an `Option` field also `nullable = false` or `required`, and on a type `rename = \"Name\"`.",
    ),
];

/// A parsed route attribute such as `#[get("…")]`.
pub(crate) struct Route {
    pub(crate) verb: Verb,
    pub(crate) path: PathTemplate,
    pub(crate) span: Span,
    /// A segment that is text, but a parameter in other frameworks. Only the build script reports
    /// it, because a macro can't see the comment that allows it.
    pub(crate) foreign_literal: Option<Finding>,
}

/// Whether `#[service]` must remove the attribute before rustc sees the item.
pub(crate) fn is_ours(attribute: &Attribute, target: Target) -> bool {
    lookup(attribute).is_some_and(|spec| spec.targets.contains(&target))
        || (target == Target::Parameter && attribute.path().is_ident("doc"))
}

fn lookup(attribute: &Attribute) -> Option<&'static AttributeSpec> {
    ATTRIBUTES.iter().find(|spec| attribute.path().is_ident(spec.name))
}

/// Reports a misplaced or misspelled attribute.
pub(crate) fn stray(attribute: &Attribute, target: Target) -> Option<Finding> {
    // On a variant, `#[default]` belongs to `derive(Default)`.
    if target == Target::Variant && attribute.path().is_ident("default") {
        return None;
    }
    if let Some(spec) = lookup(attribute) {
        let message = misplaced(spec, format_args!("#[{}]", spec.name), &target)?;
        let help = misplaced_help(spec.name, target).map(str::to_owned);
        return Some(Finding { help, ..Finding::new(attribute.path().span(), message, "") });
    }
    let name = attribute.path().get_ident()?.to_string();
    if let Some(help) = foreign_help(attribute, &name, target) {
        let message = format!("`#[{name}]` isn't supported on {target}");
        return Some(Finding::new(attribute.path().span(), message, "").with_help(help));
    }

    let suggestion = suggest(ATTRIBUTES, &name, &target)?;
    if is_rustc(&name) {
        return None;
    }
    // Too many attributes of other derives are spelled almost like `body`, such as `code`.
    if target == Target::Variant && suggestion == "body" {
        return None;
    }
    let help = Habit::find(&format!("#{name}"))
        .map(|habit| format!("if it is another framework's, {}", habit.cure));
    let message = format!("unknown attribute `#[{name}]`");
    let label = format!("did you mean `{suggestion}`?");
    Some(Finding { help, ..Finding::new(attribute.path().span(), message, label) })
}

/// Suggests the feature that a misplaced attribute was probably meant to be.
fn misplaced_help(name: &str, target: Target) -> Option<&'static str> {
    match (name, target) {
        ("body", Target::Method) => {
            Some("return a result struct, such as `struct Text(#[body(text)] pub String)`")
        }
        ("errors", Target::Method) => Some(statuses::ERROR_HELP),
        ("schema", Target::Parameter) => Some("wrap the type in a newtype, and put it there"),
        _ => None,
    }
}

/// Suggests a replacement for an attribute of another library.
fn foreign_help(attribute: &Attribute, name: &str, target: Target) -> Option<String> {
    let help = match (name, target) {
        ("serde" | "serde_as", Target::Parameter) => {
            let first = attribute.parse_args::<Meta>().ok();
            match first {
                Some(Meta::NameValue(pair)) if pair.path.is_ident("rename") => {
                    let name = pair.value.to_token_stream();
                    return Some(format!("write `#[query({name})]` or `#[form({name})]`"));
                }
                Some(meta) if meta.path().is_ident("default") => {
                    "write `#[default(…)]`, or take an `Option`"
                }
                _ => "put the parameter into a struct, and the attribute on its field",
            }
        }
        ("serde", Target::Trait | Target::Method) => {
            "choose the case of parameter names in build.rs: `.case(Case::Snake)`"
        }
        ("validate", Target::Parameter) => "write `#[garde(…)]`",
        ("json", Target::Parameter) => "write `#[body]`",
        _ => return None,
    };
    Some(help.to_owned())
}

/// Whether the name is a built-in attribute, which must not be reported as a misspelling.
fn is_rustc(name: &str) -> bool {
    ["allow", "cfg", "cold", "deny", "doc", "expect", "inline", "must_use", "warn"].contains(&name)
}

/// Parses a route attribute such as `#[get("/path")]`.
pub(crate) fn route(attribute: &Attribute, verb: Verb) -> Result<Route, Finding> {
    let text: LitStr = attribute.parse_args().map_err(|_| invalid_route(attribute, verb))?;
    let span = text.span();
    let finding = |problem: PathError| {
        let finding = Finding::new(span, problem.message, "").within(problem.range);
        Finding { help: problem.help, ..finding }
    };
    let path = PathTemplate::parse(&text.value()).map_err(finding)?;
    let foreign_literal = PathTemplate::foreign_literal(&text.value()).map(finding);
    Ok(Route { verb, path, span, foreign_literal })
}

/// Returns the error for a route attribute whose arguments aren't a single string literal.
fn invalid_route(attribute: &Attribute, verb: Verb) -> Finding {
    let name = verb.as_str().to_lowercase();
    // Options after the path, as in `#[get("/users", wrap = "Auth")]`, are another framework's.
    if let [path, _, ..] = &example::options(attribute)[..]
        && path[0].to_string().starts_with('"')
    {
        return Habit::named("wrap").finding(attribute, format_args!("#[{name}]"));
    }
    Finding::over(attribute, format!("`#[{name}]` needs its path as one string literal"), "")
        .with_help(format!("write `#[{name}(\"/users/{{id}}\")]`"))
}

/// Parses an attribute such as `#[status(201)]`. Fails if the status is outside `allowed`.
pub(crate) fn status(
    attribute: &Attribute,
    allowed: std::ops::RangeInclusive<u16>,
) -> Result<u16, Finding> {
    if let Ok(number) = attribute.parse_args::<LitInt>()
        && let Ok(status) = number.base10_parse::<u16>()
        && allowed.contains(&status)
    {
        return Ok(status);
    }

    let least = allowed.start();
    let most = allowed.end();
    let message = format!("`#[status]` here takes a number from {least} to {most}");
    let help = if super::inspect::words(attribute).contains("StatusCode") {
        Some("write the constant's number, such as 201 or 404")
    } else {
        statuses::help(attribute)
    };
    Err(Finding { help: help.map(str::to_owned), ..Finding::over(attribute, message, "") })
}

/// Parses `#[default(20)]`.
pub(crate) fn default(attribute: &Attribute) -> Result<serde_json::Value, Finding> {
    let list = attribute.meta.require_list().ok();
    list.and_then(|list| example::json(list.tokens.clone())).ok_or_else(|| {
        Finding::over(attribute, "`#[default]` takes a JSON value", "")
            .with_help("write `#[default(20)]` or `#[default(\"name\")]`")
    })
}

/// Parses the optional name in an attribute such as `#[header("x-tenant")]`.
pub(crate) fn wire_name(attribute: &Attribute) -> Result<Option<(String, Span)>, Finding> {
    if matches!(attribute.meta, Meta::Path(_)) {
        return Ok(None);
    }
    let name = attribute.path().get_ident().map_or_default(ToString::to_string);
    let Ok(text) = attribute.parse_args::<LitStr>() else {
        let message = format!("`#[{name}]` takes a name in quotes");
        let help = wire_name_help(attribute, &name);
        return Err(Finding::new(attribute.span(), message, "").with_help(help));
    };

    let value = text.value();
    if value.is_empty() {
        let message = format!("the name in `#[{name}]` is empty");
        let help = wire_name_help(attribute, &name);
        return Err(Finding::new(text.span(), message, "").with_help(help));
    }
    if (name == "header" || name == "cookie")
        && let Some(illegal) = value.chars().find(|c| !is_token(&c.to_string()))
    {
        let what = match illegal {
            ' ' => "a space".to_owned(),
            other => format!("`{}`", other.escape_debug()),
        };
        let message = format!("a {name} can't have {what} in its name");
        return Err(
            Finding::new(text.span(), message, "").with_help("use ASCII letters, digits and `-`")
        );
    }
    Ok(Some((value, text.span())))
}

/// Suggests a fix for the arguments of a location attribute. `name` is that of the attribute.
fn wire_name_help(attribute: &Attribute, name: &str) -> String {
    if let Meta::List(list) = &attribute.meta {
        for token in list.tokens.clone() {
            match (&*token.to_string(), name) {
                ("default", _) => {
                    return "give the parameter a separate `#[default(…)]`".to_owned();
                }
                ("explode" | "style" | "delimiter", "query" | "form") => {
                    return format!(
                        "for a list in one value, write `#[{name}(separator = \",\")]`"
                    );
                }
                _ => {}
            }
        }
    }
    format!("write `#[{name}(\"x\")]`, or `#[{name}]` to use the parameter's own name")
}

/// The table of all attributes as Markdown, for the reference.
#[cfg(test)]
fn table() -> String {
    super::attribute_table::markdown(ATTRIBUTES, "| attribute | on | description |")
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN: &str = "<!-- attributes: written by a test from the table in the source -->\n";
    const END: &str = "<!-- /attributes -->";

    #[test]
    fn the_reference_has_every_attribute_in_its_table_and_in_an_example() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/service-language.md");
        let page = std::fs::read_to_string(path).unwrap();
        let (before, rest) = page.split_once(BEGIN).unwrap();
        let (written, after) = rest.split_once(END).unwrap();
        if written != table() {
            assert!(std::env::var_os("DOUDOU_BLESS").is_some(), "DOUDOU_BLESS=1 writes the table");
            std::fs::write(path, format!("{before}{BEGIN}{}{END}{after}", table())).unwrap();
        }
        let examples: String = after.split("```").skip(1).step_by(2).collect();
        for AttributeSpec { name, .. } in ATTRIBUTES {
            let shown = [format!("#[{name}("), format!("#[{name}]")];
            assert!(shown.iter().any(|form| examples.contains(form)), "no example of `{name}`");
        }
    }
}
