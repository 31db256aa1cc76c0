//! The choices that shape a plan, and the problems that prevent one.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::declared::{Column, Schema};
use crate::naming::{Naming, TableKey};

/// Options for comparing schemas.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Options {
    /// The name prefix of the managed tables. Empty means all tables.
    pub prefix: String,
    /// Whether to ignore the order of columns.
    pub ignore_order: bool,
    /// Whether to drop managed tables that no struct declares.
    pub prune: bool,
    /// Whether to leave indexes, checks and foreign keys that no struct declares. They are listed
    /// in [`Plan::kept`](super::Plan::kept).
    pub keep_undeclared: bool,
    /// Patterns for the tables without a struct that are neither reported nor dropped. `*` stands
    /// for any text, case is ignored, and the prefix may be left out.
    pub ignored_tables: Vec<String>,
    /// The full names of tables without a struct that are dropped even without `prune`.
    pub dropped_tables: Vec<String>,
    /// Whether [`AtStake::example`](super::AtStake::example) has one of the affected values. Leave it
    /// off for plans that are logged.
    pub shows_values: bool,
    /// Whether the rows of dropped tables and columns stay uncounted, which saves a scan.
    #[doc(hidden)]
    pub skips_drop_counts: bool,
    /// MySQL and MariaDB: whether a conversion that changes no stored value needs no permission. It
    /// then keeps writers out and counts again, because the server would round a new value silently.
    #[doc(hidden)]
    pub proves_lossless: bool,
    /// Whether another program owns some tables, so that a table without a struct may be its own.
    #[doc(hidden)]
    pub shares_database: bool,
    /// MySQL and MariaDB: the time zone of the sessions that use the tables, such as `+08:00`.
    /// Default: UTC or the server's zone, as the rows show.
    pub time_zone: Option<String>,
    /// Whether a field reads its column's zero, by full table name and column, where only the Rust
    /// type shows it: `serde_json::Value` does, and an enum that is numbered from 1 doesn't. Each
    /// enum with a `repr` has an entry.
    #[doc(hidden)]
    pub reads_zero: BTreeMap<(String, String), bool>,
    /// The database's declared time zone in the server's spelling, unless all is in UTC.
    pub(crate) declared_zone: Option<String>,
    /// The tables whose rows are updated after the plan has run.
    pub(crate) updated_tables: Vec<String>,
    /// The fields that may read less than their columns hold, by table and column.
    pub(crate) fields: BTreeMap<(TableKey, String), Column>,
    /// The indexes and foreign keys that are dropped despite `keep_undeclared`.
    pub(crate) replaced_keys: Vec<ReplacedKey>,
    /// The only statements that may run, if a saved plan is applied.
    pub(crate) reviewed_sql: Option<BTreeSet<String>>,
    /// The tables that a saved plan leaves alone. They are declared as they exist, but a planner may
    /// still want to convert their unmanaged columns.
    pub(crate) untouched_tables: BTreeSet<String>,
    /// The revision of the saved plan that is applied, if one is.
    pub(crate) saved_revision: Option<Revision>,
    /// Whether an earlier plan adds the missing columns in a provisional form, without a default.
    pub(crate) follows_additions: bool,
    /// The views of tables' renames that are gone before the plan runs.
    pub(crate) replaced_views: BTreeSet<TableKey>,
}

/// The revision of the statements in a saved plan. A plan without one has revision 0.
///
/// A saved plan is planned again before it runs, so each revision must keep its first statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Revision(u32);

impl Revision {
    /// The revision of the statements that are planned today.
    pub(crate) const CURRENT: Self = Self(2);

    /// Whether the plan has the first form of renames. On MySQL and MariaDB, it spells a table as
    /// the server does, and drops a renamed foreign key before its parent changes. Its forecast has
    /// the changes after a table's rename under the old name.
    pub(crate) fn has_first_renames(self) -> bool {
        self.0 == 0
    }

    /// Whether a new check or foreign key waits for the running versions that don't declare it, and
    /// a unique index for the correction of its duplicates.
    pub(crate) fn postpones_constraints(self) -> bool {
        self.0 < 2
    }

    /// Whether a column loses its collation without a permission, unless the database has records.
    pub(crate) fn drops_collations(self) -> bool {
        self.0 < 2
    }

    /// Whether the forecast ends at a new column whose default MySQL couldn't replicate.
    pub(crate) fn stops_at_random_defaults(self) -> bool {
        self.0 < 2
    }

    /// Whether a required column of `--keep-column` stays without a default.
    pub(crate) fn keeps_columns_required(self) -> bool {
        self.0 < 2
    }

    /// Whether the collation of a new table is chosen without regard to the other structs' tables.
    pub(crate) fn ignores_shared_collation(self) -> bool {
        self.0 < 2
    }
}

/// An index or a foreign key whose successor includes the tenant column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReplacedKey {
    pub(crate) table: TableKey,
    pub(crate) kind: KeyKind,
    /// Each column of the table, and whether the key uses it. Names of keys differ by database.
    pub(crate) columns: Vec<(String, bool)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyKind {
    Index { is_unique: bool },
    Foreign,
}

impl Options {
    /// Whether an undeclared key is replaced. `uses` tells whether it has a column.
    pub(crate) fn replaces(
        &self,
        table: &TableKey,
        kind: KeyKind,
        uses: impl Fn(&str) -> bool,
    ) -> bool {
        self.replaced_keys.iter().any(|key| {
            key.table == *table
                && key.kind == kind
                && key.columns.iter().all(|(name, is_used)| uses(name) == *is_used)
        })
    }

    /// Adds the fields of the structs, for which MySQL's model has no place.
    pub(crate) fn with_fields(&self, naming: &Naming, tables: &[crate::declared::Table]) -> Self {
        use crate::declared::Type::{Address, Int, Json, List, Time, Uuid};
        let mut options = self.clone();
        for table in tables {
            for column in &table.columns {
                let may_read_less = column.sql_type.is_some()
                    || !column.renamed_labels.is_empty()
                    || matches!(
                        column.ty,
                        Address | Int { bits: 8, unsigned: false } | Json | List(_) | Time | Uuid
                    );
                if may_read_less {
                    let key = (naming.of(table), column.name.clone());
                    options.fields.insert(key, column.clone());
                }
            }
        }
        options
    }

    /// Adds what the structs and their package say: the tables to leave alone, and the fields that
    /// can't read a zero.
    #[doc(hidden)]
    pub fn add_declarations(&mut self, schema: &Schema) {
        self.ignored_tables.extend(schema.ignored_tables.iter().cloned());
        self.ignored_tables.extend(schema.views.iter().map(|view| view.name.clone()));
        self.ignored_tables.extend(schema.external_tables.iter().cloned());
        self.shares_database = !schema.external_tables.is_empty();
        self.reads_zero.clone_from(&schema.reads_zero);
    }

    /// Returns the field of a column, if it may read less than the column holds.
    pub(crate) fn field(&self, table: TableKey, column: &str) -> Option<&Column> {
        self.fields.get(&(table, column.to_owned()))
    }
}
