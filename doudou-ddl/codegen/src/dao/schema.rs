//! Writes the table definitions as Rust expressions.
//!
//! `Db::sync` then compares exactly the model that the command line parses. SQL text would not do:
//! it depends on the server and has no place for renames.

use doudou_build::syntax::{Code, identifier};

use crate::parse::bindings::{FieldBinding, Mark, Marking, PREFIX, TableBinding, copied_key};
use doudou_model::declared::{
    Action, Auto, Check, Column, DefaultValue, Deferral, Exclusion, ForeignKey, Generated, Index,
    IndexKey, IndexKind, IndexPart, Nulls, Table, TableName, Type,
};

/// Writes the module `doudou_schema`. For each table, it has a static `Shape`, and a function that
/// builds the table's definition for a prefix.
pub(super) fn write(code: &mut Code, tables: &[TableBinding]) {
    code.push("\nmod doudou_schema {\nuse super::doudou_db::{Shape, declared::*};");
    for TableBinding { table, module, fields, .. } in tables {
        let deleted = deciding_column(fields);
        let mut calls = match deleted {
            Some(deleted) => markers_call(table, fields, deleted),
            None => String::new(),
        };
        if fields.iter().any(|field| field.local_time) {
            calls += ".with_local_time(|| ::chrono::Local::now().naive_local())";
        }
        calls += &field_names_call(table, fields);

        // A partition without fields has no module.
        let field_types = if fields.is_empty() {
            "&[]".to_owned()
        } else {
            format!("super::{}::__DOUDOU_FIELDS", identifier(module))
        };

        code.push(&format!(
            "
            pub(super) static {}: Shape = Shape::new(
                {module}_table,
                {deleted:?},
                &super::TABLES,
                {field_types},
            ){calls};

            fn {module}_table(prefix: &str) -> Table {{
                {}
            }}",
            module.to_uppercase(),
            table.to_rust(Strings::Verbatim)
        ));
    }
    code.push("}");
}

/// Returns the call that names the fields whose columns have other names, if there are any.
fn field_names_call(table: &Table, fields: &[FieldBinding]) -> String {
    let mut names = Vec::new();
    for (at, (column, field)) in table.columns.iter().zip(fields).enumerate() {
        let name = field.ident.trim_start_matches("r#");
        if name != column.name {
            names.push(format!("({at}, {name:?})"));
        }
    }
    if names.is_empty() {
        String::new()
    } else {
        format!(".with_field_names(&[{}])", names.join(", "))
    }
}

/// Returns the position of the column that decides whether a row is deleted, or `None` if the table
/// has no soft delete.
fn deciding_column(fields: &[FieldBinding]) -> Option<usize> {
    let mut first_time = None;
    for (position, field) in fields.iter().enumerate() {
        let Some(marking) = field.marking else { continue };
        // A field with `set_on_delete` has no value for live rows, so it can't decide.
        if marking.live.is_none() {
            continue;
        }
        // If a table has both a flag and a time, the time only records when the row was deleted.
        if !marking.written.is_time() {
            return Some(position);
        }
        first_time = first_time.or(Some(position));
    }
    first_time
}

/// Returns the call of `with_markers` that describes the columns which a soft delete writes, or an
/// empty string if none is needed. `deleted` is the position of the [`deciding_column`].
fn markers_call(table: &Table, fields: &[FieldBinding], deleted: usize) -> String {
    let mut markers = String::new();
    for (position, field) in fields.iter().enumerate() {
        let Some(marking) = field.marking else { continue };
        // For a plain `deleted`, the ORM derives the marker from the deciding column itself.
        if position == deleted && marking.is_plain {
            continue;
        }
        markers += &marker(table, position, marking);
    }
    if markers.is_empty() {
        return String::new();
    }

    // The generated code must have no unused import.
    let live = if markers.contains("Live::") { "Live, " } else { "" };
    format!(".with_markers({{ use super::doudou_db::{{{live}Mark, Marker}}; &[{markers}] }})")
}

/// Returns the expression of the ORM's `Marker` for the column at `position`, with a comma.
fn marker(table: &Table, position: usize, marking: Marking) -> String {
    let mark = match marking.written {
        Mark::Null => "Null".to_owned(),
        Mark::Number(number) => format!("Number({number})"),
        Mark::Id => {
            let key = copied_key(table, &table.columns[position]).unwrap_or(position);
            format!("Key({key})")
        }
        Mark::Time => "Now".to_owned(),
        // The argument is the unit in nanoseconds.
        Mark::Seconds => "UnixTime(1_000_000_000)".to_owned(),
        Mark::Millis => "UnixTime(1_000_000)".to_owned(),
        Mark::Nanos => "UnixTime(1)".to_owned(),
    };
    let live = match marking.live {
        None => "None".to_owned(),
        Some(Mark::Number(number)) => format!("Some(Live::Number({number}))"),
        Some(_) if marking.written == Mark::Time => "Some(Live::Null)".to_owned(),
        // Other programs use both `NULL` and 0 for a flag that is not set.
        Some(_) => "Some(Live::NullOrZero)".to_owned(),
    };
    format!("Marker::new({position}, Mark::{mark}, {live}),")
}

/// The meaning of the strings in a value, which decides how they are written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Strings {
    /// Names, in which [`PREFIX`] becomes the variable `prefix` of the generated function.
    Names,
    /// Other text, such as SQL or a comment, which is written unchanged.
    Verbatim,
}

impl Strings {
    /// Returns the meaning of the strings in a field of one of the model's structs.
    fn of_field(field: &str) -> Self {
        match field {
            "name" | "renamed_from" | "earlier_names" => Self::Names,
            _ => Self::Verbatim,
        }
    }
}

/// A value that can be written as a Rust expression.
trait ToRust {
    /// Returns the expression. `strings` applies to a `String`, also in an `Option` or a `Vec`. Other
    /// types decide for their own fields.
    fn to_rust(&self, strings: Strings) -> String;
}

impl ToRust for String {
    fn to_rust(&self, strings: Strings) -> String {
        if strings == Strings::Names && self.contains(PREFIX) {
            let parts: Vec<&str> = self.split(PREFIX).collect();
            return format!("{parts:?}.join(prefix)");
        }
        format!("String::from({self:?})")
    }
}

impl<T: ToRust> ToRust for (T, String) {
    fn to_rust(&self, _: Strings) -> String {
        let (first, second) = self;
        format!("({}, {})", first.to_rust(Strings::Verbatim), second.to_rust(Strings::Verbatim))
    }
}

impl<T: ToRust> ToRust for Option<T> {
    fn to_rust(&self, strings: Strings) -> String {
        match self {
            Some(value) => format!("Some({})", value.to_rust(strings)),
            None => "None".to_owned(),
        }
    }
}

impl<T: ToRust> ToRust for Vec<T> {
    fn to_rust(&self, strings: Strings) -> String {
        let items: String = self.iter().map(|item| item.to_rust(strings) + ",\n").collect();
        format!("Vec::from([\n{items}])")
    }
}

/// Implements [`ToRust`] for types whose `Debug` output is an expression when it follows `$path`.
macro_rules! by_debug {
    ($($ty:ty => $path:literal),*) => {$(
        impl ToRust for $ty {
            fn to_rust(&self, _: Strings) -> String {
                format!("{}{self:?}", $path)
            }
        }
    )*};
}

by_debug!(bool => "", u8 => "", u32 => "", Action => "Action::", IndexKind => "IndexKind::");
by_debug!(Auto => "Auto::", Deferral => "Deferral::", Nulls => "Nulls::");

/// Implements [`ToRust`] for a struct. With `$base`, the expression ends in `..$base`, and leaves out
/// the fields that equal those of `$base`.
macro_rules! by_fields {
    ($ty:ident { $($field:ident)* } $($base:expr)?) => {
        impl ToRust for $ty {
            fn to_rust(&self, _: Strings) -> String {
                // The pattern has no `..`, so a new field doesn't compile until it is listed.
                let Self { $($field),* } = self;
                // This is `Some($base)` if the macro was given a base, and otherwise `None`.
                let base: Option<Self> = None$(.or(Some($base)))?;

                let mut text = format!("{} {{\n", stringify!($ty));
                $(
                    if base.as_ref().is_none_or(|base| base.$field != *$field) {
                        let field_name = stringify!($field);
                        let value = $field.to_rust(Strings::of_field(field_name));
                        text += &format!("{field_name}: {value},\n");
                    }
                )*
                $(text += concat!("..", stringify!($base), "\n");)?
                text + "}"
            }
        }
    };
}

by_fields!(Table {
    name namespace renamed_from earlier_names comment columns primary_key indexes foreign_keys checks exclusions
    partition_by partition_of inherits is_unlogged engine charset collation row_format options
    wide_columns distributes_tenants is_view
} Table::default());
by_fields!(TableName { namespace name });
by_fields!(Column {
    name renamed_from earlier_names ty sql_type nullable default fill down on_update auto sequence generated comment
    is_comment_stated charset collation unsigned zerofill invisible srid extra is_tenant renamed_labels
} Column::default());
by_fields!(Index {
    name is_named kind parts method include condition options nulls_not_distinct is_constraint
    deferral parser language key_block_size comment invisible
} Index::default());
by_fields!(IndexPart { key prefix collation ops descending nulls });
by_fields!(ForeignKey {
    name is_named columns parent references on_delete on_delete_sets on_update match_full deferral
    not_valid not_enforced is_virtual
} ForeignKey::default());
by_fields!(Check { name expression column not_valid no_inherit not_enforced } Check::default());
by_fields!(Exclusion { name definition });
by_fields!(Generated { expression stored });

impl ToRust for IndexKey {
    fn to_rust(&self, _: Strings) -> String {
        match self {
            Self::Column(name) => format!("IndexKey::Column({})", name.to_rust(Strings::Verbatim)),
            Self::Expression(sql) => {
                format!("IndexKey::Expression({})", sql.to_rust(Strings::Verbatim))
            }
        }
    }
}

impl ToRust for DefaultValue {
    fn to_rust(&self, _: Strings) -> String {
        match self {
            Self::Bool(value) => format!("DefaultValue::Bool({value})"),
            Self::Number(digits) => {
                format!("DefaultValue::Number({})", digits.to_rust(Strings::Verbatim))
            }
            Self::Sql(sql) => format!("DefaultValue::Sql({})", sql.to_rust(Strings::Verbatim)),
        }
    }
}

impl ToRust for Type {
    fn to_rust(&self, _: Strings) -> String {
        match self {
            Self::Enum { name, labels } => {
                let name = name.to_rust(Strings::Verbatim);
                let labels = labels.to_rust(Strings::Verbatim);
                format!("Type::Enum {{ name: {name}, labels: {labels} }}")
            }
            Self::List(element) => {
                format!("Type::List(Box::new({}))", element.to_rust(Strings::Verbatim))
            }
            _ => format!("Type::{self:?}"),
        }
    }
}
