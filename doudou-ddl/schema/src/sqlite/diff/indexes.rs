//! Compares the indexes of a table.

use super::changes::{change, guard};
use super::dependents::Dependents;
use super::impact::on_expression;
use super::undeclared::{Comparison, Fate, note};
use super::violations::Outlook;
use super::write;
use crate::mysql::model::IndexKind;
use crate::plan::options::KeyKind;
use crate::plan::{Change, Edit, IndexState, Kept, Object, Risk};
use crate::sqlite::NAMING;
use crate::sqlite::error::Error;
use crate::sqlite::inspect::Actual;
use crate::sqlite::tokens::{code, column_at, has, identifier, is, key, list, tokens};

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
    let mut steps = Vec::new();
    for index in write::indexes(table) {
        let new = write::create_index(table, &index)?;
        let is_new = !actual.indexes.iter().any(|(_, old)| tokens(&new) == tokens(old));
        declared.push((new, index, is_new));
    }
    for (name, old) in &actual.indexes {
        if declared.iter().any(|(new, ..)| tokens(new) == tokens(old)) {
            continue;
        }
        let object = Object::Index(&**name);
        let content = content(old);
        // This crate names an index `table.index`, and writes no partial ones.
        let is_own = comparison.old.is_own() && name.contains('.') && !has(&content.1, &["WHERE"]);
        // A redefined index has the same name; a renamed one has the same content.
        let is_replaced = declared.iter().any(|(new, index, is_new)| {
            let suffix = format!(".{}", index.name.to_ascii_lowercase());
            *is_new
                && (is_own && name.to_ascii_lowercase().ends_with(&suffix)
                    || meaning(new) == meaning(old))
        });
        let (mut used, computed) = split(&content.1);
        used.extend((0..computed.len()).filter_map(|at| column_at(&computed, at)));
        let dropped = comparison.dropped(&used);
        // The index of a foreign key goes with that key.
        let kind = if is_own && name.contains(".fk_") {
            KeyKind::Foreign
        } else {
            KeyKind::Index { is_unique: content.0 }
        };
        let uses = |name: &str| used.iter().any(|own| own.eq_ignore_ascii_case(name));
        let stays = if is_replaced
            || comparison.options.replaces(&NAMING.parse(&table.name), kind, uses)
            || is_own && (dropped.is_some() || !comparison.options.keep_undeclared)
        {
            let old = IndexState { is_constraint: content.0, summary: "not in the struct".into() };
            changes.push(Change::new(object, Edit::Index { from: Some(old), to: None }));
            false
        } else {
            let fate = dropped.unwrap_or_else(|| {
                on_expression(comparison.converted, object, &computed)
                    .map_or_else(Fate::Lost, Fate::Kept)
            });
            comparison.record(fate, object, changes)
        };
        if stays {
            notes.push(if is_own { Kept::undeclared("index", name) } else { note(object) });
            // The line break ends a trailing comment.
            steps.extend(rebuilds.then(|| format!("{old}\n")));
        } else {
            dependents.check_index_drop(&table.name, name)?;
            steps.extend((!rebuilds).then(|| format!("DROP INDEX {}", identifier(name))));
        }
    }
    for (new, index, is_new) in declared {
        let object = Object::Index(&*index.name);
        let is_unique = index.kind == IndexKind::Unique;
        let columns: Vec<_> = index.columns().map(identifier).collect();
        let reason = format!("({})", columns.join(", "));
        let at_stake = is_unique.then(|| outlook.duplicates(&index)).flatten();
        if is_new {
            let risk = if at_stake.is_some() { Risk::MayFail } else { Risk::Rebuild };
            let to = Some(IndexState { is_constraint: is_unique, summary: reason });
            changes
                .push(Change { at_stake, ..change(object, Edit::Index { from: None, to }, risk) });
        } else if at_stake.is_some() && outlook.converts(index.columns()) {
            changes.push(guard(object, &reason, at_stake));
        }
        steps.extend((is_new || rebuilds).then_some(new));
    }
    Ok(steps)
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
    let has_expression = !split(&content).1.is_empty();
    let is_string = |token: &str| has_expression && token.starts_with('\'');
    let plain = |token: &&str| if is_string(token) { (*token).to_owned() } else { key(token) };
    (is_unique, stated.map(plain).collect())
}

/// Returns the columns that are indexed as they are, and the tokens of expressions and `WHERE`.
fn split<'a>(content: &[&'a str]) -> (Vec<String>, Vec<&'a str>) {
    let (plain, mut computed): (Vec<_>, Vec<_>) = list(content)
        .into_iter()
        .partition(|part| part.len() == 1 || is(part.get(1), &["ASC", "DESC", "COLLATE"]));
    computed
        .push(content.iter().copied().skip_while(|token| !is(Some(token), &["WHERE"])).collect());
    (plain.iter().map(|part| key(part[0])).collect(), computed.join(&","))
}
