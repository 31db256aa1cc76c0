//! Finds the tables that look renamed, although no `rename_from` says so.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::{Findings, Review};
use crate::declared::Table;
use crate::matching::{Fate, Name, Scope};
use crate::plan::Effect;
use crate::release::model::finding::Finding;
use crate::release::{Pass, Role};

/// A column name that more tables have, such as `id`, suggests none of them.
const COMMON: usize = 50;

/// Finds each created table that has most columns of a table without a struct.
pub(super) async fn tables(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let Pass { plan, survey, .. } = pass;
    let mut findings = Vec::new();
    let with = |effect| {
        let statements = plan.statements.iter().filter(move |one| one.effect() == effect);
        statements.map(|statement| statement.table.to_lowercase())
    };
    let key = |table: &Table| plan.label(&table.full_name()).to_lowercase();
    let created: BTreeSet<_> = with(Effect::Create).collect();
    let mut unclaimed: BTreeSet<_> = with(Effect::Drop).collect();
    unclaimed.extend(plan.kept.iter().map(|kept| kept.table.to_lowercase()));
    // A service doesn't suspect the tables of other services.
    let others = survey.facts.records.versions.iter().filter(|version| {
        release.role != Role::Command
            && ![&release.version.service, ""].contains(&&*version.service)
    });
    let claimed = others.flat_map(|version| version.tables.keys().map(|name| name.to_lowercase()));
    for name in claimed.chain(release.tables.iter().chain(&survey.bridge.tables).map(key)) {
        unclaimed.remove(&name);
    }
    if let Some(prefix) = release.unused_prefix.as_deref().map(str::to_lowercase) {
        unclaimed.retain(|name| !name.starts_with(&prefix));
    }
    if created.is_empty() || unclaimed.is_empty() {
        return Ok(findings);
    }
    let declared = release.tables.iter().map(|own| Name::new(&own.name, own.renamed_from.as_ref()));
    let scope = Scope::new(&release.options, declared, unclaimed.iter().map(String::as_str));
    let rows = connection.query("reading the columns", connection.dialect().columns()).await?;
    let mut columns = BTreeMap::<&str, BTreeSet<String>>::new();
    let mut owners = HashMap::<String, Vec<&str>>::new();
    for row in &rows {
        if let [Some(table), Some(column)] = &row[..]
            && unclaimed.contains(&table.to_lowercase())
            && !matches!(scope.fate(table), Fate::Foreign(_))
        {
            columns.entry(table).or_default().insert(column.to_lowercase());
            owners.entry(column.to_lowercase()).or_default().push(table);
        }
    }
    for own in release.tables.iter().filter(|own| created.contains(&key(own))) {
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
            let bare = local.strip_prefix(&release.options.prefix).unwrap_or(local);
            let text = format!(
                "the new table is empty; if it was `{old}`, write `#[dd(rename_from = \"{bare}\")]` \
                 on its struct to keep the rows"
            );
            findings.push(Finding::of_table(own.full_name(), text));
        }
    }
    Ok(findings)
}
