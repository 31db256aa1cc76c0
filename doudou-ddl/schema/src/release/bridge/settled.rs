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
    let mut parts = BTreeSet::new();

    for field in without_history(own).columns {
        let matches = actual.column(&field.name).is_some_and(|column| is_alike(column, &field));
        let is_in_transition = transitions.iter().any(|transition| transition.writes(&field.name));
        if !matches || is_in_transition {
            parts.insert(field.name);
        }
    }

    let existing: BTreeSet<_> = Rule::all(actual).map(Rule::text).collect();
    for text in Rule::all(own).map(Rule::text) {
        if !existing.contains(&text) {
            parts.insert(String::from(text));
        }
    }

    if !has_same_options(own, actual) {
        parts.insert(meaning::TABLE.to_owned());
    }
    Some(parts)
}

/// Whether two columns are equal, apart from the renames of enum variants that they declare.
fn is_alike(one: &Column, other: &Column) -> bool {
    let one = Column { renamed_labels: Vec::new(), ..one.clone() };
    let other = Column { renamed_labels: Vec::new(), ..other.clone() };
    one == other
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
        if self.is_superseded {
            return false;
        }
        let Some(version) = self.situation.restarted else { return false };
        let Some(used) = version.table(self.own) else { return false };
        used.unsettled.as_ref().is_some_and(|parts| !parts.contains(part))
    }

    /// Like [`change`](Self::change), but leaves the column as it is if it was changed outside
    /// doudou after it had matched this version, and this version can still use it.
    pub(super) fn change_unless_settled(&mut self, own: &'a Column, actual: &'a Column) -> Column {
        let earlier_differences = self.bridge.differences.len();
        let column = self.change(own, actual);

        // Only a field has migration attributes, so they must not count as a difference.
        let Column { renamed_from, earlier_names, fill, down, .. } = column.clone();
        let present = Column { renamed_from, earlier_names, fill, down, ..actual.clone() };
        if is_alike(&column, &present) || !self.is_settled(&own.name) {
            return column;
        }

        // During a transition, doudou itself makes the column differ from its field.
        let is_in_transition = self
            .all_transitions()
            .any(|transition| transition.writes(&own.name) || transition.reads(&own.name));
        let changes = &self.bridge.differences[earlier_differences..];
        if is_in_transition || changes.iter().any(|change| change.is_needed) {
            return column;
        }

        self.bridge.differences.truncate(earlier_differences);
        self.note(format!("restore the column `{}`", own.name), left());
        present
    }

    /// Keeps the table's current options if they were changed outside doudou after they had matched
    /// this version. Returns whether it kept them.
    pub(super) fn keeps_settled_options(&mut self) -> bool {
        if !self.is_settled(meaning::TABLE) || has_same_options(self.own, self.actual) {
            return false;
        }

        meaning::copy_table_options(&mut self.table, self.actual);
        self.table.comment.clone_from(&self.actual.comment);
        self.table.row_format.clone_from(&self.actual.row_format);
        self.table.options.clone_from(&self.actual.options);
        self.note("restore the table's options".to_owned(), left());
        true
    }
}
