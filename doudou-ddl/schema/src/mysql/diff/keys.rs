//! The indexes, checks and foreign keys of one table.

use super::clause::{Clause, Group};
use super::counts::{self, duplicates};
use super::pair::Pair;
use crate::mysql::model::{Check, ForeignKey, Index, IndexKey, IndexKind, IndexPart, same_name};
use crate::mysql::sql::search::{words_column, words_definition, words_name};
use crate::mysql::sql::{self, identifier};
use crate::plan::options::KeyKind;
use crate::plan::{Change, Edit, IndexState, Kept, Object, Risk};

/// Compares the primary key and the indexes. Indexes on `recreated` columns are recreated too.
///
/// With `kept`, undeclared indexes are listed there instead of being dropped.
pub(super) fn indexes(
    pair: &Pair<'_>,
    recreated: &[String],
    mut kept: Option<&mut Vec<String>>,
) -> Vec<Clause> {
    let mut undeclared: Vec<&Index> = pair.actual.indexes.iter().collect();
    undeclared.retain(|index| pair.desired.index(&index.name).is_none());
    let mut planner = IndexPlanner { pair, recreated, undeclared, clauses: Vec::new() };

    planner.compare_primary_keys();
    for new in &pair.desired.indexes {
        match pair.actual.index(&new.name) {
            Some(old) if same_index(new, old) => planner.keep(new, old),
            Some(old) => planner.replace(new, old),
            None => planner.create(new),
        }
    }

    for old in std::mem::take(&mut planner.undeclared) {
        if let Some(kept) = &mut kept
            && may_stay_undeclared(pair, old)
        {
            kept.push(Kept::undeclared("index", &old.name));
            planner.keep_undeclared(old);
        } else {
            let change = Change::new(Object::Index(&old.name), index_edit(Some(old), None));
            planner.clauses.push(drop(pair, old).with(change));
        }
    }
    planner.clauses
}

/// Collects the clauses for the indexes of one table.
struct IndexPlanner<'a> {
    pair: &'a Pair<'a>,
    /// The columns that are dropped and added again.
    recreated: &'a [String],
    /// The existing indexes whose names aren't declared. One is removed when it is renamed to a
    /// declared index.
    undeclared: Vec<&'a Index>,
    clauses: Vec<Clause>,
}

impl IndexPlanner<'_> {
    fn compare_primary_keys(&mut self) {
        let pair = self.pair;
        let new = pair.desired.primary_key.as_ref();
        let old = pair.actual.primary_key.as_ref();
        let drop_key = Clause::new(Group::DropIndex, "DROP PRIMARY KEY");

        let edit = match (new, old) {
            (None, None) => return,
            (Some(new), Some(old)) if same_index(new, old) => {
                if self.must_recreate(new) {
                    self.clauses.extend([drop_key, add(pair, new)]);
                }
                self.clauses.extend(revalidated(pair, new, Object::PrimaryKey));
                return;
            }
            (Some(new), Some(_)) => {
                self.clauses.extend([drop_key, add(pair, new)]);
                Edit::set(parts(new))
            }
            (Some(new), None) => {
                self.clauses.push(add(pair, new));
                Edit::Add(parts(new))
            }
            (None, Some(_)) => {
                self.clauses.push(drop_key);
                Edit::Drop("none".to_owned())
            }
        };
        self.clauses.push(Clause::of(index_change(pair, new, Object::PrimaryKey, edit)));
    }

    /// Plans an index that exists as it is declared, except perhaps for its visibility.
    fn keep(&mut self, new: &Index, old: &Index) {
        let pair = self.pair;
        let object = Object::Index(&*new.name);
        self.clauses.extend(revalidated(pair, new, object));
        if self.must_recreate(new) {
            self.clauses.extend([drop(pair, old), add(pair, new)]);
        } else if new.invisible != old.invisible {
            self.clauses.push(visibility(pair, new, object));
        }
    }

    /// Plans an index whose name exists with another definition.
    fn replace(&mut self, new: &Index, old: &Index) {
        let pair = self.pair;
        self.clauses.push(drop(pair, old));

        // A release builds the successor of a full-text index under another name.
        if new.kind == IndexKind::Fulltext
            && pair.renames_indexes()
            && !self.must_recreate(new)
            && let Some(at) = self.undeclared.iter().position(|built| same_index(new, built))
        {
            let built = self.undeclared.remove(at);
            self.clauses.push(rename(built, new));
        } else {
            self.clauses.push(add_again(pair, new, old));
        }

        let object = Object::Index(&*new.name);
        let change = index_change(pair, Some(new), object, index_edit(Some(old), Some(new)));
        self.clauses.push(Clause::of(change));
    }

    /// Plans an index with a new name. An equal undeclared index is renamed, which saves building it.
    fn create(&mut self, new: &Index) {
        let pair = self.pair;
        let object = Object::Index(&*new.name);
        let twin = self
            .undeclared
            .iter()
            .position(|old| same_index(new, old) && new.invisible == old.invisible);
        // The column of a condition is named after its index, and would keep the old name.
        let has_column = sql::condition_column(new, pair.server).is_some();

        if let Some(at) = twin
            && pair.renames_indexes()
            && !has_column
            && !self.must_recreate(new)
        {
            let old = self.undeclared.remove(at);
            self.clauses.extend(revalidated(pair, new, object));
            let change = Change::new(object, Edit::Rename { from: old.name.clone() });
            self.clauses.push(rename(old, new).with(change));
        } else {
            self.clauses.push(add(pair, new));
            let change = index_change(pair, Some(new), object, index_edit(None, Some(new)));
            self.clauses.push(Clause::of(change));
        }
    }

    /// Plans an index that stays although it isn't declared.
    fn keep_undeclared(&mut self, old: &Index) {
        let pair = self.pair;
        self.clauses.extend(revalidated(pair, old, Object::Index(&old.name)));
        if self.must_recreate(old) {
            self.clauses.extend([drop(pair, old), add(pair, old)]);
        }
    }

    /// Whether the changes of its columns require an unchanged index to be dropped and added again.
    fn must_recreate(&self, index: &Index) -> bool {
        let pair = self.pair;
        let has_recreated_column =
            index.columns().any(|name| self.recreated.iter().any(|other| same_name(other, name)));
        // MySQL can't rename a column that an index expression uses.
        let has_renamed_input = index.parts.iter().any(|part| match &part.key {
            IndexKey::Column(_) => false,
            IndexKey::Expression(sql) => pair.names_renamed(sql),
        });
        // The column with the words of a full-text index is named after the indexed columns.
        let renames_words_column = words_column(index, pair.server) != present_words(pair, index);
        has_recreated_column || has_renamed_input || renames_words_column
    }
}

/// Whether an undeclared index can be kept: its columns stay, and no declared index replaces it or
/// needs the column with its words.
fn may_stay_undeclared(pair: &Pair<'_>, old: &Index) -> bool {
    let words = words_column(old, pair.server);
    let loses_words = words.is_some()
        && pair.desired.indexes.iter().any(|new| words_column(new, pair.server) == words);
    let kind = KeyKind::Index { is_unique: old.kind == IndexKind::Unique };
    !loses_words
        && !pair.is_replaced(kind, |name| uses_column(old, name))
        && old.columns().all(|name| pair.desired.column(name).is_some())
}

/// Whether an index has a column, directly or in an expression.
fn uses_column(index: &Index, column: &str) -> bool {
    index.parts.iter().any(|part| match &part.key {
        IndexKey::Column(own) => same_name(own, column),
        IndexKey::Expression(sql) => sql.contains(&identifier(column)),
    })
}

/// Whether two indexes are equal, ignoring name and visibility.
fn same_index(one: &Index, other: &Index) -> bool {
    one.kind == other.kind
        && one.parts.len() == other.parts.len()
        && one.parts.iter().zip(&other.parts).all(|(one, other)| same_part(one, other))
        && one.method == other.method
        && one.parser == other.parser
        && one.key_block_size == other.key_block_size
        && one.comment == other.comment
}

fn same_part(one: &IndexPart, other: &IndexPart) -> bool {
    let same_key = match (&one.key, &other.key) {
        (IndexKey::Column(one), IndexKey::Column(other)) => same_name(one, other),
        (one, other) => one == other,
    };
    same_key && one.prefix == other.prefix && one.descending == other.descending
}

/// Reports an unchanged unique index whose values change, so that new duplicates are counted.
fn revalidated(pair: &Pair<'_>, index: &Index, object: Object<&str>) -> Option<Clause> {
    if !counts::affects_index(pair, index) {
        return None;
    }
    let reason = format!("{}, on the converted values", parts(index));
    Some(Clause::of(index_change(pair, Some(index), object, Edit::Verify(reason))))
}

/// Returns the name that the column with the words of an index has before the renames.
fn present_words(pair: &Pair<'_>, index: &Index) -> Option<String> {
    words_column(index, pair.server)?;
    Some(words_name(index.columns().map(|name| pair.old_name(name))))
}

fn rename(old: &Index, new: &Index) -> Clause {
    let from = identifier(&old.name);
    let to = identifier(&new.name);
    Clause::new(Group::DropIndex, format!("RENAME INDEX {from} TO {to}")).quick()
}

/// Drops an index, together with the column that holds its condition or its words.
fn drop(pair: &Pair<'_>, index: &Index) -> Clause {
    let mut sql = format!("DROP INDEX {}", identifier(&index.name));
    if let Some(column) = sql::condition_column(index, pair.server).or(present_words(pair, index)) {
        sql += &format!(", {}", sql::clause(|alter| alter.drop_column(column)));
    }
    Clause::new(Group::DropIndex, sql)
}

/// Adds an index as its struct spells it, together with the column for its condition or its words.
fn add(pair: &Pair<'_>, index: &Index) -> Clause {
    let declared = match index.kind {
        IndexKind::Primary => pair.declared.primary_key.as_ref(),
        _ => pair.declared.index(&index.name),
    };
    let written = declared.unwrap_or(index);
    let column =
        sql::condition_definition(written, pair.server).or(words_definition(written, pair.server));
    let column = column.map_or_default(|definition| format!("ADD COLUMN {definition}, "));
    let sql = format!("{column}ADD {}", sql::index(written, pair.server));
    match index.kind {
        IndexKind::Fulltext => Clause::new(Group::AddFulltext, sql),
        _ => Clause::new(Group::AddIndex, sql),
    }
}

/// Adds a changed index. MySQL ignores a new full-text parser unless the old index was dropped by
/// an earlier statement.
fn add_again(pair: &Pair<'_>, new: &Index, old: &Index) -> Clause {
    let clause = add(pair, new);
    if new.parser == old.parser {
        clause
    } else {
        Clause { group: Group::AddFulltextAgain, ..clause }
    }
}

fn visibility(pair: &Pair<'_>, index: &Index, object: Object<&str>) -> Clause {
    let word = match (pair.server.is_mariadb(), index.invisible) {
        (true, true) => "IGNORED",
        (true, false) => "NOT IGNORED",
        (false, true) => "INVISIBLE",
        (false, false) => "VISIBLE",
    };
    let sql = format!("ALTER INDEX {} {word}", identifier(&index.name));
    let change = Change::new(object, Edit::set(word.to_lowercase()));
    Clause::new(Group::DropIndex, sql).quick().with(change)
}

/// Formats an index for display: `unique (a, b)`.
fn parts(index: &Index) -> String {
    let kind = match index.kind {
        IndexKind::Unique => "unique ",
        IndexKind::Fulltext => "fulltext ",
        IndexKind::Spatial => "spatial ",
        IndexKind::Primary | IndexKind::Plain => "",
    };
    let parts: Vec<String> = index.parts.iter().map(describe_part).collect();
    format!("{kind}({})", parts.join(", "))
}

fn describe_part(part: &IndexPart) -> String {
    let mut text = match &part.key {
        IndexKey::Column(name) => name.clone(),
        IndexKey::Expression(sql) => format!("({sql})"),
    };
    if let Some(prefix) = part.prefix {
        text += &format!("({prefix})");
    }
    if part.descending {
        text += " desc";
    }
    text
}

fn index_edit(old: Option<&Index>, new: Option<&Index>) -> Edit {
    let state = |index: &Index| IndexState {
        is_constraint: index.kind == IndexKind::Unique,
        summary: parts(index),
    };
    Edit::Index { from: old.map(state), to: new.map(state) }
}

/// Describes the change of an index, with its risk. `index` is `None` if it is only dropped.
fn index_change(
    pair: &Pair<'_>,
    index: Option<&Index>,
    object: Object<&str>,
    edit: Edit,
) -> Change {
    let change = Change::new(object, edit);
    match index {
        None => change,
        Some(index) if matches!(index.kind, IndexKind::Primary | IndexKind::Unique) => {
            Change { risk: Risk::MayFail, at_stake: duplicates(pair, index), ..change }
        }
        Some(_) => Change { risk: Risk::Rebuild, ..change },
    }
}

/// Compares the table-level checks. Checks on `recreated` columns are recreated too.
pub(super) fn checks(pair: &Pair<'_>, recreated: &[String]) -> Vec<Clause> {
    let mut clauses = revalidated_checks(pair);
    let mut old = table_level(&pair.actual.checks);

    // All names are paired first, so that an unnamed check can't take the partner of a named one.
    let mut unmatched = Vec::new();
    for new in table_level(&pair.desired.checks) {
        match old.iter().position(|check| are_namesakes(new, check)) {
            Some(at) => clauses.extend(changed_check(pair, new, old.remove(at), recreated)),
            None => unmatched.push(new),
        }
    }

    // The server has chosen the name of an unnamed check, so only its expression identifies it.
    for new in unmatched {
        let twin =
            old.iter().position(|check| new.name.is_none() && check.expression == new.expression);
        match twin {
            Some(at) => clauses.extend(changed_check(pair, new, old.remove(at), recreated)),
            None => clauses.push(add_check(pair, new).with(check_change(pair, Edit::Add, new))),
        }
    }

    for check in old {
        let change = Change::new(object(check), Edit::Drop(format!("({})", check.expression)));
        clauses.extend(drop_check(pair, check).map(|clause| clause.with(change)));
    }
    clauses
}

/// Reports the unchanged checks whose columns get other values, so that violations are counted.
fn revalidated_checks(pair: &Pair<'_>) -> Vec<Clause> {
    let mut clauses = Vec::new();
    for check in pair.desired.checks.iter().filter(|check| check.enforced) {
        let exists =
            pair.actual.checks.iter().any(|old| old.enforced && old.expression == check.expression);
        if exists && counts::affects_check(pair, &check.expression) {
            clauses.push(Clause::of(check_change(pair, Edit::Verify, check)));
        }
    }
    clauses
}

/// Returns the checks that aren't part of a column's definition.
fn table_level(checks: &[Check]) -> Vec<&Check> {
    checks.iter().filter(|check| check.column.is_none()).collect()
}

fn are_namesakes(one: &Check, other: &Check) -> bool {
    match (&one.name, &other.name) {
        (Some(one), Some(other)) => same_name(one, other),
        _ => false,
    }
}

fn object(check: &Check) -> Object<&str> {
    Object::Check(check.name.as_deref())
}

/// Returns the clauses that turn the check `old` into `new`, if any are needed.
fn changed_check(pair: &Pair<'_>, new: &Check, old: &Check, recreated: &[String]) -> Vec<Clause> {
    if new.expression != old.expression {
        let mut clauses: Vec<_> = drop_check(pair, old).into_iter().collect();
        clauses.push(add_check(pair, new).with(check_change(pair, Edit::set, new)));
        return clauses;
    }

    let has_recreated_input =
        recreated.iter().any(|name| old.expression.contains(&identifier(name)));
    // MySQL can't rename a column that a check uses, so the check is recreated.
    let blocks_rename = !pair.server.is_mariadb() && pair.names_renamed(&new.expression);
    if has_recreated_input || blocks_rename {
        let mut add = add_check(pair, &Check { enforced: new.enforced, ..old.clone() });
        if new.enforced != old.enforced {
            add = add.with(check_change(pair, Edit::set, new));
        }
        return drop_check(pair, old).into_iter().chain([add]).collect();
    }

    if new.enforced == old.enforced {
        return Vec::new();
    }
    let Some(name) = &old.name else { return Vec::new() };
    let not = if new.enforced { "" } else { "NOT " };
    let sql = format!("ALTER CHECK {} {not}ENFORCED", identifier(name));
    vec![Clause::new(Group::AddCheck, sql).with(check_change(pair, Edit::set, new))]
}

/// Describes a check that the server validates against all rows.
pub(super) fn check_change(pair: &Pair<'_>, edit: fn(String) -> Edit, check: &Check) -> Change {
    let at_stake = if check.enforced { counts::violations(pair, &check.expression) } else { None };
    let reason = format!("({})", check.expression);
    Change { risk: Risk::MayFail, at_stake, ..Change::new(object(check), edit(reason)) }
}

fn drop_check(pair: &Pair<'_>, check: &Check) -> Option<Clause> {
    let word = if pair.server.is_mariadb() { "CONSTRAINT" } else { "CHECK" };
    let name = identifier(check.name.as_ref()?);
    Some(Clause::new(Group::DropCheck, format!("DROP {word} {name}")))
}

fn add_check(pair: &Pair<'_>, check: &Check) -> Clause {
    Clause::new(Group::AddCheck, format!("ADD {}", sql::check(check, pair.server)))
}

/// Whether two foreign keys are equal, ignoring their names.
pub(super) fn same_foreign_key(one: &ForeignKey, other: &ForeignKey) -> bool {
    one.table == other.table
        && one.has_same_columns(other)
        && one.on_delete == other.on_delete
        && one.on_update == other.on_update
}

/// Formats a foreign key for display.
pub(super) fn describe(key: &ForeignKey) -> String {
    let mut text =
        format!("({}) → {} ({})", key.columns.join(", "), key.table, key.references.join(", "));
    for (event, action) in [("delete", key.on_delete), ("update", key.on_update)] {
        if let Some(action) = action {
            text += &format!(", on {event} {}", action.as_sql().to_lowercase());
        }
    }
    text
}
