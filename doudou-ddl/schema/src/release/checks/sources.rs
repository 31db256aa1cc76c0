//! Guards the sources of a backfill: the columns that its `fill` reads.

use super::{Findings, Review};
use crate::declared::{Column, Table};
use crate::dialect::trigger::Formula;
use crate::plan::{Edit, Object, Plan};
use crate::release::Survey;
use crate::release::facts::Facts;
use crate::release::model::finding::Finding;
use crate::release::model::reads::Reads;
use crate::release::survey::order::{Clash, clashes};
use crate::release::tasks::count_differing;
use crate::storage::Storage as _;

/// Finds the changes that would destroy a source, and that no later pass of this sync can make.
pub(super) async fn destroyed(
    Review { release, pass, changed_tables, .. }: Review<'_>,
) -> Findings {
    let readers = release.readers(&pass.survey);
    let mut findings = Vec::new();
    for clash in clashes(pass, changed_tables, &readers) {
        if !clash.is_certain() {
            continue;
        }
        let Clash { reader, actual, change, .. } = clash;
        let text = format!(
            "the `fill` of `{}`.`{}` still reads it; make this change in a later sync, when that \
             backfill has finished and its trigger is gone",
            reader.own.name, reader.column
        );
        findings.push(Finding::of_change(actual.full_name(), change.object().to_string(), text));
    }
    Ok(findings)
}

/// Finds the `fill`s of new tables whose source has rows and is dropped. They look like a copy, but
/// make no rows.
pub(super) async fn uncopied(Review { connection, pass, .. }: Review<'_>) -> Findings {
    let Survey { facts, bridge, .. } = &pass.survey;
    let mut findings = Vec::new();
    for own in facts.wanted.iter().filter(|own| facts.table_of(own).is_none()) {
        for field in &own.columns {
            let Some(reads) = reads_of(facts, own, field) else { continue };
            for (table, column) in &bridge.drops {
                let Some(source) = source_name(&reads, &table.to_string(), column.as_deref())
                else {
                    continue;
                };
                if connection.has_rows(table).await? {
                    let text = format!(
                        "the table is new, so there are no rows to copy {source} to; first create the \
                         table and insert its rows, and then add the field"
                    );
                    findings.push(Finding::of_change(
                        own.full_name(),
                        format!("fill `{}`", field.name),
                        text,
                    ));
                    break;
                }
            }
        }
    }
    Ok(findings)
}

/// Finds the dropped sources whose values differ from those of the new column. Either column may
/// have the newer value by now, so this can't be a refusal.
pub(super) async fn changed(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let facts = &pass.survey.facts;
    let mut findings = Vec::new();
    if release.options.skips_drop_counts {
        return Ok(findings);
    }

    for own in &facts.wanted {
        let Some(actual) = facts.table_of(own) else { continue };
        for field in own.columns.iter().filter(|field| actual.column(&field.name).is_some()) {
            let Some(sql) = &field.fill else { continue };
            let Some(source) = dropped_source(facts, &pass.plan, own, field) else { continue };

            // After a version has started with the new column, the source is expected to be stale.
            let is_in_use = pass.survey.versions().any(|version| {
                version.table(own).is_some_and(|used| used.column(&field.name).is_some())
            });
            if is_in_use {
                continue;
            }

            let formula = Formula {
                column: field.name.clone(),
                sql: facts.kind.stored(sql, &facts.kind.capacity(own, field)),
                inputs: Vec::new(),
                is_required: false,
                is_text: field.is_text(),
            };
            // The query fails if another source is gone already, which must not block this drop.
            let rows = match count_differing(connection, actual, &formula).await {
                Ok(0) => continue,
                Ok(rows) => rows.to_string(),
                Err(_) => "unknown".to_owned(),
            };

            let lost = if field.nullable {
                "any write to it since the backfill, or all its values if the column is older than its \
                 `fill`, which then never ran"
            } else {
                "any write to it since the backfill"
            };
            let text = format!(
                "dropping {source} loses {lost}; rows in which `{}` \
                 differs from its `fill`: {rows}",
                field.name
            );
            findings.push(Finding::of_table(own.full_name(), text));
        }
    }
    Ok(findings)
}

/// Returns the reads of a field's `fill`, or `None` if it has none.
fn reads_of(facts: &Facts, own: &Table, field: &Column) -> Option<Reads> {
    let former = own.renamed_from.as_ref().unwrap_or(&own.name);
    Some(Reads::new(field.fill.as_ref()?, [&own.name, former], &facts.code))
}

/// Returns a table or one of its columns in quotes, if a `fill` names it.
fn source_name(reads: &Reads, table: &str, column: Option<&str>) -> Option<String> {
    let local = table.rsplit('.').next().unwrap_or(table);
    let Some(column) = column else {
        return if reads.names_table(local) { Some(format!("`{table}`")) } else { None };
    };
    if !reads.names_column([local; 2], column) {
        return None;
    }
    Some(if reads.is_owner(local) {
        format!("`{column}`")
    } else {
        format!("`{table}`.`{column}`")
    })
}

/// Returns the first table or column that a plan drops and that a field's `fill` names.
fn dropped_source(facts: &Facts, plan: &Plan, own: &Table, field: &Column) -> Option<String> {
    let reads = reads_of(facts, own, field)?;
    plan.changes_by_table().find_map(|(table, change)| match (change.object(), &change.edit) {
        (Object::Table, Edit::Drop(_)) => source_name(&reads, table, None),
        (Object::Column(name), Edit::Drop(_)) => source_name(&reads, table, Some(name)),
        _ => None,
    })
}
