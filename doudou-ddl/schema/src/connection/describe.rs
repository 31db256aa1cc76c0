//! Reads the existing tables as declarations, as a script or in MySQL's model.

use super::{Connection, Mapping};
use crate::declared::names::is_ours;
use crate::declared::{Column, Described, Table};
use crate::mysql::model::Schema;
use crate::plan::{Error, Kept};
use crate::storage::Storage as _;

impl Connection {
    /// Returns the tables with the prefix as declarations, in the spelling of `declared` wherever
    /// that means the same.
    ///
    /// # Errors
    /// A query fails.
    #[cfg_attr(not(any(feature = "mysql", feature = "sqlite")), expect(unused_variables))]
    pub async fn describe(
        &mut self,
        declared: &[Table],
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        let mut described = match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.describe(declared, prefix, mapping).await,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.describe(declared, prefix).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(own) => own.describe(declared, prefix, mapping).await,
        }?;
        described.tables.retain(|table| !is_ours(&table.name));
        described.approximate.retain(|table| !is_ours(table));
        Ok(described)
    }

    /// Returns the views with the prefix as if they were tables.
    #[cfg_attr(not(any(feature = "mysql", feature = "sqlite")), expect(unused_variables))]
    pub(crate) async fn views(
        &mut self,
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.views(prefix, mapping).await,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.views(prefix).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(own) => own.views(prefix, mapping).await,
        }
    }

    /// Like [`describe`](Self::describe), with the default column types of the declared tables.
    pub(crate) async fn describe_like(
        &mut self,
        declared: &[Table],
        prefix: &str,
    ) -> Result<Described, Error> {
        let is_wide = declared.iter().any(Table::has_wide_columns);
        let mapping = if is_wide { Mapping::Wide } else { Mapping::Narrow };
        self.describe(declared, prefix, mapping).await
    }

    /// Returns the existing tables that are declared or have the prefix, if there is one. It gives
    /// no warnings, because those concern writing structs for the tables.
    pub(crate) async fn describe_quietly(
        &mut self,
        declared: &[Table],
        prefix: Option<&str>,
    ) -> Result<Described, Error> {
        /// A prefix that matches no table.
        const NO_TABLES: &str = "\u{1}";
        let earlier_warnings = self.take_warnings();
        let described = self.describe_like(declared, prefix.unwrap_or(NO_TABLES)).await?;
        self.set_warnings(earlier_warnings);
        Ok(described)
    }

    /// Returns a script that creates the tables with the prefix, and the tables that it omits.
    ///
    /// # Errors
    /// A query fails.
    pub async fn definitions(&mut self, prefix: &str) -> Result<(String, Vec<Kept>), Error> {
        each!(self, own => own.definitions(prefix).await)
    }

    /// Returns the tables with the prefix in MySQL's model, and the tables that it omits.
    ///
    /// # Errors
    /// The model can't describe this kind of database, or a query fails.
    #[cfg_attr(not(feature = "mysql"), expect(unused_variables))]
    pub async fn inspect(&mut self, prefix: &str) -> Result<(Schema, Vec<Kept>), Error> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.inspect(prefix).await,
            #[allow(unreachable_patterns, reason = "MySQL may be the only database")]
            _ => Err(Error::Unsupported(
                "`inspect --format json` needs MySQL or MariaDB: use `sql` or `rust`".into(),
            )),
        }
    }

    /// Returns the SQL type of a described column.
    #[must_use]
    pub fn column_type(&self, table: &Table, column: &Column) -> String {
        self.kind().sql_type(table, column)
    }
}
