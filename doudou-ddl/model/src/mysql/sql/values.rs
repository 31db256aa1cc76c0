//! Parses default values.

use super::SqlError;
use super::cursor::Cursor;
use super::lex::Token;
use crate::mysql::model::DefaultValue;

/// Parses the SQL after `DEFAULT`. Returns `None` for `NULL`.
///
/// Outer parentheses are ignored: `('a')` is the literal `a`, and `(now())` is `CURRENT_TIMESTAMP`.
/// Anything that is neither a literal nor the current time is an expression.
///
/// # Errors
///
/// The text is empty, has an unclosed quote or parenthesis, or has a comma or semicolon outside
/// parentheses.
pub fn default_value(text: &str) -> Result<Option<DefaultValue>, SqlError> {
    let mut cursor = Cursor::new(text)?;
    cursor.unwrap_brackets();
    if cursor.is_done() {
        return Err(cursor.error("expected a default"));
    }
    if cursor.words(&["null"]) && cursor.is_done() {
        return Ok(None);
    }

    // A literal counts only if nothing follows it: `1 + a` is an expression.
    cursor.rewind();
    if let Some(value) = literal_or_clock(&mut cursor)?
        && cursor.is_done()
    {
        return Ok(Some(value));
    }

    // An expression is kept as written, so check that it can't end the clause that it is put into.
    cursor.rewind();
    while !cursor.is_done() {
        if [",", ";", ")"].iter().any(|symbol| cursor.is_symbol(symbol)) {
            return Err(cursor.error("expected the end of the default"));
        }
        cursor.skip_group()?;
    }
    Ok(Some(DefaultValue::Expression(cursor.all().to_owned())))
}

/// Strips all parentheses that enclose an expression.
pub(super) fn without_brackets(text: &str) -> &str {
    let Ok(mut cursor) = Cursor::new(text) else { return text.trim() };
    cursor.unwrap_brackets();
    cursor.all()
}

/// Consumes a literal or `CURRENT_TIMESTAMP`.
fn literal_or_clock(cursor: &mut Cursor<'_>) -> Result<Option<DefaultValue>, SqlError> {
    let value = match cursor.peek() {
        Some(Token::Text(_)) => Some(DefaultValue::Literal(texts(cursor))),
        Some(Token::Word(word)) => {
            let word = word.to_ascii_lowercase();
            cursor.skip();
            match &*word {
                "true" => Some(DefaultValue::Literal("1".to_owned())),
                "false" => Some(DefaultValue::Literal("0".to_owned())),
                "date" | "time" | "timestamp" => text_behind(cursor).map(DefaultValue::Literal),
                "_binary" => text_behind(cursor).map(|text| DefaultValue::Bytes(text.into_bytes())),
                // A charset introducer, as in `_utf8mb4'a'`.
                _ if word.starts_with('_') => text_behind(cursor).map(DefaultValue::Literal),
                _ => clock(cursor, &word)?.map(DefaultValue::CurrentTimestamp),
            }
        }
        Some(Token::Hex(digits)) => {
            let bytes = bytes(digits);
            cursor.skip();
            Some(DefaultValue::Bytes(bytes))
        }
        Some(Token::Bits(digits)) => {
            let number =
                if digits.is_empty() { Some(0) } else { u64::from_str_radix(digits, 2).ok() };
            cursor.skip();
            number.map(DefaultValue::Bits)
        }
        _ => number(cursor).map(DefaultValue::Literal),
    };
    Ok(value)
}

/// Consumes and concatenates adjacent string literals.
fn texts(cursor: &mut Cursor<'_>) -> String {
    let mut all = String::new();
    while let Some(Token::Text(text)) = cursor.peek() {
        all.push_str(text);
        cursor.skip();
    }
    all
}

/// Consumes the string that follows a prefix such as `date`, if there is one.
fn text_behind(cursor: &mut Cursor<'_>) -> Option<String> {
    let Some(Token::Text(_)) = cursor.peek() else { return None };
    Some(texts(cursor))
}

/// Consumes a number with an optional sign. Accepts `-(5)`, which is how MySQL shows `-5` in an
/// expression.
fn number(cursor: &mut Cursor<'_>) -> Option<String> {
    let negative = cursor.symbol("-");
    if !negative {
        cursor.symbol("+");
    }
    let has_bracket = cursor.symbol("(");
    let Some(Token::Number(digits)) = cursor.peek() else { return None };
    let number = format!("{}{digits}", if negative { "-" } else { "" });
    cursor.skip();
    if has_bracket && !cursor.symbol(")") {
        return None;
    }
    Some(number)
}

/// Returns the precision if `word` is `CURRENT_TIMESTAMP` or a synonym.
pub(super) fn clock(cursor: &mut Cursor<'_>, word: &str) -> Result<Option<u8>, SqlError> {
    let is_keyword = ["current_timestamp", "localtime", "localtimestamp"].contains(&word);
    if !is_keyword && word != "now" {
        return Ok(None);
    }
    if !cursor.is_symbol("(") {
        // `now` is only a function, so without parentheses it is a name.
        return Ok(is_keyword.then_some(0));
    }
    if matches!(cursor.ahead(1), Some(Token::Symbol(")"))) {
        cursor.skip_group()?;
        return Ok(Some(0));
    }
    match cursor.length()?.unwrap_or(0) {
        digits @ 0..=6 => Ok(Some(digits)),
        _ => Err(cursor.error("a second has 0 to 6 digits")),
    }
}

/// Decodes hexadecimal digits. An odd number of digits implies a leading zero.
fn bytes(digits: &str) -> Vec<u8> {
    let digits = digits.as_bytes();
    let (odd_digit, pairs) = digits.split_at(digits.len() % 2);
    let mut bytes: Vec<u8> = odd_digit.iter().copied().map(hex_value).collect();
    for &[high, low] in pairs.as_chunks().0 {
        bytes.push((hex_value(high) << 4) | hex_value(low));
    }
    bytes
}

fn hex_value(digit: u8) -> u8 {
    char::from(digit).to_digit(16).map_or(0, |value| value as u8)
}

#[cfg(test)]
mod tests {
    use super::*;
    use DefaultValue::{Bits, Bytes, CurrentTimestamp, Expression, Literal};

    fn value(text: &str) -> DefaultValue {
        default_value(text).unwrap_or_else(|error| panic!("{text}: {error}")).unwrap()
    }

    #[test]
    fn values_are_literals() {
        for (text, literal) in [
            ("'jack'", "jack"),
            ("('it''s')", "it's"),
            ("_utf8mb4'x'", "x"),
            ("(_utf8mb4'te\\'xt')", "te'xt"),
            ("'NULL'", "NULL"),
            ("0", "0"),
            ("-1.50", "-1.50"),
            ("+5", "5"),
            ("((-(1)))", "-1"),
            ("1e10", "1e10"),
            ("TRUE", "1"),
            ("false", "0"),
            ("date '2024-01-31'", "2024-01-31"),
            ("'a' 'b'", "ab"),
            ("''", ""),
            ("\"q\"", "q"),
            ("'CURRENT_TIMESTAMP'", "CURRENT_TIMESTAMP"),
        ] {
            assert_eq!(value(text), Literal(literal.to_owned()), "{text}");
        }
        assert_eq!(value("b'101'"), Bits(5));
        assert_eq!(value("0b11"), Bits(3));
        assert_eq!(value("x'6100FF'"), Bytes(vec![0x61, 0, 0xff]));
        assert_eq!(value("0x162"), Bytes(vec![1, 0x62]));
        assert_eq!(value("x''"), Bytes(vec![]));
        assert_eq!(value("_binary'a'"), Bytes(vec![0x61]));
        assert_eq!(default_value(" null "), Ok(None));
        assert_eq!(default_value("(NULL)"), Ok(None));
    }

    #[test]
    fn current_timestamp_synonyms_are_recognised() {
        for (text, digits) in [
            ("CURRENT_TIMESTAMP", 0),
            ("current_timestamp()", 0),
            ("NOW(3)", 3),
            ("localtime", 0),
            ("LOCALTIMESTAMP (6)", 6),
            ("(now())", 0),
        ] {
            assert_eq!(value(text), CurrentTimestamp(digits), "{text}");
        }
    }

    #[test]
    fn non_literal_defaults_are_expressions() {
        for text in [
            "jack",
            "now",
            "uuid()",
            "a * 2",
            "`k`",
            "concat('a', 'b')",
            "(1) + (2)",
            "- `a`",
            "current_timestamp() + interval 1 day",
            "null or 1",
            "'a' collate utf8mb4_bin",
        ] {
            assert_eq!(value(text), Expression(text.to_owned()), "{text}");
        }
        assert_eq!(value("((uuid()))"), Expression("uuid()".to_owned()));
    }

    #[test]
    fn invalid_default_values_are_rejected() {
        for text in
            ["", "  ", "()", "'a", "(1", "1)", "a, b int", "1; drop table x", "now(7)", "now(x"]
        {
            assert!(default_value(text).is_err(), "{text}");
        }
    }
}
