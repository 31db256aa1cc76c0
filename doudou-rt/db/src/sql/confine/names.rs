//! Resolves the names in raw SQL, and traces an operand to the columns and values that it may equal.

use std::ops::Range;

use super::landmarks::{Landmarks, Role};
use crate::table::Shape;

/// The functions that return one of their arguments.
const TRANSPARENT: &str = "ANY ARRAY CAST COALESCE IFNULL MIN MAX VALUES";
/// The functions that return their argument in another spelling.
pub(super) const RESPELLING: &str = "LOWER UPPER HEX UNHEX UUID_TO_BIN BIN_TO_UUID";

/// The deepest nesting that is followed, so that generated SQL can't overflow the stack.
pub(super) const MAX_DEPTH: usize = 64;

/// One use of a table, a CTE or a subquery.
pub(super) struct TableUse {
    pub(super) first: usize,
    pub(super) role: Role,
    /// Its table, if that has tenants.
    pub(super) shape: Option<&'static Shape>,
    /// The tokens of its query.
    pub(super) query: Range<usize>,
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
            let body = marks.inside(first);
            let last = body.as_ref().map_or_else(|| marks.end_of_name(first), |body| body.end);
            let alias = marks.alias(last).unwrap_or(last);
            let mut namesakes = ctes.iter().filter(|cte| {
                first == last
                    && tokens[cte.name].text == tokens[first].text
                    && !marks.is_target(first)
            });
            // In the body of an inner `WITH`, some databases don't see the outer one, and read the table.
            let is_hidden = namesakes.clone().any(|cte| {
                cte.scope.contains(&first)
                    && !ctes
                        .iter()
                        .any(|inner| inner.with > cte.with && inner.body.contains(&first))
            });
            let shape = shape_of(first).filter(|_| !is_hidden);
            let cte = namesakes.rfind(|cte| {
                let is_recursive = marks.is(cte.with + 1, "RECURSIVE") && cte.body.contains(&first);
                shape.is_none() && (is_recursive || cte.scope.contains(&first))
            });
            if role == Role::Inserted {
                names.queries.push(first..marks.siblings(first).last().unwrap_or(first));
            }
            names.sources.push(TableUse {
                first,
                role,
                shape,
                query: names.query(first),
                alias: tokens[alias].name(),
                body: body.or_else(|| marks.inside(cte?.body.start)),
                columns: marks.inside(alias + 1).or_else(|| marks.inside(cte?.name + 1)),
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
        let is_other = token.text.starts_with(|first: char| first.is_ascii_digit())
            || token.text.ends_with('\'')
            || token.text.ends_with('"') && self.is_lax
            || token.is("NULL")
            || self.marks.is(at + 1, ". ( }");
        self.resolve(at, token.name().filter(|_| !is_other)?)
    }

    /// Returns the column that a name means in the place of a token, with that token's qualifier.
    fn resolve(&self, at: usize, name: String) -> Option<Column> {
        let marks = self.marks;
        let qualifier = (at > 1 && marks.follows(at, ".")).then(|| marks.0[at - 2].name());
        let rank = |source: &TableUse| match (&qualifier, source.shape) {
            (Some(qualifier), _) if *qualifier == source.alias => Some(0),
            // `excluded`, or another alias of the new row.
            (Some(_), _) => {
                (source.role == Role::Inserted && source.query == self.query(at)).then_some(1)
            }
            (None, Some(shape)) => shape.position(&name).map(|_| 0),
            (None, None) => {
                let mut text = source.body.iter().chain(&source.columns).flat_map(Range::clone);
                Some(if text.any(|at| marks.is_name(at, &name)) { 1 } else { 2 })
            }
        };
        let visible = self.sources.iter().zip(0..).filter(|(source, _)| source.query.contains(&at));
        let ranked =
            visible.filter_map(|(source, at)| Some(((source.query.len(), rank(source)?), at)));
        let (best, source) = ranked.clone().min()?;
        let is_ambiguous =
            qualifier.is_some() && ranked.filter(|(own, _)| *own == best).count() > 1;
        (!is_ambiguous).then_some(Column { source, name })
    }

    /// Returns the operands of which an expression, a list or a subquery yields one. Of a row, it
    /// takes the part at the position `part`.
    pub(super) fn operands(&self, range: Range<usize>, part: Option<usize>) -> Vec<Operand> {
        let marks = self.marks;
        let mut found = Vec::new();
        let mut pending = vec![(range, part)];
        while let Some((range, part)) = pending.pop() {
            let Range { start, end } = range;
            let item = |row: Vec<_>| (row.get(part.unwrap_or(0)).cloned().unwrap_or(0..0), None);
            let is_call = marks.is(start, TRANSPARENT) || marks.is(start, RESPELLING);
            let inside = marks.inside(start + usize::from(is_call));
            if range.is_empty() {
                found.push(UNKNOWN);
            } else if marks.is(start, "SELECT WITH") || part.is_some() && marks.is(start, "VALUES")
            {
                pending.extend(marks.rows(range).into_iter().map(item));
            } else if let Some(inside) = inside.filter(|inside| inside.end + 1 == end) {
                let items = marks.split(inside.clone(), ",");
                if marks.is(inside.start, "SELECT WITH VALUES") {
                    pending.push((inside, part));
                } else if part.is_some() && !items.iter().all(|item| marks.is(item.start, "(")) {
                    pending.push(item(items));
                } else {
                    pending.extend(items.into_iter().map(|item| (item, part)));
                }
            } else if let Some(suffix) = marks.suffix(range.clone()) {
                pending.push((start..suffix, part));
            } else {
                let column = self.column(end - 1).filter(|_| marks.end_of_name(start) + 1 == end);
                found.push(
                    column.map_or(Operand::Other(range), |column| Operand::Column(column, end - 1)),
                );
            }
        }
        found
    }

    /// Replaces the columns of CTEs and subqueries with the operands that define them.
    pub(super) fn origins(&self, operands: &[Operand]) -> Vec<Operand> {
        let mut found = Vec::new();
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

    fn definition(&self, Column { source, name }: &Column) -> Option<Vec<Operand>> {
        let marks = self.marks;
        let TableUse { body, columns, .. } = &self.sources[*source];
        let rows = marks.rows(body.clone()?);
        let heads = columns.clone().map(|list| marks.split(list, ","));
        let heads = heads.as_ref().or(rows.first())?;
        let position = heads.iter().position(|head| marks.is_name(head.end - 1, name));
        let of_row = |row: &Vec<Range<usize>>| match position {
            Some(at) => (row.len() == heads.len()).then(|| self.operands(row[at].clone(), None)),
            None => {
                let star = row.iter().map(|item| item.end - 1).find(|at| marks.is(*at, "*"))?;
                Some(vec![Operand::Column(self.resolve(star, name.clone())?, star)])
            }
        };
        Some(rows.iter().flat_map(|row| of_row(row).unwrap_or_else(|| vec![UNKNOWN])).collect())
    }
}
