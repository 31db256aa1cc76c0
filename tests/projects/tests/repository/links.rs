//! The links of the Markdown files, on a git host and in the manual's site.
//!
//! A link's target is what a git host shows. A link into rustdoc also has a title, which names the
//! item, so that `tests/tools/site/api.py` finds its API page.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use regex::{Captures, Regex};

use crate::repository::{anchors, files, read, root};

/// Matches the part of a link or a picture after its text.
const DESTINATION: &str = r"\]\(([^)]*)\)";

/// A link to a file of the repository, as in `[text](file#anchor "title")`. Absent parts are empty.
#[derive(Debug, PartialEq)]
pub(crate) struct Link {
    pub(crate) file: String,
    anchor: String,
    title: String,
}

impl Link {
    /// Parses the text between the parentheses. Returns `None` for a URL or a path of Rust.
    fn parse(destination: &str) -> Option<Self> {
        let (target, title) = destination.split_once(" \"").unwrap_or((destination, ""));
        if target.contains(':') {
            return None;
        }
        let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
        let title = title.trim_end_matches('"');
        Some(Self { file: file.to_owned(), anchor: anchor.to_owned(), title: title.to_owned() })
    }

    fn target(&self, page: &Path) -> PathBuf {
        if self.file.is_empty() { page.to_owned() } else { page.with_file_name(&self.file) }
    }

    fn is_into_rust(&self) -> bool {
        self.file.ends_with(".rs")
    }

    /// Returns the line of the Rust file where the section in the title begins.
    fn line(&self, page: &Path) -> Option<usize> {
        let source = std::fs::read_to_string(self.target(page)).ok()?;
        let module = self.file.trim_end_matches(".rs").trim_end_matches("/mod");
        anchors::line_of(&source, module.rsplit('/').next()?, &self.title)
    }

    /// Returns the reason why a git host wouldn't show the intended section.
    fn fault(&self, page: &Path) -> Option<&'static str> {
        let target = self.target(page);
        if !target.exists() {
            return Some("the file doesn't exist");
        }
        if self.is_into_rust() && !self.title.is_empty() {
            // `with_current_lines` checks the anchor.
            return self.line(page).is_none().then_some("the file lacks what the title names");
        }
        if self.anchor.is_empty() {
            return None;
        }
        if !self.file.is_empty() && !self.file.ends_with(".md") {
            return Some("name the item in a title, and bless the anchor; see CONTRIBUTING.md");
        }
        let headings = anchors::headings(read(&target).lines());
        let has_heading = headings.iter().any(|(_, anchor)| *anchor == self.anchor);
        (!has_heading).then_some("the file has no such heading")
    }
}

/// Returns the links and pictures of a page, except URLs.
pub(crate) fn links(page: impl AsRef<Path>) -> Vec<Link> {
    let prose: String = read(page).split("```").step_by(2).collect();
    let destination = Regex::new(DESTINATION).unwrap();
    destination.captures_iter(&prose).filter_map(|found| Link::parse(&found[1])).collect()
}

/// Returns the text of a page, in which each link into a Rust file has the line of its section.
pub(crate) fn with_current_lines(page: &Path, text: &str) -> String {
    let destination = Regex::new(DESTINATION).unwrap();
    let updated = |found: &Captures<'_>| {
        if let Some(link) = Link::parse(&found[1]).filter(Link::is_into_rust)
            && let Some(line) = link.line(page)
        {
            format!("]({}#L{line} \"{}\")", link.file, link.title)
        } else {
            found[0].to_owned()
        }
    };
    let mut parts: Vec<_> = text.split("```").map(str::to_owned).collect();
    for prose in parts.iter_mut().step_by(2) {
        *prose = destination.replace_all(prose, updated).into_owned();
    }
    parts.join("```")
}

#[test]
fn no_link_needs_the_crates_to_be_published() {
    let pages = files(root(), "md").into_iter();
    let pages: Vec<_> = pages.filter(|page| read(page).contains("docs.rs/doudou")).collect();
    assert!(pages.is_empty(), "link to the source instead: {pages:#?}");
}

#[test]
fn links_find_their_sections_on_a_git_host() {
    let mut faults = String::new();
    for page in files(root(), "md") {
        for link in links(&page) {
            if let Some(fault) = link.fault(&page) {
                writeln!(faults, "{}: {link:?}: {fault}", page.display()).unwrap();
            }
        }
    }
    assert!(faults.is_empty(), "{faults}");
}

#[test]
fn a_link_that_would_miss_is_reported_or_corrected() {
    let folder = tempfile::tempdir().unwrap();
    let page = folder.path().join("page.md");
    std::fs::write(folder.path().join("db.md"), "# Limits\n").unwrap();
    std::fs::write(folder.path().join("db.rs"), "use a;\n\n/// A pool.\npub struct Db;\n").unwrap();
    for (destination, is_faulty) in [
        (r#"db.md#limits "Db""#, false),
        (r#"db.md#Db.limits "Db""#, true),
        (r#"db.rs#L3 "Db""#, false),
        (r#"db.rs#L3 "Db::get""#, true),
        ("db.rs#Db", true),
        ("db.rs#L3", true),
        ("pool.rs", true),
    ] {
        let fault = Link::parse(destination).unwrap().fault(&page);
        assert_eq!(fault.is_some(), is_faulty, "{destination}: {fault:?}");
    }
    assert_eq!(
        with_current_lines(&page, r#"[a](db.rs "Db"), [b](db.rs#L1 "Db"), [c](db.rs)"#),
        r#"[a](db.rs#L3 "Db"), [b](db.rs#L3 "Db"), [c](db.rs)"#
    );
}

/// The book has only the files in `docs`, and renames `README.md` to `index.html`. Links to the
/// API become links to its own API pages.
#[test]
fn the_links_of_the_manual_work_in_the_book() {
    let docs = root().join("docs").canonicalize().unwrap();
    for page in files(&docs, "md").iter().filter(|page| !page.ends_with("SUMMARY.md")) {
        for link in links(page) {
            let is_of_api = link.file.contains("../doudou-") && !link.title.is_empty();
            if link.file.is_empty() || is_of_api {
                continue;
            }
            let target = link.target(page);
            let target = target.canonicalize().unwrap_or(target);
            assert!(
                target.starts_with(&docs) && !target.ends_with("README.md"),
                "{}: write the path {} instead of a link, or name its API item in a title",
                page.display(),
                link.file
            );
        }
    }
}
