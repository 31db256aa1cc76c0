//! Reads and edits the dependencies in a Cargo.toml. Comments and layout are preserved.

use toml_edit::{Item, Table, TableLike, Value};

use super::Package;
use crate::files::TextFile;
use crate::outcome::{Context, Result, failure};
use crate::output;
use crate::template::quoted;

/// Returns the entry of a normal dependency, for any target.
pub(crate) fn dependency<'a>(manifest: &'a Table, key: &str) -> Option<&'a Item> {
    tables(manifest, &["dependencies"]).into_iter().find_map(|table| table.get(key))
}

/// Whether an entry has `workspace = true`.
pub(crate) fn is_inherited(entry: &Item) -> bool {
    entry.get("workspace").is_some()
}

/// Returns the tables of some kinds of dependencies, including those of single targets.
pub(crate) fn tables<'a>(manifest: &'a Table, kinds: &[&str]) -> Vec<&'a dyn TableLike> {
    let mut parents = vec![manifest as &dyn TableLike];
    if let Some(targets) = manifest.get("target").and_then(Item::as_table_like) {
        parents.extend(targets.iter().filter_map(|(_, target)| target.as_table_like()));
    }

    let mut tables = Vec::new();
    for parent in parents {
        for kind in kinds {
            if let Some(table) = parent.get(kind).and_then(Item::as_table_like) {
                tables.push(table);
            }
        }
    }
    tables
}

/// Adds lines to a table such as `workspace.dependencies`, which is created if necessary.
pub(crate) fn add_lines(file: &mut TextFile, table: &str, lines: &str) -> Result<()> {
    let document = file.parse_toml()?;
    let existing = table.split('.').try_fold(document.as_item(), |item, key| item.get(key));
    match existing.and_then(Item::as_table) {
        Some(section) if !section.is_implicit() && !section.is_dotted() => {
            // The lines go below the last value, or below the header of an empty section.
            let values = section.get_values().into_iter().filter_map(|(_, value)| value.span());
            let end = values.chain(section.span()).map(|span| span.end).max().unwrap_or_default();
            let rest_of_line = file.text[end..].lines().next().unwrap_or_default();
            file.insert(end + rest_of_line.len(), &format!("\n{lines}"));
        }
        _ => {
            let gap = if file.text.ends_with('\n') { "\n" } else { "\n\n" };
            file.insert(file.text.len(), &format!("{gap}[{table}]\n{lines}\n"));
        }
    }

    // A new section is invalid if the file has the table inline or with dotted keys.
    if toml_edit::Document::parse(file.edited()).is_err() {
        return Err(failure!("can't add a dependency to {}", crate::files::shown(&file.path))
            .help(format!("write `{table}` as a section, `[{table}]`, then try again")));
    }
    Ok(())
}

/// Adds a dependency to Cargo.toml, or the features of `entry` that it lacks.
pub(crate) fn require(
    file: &mut TextFile,
    package: &Package,
    name: &str,
    entry: &str,
) -> Result<()> {
    let document = file.parse_toml()?;
    let Some(existing) = dependency(document.as_table(), name) else {
        return add_lines(file, "dependencies", &format!("{name} = {entry}"));
    };
    let missing = missing_features(package, name, entry)?;
    if missing.is_empty() {
        return Ok(());
    }

    if let Some(list) = existing.get("features").and_then(Item::span) {
        file.insert(list.start + 1, &format!("{missing}, "));
        return Ok(());
    }
    match existing.as_value().and_then(Value::span) {
        Some(version) if existing.is_str() => {
            file.insert(version.start, "{ version = ");
            file.insert(version.end, &format!(", features = [{missing}] }}"));
        }
        Some(table) => file.insert(table.start + 1, &format!(" features = [{missing}],")),
        None => output::warning(format!("`{name}` needs the features {missing} in Cargo.toml")),
    }
    Ok(())
}

/// Returns the features of `entry` that the package doesn't enable in its dependency `name`. They
/// are quoted, and separated by commas.
fn missing_features(package: &Package, name: &str, entry: &str) -> Result<String> {
    let mut enabled: Vec<&str> = Vec::new();
    for dependency in &package.dependencies {
        if dependency.name == name && dependency.kind.is_none() {
            enabled.extend(dependency.features.iter().map(String::as_str));
        }
    }
    let entry = Item::Value(entry.parse::<Value>().context(name)?);
    let wanted = entry.get("features").and_then(Item::as_array).into_iter().flatten();
    let missing = wanted.filter_map(Value::as_str).filter(|feature| !enabled.contains(feature));
    Ok(output::list(missing.map(quoted)))
}
