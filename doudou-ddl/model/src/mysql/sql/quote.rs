//! Quotes identifiers and strings.

use sea_query::{DynIden, MysqlQueryBuilder, QuotedBuilder};

/// Quotes an identifier with backticks, doubling the backticks in it.
#[must_use]
pub fn identifier(name: &str) -> String {
    let mut sql = String::with_capacity(name.len() + 2);
    MysqlQueryBuilder.prepare_iden(&DynIden::from(name.to_owned()), &mut sql);
    sql
}

/// Quotes a string literal for every SQL mode except `NO_BACKSLASH_ESCAPES`.
///
/// sea-query isn't used because it writes the byte 26 as `\z`, which MySQL reads as the letter z.
#[must_use]
pub fn string(text: &str) -> String {
    let mut sql = String::with_capacity(text.len() + 2);
    sql.push('\'');
    for c in text.chars() {
        match c {
            '\'' => sql.push_str("''"),
            '\\' => sql.push_str("\\\\"),
            '\0' => sql.push_str("\\0"),
            '\n' => sql.push_str("\\n"),
            '\r' => sql.push_str("\\r"),
            '\u{1a}' => sql.push_str("\\Z"),
            c => sql.push(c),
        }
    }
    sql.push('\'');
    sql
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_and_strings_are_escaped() {
        assert_eq!(identifier("a`b"), "`a``b`");
        assert_eq!(string("it's \\ \"x\"\n"), r#"'it''s \\ "x"\n'"#);
    }
}
