//! Reads the spellings in an attribute's SQL that MySQL and standard SQL understand differently.
//!
//! A struct doesn't name its dialect, so the operands decide. Where they can't, the plan says so.

use std::collections::BTreeSet;

use crate::mysql::model::{Column, ColumnType, DefaultValue, IndexKey, Table};
use crate::mysql::sql::lex::{Spanned, Token, tokens};

const COMPARISONS: &str = "= <> != < <= > >= <=> ! && is in like regexp between not and or";
const BOUNDARIES: &str = "|| && , or when then else";
const TEXT_FUNCTIONS: &str =
    "case cast coalesce concat lower ltrim replace rtrim substr substring trim upper";

/// Returns whether a token is one of the words or symbols in a list that spaces separate.
fn is(spanned: &Spanned<'_>, list: &str) -> bool {
    matches!(spanned.token, Token::Word(own) | Token::Symbol(own)
        if list.split(' ').any(|word| own.eq_ignore_ascii_case(word)))
}

/// Returns the change of the nesting depth at a token.
fn nesting(spanned: &Spanned<'_>) -> i32 {
    i32::from(is(spanned, "( case")) - i32::from(is(spanned, ") end"))
}

fn column_type<'a>(table: &'a Table, spanned: &Spanned<'_>) -> Option<&'a ColumnType> {
    column(table, spanned).map(|column| &column.ty)
}

fn column<'a>(table: &'a Table, spanned: &Spanned<'_>) -> Option<&'a Column> {
    let name = match &spanned.token {
        Token::Word(name) => *name,
        Token::Name(name) => name,
        _ => return None,
    };
    table.column(name)
}

fn is_quoted_column(table: &Table, sql: &str, spanned: &Spanned<'_>) -> bool {
    matches!(&spanned.token, Token::Text(text) if table.column(text).is_some())
        && sql[spanned.start..].starts_with('"')
}

/// Turns the texts in double quotes that stand for columns into names.
///
/// `kind = "email"` keeps its text: the other column has no quotes, and this one needs none.
pub(super) fn resolve_quotes(table: &Table, sql: &str, all: &mut [Spanned<'_>]) {
    let has_other_column = all.iter().any(|spanned| column_type(table, spanned).is_some());
    let mut expects_value = false;
    for spanned in all {
        if is_quoted_column(table, sql, spanned)
            && let Token::Text(text) = &spanned.token
        {
            let is_exact = table.columns.iter().any(|column| column.name == *text);
            let needs_quotes =
                is_exact && text.contains(|letter: char| letter.is_uppercase() || letter == ' ');
            if needs_quotes || !(has_other_column && expects_value) {
                spanned.token = Token::Name(text.clone());
            }
        }
        let continues_list = is(spanned, "( ,") || matches!(spanned.token, Token::Text(_));
        expects_value = is(spanned, "= <> != in like then else") || expects_value && continues_list;
    }
}

#[derive(PartialEq)]
enum Operand {
    Condition,
    Text,
    Unknown,
}

fn operand(table: &Table, all: &[Spanned<'_>]) -> Operand {
    let mut depth = 0;
    let compares = all.iter().any(|spanned| {
        depth += nesting(spanned);
        depth == 0 && is(spanned, COMPARISONS)
    });
    match all {
        _ if compares => Operand::Condition,
        [open, inner @ .., close] if is(open, "(") && is(close, ")") => operand(table, inner),
        [only] if let Some(ty) = column_type(table, only) => match ty {
            ColumnType::Integer { kind, .. } if kind.bits() == 8 => Operand::Condition,
            _ if ty.has_charset() => Operand::Text,
            _ => Operand::Unknown,
        },
        [first, ..] if matches!(first.token, Token::Text(_)) || is(first, TEXT_FUNCTIONS) => {
            Operand::Text
        }
        _ => Operand::Unknown,
    }
}

/// Counts the tokens of one operand of `||`. `direction` is -1 if they come from right to left.
fn reach<'a>(mut side: impl Iterator<Item = &'a Spanned<'a>> + Clone, direction: i32) -> usize {
    let mut depth = 0;
    let mut length = 0;
    while let Some(spanned) = side.next() {
        depth += direction * nesting(spanned);
        let ends_range =
            || direction < 0 && side.clone().take(3).any(|earlier| is(earlier, "between"));
        if depth < 0
            || depth == 0 && (is(spanned, BOUNDARIES) || is(spanned, "and") && !ends_range())
        {
            break;
        }
        length += 1;
    }
    length
}

/// Returns the operands of the `||` at `at`.
fn sides(table: &Table, all: &[Spanned<'_>], at: usize) -> [Operand; 2] {
    let left = &all[at - reach(all[..at].iter().rev(), -1)..at];
    let right = &all[at + 1..][..reach(all[at + 1..].iter(), 1)];
    [operand(table, left), operand(table, right)]
}

/// Returns whether the `||` at `at` is MySQL's `OR`. Otherwise it joins texts.
pub(super) fn is_or(table: &Table, all: &[Spanned<'_>], at: usize) -> bool {
    let sides = sides(table, all, at);
    sides.contains(&Operand::Condition) && !sides.contains(&Operand::Text)
}

/// Returns a warning for each spelling that gets MySQL's meaning although it may have another,
/// and for each collation that is left out.
pub fn warnings(table: &Table) -> Vec<String> {
    let checks = table.checks.iter().map(|check| &check.expression);
    let generated =
        table.columns.iter().filter_map(|column| Some(&column.generated.as_ref()?.expression));
    let keys =
        table.indexes.iter().flat_map(|index| &index.parts).filter_map(|part| match &part.key {
            IndexKey::Expression(sql) => Some(sql),
            IndexKey::Column(_) => None,
        });
    let defaults = table.columns.iter().filter_map(|column| match &column.default {
        Some(DefaultValue::Expression(sql)) => Some(sql),
        _ => None,
    });
    let mut warnings = Vec::new();
    for sql in checks.chain(generated).chain(keys).chain(defaults) {
        warnings.extend(
            ambiguities(table, sql).iter().map(|ambiguity| format!("in `{sql}`, {ambiguity}")),
        );
    }
    for name in table.columns.iter().filter_map(|column| column.collation.as_ref()) {
        let known = ["_ci", "_cs", "_bin", "binary", "nocase"];
        if name != "C" && !known.iter().any(|ending| name.to_lowercase().ends_with(ending)) {
            warnings.push(format!("the collation `{name}` has no effect on SQLite"));
        }
    }
    warnings
}

/// Returns the advice for each spelling that PostgreSQL or MySQL would compute differently.
fn ambiguities(table: &Table, sql: &str) -> BTreeSet<&'static str> {
    let mut all = tokens(sql).unwrap_or_default();
    // PostgreSQL gets backticks translated, so they show the dialect of the syntax alone.
    let has_other_syntax =
        all.iter().any(|spanned| matches!(spanned.token, Token::Name(_)) || is(spanned, "&& <=>"));
    resolve_quotes(table, sql, &mut all);
    let is_unclear =
        |sides: [Operand; 2]| sides.contains(&Operand::Unknown) && !sides.contains(&Operand::Text);
    let ambiguity = |(at, spanned): (usize, &Spanned<'_>)| {
        let calls = |names| is(spanned, names) && all.get(at + 1).is_some_and(|next| is(next, "("));
        let is_text = matches!(spanned.token, Token::Text(_));
        Some(if !has_other_syntax && is(spanned, "||") && is_unclear(sides(table, &all, at)) {
            "`||` may mean `OR` or join texts; write `OR`, or put `'' ||` between the two"
        } else if !has_other_syntax && is_quoted_column(table, sql, spanned) {
            "the double quotes enclose a text; write single quotes, or backticks for a column"
        } else if calls("length") {
            "`length` counts bytes; write `char_length` or `octet_length`"
        } else if is(spanned, "/") && !has_fraction(table, &all, at) {
            "`/` keeps the fraction; write `a / 2.0`, or `(a - a % 2) / 2.0` to drop it"
        } else if is(spanned, "%") && has_fraction(table, &all, at) {
            "`%` drops the fractions of its operands; compute with integers"
        } else if is(spanned, "like") && case_matters(&all, at) {
            "`LIKE` ignores case; write `lower(a) LIKE 'x%'`, or `substr(a, 1, 1) = 'X'`"
        } else if is_text && sql[spanned.start..spanned.end].contains('\\') {
            "a backslash escapes in a text, but not in a pattern; write `''`, or `LIKE 'a!_' ESCAPE '!'`"
        } else if calls("greatest least concat") && has_optional_argument(table, &all[at + 1..]) {
            "the databases differ on a `NULL` argument; put the optional column in `coalesce`"
        } else {
            return None;
        })
    };
    all.iter().enumerate().filter_map(ambiguity).collect()
}

/// Counts the tokens before the first of `ends` outside brackets. See [`reach`] for `direction`.
fn until<'a>(side: impl Iterator<Item = &'a Spanned<'a>>, direction: i32, ends: &str) -> usize {
    let mut depth = 0;
    side.take_while(|spanned| {
        depth += direction * nesting(spanned);
        depth > 0
            || depth == 0 && ![ends, COMPARISONS, BOUNDARIES].iter().any(|list| is(spanned, list))
    })
    .count()
}

/// Returns whether an operand of the `/` or `%` at `at` is a decimal or a float.
fn has_fraction(table: &Table, all: &[Spanned<'_>], at: usize) -> bool {
    let start = at - until(all[..at].iter().rev(), -1, "+ -");
    let end = at + until(all[at + 1..].iter(), 1, "+ - * / %");
    all[start..=end].iter().any(|spanned| {
        matches!(spanned.token, Token::Number(number) if number.contains('.'))
            || matches!(
                column_type(table, spanned),
                Some(ColumnType::Decimal { .. } | ColumnType::Float { .. })
            )
    })
}

/// Returns whether the `LIKE` at `at` may compare letters that differ in case.
fn case_matters(all: &[Spanned<'_>], at: usize) -> bool {
    let Some(Token::Text(pattern)) = all.get(at + 1).map(|next| &next.token) else { return true };
    let end = at - usize::from(at > 0 && is(&all[at - 1], "not"));
    let subject = &all[end - until(all[..end].iter().rev(), -1, "")];
    pattern.contains(char::is_lowercase) && !is(subject, "lower")
        || pattern.contains(char::is_uppercase) && !is(subject, "upper")
        || all.get(at + 2).is_some_and(|next| is(next, "||"))
}

/// Returns whether the brackets at the start of `rest` hold an optional column without a substitute.
fn has_optional_argument(table: &Table, rest: &[Spanned<'_>]) -> bool {
    (1..until(rest.iter(), 1, "+ - * / %")).any(|at| {
        column(table, &rest[at]).is_some_and(|column| column.nullable)
            && !is(&rest[at.saturating_sub(2)], "coalesce ifnull")
    })
}
