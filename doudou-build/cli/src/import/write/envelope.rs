//! Writes the conversion from the runtime's errors to the API's error body.
//!
//! A document doesn't say what its fields mean, so they are filled by their names.

use super::Writer;
use crate::import::model::{Base, Field, Kind, STRING, Type, Variant};

const MESSAGE: &str = "message.to_owned()";

#[rustfmt::skip]
const MESSAGE_NAMES: &[&str] = &[
    "description", "detail", "error", "error_description", "error_message", "errors", "message", "msg",
];

/// Maximum nesting of the structs in an error body.
const MAX_DEPTH: usize = 3;

impl Writer<'_> {
    /// Returns the `From<Problem>` implementation, or `None` if no field can take the message.
    pub(in crate::import) fn envelope(&self) -> Option<String> {
        let id = self.api.envelope?;
        let value = self.declared_value(id, "message", 0).filter(|it| it.contains(MESSAGE))?;
        Some(format!(
            "\n/// The body of the runtime's own errors, such as an invalid parameter or an unknown route.\n\
             impl From<doudou_rt::Problem> for {} {{\n    \
             fn from(problem: doudou_rt::Problem) -> Self {{\n        \
             let message = problem.detail.as_deref().unwrap_or(&problem.title);\n        \
             {value}\n    }}\n}}\n",
            self.api.types[id].name,
        ))
    }

    fn declared_value(&self, id: usize, name: &str, depth: usize) -> Option<String> {
        let ty = Some(&self.api.types[id]).filter(|_| depth <= MAX_DEPTH)?;
        let value = |field: &Field, name: &str| self.field_value(field, id, name, depth + 1);
        match ty.kind {
            Kind::Struct { .. } => {
                let fields =
                    ty.fields().map(|it| Some(format!("{}: {}", it.name, value(it, &it.name)?)));
                Some(format!(
                    "{} {{ {} }}",
                    ty.name,
                    fields.collect::<Option<Vec<_>>>()?.join(", ")
                ))
            }
            Kind::Newtype | Kind::Reply => {
                Some(format!("{}({})", ty.name, value(ty.fields().next()?, name)?))
            }
            Kind::Strings => {
                let find = |names: &[&str]| {
                    let fits = |it: &&Variant| {
                        ty.variants.len() == 1 || names.iter().any(|name| it.name.starts_with(name))
                    };
                    Some(format!("{}::{}", ty.name, ty.variants.iter().find(fits)?.name))
                };
                let (server, client) =
                    (find(&["Internal"])?, find(&["BadRequest", "InvalidRequest"])?);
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
        let is_informative = |it: &String| it.contains(MESSAGE) || it.contains("problem.");
        match (self.wrapper(field, Some(owner)), value) {
            ("", value) => value,
            ("Option", value) => {
                Some(value.filter(is_informative).map_or("None".into(), |it| format!("Some({it})")))
            }
            _ => Some("doudou_rt::Maybe::Absent".to_owned()),
        }
    }

    fn value(&self, ty: &Type, name: &str, depth: usize) -> Option<String> {
        let expression = match (&ty.base, name) {
            (Base::Named(id), _) => return self.declared_value(*id, name, depth),
            (Base::List(item), "errors" | "detail") if !item.nullable => {
                return Some(format!(
                    "vec![{}]",
                    self.value(item, name, depth).unwrap_or_default()
                ));
            }
            (Base::Plain(STRING), _) if MESSAGE_NAMES.contains(&name) => MESSAGE,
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
