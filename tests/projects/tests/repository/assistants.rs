//! The files for coding assistants.

use crate::repository::{read, root};

#[test]
fn the_pages_that_agents_md_names_exist() {
    for template in ["document/AGENTS", "project/AGENTS", "tables/layout", "workspace/AGENTS"] {
        let text = read(format!("doudou-build/cli/templates/{template}.md.in"));
        for page in text.split('`').filter(|part| part.starts_with("docs/")) {
            assert!(root().join(page).exists(), "{template}: {page}");
        }
    }
}
