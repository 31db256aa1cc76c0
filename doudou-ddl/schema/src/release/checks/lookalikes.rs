//! Finds the tables that look renamed, although no `rename_from` says so.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::letter_case::without_case;
use super::{Findings, Review};
use crate::matching::{Fate, Name, Scope};
use crate::naming::TableKey;
use crate::plan::Effect;
use crate::release::model::finding::Finding;
use crate::release::{Pass, Release, Role, Survey};

/// A column name that more tables have, such as `id`, suggests none of them.
const COMMON: usize = 50;

/// Finds each created table that has most columns of a table without a struct.
pub(super) async fn tables(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let Pass { plan, survey, .. } = pass;
    let mut findings = Vec::new();
    let naming = survey.naming();
    let with = |effect| {
        let statements = plan.statements.iter().filter(move |one| one.effect() == effect);
        statements.map(|statement| naming.parse(&statement.table))
    };
    let created: BTreeSet<_> = with(Effect::Create).collect();
    let mut unclaimed: BTreeSet<_> = with(Effect::Drop).collect();
    unclaimed.extend(plan.kept.iter().map(|kept| naming.parse(&kept.table)));
    // A twin in another letter case has a check of its own.
    let declared = release.tables.iter().chain(&survey.bridge.tables);
    let declared: HashSet<_> = declared.map(|own| without_case(&naming.of(own))).collect();
    unclaimed.retain(|table| {
        !declared.contains(&without_case(table)) && !is_of_other_service(release, survey, table)
    });
    if let Some(prefix) = &release.settings.unused_prefix {
        unclaimed.retain(|table| !naming.has_prefix(table.as_str(), prefix));
    }
    if created.is_empty() || unclaimed.is_empty() {
        return Ok(findings);
    }
    let declared = release.tables.iter().map(|own| Name::new(&own.name, own.renamed_from.as_ref()));
    let scope =
        Scope::new(naming, &release.options, declared, unclaimed.iter().map(TableKey::as_str));
    let rows = connection.query("reading the columns", connection.dialect().columns()).await?;
    let mut columns = BTreeMap::<&str, BTreeSet<String>>::new();
    let mut owners = HashMap::<String, Vec<&str>>::new();
    for row in &rows {
        if let [Some(table), Some(column)] = &row[..]
            && unclaimed.contains(&naming.parse(table))
            && !matches!(scope.fate(table), Fate::Foreign(_))
        {
            columns.entry(table).or_default().insert(column.to_lowercase());
            owners.entry(column.to_lowercase()).or_default().push(table);
        }
    }
    for own in release.tables.iter().filter(|own| created.contains(&naming.of(own))) {
        let fields = own.columns.iter().filter(|_| own.partition_of.is_none());
        let names = fields.flat_map(|field| field.renamed_from.iter().chain([&field.name]));
        let names: BTreeSet<_> = names.map(|name| name.to_lowercase()).collect();
        let candidates = names.iter().filter_map(|name| owners.get(name));
        let candidates: BTreeSet<_> =
            candidates.filter(|all| all.len() <= COMMON).flatten().collect();
        let rate = |table: &&str| {
            let old = columns[table].len();
            let shared = columns[table].intersection(&names).count();
            let is_alike = 3 * shared >= 2 * old && 2 * shared >= own.columns.len();
            // Most tables share their key's name.
            (is_alike && (shared > 1 || own.columns.len() == 1))
                .then_some((shared, 100 * shared / old))
        };
        let rated = candidates.into_iter().filter_map(|table| Some((rate(table)?, *table)));
        let mut best: Vec<_> = rated.collect();
        let top = best.iter().map(|(rating, _)| *rating).max();
        best.retain(|(rating, _)| Some(*rating) == top);
        if let [_, _, ..] = best[..] {
            let text = "the new table is empty; if it was renamed, give its struct a `rename_from` to keep the rows";
            findings.push(Finding::of_table(own.full_name(), text));
        } else if let [(_, old)] = best[..] {
            let local = old.rsplit('.').next().unwrap_or(old);
            let bare = naming.without_prefix(local, &release.options.prefix).unwrap_or(local);
            let text = format!(
                "the new table is empty; if it was `{old}`, write `#[dd(rename_from = \"{bare}\")]` \
                 on its struct to keep the rows"
            );
            findings.push(Finding::of_table(own.full_name(), text));
        }
    }
    Ok(findings)
}

/// Whether a service that syncs should leave a table to the other service that declares it.
pub(super) fn is_of_other_service(release: &Release, survey: &Survey, table: &TableKey) -> bool {
    let is_other = |service: &str| !service.is_empty() && service != release.version.service;
    let mut versions = survey.facts.records.versions.iter();
    release.role != Role::Command
        && versions.any(|version| is_other(&version.service) && version.tables.has(table))
}
