//! Resolves the names in raw SQL, and traces an operand to the columns and values that it may equal.

use std::ops::Range;

use super::landmarks::{Cte, Landmarks, Role};
use crate::table::Shape;

/// The functions that return one of their arguments.
const TRANSPARENT: &str = "ANY ARRAY CAST COALESCE IFNULL MIN MAX VALUES";
/// The functions that return their argument in another spelling.
pub(super) const RESPELLING: &str = "LOWER UPPER HEX UNHEX UUID_TO_BIN BIN_TO_UUID";

/// The deepest nesting that is followed, so that generated SQL can't overflow the stack.
pub(super) const MAX_DEPTH: usize = 64;

/// One use of a table, a CTE or a subquery.
pub(super) struct TableUse {
    /// The first token of its name, or the parenthesis of a subquery.
    pub(super) first: usize,
    pub(super) role: Role,
    /// Its table, if that has tenants.
    pub(super) shape: Option<&'static Shape>,
    /// The tokens of its query.
    pub(super) query: Range<usize>,
    /// The name that qualifies its columns: its alias, or else its own name.
    pub(super) alias: Option<String>,
    /// The query that defines a CTE or a subquery.
    pub(super) body: Option<Range<usize>>,
    /// The list of columns after its name.
    pub(super) columns: Option<Range<usize>>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Column {
    /// The position in [`Names::sources`].
    pub(super) source: usize,
    /// In lower case.
    pub(super) name: String,
}

#[derive(Clone)]
pub(super) enum Operand {
    /// A column, and the last token of its name.
    Column(Column, usize),
    /// The tokens of any other expression.
    Other(Range<usize>),
}

const UNKNOWN: Operand = Operand::Other(0..0);

/// The evidence that a column belongs to a source, from the strongest to the weakest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    Certain,
    Likely,
    Possible,
}

/// A source that a column may belong to. The least candidate is the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// The number of tokens in the source's query. It is smallest for the innermost query.
    query_length: usize,
    evidence: Evidence,
    /// The position in [`Names::sources`].
    source: usize,
}

/// The sources and the queries of a statement.
pub(super) struct Names<'a> {
    pub(super) marks: Landmarks<'a>,
    pub(super) sources: Vec<TableUse>,
    /// Whether `"…"` is a string, and `||`, `XOR` and `&&` join conditions.
    pub(super) is_lax: bool,
    queries: Vec<Range<usize>>,
}

impl<'a> Names<'a> {
    /// `shape_of` returns the tenant table whose name starts at a token.
    pub(super) fn new(
        marks: Landmarks<'a>,
        is_lax: bool,
        shape_of: &dyn Fn(usize) -> Option<&'static Shape>,
    ) -> Self {
        let tokens = marks.0;
        let ctes = marks.ctes();
        let mut names = Self { marks, sources: Vec::new(), is_lax, queries: marks.queries() };
        for (first, role) in marks.sources() {
            let mut body = marks.inside(first);
            let last = match &body {
                Some(subquery) => subquery.end,
                None => marks.end_of_name(first),
            };
            let alias = marks.alias(last).unwrap_or(last);
            let mut columns = marks.inside(alias + 1);

            // An unqualified name may mean a CTE instead of a table.
            let mut namesakes = ctes.iter().filter(|cte| {
                first == last
                    && tokens[cte.name].text == tokens[first].text
                    && !marks.is_target(first)
            });
            let is_hidden = namesakes.clone().any(|cte| is_certain_to_hide(cte, &ctes, first));
            let shape = if is_hidden { None } else { shape_of(first) };
            let cte = namesakes.rfind(|cte| {
                let is_recursive = marks.is(cte.with + 1, "RECURSIVE") && cte.body.contains(&first);
                shape.is_none() && (is_recursive || cte.scope.contains(&first))
            });
            if let Some(cte) = cte {
                body = body.or_else(|| marks.inside(cte.body.start));
                columns = columns.or_else(|| marks.inside(cte.name + 1));
            }

            // `queries` has no inserts, so each is added here, from its target to its end.
            if role == Role::Inserted {
                names.queries.push(first..marks.siblings(first).last().unwrap_or(first));
            }
            names.sources.push(TableUse {
                first,
                role,
                shape,
                query: names.query(first),
                alias: tokens[alias].name(),
                body,
                columns,
            });
        }
        names
    }

    /// Returns the innermost query around a token.
    pub(super) fn query(&self, at: usize) -> Range<usize> {
        let around = self.queries.iter().filter(|query| query.contains(&at));
        around.max_by_key(|query| query.start).cloned().unwrap_or(0..self.marks.0.len())
    }

    /// Returns the tenant column of a source.
    pub(super) fn tenant(&self, source: usize) -> Option<Column> {
        let name = self.sources[source].shape?.table().tenant()?.name.to_ascii_lowercase();
        Some(Column { source, name })
    }

    pub(super) fn is_tenant(&self, column: &Column) -> bool {
        self.tenant(column.source).as_ref() == Some(column)
    }

    /// Returns the column whose name ends at a token.
    pub(super) fn column(&self, at: usize) -> Option<Column> {
        let token = self.marks.0.get(at)?;
        let is_literal = token.text.starts_with(|first: char| first.is_ascii_digit())
            || token.text.ends_with('\'')
            || token.text.ends_with('"') && self.is_lax
            || token.is("NULL");
        // These symbols follow a qualifier, a function, and the word in `{tenant}`.
        if is_literal || self.marks.is(at + 1, ". ( }") {
            return None;
        }
        self.resolve(at, token.name()?)
    }

    /// Returns the column that a name means in the place of a token, with that token's qualifier.
    /// Returns `None` if no source fits, or if the qualifier is ambiguous.
    fn resolve(&self, at: usize, name: String) -> Option<Column> {
        let is_qualified = at > 1 && self.marks.follows(at, ".");
        let qualifier = if is_qualified { self.marks.0[at - 2].name() } else { None };

        let visible =
            self.sources.iter().enumerate().filter(|(_, source)| source.query.contains(&at));
        let mut candidates = visible.filter_map(|(position, source)| {
            let evidence = if is_qualified {
                self.qualifier_evidence(source, qualifier.as_deref(), at)?
            } else {
                self.name_evidence(source, &name)?
            };
            Some(Candidate { query_length: source.query.len(), evidence, source: position })
        });
        let best = candidates.clone().min()?;

        let is_tied = |other: Candidate| {
            other.source != best.source
                && other.query_length == best.query_length
                && other.evidence == best.evidence
        };
        if is_qualified && candidates.any(is_tied) {
            return None;
        }
        Some(Column { source: best.source, name })
    }

    /// Returns the evidence that the qualifier of the column at `at` means a source.
    fn qualifier_evidence(
        &self,
        source: &TableUse,
        qualifier: Option<&str>,
        at: usize,
    ) -> Option<Evidence> {
        if qualifier == source.alias.as_deref() {
            return Some(Evidence::Certain);
        }
        // It may be `excluded`, or another alias of the new row.
        if source.role == Role::Inserted && source.query == self.query(at) {
            return Some(Evidence::Likely);
        }
        None
    }

    /// Returns the evidence that a source has a column with this name.
    fn name_evidence(&self, source: &TableUse, name: &str) -> Option<Evidence> {
        // Only the columns of a table with tenants are known.
        if let Some(shape) = source.shape {
            return shape.position(name).map(|_| Evidence::Certain);
        }
        let mut definition = source.body.iter().chain(&source.columns).flat_map(Range::clone);
        let is_mentioned = definition.any(|at| self.marks.is_name(at, name));
        Some(if is_mentioned { Evidence::Likely } else { Evidence::Possible })
    }

    /// Returns the operands of which an expression, a list or a subquery yields one. Of a row, it
    /// takes the part at the position `part`.
    pub(super) fn operands(&self, range: Range<usize>, part: Option<usize>) -> Vec<Operand> {
        let marks = self.marks;
        let mut operands = Vec::new();
        let mut pending = vec![(range, part)];
        while let Some((range, part)) = pending.pop() {
            if range.is_empty() {
                operands.push(UNKNOWN);
                continue;
            }

            let start = range.start;
            if marks.is(start, "SELECT WITH") || part.is_some() && marks.is(start, "VALUES") {
                for row in marks.rows(range) {
                    pending.push((part_of_row(&row, part), None));
                }
            } else if let Some(inside) = self.unwrapped(&range) {
                let items = marks.split(inside.clone(), ",");
                let is_one_row =
                    part.is_some() && !items.iter().all(|item| marks.is(item.start, "("));
                if marks.is(inside.start, "SELECT WITH VALUES") {
                    pending.push((inside, part));
                } else if is_one_row {
                    pending.push((part_of_row(&items, part), None));
                } else {
                    pending.extend(items.into_iter().map(|item| (item, part)));
                }
            } else if let Some(suffix) = marks.suffix(range.clone()) {
                pending.push((start..suffix, part));
            } else {
                operands.push(self.operand(range));
            }
        }
        operands
    }

    /// Returns the tokens within the parentheses, if an expression is only a pair of them, or a
    /// call of a function that returns one of its arguments in some spelling.
    fn unwrapped(&self, range: &Range<usize>) -> Option<Range<usize>> {
        let marks = self.marks;
        let is_call = marks.is(range.start, TRANSPARENT) || marks.is(range.start, RESPELLING);
        let open = if is_call { range.start + 1 } else { range.start };
        marks.inside(open).filter(|inside| inside.end + 1 == range.end)
    }

    /// Returns an expression that can't be taken apart as an operand. It must not be empty.
    fn operand(&self, range: Range<usize>) -> Operand {
        let last = range.end - 1;
        let is_one_name = self.marks.end_of_name(range.start) == last;
        if is_one_name && let Some(column) = self.column(last) {
            return Operand::Column(column, last);
        }
        Operand::Other(range)
    }

    /// Replaces the columns of CTEs and subqueries with the operands that define them.
    pub(super) fn origins(&self, operands: &[Operand]) -> Vec<Operand> {
        let mut found = Vec::new();
        // A recursive CTE can define a column by itself.
        let mut seen = Vec::new();
        let mut pending = operands.to_vec();
        while let Some(operand) = pending.pop() {
            match &operand {
                Operand::Column(column, _) if seen.contains(column) => {}
                Operand::Column(column, _) if let Some(parts) = self.definition(column) => {
                    seen.push(column.clone());
                    pending.extend(parts);
                }
                _ => found.push(operand),
            }
        }
        if found.is_empty() { vec![UNKNOWN] } else { found }
    }

    /// Returns the operands that define a column of a CTE or a subquery, in all parts of its union.
    fn definition(&self, Column { source, name }: &Column) -> Option<Vec<Operand>> {
        let marks = self.marks;
        let TableUse { body, columns, .. } = &self.sources[*source];
        let rows = marks.rows(body.clone()?);
        // Without a list of columns, the first row names them.
        let listed = columns.clone().map(|list| marks.split(list, ","));
        let heads = listed.as_ref().or(rows.first())?;
        let position = heads.iter().position(|head| marks.is_name(head.end - 1, name));

        let mut operands = Vec::new();
        for row in &rows {
            match position {
                Some(at) if row.len() == heads.len() => {
                    operands.extend(self.operands(row[at].clone(), None));
                }
                Some(_) => operands.push(UNKNOWN),
                None => operands.push(self.column_of_star(row, name).unwrap_or(UNKNOWN)),
            }
        }
        Some(operands)
    }

    /// Returns the column with this name that the first `*` among some result columns selects.
    fn column_of_star(&self, row: &[Range<usize>], name: &str) -> Option<Operand> {
        let star = row.iter().map(|item| item.end - 1).find(|at| self.marks.is(*at, "*"))?;
        Some(Operand::Column(self.resolve(star, name.to_owned())?, star))
    }
}

/// Whether a CTE hides the table of its name at a token, on every database. In the body of an inner
/// `WITH`, some databases don't see the outer one, and read the table.
fn is_certain_to_hide(cte: &Cte, ctes: &[Cte], at: usize) -> bool {
    cte.scope.contains(&at)
        && !ctes.iter().any(|inner| inner.with > cte.with && inner.body.contains(&at))
}

/// Returns the tokens of the item at the position `part` of a row, or else of its first item. The
/// range is empty if the row is too short.
fn part_of_row(row: &[Range<usize>], part: Option<usize>) -> Range<usize> {
    row.get(part.unwrap_or(0)).cloned().unwrap_or(0..0)
}
