//! Links and repeated facts in the Markdown files.

use std::process::Command;

use crate::{files, read, root};

/// Returns the anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

#[test]
fn links_lead_to_existing_files_and_headings() {
    let mut broken = Vec::new();
    for page in files(root(), "md") {
        let prose: String = read(&page).split("```").step_by(2).collect();
        let links = prose.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        for link in links.filter(|link| !link.contains(':')) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let is_heading = |line: &str| line.starts_with('#') && anchor(line) == heading;
            if !target.exists() || !(heading.is_empty() || read(target).lines().any(is_heading)) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn both_readmes_are_short_list_every_page_and_show_the_same_code() {
    let readmes = ["README.md", "README_zh.md"].map(read);
    for readme in &readmes {
        assert!(readme.lines().count() <= 120);
        for page in files(&root().join("docs"), "md") {
            let link = format!("({})", page.strip_prefix(root()).unwrap().display());
            assert!(readme.contains(&link), "a README lacks {link}");
        }
    }
    let [english, chinese] = readmes.each_ref().map(|it| it.split("```").skip(1).step_by(2));
    assert_eq!(Vec::from_iter(english), Vec::from_iter(chinese));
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
fn every_step_of_the_check_is_documented() {
    let steps = Command::new(root().join("tests/run")).arg("--list").output().unwrap().stdout;
    let guide = read("CONTRIBUTING.md");
    let rows = guide.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    assert_eq!(Vec::from_iter(rows), Vec::from_iter(str::from_utf8(&steps).unwrap().lines()));
}

#[test]
fn the_paths_in_the_architecture_exist() {
    let prose: String = read("ARCHITECTURE.md").split("```").step_by(2).collect();
    let is_path =
        |it: &&str| it.starts_with("tests/") || it.starts_with("doudou-") && it.contains('/');
    let paths = prose.split('`').skip(1).step_by(2).filter(is_path);
    let missing: Vec<_> = paths.filter(|path| !root().join(path).exists()).collect();
    assert!(missing.is_empty(), "{missing:?}");
}
