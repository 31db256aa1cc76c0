//! Predicts a zero-downtime migration from two versions' structs, without a database.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::Kind;
use crate::declared::Table;
use crate::naming::Naming;
use crate::plan::Options;
use crate::release::bridge::{self, Bridge, Late, Obstacles, Situation};
use crate::release::facts::Facts;
use crate::release::facts::former::choose_former_names;
use crate::release::model::difference::{Difference, Verdict, cost};
use crate::release::model::finding::Finding;
use crate::release::model::usage::without_history;
use crate::release::model::version::Version;
use crate::release::records::store::Records;
use crate::release::{Release, Role, Settings, Survey, checks};

/// The prediction of a migration.
#[derive(Debug)]
#[non_exhaustive]
pub struct Comparison {
    /// The schema changes, each with its verdict.
    pub differences: Vec<Difference>,
    /// The findings of the checks that need no database, as a service would report them.
    pub findings: Vec<Finding>,
}

/// Returns the schema changes from the tables `old` to the tables `new`, each with its verdict,
/// assuming that the old version is still running, on a server with default settings. The verdicts
/// call that version `old_name`.
#[must_use]
pub fn compare(kind: Kind, old: &[Table], old_name: &str, new: &[Table]) -> Vec<Difference> {
    compare_with(kind, old, old_name, new, BTreeSet::new()).differences
}

/// Like [`compare`], with the findings for tables that have rows. `numbered_enums` has the table and
/// the column of each numbered enum of `new`.
#[must_use]
pub fn compare_with(
    kind: Kind,
    old: &[Table],
    old_name: &str,
    new: &[Table],
    numbered_enums: BTreeSet<(String, String)>,
) -> Comparison {
    let naming = Naming::by_default(kind);

    // Assume a database that has exactly the old tables, and a record of only the old version.
    let actual: Vec<_> = old.iter().map(without_history).collect();
    let version = Version::with_naming(&naming, "", old_name, kind, old, Duration::ZERO);
    let version = Version { needed_for: None, ..version };
    let mut new = new.to_vec();
    choose_former_names(&naming, &mut new, &actual);
    let records = Records { versions: vec![version.clone()], ..Records::default() };
    let mut facts = Facts::new(kind, naming, records, new);
    facts.set_actual(actual);

    // Decide as a service would that starts for the first time, beside the old version.
    let mut bridge = bridge::bridge(&Situation {
        facts: &facts,
        role: Role::Recorded,
        prunes: true,
        restarted: None,
        finishes_renames: false,
        running: vec![&version],
        readers: vec![&version],
        previous: vec![&version],
        successors: vec![None; facts.wanted.len()],
        has_ancestor: true,
        has_steps: false,
        saved_revision: None,
        tries_constraints: false,
        obstacles: &Obstacles::new(),
        late: &Late::default(),
        filled: &BTreeSet::new(),
        kept: &BTreeSet::new(),
        is_external: &|_| false,
    });
    note_comments_and_storage(&facts, &mut bridge);

    // The checks take their levels from a sync's role and settings.
    let settings = Settings { numbered_enums, ..Settings::default() };
    let new_version = Version::new("", "new", kind, &facts.wanted, Duration::ZERO);
    let release = Release::new(Vec::new(), Options::default(), Role::Recorded, new_version)
        .with_settings(settings);
    let survey = Survey { facts, bridge, has_started: false };
    let findings = checks::predict(&release, &survey);
    Comparison { differences: survey.bridge.differences, findings }
}

/// Adds the changes of comments and storage options, which never wait for another version.
fn note_comments_and_storage(facts: &Facts, bridge: &mut Bridge) {
    for table in &facts.wanted {
        let Some(old) = facts.table_of(table) else { continue };
        for column in &table.columns {
            if old.column(&column.name).is_some_and(|old| old.comment != column.comment) {
                let change = format!("change the comment of `{}`", column.name);
                bridge.note(table, change, Verdict::Now);
            }
        }
        if old.comment != table.comment {
            bridge.note(table, "change the comment".to_owned(), Verdict::Now);
        }
        if old.row_format != table.row_format || old.options != table.options {
            bridge.note(table, "change the storage".to_owned(), Verdict::Now).costs(cost::MAY_COPY);
        }
    }
}
