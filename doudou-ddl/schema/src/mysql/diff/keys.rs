//! The indexes, checks and foreign keys of one table.

use super::counts::{self, duplicates};
use super::table::{Clause, Group, Pair};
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
    let mut clauses = Vec::new();
    // MySQL can't rename a column that an index expression uses.
    let is_renamed = |part: &IndexPart| match &part.key {
        IndexKey::Column(_) => false,
        IndexKey::Expression(sql) => pair.names_renamed(sql),
    };
    let remade = |index: &Index| {
        index.columns().any(|name| recreated.iter().any(|other| same_name(other, name)))
            || index.parts.iter().any(is_renamed)
            || words_column(index, pair.server) != present_words(pair, index)
    };
    let new = &pair.desired.primary_key;
    let old = &pair.actual.primary_key;
    let same = match (new, old) {
        (Some(new), Some(old)) => same_index(new, old),
        (None, None) => true,
        _ => false,
    };
    if !same {
        clauses.extend(old.as_ref().map(|_| Clause::new(Group::DropIndex, "DROP PRIMARY KEY")));
        clauses.extend(new.as_ref().map(|new| add(pair, new)));
        let edit = match (new, old) {
            (Some(new), Some(_)) => Edit::set(parts(new)),
            (Some(new), None) => Edit::Add(parts(new)),
            (None, _) => Edit::Drop("none".to_owned()),
        };
        let change = index_change(pair, new.as_ref(), Object::PrimaryKey, edit);
        clauses.push(Clause::of(change));
    } else if let Some(key) = new.as_ref().filter(|key| remade(key)) {
        clauses.push(Clause::new(Group::DropIndex, "DROP PRIMARY KEY"));
        clauses.push(add(pair, key));
    }

    if let Some(key) = new.as_ref().filter(|_| same) {
        clauses.extend(revalidated(pair, key, Object::PrimaryKey));
    }

    let mut gone: Vec<&Index> = pair.actual.indexes.iter().collect();
    gone.retain(|index| pair.desired.index(&index.name).is_none());
    for new in &pair.desired.indexes {
        let object = Object::Index(&*new.name);
        match pair.actual.index(&new.name) {
            Some(old) if same_index(new, old) => {
                clauses.extend(revalidated(pair, new, object));
                if remade(new) {
                    clauses.push(drop(pair, old));
                    clauses.push(add(pair, new));
                } else if new.invisible != old.invisible {
                    clauses.push(visibility(pair, new, object));
                }
            }
            Some(old) => {
                clauses.push(drop(pair, old));
                // A release builds the successor of a full-text index under another name.
                let built = gone.iter().position(|built| {
                    new.kind == IndexKind::Fulltext && same_index(new, built) && !remade(new)
                });
                clauses.push(match built.filter(|_| pair.renames_indexes()) {
                    Some(at) => rename(gone.remove(at), new),
                    None => add_again(pair, new, old),
                });
                clauses.push(Clause::of(index_change(
                    pair,
                    Some(new),
                    object,
                    edit(Some(old), Some(new)),
                )));
            }
            None => {
                let twin = gone.iter().position(|old| {
                    same_index(new, old) && new.invisible == old.invisible && !remade(new)
                });
                // The column of a condition is named after its index.
                let has_column = sql::condition_column(new, pair.server).is_some();
                if let Some(twin) = twin.filter(|_| pair.renames_indexes() && !has_column) {
                    let old = gone.remove(twin);
                    clauses.extend(revalidated(pair, new, object));
                    let change = Change::new(object, Edit::Rename { from: old.name.clone() });
                    clauses.push(rename(old, new).with(change));
                    continue;
                }
                clauses.push(add(pair, new));
                clauses.push(Clause::of(index_change(
                    pair,
                    Some(new),
                    object,
                    edit(None, Some(new)),
                )));
            }
        }
    }
    for old in gone {
        let kind = KeyKind::Index { is_unique: old.kind == IndexKind::Unique };
        let uses = |name: &str| {
            old.parts.iter().any(|part| match &part.key {
                IndexKey::Column(own) => same_name(own, name),
                IndexKey::Expression(sql) => sql.contains(&identifier(name)),
            })
        };
        let takes_words = |new: &Index| {
            words_column(new, pair.server)
                .is_some_and(|column| Some(column) == words_column(old, pair.server))
        };
        if let Some(kept) = &mut kept
            && !pair.desired.indexes.iter().any(takes_words)
            && !pair.is_replaced(kind, uses)
            && old.columns().all(|name| pair.desired.column(name).is_some())
        {
            kept.push(Kept::undeclared("index", &old.name));
            clauses.extend(revalidated(pair, old, Object::Index(&old.name)));
            if remade(old) {
                clauses.extend([drop(pair, old), add(pair, old)]);
            }
            continue;
        }
        let change = Change::new(Object::Index(&old.name), edit(Some(old), None));
        clauses.push(drop(pair, old).with(change));
    }
    clauses
}

/// Whether two indexes are equal, ignoring name and visibility.
fn same_index(one: &Index, other: &Index) -> bool {
    let same_part = |(a, b): (&IndexPart, &IndexPart)| {
        let same_key = match (&a.key, &b.key) {
            (IndexKey::Column(a), IndexKey::Column(b)) => same_name(a, b),
            (a, b) => a == b,
        };
        same_key && a.prefix == b.prefix && a.descending == b.descending
    };
    one.kind == other.kind
        && one.parts.len() == other.parts.len()
        && one.parts.iter().zip(&other.parts).all(same_part)
        && one.method == other.method
        && one.parser == other.parser
        && one.key_block_size == other.key_block_size
        && one.comment == other.comment
}

/// Reports an unchanged unique index whose values change, so that new duplicates are counted.
fn revalidated(pair: &Pair<'_>, index: &Index, object: Object<&str>) -> Option<Clause> {
    counts::affects_index(pair, index).then(|| {
        let reason = format!("{}, on the converted values", parts(index));
        Clause::of(index_change(pair, Some(index), object, Edit::Verify(reason)))
    })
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

fn drop(pair: &Pair<'_>, index: &Index) -> Clause {
    let mut sql = format!("DROP INDEX {}", identifier(&index.name));
    if let Some(column) = sql::condition_column(index, pair.server).or(present_words(pair, index)) {
        sql += &format!(", {}", sql::clause(|alter| alter.drop_column(column)));
    }
    Clause::new(Group::DropIndex, sql)
}

fn add(pair: &Pair<'_>, index: &Index) -> Clause {
    let declared = match index.kind {
        IndexKind::Primary => pair.declared.primary_key.as_ref(),
        _ => pair.declared.index(&index.name),
    };
    let written = declared.unwrap_or(index);
    let column =
        sql::condition_definition(written, pair.server).or(words_definition(written, pair.server));
    let column = column.map(|definition| format!("ADD COLUMN {definition}, ")).unwrap_or_default();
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
    let part = |part: &IndexPart| {
        let mut text = match &part.key {
            IndexKey::Column(name) => name.clone(),
            IndexKey::Expression(sql) => format!("({sql})"),
        };
        text.extend(part.prefix.map(|prefix| format!("({prefix})")));
        text.push_str(if part.descending { " desc" } else { "" });
        text
    };
    format!("{kind}({})", index.parts.iter().map(part).collect::<Vec<_>>().join(", "))
}

fn edit(old: Option<&Index>, new: Option<&Index>) -> Edit {
    let state = |index: &Index| IndexState {
        is_constraint: index.kind == IndexKind::Unique,
        summary: parts(index),
    };
    Edit::Index { from: old.map(state), to: new.map(state) }
}

fn index_change(
    pair: &Pair<'_>,
    index: Option<&Index>,
    object: Object<&str>,
    edit: Edit,
) -> Change {
    let unique = index.filter(|index| matches!(index.kind, IndexKind::Primary | IndexKind::Unique));
    let Some(index) = unique else {
        let risk = if index.is_none() { Risk::Safe } else { Risk::Rebuild };
        return Change { risk, ..Change::new(object, edit) };
    };
    let at_stake = duplicates(pair, index);
    Change { risk: Risk::MayFail, at_stake, ..Change::new(object, edit) }
}

/// Compares the table-level checks. Checks on `recreated` columns are recreated too.
pub(super) fn checks(pair: &Pair<'_>, recreated: &[String]) -> Vec<Clause> {
    let of_table = |checks: &[Check]| -> Vec<Check> {
        checks.iter().filter(|check| check.column.is_none()).cloned().collect()
    };
    let mut old = of_table(&pair.actual.checks);
    let mut unmatched = Vec::new();
    let mut clauses = Vec::new();
    for check in pair.desired.checks.iter().filter(|check| check.enforced) {
        let exists =
            pair.actual.checks.iter().any(|old| old.enforced && old.expression == check.expression);
        if exists && counts::affects_check(pair, &check.expression) {
            clauses.push(Clause::of(check_change(pair, Edit::Verify, check)));
        }
    }
    for new in of_table(&pair.desired.checks) {
        let named = |check: &Check| match (&new.name, &check.name) {
            (Some(new), Some(old)) => same_name(new, old),
            _ => false,
        };
        match old.iter().position(named) {
            Some(at) => clauses.extend(changed_check(pair, &new, &old.remove(at), recreated)),
            None => unmatched.push(new),
        }
    }
    for new in unmatched {
        let twin =
            old.iter().position(|check| new.name.is_none() && check.expression == new.expression);
        match twin {
            Some(at) => clauses.extend(changed_check(pair, &new, &old.remove(at), recreated)),
            None => clauses.push(add_check(pair, &new).with(check_change(pair, Edit::Add, &new))),
        }
    }
    for check in old {
        let change = Change::new(object(&check), Edit::Drop(format!("({})", check.expression)));
        clauses.extend(drop_check(pair, &check).map(|clause| clause.with(change)));
    }
    clauses
}

fn object(check: &Check) -> Object<&str> {
    Object::Check(check.name.as_deref())
}

fn changed_check(pair: &Pair<'_>, new: &Check, old: &Check, recreated: &[String]) -> Vec<Clause> {
    if new.expression != old.expression {
        let mut clauses: Vec<_> = drop_check(pair, old).into_iter().collect();
        clauses.push(add_check(pair, new).with(check_change(pair, Edit::set, new)));
        return clauses;
    }
    // MySQL can't rename a column that a check uses, so the check is recreated.
    let remade = recreated.iter().any(|name| old.expression.contains(&identifier(name)));
    if remade || !pair.server.is_mariadb() && pair.names_renamed(&new.expression) {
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
    let rows = counts::violating(pair, &check.expression).filter(|_| check.enforced);
    let at_stake = rows.map(|rows| pair.count(&rows));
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
        text.extend(
            action.map(|action| format!(", on {event} {}", action.as_sql().to_lowercase())),
        );
    }
    text
}
