//! Finds the new enum columns that state no value for existing rows. The first variant means
//! something, unlike a zero.

use super::values::without_value;
use super::{Findings, Review};
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::is_required;
use crate::plan::Error;
use crate::release::model::finding::Finding;
use crate::release::{Release, Survey};
use crate::storage::Storage as _;

const ADVICE: &str = "say what they get with `#[dd(default = …)]` or `#[dd(fill = …)]`, or make the \
                    field an `Option`";

/// Finds the new enum columns without a value, in the tables that have rows.
pub(super) async fn for_rows(review: Review<'_>) -> Findings {
    let fields = added_without_value(review, Tables::WithRows).await?;
    Ok(fields.into_iter().map(|(own, field)| missing(own, field)).collect())
}

/// Finds the new enum columns without a value, in the empty tables.
pub(super) async fn in_empty_tables(review: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    for (own, field) in added_without_value(review, Tables::Empty).await? {
        let text = format!("{}: this is refused where the table has rows; {ADVICE}", change(field));
        findings.push(Finding::of_table(own.full_name(), text));
    }
    Ok(findings)
}

/// Like [`for_rows`], without a database. It assumes that every table has rows.
pub(super) fn predict(release: &Release, survey: &Survey) -> Vec<Finding> {
    let mut findings = Vec::new();
    for own in &survey.facts.wanted {
        let Some(actual) = survey.facts.table_of(own) else { continue };
        for field in own.columns.iter().filter(|field| is_required(field) && field.fill.is_none()) {
            let mut names = field.renamed_from.iter().chain([&field.name]);
            if names.all(|name| actual.column(name).is_none())
                && is_enum(release, survey, own, field)
            {
                findings.push(missing(own, field));
            }
        }
    }
    findings
}

/// The tables that a check looks at.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tables {
    WithRows,
    Empty,
}

/// Returns the enum fields that the plan adds without a value for existing rows, each with its struct.
async fn added_without_value(
    review: Review<'_>,
    wanted: Tables,
) -> Result<Vec<(&Table, &Column)>, Error> {
    let Review { release, connection, pass, changed_tables } = review;
    let mut fields = Vec::new();
    for changed_table in changed_tables {
        let Some(planned) = &changed_table.planned else { continue };
        for change in changed_table.changes(&pass.plan) {
            if let Some((own, field)) = without_value(&pass.survey, planned, change)
                && is_enum(release, &pass.survey, own, field)
            {
                let has_rows = connection.has_rows(&changed_table.stored).await?;
                let found = if has_rows { Tables::WithRows } else { Tables::Empty };
                if found == wanted {
                    fields.push((own, field));
                }
            }
        }
    }
    Ok(fields)
}

/// Whether a field is an enum, which is stored as a label or as a number.
fn is_enum(release: &Release, survey: &Survey, own: &Table, field: &Column) -> bool {
    release.settings.numbered_enums.contains(&(own.full_name().to_string(), field.name.clone()))
        || matches!(survey.facts.kind.capacity(own, field), Capacity::Labels(_))
}

fn change(field: &Column) -> String {
    format!("add the column `{}`", field.name)
}

fn missing(own: &Table, field: &Column) -> Finding {
    let text = format!("the existing rows need a variant; {ADVICE}");
    Finding::of_change(own.full_name(), change(field), text)
}
