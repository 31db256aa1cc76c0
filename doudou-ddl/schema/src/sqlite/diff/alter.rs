//! Plans the changes of one existing table.

use super::changes::{ask_for_example, change, guard, removal, rows_where, statement};
use super::conversion::{Conversion, convert, zero};
use super::dependents::{Dependents, ROWID};
use super::impact::Converted;
use super::undeclared::Comparison;
use super::violations::{Outlook, Parents};
use super::{indexes, search, write};
use crate::declared::reading::reads_zero;
use crate::mysql::model::{Column, ColumnType, Table};
use crate::plan::{Allow, Change, Edit, Kept, Object, Options, Risk, Statement};
use crate::sqlite::error::Error;
use crate::sqlite::inspect::Actual;
use crate::sqlite::inspect::definition::{Definition, Kind};
use crate::sqlite::tokens::{identifier, string};

/// Name of a table while it is rebuilt.
const SCRATCH: &str = "doudou_rebuild";

/// The result of comparing the columns.
#[derive(Default)]
struct Columns<'a> {
    changes: Vec<Change>,
    /// The quoted name of each column that a rebuild fills, and the expression for its value.
    copied: Vec<(String, String)>,
    converted: Vec<Converted<'a>>,
}

pub(crate) fn alter(
    table: &Table,
    actual: &Actual,
    dependents: &Dependents<'_>,
    parents: &Parents<'_>,
    options: &Options,
    kept: &mut Vec<Kept>,
) -> Result<Option<Statement>, Error> {
    let mut clauses = write::clauses(table)?;
    let declared = write::create_table(SCRATCH, &clauses, true);
    let old = Definition::of(actual);
    let new = Definition::parse(&declared, table.columns.len());
    let Columns { mut changes, mut copied, converted } =
        compare_columns(table, actual, &old, &new, options);
    let positions = table.columns.iter().filter_map(|column| actual.position(&column.name));
    if !options.ignore_order && !positions.is_sorted() {
        changes.push(change(Object::Columns, Edit::set("new order"), Risk::Rebuild));
    }
    let comparison = Comparison { table, old: &old, new: &new, converted: &converted, options };
    let mut notes = Vec::new();
    comparison.carry_over(&mut clauses, &mut changes, &mut notes);
    let has_rowids = comparison.has_rowids(&mut changes);

    let is_changed = !changes.is_empty();
    let appended = appended(table, [&old, &new], &clauses, options);
    let rebuilds = changes.len() > appended.len();
    let mut steps = Vec::new();
    let create = write::create_table(SCRATCH, &clauses, has_rowids);
    let rebuilt = is_changed.then(|| Definition::parse(&create, table.columns.len()));
    let result = rebuilt.as_ref().unwrap_or(&old);
    let outlook = Outlook::new(&comparison, result, &copied);
    if rebuilds {
        changes.extend(outlook.guards(parents));
        let moved = keep_rowids(table, &old, result, &mut copied);
        changes.extend(dependents.check_rebuild(&table.name, &old, result, &converted, moved)?);
        steps = rebuild(table, actual, create.clone(), copied);
    } else if is_changed {
        changes.iter_mut().for_each(|added| added.risk = Risk::Safe);
        changes.extend(dependents.check_rebuild(&table.name, &old, result, &[], None)?);
        steps = appended;
    }
    steps.extend(indexes::compare(
        &comparison,
        &outlook,
        actual,
        dependents,
        rebuilds,
        &mut changes,
        &mut notes,
    )?);
    steps.extend(search::compare(
        &comparison,
        actual,
        parents.catalog,
        rebuilds,
        &mut changes,
        &mut notes,
    ));
    if rebuilds {
        // The statistics were dropped with the old table.
        steps.extend(
            actual.is_analyzed.then(|| format!("ANALYZE main.{}", identifier(&table.name))),
        );
        changes.push(change(
            Object::Rows,
            Edit::Step("copied into a new table".into()),
            Risk::Rebuild,
        ));
    }
    kept.extend(notes.into_iter().map(|reason| Kept { table: table.name.clone(), reason }));
    Ok((!changes.is_empty()).then(|| statement(&table.name, &steps, changes)))
}

/// Returns an `ADD COLUMN` for each new column that SQLite can add without a rebuild.
fn appended(
    table: &Table,
    [old, new]: [&Definition<'_>; 2],
    clauses: &[String],
    options: &Options,
) -> Vec<String> {
    let can_append = |column: &Column| {
        let default = new.rule(&column.name.to_ascii_lowercase(), Kind::Default);
        old.column(&column.name).is_none()
            && !column.auto_increment
            && column.generated.is_none()
            && default.map_or(column.nullable, |rule| !rule.body.contains(&"("))
    };
    let first = if options.ignore_order { 0 } else { old.columns.len() };
    let columns = table.columns.iter().zip(clauses).skip(first);
    columns
        .filter(|(column, _)| can_append(column))
        .map(|(_, clause)| format!("ALTER TABLE {} ADD COLUMN {clause}", identifier(&table.name)))
        .collect()
}

fn compare_columns<'a>(
    table: &'a Table,
    actual: &'a Actual,
    old: &'a Definition<'a>,
    new: &Definition<'_>,
    options: &Options,
) -> Columns<'a> {
    let mut columns = Columns::default();
    for column in &table.columns {
        let value = columns.compare(table, actual, old, new, column, options);
        columns.copied.extend(value.map(|value| (identifier(&column.name), value)));
    }
    for (name, _) in actual.columns.iter().filter(|(name, _)| new.column(name).is_none()) {
        let object = Object::Column(&**name);
        let reason = "not in the struct";
        let generated = old.rule(&name.to_ascii_lowercase(), Kind::Generated);
        columns.changes.push(match generated {
            Some(rule) if !rule.is_unmanaged => {
                change(object, Edit::Drop(reason.into()), Risk::Rebuild)
            }
            _ => discarding(actual, name, removal(object, reason)),
        });
    }
    columns
}

/// Marks a change as one that discards the values of a column.
fn discarding(actual: &Actual, column: &str, change: Change) -> Change {
    let condition = format!("{} NOT NULL", identifier(column));
    let at_stake = rows_where(&actual.name, &condition, "rows with a value");
    Change { risk: Risk::LosesData, allow: Some(Allow::Drop), at_stake, ..change }
}

impl<'a> Columns<'a> {
    /// Records the changes of a column. Returns the expression that fills it in a rebuild, if any.
    fn compare(
        &mut self,
        table: &Table,
        actual: &'a Actual,
        old: &'a Definition<'a>,
        new: &Definition<'_>,
        column: &'a Column,
        options: &Options,
    ) -> Option<String> {
        let name = identifier(&column.name);
        let ty = &column.ty;
        let object = Object::Column(&*column.name);
        let is_stored = column.generated.is_none();
        let Some(stored) = old.column(&column.name) else {
            let is_filled = column.nullable || column.default.is_some() || column.auto_increment;
            let invented = (is_stored && !is_filled).then(|| zero(ty));
            let added = change(object, Edit::Add(ty.to_string()), Risk::Rebuild);
            self.changes.push(Change { invented: invented.clone(), ..added });
            return invented;
        };
        if stored.recorded.is_some()
            && new.column(&column.name).is_some_and(|wanted| wanted.own == stored.own)
        {
            return is_stored.then_some(name);
        }
        let field = options.field(&table.name, &column.name);
        let mut source = name.clone();
        if let (Some(field), Some(ColumnType::Enum(_))) = (field, &stored.recorded) {
            let renames = field.renamed_labels.iter();
            for (old, new) in renames.filter(|(old, _)| stored.own.contains(&&*string(old))) {
                source = format!("iif({name} = {}, {}, {source})", string(old), string(new));
                self.changes.push(change(
                    object,
                    Edit::Relabel { from: old.clone(), to: new.clone() },
                    Risk::Rebuild,
                ));
            }
        }
        let mut conversion = convert(&source, stored.recorded.as_ref(), ty);
        if let Some(field) = field.filter(|_| stored.recorded.as_ref() != Some(ty)) {
            conversion.limit_to(field);
        }
        // Replacing NULL in a foreign key would create orphans, and in an `auto` key a false id.
        let mut referring = table.foreign_keys.iter().flat_map(|key| &key.columns);
        let replaces_null = !column.nullable
            && !column.auto_increment
            && field.is_none_or(reads_zero)
            && old.rule(&stored.key, Kind::NotNull).is_none()
            && old.rowid_column() != Some(&stored.key)
            && !referring.any(|name| name.eq_ignore_ascii_case(&column.name));
        if is_stored {
            let reason =
                format!("redefined as {ty}{}", if column.nullable { "" } else { " NOT NULL" });
            self.changes.push(change(object, Edit::set(&reason), Risk::Rebuild));
            let Conversion { invalid, lossy, .. } = &conversion;
            // A value that doesn't fit is not also reported as cut.
            let cut = format!("({lossy}) AND ({invalid}) IS NOT TRUE");
            let mut count = |condition: &str, what, allow, values: &[&str]| {
                let mut at_stake = rows_where(&actual.name, condition, what);
                if let Some(stake) =
                    at_stake.as_mut().filter(|_| options.shows_values && !values.is_empty())
                {
                    ask_for_example(stake, values);
                }
                self.changes.push(Change { allow, ..guard(object, &reason, at_stake) });
            };
            count(invalid, "rows that do not fit the type", None, &[&name]);
            count(
                &cut,
                "rows whose value would be cut",
                Some(Allow::DataLoss),
                &[&name, &conversion.value],
            );
            if !column.nullable {
                count(
                    &format!("{name} IS NULL"),
                    "rows with NULL",
                    replaces_null.then_some(Allow::DataLoss),
                    &[],
                );
                if let Some(nulls) = self.changes.last_mut().filter(|_| replaces_null) {
                    nulls.invented = Some(zero(ty));
                }
            }
        } else {
            let changed = change(object, Edit::set("generated from an expression"), Risk::Rebuild);
            self.changes.push(match old.rule(&stored.key, Kind::Generated) {
                Some(_) => changed,
                None => discarding(actual, &column.name, changed),
            });
        }
        let value = is_stored.then(|| {
            if replaces_null {
                format!("iif({name} IS NULL, {}, {})", zero(ty), conversion.value)
            } else {
                conversion.value.clone()
            }
        });
        self.converted.push(Converted { table: &actual.name, old: stored, ty, conversion });
        value
    }
}

/// Makes a rebuild copy the rowids, to which full-text tables refer.
///
/// Returns the condition under which a row gets another rowid nevertheless.
fn keep_rowids(
    table: &Table,
    old: &Definition<'_>,
    new: &Definition<'_>,
    copied: &mut Vec<(String, String)>,
) -> Option<String> {
    // A column with such a name hides the rowid.
    let rowid =
        ROWID.into_iter().find(|name| old.column(name).is_none() && new.column(name).is_none());
    let Some(rowid) = rowid.filter(|_| old.has_rowids && new.has_rowids) else {
        if copied.is_empty() {
            copied.push((ROWID[0].to_owned(), "NULL".to_owned()));
        }
        return old.has_rowids.then(|| "1".to_owned());
    };
    let Some(key) = new.rowid_column() else {
        copied.push((rowid.to_owned(), rowid.to_owned()));
        return None;
    };
    let name = identifier(key);
    if let Some((_, value)) = copied.iter().find(|(column, _)| column.eq_ignore_ascii_case(&name)) {
        return Some(format!("{rowid} <> {value}"));
    }
    let is_auto = table.columns.iter().any(|column| column.auto_increment);
    copied.extend((is_auto || copied.is_empty()).then(|| (name, rowid.to_owned())));
    (!is_auto).then(|| "1".to_owned())
}

/// Returns the steps that replace a table and keep its rows, triggers and id counter.
fn rebuild(
    table: &Table,
    actual: &Actual,
    create: String,
    copied: Vec<(String, String)>,
) -> Vec<String> {
    let name = identifier(&table.name);
    let mut steps = vec![create];
    if table.columns.iter().any(|column| column.auto_increment) {
        steps.push(format!(
            "INSERT INTO sqlite_sequence SELECT '{SCRATCH}', seq FROM sqlite_sequence WHERE name = {}",
            string(&actual.name)
        ));
    }
    let (columns, values): (Vec<String>, Vec<String>) = copied.into_iter().unzip();
    steps.extend([
        // Without `OR ABORT`, a kept conflict clause could skip or replace rows.
        format!(
            "INSERT OR ABORT INTO {SCRATCH} ({})\n  SELECT {} FROM {name}",
            columns.join(", "),
            values.join(", ")
        ),
        format!("DROP TABLE {name}"),
        // Otherwise the rename fails on views and triggers that use the dropped table.
        "PRAGMA legacy_alter_table = ON".to_owned(),
        format!("ALTER TABLE {SCRATCH} RENAME TO {name}"),
        "PRAGMA legacy_alter_table = OFF".to_owned(),
    ]);
    steps.extend(actual.triggers.iter().map(|(_, sql)| sql.clone()));
    steps
}
