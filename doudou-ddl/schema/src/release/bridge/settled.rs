//! Keeps a restarting service from undoing a schema change that was made with raw SQL or another
//! tool.
//!
//! Such a change leaves no record, so it is inferred. A column, index or option is *settled* once
//! it has matched this version's struct. The version has no postponed change there any more, so any
//! later difference must have been made outside doudou.

use std::collections::BTreeSet;

use super::state::TableDiff;
use crate::declared::{Column, Table};
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::meaning;
use crate::release::model::rule::Rule;
use crate::release::model::usage::without_history;

/// Returns the columns, indexes, constraints and options of a struct that don't match the existing
/// table yet. Returns `None` if the table doesn't exist.
pub(crate) fn unsettled(facts: &Facts, own: &Table) -> Option<BTreeSet<String>> {
    let actual = facts.table_of(own)?;
    let transitions = facts.transitions_of(own, actual);
    let columns = without_history(own).columns.into_iter().filter(|column| {
        actual.column(&column.name).map(plain) != Some(plain(column))
            || transitions.iter().any(|transition| transition.writes(&column.name))
    });
    let existing: BTreeSet<_> = Rule::all(actual).map(Rule::text).collect();
    let rules = Rule::all(own).map(Rule::text).filter(|text| !existing.contains(text));
    let options = (!has_same_options(own, actual)).then(|| meaning::TABLE.to_owned());
    Some(columns.map(|column| column.name).chain(rules.map(String::from)).chain(options).collect())
}

fn plain(column: &Column) -> Column {
    Column { renamed_labels: Vec::new(), ..column.clone() }
}

fn has_same_options(one: &Table, other: &Table) -> bool {
    meaning::of_table(one) == meaning::of_table(other)
        && (&one.comment, &one.row_format, &one.options)
            == (&other.comment, &other.row_format, &other.options)
}

/// Returns the verdict that skips a change because it would undo one made outside doudou.
pub(super) fn left() -> Verdict {
    Verdict::Left(
        "it was changed after this version had started; `doudou ddl sync` would undo that"
            .to_owned(),
    )
}

impl<'a> TableDiff<'a> {
    /// Whether this version is restarting, and `part` (a column, index, constraint or the table's
    /// options) has matched its struct before. A difference there was then made outside doudou.
    pub(super) fn is_settled(&self, part: &str) -> bool {
        let used = self.situation.restarted.and_then(|version| version.table(self.own));
        !self.is_superseded
            && used
                .and_then(|used| used.unsettled.as_ref())
                .is_some_and(|parts| !parts.contains(part))
    }

    /// Like [`change`](Self::change), but leaves the column as it is if it was changed outside
    /// doudou after it had matched this version, and this version can still use it.
    pub(super) fn change_unless_settled(&mut self, own: &'a Column, actual: &'a Column) -> Column {
        let known = self.bridge.differences.len();
        let column = self.change(own, actual);
        let Column { renamed_from, earlier_names, fill, down, .. } = column.clone();
        let present = Column { renamed_from, earlier_names, fill, down, ..actual.clone() };
        let is_in_transition = self
            .all_transitions()
            .any(|transition| transition.writes(&own.name) || transition.reads(&own.name));
        let is_needed = self.bridge.differences[known..].iter().any(|change| change.is_needed);
        if plain(&column) == plain(&present)
            || is_in_transition
            || is_needed
            || !self.is_settled(&own.name)
        {
            return column;
        }
        self.bridge.differences.truncate(known);
        self.note(format!("restore the column `{}`", own.name), left());
        present
    }

    /// Keeps the table's current options if they were changed outside doudou after they had matched
    /// this version. Returns whether it kept them.
    pub(super) fn keeps_settled_options(&mut self) -> bool {
        let keeps = self.is_settled(meaning::TABLE) && !has_same_options(self.own, self.actual);
        if keeps {
            meaning::copy_table_options(&mut self.table, self.actual);
            let Table { comment, row_format, options, .. } = self.actual.clone();
            self.table = Table { comment, row_format, options, ..self.table.clone() };
            self.note("restore the table's options".to_owned(), left());
        }
        keeps
    }
}
