//! Derives the names, types and attributes of a struct from a table.

use std::collections::BTreeMap;

use super::attribute::Item;
use super::names::{self, Names};
use super::types::{self, RustType};
use super::{keys, values};
use crate::model::{Column, ColumnType, Mapping, Server, Table, TableOptions};
use crate::normalise;
use crate::parse::{column_name, snake_case};
use doudou_schema::mysql::diff::replaces_default_collation;

/// The names in use and the server, shared while structs are generated.
#[derive(Debug)]
pub(super) struct NamingContext<'a> {
    /// The table name prefix.
    pub(super) prefix: &'a str,
    /// The server that the tables come from.
    pub(super) server: &'a Server,
    /// The default column types of the package.
    pub(super) mapping: Mapping,
    /// Struct name by table name.
    pub(super) structs: BTreeMap<String, String>,
    /// The type names in use.
    pub(super) types: Names,
}

/// A struct for a table.
#[derive(Debug)]
pub(super) struct Struct {
    pub(super) name: String,
    pub(super) doc: Option<String>,
    /// Attributes for the table options.
    pub(super) options: Vec<Item>,
    /// Keys and checks declared on the struct instead of a field.
    pub(super) keys: Vec<Item>,
    pub(super) fields: Vec<Field>,
    /// The enums generated for `ENUM` columns.
    pub(super) enums: Vec<Enum>,
}

/// A field for a column.
#[derive(Debug, Clone)]
pub(super) struct Field {
    /// The column's name.
    pub(super) column: String,
    /// The field name, including `r#`.
    pub(super) name: String,
    pub(super) doc: Option<String>,
    /// Whether the field needs a rename attribute.
    pub(super) renamed: bool,
    /// The `#[dd(…)]` items of the field.
    pub(super) items: Vec<Item>,
    /// The field type without `Option`.
    pub(super) ty: RustType,
    pub(super) nullable: bool,
}

/// A Rust enum generated for an `ENUM` column.
#[derive(Debug)]
pub(super) struct Enum {
    pub(super) name: String,
    /// Pairs of variant name and `ENUM` member.
    pub(super) variants: Vec<(String, String)>,
}

/// Describes a table as a struct.
pub(super) fn describe(table: &Table, naming: &mut NamingContext<'_>) -> Struct {
    let mut described = without_keys(table, naming);
    let mut keys = keys::place(table, naming);
    for field in &mut described.fields {
        field.items.extend(keys.fields.remove(&field.column).unwrap_or_default());
        field.items.sort_by_key(Item::rank);
    }
    described.keys = keys.of_table;
    described
}

/// Describes a table as a struct, without keys and checks.
pub(super) fn without_keys(table: &Table, naming: &mut NamingContext<'_>) -> Struct {
    let name = naming.structs.get(&table.name).cloned().unwrap_or_default();
    let canonical = normalise::canonical(table, naming.server);
    let stripped = stripped(&table.name, naming.prefix);
    let mut options = Vec::new();
    if snake_case(&name) != stripped {
        options.push(Item::text("name", &exact_if_odd(&table.name, stripped)));
    }
    options.extend(table_attributes(table, &canonical.options, naming.server));
    let (doc, comment) = doc_or_attribute(&table.options.comment);
    options.extend(comment);
    let mut described =
        Struct { name, doc, options, keys: Vec::new(), fields: Vec::new(), enums: Vec::new() };
    let mut fields = Names::default();
    for column in &table.columns {
        let mut field = field(&described.name, column, &canonical, naming);
        field.call(fields.unique(field.name.clone(), "_"));
        if let ColumnType::Enum(members) = &column.ty {
            described.enums.push(Enum { name: field.ty.name.clone(), variants: variants(members) });
        }
        described.fields.push(field);
    }
    described
}

impl Field {
    /// Sets the field name and records whether it needs a rename attribute.
    pub(super) fn call(&mut self, name: String) {
        self.renamed = column_name(name.trim_start_matches("r#")) != self.column;
        self.name = name;
    }
}

fn field(
    of_struct: &str,
    column: &Column,
    canonical: &Table,
    naming: &mut NamingContext<'_>,
) -> Field {
    let of_enum = match column.ty {
        ColumnType::Enum(_) => naming.types.unique(names::of_enum(of_struct, &column.name), ""),
        _ => String::new(),
    };
    let ty = types::rust_type(&column.ty, &of_enum, naming.mapping);
    let (doc, comment) = doc_or_attribute(&column.comment);
    let mut items = column_attributes(column, &ty, &canonical.options, naming.server);
    items.extend(comment);
    Field {
        column: column.name.clone(),
        name: names::of_field(&column.name),
        doc,
        renamed: false,
        items,
        ty,
        nullable: canonical.column(&column.name).unwrap_or(column).nullable,
    }
}

/// Returns the attributes of a column, except keys and the comment.
fn column_attributes(
    column: &Column,
    ty: &RustType,
    of_table: &TableOptions,
    server: &Server,
) -> Vec<Item> {
    let mut items = Vec::new();
    if column.auto_increment {
        items.push(Item::plain("auto"));
    }
    items.extend(types::stated(&column.ty, ty, server).map(|ty| Item::text("type", &ty)));
    // MySQL shows a collation without a charset when the column inherits it from the table.
    let inherited = column.charset.is_none() && column.collation == of_table.collation;
    if !inherited {
        items.extend(charset(column.charset.as_deref(), column.collation.as_deref(), server));
    }
    items.extend(column.default.as_ref().map(|value| values::default(value, ty, &column.ty)));
    items.extend(
        column.on_update.map(|digits| Item::text("on_update", &values::current_timestamp(digits))),
    );
    if let Some(generated) = &column.generated {
        items.push(Item::text("generated", &generated.expression));
        if generated.stored {
            items.push(Item::plain("stored"));
        }
    }
    if column.invisible {
        items.push(Item::plain("invisible"));
    }
    items.extend(column.srid.map(|srid| Item::plain(format!("srid = {srid}"))));
    items
}

/// Returns the attribute that fixes both charset and collation. The charset alone is enough only
/// if its default collation is the same in all server versions.
fn charset(charset: Option<&str>, collation: Option<&str>, server: &Server) -> Option<Item> {
    let defaults = &server.charsets.defaults;
    let Some(collation) = collation.or_else(|| defaults.get(charset?).map(String::as_str)) else {
        return charset.map(|charset| Item::text("charset", charset));
    };
    Some(match defaults.iter().find(|(_, default)| *default == collation) {
        Some((charset, _)) if !normalise::has_unstable_default(charset) => {
            Item::text("charset", charset)
        }
        _ => Item::text("collation", collation),
    })
}

/// Returns the attributes of a table, except the comment.
fn table_attributes(table: &Table, meant: &TableOptions, server: &Server) -> Vec<Item> {
    let mut items = Vec::new();
    if let Some(engine) = meant.engine.as_deref().filter(|engine| *engine != server.engine) {
        items.push(Item::text("engine", engine));
    }
    // Size checks assume 4 bytes per character unless the struct names a charset.
    let wide = server.charsets.widths.get(&server.charset).is_none_or(|width| *width == 4);
    let inherited = meant.collation.as_deref() == Some(&*server.collation);
    if !(inherited && wide) || replaces_default_collation(server) {
        items.extend(charset(meant.charset.as_deref(), meant.collation.as_deref(), server));
    }
    items.extend(meant.row_format.as_deref().map(|format| Item::text("row_format", format)));
    if !table.options.more.is_empty() {
        let more: Vec<_> =
            table.options.more.iter().map(|(name, value)| format!("{name}={value}")).collect();
        items.push(Item::text("options", &more.join(" ")));
    }
    if let Some(clause) = &table.partitioning {
        items.push(Item::text("partition_by", &values::partition_by(clause)));
    }
    items
}

/// Converts an SQL comment to a doc comment, or to an attribute if a doc comment would change it.
pub(super) fn doc_or_attribute(comment: &str) -> (Option<String>, Option<Item>) {
    // rustc rejects bidirectional controls in comments and carriage returns in doc comments.
    let odd =
        |c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    match comment {
        "" => (None, None),
        _ if comment.trim() != comment || comment.contains(odd) => {
            (None, Some(Item::text("comment", comment)))
        }
        _ => (Some(comment.to_owned()), None),
    }
}

/// Returns a unique variant name for each `ENUM` member.
pub(super) fn variants(members: &[String]) -> Vec<(String, String)> {
    let mut names = Names::default();
    let variant = |member: &String| {
        let name = names::upper_camel(member, if member.is_empty() { "Empty" } else { "Value" });
        (names.unique(name, ""), member.clone())
    };
    members.iter().map(variant).collect()
}

/// The name of a table without the prefix.
pub(super) fn stripped<'a>(table: &'a str, prefix: &str) -> &'a str {
    table.strip_prefix(prefix).unwrap_or(table)
}

/// Returns a table name for an attribute: without the prefix, or `=` followed by the full name.
pub(super) fn exact_if_odd(table: &str, stripped: &str) -> String {
    match stripped.starts_with('=') || stripped.is_empty() {
        true => format!("={table}"),
        false => stripped.to_owned(),
    }
}
