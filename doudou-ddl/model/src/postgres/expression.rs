//! The SQL of attributes: its translation from MySQL's spellings, and the columns that it uses.

use super::cursor::without_brackets;
use super::lex::{Spanned, Token, tokens};
use super::names::{clip, identifier, string};
use crate::declared::{Table, Type};

/// Rewrites `sql` without its comments. `replace` may return another text for the token at a
/// position.
fn rewrite(sql: &str, replace: impl Fn(&[Spanned<'_>], usize) -> Option<String>) -> String {
    let tokens = tokens(sql);
    let mut text = String::new();
    let mut end = 0;
    for (at, spanned) in tokens.iter().enumerate() {
        let gap = &sql[end..spanned.start];
        let has_comment = !gap.trim().is_empty();
        text += if has_comment { " " } else { gap };
        text += replace(&tokens, at).as_deref().unwrap_or(&sql[spanned.start..spanned.end]);
        end = spanned.end;
    }
    text.trim().to_owned()
}

/// Returns the name at a position, unless it is that of a function, a type or a namespace.
fn column_at(tokens: &[Spanned<'_>], at: usize) -> Option<String> {
    let before = at.checked_sub(1).map(|at| &tokens[at].token);
    let after = tokens.get(at + 1).map(|spanned| &spanned.token);
    let is_type_or_collation =
        before.is_some_and(|token| *token == Token::Symbol(':') || token.is_word("collate"));
    let is_function_or_namespace = matches!(after, Some(Token::Symbol('(' | '.')));
    if is_type_or_collation || is_function_or_namespace {
        return None;
    }
    let name = tokens[at].token.name()?;
    Some(clip(&name).to_owned())
}

/// Returns the names in `sql` that may be columns, cut as the server cuts them.
pub fn columns(sql: &str) -> Vec<String> {
    let tokens = tokens(sql);
    (0..tokens.len()).filter_map(|at| column_at(&tokens, at)).collect()
}

/// Whether `sql` may use the column.
pub fn mentions(sql: &str, column: &str) -> bool {
    columns(sql).iter().any(|name| name == clip(column))
}

/// Returns the names of the functions that `sql` calls.
pub fn functions(sql: &str) -> Vec<String> {
    let tokens = tokens(sql);
    let calls = tokens.windows(2).filter(|pair| pair[1].token == Token::Symbol('('));
    calls.filter_map(|pair| pair[0].token.name()).collect()
}

/// Replaces the names of columns.
pub fn rename(sql: &str, new_name: impl Fn(&str) -> Option<String>) -> String {
    rewrite(sql, |tokens, at| new_name(&column_at(tokens, at)?).map(|name| identifier(&name)))
}

/// Fails unless `sql` stays inside the statement and the brackets that it is put into.
pub fn enclosed(sql: &str) -> Result<(), String> {
    // Put the SQL in brackets, and check that they close exactly at the end. An open quote or
    // comment would swallow the closing bracket.
    let bracketed = format!("({sql})");
    let mut depth = 0;
    for spanned in tokens(&bracketed) {
        match spanned.token {
            Token::Symbol('(') => depth += 1,
            Token::Symbol(')') => depth -= 1,
            Token::Symbol(';') => break,
            _ => {}
        }
        if depth == 0 {
            if spanned.end == bracketed.len() {
                return Ok(());
            }
            break;
        }
    }
    Err(format!("`{sql}` has a semicolon, or an unmatched bracket or quote"))
}

/// Translates the spellings that only MySQL has. SQL that PostgreSQL printed stays as it is.
///
/// # Errors
/// The SQL is not one expression.
pub fn translate(table: &Table, sql: &str) -> Result<String, String> {
    let text = rewrite(sql, |tokens, at| translate_token(table, sql, Position { tokens, at }));
    enclosed(&text)?;
    Ok(without_brackets(&text))
}

/// The position of a token, from which its neighbours are found by their offsets.
#[derive(Clone, Copy)]
struct Position<'a> {
    tokens: &'a [Spanned<'a>],
    at: usize,
}

impl<'a> Position<'a> {
    fn token(self, offset: isize) -> Option<&'a Token<'a>> {
        let at = self.at.checked_add_signed(offset)?;
        self.tokens.get(at).map(|spanned| &spanned.token)
    }

    fn is_symbol(self, offset: isize, symbol: char) -> bool {
        self.token(offset) == Some(&Token::Symbol(symbol))
    }

    /// Whether the token at `offset` is a keyword for the current time, or becomes one.
    fn is_clock(self, offset: isize) -> bool {
        let clocks =
            ["current_timestamp", "current_date", "current_time", "localtimestamp", "curdate"];
        self.token(offset).is_some_and(|token| clocks.iter().any(|clock| token.is_word(clock)))
    }

    /// Whether the tokens before this one are a `bool` column and `=`.
    fn is_compared_with_bool(self, table: &Table) -> bool {
        if !self.is_symbol(-1, '=') {
            return false;
        }
        let Some(name) = self.token(-2).and_then(Token::name) else { return false };
        table.column(&name).is_some_and(|column| column.ty == Type::Bool)
    }
}

/// Returns the replacement for a token of `sql`, or `None` to keep it. An empty text removes it.
fn translate_token(table: &Table, sql: &str, here: Position<'_>) -> Option<String> {
    let spanned = &here.tokens[here.at];
    Some(match &spanned.token {
        Token::Name(name) if sql[spanned.start..].starts_with('`') => identifier(name),
        // PostgreSQL takes no empty brackets after these keywords, as in `CURRENT_DATE()`.
        Token::Symbol('(') if here.is_clock(-1) && here.is_symbol(1, ')') => String::new(),
        Token::Symbol(')') if here.is_clock(-2) && here.is_symbol(-1, '(') => String::new(),
        Token::Word(function) if here.is_symbol(1, '(') => {
            let has_arguments = !here.is_symbol(2, ')');
            translate_function(function, has_arguments)?.to_owned()
        }
        // MySQL's charset introducers, as in `_utf8mb4'a'`.
        Token::Word("_utf8mb4" | "_utf8mb3" | "_utf8" | "_latin1") => String::new(),
        // PostgreSQL reads a quoted digit as a boolean.
        Token::Word(digit @ ("0" | "1")) if here.is_compared_with_bool(table) => string(digit),
        Token::Word(word) if is_mixed_case_column(table, word) => identifier(word),
        _ => return None,
    })
}

/// Returns PostgreSQL's name for a function of MySQL, or `None` if the name stays.
fn translate_function(function: &str, has_arguments: bool) -> Option<&'static str> {
    Some(match &*function.to_ascii_lowercase() {
        "uuid" if !has_arguments => "gen_random_uuid",
        // A UUID needs no conversion, so only the argument remains.
        "uuid_to_bin" => "",
        // PostgreSQL's `now` takes no precision.
        "now" | "utc_timestamp" if has_arguments => "CURRENT_TIMESTAMP",
        "utc_timestamp" => "now",
        "curdate" => "CURRENT_DATE",
        "ifnull" => "coalesce",
        "rand" => "random",
        _ => return None,
    })
}

/// Whether a word is a column such as `createdAt`, which PostgreSQL would fold to lower case unless
/// it is quoted. The keywords that PostgreSQL prints are in one case, so they never match.
fn is_mixed_case_column(table: &Table, word: &str) -> bool {
    word.contains(char::is_lowercase)
        && word.contains(char::is_uppercase)
        && table.column(word).is_some()
        && table.column(&word.to_ascii_lowercase()).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::Column;

    #[test]
    fn mysql_spellings_are_translated_and_statements_refused() {
        let column = |name: &str, ty| Column { name: name.into(), ty, ..Column::default() };
        let columns = vec![column("dueAt", Type::Date), column("done", Type::Bool)];
        let table = Table { columns, ..Table::default() };
        for (written, expected) in [
            ("(`a b` > 0) -- why", Some("\"a b\" > 0")),
            ("done = 1 OR dueAt < CURRENT_DATE()", Some("done = '1' OR \"dueAt\" < CURRENT_DATE")),
            ("dueAt >= curdate()", Some("\"dueAt\" >= CURRENT_DATE")),
            ("UUID_TO_BIN(UUID())", Some("gen_random_uuid()")),
            ("a = '`;(' || $x$;$x$ || E'\\';'", Some("a = '`;(' || $x$;$x$ || E'\\';'")),
            ("a); DROP TABLE t; SELECT (1", None),
            ("a) OR (b", None),
            ("a = 'b", None),
        ] {
            assert_eq!(translate(&table, written).ok().as_deref(), expected, "{written}");
        }
    }
}
