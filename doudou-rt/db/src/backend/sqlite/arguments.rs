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

pub(super) const EQUALITIES: &str = "= == <> != IS";
pub(super) const ORDERINGS: &str = "< <= > >=";
/// The operators that bind more tightly than a comparison, and the starts of calls and paths.
pub(super) const TIGHTER: &str = "+ - * / % | & ~ COLLATE ( .";

/// The role of a placeholder. The numbers are positions of tokens.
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
    commas: usize,
}

/// Returns the position of the column that is the whole operand before the token `operator`.
pub(super) fn column_before(tokens: &[Token<'_>], operator: usize) -> Option<usize> {
    let name = operator.checked_sub(1).filter(|at| is_name(&tokens[*at]))?;
    let start = if name > 1 && tokens[name - 1].is(".") { name - 2 } else { name };
    let before = start.wrapping_sub(1);
    (is_at(tokens, before, "(") || !is_at(tokens, before, TIGHTER)).then_some(name)
}

/// Returns the position of the column that is the whole operand after the token `operator`.
pub(super) fn column_after(tokens: &[Token<'_>], operator: usize) -> Option<usize> {
    let name = operator + if is_at(tokens, operator + 2, ".") { 3 } else { 1 };
    (is_name(tokens.get(name)?) && !is_at(tokens, name + 1, TIGHTER)).then_some(name)
}

pub(super) fn is_name(token: &Token<'_>) -> bool {
    matches!(token.kind, Kind::Word | Kind::Quoted) && !token.text.starts_with('\'')
}

/// Returns the position and the role of each placeholder and string literal.
fn roles(tokens: &[Token<'_>]) -> Vec<(usize, Role)> {
    let is = |at: usize, list| is_at(tokens, at, list);
    let with_not = |at: usize| if is(at.wrapping_sub(1), "NOT") { at - 1 } else { at };
    let mut level = Level::default();
    let mut outer = Vec::new();
    let mut found = Vec::new();
    // The columns that the last `INSERT` lists, and the `BETWEEN` of the last `AND`.
    let mut inserted = Vec::new();
    let mut range = None;
    for (at, token) in tokens.iter().enumerate() {
        let before = at.wrapping_sub(1);
        let clause = level.clause.unwrap_or(usize::MAX);
        if token.is("(") {
            let list = is(before, "IN").then(|| with_not(before));
            let is_row = is(clause, "VALUES") && outer.is_empty();
            if is(clause, "INTO") {
                let names = (at + 1..tokens.len()).take_while(|at| !is(*at, ")"));
                inserted = names.step_by(2).collect();
            }
            outer.push(std::mem::replace(&mut level, Level { list, is_row, ..Level::default() }));
        } else if token.is(")") {
            level = outer.pop().unwrap_or_default();
        } else if token.is(",") {
            level.commas += 1;
        } else if token.is("; INTO VALUES SET SELECT FROM WHERE ON RETURNING") {
            level.clause = Some(at);
            level.list = None;
            inserted.retain(|_| token.is("VALUES"));
        } else if token.is("BETWEEN") {
            level.between = Some(with_not(at));
        } else if token.is("AND") {
            range = level.between.take();
        }
        if token.kind != Kind::Mark && !token.text.starts_with('\'') {
            continue;
        }
        let is_item = is(before, "( ,") && is(at + 1, ") ,");
        let operator = if is(before, "NOT") { before.wrapping_sub(1) } else { before };
        let compared = |column, is_ordered| Role::Compared { column, is_ordered };
        let role = if is(at + 1, TIGHTER) {
            Role::Other
        } else if let Some(operator) = level.list.filter(|_| is_item) {
            Role::Listed { column: column_before(tokens, operator), operator }
        } else if level.is_row && is_item {
            inserted.get(level.commas).map_or(Role::Other, |name| Role::Assigned(*name))
        } else if is(clause, "SET") && is(before, "=") && is(at.wrapping_sub(3), "SET ,") {
            Role::Assigned(at - 2)
        } else if is(operator, EQUALITIES) || is(operator, ORDERINGS) {
            compared(column_before(tokens, operator), is(operator, ORDERINGS))
        } else if let Some(between) =
            level.between.filter(|_| is(before, "BETWEEN")).or(range.filter(|_| is(before, "AND")))
        {
            compared(column_before(tokens, between), true)
        } else if (is(at + 1, EQUALITIES) || is(at + 1, ORDERINGS))
            && (is(before, "(") || !is(before, TIGHTER))
        {
            compared(column_after(tokens, at + 1), is(at + 1, ORDERINGS))
        } else {
            Role::Other
        };
        found.push((at, role));
    }
    found
}

/// Finds the types of the columns that a statement names.
pub(super) struct Columns<'a> {
    pub(super) catalogue: &'a Catalogue,
    pub(super) tables: BTreeSet<String>,
    /// The names after `AS`, which may hide a column.
    aliases: BTreeSet<String>,
}

impl<'a> Columns<'a> {
    fn new(tokens: &[Token<'_>], catalogue: &'a Catalogue, table: Option<&str>) -> Self {
        let names = tokens.iter().filter_map(Token::name).chain(table.map(str::to_ascii_lowercase));
        let aliases =
            tokens.windows(2).filter(|pair| pair[0].is("AS")).filter_map(|pair| pair[1].name());
        let tables = names.filter(|name| catalogue.has_table(name)).collect();
        Self { catalogue, tables, aliases: aliases.collect() }
    }

    /// Returns the type of a time or a decimal, if all columns of this name are ours and have it.
    pub(super) fn ty(&self, name: &Token<'_>) -> Option<&'a Type> {
        let name = name.name().filter(|name| !self.aliases.contains(name))?;
        let mut all = self.tables.iter().filter_map(|table| self.catalogue.column(table, &name));
        match all.next()? {
            first @ Stored::Own(
                ty @ (Type::Date | Type::DateTime { .. } | Type::Decimal { .. } | Type::Time(_)),
            ) => all.all(|other| other == first).then_some(ty),
            _ => None,
        }
    }
}

/// Reads a text as the time or the decimal that its column holds, if it spells one.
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
    let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let (hours, rest) = text.split_once(':')?;
    let rest = format!("00:{rest}").parse::<NaiveTime>().ok()? - NaiveTime::MIN;
    let time = TimeDelta::hours(hours.parse::<u32>().ok()?.into()) + rest;
    Some(sign * time.num_microseconds()?)
}

/// Rewrites a string literal that spells a time or a decimal in the form of its column.
fn stored_form(literal: &Token<'_>, ty: &Type) -> Option<String> {
    let text = Bound::Text(literal.text[1..].strip_suffix('\'')?.to_owned());
    let value = Some(parsed(&text, Some(ty))).filter(|value| *value != text)?;
    let value = coerce(value, Some(ty), Purpose::Compare).ok()?;
    match encode(value, Some(ty), Purpose::Compare) {
        Ok(Value::String(Some(text))) if !text.contains('\'') => Some(format!("'{text}'")),
        Ok(Value::BigInt(Some(micros))) => Some(format!(" {micros} ")),
        _ => None,
    }
}

/// Returns the byte ranges of a statement whose comparisons must stay as they are written.
///
/// A definition is stored, and other programs lack our collations. `INDEXED BY` and the target of
/// an upsert must match the condition of a partial index exactly.
fn fixed_text(statement: &[Token<'_>]) -> Vec<RangeInclusive<usize>> {
    let has = |word| statement.iter().any(|token| token.is(word));
    let copies_rows = has("TABLE") && has("SELECT");
    let is_whole = is_at(statement, 0, "CREATE ALTER") && !copies_rows
        || statement.windows(2).any(|pair| pair[0].is("INDEXED") && pair[1].is("BY"));
    let targets =
        (0..statement.len()).filter(|at| statement[*at].is("CONFLICT")).filter_map(|at| {
            Some(statement[at].start..=statement[at..].iter().find(|token| token.is("DO"))?.start)
        });
    targets.chain(is_whole.then_some(0..=usize::MAX)).collect()
}

/// Returns the SQL with a bare `?` for each returned value. `table` is one that it may not name.
pub(super) fn bind(
    sql: &str,
    tokens: &[Token<'_>],
    arguments: &[Bound],
    catalogue: &Catalogue,
    table: Option<&str>,
) -> Result<(String, Vec<Value>)> {
    let columns = Columns::new(tokens, catalogue, table);
    let mut roles = roles(tokens);
    let literals = roles.extract_if(.., |(at, _)| tokens[*at].kind != Kind::Mark);
    let literals: Vec<_> = literals
        .filter_map(|(at, role)| match role {
            Role::Compared { column, .. } | Role::Listed { column, .. } => {
                Some((tokens[at].range(), stored_form(&tokens[at], columns.ty(&tokens[column?])?)?))
            }
            _ => None,
        })
        .collect();
    // As in SQLite, a bare `?` or a new name has the number after the highest so far.
    let mut highest = 0;
    let mut named = BTreeMap::new();
    let number = |(at, _): &(usize, Role)| {
        let number = match tokens[*at].text {
            "?" => highest + 1,
            mark => mark[1..]
                .parse()
                .unwrap_or_else(|_| *named.entry(mark).or_insert(highest + 1))
                .max(1),
        };
        highest = number.max(highest);
        number
    };
    let numbers: Vec<usize> = roles.iter().map(number).collect();
    // SQLite would take missing arguments for `NULL`.
    if highest != arguments.len() {
        return Err(tokens::wrong_count(sql, highest, arguments.len()));
    }
    let mut edits = Vec::<(Range<usize>, &str)>::new();
    let mut values = Vec::new();
    for ((at, role), number) in roles.into_iter().zip(numbers) {
        let (column, purpose) = match role {
            Role::Assigned(column) => (Some(column), Purpose::Store),
            Role::Compared { column, .. } | Role::Listed { column, .. } => {
                (column, Purpose::Compare)
            }
            Role::Other => (None, Purpose::Store),
        };
        let ty = column.and_then(|column| columns.ty(&tokens[column]));
        let value = &parsed(&arguments[number - 1], ty);
        let is_time = matches!(value, Bound::Date(_) | Bound::DateTime(_) | Bound::Timestamp(_));
        let is_decimal = matches!(value, Bound::Decimal(_));
        let is_number = is_decimal || matches!(value, Bound::Integer(_) | Bound::Float(_));
        let ty =
            ty.filter(|ty| if matches!(ty, Type::Decimal { .. }) { is_number } else { is_time });
        let has_collation = is_at(tokens, at.wrapping_sub(3), "COLLATE");
        let mark = match (role, ty) {
            (Role::Compared { is_ordered: true, .. }, Some(_)) if is_number => "? COLLATE decimal",
            (_, Some(_)) | (Role::Assigned(_), _) => "?",
            (Role::Listed { operator, .. }, _) if is_time => {
                let start = tokens[operator].start;
                edits.push((start..start, " COLLATE doudou_time "));
                "?"
            }
            _ if is_time => "? COLLATE doudou_time",
            // A text would be greater than every number.
            (Role::Compared { .. }, _) if is_decimal && !has_collation => "CAST(? AS NUMERIC)",
            _ => "?",
        };
        edits.push((tokens[at].range(), mark));
        let purpose = if ty.is_some() { purpose } else { Purpose::Store };
        let encoded =
            coerce(value.clone(), ty, purpose).and_then(|coerced| encode(coerced, ty, purpose));
        values.push(encoded.map_err(|reason| Error::invalid(format!("invalid value: {reason}")))?);
    }
    for statement in statements(tokens) {
        let mut own = comparisons::collate(statement, &columns);
        let [first, end] = [statement[0].start, statement[statement.len() - 1].range().end]
            .map(|at| literals.partition_point(|(range, _)| range.start < at));
        own.extend(literals[first..end].iter().map(|(range, text)| (range.clone(), text.as_str())));
        if !own.is_empty() {
            let fixed = fixed_text(statement);
            own.retain(|(range, _)| !fixed.iter().any(|part| part.contains(&range.start)));
            edits.extend(own);
        }
    }
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    edits.dedup();
    let mut text = String::with_capacity(sql.len());
    let mut end = 0;
    for (range, replacement) in edits {
        text.extend([&sql[end..range.start], replacement]);
        end = range.end;
    }
    Ok((text + &sql[end..], values))
}
