//! Loads a document and the local files that it refers to. URLs are never fetched.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use doudou_build::tooling::{read_value, schema_name, to_openapi};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::model::Notes;
use super::repeated::note_repeated_keys;
use crate::outcome::{Context, Result, failure};
use crate::{files, output};

/// The member of the document that holds the referenced files, by relative path.
const FILES: &str = "x-files";

/// The member of the document that says why the file of a reference wasn't read.
const UNREAD: &str = "x-unread-files";

/// Maximum length of a chain of references. It ends cycles.
const MAX_REFERENCES: usize = 32;

/// Other formats: a text near the start of such a file, their name, and a way to get a document.
#[rustfmt::skip]
const OTHER_FORMATS: &[(&str, &str, &str)] = &[
    ("getpostman.com", "a Postman collection", "convert it with `npx postman-to-openapi FILE -f openapi.yaml`"),
    ("_postman_", "a Postman export", "convert a collection with `npx postman-to-openapi FILE -f openapi.yaml`"),
    ("insomnia", "an Insomnia export", "export the OpenAPI document of the design instead"),
    ("asyncapi", "an AsyncAPI document", "it describes messages; use the OpenAPI document of the HTTP API"),
    ("#%raml", "a RAML document", "convert it to OpenAPI first"),
    ("format: 1a", "an API Blueprint", "convert it to OpenAPI first"),
    ("discovery#restdescription", "a Google discovery document", "convert it to OpenAPI first"),
    ("swaggerversion", "a Swagger 1 document", "convert it to OpenAPI first"),
    ("\"starteddatetime\"", "a recording of requests (HAR)", "convert it to OpenAPI first"),
    ("schemas.xmlsoap.org", "a WSDL document", "SOAP services can't be imported"),
    ("syntax = \"proto", "a protobuf file", "use the OpenAPI document of its HTTP gateway"),
    ("type query", "a GraphQL schema", "GraphQL services can't be imported"),
    ("json-schema.org", "a JSON Schema", "use the OpenAPI document that refers to it"),
    ("<html", "a web page", "save the JSON or YAML file that the page loads, often /openapi.json"),
];

/// Returns the document as OpenAPI 3, including the files that it refers to. `-` is standard input.
pub(super) fn load(path: &Path, notes: &mut Notes) -> Result<Value> {
    if path.to_string_lossy().contains("://") {
        return Err(failure!("doudou doesn't download documents")
            .help("save the document, and name its file; `-` stands for the standard input"));
    }

    let is_piped = path == Path::new("-");
    let mut bytes = Vec::new();
    let name = if is_piped { "the standard input".to_owned() } else { files::shown(path) };
    let action = format!("can't read {name}");
    if is_piped {
        io::stdin().read_to_end(&mut bytes).context(&action)?;
    } else {
        fs::File::open(path).and_then(|mut file| file.read_to_end(&mut bytes)).context(&action)?;
    }

    let parsed = read_value(&bytes);
    let is_openapi = parsed.as_ref().is_ok_and(|document| {
        document.get("openapi").is_some() || document.get("swagger").is_some()
    });
    if !is_openapi {
        let start = String::from_utf8_lossy(&bytes[..bytes.len().min(4096)]).to_lowercase();
        // A damaged document gets the parser's error, even if it mentions another format.
        let is_damaged = parsed.is_err() && looks_like_openapi(&start);
        if !is_damaged
            && let Some((_, format, help)) =
                OTHER_FORMATS.iter().find(|(marker, ..)| start.contains(*marker))
        {
            return Err(failure!("{name} is {format}, not an OpenAPI document").help(*help));
        }
    }
    let mut document = parsed.context(&action)?;
    note_repeated_keys(&doudou_text::encoding::decode(&bytes).unwrap_or_default(), notes);

    let current =
        env::current_dir().and_then(fs::canonicalize).context("can't read the current folder")?;
    let main = match path.canonicalize() {
        Ok(file) if !is_piped && file.is_file() => file,
        // A pipe has no folder, so its references start in the current one.
        _ => current.join("-"),
    };
    if document.is_object() {
        Bundle::new(main, &current).include(&mut document);
    }
    to_openapi(document).context(&action)
}

/// Whether the start of a file, in lower case, has the version key of an OpenAPI document.
fn looks_like_openapi(start: &str) -> bool {
    let keys = ["openapi:", "swagger:", "\"openapi\":", "\"swagger\":"];
    keys.iter().any(|key| start.contains(key)) && !start.contains("<html")
}

/// Copies the files that a document refers to into that document.
struct Bundle {
    main: PathBuf,
    /// The folder whose files may be read. A third party's document must not copy arbitrary files
    /// into the project.
    root: PathBuf,
    /// The relative paths of the files that are included or pending.
    seen: BTreeSet<String>,
    /// The files that are still to be read, each with its relative path.
    pending: Vec<(String, PathBuf)>,
    /// The value for [`UNREAD`].
    unread: serde_json::Map<String, Value>,
}

impl Bundle {
    fn new(main: PathBuf, current: &Path) -> Self {
        let home = env::home_dir().and_then(|home| home.canonicalize().ok()).unwrap_or_default();
        let folder = main.parent().unwrap_or(&main);
        let repository = folder.ancestors().find(|ancestor| ancestor.join(".git").exists());
        // The root widens from the document's folder to the current one or the repository, but
        // never to the file system's root or to a folder that contains the home folder.
        let wider = [Some(current), repository].into_iter().flatten();
        let wider = wider.filter(|candidate| {
            folder.starts_with(candidate)
                && candidate.parent().is_some()
                && !home.starts_with(candidate)
        });
        let root = wider.min().unwrap_or(folder).to_owned();
        Self {
            main,
            root,
            seen: BTreeSet::new(),
            pending: Vec::new(),
            unread: serde_json::Map::new(),
        }
    }

    /// Adds the referenced files to the main document, and makes all references point into it.
    fn include(mut self, document: &mut Value) {
        self.rewrite(document, &self.main.clone());
        let mut included = document[FILES].as_object().cloned().unwrap_or_default();
        while let Some((name, file)) = self.pending.pop() {
            let bytes = fs::read(&file).map_err(|error| error.to_string());
            match bytes.and_then(|bytes| read_value(&bytes).map_err(|error| error.to_string())) {
                Ok(mut contents) => {
                    if name.starts_with("../") {
                        output::line(format_args!("Read {}", files::shown(&file)));
                    }
                    self.rewrite(&mut contents, &file);
                    included.insert(name, contents);
                }
                Err(error) => {
                    _ = self.unread.insert(name, format!("can't be read: {error}").into());
                }
            }
        }
        for (name, members) in [(FILES, included), (UNREAD, self.unread)] {
            if !members.is_empty() {
                document[name] = members.into();
            }
        }
    }

    /// Makes the references in a part of `file` point into the bundled document.
    fn rewrite(&mut self, value: &mut Value, file: &Path) {
        if let Some(reference) = value["$ref"].as_str() {
            match self.target(reference, file) {
                Ok(target) => value["$ref"] = target.into(),
                Err(reason) => _ = self.unread.insert(file_of(reference), reason.into()),
            }
        }
        if let Some(discriminator) = value.get_mut("discriminator") {
            for (_, mapped) in members_mut(discriminator, "mapping") {
                if let Some(reference) = mapped.as_str()
                    && let Ok(target) = self.target(reference, file)
                {
                    *mapped = target.into();
                }
            }
        }
        match value {
            Value::Object(members) => {
                members.values_mut().for_each(|member| self.rewrite(member, file));
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.rewrite(item, file)),
            _ => {}
        }
    }

    /// Returns a reference into the bundled document, or the reason why the file isn't read.
    fn target(&mut self, reference: &str, from: &Path) -> Result<String, &'static str> {
        let pointer = reference.split_once('#').unwrap_or_default().1;
        let file = match &*file_of(reference) {
            _ if reference.starts_with('#') || reference.is_empty() => from.to_owned(),
            remote if remote.contains(':') || remote.starts_with(['/', '\\']) => {
                return Err(
                    "is a URL or an absolute path; save the file beside the document, and refer to it by a relative path",
                );
            }
            relative => {
                from.with_file_name(relative).canonicalize().or(Err("names a missing file"))?
            }
        };
        if file == self.main {
            return Ok(format!("#{pointer}"));
        }
        let Ok(below) = file.strip_prefix(&self.root) else {
            return Err(
                "leaves the document's folder; run the command in a folder that contains both files, other than your home folder",
            );
        };
        let name = files::relative(&file, self.main.parent().unwrap_or(below));
        if !files::has_extension(&file, &["json", "yaml", "yml"])
            || name.split('/').any(|part| part.starts_with('.') && part != "..")
        {
            return Err("names a hidden file, or one that doesn't end in .json, .yaml or .yml");
        }
        // The name becomes one segment of a JSON pointer, inside a URL's fragment.
        let escaped = name.replace('%', "%25").replace('~', "~0").replace('/', "~1");
        if self.seen.insert(name.clone()) {
            self.pending.push((name, file));
        }
        Ok(format!("#/{FILES}/{escaped}{pointer}"))
    }
}

/// Returns the path or URL of a reference's file; empty within the main document.
fn file_of(reference: &str) -> String {
    let decoded = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
    match reference.strip_prefix(&format!("#/{FILES}/")) {
        Some(rest) => {
            decoded(rest.split('/').next().unwrap_or(rest)).replace("~1", "/").replace("~0", "~")
        }
        None => decoded(reference.split('#').next().unwrap_or(reference)),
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
        value = find(document, reference).ok_or_else(|| unresolved(document, reference))?;
    }
    Err(unresolved(document, text(&value["$ref"])))
}

/// Returns the note for a reference that can't be followed.
pub(super) fn unresolved(document: &Value, reference: &str) -> String {
    let reason = if find(document, reference).is_some() {
        "is circular"
    } else {
        document[UNREAD][file_of(reference)].as_str().unwrap_or("has no target")
    };
    let written = match reference.strip_prefix(&format!("#/{FILES}/")) {
        Some(rest) => rest.replacen('/', "#/", 1).replace("~1", "/"),
        None => reference.to_owned(),
    };
    format!("the reference `{written}` {reason}")
}

/// Returns the name of the component or file that a reference names.
pub(super) fn reference_name(reference: &str) -> String {
    schema_name(&percent_decode_str(reference).decode_utf8_lossy())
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

/// Lists the members of an object in a value.
pub(super) fn members_mut<'a>(
    value: &'a mut Value,
    name: &str,
) -> impl Iterator<Item = (&'a String, &'a mut Value)> + use<'a> {
    value.get_mut(name).and_then(Value::as_object_mut).into_iter().flatten()
}
