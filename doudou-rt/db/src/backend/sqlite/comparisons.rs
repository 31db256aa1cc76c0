//! Adds collations to raw SQL, so that decimals and times compare by value and not as text.
//!
//! A collation keeps an index from being used, so it is added only where text would compare wrongly.

use std::ops::Range;

use super::arguments::{Columns, EQUALITIES, ORDERINGS, TIGHTER, column_before, is_name};
use super::catalogue::Stored;
use crate::driver::errors::warn_once;
use crate::sql::tokens::{Kind, Token, is_at};
use crate::table::Type;

const CLAUSES: &str = "; SELECT FROM WHERE SET GROUP HAVING ORDER LIMIT RETURNING";
/// SQLite's own times have a space where the stored ones have a `T`.
const CLOCKS: &str = "CURRENT_TIMESTAMP datetime";

/// Returns the texts to insert, each with an empty range.
pub(super) fn collate(
    tokens: &[Token<'_>],
    columns: &Columns<'_>,
) -> Vec<(Range<usize>, &'static str)> {
    let Columns { catalogue, tables, .. } = columns;
    let mut edits = Vec::new();
    for table in tables {
        for (name, ty) in catalogue.stored_as_text(table) {
            let is_named = |token: &Token<'_>| {
                token.text.len() >= name.len()
                    && is_name(token)
                    && token.text.trim_matches(['"', '`', '[', ']']).eq_ignore_ascii_case(name)
            };
            // Another table may have a text of this name. Numbers ignore a collation.
            let is_text = |table: &String| matches!(catalogue.column(table, name), Some(Stored::Own(ty)) if ty.is_string());
            for at in (0..tokens.len()).filter(|at| is_named(&tokens[*at])) {
                if is_at(tokens, at + 1, "( . COLLATE") || tables.iter().any(is_text) {
                    continue;
                }
                let mention = Mention::new(tokens, at);
                let end = tokens[at].range().end;
                match ty {
                    Type::Decimal { scale: 1.., .. } if mention.is_computed() => {
                        warn_once(format!(
                            "raw SQL computes with the decimal `{table}.{name}` in floating point, \
                             which is inexact; use typed arithmetic, or write `CAST({name} AS REAL)`"
                        ));
                    }
                    Type::Decimal { .. } if mention.needs_order() => {
                        edits.push((end, " COLLATE decimal "));
                        // Without the affinity of a column, a text is greater than every number.
                        if let Some(call) = mention.compared_call() {
                            edits.extend([(call.start, " CAST("), (call.end, " AS TEXT) ")]);
                        }
                    }
                    Type::DateTime { .. } if mention.meets_clock() => {
                        edits.push((end, " COLLATE doudou_time "));
                    }
                    _ => {}
                }
            }
        }
    }
    edits.sort_unstable();
    edits.dedup();
    edits.into_iter().map(|(at, text)| (at..at, text)).collect()
}

/// The name of a column in a statement.
struct Mention<'a> {
    tokens: &'a [Token<'a>],
    /// The positions of its first token, which may name a table, and of its last.
    first: usize,
    last: usize,
}

impl<'a> Mention<'a> {
    fn new(tokens: &'a [Token<'a>], last: usize) -> Self {
        let first = if last > 1 && tokens[last - 1].is(".") { last - 2 } else { last };
        Self { tokens, first, last }
    }

    fn before(&self, distance: usize, list: &str) -> bool {
        is_at(self.tokens, self.first.wrapping_sub(distance), list)
    }

    fn after(&self, distance: usize, list: &str) -> bool {
        is_at(self.tokens, self.last + distance, list)
    }

    /// Whether it is the first argument of one of these functions.
    fn is_argument(&self, functions: &str) -> bool {
        self.before(1, "(") && self.before(2, functions) && self.after(1, ") ,")
    }

    /// Whether it begins an item in the list of this clause.
    fn begins_item(&self, clause: &str) -> bool {
        let mut depth = 0;
        let is_start = |token: &&Token<'_>| {
            depth += i32::from(token.text == ")") - i32::from(token.text == "(");
            depth < 0 || depth == 0 && token.is(CLAUSES)
        };
        self.before(1, ", BY SET SELECT DISTINCT")
            && self.tokens[..self.first]
                .iter()
                .rfind(is_start)
                .is_some_and(|start| start.is(clause))
    }

    fn is_computed(&self) -> bool {
        self.is_argument("sum total") || self.before(1, "+ - * /") || self.after(1, "+ - * /")
    }

    /// Whether a decimal is sorted, or compared with anything that may have another form.
    fn needs_order(&self) -> bool {
        let Self { tokens, first, last } = *self;
        let is_number = |at: usize| {
            let starts = |first: char| first.is_ascii_digit() || "-.".contains(first);
            tokens.get(at).is_some_and(|token| token.text.starts_with(starts))
        };
        let operator = 1 + usize::from(self.after(1, "NOT"));
        let has_argument = tokens.get(last + 2).is_some_and(|token| token.kind == Kind::Mark);
        let is_left = self.after(1, ORDERINGS) && !has_argument
            || self.after(operator, "BETWEEN")
            || self.after(operator, "IN") && is_number(last + operator + 2)
            || self.after(1, EQUALITIES) && is_number(last + 2) && !self.begins_item("SET");
        let is_right = self.before(1, ORDERINGS)
            || self.before(1, "BETWEEN")
            || self.before(1, "AND") && (self.before(3, "BETWEEN") || self.before(5, "BETWEEN"))
            || self.before(1, EQUALITIES) && is_number(first.wrapping_sub(2));
        // `ORDER BY` takes the collation of a result that it names by an alias or by its number.
        let is_result = || {
            let is_numbered = |at| is_number(at + 1) && is_at(tokens, at, "BY ,");
            let mut order = (last..tokens.len()).skip_while(|at| !tokens[*at].is("ORDER"));
            (self.after(1, "AS") || self.after(1, ", FROM") && order.any(is_numbered))
                && self.begins_item("SELECT")
        };
        is_left && column_before(tokens, last + 1).is_some()
            || self.is_argument("min max coalesce ifnull")
            || !self.after(1, TIGHTER) && (is_right || self.begins_item("ORDER") || is_result())
    }

    /// Returns the bytes of the call around it, if a comparison follows that call.
    fn compared_call(&self) -> Option<Range<usize>> {
        let mut depth = 1;
        let closing = (self.last..self.tokens.len()).find(|at| {
            depth +=
                i32::from(self.tokens[*at].text == "(") - i32::from(self.tokens[*at].text == ")");
            depth == 0
        })?;
        let follows = |list| is_at(self.tokens, closing + 1, list);
        (self.is_argument("min max coalesce ifnull")
            && [ORDERINGS, EQUALITIES, "BETWEEN"].into_iter().any(follows))
        .then(|| self.tokens[self.first - 2].start..self.tokens[closing].range().end)
    }

    fn meets_clock(&self) -> bool {
        let is_compared = || {
            self.after(1, ORDERINGS)
                || self.after(1, "BETWEEN")
                || self.after(1, EQUALITIES) && !self.begins_item("SET")
        };
        self.after(2, CLOCKS) && is_compared()
            || self.before(1, ORDERINGS) && self.before(2, "CURRENT_TIMESTAMP )")
    }
}
