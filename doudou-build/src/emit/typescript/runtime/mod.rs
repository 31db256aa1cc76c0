//! The TypeScript code that all clients share.
//!
//! The files are lists of top-level declarations, separated by empty lines. A client gets only
//! those that it uses, because `noUnusedLocals` rejects the others.

use std::collections::{BTreeSet, HashMap};

const FILES: [&str; 11] = [
    include_str!("call.ts"),
    include_str!("redirects.ts"),
    include_str!("renewal.ts"),
    include_str!("retries.ts"),
    include_str!("errors.ts"),
    include_str!("envelope.ts"),
    include_str!("json.ts"),
    include_str!("request.ts"),
    include_str!("parts.ts"),
    include_str!("response.ts"),
    include_str!("events.ts"),
];

/// The declarations that every client exports.
const ALWAYS: [&str; 6] =
    ["ApiError", "ClientOptions", "Int64", "attempt", "parseJson", "stringifyJson"];

/// Returns the named declarations and all that they mention, in source order.
pub(super) fn select(used: impl IntoIterator<Item = &'static str>) -> Vec<String> {
    let all = declarations();
    let by_name: HashMap<&str, &str> = all.iter().map(|text| (name(text), &**text)).collect();
    let mut pending: Vec<&str> = used.into_iter().chain(ALWAYS).collect();
    let mut selected = BTreeSet::new();
    while let Some(word) = pending.pop() {
        if let Some(text) = by_name.get(word)
            && selected.insert(word)
        {
            pending.extend(words(text));
        }
    }
    all.iter().filter(|text| selected.contains(name(text))).cloned().collect()
}

/// Splits the files into their top-level declarations.
fn declarations() -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for paragraph in FILES.join("\n").replace('\r', "").trim_end().split("\n\n") {
        // An indented paragraph follows an empty line inside a declaration.
        if paragraph.starts_with(' ')
            && let Some(last) = all.last_mut()
        {
            last.extend(["\n\n", paragraph]);
        } else {
            all.push(paragraph.to_owned());
        }
    }
    all
}

/// Returns the declared name: the word after the keyword, such as `function` or `const`.
fn name(declaration: &str) -> &str {
    words(declaration).filter(|word| !["export", "async"].contains(word)).nth(1).unwrap_or_default()
}

/// Returns the words outside of comments.
fn words(code: &str) -> impl Iterator<Item = &str> {
    let lines = code.lines().filter(|line| !line.trim_start().starts_with(['/', '*']));
    lines
        .flat_map(|line| line.split(|c: char| !c.is_alphanumeric()))
        .filter(|word| !word.is_empty())
}
