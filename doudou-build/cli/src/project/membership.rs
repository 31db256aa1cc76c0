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
        let excluded = strings(workspace, "exclude");
        if excluded.iter().any(|folder| package.starts_with(root.join(folder))) {
            continue;
        }

        // `members` may list the package itself, or all packages in its parent folder.
        let covering = [package.to_owned(), package.with_file_name("*")];
        let members = strings(workspace, "members");
        if !members.iter().any(|member| covering.contains(&root.join(member))) {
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

/// Returns the strings of the array under a key. A missing array is empty.
fn strings<'a>(table: &'a Item, key: &str) -> Vec<&'a str> {
    let Some(array) = table.get(key).and_then(Item::as_array) else { return Vec::new() };
    array.iter().filter_map(Value::as_str).collect()
}

/// Returns the offset and the text that add a member. Comments stay with their entries.
fn insertion(manifest: &TextFile, workspace: &Item, member: &str) -> Option<(usize, String)> {
    let Some(members) = workspace.get("members") else {
        // The key goes below the line `[workspace]`, which an implicit table lacks.
        let header = workspace.as_table().filter(|table| !table.is_implicit())?.span()?.start;
        let line = manifest.text[header..].lines().next()?;
        return Some((header + line.len(), format!("\nmembers = [{member}]")));
    };
    let Some(last) = members.as_array()?.iter().last() else {
        let after_bracket = members.span()?.start + 1;
        return Some((after_bracket, member.to_owned()));
    };

    let last = last.span()?;
    let rest_of_line = manifest.text[last.end..].lines().next()?;
    let has_trailing_comma = rest_of_line.split('#').next()?.trim() == ",";
    let Some(indent) = manifest.indentation(last.start) else {
        // The last member has no line of its own, so the new one gets none either.
        return Some((last.end, format!(", {member}")));
    };
    if has_trailing_comma {
        Some((last.end + rest_of_line.len(), format!("\n{indent}{member},")))
    } else {
        // Inserted before the last member, the new one leaves that member's line unchanged.
        Some((last.start, format!("{member},\n{indent}")))
    }
}
