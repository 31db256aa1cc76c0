//! Judges a release by its structs alone.

use std::collections::BTreeSet;
use std::time::Duration;

use super::bridge::{self, Obstacles, Role, Situation, choose_former_names, without_history};
use super::difference::{Difference, Verdict};
use super::version::Version;
use crate::Kind;
use crate::declared::{Column, Table};

/// Returns the changes that the release of `new` makes to the tables of `old`, while `old` runs.
/// `old_name` is the name of that version in the verdicts.
#[must_use]
pub fn compare(kind: Kind, old: &[Table], old_name: &str, new: &[Table]) -> Vec<Difference> {
    let actual: Vec<_> = old.iter().map(without_history).collect();
    let version =
        Version { needed_for: None, ..Version::new("", old_name, kind, old, Duration::ZERO) };
    let mut new = new.to_vec();
    choose_former_names(&mut new, &actual);
    let mut bridge = bridge::bridge(&Situation {
        kind,
        role: Role::Recorded,
        wanted: &new,
        actual: &actual,
        prunes: true,
        links: &[],
        running: vec![&version],
        readers: vec![&version],
        previous: vec![&version],
        known: std::slice::from_ref(&version),
        successors: vec![None; new.len()],
        has_steps: false,
        obstacles: &Obstacles::new(),
        filled: &BTreeSet::new(),
    });
    for table in &new {
        let before = old.iter().filter(|it| it.full_name() == table.full_name());
        for change in before.flat_map(|old| details(old, table)) {
            bridge.note(table, change, Verdict::Now);
        }
    }
    bridge.differences
}

/// Lists the changes of a table that concern no other version.
fn details(old: &Table, new: &Table) -> Vec<String> {
    let default = |it: &Column| it.default.clone().filter(|_| it.has_default());
    let rest = |it: &Column| {
        (
            it.comment.clone(),
            it.charset.clone(),
            it.collation.clone(),
            it.on_update.clone(),
            it.extra.clone(),
        )
    };
    let mut changes = Vec::new();
    for (was, is) in new.columns.iter().filter_map(|it| Some((old.column(&it.name)?, it))) {
        if default(was).zip(default(is)).is_some_and(|(was, is)| was != is) {
            changes.push(format!("change the default of `{}`", is.name));
        }
        if was.generated.as_ref().zip(is.generated.as_ref()).is_some_and(|(was, is)| was != is) {
            changes.push(format!("change the expression of `{}`", is.name));
        }
        if rest(was) != rest(is) {
            changes.push(format!("change the comment or the options of `{}`", is.name));
        }
    }
    let options = |it: &Table| {
        let texts =
            [&it.engine, &it.charset, &it.collation, &it.row_format, &it.options, &it.partition_by];
        (it.comment.clone(), it.is_unlogged, texts.map(Option::clone))
    };
    changes.extend(
        (options(old) != options(new)).then(|| "change the comment or the options".to_owned()),
    );
    changes
}
