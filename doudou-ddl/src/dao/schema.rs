//! Writes the table definitions as Rust expressions.
//!
//! `Db::sync` then compares exactly the model that the command line parses. SQL text would not do:
//! it depends on the server and has no place for renames.

use doudou_build::syntax::Code;

use super::table::escape;
use crate::model::{
    Action, Check, Column, ColumnType, DefaultValue, ForeignKey, Generated, Index, IndexKey,
    IndexKind, IndexPart, Table, TableOptions,
};
use crate::parse::bindings::{PREFIX, TableBinding};

pub(super) fn write(code: &mut Code, tables: &[TableBinding]) {
    code.push("\nmod doudou_schema {\nuse super::doudou_db::{Shape, model::*};");
    for TableBinding { table, module, fields, .. } in tables {
        let deleted = fields.iter().position(|field| field.deleted);
        code.push(&format!(
            "
            pub(super) static {}: Shape = Shape::new(
                {module}_table,
                {deleted:?},
                &super::TABLES,
                super::{}::doudou_fields,
            );

            fn {module}_table(prefix: &str) -> Table {{
                {}
            }}",
            module.to_uppercase(),
            escape(module),
            table.source(false)
        ));
    }
    code.push("}");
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

impl Source for (String, String) {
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
    fn source(&self, _: bool) -> String {
        let items: String = self.iter().map(|item| item.source(false) + ",\n").collect();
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
                    let is_name = ["name", "renamed_from", "table"].contains(&name);
                    text += &format!("{name}: {},\n", $field.source(is_name));
                })*
                $(text += concat!("..", stringify!($base), "\n");)?
                text + "}"
            }
        }
    };
}

by_fields!(Table {
    name renamed_from columns primary_key indexes foreign_keys checks options partitioning triggers
} Table::default());
by_fields!(TableOptions { engine charset collation comment row_format more } TableOptions::default());
by_fields!(Column {
    name renamed_from ty charset collation nullable default on_update auto_increment generated
    comment invisible srid
} Column::new("", ColumnType::BOOL));
by_fields!(Index {
    name kind parts method parser key_block_size comment invisible
} Index::new("", IndexKind::Plain, []));
by_fields!(IndexPart { key prefix descending });
by_fields!(ForeignKey { name columns database table references on_delete on_update });
by_fields!(Check { name expression enforced column });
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
        let variant = match self {
            Self::Literal(text) => format!("Literal({})", text.source(false)),
            Self::Expression(sql) => format!("Expression({})", sql.source(false)),
            Self::Bytes(bytes) => format!("Bytes(Vec::from({bytes:?}))"),
            Self::Bits(_) | Self::CurrentTimestamp(_) => format!("{self:?}"),
        };
        format!("DefaultValue::{variant}")
    }
}

impl Source for ColumnType {
    fn source(&self, _: bool) -> String {
        let variant = match self {
            Self::Integer { kind, width: None, unsigned, zerofill: false } => {
                format!("integer(IntegerKind::{kind:?}, {unsigned})")
            }
            Self::Integer { .. } => format!("{self:?}").replace("kind: ", "kind: IntegerKind::"),
            Self::Text(size) => format!("Text(Size::{size:?})"),
            Self::Blob(size) => format!("Blob(Size::{size:?})"),
            Self::Enum(members) => format!("Enum({})", members.source(false)),
            Self::Set(members) => format!("Set({})", members.source(false)),
            Self::Geometry(name) => format!("Geometry({})", name.source(false)),
            Self::Other(name) => format!("Other({})", name.source(false)),
            _ => format!("{self:?}"),
        };
        format!("ColumnType::{variant}")
    }
}
