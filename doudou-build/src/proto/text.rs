//! Writes the `.proto` file, in the form that `buf format` gives it.

use std::collections::BTreeSet;

use heck::ToShoutySnakeCase;

use super::lock::{Lock, MARKER, ZERO};
use super::schema::{Definition, Field, Form, Label, Numbered, Rpc, Schema};
use crate::model::{Place, Service};

pub(super) fn emit(service: &Service, schema: &Schema<'_>, lock: &Lock) -> String {
    let kinds =
        schema.types.iter().flat_map(|own| &own.fields).map(|field| schema.name_of(field.kind));
    let imports: BTreeSet<_> = kinds
        .filter_map(|name| {
            let file = name.strip_prefix("google.protobuf.")?.replace("NullValue", "struct");
            Some(format!("import \"google/protobuf/{}.proto\";\n", file.to_lowercase()))
        })
        .collect();
    let rpcs: String = schema.rpcs.iter().map(|own| rpc(schema, own)).collect();
    let mut parts = vec![
        format!(
            "{MARKER}. Commit this file: it keeps the numbers that callers depend on.\n\
             // Its numbers, its options, its package and the name of its service survive a build.\n\
             syntax = \"proto3\";\n\npackage {};\n",
            lock.package
        ),
        imports.into_iter().collect::<String>(),
        lock.options.iter().map(|option| format!("{option}\n")).collect::<String>(),
        comment(&service.docs) + &block(&format!("service {}", schema.service), &rpcs),
    ];
    let mut types: Vec<_> = schema.types.iter().filter(|own| own.form != Form::Entry).collect();
    // In this order, an edit of the trait moves nothing.
    types.sort_by_key(|own| (own.is_unused, &own.name));
    parts.extend(types.into_iter().map(|own| definition(schema, own)));
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

fn comment(docs: &str) -> String {
    let line =
        |line: &str| format!("// {}", line.replace(char::is_control, " ")).trim_end().to_owned();
    docs.trim().lines().map(|own| line(own) + "\n").collect()
}

fn block(head: &str, content: &str) -> String {
    let lines: String = content.lines().map(|line| format!("  {line}\n")).collect();
    format!("{head} {{{}{lines}}}\n", if lines.is_empty() { "" } else { "\n" })
}

fn rpc(schema: &Schema<'_>, Rpc { name, method, messages, is_stream, .. }: &Rpc<'_>) -> String {
    let [request, response] = messages.map(|index| &schema.types[index].name);
    let headers = method.params_in(Place::Header).map(|param| param.wire.to_lowercase());
    let cookies = method.params_in(Place::Cookie).map(|param| format!("cookie: {}", param.wire));
    let key = method.idempotency_key.map(|_| "idempotency-key".to_owned());
    let docs = match headers.chain(cookies).chain(key).collect::<Vec<_>>().join("`, `") {
        names if names.is_empty() => comment(&method.docs),
        names => comment(&format!("{}\n\nMetadata: `{names}`.", method.docs)),
    };
    let head = format!(
        "rpc {name}({request}) returns ({}{response})",
        if *is_stream { "stream " } else { "" }
    );
    docs + &if method.deprecated { block(&head, "option deprecated = true;") } else { head + ";\n" }
}

fn definition(schema: &Schema<'_>, own: &Definition) -> String {
    let is_enum = matches!(own.form, Form::Enum { .. });
    let spell = |name: &str| {
        if is_enum {
            format!("{}_{}", own.name.to_shouty_snake_case(), name.to_uppercase())
        } else {
            name.to_owned()
        }
    };
    let oneof = |mut name: String, content: &str| {
        while own.fields.iter().any(|field| field.name == name) {
            name += "_of";
        }
        block(&format!("oneof {name}"), content)
    };
    // The first value of an enum must be 0.
    let mut content = match own.fields.iter().find(|value| value.number == 0) {
        Some(Field { docs, name, .. }) => {
            format!("{}{} = 0; {ZERO}{name}\n", comment(docs), spell(name))
        }
        None if is_enum => {
            let gone = own.retired.iter().find(|gone| gone.numbers == (0..=0));
            format!("{} = 0;{}\n", spell("unspecified"), gone.map(was).unwrap_or_default())
        }
        None => String::new(),
    };
    for (index, one) in own.fields.iter().enumerate() {
        content += &match one.label {
            _ if one.number == 0 => continue,
            _ if is_enum => {
                let number = one.number.cast_signed();
                format!("{}{} = {number};\n", comment(&one.docs), spell(&one.name))
            }
            Label::Nullable => {
                let both = field(schema, one) + &field(schema, &own.fields[index + 1]);
                oneof(format!("{}_or_null", one.name), &both)
            }
            Label::Null => continue,
            _ => field(schema, one),
        };
    }
    if matches!(own.form, Form::External | Form::Internal(_) | Form::Adjacent(..))
        && !content.is_empty()
    {
        content = oneof("variant".to_owned(), &content);
    }
    let mut retired: Vec<_> = own.retired.iter().filter(|gone| gone.numbers != (0..=0)).collect();
    retired.sort_by_key(|gone| gone.numbers.start());
    let mut names = BTreeSet::new();
    for gone @ Numbered { numbers, name, .. } in retired {
        let [start, end] = [numbers.start(), numbers.end()].map(|number| number.cast_signed());
        let end = if end > start { format!(" to {end}") } else { String::new() };
        content += &format!("reserved {start}{end};{}\n", was(gone));
        if !name.is_empty()
            && own.fields.iter().all(|field| field.name != *name)
            && names.insert(name)
        {
            content += &format!("reserved \"{}\";\n", spell(name));
        }
    }
    let docs = if own.is_unused { "Unused. Delete it once no caller knows it." } else { &own.docs };
    comment(docs)
        + &block(&format!("{} {}", if is_enum { "enum" } else { "message" }, own.name), &content)
}

/// Returns the comment that names the former owner of a number.
fn was(Numbered { name, signature, .. }: &Numbered) -> String {
    if name.is_empty() { String::new() } else { format!(" // was {signature} {name}") }
}

fn field(schema: &Schema<'_>, field: &Field) -> String {
    let Field { name, number, docs, .. } = field;
    let docs = comment(docs);
    let note =
        schema.text_format(field).map(|format| format!(" // {format} text")).unwrap_or_default();
    let label =
        if matches!(field.label, Label::Optional | Label::OrNull) { "optional " } else { "" };
    let options = if field.deprecated { " [deprecated = true]" } else { "" };
    format!("{docs}{label}{} {name} = {number}{options};{note}\n", schema.spell(field))
}
