//! One run of the generator: locate, parse, check, compare, emit, write.

mod output;
mod paths;
#[cfg(feature = "grpc")]
mod proto;
mod settings;
mod shared;
pub(crate) mod typescript;

use std::borrow::Cow;
use std::io;
use std::path::{Path, PathBuf};

use output::Writer;
use paths::Paths;
pub(crate) use settings::Settings;

use crate::compat::{self, Impact};
use crate::diagnostics::{Diagnostic, Diagnostics, Reporter, Severity};
use crate::emit::{self, FileNames, Products, frame};
use crate::error::{Error, copy_command};
use crate::handover::{self, Entry};
use crate::model::{ErrorDef, Service};
use crate::parse::modules::{GeneratedFile, ModuleId, Modules};
use crate::project::{Lints, Located, Locator, Manifest};
use crate::{cargo, check, parse};

const DOCUMENT: &str = "openapi.json";
const YAML: &str = "openapi.yaml";
const MOCK_DOCUMENT: &str = "mock.json";

/// The result of a successful run.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Output {
    /// The parsed service, without invalid methods. `None` if the file can't be parsed. Not a
    /// stable API.
    #[doc(hidden)]
    pub service: Option<Service>,
    /// Warnings, and errors that rustc reports by itself.
    pub diagnostics: Diagnostics,
    /// The files that the result depends on, including missing files that would change it.
    pub inputs: Vec<PathBuf>,
    /// The generated files, each with whether its contents changed.
    pub files: Vec<(PathBuf, bool)>,
}

impl Output {
    /// Lists the warnings among the diagnostics.
    pub fn warnings(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(|diagnostic| diagnostic.severity == Severity::Warning)
    }
}

/// Generates the service in `path`. `marked` says that the caller sets [`handover::MARKER`].
pub(crate) fn run(settings: &Settings, path: &Path, marked: bool) -> Result<Output, Error> {
    settings.check()?;
    let paths = Paths::new(settings, path)?;
    let script = if settings.is_own_build() { cargo::BuildScript::current() } else { None };
    let package_dir = match &script {
        Some(script) => &script.package,
        None => settings.package.as_ref().unwrap_or(&paths.root),
    };
    let manifest = Manifest::read(package_dir);

    let locator = Locator {
        manifest: &manifest,
        root: &paths.root,
        file: &paths.source,
        module: settings.module.as_deref(),
        output: GeneratedFile {
            names: [paths.name.clone(), paths.alias.clone()],
            path: paths.output("rs"),
        },
        cfg: settings.checked_cfg()?,
        extern_types: settings.options.externs.keys().map(|path| path.replace("r#", "")).collect(),
    };
    let Located { modules, module, foreign, undeclared } = locator.locate()?;
    let options = parse_options(settings, &manifest)?;
    // Both sides of a shared contract must give it one name: that of the package with its source.
    let source_manifest = other_manifest(&paths.source, &manifest);
    let (mut modules, mut service) = match module {
        Some(module) => {
            let package = cargo::package(source_manifest.as_ref().unwrap_or(&manifest).name());
            parse::parse(modules, module, package, &options)
        }
        None => (modules, None),
    };

    for name in &settings.harmless_macros {
        modules.diagnostics.retain(|diagnostic| !diagnostic.is_of_macro(name));
    }
    let mut products = None;
    if let Some(service) = &mut service {
        let Products { server, client, mock, .. } = settings.products;
        let sides = check::Sides { server, client, mock };
        let is_client_used = || !server || foreign || modules.mentions(&emit::client_name(service));
        let diagnostics = check::check(service, sides, is_client_used);
        modules.diagnostics.extend(diagnostics);
        check::omit_uncompilable(service, sides);
        products = Some(settings.checked_products(service)?);
    }

    let run = Run {
        settings,
        products: products.as_ref().unwrap_or(&settings.products),
        paths: &paths,
        script,
        marked,
        foreign,
        undeclared,
        runtime: manifest.runtime_alias(),
        lints: Lints::read(&manifest.dir, &paths.source, &modules.forbidden),
        forbidden: modules.forbidden.clone(),
    };
    let compared = run.compare(service.as_ref(), &mut modules);
    let rpcs = match &mut service {
        Some(service) => run.write_proto(service, &mut modules)?,
        None => None,
    };
    let code = match (&service, module) {
        (Some(service), Some(module)) => Some(run.code(service, rpcs, &mut modules, module)),
        _ => None,
    };
    let typescript = run.write_typescript(service.as_ref(), &mut modules);

    let broken = modules.broken;
    // Builds with other features write the same files, and cargo must then run this script again.
    let is_shared = run.is_outside() && modules.sources.mention_features();
    let mut diagnostics = finish(modules, &paths);
    let mut files = run.write(service.as_ref().zip(code), broken, &diagnostics)?;
    if is_shared {
        for (path, changed) in &files {
            diagnostics.sources.watch(path);
            if *changed {
                cargo::backdate(path);
            }
        }
    }

    // Reported only now, because the message may refer to the document that was just written.
    compared?;
    files.extend(typescript?);
    if diagnostics.for_build().next().is_some() {
        return Err(Error::Service(Box::new(diagnostics)));
    }
    let inputs = diagnostics.watched().map(Path::to_owned).collect();
    Ok(Output { service, diagnostics, inputs, files })
}

/// Returns the builder's options for the parser, completed with the facts from the manifest.
fn parse_options(settings: &Settings, manifest: &Manifest) -> Result<parse::Options, Error> {
    let Products { server, client, .. } = settings.products;
    let dependencies = manifest.dependency_identifiers();
    let omits_garde = server && manifest.omits_garde(&settings.checked_cfg()?);
    let mut missing_features = vec![("bigdecimal", "serde"), ("time", "serde-human-readable")];
    missing_features.retain(|(package, feature)| {
        !manifest.features_of(package).iter().any(|enabled| enabled.starts_with(feature))
    });
    Ok(parse::Options {
        server,
        client,
        omits_garde,
        has_logins: manifest.features_of("doudou-rt").iter().any(|feature| feature == "logins"),
        missing_features,
        dependencies,
        ..settings.options.clone()
    })
}

/// Reads the manifest of the package that contains `source`, unless that is `manifest` itself.
fn other_manifest(source: &Path, manifest: &Manifest) -> Option<Manifest> {
    let folder = source.ancestors().find(|folder| folder.join("Cargo.toml").is_file())?;
    if folder == manifest.dir { None } else { Some(Manifest::read(folder)) }
}

fn has_errors(modules: &Modules) -> bool {
    modules.diagnostics.iter().any(|diagnostic| diagnostic.severity == Severity::Error)
}

/// Decides which files cargo must watch, and returns them with the diagnostics.
fn finish(mut modules: Modules, paths: &Paths) -> Diagnostics {
    // Cargo reruns the script at every build while a watched file is missing. That is wanted only
    // if the build fails.
    if has_errors(&modules) {
        modules.missing.iter().for_each(|file| modules.sources.watch(file));
    } else {
        modules.sources.unwatch_missing();
    }
    // Watching the output, which a `#[path]` may lead to, would rerun the script needlessly.
    modules.sources.unwatch(&paths.output("rs"));
    Diagnostics::new(modules.sources, modules.diagnostics)
}

/// Returns the service with full paths in the links of its methods' doc comments. `service` itself
/// isn't changed, because the document keeps the links as they are written.
fn with_qualified_links<'a>(
    service: &'a Service,
    modules: &mut Modules,
    module: ModuleId,
) -> Cow<'a, Service> {
    let mut linked = Cow::Borrowed(service);
    for (index, method) in service.methods.iter().enumerate() {
        if method.docs.contains('[') {
            linked.to_mut().methods[index].docs =
                parse::links::qualify(&method.docs, modules, module);
        }
    }
    linked
}

/// The facts that the steps after parsing need.
struct Run<'a> {
    settings: &'a Settings,
    products: &'a Products,
    paths: &'a Paths,
    script: Option<cargo::BuildScript>,
    /// Whether the caller sets [`handover::MARKER`].
    marked: bool,
    /// Whether the source file is compiled in another crate than the generated code.
    foreign: bool,
    /// An error message if no `mod` item declares the source file.
    undeclared: Option<String>,
    /// The name of the runtime if the package renames it.
    runtime: Option<String>,
    lints: Lints,
    /// The lints that the modules of the service forbid.
    forbidden: Vec<String>,
}

/// The generated Rust code, and the separate document that its mock may need.
struct Code {
    text: String,
    mock_document: Option<String>,
}

impl Run<'_> {
    /// Whether a build script writes the generated files outside its `OUT_DIR`.
    fn is_outside(&self) -> bool {
        self.script.as_ref().is_some_and(|script| !self.paths.out_dir.starts_with(&script.out_dir))
    }

    /// Whether the package is in cargo's source cache, to which a dependency must not write.
    fn is_published(&self) -> bool {
        let manifest =
            std::fs::read_to_string(self.paths.root.join("Cargo.toml")).unwrap_or_default();
        manifest.starts_with("# THIS FILE IS AUTOMATICALLY GENERATED BY CARGO")
    }

    /// Writes nothing. Without the feature, `Settings::check` refuses a run that needs the file.
    #[cfg(not(feature = "grpc"))]
    fn write_proto(&self, _: &mut Service, _: &mut Modules) -> Result<Option<String>, Error> {
        Ok(None)
    }

    /// Returns the path of `compatible_with`, if this is the package's own build.
    fn baseline(&self) -> Option<&Path> {
        if self.settings.is_own_build() { self.settings.compatible_with.as_deref() } else { None }
    }

    /// Reports the changes that break the clients of the baseline document.
    fn compare(&self, service: Option<&Service>, modules: &mut Modules) -> Result<(), Error> {
        let Some(baseline) = self.baseline() else { return Ok(()) };
        let path = self.paths.root.join(baseline);
        let generated = self.paths.output(DOCUMENT);
        modules.sources.watch(&path);
        let Some(service) = service else { return Ok(()) };
        if has_errors(modules) {
            return Ok(());
        }

        let old = match std::fs::read(&path) {
            Ok(old) => old,
            Err(source) if source.kind() == io::ErrorKind::NotFound => {
                return Err(Error::NothingToCompareWith { path, generated: Some(generated) });
            }
            Err(source) => return Err(Error::Read { path, source }),
        };
        let accept = format!("accept the change: `{}`", copy_command(&generated, &path));
        let new = emit::document(service, self.products.version);
        let mut changes = compat::compare_files(&old, new.as_bytes())
            .map_err(|source| Error::Compare { path, source })?;
        modules.diagnostics.extend(compat::warnings(service, &changes));
        changes.retain(|change| change.impact == Impact::Breaking);
        modules.diagnostics.extend(compat::diagnostics(service, &changes, &accept));
        Ok(())
    }

    /// Returns the Rust code of the service. `rpcs` is the code of its gRPC tables.
    fn code(
        &self,
        service: &Service,
        rpcs: Option<String>,
        modules: &mut Modules,
        module: ModuleId,
    ) -> Code {
        let Self { products, paths, .. } = *self;
        let mock_document = emit::mock_document(service, products);
        let auth_errors = if products.server { &service.auth_errors[..] } else { &[] };
        let errors: Vec<_> = service
            .errors
            .iter()
            .chain(auth_errors)
            .filter(|error| self.claim_error(error, modules))
            .collect();
        let linked = if products.client {
            with_qualified_links(service, modules, module)
        } else {
            Cow::Borrowed(service)
        };
        let mock_name = paths.file_name(MOCK_DOCUMENT);
        let names = FileNames {
            source: &paths.source_name(),
            document: &paths.file_name(DOCUMENT),
            mock_document: if mock_document.is_some() { Some(mock_name.as_str()) } else { None },
        };
        let has_all_methods = !has_errors(modules);
        let mut text = emit::rust(&linked, products, &errors, has_all_methods, names);
        text.extend(rpcs);

        if let Some(runtime) = &self.runtime {
            text = frame::rename_runtime(&text, runtime);
        }
        if !self.lints.is_empty() {
            text = frame::narrow_allowances(&text, |wanted| self.lints.allowed(wanted));
        }
        // A file outside `OUT_DIR` is usually a plain `mod`, which no macro wraps.
        if self.is_outside() {
            text = frame::allow_on_items(&text, &self.lints.allowed(Lints::GENERATED));
        }
        Code { text, mock_document }
    }

    /// Decides whether this service implements `ProblemType` for an error enum. The services that
    /// are generated later see the claim.
    fn claim_error(&self, error: &ErrorDef, modules: &mut Modules) -> bool {
        match self.settings.errors {
            Some(true) => {
                shared::claim(error, self.paths, modules);
                true
            }
            Some(false) => false,
            None => !self.foreign && shared::claim(error, self.paths, modules),
        }
    }

    /// Adds the service to the index for the macros. Returns whether the generator owns the
    /// documents of this name, so that it may remove stale ones.
    fn register(
        &self,
        service: Option<&Service>,
        errors: &[&Diagnostic],
        diagnostics: &Diagnostics,
    ) -> Result<bool, Error> {
        let Some(script) = &self.script else { return Ok(false) };
        let output = self.paths.output("rs");
        let entry = Entry {
            name: self.paths.name.clone(),
            alias: self.paths.alias.clone(),
            source: self.paths.source.clone(),
            output: output.strip_prefix(&script.out_dir).unwrap_or(&output).to_owned(),
            lints: self.forbidden.clone(),
            trait_name: service.map_or_default(|service| service.name.clone()),
            errors: errors.iter().map(|error| handover::trait_error(diagnostics, error)).collect(),
        };
        let is_first = shared::register(&script.out_dir, entry, self.marked)?;
        Ok(is_first && self.settings.out_dir.is_none())
    }

    /// Writes the index, the documents and the Rust file. Returns the generated files, each with
    /// whether it changed. `broken` says that a part of the module tree can't be read.
    fn write(
        &self,
        generated: Option<(&Service, Code)>,
        broken: bool,
        diagnostics: &Diagnostics,
    ) -> Result<Vec<(PathBuf, bool)>, Error> {
        let service = generated.as_ref().map(|(service, _)| *service);
        let mut in_trait = Vec::new();
        let mut elsewhere = Vec::new();
        // Errors in an incomplete module tree are mostly consequences of the missing part.
        if !broken {
            for error in diagnostics.for_build() {
                if service.is_some_and(|service| self.is_underlined_by_macro(error, service)) {
                    in_trait.push(error);
                } else {
                    elsewhere.push(error);
                }
            }
        }
        let owns_documents = self.register(service, &in_trait, diagnostics)?;

        let mut writer = Writer::new(self.paths);
        // rustc reports syntax errors best. Keeping the last output avoids follow-up errors.
        if broken && let Ok(last) = std::fs::read_to_string(self.paths.output("rs")) {
            writer.write("rs", &(frame::without_errors(&last) + &self.guard(diagnostics)))?;
            return Ok(writer.files);
        }

        let source = self.paths.source_name();
        let mut text = frame::header(&source);
        if let Some((service, code)) = generated {
            self.write_documents(service, &code, &mut writer)?;
            text = code.text;
        }
        let runtime = format!("::{}", self.runtime.as_deref().unwrap_or("doudou_rt"));
        for error in elsewhere {
            text += &frame::marked_error(&runtime, diagnostics, error);
        }
        if broken {
            text.push_str(&self.guard(diagnostics));
        } else if self.script.is_some()
            && let Some(message) = &self.undeclared
        {
            text = frame::header(&source) + &frame::error(message);
        } else {
            let product = match service {
                Some(service) => format!("`{}`", service.name),
                None => "the service".to_owned(),
            };
            text += &frame::error_count(&product, diagnostics);
        }
        writer.write("rs", &text)?;

        if owns_documents {
            for extension in [DOCUMENT, YAML, MOCK_DOCUMENT] {
                writer.remove_stale(extension)?;
            }
        }
        Ok(writer.files)
    }

    /// Whether `#[service]` reports an error. It can do so only if it runs after this build script.
    fn is_underlined_by_macro(&self, error: &Diagnostic, service: &Service) -> bool {
        self.script.is_some() && !self.foreign && handover::is_in_trait(error, service)
    }

    /// Returns code that fails the build if methods were left out because a file outside the
    /// service can't be read.
    fn guard(&self, diagnostics: &Diagnostics) -> String {
        if diagnostics.for_build().next().is_none() {
            return String::new();
        }
        let cause = diagnostics.iter().find(|diagnostic| diagnostic.reporter == Reporter::Rustc);
        let Some(cause) = cause else { return String::new() };
        frame::unreadable(&format!("code for {}", self.paths.source_name()), diagnostics, cause)
    }

    fn write_documents(
        &self,
        service: &Service,
        code: &Code,
        writer: &mut Writer<'_>,
    ) -> Result<(), Error> {
        let Products { openapi, yaml, version, .. } = *self.products;
        // A change is accepted by copying the document, so a comparison needs the file too.
        if openapi || self.baseline().is_some() {
            writer.write(DOCUMENT, &emit::document(service, version))?;
        }
        if yaml {
            writer.write(YAML, &emit::document_yaml(service, version))?;
        }
        if let Some(document) = &code.mock_document {
            writer.write(MOCK_DOCUMENT, document)?;
        }
        Ok(())
    }
}
