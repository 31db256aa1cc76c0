//! The files for coding assistants.

use crate::repository::{read, root};

#[test]
fn the_pages_that_agents_md_names_exist() {
    for template in ["document", "project", "workspace"] {
        let text = read(format!("doudou-build/cli/templates/{template}/AGENTS.md.in"));
        for page in text.split('`').filter(|part| part.starts_with("docs/")) {
            assert!(root().join(page).exists(), "{template}: {page}");
        }
    }
}
