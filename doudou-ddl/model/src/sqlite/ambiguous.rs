//! Reads the spellings in an attribute's SQL that MySQL and standard SQL understand differently.
//!
//! A struct doesn't name its dialect, so the operands decide. Where they can't, the plan says so.

use std::collections::BTreeSet;

use crate::mysql::model::{Column, ColumnType, DefaultValue, IndexKey, Table};
use crate::mysql::sql::lex::{Spanned, Token, tokens};

/// The operators whose result is a truth value.
const COMPARISONS: &str = "= <> != < <= > >= <=> ! && is in like regexp between not and or";
/// The tokens that end an operand of `||`.
const BOUNDARIES: &str = "|| && , or when then else";
/// The words that begin an operand which is taken for a text.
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

/// The direction in which tokens are read, away from an operator.
#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Left,
    Right,
}

impl Direction {
    /// Returns the change of the nesting depth at a token. Towards the left, `)` opens a group.
    fn nesting(self, spanned: &Spanned<'_>) -> i32 {
        match self {
            Self::Left => -nesting(spanned),
            Self::Right => nesting(spanned),
        }
    }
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

/// Returns whether a token is a text in double quotes that is also the name of a column.
fn is_quoted_column(table: &Table, sql: &str, spanned: &Spanned<'_>) -> bool {
    matches!(&spanned.token, Token::Text(text) if table.column(text).is_some())
        && sql[spanned.start..].starts_with('"')
}

/// Turns the texts in double quotes that stand for columns into names.
///
/// In `kind = "email"`, the text stays a text even if a column is called `email`: it stands where a
/// value is expected, the expression names another column without double quotes, and `email` as a
/// name would need no quotes.
pub(super) fn resolve_quotes(table: &Table, sql: &str, tokens: &mut [Spanned<'_>]) {
    let has_other_column = tokens.iter().any(|spanned| column_type(table, spanned).is_some());
    let mut expects_value = false;
    for spanned in tokens {
        if is_quoted_column(table, sql, spanned)
            && let Token::Text(text) = &spanned.token
        {
            let is_exact = table.columns.iter().any(|column| column.name == *text);
            let needs_quotes =
                is_exact && text.contains(|letter: char| letter.is_uppercase() || letter == ' ');
            let is_value = has_other_column && expects_value && !needs_quotes;
            if !is_value {
                spanned.token = Token::Name(text.clone());
            }
        }

        // A value is expected after these words, and throughout a list such as `in ("a", "b")`.
        let continues_list = is(spanned, "( ,") || matches!(spanned.token, Token::Text(_));
        expects_value =
            is(spanned, "= <> != in like then else") || (expects_value && continues_list);
    }
}

/// The kind of value on one side of `||`.
#[derive(PartialEq)]
enum Operand {
    Condition,
    Text,
    Unknown,
}

/// Guesses the kind of the operand that consists of `tokens`.
fn operand(table: &Table, tokens: &[Spanned<'_>]) -> Operand {
    let mut depth = 0;
    for spanned in tokens {
        depth += nesting(spanned);
        if depth == 0 && is(spanned, COMPARISONS) {
            return Operand::Condition;
        }
    }

    match tokens {
        [open, inner @ .., close] if is(open, "(") && is(close, ")") => operand(table, inner),
        [only] if let Some(ty) = column_type(table, only) => match ty {
            // A `bool` is a `tinyint`.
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

/// Counts the tokens of one operand of `||`. `side` yields the tokens from the `||` outwards.
fn operand_length<'a>(
    mut side: impl Iterator<Item = &'a Spanned<'a>> + Clone,
    direction: Direction,
) -> usize {
    let mut depth = 0;
    let mut length = 0;
    while let Some(spanned) = side.next() {
        depth += direction.nesting(spanned);
        // The group that contains the `||` ends here.
        if depth < 0 {
            break;
        }
        if depth == 0 && is(spanned, BOUNDARIES) {
            break;
        }
        if depth == 0 && is(spanned, "and") {
            // In `a between 1 and 5 || b`, the `and` belongs to the left operand.
            let is_of_between = direction == Direction::Left
                && side.clone().take(3).any(|earlier| is(earlier, "between"));
            if !is_of_between {
                break;
            }
        }
        length += 1;
    }
    length
}

/// Returns the kinds of the left and the right operand of the `||` at `at`.
fn sides(table: &Table, tokens: &[Spanned<'_>], at: usize) -> [Operand; 2] {
    let before = &tokens[..at];
    let after = &tokens[at + 1..];
    let left = &before[at - operand_length(before.iter().rev(), Direction::Left)..];
    let right = &after[..operand_length(after.iter(), Direction::Right)];
    [operand(table, left), operand(table, right)]
}

/// Returns whether the `||` at `at` is MySQL's `OR`. Otherwise it joins texts.
pub(super) fn is_or(table: &Table, tokens: &[Spanned<'_>], at: usize) -> bool {
    let sides = sides(table, tokens, at);
    sides.contains(&Operand::Condition) && !sides.contains(&Operand::Text)
}

/// Returns whether the operands of the `||` at `at` leave its meaning open.
fn has_unclear_operands(table: &Table, tokens: &[Spanned<'_>], at: usize) -> bool {
    let sides = sides(table, tokens, at);
    sides.contains(&Operand::Unknown) && !sides.contains(&Operand::Text)
}

/// Returns a warning for each spelling that gets MySQL's meaning although it may have another,
/// and for each collation that is left out.
pub fn warnings(table: &Table) -> Vec<String> {
    let mut warnings = Vec::new();
    for sql in expressions(table) {
        for ambiguity in ambiguities(table, sql) {
            warnings.push(format!("in `{sql}`, {ambiguity}"));
        }
    }
    for name in table.columns.iter().filter_map(|column| column.collation.as_ref()) {
        let known = ["_ci", "_cs", "_bin", "binary", "nocase"];
        if name != "C" && !known.iter().any(|ending| name.to_lowercase().ends_with(ending)) {
            warnings.push(format!("the collation `{name}` has no effect on SQLite"));
        }
    }
    warnings
}

/// Returns the SQL of the table's checks, generated columns, indexes and defaults.
fn expressions(table: &Table) -> impl Iterator<Item = &String> {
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
    checks.chain(generated).chain(keys).chain(defaults)
}

/// Returns the advice for each spelling that PostgreSQL or MySQL would compute differently.
fn ambiguities(table: &Table, sql: &str) -> BTreeSet<&'static str> {
    let mut tokens = tokens(sql).unwrap_or_default();
    // Backticks, `&&` and `<=>` show that the syntax is MySQL's. They don't show which results are
    // meant, because backticks are translated for PostgreSQL too.
    let is_syntax_known = tokens
        .iter()
        .any(|spanned| matches!(spanned.token, Token::Name(_)) || is(spanned, "&& <=>"));
    resolve_quotes(table, sql, &mut tokens);

    let mut advice: BTreeSet<&'static str> = BTreeSet::new();
    for at in 0..tokens.len() {
        if !is_syntax_known && let Some(ambiguity) = ambiguous_syntax(table, sql, &tokens, at) {
            advice.insert(ambiguity);
            continue;
        }
        advice.extend(ambiguous_result(table, sql, &tokens, at));
    }
    advice
}

/// Returns advice if the databases parse the token at `at` differently.
fn ambiguous_syntax(
    table: &Table,
    sql: &str,
    tokens: &[Spanned<'_>],
    at: usize,
) -> Option<&'static str> {
    let spanned = &tokens[at];
    if is(spanned, "||") && has_unclear_operands(table, tokens, at) {
        Some("`||` may mean `OR` or join texts; write `OR`, or put `'' ||` between the two")
    } else if is_quoted_column(table, sql, spanned) {
        Some("the double quotes enclose a text; write single quotes, or backticks for a column")
    } else {
        None
    }
}

/// Returns advice if the databases compute different results for the token at `at`.
fn ambiguous_result(
    table: &Table,
    sql: &str,
    tokens: &[Spanned<'_>],
    at: usize,
) -> Option<&'static str> {
    let spanned = &tokens[at];
    let is_call = tokens.get(at + 1).is_some_and(|next| is(next, "("));
    let is_text = matches!(spanned.token, Token::Text(_));
    Some(if is_call && is(spanned, "length") {
        "`length` counts bytes; write `char_length` or `octet_length`"
    } else if is(spanned, "/") && !has_fraction(table, tokens, at) {
        "`/` keeps the fraction; write `a / 2.0`, or `(a - a % 2) / 2.0` to drop it"
    } else if is(spanned, "%") && has_fraction(table, tokens, at) {
        "`%` drops the fractions of its operands; compute with integers"
    } else if is(spanned, "like") && case_matters(tokens, at) {
        "`LIKE` ignores case; write `lower(a) LIKE 'x%'`, or `substr(a, 1, 1) = 'X'`"
    } else if is_text && sql[spanned.start..spanned.end].contains('\\') {
        "a backslash escapes in a text, but not in a pattern; write `''`, or `LIKE 'a!_' ESCAPE '!'`"
    } else if is_call
        && is(spanned, "greatest least concat")
        && has_optional_argument(table, &tokens[at + 1..])
    {
        "the databases differ on a `NULL` argument; put the optional column in `coalesce`"
    } else {
        return None;
    })
}

/// Counts the tokens of `side` up to the end of the enclosing group. Outside brackets, one of `ends`,
/// a comparison or a boundary stops the count earlier.
fn count_until<'a>(
    side: impl Iterator<Item = &'a Spanned<'a>>,
    direction: Direction,
    ends: &str,
) -> usize {
    let mut depth = 0;
    let mut count = 0;
    for spanned in side {
        depth += direction.nesting(spanned);
        let is_end = is(spanned, ends) || is(spanned, COMPARISONS) || is(spanned, BOUNDARIES);
        if depth < 0 || (depth == 0 && is_end) {
            break;
        }
        count += 1;
    }
    count
}

/// Returns whether an operand of the `/` or `%` at `at` is a decimal or a float.
fn has_fraction(table: &Table, tokens: &[Spanned<'_>], at: usize) -> bool {
    // These operators group from the left: in `a * b / c * d`, the operands are `a * b` and `c`.
    let start = at - count_until(tokens[..at].iter().rev(), Direction::Left, "+ -");
    let end = at + count_until(tokens[at + 1..].iter(), Direction::Right, "+ - * / %");
    tokens[start..=end].iter().any(|spanned| {
        matches!(spanned.token, Token::Number(number) if number.contains('.'))
            || matches!(
                column_type(table, spanned),
                Some(ColumnType::Decimal { .. } | ColumnType::Float { .. })
            )
    })
}

/// Returns whether the `LIKE` at `at` may compare letters that differ in case.
fn case_matters(tokens: &[Spanned<'_>], at: usize) -> bool {
    // A pattern that isn't a single literal may contain any letter.
    let Some(Token::Text(pattern)) = tokens.get(at + 1).map(|next| &next.token) else {
        return true;
    };
    if tokens.get(at + 2).is_some_and(|next| is(next, "||")) {
        return true;
    }

    // Case doesn't matter if the left operand is converted to the case of the pattern.
    let is_negated = at > 0 && is(&tokens[at - 1], "not");
    let operand_end = if is_negated { at - 1 } else { at };
    let length = count_until(tokens[..operand_end].iter().rev(), Direction::Left, "");
    let first_token = &tokens[operand_end - length];
    (pattern.contains(char::is_lowercase) && !is(first_token, "lower"))
        || (pattern.contains(char::is_uppercase) && !is(first_token, "upper"))
}

/// Returns whether the brackets at the start of `rest` hold an optional column without a substitute.
fn has_optional_argument(table: &Table, rest: &[Spanned<'_>]) -> bool {
    let end = count_until(rest.iter(), Direction::Right, "+ - * / %");
    (1..end).any(|at| {
        let is_optional = column(table, &rest[at]).is_some_and(|column| column.nullable);
        // In `coalesce(a, …)`, the function is two tokens before the column.
        let has_substitute = is(&rest[at.saturating_sub(2)], "coalesce ifnull");
        is_optional && !has_substitute
    })
}
