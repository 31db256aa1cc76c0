//! Compares two versions of a table and builds its `ALTER TABLE` clauses.

use std::borrow::Cow;

use sea_query::ColumnDef;

use super::columns::{self, own_check, sequence};
use super::counts::{Rows, zero_value};
use super::method::Method;
use super::{Options, computed, keys, labels, options, partitions};
use crate::declared;
use crate::matching::Rename;
use crate::mysql::model::{
    Action, Column, ColumnType, ForeignKey, IndexKind, Server, Table, same_name,
};
use crate::mysql::naming;
use crate::mysql::sql::{self, identifier};
use crate::plan::options::KeyKind;
use crate::plan::wording::ARROW;
use crate::plan::{AtStake, Cause, Change, Edit, Object, Risk, Statement};

/// A table that is both declared and present in the database.
pub(super) struct Pair<'a> {
    /// The table as its struct spells it. Used to write statements.
    pub(super) declared: &'a Table,
    /// The declared table in canonical form. Used for comparison.
    pub(super) desired: Table,
    /// The database's table in canonical form, with pending renames applied.
    pub(super) actual: Cow<'a, Table>,
    /// The database's table in canonical form, with its current names. Used to count rows.
    pub(super) original: &'a Table,
    /// The columns that are to be renamed.
    pub(super) renames: Vec<Rename>,
    pub(super) server: &'a Server,
    pub(super) options: &'a Options,
}

/// The position of a clause in its statement. Drops come first, to free names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    DropForeignKey,
    DropCheck,
    DropIndex,
    DropColumn,
    Column,
    AddIndex,
    AddFulltext,
    /// Like `AddFulltext`, but an earlier statement must drop the index of the same name.
    AddFulltextAgain,
    AddCheck,
    AddForeignKey,
    Option,
}

/// One clause of an `ALTER TABLE`, and what it changes.
#[derive(Debug, Clone)]
pub(super) struct Clause {
    pub(super) group: Group,
    /// The clause's SQL. Empty if another clause makes this change.
    pub(super) sql: String,
    pub(super) changes: Vec<Change>,
    /// Whether the clause may be metadata-only.
    pub(super) instant: bool,
}

impl Clause {
    pub(super) fn new(group: Group, sql: impl Into<String>) -> Self {
        let instant = matches!(group, Group::DropColumn | Group::Column);
        Self { group, sql: sql.into(), changes: Vec::new(), instant }
    }

    fn drop_column(name: &str) -> Self {
        Self::new(Group::DropColumn, sql::clause(|alter| alter.drop_column(name.to_owned())))
    }

    fn add_column(definition: ColumnDef) -> Self {
        Self::new(Group::Column, sql::clause(|alter| alter.add_column(definition)))
    }

    /// Creates a clause without SQL that only reports a change.
    pub(super) fn of(change: Change) -> Self {
        Self { changes: vec![change], ..Self::new(Group::Option, "").quick() }
    }

    pub(super) fn quick(self) -> Self {
        Self { instant: true, ..self }
    }

    pub(super) fn with(mut self, change: Change) -> Self {
        self.changes.push(change);
        self
    }
}

/// Returns the time zone of other programs' sessions, as SQL.
pub(crate) fn sessions_zone(options: &Options) -> String {
    let zone = options.time_zone.as_deref().or(options.declared_zone.as_deref());
    zone.map_or("@@global.time_zone".to_owned(), sql::string)
}

impl Pair<'_> {
    /// Returns the current database name of a column of `actual`.
    pub(super) fn old_name<'n>(&'n self, name: &'n str) -> &'n str {
        let rename = self.renames.iter().find(|rename| same_name(&rename.to, name));
        rename.map_or(name, |rename| &rename.from)
    }

    /// Whether an undeclared key of this table has a successor. `uses` tells whether it has a column.
    pub(super) fn is_replaced(&self, kind: KeyKind, uses: impl Fn(&str) -> bool) -> bool {
        self.options.replaces(&naming(self.server).parse(&self.declared.name), kind, uses)
    }

    /// Builds the query that counts `rows`.
    pub(super) fn count(&self, rows: &Rows) -> AtStake {
        let table = identifier(&self.original.name);
        let query = format!("SELECT COUNT(*) FROM {table} WHERE {}", rows.condition);
        AtStake::new(query, rows.what.clone())
    }

    /// Like [`count`](Self::count), and asks for an example. `values` are SQL texts: the value
    /// before the change and, if there is one, after it.
    pub(super) fn count_with(&self, rows: &Rows, values: &[String]) -> AtStake {
        let mut stake = self.count(rows);
        if self.options.shows_values {
            let both = format!("COUNT(*), MIN(CONCAT_WS('{ARROW}', {}))", values.join(", "));
            stake.query = stake.query.replacen("COUNT(*)", &both, 1);
        }
        stake
    }

    /// Returns the field of a desired column, if it may read less than the column holds.
    pub(super) fn field(&self, column: &Column) -> Option<&declared::Column> {
        self.options.field(&self.declared.name, &column.name)
    }

    /// Returns the time zones of our session and of other programs' sessions, as SQL arguments.
    pub(super) fn time_zones(&self) -> String {
        let own = self.options.declared_zone.as_deref().unwrap_or("+00:00");
        format!("{}, {}", sql::string(own), sessions_zone(self.options))
    }

    /// Whether an expression of `actual` uses a column with a pending rename.
    pub(super) fn names_renamed(&self, expression: &str) -> bool {
        self.renames.iter().any(|rename| expression.contains(&identifier(&rename.to)))
    }

    /// Whether the server supports `RENAME INDEX`.
    pub(super) fn renames_indexes(&self) -> bool {
        !self.server.is_mariadb() || self.server.mariadb(10, 5, 2)
    }

    fn renames_columns(&self) -> bool {
        self.server.mysql(8, 0, 0) || self.server.mariadb(10, 5, 2)
    }

    fn declared_column<'s>(&'s self, desired: &'s Column) -> &'s Column {
        self.declared.column(&desired.name).unwrap_or(desired)
    }

    fn definition(&self, desired: &Column, position: &str) -> ColumnDef {
        let check = own_check(&self.desired, &desired.name);
        sql::column_def(self.declared_column(desired), check, position, self.server)
    }
}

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

/// Compares the two versions of a table, excluding foreign keys.
pub(super) fn delta(pair: &Pair<'_>) -> Delta {
    let Options { ignore_order, keep_undeclared, .. } = *pair.options;
    let mut delta = Delta::default();
    // Fast path: most tables are unchanged.
    if pair.renames.is_empty() && pair.desired == *pair.actual {
        return delta;
    }
    let mut recreated = Vec::new();
    for actual in &pair.actual.columns {
        if pair.desired.column(&actual.name).is_none() {
            let change = columns::dropped(pair, actual);
            delta.clauses.push(Clause::drop_column(pair.old_name(&actual.name)).with(change));
            delta.touched.push(actual.name.to_lowercase());
        }
    }
    let moved = if ignore_order { Vec::new() } else { columns::moved(&pair.desired, &pair.actual) };
    let mut previous: Option<&Column> = None;
    for desired in &pair.desired.columns {
        let place = match previous {
            None => " FIRST".to_owned(),
            Some(column) => format!(" AFTER {}", identifier(&column.name)),
        };
        match pair.actual.column(&desired.name) {
            Some(actual) => {
                let is_moved = moved.contains(&desired.name.to_lowercase());
                let place = is_moved.then_some((&*place, previous));
                existing(pair, desired, actual, place, &mut delta, &mut recreated);
            }
            None => added(pair, desired, if ignore_order { "" } else { &place }, &mut delta),
        }
        previous = Some(desired);
    }
    delta.clauses.extend(keys::indexes(
        pair,
        &recreated,
        keep_undeclared.then_some(&mut delta.kept),
    ));
    delta.clauses.extend(keys::checks(pair, &recreated));
    delta.clauses.extend(options::clauses(pair, &mut delta.kept));
    touch_required(pair, &mut delta);
    split_fulltext(pair, &mut delta);
    delta.before = labels::statements(pair);
    match partitions::change(pair) {
        // Partitions would block the keys that the main statement adds.
        Ok(statement) if !pair.desired.is_partitioned() => delta.before.extend(statement),
        Ok(statement) => {
            delta
                .before
                .extend(statement.as_ref().and_then(|_| partitions::remove_if_blocking(pair)));
            delta.after.extend(statement);
        }
        Err(kept) => delta.kept.push(kept),
    }
    delta
}

/// Marks the columns that become `NOT NULL` as touched, unless the server can do that in place with
/// their own foreign keys.
fn touch_required(pair: &Pair<'_>, delta: &mut Delta) {
    let Pair { desired, actual, server, .. } = pair;
    let changes = delta.clauses.iter().flat_map(|clause| &clause.changes);
    let exists = |key: &ForeignKey| {
        actual.foreign_key(&key.name).is_some_and(|old| keys::same_foreign_key(key, old))
    };
    let is_in_place = pair.renames.is_empty()
        && desired.foreign_keys.iter().all(exists)
        && Method::of(changes, [actual, desired], server) != Method::Copy;
    for column in desired.columns.iter().filter(|column| !column.nullable) {
        // MariaDB refuses the change if a cascade could bring a NULL.
        let can_stay = |key: &ForeignKey| {
            desired.foreign_key(&key.name).is_some()
                && !(server.is_mariadb() && key.on_update == Some(Action::Cascade))
        };
        let uses = |key: &&ForeignKey| key.columns.iter().any(|name| same_name(name, &column.name));
        let mut own = actual.foreign_keys.iter().filter(uses).peekable();
        if actual.column(&column.name).is_some_and(|old| old.nullable)
            && !(is_in_place && own.peek().is_some() && own.all(can_stay))
        {
            delta.touched.push(column.name.to_lowercase());
        }
    }
}

fn added(pair: &Pair<'_>, desired: &Column, place: &str, delta: &mut Delta) {
    let last = pair.desired.columns.last().is_some_and(|last| last.name == desired.name);
    // A last column needs no position unless other columns move.
    let in_order = sequence(&pair.desired, &pair.actual) == sequence(&pair.actual, &pair.desired);
    let place = if last && in_order { "" } else { place };
    let object = Object::Column(&*desired.name);
    let mut change = Change::new(object, Edit::Add(desired.ty.to_string()));
    let needs_one = match desired.ty {
        ColumnType::Geometry(_) => {
            let mut spatial =
                pair.desired.indexes.iter().filter(|index| index.kind == IndexKind::Spatial);
            !pair.server.is_mariadb()
                || spatial.any(|index| index.columns().any(|name| same_name(name, &desired.name)))
        }
        ColumnType::Json => pair.server.is_mariadb(),
        _ => false,
    };
    let lacks_value = !desired.nullable && desired.default.is_none() && desired.generated.is_none();
    if lacks_value && !needs_one && !desired.auto_increment {
        change.invented = zero_value(&desired.ty).or(Some("the zero of the type".to_owned()));
    } else if lacks_value && needs_one {
        let what = Cause::after_adding("rows without a valid value", &desired.name);
        let rows = pair.count(&Rows { condition: "TRUE".to_owned(), what });
        change = Change { risk: Risk::MayFail, at_stake: Some(rows), ..change };
    }
    if let Some(computed) = computed::change(pair, desired, None) {
        change = Change { edit: change.edit, ..computed };
    }
    let mut clause = Clause::add_column(pair.definition(desired, place)).with(change);
    if let Some(check) = own_check(&pair.desired, &desired.name) {
        clause = clause.with(keys::check_change(pair, Edit::Add, check));
    }
    delta.clauses.push(Clause { instant: !desired.auto_increment, ..clause });
}

fn existing(
    pair: &Pair<'_>,
    desired: &Column,
    actual: &Column,
    place: Option<(&str, Option<&Column>)>,
    delta: &mut Delta,
    recreated: &mut Vec<String>,
) {
    let difference = columns::difference(pair, desired, actual);
    let object = || Object::Column(&*desired.name);
    let old_name = pair.old_name(&actual.name);
    let renamed = old_name != desired.name;
    let mut changes = difference.changes;
    let is_redefined = !changes.is_empty() || renamed || place.is_some();
    let computed = computed::change(pair, desired, Some(actual)).into_iter();
    let computed = computed.chain(computed::recomputed(pair, desired, actual, is_redefined));
    if changes.is_empty() {
        delta.clauses.extend(computed.map(Clause::of));
    } else {
        changes.extend(computed);
    }
    if renamed {
        changes.insert(0, Change::new(object(), Edit::Rename { from: old_name.to_owned() }));
    }
    // A move alone may be metadata-only too.
    let instant = changes.iter().all(|change| change.risk == Risk::Safe);
    if let Some((_, previous)) = place {
        let after = previous.map(|column| column.name.clone());
        changes.push(Change { risk: Risk::Rebuild, ..Change::new(object(), Edit::Move { after }) });
    }
    if difference.touches_keys {
        delta.touched.push(actual.name.to_lowercase());
    }
    // MySQL renames a column only if the generated columns that use it are redefined too.
    let redefined = !pair.server.is_mariadb()
        && actual.generated.as_ref().is_some_and(|made| pair.names_renamed(&made.expression));
    if changes.is_empty() && !redefined {
        return;
    }
    let only_renamed = renamed && changes.len() == 1 && pair.renames_columns();
    let position = place.map_or("", |(place, _)| place);
    let was_virtual = actual.generated.as_ref().is_some_and(|made| !made.stored);
    if desired.generated.is_none() && was_virtual {
        materialise(pair, desired, position, changes, delta);
        recreated.push(actual.name.clone());
        return;
    }
    if difference.recreated {
        delta.clauses.push(Clause::drop_column(old_name));
        let clause = Clause::add_column(pair.definition(desired, &position_clause(pair, desired)));
        delta.clauses.push(Clause { changes, instant: false, ..clause });
        recreated.push(actual.name.clone());
        return;
    }
    let sql = if only_renamed {
        sql::clause(|alter| alter.rename_column(old_name.to_owned(), desired.name.clone()))
    } else if renamed {
        let check = own_check(&pair.desired, &desired.name);
        let definition = sql::column(pair.declared_column(desired), check, pair.server);
        format!("CHANGE COLUMN {} {definition}{position}", identifier(old_name))
    } else {
        sql::clause(|alter| alter.modify_column(pair.definition(desired, position)))
    };
    delta.clauses.push(Clause { changes, instant, ..Clause::new(Group::Column, sql) });
}

/// Returns the column's `FIRST` or `AFTER` clause.
fn position_clause(pair: &Pair<'_>, column: &Column) -> String {
    let columns = &pair.desired.columns;
    let at = columns.iter().position(|other| other.name == column.name).unwrap_or(0);
    match at.checked_sub(1).and_then(|before| columns.get(before)) {
        None => " FIRST".to_owned(),
        Some(before) => format!(" AFTER {}", identifier(&before.name)),
    }
}

/// Converts a virtual column to an ordinary one through a stored column, to keep its values.
fn materialise(
    pair: &Pair<'_>,
    desired: &Column,
    position: &str,
    changes: Vec<Change>,
    delta: &mut Delta,
) {
    let Some(actual) = pair.actual.column(&desired.name) else { return };
    let mut stored = desired.clone();
    stored.generated.clone_from(&actual.generated);
    if let Some(made) = &mut stored.generated {
        made.stored = true;
    }
    stored.default = None;
    stored.on_update = None;
    stored.auto_increment = false;
    stored.nullable |= pair.server.is_mariadb();
    let place =
        if position.is_empty() { position_clause(pair, desired) } else { position.to_owned() };
    delta.clauses.push(Clause::drop_column(pair.old_name(&actual.name)));
    let add = Clause::add_column(sql::column_def(&stored, None, &place, pair.server));
    delta.clauses.push(Clause { changes: changes.clone(), instant: false, ..add });
    let sql = sql::clause(|alter| alter.modify_column(pair.definition(desired, "")));
    let free = Clause { changes, ..Clause::new(Group::Column, sql) };
    delta.after.extend(alter(&pair.desired.name, vec![free]));
}

/// Moves additional full-text indexes to separate statements: InnoDB builds one at a time.
fn split_fulltext(pair: &Pair<'_>, delta: &mut Delta) {
    let mut first = true;
    let (stay, later): (Vec<_>, Vec<_>) =
        delta.clauses.drain(..).partition(|clause| match clause.group {
            Group::AddFulltext => std::mem::replace(&mut first, false),
            Group::AddFulltextAgain => false,
            _ => true,
        });
    delta.clauses = stay;
    for mut clause in later {
        let object = clause.sql.trim_start_matches("ADD ").to_owned();
        let change = Change::new(Object::FullText, Edit::Add(object));
        clause.changes.push(Change { risk: Risk::Rebuild, ..change });
        delta.after.extend(alter(&pair.desired.name, vec![clause]));
    }
}

/// Joins clauses into one `ALTER TABLE`. Returns `None` if they contain no SQL.
pub(super) fn alter(table: &str, mut clauses: Vec<Clause>) -> Option<Statement> {
    let adds_rule = clauses.iter().any(|clause| {
        matches!(
            clause.group,
            Group::AddIndex | Group::AddFulltext | Group::AddFulltextAgain | Group::AddCheck
        )
    });
    clauses.sort_by_key(|clause| clause.group);
    let texts: Vec<&str> =
        clauses.iter().map(|clause| &*clause.sql).filter(|sql| !sql.is_empty()).collect();
    if texts.is_empty() {
        return None;
    }
    let sql = format!("ALTER TABLE {} {}", identifier(table), texts.join(", "));
    let instant = clauses.iter().all(|clause| clause.instant);
    let changes = clauses.into_iter().flat_map(|clause| clause.changes).collect();
    Some(Statement {
        table: table.to_owned(),
        sql,
        changes,
        alter: true,
        adds_rule,
        instant,
        ..Statement::default()
    })
}
