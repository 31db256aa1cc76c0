//! Guards the tables that another program owns.

use super::{Findings, Review};
use crate::declared::TableName;
use crate::declared::names::same_name;
use crate::is_required;
use crate::plan::Object;
use crate::release::Mode;
use crate::release::model::finding::Finding;
use crate::release::model::usage::former_names;

/// Finds the first external table that the change of an own table would reach, through a foreign
/// key or a shared type.
pub(super) async fn reached(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    if release.settings.external_tables.is_empty() {
        return Ok(Vec::new());
    }
    let statements = pass.plan.statements.iter();
    let mut reached: Vec<_> = statements.map(|statement| statement.table.clone()).collect();
    for change in pass.plan.changes() {
        if let Object::Type(name) = change.object()
            && let Some(query) = connection.dialect().users_of_type(name)
        {
            let users = connection.query("reading the tables", &query).await?;
            reached.extend(users.into_iter().flatten().flatten());
        }
    }
    let text = "another program owns it, but this sync would change its foreign key or the type of \
                its column";
    let naming = pass.survey.naming();
    let table = reached.into_iter().find(|table| release.is_external(naming, &naming.parse(table)));
    Ok(table.into_iter().map(|table| Finding::of_table(table, text)).collect())
}

/// Finds the entries of `external-tables` that name nothing. After a typing error there, the table
/// that was meant would be migrated.
pub(super) async fn unknown(Review { release, connection, .. }: Review<'_>) -> Findings {
    let naming = connection.naming();
    let is_named_by = |entry: &String, table: &str| {
        naming.is_listed(std::slice::from_ref(entry), &release.options.prefix, table)
    };

    // Remove the entries that name a struct first, because that needs no query.
    let mut entries: Vec<_> =
        release.settings.external_tables.iter().filter(|entry| !entry.contains('*')).collect();
    for own in release.tables() {
        for table in former_names(own).chain([own.full_name().to_string()]) {
            entries.retain(|entry| !is_named_by(entry, &table));
        }
    }
    if entries.is_empty() || release.settings.mode == Mode::Off {
        return Ok(Vec::new());
    }
    for table in connection.table_names().await? {
        entries.retain(|entry| !is_named_by(entry, &table));
    }

    let mut findings = Vec::new();
    for entry in entries {
        // `table_names` lacks views, and foreign or virtual tables.
        if !connection.exists(&TableName { namespace: None, name: entry.clone() }).await? {
            findings.push(Finding::of_sync(format!(
                "`external-tables` in Cargo.toml has `{entry}`, which names no struct and no table \
                 that the account can see; correct or remove it"
            )));
        }
    }
    Ok(findings)
}

/// Finds the required columns that have no field. For a service, `unsafe-change` refuses them.
pub(super) async fn omitted(Review { release, pass, .. }: Review<'_>) -> Findings {
    let facts = &pass.survey.facts;
    let mut findings = Vec::new();
    for own in &facts.wanted {
        if !release.is_external(&facts.naming, &facts.naming.of(own)) {
            continue;
        }
        let Some(actual) = facts.table_of(own) else { continue };
        for column in actual.columns.iter().filter(|column| is_required(column)) {
            let mut fields =
                own.columns.iter().flat_map(|field| field.renamed_from.iter().chain([&field.name]));
            if fields.any(|name| same_name(name, &column.name)) {
                continue;
            }
            let text = format!(
                "an insert needs a value for `{}`, which has no field, so a service starts only \
                 with DB_SYNC=off; add the field, or `#[dd(view)]` if the service only reads",
                column.name
            );
            findings.push(Finding::of_table(own.full_name(), text));
        }
    }
    Ok(findings)
}
