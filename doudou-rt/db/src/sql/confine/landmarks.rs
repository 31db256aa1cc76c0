//! Finds the names of tables, and the ends of `WHERE` and `ON`, by keywords and parentheses.

use std::ops::Range;

use crate::sql::tokens::{Kind, Token, is_at};

const JOINS: &str = "JOIN STRAIGHT_JOIN INNER CROSS NATURAL LEFT RIGHT FULL";
/// The words that may stand between a keyword and its table.
const MODIFIERS: &str = "ONLY LATERAL LOW_PRIORITY HIGH_PRIORITY DELAYED IGNORE OR INTO";

/// The way in which a statement uses a table.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// It follows `FROM`, `UPDATE`, `USING` or a comma, so `WHERE` can limit it.
    Listed,
    /// Its `ON` can limit it. So can `WHERE`, unless the result may have rows without it.
    Joined {
        is_optional: bool,
    },
    /// It follows `RIGHT JOIN`, or a join without a condition, so only `WHERE` can limit it.
    Preserved {
        has_condition: bool,
    },
    /// It must be limited in its place, as in a full join.
    Enclosed,
    Inserted,
    /// The target of `MERGE`.
    Merged,
    /// The table of the typed query around the raw SQL, which is limited already.
    Outer,
    /// No condition can limit it, as after `TRUNCATE`.
    Other,
}

/// The positions of a common table expression.
pub(super) struct Cte {
    pub(super) with: usize,
    pub(super) name: usize,
    pub(super) body: Range<usize>,
    /// The tokens among which its name hides a table.
    pub(super) scope: Range<usize>,
}

/// The state within one pair of parentheses.
#[derive(Clone, Copy, Default)]
struct Level {
    /// The role of the table that comes next.
    expected: Option<Role>,
    /// Whether a comma is followed by a table.
    is_in_list: bool,
    /// Whether the list has no `WHERE` of its own.
    is_enclosed: bool,
    has_join: bool,
    /// Whether `FROM` and `IN` separate the arguments of a function.
    is_call: bool,
}

/// The tokens of raw SQL, without its comments. All positions count tokens.
#[derive(Clone, Copy)]
pub(crate) struct Landmarks<'a>(pub(crate) &'a [Token<'a>]);

impl Landmarks<'_> {
    pub(crate) fn is(self, at: usize, list: &str) -> bool {
        is_at(self.0, at, list)
    }

    pub(super) fn follows(self, at: usize, list: &str) -> bool {
        self.is(at.wrapping_sub(1), list)
    }

    pub(super) fn is_number(self, at: usize) -> bool {
        self.0.get(at).is_some_and(|token| token.text.bytes().all(|byte| byte.is_ascii_digit()))
    }

    /// Whether a token is one of some words, and neither a name nor a part of `FOR …`.
    pub(super) fn is_keyword(self, at: usize, list: &str) -> bool {
        let is_operand = || {
            self.follows(at, "AS FOR @ ON WHERE AND OR NOT = <> != < > <= >= + - ,")
                && !self.follows(at - 1, ". AS")
        };
        let is_member = || self.follows(at, ".") && !self.is_number(at.wrapping_sub(2));
        self.is(at, list) && !is_operand() && !is_member()
    }

    /// Whether a token ends the tables and conditions of a query.
    pub(super) fn is_end(self, at: usize) -> bool {
        let is_pair = |first, second| self.is_keyword(at, first) && self.is(at + 1, second);
        at >= self.0.len()
            || self.is(at, ") ] ;")
            || self.is_keyword(at, "SELECT HAVING LIMIT UNION INTERSECT EXCEPT RETURNING INTO")
            || is_pair("GROUP ORDER", "BY")
            || is_pair("FOR", "UPDATE SHARE NO KEY READ")
            || is_pair("FETCH", "FIRST NEXT")
            || is_pair("LOCK", "IN")
            || is_pair("ON", "CONFLICT DUPLICATE") && self.is(at + 2, "( ON DO KEY")
            || self.is_keyword(at, "WINDOW") && self.is(at + 2, "AS")
            || self.is_keyword(at, "OFFSET") && (self.is(at + 1, "? (") || self.is_number(at + 1))
    }

    fn is_join(self, at: usize) -> bool {
        self.is_keyword(at, JOINS)
            && (self.is(at, "JOIN STRAIGHT_JOIN")
                || self.is(at + 1, JOINS)
                || self.is(at + 1, "OUTER"))
    }

    /// Returns the positions after `at` within its parentheses or its statement, and then their end.
    pub(super) fn siblings(self, at: usize) -> impl Iterator<Item = usize> + Clone {
        let depths = (at + 1..=self.0.len()).scan(0, move |depth, at| {
            let own = *depth;
            *depth += i32::from(self.is(at, "( [")) - i32::from(self.is(at, ") ] ;"));
            (own >= 0).then_some((at, own))
        });
        depths.filter(|(_, depth)| *depth == 0).map(|(at, _)| at)
    }

    /// Returns the first sibling after `at` that passes a test or ends the query's conditions.
    pub(super) fn find(self, at: usize, test: impl Fn(usize) -> bool) -> usize {
        self.siblings(at).find(|at| self.is_end(*at) || test(*at)).unwrap_or(self.0.len())
    }

    /// Returns the first token of each name that stands where a table does.
    pub(crate) fn tables(self) -> Vec<(usize, Role)> {
        self.sources().into_iter().filter(|(at, _)| !self.is(*at, "( [")).collect()
    }

    /// Like [`tables`](Self::tables), with the parenthesis of each subquery in such a place.
    pub(super) fn sources(self) -> Vec<(usize, Role)> {
        let mut found = Vec::new();
        let mut outer = Vec::new();
        let mut level = Level::default();
        for at in 0..self.0.len() {
            let is_modifier = self.is(at, MODIFIERS) || self.follows(at, "OR");
            if level.expected.is_some() && is_modifier {
                continue;
            }
            let expected = level.expected.take();
            if self.is(at, "( [") {
                let is_list =
                    expected.is_some_and(|role| !matches!(role, Role::Other | Role::Inserted));
                if is_list && self.is(at + 1, "SELECT WITH VALUES") {
                    found.push((at, Role::Enclosed));
                }
                outer.push(level);
                level = Level {
                    expected: is_list.then_some(Role::Enclosed),
                    is_in_list: is_list,
                    is_enclosed: is_list,
                    has_join: false,
                    is_call: self.follows(at, "EXTRACT SUBSTRING SUBSTR MID TRIM OVERLAY POSITION"),
                };
            } else if self.is(at, ") ]") {
                level = outer.pop().unwrap_or_default();
            } else if self.is_keyword(at, "SELECT")
                || expected.is_some() && self.is(at, "WITH VALUES")
            {
                level = Level::default();
            } else if let Some(role) = expected.filter(|_| !self.is(at, "TABLE")) {
                // `{ OJ name`.
                found.push(if self.is(at, "{") && at + 2 < self.0.len() {
                    (at + 2, Role::Other)
                } else {
                    (at, role)
                });
            } else {
                level.expected = self.role_after(at, &mut level);
            }
        }
        found
    }

    /// Returns the role of the table that a token announces, if it does.
    fn role_after(self, at: usize, level: &mut Level) -> Option<Role> {
        let is = |list| !level.is_call && self.is_keyword(at, list);
        let is_comparison = self.follows(at, "DISTINCT") && self.follows(at - 1, "IS NOT");
        let is_list = is("FROM") && !is_comparison
            || is("UPDATE") && !self.follows(at, "DO KEY THEN")
            || level.is_in_list && (self.is(at, ",") || is("USING") && !level.has_join);
        if is_list {
            level.is_in_list = true;
            Some(if level.is_enclosed { Role::Enclosed } else { Role::Listed })
        } else if is("JOIN") || is("STRAIGHT_JOIN") && level.is_in_list {
            level.has_join = true;
            let side = at - usize::from(self.follows(at, "OUTER"));
            let is_natural = self.follows(
                side - usize::from(self.follows(side, "LEFT RIGHT INNER")),
                "NATURAL CROSS",
            );
            let is_optional = level.is_enclosed || self.follows(side, "LEFT FULL");
            Some(if !is_natural && !self.follows(side, "RIGHT FULL") {
                Role::Joined { is_optional }
            } else if is_optional {
                Role::Enclosed
            } else {
                Role::Preserved { has_condition: !is_natural }
            })
        } else if is("INSERT")
            || is("REPLACE") && (at == 0 || self.follows(at, ";") || self.is(at + 1, "INTO"))
        {
            Some(Role::Inserted)
        } else if is("MERGE") && self.is(at + 1, "INTO") {
            *level = Level { is_in_list: true, is_enclosed: true, ..*level };
            Some(Role::Merged)
        } else if self.is(at, "TABLE IN EXISTS") && !level.is_call && !self.follows(at, ". AS LOCK")
            || is("TRUNCATE COPY HANDLER") && (at == 0 || self.follows(at, ";"))
        {
            Some(Role::Other)
        } else {
            if is("WHERE SET") || self.is_end(at) {
                *level = Level { is_call: level.is_call, ..Level::default() };
            }
            None
        }
    }

    /// Returns the last token of a name that may have qualifiers.
    pub(crate) fn end_of_name(self, mut at: usize) -> usize {
        while self.is(at + 1, ".") && at + 2 < self.0.len() {
            at += 2;
        }
        at
    }

    /// Returns the alias of the table whose name ends at `name`.
    pub(crate) fn alias(self, name: usize) -> Option<usize> {
        let is_other = |at| {
            self.is(at, "WHERE SET ON USING TABLESAMPLE FOR VALUES DEFAULT WITH")
                || self.hint_end(at).is_some()
                || self.is(at, "VALUE OVERRIDING") && self.is(at + 1, "( SYSTEM USER")
        };
        let at = self.siblings(name).nth(if self.is(name + 1, "PARTITION") {
            2
        } else {
            usize::from(self.is(name + 1, "*"))
        })?;
        if self.is(at, "AS") {
            return self.0.get(at + 1).map(|_| at + 1);
        }
        let is_name = matches!(self.0.get(at)?.kind, Kind::Word | Kind::Quoted);
        (is_name && !is_other(at) && !self.is_join(at) && !self.is_end(at)).then_some(at)
    }

    /// Returns the last token of the index hint that starts at `at`, if one does.
    pub(super) fn hint_end(self, at: usize) -> Option<usize> {
        let end = if self.is(at, "USE FORCE IGNORE") && self.is(at + 1, "INDEX KEY") {
            (at..self.0.len()).find(|at| self.is(*at, ")"))
        } else if self.is(at, "INDEXED") && self.is(at + 1, "BY") {
            Some(at + 2)
        } else {
            (self.is(at, "NOT") && self.is(at + 1, "INDEXED")).then_some(at + 1)
        };
        end.filter(|end| *end < self.0.len())
    }

    pub(super) fn ctes(self) -> Vec<Cte> {
        let mut found = Vec::new();
        for with in (0..self.0.len())
            .filter(|at| self.is(*at, "WITH") && (*at == 0 || self.follows(*at, "( ;")))
        {
            let parts: Vec<_> = self
                .siblings(with)
                .filter(|at| !self.is(*at, "RECURSIVE NOT MATERIALIZED"))
                .collect();
            let mut rest = &parts[..];
            while let [name, next, ..] = *rest
                && let [keyword, open, after, ref more @ ..] =
                    rest[1 + usize::from(self.is(next, "("))..]
                && self.is(keyword, "AS")
                && self.is(open, "(")
            {
                found.push(Cte {
                    with,
                    name,
                    body: open..after,
                    scope: after..parts[parts.len() - 1],
                });
                rest = if self.is(after, ",") { more } else { &[] };
            }
        }
        found
    }

    /// Whether a name is the target of a write, which no CTE hides.
    pub(super) fn is_target(self, name: usize) -> bool {
        let mut before =
            (0..name).rev().filter(|at| !self.is(*at, MODIFIERS) && !self.follows(*at, "OR"));
        before
            .find(|at| !self.is(*at, "FROM ("))
            .is_some_and(|at| self.is(at, "UPDATE DELETE INSERT REPLACE MERGE"))
    }

    /// Whether a joined table is within a join that has no parentheses, as `c` is in
    /// `a LEFT JOIN b CROSS JOIN c ON …`. More conditions than joins then follow it.
    pub(super) fn is_nested(self, table: usize, has_condition: bool) -> bool {
        let end = self.find(table, |at| self.is(at, ",") || self.is_keyword(at, "WHERE SET"));
        let mut open = i32::from(has_condition);
        (0..table).any(|at| self.is(at, "LEFT RIGHT FULL") && self.is_join(at))
            && self.siblings(table).take_while(|at| *at < end).any(|at| {
                open += i32::from(self.is_keyword(at, "JOIN STRAIGHT_JOIN"));
                let is_bare = self.is_keyword(at, "JOIN")
                    && (0..at)
                        .rev()
                        .take_while(|at| self.is(*at, JOINS) || self.is(*at, "OUTER"))
                        .any(|at| self.is(at, "CROSS NATURAL"));
                open -= i32::from(is_bare || self.is_keyword(at, "ON USING"));
                open < 0
            })
    }

    /// Returns a token that may hide a keyword or a name: `1e0FROM`, `\NFROM` or `U&"\0061"`.
    pub(super) fn disguised(&self) -> Option<&str> {
        let hides = |(at, token): &(usize, &Token<'_>)| {
            let is_literal = token.text.starts_with(|first: char| first.is_ascii_digit())
                || self.follows(*at, "\\");
            let ends_with = |word| token.text.to_ascii_uppercase().ends_with(word);
            is_literal
                && ["FROM", "JOIN", "WHERE", "UNION", "LEFT", "RIGHT"].into_iter().any(ends_with)
                || token.text.starts_with('"')
                    && self.follows(*at, "&")
                    && self.follows(at - 1, "U")
        };
        self.0.iter().enumerate().find(hides).map(|(_, token)| token.text)
    }

    /// Returns the first of the three tokens of each `{tenant}`.
    pub(super) fn placeholders(self) -> impl Iterator<Item = usize> {
        (0..self.0.len()).filter(move |at| self.is_placeholder(*at))
    }

    pub(super) fn is_placeholder(self, at: usize) -> bool {
        self.is(at, "{") && self.is(at + 1, "tenant")
    }

    /// Whether a token is this name.
    pub(crate) fn is_name(self, at: usize, name: &str) -> bool {
        self.0.get(at).and_then(Token::name).is_some_and(|own| own.eq_ignore_ascii_case(name))
    }

    /// Returns each `{tenant}` that `=` compares with a column.
    pub(super) fn comparisons(self, column: &str) -> Vec<usize> {
        let compares = |at: &usize| {
            self.follows(*at, "=") && self.is_name(at.wrapping_sub(2), column)
                || self.is(at + 3, "=") && self.is_name(self.end_of_name(at + 4), column)
        };
        self.placeholders().filter(compares).collect()
    }

    /// Whether `column = {tenant}` follows a table within its parentheses.
    pub(super) fn states_tenant(self, table: usize, column: &str) -> bool {
        let rest = table..self.siblings(table).last().unwrap_or(table);
        self.comparisons(column).iter().any(|at| rest.contains(at))
    }

    /// Whether a column is compared with another one, or with a subquery.
    pub(super) fn joins_on(self, column: &str) -> bool {
        let is_name =
            |at: usize| self.0.get(at).and_then(Token::name).is_some() && !self.is_number(at);
        (0..self.0.len()).any(|at| {
            self.is_name(at, column)
                && (self.is(at + 1, "IN") || self.is(at + 1, "=") && is_name(at + 2))
                || self.is(at, "=") && self.is_name(self.end_of_name(at + 1), column)
                || self.is(at, "USING") && self.is_name(at + 2, column)
                || self.is(at, "IN =")
                    && self.is(at + 2, "SELECT")
                    && self.is_name(self.end_of_name(at + 3), column)
        })
    }

    /// Returns each keyword that begins an update or a deletion.
    pub(super) fn writes(self) -> impl Iterator<Item = usize> {
        (0..self.0.len()).filter(move |at| {
            self.is(*at, "UPDATE DELETE") && (*at == 0 || self.follows(*at, "( ) ;"))
        })
    }

    /// Returns the next `WHERE` and its end, or twice the position at which it would stand.
    pub(super) fn where_clause(self, at: usize) -> [usize; 2] {
        let start = self.find(at, |at| self.is_keyword(at, "WHERE"));
        [start, if self.is(start, "WHERE") { self.find(start, |_| false) } else { start }]
    }

    /// Returns the `ON` of the table that ends at `table`, and the end of its condition.
    pub(super) fn on_clause(self, table: usize) -> Option<[usize; 2]> {
        let ends = |at| self.ends_join(at);
        let start = self.find(table, ends);
        (self.is(start, "ON") && !self.is_end(start)).then(|| [start, self.find(start, ends)])
    }

    /// Whether a token ends a joined table or its condition.
    pub(super) fn ends_join(self, at: usize) -> bool {
        self.is(at, ",") || self.is_keyword(at, "ON USING WHERE SET") || self.is_join(at)
    }

    /// Whether a later join keeps rows that have no partner in this table.
    pub(super) fn precedes_right_join(self, table: usize) -> bool {
        let is_right = |at| self.is(at, "RIGHT FULL") && self.is_join(at);
        let ends_target =
            |at| self.is_keyword(at, "SET") || self.is(at, "USING") && !self.is(at + 1, "(");
        is_right(self.find(table, |at| is_right(at) || ends_target(at)))
    }

    /// Returns the `ON` of a `MERGE` and its end, unless the statement changes unmatched rows.
    pub(super) fn merge_condition(self, target: usize) -> Option<[usize; 2]> {
        let mut rest = self.siblings(target);
        let end = rest
            .clone()
            .find(|at| self.is(*at, "WHEN") && (1..3).any(|step| self.is(at + step, "MATCHED")))?;
        let start = rest.clone().filter(|at| *at < end && self.is_keyword(*at, "ON")).last()?;
        (!rest.any(|at| self.is(at, "BY") && self.is(at + 1, "SOURCE"))).then_some([start, end])
    }

    /// Returns each `DO UPDATE` of an insert.
    pub(super) fn conflict_updates(self, table: usize) -> impl Iterator<Item = usize> {
        self.siblings(table).filter(move |at| self.is(*at, "UPDATE") && self.follows(*at, "DO"))
    }

    /// Whether a write deletes the duplicates of its rows.
    pub(super) fn replaces(self, table: usize) -> bool {
        (0..table).rfind(|at| !self.is(*at, MODIFIERS)).is_some_and(|at| self.is(at, "REPLACE"))
    }

    /// Whether a token is the last of `ON DUPLICATE KEY UPDATE`.
    pub(super) fn is_duplicate_update(self, at: usize) -> bool {
        self.is(at, "UPDATE") && self.follows(at, "KEY") && self.follows(at - 1, "DUPLICATE")
    }

    /// Returns the names in the parentheses that open at `at`, or in the `SET` of an insert.
    pub(super) fn column_list(self, at: usize, role: Role) -> Option<Vec<String>> {
        let has_list = self.is(at, "( SET") && !self.is(at + 1, "SELECT WITH ( )");
        let list = self.siblings(at).take_while(|at| !self.is_end(*at));
        (role == Role::Inserted && has_list)
            .then(|| list.filter_map(|at| self.0[at].name()).collect())
    }

    /// Whether the statement locks the rows that it reads.
    pub(super) fn locks(self) -> bool {
        (0..self.0.len()).any(|at| self.is(at, "FOR LOCK") && self.is_end(at))
    }
}
