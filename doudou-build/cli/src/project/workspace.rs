//! Packages, as `cargo metadata` reports them.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use doudou_rt::Config;
use serde::Deserialize;

use crate::arguments::Selection;
use crate::origin::Origin;
use crate::outcome::{Context, Result, failure};
use crate::{files, output, tools};

#[derive(Deserialize)]
pub(crate) struct Workspace {
    #[serde(rename = "workspace_root")]
    pub(crate) root: PathBuf,
    pub(crate) target_directory: PathBuf,
    pub(crate) packages: Vec<Package>,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Package {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) edition: String,
    pub(crate) manifest_path: PathBuf,
    pub(crate) dependencies: Vec<Dependency>,
    pub(crate) targets: Vec<Target>,
    pub(super) description: Option<String>,
    pub(super) license: Option<String>,
    pub(super) homepage: Option<String>,
    pub(super) repository: Option<String>,
    default_run: Option<String>,
    features: BTreeMap<String, Vec<String>>,
    /// The member that the key `declarations` names.
    #[serde(skip)]
    pub(super) declarations: Option<Box<Self>>,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Dependency {
    pub(crate) name: String,
    pub(crate) rename: Option<String>,
    pub(crate) req: String,
    /// The kind of dependency: `dev`, `build`, or `None` for a normal one.
    pub(crate) kind: Option<String>,
    pub(crate) source: Option<String>,
    pub(crate) path: Option<PathBuf>,
    pub(crate) features: Vec<String>,
    pub(crate) uses_default_features: bool,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Target {
    pub(crate) name: String,
    pub(crate) src_path: PathBuf,
    kind: Vec<String>,
}

impl Workspace {
    /// Reads the workspace around the current folder. Nothing is downloaded or built.
    pub(crate) fn load() -> Result<Self> {
        let current = files::current_dir()?;
        if !current.ancestors().any(|dir| dir.join("Cargo.toml").is_file()) {
            return Err(failure!("there is no Cargo.toml in {} or above it", current.display())
                .help("change to the folder of a service, or create one: doudou new NAME"));
        }
        Self::read(None)
    }

    /// Reads the workspace whose root is a folder.
    pub(crate) fn at(root: &Path) -> Result<Self> {
        Self::read(Some(&root.join("Cargo.toml")))
    }

    fn read(manifest: Option<&Path>) -> Result<Self> {
        let mut command = Command::new("cargo");
        command.args(["metadata", "--no-deps", "--format-version", "1"]);
        if let Some(manifest) = manifest {
            command.arg("--manifest-path").arg(manifest);
        }
        let json = tools::capture(&mut command)?;
        let mut workspace: Self =
            serde_json::from_str(&json).context("invalid `cargo metadata`")?;
        workspace.packages.sort_by(|one, other| one.name.cmp(&other.name));
        workspace.attach_declarations()?;
        Ok(workspace)
    }

    /// Returns the packages with a binary that declare a service or have their own `.env`.
    pub(crate) fn services(&self) -> impl Iterator<Item = &Package> {
        self.packages.iter().filter(|package| {
            let uses = |name| package.doudou_crates().any(|dependency| dependency.name == name);
            package.targets_of("bin").next().is_some()
                && uses("doudou-rt")
                && (uses("doudou-build") || package.folder().join(".env").is_file())
        })
    }

    /// Returns the source of the doudou crates that the members use, if there is one.
    pub(crate) fn origin(&self) -> Option<Origin> {
        self.packages.iter().flat_map(Package::doudou_crates).find_map(Dependency::origin)
    }

    /// Returns the named package, else the one around the current folder, else the only service. A
    /// package of declarations stands for its service.
    pub(crate) fn select(&self, selection: &Selection) -> Result<&Package> {
        self.select_member(selection).map(|member| self.service_for(member))
    }

    fn select_member(&self, selection: &Selection) -> Result<&Package> {
        let names = output::list(self.packages.iter().map(|package| &package.name));
        let help = format!("choose one with -p: {names}");
        if let Some(name) = &selection.package {
            let named = self.packages.iter().find(|package| package.name == *name);
            return named.ok_or_else(|| failure!("there is no package `{name}`").help(help));
        }

        let current = files::current_dir()?;
        let around = self.packages.iter().filter(|package| current.starts_with(package.folder()));
        if let Some(innermost) = around.max_by_key(|package| package.folder()) {
            return Ok(innermost);
        }
        let services: Vec<&Package> = self.services().collect();
        match services[..] {
            [only] => Ok(only),
            _ => Err(failure!("the current folder is not in a package").help(help)),
        }
    }
}

impl Package {
    pub(crate) fn folder(&self) -> &Path {
        self.manifest_path.parent().unwrap_or(&self.manifest_path)
    }

    /// Returns the targets of a kind: `lib`, `bin` or `custom-build`.
    pub(crate) fn targets_of(&self, kind: &str) -> impl Iterator<Item = &Target> {
        self.targets
            .iter()
            .filter(move |target| target.kind.iter().any(|candidate| candidate.ends_with(kind)))
    }

    /// Returns the dependencies on doudou of this package and of its declarations.
    pub(crate) fn doudou_crates(&self) -> impl Iterator<Item = &Dependency> {
        let names =
            ["doudou-rt", "doudou-build", "doudou-ddl", "doudou-ddl-codegen", "doudou-registries"];
        let inherited = self.declarations.iter().flat_map(|package| &package.dependencies);
        self.dependencies
            .iter()
            .chain(inherited)
            .filter(move |dependency| names.contains(&&*dependency.name))
    }

    /// Returns the name of the binary to run.
    pub(crate) fn binary(&self, requested: Option<&str>) -> Result<&str> {
        let names: Vec<&str> = self.targets_of("bin").map(|target| &*target.name).collect();
        if names.is_empty() {
            return Err(failure!("{} has no binary", self.name).help("add src/main.rs"));
        }
        let wanted = match requested.or(self.default_run.as_deref()) {
            Some(name) => name,
            None if names.len() == 1 => names[0],
            None => self.name.as_str(),
        };
        names.iter().copied().find(|name| *name == wanted).ok_or_else(|| {
            failure!("{} has no binary `{wanted}`", self.name)
                .help(format!("choose one with --bin or `default-run`: {}", names.join(", ")))
        })
    }

    /// Returns the default features of this package and of its declarations.
    pub(super) fn default_features(&self) -> BTreeSet<&str> {
        let mut features = self.features_with([]);
        features.extend(self.declarations().features_with([]));
        features
    }

    /// Returns the default features, the named ones, and those that they imply.
    pub(crate) fn features_with<'a>(
        &'a self,
        named: impl IntoIterator<Item = &'a str>,
    ) -> BTreeSet<&'a str> {
        let mut enabled = BTreeSet::new();
        let mut pending: Vec<_> = named.into_iter().chain(["default"]).collect();
        while let Some(name) = pending.pop() {
            if let Some(implied) = self.features.get(name)
                && enabled.insert(name)
            {
                pending.extend(implied.iter().filter_map(|feature| feature.split('/').next()));
            }
        }
        enabled
    }

    /// Reads the settings that the service sees when it starts in its folder.
    pub(crate) fn settings(&self) -> Result<Config> {
        self.in_folder(Config::from_env)?.context(&self.name)
    }

    /// Calls a function of the runtime that reads the `.env` files of the current folder.
    pub(crate) fn in_folder<T>(&self, read: impl FnOnce() -> T) -> Result<T> {
        let enter = |dir: &Path| env::set_current_dir(dir).context(dir.display());
        let previous = files::current_dir()?;
        enter(self.folder())?;
        let value = read();
        enter(&previous)?;
        Ok(value)
    }
}

impl Dependency {
    /// Returns the name by which Rust code refers to the crate.
    pub(crate) fn identifier(&self) -> String {
        self.rename.as_ref().unwrap_or(&self.name).replace('-', "_")
    }

    /// Returns the source of a doudou crate.
    pub(crate) fn origin(&self) -> Option<Origin> {
        match &self.path {
            Some(path) => Origin::above(path),
            None => Origin::of_source_id(self.source.as_ref()?),
        }
    }
}
