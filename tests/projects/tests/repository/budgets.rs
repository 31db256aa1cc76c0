//! The size of the manual.

use regex::Regex;

use crate::repository::{files, read, root};

const MAX_WORDS: usize = 70_000;
const MAX_PAGE_WORDS: usize = 1500;
const MIN_CODE_BLOCKS: usize = 512;

const ADVICE: &str = "move a fact to rustdoc, to `--help` or to a comment; see CONTRIBUTING.md";

#[derive(Debug, PartialEq)]
struct Size {
    /// Words of prose and of tables.
    words: usize,
    code_blocks: usize,
}

/// Measures the handwritten part of a page.
fn measure(page: &str) -> Size {
    let generated = r"(?s)<!-- [a-z -]+:[^>]*-->.*?<!-- /[a-z -]+ -->|<!-- The rest is generated.*";
    let handwritten = Regex::new(generated).unwrap().replace_all(page, "");

    let code_block = Regex::new(r"(?ms)^ *```.*?^ *```").unwrap();
    let code_blocks = code_block.find_iter(&handwritten).count();
    let prose = code_block.replace_all(&handwritten, "");

    let comment_or_link_target = Regex::new(r"(?s)<!--.*?-->|\]\([^)]*\)").unwrap();
    let prose = comment_or_link_target.replace_all(&prose, "");
    let words = prose.split_whitespace().filter(|word| word.contains(char::is_alphanumeric));
    Size { words: words.count(), code_blocks }
}

#[test]
fn the_manual_keeps_its_budgets() {
    let mut total = Size { words: 0, code_blocks: 0 };
    for path in files(&root().join("docs"), "md") {
        let name = path.display().to_string();
        if name.ends_with("_zh.md") || name.ends_with("SUMMARY.md") {
            continue;
        }
        let Size { words, code_blocks } = measure(&read(&path));
        assert!(words <= MAX_PAGE_WORDS, "{name} has {words} words: split it, or {ADVICE}");
        total.words += words;
        total.code_blocks += code_blocks;
    }
    assert!(total.words <= MAX_WORDS, "the manual has {} words: {ADVICE}", total.words);
    assert!(total.code_blocks >= MIN_CODE_BLOCKS, "only {} examples are left", total.code_blocks);
}

#[test]
fn only_handwritten_prose_counts() {
    let page = "# One\n<!-- Topics: none -->\n| two | [three](a b.md) |\n|---|---|\n```sh\nls\n```\n\
                <!-- table: x.rs#Y -->\nno\n```\nno\n```\n<!-- /table -->\nfour";
    assert_eq!(measure(page), Size { words: 4, code_blocks: 1 });
}
