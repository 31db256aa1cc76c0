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
    let targets = manifest.get("target").and_then(Item::as_table_like);
    let targets =
        targets.into_iter().flat_map(TableLike::iter).filter_map(|target| target.1.as_table_like());
    let parents = [manifest as &dyn TableLike].into_iter().chain(targets);
    parents
        .flat_map(|parent| kinds.iter().filter_map(|kind| parent.get(kind)?.as_table_like()))
        .collect()
}

/// Adds lines to a table such as `workspace.dependencies`, which is created if necessary.
pub(crate) fn add_lines(file: &mut TextFile, table: &str, lines: &str) -> Result<()> {
    let document = file.parse_toml()?;
    let found = table.split('.').try_fold(document.as_item(), |item, key| item.get(key));
    match found.map(Item::as_table) {
        Some(Some(own)) if !own.is_implicit() && !own.is_dotted() => {
            let values = own.get_values().into_iter().filter_map(|(_, value)| value.span());
            let last = values.chain(own.span()).map(|span| span.end).max().unwrap_or_default();
            let rest = file.text[last..].lines().next().unwrap_or_default();
            file.insert(last + rest.len(), &format!("\n{lines}"));
        }
        _ => {
            let gap = if file.text.ends_with('\n') { "\n" } else { "\n\n" };
            file.insert(file.text.len(), &format!("{gap}[{table}]\n{lines}\n"));
        }
    }
    toml_edit::Document::parse(file.edited()).map(drop).map_err(|_| {
        failure!("can't add a dependency to {}", crate::files::shown(&file.path))
            .help(format!("write `{table}` as a section, `[{table}]`, then try again"))
    })
}

/// Adds a dependency to Cargo.toml, or the features of `entry` that it lacks.
pub(crate) fn require(
    file: &mut TextFile,
    package: &Package,
    name: &str,
    entry: &str,
) -> Result<()> {
    let document = file.parse_toml()?;
    let Some(own) = dependency(document.as_table(), name) else {
        return add_lines(file, "dependencies", &format!("{name} = {entry}"));
    };
    let present = package
        .dependencies
        .iter()
        .filter(|dependency| dependency.name == name && dependency.kind.is_none());
    let present: Vec<_> =
        present.flat_map(|dependency| &dependency.features).map(String::as_str).collect();
    let wanted = Item::Value(entry.parse::<Value>().context(name)?);
    let wanted = wanted.get("features").and_then(Item::as_array).into_iter().flatten();
    let missing = wanted.filter_map(Value::as_str).filter(|feature| !present.contains(feature));
    let missing = output::list(missing.map(quoted));
    match (own.get("features").and_then(Item::span), own.as_value().and_then(Value::span)) {
        _ if missing.is_empty() => {}
        (Some(list), _) => file.insert(list.start + 1, &format!("{missing}, ")),
        (_, Some(version)) if own.is_str() => {
            file.insert(version.start, "{ version = ");
            file.insert(version.end, &format!(", features = [{missing}] }}"));
        }
        (_, Some(table)) => file.insert(table.start + 1, &format!(" features = [{missing}],")),
        _ => output::warning(format!("`{name}` needs the features {missing} in Cargo.toml")),
    }
    Ok(())
}
