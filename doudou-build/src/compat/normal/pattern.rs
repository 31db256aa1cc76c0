//! A canonical spelling of regular expressions.

use std::collections::BTreeSet;

/// A set of characters, as ranges and as escapes that aren't interpreted.
type Class = BTreeSet<String>;

/// Operators that have a shorter spelling, each with that spelling.
const SYNONYMS: [(&str, &str); 4] = [("(?:", "("), ("{1,}", "+"), ("{0,}", "*"), ("{0,1}", "?")];

/// Returns a key that is equal for patterns that differ only in their escapes, in the spelling of
/// classes and repetitions, or in which groups capture. The key itself is no valid pattern.
pub(super) fn key(pattern: &str) -> String {
    let mut key = String::new();
    let mut rest = pattern;
    while let Some(first) = rest.chars().next() {
        if let Some((long, short)) = SYNONYMS.iter().find(|(long, _)| rest.starts_with(*long)) {
            key.push_str(short);
            rest = &rest[long.len()..];
        } else if matches!(first, '^' | '$' | '|' | '(' | ')' | '*' | '+' | '?' | '{') {
            key.extend(take(&mut rest));
        } else {
            key.push_str(&character_key(&mut rest));
        }
    }
    key
}

/// Reads a part of a pattern that matches one character, and returns its key. Every such part is
/// treated as a class, which may be negated.
fn character_key(rest: &mut &str) -> String {
    let (is_negated, members) = if skip(rest, ".") {
        (true, class_of("\\n"))
    } else if skip(rest, "\\D") {
        (true, class_of("\\d"))
    } else if skip(rest, "\\W") {
        (true, class_of("\\w"))
    } else if skip(rest, "[") {
        (skip(rest, "^"), class(rest))
    } else {
        (false, atom(rest))
    };
    format!("{is_negated}{members:?}")
}

/// Splits a pattern at each `|` that is outside of groups, or inside a group around a whole branch.
pub(super) fn branches(pattern: &str) -> Vec<&str> {
    let mut branches = Vec::new();
    for branch in split(pattern).unwrap_or_default() {
        // `split` fails if the parentheses belong to two groups, as in `(?:a)(b)`.
        let inner = branch.strip_prefix("(?:").and_then(|inner| inner.strip_suffix(')'));
        match inner.and_then(split) {
            Some(inner_branches) => branches.extend(inner_branches),
            None => branches.push(branch),
        }
    }
    branches
}

/// Splits a pattern at each `|` outside of groups. Returns `None` if it has an unmatched `)`.
fn split(pattern: &str) -> Option<Vec<&str>> {
    let mut branches = Vec::new();
    let mut start = pattern;
    let mut rest = pattern;
    let mut depth = 0_usize;
    while let Some(next) = take(&mut rest) {
        match next {
            '\\' => _ = take(&mut rest),
            '[' => _ = class(&mut rest),
            '(' => depth += 1,
            ')' => depth = depth.checked_sub(1)?,
            '|' if depth == 0 => {
                branches.push(&start[..start.len() - rest.len() - 1]);
                start = rest;
            }
            _ => {}
        }
    }
    branches.push(start);
    Some(branches)
}

/// Reads the members of a class and its closing bracket.
fn class(rest: &mut &str) -> Class {
    let mut class = Class::new();
    while !rest.is_empty() && !skip(rest, "]") {
        let start = atom(rest);
        // A `-` after a single character makes a range, unless it is the last member of the class.
        let ends_with_dash = rest.starts_with("-]") || *rest == "-";
        if let Some(first) = start.first()
            && first.chars().count() == 1
            && !ends_with_dash
            && skip(rest, "-")
        {
            class.extend(atom(rest).iter().map(|last| format!("{first}-{last}")));
        } else {
            class.extend(start);
        }
    }
    class
}

/// Returns the class that has `members` between its brackets.
fn class_of(mut members: &str) -> Class {
    class(&mut members)
}

/// Reads one character or escape.
fn atom(rest: &mut &str) -> Class {
    let is_escaped = skip(rest, "\\");
    let Some(c) = take(rest) else { return Class::new() };
    if !is_escaped || !c.is_alphanumeric() {
        return Class::from([c.to_string()]);
    }
    match c {
        'd' => class_of("0-9"),
        'w' => class_of("0-9A-Za-z_"),
        'p' | 'P' => Class::from([format!("\\{c}{}", property_name(rest))]),
        _ => Class::from([format!("\\{c}")]),
    }
}

/// Reads the name of a Unicode property after `\p` or `\P`: a text in braces, or one character.
fn property_name(rest: &mut &str) -> String {
    if let Some(braced) = rest.strip_prefix('{')
        && let Some((name, tail)) = braced.split_once('}')
    {
        *rest = tail;
        return name.to_owned();
    }
    take(rest).into_iter().collect()
}

/// Removes the first character and returns it.
fn take(rest: &mut &str) -> Option<char> {
    let first = rest.chars().next()?;
    *rest = &rest[first.len_utf8()..];
    Some(first)
}

/// Removes a prefix. Returns whether it was there.
fn skip(rest: &mut &str, prefix: &str) -> bool {
    let Some(tail) = rest.strip_prefix(prefix) else { return false };
    *rest = tail;
    true
}
