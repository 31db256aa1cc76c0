//! Every Rust block of the manual is compiled by a test.

use std::path::Path;

use crate::pages::{names_a_file, pages_with_files, read};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
const COMMAND_TESTS: &str = "doudou-build/cli/tests/command/manual.rs";
const PACKAGE_TESTS: &str = "tests/projects/tests/packages/pages.rs";

/// The blocks of a page that a test compiles.
enum Blocks {
    /// All blocks with this language.
    All(&'static str),
    /// The `rust,ignore` blocks that name their file.
    Files,
    /// The `rust,ignore` blocks of the section whose heading begins with this text.
    Section(&'static str),
}

const IGNORED: Blocks = Blocks::All("rust,ignore");

/// The pages that other packages compile, each with the file that reads it.
const ELSEWHERE: &[(&str, Blocks, &str)] = &[
    ("README.md", Blocks::All("rust"), PACKAGE_TESTS),
    ("docs/guides/data-layer.md", IGNORED, "tests/apps/data-layer/tests/guide.rs"),
    ("docs/guides/editor.md", IGNORED, "tests/tools/editor/check.py"),
    ("docs/guides/existing-crate.md", Blocks::All("rust"), PACKAGE_TESTS),
    ("docs/guides/large-services.md", Blocks::Files, "doudou-build/cli/tests/command/large.rs"),
    ("docs/guides/relations.md", IGNORED, "tests/orm/tests/relations/mod.rs"),
    ("docs/guides/several-services.md", Blocks::Files, COMMAND_TESTS),
    ("docs/guides/shared-types.md", Blocks::Files, COMMAND_TESTS),
    (
        "docs/guides/web.md",
        Blocks::Section("A single-page"),
        "doudou-build/cli/tests/command/web.rs",
    ),
    (
        "docs/reference/service-language.md",
        Blocks::All("rust"),
        "tests/http/tests/contract/language/build/mod.rs",
    ),
    ("docs/tutorial/conduit/articles.md", IGNORED, "tests/apps/conduit/tests/pages.rs"),
    ("docs/tutorial/conduit/jobs.md", IGNORED, "tests/apps/conduit/tests/pages.rs"),
    ("docs/tutorial/conduit/release.md", IGNORED, "tests/apps/conduit/tests/pages.rs"),
    ("docs/tutorial/conduit/users.md", IGNORED, "tests/apps/conduit/tests/pages.rs"),
    ("docs/tutorial/first-service.md", IGNORED, COMMAND_TESTS),
    ("docs/tutorial/login.md", Blocks::Files, COMMAND_TESTS),
    ("docs/tutorial/reviews.md", Blocks::Files, COMMAND_TESTS),
];

/// The crates whose documentation includes their README.
const CRATES: [&str; 4] = ["doudou-build", "doudou-ddl", "doudou-rt", "example-svc"];

/// The compiled files and folders that hold copies of blocks.
const COPIES: [&str; 3] =
    ["tests/apps/guides/src", "tests/grpc/src/chat.rs", "tests/orm/tests/differential/guide.rs"];

struct Block<'a> {
    page: &'a str,
    /// The last heading of the second level.
    section: &'a str,
    language: &'a str,
    code: &'a str,
}

impl Block<'_> {
    /// Also recognises Rust that is labelled as text, except in a compiler's message.
    fn is_rust(&self) -> bool {
        let starts = ["#[", "async fn ", "fn ", "impl ", "let ", "pub "];
        let is_code = |line: &str| starts.iter().any(|start| line.trim_start().starts_with(start));
        match self.language {
            "" | "text" => self.code.lines().any(is_code),
            language => language.starts_with("rust"),
        }
    }

    fn is_doctest(&self) -> bool {
        let (source, path) = match self.page.strip_suffix("/README.md") {
            Some(name) if CRATES.contains(&name) => (format!("{name}/src/lib.rs"), "README.md"),
            _ => ("tests/http/src/pages.rs".to_owned(), self.page),
        };
        matches!(self.language, "rust" | "rust,no_run")
            && read_from_root(&source).contains(&format!("../{path}\")]"))
    }

    fn is_among(&self, blocks: &Blocks) -> bool {
        match blocks {
            Blocks::All(language) => self.language == *language,
            Blocks::Files => self.is_among(&IGNORED) && names_a_file(self.code),
            Blocks::Section(start) => self.is_among(&IGNORED) && self.section.starts_with(start),
        }
    }

    fn is_compiled(&self, copies: &[String]) -> bool {
        let code = without_layout(self.code);
        self.is_doctest()
            || pages_with_files().any(|page| page == self.page && self.is_among(&Blocks::Files))
            || ELSEWHERE.iter().any(|(page, blocks, _)| *page == self.page && self.is_among(blocks))
            || copies.iter().any(|copy| copy.contains(&code))
    }
}

fn read_from_root(file: &str) -> String {
    read(&format!("{ROOT}/{file}"))
}

/// Returns the files at or below a path. All paths are relative to the repository.
fn files(path: &str) -> Vec<String> {
    let Ok(entries) = Path::new(ROOT).join(path).read_dir() else { return vec![path.to_owned()] };
    entries
        .flat_map(|entry| files(&format!("{path}/{}", entry.unwrap().file_name().display())))
        .collect()
}

/// Removes comment lines, whitespace and trailing commas, because rustfmt lays out the copies.
fn without_layout(code: &str) -> String {
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("// "));
    let code: String = lines.flat_map(str::split_whitespace).collect();
    code.replace(",)", ")").replace(",]", "]").replace(",}", "}").trim_end_matches(',').to_owned()
}

/// Returns the first line of each Rust block of a page that no test compiles.
fn uncompiled(page: &str, text: &str, copies: &[String]) -> Vec<String> {
    let mut parts = text.split("```");
    let mut section = "";
    let mut found = Vec::new();
    while let Some((prose, block)) = parts.next().zip(parts.next()) {
        section = prose.lines().rev().find_map(|line| line.strip_prefix("## ")).unwrap_or(section);
        let (language, code) = block.split_once('\n').unwrap();
        let block = Block { page, section, language, code };
        if block.is_rust() && !block.is_compiled(copies) {
            found.push(format!("{page}: {}", code.lines().next().unwrap()));
        }
    }
    found
}

#[test]
fn every_rust_block_is_compiled() {
    let copies = COPIES.into_iter().flat_map(files);
    let copies: Vec<_> = copies.map(|file| without_layout(&read_from_root(&file))).collect();
    let mut pages = files("docs");
    // `tests/run repository` compares the code of the translations with that of the originals.
    pages.retain(|page| page.ends_with(".md") && !page.ends_with("_zh.md"));
    pages.push("README.md".to_owned());
    pages.extend(CRATES.map(|name| format!("{name}/README.md")));
    let found = pages.iter().flat_map(|page| uncompiled(page, &read_from_root(page), &copies));
    let found = found.collect::<Vec<_>>().join("\n");
    assert!(found.is_empty(), "copy these blocks to tests/apps/guides/src/excerpts:\n{found}");
}

#[test]
fn the_other_packages_still_name_their_pages() {
    for (page, _, test) in ELSEWHERE {
        let name = page.rsplit('/').next().unwrap();
        let names = [format!("{name}\""), format!("\"{}\"", name.trim_end_matches(".md"))];
        assert!(
            names.iter().any(|name| read_from_root(test).contains(name)),
            "{test} lacks {page}"
        );
    }
}

#[test]
fn a_new_block_needs_a_copy() {
    let copies = [without_layout("fn f() {\n    let a = g(\n        1,\n    );\n}")];
    for (page, language) in [
        ("docs/faq.md", "rust"),
        ("docs/faq.md", "text"),
        ("docs/guides/jobs.md", "rust,ignore"),
        ("docs/guides/web.md", "rust,ignore"),
    ] {
        let check = |code| uncompiled(page, &format!("```{language}\n{code}\n```"), &copies).len();
        assert_eq!(["let a = g(1);", "let a = g(2);"].map(check), [0, 1], "{page}");
    }
}
