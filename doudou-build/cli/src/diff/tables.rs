//! Compares the tables of two versions of a package, without a database.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use doudou_ddl::parse::{ParseError, StoredTypes, database, declare, has_edition};
use doudou_schema::Kind;
use doudou_schema::declared::Table;
use doudou_schema::release::{Comparison, compare_with};

use super::folders::Folders;
use crate::outcome::{Result, failure};
use crate::output;
use crate::project::domains;

/// Lists the changes between two versions, and returns the number of breaking ones.
///
/// Only `Db::release` postpones and refuses changes, so a package without it only gets a warning.
pub(super) fn report(old: &Folders, new: &Folders) -> usize {
    let folders = new.distinct();
    let [old, new] = [old, new].map(|folders| &*folders.declarations);
    let kind = database(&new.join("src"));
    let has_edition = has_edition(&new.join("src"));
    let mut unreadable = Vec::new();
    let Comparison { differences, findings, .. } =
        match read(old, kind).and_then(|old| Ok((old, read(new, kind)?))) {
            Ok((
                Domains { tables: mut old, types: old_types, .. },
                Domains { tables: mut new, types: new_types, numbered_enums },
            )) => {
                for (is, was) in
                    new_types.iter().flat_map(|is| old_types.iter().map(move |was| (is, was)))
                {
                    for table in &new {
                        unreadable.extend(
                            is.unreadable(table, was)
                                .into_iter()
                                .map(|problem| (table.full_name(), problem)),
                        );
                    }
                }
                // A table that becomes a view, or the reverse, is neither dropped nor created.
                let views: Vec<_> = old
                    .iter()
                    .chain(&new)
                    .filter(|table| table.is_view)
                    .map(Table::full_name)
                    .collect();
                for tables in [&mut old, &mut new] {
                    tables.retain(|table| !views.contains(&table.full_name()));
                }
                compare_with(
                    kind,
                    &old,
                    "the old version",
                    &new,
                    has_edition.then_some(&numbered_enums),
                )
            }
            Err(failure) => {
                output::warning(format_args!("the tables aren't compared: {}", failure.message));
                return 0;
            }
        };
    let [mut safe, mut postponed, mut breaking] = [0; 3];
    for difference in &differences {
        let own: Vec<_> = findings.iter().filter(|finding| finding.is_about(difference)).collect();
        // A postponed change has no findings yet.
        let later = difference.caution.as_deref().filter(|_| own.is_empty());
        let notes = own.iter().map(|finding| &*finding.text).chain(later).chain(difference.cost);
        let notes: String = notes.map(|note| format!("; {note}")).collect();
        let (word, number, details) = match own.iter().find(|finding| finding.is_refusal()) {
            Some(refusal) => ("breaking", &mut breaking, format!(": {}", refusal.text)),
            None if difference.is_pending() => ("postponed", &mut postponed, notes),
            None => ("safe", &mut safe, notes),
        };
        *number += 1;
        output::line(format_args!(
            "{word:9}  {}: {}{details}",
            difference.table, difference.change
        ));
    }
    for finding in &findings {
        if !differences.iter().any(|difference| finding.is_about(difference)) {
            breaking += usize::from(finding.is_refusal());
            let word = if finding.is_refusal() { "breaking" } else { finding.level.name() };
            output::line(format_args!("{word:9}  {finding}"));
        }
    }
    for (table, problem) in &unreadable {
        breaking += 1;
        output::line(format_args!(
            "breaking   {table}: stored values may be unreadable: {problem}"
        ));
    }
    if safe + postponed + breaking > 0 {
        output::bold(format_args!(
            "tables: {safe} safe, {postponed} postponed, {breaking} breaking"
        ));
    }
    if postponed + breaking > 0 && !folders.iter().any(|folder| calls_release(&folder.join("src")))
    {
        output::warning(
            "`db.sync` doesn't wait for the old version, so these changes may break it; call \
             `db.release` instead",
        );
        return 0;
    }
    breaking
}

/// The contents of all domains that a package's build script compiles.
#[derive(Default)]
struct Domains {
    tables: Vec<Table>,
    types: Vec<StoredTypes>,
    numbered_enums: BTreeSet<(String, String)>,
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
            found => found,
        };
        let mut parsed = parsed.map_err(|error| failure!("{error}"))?;
        if parsed.diagnostics.has_errors() {
            return Err(failure!("the structs in `{}` have errors", domain.display()));
        }
        all.numbered_enums.extend(parsed.numbered_enums());
        all.tables.append(&mut parsed.declared);
        all.tables.append(&mut parsed.views);
        all.types.push(StoredTypes::read(&path).map_err(|error| failure!("{error}"))?);
    }
    Ok(all)
}

fn calls_release(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| calls_release(&entry.path())),
        Err(_) => fs::read_to_string(path).is_ok_and(|text| text.contains(".release(")),
    }
}
