//! Reads the conditions of raw SQL as equalities that `AND` and `OR` combine.

use std::ops::Range;

use super::landmarks::{ClauseSpan, Role};
use super::names::{Column, MAX_DEPTH, Names, Operand};

const NO_TOKENS: Range<usize> = 0..0;

/// A condition, as far as it is understood. All positions count tokens.
pub(super) enum Predicate {
    /// All parts hold. Without parts, it stands for any condition that isn't understood.
    All(Vec<Self>),
    /// The alternatives, each with its tokens.
    Any(Vec<(Self, Range<usize>)>),
    /// The column whose name ends at `at` equals one of the operands. Unless it `is_bare`, it is
    /// within a cast or a function.
    Equal { column: Column, at: usize, is_bare: bool, operands: Vec<Operand> },
    /// An outer join has found no row in this source.
    Missing(usize),
}

impl Predicate {
    /// A condition that isn't understood, and so proves nothing.
    const UNKNOWN: Self = Self::All(Vec::new());
}

/// A clause such as `WHERE` or `ON`.
pub(super) struct Clause {
    pub(super) predicate: Predicate,
    /// Its keyword and its condition. It is empty for `USING`.
    pub(super) tokens: Range<usize>,
    /// The tokens of the innermost query around it.
    pub(super) query: Range<usize>,
    /// The tokens of those sources of the query whose rows must pass the predicate.
    pub(super) filtered: Range<usize>,
}

/// The end of a clause, and the sources that it applies to.
struct Extent {
    /// The position after its last token.
    end: usize,
    /// See [`Clause::filtered`].
    filtered: Range<usize>,
}

impl Names<'_> {
    /// Returns the clauses with a condition, of the statement and all its subqueries.
    pub(super) fn clauses(&self) -> Vec<Clause> {
        let marks = self.marks;
        let mut clauses = Vec::new();
        for at in 0..marks.0.len() {
            let is_keyword =
                marks.is_keyword(at, "WHERE HAVING ON USING") || marks.is(at, "MATCHED");
            // `FILTER (WHERE …)` and `DISTINCT ON` limit no table.
            if is_keyword
                && !marks.follows(at, "( DISTINCT")
                && let Some(clause) = self.clause(at)
            {
                clauses.push(clause);
            }
        }
        clauses
    }

    /// Reads the clause whose keyword is at `at`. Returns `None` if no condition follows it.
    fn clause(&self, at: usize) -> Option<Clause> {
        let query = self.query(at);
        let Extent { end, filtered } = self.extent(at, &query)?;

        if self.marks.is(at, "USING") {
            let predicate = self.using(at, &query)?;
            return Some(Clause { predicate, tokens: NO_TOKENS, query, filtered });
        }
        let predicate = self.predicate(at + 1..end, 0);
        Some(Clause { predicate, tokens: at..end, query, filtered })
    }

    /// Returns the extent of the clause whose keyword is at `at`, or `None` if it is no such clause.
    fn extent(&self, at: usize, query: &Range<usize>) -> Option<Extent> {
        let marks = self.marks;
        if marks.is(at, "WHERE HAVING") {
            // In `ON CONFLICT (…) WHERE … DO UPDATE`, the action ends the condition.
            let is_action = |at: usize| marks.is(at, "DO") && marks.is(at + 1, "UPDATE NOTHING");
            // `HAVING` filters the groups, and not the rows that go into them.
            let filtered = if marks.is(at, "WHERE") { query.clone() } else { NO_TOKENS };
            return Some(Extent { end: marks.find(at, is_action), filtered });
        }

        let merge_target = self
            .sources
            .iter()
            .find(|source| source.role == Role::Merged && source.query == *query);
        if marks.is(at, "MATCHED") {
            // `WHEN MATCHED AND … THEN` only chooses one of the actions of a `MERGE`.
            let mut rest = marks.outermost(at..merge_target?.query.end);
            let end = rest.find(|at| marks.is(*at, "THEN"))?;
            return Some(Extent { end, filtered: NO_TOKENS });
        }
        if let Some(target) = merge_target
            && let Some(ClauseSpan { keyword, end }) = marks.merge_condition(target.first)
            && keyword == at
        {
            // The `ON` of a `MERGE` filters only its target.
            return Some(Extent { end, filtered: target.first..target.first + 1 });
        }

        // `ON CONFLICT` and `ON DUPLICATE KEY` belong to no join.
        if marks.is_end(at) {
            return None;
        }
        let end = marks.find(at, |at| marks.ends_join(at));
        let is_unclear = marks.is(at, "ON") && self.has_unclear_tenant(at..end, query);
        let filtered = if is_unclear { NO_TOKENS } else { marks.filtered_by(at, query.start) };
        Some(Extent { end, filtered })
    }

    /// Whether an `ON` has an unqualified tenant column of a table that may be outside its join, as
    /// `a` is in `a JOIN b JOIN c ON …` and `a, b JOIN c ON …`. The name may then mean another column.
    fn has_unclear_tenant(&self, on: Range<usize>, query: &Range<usize>) -> bool {
        let outside = query.start..self.start_of_join(on.start, query.start);
        let unqualified = on.filter(|at| !self.marks.follows(*at, "."));
        unqualified.filter_map(|at| self.column(at)).any(|column| {
            self.is_tenant(&column) && outside.contains(&self.sources[column.source].first)
        })
    }

    /// Returns the position from which the tables are certain to belong to the join whose `ON` is at
    /// `on`.
    fn start_of_join(&self, on: usize, query_start: usize) -> usize {
        let marks = self.marks;
        // A join in parentheses has no tables outside them.
        let enclosing = (query_start..on)
            .rev()
            .find_map(|at| marks.inside(at).filter(|inside| inside.contains(&on)));
        let start = enclosing.map_or(query_start, |inside| inside.start);

        // The commas, and the joins that have had no condition yet.
        let mut unmatched = Vec::new();
        for at in marks.outermost(start..on) {
            if marks.is(at, ",") || marks.is_keyword(at, "JOIN STRAIGHT_JOIN") {
                unmatched.push(at);
            } else if marks.is_keyword(at, "ON USING") {
                unmatched.pop();
            }
        }
        // The last one is the join of this condition.
        unmatched.pop();
        unmatched.pop().unwrap_or(start)
    }

    /// Reads the `USING (…)` at `at` as equalities. Each name is a column of the last two sources
    /// before it that may have one. Returns `None` if there is no such list, or no two sources.
    fn using(&self, at: usize, query: &Range<usize>) -> Option<Predicate> {
        let list = self.marks.inside(at + 1)?;
        let mut equalities = Vec::new();
        for name in list.filter_map(|at| self.marks.0[at].name()) {
            // Only the columns of a table with tenants are known.
            let mut candidates = self.sources.iter().enumerate().rev().filter(|(_, source)| {
                source.query == *query
                    && source.first < at
                    && source.shape.is_none_or(|shape| shape.position(&name).is_some())
            });
            let (right_source, _) = candidates.next()?;
            let (left_source, _) = candidates.next()?;

            let column_of = |source| Operand::Column(Column { source, name: name.clone() }, at);
            let left = [column_of(left_source)];
            let right = [column_of(right_source)];
            let is_bare = true;
            add_equalities(&mut equalities, &left, is_bare, &right);
            add_equalities(&mut equalities, &right, is_bare, &left);
        }
        Some(Predicate::All(equalities))
    }

    /// Reads the condition in a range of tokens. `depth` counts the enclosing calls of this function.
    fn predicate(&self, range: Range<usize>, depth: usize) -> Predicate {
        let marks = self.marks;
        if depth > MAX_DEPTH || marks.is(range.start, "SELECT WITH") {
            return Predicate::UNKNOWN;
        }

        // `OR` binds less tightly than `AND`, so it splits the condition first.
        let alternatives = marks.split(range.clone(), if self.is_lax { "OR XOR |" } else { "OR" });
        if alternatives.len() > 1 {
            let read = |tokens: Range<usize>| (self.predicate(tokens.clone(), depth + 1), tokens);
            return Predicate::Any(alternatives.into_iter().map(read).collect());
        }

        let parts = marks.split(range, if self.is_lax { "AND &" } else { "AND" });
        let [only] = &parts[..] else {
            let read = |tokens: Range<usize>| self.predicate(tokens, depth + 1);
            return Predicate::All(parts.into_iter().map(read).collect());
        };

        match self.parenthesized(only) {
            Some(inside) => self.predicate(inside, depth + 1),
            None => self.comparison(only.clone()).unwrap_or(Predicate::UNKNOWN),
        }
    }

    /// Returns the tokens within one pair of parentheses, if that encloses the whole range.
    fn parenthesized(&self, range: &Range<usize>) -> Option<Range<usize>> {
        self.marks.inside(range.start).filter(|inside| inside.end + 1 == range.end)
    }

    /// Reads a test for equality, such as `a = b`, `(a, b) IN (…)` or `a IS NULL`. Returns `None` for
    /// a condition without such an operator, and for a test for `NULL` that proves nothing.
    fn comparison(&self, range: Range<usize>) -> Option<Predicate> {
        let marks = self.marks;
        let operator = marks.outermost(range.clone()).find(|at| marks.is(*at, "= == <=> IN IS"))?;
        // `IS NOT DISTINCT FROM` has four tokens.
        let is_not_distinct = marks.is(operator + 1, "NOT") && marks.is(operator + 2, "DISTINCT");
        let operator_end = operator + if is_not_distinct { 4 } else { 1 };
        let left = range.start..operator;
        let right = operator_end..range.end;
        // Whether a side is only a name, with or without qualifiers.
        let is_bare = |side: &Range<usize>| marks.end_of_name(side.start) + 1 == side.end;

        if right.len() == 1 && marks.is(right.start, "NULL") && is_bare(&left) {
            return self.missing_source(operator - 1);
        }

        // SQLite can lose a comparison of rows after a right join, so that one proves nothing.
        let may_be_lost =
            marks.is(left.start, "(") && marks.0.iter().any(|token| token.is("RIGHT FULL"));
        let mut equalities = Vec::new();
        for (part, values) in self.pairs(left, &right) {
            let columns = self.operands(part.clone(), None);
            add_equalities(&mut equalities, &columns, !may_be_lost && is_bare(&part), &values);
            // The reverse holds only for a single value: each one of a list is just an alternative.
            if values.len() == 1 {
                add_equalities(&mut equalities, &values, is_bare(&right), &columns);
            }
        }
        Some(Predicate::All(equalities))
    }

    /// Reads `column IS NULL`, where the name ends at `at`. If the column isn't nullable, that holds
    /// only where an outer join has found no row.
    fn missing_source(&self, at: usize) -> Option<Predicate> {
        let Column { source, name } = self.column(at)?;
        let shape = self.sources[source].shape?;
        let column = &shape.columns()[shape.position(&name)?];
        if column.nullable { None } else { Some(Predicate::Missing(source)) }
    }

    /// Pairs an expression, or each part of a row, with its operands in `right`.
    pub(super) fn pairs(
        &self,
        left: Range<usize>,
        right: &Range<usize>,
    ) -> Vec<(Range<usize>, Vec<Operand>)> {
        let marks = self.marks;
        // The commas of a subquery don't separate the parts of a row.
        let row = self.parenthesized(&left).filter(|row| !marks.is(row.start, "SELECT WITH"));
        let parts = marks.split(row.unwrap_or(left), ",");
        let is_row = parts.len() > 1;

        let mut pairs = Vec::with_capacity(parts.len());
        for (index, part) in parts.into_iter().enumerate() {
            let position_in_row = if is_row { Some(index) } else { None };
            pairs.push((part, self.operands(right.clone(), position_in_row)));
        }
        pairs
    }
}

/// Adds a [`Predicate::Equal`] for each column in `side`: it equals one of the operands in `other`.
fn add_equalities(found: &mut Vec<Predicate>, side: &[Operand], is_bare: bool, other: &[Operand]) {
    for operand in side {
        if let Operand::Column(column, at) = operand {
            let operands = other.to_vec();
            found.push(Predicate::Equal { column: column.clone(), at: *at, is_bare, operands });
        }
    }
}
