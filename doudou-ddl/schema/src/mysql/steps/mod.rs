//! Decides how each statement of a plan runs: under which locks, and with which key checks.
//!
//! This needs no server. A connection keeps the result, `diff::live` refines it by trials, and
//! `apply` follows it.

pub(crate) mod foreign_keys;
pub(crate) mod loss;
pub(crate) mod trials;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use self::foreign_keys::{KeyChecks, added_keys, changed_keys};
use self::loss::is_lossy;
use crate::mysql::diff::{Method, Spellings};
use crate::mysql::model::{ColumnType, ForeignKey, Schema, Server, Table, same_name};
use crate::mysql::sql::identifier;
use crate::plan::{Change, Cost, Effect, Object, Plan, Statement, TableLock, Work};

/// The way in which a statement runs.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub(crate) cost: Cost,
    /// The method that the rules predict, or that a trial has shown.
    pub(crate) method: Method,
    /// The `ALGORITHM` and `LOCK` that hold the server to the cost, once that is measured.
    pub(crate) algorithm: Option<&'static str>,
    /// Whether it copies the table whatever a trial shows, to check a foreign key or to cut values.
    pub(crate) must_copy: bool,
    pub(crate) key_checks: KeyChecks,
    /// Whether it runs under [`Steps::lock`].
    pub(crate) is_locked: bool,
}

/// An existing table that a plan alters.
#[derive(Debug)]
pub(crate) struct Altered {
    /// Its canonical form before the plan.
    pub(crate) old: Table,
    pub(crate) new: Table,
    /// Its definition as the server shows it.
    pub(crate) stored: Table,
    /// Its columns on either side of a foreign key.
    pub(crate) key_columns: Vec<String>,
    pub(crate) statements: Vec<Statement>,
}

/// The steps of a plan.
#[derive(Debug, Clone, Default)]
pub(crate) struct Steps {
    pub(crate) by_sql: HashMap<String, Step>,
    /// By their names in the statements.
    pub(crate) altered: BTreeMap<String, Arc<Altered>>,
    /// The `LOCK TABLES` that keeps other sessions out while a foreign key is missing.
    pub(crate) lock: String,
    /// The quoted names of the tables in `lock`.
    pub(crate) locked: BTreeSet<String>,
}

/// The canonical forms of a table that a plan creates or changes.
struct Forms {
    /// The form before the plan. `None` for a new table.
    old: Option<Table>,
    new: Table,
}

/// The tables that a plan creates or changes, by their new names.
type Tables = BTreeMap<String, Forms>;

impl Steps {
    /// `changed` are the declared tables that the plan creates or changes.
    pub(crate) fn new(
        plan: &Plan,
        changed: &[Table],
        actual: &Schema,
        server: &Server,
        spellings: &Spellings<'_>,
    ) -> Self {
        let existing = actual.matcher(server);
        let tables = changed
            .iter()
            .map(|table| {
                let old = existing(table).map(|old| spellings.canonical(old));
                let new = spellings.canonical(table);
                (new.name.clone(), Forms { old, new })
            })
            .collect::<Tables>();
        let locked_range = while_keys_are_missing(plan, &tables);

        let mut locked = BTreeSet::new();
        let mut by_sql = HashMap::new();
        let mut alters = HashMap::<_, Vec<_>>::new();
        // After a copy, the values on the two sides of a dropped key may no longer match.
        let mut has_copied = false;
        for (number, statement) in plan.statements.iter().enumerate() {
            let table = tables.get(&statement.table);
            let mut step = Step {
                cost: Cost::plain(None, Work::None, None),
                method: Method::Definition,
                algorithm: None,
                must_copy: false,
                key_checks: KeyChecks::On,
                is_locked: locked_range.contains(&number),
            };
            if step.is_locked {
                locked.insert(identifier(&statement.table));
                if let Some(Forms { new, .. }) = table {
                    locked.extend(added_keys(statement, new).map(foreign_keys::parent));
                }
            }

            match table {
                Some(Forms { old: Some(old), new }) if statement.effect() == Effect::Alter => {
                    step.alter(statement, [old, new], server, has_copied);
                    has_copied |= step.is_locked
                        && step.method == Method::Copy
                        && !statement
                            .changes
                            .iter()
                            .all(|change| widens_integer(change, [old, new]));
                    alters.entry(&statement.table).or_default().push(statement.clone());
                }
                Some(Forms { old: None, new })
                    if statement.alter && added_keys(statement, new).next().is_some() =>
                {
                    // The table is new, so this copy blocks no other session.
                    step.cost = Cost::plain(None, Work::Rewrite, None);
                }
                _ => {}
            }
            by_sql.insert(statement.sql.clone(), step);
        }

        let mut key_columns = key_columns_by_table(actual);
        let altered = tables.into_iter().filter_map(|(name, Forms { old, new })| {
            let statements = alters.remove(&name)?;
            let stored = existing(&new)?.clone();
            let key_columns = key_columns.remove(&stored.name).unwrap_or_default();
            Some((name, Arc::new(Altered { old: old?, new, stored, key_columns, statements })))
        });
        Self { by_sql, altered: altered.collect(), lock: lock_tables(locked.clone()), locked }
    }

    /// Notes that Galera runs each change of an existing table while all writes wait.
    pub(crate) fn block_cluster(&mut self) {
        let statements = self.altered.values().flat_map(|table| &table.statements);
        for statement in statements.filter(|statement| statement.alter) {
            if let Some(step) = self.by_sql.get_mut(&statement.sql) {
                step.cost.blocks_cluster = true;
                step.set_method(statement, step.method, true);
            }
        }
    }

    pub(crate) fn of(&self, statement: &Statement) -> Option<&Step> {
        self.by_sql.get(&statement.sql)
    }

    /// Returns the other tables that are locked while a statement runs.
    pub(crate) fn locked_with(&self, statement: &Statement) -> Vec<String> {
        let own = identifier(&statement.table);
        let others = self.locked.iter().filter(|name| self.is_locked(statement) && **name != own);
        others.cloned().collect()
    }

    pub(crate) fn is_locked(&self, statement: &Statement) -> bool {
        self.of(statement).is_some_and(|step| step.is_locked)
    }
}

impl Step {
    /// Completes the step of an existing table. `has_copied` says that an earlier statement under the
    /// lock has copied a table, which may have changed its values.
    fn alter(
        &mut self,
        statement: &Statement,
        [old, new]: [&Table; 2],
        server: &Server,
        has_copied: bool,
    ) {
        let method = if is_lossy(statement) {
            Method::Copy
        } else {
            Method::of(&statement.changes, [old, new], server)
        };

        // The server checks new keys itself if it copies the table anyway, or if the values may have
        // changed since the old keys were dropped.
        let adds_keys = added_keys(statement, new).next().is_some();
        let may_have_other_values = self.is_locked
            && has_copied
            && !added_keys(statement, new).all(|key| foreign_keys::is_renamed(statement, key));
        let server_checks_keys = adds_keys && (method == Method::Copy || may_have_other_values);
        if !server_checks_keys {
            self.key_checks = KeyChecks::choose(statement, [old, new], self.is_locked);
        }

        self.must_copy =
            is_lossy(statement) || adds_keys && matches!(self.key_checks, KeyChecks::On);
        self.set_method(statement, method, true);
    }

    /// Sets the cost. `method` is that of the statement without its foreign keys.
    pub(crate) fn set_method(
        &mut self,
        statement: &Statement,
        mut method: Method,
        is_estimate: bool,
    ) {
        if self.must_copy {
            method = Method::Copy;
        }
        self.method = method;

        // The cost includes the validation of the keys, which reads all rows.
        if matches!(self.key_checks, KeyChecks::Afterwards(_)) {
            method = method.max(Method::Scan);
        }
        let work = match method {
            Method::Definition => Work::None,
            Method::Scan | Method::BlockingScan => Work::Scan,
            Method::Rebuild | Method::Copy => Work::Rewrite,
        };
        let mut lock = match method {
            _ if self.is_locked || is_lossy(statement) => Some(TableLock::AccessExclusive),
            Method::Definition => None,
            Method::Scan | Method::Rebuild => Some(TableLock::ShareUpdateExclusive),
            Method::BlockingScan | Method::Copy => Some(TableLock::Share),
        };
        let blocks_cluster = self.cost.blocks_cluster;
        if blocks_cluster {
            lock = lock.max(Some(TableLock::Share));
        }
        self.cost = Cost { is_estimate, blocks_cluster, ..Cost::plain(lock, work, None) };
    }
}

/// Returns the columns of each table that are on either side of a foreign key.
fn key_columns_by_table(schema: &Schema) -> BTreeMap<&String, Vec<String>> {
    let mut columns = BTreeMap::<_, Vec<String>>::new();
    for table in &schema.tables {
        for key in &table.foreign_keys {
            columns.entry(&table.name).or_default().extend_from_slice(&key.columns);
            columns.entry(&key.table).or_default().extend_from_slice(&key.references);
        }
    }
    columns
}

/// Whether a change leaves every number in a column as it is.
fn widens_integer(change: &Change, tables: [&Table; 2]) -> bool {
    let Object::Column(name) = change.object() else { return false };
    let [Some(old), Some(new)] = tables.map(|table| table.column(name)) else { return false };
    change.at_stake.is_none()
        && old.auto_increment == new.auto_increment
        && [old, new].iter().all(|column| {
            matches!(column.ty, ColumnType::Integer { .. }) && column.generated.is_none()
        })
}

/// Returns the statement that keeps other sessions away from the quoted tables.
pub(crate) fn lock_tables(names: BTreeSet<String>) -> String {
    format!("LOCK TABLES {} WRITE", names.into_iter().collect::<Vec<_>>().join(" WRITE, "))
}

/// Returns the positions of the statements from the first drop of a foreign key that is added again
/// to the last such addition. The range is empty if there is no such key.
fn while_keys_are_missing(plan: &Plan, tables: &Tables) -> Range<usize> {
    // The position and the name of each drop so far, by table.
    let mut drops = HashMap::<_, Vec<_>>::new();
    let mut range = plan.statements.len()..0;
    for (number, statement) in plan.statements.iter().enumerate() {
        let Some(Forms { old: Some(old), new }) = tables.get(&statement.table) else { continue };
        let earlier = drops.entry(&statement.table).or_default();
        for key in added_keys(statement, new) {
            for &(dropped_at, name) in earlier.iter() {
                let is_added_again = same_name(name, &key.name)
                    || old.foreign_key(name).is_none_or(|former| has_columns_of(key, former, new));
                if is_added_again {
                    range = range.start.min(dropped_at)..number + 1;
                }
            }
        }
        let dropped = changed_keys(statement).filter(|(_, is_dropped)| *is_dropped);
        earlier.extend(dropped.map(|(name, _)| (number, name)));
    }
    range
}

/// Whether a key of `table` has all columns of a former key, which may have had other names.
fn has_columns_of(key: &ForeignKey, former: &ForeignKey, table: &Table) -> bool {
    former.columns.iter().all(|old| {
        let columns = key.columns.iter().filter_map(|name| table.column(name));
        let mut names = columns.flat_map(|column| column.renamed_from.iter().chain([&column.name]));
        names.any(|name| same_name(name, old))
    })
}
