//! Translates the SQL of attributes from MySQL's spellings.

use super::ambiguous;
use super::tokens::{identifier, string};
use crate::mysql::model::{ColumnType, Table};
use crate::mysql::sql::lex::{Token, tokens};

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
    let column = |name: &str| {
        let column = table.column(name)?;
        let name = identifier(&column.name);
        // Without the cast, `price > 0` would compare texts.
        let is_decimal = matches!(column.ty, ColumnType::Decimal { .. });
        Some(if is_decimal { format!("CAST({name} AS NUMERIC)") } else { name })
    };
    let mut text = String::new();
    let mut end = 0;
    for (at, spanned) in tokens.iter().enumerate() {
        if spanned.start > end {
            text.push(' ');
        }
        end = spanned.end;
        let written = &sql[spanned.start..end];
        text += &match (&spanned.token, tokens.get(at + 1).map(|next| &next.token)) {
            (Token::Word(word), Some(Token::Symbol("("))) => match &*word.to_lowercase() {
                "char_length" | "character_length" => "length",
                "length" => "octet_length",
                "greatest" => "max",
                "least" => "min",
                "if" => "iif",
                "now" => "datetime",
                _ => word,
            }
            .to_owned(),
            (Token::Word(charset), Some(Token::Text(_))) if charset.starts_with('_') => continue,
            (Token::Word(word), _) => column(word).unwrap_or_else(|| written.to_owned()),
            (Token::Name(name), _) => column(name).unwrap_or_else(|| written.to_owned()),
            (Token::Text(text), _) => string(text),
            (Token::Symbol("/"), _) => "* 1.0 /".to_owned(),
            (Token::Symbol("||"), _) if ambiguous::is_or(table, &tokens, at) => " OR ".to_owned(),
            (Token::Symbol("&&"), _) => " AND ".to_owned(),
            (Token::Symbol("<=>"), _) => " IS ".to_owned(),
            _ => written.to_owned(),
        };
    }
    Ok(text)
}
