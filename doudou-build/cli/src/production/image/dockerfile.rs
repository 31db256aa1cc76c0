//! Writes the Dockerfile of a new project, and reads that of a service.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::cargo_files::CargoFiles;
use super::{inputs, outside, vendor};
use crate::files::{self, TextFile};
use crate::outcome::{Result, failure};
use crate::production::service::Service;
use crate::project::Workspace;
use crate::template::{fill, template};
use crate::tools;

/// Returns the files for production at the root of a project. `binary` is the default of
/// `ARG SERVICE`.
pub(crate) fn project_files(binary: &str, has_database: bool) -> BTreeMap<String, String> {
    let rust = rust_version();
    // The image has no `.env`.
    let database = if has_database { " DB_TIMEOUT_MS=30000" } else { "" };
    let values = [("rust", &*rust), ("binary", binary), ("database", database)];
    BTreeMap::from([
        ("Dockerfile".to_owned(), fill(template!("docker/Dockerfile.in"), &values)),
        (".dockerignore".to_owned(), template!("docker/ignore").to_owned()),
        (".env.prod".to_owned(), template!("docker/env.prod").to_owned()),
    ])
}

/// Returns the version of the `rust` image: that of the local stable compiler, for which cargo
/// selects the dependencies.
fn rust_version() -> String {
    let stable = tools::version("rustc").ok().filter(|version| !version.contains('-'));
    stable.unwrap_or_else(|| env!("CARGO_PKG_RUST_VERSION").to_owned())
}

/// Whether the build needs inputs that only `doudou push` provides.
pub(in crate::production) fn needs_push(workspace: &Workspace) -> Result<bool> {
    let cargo = CargoFiles::read(workspace)?;
    Ok(!outside::find(workspace, &cargo)?.is_empty() || !vendor::sources(&cargo).is_empty())
}

/// The Dockerfile of a service: its own, or else that of the workspace.
pub(in crate::production) struct Dockerfile {
    pub(in crate::production) path: PathBuf,
    text: String,
}

impl Dockerfile {
    pub(in crate::production) fn of(workspace: &Workspace, service: &Service<'_>) -> Result<Self> {
        let package = service.package;
        let candidates =
            [package.folder(), &workspace.root].map(|folder| folder.join("Dockerfile"));
        let path = candidates.iter().find(|path| path.is_file()).ok_or_else(|| {
            failure!("{} has no Dockerfile", package.name).help("run `doudou new .` in its folder")
        })?;
        let dockerfile = Self { path: path.clone(), text: TextFile::read(path)?.text };
        // Docker would pull an unrelated image of this name.
        if dockerfile.copies_from_image("doudou") {
            let path = files::shown(path);
            return Err(failure!("{path} has `--from=doudou`, but no stage of that name")
                .help(dockerfile.replacement()));
        }
        let is_shared = path.parent() != Some(package.folder());
        if is_shared && !dockerfile.takes("SERVICE") && workspace.services().count() > 1 {
            let path = files::shown(path);
            let name = &package.name;
            return Err(failure!("{path} would build the same image for all services").help(
                format!("select the binary with `ARG SERVICE`, or give {name} its own Dockerfile"),
            ));
        }
        Ok(dockerfile)
    }

    /// Returns the build arguments that follow from the service and the project's files, and that
    /// the Dockerfile declares.
    pub(in crate::production) fn arguments(
        &self,
        workspace: &Workspace,
        service: &Service<'_>,
    ) -> Result<Vec<(&'static str, String)>> {
        let mut arguments = vec![
            ("ROOT_PATH", service.settings.config.route_root_path.as_str().to_owned()),
            ("PACKAGES", CargoFiles::read(workspace)?.system_packages()),
        ];
        arguments.retain(|(name, value)| self.takes(name) && !value.is_empty());
        if self.takes("SERVICE") {
            arguments.insert(0, ("SERVICE", service.package.binary(None)?.to_owned()));
        }
        Ok(arguments)
    }

    /// Returns the advice on how to replace the Dockerfile with the template.
    pub(super) fn replacement(&self) -> String {
        let path = files::shown(&self.path);
        format!(
            "delete {path} and .dockerignore, and run `doudou new .` in a service for current ones"
        )
    }

    /// Whether the Dockerfile has `--from=NAME`, and no stage of that name.
    fn copies_from_image(&self, name: &str) -> bool {
        let code = self.text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let words: Vec<&str> = code.flat_map(str::split_whitespace).collect();
        let has_stage = words
            .array_windows()
            .any(|[word, next]| word.eq_ignore_ascii_case("AS") && next.eq_ignore_ascii_case(name));
        !has_stage && words.iter().any(|word| word.strip_prefix("--from=") == Some(name))
    }

    /// Whether the Dockerfile declares a build argument.
    pub(super) fn takes(&self, name: &str) -> bool {
        self.text.lines().any(|line| {
            let mut words = line.split_whitespace();
            words.next().is_some_and(|word| word.eq_ignore_ascii_case("ARG"))
                && words.any(|word| word.split('=').next() == Some(name))
        })
    }

    /// Whether the Dockerfile copies the folder of [`inputs`].
    pub(super) fn takes_inputs(&self) -> bool {
        // The generated Dockerfile writes the name as the pattern `.doudou-input[s]`.
        self.text.contains(inputs::FOLDER.trim_end_matches('s'))
    }
}
