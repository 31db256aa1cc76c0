//! Loads a document and the local files that it refers to. URLs are never fetched.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use doudou_build::tooling::{read_document, read_value};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::files;
use crate::outcome::{Context, Result, failure};

/// The member of the document that holds the referenced files, by relative path.
const FILES: &str = "x-files";

/// Maximum length of a chain of references. It ends cycles.
const MAX_REFERENCES: usize = 32;

/// Returns the document as OpenAPI 3, including the referenced files in and below its folder.
pub(super) fn load(path: &Path) -> Result<Value> {
    if path.to_string_lossy().contains("://") {
        return Err(failure!("doudou doesn't download documents")
            .help("save it to a file first, for example with `curl -o openapi.json URL`"));
    }
    let action = format!("can't read {}", files::shown(path));
    let mut document = read_document(&fs::read(path).context(&action)?).context(&action)?;
    // A pipe has no folder.
    let Ok(main) = path.canonicalize() else { return Ok(document) };
    let mut bundle = Bundle { main: &main, seen: BTreeSet::new(), pending: Vec::new() };
    bundle.rewrite(&mut document, &main);
    let mut included = document[FILES].as_object().cloned().unwrap_or_default();
    while let Some((name, file)) = bundle.pending.pop() {
        let contents = fs::read(&file).ok().and_then(|bytes| read_value(&bytes).ok());
        if let Some(mut contents) = contents {
            bundle.rewrite(&mut contents, &file);
            included.insert(name, contents);
        }
    }
    if !included.is_empty() {
        document[FILES] = included.into();
    }
    Ok(document)
}

struct Bundle<'a> {
    main: &'a Path,
    seen: BTreeSet<String>,
    pending: Vec<(String, PathBuf)>,
}

impl Bundle<'_> {
    /// Makes the references in a part of `file` point into the bundled document.
    fn rewrite(&mut self, value: &mut Value, file: &Path) {
        if let Some(target) = value["$ref"].as_str().and_then(|it| self.target(it, file)) {
            value["$ref"] = target.into();
        }
        let mapping = value.get_mut("discriminator").and_then(|it| it.get_mut("mapping"));
        for (_, mapped) in mapping.and_then(Value::as_object_mut).into_iter().flatten() {
            if let Some(target) = mapped.as_str().and_then(|it| self.target(it, file)) {
                *mapped = target.into();
            }
        }
        match value {
            Value::Object(members) => members.values_mut().for_each(|it| self.rewrite(it, file)),
            Value::Array(items) => items.iter_mut().for_each(|it| self.rewrite(it, file)),
            _ => {}
        }
    }

    fn target(&mut self, reference: &str, from: &Path) -> Option<String> {
        let (relative, pointer) = reference.split_once('#').unwrap_or((reference, ""));
        let relative = percent_decode_str(relative).decode_utf8_lossy();
        let file = match &*relative {
            "" => from.to_owned(),
            remote if remote.contains(':') || remote.starts_with(['/', '\\']) => return None,
            relative => from.with_file_name(relative).canonicalize().ok()?,
        };
        if file == self.main {
            return Some(format!("#{pointer}"));
        }
        // A third party's document must not copy arbitrary files into the project.
        let folder = self.main.parent().filter(|folder| file.starts_with(folder))?;
        let name = files::relative(&file, folder);
        if !files::has_extension(&file, &["json", "yaml", "yml"])
            || name.split('/').any(|part| part.starts_with('.'))
        {
            return None;
        }
        let escaped = name.replace('%', "%25").replace('~', "~0").replace('/', "~1");
        if self.seen.insert(name.clone()) {
            self.pending.push((name, file));
        }
        Some(format!("#/{FILES}/{escaped}{pointer}"))
    }
}

/// Returns the target of a reference within the document.
pub(super) fn find<'a>(document: &'a Value, reference: &str) -> Option<&'a Value> {
    document.pointer(&percent_decode_str(reference.strip_prefix('#')?).decode_utf8_lossy())
}

/// Follows references. The error is a note that names the broken one.
pub(super) fn resolve<'a>(document: &'a Value, mut value: &'a Value) -> Result<&'a Value, String> {
    for _ in 0..MAX_REFERENCES {
        let Some(reference) = value["$ref"].as_str() else { return Ok(value) };
        value = find(document, reference).ok_or_else(|| unresolved(reference))?;
    }
    Err(unresolved(text(&value["$ref"])))
}

pub(super) fn unresolved(reference: &str) -> String {
    format!("the reference `{reference}` is remote, missing or circular")
}

/// Returns the last part of a reference: the name of a component or of a file.
pub(super) fn reference_name(reference: &str) -> String {
    let decoded = percent_decode_str(reference).decode_utf8_lossy().replace("~1", "/");
    let last = decoded.rsplit('/').next().unwrap_or_default();
    [".json", ".yaml", ".yml"].iter().find_map(|it| last.strip_suffix(it)).unwrap_or(last).into()
}

/// Returns the first server's URL, with the defaults of its variables and without a final slash.
pub(super) fn server_url(document: &Value) -> String {
    let server = &document["servers"][0];
    let mut url = text(&server["url"]).to_owned();
    for (name, variable) in members(&server["variables"]) {
        url = url.replace(&format!("{{{name}}}"), &spelled(&variable["default"]));
    }
    url.trim_end_matches('/').to_owned()
}

/// Returns a string, or an empty one for any other value.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns a string without quotes, and any other value as JSON.
pub(super) fn spelled(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the items of an array, or none for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Lists the members of an object, or none for any other value.
pub(super) fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}
