//! Links and repeated facts in the Markdown files.

use std::collections::BTreeSet;
use std::path::Path;

use regex::Regex;

use crate::repository::{files, read, root};

/// Returns the anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

/// Returns the targets of a page's links and pictures, except URLs.
fn links(page: impl AsRef<Path>) -> Vec<String> {
    let prose: String = read(page).split("```").step_by(2).collect();
    let links = prose.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    links.filter(|link| !link.contains(':')).map(str::to_owned).collect()
}

/// Whether a link of the manual leads to the documentation in a crate's source.
fn is_of_api(link: &str) -> bool {
    link.starts_with("../") && link.contains("../doudou-") && link.contains('#')
}

/// Whether a source file has what a fragment such as `Db.get` or `Jwt.id-tokens` names.
fn documents(source: &str, fragment: &str) -> bool {
    let Some((_, member)) = fragment.split_once('.') else {
        // A crate or a module needn't name itself.
        return !fragment.starts_with(char::is_uppercase) || source.contains(fragment);
    };
    source.lines().map(|line| line.trim_start_matches([' ', '/', '!'])).any(|line| {
        line.starts_with('#') && anchor(line) == member
            || line.split(['(', '<']).any(|part| part.ends_with(&format!("fn {member}")))
    })
}

#[test]
fn no_link_needs_the_crates_to_be_published() {
    let pages = files(root(), "md").into_iter();
    let pages: Vec<_> = pages.filter(|page| read(page).contains("docs.rs/doudou")).collect();
    assert!(pages.is_empty(), "link to the source instead: {pages:#?}");
}

#[test]
fn links_lead_to_existing_files_and_headings() {
    let mut broken = Vec::new();
    for page in files(root(), "md") {
        for link in links(&page) {
            let (file, heading) = link.split_once('#').unwrap_or((&link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let is_heading = |line: &str| line.starts_with('#') && anchor(line) == heading;
            let has_anchor = || {
                if is_of_api(&link) {
                    documents(&read(&target), heading)
                } else {
                    heading.is_empty() || read(&target).lines().any(is_heading)
                }
            };
            if !target.exists() || !has_anchor() {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

/// The book has only the files in `docs`, and renames `README.md` to `index.html`. Links to the
/// API become links to its own API pages.
#[test]
fn the_links_of_the_manual_work_in_the_book() {
    let docs = root().join("docs").canonicalize().unwrap();
    for page in files(&docs, "md").iter().filter(|page| !page.ends_with("SUMMARY.md")) {
        for link in links(page).iter().filter(|link| !link.starts_with('#') && !is_of_api(link)) {
            let target = page.with_file_name(link.split('#').next().unwrap());
            let target = target.canonicalize().unwrap_or(target);
            let works = target.starts_with(&docs) && !target.ends_with("README.md");
            assert!(works, "{}: write the path {link} instead of a link", page.display());
        }
    }
}

#[test]
fn the_summary_lists_every_page() {
    let docs = root().join("docs");
    let links = links(docs.join("SUMMARY.md"));
    for page in files(&docs, "md") {
        let page = page.strip_prefix(&docs).unwrap().to_str().unwrap().to_owned();
        assert!(page == "SUMMARY.md" || links.contains(&page), "docs/SUMMARY.md lacks {page}");
    }
}

#[test]
fn both_readmes_have_the_same_code_and_links() {
    let readmes = ["README.md", "README_zh.md"].map(read);
    let [english, chinese] =
        readmes.each_ref().map(|readme| readme.split("```").skip(1).step_by(2));
    assert_eq!(english.collect::<Vec<_>>(), chinese.collect::<Vec<_>>());
    let in_english = |link: &String| link.replace("_zh.md", ".md");
    let [english, chinese] = ["README.md", "README_zh.md"].map(links);
    assert_eq!(
        english.iter().map(in_english).collect::<Vec<_>>(),
        chinese.iter().map(in_english).collect::<Vec<_>>()
    );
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
