//! Chooses the files of `--client ts`.

use std::path::{Path, PathBuf};

use crate::files;
use crate::outcome::{Result, failure};
use crate::project::{Declared, Package};

/// The file name if neither the command line nor build.rs gives one.
pub(crate) const DEFAULT_FILE: &str = "api.ts";

/// Whether the value of `--client` asks for TypeScript.
pub(crate) fn is_target(target: &Path) -> bool {
    is_language(target) || files::has_extension(target, &["ts", "mts", "cts"])
}

fn is_language(target: &Path) -> bool {
    ["ts", "typescript"].iter().any(|name| target.as_os_str().eq_ignore_ascii_case(name))
}

/// Returns the paths and contents of the clients.
pub(super) fn files(
    package: &Package,
    services: &[Declared],
    target: &Path,
) -> Result<Vec<(PathBuf, String)>> {
    if !is_language(target) {
        return Ok(vec![client_file(Declared::only(services)?, target.to_owned())?]);
    }

    let mut clients = Vec::new();
    for service in services {
        if let Some(path) = &service.typescript {
            clients.push(client_file(service, path.clone())?);
        }
    }
    if clients.is_empty() {
        let path = package.folder().join(DEFAULT_FILE);
        clients.push(client_file(Declared::only(services)?, path)?);
    }
    Ok(clients)
}

fn client_file(service: &Declared, path: PathBuf) -> Result<(PathBuf, String)> {
    let text = doudou_build::tooling::typescript(&service.model, &path)
        .map_err(|error| failure!("{error}"))?;
    Ok((path, text))
}
