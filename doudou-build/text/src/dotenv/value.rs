//! Reads the value of an assignment: quotes, escapes, comments and variables.

use std::collections::{BTreeMap, BTreeSet};

use super::{Entry, Environment};

const DOLLAR: &str = "has a `$` that is kept as text; \
                      put the value in single quotes, or write ${NAME} for a variable";
const UNSET: &str = "uses a variable that is set neither in the environment nor earlier in the \
                     file, and is replaced by nothing; single quotes keep a `$`";
const LITERAL: &str = "has quotes, backslashes or a leading `#` that are kept as text; \
                       put the whole value in single quotes";
const TYPOGRAPHIC: &str = "starts with a typographic quote, which is kept as text; use ' or \"";

/// A parsed value.
#[derive(Default)]
pub(super) struct Value {
    pub(super) text: String,
    pub(super) warnings: BTreeSet<&'static str>,
    pub(super) is_truncated: bool,
}

/// Builds one [`Value`].
pub(super) struct ValueReader<'a> {
    /// The assignments in the earlier lines of the file.
    earlier: &'a BTreeMap<String, Entry>,
    environment: Environment<'a>,
    /// Remaining number of bytes that variables may expand to.
    budget: &'a mut usize,
    value: Value,
}

impl<'a> ValueReader<'a> {
    pub(super) fn new(
        earlier: &'a BTreeMap<String, Entry>,
        environment: Environment<'a>,
        budget: &'a mut usize,
    ) -> Self {
        Self { earlier, environment, budget, value: Value::default() }
    }

    /// Reads the text after `=` and advances `rest` into its last line; `None` if it is malformed.
    pub(super) fn read(mut self, rest: &mut &str) -> Option<Value> {
        let text = rest.trim_start_matches(is_blank);
        if text.starts_with(['\'', '"']) {
            *rest = text;
            self.quoted(rest)?;
        } else {
            self.unquoted(first_line(rest));
        }
        Some(self.value)
    }

    fn unquoted(&mut self, line: &str) {
        let mut rest = without_comment(line).trim();
        if has_uninterpreted_syntax(rest) {
            self.value.warnings.insert(LITERAL);
        }
        if rest.starts_with(['“', '‘', '„']) {
            self.value.warnings.insert(TYPOGRAPHIC);
        }

        while let Some(c) = next(&mut rest) {
            match c {
                '\\' if rest.starts_with('$') => self.value.text.extend(next(&mut rest)),
                '$' => self.expand(&mut rest),
                c => self.value.text.push(c),
            }
        }
    }

    /// Reads a quoted value. Adjacent parts are joined as in a shell, so `'it'\''s'` is one value.
    ///
    /// The escapes differ from a shell's. They are those of dotenvy, plus the `\r` of godotenv.
    fn quoted(&mut self, rest: &mut &str) -> Option<()> {
        let mut quote = None;
        while quote.is_some() || rest.starts_with(|c: char| !c.is_whitespace()) {
            match (quote, next(rest)?) {
                (Some(open), c) if open == c => quote = None,
                (None, c @ ('\'' | '"')) => quote = Some(c),
                (None | Some('"'), '\\') => match next(rest)? {
                    'n' => self.value.text.push('\n'),
                    'r' => self.value.text.push('\r'),
                    c @ ('\\' | '\'' | '"' | '$' | ' ') => self.value.text.push(c),
                    c => self.value.text.extend(['\\', c]),
                },
                (None | Some('"'), '$') => self.expand(rest),
                (_, c) => self.value.text.push(c),
            }
        }

        // Only a comment may follow the value.
        let after = first_line(rest).trim_start();
        if after.is_empty() || after.starts_with('#') { Some(()) } else { None }
    }

    /// Expands the variable reference after a `$`. Keeps the `$` if no reference follows.
    fn expand(&mut self, rest: &mut &str) {
        let Some(Reference { name, default, has_braces, after }) = reference(rest) else {
            return self.keep_dollar();
        };
        let is_whole = self.value.text.is_empty() && (after.is_empty() || after.starts_with('"'));

        // The environment comes first, then an earlier line, then the default. Each of them
        // replaces an empty value too.
        let exported = (self.environment)(name);
        let mut expansion = exported.as_deref();
        if expansion.is_none_or(str::is_empty)
            && let Some(entry) = self.earlier.get(name)
        {
            self.value.is_truncated |= entry.is_truncated;
            expansion = Some(entry.value.as_str());
        }
        if expansion.is_none_or(str::is_empty) && default.is_some() {
            expansion = default;
        }

        match expansion {
            Some(text) => {
                *self.budget = self.budget.saturating_sub(text.len());
                if *self.budget > 0 {
                    self.value.text.push_str(text);
                }
            }
            // `A=${B}` forwards a variable, which may be unset on purpose.
            None if has_braces && is_whole => {}
            // Keeping `PASSWORD=$UNSET` as text would set a guessable password.
            None if has_braces || is_whole => {
                self.value.is_truncated = true;
                self.value.warnings.insert(UNSET);
            }
            None => return self.keep_dollar(),
        }
        *rest = after;
    }

    fn keep_dollar(&mut self) {
        self.value.text.push('$');
        self.value.warnings.insert(DOLLAR);
    }
}

/// Removes the comment after an unquoted value. A `#` starts one only after a blank.
fn without_comment(line: &str) -> &str {
    for (at, _) in line.match_indices('#') {
        let before = &line[..at];
        if before.ends_with(is_blank) {
            return before;
        }
    }
    line
}

/// Whether an unquoted value has syntax that a shell or dotenvy interprets, but that is text here.
fn has_uninterpreted_syntax(value: &str) -> bool {
    let escapes = [r"\\", r"\ ", r"\n", r"\'", "\\\""];
    let has_escape = escapes.iter().any(|escape| value.contains(escape));
    let has_quote_pair = ['\'', '"'].into_iter().any(|quote| value.matches(quote).count() > 1);
    value.starts_with('#') || has_escape || has_quote_pair
}

/// A reference to a variable, after its `$`.
struct Reference<'t> {
    name: &'t str,
    default: Option<&'t str>,
    has_braces: bool,
    /// The text that follows the reference.
    after: &'t str,
}

/// Parses `NAME`, `{name}` or `{name:-default}` at the start of `text`.
fn reference(text: &str) -> Option<Reference<'_>> {
    let has_braces = text.starts_with('{');
    let text = text.strip_prefix('{').unwrap_or(text);
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_' || (c == '.' && has_braces);
    let (name, after) = text.split_at(text.find(|c| !is_part(c)).unwrap_or(text.len()));
    if !name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') {
        return None;
    }

    if !has_braces {
        // `pa$word` has no variable.
        if name.contains(char::is_lowercase) {
            return None;
        }
        return Some(Reference { name, default: None, has_braces, after });
    }

    let (modifier, after) = after.split_at(after.find(['}', '$', '"', '\n'])?);
    let after = after.strip_prefix('}')?;
    let default = match modifier {
        "" => None,
        _ => Some(modifier.strip_prefix(":-").or_else(|| modifier.strip_prefix('-'))?),
    };
    Some(Reference { name, default, has_braces, after })
}

/// Removes the first character of `rest`, and returns it.
fn next(rest: &mut &str) -> Option<char> {
    let c = rest.chars().next()?;
    *rest = &rest[c.len_utf8()..];
    Some(c)
}

pub(super) fn is_blank(c: char) -> bool {
    c.is_whitespace() && c != '\n'
}

pub(super) fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}
