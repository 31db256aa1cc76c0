//! The pages of the tutorial lead to the files of this package.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

const PAGES: [&str; 4] = ["users", "articles", "jobs", "release"];

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).unwrap()
}

/// Returns the code blocks of all pages, each with its language.
pub(crate) fn blocks() -> Vec<(String, String)> {
    let pages =
        PAGES.map(|page| read(&format!("../../../docs/tutorial/conduit/{page}.md"))).concat();
    let blocks = pages.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    blocks.map(|(language, text)| (language.to_owned(), text.to_owned())).collect()
}

fn sources(folder: &Path) -> usize {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| if path.is_dir() { sources(&path) } else { 1 }).sum()
}

#[test]
fn the_edits_of_the_pages_give_this_package() {
    let mut files = BTreeMap::<String, String>::new();
    for (language, text) in blocks() {
        let (first_line, rest) = text.split_once('\n').unwrap();
        if language == "rust,ignore" {
            files.insert(first_line.strip_prefix("// ").unwrap().to_owned(), rest.to_owned());
        } else if language == "diff" {
            let file = files.get_mut(first_line.strip_prefix("# ").unwrap()).unwrap();
            for hunk in rest.split("@@\n") {
                let [old, new] = ['+', '-'].map(|mark| {
                    let lines = hunk.split_inclusive('\n').filter(|line| !line.starts_with(mark));
                    lines.map(|line| &line[1..]).collect::<String>()
                });
                assert_eq!(file.matches(&old).count(), 1, "{first_line}:\n{old}");
                *file = file.replace(&old, &new);
            }
        }
    }
    for (file, text) in &files {
        assert_eq!(*text, read(file), "the pages differ from {file}");
    }
    let shown = files.keys().filter(|file| file.starts_with("src/")).count();
    assert_eq!(shown, sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")));
    for raw in ["::raw(", ".query(", ".execute("] {
        assert!(files.values().all(|text| !text.contains(raw)), "{raw}");
    }
}
