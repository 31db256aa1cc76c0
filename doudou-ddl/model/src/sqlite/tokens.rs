//! Splits and quotes SQLite's SQL.

use crate::lexer::{self, Marks, Syntax, Token};

/// The lexical rules.
pub const SYNTAX: Syntax = Syntax {
    backslash_escapes: false,
    has_hash_comments: false,
    has_brackets: true,
    has_dollar_quotes: false,
    marks: Marks::Named,
};

/// Quotes a name.
pub fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Quotes a text, which may contain NUL.
pub fn string(text: &str) -> String {
    let quoted = format!("'{}'", text.replace('\'', "''"));
    if text.contains('\0') {
        format!("({})", quoted.replace('\0', "' || char(0) || '"))
    } else {
        quoted
    }
}

/// Returns the content of a quoted name or text. Any other token stays as it is.
pub fn unquote(token: &str) -> String {
    let inner = token.get(1..token.len() - 1).unwrap_or_default();
    match token.get(..1) {
        Some(quote @ ("'" | "\"" | "`")) => inner.replace(&quote.repeat(2), quote),
        Some("[") => inner.to_owned(),
        _ => token.to_owned(),
    }
}

/// Returns whether a token is one of these keywords or symbols.
pub fn is(token: Option<&&str>, words: &[&str]) -> bool {
    token.is_some_and(|token| words.iter().any(|word| token.eq_ignore_ascii_case(word)))
}

/// Returns whether one of the tokens is one of these keywords or symbols.
pub fn has(tokens: &[&str], words: &[&str]) -> bool {
    tokens.iter().any(|token| is(Some(token), words))
}

/// Returns a name in the form in which SQLite compares names.
pub fn key(token: &str) -> String {
    unquote(token).to_ascii_lowercase()
}

/// Returns the [`key`] of the token at `at`, if it can be a column in an expression.
pub fn column_at(tokens: &[&str], at: usize) -> Option<String> {
    let is_string = tokens[at].starts_with('\'');
    let is_function_or_table = is(tokens.get(at + 1), &["(", "."]);
    if is_string || is_function_or_table {
        return None;
    }
    Some(key(tokens[at]))
}

/// Returns whether the token at `at` is only tested for `NULL`, so that its value doesn't matter.
pub fn is_null_test(tokens: &[&str], at: usize) -> bool {
    let rest = &tokens[at + 1..];
    let keywords = rest.iter().take_while(|token| is(Some(token), &["IS", "NOT"])).count();
    if keywords == 0 {
        return is(rest.first(), &["ISNULL", "NOTNULL"]);
    }
    // `IS NULL`, `IS NOT NULL` or `NOT NULL`.
    is(rest.get(keywords), &["NULL"])
}

/// Returns the string that a default stands for. SQLite reads a lone identifier there as a string.
pub fn default_string(sql: &str) -> Option<String> {
    const KEYWORDS: &[&str] =
        &["null", "true", "false", "current_date", "current_time", "current_timestamp"];
    let [word] = tokens(sql)[..] else { return None };
    let is_number = word.starts_with(|c: char| c.is_ascii_digit());
    if is_number || is(Some(&word), KEYWORDS) {
        return None;
    }
    Some(unquote(word))
}

/// Returns the tokens of a statement without its comments.
pub fn code(sql: &str) -> Vec<&str> {
    tokens(sql).into_iter().filter(|token| !token.starts_with("/*")).collect()
}

/// Returns the tokens of a statement. A block comment is a token, since it may record a type.
pub fn tokens(sql: &str) -> Vec<&str> {
    let tokens = lexer::with_comments(sql, Syntax { marks: Marks::Plain, ..SYNTAX });
    tokens
        .flat_map(Token::pieces)
        .map(|token| token.text)
        .filter(|text| !text.starts_with("--"))
        .collect()
}

/// Returns the tokens of each column and constraint of a `CREATE TABLE`. Columns come first.
pub fn clauses(create: &str) -> Vec<Vec<&str>> {
    list(&tokens(create))
}

/// Returns the tokens of each item in the first pair of parentheses.
pub fn list<'a>(tokens: &[&'a str]) -> Vec<Vec<&'a str>> {
    let mut items = Vec::new();
    let mut item = Vec::new();
    let mut depth = 0;
    for &token in tokens {
        match (token, depth) {
            (",", 1) => items.push(std::mem::take(&mut item)),
            (")", 1) => {
                items.push(item);
                break;
            }
            (_, 1..) => item.push(token),
            _ => {}
        }
        depth += i32::from(token == "(") - i32::from(token == ")");
    }
    items
}

/// Returns the [`key`] of the first token of each item in the first pair of parentheses.
pub fn names(tokens: &[&str]) -> Vec<String> {
    list(tokens).iter().filter_map(|item| item.first().copied().map(key)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_comments_do_not_split_clauses() {
        let create = "CREATE TABLE \"a(\" ([b,] /* ) */, -- c, d\n é DEFAULT ('e'',')) STRICT";
        let expected = [vec!["[b,]", "/* ) */"], vec!["é", "DEFAULT", "(", "'e'','", ")"]];
        assert_eq!(clauses(create), expected);
    }
}
