//! A service whose declarations are in a package of their own.
//!
//! ```toml
//! [package.metadata.doudou]
//! declarations = "api"
//! ```
//!
//! The generators run in the build script of `api`, and read only its manifest. So whatever they would
//! miss in the service's manifest is an error here. The folder must be inside that of the service,
//! because the build script finds the service by looking upwards: callers and the document keep the
//! name and the version of the service.

use std::path::{Component, Path, PathBuf};

use syn::{Item, Meta};

use super::manifest::Manifest;
use crate::diagnostics::Diagnostic;
use crate::parse::modules::Modules;
use crate::source::same_file;

const KEY: &str = "declarations";

/// The features of doudou-rt that are read from the manifest of the build script. They decide the
/// rules for columns, doudou's own tables, and the features and claims of a client crate.
const FEATURES_OF_GENERATORS: [&str; 10] = [
    "client-tls",
    "db",
    "db-mysql",
    "db-postgres",
    "db-sqlite",
    "identity",
    "jobs",
    "logins",
    "quotas",
    "topics",
];

/// The reason why the key `declarations` can't be followed.
#[derive(Debug)]
pub struct DeclarationsError {
    /// The problem, with the name of the service's package.
    pub message: String,
    /// The cure.
    pub help: String,
}

impl DeclarationsError {
    fn new(message: String, help: impl Into<String>) -> Self {
        Self { message, help: help.into() }
    }
}

/// Returns the folder that the package in `dir` names as its `declarations`, or `None` without that
/// key.
///
/// # Errors
/// The value is wrong, or the service's package has something that the generators would ignore.
pub fn declarations_of(dir: &Path) -> Result<Option<PathBuf>, DeclarationsError> {
    Ok(follow(&Manifest::read(dir))?.map(|declarations| declarations.dir))
}

/// Returns the folder of the service that names the package in `dir` as its `declarations`. `dir` is
/// absolute.
#[must_use]
pub fn service_of(dir: &Path) -> Option<PathBuf> {
    let service =
        enclosing_dependents(&Manifest::read(dir)).find(|outer| has_declarations_in(outer, dir))?;
    Some(service.dir)
}

/// If a service names `package` as its declarations, passes that service's metadata to the parser,
/// and reports what the move would break.
pub(super) fn adopt_service(package: &Manifest, modules: &mut Modules) {
    // A package with the key must not run the generator itself.
    report_errors(package, modules);

    for outer in enclosing_dependents(package) {
        // The key may be added later.
        outer.files.iter().for_each(|file| modules.sources.watch(file));
        report_errors(&outer, modules);
        if has_declarations_in(&outer, &package.dir) {
            let service = outer.package();
            check_job_names(&service.name, modules);
            modules.service_package = Some(service);
        }
    }
}

/// Lists the packages in the folders above a package that depend on it by its path.
fn enclosing_dependents(package: &Manifest) -> impl Iterator<Item = Manifest> {
    let outer = package.dir.ancestors().skip(1).map(Manifest::read);
    outer.filter(|outer| outer.depends_on_folder(&package.dir))
}

/// Whether `service` names the folder `dir` as its declarations.
fn has_declarations_in(service: &Manifest, dir: &Path) -> bool {
    let settings = service.own_settings();
    settings.iter().any(|(key, value)| key == KEY && same_file(&service.dir.join(value), dir))
}

fn report_errors(service: &Manifest, modules: &mut Modules) {
    if let Err(DeclarationsError { message, help }) = follow(service)
        && let Some(span) = modules.sources.setting(&service.dir, KEY)
    {
        modules.diagnostics.push(Diagnostic::error(message, span, "").with_help(help));
    }
}

/// Reads the manifest of a service's declarations, and checks that the two fit together.
fn follow(service: &Manifest) -> Result<Option<Manifest>, DeclarationsError> {
    let Some(folder) = named_folder(service)? else { return Ok(None) };
    let declarations = read_package(service, &folder)?;
    check_leftovers(service, &declarations, &folder)?;
    Ok(Some(declarations))
}

/// Returns the value of the key.
fn named_folder(service: &Manifest) -> Result<Option<String>, DeclarationsError> {
    let mut values = service.own_settings();
    values.retain(|(key, _)| key == KEY);
    if values.len() > 1 {
        let name = service.name().unwrap_or_default();
        return Err(DeclarationsError::new(
            format!("`{KEY}` of {name} has several values"),
            format!("write one folder, as in `{KEY} = \"api\"`"),
        ));
    }
    Ok(values.pop().map(|(_, folder)| folder))
}

/// Reads the package in the `folder` that a service names.
fn read_package(service: &Manifest, folder: &str) -> Result<Manifest, DeclarationsError> {
    let name = service.name().unwrap_or_default();
    let wrong = |problem: &str, help: &str| {
        let message = format!("{name} has `{KEY} = {folder:?}`, but {problem}");
        Err(DeclarationsError::new(message, help))
    };

    let parts = Path::new(folder).components().filter(|part| *part != Component::CurDir);
    let relative: PathBuf = parts.collect();
    let goes_down = relative.components().all(|part| matches!(part, Component::Normal(_)));
    if !goes_down || relative.as_os_str().is_empty() {
        return wrong(
            "that is no relative path to a folder inside its own",
            "keep the package below the service, where its build script can find the service",
        );
    }

    let declarations = Manifest::read(&service.dir.join(relative));
    let Some(package) = declarations.name() else {
        return wrong(
            "there is no package in that folder",
            "name the folder with the Cargo.toml, relative to the service's Cargo.toml",
        );
    };
    if !service.depends_on_folder(&declarations.dir) {
        return wrong(
            &format!("doesn't depend on {package}"),
            &format!("add `{package} = {{ path = {folder:?} }}` to its `[dependencies]`"),
        );
    }
    if runs_generator(service) {
        return wrong(
            "its own build script calls a generator of doudou",
            &format!("move that code to {folder}/build.rs"),
        );
    }
    if !declarations.script_mentions(&declarations.generator()) {
        return wrong(
            &format!("{package} declares no service"),
            &format!("{folder}/build.rs must call `doudou_build::compile`"),
        );
    }
    Ok(declarations)
}

fn runs_generator(package: &Manifest) -> bool {
    package.script_mentions(&package.generator()) || package.script_mentions("doudou_ddl")
}

/// Refuses the settings and features that would have no effect in the service's manifest.
fn check_leftovers(
    service: &Manifest,
    declarations: &Manifest,
    folder: &str,
) -> Result<(), DeclarationsError> {
    let name = service.name().unwrap_or_default();
    let package = declarations.name().unwrap_or_default();

    // Even a setting with the same value is refused, because a later edit of it would do nothing.
    if let Some((key, _)) = service.own_settings().iter().find(|(key, _)| key != KEY) {
        return Err(DeclarationsError::new(
            format!("the setting `{key}` has no effect in {name}, which has `{KEY}`"),
            format!("keep it only under `[package.metadata.doudou]` in {folder}/Cargo.toml"),
        ));
    }

    let present = declarations.features_of("doudou-rt");
    let mut missing = service.features_of("doudou-rt");
    missing.retain(|feature| {
        FEATURES_OF_GENERATORS.contains(&&**feature) && !present.contains(feature)
    });
    if let Some(feature) = missing.first() {
        return Err(DeclarationsError::new(
            format!(
                "{name} has the feature `{feature}` of doudou-rt, but the code is generated for the \
                 features of {package}, which lacks it"
            ),
            format!("run `cargo add -p {package} doudou-rt --features {}`", missing.join(",")),
        ));
    }
    Ok(())
}

/// Refuses a `#[jobs]` without a name. Its jobs would be stored under the name of this package, so
/// those that the `service` has stored would never run.
fn check_job_names(service: &str, modules: &mut Modules) {
    modules.load_all();
    let mut unnamed = Vec::new();
    for module in modules.ids() {
        for item in modules.items(module) {
            let Item::Trait(item) = &**item else { continue };
            for attribute in &item.attrs {
                let has_name =
                    matches!(&attribute.meta, Meta::List(list) if !list.tokens.is_empty());
                if let Some(last) = attribute.path().segments.last()
                    && last.ident == "jobs"
                    && !has_name
                {
                    unnamed.push(modules.span(module, last.ident.span()));
                }
            }
        }
    }
    for span in unnamed {
        let message = format!("these jobs would no longer be stored under the name `{service}`");
        let help = format!("write `#[jobs(name = {service:?})]`, or move the trait to {service}");
        modules.diagnostics.push(Diagnostic::error(message, span, "").with_help(help));
    }
}
