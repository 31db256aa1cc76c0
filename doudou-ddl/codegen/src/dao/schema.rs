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

pub(super) fn write(code: &mut Code, tables: &[TableBinding]) {
    code.push("\nmod doudou_schema {\nuse super::doudou_db::{Shape, declared::*};");
    for TableBinding { table, module, fields, .. } in tables {
        let (deleted, mut mark) = soft_delete(table, fields);
        if fields.iter().any(|field| field.local_time) {
            mark += ".with_local_time(|| ::chrono::Local::now().naive_local())";
        }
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
            ){mark};

            fn {module}_table(prefix: &str) -> Table {{
                {}
            }}",
            module.to_uppercase(),
            table.source(false)
        ));
    }
    code.push("}");
}

/// Returns the position of the column that decides whether a row is deleted, and the call that
/// describes the columns which a soft delete writes.
fn soft_delete(table: &Table, fields: &[FieldBinding]) -> (Option<usize>, String) {
    let marked = || (0..).zip(fields).filter_map(|(at, field)| Some((at, field.marking?)));
    // Beside a flag, a time is only a record.
    let deleted = marked()
        .filter(|marked| marked.1.live.is_some())
        .min_by_key(|marked| marked.1.written.is_time());
    let Some((deleted, _)) = deleted else { return (None, String::new()) };
    let marker = |(at, Marking { written, live, .. }): (usize, Marking)| {
        let mark = match written {
            Mark::Null => "Null".to_owned(),
            Mark::Number(number) => format!("Number({number})"),
            Mark::Id => format!("Key({})", copied_key(table, &table.columns[at]).unwrap_or(at)),
            Mark::Time => "Now".to_owned(),
            Mark::Seconds => "UnixTime(1_000_000_000)".to_owned(),
            Mark::Millis => "UnixTime(1_000_000)".to_owned(),
            Mark::Nanos => "UnixTime(1)".to_owned(),
        };
        let live = match live {
            None => "None".to_owned(),
            Some(Mark::Number(number)) => format!("Some(Live::Number({number}))"),
            Some(_) if written == Mark::Time => "Some(Live::Null)".to_owned(),
            Some(_) => "Some(Live::NullOrZero)".to_owned(),
        };
        format!("Marker::new({at}, Mark::{mark}, {live}),")
    };
    let stated = marked().filter(|(at, marking)| *at != deleted || !marking.is_plain);
    let mut call: String = stated.map(marker).collect();
    if !call.is_empty() {
        let live = if call.contains("Live::") { "Live, " } else { "" };
        call =
            format!(".with_markers({{ use super::doudou_db::{{{live}Mark, Marker}}; &[{call}] }})");
    }
    (Some(deleted), call)
}

/// A value that can be written as a Rust expression.
trait Source {
    /// Returns the expression. If `is_name`, [`PREFIX`] in texts becomes the variable `prefix`.
    fn source(&self, is_name: bool) -> String;
}

impl Source for String {
    fn source(&self, is_name: bool) -> String {
        if is_name && self.contains(PREFIX) {
            return format!("{:?}.join(prefix)", self.split(PREFIX).collect::<Vec<_>>());
        }
        format!("String::from({self:?})")
    }
}

impl<T: Source> Source for (T, String) {
    fn source(&self, _: bool) -> String {
        format!("({}, {})", self.0.source(false), self.1.source(false))
    }
}

impl<T: Source> Source for Option<T> {
    fn source(&self, is_name: bool) -> String {
        self.as_ref().map_or("None".to_owned(), |value| format!("Some({})", value.source(is_name)))
    }
}

impl<T: Source> Source for Vec<T> {
    fn source(&self, is_name: bool) -> String {
        let items: String = self.iter().map(|item| item.source(is_name) + ",\n").collect();
        format!("Vec::from([\n{items}])")
    }
}

macro_rules! by_debug {
    ($($ty:ty => $path:literal),*) => {$(
        impl Source for $ty {
            fn source(&self, _: bool) -> String {
                format!("{}{self:?}", $path)
            }
        }
    )*};
}

by_debug!(bool => "", u8 => "", u32 => "", Action => "Action::", IndexKind => "IndexKind::");
by_debug!(Auto => "Auto::", Deferral => "Deferral::", Nulls => "Nulls::");

/// Implements [`Source`] for a struct. Fields that equal those of `$base` are left out.
macro_rules! by_fields {
    ($ty:ident { $($field:ident)* } $($base:expr)?) => {
        impl Source for $ty {
            fn source(&self, _: bool) -> String {
                let Self { $($field),* } = self;
                let base: Option<Self> = None$(.or(Some($base)))?;
                let mut text = format!("{} {{\n", stringify!($ty));
                $(if base.as_ref().is_none_or(|base| base.$field != *$field) {
                    let name = stringify!($field);
                    let is_name = ["name", "renamed_from", "earlier_names"].contains(&name);
                    text += &format!("{name}: {},\n", $field.source(is_name));
                })*
                $(text += concat!("..", stringify!($base), "\n");)?
                text + "}"
            }
        }
    };
}

by_fields!(Table {
    name namespace renamed_from earlier_names comment columns primary_key indexes foreign_keys checks exclusions
    partition_by partition_of inherits is_unlogged engine charset collation row_format options
    has_wide_columns distributes_tenants is_view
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

impl Source for IndexKey {
    fn source(&self, _: bool) -> String {
        match self {
            Self::Column(name) => format!("IndexKey::Column({})", name.source(false)),
            Self::Expression(sql) => format!("IndexKey::Expression({})", sql.source(false)),
        }
    }
}

impl Source for DefaultValue {
    fn source(&self, _: bool) -> String {
        match self {
            Self::Bool(value) => format!("DefaultValue::Bool({value})"),
            Self::Number(digits) => format!("DefaultValue::Number({})", digits.source(false)),
            Self::Sql(sql) => format!("DefaultValue::Sql({})", sql.source(false)),
        }
    }
}

impl Source for Type {
    fn source(&self, _: bool) -> String {
        match self {
            Self::Enum { name, labels } => {
                let name = name.source(false);
                let labels = labels.source(false);
                format!("Type::Enum {{ name: {name}, labels: {labels} }}")
            }
            Self::List(element) => format!("Type::List(Box::new({}))", element.source(false)),
            _ => format!("Type::{self:?}"),
        }
    }
}
