//! Writes the `.proto` file, in the form that `buf format` gives it.

use std::collections::BTreeSet;

use heck::ToShoutySnakeCase;

use super::lock::{Lock, MARKER, ZERO};
use super::schema::{Definition, Field, Form, Label, Numbered, Rpc, Schema};
use crate::model::{Method, Place, Service};

pub(super) fn emit(service: &Service, schema: &Schema<'_>, lock: &Lock) -> String {
    let rpcs: String = schema.rpcs.iter().map(|rpc| rpc_text(schema, rpc)).collect();
    let mut parts = vec![
        format!(
            "{MARKER}. Commit this file: it keeps the numbers that callers depend on.\n\
             // Its numbers, its options, its package and the name of its service survive a build.\n\
             syntax = \"proto3\";\n\npackage {};\n",
            lock.package
        ),
        imports(schema),
        lock.options.iter().map(|option| format!("{option}\n")).collect::<String>(),
        comment(&service.docs) + &block(&format!("service {}", schema.service), &rpcs),
    ];

    let mut types: Vec<_> = schema.types.iter().filter(|ty| ty.form != Form::Entry).collect();
    // In this order, an edit of the trait moves nothing.
    types.sort_by_key(|ty| (ty.is_unused, &ty.name));
    parts.extend(types.into_iter().map(|ty| definition_text(schema, ty)));
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

/// Returns the sorted imports of the well-known types that the fields use.
fn imports(schema: &Schema<'_>) -> String {
    let mut imports = BTreeSet::new();
    for field in schema.types.iter().flat_map(|ty| &ty.fields) {
        if let Some(name) = schema.name_of(field.kind).strip_prefix("google.protobuf.") {
            // Each of these types has a file of its own name, except for `NullValue`.
            let file = name.replace("NullValue", "struct").to_lowercase();
            imports.insert(format!("import \"google/protobuf/{file}.proto\";\n"));
        }
    }
    imports.into_iter().collect()
}

fn comment(docs: &str) -> String {
    let mut text = String::new();
    for line in docs.trim().lines() {
        let line = format!("// {}", line.replace(char::is_control, " "));
        text += line.trim_end();
        text.push('\n');
    }
    text
}

fn block(head: &str, content: &str) -> String {
    if content.is_empty() {
        return format!("{head} {{}}\n");
    }
    let lines: String = content.lines().map(|line| format!("  {line}\n")).collect();
    format!("{head} {{\n{lines}}}\n")
}

fn rpc_text(schema: &Schema<'_>, rpc: &Rpc<'_>) -> String {
    let Rpc { name, method, .. } = rpc;
    let metadata = metadata_keys(method).join("`, `");
    let docs = if metadata.is_empty() {
        comment(&method.docs)
    } else {
        comment(&format!("{}\n\nMetadata: `{metadata}`.", method.docs))
    };

    let request = &schema.types[rpc.request].name;
    let response = &schema.types[rpc.response].name;
    let stream = if rpc.is_stream { "stream " } else { "" };
    let head = format!("rpc {name}({request}) returns ({stream}{response})");
    if method.deprecated {
        docs + &block(&head, "option deprecated = true;")
    } else {
        format!("{docs}{head};\n")
    }
}

/// Lists the metadata that a method reads: its headers, its cookies and its idempotency key.
fn metadata_keys(method: &Method) -> Vec<String> {
    let headers = method.params_in(Place::Header).map(|param| param.wire.to_lowercase());
    let cookies = method.params_in(Place::Cookie).map(|param| format!("cookie: {}", param.wire));
    let mut keys: Vec<String> = headers.chain(cookies).collect();
    if method.idempotency_key.is_some() {
        keys.push("idempotency-key".to_owned());
    }
    keys
}

fn definition_text(schema: &Schema<'_>, definition: &Definition) -> String {
    let is_enum = matches!(definition.form, Form::Enum { .. });
    let mut content = zero_value(definition);
    for (index, field) in definition.fields.iter().enumerate() {
        if field.number == 0 {
            continue;
        }
        if is_enum {
            let name = spell(definition, &field.name);
            let number = field.number.cast_signed();
            content += &format!("{}{name} = {number};\n", comment(&field.docs));
        } else if field.label == Label::Nullable {
            // The next field stands for `null`, and is written in the same `oneof`.
            let null = &definition.fields[index + 1];
            let both = field_text(schema, field) + &field_text(schema, null);
            content += &oneof(definition, format!("{}_or_null", field.name), &both);
        } else if field.label != Label::Null {
            content += &field_text(schema, field);
        }
    }

    let has_variants =
        matches!(definition.form, Form::External | Form::Internal(_) | Form::Adjacent(..));
    if has_variants && !content.is_empty() {
        content = oneof(definition, "variant".to_owned(), &content);
    }
    content += &reservations(definition);

    let docs = if definition.is_unused {
        "Unused. Delete it once no caller knows it."
    } else {
        &definition.docs
    };
    let keyword = if is_enum { "enum" } else { "message" };
    comment(docs) + &block(&format!("{keyword} {}", definition.name), &content)
}

/// Returns the name of a field or value in the file. A value has the name of its enum as a prefix.
fn spell(definition: &Definition, name: &str) -> String {
    if matches!(definition.form, Form::Enum { .. }) {
        format!("{}_{}", definition.name.to_shouty_snake_case(), name.to_uppercase())
    } else {
        name.to_owned()
    }
}

/// Returns the first value of an enum, which must be 0. It is `UNSPECIFIED`, unless a variant has
/// that number. A message has no such line.
fn zero_value(definition: &Definition) -> String {
    if let Some(value) = definition.fields.iter().find(|value| value.number == 0) {
        let Field { docs, name, .. } = value;
        return format!("{}{} = 0; {ZERO}{name}\n", comment(docs), spell(definition, name));
    }
    if !matches!(definition.form, Form::Enum { .. }) {
        return String::new();
    }
    let former = definition.retired.iter().find(|gone| gone.numbers == (0..=0));
    format!("{} = 0;{}\n", spell(definition, "unspecified"), former.map_or_default(was))
}

/// Returns a `oneof`. Its name gets a suffix while a field has the same name.
fn oneof(definition: &Definition, mut name: String, content: &str) -> String {
    while definition.fields.iter().any(|field| field.name == name) {
        name += "_of";
    }
    block(&format!("oneof {name}"), content)
}

/// Returns the `reserved` lines for the retired numbers, and for their names that no field has.
fn reservations(definition: &Definition) -> String {
    // A retired 0 is part of the `zero_value`.
    let mut retired: Vec<_> =
        definition.retired.iter().filter(|gone| gone.numbers != (0..=0)).collect();
    retired.sort_by_key(|gone| gone.numbers.start());

    let mut text = String::new();
    let mut reserved_names = BTreeSet::new();
    for gone in retired {
        let start = gone.numbers.start().cast_signed();
        let end = gone.numbers.end().cast_signed();
        let range = if end > start { format!("{start} to {end}") } else { start.to_string() };
        text += &format!("reserved {range};{}\n", was(gone));

        let name = &gone.name;
        let is_in_use = definition.fields.iter().any(|field| field.name == *name);
        if !name.is_empty() && !is_in_use && reserved_names.insert(name) {
            text += &format!("reserved \"{}\";\n", spell(definition, name));
        }
    }
    text
}

/// Returns the comment that names the former owner of a number.
fn was(Numbered { name, signature, .. }: &Numbered) -> String {
    if name.is_empty() { String::new() } else { format!(" // was {signature} {name}") }
}

fn field_text(schema: &Schema<'_>, field: &Field) -> String {
    let Field { name, number, docs, .. } = field;
    let docs = comment(docs);
    let note = schema.text_format(field).map_or_default(|format| format!(" // {format} text"));
    let label =
        if matches!(field.label, Label::Optional | Label::OrNull) { "optional " } else { "" };
    let options = if field.deprecated { " [deprecated = true]" } else { "" };
    format!("{docs}{label}{} {name} = {number}{options};{note}\n", schema.spell(field))
}
