//! The kinds of database, and what each can say about declared tables without a connection.

use crate::declared::{self, Finding, Table};
use crate::mysql::{limits, lower};

/// A kind of database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// MySQL or MariaDB.
    MySql,
    /// PostgreSQL.
    Postgres,
    /// SQLite.
    Sqlite,
}

impl Kind {
    /// The database that accepts the most declarations.
    pub const TOLERANT: Self = Self::Postgres;

    /// Returns the mistakes in the tables, and what this database can't hold.
    #[must_use]
    pub fn check(self, tables: &[Table]) -> Vec<Finding> {
        let database_findings = match self {
            Self::MySql => limits::check(tables, limits::Rules::All),
            // SQLite uses MySQL's model of a table, but doesn't have that server's limits.
            Self::Sqlite => limits::check(tables, limits::Rules::Meaning),
            // Only the server knows its types and functions, so the plan asks it.
            Self::Postgres => Vec::new(),
        };
        let fold_name: fn(&str) -> String = match self {
            Self::MySql | Self::Sqlite => str::to_lowercase,
            Self::Postgres => str::to_owned,
        };
        let mut found = declared::check(tables, fold_name);
        found.extend(database_findings);
        found
    }

    /// Whether existing rows get `0000-00-00` in a new required date or time.
    #[must_use]
    pub fn has_zero_dates(self) -> bool {
        self == Self::MySql
    }

    /// Whether a decimal without a stated type is rounded to a fixed number of places.
    #[must_use]
    pub fn rounds_decimals(self) -> bool {
        self != Self::Postgres
    }

    /// Whether `length` counts the bytes of a text instead of its characters.
    #[must_use]
    pub fn length_counts_bytes(self) -> bool {
        self == Self::MySql
    }

    /// Whether text without a stated collation is compared regardless of its case.
    #[must_use]
    pub fn ignores_case(self) -> bool {
        self == Self::MySql
    }

    /// Whether every server takes `item` and `ITEM` for one table.
    #[must_use]
    pub fn folds_table_names(self) -> bool {
        self == Self::Sqlite
    }

    /// Returns the namespace in which a server with default settings creates tables, if it has any.
    #[must_use]
    pub fn default_namespace(self) -> Option<&'static str> {
        (self == Self::Postgres).then_some("public")
    }

    /// Returns the number of bytes to which a server cuts a name, if it does.
    #[must_use]
    pub fn longest_name(self) -> Option<usize> {
        (self == Self::Postgres).then_some(crate::postgres::names::LONGEST)
    }

    /// Whether a generated column may depend on the time zone of the session that computes it.
    #[must_use]
    pub fn computes_in_session_zone(self) -> bool {
        self == Self::MySql
    }

    /// Whether the type of a column has the labels of its field's enum.
    #[must_use]
    pub fn stores_labels(self, column: &declared::Column) -> bool {
        column.sql_type.is_none()
            && match column.ty {
                declared::Type::List(_) => self.has_arrays(),
                declared::Type::Enum { .. } => true,
                _ => false,
            }
    }

    /// Whether a list is stored as an array, not as JSON.
    pub fn has_arrays(self) -> bool {
        self == Self::Postgres
    }

    /// Returns the most tolerant database that a package links. `has` tells whether the package
    /// enables a feature of doudou-rt.
    #[must_use]
    pub fn of_features(has: impl Fn(&str) -> bool) -> Self {
        if has("db-postgres") {
            Self::Postgres
        } else if has("db-sqlite") && !has("db") && !has("db-mysql") {
            Self::Sqlite
        } else {
            Self::MySql
        }
    }

    /// Whether any database that a package links [rounds decimals](Self::rounds_decimals).
    #[must_use]
    pub fn any_rounds_decimals(has: impl Fn(&str) -> bool) -> bool {
        Self::of_features(&has).rounds_decimals()
            || has("db")
            || has("db-mysql")
            || has("db-sqlite")
    }
}

/// The properties that decide how two versions can share a table.
impl Kind {
    /// Whether the columns of one Rust enum share a type.
    pub fn has_named_enums(self) -> bool {
        self == Self::Postgres
    }

    /// Whether rows can be written through a plain view.
    pub fn has_writable_views(self) -> bool {
        self != Self::Sqlite
    }

    /// Whether a view keeps the types of its table's columns from changing.
    pub fn views_fix_types(self) -> bool {
        self == Self::Postgres
    }

    /// Whether a rename also changes the text of triggers and views.
    pub fn renames_in_code(self) -> bool {
        self == Self::Sqlite
    }

    /// Whether its planner itself rejects changes that would break an unmanaged trigger, view or
    /// rule.
    pub fn checks_unmanaged(self) -> bool {
        self == Self::Sqlite
    }

    /// Whether an `INSERT` without a list of columns needs a value for each.
    pub fn inserts_whole_rows(self) -> bool {
        self != Self::Postgres
    }

    /// Whether the grants on a column survive its rename.
    pub fn renames_in_grants(self) -> bool {
        self != Self::MySql
    }

    /// Whether the columns of a foreign key can change their type while it exists.
    pub fn retypes_under_foreign_keys(self) -> bool {
        self != Self::MySql
    }

    /// Whether an upsert acts on every unique index, because it can't name one.
    pub fn upserts_on_any_index(self) -> bool {
        self == Self::MySql
    }

    /// Whether triggers run for the changes that the action of a foreign key makes.
    pub fn triggers_see_cascades(self) -> bool {
        self != Self::MySql
    }

    /// Whether a trigger can tell the action of a foreign key from a program's own statement.
    pub fn triggers_recognise_cascades(self) -> bool {
        self == Self::Postgres
    }

    /// Whether a program computes with a stored decimal by the scale that its own struct states.
    pub fn has_decimals_as_text(self) -> bool {
        self == Self::Sqlite
    }

    /// Whether every change of a column or a constraint copies its table.
    pub fn alters_by_copy(self) -> bool {
        self == Self::Sqlite
    }

    /// Whether all foreign keys of a database need different names, each of a limited length.
    #[must_use]
    pub fn limits_key_names(self) -> bool {
        self == Self::MySql
    }

    /// Whether a trigger can give a required column its value.
    pub fn triggers_precede_checks(self) -> bool {
        self != Self::Sqlite
    }

    /// Whether a trigger sees a column's value in a new row.
    pub fn shows_to_triggers(self, column: &declared::Column) -> bool {
        match self {
            Self::MySql => column.auto.is_none() && column.generated.is_none(),
            Self::Postgres => column.generated.is_none(),
            Self::Sqlite => true,
        }
    }
}

/// Whether an insert must set the column.
#[must_use]
pub fn is_required(column: &declared::Column) -> bool {
    let is_computed = column.auto.is_some() || column.generated.is_some();
    !(column.nullable || column.has_default() || is_computed || lower::extra_gives_value(column))
}
