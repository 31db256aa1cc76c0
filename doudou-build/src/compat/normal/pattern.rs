//! A canonical spelling of regular expressions.

use std::collections::BTreeSet;

/// A set of characters, as ranges and as escapes that aren't interpreted.
type Class = BTreeSet<String>;

/// Returns a key that is equal for patterns that differ only in their escapes, in the spelling of
/// classes and repetitions, or in which groups capture. The key itself is no valid pattern.
pub(super) fn key(pattern: &str) -> String {
    let mut key = String::new();
    let mut rest = pattern;
    let synonyms = [("(?:", "("), ("{1,}", "+"), ("{0,}", "*"), ("{0,1}", "?")];
    while let Some(first) = rest.chars().next() {
        let synonym = synonyms.iter().find_map(|(a, b)| Some((rest.strip_prefix(a)?, b)));
        if let Some((tail, usual)) = synonym {
            key.push_str(usual);
            rest = tail;
            continue;
        }
        let (negated, class) = match first {
            '^' | '$' | '|' | '(' | ')' | '*' | '+' | '?' | '{' => {
                key.extend(take(&mut rest));
                continue;
            }
            _ if skip(&mut rest, ".") => (true, class(&mut "\\n")),
            _ if skip(&mut rest, "\\D") => (true, class(&mut "\\d")),
            _ if skip(&mut rest, "\\W") => (true, class(&mut "\\w")),
            _ if skip(&mut rest, "[") => (skip(&mut rest, "^"), class(&mut rest)),
            _ => (false, atom(&mut rest)),
        };
        key.push_str(&format!("{negated}{class:?}"));
    }
    key
}

/// Splits a pattern at each `|` that is outside of groups, or inside a group around a whole branch.
pub(super) fn branches(pattern: &str) -> Vec<&str> {
    let ungrouped = split(pattern).into_iter().flatten().flat_map(|branch| {
        let inner = branch.strip_prefix("(?:").and_then(|inner| inner.strip_suffix(')'));
        inner.and_then(split).unwrap_or_else(|| vec![branch])
    });
    ungrouped.collect()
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
        let single = start.first().filter(|first| first.chars().count() == 1);
        match single.filter(|_| !rest.starts_with("-]") && *rest != "-" && skip(rest, "-")) {
            Some(start) => class.extend(atom(rest).iter().map(|end| format!("{start}-{end}"))),
            None => class.extend(start),
        }
    }
    class
}

/// Reads one character or escape.
fn atom(rest: &mut &str) -> Class {
    match (skip(rest, "\\"), take(rest)) {
        (true, Some('d')) => class(&mut "0-9"),
        (true, Some('w')) => class(&mut "0-9A-Za-z_"),
        (true, Some(kind @ ('p' | 'P'))) => {
            let name = match rest.strip_prefix('{').and_then(|braced| braced.split_once('}')) {
                Some((name, tail)) => {
                    *rest = tail;
                    name.to_owned()
                }
                None => take(rest).into_iter().collect::<String>(),
            };
            [format!("\\{kind}{name}")].into()
        }
        (true, Some(c)) if c.is_alphanumeric() => [format!("\\{c}")].into(),
        (_, c) => c.into_iter().map(String::from).collect(),
    }
}

fn take(rest: &mut &str) -> Option<char> {
    rest.chars().next().inspect(|first| *rest = &rest[first.len_utf8()..])
}

fn skip(rest: &mut &str, prefix: &str) -> bool {
    rest.strip_prefix(prefix).map(|tail| *rest = tail).is_some()
}
