//! Checks the rules that a trial with temporary tables can't: constraints, kept partitions and
//! server policies.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_connect::mysql::session::Policy;

use super::foreign_keys::{
    checked_column_problem, column_problem, generated_column_problem, lost_index_problem,
    storage_problem, uniqueness_problem, uses,
};
use crate::mysql::inspect::{Inspected, literals};
use crate::mysql::model::{Column, DefaultValue, IndexKind, Schema, Server, Table};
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
    // The tables that the plan changes, with the objects that it adds or modifies in each.
    let mut changed: HashMap<String, BTreeSet<Object<&str>>> = HashMap::new();
    for statement in &plan.statements {
        let objects = changed.entry(server.table_key(&statement.table)).or_default();
        let renames = statement.effect() == Effect::Rename;
        let changes =
            statement.changes.iter().filter(|change| change.sign() != Sign::Remove && !renames);
        objects.extend(changes.map(Change::object));
    }
    let changes =
        |table: &str, object| changed.get(table).is_some_and(|objects| objects.contains(&object));
    let changes_storage =
        |table: &str| changes(table, Object::Engine) || changes(table, Object::Partitions);
    let unreadable: BTreeSet<_> =
        inspected.inexpressible.iter().map(|kept| server.table_key(&kept.table)).collect();

    // MariaDB scopes check names to their table, and from 12.1 on foreign key names too.
    let key_owners = owners(&tables, !server.mariadb(12, 1, 0), |table| {
        table.foreign_keys.iter().map(|key| &key.name).collect()
    });
    let check_owners = owners(&tables, !server.is_mariadb(), |table| {
        table.checks.iter().filter_map(|check| check.name.as_ref()).collect()
    });
    let existing = inspected.schema.matcher(server);

    let is_altered = |table: &&Table| changed.contains_key(&server.table_key(&table.name));
    let altered = declared.tables.iter().filter(is_altered);
    let mut conflicts: Vec<_> =
        altered.filter_map(|table| garbled_text(table, existing(table)?, server)).collect();
    for (name, table) in &tables {
        let mut report = |message| conflicts.push(Conflict { table: name.clone(), message });
        let is_new = changes(name, Object::Table);
        if let Some(variable) = policy.primary_key
            && is_new
            && lacks_primary_key(table, server)
        {
            report(format!("the server requires a primary key ({variable}): add `#[dd(pk)]`"));
        }
        if changed.contains_key(name) {
            for check in table.checks.iter().filter_map(|check| check.name.as_ref()) {
                if let Some(other) = other_owner(&check_owners, check, name) {
                    report(format!(
                        "check `{check}`: `{other}` has a check with this name: choose another name"
                    ));
                }
            }
            kept_partition_problems(table, server).into_iter().for_each(&mut report);
            if let Some(old) = existing(table).filter(|_| policy.deterministic_defaults) {
                table
                    .columns
                    .iter()
                    .filter_map(|column| default_problem(column, old))
                    .for_each(&mut report);
            }
        }
        for key in &table.foreign_keys {
            let object = Object::ForeignKey(&*key.name);
            let is_added = is_new || changes(name, object);
            let problem = match tables.get(&key.table) {
                _ if !is_added && !changes_storage(&key.table) => None,
                _ if key.database.is_some() || unreadable.contains(&key.table) => {
                    storage_problem(table)
                }
                None => Some(format!(
                    "the table `{}` does not exist: create it, or remove the key",
                    key.table
                )),
                Some(parent) if !is_added => storage_problem(parent),
                Some(parent) => storage_problem(table)
                    .or_else(|| storage_problem(parent))
                    .or_else(|| column_problem(table, key, parent))
                    .or_else(|| {
                        uniqueness_problem(key, parent).filter(|_| policy.unique_references)
                    }),
            };
            let problem = problem.or_else(|| {
                let is_changed = key.database.is_none() && changed.contains_key(&key.table);
                let parent = tables.get(&key.table).filter(|_| is_changed && !is_added)?;
                match existing(parent) {
                    Some(old) => lost_index_problem(key, old, parent, policy),
                    None => column_problem(table, key, parent),
                }
            });
            let problem = problem.or_else(|| {
                let gains_check = changed.contains_key(name)
                    && existing(table)
                        .is_some_and(|old| checked_column_problem(old, key, server).is_none());
                checked_column_problem(table, key, server).filter(|_| is_added || gains_check)
            });
            let problem = problem
                .or_else(|| generated_column_problem(table, key, server).filter(|_| is_added));
            let problem = problem.or_else(|| {
                let other = other_owner(&key_owners, &key.name, name).filter(|_| is_added)?;
                Some(format!("`{other}` has a foreign key with this name: choose another name"))
            });
            if let Some(problem) = problem {
                report(format!("{object}: {problem}"));
            }
        }
    }
    conflicts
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
        tables.remove(&statement.table);
    }
    let mut declared: Vec<_> = declared.tables.iter().map(by_name).collect();
    for (name, table) in &mut declared {
        let old = tables.remove(name).or_else(|| tables.remove(table.renamed_from.as_ref()?));
        table.partitioning = table.partitioning.take().or_else(|| old?.partitioning);
    }
    tables.extend(declared);
    tables
}

/// The tables that use each lower-case constraint name.
type Owners<'a> = BTreeMap<String, Vec<&'a str>>;

/// Maps each constraint name to the tables that use it. The map is empty if `unique` is false,
/// which means that tables may share such names.
fn owners(
    tables: &BTreeMap<String, Table>,
    unique: bool,
    names: fn(&Table) -> Vec<&String>,
) -> Owners<'_> {
    let mut owners = Owners::new();
    for (owner, table) in tables.iter().filter(|_| unique) {
        for name in names(table) {
            owners.entry(name.to_lowercase()).or_default().push(owner);
        }
    }
    owners
}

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
    let calls = ["uuid()", "uuid_short()", "rand(", "random_bytes(", "sysdate("];
    (!exists && calls.iter().any(|call| sql.contains(call))).then(|| {
        format!(
            "column `{}`: MySQL's binary log can't replicate this default for existing rows: add \
             the column as an `Option` without a default first, fill it, then add the rest",
            column.name
        )
    })
}

fn lacks_primary_key(table: &Table, server: &Server) -> bool {
    let is_required = |name| table.column(name).is_some_and(|column| !column.nullable);
    // MariaDB's rule applies to InnoDB only, and accepts a unique index without NULLs.
    let exempt = table.options.engine.as_deref() != Some("InnoDB")
        || table
            .indexes
            .iter()
            .any(|index| index.kind == IndexKind::Unique && index.columns().all(is_required));
    table.primary_key.is_none() && !(server.is_mariadb() && exempt)
}
