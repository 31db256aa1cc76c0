//! The declared and the existing version of one table, which every comparison reads.

use std::borrow::Cow;

use sea_query::ColumnDef;

use super::zone::sessions_zone;
use crate::declared;
use crate::matching::Rename;
use crate::mysql::model::{Check, Column, Server, Table, same_name};
use crate::mysql::naming;
use crate::mysql::sql::{self, identifier};
use crate::plan::options::KeyKind;
use crate::plan::wording::ARROW;
use crate::plan::{AtStake, Cause, Options};

/// A table that is both declared and present in the database.
pub(super) struct Pair<'a> {
    /// The table as its struct spells it. Used to write statements.
    pub(super) declared: &'a Table,
    /// The declared table in canonical form. Used for comparison.
    pub(super) desired: Table,
    /// The database's table in canonical form, with pending renames applied.
    pub(super) actual: Cow<'a, Table>,
    /// The database's table in canonical form, with its current names. Used to count rows.
    pub(super) original: &'a Table,
    /// The columns that are to be renamed.
    pub(super) renames: Vec<Rename>,
    pub(super) server: &'a Server,
    pub(super) options: &'a Options,
}

/// A subset of a table's rows, selected by a condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rows {
    /// The SQL condition that selects the rows.
    pub(super) condition: String,
    /// A description of the rows.
    pub(super) what: Cause,
}

impl Pair<'_> {
    /// Returns the current database name of a column of `actual`.
    pub(super) fn old_name<'n>(&'n self, name: &'n str) -> &'n str {
        let rename = self.renames.iter().find(|rename| same_name(&rename.to, name));
        rename.map_or(name, |rename| &rename.from)
    }

    /// Whether an undeclared key of this table has a successor. `uses` tells whether the key
    /// contains a given column.
    pub(super) fn is_replaced(&self, kind: KeyKind, uses: impl Fn(&str) -> bool) -> bool {
        self.options.replaces(&naming(self.server).parse(&self.declared.name), kind, uses)
    }

    /// Builds the query that counts `rows`.
    pub(super) fn count(&self, rows: &Rows) -> AtStake {
        let table = identifier(&self.original.name);
        let query = format!("SELECT COUNT(*) FROM {table} WHERE {}", rows.condition);
        AtStake::new(query, rows.what.clone())
    }

    /// Like [`count`](Self::count), and asks for an example. `values` are SQL texts: the value
    /// before the change and, if there is one, after it.
    pub(super) fn count_with(&self, rows: &Rows, values: &[String]) -> AtStake {
        let mut stake = self.count(rows);
        if self.options.shows_values {
            let both = format!("COUNT(*), MIN(CONCAT_WS('{ARROW}', {}))", values.join(", "));
            stake.query = stake.query.replacen("COUNT(*)", &both, 1);
        }
        stake
    }

    /// Returns the field of a desired column, if it may read less than the column holds.
    pub(super) fn field(&self, column: &Column) -> Option<&declared::Column> {
        self.options.field(naming(self.server).parse(&self.declared.name), &column.name)
    }

    /// Returns the time zones of our session and of other programs' sessions, as SQL arguments.
    pub(super) fn time_zones(&self) -> String {
        let own = self.options.declared_zone.as_deref().unwrap_or("+00:00");
        format!("{}, {}", sql::string(own), sessions_zone(self.options))
    }

    /// Whether an expression of `actual` uses a column with a pending rename.
    pub(super) fn names_renamed(&self, expression: &str) -> bool {
        self.renames.iter().any(|rename| expression.contains(&identifier(&rename.to)))
    }

    /// Whether the server supports `RENAME INDEX`.
    pub(super) fn renames_indexes(&self) -> bool {
        !self.server.is_mariadb() || self.server.mariadb(10, 5, 2)
    }

    /// Whether the server supports `RENAME COLUMN`.
    pub(super) fn renames_columns(&self) -> bool {
        self.server.mysql(8, 0, 0) || self.server.mariadb(10, 5, 2)
    }

    pub(super) fn declared_column<'s>(&'s self, desired: &'s Column) -> &'s Column {
        self.declared.column(&desired.name).unwrap_or(desired)
    }

    /// Returns the definition of a column as its struct spells it. `position` is empty, or a
    /// `FIRST` or `AFTER` clause with a leading space.
    pub(super) fn definition(&self, desired: &Column, position: &str) -> ColumnDef {
        let check = own_check(&self.desired, &desired.name);
        sql::column_def(self.declared_column(desired), check, position, self.server)
    }
}

/// Returns the column-level check, which only MariaDB keeps.
pub(super) fn own_check<'a>(table: &'a Table, column: &str) -> Option<&'a Check> {
    let is_own =
        |check: &&Check| check.column.as_deref().is_some_and(|name| same_name(name, column));
    table.checks.iter().find(is_own)
}
