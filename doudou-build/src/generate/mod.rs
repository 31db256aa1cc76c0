//! One run of the generator: locate, parse, check, compare, emit, write.

mod output;
mod paths;
#[cfg(feature = "grpc")]
mod proto;
mod settings;
mod shared;
pub(crate) mod typescript;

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
use crate::model::Service;
use crate::parse::modules::{GeneratedFile, ModuleId, Modules};
use crate::project::{Lints, Located, Locator, Manifest, check_edition, has_edition};
use crate::{cargo, check, parse};

const DOCUMENT: &str = "openapi.json";
const YAML: &str = "openapi.yaml";
const MOCK_DOCUMENT: &str = "mock.json";

/// The result of a successful run.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Output {
    /// The parsed service, without invalid methods. `None` if the file can't be parsed.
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
    let script = cargo::BuildScript::current().filter(|_| settings.package.is_none());
    let package = script.as_ref().map(|script| &script.package).or(settings.package.as_ref());
    let manifest = Manifest::read(package.unwrap_or(&paths.root));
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
    let Products { server, client, mock, .. } = settings.products;
    let sides = check::Sides { server, client, mock };
    let dependencies = manifest.dependency_identifiers();
    let omits_garde = server && manifest.omits_garde(&settings.checked_cfg()?);
    let mut missing_features = vec![("bigdecimal", "serde"), ("time", "serde-human-readable")];
    missing_features.retain(|(package, feature)| {
        !manifest.features_of(package).iter().any(|own| own.starts_with(feature))
    });
    let options = parse::Options {
        server,
        client,
        omits_garde,
        has_edition: has_edition(&manifest.dir),
        has_logins: manifest.features_of("doudou-rt").iter().any(|feature| feature == "logins"),
        missing_features,
        dependencies,
        ..settings.options.clone()
    };
    // Both sides of a shared contract must give it one name.
    let home = paths.source.ancestors().find(|folder| folder.join("Cargo.toml").is_file());
    let home = home.filter(|folder| *folder != manifest.dir).map(Manifest::read);
    let (mut modules, mut service) = match module {
        Some(module) => parse::parse(
            modules,
            module,
            cargo::package(home.as_ref().unwrap_or(&manifest).name()),
            &options,
        ),
        None => (modules, None),
    };
    for name in &settings.harmless_macros {
        modules.diagnostics.retain(|found| !found.is_of_macro(name));
    }
    modules.diagnostics.extend(check_edition(&manifest.dir, &mut modules.sources));
    if let Some(service) = &mut service {
        let is_client_used = || !server || foreign || modules.mentions(&emit::client_name(service));
        let found = check::check(service, sides, is_client_used);
        modules.diagnostics.extend(found);
        check::omit_uncompilable(service, sides);
    }
    let products =
        service.as_ref().map(|service| settings.checked_products(service)).transpose()?;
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
    let rpcs =
        service.as_mut().map_or(Ok(None), |service| run.write_proto(service, &mut modules))?;
    let code = service
        .as_ref()
        .zip(module)
        .map(|(service, module)| run.code(service, rpcs, &mut modules, module));
    let typescript = run.write_typescript(service.as_ref(), &mut modules);
    let broken = modules.broken;
    // Builds with other features write the same files, and cargo must then run this script again.
    let is_shared = run.is_outside() && modules.sources.mention_features();
    let mut diagnostics = finish(modules, &paths);
    let mut files = run.write(service.as_ref().zip(code), broken, &diagnostics)?;
    for (path, changed) in files.iter().filter(|_| is_shared) {
        diagnostics.sources.watch(path);
        if *changed {
            cargo::backdate(path);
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

/// The facts that the steps after parsing need.
struct Run<'a> {
    settings: &'a Settings,
    products: &'a Products,
    paths: &'a Paths,
    script: Option<cargo::BuildScript>,
    marked: bool,
    foreign: bool,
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

    /// `Settings::check` has refused `.proto(…)`.
    #[cfg(not(feature = "grpc"))]
    fn write_proto(&self, _: &mut Service, _: &mut Modules) -> Result<Option<String>, Error> {
        Ok(None)
    }

    /// Returns the path of `compatible_with`, if this is the package's own build.
    fn baseline(&self) -> Option<&Path> {
        self.settings.compatible_with.as_deref().filter(|_| self.settings.package.is_none())
    }

    /// Reports the changes that break the clients of the baseline document.
    fn compare(&self, service: Option<&Service>, modules: &mut Modules) -> Result<(), Error> {
        let Some(baseline) = self.baseline() else { return Ok(()) };
        let path = self.paths.root.join(baseline);
        let generated = self.paths.output(DOCUMENT);
        modules.sources.watch(&path);
        let Some(service) = service.filter(|_| !has_errors(modules)) else { return Ok(()) };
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

    fn code(
        &self,
        service: &Service,
        rpcs: Option<String>,
        modules: &mut Modules,
        module: ModuleId,
    ) -> Code {
        let Self { products, paths, .. } = *self;
        let mock_document = emit::mock_document(service, products);
        let mut implements = |error| match self.settings.errors {
            Some(false) => false,
            None if self.foreign => false,
            forced => shared::claim(error, paths, modules) || forced.is_some(),
        };
        let errors: Vec<_> = service.errors.iter().filter(|error| implements(*error)).collect();
        // The document keeps the links as they are written.
        let mut linked = std::borrow::Cow::Borrowed(service);
        for (index, method) in service.methods.iter().enumerate() {
            if products.client && method.docs.contains('[') {
                linked.to_mut().methods[index].docs =
                    parse::links::qualify(&method.docs, modules, module);
            }
        }
        let mock_name = paths.file_name(MOCK_DOCUMENT);
        let names = FileNames {
            source: &paths.source_name(),
            document: &paths.file_name(DOCUMENT),
            mock_document: mock_document.is_some().then_some(&mock_name),
        };
        let mut text = emit::rust(&linked, products, &errors, !has_errors(modules), names);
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
            trait_name: service.map(|service| service.name.clone()).unwrap_or_default(),
            errors: errors.iter().map(|error| handover::trait_error(diagnostics, error)).collect(),
        };
        let is_first = shared::register(&script.out_dir, entry, self.marked)?;
        Ok(is_first && self.settings.out_dir.is_none())
    }

    fn write(
        &self,
        generated: Option<(&Service, Code)>,
        broken: bool,
        diagnostics: &Diagnostics,
    ) -> Result<Vec<(PathBuf, bool)>, Error> {
        let service = generated.as_ref().map(|generated| generated.0);
        let source = self.paths.source_name();
        // `#[service]` underlines errors only if it runs after this build script.
        let underlined = service.filter(|_| self.script.is_some() && !self.foreign);
        // Errors in an incomplete module tree are mostly consequences of the missing part.
        let (in_trait, elsewhere): (Vec<_>, Vec<_>) =
            diagnostics.for_build().filter(|_| !broken).partition(|error| {
                underlined.is_some_and(|service| handover::is_in_trait(error, service))
            });
        let owns_documents = self.register(service, &in_trait, diagnostics)?;
        let mut writer = Writer::new(self.paths);
        // rustc reports syntax errors best. Keeping the last output avoids follow-up errors.
        if broken && let Ok(last) = std::fs::read_to_string(self.paths.output("rs")) {
            writer.write("rs", &(frame::without_errors(&last) + &self.guard(diagnostics)))?;
            return Ok(writer.files);
        }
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
        } else if let Some(message) = self.undeclared.as_ref().filter(|_| self.script.is_some()) {
            text = frame::header(&source) + &frame::error(message);
        } else {
            let product = service.map_or("the service".into(), |found| format!("`{}`", found.name));
            text += &frame::error_count(&product, diagnostics);
        }
        writer.write("rs", &text)?;
        for extension in [DOCUMENT, YAML, MOCK_DOCUMENT].iter().filter(|_| owns_documents) {
            writer.remove_stale(extension)?;
        }
        Ok(writer.files)
    }

    /// Fails the build if methods were left out because a file outside the service can't be read.
    fn guard(&self, diagnostics: &Diagnostics) -> String {
        let cause = diagnostics.iter().find(|diagnostic| diagnostic.reporter == Reporter::Rustc);
        let Some(cause) = cause.filter(|_| diagnostics.for_build().next().is_some()) else {
            return String::new();
        };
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
        code.mock_document.iter().try_for_each(|document| writer.write(MOCK_DOCUMENT, document))
    }
}
