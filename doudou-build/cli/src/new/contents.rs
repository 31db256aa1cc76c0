//! The files of a new project.

use std::collections::BTreeMap;
use std::process::Command;

use super::names::Names;
use crate::origin::Origin;
use crate::template::{fill, quoted};
use crate::{files, tools};

/// File contents by relative path.
pub(super) type Files = BTreeMap<String, String>;

macro_rules! template {
    ($name:literal) => {
        include_str!(concat!("../../templates/", $name))
    };
}

const PROJECT: &[(&str, &str)] = &[
    (".env", template!("project/env")),
    (".gitignore", template!("project/gitignore")),
    ("AGENTS.md", template!("project/AGENTS.md.in")),
    ("Cargo.toml", template!("project/Cargo.toml.in")),
    ("README.md", template!("project/README.md.in")),
    ("build.rs", template!("project/build.rs.in")),
    ("src/lib.rs", template!("project/lib.rs.in")),
    ("src/main.rs", template!("project/main.rs.in")),
    ("src/svc.rs", template!("books/svc.rs.in")),
    ("src/@module@.rs", template!("books/app.rs.in")),
    ("src/domain/mod.rs", template!("books/domain.rs.in")),
    ("src/domain/book.rs", template!("books/book.rs.in")),
    ("tests/api.rs", template!("books/test.rs.in")),
];

/// Cargo accepts profiles only in the root manifest.
const PROFILE: &str = "
[profile.dev]
debug = \"line-tables-only\" # builds faster; a panic still names its line
";

pub(super) fn project(names: &Names, origin: &Origin, is_member: bool) -> Files {
    let values = [
        ("package", &*names.package),
        ("module", &names.module),
        ("Service", &names.service),
        ("doudou", &origin.location()),
        ("doudou-rt", &origin.dependency("doudou-rt")),
        ("doudou-build", &origin.dependency("doudou-build")),
        ("profile", if is_member { "" } else { PROFILE }),
    ];
    let mut files: Files =
        PROJECT.iter().map(|(path, text)| (fill(path, &values), fill(text, &values))).collect();
    if !is_member {
        files.extend(docker(template!("docker/package"), &names.package, origin));
    }
    formatted(&files).unwrap_or(files)
}

/// Returns the files that the members of a workspace share.
pub(super) fn workspace(origin: &Origin) -> Files {
    docker(template!("docker/workspace"), "$SERVICE", origin)
}

fn docker(build_stage: &str, binary: &str, origin: &Origin) -> Files {
    let mut checkout = String::new();
    if let Origin::Path(root) = origin {
        checkout += "# The path dependencies on doudou. `doudou push` passes --build-context doudou=PATH.\n";
        for part in ["Cargo.toml", "doudou-build", "doudou-ddl", "doudou-rt"] {
            let destination = quoted(&root.join(part).to_string_lossy());
            checkout += &format!("COPY --from=doudou [\"{part}\", {destination}]\n");
        }
    }
    let values =
        [("rust", env!("CARGO_PKG_RUST_VERSION")), ("checkout", &checkout), ("binary", binary)];
    Files::from([
        ("Dockerfile".to_owned(), fill(build_stage, &values) + template!("docker/image")),
        (".dockerignore".to_owned(), template!("docker/ignore").to_owned()),
    ])
}

/// Runs rustfmt, if it is installed: the order of imports depends on the project's name.
fn formatted(project: &Files) -> Option<Files> {
    let scratch = files::temporary().ok()?;
    let root = scratch.path();
    project.iter().try_for_each(|(path, text)| files::write(&root.join(path), text)).ok()?;
    let sources = files::rust_files(root);
    tools::capture(Command::new("rustfmt").args(["--edition", "2024"]).args(sources)).ok()?;
    project
        .keys()
        .map(|it| Some((it.clone(), std::fs::read_to_string(root.join(it)).ok()?)))
        .collect()
}
