//! Checks that a top-level module uses only the modules below it.
//!
//! ARCHITECTURE.md gives the order, in one `text` block per crate. The first line of a block is
//! `<crate>, from the top down:`. Each further line lists modules that may use those of later
//! lines. Modules on one line may use each other only if the line ends with `(vocabulary)`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::{files, read, root};

const VOCABULARY: &str = "(vocabulary)";

/// Returns the length in bytes of the first token, comment or literal of `text`.
fn token_length(text: &str) -> usize {
    let past = |start: usize, end: &str| {
        text[start..].find(end).map_or(text.len(), |at| start + at + end.len())
    };
    let word = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    let hashes = text[word..].bytes().take_while(|&byte| byte == b'#').count();
    if matches!(&text[..word], "r" | "br" | "cr") && text[word + hashes..].starts_with('"') {
        return past(word + hashes + 1, &format!("\"{}", "#".repeat(hashes)));
    }
    match text.as_bytes() {
        [b'/', b'/', ..] => past(2, "\n"),
        [b'/', b'*', ..] => past(2, "*/"),
        [b':', b':', ..] => 2,
        [b'\'', b'\\', ..] => past(3, "'"),
        [b'\'', ..] if text.chars().nth(2) == Some('\'') => past(1, "'"),
        bytes @ [b'"', ..] => {
            let mut at = 1;
            while bytes[at] != b'"' {
                at += if bytes[at] == b'\\' { 2 } else { 1 };
            }
            at + 1
        }
        _ => word.max(text.chars().next().unwrap().len_utf8()),
    }
}

/// Splits source code into tokens, without comments and whitespace.
fn tokenize(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while !text.is_empty() {
        let (token, rest) = text.split_at(token_length(text));
        if !token.starts_with("//") && !token.starts_with("/*") && !token.trim().is_empty() {
            tokens.push(token);
        }
        text = rest.trim_start();
    }
    tokens
}

/// Returns the number of tokens in the first item, field or entry of a list.
fn item_length(tokens: &[&str]) -> usize {
    let mut depth = 0;
    for (at, &token) in tokens.iter().enumerate() {
        match (token, depth) {
            ("}", 1) | (";", 0) => return at + 1,
            (",", 0) if !tokens[..at].iter().any(|it| ["fn", "impl"].contains(it)) => {
                return at + 1;
            }
            ("}" | ")" | "]", 0) => return at,
            ("}" | ")" | "]", _) => depth -= 1,
            ("{" | "(" | "[", _) => depth += 1,
            _ => {}
        }
    }
    tokens.len()
}

/// The non-test content of a source file.
#[derive(Default)]
struct Outline {
    /// The modules that it declares with `mod name;`.
    children: BTreeSet<String>,
    /// The modules that it declares for tests only.
    test_children: BTreeSet<String>,
    /// The names that it takes from the crate root.
    uses: BTreeSet<String>,
}

impl Outline {
    /// Reads the tokens of a module that is `depth` levels below the crate root.
    fn scan(&mut self, mut tokens: &[&str], depth: usize) {
        while !tokens.is_empty() {
            let mut length = 1;
            match tokens {
                ["#", "[", "cfg", "(", "test", ..]
                | ["#", "[", "cfg", "(", "all", "(", "test", ..] => {
                    length = item_length(tokens);
                    if let [.., "mod", name, ";"] = tokens[..length] {
                        self.test_children.insert(name.to_owned());
                    }
                }
                ["mod", name, ";", ..] => self.children.extend([(*name).to_owned()]),
                ["mod", _, "{", ..] => {
                    length = item_length(tokens);
                    self.scan(&tokens[3..length], depth + 1);
                }
                // The paths in a template belong to the generated code.
                ["quote" | "parse_quote", "!", "{", ..] => length = item_length(tokens),
                ["crate", "::", path @ ..] => self.add_path(path),
                ["super", "::", ..] => {
                    length = 2 * tokens.chunks(2).take_while(|it| *it == ["super", "::"]).count();
                    if length == 2 * depth {
                        self.add_path(&tokens[length..]);
                    }
                }
                _ => {}
            }
            tokens = &tokens[length..];
        }
    }

    /// Records the first segment of a path, or of each path in a `{…}` group.
    fn add_path(&mut self, path: &[&str]) {
        let ["{", group @ ..] = path else { return self.uses.extend([path[0].to_owned()]) };
        let mut rest = group;
        while rest[0] != "}" {
            if rest[0] != "," {
                self.add_path(rest);
            }
            rest = &rest[item_length(rest)..];
        }
    }
}

/// Maps each name that the crate root imports to the module or crate that it comes from. An inline
/// module is mapped to the origins of all its imports.
fn reexports<'s>(mut tokens: &[&'s str]) -> Vec<(&'s str, &'s str)> {
    let mut found = Vec::new();
    while !tokens.is_empty() {
        let mut length = 1;
        match tokens {
            ["mod", name, "{", ..] => {
                length = item_length(tokens);
                found.extend(reexports(&tokens[3..length]).iter().map(|it| (*name, it.1)));
            }
            // A module for generated code may repeat the whole root.
            ["use", "crate", "::", "*", ..] => {}
            ["use", "crate" | "self" | "super", "::", path @ ..] | ["use", path @ ..] => {
                let path = &path[..item_length(path)];
                assert!(path[0] != "{" && !path.contains(&"*"), "name each re-export: {path:?}");
                for (at, pair) in path.windows(2).enumerate() {
                    if [",", "}", ";"].contains(&pair[1]) {
                        let name = if pair[0] == "self" { path[at - 3] } else { pair[0] };
                        found.push((name, path[0]));
                    }
                }
            }
            _ => {}
        }
        tokens = &tokens[length..];
    }
    found
}

/// Checks a library against the lines of its order. The keys of `sources` are module paths such as
/// `server/listen`, and `lib` for the root.
fn violations(order: &str, sources: &BTreeMap<String, String>) -> Vec<String> {
    assert!(order.matches(VOCABULARY).count() <= 1, "only one line can be the vocabulary");
    let mut floors = BTreeMap::new();
    for (number, line) in order.lines().enumerate() {
        for name in line.trim_end_matches(VOCABULARY).split_whitespace() {
            let floor = (number, line.ends_with(VOCABULARY));
            assert!(floors.insert(name, floor).is_none(), "`{name}` is listed twice");
        }
    }
    let (tokens, mut library) = (tokenize(&sources["lib"]), Outline::default());
    library.scan(&tokens, 0);
    let reexports = reexports(&tokens);
    let missing = library.children.iter().filter(|name| !floors.contains_key(name.as_str()));
    let unknown = floors.keys().filter(|name| !library.children.contains(**name));
    let mut found: Vec<_> = missing.map(|name| format!("`{name}` is not in the order")).collect();
    found.extend(unknown.map(|name| format!("`{name}` is not a module")));

    // Parents sort before their children, so test modules are known before they are reached.
    let mut test_modules = Vec::new();
    for (path, source) in sources {
        let module = path.split('/').next().unwrap();
        let Some(&(floor, is_vocabulary)) = floors.get(module) else { continue };
        if test_modules.iter().any(|it| Path::new(path).starts_with(it)) {
            continue;
        }
        let mut outline = Outline::default();
        outline.scan(&tokenize(source), path.split('/').count());
        test_modules.extend(outline.test_children.iter().map(|name| format!("{path}/{name}")));
        for (&used, &(other, _)) in &floors {
            let is_allowed = used == module || other > floor || (other == floor && is_vocabulary);
            let names_it =
                |it: &&String| *it == used || *it == "*" || reexports.contains(&(it, used));
            if !is_allowed && let Some(name) = outline.uses.iter().find(names_it) {
                found.push(format!("{path} uses `{used}` (`crate::{name}`)"));
            }
        }
    }
    found
}

#[test]
fn modules_use_only_modules_below_them() {
    let architecture = read("ARCHITECTURE.md");
    let mut found = Vec::new();
    let crates = ["doudou-rt", "doudou-build", "doudou-ddl"].map(|name| (name, name));
    for (name, folder) in crates.into_iter().chain([("doudou-db", "doudou-rt/db")]) {
        let title = format!("{name}, from the top down:");
        let Some((_, block)) = architecture.split_once(&title) else {
            panic!("ARCHITECTURE.md has no block that starts with `{title}`");
        };
        let folder = root().join(folder).join("src");
        let sources = files(&folder, "rs").into_iter().map(|file| {
            let path = file.strip_prefix(&folder).unwrap().with_extension("");
            let path = path.to_str().unwrap().replace('\\', "/");
            (path.trim_end_matches("/mod").to_owned(), read(&file))
        });
        let violations = violations(block.split("```").next().unwrap(), &sources.collect());
        found.extend(violations.iter().map(|it| format!("{name}: {it}")));
    }
    assert!(found.is_empty(), "the code breaks the order in ARCHITECTURE.md: {found:#?}");
}

#[test]
fn the_check_finds_each_kind_of_violation() {
    let count = |order, code: &str| {
        let library = "mod a; mod b; pub use a::{x::{self, X}, Y as Z}; mod c { use crate::a::W; }";
        let low = format!("#[cfg(test)] mod tests; {code}");
        let sources = [("lib", library), ("a", ""), ("b", &low), ("b/tests", "use crate::a;")];
        violations(order, &sources.map(|(path, code)| (path.into(), code.into())).into()).len()
    };
    for (code, expected) in [
        ("use crate::a::X;", 1),
        ("use crate::{b::{P, Q}, X};", 1),
        ("use crate::*;", 1),
        ("use crate::x::X;", 1),
        ("use crate::c::W;", 1),
        ("fn f<'a>() { g('\"', '\\'', super::Z) }", 1),
        ("mod inner { use super::super::a; }", 1),
        ("#[cfg(test)] fn f() {} use crate::a;", 1),
        ("struct S { #[cfg(test)] p: P, x: crate::X }", 1),
        ("#[cfg(any(test, unix))] use crate::a;", 1),
        ("use crate::b::{a, X};", 0),
        ("mod inner { use super::a; }", 0),
        ("#[cfg(test)] mod inner { use crate::a; }", 0),
        (r##"f("\" crate::a", r#"" crate::a"#); // crate::a"##, 0),
    ] {
        assert_eq!(count("a\nb", code), expected, "{code}");
    }
    for (order, expected) in
        [("b\na", 0), ("a b", 1), ("a b (vocabulary)", 0), ("b", 1), ("b\na gone", 1)]
    {
        assert_eq!(count(order, "use crate::a;"), expected, "{order}");
    }
}
