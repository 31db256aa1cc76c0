//! Finds the changes that would hide stored rows or values from a service: a new table or a new
//! required column that seems to replace one of the previous version.
//!
//! The rows stay in the database, but the service would start without them, and its writes would
//! then keep the two apart.

use super::lookalikes::{Candidates, bare_name};
use super::{Findings, Review};
use crate::declared::names::same_name;
use crate::declared::{Column, Table, TableName};
use crate::naming::parse_name;
use crate::plan::Error;
use crate::release::model::finding::Finding;
use crate::release::model::usage::{Inserts, TableUse};
use crate::release::model::version::Version;
use crate::release::{Release, Role, Survey};
use crate::{Connection, Program, is_required};

/// A change that hides something if one of its `sources` has rows.
struct Replacement {
    sources: Vec<TableName>,
    /// Whether only a server can tell if the new table is a source, whose name differs in its
    /// letter case or its namespace.
    may_be_respelled: bool,
    finding: Finding,
}

/// Finds the changes that would hide stored rows or values. In development there are none.
pub(super) async fn in_rows(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    for replacement in replacements(release, &pass.survey) {
        if replacement.is_refused(release, connection).await? {
            findings.push(replacement.finding);
        }
    }
    Ok(findings)
}

/// Finds the changes that run here, but that [`in_rows`] may refuse in production.
pub(super) async fn elsewhere(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    for replacement in replacements(release, &pass.survey) {
        if !replacement.is_refused(release, connection).await? {
            let finding = replacement.finding;
            let text = format!("production refuses this if there are rows: {}", finding.text);
            findings.push(Finding { text, ..finding });
        }
    }
    Ok(findings)
}

/// Like [`in_rows`], without a database. It assumes that every table has rows.
pub(super) fn predict(release: &Release, survey: &Survey) -> Vec<Finding> {
    let mut replacements = replacements(release, survey);
    replacements.retain(|replacement| !replacement.may_be_respelled);
    replacements.into_iter().map(|replacement| replacement.finding).collect()
}

impl Replacement {
    async fn is_refused(
        &self,
        release: &Release,
        connection: &mut Connection,
    ) -> Result<bool, Error> {
        if release.role == Role::Development {
            return Ok(false);
        }
        for source in &self.sources {
            if connection.exists(source).await? && connection.has_rows(source).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn replacements(release: &Release, survey: &Survey) -> Vec<Replacement> {
    let facts = &survey.facts;
    let previous = release.replaced_versions(&facts.records);
    if previous.is_empty() {
        return Vec::new();
    }
    let abandoned = abandoned_tables(release, survey, &previous);

    let mut replacements = Vec::new();
    for own in &facts.wanted {
        if release.is_external(&facts.naming, &facts.naming.of(own)) {
            continue;
        }
        match facts.table_of(own) {
            Some(actual) => replacements.extend(new_columns(own, actual, &previous)),
            None => replacements.extend(new_table(release, survey, own, &abandoned)),
        }
    }
    replacements
}

/// Returns the tables of the `previous` versions that have no struct any more.
fn abandoned_tables<'a>(
    release: &Release,
    Survey { facts, .. }: &Survey,
    previous: &[&'a Version],
) -> Candidates<'a> {
    let naming = &facts.naming;
    let mut abandoned = Candidates::default();
    for version in previous {
        let kept: Vec<_> = facts.wanted.iter().filter_map(|own| version.table(own)).collect();
        for used in version.tables.all() {
            let has_struct = kept.iter().any(|other| other.name == used.name);
            // A version with another prefix is another installation of the service.
            let has_prefix =
                naming.has_prefix(&parse_name(&used.name).name, &release.options.prefix);
            if !has_struct && has_prefix {
                used.columns.iter().for_each(|column| abandoned.add(&used.name, &column.name));
            }
        }
    }
    abandoned
}

/// Returns the creation of the table of `own`, if that looks like one of the `abandoned` tables.
fn new_table(
    release: &Release,
    survey: &Survey,
    own: &Table,
    abandoned: &Candidates<'_>,
) -> Option<Replacement> {
    if own.partition_of.is_some() {
        return None;
    }
    let alike = abandoned.most_alike(own);
    let old = match alike[..] {
        [] => return None,
        [old] => bare_name(survey.naming(), old, &release.options.prefix),
        _ => "…",
    };
    let text = format!(
        "it would be empty, while `{}` loses its struct; if the struct was renamed, keep its table \
         with `#[dd(name = \"{old}\")]`, or rename that with `#[dd(rename_from = \"{old}\")]`; if \
         the table is new, create it with `{Program} sync`",
        alike.join("` or `")
    );
    let sources: Vec<_> = alike.into_iter().map(parse_name).collect();
    Some(Replacement {
        may_be_respelled: sources.iter().any(|source| same_name(&source.name, &own.name)),
        sources,
        finding: Finding::of_change(own.full_name(), "create the table", text),
    })
}

/// Returns the additions of the required columns that state no value for the rows of `actual`, if
/// another column loses its field.
fn new_columns(own: &Table, actual: &Table, previous: &[&Version]) -> Vec<Replacement> {
    let declarations: Vec<_> = previous.iter().filter_map(|version| version.table(own)).collect();
    let mut lost = Vec::new();
    for Column { name, .. } in &actual.columns {
        let has_field =
            own.columns.iter().any(|field| names(field).any(|own| same_name(own, name)));
        if !has_field && declarations.iter().any(|used| stores(used, name)) {
            lost.push(name.as_str());
        }
    }
    let attribute = match lost[..] {
        [] => return Vec::new(),
        [old] => format!("`#[dd(rename_from = \"{old}\")]`"),
        _ => "a `rename_from`".to_owned(),
    };

    let kept: Vec<_> = lost.iter().map(|name| format!("{}.{name}", own.full_name())).collect();

    let mut replacements = Vec::new();
    for field in &own.columns {
        let is_new = names(field).all(|name| actual.column(name).is_none());
        if is_new && is_required(field) && field.fill.is_none() {
            let change = format!("add the column `{}`", field.name);
            let text = format!(
                "the existing rows would get a zero value, while `{}` loses its field; if the \
                 field was renamed, give it {attribute}; otherwise say what the rows get with \
                 `#[dd(fill = \"…\")]`, or add the column with `{Program} sync --keep-column {}`",
                lost.join("`, `"),
                kept.join(",")
            );
            replacements.push(Replacement {
                sources: vec![actual.full_name()],
                may_be_respelled: false,
                finding: Finding::of_change(own.full_name(), change, text),
            });
        }
    }
    replacements
}

/// Returns the present and the former names of a field's column.
fn names(field: &Column) -> impl Iterator<Item = &String> {
    field.renamed_from.iter().chain(&field.earlier_names).chain([&field.name])
}

/// Whether a version has a field for `column` whose values the database doesn't compute.
fn stores(used: &TableUse, column: &str) -> bool {
    used.column(column).is_some_and(|column| column.inserts != Inserts::Never)
}
