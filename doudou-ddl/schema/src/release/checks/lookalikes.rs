//! Finds the tables that look renamed, although no `rename_from` says so.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::letter_case::without_case;
use super::table::{HIDDEN_ROWS, HIDDEN_ROWS_ELSEWHERE};
use super::{Findings, Review};
use crate::declared::Table;
use crate::matching::{Fate, Name, Scope};
use crate::naming::{Naming, TableKey};
use crate::plan::Effect;
use crate::release::model::finding::Finding;
use crate::release::{Pass, Release, Role, Survey};

/// A column name that more tables than this have, such as `id`, suggests none of them.
const MAX_TABLES_PER_NAME: usize = 50;

/// Finds each created table that has most columns of a table without a struct.
pub(super) async fn tables(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let naming = pass.survey.naming();
    let created = tables_with(pass, Effect::Create);
    let unclaimed = unclaimed_tables(release, pass);
    if created.is_empty() || unclaimed.is_empty() {
        return Ok(Vec::new());
    }

    // Read the columns of the unclaimed tables, except those that are outside this sync's scope.
    let declared = release.tables.iter().map(|own| Name::new(&own.name, own.renamed_from.as_ref()));
    let scope =
        Scope::new(naming, &release.options, declared, unclaimed.iter().map(TableKey::as_str));
    let rows = connection.query("reading the columns", connection.dialect().columns()).await?;
    let mut candidates = Candidates::default();
    for row in &rows {
        if let [Some(table), Some(column)] = &row[..]
            && unclaimed.contains(&naming.parse(table))
            && !matches!(scope.fate(table), Fate::Foreign(_))
        {
            candidates.add(table, column);
        }
    }

    let mut findings = Vec::new();
    for own in &release.tables {
        if !created.contains(&naming.of(own))
            || own.partition_of.is_some()
            || is_reported(pass, own)
        {
            continue;
        }
        let text = match candidates.most_alike(own)[..] {
            [] => continue,
            [old] => format!(
                "the new table is empty; if it was `{old}`, write `#[dd(rename_from = \"{}\")]` \
                 on its struct to keep the rows",
                bare_name(naming, old, &release.options.prefix)
            ),
            _ => "the new table is empty; if it was renamed, give its struct a `rename_from` to keep the rows"
                .to_owned(),
        };
        findings.push(Finding::of_table(own.full_name(), text));
    }
    Ok(findings)
}

/// Whether an earlier check has found that the new table of `own` may hide rows.
fn is_reported(pass: &Pass, own: &Table) -> bool {
    let table = Some(own.full_name().to_string());
    let mut findings = pass.findings.iter();
    findings.any(|finding| {
        [HIDDEN_ROWS, HIDDEN_ROWS_ELSEWHERE].contains(&finding.check) && finding.table == table
    })
}

/// Returns the tables on which a statement of the pass has this effect.
fn tables_with(pass: &Pass, effect: Effect) -> BTreeSet<TableKey> {
    let statements = pass.plan.statements.iter().filter(|statement| statement.effect() == effect);
    statements.map(|statement| pass.survey.naming().parse(&statement.table)).collect()
}

/// Returns the tables that the plan drops or keeps, and that belong to no struct and no other service.
fn unclaimed_tables(release: &Release, pass: &Pass) -> BTreeSet<TableKey> {
    let Pass { plan, survey, .. } = pass;
    let naming = survey.naming();
    let mut unclaimed = tables_with(pass, Effect::Drop);
    unclaimed.extend(plan.kept.iter().map(|kept| naming.parse(&kept.table)));

    // A twin in another letter case has a check of its own.
    let declared = release.tables.iter().chain(&survey.bridge.tables);
    let declared: HashSet<_> = declared.map(|own| without_case(&naming.of(own))).collect();
    unclaimed.retain(|table| {
        !declared.contains(&without_case(table)) && !is_of_other_service(release, survey, table)
    });

    // So has a table with the prefix that this sync lacks.
    if let Some(prefix) = &release.settings.unused_prefix {
        unclaimed.retain(|table| !naming.has_prefix(table.as_str(), prefix));
    }
    unclaimed
}

/// Returns the name of a table as an attribute has it: without the namespace and the prefix.
pub(super) fn bare_name<'a>(naming: &Naming, table: &'a str, prefix: &str) -> &'a str {
    let local = table.rsplit('.').next().unwrap_or(table);
    naming.without_prefix(local, prefix).unwrap_or(local)
}

/// The tables that a new one may have been. The names of their columns are in lower case.
#[derive(Default)]
pub(super) struct Candidates<'a> {
    columns_by_table: BTreeMap<&'a str, BTreeSet<String>>,
    tables_by_column: HashMap<String, Vec<&'a str>>,
}

/// The likeness of an existing table to a struct. A greater one is closer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rating {
    shared_columns: usize,
    /// Their share among the columns of the existing table.
    percent: usize,
}

impl<'a> Candidates<'a> {
    pub(super) fn add(&mut self, table: &'a str, column: &str) {
        self.columns_by_table.entry(table).or_default().insert(column.to_lowercase());
        self.tables_by_column.entry(column.to_lowercase()).or_default().push(table);
    }

    /// Returns the table that is most like the struct `own`, several if they are equally close, or
    /// none if none is close enough.
    pub(super) fn most_alike(&self, own: &Table) -> Vec<&'a str> {
        let mut names = BTreeSet::new();
        for field in &own.columns {
            names.insert(field.name.to_lowercase());
            names.extend(field.renamed_from.as_deref().map(str::to_lowercase));
        }

        // Rate only the tables that have one of the rarer names.
        let mut suggested: BTreeSet<&'a str> = BTreeSet::new();
        for name in &names {
            if let Some(tables) = self.tables_by_column.get(name)
                && tables.len() <= MAX_TABLES_PER_NAME
            {
                suggested.extend(tables.iter().copied());
            }
        }
        let mut rated = Vec::new();
        for table in suggested {
            if let Some(rating) = rate(&self.columns_by_table[table], &names, own.columns.len()) {
                rated.push((table, rating));
            }
        }

        let best = rated.iter().map(|(_, rating)| *rating).max();
        rated.retain(|(_, rating)| Some(*rating) == best);
        rated.into_iter().map(|(table, _)| table).collect()
    }
}

/// Rates a table with these `columns`. `names` are the present and former names of a struct's
/// fields. Returns `None` unless the two share two thirds of the columns and half of the fields.
fn rate(
    columns: &BTreeSet<String>,
    names: &BTreeSet<String>,
    field_count: usize,
) -> Option<Rating> {
    let shared = columns.intersection(names).count();
    let is_alike = 3 * shared >= 2 * columns.len() && 2 * shared >= field_count;
    // Most tables share their key's name, so one column counts only if the struct has no other.
    let is_significant = shared > 1 || field_count == 1;
    if !is_alike || !is_significant {
        return None;
    }
    Some(Rating { shared_columns: shared, percent: 100 * shared / columns.len() })
}

/// Whether a service that syncs should leave a table to the other service that declares it.
pub(super) fn is_of_other_service(release: &Release, survey: &Survey, table: &TableKey) -> bool {
    let is_other = |service: &str| !service.is_empty() && service != release.version.service;
    let mut versions = survey.facts.records.versions.iter();
    release.role != Role::Command
        && versions.any(|version| is_other(&version.service) && version.tables.has(table))
}
