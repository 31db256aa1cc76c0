//! Translates the SQL of attributes from MySQL's spellings.

use super::ambiguous;
use super::tokens::{identifier, string};
use crate::mysql::model::{ColumnType, Table};
use crate::mysql::sql::lex::{Spanned, Token, tokens};

/// An SQL expression that generates a random version 4 UUID.
pub const UUID: &str = "lower(printf('%s-%s-4%.3s-a%.3s-%s', hex(randomblob(4)), hex(randomblob(2)), \
                    hex(randomblob(2)), hex(randomblob(2)), hex(randomblob(6))))";

/// Translates an expression: quoting, and the operators and functions whose meaning differs.
///
/// # Errors
/// The SQL has an open quote or comment.
pub fn translate(table: &Table, sql: &str) -> Result<String, String> {
    match &*sql.to_lowercase() {
        "uuid()" => return Ok(UUID.to_owned()),
        "curdate()" | "current_date()" => return Ok("current_date".to_owned()),
        _ => {}
    }

    let mut tokens = tokens(sql).map_err(|error| error.to_string())?;
    ambiguous::resolve_quotes(table, sql, &mut tokens);

    let mut text = String::new();
    let mut end = 0;
    for (at, spanned) in tokens.iter().enumerate() {
        if spanned.start > end {
            text.push(' ');
        }
        end = spanned.end;
        match translate_token(table, &tokens, at) {
            Some(translated) => text += &translated,
            None => text += &sql[spanned.start..spanned.end],
        }
    }
    Ok(text)
}

/// Returns the replacement for the token at `at`, or `None` to keep it. An empty text removes it.
fn translate_token(table: &Table, tokens: &[Spanned<'_>], at: usize) -> Option<String> {
    let next = tokens.get(at + 1).map(|next| &next.token);
    Some(match (&tokens[at].token, next) {
        (Token::Word(function), Some(Token::Symbol("("))) => {
            translate_function(function)?.to_owned()
        }
        // MySQL's charset introducers, as in `_utf8mb4'a'`.
        (Token::Word(charset), Some(Token::Text(_))) if charset.starts_with('_') => String::new(),
        (Token::Word(word), _) => column_value(table, word)?,
        (Token::Name(name), _) => column_value(table, name)?,
        (Token::Text(text), _) => string(text),
        // MySQL keeps the fraction when it divides integers, and SQLite would drop it.
        (Token::Symbol("/"), _) => "* 1.0 /".to_owned(),
        (Token::Symbol("||"), _) if ambiguous::is_or(table, tokens, at) => " OR ".to_owned(),
        (Token::Symbol("&&"), _) => " AND ".to_owned(),
        (Token::Symbol("<=>"), _) => " IS ".to_owned(),
        _ => return None,
    })
}

/// Returns SQLite's name for a function of MySQL, or `None` if the name stays.
fn translate_function(function: &str) -> Option<&'static str> {
    Some(match &*function.to_lowercase() {
        "char_length" | "character_length" => "length",
        "length" => "octet_length",
        "greatest" => "max",
        "least" => "min",
        "if" => "iif",
        "now" => "datetime",
        _ => return None,
    })
}

/// Returns the SQL for the value of the column `name`, or `None` if the table has no such column.
fn column_value(table: &Table, name: &str) -> Option<String> {
    let column = table.column(name)?;
    let name = identifier(&column.name);
    // Without the cast, `price > 0` would compare texts.
    let is_decimal = matches!(column.ty, ColumnType::Decimal { .. });
    Some(if is_decimal { format!("CAST({name} AS NUMERIC)") } else { name })
}
