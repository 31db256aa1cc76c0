//! A cursor for parsing SQL tokens.

use super::SqlError;
use super::lex::{Spanned, Token, brackets_around, tokens};

/// A position in a list of tokens.
pub(super) struct Cursor<'a> {
    text: &'a str,
    tokens: Vec<Spanned<'a>>,
    at: usize,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(text: &'a str) -> Result<Self, SqlError> {
        Ok(Self { text, tokens: tokens(text)?, at: 0 })
    }

    pub(super) fn peek(&self) -> Option<&Token<'a>> {
        self.ahead(0)
    }

    pub(super) fn ahead(&self, count: usize) -> Option<&Token<'a>> {
        self.tokens.get(self.at + count).map(|spanned| &spanned.token)
    }

    pub(super) fn skip(&mut self) {
        self.at += 1;
    }

    pub(super) fn rewind(&mut self) {
        self.at = 0;
    }

    /// Drops the parentheses that enclose all tokens and rewinds.
    pub(super) fn unwrap_brackets(&mut self) {
        let around = brackets_around(&self.tokens);
        self.tokens.truncate(self.tokens.len() - around);
        self.tokens.drain(..around);
        self.at = 0;
    }

    /// Returns the source text of all tokens.
    pub(super) fn all(&self) -> &'a str {
        match (self.tokens.first(), self.tokens.last()) {
            (Some(first), Some(last)) => self.text.get(first.start..last.end).unwrap_or_default(),
            _ => "",
        }
    }

    pub(super) fn is_done(&self) -> bool {
        self.at >= self.tokens.len()
    }

    /// Whether the next token is `word`, ignoring case.
    pub(super) fn is_word(&self, word: &str) -> bool {
        matches!(self.peek(), Some(Token::Word(next)) if next.eq_ignore_ascii_case(word))
    }

    /// Consumes the words if all of them follow.
    pub(super) fn words(&mut self, words: &[&str]) -> bool {
        let all_follow = words.iter().enumerate().all(|(index, word)| {
            matches!(self.ahead(index), Some(Token::Word(next)) if next.eq_ignore_ascii_case(word))
        });
        if all_follow {
            self.at += words.len();
        }
        all_follow
    }

    /// Consumes the word if it is next, and returns whether it was.
    pub(super) fn word(&mut self, word: &str) -> bool {
        let is_next = self.is_word(word);
        if is_next {
            self.skip();
        }
        is_next
    }

    pub(super) fn is_symbol(&self, symbol: &str) -> bool {
        matches!(self.peek(), Some(Token::Symbol(next)) if *next == symbol)
    }

    /// Consumes the symbol if it is next, and returns whether it was.
    pub(super) fn symbol(&mut self, symbol: &str) -> bool {
        let is_next = self.is_symbol(symbol);
        if is_next {
            self.skip();
        }
        is_next
    }

    pub(super) fn expect_word(&mut self, word: &str) -> Result<(), SqlError> {
        if self.word(word) { Ok(()) } else { Err(self.error(format!("expected {word}"))) }
    }

    pub(super) fn expect_symbol(&mut self, symbol: &str) -> Result<(), SqlError> {
        if self.symbol(symbol) { Ok(()) } else { Err(self.error(format!("expected `{symbol}`"))) }
    }

    /// Consumes an identifier, with or without backticks.
    pub(super) fn name(&mut self) -> Result<String, SqlError> {
        let name = match self.peek() {
            Some(Token::Name(name)) => name.clone().into_owned(),
            Some(Token::Word(word)) => (*word).to_owned(),
            _ => return Err(self.error("expected a name")),
        };
        self.at += 1;
        Ok(name)
    }

    pub(super) fn string(&mut self) -> Result<String, SqlError> {
        let Some(Token::Text(text)) = self.peek() else {
            return Err(self.error("expected a text in quotes"));
        };
        let text = text.clone().into_owned();
        self.at += 1;
        Ok(text)
    }

    /// Consumes an integer.
    pub(super) fn number<N: std::str::FromStr>(&mut self) -> Result<N, SqlError> {
        let number = match self.peek() {
            Some(Token::Number(digits)) => digits.parse().ok(),
            _ => None,
        };
        let Some(number) = number else {
            return Err(self.error("expected a whole number in range"));
        };
        self.at += 1;
        Ok(number)
    }

    /// Consumes an optional `(n)`.
    pub(super) fn length<N: std::str::FromStr>(&mut self) -> Result<Option<N>, SqlError> {
        if !self.symbol("(") {
            return Ok(None);
        }
        let length = self.number()?;
        self.expect_symbol(")")?;
        Ok(Some(length))
    }

    /// Consumes a parenthesised group and returns the source text inside it.
    pub(super) fn brackets(&mut self) -> Result<&'a str, SqlError> {
        let from = self.offset() + 1;
        if !self.is_symbol("(") {
            return Err(self.error("expected `(`"));
        }
        self.skip_group()?;
        let to = self.end().saturating_sub(1);
        Ok(self.text.get(from..to).unwrap_or_default().trim())
    }

    /// Consumes one token or one parenthesised group.
    pub(super) fn skip_group(&mut self) -> Result<(), SqlError> {
        let opening = self.at;
        let mut depth = 0_usize;
        loop {
            match self.peek() {
                None => {
                    self.at = opening;
                    return Err(self.error("a bracket isn't closed"));
                }
                Some(Token::Symbol("(")) => depth += 1,
                Some(Token::Symbol(")")) => depth = depth.saturating_sub(1),
                Some(_) => {}
            }
            self.at += 1;
            if depth == 0 {
                return Ok(());
            }
        }
    }

    /// Returns the start offset of the next token.
    pub(super) fn offset(&self) -> usize {
        self.tokens.get(self.at).map_or(self.text.len(), |spanned| spanned.start)
    }

    /// Returns the end offset of the previous token.
    pub(super) fn end(&self) -> usize {
        let before = self.at.checked_sub(1).and_then(|at| self.tokens.get(at));
        before.map_or(0, |spanned| spanned.end)
    }

    /// Returns the source text from `offset` to the end of the previous token.
    pub(super) fn since(&self, offset: usize) -> &'a str {
        self.text.get(offset..self.end()).unwrap_or_default()
    }

    /// Consumes the remaining tokens and returns their source text without comments.
    pub(super) fn rest(&mut self) -> String {
        let mut rest = String::new();
        while let Some(spanned) = self.tokens.get(self.at) {
            let gap = self.text.get(self.end()..spanned.start).unwrap_or_default();
            if !rest.is_empty() {
                let has_comment = !gap.trim().is_empty();
                rest.push_str(if has_comment { " " } else { gap });
            }
            rest.push_str(self.text.get(spanned.start..spanned.end).unwrap_or_default());
            self.at += 1;
        }
        rest
    }

    /// Returns the error for a clause that the model can't represent.
    pub(super) fn unsupported(&self, of: &str) -> SqlError {
        let what = match self.peek() {
            Some(Token::Word(word)) => word.to_uppercase(),
            Some(Token::Name(name)) => format!("`{name}`"),
            _ => "this".to_owned(),
        };
        self.error(format!("{what} of {of} is not supported"))
    }

    pub(super) fn error(&self, message: impl Into<String>) -> SqlError {
        self.error_at(message, self.offset())
    }

    pub(super) fn error_at(&self, message: impl Into<String>, offset: usize) -> SqlError {
        SqlError::new(message, self.text, offset)
    }
}
