//! Finds the tables that differ from a struct's only in letter case, on a server that tells them
//! apart. A dump from a server with `lower_case_table_names=1` has such names.

use std::collections::{HashMap, HashSet};

use super::lookalikes::is_of_other_service;
use super::{Findings, Review};
use crate::declared::Table;
use crate::naming::{Naming, TableKey, parse_name};
use crate::plan::Error;
use crate::release::model::finding::Finding;
use crate::release::{Mode, Role};

/// Finds the twins whose rows a service has used, and would now start without.
pub(super) async fn hiding(review: Review<'_>) -> Findings {
    // Most starts find all their tables, and need no further query.
    let facts = &review.pass.survey.facts;
    if facts.wanted.iter().all(|own| facts.table_of(own).is_some()) {
        return Ok(Vec::new());
    }
    let twins = twins(review).await?.into_iter();
    Ok(twins.filter(|twin| twin.hides_rows).map(|twin| twin.finding).collect())
}

/// Finds the other twins.
pub(super) async fn others(review: Review<'_>) -> Findings {
    let twins = twins(review).await?.into_iter();
    Ok(twins.filter(|twin| !twin.hides_rows).map(|twin| twin.finding).collect())
}

struct Twin {
    finding: Finding,
    hides_rows: bool,
}

async fn twins(Review { release, connection, pass, .. }: Review<'_>) -> Result<Vec<Twin>, Error> {
    let naming = pass.survey.naming();
    if release.settings.mode == Mode::Off || naming.ignores_case() {
        return Ok(Vec::new());
    }
    let options = &release.options;
    let existing = connection.table_names().await?;
    let existing_keys: HashSet<_> = existing.iter().map(|name| naming.parse(name)).collect();
    let structs: HashMap<_, _> =
        release.tables.iter().map(|own| (without_case(&naming.of(own)), own)).collect();
    let declared: HashSet<_> =
        release.tables.iter().flat_map(|own| naming.former(own).chain([naming.of(own)])).collect();

    let mut twins = Vec::new();
    for name in &existing {
        let key = naming.parse(name);
        let Some(own) = structs.get(&without_case(&key)) else { continue };
        if declared.contains(&key) || is_of_other_service(release, &pass.survey, &key) {
            continue;
        }

        // If the struct's own table is yet to be created, the twin was probably meant. If both
        // exist, the user may have chosen to ignore the twin.
        let has_own_table =
            naming.former(own).chain([naming.of(own)]).any(|key| existing_keys.contains(&key));
        let text = if !has_own_table {
            format!(
                "the new table is empty, because this server tells it from `{name}` by letter case; to keep the rows, {}",
                advice(naming, own, name, &options.prefix)
            )
        } else if !naming.is_listed(&options.ignored_tables, &options.prefix, name) {
            format!(
                "`{name}` differs from it only in letter case, and the struct doesn't see those rows; move them, or rename that table"
            )
        } else {
            continue;
        };

        let was_used = pass.survey.versions().any(|version| {
            version.service == release.version.service && version.table(own).is_some()
        });
        let hides_rows = release.role == Role::Recorded
            && was_used
            && !has_own_table
            && connection.has_rows(&parse_name(name)).await?;
        twins.push(Twin { finding: Finding::of_table(own.full_name(), text), hides_rows });
    }
    Ok(twins)
}

/// Returns the text that is equal for a table and its twins.
pub(super) fn without_case(table: &TableKey) -> String {
    table.as_str().to_lowercase()
}

/// Returns the advice for making the struct `own` use the table `twin`.
fn advice(naming: &Naming, own: &Table, twin: &str, prefix: &str) -> String {
    let name = twin.rsplit('.').next().unwrap_or(twin);
    // A `rename_from` gets the namespace of its struct, and the prefix unless it begins with `=`.
    if naming.beside(own, name) != naming.parse(twin) {
        return "spell the struct's `schema` as that table does".to_owned();
    }
    let former =
        naming.without_prefix(name, prefix).map_or_else(|| format!("={name}"), str::to_owned);
    format!("write `#[dd(rename_from = \"{former}\")]` on its struct")
}
