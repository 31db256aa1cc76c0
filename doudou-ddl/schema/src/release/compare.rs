//! Predicts a zero-downtime migration from two versions' structs, without a database.

use std::collections::BTreeSet;
use std::time::Duration;

use super::bridge::{self, Obstacles, Role, Situation, choose_former_names, without_history};
use super::difference::{Difference, Verdict, cost};
use super::facts::Facts;
use super::store::Records;
use super::values;
use super::version::Version;
use crate::Kind;
use crate::declared::Table;

/// Returns the schema changes from the tables `old` to the tables `new`, each with its verdict,
/// assuming that the old version is still running. The verdicts call that version `old_name`.
#[must_use]
pub fn compare(kind: Kind, old: &[Table], old_name: &str, new: &[Table]) -> Vec<Difference> {
    compare_with(kind, old, old_name, new, None)
}

/// Like [`compare`]. With `edition`, which has the [numbered enums](super::Release::numbered_enums)
/// of `new`, it applies the edition's rules as for tables that have rows.
#[must_use]
pub fn compare_with(
    kind: Kind,
    old: &[Table],
    old_name: &str,
    new: &[Table],
    edition: Option<&BTreeSet<(String, String)>>,
) -> Vec<Difference> {
    let actual: Vec<_> = old.iter().map(without_history).collect();
    let version =
        Version { needed_for: None, ..Version::new("", old_name, kind, old, Duration::ZERO) };
    let mut new = new.to_vec();
    choose_former_names(&mut new, &actual);
    let records = Records { versions: vec![version.clone()], ..Records::default() };
    let facts = Facts { actual, ..Facts::new(kind, records, new) };
    let mut bridge = bridge::bridge(&Situation {
        facts: &facts,
        role: Role::Recorded,
        prunes: true,
        restarted: None,
        finishes_renames: false,
        running: vec![&version],
        readers: vec![&version],
        previous: vec![&version],
        successors: vec![None; facts.wanted.len()],
        has_ancestor: true,
        has_steps: false,
        obstacles: &Obstacles::new(),
        filled: &BTreeSet::new(),
        kept: &BTreeSet::new(),
        has_edition: edition.is_some(),
        addition_refusal: &|table, field| {
            values::is_enum(kind, edition?, table, field).then(values::missing_variant)
        },
    });
    for table in &facts.wanted {
        let Some(old) = facts.table_of(table) else { continue };
        for column in &table.columns {
            if old.column(&column.name).is_some_and(|old| old.comment != column.comment) {
                bridge.note(
                    table,
                    format!("change the comment of `{}`", column.name),
                    Verdict::Now,
                );
            }
        }
        if old.comment != table.comment {
            bridge.note(table, "change the comment".to_owned(), Verdict::Now);
        }
        if old.row_format != table.row_format || old.options != table.options {
            bridge.note(table, "change the storage".to_owned(), Verdict::Now).costs(cost::MAY_COPY);
        }
    }
    bridge.differences
}
