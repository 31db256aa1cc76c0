//! The tokens of PostgreSQL's SQL, with their names and strings unescaped.

use crate::lexer::{self, Kind, Marks, Syntax};

/// The lexical rules.
pub const SYNTAX: Syntax = Syntax {
    backslash_escapes: false,
    has_hash_comments: false,
    has_brackets: false,
    has_dollar_quotes: true,
    marks: Marks::Plain,
};

/// A token. Text that isn't valid SQL still gives tokens, and is left to the server to refuse.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Token<'a> {
    /// A keyword, a number or a name without quotes.
    Word(&'a str),
    /// A name in double quotes or backticks, unescaped.
    Name(String),
    /// A string literal. Doubled quotes are unescaped, backslashes are not.
    Text(String),
    /// One character of an operator, a bracket or a comma.
    Symbol(char),
}

/// A token with its byte range.
#[derive(Debug, Clone)]
pub struct Spanned<'a> {
    /// The token.
    pub token: Token<'a>,
    /// The offset of its first byte.
    pub start: usize,
    /// The offset after its last byte.
    pub end: usize,
}

/// Returns the tokens of `sql`, without its comments.
pub fn tokens(sql: &str) -> Vec<Spanned<'_>> {
    let pieces = lexer::with_comments(sql, SYNTAX).flat_map(lexer::Token::pieces);
    let spanned = pieces.filter_map(|piece| {
        let token = match piece.kind {
            Kind::Comment => return None,
            Kind::Word => Token::Word(piece.text),
            Kind::Quoted if piece.text.starts_with(['"', '`']) => Token::Name(unquote(piece.text)),
            Kind::Quoted => Token::Text(unquote(piece.text)),
            _ => Token::Symbol(piece.text.chars().next()?),
        };
        Some(Spanned { token, start: piece.start, end: piece.range().end })
    });
    spanned.collect()
}

/// Returns the content of a string or a name, which may lack its closing quote.
fn unquote(quoted: &str) -> String {
    let quoted = quoted.trim_start_matches(['e', 'E']);
    // The quote is one character, or a tag between two dollar signs.
    let tag_length = quoted.strip_prefix('$').and_then(|rest| rest.find('$'));
    let quote_length = tag_length.map_or(1, |length| length + 2);
    let (quote, rest) = quoted.split_at(quote_length);
    rest.strip_suffix(quote).unwrap_or(rest).replace(&quote.repeat(2), quote)
}

impl Token<'_> {
    /// Whether this is the keyword, in any case.
    pub fn is_word(&self, keyword: &str) -> bool {
        matches!(self, Self::Word(word) if word.eq_ignore_ascii_case(keyword))
    }

    /// Returns the name that the server reads: a word in lower case, or a quoted name as it is.
    pub fn name(&self) -> Option<String> {
        match self {
            Self::Word(word) => Some(word.to_ascii_lowercase()),
            Self::Name(name) => Some(name.clone()),
            Self::Text(_) | Self::Symbol(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Token::{Name, Symbol, Text, Word};

    #[test]
    fn comments_nest_and_quotes_are_removed() {
        let tokens = super::tokens(r#"a /* b /* c */ 'd */ >= "e""" $f$ ''$ $f$ E'g\'' '"#);
        let texts = [" ''$ ", r"g\'", ""].map(|text| Text(text.into()));
        let expected = [&[Word("a"), Symbol('>'), Symbol('='), Name("e\"".into())], &texts[..]];
        assert_eq!(
            tokens.into_iter().map(|spanned| spanned.token).collect::<Vec<_>>(),
            expected.concat()
        );
    }
}
