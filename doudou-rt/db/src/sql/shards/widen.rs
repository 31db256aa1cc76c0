//! Adds the tenant to the keys that a tenant's raw SQL names, as a sync has added it to their indexes.
//!
//! Within one tenant, that changes no result.

use std::borrow::Cow;

use super::is_named;
use crate::sql::builder::Builder;
use crate::sql::tokens::{self, Token, is_at};
use crate::table::Shape;

/// The words that end the list of `GROUP BY`.
const AFTER_GROUPS: &str = "HAVING WINDOW ORDER LIMIT OFFSET FETCH FOR UNION INTERSECT EXCEPT ON \
                            RETURNING ;";
/// The words after a table that are no alias.
const AFTER_TABLE: &str = "WHERE GROUP JOIN INNER LEFT RIGHT FULL CROSS NATURAL ON USING \
                           TABLESAMPLE ,";

/// The list of `ON CONFLICT (…)` or `GROUP BY`. In its tokens, inner parentheses are one token.
struct KeyList<'t> {
    clause: Clause,
    items: Vec<Token<'t>>,
    /// The tokens between `INSERT` or `SELECT` and the clause.
    head: Vec<Token<'t>>,
    /// The position of `INTO` or `FROM` in `head`. The result columns precede it.
    sources_start: usize,
}

#[derive(Clone, Copy)]
enum Clause {
    OnConflict,
    GroupBy,
}

/// One use of a table in a statement.
#[derive(Clone, Copy)]
struct TableUse<'t> {
    /// The keyword or comma before the table.
    opener: Token<'t>,
    /// Its alias, or else its name.
    alias: Token<'t>,
}

impl Builder {
    /// Completes each `ON CONFLICT (key)`, and each `GROUP BY` with a primary key, of a sharded table.
    pub(crate) fn widen_keys<'s>(&self, sql: &'s str, tables: &[&Shape]) -> Cow<'s, str> {
        let mut widened = Cow::Borrowed(sql);
        if !self.is_distributed() {
            return widened;
        }

        let tokens = tokens::split(sql, self.dialect.syntax());
        // Going backwards, an insertion doesn't move the tokens that are still to come.
        for at in (2..tokens.len()).rev() {
            let Some(list) = KeyList::after(&tokens, at) else { continue };
            for shape in tables {
                let Some(tenant) = self.shard_column(shape) else { continue };
                let column = self.dialect.quote(&shape.columns()[tenant].name);
                for used in self.uses(shape, &list.head[list.sources_start..], &tokens) {
                    if !list.lacks_tenant(shape, tenant, used) {
                        continue;
                    }
                    let addition = match list.clause {
                        Clause::OnConflict => format!("{column}, "),
                        Clause::GroupBy => format!(" {}.{column},", used.alias.text),
                    };
                    widened.to_mut().insert_str(tokens[at].range().end, &addition);
                }
            }
        }
        widened
    }

    /// Returns each use of a table in `sources`, which are a part of `statement`.
    fn uses<'t>(
        &self,
        shape: &Shape,
        sources: &[Token<'t>],
        statement: &[Token<'_>],
    ) -> Vec<TableUse<'t>> {
        let table = self.full_name(shape);
        let is_shadowed = has_cte(statement, &table.name);

        let mut uses = Vec::new();
        for at in 0..sources.len() {
            let (opener, rest) = match (&sources[at..], &table.namespace) {
                ([opener, schema, dot, rest @ ..], Some(namespace))
                    if dot.is(".") && is_named(schema, namespace) =>
                {
                    (opener, rest)
                }
                ([opener, rest @ ..], None) if !is_shadowed => (opener, rest),
                _ => continue,
            };
            let Some(name) = rest.first() else { continue };
            if !opener.is("INTO FROM JOIN ,") || !is_named(name, &table.name) || is_at(rest, 1, ".")
            {
                continue;
            }

            let alias_at = if is_at(rest, 1, "AS") { 2 } else { 1 };
            let alias = match rest.get(alias_at) {
                Some(word) if !word.is(AFTER_TABLE) => word,
                _ => name,
            };
            uses.push(TableUse { opener: *opener, alias: *alias });
        }
        uses
    }
}

impl<'t> KeyList<'t> {
    /// Reads the list that follows the token at `at`, if that is the parenthesis of `ON CONFLICT (`
    /// or the `BY` of `GROUP BY`. `at` must be at least 2.
    fn after(tokens: &[Token<'t>], at: usize) -> Option<Self> {
        let is = |at, words| is_at(tokens, at, words);
        let (clause, keyword) = if is(at - 2, "ON") && is(at - 1, "CONFLICT") && is(at, "(") {
            (Clause::OnConflict, "INSERT")
        } else if is(at - 1, "GROUP") && is(at, "BY") && !is(at + 1, "ALL DISTINCT") {
            (Clause::GroupBy, "SELECT")
        } else {
            return None;
        };

        // The head is read backwards, so `)` opens a parenthesis.
        let mut head = level(tokens[..at - 1].iter().rev(), [")", "("], keyword);
        head.reverse();
        let sources_start =
            head.iter().position(|token| token.is("INTO FROM")).unwrap_or(head.len());
        let items = level(tokens[at + 1..].iter(), ["(", ")"], AFTER_GROUPS);
        Some(Self { clause, items, head, sources_start })
    }

    /// Whether the list stands for a key of a table, but lacks its column at the position `tenant`.
    fn lacks_tenant(&self, shape: &Shape, tenant: usize, used: TableUse<'_>) -> bool {
        let has = |column: &usize| self.has_column(used.alias, &shape.columns()[*column].name);
        if has(&tenant) {
            return false;
        }
        match self.clause {
            Clause::OnConflict => used.opener.is("INTO"),
            Clause::GroupBy => !shape.key().is_empty() && shape.key().iter().all(has),
        }
    }

    /// Whether an item is a column of the table `alias`, or that column's number in the result.
    fn has_column(&self, alias: Token<'_>, column: &str) -> bool {
        self.items.split(|token| token.is(",")).any(|item| {
            match self.numbered_result(item).unwrap_or(item) {
                [name] => is_named(name, column),
                [table, dot, name] => {
                    dot.is(".") && table.name() == alias.name() && is_named(name, column)
                }
                _ => false,
            }
        })
    }

    /// Returns the result column, without its alias, that an item such as `2` stands for.
    fn numbered_result(&self, item: &[Token<'_>]) -> Option<&[Token<'t>]> {
        let [number] = item else { return None };
        let at = number.text.parse::<usize>().ok()?.checked_sub(1)?;
        let result = self.head[..self.sources_start].split(|token| token.is(",")).nth(at)?;
        result.split(|token| token.is("AS")).next()
    }
}

/// Whether a statement may define a common table expression with this name.
fn has_cte(tokens: &[Token<'_>], name: &str) -> bool {
    (1..tokens.len()).any(|at| {
        is_named(&tokens[at], name)
            && tokens[at - 1].is("WITH RECURSIVE ,")
            && (is_at(tokens, at + 1, "(")
                || is_at(tokens, at + 1, "AS") && is_at(tokens, at + 2, "( NOT MATERIALIZED"))
    })
}

/// Returns the tokens up to one of `ends` or the enclosing bracket. Inner brackets become one token.
fn level<'a, 't: 'a>(
    tokens: impl Iterator<Item = &'a Token<'t>>,
    [open, close]: [&str; 2],
    ends: &str,
) -> Vec<Token<'t>> {
    let mut depth = 0;
    let mut outermost = Vec::new();
    for token in tokens {
        depth += i32::from(token.is(open)) - i32::from(token.is(close));
        if depth < 0 || depth == 0 && token.is(ends) {
            break;
        }
        if depth == 0 {
            outermost.push(*token);
        }
    }
    outermost
}
