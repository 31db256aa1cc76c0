//! Compares the partitions of a table.

use super::counts;
use super::pair::{Pair, Rows};
use crate::lexer::{self, Syntax};
use crate::mysql::model::Table;
use crate::mysql::normalise::partitioning_problems;
use crate::mysql::sql::{first_group, identifier};
use crate::plan::{Change, Edit, Object, Risk, Statement};

/// Returns the statement that repartitions the table. `Err` is the reason why differing partitions
/// are kept.
pub(super) fn change(pair: &Pair<'_>) -> Result<Option<Statement>, String> {
    let desired = &pair.desired.partitioning;
    let actual = &pair.actual.partitioning;
    let Some(new) = desired else {
        if actual.is_some() {
            return Err("partitions are kept because the struct has no `partition_by`".to_owned());
        }
        return Ok(None);
    };
    if new == actual.as_deref().unwrap_or_default() {
        return Ok(None);
    }
    // `partition_by = ""` asks for a table without partitions.
    if new.is_empty() {
        return Ok(Some(remove(pair)));
    }

    let declared = pair.declared.partitioning.as_deref().unwrap_or(new);
    let table = identifier(&pair.desired.name);
    if let Some(appended) = actual.as_ref().and_then(|old| appended(old, new, declared)) {
        let sql = format!("ALTER TABLE {table} ADD PARTITION ({appended})");
        let change = Change::new(Object::Partitions, Edit::Add(appended));
        return Ok(Some(statement(pair, sql, change)));
    }

    // No data is lost: the server redistributes the rows or rejects the statement.
    let edit = if actual.is_some() { Edit::set(declared) } else { Edit::Add(declared.into()) };
    let change = Change::new(Object::Partitions, edit);
    let sql = format!("ALTER TABLE {table} {declared}");
    let at_stake = without_partition(pair, new).map(|rows| pair.count(&rows));
    let risk = if at_stake.is_some() { Risk::MayFail } else { Risk::Rebuild };
    Ok(Some(statement(pair, sql, Change { risk, at_stake, ..change })))
}

fn remove(pair: &Pair<'_>) -> Statement {
    let change = Change::new(Object::Partitions, Edit::Drop("all rows are kept".to_owned()));
    let sql = format!("ALTER TABLE {} REMOVE PARTITIONING", identifier(&pair.desired.name));
    statement(pair, sql, Change { risk: Risk::Rebuild, ..change })
}

/// Removes the old partitions of a table that gets new ones, if they rule out its new columns or
/// keys.
pub(super) fn remove_if_blocking(pair: &Pair<'_>) -> Option<Statement> {
    let between = Table { partitioning: pair.actual.partitioning.clone(), ..pair.desired.clone() };
    if partitioning_problems(&between, pair.server).is_empty() { None } else { Some(remove(pair)) }
}

/// Selects the rows that fit no partition of a canonical `RANGE` or `LIST` clause.
fn without_partition(pair: &Pair<'_>, clause: &str) -> Option<Rows> {
    let (head, partitions) = definitions(clause)?;
    let key = first_group(head)?;
    let values: Vec<_> = partitions
        .iter()
        .map(|partition| first_group(partition.split_once(" values ")?.1))
        .collect::<Option<_>>()?;
    let condition = if head.starts_with("partition by range") {
        // The last partition has the highest bound. No row is beyond `MAXVALUE`.
        let bound = values.last().filter(|bound| !bound.contains("maxvalue"))?;
        format!("({key}) >= ({bound})")
    } else {
        let list = values.join(",");
        let unlisted = format!("(({key}) IN ({list})) IS NOT TRUE");
        // `IN` never matches NULL, but a partition can.
        if list.contains("null") {
            format!("{unlisted} AND CONCAT({key}) IS NOT NULL")
        } else {
            unlisted
        }
    };
    counts::matching(pair, &condition, "rows that fit no partition")
}

fn statement(pair: &Pair<'_>, sql: String, change: Change) -> Statement {
    Statement {
        table: pair.desired.name.clone(),
        sql,
        changes: vec![change],
        ..Statement::default()
    }
}

/// Returns the declared partition definitions that follow those of `old`, if `old` is a prefix of
/// `new`.
fn appended(old: &str, new: &str, declared: &str) -> Option<String> {
    let (head, before) = definitions(old)?;
    let (new_head, after) = definitions(new)?;
    let (_, declared) = definitions(declared)?;
    let more = declared.get(before.len()..).filter(|more| !more.is_empty())?;
    let keeps_old_partitions = head == new_head && after.starts_with(&before);
    if keeps_old_partitions { Some(more.join(", ")) } else { None }
}

/// Splits a partition clause into its head and its partition definitions.
fn definitions(clause: &str) -> Option<(&str, Vec<&str>)> {
    // The definitions are in the last pair of outermost parentheses.
    let outer: Vec<_> = lexer::outermost(clause, Syntax::BACKTICKS).collect();
    let parentheses = outer.windows(2).rfind(|pair| pair[0].is("("))?;
    let open = parentheses[0].start;
    let close = parentheses[1].start;
    let parts = lexer::items(&clause[open + 1..close], Syntax::BACKTICKS);

    // In a clause without definitions, such as `HASH (id)`, those parentheses hold the key.
    if !parts.first()?.to_lowercase().starts_with("partition ") {
        return None;
    }
    Some((clause[..open].trim(), parts))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_behind_the_others_are_appended() {
        let old = "partition by range (`id`) (partition `a` values less than (1))";
        let new = "partition by range (`id`) (partition `a` values less than (1), partition `b` values less than (2), partition `c` values less than (3))";
        let declared = "PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (1), PARTITION b VALUES LESS THAN (2), PARTITION c VALUES LESS THAN (3))";
        let more = "PARTITION b VALUES LESS THAN (2), PARTITION c VALUES LESS THAN (3)";
        assert_eq!(appended(old, new, declared).as_deref(), Some(more));
        assert_eq!(appended(new, old, declared), None);
    }

    #[test]
    fn quoted_commas_do_not_split_partitions() {
        let list = "PARTITION BY LIST COLUMNS (c) (PARTITION a VALUES IN ('x,(y'), PARTITION b VALUES IN ('z'))";
        assert_eq!(definitions(list).map(|(_, parts)| parts.len()), Some(2));
        assert_eq!(definitions("PARTITION BY HASH (id) PARTITIONS 4"), None);
    }
}
