//! The Dockerfile and the ignore file of a new project.

use std::collections::BTreeMap;

use crate::origin::Origin;
use crate::template::{fill, quoted, template};
use crate::tools;

/// Returns the version of the `rust` image: that of the local stable compiler, for which cargo
/// selects the dependencies.
fn rust_version() -> String {
    let stable = tools::version("rustc").ok().filter(|version| !version.contains('-'));
    stable.unwrap_or_else(|| env!("CARGO_PKG_RUST_VERSION").to_owned())
}

/// Returns the files that build an image. `binary` is the default of `ARG SERVICE`.
pub(crate) fn project_files(
    binary: &str,
    origin: &Origin,
    has_database: bool,
) -> BTreeMap<String, String> {
    let mut checkout = String::new();
    if let Origin::Path(root) = origin {
        checkout += "# The path dependencies on doudou. `doudou push` passes --build-context doudou=PATH.\n";
        for part in ["Cargo.toml", "doudou-build", "doudou-ddl", "doudou-rt"] {
            let destination = quoted(&root.join(part).to_string_lossy());
            checkout += &format!("COPY --from=doudou [\"{part}\", {destination}]\n");
        }
    }
    let rust = rust_version();
    // The image has no `.env`.
    let database = if has_database { " DB_TIMEOUT_MS=30000" } else { "" };
    let values =
        [("rust", &*rust), ("checkout", &checkout), ("binary", binary), ("database", database)];
    BTreeMap::from([
        ("Dockerfile".to_owned(), fill(template!("docker/Dockerfile.in"), &values)),
        (".dockerignore".to_owned(), template!("docker/ignore").to_owned()),
    ])
}
