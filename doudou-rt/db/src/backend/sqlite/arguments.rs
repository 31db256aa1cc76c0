//! Binds the arguments of raw SQL so that they compare by value.
//!
//! Times and decimals are stored as text. An argument that is compared with a column or assigned to
//! one gets that column's form, which keeps its index usable. Any other gets a collation.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use chrono::{NaiveTime, TimeDelta};
use sea_query::Value;

use super::catalogue::{Catalogue, Stored};
use super::comparisons;
use super::forms::encode;
use super::raw_sql::statements;
use crate::error::{Error, Result};
use crate::sql::tokens::{self, Kind, Token, is_at};
use crate::sql::{Purpose, coerce};
use crate::table::Type;
use crate::value::{Bound, parse_date_time};

/// The operators that test for equality.
pub(super) const EQUALITIES: &str = "= == <> != IS";
/// The operators that compare by order.
pub(super) const ORDERINGS: &str = "< <= > >=";
/// The operators that bind more tightly than a comparison, and the starts of calls and paths.
pub(super) const TIGHTER: &str = "+ - * / % | & ~ COLLATE ( .";

/// A range of bytes in the SQL, and the text that replaces it. An empty range inserts the text.
type Edit<'a> = (Range<usize>, &'a str);

/// A placeholder or a string literal.
#[derive(Clone, Copy)]
struct ValueToken {
    /// The position of the token.
    at: usize,
    role: Role,
}

/// The role of a value in its statement. The numbers are positions of tokens.
#[derive(Clone, Copy)]
enum Role {
    /// It is the new value of the column with this name.
    Assigned(usize),
    /// It is compared, with the column of this name or else with an expression.
    Compared {
        column: Option<usize>,
        is_ordered: bool,
    },
    /// It is in the list of the `IN` or `NOT IN` at `operator`.
    Listed {
        column: Option<usize>,
        operator: usize,
    },
    Other,
}

impl Role {
    /// Returns the position of the column that the value is assigned to or compared with.
    fn column(self) -> Option<usize> {
        match self {
            Self::Assigned(column) => Some(column),
            Self::Compared { column, .. } | Self::Listed { column, .. } => column,
            Self::Other => None,
        }
    }

    fn is_compared(self) -> bool {
        matches!(self, Self::Compared { .. } | Self::Listed { .. })
    }
}

/// The state of the scan within one pair of parentheses.
#[derive(Default)]
struct Level {
    /// The last of the keywords that begin a clause.
    clause: Option<usize>,
    /// The position of a `BETWEEN` or `NOT BETWEEN` that still lacks its `AND`.
    between: Option<usize>,
    /// The position of the `IN` or `NOT IN` that this list belongs to.
    list: Option<usize>,
    /// Whether this is a row after `VALUES`.
    is_row: bool,
    /// The number of commas so far, which is the index of the current item.
    commas: usize,
}

/// Returns the position of the column that is the whole operand before the token `operator`.
pub(super) fn column_before(tokens: &[Token<'_>], operator: usize) -> Option<usize> {
    let name = operator.checked_sub(1).filter(|at| is_name(&tokens[*at]))?;
    let is_qualified = name > 1 && tokens[name - 1].is(".");
    let start = if is_qualified { name - 2 } else { name };
    if continues_expression(tokens, start) { None } else { Some(name) }
}

/// Returns the position of the column that is the whole operand after the token `operator`.
pub(super) fn column_after(tokens: &[Token<'_>], operator: usize) -> Option<usize> {
    let is_qualified = is_at(tokens, operator + 2, ".");
    let name = if is_qualified { operator + 3 } else { operator + 1 };
    let is_whole_operand = is_name(tokens.get(name)?) && !is_at(tokens, name + 1, TIGHTER);
    if is_whole_operand { Some(name) } else { None }
}

/// Whether the token at `at` follows an operator that binds more tightly than a comparison, so that
/// it is only the end of an operand.
fn continues_expression(tokens: &[Token<'_>], at: usize) -> bool {
    let before = at.wrapping_sub(1);
    // `TIGHTER` also has the parenthesis, which begins a new expression.
    is_at(tokens, before, TIGHTER) && !is_at(tokens, before, "(")
}

/// Whether a token is a word or a quoted name, and not a string literal.
pub(super) fn is_name(token: &Token<'_>) -> bool {
    matches!(token.kind, Kind::Word | Kind::Quoted) && !token.text.starts_with('\'')
}

/// Finds the role of each value, in one pass over the tokens.
///
/// A position before the first token wraps around, and so matches no word.
struct Scanner<'a> {
    tokens: &'a [Token<'a>],
    level: Level,
    /// The states outside the open parentheses.
    outer_levels: Vec<Level>,
    /// The positions of the columns that the current `INSERT` lists.
    inserted_columns: Vec<usize>,
    /// The position of the `BETWEEN` or `NOT BETWEEN` that the last `AND` belongs to, if any.
    between_of_last_and: Option<usize>,
}

impl<'a> Scanner<'a> {
    /// Returns the placeholders and the string literals, in order.
    fn find_values(tokens: &'a [Token<'a>]) -> Vec<ValueToken> {
        let mut scanner = Self {
            tokens,
            level: Level::default(),
            outer_levels: Vec::new(),
            inserted_columns: Vec::new(),
            between_of_last_and: None,
        };

        let mut found = Vec::new();
        for (at, token) in tokens.iter().enumerate() {
            if token.kind == Kind::Mark || token.text.starts_with('\'') {
                found.push(ValueToken { at, role: scanner.role(at) });
            } else {
                scanner.advance(at);
            }
        }
        found
    }

    fn is(&self, at: usize, list: &str) -> bool {
        is_at(self.tokens, at, list)
    }

    /// Whether the current clause within the innermost parentheses begins with this keyword.
    fn is_in_clause(&self, keyword: &str) -> bool {
        self.level.clause.is_some_and(|at| self.is(at, keyword))
    }

    /// Returns the start of the operator at `at`, which is the `NOT` before it if there is one.
    fn operator_start(&self, at: usize) -> usize {
        if self.is(at.wrapping_sub(1), "NOT") { at - 1 } else { at }
    }

    /// Updates the state for a token that isn't a value.
    fn advance(&mut self, at: usize) {
        let token = self.tokens[at];
        if token.is("(") {
            self.open_parenthesis(at);
        } else if token.is(")") {
            self.level = self.outer_levels.pop().unwrap_or_default();
        } else if token.is(",") {
            self.level.commas += 1;
        } else if token.is("; INTO VALUES SET SELECT FROM WHERE ON RETURNING") {
            self.level.clause = Some(at);
            // `IN (SELECT …)` has no list of values.
            self.level.list = None;
            // The columns of an insert apply only to the `VALUES` that follow them directly.
            if !token.is("VALUES") {
                self.inserted_columns.clear();
            }
        } else if token.is("BETWEEN") {
            self.level.between = Some(self.operator_start(at));
        } else if token.is("AND") {
            self.between_of_last_and = self.level.between.take();
        }
    }

    /// Begins a new level for the parenthesis at `at`.
    fn open_parenthesis(&mut self, at: usize) {
        if self.is_in_clause("INTO") {
            // Every second token is a name, because commas separate them.
            let column_list = (at + 1..self.tokens.len()).take_while(|at| !self.is(*at, ")"));
            self.inserted_columns = column_list.step_by(2).collect();
        }

        let before = at.wrapping_sub(1);
        let list = if self.is(before, "IN") { Some(self.operator_start(before)) } else { None };
        let is_row = self.is_in_clause("VALUES") && self.outer_levels.is_empty();
        let outer = std::mem::replace(&mut self.level, Level { list, is_row, ..Level::default() });
        self.outer_levels.push(outer);
    }

    /// Returns the role of the value at `at`, up to which the scan has come.
    fn role(&self, at: usize) -> Role {
        let before = at.wrapping_sub(1);
        // In `? + 1`, the value is only the start of an operand.
        if self.is(at + 1, TIGHTER) {
            return Role::Other;
        }

        // `column IN (…, ?, …)` and `VALUES (…, ?, …)`.
        let is_item = self.is(before, "( ,") && self.is(at + 1, ") ,");
        if is_item && let Some(operator) = self.level.list {
            return Role::Listed { column: column_before(self.tokens, operator), operator };
        }
        if is_item && self.level.is_row {
            return match self.inserted_columns.get(self.level.commas) {
                Some(&column) => Role::Assigned(column),
                None => Role::Other,
            };
        }

        // `SET column = ?` and `SET …, column = ?`.
        if self.is_in_clause("SET") && self.is(before, "=") && self.is(at.wrapping_sub(3), "SET ,")
        {
            return Role::Assigned(at - 2);
        }

        self.comparison(at).unwrap_or(Role::Other)
    }

    /// Returns the role of the value at `at`, if it is one side of a comparison.
    fn comparison(&self, at: usize) -> Option<Role> {
        let tokens = self.tokens;
        let before = at.wrapping_sub(1);

        // `column < ?` and `column IS NOT ?`.
        let operator = if self.is(before, "NOT") { before.wrapping_sub(1) } else { before };
        if self.is(operator, EQUALITIES) || self.is(operator, ORDERINGS) {
            let is_ordered = self.is(operator, ORDERINGS);
            return Some(Role::Compared { column: column_before(tokens, operator), is_ordered });
        }

        // `column BETWEEN ? AND ?`.
        let between = if self.is(before, "BETWEEN") {
            self.level.between
        } else if self.is(before, "AND") {
            self.between_of_last_and
        } else {
            None
        };
        if let Some(between) = between {
            let column = column_before(tokens, between);
            return Some(Role::Compared { column, is_ordered: true });
        }

        // `? < column`.
        let next = at + 1;
        let precedes_operator = self.is(next, EQUALITIES) || self.is(next, ORDERINGS);
        if precedes_operator && !continues_expression(tokens, at) {
            let is_ordered = self.is(next, ORDERINGS);
            return Some(Role::Compared { column: column_after(tokens, next), is_ordered });
        }
        None
    }
}

/// Finds the types of the columns that a statement names.
pub(super) struct Columns<'a> {
    pub(super) catalogue: &'a Catalogue,
    /// The tables whose columns the statement may mean, in lower case.
    pub(super) tables: BTreeSet<String>,
    /// The names after `AS`, which may hide a column.
    aliases: BTreeSet<String>,
}

impl<'a> Columns<'a> {
    /// Assumes that the statement uses each table whose name is among its tokens, and `table`.
    fn new(tokens: &[Token<'_>], catalogue: &'a Catalogue, table: Option<&str>) -> Self {
        let names = tokens.iter().filter_map(Token::name).chain(table.map(str::to_ascii_lowercase));
        let tables = names.filter(|name| catalogue.has_table(name)).collect();
        let aliases =
            tokens.windows(2).filter(|pair| pair[0].is("AS")).filter_map(|pair| pair[1].name());
        Self { catalogue, tables, aliases: aliases.collect() }
    }

    /// Returns the type of a time or a decimal, if all columns of this name are ours and have it.
    pub(super) fn ty(&self, token: &Token<'_>) -> Option<&'a Type> {
        let name = token.name()?;
        if self.aliases.contains(&name) {
            return None;
        }

        let mut found = self.tables.iter().filter_map(|table| self.catalogue.column(table, &name));
        let first = found.next()?;
        let Stored::Own(ty) = first else { return None };
        let is_time_or_decimal =
            matches!(ty, Type::Date | Type::DateTime { .. } | Type::Decimal { .. } | Type::Time(_));
        if is_time_or_decimal && found.all(|other| other == first) { Some(ty) } else { None }
    }
}

/// Reads a text as the time or the decimal that its column holds, if it spells one. Any other value
/// stays as it is. `ty` is the result of [`Columns::ty`].
fn parsed(value: &Bound, ty: Option<&Type>) -> Bound {
    let found = match (value, ty) {
        (Bound::Text(_), Some(Type::Decimal { .. })) => {
            coerce(value.clone(), ty, Purpose::Compare).ok()
        }
        (Bound::Text(text), Some(Type::Time(_))) => parse_time(text).map(Bound::Time),
        (Bound::Text(text), Some(_)) => parse_date_time(text).ok().map(Bound::DateTime),
        _ => None,
    };
    found.unwrap_or_else(|| value.clone())
}

/// Returns the microseconds of a time of day or a duration, such as `09:30` or `-100:00:00.5`.
fn parse_time(text: &str) -> Option<i64> {
    let (sign, unsigned) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text),
    };

    // The hours are parsed apart, because a duration can have more than 23.
    let (hours, minutes_and_seconds) = unsigned.split_once(':')?;
    let within_hour = format!("00:{minutes_and_seconds}").parse::<NaiveTime>().ok()?;
    let time = TimeDelta::hours(hours.parse::<u32>().ok()?.into()) + (within_hour - NaiveTime::MIN);
    Some(sign * time.num_microseconds()?)
}

/// Rewrites a string literal that spells a time or a decimal in the form of its column.
fn stored_form(literal: &Token<'_>, ty: &Type) -> Option<String> {
    let unquoted = literal.text[1..].strip_suffix('\'')?;
    let as_written = Bound::Text(unquoted.to_owned());
    let value = parsed(&as_written, Some(ty));
    if value == as_written {
        return None;
    }

    let coerced = coerce(value, Some(ty), Purpose::Compare).ok()?;
    match encode(coerced, Some(ty), Purpose::Compare) {
        Ok(Value::String(Some(text))) if !text.contains('\'') => Some(format!("'{text}'")),
        // Unlike the quoted literal, a number could merge with its neighbours without the spaces.
        Ok(Value::BigInt(Some(micros))) => Some(format!(" {micros} ")),
        _ => None,
    }
}

/// The replacement for a string literal.
struct RewrittenLiteral {
    /// The bytes of the literal in the SQL.
    range: Range<usize>,
    text: String,
}

/// Returns the [`stored_form`] of a string literal that is compared with a time or a decimal column.
fn rewrite_literal(
    tokens: &[Token<'_>],
    literal: ValueToken,
    columns: &Columns<'_>,
) -> Option<RewrittenLiteral> {
    if !literal.role.is_compared() {
        return None;
    }
    let ty = columns.ty(&tokens[literal.role.column()?])?;
    let token = &tokens[literal.at];
    Some(RewrittenLiteral { range: token.range(), text: stored_form(token, ty)? })
}

/// Returns the byte ranges of a statement whose comparisons must stay as they are written.
///
/// A definition is stored, and other programs lack our collations. `INDEXED BY` and the target of
/// an upsert must match the condition of a partial index exactly.
fn fixed_text(statement: &[Token<'_>]) -> Vec<RangeInclusive<usize>> {
    let mut fixed = Vec::new();
    // The target of an upsert reaches from `CONFLICT` to `DO`.
    for (at, token) in statement.iter().enumerate() {
        if token.is("CONFLICT")
            && let Some(action) = statement[at..].iter().find(|later| later.is("DO"))
        {
            fixed.push(token.start..=action.start);
        }
    }

    // The query of `CREATE TABLE … AS SELECT` runs only once, and isn't stored.
    let has = |word| statement.iter().any(|token| token.is(word));
    let copies_rows = has("TABLE") && has("SELECT");
    let is_definition = is_at(statement, 0, "CREATE ALTER") && !copies_rows;
    let names_index = statement.windows(2).any(|pair| pair[0].is("INDEXED") && pair[1].is("BY"));
    if is_definition || names_index {
        fixed.push(0..=usize::MAX);
    }
    fixed
}

/// Returns the number of the argument that each placeholder takes, counted from 1.
///
/// As in SQLite, `?2` states its number. A bare `?` or a new name has the number after the highest
/// so far.
fn argument_numbers(tokens: &[Token<'_>], placeholders: &[ValueToken]) -> Vec<usize> {
    let mut numbers = Vec::with_capacity(placeholders.len());
    let mut highest: usize = 0;
    let mut named = BTreeMap::new();
    for placeholder in placeholders {
        let mark = tokens[placeholder.at].text;
        let number = if mark == "?" {
            highest + 1
        } else if let Ok(stated) = mark[1..].parse::<usize>() {
            stated.max(1)
        } else {
            *named.entry(mark).or_insert(highest + 1)
        };
        highest = highest.max(number);
        numbers.push(number);
    }
    numbers
}

/// Whether a value has a date, with or without a time of day.
fn is_time(value: &Bound) -> bool {
    matches!(value, Bound::Date(_) | Bound::DateTime(_) | Bound::Timestamp(_))
}

fn is_number(value: &Bound) -> bool {
    matches!(value, Bound::Decimal(_) | Bound::Integer(_) | Bound::Float(_))
}

/// Encodes the argument of a placeholder, and adds the edits that make it compare by value.
fn bind_argument(
    tokens: &[Token<'_>],
    placeholder: ValueToken,
    argument: &Bound,
    columns: &Columns<'_>,
    edits: &mut Vec<Edit<'_>>,
) -> Result<Value> {
    let role = placeholder.role;
    let column_type = role.column().and_then(|column| columns.ty(&tokens[column]));
    let value = parsed(argument, column_type);

    // The value gets the form of its column only if both are numbers, or both are times.
    let ty = column_type.filter(|ty| match ty {
        Type::Decimal { .. } => is_number(&value),
        _ => is_time(&value),
    });
    edit_placeholder(tokens, placeholder, &value, ty, edits);

    let purpose =
        if ty.is_some() && role.is_compared() { Purpose::Compare } else { Purpose::Store };
    let encoded = coerce(value, ty, purpose).and_then(|coerced| encode(coerced, ty, purpose));
    encoded.map_err(|reason| Error::invalid(format!("invalid value: {reason}")))
}

/// Adds the edits that turn a placeholder into a bare `?`, with a collation or a cast if its value
/// needs one. `ty` is the type of the column whose form the value gets, if any.
fn edit_placeholder(
    tokens: &[Token<'_>],
    placeholder: ValueToken,
    value: &Bound,
    ty: Option<&Type>,
    edits: &mut Vec<Edit<'_>>,
) {
    let ValueToken { at, role } = placeholder;
    let is_decimal = matches!(value, Bound::Decimal(_));
    // As in `column COLLATE name = ?`.
    let has_collation = is_at(tokens, at.wrapping_sub(3), "COLLATE");

    let mark = match (role, ty) {
        // In the form of their column, equal decimals have equal texts, but these aren't in order.
        (Role::Compared { is_ordered: true, .. }, Some(_)) if is_number(value) => {
            "? COLLATE decimal"
        }
        (_, Some(_)) | (Role::Assigned(_), _) => "?",
        // `IN` uses the collation of its left side, so that goes before the operator.
        (Role::Listed { operator, .. }, _) if is_time(value) => {
            let start = tokens[operator].start;
            edits.push((start..start, " COLLATE doudou_time "));
            "?"
        }
        _ if is_time(value) => "? COLLATE doudou_time",
        // A text would be greater than every number.
        (Role::Compared { .. }, _) if is_decimal && !has_collation => "CAST(? AS NUMERIC)",
        _ => "?",
    };
    edits.push((tokens[at].range(), mark));
}

/// Returns the edits for the comparisons of one statement of a script, apart from its placeholders.
/// `literals` are those of the whole script, in order.
fn comparison_edits<'a>(
    statement: &'a [Token<'a>],
    columns: &Columns<'_>,
    literals: &'a [RewrittenLiteral],
) -> Result<Vec<Edit<'a>>> {
    let mut edits = comparisons::collate(statement, columns)?;

    let start = statement[0].start;
    let end = statement[statement.len() - 1].range().end;
    let count_before = |at: usize| literals.partition_point(|literal| literal.range.start < at);
    for literal in &literals[count_before(start)..count_before(end)] {
        edits.push((literal.range.clone(), literal.text.as_str()));
    }

    if !edits.is_empty() {
        let fixed = fixed_text(statement);
        edits.retain(|(range, _)| !fixed.iter().any(|part| part.contains(&range.start)));
    }
    Ok(edits)
}

/// Returns the SQL with edits that don't overlap.
fn apply_edits(sql: &str, mut edits: Vec<Edit<'_>>) -> String {
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    // The values in the list of one `IN` all add the same collation.
    edits.dedup();

    let mut text = String::with_capacity(sql.len());
    let mut copied = 0;
    for (range, replacement) in edits {
        text.push_str(&sql[copied..range.start]);
        text.push_str(replacement);
        copied = range.end;
    }
    text.push_str(&sql[copied..]);
    text
}

/// Rewrites raw SQL so that its times and decimals compare by value. Returns the new SQL and its
/// arguments, with a bare `?` for each.
///
/// `table` is one whose columns the SQL may use without naming it, as a raw condition does.
pub(super) fn bind(
    sql: &str,
    tokens: &[Token<'_>],
    arguments: &[Bound],
    catalogue: &Catalogue,
    table: Option<&str>,
) -> Result<(String, Vec<Value>)> {
    let columns = Columns::new(tokens, catalogue, table);

    // Taking out the string literals leaves the placeholders.
    let mut placeholders = Scanner::find_values(tokens);
    let literals: Vec<_> = placeholders
        .extract_if(.., |value| tokens[value.at].kind != Kind::Mark)
        .filter_map(|literal| rewrite_literal(tokens, literal, &columns))
        .collect();

    let numbers = argument_numbers(tokens, &placeholders);
    let expected = numbers.iter().copied().max().unwrap_or(0);
    // SQLite would take missing arguments for `NULL`.
    if expected != arguments.len() {
        return Err(tokens::wrong_count(sql, expected, arguments.len()));
    }

    let mut edits = Vec::new();
    let mut values = Vec::new();
    for (placeholder, number) in placeholders.into_iter().zip(numbers) {
        let argument = &arguments[number - 1];
        values.push(bind_argument(tokens, placeholder, argument, &columns, &mut edits)?);
    }

    for statement in statements(tokens) {
        edits.extend(comparison_edits(statement, &columns, &literals)?);
    }
    Ok((apply_edits(sql, edits), values))
}
