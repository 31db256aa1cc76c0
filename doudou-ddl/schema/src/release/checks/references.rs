//! Finds the foreign keys that keep their values, but refer to other columns of their parent.

use crate::declared::{ForeignKey, Table};
use crate::release::model::finding::Finding;
use crate::release::{Release, Survey};

pub(super) fn retargeted(_: &Release, Survey { facts, .. }: &Survey) -> Vec<Finding> {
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
            if is_renamed(parent, old, key) {
                continue;
            }

            let columns = key.columns.join("`, `");
            let from = old.references.join("`, `");
            let to = key.references.join("`, `");
            let text = format!(
                "`{columns}` keeps its values, but they now mean `{to}` of `{}`, not `{from}`; to \
                 convert them, replace the field by one with a `fill`",
                key.parent
            );
            findings.push(Finding::of_table(own.full_name(), text));
        }
    }
    findings
}

/// Whether the referenced columns have only got other names.
fn is_renamed(parent: &Table, old: &ForeignKey, new: &ForeignKey) -> bool {
    old.references.iter().zip(&new.references).all(|(old, new)| {
        old.eq_ignore_ascii_case(new)
            || parent.column(new).is_some_and(|field| field.renamed_from.as_ref() == Some(old))
    })
}
