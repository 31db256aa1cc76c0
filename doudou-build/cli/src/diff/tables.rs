//! Compares the tables of two versions of a package, without a database.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use doudou_ddl::parse::{ParseError, StoredTypes, database, declare};
use doudou_schema::Kind;
use doudou_schema::declared::{Table, TableName};
use doudou_schema::release::{Comparison, Difference, Finding, compare_with};

use super::folders::Folders;
use super::widths::state_old_types;
use crate::outcome::{Result, failure};
use crate::output;
use crate::project::domains;

/// Lists the changes between two versions, and returns the number of breaking ones.
///
/// Only `Db::release` postpones and refuses changes, so a package without it only gets a warning.
pub(super) fn report(old: &Folders, new: &Folders) -> usize {
    let source = new.declarations.join("src");
    let kind = database(&source);
    let (old_domains, new_domains) = match read_both(old, new, kind) {
        Ok(domains) => domains,
        Err(failure) => {
            output::warning(format_args!("the tables aren't compared: {}", failure.message));
            return 0;
        }
    };
    let unreadable = unreadable_values(&old_domains, &new_domains);
    let Comparison { differences, findings, .. } = compare_tables(old_domains, new_domains, kind);

    let mut counts = Counts::default();
    for difference in &differences {
        counts.report_difference(difference, &findings);
    }
    for finding in &findings {
        if !differences.iter().any(|difference| finding.is_about(difference)) {
            counts.report_finding(finding);
        }
    }
    for (table, problem) in &unreadable {
        counts.breaking += 1;
        output::line(format_args!(
            "breaking   {table}: stored values may be unreadable: {problem}"
        ));
    }

    let Counts { safe, postponed, breaking } = counts;
    if safe + postponed + breaking > 0 {
        output::bold(format_args!(
            "tables: {safe} safe, {postponed} postponed, {breaking} breaking"
        ));
    }
    if postponed + breaking > 0
        && !new.distinct().iter().any(|folder| calls_release(&folder.join("src")))
    {
        output::warning(
            "`db.sync` doesn't wait for the old version, so these changes may break it; call \
             `db.release` instead",
        );
        return 0;
    }
    breaking
}

/// Returns each reason why the new types may not read the stored values, with its table.
fn unreadable_values(old: &Domains, new: &Domains) -> Vec<(TableName, String)> {
    let mut problems = Vec::new();
    for new_types in &new.types {
        for old_types in &old.types {
            for table in &new.tables {
                for problem in new_types.unreadable(table, old_types) {
                    problems.push((table.full_name(), problem));
                }
            }
        }
    }
    problems
}

fn compare_tables(mut old: Domains, mut new: Domains, kind: Kind) -> Comparison {
    // A table that becomes a view, or the reverse, is neither dropped nor created.
    let both = old.tables.iter().chain(&new.tables);
    let views: Vec<_> = both.filter(|table| table.is_view).map(Table::full_name).collect();
    old.tables.retain(|table| !views.contains(&table.full_name()));
    new.tables.retain(|table| !views.contains(&table.full_name()));

    // A database that rounds no decimal has no narrow types.
    if kind.rounds_decimals() && state_old_types(&mut old.tables, &new.tables) {
        output::warning(
            "the old version has no `wide-columns` line, so only the database knows whether its \
             times and decimals are narrow; `doudou ddl plan` shows whether they change",
        );
    }
    compare_with(kind, &old.tables, "the old version", &new.tables, new.numbered_enums)
}

/// The numbers of reported changes.
#[derive(Default)]
struct Counts {
    safe: usize,
    postponed: usize,
    breaking: usize,
}

impl Counts {
    /// Prints and counts a change, with those of `findings` that are about it.
    fn report_difference(&mut self, difference: &Difference, findings: &[Finding]) {
        let findings: Vec<_> =
            findings.iter().filter(|finding| finding.is_about(difference)).collect();
        let refusal = findings.iter().find(|finding| finding.is_refusal());
        let (verdict, details) = if let Some(refusal) = refusal {
            self.breaking += 1;
            ("breaking", format!(": {}", refusal.text))
        } else if difference.is_pending() {
            self.postponed += 1;
            ("postponed", notes(difference, &findings))
        } else {
            self.safe += 1;
            ("safe", notes(difference, &findings))
        };
        let Difference { table, change, .. } = difference;
        output::line(format_args!("{verdict:9}  {table}: {change}{details}"));
    }

    /// Prints a finding that belongs to no change. Only a refusal is counted.
    fn report_finding(&mut self, finding: &Finding) {
        let level = if finding.is_refusal() {
            self.breaking += 1;
            "breaking"
        } else {
            finding.level.name()
        };
        output::line(format_args!("{level:9}  {finding}"));
    }
}

/// Returns the risks and the cost of a change, each after `; `. `findings` are those about it.
fn notes(difference: &Difference, findings: &[&Finding]) -> String {
    let mut notes: Vec<&str> = findings.iter().map(|finding| finding.text.as_str()).collect();
    // A postponed change has no findings yet.
    if findings.is_empty()
        && let Some(caution) = &difference.caution
    {
        notes.push(caution);
    }
    if let Some(cost) = difference.cost {
        notes.push(cost);
    }
    notes.iter().map(|note| format!("; {note}")).collect()
}

/// The contents of all domains that a package's build script compiles.
#[derive(Default)]
struct Domains {
    tables: Vec<Table>,
    types: Vec<StoredTypes>,
    numbered_enums: BTreeSet<(String, String)>,
}

/// Returns the domains of the old and the new version.
fn read_both(old: &Folders, new: &Folders, kind: Kind) -> Result<(Domains, Domains)> {
    Ok((read(&old.declarations, kind)?, read(&new.declarations, kind)?))
}

fn read(package: &Path, kind: Kind) -> Result<Domains> {
    let mut all = Domains::default();
    for domain in domains(package) {
        let mut path = package.join("src").join(&domain);
        let parsed = match declare(&path, "", kind) {
            Err(ParseError::NotFound { .. }) => {
                path = package.join(&domain);
                declare(&path, "", kind)
            }
            result => result,
        };
        let mut parsed = parsed.map_err(|error| failure!("{error}"))?;
        if parsed.diagnostics.has_errors() {
            return Err(failure!("the structs in `{}` have errors", domain.display()));
        }
        all.numbered_enums.extend(parsed.schema.numbered_enums());
        all.tables.append(&mut parsed.schema.tables);
        all.tables.append(&mut parsed.schema.views);
        all.types.push(StoredTypes::read(&path).map_err(|error| failure!("{error}"))?);
    }
    Ok(all)
}

/// Whether the file at `path`, or any file below that folder, has the text `.release(`.
fn calls_release(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| calls_release(&entry.path())),
        Err(_) => fs::read_to_string(path).is_ok_and(|text| text.contains(".release(")),
    }
}
