//! Compares declared tables with the catalog.

use std::collections::{BTreeMap, BTreeSet};

use super::catalog::{Actual, Catalog};
use super::convert::{convert, zero};
use super::error::{Error, conflict};
use super::tokens::{clauses, identifier, string, tokens};
use super::{undeclared, write};
use crate::diff::renames::in_cycles;
use crate::diff::undeclared::is_dropped;
use crate::model::{Column, Index, IndexKind, Schema, Table};
use crate::{Allow, AtStake, Change, Kept, Options, Plan, Risk, Sign, Statement};

/// Name of a table while it is rebuilt.
const SCRATCH: &str = "doudou_rebuild";

fn change(sign: Sign, object: impl Into<String>, reason: impl Into<String>, risk: Risk) -> Change {
    Change { sign, object: object.into(), reason: reason.into(), risk, allow: None, at_stake: None }
}

fn rows_where(table: &str, condition: &str, what: &str) -> Option<AtStake> {
    let query = format!("SELECT count(*) FROM {} WHERE {condition}", identifier(table));
    Some(AtStake { query, what: what.to_owned(), rows: None })
}

fn statement(table: &str, steps: &[String], changes: Vec<Change>) -> Statement {
    let (table, sql) = (table.to_owned(), steps.join(";\n"));
    Statement { table, sql, changes, alter: false, instant: false, estimate: None }
}

/// Returns a pending rename: one whose old name exists and whose new name is unused.
pub(super) fn next_rename(desired: &Schema, catalog: &Catalog) -> Option<Statement> {
    let find = |name: &str| catalog.get(&name.to_ascii_lowercase());
    desired.tables.iter().find_map(|table| {
        let name = identifier(&table.name);
        let rename = |sql: String, object: String, old: &str| {
            let change = change(Sign::Change, object, format!("renamed from `{old}`"), Risk::Safe);
            Some(statement(&table.name, &[sql], vec![change]))
        };
        let Some(actual) = find(&table.name) else {
            let old = &find(table.renamed_from.as_ref()?)?.name;
            let sql = format!("ALTER TABLE {} RENAME TO {name}", identifier(old));
            return rename(sql, "table".to_owned(), old);
        };
        let mut missing = table.columns.iter().filter(|it| actual.position(&it.name).is_none());
        missing.find_map(|column| {
            let old = column.renamed_from.as_ref().filter(|old| actual.position(old).is_some())?;
            let (from, to) = (identifier(old), identifier(&column.name));
            let sql = format!("ALTER TABLE {name} RENAME COLUMN {from} TO {to}");
            rename(sql, format!("column `{}`", column.name), old)
        })
    })
}

/// Rejects names that trade places: the database does not show whether the trade has happened.
pub(super) fn reject_rename_cycles(desired: &Schema) -> Result<(), Error> {
    fn cycle<'a>(names: impl Iterator<Item = (&'a String, &'a Option<String>)>) -> Option<String> {
        let renames = names.filter_map(|(new, old)| {
            Some((new.to_ascii_lowercase(), old.as_ref()?.to_ascii_lowercase()))
        });
        in_cycles(renames.filter(|(new, old)| new != old).collect()).pop_first()
    }
    let tables = cycle(desired.tables.iter().map(|table| (&table.name, &table.renamed_from)));
    let columns = desired.tables.iter().find(|table| {
        cycle(table.columns.iter().map(|column| (&column.name, &column.renamed_from))).is_some()
    });
    let message =
        "on SQLite, `rename_from` cannot swap names in one run; rename through a third name";
    tables
        .or(columns.map(|table| table.name.clone()))
        .map_or(Ok(()), |table| Err(conflict(&table, message)))
}

/// Plans everything but renames, which must have been applied.
pub(super) fn diff(desired: &Schema, catalog: &Catalog, options: &Options) -> Result<Plan, Error> {
    let mut plan = Plan::default();
    let mut created = Vec::new();
    for table in &desired.tables {
        match catalog.get(&table.name.to_ascii_lowercase()) {
            None => created.push(create(table)?),
            Some(actual) if actual.kind == "table" => {
                plan.statements.extend(alter(table, actual, options, &mut plan.kept)?);
            }
            Some(_) => {
                let message = "a view or virtual table has this name; drop it or rename the struct";
                return Err(conflict(&table.name, message));
            }
        }
        for index in table.indexes.iter().filter(|index| index.kind == IndexKind::Fulltext) {
            let reason = format!("the full-text index `{}` is not created on SQLite", index.name);
            plan.kept.push(Kept { table: table.name.clone(), reason });
        }
    }
    // A renamed table gives up its index names before a new table takes them.
    plan.statements.append(&mut created);
    let declared: BTreeSet<_> =
        desired.tables.iter().map(|it| it.name.to_ascii_lowercase()).collect();
    let new_names: BTreeMap<_, _> = (desired.tables.iter())
        .filter_map(|it| Some((it.renamed_from.as_ref()?.to_ascii_lowercase(), &*it.name)))
        .collect();
    for (key, Actual { name, kind, .. }) in catalog {
        if declared.contains(key) || kind != "table" || !name.starts_with(&options.prefix) {
            continue;
        }
        if is_dropped(name, new_names.get(key).copied(), options, &mut plan.kept)
            .map_err(Error::Conflict)?
        {
            let drop = Change {
                allow: Some(Allow::Drop),
                at_stake: rows_where(name, "1", "rows"),
                ..change(Sign::Remove, "table", "no struct declares it", Risk::LosesData)
            };
            let sql = format!("DROP TABLE {}", identifier(name));
            plan.statements.push(statement(name, &[sql], vec![drop]));
        }
    }
    Ok(plan)
}

fn create(table: &Table) -> Result<Statement, Error> {
    let mut steps = vec![write::create_table(&table.name, &write::clauses(table)?)];
    for index in write::indexes(table) {
        steps.push(write::create_index(table, &index)?);
    }
    let count = table.columns.len();
    let reason = format!("{count} column{}", if count == 1 { "" } else { "s" });
    Ok(statement(&table.name, &steps, vec![change(Sign::Add, "table", reason, Risk::Safe)]))
}

fn alter(
    table: &Table,
    actual: &Actual,
    options: &Options,
    kept: &mut Vec<Kept>,
) -> Result<Option<Statement>, Error> {
    let mut new = write::clauses(table)?;
    let old = clauses(&actual.sql);
    let mut changes = Vec::new();
    let mut copied = Vec::new();
    for (column, definition) in table.columns.iter().zip(&new) {
        let value = compare_column(actual, &old, column, definition, options, &mut changes);
        copied.extend(value.map(|value| (identifier(&column.name), value)));
    }
    for (name, generated) in &actual.columns {
        if !table.columns.iter().any(|column| column.name.eq_ignore_ascii_case(name)) {
            let removed = change(
                Sign::Remove,
                format!("column `{name}`"),
                "not in the struct",
                Risk::Rebuild,
            );
            changes.push(if *generated { removed } else { dropping(actual, name, removed) });
        }
    }
    let positions = table.columns.iter().filter_map(|column| actual.position(&column.name));
    if !options.ignore_order && !positions.is_sorted() {
        changes.push(change(Sign::Change, "columns", "new order", Risk::Rebuild));
    }
    let declared: Vec<_> = new.iter().skip(table.columns.len()).map(|it| tokens(it)).collect();
    let mut existing: Vec<_> = old.iter().skip(actual.columns.len()).cloned().collect();
    let extra = options.keep_undeclared.then(|| {
        let inline = undeclared::of_columns(table, actual, &declared, &old);
        inline.into_iter().chain(undeclared::extract(table, actual, &declared, &mut existing))
    });
    if declared != existing {
        changes.push(change(Sign::Change, "constraints", "keys or checks differ", Risk::Rebuild));
    }
    for (sql, reason) in extra.into_iter().flatten() {
        new.push(sql);
        kept.push(Kept { table: table.name.clone(), reason });
    }

    let rebuilds = !changes.is_empty();
    let mut steps = if rebuilds { rebuild(table, actual, &new, copied) } else { Vec::new() };
    let mut indexes = Vec::new();
    for index in write::indexes(table) {
        let new = write::create_index(table, &index)?;
        let is_new = !actual.indexes.iter().any(|(_, old)| tokens(&new) == tokens(old));
        indexes.push((new, index, is_new));
    }
    for (name, old) in &actual.indexes {
        if indexes.iter().any(|(new, ..)| tokens(new) == tokens(old)) {
            continue;
        }
        // A redefined index has the same name; a renamed one has the same content.
        let is_replaced = indexes.iter().any(|(new, index, is_new)| {
            let suffix = format!(".{}", index.name.to_ascii_lowercase());
            *is_new
                && (name.to_ascii_lowercase().ends_with(&suffix)
                    || index_content(new) == index_content(old))
        });
        let loses_column = index_content(old).1.iter().any(|token| {
            let name = token.trim_matches(['"', '`', '[', ']']);
            actual.position(name).is_some() && table.column(name).is_none()
        });
        if options.keep_undeclared && !is_replaced && !loses_column {
            kept.push(Kept { table: table.name.clone(), reason: Kept::undeclared("index", name) });
            // The line break ends a trailing comment.
            steps.extend(rebuilds.then(|| format!("{old}\n")));
        } else {
            let object = format!("index `{name}`");
            changes.push(change(Sign::Remove, object, "not in the struct", Risk::Safe));
            steps.extend((!rebuilds).then(|| format!("DROP INDEX {}", identifier(name))));
        }
    }
    for (new, index, is_new) in indexes {
        changes.extend(is_new.then(|| new_index(actual, &index)));
        steps.extend((is_new || rebuilds).then_some(new));
    }
    Ok((!changes.is_empty()).then(|| statement(&table.name, &steps, changes)))
}

/// Returns whether a `CREATE INDEX` is unique, and its tokens after the names of index and table.
fn index_content(create: &str) -> (bool, Vec<&str>) {
    let content = tokens(create).into_iter().skip_while(|token| *token != "(");
    (create.starts_with("CREATE UNIQUE"), content.collect())
}

/// Marks a change as one that discards the values of a column.
fn dropping(actual: &Actual, column: &str, change: Change) -> Change {
    let condition = format!("{} NOT NULL", identifier(column));
    let at_stake = rows_where(&actual.name, &condition, "rows with a value");
    Change { risk: Risk::LosesData, allow: Some(Allow::Drop), at_stake, ..change }
}

/// Records the changes of a column. Returns the expression that fills it in a rebuild, if any.
fn compare_column(
    actual: &Actual,
    old: &[Vec<&str>],
    column: &Column,
    definition: &str,
    options: &Options,
    changes: &mut Vec<Change>,
) -> Option<String> {
    let (name, ty) = (identifier(&column.name), &column.ty);
    let described =
        |sign, reason: &str, risk| change(sign, format!("column `{}`", column.name), reason, risk);
    let is_stored = column.generated.is_none();
    let Some(position) = actual.position(&column.name) else {
        changes.push(described(Sign::Add, &ty.to_string(), Risk::Rebuild));
        let is_filled = column.nullable || column.default.is_some() || column.auto_increment;
        return (is_stored && !is_filled).then(|| zero(ty));
    };
    let old = old.get(position).map_or(&[][..], Vec::as_slice);
    if old == tokens(definition) {
        return is_stored.then_some(name);
    }
    if !is_stored {
        let changed = described(Sign::Change, "generated from an expression", Risk::Rebuild);
        let was_generated = actual.columns[position].1;
        changes.push(if was_generated { changed } else { dropping(actual, &column.name, changed) });
        return None;
    }
    let comment = old.get(2).and_then(|token| token.strip_prefix("/* ")?.strip_suffix(" */"));
    for keyword in ["UNIQUE", "REFERENCES", "COLLATE", "CHECK"] {
        let mentions = |tokens: &[&str]| tokens.iter().any(|it| it.eq_ignore_ascii_case(keyword));
        // Behind a type comment, the check is part of the type.
        let is_lost =
            if keyword == "CHECK" { comment.is_none() } else { !mentions(&tokens(definition)) };
        let is_kept = options.keep_undeclared && matches!(keyword, "REFERENCES" | "CHECK");
        if is_lost && !is_kept && mentions(old) {
            let object = format!("{keyword} clause of `{}`", column.name);
            changes.push(change(
                Sign::Remove,
                object,
                "only the struct's rules remain",
                Risk::Rebuild,
            ));
        }
    }
    let conversion = convert(&name, comment.and_then(|ty| ty.parse().ok()).as_ref(), ty);
    let reason = format!("redefined as {ty}{}", if column.nullable { "" } else { " NOT NULL" });
    changes.push(described(Sign::Change, &reason, Risk::Rebuild));
    let null = (!column.nullable).then(|| (format!("{name} IS NULL"), "rows with NULL", None));
    let conditions = [
        (conversion.invalid, "rows that do not fit the type", None),
        (conversion.lossy, "rows whose value would be cut", Some(Allow::DataLoss)),
    ];
    for (condition, what, allow) in conditions.into_iter().chain(null) {
        let at_stake = rows_where(&actual.name, &condition, what);
        changes.push(Change { allow, at_stake, ..described(Sign::Change, &reason, Risk::MayFail) });
    }
    Some(conversion.value)
}

fn new_index(actual: &Actual, index: &Index) -> Change {
    let columns = index.columns().map(identifier).collect::<Vec<_>>();
    let list = columns.join(", ");
    let added =
        change(Sign::Add, format!("index `{}`", index.name), format!("({list})"), Risk::Rebuild);
    let existing = index.columns().filter_map(|name| actual.position(name)).count();
    if index.kind != IndexKind::Unique || existing < index.parts.len() {
        return added;
    }
    let query = format!(
        "SELECT coalesce(sum(n - 1), 0) FROM \
         (SELECT count(*) AS n FROM {} WHERE {} NOT NULL GROUP BY {list})",
        identifier(&actual.name),
        columns.join(" NOT NULL AND ")
    );
    let at_stake = Some(AtStake { query, what: "duplicate rows".to_owned(), rows: None });
    Change { risk: Risk::MayFail, at_stake, ..added }
}

/// Returns the steps that replace a table and keep its rows, triggers and id counter.
fn rebuild(
    table: &Table,
    actual: &Actual,
    clauses: &[String],
    mut copied: Vec<(String, String)>,
) -> Vec<String> {
    let name = identifier(&table.name);
    let mut steps = vec![write::create_table(SCRATCH, clauses)];
    if table.columns.iter().any(|column| column.auto_increment) {
        steps.push(format!(
            "INSERT INTO sqlite_sequence SELECT '{SCRATCH}', seq FROM sqlite_sequence WHERE name = {}",
            string(&actual.name)
        ));
    }
    // Full-text tables refer to rowids. A single integer key is itself the rowid.
    let key = table.primary_key.as_ref().filter(|key| key.parts.len() == 1);
    let key = key.and_then(|key| table.column(key.columns().next()?));
    let had_rowids =
        !tokens(&actual.sql).iter().rev().take(4).any(|it| it.eq_ignore_ascii_case("WITHOUT"));
    if had_rowids && key.is_none_or(|key| write::storage(&key.ty) != "INTEGER") {
        copied.push(("_rowid_".to_owned(), "_rowid_".to_owned()));
    } else if copied.is_empty() {
        copied.push(("_rowid_".to_owned(), "NULL".to_owned()));
    }
    let (columns, values): (Vec<String>, Vec<String>) = copied.into_iter().unzip();
    steps.extend([
        format!(
            "INSERT INTO {SCRATCH} ({})\n  SELECT {} FROM {name}",
            columns.join(", "),
            values.join(", ")
        ),
        format!("DROP TABLE {name}"),
        // Otherwise the rename fails on views and triggers that use the dropped table.
        "PRAGMA legacy_alter_table = ON".to_owned(),
        format!("ALTER TABLE {SCRATCH} RENAME TO {name}"),
        "PRAGMA legacy_alter_table = OFF".to_owned(),
    ]);
    steps.extend(actual.triggers.iter().cloned());
    steps
}
