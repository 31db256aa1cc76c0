//! The methods of [`Kind`] that need the types of this crate.

use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::{self, Table};
use crate::naming::Case;

/// A database's rules for stored values and names.
pub(crate) trait Storage {
    /// Returns the values that a column can hold.
    fn capacity(self, table: &Table, column: &declared::Column) -> Capacity;

    /// Returns the SQL type of a column.
    fn sql_type(self, table: &Table, column: &declared::Column) -> String;

    /// Like [`sql_type`](Self::sql_type), but lists the labels of an enum that has a name.
    fn type_name(self, table: &Table, column: &declared::Column) -> String;

    /// Returns the rule for the names of columns.
    fn case(self) -> Case;

    /// Returns an expression in the form in which a column of this capacity stores its result.
    fn stored(self, sql: &str, capacity: &Capacity) -> String;
}

impl Storage for Kind {
    fn capacity(self, table: &Table, column: &declared::Column) -> Capacity {
        match self {
            Self::MySql | Self::Sqlite => crate::mysql::capacity::capacity(table, column),
            Self::Postgres => crate::postgres::capacity::capacity(table, column),
        }
    }

    fn sql_type(self, table: &Table, column: &declared::Column) -> String {
        match self {
            Self::MySql | Self::Sqlite => crate::mysql::lower::type_of(table, column).to_string(),
            Self::Postgres => crate::postgres::types::column_type(table, column).sql,
        }
    }

    fn type_name(self, table: &Table, column: &declared::Column) -> String {
        match self.capacity(table, column) {
            Capacity::Labels(labels) if self.has_named_enums() => {
                format!("enum('{}')", labels.join("','"))
            }
            _ => self.sql_type(table, column),
        }
    }

    fn case(self) -> Case {
        match self {
            Self::MySql => Case::Insensitive,
            Self::Postgres => Case::Sensitive,
            Self::Sqlite => Case::AsciiInsensitive,
        }
    }

    fn stored(self, sql: &str, capacity: &Capacity) -> String {
        match capacity {
            Capacity::Decimal(_, scale) if self.has_decimals_as_text() => {
                format!(
                    "iif(typeof({sql}\n) IN ('integer', 'real'), printf('%.{scale}f', {sql}\n), {sql}\n)"
                )
            }
            _ => sql.to_owned(),
        }
    }
}
