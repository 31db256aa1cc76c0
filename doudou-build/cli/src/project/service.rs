//! Runs the generator on a package, as its build script does.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use doudou_build::model::Service;
use doudou_build::tooling::{self, OtherPackage};
use doudou_build::{Builder, Diagnostic, Diagnostics, Error, Output, Severity};

use super::workspace::Package;
use super::{ProtoFile, declaring_package};
use crate::files::{self, TextFile};
use crate::outcome::{Context, Failure, Result, failure};
use crate::{output, tools};

/// The extent of a run of the generator.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Run {
    /// It writes only the document.
    Document,
    /// It writes all that a build does, and prints its warnings.
    Build,
}

/// A service that a package declares.
pub(crate) struct Declared {
    pub(crate) model: Service,
    /// Maps the spans of the model to files and lines.
    pub(crate) diagnostics: Diagnostics,
    /// The OpenAPI document as JSON.
    pub(crate) document: String,
    /// The file of the TypeScript client that build.rs names.
    pub(crate) typescript: Option<PathBuf>,
    /// The document of `compatible_with` in build.rs.
    pub(crate) baseline: Option<PathBuf>,
    /// The file of `.proto(…)`, if the server takes gRPC calls.
    pub(crate) proto: Option<ProtoFile>,
    /// Whether build.rs generates its server.
    pub(crate) has_server: bool,
    /// Whether its parameters are sent in snake case.
    pub(crate) is_snake: bool,
    builder: Builder,
    file: String,
}

impl Declared {
    /// Reads all services of the package in a folder, or the one whose trait is `name`.
    pub(crate) fn read(folder: &Path, name: Option<&str>) -> Result<Vec<Self>> {
        Self::read_with(folder, name, &[])
    }

    /// Like [`read`](Self::read), with some `cfg` options set.
    pub(crate) fn read_with(
        folder: &Path,
        name: Option<&str>,
        cfg: &[String],
    ) -> Result<Vec<Self>> {
        Self::read_in(folder, name, cfg, Run::Document)
    }

    /// Like [`read`](Self::read), but prints all that a build reports. Some of its checks need the
    /// server or the client, which the other functions don't generate.
    pub(crate) fn read_checked(folder: &Path, name: Option<&str>) -> Result<Vec<Self>> {
        Self::read_in(folder, name, &[], Run::Build)
    }

    fn read_in(folder: &Path, name: Option<&str>, cfg: &[String], run: Run) -> Result<Vec<Self>> {
        let package = declaring_package(folder)?;
        if !package.declares_service() {
            return Err(failure!("{} declares no service", package.name())
                .help(
                "a service has a build.rs that calls `doudou_build::compile`. If another package has \
                 that, name its folder as `declarations` under `[package.metadata.doudou]`",
            ));
        }
        let (script, generator) = package.script();
        let text = TextFile::read(&script)?.text;
        let invocations =
            doudou_link::tooling::read_build_script(&text, &generator, &files::shown(&script))
                .map_err(|(problem, help)| failure!("{problem}").help(help))?;
        let mut services = Vec::new();
        for (builder, file) in invocations {
            services.push(Self::read_one(&package, builder, file, cfg, run)?);
        }
        if let Some(name) = name {
            let help = Self::choice(&services);
            services.retain(|service| service.model.name == name);
            if services.is_empty() {
                return Err(failure!("{} has no service `{name}`", package.name()).help(help));
            }
        }
        Ok(services)
    }

    /// Reads the service that one call in the build script compiles from `file`.
    fn read_one(
        package: &OtherPackage,
        mut builder: Builder,
        file: String,
        cfg: &[String],
        run: Run,
    ) -> Result<Self> {
        let has_server = tooling::has_server(&builder);
        let root = package.root(&builder);
        let proto = match tooling::proto_path(&builder) {
            Some(name) if has_server => {
                Some(ProtoFile { root: root.clone(), name: name.to_owned(), path: root.join(name) })
            }
            _ => None,
        };

        for option in cfg {
            builder = builder.cfg(option, true);
        }
        let mut builder = package.adopt(builder);
        let typescript = tooling::take_typescript_path(&mut builder).map(|path| root.join(path));

        let whole = builder.openapi(true).yaml(false);
        let builder = whole.clone().server(false).client(false).mock(false);
        let used = if run == Run::Build { whole } else { builder.clone() };
        let (output, document) = compile(used, &file, "json", run)?;
        let model = output.service.ok_or_else(|| failure!("{file} declares no service"))?;
        Ok(Self {
            model,
            diagnostics: output.diagnostics,
            document,
            typescript,
            baseline: tooling::baseline_path(&builder).map(|path| root.join(path)),
            proto,
            has_server,
            is_snake: tooling::case(&builder) == doudou_build::Case::Snake,
            builder,
            file,
        })
    }

    /// Returns the only service of a list, or asks the user to choose.
    pub(crate) fn only(services: &[Self]) -> Result<&Self> {
        match services {
            [service] => Ok(service),
            _ => Err(failure!("the package has several services").help(Self::choice(services))),
        }
    }

    fn choice(services: &[Self]) -> String {
        let names = output::list(services.iter().map(|service| &service.model.name));
        format!("choose one with --service: {names}")
    }

    /// Returns the OpenAPI document as YAML.
    pub(crate) fn yaml(&self) -> Result<String> {
        let (_, document) =
            compile(self.builder.clone().yaml(true), &self.file, "yaml", Run::Document)?;
        Ok(document)
    }
}

/// Generates into a temporary folder, and reads the product with the given extension.
fn compile(builder: Builder, file: &str, extension: &str, run: Run) -> Result<(Output, String)> {
    let folder = files::temporary()?;
    let result = builder.out_dir(folder.path()).try_compile(file);
    let diagnostics = match &result {
        Ok(output) => &output.diagnostics,
        Err(Error::Service(diagnostics)) => &**diagnostics,
        Err(error) => return Err(failure!("{error}")),
    };
    if run == Run::Build {
        for warning in diagnostics.warnings_by_cause() {
            output::diagnostic(diagnostics.render(&warning));
        }
    }
    if diagnostics.has_errors() {
        return Err(report(diagnostics));
    }

    let output = result.map_err(|error| failure!("{error}"))?;
    let product = output.files.iter().find(|(path, _)| files::has_extension(path, &[extension]));
    let (product, _) = product.ok_or_else(|| failure!("{file} declares no service"))?;
    let text = TextFile::read(product)?.text;
    Ok((output, text))
}

fn report(diagnostics: &Diagnostics) -> Failure {
    report_among(diagnostics.iter(), diagnostics)
}

/// Prints the errors in `found`, with the source lines that `diagnostics` holds.
pub(super) fn report_among<'a>(
    found: impl Iterator<Item = &'a Diagnostic>,
    diagnostics: &Diagnostics,
) -> Failure {
    let errors: Vec<_> =
        found.filter(|diagnostic| diagnostic.severity == Severity::Error).collect();
    errors.iter().for_each(|error| output::diagnostic(diagnostics.render(error)));
    failure!("the service has {}", output::count(errors.len(), "error"))
}

/// Restarts this command with the variables that cargo gives to the package's build script, unless
/// it already has them. The generator reads them for `#[cfg]` and for the document's `info`, and
/// changing the environment of a running process needs `unsafe`. Without a package, only the
/// variables of the target are set.
pub(crate) fn enter_build_environment(package: Option<&Package>) -> Result<()> {
    const MARKER: &str = "DOUDOU_BUILD_ENVIRONMENT";
    if env::var_os(MARKER).is_some() {
        return Ok(());
    }
    let mut command = Command::new(env::current_exe().context("can't find this program")?);
    command.args(env::args_os().skip(1)).env(MARKER, "1").env_remove("OUT_DIR");
    if let Some(package) = package.map(Package::declarations) {
        command.env("CARGO_MANIFEST_DIR", package.folder());
        for (name, value) in [
            ("NAME", Some(&package.name)),
            ("VERSION", Some(&package.version)),
            ("DESCRIPTION", package.description.as_ref()),
            ("LICENSE", package.license.as_ref()),
            ("HOMEPAGE", package.homepage.as_ref()),
            ("REPOSITORY", package.repository.as_ref()),
        ] {
            command.env(format!("CARGO_PKG_{name}"), value.map_or("", String::as_str));
        }
    }
    let printed = tools::capture(Command::new("rustc").args(["--print", "cfg"]))?;
    let mut options: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for line in printed.lines() {
        let (name, value) = line.split_once('=').unwrap_or((line, ""));
        options.entry(name).or_default().push(value.trim_matches('"'));
    }
    for feature in package.into_iter().flat_map(Package::default_features) {
        command.env(format!("CARGO_FEATURE_{}", feature.to_uppercase().replace('-', "_")), "1");
        options.entry("feature").or_default().push(feature);
    }
    for (name, values) in options {
        command.env(format!("CARGO_CFG_{}", name.to_uppercase()), values.join(","));
    }
    tools::hand_over(&mut command).map(drop)
}
