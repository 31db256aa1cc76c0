//! Keeps a subquery in a raw SQL expression from hiding the outer row.
//!
//! A column is written as `table.column`, which means the inner row within a subquery on the same
//! table. So that subquery's table gets an alias. An alias on the outer table would break the
//! expressions that name it, and not every database allows one in `DELETE`.

use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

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
        let mentions: Vec<_> = (0..tokens.len()).filter(is_name).collect();
        if columns.is_empty() || mentions.is_empty() {
            return Ok(sql.to_owned());
        }

        let tables = TableNames::new(marks);
        let mut text = String::new();
        let mut copied = 0;
        for at in tables.shadowing_mentions(&mentions, columns) {
            let Range { mut start, end } = tokens[at].range();
            let is_qualified = marks.is(at - 1, ".");
            let mut keyword = "";
            if tables.is_bare_table(at) {
                // The table keeps its name, and the alias follows it.
                start = end;
                keyword = " AS ";
            } else if tables.contains(at) {
                // This is a namespace, or a table that has an alias already.
                continue;
            } else if marks.is(at + 1, ".") || tables.is_alias(at) {
                // The alias replaces the name, together with its namespace.
                if is_qualified {
                    start = tokens[at - 2].start.max(copied);
                }
            } else if is_qualified || self.shape.position(&name).is_some() {
                // This is a column with the name of the table.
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

/// The names of the tables in an expression. All positions count tokens.
struct TableNames<'a> {
    marks: Landmarks<'a>,
    /// The tokens of each name, with its qualifiers.
    names: Vec<RangeInclusive<usize>>,
}

impl<'a> TableNames<'a> {
    fn new(marks: Landmarks<'a>) -> Self {
        let names = marks.tables().into_iter().map(|(first, _)| first..=marks.end_of_name(first));
        Self { marks, names: names.collect() }
    }

    /// Whether a token is any part of a table's name.
    fn contains(&self, at: usize) -> bool {
        self.names.iter().any(|name| name.contains(&at))
    }

    /// Whether a token ends the name of a table.
    fn is_table(&self, at: usize) -> bool {
        self.names.iter().any(|name| *name.end() == at)
    }

    /// Whether a token ends the name of a table that has no alias.
    fn is_bare_table(&self, at: usize) -> bool {
        self.is_table(at) && self.marks.alias(at).is_none()
    }

    /// Whether a token is the alias of a table or a subquery in `FROM`.
    fn is_alias(&self, at: usize) -> bool {
        let marks = self.marks;
        let before = at.wrapping_sub(if marks.is(at.wrapping_sub(1), "AS") { 2 } else { 1 });
        let clause = enclosing(marks.0, at).find(|at| marks.is(*at, "SELECT FROM WHERE"));
        (self.is_table(before) || marks.is(before, ")"))
            && clause.is_some_and(|at| marks.is(at, "FROM"))
    }

    /// Returns the `mentions` of the outer table's name in each subquery that has a source of that
    /// name and a placeholder at one of the byte offsets `columns`.
    fn shadowing_mentions(&self, mentions: &[usize], columns: &[usize]) -> BTreeSet<usize> {
        let tokens = self.marks.0;
        let mut shadowing = BTreeSet::new();
        for &at in mentions.iter().filter(|at| self.is_bare_table(**at) || self.is_alias(**at)) {
            let query = query_around(tokens, at);
            if tokens[query.clone()].iter().any(|token| columns.contains(&token.start)) {
                shadowing.extend(mentions.iter().copied().filter(|at| query.contains(at)));
            }
        }
        shadowing
    }
}

/// Returns the positions before `at`, backwards, except those in parentheses that close before it.
fn enclosing<'a>(tokens: &'a [Token<'_>], at: usize) -> impl Iterator<Item = usize> + 'a {
    let mut depth = 0_usize;
    (0..at).rev().filter(move |at| {
        if tokens[*at].is(")") {
            depth += 1;
        } else if tokens[*at].is("(") {
            depth = depth.saturating_sub(1);
        }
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
