//! Writes the conversion from the runtime's errors to the API's error body.
//!
//! A document doesn't say what its fields mean, so they are filled by their names.

use std::collections::BTreeSet;

use super::Writer;
use crate::import::model::{ANY, Base, Field, Kind, STRING, Type, Variant, reachable};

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
        // If no name suggests a message, the first field that can hold one gets it.
        let parts = |id: usize| self.api.types[id].fields().filter_map(|field| field.ty.declared());
        let fields = reachable([id], parts).into_iter().flat_map(|id| self.api.types[id].fields());
        let fill = |chosen| {
            Filler { writer: self, chosen, in_violation: false }.declared_value(id, "message", 0)
        };
        let mut values =
            ["message"].into_iter().chain(fields.map(|field| &*field.name)).filter_map(fill);
        let value = values.find(|value| value.contains(MESSAGE)).or_else(|| fill("message"))?;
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
    fn declared_value(&self, id: usize, name: &str, depth: usize) -> Option<String> {
        let ty = Some(&self.writer.api.types[id]).filter(|_| depth <= MAX_DEPTH)?;
        let value = |field: &Field, name: &str| self.field_value(field, id, name, depth + 1);
        match ty.kind {
            Kind::Struct { .. } => {
                let fields = ty
                    .fields()
                    .map(|field| Some(format!("{}: {}", field.name, value(field, &field.name)?)));
                Some(format!(
                    "{} {{ {} }}",
                    ty.name,
                    fields.collect::<Option<Vec<_>>>()?.join(", ")
                ))
            }
            Kind::Newtype | Kind::Reply => {
                Some(format!("{}({})", ty.name, value(ty.fields().next()?, name)?))
            }
            Kind::Untagged { .. } => {
                let variants = ty.variants.iter().filter_map(|variant| {
                    Some(format!(
                        "{}::{}({})",
                        ty.name,
                        variant.name,
                        value(variant.fields.first()?, name)?
                    ))
                });
                variants.min_by_key(|expression| {
                    (!expression.contains(MESSAGE), !is_informative(expression))
                })
            }
            Kind::Strings => {
                let find = |names: &[&str]| {
                    let fits = |variant: &&Variant| {
                        ty.variants.len() == 1
                            || names.iter().any(|name| variant.name.starts_with(name))
                    };
                    Some(format!("{}::{}", ty.name, ty.variants.iter().find(fits)?.name))
                };
                let client = find(&["BadRequest", "InvalidRequest"])
                    .or_else(|| find(&["Invalid", "Validation", "Err", "Fail"]))?;
                let server = find(&["Internal", "Server"]).unwrap_or_else(|| client.clone());
                let both = format!(
                    "if problem.status.is_server_error() {{ {server} }} else {{ {client} }}"
                );
                Some(if server == client { server } else { both })
            }
            _ => None,
        }
    }

    fn field_value(&self, field: &Field, owner: usize, name: &str, depth: usize) -> Option<String> {
        let value = self.value(&field.ty, name, depth).filter(|_| !field.boxed);
        match (self.writer.wrapper(field, Some(owner)), value) {
            ("", value) => value,
            // Another optional time, such as `retry_at`, is not the present.
            ("Option", Some(value)) if value == NOW && !name.starts_with("time") => {
                Some("None".into())
            }
            ("Option", value) => Some(
                value
                    .filter(|value| is_informative(value))
                    .map_or("None".into(), |value| format!("Some({value})")),
            ),
            _ => Some("doudou_rt::Maybe::Absent".to_owned()),
        }
    }

    fn is_message(&self, name: &str) -> bool {
        MESSAGE_NAMES.contains(&name) || name == self.chosen
    }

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
        let item = Self { in_violation: true, ..*self }.value(item, "message", depth);
        let item = match item.filter(|item| item.contains(DETAIL))? {
            item if !ty.is_list() => format!("({FIELD}, {item})"),
            item if item.contains(FIELD) => item,
            item => item.replace(DETAIL, "format!(\"{field}: {detail}\")"),
        };
        Some(format!("{EACH}.map(|(field, detail)| {item}).collect()"))
    }

    fn single_value(&self, ty: &Type, name: &str, depth: usize) -> Option<String> {
        let is_field = self.in_violation && FIELD_NAMES.contains(&name);
        let is_message = is_field || self.is_message(name);
        let message = match (is_field, self.in_violation) {
            (true, _) => FIELD,
            (false, true) => DETAIL,
            (false, false) => MESSAGE,
        };
        let expression = match (&ty.base, name) {
            (Base::Named(id), _) => return self.declared_value(*id, name, depth),
            (Base::Plain(ANY), _) if is_message => return Some(format!("{message}.into()")),
            (Base::Map(item), _) if is_message && !item.nullable && name != "extra" => {
                let member =
                    self.single_value(item, name, depth).filter(|value| value.contains(message));
                return Some(member.map_or("Default::default()".into(), |member| {
                    format!("[(\"message\".to_owned(), {member})].into()")
                }));
            }
            (Base::List(item), _) if is_message && !item.nullable => {
                return Some(format!(
                    "vec![{}]",
                    self.value(item, name, depth).unwrap_or_default()
                ));
            }
            (Base::Plain(STRING), _) if is_message => message,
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
        };
        Some(expression.to_owned())
    }
}
