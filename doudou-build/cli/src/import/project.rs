//! The files of a service that is made from a document.

use std::collections::BTreeMap;
use std::path::Path;

use doudou_build::{OpenApiVersion, compat};
use serde_json::Value;

use super::document::{self, text};
use super::model::{Api, Target};
use super::modules::Modules;
use super::report::{REPORT, report};
use super::verify::Verified;
use super::write::Writer;
use super::{Options, Taken};
use crate::arguments::New;
use crate::outcome::Result;
use crate::project::CrateSource;
use crate::template::{fill, template};

const TEMPLATES: &[(&str, &str)] = &[
    ("AGENTS.md", template!("document/AGENTS.md.in")),
    ("build.rs", template!("document/build.rs.in")),
    ("src/lib.rs", template!("document/lib.rs.in")),
    ("src/main.rs", template!("document/main.rs.in")),
];

/// The values of the templates that only a project with a database has.
const WITH_DATABASE: [(&str, &str); 4] = [
    (
        "queries",
        "\n    // Generates the queries from src/domain/.\n    doudou_ddl::compile(\"domain\");",
    ),
    ("domain", "pub mod domain;\n"),
    ("dao", "doudou_rt::include_tables!(pub mod dao, \"domain\");\n"),
    (
        "tables",
        "- `src/domain/` declares the tables. Query them with `App::db` and `crate::dao`.\n",
    ),
];

/// The code and the dependencies that a project needs for its tables.
pub(crate) struct Database<'a> {
    /// The features of doudou-rt.
    pub(crate) features: &'a [&'static str],
    /// Additional lines for `[dependencies]`.
    pub(crate) dependencies: &'a str,
    /// The lines of `main` that sync the tables.
    pub(crate) sync: &'a str,
}

/// The part of a project that depends on the document.
pub(crate) struct Project {
    /// File contents by relative path.
    pub(crate) files: BTreeMap<String, String>,
    /// The lines of `[dependencies]`, followed by `[build-dependencies]`.
    pub(crate) dependencies: String,
    /// Additional lines for `[package.metadata.doudou]`.
    pub(crate) metadata: String,
    /// The path that precedes all routes, or an empty text.
    pub(crate) root: String,
}

/// Imports a document and prints a summary. `module` is the name of the library.
pub(crate) fn project(
    path: &Path,
    arguments: &New,
    module: &str,
    source: &CrateSource,
    database: Option<&Database<'_>>,
) -> Result<Project> {
    let New { only, jackson, token_header, .. } = arguments;
    let token_header = token_header.as_deref();
    let loaded = super::load(path, &Options::for_service(only, jackson, token_header))?;
    let document = &loaded.document;
    let version = openapi_version(document);
    let builder = doudou_build::configure().openapi_version(version);
    let (mut api, code) =
        super::import(&loaded, module, Target::Service, builder, &Taken::default())?;

    for id in Writer::new(&api).converted() {
        let note =
            "also the body of the runtime's own errors: review `From<Problem>` in src/svc.rs";
        api.notes.add(&api.types[id].origin, note);
    }
    let url = document::server_url(document);
    let root = root_path(&url).unwrap_or_else(|| {
        api.notes.add(&url, "left out: the path of the server URL; set GDD_ROUTE_ROOT_PATH");
        ""
    });
    let original = format!("{document:#}\n");
    let differences = breaking_changes(&original, &code.product);

    let mut files = filled_templates(&api, module, version, &differences, database, token_header);
    let dependencies = dependencies(&code, source, database);
    files.extend([
        (REPORT.to_owned(), report(&api, Some(&differences))),
        // In `src/`, so that the Docker build has it.
        ("src/original.json".to_owned(), original),
        ("src/svc.rs".to_owned(), code.service),
    ]);

    let app = if database.is_some() {
        "pub struct App {\n    pub db: doudou_rt::db::Db,\n}"
    } else {
        "pub struct App;"
    };
    let writer = Writer::new(&api);
    let modules = Modules::of(&api);
    files.extend(writer.stubs(module, app, &modules));
    files.extend(writer.type_files(&modules));

    let mut metadata = super::jackson::metadata(jackson);
    if let Some(header) = token_header {
        metadata += &(super::token_header::metadata(header) + "\n");
    }
    Ok(Project { files, dependencies, metadata, root: root.to_owned() })
}

/// Returns the files that are made from templates, by their paths. `differences` are the breaking
/// changes against the original document.
fn filled_templates(
    api: &Api,
    module: &str,
    version: OpenApiVersion,
    differences: &[String],
    database: Option<&Database<'_>>,
    token_header: Option<&str>,
) -> BTreeMap<String, String> {
    let is_secured = api.methods.iter().any(|method| !method.security.is_empty());
    let only_if = |condition: bool, text| if condition { text } else { "" };
    let version = format!("{version:?}");
    let authenticator = format!(", {module}::auth::Auth");
    let mut values = vec![
        ("module", module),
        ("Service", &api.name),
        ("version", &version),
        ("sync", database.map_or("", |database| database.sync)),
        (
            "disabled",
            only_if(
                !differences.is_empty(),
                "// Enable it once `doudou diff src/original.json` finds none.\n        // ",
            ),
        ),
        ("auth", only_if(is_secured, "pub mod auth;\n")),
        ("authenticator", only_if(is_secured, &authenticator)),
    ];
    values.extend(WITH_DATABASE.map(|(key, text)| (key, only_if(database.is_some(), text))));

    let mut files: BTreeMap<_, _> =
        TEMPLATES.iter().map(|(path, text)| ((*path).to_owned(), fill(text, &values))).collect();
    if is_secured {
        files.insert("src/auth.rs".into(), super::token_header::authenticator(token_header));
    }
    if database.is_some() {
        // The ordinary `main` has the code for the database. It gets the recursion limit from the
        // first line of the imported one.
        let limit = template!("document/main.rs.in").lines().next().unwrap_or_default();
        let main = fill(template!("project/main.rs.in"), &values);
        files.insert("src/main.rs".into(), format!("{limit}\n\n{main}"));
    }
    files
}

/// Returns the version in which a service describes itself: that of its original document.
pub(super) fn openapi_version(document: &Value) -> OpenApiVersion {
    let is_3_0 = text(&document["openapi"]).starts_with("3.0");
    if is_3_0 { OpenApiVersion::V3_0 } else { OpenApiVersion::V3_1 }
}

/// Describes the breaking changes between two documents.
pub(super) fn breaking_changes(original: &str, generated: &str) -> Vec<String> {
    match compat(original, generated) {
        Ok(changes) => changes.into_iter().map(|change| change.message).collect(),
        Err(error) => vec![format!("the documents can't be compared: {error}")],
    }
}

/// Returns the lines of `[dependencies]`, followed by `[build-dependencies]`.
fn dependencies(code: &Verified, source: &CrateSource, database: Option<&Database<'_>>) -> String {
    let doudou_crate =
        |name: &str, more: &str| format!("{name} = {{ {}{more} }}", source.dependency(name));
    let features = database.map(|database| format!(", features = {:?}", database.features));
    let tokio = r#"tokio = { version = "1", features = ["macros", "rt-multi-thread"] }"#;
    let mut lines =
        vec![doudou_crate("doudou-rt", &features.unwrap_or_default()), tokio.to_owned()];
    let mut for_build = vec![doudou_crate("doudou-build", "")];
    if let Some(database) = database {
        lines.extend(database.dependencies.lines().chain([super::SERDE]).map(str::to_owned));
        for_build.push(doudou_crate("doudou-ddl", ""));
    }
    let lines = super::dependencies(code, lines);
    if lines.contains(super::REGEX) {
        for_build.push(format!("{} # gives garde's derive the Unicode classes", super::REGEX));
    }
    super::allow_unused_regex(format!("{lines}\n\n[build-dependencies]\n{}", for_build.join("\n")))
}

/// Returns the path of a server URL, which may be empty, or `None` if it has unusual characters.
fn root_path(url: &str) -> Option<&str> {
    let without_scheme = url.split_once("//").map_or(url, |(_, rest)| rest);
    let path = without_scheme.find('/').map_or("", |start| &without_scheme[start..]);
    let is_plain = path.chars().all(|c| c.is_ascii_alphanumeric() || "/-._~".contains(c));
    if is_plain { Some(path) } else { None }
}
