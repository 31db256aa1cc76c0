//! Checks the rules that a trial with temporary tables can't: constraints, kept partitions and
//! server policies.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_connect::mysql::session::Policy;

use super::foreign_keys::{
    checked_column_problem, column_problem, generated_column_problem, lost_index_problem,
    storage_problem, uniqueness_problem, uses,
};
use crate::mysql::inspect::{Inspected, literals};
use crate::mysql::model::{Column, DefaultValue, ForeignKey, IndexKind, Schema, Server, Table};
use crate::mysql::normalise::{canonical, partitioning_problems};
use crate::mysql::sql::create_table;
use crate::plan::{Change, Conflict, Effect, Object, Plan, Sign};

/// Returns the reasons why the server would reject a statement of the plan.
pub(crate) fn check(
    plan: &Plan,
    declared: &Schema,
    inspected: &Inspected,
    server: &Server,
    policy: Policy,
) -> Vec<Conflict> {
    let tables = resulting_tables(plan, declared, &inspected.schema, server);
    let preflight = Preflight::new(plan, &tables, inspected, server, policy);
    let mut conflicts = Vec::new();

    let find_existing = inspected.schema.matcher(server);
    for table in &declared.tables {
        if preflight.changed.has_table(&server.table_key(&table.name))
            && let Some(old) = find_existing(table)
        {
            conflicts.extend(garbled_text(table, old, server));
        }
    }

    // An unchanged table is checked too, since a change of its parent may break its foreign keys.
    for (name, table) in &tables {
        for message in preflight.problems(name, table) {
            conflicts.push(Conflict { table: name.clone(), message });
        }
    }
    conflicts
}

/// The tables that a plan changes, with the objects that it adds or modifies in each.
struct ChangedObjects<'a>(HashMap<String, BTreeSet<Object<&'a str>>>);

impl<'a> ChangedObjects<'a> {
    fn of(plan: &'a Plan, server: &Server) -> Self {
        let mut by_table: HashMap<String, BTreeSet<Object<&'a str>>> = HashMap::new();
        for statement in &plan.statements {
            let objects = by_table.entry(server.table_key(&statement.table)).or_default();
            // Without renames and drops, `Object::Table` means that the table is new.
            if statement.effect() == Effect::Rename {
                continue;
            }
            let changes = statement.changes.iter().filter(|change| change.sign() != Sign::Remove);
            objects.extend(changes.map(Change::object));
        }
        Self(by_table)
    }

    /// Whether the plan has any statement on the table.
    fn has_table(&self, table: &str) -> bool {
        self.0.contains_key(table)
    }

    /// Whether the plan adds or modifies this object of the table.
    fn has(&self, table: &str, object: Object<&str>) -> bool {
        let Some(objects) = self.0.get(table) else { return false };
        objects.contains(&object)
    }

    /// Whether the plan changes the table's engine or partitions, which may rule out foreign keys.
    fn has_storage(&self, table: &str) -> bool {
        self.has(table, Object::Engine) || self.has(table, Object::Partitions)
    }
}

/// The database before and after a plan. Tables are named as [`Server::table_key`] spells them.
struct Preflight<'a> {
    /// The canonical tables after the plan.
    tables: &'a BTreeMap<String, Table>,
    /// The present definition of each of those tables that exists already, by its future name.
    existing: HashMap<&'a str, &'a Table>,
    /// The tables that exist, but are missing from `tables` because the model can't express them.
    unreadable: BTreeSet<String>,
    changed: ChangedObjects<'a>,
    /// Empty if tables may share the names of foreign keys.
    key_owners: Owners<'a>,
    /// Empty if tables may share the names of checks.
    check_owners: Owners<'a>,
    server: &'a Server,
    policy: Policy,
}

impl<'a> Preflight<'a> {
    fn new(
        plan: &'a Plan,
        tables: &'a BTreeMap<String, Table>,
        inspected: &'a Inspected,
        server: &'a Server,
        policy: Policy,
    ) -> Self {
        let find_existing = inspected.schema.matcher(server);
        let mut existing = HashMap::new();
        for (name, table) in tables {
            if let Some(old) = find_existing(table) {
                existing.insert(name.as_str(), old);
            }
        }
        let unreadable =
            inspected.inexpressible.iter().map(|kept| server.table_key(&kept.table)).collect();

        // MariaDB scopes check names to their table, and from 12.1 on foreign key names too.
        let key_owners = if server.mariadb(12, 1, 0) {
            Owners::new()
        } else {
            owners(tables, |table| table.foreign_keys.iter().map(|key| &key.name).collect())
        };
        let check_owners = if server.is_mariadb() {
            Owners::new()
        } else {
            owners(tables, |table| {
                table.checks.iter().filter_map(|check| check.name.as_ref()).collect()
            })
        };

        let changed = ChangedObjects::of(plan, server);
        Self { tables, existing, unreadable, changed, key_owners, check_owners, server, policy }
    }

    /// Returns the reasons why the server would reject one of [`tables`](Self::tables).
    fn problems(&self, name: &str, table: &Table) -> Vec<String> {
        let mut problems = Vec::new();

        let is_new = self.changed.has(name, Object::Table);
        if let Some(variable) = self.policy.primary_key
            && is_new
            && lacks_primary_key(table, self.server)
        {
            problems
                .push(format!("the server requires a primary key ({variable}): add `#[dd(pk)]`"));
        }

        if self.changed.has_table(name) {
            problems.extend(self.changed_table_problems(name, table));
        }

        for key in &table.foreign_keys {
            let object = Object::ForeignKey(key.name.as_str());
            let problem = if is_new || self.changed.has(name, object) {
                self.added_key_problem(name, table, key)
            } else {
                self.kept_key_problem(name, table, key)
            };
            if let Some(problem) = problem {
                problems.push(format!("{object}: {problem}"));
            }
        }
        problems
    }

    /// Returns the problems with the checks, partitions and new columns of a changed table.
    fn changed_table_problems(&self, name: &str, table: &Table) -> Vec<String> {
        let mut problems = Vec::new();
        for check in table.checks.iter().filter_map(|check| check.name.as_ref()) {
            if let Some(other) = other_owner(&self.check_owners, check, name) {
                problems.push(format!(
                    "check `{check}`: `{other}` has a check with this name: choose another name"
                ));
            }
        }

        problems.extend(kept_partition_problems(table, self.server));

        if self.policy.deterministic_defaults
            && let Some(old) = self.existing.get(name)
        {
            problems.extend(table.columns.iter().filter_map(|column| default_problem(column, old)));
        }
        problems
    }

    /// Returns the first reason why the server would reject a foreign key that the plan adds.
    fn added_key_problem(&self, name: &str, table: &Table, key: &ForeignKey) -> Option<String> {
        let problem = self
            .reference_problem(table, key)
            .or_else(|| checked_column_problem(table, key, self.server))
            .or_else(|| generated_column_problem(table, key, self.server));
        if problem.is_some() {
            return problem;
        }

        let other = other_owner(&self.key_owners, &key.name, name)?;
        Some(format!("`{other}` has a foreign key with this name: choose another name"))
    }

    /// Returns the reason why a new foreign key can't connect `table` with its parent.
    fn reference_problem(&self, table: &Table, key: &ForeignKey) -> Option<String> {
        if self.has_unknown_parent(key) {
            return storage_problem(table);
        }
        let Some(parent) = self.tables.get(&key.table) else { return Some(missing_parent(key)) };

        let problem = storage_problem(table)
            .or_else(|| storage_problem(parent))
            .or_else(|| column_problem(table, key, parent));
        if problem.is_none() && self.policy.unique_references {
            return uniqueness_problem(key, parent);
        }
        problem
    }

    /// Returns the first reason why a foreign key that stays prevents a change of its parent or of
    /// its own table.
    fn kept_key_problem(&self, name: &str, table: &Table, key: &ForeignKey) -> Option<String> {
        self.parent_storage_problem(table, key)
            .or_else(|| self.changed_parent_problem(table, key))
            .or_else(|| self.new_check_problem(name, table, key))
    }

    /// Returns the reason why a foreign key prevents a new engine or partitioning of its parent.
    fn parent_storage_problem(&self, table: &Table, key: &ForeignKey) -> Option<String> {
        if !self.changed.has_storage(&key.table) {
            return None;
        }
        if self.has_unknown_parent(key) {
            return storage_problem(table);
        }
        match self.tables.get(&key.table) {
            Some(parent) => storage_problem(parent),
            None => Some(missing_parent(key)),
        }
    }

    /// Returns the reason why a foreign key doesn't fit a parent that the plan alters or creates.
    fn changed_parent_problem(&self, table: &Table, key: &ForeignKey) -> Option<String> {
        if key.database.is_some() || !self.changed.has_table(&key.table) {
            return None;
        }
        let parent = self.tables.get(&key.table)?;
        match self.existing.get(key.table.as_str()) {
            Some(old) => lost_index_problem(key, old, parent, self.policy),
            None => column_problem(table, key, parent),
        }
    }

    /// Returns the reason why a foreign key prevents a check that the plan adds to its table. If the
    /// existing table has such a check already, the server has accepted it.
    fn new_check_problem(&self, name: &str, table: &Table, key: &ForeignKey) -> Option<String> {
        if !self.changed.has_table(name) {
            return None;
        }
        let old = self.existing.get(name)?;
        if checked_column_problem(old, key, self.server).is_some() {
            return None;
        }
        checked_column_problem(table, key, self.server)
    }

    /// Whether the parent of a foreign key can't be checked, because it is in another database or
    /// the model can't express it.
    fn has_unknown_parent(&self, key: &ForeignKey) -> bool {
        key.database.is_some() || self.unreadable.contains(&key.table)
    }
}

/// Returns the message for a foreign key whose parent doesn't exist.
fn missing_parent(key: &ForeignKey) -> String {
    format!("the table `{}` does not exist: create it, or remove the key", key.table)
}

/// Finds a text such as `_gbk'??'`. A struct is UTF-8, so the server would store another text.
fn garbled_text(table: &Table, old: &Table, server: &Server) -> Option<Conflict> {
    let create = create_table(table, false, server);
    let charset = literals::garbled_charset(&create, &create_table(old, false, server))?;
    let message = format!(
        "the text after `_{charset}` in an expression would be garbled: write the right text \
         without `_{charset}`, or read it from the table with `sync --reverse`"
    );
    Some(Conflict { table: table.name.clone(), message })
}

/// Returns the canonical tables of the database after the plan has run, by name.
fn resulting_tables(
    plan: &Plan,
    declared: &Schema,
    actual: &Schema,
    server: &Server,
) -> BTreeMap<String, Table> {
    let by_name = |table: &Table| (server.table_key(&table.name), canonical(table, server));
    let mut tables: BTreeMap<_, _> = actual.tables.iter().map(by_name).collect();
    for statement in plan.statements.iter().filter(|statement| statement.effect() == Effect::Drop) {
        tables.remove(&server.table_key(&statement.table));
    }

    // Each declared table takes the place of its existing one. They are inserted only at the end,
    // because one may have the old name of another.
    let mut desired: Vec<_> = declared.tables.iter().map(by_name).collect();
    for (name, table) in &mut desired {
        let old = tables.remove(name).or_else(|| tables.remove(table.renamed_from.as_ref()?));
        // A struct without `partition_by` keeps the existing partitions.
        if table.partitioning.is_none()
            && let Some(old) = old
        {
            table.partitioning = old.partitioning;
        }
    }
    tables.extend(desired);
    tables
}

/// The tables that use each lower-case constraint name.
type Owners<'a> = BTreeMap<String, Vec<&'a str>>;

/// Maps each constraint name to the tables that use it. `names` returns those of one table.
fn owners(tables: &BTreeMap<String, Table>, names: fn(&Table) -> Vec<&String>) -> Owners<'_> {
    let mut owners = Owners::new();
    for (owner, table) in tables {
        for name in names(table) {
            owners.entry(name.to_lowercase()).or_default().push(owner);
        }
    }
    owners
}

/// Returns a table other than `table` that has a constraint of this name.
fn other_owner<'a>(owners: &Owners<'a>, constraint: &str, table: &str) -> Option<&'a str> {
    owners.get(&constraint.to_lowercase())?.iter().copied().find(|other| *other != table)
}

/// Checks partitions that the struct doesn't declare. Declared ones have been checked already.
fn kept_partition_problems(table: &Table, server: &Server) -> Vec<String> {
    let Some(clause) = &table.partitioning else { return Vec::new() };
    // MariaDB renames a column in the partitioning too.
    let mut renamed = table.columns.iter().filter_map(|column| column.renamed_from.as_ref());
    if server.is_mariadb() && renamed.any(|name| uses(clause, name)) {
        return Vec::new();
    }
    let advice =
        "the table's partitions are kept unless `partition_by` replaces them (\"\" for none)";
    partitioning_problems(table, server)
        .iter()
        .map(|problem| format!("{problem}; {advice}"))
        .collect()
}

/// Returns the reason why MySQL's binary log forbids adding `column` to the table `old`.
fn default_problem(column: &Column, old: &Table) -> Option<String> {
    let Some(DefaultValue::Expression(sql)) = &column.default else { return None };
    let exists =
        column.renamed_from.iter().chain([&column.name]).any(|name| old.column(name).is_some());
    if exists {
        return None;
    }

    let nondeterministic_calls = ["uuid()", "uuid_short()", "rand(", "random_bytes(", "sysdate("];
    if !nondeterministic_calls.iter().any(|call| sql.contains(call)) {
        return None;
    }
    Some(format!(
        "column `{}`: MySQL's binary log can't replicate this default for existing rows: add \
         the column as an `Option` without a default first, fill it, then add the rest",
        column.name
    ))
}

/// Whether a server that requires primary keys would reject the table.
fn lacks_primary_key(table: &Table, server: &Server) -> bool {
    if table.primary_key.is_some() {
        return false;
    }
    if !server.is_mariadb() {
        return true;
    }

    // MariaDB's rule applies to InnoDB only, and accepts a unique index without NULLs.
    let is_innodb = table.options.engine.as_deref() == Some("InnoDB");
    let is_required = |name: &str| table.column(name).is_some_and(|column| !column.nullable);
    let has_unique_key = table
        .indexes
        .iter()
        .any(|index| index.kind == IndexKind::Unique && index.columns().all(is_required));
    is_innodb && !has_unique_key
}
