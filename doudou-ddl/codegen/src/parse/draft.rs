//! A table that is being assembled and checked, with the source locations for its errors.

use doudou_build::syntax::closest;
use doudou_model::declared::names::same_name;
use doudou_model::declared::{Finding, Place, Table};

use super::problem::{Declared, Problem, SourceSpan};
use super::reader::Gaps;
use super::spans::TableSpans;

/// A table with the source locations of its parts.
#[derive(Debug)]
pub(super) struct Draft {
    pub(super) table: Table,
    /// The struct's name.
    pub(super) ident: String,
    /// The identifiers of the fields, one for each column.
    pub(super) idents: Vec<String>,
    /// [`Field::reads_zero`](super::field::Field::reads_zero) for each column.
    pub(super) reads_zero: Vec<Option<bool>>,
    pub(super) spans: TableSpans,
    pub(super) gaps: Gaps,
    /// Whether the struct has `#[dd(shared)]`.
    pub(super) is_shared: bool,
    /// Whether it is a partition without fields, whose keys name the columns of its parent.
    pub(super) borrows_columns: bool,
}

impl Draft {
    /// Resolves a name in an attribute to a column name. It tries the exact column name, then the
    /// column name in any letter case, and then the field name.
    fn column_named(&self, name: &str) -> Option<&str> {
        if let Some(column) = self.table.column(name) {
            return Some(&column.name);
        }
        let columns = &self.table.columns;
        if let Some(column) = columns.iter().find(|column| same_name(&column.name, name)) {
            return Some(&column.name);
        }
        let position = self.idents.iter().position(|ident| ident == name)?;
        let column = columns.get(position)?;
        Some(&column.name)
    }

    /// Like [`column_named`](Self::column_named), and reports an unknown name.
    pub(super) fn find_column(
        &self,
        name: &str,
        place: SourceSpan,
        problems: &mut Vec<Problem>,
    ) -> Option<String> {
        // The columns are those of the parent table, which the draft doesn't know.
        if self.borrows_columns {
            return Some(name.to_owned());
        }
        if let Some(column) = self.column_named(name) {
            return Some(column.to_owned());
        }

        // If an embedded struct is missing, the column may be one of its own.
        if self.gaps < Gaps::Columns {
            let columns = self.table.columns.iter().map(|column| &*column.name);
            problems.push(
                Problem::error(place, format!("`{}` has no column `{name}`", self.table.name))
                    .meant(closest(name, columns), "name a column, or a field of the struct"),
            );
        }
        None
    }

    /// Resolves each name, and reports all unknown ones. Returns `None` if one is unknown.
    pub(super) fn find_columns(
        &self,
        names: &[Declared<String>],
        problems: &mut Vec<Problem>,
    ) -> Option<Vec<String>> {
        let columns: Vec<String> = names
            .iter()
            .filter_map(|name| self.find_column(&name.value, name.place, problems))
            .collect();
        if columns.len() < names.len() {
            return None;
        }
        Some(columns)
    }
}

/// Places the findings in the source, and omits those that follow from an earlier error.
pub(super) fn locate_findings(
    findings: Vec<Finding>,
    drafts: &[Draft],
) -> impl Iterator<Item = Problem> {
    // If a table has an unreadable attribute, that may have declared the key that is missed.
    let is_consequence = move |finding: &Finding| {
        finding.misses_key_of.is_some_and(|at| drafts[at].gaps != Gaps::None)
    };
    findings
        .into_iter()
        .filter(move |finding| !is_consequence(finding))
        .map(move |finding| locate_finding(finding, drafts))
}

fn locate_finding(finding: Finding, drafts: &[Draft]) -> Problem {
    let span_of = |place: Place| drafts[place.table].spans.of(place);
    let mut span = span_of(finding.place);
    if let Some(range) = finding.within {
        span = span.part(range);
    }

    let mut problem = if finding.is_warning {
        Problem::warning(span, finding.message)
    } else {
        Problem::error(span, finding.message)
    };
    problem = problem.label(finding.label);
    if let Some((other, label)) = finding.also {
        problem = problem.also(span_of(other), label);
    }
    if let Some(help) = finding.help {
        problem = problem.help(help);
    }
    problem
}
