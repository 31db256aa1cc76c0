//! Reads the tokens of a text from left to right.

use super::lex::{Spanned, Token, tokens};

/// The unread tokens of a text.
#[derive(Debug, Clone, Copy)]
pub struct Cursor<'a> {
    /// The whole text.
    pub sql: &'a str,
    /// The tokens that are left.
    pub rest: &'a [Spanned<'a>],
}

impl<'a> Cursor<'a> {
    /// Takes the next `count` tokens.
    pub fn take(&mut self, count: usize) -> Self {
        let (taken, rest) = self.rest.split_at(count.min(self.rest.len()));
        self.rest = rest;
        Self { sql: self.sql, rest: taken }
    }

    /// Returns the text from the first token to the last.
    pub fn text(self) -> &'a str {
        match (self.rest.first(), self.rest.last()) {
            (Some(first), Some(last)) => &self.sql[first.start..last.end],
            _ => "",
        }
    }

    /// Whether this token comes next.
    pub fn is_at(self, token: &Token<'_>) -> bool {
        self.rest.first().is_some_and(|spanned| spanned.token == *token)
    }

    /// Skips the keywords if they all come next.
    pub fn eat(&mut self, keywords: &[&str]) -> bool {
        let found = self.rest.len() >= keywords.len()
            && keywords.iter().zip(self.rest).all(|(word, spanned)| spanned.token.is_word(word));
        if found {
            self.take(keywords.len());
        }
        found
    }

    /// Takes the tokens before the first one outside brackets that `ends` accepts.
    pub fn until(&mut self, ends: impl Fn(&Token<'_>) -> bool) -> Self {
        let mut depth = 0;
        let end = self.rest.iter().position(|spanned| {
            let is_end = depth == 0 && ends(&spanned.token);
            match spanned.token {
                Token::Symbol('(' | '[') => depth += 1,
                Token::Symbol(')' | ']') => depth -= 1,
                _ => {}
            }
            is_end
        });
        self.take(end.unwrap_or(self.rest.len()))
    }

    /// Takes a pair of brackets, and returns its content.
    pub fn group(&mut self) -> Option<Self> {
        if !self.is_at(&Token::Symbol('(')) {
            return None;
        }
        self.take(1);
        let inside = self.until(|token| *token == Token::Symbol(')'));
        self.take(1);
        Some(inside)
    }

    /// Takes a name with or without its namespace.
    pub fn path(&mut self) -> Self {
        let is_qualified =
            self.rest.get(1).is_some_and(|spanned| spanned.token == Token::Symbol('.'));
        self.take(if is_qualified { 3 } else { 1 })
    }

    /// Returns the names among the tokens.
    pub fn names(self) -> Vec<String> {
        self.rest.iter().filter_map(|spanned| spanned.token.name()).collect()
    }

    /// Splits at the commas outside brackets.
    pub fn items(mut self) -> impl Iterator<Item = Self> {
        std::iter::from_fn(move || {
            let item = self.until(|token| *token == Token::Symbol(','));
            self.take(1);
            (!item.rest.is_empty()).then_some(item)
        })
    }

    /// Removes the brackets that enclose all tokens.
    pub fn without_brackets(self) -> Self {
        let mut after = self;
        match after.group() {
            Some(inside) if after.rest.is_empty() => inside.without_brackets(),
            _ => self,
        }
    }
}

/// Passes the tokens of `sql` to a reader.
pub fn read<T>(sql: &str, read: impl FnOnce(Cursor<'_>) -> T) -> T {
    read(Cursor { sql, rest: &tokens(sql) })
}

/// Removes the brackets that enclose all of an expression.
pub fn without_brackets(sql: &str) -> String {
    read(sql, |cursor| cursor.without_brackets().text().to_owned())
}
