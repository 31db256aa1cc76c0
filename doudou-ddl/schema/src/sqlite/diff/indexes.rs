//! Compares the indexes of a table.

use super::changes::{change, guard};
use super::dependents::Dependents;
use super::impact::on_expression;
use super::undeclared::{Comparison, Fate, note};
use super::violations::Outlook;
use super::write;
use crate::mysql::model::{Index, IndexKind};
use crate::plan::options::KeyKind;
use crate::plan::{Change, Edit, IndexState, Kept, Object, Risk};
use crate::sqlite::NAMING;
use crate::sqlite::error::Error;
use crate::sqlite::inspect::Actual;
use crate::sqlite::tokens::{code, column_at, has, identifier, is, key, list, tokens};

/// An index that the struct declares, or that one of its foreign keys needs.
struct DeclaredIndex {
    index: Index,
    /// Its `CREATE INDEX`.
    sql: String,
    /// Whether the table has no index with this statement.
    is_new: bool,
}

/// Records the changes of the indexes, and returns the statements for them.
///
/// If the table is rebuilt, these create all indexes.
pub(super) fn compare(
    comparison: &Comparison<'_>,
    outlook: &Outlook<'_>,
    actual: &Actual,
    dependents: &Dependents<'_>,
    rebuilds: bool,
    changes: &mut Vec<Change>,
    notes: &mut Vec<String>,
) -> Result<Vec<String>, Error> {
    let table = comparison.table;
    let mut declared = Vec::new();
    for index in write::indexes(table) {
        let sql = write::create_index(table, &index)?;
        let is_new = !actual.indexes.iter().any(|(_, old)| tokens(&sql) == tokens(old));
        declared.push(DeclaredIndex { index, sql, is_new });
    }

    // Drops come first, because a redefined index keeps its name.
    let mut steps = Vec::new();
    for (name, old) in &actual.indexes {
        if declared.iter().any(|new| tokens(&new.sql) == tokens(old)) {
            continue;
        }
        let stays = judge_undeclared(comparison, name, old, &declared, changes, notes);
        if !stays {
            dependents.check_index_drop(&table.name, name)?;
        }
        // A rebuild drops all indexes with the old table.
        if stays && rebuilds {
            // The line break ends a trailing comment.
            steps.push(format!("{old}\n"));
        } else if !stays && !rebuilds {
            steps.push(format!("DROP INDEX {}", identifier(name)));
        }
    }

    for DeclaredIndex { index, sql, is_new } in declared {
        changes.extend(declared_change(&index, is_new, outlook));
        if is_new || rebuilds {
            steps.push(sql);
        }
    }
    Ok(steps)
}

/// Returns whether an existing index stays, although its statement `sql` is none of the `declared`
/// ones. Records its drop or its guards in `changes`, and a note if it stays.
fn judge_undeclared(
    comparison: &Comparison<'_>,
    name: &str,
    sql: &str,
    declared: &[DeclaredIndex],
    changes: &mut Vec<Change>,
    notes: &mut Vec<String>,
) -> bool {
    let Comparison { table, options, .. } = comparison;
    let object = Object::Index(name);
    let (is_unique, content) = content(sql);
    // This crate names an index `table.index`, and writes no partial ones.
    let is_own = comparison.old.is_own() && name.contains('.') && !has(&content, &["WHERE"]);

    let (mut used, computed) = split(&content);
    used.extend((0..computed.len()).filter_map(|at| column_at(&computed, at)));
    let lost_column = comparison.dropped(&used);

    // A redefined index has the same name; a renamed one has the same content.
    let has_successor = declared.iter().filter(|new| new.is_new).any(|new| {
        let suffix = format!(".{}", new.index.name.to_ascii_lowercase());
        let has_same_name = is_own && name.to_ascii_lowercase().ends_with(&suffix);
        has_same_name || meaning(&new.sql) == meaning(sql)
    });
    // The index of a foreign key goes with that key.
    let kind = if is_own && name.contains(".fk_") {
        KeyKind::Foreign
    } else {
        KeyKind::Index { is_unique }
    };
    let uses = |column: &str| used.iter().any(|own| own.eq_ignore_ascii_case(column));
    let is_replaced = has_successor || options.replaces(&NAMING.parse(&table.name), kind, uses);

    // Neither a replaced index nor one that a struct once declared needs a permission to be dropped.
    let is_obsolete = is_own && (lost_column.is_some() || !options.keep_undeclared);
    if is_replaced || is_obsolete {
        let old = IndexState { is_constraint: is_unique, summary: "not in the struct".into() };
        changes.push(Change::new(object, Edit::Index { from: Some(old), to: None }));
        return false;
    }

    let fate = lost_column.unwrap_or_else(|| {
        on_expression(comparison.converted, object, &computed).map_or_else(Fate::Lost, Fate::Kept)
    });
    let stays = comparison.record(fate, object, changes);
    if stays {
        notes.push(if is_own { Kept::undeclared("index", name) } else { note(object) });
    }
    stays
}

/// Returns the addition of a new index, or a guard for an existing unique one: a conversion of its
/// columns may make different values equal.
fn declared_change(index: &Index, is_new: bool, outlook: &Outlook<'_>) -> Option<Change> {
    let object = Object::Index(&*index.name);
    let is_unique = index.kind == IndexKind::Unique;
    let columns: Vec<_> = index.columns().map(identifier).collect();
    let reason = format!("({})", columns.join(", "));
    let at_stake = if is_unique { outlook.duplicates(index) } else { None };

    if is_new {
        let risk = if at_stake.is_some() { Risk::MayFail } else { Risk::Rebuild };
        let to = Some(IndexState { is_constraint: is_unique, summary: reason });
        Some(Change { at_stake, ..change(object, Edit::Index { from: None, to }, risk) })
    } else if at_stake.is_some() && outlook.converts(index.columns()) {
        Some(guard(object, &reason, at_stake))
    } else {
        None
    }
}

/// Returns whether a `CREATE INDEX` is unique, and its tokens after the names of index and table.
fn content(create: &str) -> (bool, Vec<&str>) {
    let content = code(create).into_iter().skip_while(|token| *token != "(");
    (create.starts_with("CREATE UNIQUE"), content.collect())
}

/// Returns the [`content`] without the differences in quotes, case and `ASC` among tools.
fn meaning(create: &str) -> (bool, Vec<String>) {
    let (is_unique, content) = content(create);
    let stated = content.iter().filter(|token| !is(Some(token), &["ASC"]));
    // A string is the name of a column only if it is a whole part.
    let (_, computed) = split(&content);
    let is_string = |token: &str| !computed.is_empty() && token.starts_with('\'');
    let plain = |token: &&str| if is_string(token) { (*token).to_owned() } else { key(token) };
    (is_unique, stated.map(plain).collect())
}

/// Returns the columns that are indexed as they are, and the tokens of expressions and `WHERE`.
fn split<'a>(content: &[&'a str]) -> (Vec<String>, Vec<&'a str>) {
    let (plain, mut computed): (Vec<_>, Vec<_>) = list(content)
        .into_iter()
        .partition(|part| part.len() == 1 || is(part.get(1), &["ASC", "DESC", "COLLATE"]));
    let condition = content.iter().copied().skip_while(|token| !is(Some(token), &["WHERE"]));
    computed.push(condition.collect());
    (plain.iter().map(|part| key(part[0])).collect(), computed.join(&","))
}
