//! Checks that a module uses only the modules below it.
//!
//! `modules.txt` gives the order. Blank lines separate its blocks. The first line of a block is
//! `<crate>, from the top down:`, or `<crate>::<module>, from the top down:` for the children of a
//! large module. Each further line lists modules that may use those of later lines. Modules on one
//! line may use each other only if the line ends with `(vocabulary)`.
//!
//! Uses are found by their paths, so a call of a method doesn't count. The methods of a sync lie in
//! several layers, and have a check of their own.

use std::collections::{BTreeMap, BTreeSet};

use super::read;
use super::source::{Sources, code, crates, item_length, paths};

const TITLE: &str = ", from the top down:";
const VOCABULARY: &str = "(vocabulary)";

/// Returns the paths that a module takes from its crate, each relative to the crate root.
fn uses<'s>(mut tokens: &[&'s str], module: &[&'s str]) -> Vec<Vec<&'s str>> {
    let mut found = Vec::new();
    while !tokens.is_empty() {
        let mut length = 1;
        match tokens {
            ["mod", name, "{", ..] => {
                length = item_length(tokens);
                found.extend(uses(&tokens[3..length], &[module, &[name]].concat()));
            }
            // The paths in a template, and in this one macro, belong to the generated code.
            ["quote" | "parse_quote", "!", "{", ..] | ["macro_rules", "!", "use_parent", ..] => {
                length = item_length(tokens);
            }
            // A visibility is no use.
            ["pub", "(", "in", ..] => length = 4,
            ["crate", "::", path @ ..] => found.extend(paths(path)),
            ["super", "::", ..] => {
                let levels = tokens.chunks(2).take_while(|pair| *pair == ["super", "::"]).count();
                length = 2 * levels;
                let base = &module[..module.len().saturating_sub(levels)];
                found.extend(paths(&tokens[length..]).iter().map(|path| [base, path].concat()));
            }
            _ => {}
        }
        tokens = &tokens[length..];
    }
    found
}

/// Maps each name that a module imports to the child or the crate that it comes from. An inline
/// module is mapped to the origins of all its imports.
fn reexports<'s>(mut tokens: &[&'s str], is_root: bool) -> Vec<(&'s str, &'s str)> {
    let mut found = Vec::new();
    while !tokens.is_empty() {
        let mut length = 1;
        match tokens {
            ["mod", name, "{", ..] => {
                length = item_length(tokens);
                let inner = reexports(&tokens[3..length], is_root);
                found.extend(inner.iter().map(|reexport| (*name, reexport.1)));
            }
            // A module for generated code may repeat the whole root.
            ["use", "crate", "::", "*", ..] => {}
            ["use", "crate" | "super", ..] if !is_root => {}
            // Each path of such a group has its own origin.
            ["use", "{", ..] => {
                let group = &tokens[1..][..item_length(&tokens[1..])];
                let is_plain = !["*", "as", "self"].iter().any(|token| group.contains(token));
                assert!(is_plain, "name each re-export: {group:?}");
                found.extend(paths(group).iter().map(|path| (path[path.len() - 1], path[0])));
            }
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

/// Checks the children of the module `parent` against the lines of their order.
fn violations(order: &str, parent: &[&str], sources: &Sources) -> Vec<String> {
    assert!(order.matches(VOCABULARY).count() <= 1, "only one line can be the vocabulary");
    let mut floors = BTreeMap::new();
    for (number, line) in order.lines().enumerate() {
        for name in line.trim_end_matches(VOCABULARY).split_whitespace() {
            let floor = (number, line.ends_with(VOCABULARY));
            assert!(floors.insert(name, floor).is_none(), "`{name}` is listed twice");
        }
    }
    let code = code(sources);
    let Some(tokens) = code.get(&*parent.join("/")) else { return vec!["no such module".into()] };
    let declarations = tokens.windows(3).filter(|window| matches!(window, ["mod", _, ";"]));
    let children: BTreeSet<_> = declarations.map(|declaration| declaration[1]).collect();
    let missing = children.iter().filter(|name| !floors.contains_key(*name));
    let unknown = floors.keys().filter(|name| !children.contains(*name));
    let mut found: Vec<_> = missing.map(|name| format!("`{name}` is not in the order")).collect();
    found.extend(unknown.map(|name| format!("`{name}` is not a module")));

    let of_root = reexports(&code[""], true);
    let mut of_parent = reexports(tokens, parent.is_empty());
    // A function may share its name with a module, which a path then means.
    of_parent.retain(|(name, _)| !children.contains(name));
    // Returns the name that a path takes from the parent, also through the crate root.
    let name_in_parent = |path: &Vec<_>| match path.strip_prefix(parent) {
        Some(rest) => rest.first().copied(),
        None => Some(path[0]).filter(|name| of_root.contains(&(name, parent[0]))),
    };
    for (file, tokens) in &code {
        let module: Vec<_> = file.split('/').collect();
        let Some([child, ..]) = module.strip_prefix(parent) else { continue };
        let Some(&(floor, is_vocabulary)) = floors.get(child) else { continue };
        let names: BTreeSet<_> = uses(tokens, &module).iter().filter_map(name_in_parent).collect();
        for (&used, &(other, _)) in &floors {
            let is_allowed = used == *child || other > floor || (other == floor && is_vocabulary);
            let names_it =
                |name: &&&str| [used, "*"].contains(name) || of_parent.contains(&(name, used));
            if !is_allowed && let Some(name) = names.iter().find(names_it) {
                found.push(format!("{file} uses `{used}` (as `{name}`)"));
            }
        }
    }
    found
}

/// Checks crates against the blocks of a text like `modules.txt`. Each crate needs one.
fn check(text: &str, crates: &BTreeMap<String, Sources>) -> Vec<String> {
    let blocks = text.split("\n\n").filter_map(|block| block.split_once(TITLE));
    let orders: BTreeMap<_, _> = blocks.collect();
    let missing = crates.keys().filter(|name| !orders.contains_key(name.as_str()));
    let mut found: Vec<_> = missing.map(|name| format!("no block `{name}{TITLE}`")).collect();
    for (title, order) in orders {
        let path: Vec<_> = title.split("::").collect();
        let violations = match crates.get(path[0]) {
            Some(sources) => violations(order, &path[1..], sources),
            None => vec!["no such crate".into()],
        };
        found.extend(violations.iter().map(|violation| format!("{title}: {violation}")));
    }
    found
}

#[test]
fn modules_use_only_modules_below_them() {
    let found = check(&read("tests/projects/tests/repository/modules.txt"), &crates());
    assert!(found.is_empty(), "the code breaks the order in modules.txt: {found:#?}");
}

/// Returns the names of the methods in a file's blocks `impl Release`.
fn methods_of_release(code: &str) -> Vec<&str> {
    let blocks =
        code.split("\nimpl Release {\n").skip(1).filter_map(|rest| rest.split("\n}").next());
    let signatures = blocks.flat_map(|block| block.split(" fn ").skip(1));
    signatures.filter_map(|signature| signature.split(['(', '<']).next()).collect()
}

#[test]
fn a_sync_calls_none_of_its_methods_from_a_higher_layer() {
    let orders = read("tests/projects/tests/repository/modules.txt");
    let (_, rest) = orders.split_once(&format!("doudou-schema::release{TITLE}")).unwrap();
    let layers: Vec<&str> = rest.split("\n\n").next().unwrap().split_whitespace().collect();
    let crates = crates();

    let mut higher_methods = Vec::new();
    for layer in layers {
        let folder = format!("release/{layer}");
        let files = crates["doudou-schema"].iter().filter(|(path, _)| path.starts_with(&folder));
        for (path, code) in files.clone() {
            let has_methods = !methods_of_release(code).is_empty();
            for method in &higher_methods {
                let is_called = code.contains(&format!("release.{method}("))
                    || (has_methods && code.contains(&format!("self.{method}(")));
                assert!(!is_called, "{path} calls `{method}`");
            }
        }
        higher_methods.extend(files.flat_map(|(_, code)| methods_of_release(code)));
    }
    assert!(higher_methods.contains(&"is_external"), "the methods weren't found");
}

#[test]
fn the_product_is_the_published_libraries_and_programs() {
    let crates = crates();
    let names = ["doudou", "doudou-macros", "doudou-rt", "doudou-http-tests", "example-svc"];
    assert_eq!(names.map(|name| crates.contains_key(name)), [true, true, true, false, false]);
}

#[test]
fn the_check_finds_each_kind_of_violation() {
    let count = |order, code: &str| {
        let library = "mod a; mod b; pub use a::{x::{self, X}, Y as Z}; pub use {a::V, b::U}; \
                       mod c { use crate::a::W; }";
        let low = format!("#[cfg(test)] mod tests; {code}");
        let sources = [("", library), ("a", ""), ("b", &low), ("b/tests", "use crate::a;")];
        violations(order, &[], &sources.map(|(path, code)| (path.into(), code.into())).into()).len()
    };
    for (code, expected) in [
        ("use crate::a::X;", 1),
        ("use crate::{b::{P, Q}, X};", 1),
        ("use crate::*;", 1),
        ("use crate::x::X;", 1),
        ("use crate::c::W;", 1),
        ("use crate::V;", 1),
        ("use crate::U;", 0),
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

#[test]
fn the_check_covers_each_crate_and_the_children_of_listed_modules() {
    let count = |titles: &[&str], code: &str| {
        let sources = [
            ("", "mod big; pub use big::High;"),
            ("big", "mod high; mod low; pub use high::High; use crate::{high, other::Other};"),
            ("big/high", ""),
            ("big/low", "mod inner;"),
            ("big/low/inner", code),
        ];
        let sources = Sources::from(sources.map(|(path, code)| (path.into(), code.into())));
        let page = titles.iter().map(|title| {
            let order = if title.contains("::") { "high\nlow" } else { "big" };
            format!("{title}{TITLE}\n{order}\n\n")
        });
        check(&page.collect::<String>(), &[("one".to_owned(), sources)].into()).len()
    };
    for (code, expected) in [
        ("use crate::big::high::X;", 1),
        ("use crate::{big::{low, high}, X};", 1),
        ("use super::super::High;", 1),
        ("use crate::High;", 1),
        ("use super::high;", 0),
        ("use crate::high;", 0),
        ("pub(in crate::big) use super::super::Other;", 0),
    ] {
        assert_eq!(count(&["one", "one::big"], code), expected, "{code}");
    }
    for titles in [&[][..], &["one::big"], &["one", "two"], &["one", "one::gone"]] {
        assert_eq!(count(titles, ""), 1, "{titles:?}");
    }
}
