//! Renders struct descriptions as source text.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use unicode_width::UnicodeWidthStr;

use super::attribute::{Item, LINE, attribute};
use super::describe::{Enum, Field, Struct};
use super::module;
use super::package::Derives;

/// Renders a file that contains the structs. `module` is its path from the root of the domain.
pub(super) fn file(structs: &[Struct], module: &[String], derives: &Derives) -> String {
    let mut text = String::new();
    for (from, names) in imports(structs, derives) {
        let _ = writeln!(text, "{}", import("", from, &names));
    }

    // The enums from other modules of the domain form a second group of imports.
    let fields = structs.iter().flat_map(|described| &described.fields);
    let enums = fields.filter_map(|field| field.shared_enum.as_ref());
    let mut paths: Vec<_> = enums
        .filter(|enumeration| enumeration.module != module)
        .map(|enumeration| enumeration.path_from(module))
        .collect();
    paths.sort_by(|one, other| module::order(one, other));
    paths.dedup();
    if !paths.is_empty() {
        text.push('\n');
    }
    text.extend(paths.iter().map(|path| format!("use {path};\n")));

    for described in structs {
        text.push('\n');
        text.push_str(&of_struct(described, derives));
        for own_enum in described.fields.iter().filter_map(|field| field.own_enum.as_ref()) {
            let _ = write!(text, "\n{}", of_enum(own_enum, derives));
        }
    }
    text
}

/// Renders a struct with its docs, derives and attributes. Each key gets an attribute of its own.
fn of_struct(described: &Struct, derives: &Derives) -> String {
    let mut text = docs(described.doc.as_deref(), "");
    let from_row = if derives_from_row(described, derives) { "FromRow, " } else { "" };
    let _ = writeln!(text, "#[derive(Debug, Clone, PartialEq, {from_row}Table)]");
    if !described.options.is_empty() {
        let _ = writeln!(text, "{}", attribute("dd", &described.options, 0));
    }
    for key in &described.keys {
        let _ = writeln!(text, "{}", attribute("dd", std::slice::from_ref(key), 0));
    }
    let fields: String =
        described.fields.iter().map(|described_field| field(described_field, "    ")).collect();
    let _ = if fields.is_empty() {
        writeln!(text, "pub struct {};", described.name)
    } else {
        writeln!(text, "pub struct {} {{\n{fields}}}", described.name)
    };
    text
}

/// Whether a struct derives `FromRow`. That needs sqlx, and refuses a unit struct.
fn derives_from_row(described: &Struct, derives: &Derives) -> bool {
    !derives.lacks_sqlx && !described.fields.is_empty()
}

/// Returns the names that the structs must import from other crates, by module.
fn imports<'a>(
    structs: &[Struct],
    derives: &'a Derives,
) -> BTreeMap<&'a str, BTreeSet<&'static str>> {
    let fields = structs.iter().flat_map(|described| &described.fields);
    let mut imports = BTreeMap::from([(derives.runtime(), BTreeSet::from(["Table"]))]);
    for (from, name) in fields.flat_map(|field| field.ty.imports) {
        imports.entry(*from).or_default().insert(*name);
    }
    if structs.iter().any(|described| derives_from_row(described, derives)) {
        imports.entry("sqlx").or_default().insert("FromRow");
    }
    imports
}

/// Renders `use a::{B, C};`, wrapped if it is too long. `visibility` is empty, or ends in a space.
pub(super) fn import(visibility: &str, from: &str, names: &BTreeSet<&str>) -> String {
    let mut names: Vec<_> = names.iter().copied().collect();
    names.sort_by(|one, other| module::order(one, other));
    if let [only] = names[..] {
        return format!("{visibility}use {from}::{only};");
    }
    let line = format!("{visibility}use {from}::{{{}}};", names.join(", "));
    if line.width() <= LINE {
        return line;
    }

    // Fill each line with names. It begins with three spaces, because each name brings a fourth.
    let mut text = format!("{visibility}use {from}::{{\n   ");
    let mut width = 3;
    for name in names {
        if width + name.width() + 2 > LINE {
            text.push_str("\n   ");
            width = 3;
        }
        let _ = write!(text, " {name},");
        width += name.width() + 2;
    }
    text.push_str("\n};");
    text
}

/// Renders a field with its docs, its attributes and a trailing newline.
pub(super) fn field(field: &Field, indent: &str) -> String {
    let mut text = docs(field.doc.as_deref(), indent);
    if field.is_renamed() {
        let rename = [Item::text("rename", &field.column)];
        let _ = writeln!(text, "{indent}{}", attribute("sqlx", &rename, indent.len()));
    }
    if !field.items.is_empty() {
        let _ = writeln!(text, "{indent}{}", attribute("dd", &field.items, indent.len()));
    }
    let ty =
        if field.nullable { format!("Option<{}>", field.ty.name) } else { field.ty.name.clone() };
    let line = format!("{indent}pub {}: {ty},", field.name);
    let _ = if line.width() > LINE {
        writeln!(text, "{indent}pub {}:\n{indent}    {ty},", field.name)
    } else {
        writeln!(text, "{line}")
    };
    text
}

/// Renders an enum with its derives.
pub(super) fn of_enum(described: &Enum, derives: &Derives) -> String {
    let mut text = format!("#[derive(Debug, Clone, Copy, PartialEq, Eq, {})]\n", derives.of_enum());
    if let Some(name) = &described.type_name {
        let _ = writeln!(text, "{}", attribute("sqlx", &[Item::text("type_name", name)], 0));
    }
    let _ = writeln!(text, "pub enum {} {{", described.name);
    for (name, label) in &described.variants {
        text.push_str(&variant(name, label, "    "));
    }
    text.push_str("}\n");
    text
}

/// Renders a variant, with a rename attribute if its name differs from its label.
pub(super) fn variant(name: &str, label: &str, indent: &str) -> String {
    if name == label { format!("{indent}{name},\n") } else { renamed_variant(name, label, indent) }
}

/// Renders a variant with a rename attribute.
pub(super) fn renamed_variant(name: &str, label: &str, indent: &str) -> String {
    let rename = attribute("sqlx", &[Item::text("rename", label)], indent.len());
    format!("{indent}{rename}\n{indent}{name},\n")
}

/// Renders a doc comment with a trailing newline.
pub(super) fn docs(text: Option<&str>, indent: &str) -> String {
    text.map_or_else(String::new, |text| format!("{indent}/// {text}\n"))
}
