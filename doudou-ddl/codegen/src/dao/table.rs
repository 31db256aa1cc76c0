//! Writes the module of one table.
//!
//! In all functions, `row` is the name by which that module refers to the table's struct.

use doudou_build::syntax::{Code, identifier};

use super::struct_paths::StructPaths;
use crate::parse::bindings::{Conversion, FieldBinding, FieldSource, Layout, PREFIX, TableBinding};
use doudou_model::declared::{Column, Index, IndexKind};

/// The names that the generated module needs for other types. A struct with one of them isn't
/// imported, and is named by its whole path.
const RESERVED_NAMES: [&str; 5] = ["New", "Option", "String", "Vec", "Box"];

/// The form in which documentation names the user's declarations.
#[derive(Clone, Copy)]
pub(super) enum Mention {
    Link,
    /// A link to a private item breaks a lint of rustdoc. Generated code can't allow that lint if the
    /// package forbids it.
    Text,
}

impl Mention {
    fn of(self, path: &str) -> String {
        // rustdoc takes the `#` of a raw identifier for the start of a fragment.
        let path = path.replace("r#", "");
        match self {
            Self::Link => format!("[`{path}`]"),
            Self::Text => format!("`{path}`"),
        }
    }
}

/// Writes the module of a table: the constants for its columns and keys, the struct `New`, and the
/// implementations of the ORM's traits for the table's struct.
pub(super) fn write(
    code: &mut Code,
    binding: &TableBinding,
    structs: &StructPaths<'_>,
    mention: Mention,
) {
    let name = binding.table.name.replace(PREFIX, "");
    let path = &binding.layout.path;
    let ident = path.rsplit("::").next().unwrap_or(path);
    let can_import = !RESERVED_NAMES.contains(&ident);
    let row = if can_import { ident } else { path };

    code.push("\n");
    write_docs(
        code,
        &binding.docs,
        &format!("The table `{name}`, declared by {}.", mention.of(path)),
    );
    code.push(&format!("pub mod {} {{\nuse super::doudou_db as db;", identifier(&binding.module)));
    if can_import {
        code.push(&format!("use {path};"));
    }
    code.push("\n");

    write_columns(code, binding, row, structs, mention);
    write_unique_indexes(code, binding, &name);
    write_full_text_indexes(code, binding);
    super::references::write(code, binding, structs);
    code.push(&format!(
        "
        /// Matches all rows.
        pub fn all() -> db::Filter<{row}> {{
            db::Filter::all()
        }}"
    ));

    write_new_row(code, binding, row, mention);
    write_field_types(code, binding, row);
    write_table_impl(code, binding, row);
    write_keyed_impl(code, binding, row);
    write_read_impl(code, binding, row);
    code.push("}");
}

/// Returns each field with its column, in column order.
fn columns(binding: &TableBinding) -> impl Iterator<Item = (&FieldBinding, &Column)> {
    binding.fields.iter().zip(&binding.table.columns)
}

/// Writes the first paragraph of the user's `docs` as a doc comment, and then `origin`. The rest is
/// omitted so that examples do not run as doctests twice.
fn write_docs(code: &mut Code, docs: &str, origin: &str) {
    let first_paragraph = docs.split("\n\n").next().unwrap_or_default();
    let summary = first_paragraph.split("```").next().unwrap_or_default().trim_end();
    if !summary.is_empty() {
        code.docs(&format!("{summary}\n\n"));
    }
    code.docs(origin);
}

/// Writes the doc comment of an item that stands for a column, with a link to its field.
fn write_column_docs(code: &mut Code, field: &FieldBinding, column: &Column, mention: Mention) {
    let FieldBinding { owner, ident, docs, .. } = field;
    let declaration = mention.of(&format!("{owner}::{ident}"));
    write_docs(code, docs, &format!("The column `{}`, declared by {declaration}.", column.name));
}

/// Writes a constant for each column. The type of a foreign key also names the struct that it
/// refers to.
fn write_columns(
    code: &mut Code,
    binding: &TableBinding,
    row: &str,
    structs: &StructPaths<'_>,
    mention: Mention,
) {
    for (index, (field, column)) in columns(binding).enumerate() {
        write_column_docs(code, field, column, mention);
        let target = match referenced_struct(binding, column, structs) {
            Some(path) => format!(", {path}"),
            None => String::new(),
        };
        let FieldBinding { constant, ty, .. } = field;
        code.push(&format!(
            "pub const {constant}: db::Column<{row}, {ty}{target}> = db::Column::new({index});"
        ));
    }
}

/// Returns the struct that a single-column foreign key refers to.
fn referenced_struct<'a>(
    binding: &TableBinding,
    column: &Column,
    structs: &StructPaths<'a>,
) -> Option<&'a str> {
    let keys = binding.table.foreign_keys.iter();
    keys.filter(|key| key.columns == [&*column.name])
        .find_map(|key| structs.get(&key.parent).copied())
}

/// Writes the module `unique`, with a constant for the primary key and for each unique index.
/// `table` is the table's name without the prefix.
fn write_unique_indexes(code: &mut Code, binding: &TableBinding, table: &str) {
    code.push("\n/// The unique indexes, for `upsert` and for matching `Error::Duplicate`.");
    code.push("pub mod unique {\nuse super::db::Index;\n\n");

    let unique = binding.table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    let mut used = Vec::new();
    for index in binding.table.primary_key.iter().chain(unique) {
        // The ORM knows every primary key by this name.
        let name = if index.kind == IndexKind::Primary { "PRIMARY" } else { &index.name };
        let constant = index_constant(code, name, index, &mut used);
        code.push(&format!(
            "pub const {constant}: Index = Index {{ table: {table:?}, name: {name:?} }};"
        ));
    }
    code.push("}");
}

/// Writes the module `search`, with a constant for each full-text index, if the table has one.
fn write_full_text_indexes(code: &mut Code, binding: &TableBinding) {
    let TableBinding { table, layout, .. } = binding;
    let is_full_text = |index: &Index| index.kind == IndexKind::Fulltext;
    if !table.indexes.iter().any(is_full_text) {
        return;
    }

    code.push("\n/// The full-text indexes.\npub mod search {\nuse super::db::FullText;\n\n");
    let mut used = Vec::new();
    for (position, index) in table.indexes.iter().enumerate() {
        if !is_full_text(index) {
            continue;
        }
        let constant = index_constant(code, &index.name, index, &mut used);
        code.push(&format!(
            "pub const {constant}: FullText<{}> = FullText::new({position});",
            layout.path
        ));
    }
    code.push("}");
}

/// Writes the doc comment of an index's constant, and returns a name for it: `name` as an
/// upper-case identifier that isn't in `used` yet.
fn index_constant(code: &mut Code, name: &str, index: &Index, used: &mut Vec<String>) -> String {
    let mut constant = name.to_uppercase().replace(|c: char| !c.is_alphanumeric(), "_");
    while used.contains(&constant) || !constant.starts_with(char::is_alphabetic) {
        constant.insert_str(0, "INDEX_");
    }
    code.docs(&format!("The index on `({})`.", index.columns().collect::<Vec<_>>().join(", ")));
    used.push(constant.clone());
    constant
}

/// Writes the struct `New`, with a field for each column that the caller of an insert must set, and
/// its conversion to an insert.
fn write_new_row(code: &mut Code, binding: &TableBinding, row: &str, mention: Mention) {
    let visibility = if binding.public { "pub" } else { "pub(crate)" };
    code.push("\n/// A row to insert: the columns that have no default.");
    if !binding.derives.is_empty() {
        code.push(&format!("#[derive({})]", binding.derives.join(", ")));
    }
    code.push(&format!("{visibility} struct New {{"));

    let mut sets = String::new();
    for (field, column) in columns(binding) {
        // For `deleted = value`, the ORM itself writes the value of live rows.
        let has_stated_mark =
            field.deleted && field.marking.is_some_and(|marking| !marking.is_plain);
        if !doudou_model::is_required(column) || column.is_tenant || has_stated_mark {
            continue;
        }
        let FieldBinding { ident, constant, ty, .. } = field;
        // A required column with a plain `deleted` is a flag, and a new row isn't deleted.
        if field.deleted {
            sets += &format!("{constant}.set(false),\n");
            continue;
        }
        write_column_docs(code, field, column, mention);
        code.push(&format!("pub {ident}: {ty},"));
        sets += &format!("{constant}.set(self.{ident}),\n");
    }

    code.push(&format!(
        "}}

        impl New {{
            /// Sets further columns.
            pub fn with(self, sets: impl IntoIterator<Item = db::Set<{row}>>) -> db::Insert<{row}> {{
                db::IntoInsert::into_insert(self).with(sets)
            }}
        }}

        impl db::IntoInsert for New {{
            type Table = {row};

            fn into_insert(self) -> db::Insert<{row}> {{
                db::Insert::new([
                    {sets}])
            }}
        }}"
    ));
}

/// Returns the expression that binds a field of `self`.
fn bind(field: &FieldBinding) -> String {
    let access = format!("self.{}", field.access);
    match &field.conversion {
        Conversion::None => format!("db::Field::bind(&{access})"),
        Conversion::Json => format!("db::Bound::readable_json(&{access})"),
        Conversion::OptionalJson => {
            format!("{access}.as_ref().map_or(db::Bound::Null, db::Bound::readable_json)")
        }
        Conversion::TryFrom(ty) => format!("db::Bound::convert::<{ty}>({access}.clone())"),
    }
}

/// Writes the Rust type of each column's field, for the table's `Shape`.
fn write_field_types(code: &mut Code, binding: &TableBinding, row: &str) {
    code.push("\npub(super) const __DOUDOU_FIELDS: &[db::FieldType] = &[");
    for FieldBinding { ty, conversion, access, .. } in &binding.fields {
        let field_type = match conversion {
            // The closure only names the field's type.
            Conversion::TryFrom(_) => {
                format!("db::FieldType::converted::<{ty}, {row}, _>(|row| &row.{access}),")
            }
            _ => format!("db::FieldType::of::<{ty}>(),"),
        };
        code.push(&field_type);
    }
    code.push("];");
}

/// Implements `db::Table`, which gives the table's `Shape` and binds a row's field by its column.
fn write_table_impl(code: &mut Code, binding: &TableBinding, row: &str) {
    let tenant =
        if binding.table.tenant().is_some() { "\nconst HAS_TENANT: bool = true;\n" } else { "" };
    let view = if binding.table.is_view { "\nconst IS_VIEW: bool = true;\n" } else { "" };
    code.push(&format!(
        "
        impl db::Table for {row} {{{tenant}{view}
            fn shape() -> &'static db::Shape {{
                &super::doudou_schema::{}
            }}

            fn bind_column(&self, column: usize) -> db::Bound {{
                match column {{",
        binding.module.to_uppercase()
    ));
    for (index, field) in binding.fields.iter().enumerate() {
        code.push(&format!("{index} => {},", bind(field)));
    }
    code.push("_ => db::Bound::Null,\n}\n}\n}");
}

/// Implements `db::Keyed` if the table has a primary key. A key of several columns is a tuple.
fn write_keyed_impl(code: &mut Code, binding: &TableBinding, row: &str) {
    let Some(key) = &binding.table.primary_key else { return };
    let mut types: Vec<&str> = Vec::new();
    for name in key.columns() {
        if let Some((field, _)) = columns(binding).find(|(_, column)| column.name == name) {
            types.push(&field.ty);
        }
    }

    let (ty, values) = if let [only] = types[..] {
        (only.to_owned(), "db::Field::bind(&key)".to_owned())
    } else {
        let values: Vec<_> =
            (0..types.len()).map(|index| format!("db::Field::bind(&key.{index})")).collect();
        (format!("({})", types.join(", ")), values.join(", "))
    };
    code.push(&format!(
        "
        impl db::Keyed for {row} {{
            type Key = {ty};

            fn bind_key(key: Self::Key) -> Vec<db::Bound> {{
                Vec::from([{values}])
            }}
        }}"
    ));
}

/// Implements `db::Read`, which builds the struct from the cells of a row.
fn write_read_impl(code: &mut Code, binding: &TableBinding, row: &str) {
    let width = binding.fields.len();
    let names: Vec<_> = binding.table.columns.iter().map(|column| &column.name).collect();
    code.push(&format!(
        "
        impl db::Read for {row} {{
            const WIDTH: usize = {width};

            fn read(cells: &mut db::Cells<'_>) -> db::Result<Self> {{
                cells.expect(&{names:?})?;
                Ok(Self {{"
    ));
    write_field_reads(code, &binding.layout);
    code.push("})\n}\n}");
}

/// Writes the fields of a struct expression, and a nested one for each embedded struct. Each field
/// that is a column reads the next cell.
fn write_field_reads(code: &mut Code, layout: &Layout) {
    for (ident, source) in &layout.fields {
        let value = match source {
            FieldSource::Column(Conversion::None) => "cells.read()?",
            FieldSource::Column(Conversion::Json) => "cells.read::<db::Json<_>>()?.0",
            FieldSource::Column(Conversion::OptionalJson) => {
                "cells.read::<Option<db::Json<_>>>()?.map(|json| json.0)"
            }
            FieldSource::Column(Conversion::TryFrom(ty)) => &format!("cells.convert::<{ty}, _>()?"),
            FieldSource::Default => "Default::default()",
            FieldSource::Embedded(inner) => {
                code.push(&format!("{ident}: {} {{", inner.path));
                write_field_reads(code, inner);
                code.push("},");
                continue;
            }
        };
        code.push(&format!("{ident}: {value},"));
    }
}
