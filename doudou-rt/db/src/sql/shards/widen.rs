//! Adds the tenant to the keys that a tenant's raw SQL names, as a sync has added it to their indexes.
//!
//! Within one tenant, that changes no result.

use std::borrow::Cow;

use crate::sql::builder::Builder;
use crate::sql::tokens::{self, Token, is_at};
use crate::table::Shape;

/// The words that end the list of `GROUP BY`.
const AFTER_GROUPS: &str = "HAVING WINDOW ORDER LIMIT OFFSET FETCH FOR UNION INTERSECT EXCEPT ON \
                            RETURNING ;";
/// The words after a table that are no alias.
const AFTER_TABLE: &str = "WHERE GROUP JOIN INNER LEFT RIGHT FULL CROSS NATURAL ON USING \
                           TABLESAMPLE ,";

impl Builder {
    /// Completes each `ON CONFLICT (key)`, and each `GROUP BY` with a primary key, of a sharded table.
    pub(crate) fn widen_keys<'s>(&self, sql: &'s str, tables: &[&Shape]) -> Cow<'s, str> {
        let mut widened = Cow::Borrowed(sql);
        if !self.is_distributed() {
            return widened;
        }
        let tokens = tokens::split(sql, self.dialect.syntax());
        let is = |at, words| is_at(&tokens, at, words);
        for at in (2..tokens.len()).rev() {
            let is_conflict = is(at - 2, "ON") && is(at - 1, "CONFLICT") && is(at, "(");
            if !(is_conflict || is(at - 1, "GROUP") && is(at, "BY") && !is(at + 1, "ALL DISTINCT"))
            {
                continue;
            }
            let mut head = level(
                tokens[..at - 1].iter().rev(),
                [")", "("],
                if is_conflict { "INSERT" } else { "SELECT" },
            );
            head.reverse();
            let list = level(tokens[at + 1..].iter(), ["(", ")"], AFTER_GROUPS);
            let start = head.iter().position(|token| token.is("INTO FROM")).unwrap_or(head.len());
            let (results, sources) = head.split_at(start);
            for shape in tables {
                let Some(tenant) = self.shard_column(shape) else { continue };
                let name = |column: usize| &*shape.columns()[column].name;
                let column = self.dialect.quote(name(tenant));
                for (opener, alias) in self.uses(shape, sources, &tokens) {
                    let has = |column: &usize| lists(&list, results, alias, name(*column));
                    let addition = if has(&tenant) {
                        continue;
                    } else if is_conflict && opener.is("INTO") {
                        format!("{column}, ")
                    } else if !is_conflict && !shape.key().is_empty() && shape.key().iter().all(has)
                    {
                        format!(" {}.{column},", alias.text)
                    } else {
                        continue;
                    };
                    widened.to_mut().insert_str(tokens[at].range().end, &addition);
                }
            }
        }
        widened
    }

    /// Returns the word before each use of a table in `sources`, and the name that it has there.
    fn uses<'t>(
        &self,
        shape: &Shape,
        sources: &[Token<'t>],
        all: &[Token<'_>],
    ) -> Vec<(Token<'t>, Token<'t>)> {
        let table = self.full_name(shape);
        let is_shadowed = (1..all.len()).any(|at| {
            is_named(&all[at], &table.name)
                && all[at - 1].is("WITH RECURSIVE ,")
                && (is_at(all, at + 1, "(")
                    || is_at(all, at + 1, "AS") && is_at(all, at + 2, "( NOT MATERIALIZED"))
        });
        let found = |at: usize| {
            let (opener, rest) = match (&sources[at..], &table.namespace) {
                ([opener, schema, dot, rest @ ..], Some(own))
                    if dot.is(".") && is_named(schema, own) =>
                {
                    (opener, rest)
                }
                ([opener, rest @ ..], None) if !is_shadowed => (opener, rest),
                _ => return None,
            };
            let name = rest.first().filter(|name| is_named(name, &table.name))?;
            let alias = rest.get(1 + usize::from(is_at(rest, 1, "AS")));
            (opener.is("INTO FROM JOIN ,") && !is_at(rest, 1, "."))
                .then(|| (*opener, *alias.filter(|word| !word.is(AFTER_TABLE)).unwrap_or(name)))
        };
        (0..sources.len()).filter_map(found).collect()
    }
}

fn is_named(token: &Token<'_>, name: &str) -> bool {
    token.name().is_some_and(|own| own.eq_ignore_ascii_case(name))
}

/// Returns the tokens up to one of `ends` or the enclosing bracket. Inner brackets become one token.
fn level<'a, 't: 'a>(
    tokens: impl Iterator<Item = &'a Token<'t>>,
    [open, close]: [&str; 2],
    ends: &str,
) -> Vec<Token<'t>> {
    let mut depth = 0;
    let mut own = Vec::new();
    for token in tokens {
        depth += i32::from(token.is(open)) - i32::from(token.is(close));
        if depth < 0 || depth == 0 && token.is(ends) {
            break;
        }
        own.extend((depth == 0).then_some(*token));
    }
    own
}

/// Whether an item of `list` is a column of the table `alias`, or its position among `results`.
fn lists(list: &[Token<'_>], results: &[Token<'_>], alias: Token<'_>, column: &str) -> bool {
    list.split(|token| token.is(",")).any(|item| {
        let result = || {
            let [position] = item else { return None };
            let at = position.text.parse::<usize>().ok()?.checked_sub(1)?;
            results.split(|token| token.is(",")).nth(at)?.split(|token| token.is("AS")).next()
        };
        match result().unwrap_or(item) {
            [name] => is_named(name, column),
            [table, dot, name] => {
                dot.is(".") && table.name() == alias.name() && is_named(name, column)
            }
            _ => false,
        }
    })
}
