//! The parts of the manual that come from other files. `DOUDOU_BLESS=1` writes them.

use std::fmt::Write as _;
use std::path::Path;

use regex::{Captures, Regex};

use crate::repository::links::with_current_lines;
use crate::repository::{files, read, root};

const ASSISTANTS_INTRODUCTION: &str = "# doudou

> A framework for HTTP microservices in Rust. A trait in `svc.rs` declares the API, and structs declare the tables. The build generates the server, clients, the OpenAPI document and the ORM.

Each page has one subject, and ends with links to the API documentation, which has the exact rules. The `AGENTS.md` of a new project lists the mistakes that compile. Links are relative to this file; on the manual's site, replace `.md` with `.html`.
";

/// A page in the index.
struct Entry {
    /// The link, as in `[Testing](guides/testing.md)`.
    link: String,
    topics: String,
}

/// Returns the headings of `SUMMARY.md`, each with its pages.
fn parts() -> Vec<(String, Vec<Entry>)> {
    let link = Regex::new(r"\[.*\]\((.*)\)").unwrap();
    let topics = Regex::new("<!-- Topics: (.*) -->").unwrap();
    let mut parts: Vec<(String, Vec<Entry>)> = Vec::new();
    for line in read("docs/SUMMARY.md").lines() {
        if let Some(heading) = line.strip_prefix("# ") {
            parts.push((heading.replace("Summary", "Overview"), Vec::new()));
        }
        let Some(found) = link.captures(line) else { continue };
        let path = &found[1];
        let entries = &mut parts.last_mut().unwrap().1;
        if path.ends_with("_zh.md") {
            write!(entries.last_mut().unwrap().topics, " ([中文]({path}))").unwrap();
        } else if path != "README.md" {
            let page = read(format!("docs/{path}"));
            let Some(topics) = topics.captures(&page) else {
                panic!("docs/{path} needs a line `<!-- Topics: … -->` below its title");
            };
            entries.push(Entry { link: found[0].to_owned(), topics: topics[1].to_owned() });
        }
    }
    parts
}

fn index() -> String {
    let mut index = String::new();
    for (heading, entries) in parts() {
        writeln!(index, "\n## {heading}\n\n| Page | Topics |\n|---|---|").unwrap();
        for Entry { link, topics } in entries {
            writeln!(index, "| {link} | {topics} |").unwrap();
        }
    }
    index + "\n"
}

/// Returns a table from the documentation in a source file. `address` has the file and the table's
/// first header, as in `doudou-rt/src/jwt/mod.rs#Variable`.
fn table(address: &str) -> String {
    let (file, header) = address.split_once('#').unwrap();
    let source = read(file);
    let lines = source.lines().map(|line| line.trim_start_matches([' ', '/', '!']));
    let rows = lines.skip_while(|line| !line.starts_with(&format!("| {header} |")));
    let rows: Vec<_> = rows.take_while(|line| line.starts_with('|')).collect();
    assert!(!rows.is_empty(), "{file} has no table that begins with `{header}`");
    rows.join("\n") + "\n"
}

fn assert_current(path: &Path, expected: &str) {
    if read(path) != expected {
        let is_blessing = std::env::var_os("DOUDOU_BLESS").is_some();
        assert!(is_blessing, "{} is outdated; DOUDOU_BLESS=1 writes it", path.display());
        std::fs::write(path, expected).unwrap();
    }
}

/// One test does all three, because tests that bless the same page would overwrite each other.
#[test]
fn the_index_the_tables_and_the_line_anchors_of_the_pages_are_current() {
    let part = Regex::new(r"(?s)(<!-- (index|table): (.*?) -->\n).*?<!-- /").unwrap();
    for path in files(root(), "md") {
        let page = read(&path);
        let expected = part.replace_all(&page, |found: &Captures<'_>| {
            let content = if &found[2] == "index" { index() } else { table(&found[3]) };
            format!("{}{content}<!-- /", &found[1])
        });
        assert_current(&path, &with_current_lines(&path, &expected));
    }
}

/// The format is that of <https://llmstxt.org>.
#[test]
fn llms_txt_has_the_pages_of_the_index() {
    let mut expected = ASSISTANTS_INTRODUCTION.to_owned();
    for (heading, entries) in parts() {
        writeln!(expected, "\n## {heading}\n").unwrap();
        for Entry { link, topics } in entries {
            writeln!(expected, "- {link}: {topics}").unwrap();
        }
    }
    assert_current(&root().join("docs/llms.txt"), &expected);
}
