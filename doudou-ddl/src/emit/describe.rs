//! Derives the names, types and attributes of a struct from a table.

use doudou_schema::declared::{Auto, Column, DefaultValue, Table, TableName, Type};

use super::attribute::{Item, flag, literal, optional};
use super::keys;
use super::names::{self, Names};
use super::naming::{Home, Naming};
use super::types::{self, RustType};
use crate::parse::{column_name, snake_case};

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
}

/// A field for a column.
#[derive(Debug, Clone)]
pub(super) struct Field {
    /// The column's name.
    pub(super) column: String,
    /// The field name, including `r#`.
    pub(super) name: String,
    pub(super) doc: Option<String>,
    /// The `#[dd(…)]` items of the field.
    pub(super) items: Vec<Item>,
    /// The field type without `Option`.
    pub(super) ty: RustType,
    pub(super) nullable: bool,
    /// Whether the field always gets `#[sqlx(rename)]`, because its struct has `rename_all`.
    pub(super) states_column: bool,
    /// The enum of this column alone.
    pub(super) own_enum: Option<Enum>,
    /// The enum of the column's named type.
    pub(super) shared_enum: Option<Home>,
}

/// A generated Rust enum.
#[derive(Debug, Clone)]
pub(super) struct Enum {
    pub(super) name: String,
    /// The value of `#[sqlx(type_name = "…")]`.
    pub(super) type_name: Option<String>,
    /// Pairs of variant name and label.
    pub(super) variants: Vec<(String, String)>,
}

impl Enum {
    pub(super) fn new(name: &str, ty: Option<&TableName>, labels: &[String]) -> Self {
        Self { name: name.to_owned(), type_name: ty.map(type_name), variants: variants(labels) }
    }
}

/// Describes a table as a struct.
pub(super) fn describe(table: &Table, naming: &mut Naming<'_>) -> Struct {
    let name = naming.structs.get(&table.full_name()).cloned().unwrap_or_default();
    let mut options = Vec::new();
    if table.name != format!("{}{}", naming.prefix, snake_case(&name)) {
        options.push(Item::text("name", &relative_name(&table.name, naming.prefix)));
    }
    options.extend(table_items(table, naming));
    let (doc, comment) = doc_or_attribute(&table.comment);
    options.extend(comment);

    let mut keys = keys::place(table, naming);
    let columns: Vec<_> = table.columns.iter().collect();
    let mut fields = fields(table, &columns, &mut Names::default(), naming);
    for field in &mut fields {
        field.add(keys.fields.remove(&field.column).unwrap_or_default());
    }
    Struct { name, doc, options, keys: keys.of_table, fields }
}

/// Describes columns as fields, without keys and checks. `taken` holds the field names in use.
pub(super) fn fields(
    table: &Table,
    columns: &[&Column],
    taken: &mut Names,
    naming: &mut Naming<'_>,
) -> Vec<Field> {
    let mut fields: Vec<_> = columns.iter().map(|column| field(table, column, naming)).collect();

    // Fields that have the names of their columns choose first. So `created_at` keeps its name, even
    // if the column `createdAt` precedes it.
    let mut order: Vec<_> = fields.iter_mut().collect();
    order.sort_by_key(|field| field.is_renamed());
    for field in order {
        let bare = field.name.trim_start_matches("r#");
        let free = taken.unique(bare.to_owned(), "_");
        if free != bare {
            field.name = free;
        }
    }
    fields
}

impl Field {
    /// Whether the field needs a rename attribute.
    pub(super) fn is_renamed(&self) -> bool {
        self.states_column || column_name(self.name.trim_start_matches("r#")) != self.column
    }

    /// Adds the items of keys and checks.
    pub(super) fn add(&mut self, keys: Vec<Item>) {
        self.items.extend(keys);
        self.items.sort_by_key(Item::rank);
    }
}

/// Describes a column as a field, and names its enum.
pub(super) fn field(table: &Table, column: &Column, naming: &mut Naming<'_>) -> Field {
    let is_optional = naming.is_optional(table, column);

    let (own_enum, shared_enum) = match types::element(&column.ty) {
        // An enum type without a name belongs to this column alone.
        Type::Enum { name, labels } if name.name.is_empty() => {
            let of_struct = naming.structs.get(&table.full_name()).map_or("", String::as_str);
            let name = naming.types.unique(names::of_enum(of_struct, &column.name), "");
            (Some(Enum::new(&name, None, labels)), None)
        }
        Type::Enum { name, labels } => (None, Some(naming.enumeration(name, labels))),
        _ => (None, None),
    };
    let enum_name = match (&own_enum, &shared_enum) {
        (Some(own), _) => own.name.as_str(),
        (None, Some(shared)) => shared.name.as_str(),
        (None, None) => "",
    };

    let (doc, comment) = doc_or_attribute(&column.comment);
    let mut items = column_items(column);
    items.extend(flag("not_null", is_optional));
    items.extend(flag("tenant", column.is_tenant));
    items.extend(comment);

    Field {
        column: column.name.clone(),
        name: names::of_field(&column.name),
        doc,
        nullable: column.nullable || is_optional,
        states_column: false,
        items,
        ty: types::rust_type(&column.ty, enum_name),
        own_enum,
        shared_enum,
    }
}

/// Returns the attributes of a column, except keys and the comment.
pub(super) fn column_items(column: &Column) -> Vec<Item> {
    let auto = column.auto.map(|auto| match auto {
        Auto::ByDefault => Item::plain("auto"),
        Auto::Always => Item::text("auto", "always"),
        Auto::Serial => Item::text("auto", "serial"),
    });
    let default = column.default.as_ref().map(|value| match value {
        DefaultValue::Bool(value) => Item::plain(format!("default = {value}")),
        DefaultValue::Number(digits) => Item::plain(format!("default = {digits}")),
        DefaultValue::Sql(sql) => Item::text("default", sql),
    });
    let generated = column.generated.as_ref();
    let items = [
        auto,
        optional("sequence", column.sequence.as_ref()),
        optional("type", column.sql_type.as_ref()),
        flag("unsigned", column.unsigned),
        flag("zerofill", column.zerofill),
        optional("charset", column.charset.as_ref()),
        optional("collation", column.collation.as_ref()),
        default,
        optional("on_update", column.on_update.as_ref()),
        optional("generated", generated.map(|generated| &generated.expression)),
        flag("stored", generated.is_some_and(|generated| generated.stored)),
        flag("invisible", column.invisible),
        column.srid.map(|srid| Item::plain(format!("srid = {srid}"))),
        optional("extra", column.extra.as_ref()),
    ];
    items.into_iter().flatten().collect()
}

/// Returns the attributes of a table, except its name, keys and the comment.
pub(super) fn table_items(table: &Table, naming: &Naming<'_>) -> Vec<Item> {
    let parent = |name: &TableName| Item::plain(target(name, naming));
    let partition_of = table.partition_of.as_ref().map(|(name, values)| {
        Item::list("partition_of", vec![parent(name), Item::text("values", values)])
    });
    let inherits = if table.inherits.is_empty() {
        None
    } else {
        Some(Item::list("inherits", table.inherits.iter().map(parent).collect()))
    };

    let items = [
        flag("view", table.is_view),
        optional("schema", table.namespace.as_ref()),
        flag("unlogged", table.is_unlogged),
        optional("engine", table.engine.as_ref()),
        optional("charset", table.charset.as_ref()),
        optional("collation", table.collation.as_ref()),
        optional("row_format", table.row_format.as_ref()),
        optional("options", table.options.as_ref()),
        inherits,
        partition_of,
        optional("partition_by", table.partition_by.as_ref()),
    ];
    items.into_iter().flatten().collect()
}

/// Writes another table as its struct or, if it has none, as `"=name"`.
pub(super) fn target(table: &TableName, naming: &Naming<'_>) -> String {
    naming.structs.get(table).cloned().unwrap_or_else(|| literal(&format!("={}", table.name)))
}

/// Converts an SQL comment to a doc comment, or to an attribute if a doc comment would change it.
pub(super) fn doc_or_attribute(comment: &str) -> (Option<String>, Option<Item>) {
    if comment.is_empty() {
        return (None, None);
    }
    // The parser trims doc comments.
    if comment.trim() != comment || comment.contains(is_unfit_for_docs) {
        return (None, Some(Item::text("comment", comment)));
    }
    (Some(comment.to_owned()), None)
}

/// Whether a character can't stand in a doc comment of one line. rustc rejects bidirectional
/// controls in comments, and carriage returns in doc comments.
fn is_unfit_for_docs(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns a unique variant name for each label.
pub(super) fn variants(labels: &[String]) -> Vec<(String, String)> {
    let mut names = Names::default();
    let variant = |label: &String| {
        let name = names::upper_camel(label, if label.is_empty() { "Empty" } else { "Value" });
        (names.unique(name, ""), label.clone())
    };
    labels.iter().map(variant).collect()
}

/// Writes the name of an enum's type: `mood`, `auth.mood`, `"a.b"`.
fn type_name(ty: &TableName) -> String {
    let part = |name: &String| {
        if name.contains(['.', '"']) {
            format!("\"{}\"", name.replace('"', "\"\""))
        } else {
            name.clone()
        }
    };
    ty.namespace.iter().chain([&ty.name]).map(part).collect::<Vec<_>>().join(".")
}

/// The name of a table without the prefix.
pub(super) fn stripped<'a>(table: &'a str, prefix: &str) -> &'a str {
    table.strip_prefix(prefix).unwrap_or(table)
}

/// Returns a table name for an attribute: without the prefix, or `=` followed by the full name.
fn relative_name(table: &str, prefix: &str) -> String {
    match table.strip_prefix(prefix) {
        Some(name) if !name.is_empty() && !name.starts_with('=') => name.to_owned(),
        _ => format!("={table}"),
    }
}
