//! Adds the tables that get a struct from a shared database to the manifest's `external-tables`.

use std::fs;
use std::path::Path;

use doudou_schema::declared::Table;
use doudou_schema::matching::is_listed;

use super::FileEdit;
use crate::parse::{EXTERNAL_TABLES, external_tables, manifest_path};

/// Returns the edit of the manifest for tables that had no struct. Where another program owns some
/// tables, it has made those too.
#[must_use]
pub fn list_as_external<'a>(
    domain: &Path,
    prefix: &str,
    found: impl IntoIterator<Item = &'a Table>,
) -> Option<FileEdit> {
    let listed = external_tables(domain);
    let names =
        found.into_iter().filter(|table| !table.is_view).map(|table| table.full_name().to_string());
    let names: Vec<_> = names.filter(|name| !is_listed(&listed, prefix, name)).collect();
    if listed.is_empty() || names.is_empty() {
        return None;
    }
    let path = manifest_path(domain);
    let before = fs::read_to_string(&path).ok()?;
    let mut after = before.clone();
    let all = format!("`{}`", names.join("`, `"));
    let change = match start_of_list(&before) {
        Some(at) => {
            // A list with one name per line stays one.
            let space = &before[at..before.len() - before[at..].trim_start().len()];
            let end = if space.is_empty() { ", " } else { "," };
            let items = names.iter().map(|name| format!("{space}{}{end}", serde_json::json!(name)));
            after.insert_str(at, &items.collect::<String>());
            format!("+ {all} in `{EXTERNAL_TABLES}`")
        }
        None => format!("! add {all} to `{EXTERNAL_TABLES}`"),
    };
    Some(FileEdit { path, before: Some(before), after, changes: vec![change] })
}

/// Returns the position after the `[` of the list, if that is written in the usual way.
fn start_of_list(manifest: &str) -> Option<usize> {
    manifest.match_indices(EXTERNAL_TABLES).find_map(|(at, key)| {
        let line = manifest[..at].rsplit('\n').next()?;
        let value = manifest[at + key.len()..].trim_start().strip_prefix('=')?;
        let items = value.trim_start().strip_prefix('[')?;
        (!line.contains('#')).then_some(manifest.len() - items.len())
    })
}
