//! Compares two versions of a table and builds its `ALTER TABLE` clauses.

use super::clause::{Clause, Group, alter};
use super::columns::{self, sequence};
use super::counts::zero_value;
use super::method::Method;
use super::pair::{Pair, Rows, own_check};
use super::{computed, keys, labels, options, partitions};
use crate::mysql::model::{Action, Column, ColumnType, ForeignKey, IndexKind, Table, same_name};
use crate::mysql::sql::{self, identifier};
use crate::plan::{Cause, Change, Edit, Object, Risk, Statement};

/// The changes to one table, excluding foreign keys.
#[derive(Debug, Default)]
pub(super) struct Delta {
    pub(super) clauses: Vec<Clause>,
    /// Statements that run before the main `ALTER TABLE`.
    pub(super) before: Vec<Statement>,
    /// Statements that run after the main `ALTER TABLE`.
    pub(super) after: Vec<Statement>,
    /// Lower-case names of the columns whose foreign keys must be dropped during the change.
    pub(super) touched: Vec<String>,
    /// Differences that are left unchanged.
    pub(super) kept: Vec<String>,
}

/// The place of a column in its table.
#[derive(Clone, Copy)]
enum Position<'a> {
    First,
    After(&'a str),
}

impl<'a> Position<'a> {
    /// Returns the place of one of the table's columns.
    fn of(column: &Column, table: &'a Table) -> Self {
        match table.columns.iter().position(|other| other.name == column.name) {
            None | Some(0) => Self::First,
            Some(at) => Self::After(&table.columns[at - 1].name),
        }
    }

    /// Returns the `FIRST` or `AFTER` clause, with a leading space.
    fn sql(self) -> String {
        match self {
            Self::First => " FIRST".to_owned(),
            Self::After(previous) => format!(" AFTER {}", identifier(previous)),
        }
    }

    /// Returns the edit that moves a column here.
    fn edit(self) -> Edit {
        match self {
            Self::First => Edit::Move { after: None },
            Self::After(previous) => Edit::Move { after: Some(previous.to_owned()) },
        }
    }
}

/// Compares the two versions of a table, excluding foreign keys.
pub(super) fn delta(pair: &Pair<'_>) -> Delta {
    let mut delta = Delta::default();
    // Fast path: most tables are unchanged.
    if pair.renames.is_empty() && pair.desired == *pair.actual {
        return delta;
    }

    drop_columns(pair, &mut delta);
    let recreated = add_and_change_columns(pair, &mut delta);

    let kept_indexes = if pair.options.keep_undeclared { Some(&mut delta.kept) } else { None };
    delta.clauses.extend(keys::indexes(pair, &recreated, kept_indexes));
    delta.clauses.extend(keys::checks(pair, &recreated));
    delta.clauses.extend(options::clauses(pair, &mut delta.kept));

    // These two steps read the clauses, so they follow all comparisons that add any.
    touch_required(pair, &mut delta);
    split_fulltext(pair, &mut delta);

    delta.before = labels::statements(pair);
    change_partitions(pair, &mut delta);
    delta
}

/// Drops the columns that the struct lacks.
fn drop_columns(pair: &Pair<'_>, delta: &mut Delta) {
    for actual in &pair.actual.columns {
        if pair.desired.column(&actual.name).is_none() {
            let change = columns::dropped(pair, actual);
            delta.clauses.push(Clause::drop_column(pair.old_name(&actual.name)).with(change));
            delta.touched.push(actual.name.to_lowercase());
        }
    }
}

/// Adds the clauses for the declared columns. Returns the names of those that are dropped and added
/// again, because their indexes and checks must be recreated too.
fn add_and_change_columns(pair: &Pair<'_>, delta: &mut Delta) -> Vec<String> {
    let ignore_order = pair.options.ignore_order;
    let moved = if ignore_order { Vec::new() } else { columns::moved(&pair.desired, &pair.actual) };

    let mut recreated = Vec::new();
    let mut position = Position::First;
    for desired in &pair.desired.columns {
        if let Some(actual) = pair.actual.column(&desired.name) {
            let is_moved = moved.contains(&desired.name.to_lowercase());
            let moves_to = if is_moved { Some(position) } else { None };
            change_column(pair, desired, actual, moves_to, delta, &mut recreated);
        } else {
            delta.clauses.push(new_column(pair, desired, position));
        }
        position = Position::After(&desired.name);
    }
    recreated
}

/// Puts the statements that change the partitions before or after the main one.
fn change_partitions(pair: &Pair<'_>, delta: &mut Delta) {
    match partitions::change(pair) {
        Ok(None) => {}
        // Partitions would block the keys that the main statement adds.
        Ok(Some(removal)) if !pair.desired.is_partitioned() => delta.before.push(removal),
        Ok(Some(statement)) => {
            delta.before.extend(partitions::remove_if_blocking(pair));
            delta.after.push(statement);
        }
        Err(reason) => delta.kept.push(reason),
    }
}

/// Marks the columns that become `NOT NULL` as touched, unless the server can do that in place with
/// their own foreign keys.
fn touch_required(pair: &Pair<'_>, delta: &mut Delta) {
    let is_in_place = alters_in_place(pair, delta);
    for column in pair.desired.columns.iter().filter(|column| !column.nullable) {
        let was_nullable = pair.actual.column(&column.name).is_some_and(|old| old.nullable);
        if !was_nullable {
            continue;
        }
        let keeps_keys = is_in_place && has_keys_that_can_stay(pair, column);
        if !keeps_keys {
            delta.touched.push(column.name.to_lowercase());
        }
    }
}

/// Whether the main statement needs no copy of the table, renames no column and adds no foreign key.
fn alters_in_place(pair: &Pair<'_>, delta: &Delta) -> bool {
    let Pair { desired, actual, server, .. } = pair;
    let changes = delta.clauses.iter().flat_map(|clause| &clause.changes);
    let exists = |key: &ForeignKey| {
        actual.foreign_key(&key.name).is_some_and(|old| keys::same_foreign_key(key, old))
    };
    pair.renames.is_empty()
        && desired.foreign_keys.iter().all(exists)
        && Method::of(changes, [actual, desired], server) != Method::Copy
}

/// Whether a column has foreign keys of its own, and all can stay while it becomes `NOT NULL`.
fn has_keys_that_can_stay(pair: &Pair<'_>, column: &Column) -> bool {
    let mut has_key = false;
    for key in &pair.actual.foreign_keys {
        if !key.columns.iter().any(|name| same_name(name, &column.name)) {
            continue;
        }
        // MariaDB refuses the change if a cascade could bring a NULL.
        let is_refused = pair.server.is_mariadb() && key.on_update == Some(Action::Cascade);
        if is_refused || pair.desired.foreign_key(&key.name).is_none() {
            return false;
        }
        has_key = true;
    }
    has_key
}

/// Returns the clause that adds a column.
fn new_column(pair: &Pair<'_>, desired: &Column, position: Position<'_>) -> Clause {
    // A last column needs no position unless other columns move.
    let is_last = pair.desired.columns.last().is_some_and(|last| last.name == desired.name);
    let in_order = sequence(&pair.desired, &pair.actual) == sequence(&pair.actual, &pair.desired);
    let is_appended = pair.options.ignore_order || (is_last && in_order);
    let position = if is_appended { String::new() } else { position.sql() };

    let change = describe_addition(pair, desired);
    let mut clause = Clause::add_column(pair.definition(desired, &position)).with(change);
    if let Some(check) = own_check(&pair.desired, &desired.name) {
        clause = clause.with(keys::check_change(pair, Edit::Add, check));
    }
    Clause { instant: !desired.auto_increment, ..clause }
}

/// Describes a new column, with the value that the existing rows get or the rows that block it.
fn describe_addition(pair: &Pair<'_>, desired: &Column) -> Change {
    let mut change = Change::new(Object::Column(&*desired.name), Edit::Add(desired.ty.to_string()));

    let lacks_value = !desired.nullable && desired.default.is_none() && desired.generated.is_none();
    if lacks_value && rejects_implicit_default(pair, desired) {
        let what = Cause::after_adding("rows without a valid value", &desired.name);
        change.at_stake = Some(pair.count(&Rows { condition: "TRUE".to_owned(), what }));
        change.risk = Risk::MayFail;
    } else if lacks_value && !desired.auto_increment {
        change.invented = zero_value(&desired.ty).or(Some("the zero of the type".to_owned()));
    }

    match computed::change(pair, desired, None) {
        Some(computed) => Change { edit: change.edit, ..computed },
        None => change,
    }
}

/// Whether the server has no valid value for the existing rows of a new required column.
fn rejects_implicit_default(pair: &Pair<'_>, column: &Column) -> bool {
    match column.ty {
        ColumnType::Geometry(_) => {
            let has_spatial_index = pair.desired.indexes.iter().any(|index| {
                index.kind == IndexKind::Spatial
                    && index.columns().any(|name| same_name(name, &column.name))
            });
            !pair.server.is_mariadb() || has_spatial_index
        }
        ColumnType::Json => pair.server.is_mariadb(),
        _ => false,
    }
}

/// Adds the clauses for a column that exists already, if it changes. `moves_to` is `None` if it
/// stays in its place. Its name is added to `recreated` if it is dropped and added again.
fn change_column(
    pair: &Pair<'_>,
    desired: &Column,
    actual: &Column,
    moves_to: Option<Position<'_>>,
    delta: &mut Delta,
    recreated: &mut Vec<String>,
) {
    let difference = columns::difference(pair, desired, actual);
    if difference.touches_keys {
        delta.touched.push(actual.name.to_lowercase());
    }
    let mut changes = difference.changes;
    let old_name = pair.old_name(&actual.name);
    let is_renamed = old_name != desired.name;

    // A generated column can get new values from its inputs alone. That is reported, but is no
    // reason to define the column again.
    let is_redefined = !changes.is_empty() || is_renamed || moves_to.is_some();
    let computed = computed::change(pair, desired, Some(actual)).into_iter();
    let computed = computed.chain(computed::recomputed(pair, desired, actual, is_redefined));
    if changes.is_empty() {
        delta.clauses.extend(computed.map(Clause::of));
    } else {
        changes.extend(computed);
    }

    let object = Object::Column(&*desired.name);
    if is_renamed {
        changes.insert(0, Change::new(object, Edit::Rename { from: old_name.to_owned() }));
    }
    // The risk of a move doesn't count here, because a move alone may be metadata-only too.
    let instant = changes.iter().all(|change| change.risk == Risk::Safe);
    if let Some(position) = moves_to {
        changes.push(Change { risk: Risk::Rebuild, ..Change::new(object, position.edit()) });
    }

    // MySQL renames a column only if the generated columns that use it are redefined too.
    let has_renamed_input = !pair.server.is_mariadb()
        && actual.generated.as_ref().is_some_and(|made| pair.names_renamed(&made.expression));
    if changes.is_empty() && !has_renamed_input {
        return;
    }

    let was_virtual = actual.generated.as_ref().is_some_and(|generated| !generated.stored);
    if was_virtual && desired.generated.is_none() {
        materialise(pair, desired, moves_to, changes, delta);
        recreated.push(actual.name.clone());
        return;
    }
    if difference.recreated {
        delta.clauses.push(Clause::drop_column(old_name));
        let position = Position::of(desired, &pair.desired).sql();
        let clause = Clause::add_column(pair.definition(desired, &position));
        delta.clauses.push(Clause { changes, instant: false, ..clause });
        recreated.push(actual.name.clone());
        return;
    }

    let is_only_renamed = is_renamed && changes.len() == 1;
    let sql = if is_only_renamed && pair.renames_columns() {
        sql::clause(|alter| alter.rename_column(old_name.to_owned(), desired.name.clone()))
    } else {
        redefinition(pair, desired, old_name, moves_to)
    };
    delta.clauses.push(Clause { changes, instant, ..Clause::new(Group::Column, sql) });
}

/// Returns the `MODIFY COLUMN` for a column, or `CHANGE COLUMN` if it gets another name too.
fn redefinition(
    pair: &Pair<'_>,
    desired: &Column,
    old_name: &str,
    moves_to: Option<Position<'_>>,
) -> String {
    let position = moves_to.map_or_default(Position::sql);
    if old_name == desired.name {
        return sql::clause(|alter| alter.modify_column(pair.definition(desired, &position)));
    }
    let check = own_check(&pair.desired, &desired.name);
    let definition = sql::column(pair.declared_column(desired), check, pair.server);
    format!("CHANGE COLUMN {} {definition}{position}", identifier(old_name))
}

/// Converts a virtual column to an ordinary one through a stored column, to keep its values.
fn materialise(
    pair: &Pair<'_>,
    desired: &Column,
    moves_to: Option<Position<'_>>,
    changes: Vec<Change>,
    delta: &mut Delta,
) {
    let Some(actual) = pair.actual.column(&desired.name) else { return };

    // The stored column has the old expression, and no attribute that a generated column can't have.
    let mut stored = desired.clone();
    stored.generated.clone_from(&actual.generated);
    if let Some(generated) = &mut stored.generated {
        generated.stored = true;
    }
    stored.default = None;
    stored.on_update = None;
    stored.auto_increment = false;
    stored.nullable |= pair.server.is_mariadb();

    // The main statement replaces the virtual column by the stored one.
    let position = moves_to.unwrap_or_else(|| Position::of(desired, &pair.desired)).sql();
    delta.clauses.push(Clause::drop_column(pair.old_name(&actual.name)));
    let add = Clause::add_column(sql::column_def(&stored, None, &position, pair.server));
    delta.clauses.push(Clause { changes: changes.clone(), instant: false, ..add });

    // A second statement removes the expression.
    let sql = sql::clause(|alter| alter.modify_column(pair.definition(desired, "")));
    let make_ordinary = Clause { changes, ..Clause::new(Group::Column, sql) };
    delta.after.extend(alter(&pair.desired.name, vec![make_ordinary]));
}

/// Moves additional full-text indexes to separate statements: InnoDB builds one at a time.
fn split_fulltext(pair: &Pair<'_>, delta: &mut Delta) {
    let mut main_has_fulltext = false;
    for mut clause in std::mem::take(&mut delta.clauses) {
        let is_fulltext = clause.group == Group::AddFulltext;
        let must_wait =
            clause.group == Group::AddFulltextAgain || (is_fulltext && main_has_fulltext);
        if !must_wait {
            main_has_fulltext |= is_fulltext;
            delta.clauses.push(clause);
            continue;
        }

        let definition = clause.sql.trim_start_matches("ADD ").to_owned();
        let change = Change::new(Object::FullText, Edit::Add(definition));
        clause.changes.push(Change { risk: Risk::Rebuild, ..change });
        delta.after.extend(alter(&pair.desired.name, vec![clause]));
    }
}
