//! Splits SQL into tokens, for syncs and for the ORM. Invalid SQL still gives tokens.

use std::ops::Range;

/// The lexical rules in which databases differ.
#[derive(Debug, Clone, Copy)]
pub struct Syntax {
    /// Whether a backslash escapes the next character of a string.
    pub backslash_escapes: bool,
    /// Whether `#` begins a comment, `--` does only before a space, and `/*!` encloses code.
    pub has_hash_comments: bool,
    /// Whether `[…]` quotes a name.
    pub has_brackets: bool,
    /// Whether `$tag$` and `E'` begin strings, comments nest, and `??` stands for the operator `?`.
    pub has_dollar_quotes: bool,
    /// The spelling of placeholders.
    pub marks: Marks,
}

impl Syntax {
    /// The rules that all databases share, for SQL whose database isn't known.
    pub const COMMON: Self = Self {
        backslash_escapes: false,
        has_hash_comments: false,
        has_brackets: false,
        has_dollar_quotes: false,
        marks: Marks::Plain,
    };

    /// The rules of the databases that quote names with backticks.
    pub const BACKTICKS: Self =
        Self { backslash_escapes: true, has_hash_comments: true, ..Self::COMMON };
}

/// The spellings of placeholders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marks {
    /// `?`.
    Plain,
    /// `$1`.
    Numbered,
    /// `?`, `?1`, `$1`, `:name`, `@name` and `$name`.
    Named,
}

/// The classes of tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A keyword, a bare name or a number.
    Word,
    /// A string or a name in quotes.
    Quoted,
    /// A line or a block that the server ignores.
    Comment,
    /// The start or the end of a comment whose content the server may run.
    Gate,
    /// A placeholder.
    Mark,
    /// `??`.
    Escaped,
    /// A comparison operator, or any other single character.
    Symbol,
}

/// A piece of a statement.
#[derive(Debug, Clone, Copy)]
pub struct Token<'a> {
    /// Its class.
    pub kind: Kind,
    /// Its text, with any quotes.
    pub text: &'a str,
    /// The offset in the statement, in bytes.
    pub start: usize,
}

impl Token<'_> {
    /// Returns whether this is one of the keywords or symbols in a list that spaces separate.
    pub fn is(&self, list: &str) -> bool {
        // This runs for each token of raw SQL, and `str::split` is slow for short words.
        let mut words = list.as_bytes().split(|byte| *byte == b' ');
        words.any(|word| self.text.as_bytes().eq_ignore_ascii_case(word))
    }

    /// Returns the name that this token can stand for, in lower case and without quotes.
    pub fn name(&self) -> Option<String> {
        let name = match self.kind {
            Kind::Word => self.text.to_owned(),
            Kind::Quoted => {
                let (quote, rest) = self.text.split_at(1);
                rest.get(..rest.len().checked_sub(1)?)?.replace(&quote.repeat(2), quote)
            }
            _ => return None,
        };
        Some(name.to_ascii_lowercase())
    }

    /// Splits operators and placeholders into their characters, for statements that bind nothing.
    pub fn pieces(self) -> impl Iterator<Item = Self> {
        let is_split = matches!(self.kind, Kind::Symbol | Kind::Escaped | Kind::Mark);
        let pieces = self.text.split_inclusive(move |_| is_split);
        pieces.scan(self.start, move |end, text| {
            *end += text.len();
            Some(Self { text, start: *end - text.len(), ..self })
        })
    }

    /// Returns its bytes in the statement.
    pub fn range(&self) -> Range<usize> {
        self.start..self.start + self.text.len()
    }
}

/// Returns whether the token at `at` exists and is in a list; see [`Token::is`].
pub fn is_at(tokens: &[Token<'_>], at: usize, list: &str) -> bool {
    tokens.get(at).is_some_and(|token| token.is(list))
}

/// Returns the tokens other than comments and strings in single quotes.
pub fn code(sql: &str, syntax: Syntax) -> impl Iterator<Item = Token<'_>> {
    with_comments(sql, syntax)
        .filter(|token| token.kind != Kind::Comment && !token.text.starts_with('\''))
}

/// Returns the tokens outside parentheses, with the outermost parentheses themselves.
pub fn outermost(sql: &str, syntax: Syntax) -> impl Iterator<Item = Token<'_>> {
    let mut depth = 0;
    code(sql, syntax).filter(move |token| {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        depth == i32::from(token.is("("))
    })
}

/// Splits a list at its commas, and trims the items.
pub fn items(sql: &str, syntax: Syntax) -> Vec<&str> {
    let commas = outermost(sql, syntax).filter(|token| token.is(",")).map(|comma| comma.start);
    let mut start = 0;
    commas
        .chain([sql.len()])
        .map(|end| sql[std::mem::replace(&mut start, end + 1)..end].trim())
        .collect()
}

/// Returns all tokens with the comments. An unclosed quote or comment reaches to the end.
pub fn with_comments(sql: &str, syntax: Syntax) -> impl Iterator<Item = Token<'_>> {
    let mut start = 0;
    let mut is_gate_open = false;
    std::iter::from_fn(move || {
        let rest =
            sql[start..].trim_start_matches(|c: char| c.is_ascii_whitespace() || c == '\x0b');
        start = sql.len() - rest.len();
        let bytes = rest.as_bytes();
        let past = |from: usize, end: &str| {
            rest[from..].find(end).map_or(rest.len(), |at| from + at + end.len())
        };
        let run = |from: usize, is_part: fn(&u8) -> bool| {
            from + bytes[from..].iter().take_while(|byte| is_part(byte)).count()
        };
        let is_letter =
            |byte: &u8| byte.is_ascii_alphanumeric() || b"_$".contains(byte) || *byte > 127;
        let hash = syntax.has_hash_comments;
        let dollars = syntax.has_dollar_quotes;
        let (kind, length) = match bytes {
            [] => return None,
            [b'-', b'-', ..] if dollars => (Kind::Comment, run(2, |byte| !b"\n\r".contains(byte))),
            [b'/', b'*', ..] if dollars => (Kind::Comment, nested_comment(bytes)),
            [b'E' | b'e', b'\'', ..] if dollars => (Kind::Quoted, 1 + quoted(&bytes[1..], true)),
            [b'$', b'0'..=b'9', ..] if syntax.marks == Marks::Numbered => {
                (Kind::Mark, run(1, u8::is_ascii_digit))
            }
            [b'$', ..] if dollars && let Some(tag) = dollar_tag(rest) => {
                (Kind::Quoted, past(tag.len(), tag))
            }
            [b'?', ..] if syntax.marks == Marks::Numbered => (Kind::Symbol, 1),
            [b'?', b'?', ..] if dollars => (Kind::Escaped, 2),
            [b'-', b'-', next @ ..] if !hash || next.first().is_none_or(|byte| *byte <= b' ') => {
                (Kind::Comment, past(2, "\n"))
            }
            [b'#', ..] if hash => (Kind::Comment, past(1, "\n")),
            [b'/', b'*', b'!', ..] | [b'/', b'*', b'M', b'!', ..] if hash => {
                is_gate_open = true;
                (Kind::Gate, run(past(2, "!"), u8::is_ascii_digit))
            }
            [b'*', b'/', ..] if std::mem::take(&mut is_gate_open) => (Kind::Gate, 2),
            [b'/', b'*', ..] => (Kind::Comment, past(2, "*/")),
            [b'[', ..] if syntax.has_brackets => (Kind::Quoted, past(1, "]")),
            [b'`', ..] => (Kind::Quoted, quoted(bytes, false)),
            [b'\'' | b'"', ..] => (Kind::Quoted, quoted(bytes, syntax.backslash_escapes)),
            [b':' | b'@' | b'$', next, ..] if syntax.marks == Marks::Named && is_letter(next) => {
                (Kind::Mark, run(1, is_letter))
            }
            [b'?', ..] if syntax.marks == Marks::Named => (Kind::Mark, run(1, u8::is_ascii_digit)),
            [b'?', ..] => (Kind::Mark, 1),
            [first, ..] if is_letter(first) => (Kind::Word, run(0, is_letter)),
            [b'<' | b'>' | b'=' | b'!', ..] => (Kind::Symbol, run(1, |byte| b"<>=".contains(byte))),
            _ => (Kind::Symbol, 1),
        };
        start += length;
        Some(Token { kind, text: &rest[..length], start: start - length })
    })
}

/// Returns the length of a quoted token. A doubled quote stands for itself.
fn quoted(bytes: &[u8], backslash_escapes: bool) -> usize {
    let mut at = 1;
    while let Some(&byte) = bytes.get(at) {
        let is_doubled = bytes.get(at + 1) == Some(&byte);
        match byte {
            _ if byte == bytes[0] && !is_doubled => return at + 1,
            _ if byte == bytes[0] || byte == b'\\' && backslash_escapes => at += 2,
            _ => at += 1,
        }
    }
    bytes.len()
}

fn nested_comment(bytes: &[u8]) -> usize {
    let mut at = 2;
    let mut depth = 1;
    while depth > 0 {
        (at, depth) = match &bytes[at..] {
            [] => break,
            [b'/', b'*', ..] => (at + 2, depth + 1),
            [b'*', b'/', ..] => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    at
}

/// Returns the `$tag$` or `$$` at the start of a text.
fn dollar_tag(text: &str) -> Option<&str> {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii();
    let after = text[1..].trim_start_matches(is_letter).strip_prefix('$')?;
    Some(&text[..text.len() - after.len()])
}
