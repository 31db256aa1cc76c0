//! Finds the foreign keys that keep their values, but refer to other columns of their parent.

use super::{Findings, Review};
use crate::Program;
use crate::declared::{Column, ForeignKey, Table};
use crate::release::facts::Facts;
use crate::release::model::finding::Finding;
use crate::release::{Release, Survey};

/// Finds the retargeted keys of the tables that have rows. A restart isn't refused, because its
/// version has already served with them.
pub(super) async fn in_rows(Review { connection, pass, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    if pass.survey.has_started {
        return Ok(findings);
    }
    for (actual, finding) in retargeted(&pass.survey.facts) {
        if connection.has_rows(&actual.full_name()).await? {
            findings.push(finding);
        }
    }
    Ok(findings)
}

/// Like [`in_rows`], without a database. It assumes that every table has rows.
pub(super) fn predict(_: &Release, survey: &Survey) -> Vec<Finding> {
    retargeted(&survey.facts).into_iter().map(|(_, finding)| finding).collect()
}

/// Returns a finding for each retargeted key, with its existing table.
fn retargeted(facts: &Facts) -> Vec<(&Table, Finding)> {
    let mut findings = Vec::new();
    for own in facts.wanted.iter().filter(|own| !own.foreign_keys.is_empty()) {
        let Some(actual) = facts.table_of(own) else { continue };
        for key in &own.foreign_keys {
            let parent_key = facts.naming.key(&key.parent);
            let existing = actual.foreign_keys.iter().find(|old| {
                old.columns == key.columns && facts.naming.key(&old.parent) == parent_key
            });
            let Some(old) = existing else { continue };
            if old.references == key.references {
                continue;
            }
            // Only the parent's struct tells whether its columns have merely been renamed.
            let Some(parent) = facts.struct_of(&parent_key) else { continue };
            if keeps_values(parent, old, key) {
                continue;
            }

            let columns = key.columns.join("`, `");
            let from = old.references.join("`, `");
            let to = key.references.join("`, `");
            let text = format!(
                "`{columns}` keeps its values, but they would mean `{to}` of `{}`, not `{from}`; to \
                 convert them, replace the field by one with a `fill`; if they are right, first \
                 remove `references` and run `{Program} sync`",
                key.parent
            );
            findings.push((actual, Finding::of_table(own.full_name(), text)));
        }
    }
    findings
}

/// Whether the referenced columns have only got other names, or are filled with plain copies.
fn keeps_values(parent: &Table, old: &ForeignKey, new: &ForeignKey) -> bool {
    old.references.iter().zip(&new.references).all(|(old, new)| {
        let takes_over = |field: &Column| {
            field.renamed_from.as_ref() == Some(old) || field.fill.as_ref() == Some(old)
        };
        old.eq_ignore_ascii_case(new) || parent.column(new).is_some_and(takes_over)
    })
}
