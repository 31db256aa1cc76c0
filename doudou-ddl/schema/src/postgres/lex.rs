//! Splits PostgreSQL's SQL into tokens.

/// A token. Text that isn't valid SQL still gives tokens, and is left to the server to refuse.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Token<'a> {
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
pub(super) struct Spanned<'a> {
    pub(super) token: Token<'a>,
    pub(super) start: usize,
    pub(super) end: usize,
}

/// Returns the tokens of `sql`, without its comments.
pub(super) fn tokens(sql: &str) -> Vec<Spanned<'_>> {
    let is_word = |it: char| it.is_ascii_alphanumeric() || "_$".contains(it) || !it.is_ascii();
    let (mut tokens, mut start) = (Vec::new(), 0);
    while let Some(first) = sql[start..].chars().next() {
        let rest = &sql[start..];
        let through = |end: &str| rest[2..].find(end).map_or(rest.len(), |at| at + 2 + end.len());
        let (token, length) = match first {
            _ if first.is_ascii_whitespace() => (None, 1),
            '-' if rest.starts_with("--") => (None, through("\n")),
            '/' if rest.starts_with("/*") => (None, through("*/")),
            '"' | '`' | '\'' => {
                let (text, length) = quoted(rest, first, false);
                (Some(if first == '\'' { Token::Text(text) } else { Token::Name(text) }), length)
            }
            'e' | 'E' if rest[1..].starts_with('\'') => {
                let (text, length) = quoted(&rest[1..], '\'', true);
                (Some(Token::Text(text)), length + 1)
            }
            '$' if let Some((text, length)) = dollar_quoted(rest) => {
                (Some(Token::Text(text.to_owned())), length)
            }
            _ if is_word(first) => {
                let length = rest.find(|it| !is_word(it)).unwrap_or(rest.len());
                (Some(Token::Word(&rest[..length])), length)
            }
            _ => (Some(Token::Symbol(first)), 1),
        };
        tokens.extend(token.map(|token| Spanned { token, start, end: start + length }));
        start += length;
    }
    tokens
}

/// Returns the content and the length of the quoted text at the start of `sql`.
fn quoted(sql: &str, quote: char, has_escapes: bool) -> (String, usize) {
    let (mut text, mut rest) = (String::new(), sql.char_indices().skip(1).peekable());
    while let Some((at, character)) = rest.next() {
        if character == quote && rest.next_if(|(_, next)| *next == quote).is_none() {
            return (text, at + 1);
        }
        text.push(character);
        if character == '\\' && has_escapes {
            text.extend(rest.next().map(|(_, escaped)| escaped));
        }
    }
    (text, sql.len())
}

/// Returns the content and the length of the `$tag$…$tag$` at the start of `sql`.
fn dollar_quoted(sql: &str) -> Option<(&str, usize)> {
    let end = sql[1..].find(|it: char| !it.is_alphanumeric() && it != '_')? + 1;
    let (tag, rest) = sql[end..].starts_with('$').then(|| sql.split_at(end + 1))?;
    let length = rest.find(tag)?;
    Some((&rest[..length], length + 2 * tag.len()))
}

#[cfg(feature = "postgres")]
impl Token<'_> {
    /// Whether this is the keyword, in any case.
    pub(super) fn is_word(&self, keyword: &str) -> bool {
        matches!(self, Self::Word(word) if word.eq_ignore_ascii_case(keyword))
    }

    /// Returns the name that the server reads: a word in lower case, or a quoted name as it is.
    pub(super) fn name(&self) -> Option<String> {
        match self {
            Self::Word(word) => Some(word.to_ascii_lowercase()),
            Self::Name(name) => Some(name.clone()),
            Self::Text(_) | Self::Symbol(_) => None,
        }
    }
}
