//! The crates of the product, as the tokens of their non-test code.

use std::collections::BTreeMap;
use std::path::Path;

use super::{files, read, root};

/// The files of a crate by module path, such as `server/listen`. The root has the empty path.
pub(crate) type Sources = BTreeMap<String, String>;

/// Returns the published members of the workspace by name.
pub(crate) fn crates() -> BTreeMap<String, Sources> {
    let workspace = read("Cargo.toml");
    let members = workspace.split_once("\nmembers = [").unwrap().1.split_once(']').unwrap().0;
    let crates = members.split('"').skip(1).step_by(2).filter_map(|folder| {
        let manifest = read(format!("{folder}/Cargo.toml"));
        let name = manifest.split_once("\nname = \"").unwrap().1.split_once('"').unwrap().0;
        let is_published = !manifest.contains("\npublish = false");
        is_published.then(|| (name.to_owned(), sources(&root().join(folder).join("src"))))
    });
    crates.collect()
}

/// Reads the Rust files below `folder`. `lib.rs` and `main.rs` together are the root.
fn sources(folder: &Path) -> Sources {
    let mut sources = Sources::new();
    for file in files(folder, "rs") {
        let path = file.strip_prefix(folder).unwrap().with_extension("");
        let path = path.to_str().unwrap().replace('\\', "/");
        let module = if path == "lib" || path == "main" { "" } else { &path };
        *sources.entry(module.trim_end_matches("/mod").to_owned()).or_default() += &read(&file);
    }
    sources
}

/// Returns the tokens of each module, without the items and modules that only tests compile.
pub(crate) fn code(sources: &Sources) -> BTreeMap<&str, Vec<&str>> {
    let mut modules = BTreeMap::new();
    let mut test_modules = Vec::new();
    // Parents sort before their children, so test modules are known before they are reached.
    for (path, source) in sources {
        if test_modules.iter().any(|module| Path::new(path).starts_with(module)) {
            continue;
        }
        let tokens = tokenize(source);
        let mut kept = Vec::new();
        let mut rest = &tokens[..];
        while !rest.is_empty() {
            if let ["#", "[", "cfg", "(", "test", ..]
            | ["#", "[", "cfg", "(", "all", "(", "test", ..] = rest
            {
                let (item, after) = rest.split_at(item_length(rest));
                if let [.., "mod", name, ";"] = item {
                    test_modules.push(Path::new(path).join(name));
                }
                rest = after;
            } else {
                kept.push(rest[0]);
                rest = &rest[1..];
            }
        }
        modules.insert(path.as_str(), kept);
    }
    modules
}

/// Returns the segments of the path at the start of `tokens`, or of each path in its `{…}` groups.
pub(crate) fn paths<'s>(tokens: &[&'s str]) -> Vec<Vec<&'s str>> {
    match tokens {
        ["{", group @ ..] => {
            let mut found = Vec::new();
            let mut rest = group;
            while rest[0] != "}" {
                if rest[0] != "," {
                    found.extend(paths(rest));
                }
                rest = &rest[item_length(rest)..];
            }
            found
        }
        [first, "::", rest @ ..] => {
            paths(rest).into_iter().map(|path| [vec![*first], path].concat()).collect()
        }
        _ => vec![vec![tokens[0]]],
    }
}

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
pub(crate) fn item_length(tokens: &[&str]) -> usize {
    let mut depth = 0;
    for (at, &token) in tokens.iter().enumerate() {
        match (token, depth) {
            ("}", 1) | (";", 0) => return at + 1,
            (",", 0) if !tokens[..at].iter().any(|token| ["fn", "impl"].contains(token)) => {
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

/// A project that commits its vendored crates would lose such a folder.
#[test]
fn no_source_folder_has_a_name_that_git_usually_ignores() {
    for product in ["doudou-build", "doudou-ddl", "doudou-rt"] {
        let all = files(&root().join(product), "rs");
        let roots = all
            .iter()
            .filter(|file| ["lib.rs", "main.rs", "mod.rs"].iter().any(|name| file.ends_with(name)));
        for folder in
            roots.flat_map(|file| ["target", "debug"].map(|name| file.with_file_name(name)))
        {
            assert!(!folder.exists(), "rename {}", folder.display());
        }
    }
}
