//! Takes an `ALTER TABLE` of a plan apart.

use crate::lexer::{self, Syntax};

/// Returns the start of a statement up to its table's quoted name, and its clauses. `None` for any
/// other SQL than a single `ALTER TABLE`.
#[must_use]
pub fn split_alter(sql: &str) -> Option<(&str, Vec<&str>)> {
    // The quotes of the table's name show which database's syntax the statement has.
    let syntax = if sql.strip_prefix("ALTER TABLE ")?.starts_with('`') {
        Syntax::BACKTICKS
    } else {
        Syntax { has_dollar_quotes: true, ..Syntax::COMMON }
    };
    let tokens: Vec<_> = lexer::code(sql, syntax).collect();
    if tokens.iter().any(|token| token.is(";")) {
        return None;
    }

    // The tokens begin with `ALTER TABLE name` or `ALTER TABLE namespace . name`.
    let has_namespace = lexer::is_at(&tokens, 3, ".");
    let name = tokens.get(if has_namespace { 4 } else { 2 })?;
    let (head, rest) = sql.split_at(name.range().end);
    Some((head, lexer::items(rest, syntax)))
}
