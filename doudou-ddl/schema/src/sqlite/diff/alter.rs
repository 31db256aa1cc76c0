//! Plans the changes of one existing table.

use super::changes::{ask_for_example, change, guard, removal, rows_where, statement};
use super::conversion::{Conversion, convert, zero};
use super::dependents::{Dependents, ROWID};
use super::impact::Converted;
use super::undeclared::Comparison;
use super::violations::{Outlook, Parents};
use super::{indexes, search, write};
use crate::declared;
use crate::declared::reading::reads_zero;
use crate::mysql::model::{Column, ColumnType, Table};
use crate::plan::{Allow, Change, Edit, Kept, Object, Options, Risk, Statement};
use crate::sqlite::error::Error;
use crate::sqlite::inspect::Actual;
use crate::sqlite::inspect::definition::{Definition, Kind, StoredColumn};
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

/// Returns the statement that turns `actual` into `table`, or `None` if they agree. `kept` gets notes
/// on the undeclared rules and indexes that stay.
///
/// SQLite can only append plain columns, and create and drop indexes. Any other change rebuilds the
/// table.
pub(crate) fn alter(
    table: &Table,
    actual: &Actual,
    dependents: &Dependents<'_>,
    parents: &Parents<'_>,
    options: &Options,
    kept: &mut Vec<Kept>,
) -> Result<Option<Statement>, Error> {
    // The declared table is written and parsed again, so that both sides have the same form.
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

    // Each appended column accounts for one change. Any further change needs a rebuild.
    let is_changed = !changes.is_empty();
    let appended = appended(table, [&old, &new], &clauses, options);
    let rebuilds = changes.len() > appended.len();

    // Unlike `new`, the resulting table has the undeclared rules that stay.
    let create = write::create_table(SCRATCH, &clauses, has_rowids);
    let rebuilt =
        if is_changed { Some(Definition::parse(&create, table.columns.len())) } else { None };
    let result = rebuilt.as_ref().unwrap_or(&old);
    let outlook = Outlook::new(&comparison, result, &copied);

    let mut steps = Vec::new();
    if rebuilds {
        changes.extend(outlook.guards(parents));
        let moved = keep_rowids(table, &old, result, &mut copied);
        changes.extend(dependents.check_rebuild(&table.name, &old, result, &converted, moved)?);
        steps = rebuild(table, actual, create.clone(), copied);
    } else if is_changed {
        for added in &mut changes {
            added.risk = Risk::Safe;
        }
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
        if actual.is_analyzed {
            steps.push(format!("ANALYZE main.{}", identifier(&table.name)));
        }
        changes.push(change(
            Object::Rows,
            Edit::Step("copied into a new table".into()),
            Risk::Rebuild,
        ));
    }

    kept.extend(notes.into_iter().map(|reason| Kept { table: table.name.clone(), reason }));
    if changes.is_empty() {
        return Ok(None);
    }
    Ok(Some(statement(&table.name, &steps, changes)))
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
        // The existing rows need a constant value. An expression is written in parentheses.
        let has_constant_value = match default {
            Some(rule) => !rule.body.contains(&"("),
            None => column.nullable,
        };
        old.column(&column.name).is_none()
            && !column.auto_increment
            && column.generated.is_none()
            && has_constant_value
    };
    // If the order matters, only the columns after all existing ones can be appended.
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
        if let Some(value) = columns.compare(table, actual, old, new, column, options) {
            columns.copied.push((identifier(&column.name), value));
        }
    }

    for (name, _) in actual.columns.iter().filter(|(name, _)| new.column(name).is_none()) {
        let object = Object::Column(&**name);
        let reason = "not in the struct";
        let generated = old.rule(&name.to_ascii_lowercase(), Kind::Generated);
        columns.changes.push(match generated {
            // A struct's expression has computed the values, so none is lost.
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
        let is_stored = column.generated.is_none();
        let Some(stored) = old.column(&column.name) else { return self.add(column) };
        let is_unchanged = stored.recorded.is_some()
            && new.column(&column.name).is_some_and(|wanted| wanted.own == stored.own);
        if is_unchanged {
            return is_stored.then_some(name);
        }

        let field = options.field(crate::sqlite::NAMING.parse(&table.name), &column.name);
        let source = self.relabel(column, stored, field);
        let mut conversion = convert(&source, stored.recorded.as_ref(), ty);
        if let Some(field) = field
            && stored.recorded.as_ref() != Some(ty)
        {
            conversion.limit_to(field);
        }

        let value = if is_stored {
            let replaces_null = may_replace_null(table, old, stored, column, field);
            self.redefine(actual, column, &conversion, replaces_null, options);
            if replaces_null {
                Some(format!("iif({name} IS NULL, {}, {})", zero(ty), conversion.value))
            } else {
                Some(conversion.value.clone())
            }
        } else {
            let object = Object::Column(&*column.name);
            let changed = change(object, Edit::set("generated from an expression"), Risk::Rebuild);
            self.changes.push(match old.rule(&stored.key, Kind::Generated) {
                Some(_) => changed,
                None => discarding(actual, &column.name, changed),
            });
            None
        };
        self.converted.push(Converted { table: &actual.name, old: stored, ty, conversion });
        value
    }

    /// Records a new column. Returns the value for the existing rows, if it is required and SQLite
    /// has none to give it.
    fn add(&mut self, column: &Column) -> Option<String> {
        let is_filled = column.nullable
            || column.default.is_some()
            || column.auto_increment
            || column.generated.is_some();
        let invented = if is_filled { None } else { Some(zero(&column.ty)) };
        let object = Object::Column(&*column.name);
        let added = change(object, Edit::Add(column.ty.to_string()), Risk::Rebuild);
        self.changes.push(Change { invented: invented.clone(), ..added });
        invented
    }

    /// Records the renamed labels of an enum, and returns the expression that reads the column with
    /// its new labels. For any other column, that is its quoted name.
    fn relabel(
        &mut self,
        column: &Column,
        stored: &StoredColumn<'_>,
        field: Option<&declared::Column>,
    ) -> String {
        let name = identifier(&column.name);
        let (Some(field), Some(ColumnType::Enum(_))) = (field, &stored.recorded) else {
            return name;
        };

        let mut source = name.clone();
        for (old, new) in &field.renamed_labels {
            // The column's check lists its labels, so the rename is done once the old one is gone.
            if !stored.own.contains(&&*string(old)) {
                continue;
            }
            source = format!("iif({name} = {}, {}, {source})", string(old), string(new));
            let edit = Edit::Relabel { from: old.clone(), to: new.clone() };
            self.changes.push(change(Object::Column(&*column.name), edit, Risk::Rebuild));
        }
        source
    }

    /// Records the new definition of a column that isn't generated, and a guard for each way in which
    /// its rows may violate that.
    fn redefine(
        &mut self,
        actual: &Actual,
        column: &Column,
        conversion: &Conversion,
        replaces_null: bool,
        options: &Options,
    ) {
        let name = identifier(&column.name);
        let ty = &column.ty;
        let object = Object::Column(&*column.name);
        let reason = format!("redefined as {ty}{}", if column.nullable { "" } else { " NOT NULL" });
        self.changes.push(change(object, Edit::set(&reason), Risk::Rebuild));

        let Conversion { value, invalid, lossy } = conversion;
        let mut unfit = rows_where(&actual.name, invalid, "rows that do not fit the type");
        // A value that doesn't fit is not also reported as cut.
        let is_cut = format!("({lossy}) AND ({invalid}) IS NOT TRUE");
        let mut cut = rows_where(&actual.name, &is_cut, "rows whose value would be cut");
        if options.shows_values
            && let (Some(unfit), Some(cut)) = (&mut unfit, &mut cut)
        {
            ask_for_example(unfit, &[name.as_str()]);
            ask_for_example(cut, &[name.as_str(), value.as_str()]);
        }
        self.changes.push(guard(object, &reason, unfit));
        self.changes.push(Change { allow: Some(Allow::DataLoss), ..guard(object, &reason, cut) });

        if !column.nullable {
            let at_stake = rows_where(&actual.name, &format!("{name} IS NULL"), "rows with NULL");
            let mut nulls = guard(object, &reason, at_stake);
            if replaces_null {
                nulls.allow = Some(Allow::DataLoss);
                nulls.invented = Some(zero(ty));
            }
            self.changes.push(nulls);
        }
    }
}

/// Whether a column becomes required, and the user may allow its `NULL`s to be replaced by [`zero`].
fn may_replace_null(
    table: &Table,
    old: &Definition<'_>,
    stored: &StoredColumn<'_>,
    column: &Column,
    field: Option<&declared::Column>,
) -> bool {
    let was_nullable = old.rule(&stored.key, Kind::NotNull).is_none()
        && old.rowid_column() != Some(stored.key.as_str());
    // Replacing NULL in a foreign key would create orphans, and in an `auto` key a false id.
    let mut referring = table.foreign_keys.iter().flat_map(|key| &key.columns);
    let is_key =
        column.auto_increment || referring.any(|name| name.eq_ignore_ascii_case(&column.name));
    was_nullable && !column.nullable && !is_key && field.is_none_or(reads_zero)
}

/// Makes a rebuild copy the rowids, to which full-text tables refer.
///
/// Returns the condition under which a row gets another rowid nevertheless. It is `1` if any row may.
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
        // The `INSERT` of the rebuild needs at least one column.
        if copied.is_empty() {
            copied.push((ROWID[0].to_owned(), "NULL".to_owned()));
        }
        return if old.has_rowids { Some("1".to_owned()) } else { None };
    };
    let Some(key) = new.rowid_column() else {
        copied.push((rowid.to_owned(), rowid.to_owned()));
        return None;
    };

    // The new table's integer key is its rowid. If that column has a value, the value decides.
    let name = identifier(key);
    if let Some((_, value)) = copied.iter().find(|(column, _)| column.eq_ignore_ascii_case(&name)) {
        return Some(format!("{rowid} <> {value}"));
    }

    // Otherwise the key is a new column. An `auto` key takes the old rowids as its ids.
    let is_auto = table.columns.iter().any(|column| column.auto_increment);
    if is_auto || copied.is_empty() {
        copied.push((name, rowid.to_owned()));
    }
    if is_auto { None } else { Some("1".to_owned()) }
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
