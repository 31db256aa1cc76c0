//! Internals that the `doudou` command and doudou-link need. Not part of the public API.

use std::path::{Path, PathBuf};

use crate::compat::Change;
pub use crate::compat::{summarise, summarise_stored, wider_access};
use crate::diagnostics::Diagnostic;
pub use crate::document::{
    CORRECTIONS, DocumentError, read_document, read_value, schema_name, to_openapi, yaml_documents,
    yaml_events,
};
pub use crate::model::formats::{FORMAT_ALIASES, FORMAT_TYPES};
pub use crate::model::jackson::jackson_schema;
use crate::model::{MacroType, Method, Service, UnusedCodes};
use crate::parse::modules::{ItemId, ModuleId, Modules};
use crate::project::{DeclarationsError, Manifest, Targets, declarations_of};
#[cfg(feature = "grpc")]
pub use crate::proto::Proto;
pub use crate::public::{Member, PublicApi};
use crate::source::Sources;
pub use crate::stored_jobs::StoredJob;

/// A package that is read from outside of its own build. Its default features are assumed.
#[derive(Debug)]
pub struct OtherPackage(Manifest);

impl OtherPackage {
    /// Reads the manifest in a folder. Returns `None` if there is no package.
    pub fn read(folder: &Path) -> Option<Self> {
        let manifest = Manifest::read(folder);
        if manifest.name().is_some() { Some(Self(manifest)) } else { None }
    }

    /// Returns the package's name.
    pub fn name(&self) -> &str {
        self.0.name().unwrap_or_default()
    }

    /// Returns the package's manifest, and that of its workspace if it inherits from it.
    pub fn manifests(&self) -> &[PathBuf] {
        &self.0.files
    }

    /// Returns the build script, and the name of doudou-build in it.
    pub fn script(&self) -> (PathBuf, String) {
        (self.0.script(), self.0.generator())
    }

    /// Whether the package has a build script that uses doudou-build.
    pub fn declares_service(&self) -> bool {
        self.0.script_mentions(&self.0.generator())
    }

    /// Returns the package that has the trait and the tables: the one that this package names as its
    /// `declarations`, or else this one.
    ///
    /// # Errors
    /// See [`declarations_of`].
    pub fn declarations(&self) -> Result<Self, DeclarationsError> {
        let folder = declarations_of(&self.0.dir)?;
        Ok(Self(Manifest::read(folder.as_ref().unwrap_or(&self.0.dir))))
    }

    /// Returns the package's folder.
    pub fn folder(&self) -> &Path {
        &self.0.dir
    }

    /// Returns the names of the dependencies in Rust code.
    pub fn dependencies(&self) -> Vec<String> {
        self.0.dependency_identifiers()
    }

    /// Returns the name of doudou-rt in Rust code.
    pub fn runtime(&self) -> String {
        self.0.runtime_alias().unwrap_or_else(|| "doudou_rt".to_owned())
    }

    /// Whether the package enables a feature of doudou-rt.
    pub fn has_feature(&self, name: &str) -> bool {
        let features = crate::project::dependency_features(&self.0.dir, "doudou-rt");
        features.iter().any(|feature| feature == name)
    }

    /// Returns the root files of the library and of the binaries.
    pub fn crate_roots(&self) -> Vec<PathBuf> {
        self.0.crate_roots(&self.0.library(), Targets::LibraryAndBinaries)
    }

    /// Makes a builder generate what it would in this package's build script.
    pub fn adopt(&self, mut builder: crate::Builder) -> crate::Builder {
        let folder = std::path::absolute(&self.0.dir).unwrap_or_else(|_| self.0.dir.clone());
        builder.settings.package = Some(folder);

        let features = self.0.default_features();
        let options = features.into_iter().map(|feature| (format!("feature = {feature:?}"), true));
        // They go in front: the script's own `.cfg(…)` comes later, and wins.
        builder.settings.cfg.splice(..0, options);

        let root = self.root(&builder);
        builder.root(root)
    }

    /// Returns the folder that a builder's paths are relative to. Cargo runs a build script in the
    /// folder of its package.
    pub fn root(&self, builder: &crate::Builder) -> PathBuf {
        match &builder.settings.root {
            Some(root) => self.0.dir.join(root),
            None => self.0.dir.clone(),
        }
    }

    /// Returns the jobs and topics of the library and of the binaries.
    pub fn jobs(&self, builder: crate::Builder) -> Vec<StoredJob> {
        let builder = self.adopt(builder);
        let mut jobs = Vec::<StoredJob>::new();
        for root in self.crate_roots() {
            let mut tree = self.tree(&root, &builder);
            tree.crates = self.0.crates(tree.cfg.get_or_insert_default());
            tree.runtime = self.0.runtime_alias();
            tree.extern_types = builder.settings.options.externs.keys().cloned().collect();
            if tree.load_root(&root).is_none() {
                continue;
            }

            // Two crates may declare the same job. That of the first one counts.
            let mut found = crate::stored_jobs::read(tree, self.name(), &builder);
            found.retain(|job| {
                !jobs.iter().any(|known| known.kind == job.kind && known.is_topic == job.is_topic)
            });
            jobs.append(&mut found);
        }
        jobs
    }

    /// Returns an empty module tree that evaluates `#[cfg]` as an adopted builder does.
    pub fn tree(&self, crate_root: &Path, builder: &crate::Builder) -> Modules {
        let folder = crate_root.parent().unwrap_or(crate_root);
        let mut tree = Modules::new(Sources::new(&self.0.dir), folder);
        let mut cfg = builder.settings.checked_cfg().unwrap_or_default();
        // An option that the builder sets wins over one that the script prints.
        for option in self.0.constant_cfgs() {
            cfg.options.entry(option).or_insert(true);
        }
        tree.cfg = Some(cfg);
        tree
    }
}

/// Returns the path of a module, such as `["crate", "svc"]`.
pub fn module_path(modules: &Modules, module: ModuleId) -> &[String] {
    modules.path(module)
}

/// A type that a macro declares, as `extern_type` describes it.
#[derive(Debug)]
#[non_exhaustive]
pub struct GeneratedType<'a> {
    /// The path of its declaration.
    pub path: &'a str,
    /// Its JSON type, unless it can have several.
    pub kind: Option<&'static str>,
    /// The `format` of its schema.
    pub format: Option<&'a str>,
    /// Whether it has type parameters.
    pub is_generic: bool,
}

/// Lists the types of a service that macros declare.
pub fn generated_types(service: &Service) -> impl Iterator<Item = GeneratedType<'_>> {
    let types = service.generated_types.iter();
    types.map(|(path, MacroType { json, is_generic })| GeneratedType {
        path,
        kind: json.kind,
        format: json.format.as_deref(),
        is_generic: *is_generic,
    })
}

/// Whether a builder generates a server.
pub fn has_server(builder: &crate::Builder) -> bool {
    builder.settings.products.server
}

/// Makes a builder generate the client and nothing else, whatever its script has chosen.
pub fn only_client(builder: crate::Builder) -> crate::Builder {
    let mut builder = builder.client(true).server(false).mock(false).openapi(false).yaml(false);
    builder.settings.errors = None;
    builder.settings.typescript = None;
    builder
}

/// Returns the path of a builder's `.proto` file. An adopted builder never writes it.
pub fn proto_path(builder: &crate::Builder) -> Option<&Path> {
    builder.settings.proto.as_deref()
}

/// Removes the option `typescript` from a builder and returns its path.
pub fn take_typescript_path(builder: &mut crate::Builder) -> Option<PathBuf> {
    builder.settings.typescript.take()
}

/// Returns the path of a builder's `compatible_with`. An adopted builder never compares with it.
pub fn baseline_path(builder: &crate::Builder) -> Option<&Path> {
    builder.settings.compatible_with.as_deref()
}

/// Returns the TypeScript client of a service, for writing to `path`.
///
/// # Errors
/// The path isn't that of a TypeScript module, or the file exists and was not generated.
pub fn typescript(service: &Service, path: &Path) -> Result<String, crate::Error> {
    // Only the checks of the existing file are needed, not its text.
    crate::generate::typescript::previous(path)?;
    Ok(crate::emit::typescript::emit(service))
}

/// Returns a path to an item that is valid in the whole crate, or `None` for a private item.
pub fn item_path(modules: &mut Modules, item: ItemId) -> Option<String> {
    modules.reach(item)
}

/// Returns the OpenAPI document of a service as JSON, with its `#[hidden]` methods.
pub fn whole_document(service: &Service) -> String {
    let mut service = service.clone();
    for method in &mut service.methods {
        method.hidden = false;
    }
    crate::emit::document(&service, crate::OpenApiVersion::default())
}

/// Maps changes of the OpenAPI document to the source spans that caused them.
pub fn locate_changes(service: &Service, changes: &[Change]) -> Vec<Diagnostic> {
    crate::compat::diagnostics(service, changes, "")
}

/// Whether a compatible change deserves a warning.
pub fn is_risky(change: &Change) -> bool {
    change.is_risky
}

/// Returns the name of a function of the generated client, such as `discover`.
pub fn client_function(service: &Service, usual: &str) -> String {
    service.client_function(usual)
}

/// Returns the path of the principal that the methods of a service take, if any does.
pub fn principal(service: &Service) -> Option<&str> {
    service.methods.iter().find_map(Method::principal)
}

/// Returns an unused code for each status of a new error enum, as a Rust literal. Returns `None` if
/// the service has no envelope.
pub fn unused_codes<const N: usize>(service: &Service, statuses: [u16; N]) -> Option<[String; N]> {
    let mut unused = UnusedCodes::new(service, service.envelope.as_ref()?);
    Some(statuses.map(|status| unused.take(status).to_string()))
}

/// Whether a service's envelope has this code of success, and these keys of its code, its message
/// and its data.
pub fn has_envelope(
    service: &Service,
    success_code: &serde_json::Value,
    keys: (&str, Option<&str>, &str),
) -> bool {
    let Some(envelope) = &service.envelope else { return false };
    let (code_key, message_key, data_key) = keys;
    envelope.success_code.to_json() == *success_code
        && envelope.code_key == code_key
        && envelope.message_key.as_deref() == message_key
        && envelope.data_key == data_key
}

/// Returns the case of the parameters' names.
pub fn case(builder: &crate::Builder) -> crate::Case {
    builder.settings.options.case
}
