//! Reads the string literals that `SHOW CREATE TABLE` doesn't print in UTF-8.
//!
//! MySQL converts a text in an expression to the charset of the column beside it, and prints those
//! bytes as they are: `_gbk'…'`. MariaDB before 11 prints the default of a binary column as bytes.

use std::ops::Range;

use doudou_text::hex;

use crate::lexer::{self, Syntax};
use crate::mysql::session::Connection;
use crate::mysql::sql::string;
use crate::plan::Error;

/// A string literal in a definition.
struct Literal<'a> {
    /// Its place, including the introducer.
    place: Range<usize>,
    /// The charset of its introducer, if it has one.
    charset: Option<&'a str>,
    bytes: Vec<u8>,
}

impl Literal<'_> {
    /// Whether its bytes would mean another text in UTF-8, or have been replaced for that reason.
    fn is_foreign(&self) -> bool {
        match self.charset {
            None | Some("binary" | "utf8" | "utf8mb3" | "utf8mb4") => false,
            Some("ucs2" | "utf16" | "utf16le" | "utf32") => true,
            Some(_) => !self.bytes.is_ascii() || self.bytes.contains(&b'?'),
        }
    }

    fn hexadecimal(&self) -> String {
        format!("x'{}'", hex::encode(&self.bytes))
    }

    /// Returns a query for its text in UTF-8. It has no row if that text converts to other bytes.
    fn decoding_query(&self) -> String {
        let charset = self.charset.unwrap_or_default();
        let bytes = self.hexadecimal();
        let text = format!("CONVERT(CONVERT({bytes} USING {charset}) USING utf8mb4)");
        format!(
            "SELECT {text} FROM DUAL WHERE CAST(CONVERT({text} USING {charset}) AS BINARY) = {bytes}"
        )
    }
}

/// Returns the string literals of a definition, in order.
fn literals(sql: &[u8]) -> impl Iterator<Item = Literal<'_>> {
    // The lexer needs UTF-8, so it gets a letter in place of each byte beyond ASCII.
    let ascii: String =
        sql.iter().map(|&byte| if byte.is_ascii() { byte.into() } else { 'x' }).collect();
    let tokens: Vec<_> = lexer::with_comments(&ascii, Syntax::BACKTICKS).collect();

    let mut literals = Vec::new();
    for pair in tokens.windows(2).filter(|pair| pair[1].text.starts_with('\'')) {
        let previous = pair[0].range();
        let quoted = pair[1].range();
        // An introducer such as `_gbk` directly precedes the quote.
        let charset = match str::from_utf8(&sql[previous.clone()]) {
            Ok(word) if previous.end == quoted.start => word.strip_prefix('_'),
            _ => None,
        };
        let start = if charset.is_some() { previous.start } else { quoted.start };
        literals.push(Literal { place: start..quoted.end, charset, bytes: unescape(&sql[quoted]) });
    }
    literals.into_iter()
}

/// Returns the charset of the first literal that can't be taken as UTF-8.
pub(super) fn foreign_charset(sql: &[u8]) -> Option<&str> {
    literals(sql).find(Literal::is_foreign)?.charset
}

/// Returns the charset of the first foreign literal in `declared` whose text `actual` lacks. A
/// question mark that both have is a real one.
pub(crate) fn garbled_charset<'a>(declared: &'a str, actual: &str) -> Option<&'a str> {
    let is_real = |own: &Literal<'_>| {
        own.bytes.is_ascii() && literals(actual.as_bytes()).any(|other| other.bytes == own.bytes)
    };
    literals(declared.as_bytes()).find(|literal| literal.is_foreign() && !is_real(literal))?.charset
}

/// Lets the server convert the foreign literals of an unconverted definition to UTF-8. One that
/// doesn't convert back to the same bytes stays as it is.
pub(super) async fn decode(connection: &mut Connection, sql: &[u8]) -> Result<Vec<u8>, Error> {
    let foreign: Vec<_> = literals(sql).filter(Literal::is_foreign).collect();
    let queries: Vec<_> = foreign.iter().map(Literal::decoding_query).collect();
    let answers = connection.query_each("reading the texts in expressions", &queries).await?;

    // The last literal is replaced first, so that the places of the others stay valid.
    let mut decoded = sql.to_vec();
    for (literal, answer) in foreign.iter().zip(answers).rev() {
        let Ok([row]) = answer.as_deref() else { continue };
        let mut text = string(&row.text(0));
        // A collation fits only a text in its own charset.
        if sql[literal.place.end..].starts_with(b" collate ") {
            text = format!("convert({text} using {})", literal.charset.unwrap_or_default());
        }
        decoded.splice(literal.place.clone(), text.bytes());
    }
    Ok(decoded)
}

/// Returns a definition as text, with `x'…'` for the literals that are not UTF-8.
pub(crate) fn to_text(sql: &[u8]) -> String {
    if let Ok(text) = str::from_utf8(sql) {
        return text.to_owned();
    }
    let mut text = String::new();
    let mut copied = 0;
    for literal in literals(sql).filter(|literal| str::from_utf8(&literal.bytes).is_err()) {
        text += &String::from_utf8_lossy(&sql[copied..literal.place.start]);
        text += &literal.hexadecimal();
        copied = literal.place.end;
    }
    text + &String::from_utf8_lossy(&sql[copied..])
}

/// Returns the content of a string in single quotes.
fn unescape(quoted: &[u8]) -> Vec<u8> {
    let mut rest = quoted.iter().copied().skip(1);
    std::iter::from_fn(|| match rest.next()? {
        b'\'' => rest.next(),
        b'\\' => rest.next().map(|escaped| match escaped {
            b'0' => 0,
            b'n' => b'\n',
            b'r' => b'\r',
            b't' => b'\t',
            b'Z' => 26,
            other => other,
        }),
        byte => Some(byte),
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raw_bytes_become_hexadecimal_digits() {
        let create = b"`\xc3\xa9'` binary(4) DEFAULT '\xff''\\0\\\\' COMMENT 'it''s \xc3\xa9'";
        assert_eq!(to_text(create), "`é'` binary(4) DEFAULT x'ff27005c' COMMENT 'it''s é'");
    }
}
