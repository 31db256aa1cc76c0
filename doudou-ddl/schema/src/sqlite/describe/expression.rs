//! Rewrites SQLite expressions with the quoting and the operators of the model, which are MySQL's.

use super::super::tokens::{default_string, tokens, unquote};
use crate::mysql::sql::{identifier, string};

pub(super) fn default(sql: &str) -> String {
    default_string(sql).map_or_else(|| rewrite(&mut tokens(sql).iter()), |text| string(&text))
}

/// Rewrites the expression in the definition of a generated column.
pub(super) fn generated(clause: &[&str]) -> String {
    let start =
        clause.windows(2).position(|pair| pair[0].eq_ignore_ascii_case("as") && pair[1] == "(");
    start.map_or_else(|| "NULL".to_owned(), |at| rewrite(&mut clause[at + 2..].iter()))
}

/// Rewrites tokens of one statement, up to an unmatched `)`.
fn rewrite(tokens: &mut std::slice::Iter<'_, &str>) -> String {
    // Operands and symbols, each with its leading space. A call is one operand.
    let mut terms: Vec<String> = Vec::new();
    let mut previous_end = None;
    while let Some(&token) = tokens.next() {
        // Tokens are slices of one text, so their addresses show whether they were adjacent.
        let range = token.as_bytes().as_ptr_range();
        let space = if previous_end == Some(range.start) { "" } else { " " };
        previous_end = Some(range.end);

        let text = match token.get(..1) {
            Some(")") => break,
            Some("(") => format!("({})", rewrite(tokens)),
            Some("'") => string(&unquote(token)),
            Some("\"" | "`" | "[") => identifier(&unquote(token)),
            _ if token.starts_with("/*") => " ".to_owned(),
            _ => token.to_owned(),
        };
        let is_name = |last: &str| last.ends_with(char::is_alphanumeric);
        match terms.last_mut() {
            Some(last) if token == "(" && space.is_empty() && is_name(last) => *last += &text,
            _ => terms.push(format!("{space}{text}")),
        }
    }

    // `||` binds most tightly in SQLite, and means OR in MySQL.
    while let Some(at) =
        terms.windows(4).position(|window| window[1].trim() == "|" && window[2] == "|")
    {
        let call = format!(" concat({}, {})", terms[at].trim(), terms[at + 3].trim());
        terms.splice(at..at + 4, [call]);
    }
    terms.concat().trim().to_owned()
}
