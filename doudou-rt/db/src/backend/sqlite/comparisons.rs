//! Adds collations to raw SQL, so that decimals and times compare by value and not as text.
//!
//! A collation keeps an index from being used, so it is added only where text would compare wrongly.

use std::ops::Range;

use super::arguments::{
    Columns, EQUALITIES, ORDERINGS, TIGHTER, column_after, column_before, is_name,
};
use super::catalogue::Stored;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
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

/// A byte offset in the SQL, and the text to insert there.
type Insertion<'a> = (usize, &'a str);

/// Returns the texts to insert, each with an empty range. Fails for a comparison that no collation
/// can correct.
pub(super) fn collate<'a>(
    tokens: &'a [Token<'a>],
    columns: &Columns<'_>,
) -> Result<Vec<(Range<usize>, &'a str)>> {
    let uses = find_uses(tokens, columns);
    // Columns of different types spell the same value differently.
    let mixes_decimals = mixes_types(&uses, |ty| matches!(ty, Type::Decimal { .. }));
    let mixes_times = mixes_types(&uses, |ty| matches!(ty, Type::Date | Type::DateTime { .. }));

    let mut edits = Vec::new();
    for ColumnUse { table, name, ty, mention } in uses {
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
                    return Err(Error::Unsupported(format!(
                        "SQLite would compare the decimal `{table}.{name}` as text here; write \
                         `CAST({name} AS REAL)`"
                    )));
                }
            }
            Type::Time(_) if mention.is_read_as_text() => {
                return Err(Error::Unsupported(format!(
                    "raw SQL treats `{table}.{name}` as text, but it holds microseconds; write \
                     `time({name} / 1000000, 'unixepoch')`"
                )));
            }
            Type::Time(_) => {}
            _ => {
                for value in mention.outwards() {
                    // A literal gets the form of a bare column, but not that of an expression.
                    let is_expression = value.last != mention.last;
                    let meets_other_form = value.meets_clock()
                        || mixes_times && value.meets_other_type(columns, ty)
                        || is_expression && value.meets_time_literal();
                    if meets_other_form {
                        edits.push((value.end(), " COLLATE doudou_time "));
                    }
                }
            }
        }
    }

    edits.sort_unstable();
    edits.dedup();
    Ok(edits.into_iter().map(|(at, text)| (at..at, text)).collect())
}

/// A mention that may refer to a decimal or a time column.
struct ColumnUse<'a, 'c> {
    table: &'c str,
    name: &'c str,
    ty: &'c Type,
    mention: Mention<'a>,
}

/// Finds the mentions of the decimals and times of all tables that the statement may use.
fn find_uses<'a, 'c>(tokens: &'a [Token<'a>], columns: &'c Columns<'_>) -> Vec<ColumnUse<'a, 'c>> {
    let mut uses = Vec::new();
    for table in &columns.tables {
        for (name, ty) in columns.catalogue.encoded_columns(table) {
            for mention in Mention::all(tokens, name) {
                // Another table may have a text of this name. Numbers ignore a collation.
                if !has_text_column(columns, name) {
                    uses.push(ColumnUse { table, name, ty, mention });
                }
            }
        }
    }
    uses
}

/// Whether one of the tables has a string column of this name that doudou made.
fn has_text_column(columns: &Columns<'_>, name: &str) -> bool {
    let mut found = columns.tables.iter().filter_map(|table| columns.catalogue.column(table, name));
    found.any(|stored| matches!(stored, Stored::Own(ty) if ty.is_string()))
}

/// Whether the used columns of one kind have more than one type.
fn mixes_types(uses: &[ColumnUse<'_, '_>], is_kind: fn(&Type) -> bool) -> bool {
    let mut types = uses.iter().map(|column| column.ty).filter(|ty| is_kind(ty));
    let Some(first) = types.next() else { return false };
    types.any(|ty| ty != first)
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
    fn order_decimal(self, columns: &Columns<'_>, edits: &mut Vec<Insertion<'a>>) {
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
            let is_expression = value.last != last;
            if is_expression {
                value.order_expression(edits);
            }

            let Some(alias) = value.alias() else { continue };
            // An alias with the name of a column counts only in a case like `max(price) AS price`.
            let hides_column = is_expression && tokens[last].name().as_ref() == Some(&alias);
            let has_column = |table: &String| columns.catalogue.column(table, &alias).is_some();
            if hides_column || !columns.tables.iter().any(has_column) {
                let uses = Self::all(tokens, &alias).filter(Self::is_compared);
                edits.extend(uses.flat_map(Self::cast));
            }
        }
    }

    /// Returns the name after `AS`, if it is a whole result of a `SELECT`.
    fn alias(&self) -> Option<String> {
        let is_named_result = self.after(1, "AS") && self.begins_item("SELECT");
        if is_named_result { self.tokens.get(self.last + 2)?.name() } else { None }
    }

    /// Adds the edits for an expression that returns the value of a decimal column.
    fn order_expression(self, edits: &mut Vec<Insertion<'a>>) {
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
    fn cast(self) -> [Insertion<'a>; 2] {
        let start = self.tokens[self.first].start;
        [(start, " CAST("), (self.end(), " AS TEXT) COLLATE doudou_number ")]
    }

    /// Returns it, and then each expression around it that passes its value on.
    fn outwards(self) -> impl Iterator<Item = Self> {
        std::iter::successors(Some(self), Self::parent)
    }

    /// Returns the nearest expression around it, if that passes its value on.
    fn parent(&self) -> Option<Self> {
        let is_case_result = self.before(1, "THEN ELSE") && self.after(1, "WHEN ELSE END");
        if is_case_result {
            // A column may be named `end`.
            let count = |word| self.tokens.iter().filter(|token| token.is(word)).count();
            if count("CASE") != count("END") {
                return None;
            }
            return self.enclosure("CASE", "END");
        }

        let is_selected = self.before(1, "SELECT") && self.before(2, "(") && self.after(1, "FROM");
        if !is_selected && !self.is_list_item() {
            return None;
        }
        let outer = self.enclosure("(", ")")?;

        // `coalesce(price, 0)`.
        if outer.before(1, CHOICES) {
            return Some(Self { first: outer.first - 1, ..outer });
        }

        // `(price)` and `(SELECT price FROM …)`.
        let previous = self.tokens[..outer.first].last();
        let is_operand =
            previous.is_none_or(|token| token.kind == Kind::Symbol || token.is(BEFORE_OPERAND));
        let is_alone = is_selected || self.before(1, "(") && self.after(1, ")");
        if is_operand && is_alone { Some(outer) } else { None }
    }

    /// Returns the nearest pair of these tokens around it, with their content.
    fn enclosure(&self, opening: &str, closing: &str) -> Option<Self> {
        let tokens = self.tokens;
        let nesting =
            |at: usize| i32::from(tokens[at].is(opening)) - i32::from(tokens[at].is(closing));

        let mut depth = 0;
        let first = (0..self.first).rfind(|&at| {
            depth += nesting(at);
            depth == 1
        })?;

        let mut depth = 0;
        let last = (self.last + 1..tokens.len()).find(|&at| {
            depth += nesting(at);
            depth == -1
        })?;
        Some(Self { tokens, first, last })
    }

    /// Whether the token at this distance before it is in `list`. Its neighbour has the distance 1.
    fn before(&self, distance: usize, list: &str) -> bool {
        is_at(self.tokens, self.first.wrapping_sub(distance), list)
    }

    /// Whether the token at this distance after it is in `list`. Its neighbour has the distance 1.
    fn after(&self, distance: usize, list: &str) -> bool {
        is_at(self.tokens, self.last + distance, list)
    }

    /// Whether it has a parenthesis or a comma on each side.
    fn is_list_item(&self) -> bool {
        self.before(1, "( ,") && self.after(1, ") ,")
    }

    /// Returns the distance of the operator after it, which skips the `NOT` of `NOT IN`.
    fn operator_distance(&self) -> usize {
        if self.after(1, "NOT") { 2 } else { 1 }
    }

    /// Whether a comparison operator, `BETWEEN` or `IN` follows it.
    fn precedes_comparison(&self) -> bool {
        let operator = self.operator_distance();
        self.after(operator, ORDERINGS)
            || self.after(operator, EQUALITIES)
            || self.after(operator, "BETWEEN IN")
    }

    /// Whether the token at `at` may begin a numeric literal.
    fn is_number_at(&self, at: usize) -> bool {
        let starts = |first: char| first.is_ascii_digit() || "-.".contains(first);
        self.tokens.get(at).is_some_and(|token| token.text.starts_with(starts))
    }

    /// Whether it is the first argument of one of these functions.
    fn is_argument(&self, functions: &str) -> bool {
        self.before(1, "(") && self.before(2, functions) && self.after(1, ") ,")
    }

    /// Whether it begins an item in the list of this clause.
    fn begins_item(&self, clause: &str) -> bool {
        if !self.before(1, ", BY SET SELECT DISTINCT") {
            return false;
        }

        // Look back for the start of the clause, within the same parentheses.
        let mut depth = 0;
        for token in self.tokens[..self.first].iter().rev() {
            depth += i32::from(token.text == ")") - i32::from(token.text == "(");
            if depth < 0 {
                return false;
            }
            if depth == 0 && token.is(CLAUSES) {
                return token.is(clause);
            }
        }
        false
    }

    /// Whether it is summed, or an operand of arithmetic.
    fn is_computed(&self) -> bool {
        self.is_argument("sum total") || self.before(1, "+ - * /") || self.after(1, "+ - * /")
    }

    /// Whether a decimal is sorted, or compared with anything that may have another form.
    fn needs_order(&self) -> bool {
        if self.needs_order_as_left_side()
            || self.is_argument("min max coalesce ifnull")
            || self.is_in_compared_row()
        {
            return true;
        }
        let ends_operand = !self.after(1, TIGHTER);
        ends_operand
            && (self.needs_order_as_right_side()
                || self.begins_item("ORDER")
                || self.may_be_sorted_result())
    }

    fn needs_order_as_left_side(&self) -> bool {
        let Self { tokens, last, .. } = *self;
        let operator = self.operator_distance();
        // An argument gets the collation itself.
        let has_argument = tokens.get(last + 2).is_some_and(|token| token.kind == Kind::Mark);
        let meets_other_form = self.after(1, ORDERINGS) && !has_argument
            || self.after(operator, "BETWEEN")
            || self.after(operator, "IN") && self.is_number_at(last + operator + 2)
            || self.after(1, EQUALITIES) && self.is_number_at(last + 2) && !self.begins_item("SET");
        meets_other_form && column_before(tokens, last + 1).is_some()
    }

    fn needs_order_as_right_side(&self) -> bool {
        // The lower bound has one token, or three as in `book.price`.
        let is_upper_bound =
            self.before(1, "AND") && (self.before(3, "BETWEEN") || self.before(5, "BETWEEN"));
        self.before(1, ORDERINGS)
            || self.before(1, "BETWEEN")
            || is_upper_bound
            || self.before(1, EQUALITIES) && self.is_number_at(self.first.wrapping_sub(2))
    }

    /// Whether it is a result that `ORDER BY` may name by an alias or by its number. The sort then
    /// takes the result's collation.
    fn may_be_sorted_result(&self) -> bool {
        let is_named =
            self.after(1, "AS") || self.after(1, ", FROM") && self.precedes_order_by_number();
        is_named && self.begins_item("SELECT")
    }

    /// Whether a later `ORDER BY` names a result by its number.
    fn precedes_order_by_number(&self) -> bool {
        let tokens = self.tokens;
        let mut order = (self.last..tokens.len()).skip_while(|at| !tokens[*at].is("ORDER"));
        order.any(|at| self.is_number_at(at + 1) && tokens[at].is("BY ,"))
    }

    /// Whether it is a whole operand of a comparison.
    fn is_compared(&self) -> bool {
        let is_left_side = self.precedes_comparison()
            && (self.before(1, "(") || !self.before(1, TIGHTER))
            && !self.begins_item("SET");
        if is_left_side {
            return true;
        }
        let follows_operator = self.before(1, ORDERINGS) || self.before(1, "BETWEEN");
        follows_operator && !self.after(1, TIGHTER) && !self.after(1, "OVER FILTER")
    }

    /// Whether it is an item of a row that is compared, as in `(price, id) > (?, ?)`.
    fn is_in_compared_row(&self) -> bool {
        self.is_list_item()
            && self.enclosure("(", ")").is_some_and(|row| {
                row.after(1, ORDERINGS) && (row.first == 0 || row.before(1, BEFORE_OPERAND))
            })
    }

    /// Returns the position of the operand to its right, if it is compared with one.
    fn right_operand(&self) -> Option<usize> {
        if !self.precedes_comparison() || !self.is_compared() {
            return None;
        }
        // Skip the `NOT` of `IS NOT`.
        let next = self.last + self.operator_distance() + 1;
        let operand = if is_at(self.tokens, next, "NOT") { next + 1 } else { next };
        if operand < self.tokens.len() { Some(operand) } else { None }
    }

    /// Whether it is compared with a subquery, or with a column that may have another type.
    fn meets_other_type(&self, columns: &Columns<'_>, ty: &Type) -> bool {
        let tokens = self.tokens;
        let Some(at) = self.right_operand() else { return false };
        if tokens[at].is("(") && is_at(tokens, at + 1, "SELECT") {
            return true;
        }
        let Some(column) = column_after(tokens, at - 1) else { return false };
        !tokens[column].is("NULL") && columns.ty(&tokens[column]) != Some(ty)
    }

    fn meets_time_literal(&self) -> bool {
        let text = self.right_operand().and_then(|at| self.tokens[at].text.strip_prefix('\''));
        text.is_some_and(|text| parse_date_time(text.trim_end_matches('\'')).is_ok())
    }

    /// Whether a time of day meets one of SQLite's functions, or a literal that keeps its form.
    fn is_read_as_text(&self) -> bool {
        if self.is_argument("time") || self.before(4, "strftime") && self.after(1, ")") {
            return true;
        }
        self.outwards().any(|value| {
            let Some(at) = value.right_operand() else { return false };
            let other = &self.tokens[at];
            let is_expression = value.last != self.last;
            other.is("CURRENT_TIME")
                || other.is("time") && is_at(self.tokens, at + 1, "(")
                || is_expression && other.text.starts_with('\'')
        })
    }

    /// Whether a decimal reaches a comparison that no collation can correct.
    fn escapes(&self) -> bool {
        if self.before(1, "CASE") || self.outwards().any(|value| value.is_compared_in_call()) {
            return true;
        }
        if !self.before(1, "( , SELECT DISTINCT") {
            return false;
        }
        if !self.after(1, ") , FROM") {
            return self.has_reused_bare_alias();
        }

        let Some(list) = self.enclosure("(", ")") else { return false };
        // `WITH x(a, b) AS (…)` renames its results.
        let is_renamed = list.before(1, "AS") && list.before(2, ")") && self.begins_item("SELECT");
        is_renamed || list.is_searched_for_value()
    }

    /// Whether a function compares it with its other arguments, as in `max(price, 50)`.
    fn is_compared_in_call(&self) -> bool {
        let has_others = self.before(1, ",") || self.after(1, ",");
        self.is_list_item()
            && has_others
            && self.enclosure("(", ")").is_some_and(|list| list.before(1, "min max nullif"))
    }

    /// Whether it is a result with an alias without `AS`, which is used again.
    fn has_reused_bare_alias(&self) -> bool {
        let Some(alias) = self.tokens.get(self.last + 1).and_then(Token::name) else {
            return false;
        };
        self.after(2, ", FROM")
            && self.begins_item("SELECT")
            && Self::all(self.tokens, &alias).count() > 1
    }

    /// Whether it is the list in `? IN (…)` or `8 NOT IN (…)`.
    fn is_searched_for_value(&self) -> bool {
        let distance = if self.before(2, "NOT") { 3 } else { 2 };
        let Some(sought) = self.tokens.get(self.first.wrapping_sub(distance)) else { return false };
        let is_value = sought.kind == Kind::Mark
            || sought.text.starts_with(|character: char| character.is_ascii_digit());
        self.before(1, "IN") && is_value
    }

    /// Whether a time may be compared with one that SQLite has written; see [`CLOCKS`].
    fn meets_clock(&self) -> bool {
        let precedes_clock = self.after(2, CLOCKS)
            && (self.after(1, ORDERINGS)
                || self.after(1, "BETWEEN")
                || self.after(1, EQUALITIES) && !self.begins_item("SET"));
        // The parenthesis may end a call of `datetime`.
        let follows_clock = self.before(1, ORDERINGS) && self.before(2, "CURRENT_TIMESTAMP )");
        precedes_clock || follows_clock
    }
}
