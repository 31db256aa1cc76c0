//! Facts that the Markdown files repeat from each other or from the code.

use std::collections::BTreeSet;

use regex::Regex;

use crate::repository::links::links;
use crate::repository::{files, read, root};

#[test]
fn the_summary_lists_every_page() {
    let docs = root().join("docs");
    let links = links(docs.join("SUMMARY.md"));
    for page in files(&docs, "md") {
        let page = page.strip_prefix(&docs).unwrap().to_str().unwrap().to_owned();
        let is_listed = links.iter().any(|link| link.file == page);
        assert!(page == "SUMMARY.md" || is_listed, "docs/SUMMARY.md lacks {page}");
    }
}

#[test]
fn both_readmes_have_the_same_code_and_links() {
    let readmes = ["README.md", "README_zh.md"].map(read);
    let [english, chinese] =
        readmes.each_ref().map(|readme| readme.split("```").skip(1).step_by(2));
    assert_eq!(english.collect::<Vec<_>>(), chinese.collect::<Vec<_>>());
    let [mut english, mut chinese] = ["README.md", "README_zh.md"].map(links);
    for link in english.iter_mut().chain(&mut chinese) {
        link.file = link.file.replace("_zh.md", ".md");
    }
    assert_eq!(english, chinese);
}

#[test]
fn the_chinese_pages_have_the_code_of_the_english_ones() {
    let tutorial =
        ["first-service", "reviews", "login", "deploy"].map(|name| format!("tutorial/{name}"));
    let guides = ["crud", "registries", "replacing-a-service"].map(|name| format!("guides/{name}"));
    for name in tutorial.into_iter().chain(guides) {
        let pages = ["", "_zh"].map(|suffix| read(format!("docs/{name}{suffix}.md")));
        let [english, chinese] = pages.each_ref().map(|page| page.split("```").skip(1).step_by(2));
        assert_eq!(english.collect::<Vec<_>>(), chinese.collect::<Vec<_>>(), "{name}");
    }
}

/// Returns the string literals outside of tests, in the files below `folder` that `select` accepts.
fn literals(folder: &str, select: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for file in files(&root().join(folder), "rs") {
        let path = file.strip_prefix(root()).unwrap().to_str().unwrap();
        if select(path) && !path.contains("tests") {
            let code = read(&file);
            let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap();
            let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
            found.extend(
                lines.flat_map(|line| line.split('"').skip(1).step_by(2)).map(str::to_owned),
            );
        }
    }
    found
}

/// Returns the names in the first column of a page's tables.
fn listed(page: &str) -> BTreeSet<String> {
    let page = read(page);
    let cells = page.lines().filter_map(|line| line.strip_prefix("| ")?.split('|').next());
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned).collect()
}

#[test]
fn the_reference_lists_exactly_the_metrics_of_the_code() {
    let prefixes = [
        "db_",
        "gdd_",
        "go_doudou_",
        "http_",
        "job_",
        "subscription_",
        "process_",
        "quota_",
        "response_",
    ];
    let mut names = literals("doudou-rt", |path| {
        ["metrics", "failures", "buckets"].iter().any(|name| path.contains(name))
    });
    names.retain(|name| prefixes.iter().any(|prefix| name.starts_with(prefix)));
    assert_eq!(names, listed("docs/reference/metrics.md"));
}

#[test]
fn the_reference_lists_every_setting_of_the_database_and_of_logins() {
    let mut names = literals("doudou-ddl/connect/src", |_| true);
    names.extend(literals("doudou-rt/src", |path| !path.contains("config/unknown")));
    let variable = Regex::new("^(DATABASE|DB|JWT|LOGIN|OAUTH|SESSION)_[A-Z_]*[A-Z]$").unwrap();
    names.retain(|name| variable.is_match(name));
    let listed = listed("docs/reference/settings.md");
    let missing: Vec<_> = names.difference(&listed).collect();
    assert!(!names.is_empty() && missing.is_empty(), "{missing:?}");
}

#[test]
fn the_changelog_begins_with_the_version_of_the_crates() {
    let manifest = read("Cargo.toml");
    let changelog = read("CHANGELOG.md");
    let numbered = changelog.lines().find_map(|line| line.strip_prefix("## ")?.split_once(" - "));
    assert!(manifest.contains(&format!("\nversion = \"{}\"\n", numbered.unwrap().0)));
}

#[test]
fn the_minimum_rust_version_is_the_same_everywhere() {
    let version = env!("CARGO_PKG_RUST_VERSION");
    for page in ["README.md", "README_zh.md", "CONTRIBUTING.md"] {
        assert!(read(page).contains(&format!("Rust {version} ")), "{page}");
    }
    assert!(read("clippy.toml").contains(&format!("msrv = \"{version}\"")));
}

#[test]
fn the_paths_in_the_architecture_exist() {
    let prose: String = read("ARCHITECTURE.md").split("```").step_by(2).collect();
    let is_path = |text: &&str| {
        text.starts_with("tests/") || text.starts_with("doudou-") && text.contains('/')
    };
    let paths = prose.split('`').skip(1).step_by(2).filter(is_path);
    let missing: Vec<_> = paths.filter(|path| !root().join(path).exists()).collect();
    assert!(missing.is_empty(), "{missing:?}");
}
