//! Takes an `ALTER TABLE` of a plan apart.

use crate::lexer::{self, Syntax};

/// Returns the start of a statement up to its table's quoted name, and its clauses. `None` for any
/// other SQL than a single `ALTER TABLE`.
#[must_use]
pub fn split_alter(sql: &str) -> Option<(&str, Vec<&str>)> {
    let syntax = if sql.strip_prefix("ALTER TABLE ")?.starts_with('`') {
        Syntax::BACKTICKS
    } else {
        Syntax { has_dollar_quotes: true, ..Syntax::COMMON }
    };
    let tokens: Vec<_> = lexer::code(sql, syntax).collect();
    let name = tokens.get(if lexer::is_at(&tokens, 3, ".") { 4 } else { 2 })?;
    let (head, rest) = sql.split_at(name.range().end);
    tokens.iter().all(|token| !token.is(";")).then(|| (head, lexer::items(rest, syntax)))
}
