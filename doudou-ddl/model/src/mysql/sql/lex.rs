//! The lexer for table definitions.
//!
//! It doesn't use `crate::lexer`, which accepts any text and leaves literals undecoded. Here a
//! definition that isn't fully understood must be an error, and literals are compared by value.

use std::borrow::Cow;

use super::SqlError;

/// An SQL token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Token<'a> {
    /// A word without quotes.
    Word(&'a str),
    /// A name in backticks, unescaped.
    Name(Cow<'a, str>),
    /// A string literal, unescaped.
    Text(Cow<'a, str>),
    /// A number, as written.
    Number(&'a str),
    /// The digits of `0x…` or `x'…'`.
    Hex(&'a str),
    /// The digits of `0b…` or `b'…'`.
    Bits(&'a str),
    /// An operator, a bracket, a comma or the like.
    Symbol(&'a str),
}

/// A token with its byte range.
#[derive(Debug, Clone)]
pub struct Spanned<'a> {
    pub token: Token<'a>,
    pub start: usize,
    pub end: usize,
}

/// Operators of more than one byte, longer ones first.
const OPERATORS: [&str; 13] =
    ["<=>", "->>", "<=", ">=", "<>", "!=", "<<", ">>", "&&", "||", ":=", "->", "**"];

/// Splits SQL into tokens. The content of a versioned comment (`/*!80023 … */`) is included; other
/// comments are skipped.
pub fn tokens(text: &str) -> Result<Vec<Spanned<'_>>, SqlError> {
    let mut lexer = Lexer { text, at: 0, versioned: false };
    let mut tokens = Vec::with_capacity(text.len() / 6);
    while lexer.skip_blanks()? {
        let start = lexer.at;
        let token = lexer.token()?;
        tokens.push(Spanned { token, start, end: lexer.at });
    }
    Ok(tokens)
}

/// Counts the pairs of parentheses that enclose all tokens.
pub(super) fn brackets_around(tokens: &[Spanned<'_>]) -> usize {
    let leading = tokens.iter().take_while(|spanned| spanned.token == Token::Symbol("(")).count();
    // A leading parenthesis encloses everything if it is closed as far from the end as it is opened
    // from the start. In `(a) + (b)`, it is closed earlier.
    let mut encloses_all = vec![false; leading];
    let mut open = Vec::new();
    for (at, spanned) in tokens.iter().enumerate() {
        match spanned.token {
            Token::Symbol("(") => open.push(at),
            Token::Symbol(")") => {
                let Some(opening) = open.pop() else { continue };
                if opening < leading {
                    let tokens_after = tokens.len() - at - 1;
                    encloses_all[opening] = tokens_after == opening;
                }
            }
            _ => {}
        }
    }
    encloses_all.iter().take_while(|encloses| **encloses).count()
}

struct Lexer<'a> {
    text: &'a str,
    at: usize,
    /// Whether the position is inside a versioned comment.
    versioned: bool,
}

impl<'a> Lexer<'a> {
    fn byte(&self, ahead: usize) -> Option<u8> {
        self.text.as_bytes().get(self.at + ahead).copied()
    }

    fn rest(&self) -> &'a str {
        self.text.get(self.at..).unwrap_or_default()
    }

    fn slice(&self, start: usize, end: usize) -> &'a str {
        self.text.get(start..end).unwrap_or_default()
    }

    /// Advances to the next token. Returns `false` at the end of the input.
    fn skip_blanks(&mut self) -> Result<bool, SqlError> {
        while let Some(byte) = self.byte(0) {
            match (byte, self.byte(1)) {
                (b' ' | b'\t' | b'\n' | b'\r' | 0x0b | 0x0c, _) => self.at += 1,
                (b'/', Some(b'*')) => self.comment()?,
                (b'*', Some(b'/')) if self.versioned => {
                    self.versioned = false;
                    self.at += 2;
                }
                (b'#', _) => self.skip_line(),
                (b'-', Some(b'-')) if self.byte(2).is_none_or(|b| b.is_ascii_whitespace()) => {
                    self.skip_line();
                }
                _ => return Ok(true),
            }
        }
        if self.versioned {
            Err(self.error("a versioned comment isn't closed", self.at))
        } else {
            Ok(false)
        }
    }

    fn skip_line(&mut self) {
        self.at += self.rest().find('\n').unwrap_or(self.rest().len());
    }

    /// Skips a block comment. Of a versioned one it skips only the start and the version.
    fn comment(&mut self) -> Result<(), SqlError> {
        let rest = self.rest();
        if let Some(inside) = rest.strip_prefix("/*!").or_else(|| rest.strip_prefix("/*M!"))
            && !self.versioned
        {
            let digits = inside.bytes().take(6).take_while(u8::is_ascii_digit).count();
            self.at += rest.len() - inside.len() + digits;
            self.versioned = true;
            return Ok(());
        }
        let Some(length) = rest.get(2..).and_then(|inside| inside.find("*/")) else {
            return Err(self.error("a comment isn't closed", self.at));
        };
        if let Some(clause) = self.slice(self.at + 2, self.at + 2 + length).strip_prefix("T!") {
            self.tidb_clause(clause)?;
        }
        self.at += length + 4;
        Ok(())
    }

    /// Rejects the content of a `/*T![feature] … */` comment, which the model can't represent.
    /// `CLUSTERED` is accepted: it is TiDB's default and matches InnoDB.
    fn tidb_clause(&self, comment: &str) -> Result<(), SqlError> {
        let clause = comment.split_once(']').map_or(comment, |(_, clause)| clause).trim();
        if clause == "CLUSTERED" {
            return Ok(());
        }

        // The clause belongs to a column if its line begins with a quoted name.
        let line = self.slice(0, self.at).lines().next_back().unwrap_or_default();
        let column = line.trim_start().strip_prefix('`').and_then(|rest| rest.split_once("` "));
        let owner = column.map_or("the table".to_owned(), |(name, _)| format!("column `{name}`"));
        Err(self.error(&format!("TiDB's {clause} of {owner} is not supported"), self.at))
    }

    fn token(&mut self) -> Result<Token<'a>, SqlError> {
        let Some(byte) = self.byte(0) else {
            return Err(self.error("the text ends too early", self.at));
        };
        match (byte, self.byte(1)) {
            (b'`', _) => Ok(Token::Name(self.quoted(b'`')?)),
            (b'\'' | b'"', _) => Ok(Token::Text(self.quoted(byte)?)),
            (b'n' | b'N', Some(b'\'')) => {
                self.at += 1;
                Ok(Token::Text(self.quoted(b'\'')?))
            }
            (b'x' | b'X', Some(b'\'')) => {
                self.quoted_digits(|b| b.is_ascii_hexdigit()).map(Token::Hex)
            }
            (b'b' | b'B', Some(b'\'')) => {
                self.quoted_digits(|b| matches!(b, b'0' | b'1')).map(Token::Bits)
            }
            (b'0'..=b'9', _) | (b'.', Some(b'0'..=b'9')) => Ok(self.number()),
            _ if is_word_byte(byte) => Ok(Token::Word(self.word())),
            _ => Ok(Token::Symbol(self.symbol())),
        }
    }

    fn word(&mut self) -> &'a str {
        let start = self.at;
        self.at += self.rest().bytes().take_while(|&byte| is_word_byte(byte)).count();
        self.slice(start, self.at)
    }

    fn symbol(&mut self) -> &'a str {
        let start = self.at;
        // Every longer operator has one of these as its second byte, so most symbols need no search.
        let may_be_longer = matches!(self.byte(1), Some(b'=' | b'<' | b'>' | b'&' | b'|' | b'*'));
        let operators = if may_be_longer { &OPERATORS[..] } else { &[] };
        let operator = operators.iter().find(|operator| self.rest().starts_with(**operator));
        self.at += operator.map_or(1, |operator| operator.len());
        self.slice(start, self.at)
    }

    /// Reads a number, or a word if letters follow the digits, as in the name `2fa`.
    fn number(&mut self) -> Token<'a> {
        let start = self.at;
        let rest = self.rest();
        let word_length = rest.bytes().take_while(|&byte| is_word_byte(byte)).count();
        let word = self.slice(start, start + word_length);
        if let Some(digits) = digits_behind(word, "0x", |b| b.is_ascii_hexdigit()) {
            self.at += word_length;
            return Token::Hex(digits);
        }
        if let Some(digits) = digits_behind(word, "0b", |b| matches!(b, b'0' | b'1')) {
            self.at += word_length;
            return Token::Bits(digits);
        }

        let length = number_length(rest.as_bytes());
        if word_length > length {
            self.at += word_length;
            return Token::Word(word);
        }
        self.at += length;
        Token::Number(self.slice(start, self.at))
    }

    /// Reads `x'…'` or `b'…'`, and returns its digits.
    fn quoted_digits(&mut self, digit: fn(u8) -> bool) -> Result<&'a str, SqlError> {
        let start = self.at + 2;
        let length = self.slice(start, self.text.len()).bytes().take_while(|&b| digit(b)).count();
        let end = start + length;
        if self.text.as_bytes().get(end) != Some(&b'\'') {
            return Err(self.error("a quoted number contains an invalid digit", self.at));
        }
        self.at = end + 1;
        Ok(self.slice(start, end))
    }

    /// Reads and unescapes a quoted text. Borrows it if it has no escapes.
    fn quoted(&mut self, quote: u8) -> Result<Cow<'a, str>, SqlError> {
        let opening = self.at;
        let bytes = self.text.as_bytes();
        let mut at = opening + 1;
        // `unescaped` exists from the first escape on, and holds the text before `copied_until`.
        let mut unescaped: Option<String> = None;
        let mut copied_until = at;
        loop {
            let Some(&byte) = bytes.get(at) else {
                return Err(self.error("a quote isn't closed", opening));
            };
            if byte == quote && bytes.get(at + 1) != Some(&quote) {
                self.at = at + 1;
                let rest = self.slice(copied_until, at);
                return Ok(match unescaped {
                    None => Cow::Borrowed(rest),
                    Some(text) => Cow::Owned(text + rest),
                });
            }

            if byte == quote {
                // A doubled quote stands for one.
                unescaped.get_or_insert_default().push_str(self.slice(copied_until, at + 1));
                at += 2;
                copied_until = at;
            } else if byte == b'\\' && quote != b'`' {
                let text = unescaped.get_or_insert_default();
                text.push_str(self.slice(copied_until, at));
                at += 1;
                if let Some(escaped) = self.slice(at, self.text.len()).chars().next() {
                    push_unescaped(text, escaped);
                    at += escaped.len_utf8();
                }
                copied_until = at;
            } else {
                at += 1;
            }
        }
    }

    fn error(&self, message: &str, offset: usize) -> SqlError {
        SqlError::new(message, self.text, offset)
    }
}

/// Appends the text that a backslash followed by `escaped` stands for.
fn push_unescaped(text: &mut String, escaped: char) {
    match escaped {
        '0' => text.push('\0'),
        'b' => text.push('\u{8}'),
        'n' => text.push('\n'),
        'r' => text.push('\r'),
        't' => text.push('\t'),
        'Z' => text.push('\u{1a}'),
        // LIKE needs the backslash.
        '%' | '_' => text.extend(['\\', escaped]),
        _ => text.push(escaped),
    }
}

fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$' | 0x80..)
}

fn digits_behind<'a>(text: &'a str, prefix: &str, digit: fn(u8) -> bool) -> Option<&'a str> {
    let digits = text.strip_prefix(prefix)?;
    (!digits.is_empty() && digits.bytes().all(digit)).then_some(digits)
}

/// Returns the length in bytes of a leading number such as `12`, `1.5`, `.5` or `1e-3`.
fn number_length(bytes: &[u8]) -> usize {
    let digits = |from: usize| {
        bytes.get(from..).unwrap_or_default().iter().take_while(|b| b.is_ascii_digit()).count()
    };
    let mut length = digits(0);
    if bytes.get(length) == Some(&b'.') {
        length += 1 + digits(length + 1);
    }
    if matches!(bytes.get(length), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(bytes.get(length + 1), Some(b'+' | b'-')));
        let exponent = digits(length + 1 + sign);
        if exponent > 0 {
            length += 1 + sign + exponent;
        }
    }
    length
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mysql::sql::{identifier, string};

    fn kinds(text: &str) -> Vec<Token<'_>> {
        tokens(text).unwrap().into_iter().map(|spanned| spanned.token).collect()
    }

    #[test]
    fn quoted_strings_and_identifiers_round_trip() {
        for text in
            ["", "it's", "\\", "a\\'b", "中\n\0\r\t\u{1a}\u{8}\"x\"", "`", "a``b", "\\%_\\_"]
        {
            assert_eq!(kinds(&string(text)), [Token::Text(text.into())], "{text:?}");
            assert_eq!(kinds(&identifier(text)), [Token::Name(text.into())], "{text:?}");
        }
    }

    #[test]
    fn token_kinds_are_distinguished() {
        use Token::{Bits, Hex, Name, Number, Symbol, Text, Word};
        assert_eq!(
            kinds(r#"a 1.5e-3 .5 0x4A X'4a' b'01' 0b1 N'x' "y""z" 2fa `a``b` <=> - 1"#),
            [
                Word("a"),
                Number("1.5e-3"),
                Number(".5"),
                Hex("4A"),
                Hex("4a"),
                Bits("01"),
                Bits("1"),
                Text("x".into()),
                Text("y\"z".into()),
                Word("2fa"),
                Name("a`b".into()),
                Symbol("<=>"),
                Symbol("-"),
                Number("1"),
            ]
        );
    }

    #[test]
    fn versioned_comments_count_and_others_do_not() {
        use Token::Word;
        assert_eq!(
            kinds("a /*!80023 B */ /* c */ /*M!100301 D*/ -- e\n# f\ng"),
            [Word("a"), Word("B"), Word("D"), Word("g")]
        );
        for open in ["'a", "`a", "/*!80023 a", "/* a", "x'4g'"] {
            assert!(tokens(open).is_err(), "{open}");
        }
    }
}
