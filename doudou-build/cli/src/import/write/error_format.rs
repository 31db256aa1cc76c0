//! Writes the conversion from the runtime's errors to the API's error body.
//!
//! A document doesn't say what its fields mean, so they are filled by their names.

use std::collections::BTreeSet;

use super::Writer;
use super::fields::Wrapper;
use crate::import::model::{ANY, Base, Definition, Field, Kind, STRING, Type, Variant, reachable};

/// The expression for the problem's message.
const MESSAGE: &str = "message.to_owned()";

#[rustfmt::skip]
const MESSAGE_NAMES: &[&str] = &[
    "description", "detail", "error", "error_description", "error_message", "errors", "message",
    "messages", "msg", "reason", "text",
];

/// The message of one violation.
const DETAIL: &str = "detail.clone()";

/// The field of one violation.
const FIELD: &str = "field.clone()";

/// The start of an expression that has an item for each violation.
const EACH: &str = "violations.iter()";

const NOW: &str = "chrono::Utc::now().into()";

const FIELD_NAMES: &[&str] =
    &["field", "field_name", "key", "loc", "name", "param", "parameter", "path", "property"];

/// The endings of the names of lists and maps that have an item for each violation.
const VIOLATIONS: &[&str] =
    &["details", "errors", "fields", "invalid_params", "issues", "violations"];

/// Maximum nesting of the structs in an error body.
const MAX_DEPTH: usize = 3;

impl Writer<'_> {
    /// Returns the declared types that are made from problems.
    pub(in crate::import) fn converted(&self) -> BTreeSet<usize> {
        let variants = self.usage.used.iter().flat_map(|id| &self.api.types[*id].variants);
        let bodies = variants.filter(|variant| variant.from_problem).filter_map(Variant::body);
        bodies.filter_map(|body| body.ty.declared()).chain(self.api.error_format).collect()
    }

    /// Lists the `From<Problem>` implementations.
    pub(super) fn conversions(&self) -> impl Iterator<Item = String> {
        self.converted().into_iter().filter_map(|id| self.conversion(id))
    }

    /// Returns the `From<Problem>` implementation of a type, or `None` if it can't be filled.
    pub(in crate::import) fn conversion(&self, id: usize) -> Option<String> {
        let value = self.body_expression(id)?;
        let message = if value.contains(MESSAGE) {
            "let message = problem.detail.as_deref().unwrap_or(&problem.title);"
        } else {
            "let _ = &problem;"
        };
        let violations = if value.contains(EACH) {
            "\n        let violations = problem.violations();"
        } else {
            ""
        };
        let docs = if self.api.error_format == Some(id) {
            "such as an invalid parameter or an unknown route"
        } else {
            "in the variants with `#[from_problem]`"
        };
        Some(format!(
            "\n/// The body of the runtime's own errors, {docs}.\n\
             impl From<doudou_rt::Problem> for {} {{\n    \
             fn from(problem: doudou_rt::Problem) -> Self {{\n        \
             {message}{violations}\n        \
             {value}\n    }}\n}}\n",
            self.api.types[id].name,
        ))
    }

    /// Returns the expression that makes a value of the type `id` from a problem.
    fn body_expression(&self, id: usize) -> Option<String> {
        let fill = |chosen: &str| {
            Filler { writer: self, chosen, in_violation: false }.declared_value(id, "message", 0)
        };
        let by_names = fill("message");
        if by_names.as_ref().is_some_and(|value| value.contains(MESSAGE)) {
            return by_names;
        }

        // If no name suggests a message, the first field that can hold one gets it.
        let types = &self.api.types;
        for part in reachable([id], |id: usize| types[id].field_types()) {
            for field in types[part].fields() {
                if let Some(value) = fill(&field.name)
                    && value.contains(MESSAGE)
                {
                    return Some(value);
                }
            }
        }
        by_names
    }
}

/// Returns the expression that chooses a variant of an enum of error codes by the problem's status.
fn error_code(ty: &Definition) -> Option<String> {
    let client = variant_starting_with(ty, &["BadRequest", "InvalidRequest"])
        .or_else(|| variant_starting_with(ty, &["Invalid", "Validation", "Err", "Fail"]))?;
    match variant_starting_with(ty, &["Internal", "Server"]) {
        Some(server) if server != client => {
            Some(format!("if problem.status.is_server_error() {{ {server} }} else {{ {client} }}"))
        }
        _ => Some(client),
    }
}

/// Returns the path of an enum's first variant that has one of these prefixes, or of its only one.
fn variant_starting_with(ty: &Definition, prefixes: &[&str]) -> Option<String> {
    let variant = ty.variants.iter().find(|variant| {
        ty.variants.len() == 1 || prefixes.iter().any(|prefix| variant.name.starts_with(prefix))
    })?;
    Some(format!("{}::{}", ty.name, variant.name))
}

/// Whether an expression has a value of the failure, instead of only defaults.
fn is_informative(value: &str) -> bool {
    let sources = [MESSAGE, DETAIL, FIELD, EACH, "problem.", "::now()", "::request_path()"];
    sources.iter().any(|source| value.contains(source))
}

/// Writes the expression for an error body.
struct Filler<'a> {
    writer: &'a Writer<'a>,
    /// A field that gets the message, beside those of [`MESSAGE_NAMES`].
    chosen: &'a str,
    /// Whether the expression describes one violation instead of the whole problem.
    in_violation: bool,
}

impl Filler<'_> {
    /// Returns the expression for a declared type, or `None` if it can't be filled. `name` is that
    /// of the field that has the type.
    fn declared_value(&self, id: usize, name: &str, depth: usize) -> Option<String> {
        if depth > MAX_DEPTH {
            return None;
        }
        let ty = &self.writer.api.types[id];
        match ty.kind {
            Kind::Struct { .. } => {
                let mut fields = Vec::new();
                for field in ty.fields() {
                    let value = self.field_value(field, id, &field.name, depth + 1)?;
                    fields.push(format!("{}: {value}", field.name));
                }
                Some(format!("{} {{ {} }}", ty.name, fields.join(", ")))
            }
            Kind::Newtype | Kind::Reply => {
                let value = self.field_value(ty.fields().next()?, id, name, depth + 1)?;
                Some(format!("{}({value})", ty.name))
            }
            Kind::Untagged { .. } => {
                let variants = ty.variants.iter().filter_map(|variant| {
                    let value = self.field_value(variant.fields.first()?, id, name, depth + 1)?;
                    Some(format!("{}::{}({value})", ty.name, variant.name))
                });
                // Prefer a variant with the message, and then one with any value of the failure.
                variants.min_by_key(|expression| {
                    (!expression.contains(MESSAGE), !is_informative(expression))
                })
            }
            Kind::Strings => error_code(ty),
            _ => None,
        }
    }

    fn field_value(&self, field: &Field, owner: usize, name: &str, depth: usize) -> Option<String> {
        let value = if field.boxed { None } else { self.value(&field.ty, name, depth) };
        match self.writer.wrapper(field, Some(owner)) {
            Wrapper::Bare => value,
            Wrapper::Maybe => Some("doudou_rt::Maybe::Absent".to_owned()),
            Wrapper::Option => {
                // Another optional time, such as `retry_at`, is not the present.
                let is_other_time = value.as_deref() == Some(NOW) && !name.starts_with("time");
                Some(match value {
                    Some(value) if is_informative(&value) && !is_other_time => {
                        format!("Some({value})")
                    }
                    _ => "None".to_owned(),
                })
            }
        }
    }

    fn is_message(&self, name: &str) -> bool {
        MESSAGE_NAMES.contains(&name) || name == self.chosen
    }

    /// Returns the expression for a field called `name`. If the field can list the violations but
    /// there are none, it gets the message instead, where it can hold that.
    fn value(&self, ty: &Type, name: &str, depth: usize) -> Option<String> {
        let single = self.single_value(ty, name, depth)?;
        let Some(all) = self.violations(ty, name, depth) else { return Some(single) };
        Some(if single.contains(MESSAGE) {
            format!("if violations.is_empty() {{ {single} }} else {{ {all} }}")
        } else {
            all
        })
    }

    /// Returns a list or map with an item for each violation, if the name and the type suit that.
    fn violations(&self, ty: &Type, name: &str, depth: usize) -> Option<String> {
        let (Base::List(item) | Base::Map(item)) = &ty.base else { return None };
        let is_named =
            self.is_message(name) || VIOLATIONS.iter().any(|suffix| name.ends_with(suffix));
        if !is_named || name == "extra" || item.nullable || self.in_violation {
            return None;
        }

        let value = Self { in_violation: true, ..*self }.value(item, "message", depth)?;
        if !value.contains(DETAIL) {
            return None;
        }
        // The name of the invalid field is the key of a map, a part of the item, or else a prefix
        // of the item's message.
        let item = if !ty.is_list() {
            format!("({FIELD}, {value})")
        } else if value.contains(FIELD) {
            value
        } else {
            value.replace(DETAIL, "format!(\"{field}: {detail}\")")
        };
        Some(format!("{EACH}.map(|(field, detail)| {item}).collect()"))
    }

    /// Returns the expression for a field called `name`. A list or map gets at most one item.
    fn single_value(&self, ty: &Type, name: &str, depth: usize) -> Option<String> {
        let is_field = self.in_violation && FIELD_NAMES.contains(&name);
        let is_message = is_field || self.is_message(name);
        let message = if is_field {
            FIELD
        } else if self.in_violation {
            DETAIL
        } else {
            MESSAGE
        };
        match &ty.base {
            Base::Named(id) => self.declared_value(*id, name, depth),
            Base::Plain(ANY) if is_message => Some(format!("{message}.into()")),
            Base::Plain(STRING) if is_message => Some(message.to_owned()),
            Base::Map(item) if is_message && !item.nullable && name != "extra" => {
                Some(match self.single_value(item, name, depth) {
                    Some(member) if member.contains(message) => {
                        format!("[(\"message\".to_owned(), {member})].into()")
                    }
                    _ => "Default::default()".to_owned(),
                })
            }
            Base::List(item) if is_message && !item.nullable => {
                Some(format!("vec![{}]", self.value(item, name, depth).unwrap_or_default()))
            }
            base => value_by_name(base, name).map(str::to_owned),
        }
    }
}

/// Returns the expression for a field that doesn't get the message, or `None` if its type has no
/// default.
fn value_by_name(base: &Base, name: &str) -> Option<&'static str> {
    Some(match (base, name) {
        (Base::Plain(STRING), "r#type") => "problem.r#type.to_string()",
        (Base::Plain(STRING), "instance" | "path" | "uri" | "url") => {
            "doudou_rt::request_path().unwrap_or_default()"
        }
        (Base::Plain(STRING), "time" | "timestamp") => "chrono::Utc::now().to_rfc3339()",
        (Base::Plain("i64"), "time" | "timestamp") => "chrono::Utc::now().timestamp_millis()",
        (Base::Plain(plain), _) if plain.contains("DateTime<") => NOW,
        (Base::Plain(STRING), "title") => "problem.title.to_string()",
        (Base::Plain(STRING), "request_id") => {
            "problem.request_id().unwrap_or_default().to_owned()"
        }
        (Base::Plain("i32" | "i64" | "u32" | "u64"), "code" | "status" | "status_code") => {
            "problem.status.as_u16().into()"
        }
        (Base::Plain(plain), _) if plain.contains("::net::") => return None,
        (Base::Plain(STRING), _) => "String::new()",
        _ => "Default::default()",
    })
}
