//! Writes the tables of the runtime's `service::rpc`.

use super::schema::{Definition, Field, Form, Kind, Label, Rpc, Schema};
use crate::emit::arguments::location;
use crate::emit::code::{Code, lines};
use crate::model::Service;

pub(super) fn emit(service: &Service, schema: &Schema<'_>, name: &str) -> String {
    let mut code = Code::default();
    lines!(
        code,
        "
        /// The gRPC methods of the service, and their messages.
        static RPCS: ::doudou_rt::grpc::Rpcs = {{
            use ::doudou_rt::grpc::*;"
    );
    for (index, definition) in schema.types.iter().enumerate() {
        if !definition.is_unused {
            lines!(code, "// {}", definition.name);
            push_type(schema, index, definition, &mut code);
        }
    }
    lines!(code, "Rpcs {{\nname: {name:?},\ndescriptors: DESCRIPTORS,\nmethods: &[");
    for rpc in &schema.rpcs {
        let Rpc { request, response, .. } = rpc;
        lines!(code, "Rpc {{\nname: {:?},\nroute: &ROUTES[{}],", rpc.name, rpc.index);
        lines!(code, "request: &TYPE_{request},\nlocations: &[");
        for argument in rpc.method.arguments(service) {
            lines!(code, "{},", location(&argument, ""));
        }
        lines!(code, "],\nresponse: &TYPE_{response},\nresults: &{:?},", rpc.results);
        lines!(code, "limit: {:?},", rpc.method.params.iter().find_map(|param| param.limit));
        lines!(code, "reads_message: {},", rpc.method.reads_message(service));
        lines!(code, "is_stream: {},\n}},", rpc.is_stream);
    }
    code.push("],\n}\n};");
    code.into_text()
}

/// Emits the static `TYPE_{index}` for an enum or a message.
fn push_type(schema: &Schema<'_>, index: usize, definition: &Definition, code: &mut Code) {
    let fields = &definition.fields;
    if let Form::Enum { is_numeric, other } = &definition.form {
        lines!(code, "static TYPE_{index}: Enum = Enum {{\nvalues: &[");
        for value in fields {
            lines!(code, "({}, {:?}),", value.number, value.key);
        }
        lines!(code, "],\nis_numeric: {is_numeric},\nother: {other:?},\n}};");
        return;
    }

    // The `Debug` text of a form or a label is the Rust code of its namesake in the runtime.
    let form = match &definition.form {
        Form::Entry => &Form::Tuple,
        _ if fields.iter().any(|field| field.omitted.is_some()) => &Form::Sparse,
        form => form,
    };
    lines!(code, "static TYPE_{index}: Message = Message(Form::{form:?}, &[");
    for (position, field) in fields.iter().enumerate() {
        let Field { number, name, key, .. } = field;
        let label = match field.label {
            // The `Nullable` before it has its number.
            Label::Null => continue,
            Label::Nullable => format!("Nullable({})", fields[position + 1].number),
            // Its zero must be written, or it would become the omitted default.
            Label::Plain if field.omitted.is_some() => "Optional".to_owned(),
            label => format!("{label:?}"),
        };
        let kind = runtime_kind(schema, field.kind);
        let options = option_calls(field);
        lines!(
            code,
            "Field::new({number}, {name:?}, {key:?}, Label::{label}, Kind::{kind}){options},"
        );
    }
    code.push("]);");
}

/// Returns the variant of the runtime's `Kind`, as Rust code.
fn runtime_kind(schema: &Schema<'_>, kind: Kind) -> String {
    match kind {
        Kind::Known(_, variant) => variant.to_owned(),
        Kind::Defined(index) => match schema.types[index].form {
            Form::Enum { .. } => format!("Enum(&TYPE_{index})"),
            _ => format!("Message(&TYPE_{index})"),
        },
    }
}

/// Returns the method calls that follow the runtime's `Field::new(…)`.
fn option_calls(field: &Field) -> String {
    let mut calls = String::new();
    if field.read_only {
        calls += ".read_only()";
    }
    if field.is_custom {
        calls += ".custom()";
    }
    if let Some(json) = &field.omitted {
        calls += &format!(".or_default({json:?})");
    }
    calls
}
