//! The guides show the files of this package, and their commands print what they show.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use doudou_test_support::program;

const PAGES: [&str; 18] = [
    "docs/guides/accounts.md",
    "docs/guides/apps.md",
    "docs/guides/calling-by-url.md",
    "docs/guides/deploying.md",
    "docs/guides/envelope.md",
    "docs/guides/errors.md",
    "docs/guides/events.md",
    "docs/guides/exactly-once.md",
    "docs/guides/files.md",
    "docs/guides/jobs.md",
    "docs/guides/metrics.md",
    "docs/guides/paging.md",
    "docs/guides/provider.md",
    "docs/guides/rate-limits.md",
    "docs/guides/slow-requests.md",
    "docs/guides/state.md",
    "docs/guides/testing.md",
    "doudou-rt/README.md",
];

/// Returns the pages that show files of this package.
pub(crate) fn pages_with_files() -> impl Iterator<Item = &'static str> {
    let others = [
        "docs/guides/redis.md",
        "docs/guides/registries.md",
        "docs/guides/tenants.md",
        "docs/guides/webhooks.md",
    ];
    PAGES.into_iter().chain(others)
}

/// Returns whether a block begins with a comment that names its file.
pub(crate) fn names_a_file(block: &str) -> bool {
    let line = block.lines().next().unwrap_or_default();
    line.starts_with("// ") && line.trim_end_matches(", continued").ends_with(".rs")
}

pub(crate) fn read(file: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).unwrap()
}

/// Returns the code blocks of a page that have this language.
pub(crate) fn blocks(page: &str, language: &str) -> Vec<String> {
    let page = read(&format!("../../../{page}"));
    let blocks = page.split("```").skip(1).step_by(2);
    blocks
        .filter_map(|block| Some(block.strip_prefix(language)?.strip_prefix('\n')?.into()))
        .collect()
}

/// A block begins with `// FILE` or `// FILE, continued`, or with `// In FILE` for an excerpt.
/// `examples.rs` checks the other blocks.
#[test]
fn the_code_of_the_pages_is_that_of_this_package() {
    for page in pages_with_files() {
        let mut files = BTreeMap::<String, Vec<String>>::new();
        for block in blocks(page, "rust,ignore").iter().filter(|block| names_a_file(block)) {
            let (comment, code) = block.split_once('\n').unwrap();
            if let Some(file) = comment.strip_prefix("// In ") {
                assert!(read(file).contains(code), "{page}: {file} lacks\n{code}");
            } else {
                let file = comment.strip_prefix("// ").unwrap().trim_end_matches(", continued");
                files.entry(file.to_owned()).or_default().push(code.to_owned());
            }
        }
        for (file, parts) in files {
            assert_eq!(parts.join("\n"), read(&file), "{page} differs from {file}");
        }
    }
}

#[test]
fn the_commands_of_the_pages_print_what_they_show() {
    // `tests/run deploy` runs the commands of deploying.md.
    let is_local = |page: &&str| !page.ends_with("testing.md") && !page.ends_with("deploying.md");
    for page in PAGES.into_iter().filter(is_local) {
        // The service calls itself, so its port is chosen first, on an address of its own.
        let ip = program::new_ip();
        let address = TcpListener::bind((&*ip, 0)).unwrap().local_addr().unwrap();
        let home = program::home(env!("CARGO_TARGET_TMPDIR"), "guides");
        let settings = read(".env").replace("localhost:6060", &address.to_string());
        fs::write(home.join(".env"), settings).unwrap();
        let port = address.port().to_string();
        let folder = home.to_str().unwrap();
        let variables = [("GDD_HOST", &*ip), ("GDD_PORT", &port), ("TMPDIR", folder)];
        let mut command = Command::new(env!("CARGO_BIN_EXE_doudou-guides"));
        let mut server = program::start(&mut command, home.clone(), variables);
        server.wait_for_address();

        let session = format!("\n{}", blocks(page, "console").concat());
        let steps =
            session.split("\n$ ").skip(1).map(|step| step.split_once('\n').unwrap_or((step, "")));
        let steps: Vec<(&str, &str)> = steps.collect();
        assert!(!steps.is_empty(), "{page} has no commands");
        // One shell runs all commands, so that its variables last. A NUL ends each output.
        let mut script =
            r#"curl() { command curl -q -sS --max-time 60 --noproxy '*' "$@"; }"#.to_owned();
        for (command, _) in &steps {
            // Without https, curl accepts secure cookies only from `localhost`.
            let target = if command.contains(" jar") {
                format!("--connect-to ::{address} localhost:6060")
            } else {
                address.to_string()
            };
            let command = command.replace("localhost:6060", &target);
            script += &format!("\n{{ {command}; }} 2>&1; printf '\\0'");
        }
        let output = Command::new("sh").args(["-c", &script]).current_dir(&home).output().unwrap();
        let output = String::from_utf8(output.stdout).unwrap();
        assert_eq!(output.matches('\0').count(), steps.len(), "{page}: {output}");
        for ((command, shown), found) in steps.iter().zip(output.split('\0')) {
            let is_right = program::is_as_shown(found.trim_end(), shown.trim_end());
            assert!(is_right, "{page}: {command}\n--- shown\n{shown}\n--- found\n{found}");
        }
    }
}
