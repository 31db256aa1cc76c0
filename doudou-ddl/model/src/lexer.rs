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
        // The pattern matches every character or none, so any other token stays in one piece.
        let pieces = self.text.split_inclusive(move |_| is_split);
        let mut end = self.start;
        pieces.map(move |text| {
            let start = end;
            end += text.len();
            Self { text, start, ..self }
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
        if token.is("(") {
            depth += 1;
            return depth == 1;
        }
        if token.is(")") {
            depth -= 1;
        }
        depth == 0
    })
}

/// Splits a list at its commas, and trims the items.
pub fn items(sql: &str, syntax: Syntax) -> Vec<&str> {
    let mut items = Vec::new();
    let mut start = 0;
    for comma in outermost(sql, syntax).filter(|token| token.is(",")) {
        items.push(sql[start..comma.start].trim());
        start = comma.start + 1;
    }
    items.push(sql[start..].trim());
    items
}

/// Returns all tokens with the comments. An unclosed quote or comment reaches to the end.
pub fn with_comments(sql: &str, syntax: Syntax) -> impl Iterator<Item = Token<'_>> {
    let mut end = 0;
    let mut is_gate_open = false;
    std::iter::from_fn(move || {
        let rest = sql[end..].trim_start_matches(|c: char| c.is_ascii_whitespace() || c == '\x0b');
        let start = sql.len() - rest.len();
        let (kind, length) = first_token(rest, syntax, &mut is_gate_open)?;
        end = start + length;
        Some(Token { kind, text: &rest[..length], start })
    })
}

/// Returns the class and the length of the token at the start of `text`, or `None` if the text is
/// empty. `is_gate_open` tracks whether a [`Kind::Gate`] has begun and not yet ended.
#[inline]
fn first_token(text: &str, syntax: Syntax, is_gate_open: &mut bool) -> Option<(Kind, usize)> {
    let Syntax { backslash_escapes, has_hash_comments, has_brackets, has_dollar_quotes, marks } =
        syntax;
    let bytes = text.as_bytes();
    Some(match bytes {
        [] => return None,

        // These arms come first, because the general ones below match the same characters.
        [b'-', b'-', ..] if has_dollar_quotes => {
            (Kind::Comment, end_of_run(bytes, 2, |byte| !b"\n\r".contains(byte)))
        }
        [b'/', b'*', ..] if has_dollar_quotes => (Kind::Comment, nested_comment_length(bytes)),
        [b'E' | b'e', b'\'', ..] if has_dollar_quotes => {
            (Kind::Quoted, 1 + quoted_length(&bytes[1..], true))
        }
        [b'$', b'0'..=b'9', ..] if marks == Marks::Numbered => {
            (Kind::Mark, end_of_run(bytes, 1, u8::is_ascii_digit))
        }
        [b'$', ..] if has_dollar_quotes && let Some(tag) = dollar_tag(text) => {
            (Kind::Quoted, end_of_next(text, tag.len(), tag))
        }
        [b'?', ..] if marks == Marks::Numbered => (Kind::Symbol, 1),
        [b'?', b'?', ..] if has_dollar_quotes => (Kind::Escaped, 2),

        // Comments.
        [b'-', b'-', next @ ..]
            if !has_hash_comments || next.first().is_none_or(|byte| *byte <= b' ') =>
        {
            (Kind::Comment, end_of_next(text, 2, "\n"))
        }
        [b'#', ..] if has_hash_comments => (Kind::Comment, end_of_next(text, 1, "\n")),
        [b'/', b'*', b'!', ..] | [b'/', b'*', b'M', b'!', ..] if has_hash_comments => {
            *is_gate_open = true;
            // A version may follow the `!`, as in `/*!80023`.
            let version_start = end_of_next(text, 2, "!");
            (Kind::Gate, end_of_run(bytes, version_start, u8::is_ascii_digit))
        }
        [b'*', b'/', ..] if *is_gate_open => {
            *is_gate_open = false;
            (Kind::Gate, 2)
        }
        [b'/', b'*', ..] => (Kind::Comment, end_of_next(text, 2, "*/")),

        // Quoted names and strings.
        [b'[', ..] if has_brackets => (Kind::Quoted, end_of_next(text, 1, "]")),
        [b'`', ..] => (Kind::Quoted, quoted_length(bytes, false)),
        [b'\'' | b'"', ..] => (Kind::Quoted, quoted_length(bytes, backslash_escapes)),

        // Placeholders.
        [b':' | b'@' | b'$', next, ..] if marks == Marks::Named && is_word_byte(next) => {
            (Kind::Mark, end_of_run(bytes, 1, is_word_byte))
        }
        [b'?', ..] if marks == Marks::Named => {
            (Kind::Mark, end_of_run(bytes, 1, u8::is_ascii_digit))
        }
        [b'?', ..] => (Kind::Mark, 1),

        [first, ..] if is_word_byte(first) => (Kind::Word, end_of_run(bytes, 0, is_word_byte)),
        [b'<' | b'>' | b'=' | b'!', ..] => {
            (Kind::Symbol, end_of_run(bytes, 1, |byte| b"<>=".contains(byte)))
        }
        _ => (Kind::Symbol, 1),
    })
}

/// Returns the offset after the first `delimiter` from `from` on, or else the end of the text.
fn end_of_next(text: &str, from: usize, delimiter: &str) -> usize {
    text[from..].find(delimiter).map_or(text.len(), |at| from + at + delimiter.len())
}

/// Returns the offset after the bytes from `from` on that `is_part` accepts.
fn end_of_run(bytes: &[u8], from: usize, is_part: impl Fn(&u8) -> bool) -> usize {
    from + bytes[from..].iter().take_while(|byte| is_part(byte)).count()
}

#[inline]
fn is_word_byte(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b"_$".contains(byte) || !byte.is_ascii()
}

/// Returns the length of a quoted token. A doubled quote stands for itself.
fn quoted_length(bytes: &[u8], backslash_escapes: bool) -> usize {
    let quote = bytes[0];
    let mut at = 1;
    while let Some(&byte) = bytes.get(at) {
        if byte == quote && bytes.get(at + 1) != Some(&quote) {
            return at + 1;
        }
        let escapes_next = byte == quote || (byte == b'\\' && backslash_escapes);
        at += if escapes_next { 2 } else { 1 };
    }
    bytes.len()
}

/// Returns the length of a block comment that may contain others.
fn nested_comment_length(bytes: &[u8]) -> usize {
    let mut at = 2;
    let mut depth = 1;
    while depth > 0 {
        match &bytes[at..] {
            [] => break,
            [b'/', b'*', ..] => {
                depth += 1;
                at += 2;
            }
            [b'*', b'/', ..] => {
                depth -= 1;
                at += 2;
            }
            _ => at += 1,
        }
    }
    at
}

/// Returns the `$tag$` or `$$` at the start of a text.
fn dollar_tag(text: &str) -> Option<&str> {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii();
    let after = text[1..].trim_start_matches(is_letter).strip_prefix('$')?;
    Some(&text[..text.len() - after.len()])
}
