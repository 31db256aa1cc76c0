//! Warns of a changed primary key, by which stored sessions and API keys name their account.
//!
//! Only the program knows which table has its accounts, so each table counts.

use super::{Findings, Review};
use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::names::{LOGINS, same_name};
use crate::declared::{IndexKind, Table, TableName};
use crate::plan::{Change, Edit, Object};
use crate::release::facts::Facts;
use crate::release::model::finding::Finding;
use crate::release::model::rule_text::RuleKind;
use crate::release::survey::describe;
use crate::release::{Pass, Role};
use crate::storage::Storage as _;

pub(super) async fn changed_keys(review: Review<'_>) -> Findings {
    let Review { release, connection, pass: Pass { survey, plan, .. }, changed_tables } = review;
    let facts = &survey.facts;
    let is_restart = survey.has_started && release.role != Role::Command;
    if is_restart {
        return Ok(Vec::new());
    }

    let mut changed: Vec<&Table> = Vec::new();
    for own in &facts.wanted {
        let has_other_key =
            facts.table_of(own).is_some_and(|actual| key_differs(facts.kind, own, actual));
        if has_other_key || moves_tenant(facts, own) {
            changed.push(own);
        }
    }

    // A shallow survey hasn't read the tables, so the plan must show which are worth reading.
    let mut unread = Vec::new();
    if facts.is_shallow {
        for changed_table in changed_tables {
            if let Some(own) = &changed_table.planned
                && changed_table.changes(plan).any(may_change_key)
            {
                unread.push((changed_table, own));
            }
        }
    }

    // They are read only if the database has a table of logins.
    let logins = TableName { namespace: None, name: format!("{}{LOGINS}", release.options.prefix) };
    if changed.is_empty() && unread.is_empty() || !connection.exists(&logins).await? {
        return Ok(Vec::new());
    }
    for (changed_table, own) in unread {
        let described = describe(connection, &[(changed_table, own)]).await?;
        if described.iter().any(|actual| key_differs(facts.kind, own, actual)) {
            changed.push(own);
        }
    }

    let query = format!(
        "SELECT 1 FROM {} WHERE account <> '' LIMIT 1",
        connection.dialect().table(&logins)
    );
    // An account that may not read the table gets the warning too.
    if connection.query("looking for logins", &query).await.is_ok_and(|rows| rows.is_empty()) {
        return Ok(Vec::new());
    }
    let text = format!(
        "the primary key changes. If `Sessions` uses this table, its sessions and API keys stop \
         working, or name another account; keep the key, or delete them from `{logins}` and issue \
         new ones"
    );
    Ok(changed.iter().map(|own| Finding::of_table(&own.name, &text)).collect())
}

fn may_change_key(change: &Change) -> bool {
    matches!(change.object, Object::PrimaryKey | Object::Rows)
        || matches!(change.edit, Edit::Type { .. })
}

/// Whether the tenant column joins or leaves the declared primary key of a sharded table. The key of
/// such a table has the tenant in any case, so only the records show that change.
fn moves_tenant(facts: &Facts, own: &Table) -> bool {
    if !own.distributes_tenants {
        return false;
    }
    let Some(tenant) = own.tenant() else { return false };
    let last_declaration =
        facts.records.versions.iter().rev().find_map(|version| version.table(own));
    let Some(used) = last_declaration else { return false };
    let recorded_key =
        used.rules.iter().find(|rule| rule.kind == RuleKind::Index(IndexKind::Primary));
    let Some(recorded_key) = recorded_key else { return false };

    recorded_key.uses(&tenant.name) != own.key_columns().any(|name| name == tenant.name)
}

/// Whether the primary key gets other columns, or a column changes between number and text.
fn key_differs(kind: Kind, own: &Table, actual: &Table) -> bool {
    if actual.primary_key.is_none() {
        return false;
    }
    if own.key_columns().count() != actual.key_columns().count() {
        return true;
    }

    for (new, old) in own.key_columns().zip(actual.key_columns()) {
        let (Some(field), Some(column)) = (own.column(new), actual.column(old)) else { continue };
        let mut names = field.renamed_from.iter().chain(&field.earlier_names).chain([&field.name]);
        let is_same_column = names.any(|name| same_name(name, old));
        let was_number = matches!(kind.capacity(actual, column), Capacity::Integer(..));
        let is_number = matches!(kind.capacity(own, field), Capacity::Integer(..));
        if !is_same_column || was_number != is_number {
            return true;
        }
    }
    false
}
