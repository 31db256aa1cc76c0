//! The SQL of attributes: its translation from MySQL's spellings, and the columns that it uses.

use super::cursor::without_brackets;
use super::lex::{Spanned, Token, tokens};
use super::names::{clip, identifier, string};
use crate::declared::{Table, Type};

/// Rewrites `sql` without its comments. `replace` may return another text for the token at a
/// position.
fn rewrite(sql: &str, replace: impl Fn(&[Spanned<'_>], usize) -> Option<String>) -> String {
    let all = tokens(sql);
    let mut text = String::new();
    let mut end = 0;
    for (at, spanned) in all.iter().enumerate() {
        let gap = &sql[end..spanned.start];
        text += if gap.trim().is_empty() { gap } else { " " };
        text += replace(&all, at).as_deref().unwrap_or(&sql[spanned.start..spanned.end]);
        end = spanned.end;
    }
    text.trim().to_owned()
}

/// Returns the name at a position, unless it is that of a function, a type or a namespace.
fn column_at(all: &[Spanned<'_>], at: usize) -> Option<String> {
    let before = at.checked_sub(1).map(|at| &all[at].token);
    let after = all.get(at + 1).map(|spanned| &spanned.token);
    let is_other = before
        .is_some_and(|token| *token == Token::Symbol(':') || token.is_word("collate"))
        || matches!(after, Some(Token::Symbol('(' | '.')));
    all[at].token.name().filter(|_| !is_other).map(|name| clip(&name).to_owned())
}

/// Returns the names in `sql` that may be columns, cut as the server cuts them.
pub fn columns(sql: &str) -> Vec<String> {
    let all = tokens(sql);
    (0..all.len()).filter_map(|at| column_at(&all, at)).collect()
}

/// Whether `sql` may use the column.
pub fn mentions(sql: &str, column: &str) -> bool {
    columns(sql).iter().any(|name| name == clip(column))
}

/// Returns the names of the functions that `sql` calls.
pub fn functions(sql: &str) -> Vec<String> {
    let all = tokens(sql);
    let calls = all.windows(2).filter(|pair| pair[1].token == Token::Symbol('('));
    calls.filter_map(|pair| pair[0].token.name()).collect()
}

/// Replaces the names of columns.
pub fn rename(sql: &str, new_name: impl Fn(&str) -> Option<String>) -> String {
    rewrite(sql, |all, at| new_name(&column_at(all, at)?).map(|name| identifier(&name)))
}

/// Fails unless `sql` stays inside the statement and the brackets that it is put into.
pub fn enclosed(sql: &str) -> Result<(), String> {
    // An open quote or comment would swallow the closing bracket.
    let bracketed = format!("({sql})");
    let mut depth = 0;
    let all = tokens(&bracketed);
    let end = all.iter().position(|spanned| {
        depth += i32::from(spanned.token == Token::Symbol('('));
        depth -= i32::from(spanned.token == Token::Symbol(')'));
        depth == 0 || spanned.token == Token::Symbol(';')
    });
    if end.is_some_and(|end| all[end].end == bracketed.len()) {
        Ok(())
    } else {
        Err(format!("`{sql}` has a semicolon, or an unmatched bracket or quote"))
    }
}

/// Translates the spellings that only MySQL has. SQL that PostgreSQL printed stays as it is.
///
/// # Errors
/// The SQL is not one expression.
pub fn translate(table: &Table, sql: &str) -> Result<String, String> {
    let is_bool = |token: &Token<'_>| {
        token
            .name()
            .and_then(|name| table.column(&name))
            .is_some_and(|column| column.ty == Type::Bool)
    };
    let text = rewrite(sql, |all, at| {
        let token = |offset| at.checked_add_signed(offset).and_then(|at| all.get(at));
        let is = |offset, symbol| {
            token(offset).is_some_and(|spanned| spanned.token == Token::Symbol(symbol))
        };
        let is_clock = |offset| {
            let clocks = ["current_timestamp", "current_date", "current_time", "localtimestamp"];
            token(offset)
                .is_some_and(|spanned| clocks.iter().any(|name| spanned.token.is_word(name)))
        };
        Some(match &all[at].token {
            Token::Name(name) if sql[all[at].start..].starts_with('`') => identifier(name),
            Token::Symbol('(') if is_clock(-1) && is(1, ')') => String::new(),
            Token::Symbol(')') if is_clock(-2) && is(-1, '(') => String::new(),
            Token::Word(word) if is(1, '(') => match &*word.to_ascii_lowercase() {
                "uuid" if is(2, ')') => "gen_random_uuid".to_owned(),
                "uuid_to_bin" => String::new(),
                "now" | "utc_timestamp" if !is(2, ')') => "CURRENT_TIMESTAMP".to_owned(),
                "curdate" | "utc_timestamp" => "now".to_owned(),
                "ifnull" => "coalesce".to_owned(),
                "rand" => "random".to_owned(),
                _ => return None,
            },
            Token::Word("_utf8mb4" | "_utf8mb3" | "_utf8" | "_latin1") => String::new(),
            // PostgreSQL reads a quoted digit as a boolean.
            Token::Word(digit @ ("0" | "1"))
                if is(-1, '=') && token(-2).is_some_and(|spanned| is_bool(&spanned.token)) =>
            {
                string(digit)
            }
            // PostgreSQL would fold `createdAt` to lower case. Its own keywords are in one case.
            Token::Word(word)
                if word.contains(char::is_lowercase)
                    && word.contains(char::is_uppercase)
                    && table.column(word).is_some()
                    && table.column(&word.to_ascii_lowercase()).is_none() =>
            {
                identifier(word)
            }
            _ => return None,
        })
    });
    enclosed(&text).map(|()| without_brackets(&text))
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
