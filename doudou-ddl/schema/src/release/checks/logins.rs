//! Warns of a changed primary key, by which stored sessions and API keys name their account.
//!
//! Only the program knows which table has its accounts, so each table counts.

use super::{Findings, Review};
use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::names::{LOGINS, same_name};
use crate::declared::{IndexKind, Table, TableName};
use crate::plan::{Change, Edit, Object};
use crate::release::model::finding::Finding;
use crate::release::model::rule_text::RuleKind;
use crate::release::survey::describe;
use crate::release::{Pass, Role};
use crate::storage::Storage as _;

pub(super) async fn changed_keys(review: Review<'_>) -> Findings {
    let Review { release, connection, pass: Pass { survey, plan, .. }, changed_tables } = review;
    let facts = &survey.facts;
    if survey.has_started && release.role != Role::Command {
        return Ok(Vec::new());
    }
    let may_matter = |change: &Change| {
        matches!(change.object, Object::PrimaryKey | Object::Rows)
            || matches!(change.edit, Edit::Type { .. })
    };
    let mut unread = Vec::new();
    for changed_table in changed_tables.iter().filter(|_| facts.is_shallow) {
        if changed_table.changes(plan).any(may_matter) {
            unread.extend(changed_table.planned.as_ref().map(|own| (changed_table, own)));
        }
    }
    // The key of a sharded table has the tenant in any case, so only the records show that change.
    let moves_tenant = |own: &Table| {
        let tenant = &own.tenant().filter(|_| own.distributes_tenants)?.name;
        let used = facts.records.versions.iter().rev().find_map(|version| version.table(own))?;
        let key =
            used.rules.iter().find(|rule| rule.kind == RuleKind::Index(IndexKind::Primary))?;
        Some(key.uses(tenant) != own.key_columns().any(|name| name == tenant))
    };
    let mut changed: Vec<_> = facts
        .wanted
        .iter()
        .filter(|own| {
            facts.table_of(own).is_some_and(|actual| differs(facts.kind, own, actual))
                || moves_tenant(own) == Some(true)
        })
        .collect();
    let logins = TableName { namespace: None, name: format!("{}{LOGINS}", release.options.prefix) };
    if changed.is_empty() && unread.is_empty() || !connection.exists(&logins).await? {
        return Ok(Vec::new());
    }
    for (changed_table, own) in unread {
        let described = describe(connection, &[(changed_table, own)]).await?;
        changed
            .extend(described.iter().any(|actual| differs(facts.kind, own, actual)).then_some(own));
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

/// Whether the primary key gets other columns, or a column changes between number and text.
fn differs(kind: Kind, own: &Table, actual: &Table) -> bool {
    let is_same = |(new, old): (&str, &str)| {
        let (Some(field), Some(column)) = (own.column(new), actual.column(old)) else {
            return true;
        };
        let mut names = field.renamed_from.iter().chain(&field.earlier_names).chain([&field.name]);
        let is_number =
            |table, column| matches!(kind.capacity(table, column), Capacity::Integer(..));
        names.any(|name| same_name(name, old)) && is_number(own, field) == is_number(actual, column)
    };
    actual.primary_key.is_some()
        && (own.key_columns().count() != actual.key_columns().count()
            || !own.key_columns().zip(actual.key_columns()).all(is_same))
}
