//! Reads the value of an assignment: quotes, escapes, comments and variables.

use std::collections::{BTreeMap, BTreeSet};

use super::{Entry, Environment};

const DOLLAR: &str = "has a `$` that is kept as text (earlier versions read it as a variable); \
                      put the value in single quotes, or write ${NAME} for a variable";
const UNSET: &str = "uses a variable that is set neither in the environment nor earlier in the \
                     file, and is replaced by nothing; single quotes keep a `$`";
const LITERAL: &str = "has quotes, backslashes or a leading `#` that are kept as text (earlier \
                       versions interpreted them); put the whole value in single quotes";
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
        let comment = line.match_indices('#').find(|(at, _)| line[..*at].ends_with(is_blank));
        let mut rest = comment.map_or(line, |(at, _)| &line[..at]).trim();
        if rest.starts_with('#')
            || [r"\\", r"\ ", r"\n", r"\'", "\\\""].iter().any(|escape| rest.contains(escape))
            || ['\'', '"'].into_iter().any(|quote| rest.matches(quote).count() > 1)
        {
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

    /// Reads adjacent quoted parts as a shell does, so `'it'\''s'` is one value.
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
        let after = first_line(rest).trim_start();
        (after.is_empty() || after.starts_with('#')).then_some(())
    }

    /// Expands the variable reference after a `$`. Keeps the `$` if no reference follows.
    fn expand(&mut self, rest: &mut &str) {
        let Some((name, default, after)) = reference(rest) else { return self.keep_dollar() };
        let has_braces = rest.starts_with('{');
        let is_whole = self.value.text.is_empty() && (after.is_empty() || after.starts_with('"'));
        let exported = (self.environment)(name);
        let earlier =
            self.earlier.get(name).filter(|_| exported.as_ref().is_none_or(String::is_empty));
        self.value.is_truncated |= earlier.is_some_and(|entry| entry.is_truncated);
        let found = earlier.map(|entry| entry.value.as_str()).or(exported.as_deref());
        match found.filter(|text| !text.is_empty()).or(default).or(found) {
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

/// Parses `NAME`, `{name}` or `{name:-default}` into the name, the default and the remaining text.
fn reference(text: &str) -> Option<(&str, Option<&str>, &str)> {
    let inner = text.strip_prefix('{');
    let start = inner.unwrap_or(text);
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '.' && inner.is_some();
    let (name, after) = start.split_at(start.find(|c| !is_part(c)).unwrap_or(start.len()));
    if !name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') {
        return None;
    }
    if inner.is_none() {
        return (!name.contains(char::is_lowercase)).then_some((name, None, after));
    }
    let (modifier, after) = after.split_at(after.find(['}', '$', '"', '\n'])?);
    let default = match modifier {
        "" => None,
        _ => Some(modifier.strip_prefix(":-").or_else(|| modifier.strip_prefix('-'))?),
    };
    Some((name, default, after.strip_prefix('}')?))
}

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
