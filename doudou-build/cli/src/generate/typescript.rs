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
    let file = |service: &Declared, path: PathBuf| {
        let text = doudou_build::tooling::typescript(&service.model, &path);
        Ok((path, text.map_err(|error| failure!("{error}"))?))
    };
    let path = if !is_language(target) {
        target.to_owned()
    } else if services.iter().all(|service| service.typescript.is_none()) {
        package.folder().join(DEFAULT_FILE)
    } else {
        let configured =
            services.iter().filter_map(|service| Some((service, service.typescript.as_ref()?)));
        return configured.map(|(service, path)| file(service, path.clone())).collect();
    };
    Ok(vec![file(Declared::only(services)?, path)?])
}
