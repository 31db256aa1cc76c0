//! The files of a new project.

use std::path::Path;
use std::process::Command;

use super::application::{Application, Files, sync_statement};
use super::names::Names;
use super::server::Server;
use crate::arguments::New;
use crate::outcome::Result;
use crate::project::CrateSource;
use crate::template::{fill, template};
use crate::{files, import, production, tools};

/// The surroundings of a new package.
pub(super) struct Place {
    pub(super) source: CrateSource,
    pub(super) is_member: bool,
    /// The value of `GDD_PORT`.
    pub(super) port: String,
}

/// The database that the workflow provides for the tests.
#[derive(Clone, Copy)]
pub(super) enum TestDatabase<'a> {
    None,
    /// The tests read the tables at `DATABASE_URL`.
    Existing,
    /// The tests create their databases on this server.
    Server(&'a Server),
}

const PROJECT: &[(&str, &str)] = &[
    (".env", template!("project/env")),
    (".gitignore", template!("project/gitignore")),
    ("AGENTS.md", template!("project/AGENTS.md.in")),
    ("Cargo.toml", template!("project/Cargo.toml.in")),
    ("README.md", template!("project/README.md.in")),
    ("src/lib.rs", template!("project/lib.rs.in")),
    ("src/main.rs", template!("project/main.rs.in")),
];

const WORKSPACE: &[(&str, &str)] = &[
    ("AGENTS.md", template!("workspace/AGENTS.md.in")),
    ("Cargo.toml", template!("workspace/Cargo.toml.in")),
    ("README.md", template!("workspace/README.md.in")),
];

const BOOKS: &[(&str, &str)] = &[
    ("build.rs", template!("books/build.rs.in")),
    ("src/svc.rs", template!("books/svc.rs.in")),
    ("src/@module@.rs", template!("books/app.rs.in")),
    ("src/domain/mod.rs", template!("books/domain.rs.in")),
    ("src/domain/book.rs", template!("books/book.rs.in")),
    ("tests/api.rs", template!("books/test.rs.in")),
];

/// The profiles of Cargo.toml. Cargo accepts profiles only in the root manifest.
const PROFILE: &str = "
[profile.dev]
debug = \"line-tables-only\" # builds faster; a panic still names its line

[profile.dev.package.\"*\"]
debug = false # for dependencies; set it to true to step into them
incremental = false # builds path dependencies outside the workspace faster, unless you edit them
";

/// Returns the sample application.
pub(super) fn books(names: &Names) -> Application {
    let values =
        [("package", &*names.package), ("module", &names.module), ("Service", &names.service)];
    Application {
        files: fill_all(BOOKS, &values),
        dependencies: String::new(),
        features: vec!["db-pipeline", "db-sqlite"],
        metadata: String::new(),
        settings: fill(template!("books/sqlite.env"), &values) + template!("books/env"),
        sync: sync_statement(names),
        layout_note: String::new(),
    }
}

/// Returns the application that declares the API of an OpenAPI document. `tables` has the structs
/// and the settings of its database, if it has one.
pub(super) fn imported(
    document: &Path,
    arguments: &New,
    tables: Option<Application>,
    names: &Names,
    place: &Place,
) -> Result<Application> {
    names.check_for_import()?;
    let database = tables.as_ref().map(|Application { features, dependencies, sync, .. }| {
        import::Database { features, dependencies, sync }
    });
    let import::Project { mut files, dependencies, mut metadata, root } =
        import::project(document, arguments, &names.module, &place.source, database.as_ref())?;
    if let Some(tables) = &tables {
        metadata += &tables.metadata;
    }
    let values = [
        ("package", &*names.package),
        ("metadata", &metadata_table(&metadata)),
        ("dependencies", &dependencies),
        ("profile", if place.is_member { "" } else { PROFILE }),
    ];
    files.insert("Cargo.toml".into(), fill(template!("document/Cargo.toml.in"), &values));

    let mut application = tables.unwrap_or_default();
    let mut settings = application.settings.clone();
    if !root.is_empty() {
        if !settings.is_empty() {
            settings.push('\n');
        }
        settings +=
            &format!("# The path of the document's server URL.\nGDD_ROUTE_ROOT_PATH={root}\n");
    }
    // These files link to the management pages, which are below the root path too.
    let with_links =
        [(".env", template!("project/env")), ("README.md", template!("project/README.md.in"))];
    let values = [("package", &*names.package), ("settings", &settings), ("port", &place.port)];
    for (path, text) in fill_all(&with_links, &values) {
        files.insert(path, text.replace("/go-doudou/", &format!("{root}/go-doudou/")));
    }
    application.files.extend(files);
    Ok(application)
}

/// Returns the manifest's table for these settings and a blank line, or nothing if there is no setting.
fn metadata_table(settings: &str) -> String {
    match settings.trim() {
        "" => String::new(),
        settings => format!("[package.metadata.doudou]\n{settings}\n\n"),
    }
}

/// Replaces the placeholders in the path and in the contents of each template.
fn fill_all(templates: &[(&str, &str)], values: &[(&str, &str)]) -> Files {
    templates.iter().map(|(path, text)| (fill(path, values), fill(text, values))).collect()
}

pub(super) fn project(application: Application, names: &Names, place: &Place) -> Files {
    let &Place { ref source, is_member, ref port } = place;
    let values = [
        ("package", &*names.package),
        ("module", &names.module),
        ("Service", &names.service),
        ("port", port),
        ("doudou-rt", &source.dependency("doudou-rt")),
        ("doudou-build", &source.dependency("doudou-build")),
        ("doudou-ddl", &source.dependency("doudou-ddl")),
        ("metadata", &metadata_table(&application.metadata)),
        ("dependencies", &application.dependencies),
        ("features", &format!("{:?}", application.features)),
        ("settings", &application.settings),
        ("sync", &application.sync),
        ("layout", &application.layout_note),
        ("authenticator", ""),
        ("profile", if is_member { "" } else { PROFILE }),
    ];
    let mut files = fill_all(PROJECT, &values);
    files.extend(application.files);
    if !is_member {
        let has_database = !application.features.is_empty();
        for (path, text) in production::project_files(&names.package, has_database) {
            // The application may have settings of its own for production.
            files.entry(path).or_default().insert_str(0, &text);
        }
    }
    formatted(&files).unwrap_or(files)
}

/// Returns the files that the members of a workspace share. `binary` is that of its first service,
/// or empty.
pub(super) fn shared(binary: &str) -> Files {
    let mut files = production::project_files(binary, true);
    files.insert(".gitignore".into(), template!("project/gitignore").into());
    files
}

/// Returns a Cargo.lock with the versions that doudou is tested with. The first build adds the
/// project's own packages, and removes the unused ones.
pub(super) fn lock_file() -> Files {
    let tested = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/", env!("DOUDOU_LOCK_FILE")));
    // The entries of doudou's own packages have no source. The file's header has no name.
    let is_local = |entry: &str| entry.contains("\nname = ") && !entry.contains("\nsource = ");
    let entries: Vec<_> = tested.split("[[package]]").filter(|entry| !is_local(entry)).collect();
    Files::from([("Cargo.lock".into(), entries.join("[[package]]"))])
}

/// Returns the files of a workspace without members.
pub(super) fn workspace(name: &str, source: &CrateSource) -> Files {
    let values = [("name", name), ("dependencies", &source.declarations()), ("profile", PROFILE)];
    let mut files = fill_all(WORKSPACE, &values);
    files.extend(shared(""));
    files
}

/// Returns the workflow for the root of a repository.
pub(super) fn workflow(test_database: TestDatabase<'_>) -> Files {
    let database = match test_database {
        TestDatabase::Existing => {
            "        env:\n          DATABASE_URL: ${{ secrets.DATABASE_URL }} # the tests read its tables\n"
        }
        TestDatabase::None | TestDatabase::Server(_) => "",
    };
    let services = match test_database {
        TestDatabase::Server(server) => server.for_workflow(),
        TestDatabase::None | TestDatabase::Existing => String::new(),
    };
    let values = [("database", database), ("services", &services)];
    fill_all(&[(".github/workflows/ci.yml", template!("project/ci.yml"))], &values)
}

/// Runs rustfmt, if it is installed: the order of imports depends on the project's name.
fn formatted(project: &Files) -> Option<Files> {
    let scratch = files::temporary().ok()?;
    let root = scratch.path();
    for (path, text) in project {
        if path.ends_with(".rs") {
            files::write(&root.join(path), text).ok()?;
        }
    }
    let sources = files::rust_files(root);
    tools::capture(Command::new("rustfmt").args(["--edition", "2024"]).args(sources)).ok()?;

    let mut formatted = project.clone();
    for (path, text) in &mut formatted {
        // Only the Rust files were written.
        if let Ok(code) = std::fs::read_to_string(root.join(path)) {
            *text = code;
        }
    }
    Some(formatted)
}
