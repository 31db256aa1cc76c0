//! Keeps a subquery in a raw SQL expression from hiding the outer row.
//!
//! A column is written as `table.column`, which means the inner row within a subquery on the same
//! table. So that subquery's table gets an alias. An alias on the outer table would break the
//! expressions that name it, and not every database allows one in `DELETE`.

use std::collections::BTreeSet;
use std::ops::Range;

use super::confine::landmarks::Landmarks;
use super::scope::Scope;
use super::tokens::{self, Token};
use crate::error::{Error, Result};

const ALIAS: &str = "doudou_inner";

impl Scope<'_> {
    /// Returns an expression in which this table's name means the outer row at each of `columns`,
    /// which are the byte offsets of placeholders.
    pub(super) fn unshadowed(&self, sql: &str, columns: &[usize]) -> Result<String> {
        let name = self.builder.table(self.shape);
        let tokens = tokens::split(sql, self.dialect.syntax());
        let marks = Landmarks(&tokens);
        let is_name = |at: &usize| marks.is_name(*at, &name) && !tokens[*at].text.ends_with('\'');
        let names: Vec<_> = (0..tokens.len()).filter(is_name).collect();
        if columns.is_empty() || names.is_empty() {
            return Ok(sql.to_owned());
        }
        let tables = marks.tables().into_iter().map(|(first, _)| first..=marks.end_of_name(first));
        let tables: Vec<_> = tables.collect();
        let is_table = |at| tables.iter().any(|name| *name.end() == at);
        let is_bare_table = |at| is_table(at) && marks.alias(at).is_none();
        let is_alias = |at: usize| {
            let before = at.wrapping_sub(1 + usize::from(marks.is(at.wrapping_sub(1), "AS")));
            let clause = enclosing(&tokens, at).find(|at| marks.is(*at, "SELECT FROM WHERE"));
            (is_table(before) || marks.is(before, ")"))
                && clause.is_some_and(|at| marks.is(at, "FROM"))
        };
        let mut hidden = BTreeSet::new();
        for &at in names.iter().filter(|at| is_bare_table(**at) || is_alias(**at)) {
            let query = query_around(&tokens, at);
            if tokens[query.clone()].iter().any(|token| columns.contains(&token.start)) {
                hidden.extend(names.iter().copied().filter(|at| query.contains(at)));
            }
        }
        let mut text = String::new();
        let mut copied = 0;
        for at in hidden {
            let Range { mut start, end } = tokens[at].range();
            let is_member = marks.is(at - 1, ".");
            let mut keyword = "";
            if is_bare_table(at) {
                start = end;
                keyword = " AS ";
            } else if tables.iter().any(|name| name.contains(&at)) {
                continue;
            } else if marks.is(at + 1, ".") || is_alias(at) {
                start = if is_member { tokens[at - 2].start.max(copied) } else { start };
            } else if is_member || self.shape.position(&name).is_some() {
                continue;
            } else {
                return Err(Error::Unsupported(format!(
                    "in `{sql:.200}`, `{name}` means both the outer row and that of a subquery; \
                     give the subquery's table an alias"
                )));
            }
            text.extend([&sql[copied..start], keyword, ALIAS]);
            copied = end;
        }
        Ok(text + &sql[copied..])
    }
}

/// Returns the positions before `at`, backwards, except those in parentheses that close before it.
fn enclosing<'a>(tokens: &'a [Token<'_>], at: usize) -> impl Iterator<Item = usize> + 'a {
    let mut depth = 0_usize;
    (0..at).rev().filter(move |at| {
        depth =
            (depth + usize::from(tokens[*at].is(")"))).saturating_sub(tokens[*at].is("(").into());
        depth == 0
    })
}

/// Returns the tokens of the innermost `SELECT` around a position.
fn query_around(tokens: &[Token<'_>], at: usize) -> Range<usize> {
    let Some(start) = enclosing(tokens, at).find(|at| tokens[*at].is("SELECT")) else {
        return 0..0;
    };
    let mut depth = 0;
    let end = (start..tokens.len()).find(|at| {
        let token = &tokens[*at];
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        depth < 0 || depth == 0 && token.is("UNION INTERSECT EXCEPT")
    });
    start..end.unwrap_or(tokens.len())
}
