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

/// The positions of a `WHERE` or an `ON` and its condition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClauseSpan {
    pub(super) keyword: usize,
    /// The position after the condition. It equals `keyword` for a `WHERE` that the query lacks.
    pub(super) end: usize,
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
    /// Whether a token exists, and is one of the words or symbols in a list that spaces separate.
    pub(crate) fn is(self, at: usize, list: &str) -> bool {
        is_at(self.0, at, list)
    }

    /// Like [`is`](Self::is), for the token before `at`.
    pub(super) fn follows(self, at: usize, list: &str) -> bool {
        self.is(at.wrapping_sub(1), list)
    }

    fn starts_statement(self, at: usize) -> bool {
        at == 0 || self.follows(at, ";")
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
        // The point in `1. FROM` ends a number, and qualifies nothing.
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

    /// Whether a token is one of the keywords of a join, and not a call such as `LEFT(…)`.
    fn is_join(self, at: usize) -> bool {
        self.is_keyword(at, JOINS)
            && (self.is(at, "JOIN STRAIGHT_JOIN")
                || self.is(at + 1, JOINS)
                || self.is(at + 1, "OUTER"))
    }

    /// Returns the positions after `at` within its parentheses or its statement, and then their end.
    pub(super) fn siblings(self, at: usize) -> impl Iterator<Item = usize> + Clone {
        let depths = (at + 1..=self.0.len()).scan(0, move |depth, at| {
            let depth_before = *depth;
            *depth += i32::from(self.is(at, "( [")) - i32::from(self.is(at, ") ] ;"));
            if depth_before < 0 { None } else { Some((at, depth_before)) }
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
        let mut sources = Vec::new();
        let mut outer_levels = Vec::new();
        let mut level = Level::default();
        for at in 0..self.0.len() {
            if level.expected.is_some() && self.is_modifier(at) {
                continue;
            }

            let expected = level.expected.take();
            if self.is(at, "( [") {
                // In the place of a table, parentheses enclose a subquery or further tables.
                let is_list =
                    expected.is_some_and(|role| !matches!(role, Role::Other | Role::Inserted));
                if is_list && self.is(at + 1, "SELECT WITH VALUES") {
                    sources.push((at, Role::Enclosed));
                }
                outer_levels.push(level);
                level = Level {
                    expected: if is_list { Some(Role::Enclosed) } else { None },
                    is_in_list: is_list,
                    is_enclosed: is_list,
                    has_join: false,
                    is_call: self.follows(at, "EXTRACT SUBSTRING SUBSTR MID TRIM OVERLAY POSITION"),
                };
            } else if self.is(at, ") ]") {
                level = outer_levels.pop().unwrap_or_default();
            } else if self.is_keyword(at, "SELECT")
                || expected.is_some() && self.is(at, "WITH VALUES")
            {
                level = Level::default();
            } else if let Some(role) = expected
                && !self.is(at, "TABLE")
            {
                // In ODBC's syntax for an outer join, `{ OJ name …`, the name is the third token.
                let is_odbc_join = self.is(at, "{") && at + 2 < self.0.len();
                sources.push(if is_odbc_join { (at + 2, Role::Other) } else { (at, role) });
            } else {
                level.expected = self.role_after(at, &mut level);
            }
        }
        sources
    }

    /// Whether a token may stand between a keyword and its table, as `OR` and `FAIL` do in
    /// `INSERT OR FAIL INTO t`.
    fn is_modifier(self, at: usize) -> bool {
        self.is(at, MODIFIERS) || self.follows(at, "OR")
    }

    /// Returns the role of the table that a token announces, if it does.
    fn role_after(self, at: usize, level: &mut Level) -> Option<Role> {
        let is_call = level.is_call;
        let is = |list| !is_call && self.is_keyword(at, list);

        // The `FROM` of `IS [NOT] DISTINCT FROM` is a part of an operator.
        let is_comparison = self.follows(at, "DISTINCT") && self.follows(at - 1, "IS NOT");
        let starts_list =
            is("FROM") && !is_comparison || is("UPDATE") && !self.follows(at, "DO KEY THEN");
        // After a join, `USING` lists columns instead of tables.
        let continues_list =
            level.is_in_list && (self.is(at, ",") || is("USING") && !level.has_join);
        if starts_list || continues_list {
            level.is_in_list = true;
            return Some(if level.is_enclosed { Role::Enclosed } else { Role::Listed });
        }

        if is("JOIN") || is("STRAIGHT_JOIN") && level.is_in_list {
            level.has_join = true;
            return Some(self.role_after_join(at, *level));
        }
        // `REPLACE` is also a function.
        if is("INSERT") || is("REPLACE") && (self.starts_statement(at) || self.is(at + 1, "INTO")) {
            return Some(Role::Inserted);
        }
        if is("MERGE") && self.is(at + 1, "INTO") {
            level.is_in_list = true;
            level.is_enclosed = true;
            return Some(Role::Merged);
        }
        let is_search_mode = self.is(at + 1, "BOOLEAN NATURAL") && self.is(at + 2, "MODE LANGUAGE");
        if self.is(at, "TABLE IN EXISTS")
            && !is_call
            && !is_search_mode
            && !self.follows(at, ". AS LOCK")
            || is("TRUNCATE COPY HANDLER") && self.starts_statement(at)
        {
            return Some(Role::Other);
        }

        let ends_list = is("WHERE SET") || self.is_end(at);
        if ends_list {
            *level = Level { is_call, ..Level::default() };
        }
        None
    }

    /// Returns the role of the table after the `JOIN` at `join`.
    fn role_after_join(self, join: usize, level: Level) -> Role {
        // The words are in the order `[NATURAL | CROSS] [LEFT | RIGHT | …] [OUTER] JOIN`.
        let after_side = if self.follows(join, "OUTER") { join - 1 } else { join };
        let has_side = self.follows(after_side, "LEFT RIGHT INNER");
        let side = if has_side { after_side - 1 } else { after_side };
        let has_condition = !self.follows(side, "NATURAL CROSS");
        let is_optional = level.is_enclosed || self.follows(after_side, "LEFT FULL");

        if has_condition && !self.follows(after_side, "RIGHT FULL") {
            Role::Joined { is_optional }
        } else if is_optional {
            Role::Enclosed
        } else {
            Role::Preserved { has_condition }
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
        // `PARTITION (…)` or `*` may stand before the alias.
        let skipped =
            if self.is(name + 1, "PARTITION") { 2 } else { usize::from(self.is(name + 1, "*")) };
        let at = self.siblings(name).nth(skipped)?;
        if self.is(at, "AS") {
            return if at + 1 < self.0.len() { Some(at + 1) } else { None };
        }

        let is_name = matches!(self.0.get(at)?.kind, Kind::Word | Kind::Quoted);
        if is_name && !self.starts_clause_after_table(at) { Some(at) } else { None }
    }

    /// Whether a word after a table starts the next part of the statement, and so is no alias.
    fn starts_clause_after_table(self, at: usize) -> bool {
        self.is(at, "WHERE SET ON USING TABLESAMPLE FOR VALUES DEFAULT WITH")
            || self.hint_end(at).is_some()
            || self.is(at, "VALUE OVERRIDING") && self.is(at + 1, "( SYSTEM USER")
            || self.is_join(at)
            || self.is_end(at)
    }

    /// Returns the last token of the index hint that starts at `at`, if one does.
    pub(super) fn hint_end(self, at: usize) -> Option<usize> {
        let end = if self.is(at, "USE FORCE IGNORE") && self.is(at + 1, "INDEX KEY") {
            (at..self.0.len()).find(|at| self.is(*at, ")"))?
        } else if self.is(at, "INDEXED") && self.is(at + 1, "BY") {
            at + 2
        } else if self.is(at, "NOT") && self.is(at + 1, "INDEXED") {
            at + 1
        } else {
            return None;
        };
        if end < self.0.len() { Some(end) } else { None }
    }

    /// Returns the common table expressions of the statement and all its subqueries.
    pub(super) fn ctes(self) -> Vec<Cte> {
        let mut ctes = Vec::new();
        for at in 0..self.0.len() {
            if self.is(at, "WITH") && (at == 0 || self.follows(at, "( ;")) {
                self.add_ctes(at, &mut ctes);
            }
        }
        ctes
    }

    /// Adds the common table expressions that the `WITH` at `with` defines.
    fn add_ctes(self, with: usize, ctes: &mut Vec<Cte>) {
        // Each has the form `name [(columns)] AS (body)`. Of parentheses, only `(` is a sibling.
        let parts: Vec<_> =
            self.siblings(with).filter(|at| !self.is(*at, "RECURSIVE NOT MATERIALIZED")).collect();
        let mut rest = &parts[..];
        while let [name, next, ..] = *rest {
            let definition = if self.is(next, "(") { &rest[2..] } else { &rest[1..] };
            let [keyword, open, after, ref more @ ..] = *definition else { return };
            if !self.is(keyword, "AS") || !self.is(open, "(") {
                return;
            }
            ctes.push(Cte { with, name, body: open..after, scope: after..parts[parts.len() - 1] });
            if !self.is(after, ",") {
                return;
            }
            rest = more;
        }
    }

    /// Whether a name is the target of a write, which no CTE hides.
    pub(super) fn is_target(self, name: usize) -> bool {
        let keyword = (0..name).rfind(|at| !self.is_modifier(*at) && !self.is(*at, "FROM ("));
        keyword.is_some_and(|at| self.is(at, "UPDATE DELETE INSERT REPLACE MERGE"))
    }

    /// Whether a joined table is within a join that has no parentheses, as `c` is in
    /// `a LEFT JOIN b CROSS JOIN c ON …`. More conditions than joins then follow it.
    pub(super) fn is_nested(self, table: usize, has_condition: bool) -> bool {
        let follows_outer_join =
            (0..table).any(|at| self.is(at, "LEFT RIGHT FULL") && self.is_join(at));
        if !follows_outer_join {
            return false;
        }

        let end = self.find(table, |at| self.is(at, ",") || self.is_keyword(at, "WHERE SET"));
        // The number of joins whose condition is still to come.
        let mut open_joins = i32::from(has_condition);
        for at in self.siblings(table).take_while(|at| *at < end) {
            if self.is_keyword(at, "JOIN STRAIGHT_JOIN") && !self.is_join_without_condition(at) {
                open_joins += 1;
            } else if self.is_keyword(at, "ON USING") {
                open_joins -= 1;
            }
            if open_joins < 0 {
                return true;
            }
        }
        false
    }

    /// Whether a token is the `JOIN` of a cross join or a natural join.
    fn is_join_without_condition(self, at: usize) -> bool {
        let mut words = (0..at).rev().take_while(|at| self.is(*at, JOINS) || self.is(*at, "OUTER"));
        self.is_keyword(at, "JOIN") && words.any(|at| self.is(at, "CROSS NATURAL"))
    }

    /// Returns a token that may hide a keyword or a name: `1e0FROM`, `\NFROM` or `U&"\0061"`.
    pub(super) fn disguised(&self) -> Option<&str> {
        let at =
            (0..self.0.len()).find(|at| self.hides_keyword(*at) || self.is_unicode_name(*at))?;
        Some(self.0[at].text)
    }

    /// Whether a token starts as a literal and ends as a keyword, as in `1e0FROM` and `\NFROM`.
    fn hides_keyword(self, at: usize) -> bool {
        let text = self.0[at].text;
        let is_literal =
            text.starts_with(|first: char| first.is_ascii_digit()) || self.follows(at, "\\");
        let ends_with = |word| text.to_ascii_uppercase().ends_with(word);
        is_literal && ["FROM", "JOIN", "WHERE", "UNION", "LEFT", "RIGHT"].into_iter().any(ends_with)
    }

    /// Whether a token is the quoted part of a name with Unicode escapes, such as `U&"\0061"`.
    fn is_unicode_name(self, at: usize) -> bool {
        self.0[at].text.starts_with('"') && self.follows(at, "&") && self.follows(at - 1, "U")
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
        let is_any_name =
            |at: usize| self.0.get(at).and_then(Token::name).is_some() && !self.is_number(at);
        let is_column_at = |first: usize| self.is_name(self.end_of_name(first), column);
        (0..self.0.len()).any(|at| {
            let is_left_side = self.is_name(at, column)
                && (self.is(at + 1, "IN") || self.is(at + 1, "=") && is_any_name(at + 2));
            let is_right_side = self.is(at, "=") && is_column_at(at + 1);
            let is_in_using = self.is(at, "USING") && self.is_name(at + 2, column);
            let is_subquery_result =
                self.is(at, "IN =") && self.is(at + 2, "SELECT") && is_column_at(at + 3);
            is_left_side || is_right_side || is_in_using || is_subquery_result
        })
    }

    /// Returns each keyword that begins an update or a deletion.
    pub(super) fn writes(self) -> impl Iterator<Item = usize> {
        (0..self.0.len()).filter(move |at| {
            self.is(*at, "UPDATE DELETE") && (*at == 0 || self.follows(*at, "( ) ;"))
        })
    }

    /// Returns the next `WHERE`, or an empty span at the position where it would stand.
    pub(super) fn where_clause(self, at: usize) -> ClauseSpan {
        let keyword = self.find(at, |at| self.is_keyword(at, "WHERE"));
        let end = if self.is(keyword, "WHERE") { self.find(keyword, |_| false) } else { keyword };
        ClauseSpan { keyword, end }
    }

    /// Returns the `ON` of the table that ends at `table`.
    pub(super) fn on_clause(self, table: usize) -> Option<ClauseSpan> {
        let ends = |at| self.ends_join(at);
        let keyword = self.find(table, ends);
        // `ON CONFLICT` and `ON DUPLICATE KEY` end the query instead.
        if !self.is(keyword, "ON") || self.is_end(keyword) {
            return None;
        }
        Some(ClauseSpan { keyword, end: self.find(keyword, ends) })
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

    /// Returns the `ON` of a `MERGE`, unless the statement changes unmatched rows.
    pub(super) fn merge_condition(self, target: usize) -> Option<ClauseSpan> {
        let rest = || self.siblings(target);
        if rest().any(|at| self.is(at, "BY") && self.is(at + 1, "SOURCE")) {
            return None;
        }
        // The first `WHEN [NOT] MATCHED` ends the condition. An earlier `ON` belongs to a join.
        let end = rest()
            .find(|at| self.is(*at, "WHEN") && (1..3).any(|step| self.is(at + step, "MATCHED")))?;
        let keyword = rest().filter(|at| *at < end && self.is_keyword(*at, "ON")).last()?;
        Some(ClauseSpan { keyword, end })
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
        if role != Role::Inserted || !has_list {
            return None;
        }
        let list = self.siblings(at).take_while(|at| !self.is_end(*at));
        Some(list.filter_map(|at| self.0[at].name()).collect())
    }

    /// Whether the statement locks the rows that it reads.
    pub(super) fn locks(self) -> bool {
        (0..self.0.len()).any(|at| self.is(at, "FOR LOCK") && self.is_end(at))
    }
}
