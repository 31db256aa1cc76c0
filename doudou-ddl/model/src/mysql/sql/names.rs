//! Substitutes column names in expressions.

use super::lex::{Token, tokens};

/// Replaces each name in backticks with the SQL that `replace` returns for it. In a canonical
/// expression, these are all column names. Returns `None` if `replace` does or `sql` is malformed.
pub fn replace_names(sql: &str, mut replace: impl FnMut(&str) -> Option<String>) -> Option<String> {
    let mut result = String::with_capacity(sql.len());
    let mut copied = 0;
    for spanned in tokens(sql).ok()? {
        if let Token::Name(name) = &spanned.token {
            result.push_str(sql.get(copied..spanned.start)?);
            result.push_str(&replace(name)?);
            copied = spanned.end;
        }
    }
    Some(result + sql.get(copied..)?)
}

/// Returns the content of the first pair of parentheses.
pub fn first_group(sql: &str) -> Option<&str> {
    let mut open = Vec::new();
    for spanned in tokens(sql).ok()? {
        match spanned.token {
            Token::Symbol("(") => open.push(spanned.end),
            Token::Symbol(")") => {
                let start = open.pop()?;
                if open.is_empty() {
                    return sql.get(start..spanned.start);
                }
            }
            _ => {}
        }
    }
    None
}
