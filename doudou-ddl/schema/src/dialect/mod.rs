//! The SQL of releases and of the search for unreadable rows, as each database writes it.
#![cfg_attr(
    not(all(feature = "sqlite", feature = "mysql")),
    allow(dead_code, reason = "each database uses only some parts of triggers and remedies")
)]

pub(crate) mod trigger;

use self::trigger::Trigger;
use crate::declared::{Column, Table, TableName, Type};

/// The message of [`Dialect::expect_database`].
pub(crate) const OTHER_DATABASE: &str = "this script was written for another database";

/// The rows of a query, with all values as text.
pub(crate) type Rows = Vec<Vec<Option<String>>>;

/// The state of a trigger or a view of ours in the database's catalogue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Health {
    /// It works, as far as the account can tell.
    Sound,
    /// It is missing or disabled, so writes may have passed without it.
    Lost,
    /// It fails every write.
    Broken,
}

/// Statements that change nothing. Their error code reveals a right, or the health of a trigger.
#[derive(Debug, Clone)]
pub(crate) struct Probe {
    pub(crate) sql: String,
    /// The codes of the errors that are looked for.
    pub(crate) codes: &'static [u16],
}

/// The work for which an account needs more rights than for changing columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Right {
    CreateTrigger,
    ReplaceTrigger,
    CreateView,
}

/// A kind of value that a column can hold, but its field can't read.
pub(crate) struct Misfit {
    /// The condition that finds them.
    pub(crate) condition: String,
    /// The values in words: "zero dates".
    pub(crate) values: &'static str,
    pub(crate) remedy: Remedy,
}

impl Misfit {
    pub(crate) fn new(condition: String, values: &'static str, remedy: Remedy) -> Self {
        Self { condition, values, remedy }
    }
}

/// The change of a field that lets it read a [`Misfit`].
pub(crate) enum Remedy {
    /// The field gets this type, and states the column's SQL type.
    Type(Type, Option<String>),
    /// Like `Type` for a new field. An existing one may read the values, and gets a warning.
    TypeIfNew(Type, Option<String>),
    /// The field's enum gets a variant for each result of the expression, and states the SQL type.
    Variants(String, Option<String>),
    /// The field becomes an `Option`, although its column is required.
    Optional,
    /// No type reads the values.
    None,
}

impl Remedy {
    /// Returns the remedy that gives a field the type of a column that is described without it.
    pub(crate) fn type_of(stored: &Column) -> Self {
        Self::Type(stored.ty.clone(), stored.sql_type.clone())
    }
}

/// The SQL of one database. Its methods only write statements, and run none.
pub(crate) trait Dialect: Sync {
    /// Returns the values that only this database has, and that `field` can't read. `stored` is its
    /// column, described without the field.
    fn misfits(&self, field: &Column, stored: &Column) -> Vec<Misfit>;

    /// Returns a text column in a form that is compared byte by byte.
    fn exact_text(&self, column: &str) -> String;

    fn identifier(&self, name: &str) -> String;

    fn string(&self, text: &str) -> String;

    fn table(&self, name: &TableName) -> String {
        self.identifier(&name.name)
    }

    /// Returns the server's time, in milliseconds since 1970.
    fn now(&self) -> &'static str;

    /// Returns the type of a text without a limit, and the end of `CREATE TABLE`.
    fn storage(&self) -> (&'static str, &'static str) {
        ("text", "")
    }

    /// Returns two types for up to 190 characters that an index compares quickly. The second one
    /// also tells texts apart that differ only in their final spaces.
    fn names(&self) -> (&'static str, &'static str) {
        ("text", "text")
    }

    /// Returns the definition of a column that numbers the rows, outside the primary key. By
    /// default, an insert must supply the number.
    fn counter(&self, name: &str) -> String {
        format!("{name} bigint NOT NULL")
    }

    /// Returns the definition of a primary key that the database numbers.
    fn numbered_key(&self, name: &str) -> String {
        format!("{name} integer PRIMARY KEY")
    }

    /// Whether `CREATE TABLE` declares the indexes. Otherwise they follow in the same transaction.
    fn has_inline_indexes(&self) -> bool {
        false
    }

    /// Returns a query that has a row if the account can read a table or view of this name.
    fn exists(&self, name: &TableName) -> String;

    /// Returns a query for the tables with a plain name in any namespace, as `DROP TABLE` takes them.
    /// It includes those that the account may not read, as far as the catalogue does.
    fn all_named(&self, name: &str) -> String {
        let exists = self.exists(&TableName { namespace: None, name: name.to_owned() });
        format!("SELECT {} FROM ({exists}) AS found", self.string(name))
    }

    /// Returns a query for the tables that use a type, if tables can share one.
    fn users_of_type(&self, _name: &str) -> Option<String> {
        None
    }

    /// Returns queries whose rows change when the server restarts. Only a server whose copies can
    /// have the same [identity](Self::server_identity) needs any.
    fn process_identity(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns queries whose rows tell this server from all others, whatever its address.
    fn server_identity(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns queries whose rows are the same on all nodes of a cluster. Other servers have none.
    fn cluster_identity(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns a query for the names of all tables, as a plan has them.
    fn tables(&self) -> &'static str;

    /// Returns a query for all columns: the table's name as a plan has it, and the column's.
    fn columns(&self) -> &'static str;

    /// Returns a query for the names of the views and stored routines, in all namespaces but the
    /// server's own.
    fn code_names(&self) -> &'static str;

    /// Returns a query for the other sessions that are changing a table: the id and the statement.
    fn running_changes(&self) -> Option<&'static str> {
        None
    }

    /// Returns the statements with which a script stops in another database than `name`.
    fn expect_database(&self, _name: &str) -> String {
        String::new()
    }

    /// Returns a condition that holds unless the values are exactly the same, or both `NULL`.
    fn differs(&self, one: &str, other: &str) -> String;

    /// Like [`differs`](Self::differs), for values that may be texts of different collations.
    fn disagrees(&self, one: &str, other: &str, is_text: bool) -> String {
        if is_text {
            self.differs(&self.exact_text(one), &self.exact_text(other))
        } else {
            self.differs(one, other)
        }
    }

    /// Returns an expression for the label of an enum.
    fn text(&self, value: &str) -> String {
        value.to_owned()
    }

    /// Returns an expression in a form that fails a write if it casts a non-numeric text to a number.
    fn strict(&self, sql: &str) -> String {
        sql.to_owned()
    }

    /// Returns a value that an expression accepts in place of a column, or `None` if the column's
    /// type may not exist yet.
    fn placeholder(&self, _table: &Table, _column: &Column) -> Option<String> {
        Some(self.string(""))
    }

    /// Returns an expression for the value of a key column as a literal.
    fn literal(&self, column: &Column) -> String;

    /// Returns the condition for the rows that sort after a key, or else up to and including it.
    fn bound(&self, columns: &[String], values: &[String], is_after: bool) -> String {
        let operator = if is_after { ">" } else { "<=" };
        format!("({}) {operator} ({})", columns.join(", "), values.join(", "))
    }

    /// Returns the statements that update the rows of a range for which `condition` holds. They
    /// give up rather than risk a deadlock, unless `is_single` says that the range is one row.
    fn batch(
        &self,
        table: &str,
        set: &str,
        range: &str,
        condition: &str,
        _is_single: bool,
    ) -> String {
        format!("UPDATE {table} SET {set} WHERE {range} AND {condition}")
    }

    /// Returns an expression in a form that an `UPDATE` accepts.
    fn in_update(&self, sql: &str) -> String {
        sql.to_owned()
    }

    /// Returns the statement that makes a new table of ours commit together with other servers.
    fn register(&self, _table: &str) -> Option<String> {
        None
    }

    /// Returns the statements that insert rows with given values in `id`, which a counter then skips.
    fn insert_with_ids(
        &self,
        table: &TableName,
        _id: &Column,
        columns: &str,
        rows: &str,
    ) -> String {
        format!("INSERT INTO {} ({columns}) VALUES {rows}", self.table(table))
    }

    /// Whether the server sets `on_update` columns, unless an update assigns them.
    fn touches_rows(&self) -> bool {
        false
    }

    /// Whether a write blocks all other writers of the database.
    fn has_one_writer(&self) -> bool {
        false
    }

    /// Returns the statements that create a trigger, or replace it.
    fn create(&self, trigger: &Trigger<'_>) -> String;

    /// Returns the statements that remove a trigger if it exists.
    fn remove(&self, name: &str, table: &TableName) -> String;

    /// Returns a query that has a row if a trigger of ours is known to work.
    fn working_trigger(&self, name: &str, table: &TableName) -> String;

    /// Returns the probes for a trigger that isn't known to work, each with the meaning of its
    /// errors. Without probes, the trigger is lost.
    fn trigger_probes(
        &self,
        _name: &str,
        _table: &TableName,
        _column: &str,
    ) -> Vec<(Probe, Health)> {
        Vec::new()
    }

    /// Returns a query that has a row if a view stands in for a table.
    fn working_view(&self, _table: &TableName, view: &TableName) -> String {
        self.exists(view)
    }

    /// Returns the probe for a right. Any other error than its own means that the right is missing.
    fn right_probe(&self, _right: Right, _table: &TableName) -> Option<Probe> {
        None
    }

    /// Returns a query for unmanaged objects that use a table, which is to be called
    /// `next_name`. Its columns are the kind, the name, the tie and the text of an object.
    fn unmanaged_objects(&self, table: &TableName, next_name: &str) -> String;

    /// Returns a query for the unmanaged triggers that an update of a table may run: the name, and
    /// a definition that has the events before its first `ON`.
    fn triggers(&self, table: &TableName) -> String;

    /// Returns a query for the kind and the name of each object whose code the account can't read.
    fn hidden_code(&self) -> Option<&'static str> {
        None
    }

    /// Returns a query for the account's grants, if the catalogue hides objects without them.
    fn grants(&self) -> Option<&'static str> {
        None
    }

    /// Returns the statement that tells triggers that a backfill makes the updates after it.
    fn mark_backfill(&self) -> &'static str {
        ""
    }

    /// Returns the way in which a trigger can skip the updates of a backfill.
    fn skip_backfill(&self) -> &'static str {
        "limit it with `UPDATE OF` to the other columns"
    }

    /// Returns a query for the rough number of a table's rows.
    fn estimate(&self, table: &TableName) -> String {
        format!("SELECT count(*) FROM {}", self.table(table))
    }

    /// Returns a query for the level, code and text of the last query's warnings. It is needed where
    /// a query only warns of a value that would fail a write.
    fn warnings(&self) -> Option<&'static str> {
        None
    }

    /// Returns the condition that a value is no UUID in its stored form, or fails for its type.
    fn is_no_uuid(&self, value: &str) -> String {
        format!("length({value}) <> 16")
    }

    /// Returns the clause that gives an optional column its final `definition`.
    fn redefine(&self, _column: &Column, _definition: &str) -> Option<String> {
        None
    }

    /// Whether a column without `NULL` becomes required by a scan that blocks nothing, not a copy.
    fn requires_in_place(&self) -> bool {
        false
    }

    /// Returns the statements that give a filled column its statistics, and the grants of its twin.
    fn after_fill(&self, _table: &TableName, _column: &str, _twin: Option<&str>) -> Option<String> {
        None
    }

    /// Returns an expression for milliseconds since 1970 as `2030-01-31 12:00:00`, in UTC.
    fn utc(&self, milliseconds: &str) -> String;

    /// Returns an expression for the name of the account.
    fn account(&self) -> &'static str;

    /// Returns the statement that makes a table available under a second name.
    fn alias(&self, table: &Table, view: &TableName) -> String {
        format!(
            "CREATE OR REPLACE VIEW {} AS SELECT * FROM {}",
            self.table(view),
            self.table(&table.full_name())
        )
    }

    /// Returns the statements that give a table the name of its view in one step. The view is
    /// dropped, or left under the name `spare`.
    fn replace_alias(&self, table: &TableName, view: &TableName, _spare: &TableName) -> String {
        let table = self.table(table);
        let name = self.identifier(&view.name);
        format!("DROP VIEW IF EXISTS {}; ALTER TABLE {table} RENAME TO {name}", self.table(view))
    }
}
