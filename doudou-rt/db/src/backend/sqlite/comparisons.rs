//! Adds collations to raw SQL, so that decimals and times compare by value and not as text.
//!
//! A collation keeps an index from being used, so it is added only where text would compare wrongly.

use std::ops::Range;

use super::arguments::{
    Columns, EQUALITIES, ORDERINGS, TIGHTER, column_after, column_before, is_name,
};
use super::catalogue::Stored;
use crate::driver::errors::warn_once;
use crate::sql::tokens::{Kind, Token, is_at};
use crate::table::Type;
use crate::value::parse_date_time;

const CLAUSES: &str = "; SELECT FROM WHERE SET GROUP HAVING ORDER LIMIT RETURNING";
/// SQLite's own times have a space where the stored ones have a `T`.
const CLOCKS: &str = "CURRENT_TIMESTAMP datetime";

/// The functions that return one of their arguments.
const CHOICES: &str = "min max coalesce ifnull nullif iif";
/// The keywords after which a parenthesis encloses an operand, and no list or arguments.
const BEFORE_OPERAND: &str = "SELECT WHERE HAVING ON BY AND OR NOT BETWEEN WHEN THEN ELSE";
const BY_VALUE: &str = " COLLATE doudou_number ";

/// Returns the texts to insert, each with an empty range.
pub(super) fn collate<'a>(
    tokens: &'a [Token<'a>],
    columns: &Columns<'_>,
) -> Vec<(Range<usize>, &'a str)> {
    let Columns { catalogue, tables, .. } = columns;
    let mut mentions = Vec::new();
    let mut types = Vec::new();
    for table in tables {
        for (name, ty) in catalogue.encoded_columns(table) {
            // Another table may have a text of this name. Numbers ignore a collation.
            let is_text = |table: &String| matches!(catalogue.column(table, name), Some(Stored::Own(ty)) if ty.is_string());
            for mention in Mention::all(tokens, name).filter(|_| !tables.iter().any(is_text)) {
                mentions.push((table, name, ty, mention));
                types.extend((!types.contains(&ty)).then_some(ty));
            }
        }
    }
    // Columns of different types spell the same value differently.
    let are_mixed = |is_kind: fn(&Type) -> bool| types.iter().filter(|ty| is_kind(ty)).count() > 1;
    let mixes_decimals = are_mixed(|ty| matches!(ty, Type::Decimal { .. }));
    let mixes_times = are_mixed(|ty| matches!(ty, Type::Date | Type::DateTime { .. }));
    let mut edits = Vec::new();
    for (table, name, ty, mention) in mentions {
        match ty {
            Type::Decimal { scale, .. } => {
                mention.order_decimal(columns, &mut edits);
                if mixes_decimals && mention.meets_other_type(columns, ty) {
                    edits.push((mention.end(), BY_VALUE));
                }
                if *scale > 0 && mention.outwards().any(|expression| expression.is_computed()) {
                    warn_once(format!(
                        "raw SQL computes with the decimal `{table}.{name}` in floating point, \
                         which is inexact; use typed arithmetic, or accept that by writing \
                         `CAST({name} AS REAL)`"
                    ));
                } else if mention.escapes() {
                    warn_once(format!(
                        "raw SQL may compare the decimal `{table}.{name}` as text; write \
                         `CAST({name} AS REAL)`"
                    ));
                }
            }
            Type::Time(_) if mention.is_read_as_text() => warn_once(format!(
                "raw SQL treats `{table}.{name}` as text, but it holds microseconds; write \
                 `time({name} / 1000000, 'unixepoch')`"
            )),
            Type::Time(_) => {}
            _ => {
                let differs = |value: &Mention<'_>| {
                    value.meets_clock()
                        || mixes_times && value.meets_other_type(columns, ty)
                        || value.last != mention.last && value.meets_time_literal()
                };
                let values = mention.outwards().filter(differs);
                edits.extend(values.map(|value| (value.end(), " COLLATE doudou_time ")));
            }
        }
    }
    edits.sort_unstable();
    edits.dedup();
    edits.into_iter().map(|(at, text)| (at..at, text)).collect()
}

/// The name of a column in a statement, or an expression that returns its value.
#[derive(Clone, Copy)]
struct Mention<'a> {
    tokens: &'a [Token<'a>],
    /// The positions of its first token, which may name a table, and of its last.
    first: usize,
    last: usize,
}

impl<'a> Mention<'a> {
    /// Finds the uses of a name that state no collation.
    fn all(tokens: &'a [Token<'a>], name: &str) -> impl Iterator<Item = Self> {
        let is_named = move |at: &usize| {
            let token = &tokens[*at];
            token.text.len() >= name.len()
                && is_name(token)
                && token.text.trim_matches(['"', '`', '[', ']']).eq_ignore_ascii_case(name)
                && !is_at(tokens, at + 1, "( . COLLATE")
        };
        (0..tokens.len()).filter(is_named).map(move |last| {
            let first = if last > 1 && tokens[last - 1].is(".") { last - 2 } else { last };
            Self { tokens, first, last }
        })
    }

    fn end(&self) -> usize {
        self.tokens[self.last].range().end
    }

    /// Adds the edits for a decimal column, and for the expressions and aliases with its value.
    fn order_decimal(self, columns: &Columns<'_>, edits: &mut Vec<(usize, &'a str)>) {
        let Self { tokens, last, .. } = self;
        if self.before(1, "WHEN") && self.needs_order() {
            // A collation would spread to the results of the `CASE`, and equate `007` with `7`.
            edits.extend([(tokens[self.first].start, " CAST("), (self.end(), " AS NUMERIC) ")]);
        } else if self.needs_order() {
            edits.push((self.end(), BY_VALUE));
            // The result would otherwise be named after its whole expression.
            if self.after(1, ", FROM") && self.begins_item("SELECT") {
                edits.push((self.end(), tokens[last].text));
            }
        }
        for value in self.outwards() {
            if value.last != last {
                value.order_expression(edits);
            }
            if value.after(1, "AS")
                && value.begins_item("SELECT")
                && let Some(alias) = tokens.get(value.last + 2).and_then(Token::name)
            {
                let has_it = |table: &String| columns.catalogue.column(table, &alias).is_some();
                let hides_own = value.last != last && tokens[last].name().as_ref() == Some(&alias);
                if hides_own || !columns.tables.iter().any(has_it) {
                    let uses = Self::all(tokens, &alias).filter(Self::is_compared);
                    edits.extend(uses.flat_map(Self::cast));
                }
            }
        }
    }

    fn order_expression(self, edits: &mut Vec<(usize, &'a str)>) {
        // The `ORDER BY` of a compound query must repeat a result exactly.
        let is_sorted = self.begins_item("ORDER")
            && !self.after(1, TIGHTER)
            && !self.after(1, "OVER FILTER")
            && !self.tokens.iter().any(|token| token.is("UNION EXCEPT INTERSECT"));
        let is_aggregated = self.is_argument("min max") && self.after(1, ")");
        if is_sorted || is_aggregated || self.is_compared() {
            edits.extend(self.cast());
        } else if self.after(1, "AS )") && self.needs_order() {
            edits.push((self.end(), BY_VALUE));
        }
    }

    /// Gives it the affinity of a column, without which a text is greater than every number.
    fn cast(self) -> [(usize, &'a str); 2] {
        let start = self.tokens[self.first].start;
        [(start, " CAST("), (self.end(), " AS TEXT) COLLATE doudou_number ")]
    }

    /// Returns it, and then each expression around it that passes its value on.
    fn outwards(self) -> impl Iterator<Item = Self> {
        std::iter::successors(Some(self), Self::parent)
    }

    fn parent(&self) -> Option<Self> {
        if self.before(1, "THEN ELSE") && self.after(1, "WHEN ELSE END") {
            // A column may be named `end`.
            let count = |word| self.tokens.iter().filter(|token| token.is(word)).count();
            return self.enclosure("CASE", "END").filter(|_| count("CASE") == count("END"));
        }
        let is_selected = self.before(1, "SELECT") && self.before(2, "(") && self.after(1, "FROM");
        let is_item = self.before(1, "( ,") && self.after(1, ") ,");
        let outer = (is_selected || is_item).then(|| self.enclosure("(", ")"))??;
        if outer.before(1, CHOICES) {
            return Some(Self { first: outer.first - 1, ..outer });
        }
        let previous = self.tokens[..outer.first].last();
        let is_operand =
            previous.is_none_or(|token| token.kind == Kind::Symbol || token.is(BEFORE_OPERAND));
        let is_alone = is_selected || self.before(1, "(") && self.after(1, ")");
        (is_operand && is_alone).then_some(outer)
    }

    /// Returns the nearest pair of these tokens around it, with their content.
    fn enclosure(&self, opening: &str, closing: &str) -> Option<Self> {
        let tokens = self.tokens;
        let reaches = |goal: i32| {
            let mut depth = 0;
            move |at: &usize| {
                depth += i32::from(tokens[*at].is(opening)) - i32::from(tokens[*at].is(closing));
                depth == goal
            }
        };
        let first = (0..self.first).rfind(reaches(1))?;
        Some(Self { tokens, first, last: (self.last + 1..tokens.len()).find(reaches(-1))? })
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
            || self.is_in_compared_row()
            || !self.after(1, TIGHTER) && (is_right || self.begins_item("ORDER") || is_result())
    }

    /// Whether it is a whole operand of a comparison.
    fn is_compared(&self) -> bool {
        let operator = 1 + usize::from(self.after(1, "NOT"));
        let is_left = [ORDERINGS, EQUALITIES, "BETWEEN IN"]
            .into_iter()
            .any(|operators| self.after(operator, operators));
        let is_right = self.before(1, ORDERINGS) || self.before(1, "BETWEEN");
        is_left && (self.before(1, "(") || !self.before(1, TIGHTER)) && !self.begins_item("SET")
            || is_right && !self.after(1, TIGHTER) && !self.after(1, "OVER FILTER")
    }

    /// Whether it is an item of a row that is compared, as in `(price, id) > (?, ?)`.
    fn is_in_compared_row(&self) -> bool {
        self.before(1, "( ,")
            && self.after(1, ") ,")
            && self.enclosure("(", ")").is_some_and(|row| {
                row.after(1, ORDERINGS) && (row.first == 0 || row.before(1, BEFORE_OPERAND))
            })
    }

    /// Returns the position of the operand to its right, if it is compared with one.
    fn right_operand(&self) -> Option<usize> {
        let operator = 1 + usize::from(self.after(1, "NOT"));
        let has_operator = [ORDERINGS, EQUALITIES, "BETWEEN IN"]
            .into_iter()
            .any(|operators| self.after(operator, operators));
        (has_operator && self.is_compared())
            .then(|| self.last + operator + 1 + usize::from(self.after(operator + 1, "NOT")))
            .filter(|at| *at < self.tokens.len())
    }

    /// Whether it is compared with a subquery, or with a column that may have another type.
    fn meets_other_type(&self, columns: &Columns<'_>, ty: &Type) -> bool {
        let tokens = self.tokens;
        self.right_operand().is_some_and(|at| {
            let column = column_after(tokens, at - 1).map(|at| &tokens[at]);
            column.is_some_and(|name| !name.is("NULL") && columns.ty(name) != Some(ty))
                || tokens[at].is("(") && is_at(tokens, at + 1, "SELECT")
        })
    }

    fn meets_time_literal(&self) -> bool {
        let text = self.right_operand().and_then(|at| self.tokens[at].text.strip_prefix('\''));
        text.is_some_and(|text| parse_date_time(text.trim_end_matches('\'')).is_ok())
    }

    /// Whether a time of day meets one of SQLite's functions, or a literal that keeps its form.
    fn is_read_as_text(&self) -> bool {
        let meets_text = |value: Self| {
            value.right_operand().is_some_and(|at| {
                let other = &self.tokens[at];
                other.is("CURRENT_TIME")
                    || other.is("time") && is_at(self.tokens, at + 1, "(")
                    || value.last != self.last && other.text.starts_with('\'')
            })
        };
        self.is_argument("time")
            || self.before(4, "strftime") && self.after(1, ")")
            || self.outwards().any(meets_text)
    }

    /// Whether a decimal reaches a comparison that no collation can correct.
    fn escapes(&self) -> bool {
        let Self { tokens, last, .. } = *self;
        let is_chosen = |value: Self| {
            let is_item = value.before(1, "( ,") && value.after(1, ") ,");
            let has_others = value.before(1, ",") || value.after(1, ",");
            let is_call = |list: Self| list.before(1, "min max nullif");
            is_item && has_others && value.enclosure("(", ")").is_some_and(is_call)
        };
        if self.before(1, "CASE") || self.outwards().any(is_chosen) {
            return true;
        }
        if !self.before(1, "( , SELECT DISTINCT") {
            return false;
        }
        if !self.after(1, ") , FROM") {
            // An alias without `AS`, which is used again.
            let alias = tokens.get(last + 1).and_then(Token::name);
            return self.after(2, ", FROM")
                && self.begins_item("SELECT")
                && alias.is_some_and(|alias| Self::all(tokens, &alias).count() > 1);
        }
        self.enclosure("(", ")").is_some_and(|list| {
            let sought =
                tokens.get(list.first.wrapping_sub(2 + usize::from(list.before(2, "NOT"))));
            let is_value = |token: &Token<'_>| {
                token.kind == Kind::Mark
                    || token.text.starts_with(|character: char| character.is_ascii_digit())
            };
            // `WITH x(a, b) AS (…)` renames its results.
            list.before(1, "AS") && list.before(2, ")") && self.begins_item("SELECT")
                || list.before(1, "IN") && sought.is_some_and(is_value)
        })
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
