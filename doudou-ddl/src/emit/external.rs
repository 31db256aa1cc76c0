//! Adds the tables that get a struct from a shared database to the manifest's `external-tables`.

use std::fs;
use std::path::Path;

use doudou_schema::declared::Table;
use doudou_schema::matching::is_listed;

use super::FileEdit;
use crate::parse::{EXTERNAL_TABLES, external_tables, manifest_path};

/// Returns the edit of the manifest that lists the `found` tables, which had no struct.
///
/// If the manifest lists some tables already, another program shares the database, and is taken to
/// own these tables too. Otherwise there is no edit.
#[must_use]
pub fn list_as_external<'a>(
    domain: &Path,
    prefix: &str,
    found: impl IntoIterator<Item = &'a Table>,
) -> Option<FileEdit> {
    let listed = external_tables(domain);
    let names: Vec<_> = found
        .into_iter()
        .filter(|table| !table.is_view)
        .map(|table| table.full_name().to_string())
        .filter(|name| !is_listed(&listed, prefix, name))
        .collect();
    if listed.is_empty() || names.is_empty() {
        return None;
    }

    let path = manifest_path(domain);
    let before = fs::read_to_string(&path).ok()?;
    let mut after = before.clone();
    let quoted_names = format!("`{}`", names.join("`, `"));
    let change = match start_of_list(&before) {
        Some(at) => {
            after.insert_str(at, &new_items(&names, &before[at..]));
            format!("+ {quoted_names} in `{EXTERNAL_TABLES}`")
        }
        None => format!("! add {quoted_names} to `{EXTERNAL_TABLES}`"),
    };
    Some(FileEdit { path, before: Some(before), after, changes: vec![change] })
}

/// Returns the text that adds `names` at the start of a TOML list. `list` is the text after its `[`.
fn new_items(names: &[String], list: &str) -> String {
    // Each name gets the whitespace of the first item, so a list with one name per line stays one.
    let space = &list[..list.len() - list.trim_start().len()];
    let separator = if space.is_empty() { ", " } else { "," };
    names.iter().map(|name| format!("{space}{}{separator}", serde_json::json!(name))).collect()
}

/// Returns the position after the `[` of the list, if that is written in the usual way.
fn start_of_list(manifest: &str) -> Option<usize> {
    manifest.match_indices(EXTERNAL_TABLES).find_map(|(at, key)| {
        let start_of_line = manifest[..at].rsplit('\n').next()?;
        let is_in_comment = start_of_line.contains('#');
        if is_in_comment {
            return None;
        }
        let value = manifest[at + key.len()..].trim_start().strip_prefix('=')?;
        let items = value.trim_start().strip_prefix('[')?;
        Some(manifest.len() - items.len())
    })
}
