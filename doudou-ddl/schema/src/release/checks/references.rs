//! Finds the foreign keys that keep their values, but refer to other columns of their parent.

use crate::declared::{ForeignKey, Table};
use crate::release::model::finding::Finding;
use crate::release::{Release, Survey};

pub(super) fn retargeted(_: &Release, Survey { facts, .. }: &Survey) -> Vec<Finding> {
    let mut findings = Vec::new();
    for own in facts.wanted.iter().filter(|own| !own.foreign_keys.is_empty()) {
        let Some(actual) = facts.table_of(own) else { continue };
        for key in &own.foreign_keys {
            let mut existing = actual.foreign_keys.iter().filter(|old| old.columns == key.columns);
            let parent = facts.naming.key(&key.parent);
            let Some(old) = existing.find(|old| facts.naming.key(&old.parent) == parent) else {
                continue;
            };
            if old.references != key.references
                && facts.struct_of(&parent).is_some_and(|parent| !is_renamed(parent, old, key))
            {
                let [columns, from, to] = [&key.columns, &old.references, &key.references]
                    .map(|names| names.join("`, `"));
                let text = format!(
                    "`{columns}` keeps its values, but they now mean `{to}` of `{}`, not `{from}`; to \
                     convert them, replace the field by one with a `fill`",
                    key.parent
                );
                findings.push(Finding::of_table(own.full_name(), text));
            }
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
