//! The files for coding assistants.

use crate::repository::{read, root};

const INTRODUCTION: &str = "# doudou

> A framework for HTTP microservices in Rust. A trait in `svc.rs` declares the API, and structs declare the tables. The build generates the server, clients, the OpenAPI document and the ORM.

For a task, read its guide; for an exact rule, the reference. The `AGENTS.md` of a new project lists the mistakes that compile. Links are relative to this file; on the manual's site, replace `.md` with `.html`.

## Start

- [Questions and errors](faq.md): common errors and their cures
";

/// The format is that of <https://llmstxt.org>.
#[test]
fn llms_txt_has_the_pages_of_the_index() {
    let mut expected = INTRODUCTION.to_owned();
    for line in read("docs/README.md").lines() {
        if line.starts_with("## ") {
            expected += &format!("\n{line}\n\n");
        } else if let Some(row) = line.strip_prefix("| [") {
            expected += &format!("- [{}\n", row.trim_end_matches(" |").replacen(" | ", ": ", 1));
        }
    }
    if std::env::var_os("DOUDOU_BLESS").is_some() {
        std::fs::write(root().join("docs/llms.txt"), &expected).unwrap();
    }
    assert!(read("docs/llms.txt") == expected, "run this test with DOUDOU_BLESS=1");
}

#[test]
fn the_pages_that_agents_md_names_exist() {
    for template in ["document", "project", "workspace"] {
        let text = read(format!("doudou-build/cli/templates/{template}/AGENTS.md.in"));
        for page in text.split('`').filter(|part| part.starts_with("docs/")) {
            assert!(root().join(page).exists(), "{template}: {page}");
        }
    }
}
