//! Adds a new package to the workspace around it.

use std::path::{Path, PathBuf};

use toml_edit::{Item, Value};

use crate::files::{self, TextFile};
use crate::outcome::{Result, failure};
use crate::template::quoted;

/// A workspace that a package is about to join.
pub(crate) struct Membership {
    pub(crate) root: PathBuf,
    /// The root manifest. Saving it adds the member, unless `members` already covers it.
    pub(crate) manifest: TextFile,
}

/// Finds the workspace above an absolute path, as cargo does.
pub(crate) fn find(package: &Path) -> Result<Option<Membership>> {
    for root in package.ancestors().skip(1).filter(|dir| dir.join("Cargo.toml").is_file()) {
        let mut manifest = TextFile::read(&root.join("Cargo.toml"))?;
        let document = manifest.parse_toml()?;
        let Some(workspace) = document.get("workspace") else { continue };
        let entries = |key| {
            workspace
                .get(key)
                .and_then(Item::as_array)
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
        };
        if entries("exclude").any(|excluded| package.starts_with(root.join(excluded))) {
            continue;
        }
        let covering = [package.to_owned(), package.with_file_name("*")];
        if !entries("members").any(|member| covering.contains(&root.join(member))) {
            let member = quoted(&files::relative(package, root));
            let (offset, text) = insertion(&manifest, workspace, &member).ok_or_else(|| {
                failure!("can't add a member to {}", manifest.path.display())
                    .help(format!("add {member} to `workspace.members`, then try again"))
            })?;
            manifest.insert(offset, &text);
        }
        return Ok(Some(Membership { root: root.to_owned(), manifest }));
    }
    Ok(None)
}

/// Returns the offset and the text that add a member. Comments stay with their entries.
fn insertion(manifest: &TextFile, workspace: &Item, member: &str) -> Option<(usize, String)> {
    let Some(members) = workspace.get("members") else {
        let header = workspace.as_table().filter(|table| !table.is_implicit())?.span()?.start;
        let line = manifest.text[header..].lines().next()?;
        return Some((header + line.len(), format!("\nmembers = [{member}]")));
    };
    let Some(last) = members.as_array()?.iter().last() else {
        return Some((members.span()?.start + 1, member.to_owned()));
    };
    let last = last.span()?;
    let rest = manifest.text[last.end..].lines().next()?;
    let ends_line = rest.split('#').next()?.trim() == ",";
    Some(match manifest.indentation(last.start) {
        Some(indent) if ends_line => (last.end + rest.len(), format!("\n{indent}{member},")),
        Some(indent) => (last.start, format!("{member},\n{indent}")),
        None => (last.end, format!(", {member}")),
    })
}
