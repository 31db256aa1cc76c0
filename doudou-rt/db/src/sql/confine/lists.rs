//! Splits raw SQL into its queries, and those into their lists.

use std::ops::Range;

use super::landmarks::Landmarks;

/// The tokens on the two sides of the `=` of an assignment.
pub(super) struct Assignment {
    pub(super) target: Range<usize>,
    pub(super) value: Range<usize>,
}

impl Landmarks<'_> {
    /// Returns the tokens within the parentheses or brackets that open at `at`.
    pub(super) fn inside(self, at: usize) -> Option<Range<usize>> {
        if !self.is(at, "( [") {
            return None;
        }
        let end = self.siblings(at).last()?;
        if self.is(end, ") ]") { Some(at + 1..end) } else { None }
    }

    /// Returns the positions that are neither in parentheses nor in a `CASE`.
    pub(super) fn outermost(self, range: Range<usize>) -> impl Iterator<Item = usize> {
        let mut depth = 0;
        let mut cases = 0_usize;
        range.filter(move |&at| {
            let is_outermost = depth == 0 && cases == 0;
            depth += i32::from(self.is(at, "( [")) - i32::from(self.is(at, ") ]"));
            if depth == 0 && self.is(at, "CASE") && !self.follows(at, ". AS") {
                cases += 1;
            } else if depth == 0
                && self.is_keyword(at, "END")
                && !self.follows(at, "CASE WHEN THEN ELSE BETWEEN")
            {
                cases = cases.saturating_sub(1);
            }
            is_outermost
        })
    }

    /// Returns the non-empty parts between separators. `|` and `&` stand for `||` and `&&`.
    pub(super) fn split(self, range: Range<usize>, separators: &str) -> Vec<Range<usize>> {
        let mut parts = Vec::new();
        let Range { mut start, end } = range;
        let mut is_in_between = false;
        for at in self.outermost(range) {
            is_in_between |= self.is(at, "BETWEEN");
            if !self.is_keyword(at, separators) {
                continue;
            }
            // The `AND` of `BETWEEN … AND …` separates no conditions.
            if is_in_between && self.is(at, "AND") {
                is_in_between = false;
                continue;
            }
            // `||` and `&&` are two tokens each. A single `|` or `&` is a bitwise operator.
            let text = self.0[at].text;
            if self.is(at, "| &") && !self.follows(at, text) && !self.is(at + 1, text) {
                continue;
            }
            parts.push(start..at);
            start = at + 1;
        }
        parts.push(start..end);
        parts.retain(|part| !part.is_empty());
        parts
    }

    /// Returns the start of the cast, collation or alias that ends an expression.
    pub(super) fn suffix(self, range: Range<usize>) -> Option<usize> {
        let last = range.end - 1;
        let is_bare_alias = |at: usize| {
            self.0[at].name().is_some()
                && !self.is(at, "NOT ISNULL NOTNULL")
                && (self.follows(at, "} ?") || self.is_number(at - 1))
        };
        self.outermost(range.clone()).skip(1).find(|&at| {
            self.is(at, "AS")
                || at == last && is_bare_alias(at)
                || at + 1 == last && self.is(at, "COLLATE")
                || at + 2 == last && self.is(at, ":") && self.is(at + 1, ":")
        })
    }

    /// Returns the tokens of each `SELECT`, `UPDATE`, `DELETE` and `MERGE`.
    pub(super) fn queries(self) -> Vec<Range<usize>> {
        let starts = |at: &usize| {
            self.is(*at, "SELECT") && !self.follows(*at, ".")
                || self.is_keyword(*at, "UPDATE DELETE") && !self.follows(*at, "DO KEY THEN")
                || self.is(*at, "MERGE") && self.is(at + 1, "INTO")
        };
        let ends = |at: &usize| self.is(*at, ") ; SELECT ON") && self.is_end(*at);
        let query = |start| start..self.siblings(start).find(ends).unwrap_or(self.0.len());
        (0..self.0.len()).filter(starts).map(query).collect()
    }

    /// Returns the result columns of each part of a union, and of each row of `VALUES`. A row that
    /// isn't understood is empty.
    pub(super) fn rows(self, query: Range<usize>) -> Vec<Vec<Range<usize>>> {
        let mut rows = Vec::new();
        for part in self.split(query, "UNION INTERSECT EXCEPT") {
            let is_write = self.is(part.start, "INSERT UPDATE DELETE");
            let keywords = if is_write { "RETURNING" } else { "SELECT VALUES" };
            let Some(at) = self.outermost(part).find(|at| self.is(*at, keywords)) else {
                rows.push(Vec::new());
                continue;
            };
            let end = self
                .find(at, |at| self.is_keyword(at, "FROM WHERE") && !self.follows(at, "DISTINCT"));
            if self.is(at, "VALUES") {
                let lists =
                    self.split(at + 1..end, ",").into_iter().map(|row| self.inside(row.start));
                rows.extend(lists.map(|list| self.split(list.unwrap_or_default(), ",")));
            } else {
                rows.push(self.split(self.first_result(at)..end, ","));
            }
        }
        rows
    }

    /// Returns the start of the first result column after the `SELECT` or `RETURNING` at `keyword`.
    /// It skips `ALL`, `DISTINCT` and `DISTINCT ON (…)`.
    fn first_result(self, keyword: usize) -> usize {
        let next = if self.is(keyword + 1, "DISTINCT ALL") { keyword + 2 } else { keyword + 1 };
        if self.is(next, "ON")
            && let Some(list) = self.inside(next + 1)
        {
            return list.end + 1;
        }
        next
    }

    /// Returns the assignments after each `SET` and `ON DUPLICATE KEY UPDATE`.
    pub(super) fn assignments(self) -> Vec<Assignment> {
        let starts_list = |at: &usize| self.is_keyword(*at, "SET") || self.is_duplicate_update(*at);
        let ends_list = |at: &usize| self.is_end(*at) || self.is(*at, "FROM WHERE WHEN");

        let mut assignments = Vec::new();
        for start in (0..self.0.len()).filter(starts_list) {
            let end = self.outermost(start..self.0.len()).find(ends_list).unwrap_or(self.0.len());
            for item in self.split(start + 1..end, ",") {
                let Some(sign) = item.clone().find(|at| self.is(*at, "=")) else { continue };
                assignments
                    .push(Assignment { target: item.start..sign, value: sign + 1..item.end });
            }
        }
        assignments
    }

    /// Returns the tokens of the tables whose rows must pass an `ON` or a `USING`, in the query that
    /// begins at `start`. There are none if it is uncertain which join the condition belongs to.
    pub(super) fn filtered_by(self, condition: usize, start: usize) -> Range<usize> {
        // A join in parentheses filters no table outside them.
        let encloses =
            |at: &usize| self.inside(*at).is_some_and(|range| range.contains(&condition));
        let start = (start..condition).rfind(encloses).unwrap_or(start);

        // If another condition stands between the last join and this one, the joins are nested.
        let mut depth = 0;
        let join = (start..condition).rfind(|&at| {
            depth += i32::from(self.is(at, ")")) - i32::from(self.is(at, "("));
            depth == 0 && self.is_keyword(at, "JOIN STRAIGHT_JOIN ON USING")
        });
        let Some(join) = join.filter(|at| !self.is(*at, "ON USING")) else { return 0..0 };

        let words = (start..join)
            .rev()
            .take_while(|at| self.is(*at, "LEFT RIGHT FULL CROSS NATURAL OUTER INNER"));
        let has_word = |list: &str| words.clone().any(|at| self.is(at, list));
        if has_word("FULL CROSS NATURAL") {
            return 0..0;
        }
        // An outer join keeps all rows of the side that it names, and filters only the other.
        match (has_word("LEFT"), has_word("RIGHT")) {
            (false, false) => start..condition,
            (true, false) => join..condition,
            (false, true) => start..join,
            (true, true) => 0..0,
        }
    }
}
