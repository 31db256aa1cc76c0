//! Writes the module of one table.

use std::collections::BTreeMap;

use doudou_build::syntax::{Code, identifier};

use crate::parse::bindings::{Conversion, FieldBinding, Layout, PREFIX, Source, TableBinding};
use doudou_model::declared::{Column, Index, IndexKind, TableName};

/// The path of each table's struct, by table name.
pub(super) type Structs<'a> = BTreeMap<TableName, &'a str>;

pub(super) fn write(code: &mut Code, binding: &TableBinding, structs: &Structs<'_>) {
    let name = binding.table.name.replace(PREFIX, "");
    let path = &binding.layout.path;
    let ident = path.rsplit("::").next().unwrap_or(path);
    let can_import = !["New", "Option", "String", "Vec", "Box"].contains(&ident);
    let row = if can_import { ident } else { path };

    code.push("\n");
    summary(code, &binding.docs, &format!("The table `{name}`."));
    code.push(&format!("pub mod {} {{\nuse super::doudou_db as db;", identifier(&binding.module)));
    if can_import {
        code.push(&format!("use {path};"));
    }
    code.push("\n");
    for (index, (field, column)) in columns(binding).enumerate() {
        summary(code, &field.docs, &format!("The column `{}`.", column.name));
        let target =
            target(binding, column, structs).map(|path| format!(", {path}")).unwrap_or_default();
        let FieldBinding { constant, ty, .. } = field;
        code.push(&format!(
            "pub const {constant}: db::Column<{row}, {ty}{target}> = db::Column::new({index});"
        ));
    }
    unique_indexes(code, binding, &name);
    full_text_indexes(code, binding);
    super::references::write(code, binding, structs);
    code.push(&format!(
        "
        /// Matches all rows.
        pub fn all() -> db::Filter<{row}> {{
            db::Filter::all()
        }}"
    ));
    new_row(code, binding, row);
    field_types(code, binding, row);
    table_impl(code, binding, row);
    key_impl(code, binding, row);
    code.push(&format!(
        "
        impl db::Read for {row} {{
            const WIDTH: usize = {};

            fn read(cells: &mut db::Cells<'_>) -> db::Result<Self> {{
                cells.expect(&{:?})?;
                Ok(Self {{",
        binding.fields.len(),
        binding.table.columns.iter().map(|column| &column.name).collect::<Vec<_>>()
    ));
    read_fields(code, &binding.layout);
    code.push("})\n}\n}\n}");
}

fn columns(binding: &TableBinding) -> impl Iterator<Item = (&FieldBinding, &Column)> {
    binding.fields.iter().zip(&binding.table.columns)
}

/// Writes the first paragraph of `docs` as a doc comment. The rest is omitted so that examples do
/// not run as doctests twice.
fn summary(code: &mut Code, docs: &str, fallback: &str) {
    let first = docs.split("\n\n").next().and_then(|text| text.split("```").next());
    code.docs(first.filter(|text| !text.is_empty()).unwrap_or(fallback));
}

/// Returns the struct that a single-column foreign key refers to.
fn target<'a>(binding: &TableBinding, column: &Column, structs: &Structs<'a>) -> Option<&'a str> {
    let keys = binding.table.foreign_keys.iter();
    keys.filter(|key| key.columns == [&*column.name])
        .find_map(|key| structs.get(&key.parent).copied())
}

fn unique_indexes(code: &mut Code, binding: &TableBinding, table: &str) {
    code.push("\n/// The unique indexes, for `upsert` and for matching `Error::Duplicate`.");
    code.push("pub mod unique {\nuse super::db::Index;\n\n");
    let unique = binding.table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    let mut used = Vec::new();
    for index in binding.table.primary_key.iter().chain(unique) {
        let name = if index.kind == IndexKind::Primary { "PRIMARY" } else { &index.name };
        let constant = index_constant(code, name, index, &mut used);
        code.push(&format!(
            "pub const {constant}: Index = Index {{ table: {table:?}, name: {name:?} }};"
        ));
    }
    code.push("}");
}

fn full_text_indexes(code: &mut Code, TableBinding { table, layout, .. }: &TableBinding) {
    let is_full_text = |index: &Index| index.kind == IndexKind::Fulltext;
    if !table.indexes.iter().any(is_full_text) {
        return;
    }
    code.push("\n/// The full-text indexes.\npub mod search {\nuse super::db::FullText;\n\n");
    let mut used = Vec::new();
    for (at, index) in table.indexes.iter().enumerate().filter(|(_, index)| is_full_text(index)) {
        let constant = index_constant(code, &index.name, index, &mut used);
        code.push(&format!(
            "pub const {constant}: FullText<{}> = FullText::new({at});",
            layout.path
        ));
    }
    code.push("}");
}

/// Writes the doc comment of an index's constant, and returns an unused name for it.
fn index_constant(code: &mut Code, name: &str, index: &Index, used: &mut Vec<String>) -> String {
    let mut constant = name.to_uppercase().replace(|c: char| !c.is_alphanumeric(), "_");
    while used.contains(&constant) || !constant.starts_with(char::is_alphabetic) {
        constant.insert_str(0, "INDEX_");
    }
    code.docs(&format!("The index on `({})`.", index.columns().collect::<Vec<_>>().join(", ")));
    used.push(constant.clone());
    constant
}

fn new_row(code: &mut Code, binding: &TableBinding, row: &str) {
    let visibility = if binding.public { "pub" } else { "pub(crate)" };
    code.push("\n/// A row to insert: the columns that have no default.");
    if !binding.derives.is_empty() {
        code.push(&format!("#[derive({})]", binding.derives.join(", ")));
    }
    code.push(&format!("{visibility} struct New {{"));
    let mut sets = String::new();
    for (field, column) in columns(binding) {
        // The ORM writes the live value of a stated mark.
        let is_stated = field.deleted && field.marking.is_some_and(|marking| !marking.is_plain);
        if !doudou_model::is_required(column) || column.is_tenant || is_stated {
            continue;
        }
        let FieldBinding { ident, constant, ty, .. } = field;
        if field.deleted {
            sets += &format!("{constant}.set(false),\n");
            continue;
        }
        summary(code, &field.docs, &format!("The column `{}`.", column.name));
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

fn field_types(code: &mut Code, binding: &TableBinding, row: &str) {
    code.push("\npub(super) const __DOUDOU_FIELDS: &[db::FieldType] = &[");
    for FieldBinding { ty, conversion, access, .. } in &binding.fields {
        code.push(&match conversion {
            Conversion::TryFrom(_) => {
                format!("db::FieldType::converted::<{ty}, {row}, _>(|row| &row.{access}),")
            }
            _ => format!("db::FieldType::of::<{ty}>(),"),
        });
    }
    code.push("];");
}

fn table_impl(code: &mut Code, binding: &TableBinding, row: &str) {
    let tenant = binding.table.tenant().map_or("", |_| "\nconst HAS_TENANT: bool = true;\n");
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

fn key_impl(code: &mut Code, binding: &TableBinding, row: &str) {
    let Some(key) = &binding.table.primary_key else { return };
    let field = |name| columns(binding).find(|(_, column)| column.name == name);
    let types: Vec<&str> = key.columns().filter_map(field).map(|(field, _)| &*field.ty).collect();
    let (ty, values) = if let [only] = types[..] {
        (only.to_owned(), "db::Field::bind(&key)".to_owned())
    } else {
        let values = (0..types.len()).map(|index| format!("db::Field::bind(&key.{index})"));
        (format!("({})", types.join(", ")), values.collect::<Vec<_>>().join(", "))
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

fn read_fields(code: &mut Code, layout: &Layout) {
    for (ident, source) in &layout.fields {
        let value = match source {
            Source::Column(Conversion::None) => "cells.read()?",
            Source::Column(Conversion::Json) => "cells.read::<db::Json<_>>()?.0",
            Source::Column(Conversion::OptionalJson) => {
                "cells.read::<Option<db::Json<_>>>()?.map(|json| json.0)"
            }
            Source::Column(Conversion::TryFrom(ty)) => &format!("cells.convert::<{ty}, _>()?"),
            Source::Default => "Default::default()",
            Source::Embedded(inner) => {
                code.push(&format!("{ident}: {} {{", inner.path));
                read_fields(code, inner);
                code.push("},");
                continue;
            }
        };
        code.push(&format!("{ident}: {value},"));
    }
}
