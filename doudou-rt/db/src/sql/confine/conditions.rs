//! Reads the conditions of raw SQL as equalities that `AND` and `OR` combine.

use std::ops::Range;

use super::landmarks::Role;
use super::names::{Column, MAX_DEPTH, Names, Operand};

pub(super) enum Test {
    /// Without parts, it stands for any condition that isn't understood.
    All(Vec<Self>),
    /// The alternatives, each with its tokens.
    Any(Vec<(Self, Range<usize>)>),
    /// The column whose name ends at `at` equals one of the operands. Unless it `is_bare`, it is
    /// within a cast or a function.
    Equal { column: Column, at: usize, is_bare: bool, operands: Vec<Operand> },
    /// An outer join has found no row in this source.
    Missing(usize),
}

/// A clause such as `WHERE` or `ON`.
pub(super) struct Clause {
    pub(super) test: Test,
    pub(super) tokens: Range<usize>,
    pub(super) query: Range<usize>,
    /// The tokens of those sources of the query whose rows must pass the test.
    pub(super) filtered: Range<usize>,
}

impl Names<'_> {
    pub(super) fn clauses(&self) -> Vec<Clause> {
        let marks = self.marks;
        let starts = (0..marks.0.len()).filter(|at| {
            marks.is_keyword(*at, "WHERE HAVING ON USING") || marks.is(*at, "MATCHED")
        });
        starts
            .filter(|at| !marks.follows(*at, "( DISTINCT"))
            .filter_map(|at| self.clause(at))
            .collect()
    }

    fn clause(&self, at: usize) -> Option<Clause> {
        let marks = self.marks;
        let query = self.query(at);
        let merged =
            self.sources.iter().find(|source| source.role == Role::Merged && source.query == query);
        let (end, filtered) = if marks.is(at, "WHERE HAVING") {
            let end = marks.find(at, |at| marks.is(at, "DO") && marks.is(at + 1, "UPDATE NOTHING"));
            (end, if marks.is(at, "WHERE") { query.clone() } else { 0..0 })
        } else if marks.is(at, "MATCHED") {
            (marks.outermost(at..merged?.query.end).find(|at| marks.is(*at, "THEN"))?, 0..0)
        } else if let Some(target) = merged
            && let Some([_, end]) = marks.merge_condition(target.first).filter(|on| on[0] == at)
        {
            (end, target.first..target.first + 1)
        } else if marks.is_end(at) {
            return None;
        } else {
            let end = marks.find(at, |at| marks.ends_join(at));
            let is_unclear = marks.is(at, "ON") && self.has_unclear_tenant(at..end, &query);
            (end, if is_unclear { 0..0 } else { marks.filtered_by(at, query.start) })
        };
        if marks.is(at, "USING") {
            return Some(Clause { test: self.using(at, &query)?, tokens: 0..0, query, filtered });
        }
        Some(Clause { test: self.test(at + 1..end, 0), tokens: at..end, query, filtered })
    }

    /// Whether an `ON` has an unqualified tenant column of a table that may be outside its join, as
    /// `a` is in `a JOIN b JOIN c ON …` and `a, b JOIN c ON …`. The name may then mean another column.
    fn has_unclear_tenant(&self, on: Range<usize>, query: &Range<usize>) -> bool {
        let marks = self.marks;
        let enclosing = (query.start..on.start)
            .rev()
            .find_map(|at| marks.inside(at).filter(|inside| inside.contains(&on.start)));
        let start = enclosing.map_or(query.start, |inside| inside.start);
        let mut open = Vec::new();
        for at in marks.outermost(start..on.start) {
            if marks.is(at, ",") || marks.is_keyword(at, "JOIN STRAIGHT_JOIN") {
                open.push(at);
            } else if marks.is_keyword(at, "ON USING") {
                open.pop();
            }
        }
        // The last one is the join of this condition.
        open.pop();
        let outside = query.start..open.pop().unwrap_or(start);
        on.filter(|at| !marks.follows(*at, ".")).filter_map(|at| self.column(at)).any(|column| {
            self.is_tenant(&column) && outside.contains(&self.sources[column.source].first)
        })
    }

    fn using(&self, at: usize, query: &Range<usize>) -> Option<Test> {
        let mut tests = Vec::new();
        for name in self.marks.inside(at + 1)?.filter_map(|at| self.marks.0[at].name()) {
            let mut sides = self.sources.iter().enumerate().rev().filter(|(_, source)| {
                source.query == *query
                    && source.first < at
                    && source.shape.is_none_or(|shape| shape.position(&name).is_some())
            });
            let mut side = || {
                Some([Operand::Column(Column { source: sides.next()?.0, name: name.clone() }, at)])
            };
            let [right, left] = [side()?, side()?];
            tests.extend(equal(&left, true, &right).chain(equal(&right, true, &left)));
        }
        Some(Test::All(tests))
    }

    fn test(&self, range: Range<usize>, depth: usize) -> Test {
        let marks = self.marks;
        if depth > MAX_DEPTH || marks.is(range.start, "SELECT WITH") {
            return Test::All(Vec::new());
        }
        let parts = marks.split(range.clone(), if self.is_lax { "OR XOR |" } else { "OR" });
        if parts.len() > 1 {
            return Test::Any(
                parts.into_iter().map(|part| (self.test(part.clone(), depth + 1), part)).collect(),
            );
        }
        let parts = marks.split(range, if self.is_lax { "AND &" } else { "AND" });
        let [range] = &parts[..] else {
            return Test::All(parts.into_iter().map(|part| self.test(part, depth + 1)).collect());
        };
        match marks.inside(range.start).filter(|inside| inside.end + 1 == range.end) {
            Some(inside) => self.test(inside, depth + 1),
            None => self.comparison(range.clone()).unwrap_or(Test::All(Vec::new())),
        }
    }

    fn comparison(&self, range: Range<usize>) -> Option<Test> {
        let marks = self.marks;
        let operator = marks.outermost(range.clone()).find(|at| marks.is(*at, "= == <=> IN IS"))?;
        let is_long = marks.is(operator + 1, "NOT") && marks.is(operator + 2, "DISTINCT");
        let left = range.start..operator;
        let right = operator + if is_long { 4 } else { 1 }..range.end;
        let is_bare = |side: &Range<usize>| marks.end_of_name(side.start) + 1 == side.end;
        if right.len() == 1 && marks.is(right.start, "NULL") && is_bare(&left) {
            let Column { source, name } = self.column(operator - 1)?;
            let shape = self.sources[source].shape?;
            return (!shape.columns()[shape.position(&name)?].nullable)
                .then_some(Test::Missing(source));
        }
        // SQLite can lose a comparison of rows after a right join, so that one proves nothing.
        let holds =
            !marks.is(left.start, "(") || !marks.0.iter().any(|token| token.is("RIGHT FULL"));
        let mut tests = Vec::new();
        for (left, values) in self.pairs(left, &right) {
            let columns = self.operands(left.clone(), None);
            tests.extend(equal(&columns, holds && is_bare(&left), &values));
            if values.len() == 1 {
                tests.extend(equal(&values, is_bare(&right), &columns));
            }
        }
        Some(Test::All(tests))
    }

    /// Pairs an expression, or each part of a row, with its operands in `right`.
    pub(super) fn pairs(
        &self,
        left: Range<usize>,
        right: &Range<usize>,
    ) -> Vec<(Range<usize>, Vec<Operand>)> {
        let marks = self.marks;
        let row = marks
            .inside(left.start)
            .filter(|row| row.end + 1 == left.end && !marks.is(row.start, "SELECT WITH"));
        let parts = marks.split(row.unwrap_or(left), ",");
        let is_row = parts.len() > 1;
        let parts = parts.into_iter().enumerate();
        parts.map(|(at, part)| (part, self.operands(right.clone(), is_row.then_some(at)))).collect()
    }
}

fn equal(side: &[Operand], is_bare: bool, other: &[Operand]) -> impl Iterator<Item = Test> {
    side.iter().filter_map(move |operand| {
        let Operand::Column(column, at) = operand.clone() else { return None };
        Some(Test::Equal { column, at, is_bare, operands: other.to_vec() })
    })
}
