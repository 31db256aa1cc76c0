//! Finds the path dependencies of a package, and the features that it enables in them.
//!
//! Cargo tells a build script neither. Another package of the same build may enable further features,
//! so those count as unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::{Manifest, passed_to};
use crate::parse::cfg::{self, Cfg, Features};
use crate::parse::modules::{Crates, LocalCrate};

/// Crates whose types the service language knows. Their source is never read.
const KNOWN: &str = "bigdecimal bytes chrono doudou_db doudou_ddl doudou_rt garde rust_decimal serde \
                     serde_json time serde_with url uuid";

/// The entries of one dependency in a manifest, with those that it inherits.
#[derive(Default)]
struct Dependency {
    /// The value of `package`.
    renamed: Option<String>,
    /// The canonical folder of a path dependency.
    dir: Option<PathBuf>,
    features: Vec<String>,
    /// Whether any of its entries leaves the default features on.
    has_default_features: bool,
    is_optional: bool,
}

/// The dependencies of a package by their keys.
type Dependencies = BTreeMap<String, Dependency>;

/// A path dependency.
struct Package {
    /// The name in the module tree.
    name: String,
    manifest: Manifest,
    dependencies: Dependencies,
}

/// The direct and indirect path dependencies, by their canonical folders.
type Packages = BTreeMap<PathBuf, Package>;

/// The key of the service's own package in a map whose other keys are folders of path dependencies.
const OWN_PACKAGE: PathBuf = PathBuf::new();

impl Manifest {
    /// Returns the dependencies of this package when it is built with `cfg`.
    pub(crate) fn crates(&self, cfg: &Cfg) -> Crates {
        let mut direct = self.read_dependencies("dev-dependencies", cfg);
        direct.append(&mut self.read_dependencies("dependencies", cfg));
        let packages = read_packages(&direct, cfg);
        let features = self.enabled_features(&direct, &packages, cfg);

        let mut crates = Crates::default();
        for (key, dependency) in &direct {
            let package_name = dependency.package_name(key);
            let known_as = if is_known(&package_name) { Some(package_name) } else { None };
            let manifest = dependency.package(&packages).map(|package| &package.manifest);
            crates.direct.insert(dependency.name_in_code(key, manifest), known_as);
        }
        for (dir, package) in &packages {
            let local = LocalCrate {
                root: package.manifest.library(),
                cfg: package.cfg(features.get(dir), cfg),
                names: package.names_in_tree(&direct, &packages),
                has_script: package.manifest.script().is_file(),
            };
            crates.local.insert(package.name.clone(), local);
            crates.manifests.extend(package.manifest.files.iter().cloned());
        }
        crates
    }

    /// Whether the package in the folder `dir` is a path dependency of this one.
    pub(crate) fn depends_on_folder(&self, dir: &Path) -> bool {
        let Ok(dir) = dir.canonicalize() else { return false };
        let direct = self.read_dependencies("dependencies", &Cfg::default());
        direct.values().any(|dependency| dependency.dir.as_ref() == Some(&dir))
    }

    /// Whether this package leaves the runtime's feature `garde` off. Another one may enable it.
    pub(crate) fn omits_garde(&self, cfg: &Cfg) -> bool {
        let direct = self.read_dependencies("dependencies", cfg);
        let found = direct.iter().find(|(key, entry)| entry.package_name(key) == "doudou_rt");
        let Some((key, runtime)) = found else { return false };
        // `garde` is one of the runtime's default features.
        if runtime.has_default_features {
            return false;
        }

        let packages = read_packages(&direct, cfg);
        let own_features =
            self.enabled_features(&direct, &packages, cfg).remove(&OWN_PACKAGE).unwrap_or_default();
        let enables_garde = |feature: &str| feature == "garde" || feature == "default";
        let is_passed =
            own_features.iter().filter_map(|entry| passed_to(key, entry)).any(enables_garde);
        let is_listed = runtime.features.iter().any(|feature| enables_garde(feature));
        !is_passed && !is_listed
    }

    /// Reads a table of dependencies, such as `dev-dependencies`, together with the tables of that
    /// name for the current target.
    fn read_dependencies(&self, table: &str, cfg: &Cfg) -> Dependencies {
        // Each of these is the full key of one declaration, and ends with the dependency's key.
        let mut declarations = BTreeSet::new();
        for (full_key, _) in &self.entries {
            match &full_key[..] {
                [first, _key, ..] if first == table => {
                    declarations.insert(&full_key[..2]);
                }
                [first, target, kind, _key, ..]
                    if first == "target" && kind == table && is_current_target(target, cfg) =>
                {
                    declarations.insert(&full_key[..4]);
                }
                _ => {}
            }
        }

        let mut dependencies = Dependencies::new();
        for declaration in declarations {
            let segments: Vec<&str> = declaration.iter().map(String::as_str).collect();
            let key = segments[segments.len() - 1];
            let dependency = dependencies.entry(key.to_owned()).or_default();
            self.apply_declaration(&segments, key, dependency);
        }
        dependencies
    }

    /// Adds the settings of one declaration to the dependency `key`, which several targets may
    /// declare. `declaration` is its full key, such as `["dependencies", "url"]`.
    fn apply_declaration(&self, declaration: &[&str], key: &str, dependency: &mut Dependency) {
        // With `workspace = true`, the workspace defines the package, and its path is relative to
        // the workspace's manifest.
        let is_inherited = !self.setting(declaration, "workspace").is_empty();
        let in_workspace = ["workspace", "dependencies", key];
        let definition = if is_inherited { &in_workspace[..] } else { declaration };
        let defining_file = if is_inherited { self.files.last() } else { self.files.first() };

        dependency.renamed = self.setting(definition, "package").pop();
        dependency.is_optional = self.setting(declaration, "optional") == ["true"];
        // A package can turn on the default features that its workspace turns off, but not the reverse.
        dependency.has_default_features |= self.default_features_setting(definition) != ["false"]
            || self.default_features_setting(declaration) == ["true"];
        dependency.features.extend(self.setting(definition, "features"));
        dependency.features.extend(self.setting(declaration, "features"));

        dependency.dir = None;
        if !is_known(&dependency.package_name(key))
            && let Some(path) = self.setting(definition, "path").pop()
            && let Some(base) = defining_file.and_then(|file| file.parent())
        {
            dependency.dir = base.join(path).canonicalize().ok();
        }
    }

    /// Returns the values of one setting in the declaration of a dependency; none if it is absent.
    fn setting(&self, declaration: &[&str], name: &str) -> Vec<String> {
        let key = [declaration, &[name]].concat();
        self.values(&key).map(str::to_owned).collect()
    }

    /// Returns the setting `default-features` of a declaration, in either of its spellings.
    fn default_features_setting(&self, declaration: &[&str]) -> Vec<String> {
        let mut values = self.setting(declaration, "default-features");
        values.extend(self.setting(declaration, "default_features"));
        values
    }

    /// Returns the entries of feature lists that apply to each package, such as `std` or `dep:url`.
    /// The keys are those of `packages`, and [`OWN_PACKAGE`].
    fn enabled_features(
        &self,
        direct: &Dependencies,
        packages: &Packages,
        cfg: &Cfg,
    ) -> BTreeMap<PathBuf, BTreeSet<String>> {
        let mut enabled = BTreeMap::<PathBuf, BTreeSet<String>>::new();
        let mut pending = vec![(OWN_PACKAGE, self.own_features(direct, cfg))];
        while let Some((dir, requested)) = pending.pop() {
            // A package is visited again only if it gains a feature, which also ends cycles.
            if let Some(known) = enabled.get(&dir)
                && requested.iter().all(|name| known.contains(name))
            {
                continue;
            }

            let (manifest, dependencies) = match packages.get(&dir) {
                Some(package) => (&package.manifest, &package.dependencies),
                None => (self, direct),
            };
            let features = enabled.entry(dir).or_default();
            manifest.enable(requested, dependencies, features);

            for (key, dependency) in dependencies {
                if let Some(dependency_dir) = &dependency.dir
                    && dependency.is_used(key, features)
                {
                    pending.push((
                        dependency_dir.clone(),
                        dependency.requested_features(key, features),
                    ));
                }
            }
        }
        enabled
    }

    /// Lists the features of this package that are on in `cfg`. The key of an optional dependency
    /// can be a feature too.
    fn own_features(&self, direct: &Dependencies, cfg: &Cfg) -> Vec<String> {
        let declared = self.entries.iter().filter_map(|(key, _)| match &key[..] {
            [table, name, ..] if table == "features" => Some(name),
            _ => None,
        });
        let candidates = declared.chain(direct.keys());
        candidates.filter(|name| cfg.holds(&cfg::feature(name))).cloned().collect()
    }

    /// Adds the features in `pending` to `enabled`, with all entries that they imply in this manifest.
    fn enable(
        &self,
        mut pending: Vec<String>,
        dependencies: &Dependencies,
        enabled: &mut BTreeSet<String>,
    ) {
        while let Some(name) = pending.pop() {
            if !enabled.insert(name.clone()) {
                continue;
            }
            pending.extend(self.values(&["features", &name]).map(str::to_owned));
            // `url/serde` also enables the optional dependency `url`, unlike `url?/serde`.
            if let Some((key, _)) = name.split_once('/')
                && dependencies.get(key).is_some_and(|dependency| dependency.is_optional)
            {
                pending.push(key.to_owned());
            }
        }
    }
}

impl Dependency {
    /// Returns the name of the package as an identifier. `key` is that of this dependency.
    fn package_name(&self, key: &str) -> String {
        self.renamed.as_deref().unwrap_or(key).replace('-', "_")
    }

    /// Returns the name in the code of the depending crate. `manifest` is that of the dependency.
    fn name_in_code(&self, key: &str, manifest: Option<&Manifest>) -> String {
        // The key of a renamed dependency also replaces the name in its `[lib]`.
        if self.renamed.is_none()
            && let Some(manifest) = manifest
            && let Some(library) = manifest.values(&["lib", "name"]).next()
        {
            return library.replace('-', "_");
        }
        key.replace('-', "_")
    }

    /// Returns the package of a path dependency whose source is read.
    fn package<'p>(&self, packages: &'p Packages) -> Option<&'p Package> {
        packages.get(self.dir.as_ref()?)
    }

    /// Whether a package with these `features` has this dependency, whose key is `key`.
    fn is_used(&self, key: &str, features: &BTreeSet<String>) -> bool {
        !self.is_optional || features.contains(key) || features.contains(&format!("dep:{key}"))
    }

    /// Lists the features that a package with these `features` enables in this dependency.
    fn requested_features(&self, key: &str, features: &BTreeSet<String>) -> Vec<String> {
        let passed = features.iter().filter_map(|entry| passed_to(key, entry));
        let mut requested: Vec<String> = passed.map(str::to_owned).collect();
        if self.has_default_features {
            requested.push("default".to_owned());
        }
        requested.extend_from_slice(&self.features);
        requested
    }
}

impl Package {
    /// Returns the options with which this package's source is read: its enabled `features`, the
    /// options that its build script always sets, and those of the service's package, which win.
    fn cfg(&self, features: Option<&BTreeSet<String>>, service_cfg: &Cfg) -> Cfg {
        let name = self.manifest.name().unwrap_or_default();
        let mut options = BTreeMap::new();
        for feature in features.into_iter().flatten() {
            options.insert(cfg::feature(&format!("{name}/{feature}")), true);
        }
        for option in self.manifest.constant_cfgs() {
            options.insert(option, true);
        }
        options.extend(service_cfg.options.clone());
        Cfg { options, features: Features::Dependency(name.into()), for_tables: false }
    }

    /// Maps the names that this package's code uses for its dependencies to their names in the
    /// module tree. `direct` are the dependencies of the service's package.
    fn names_in_tree(
        &self,
        direct: &Dependencies,
        packages: &Packages,
    ) -> BTreeMap<String, String> {
        let mut names = BTreeMap::new();
        for (key, dependency) in &self.dependencies {
            let package = dependency.package(packages);
            let in_code = dependency.name_in_code(key, package.map(|package| &package.manifest));
            let in_tree = match package {
                Some(package) => package.name.clone(),
                None => name_for_service(dependency.package_name(key), direct),
            };
            names.insert(in_code, in_tree);
        }
        names
    }
}

/// Returns the name that the service's package gives to a package, or `package_name` if it doesn't
/// depend on that directly.
fn name_for_service(package_name: String, direct: &Dependencies) -> String {
    for (key, dependency) in direct {
        if dependency.package_name(key) == package_name {
            return key.replace('-', "_");
        }
    }
    package_name
}

/// Whether the key of a `[target.…]` table, a `cfg(…)` or a target triple, applies to this build.
fn is_current_target(target: &str, cfg: &Cfg) -> bool {
    match target.strip_prefix("cfg") {
        // `cfg(unix)` is no predicate itself, but `all(unix)` is.
        Some(parenthesized) => cfg.holds(&format!("all{parenthesized}")),
        None => std::env::var("TARGET").is_ok_and(|triple| triple == target),
    }
}

/// Whether a crate is one of [`KNOWN`].
fn is_known(name: &str) -> bool {
    KNOWN.split(' ').any(|known| known == name)
}

/// Reads the direct and indirect path dependencies.
fn read_packages(direct: &Dependencies, cfg: &Cfg) -> Packages {
    let mut packages = Packages::new();
    let mut taken_names: BTreeSet<_> = direct.keys().map(|key| key.replace('-', "_")).collect();
    let mut pending: Vec<_> = direct.values().filter_map(|entry| entry.dir.clone()).collect();
    while let Some(dir) = pending.pop() {
        if packages.contains_key(&dir) {
            continue;
        }

        let manifest = Manifest::read(&dir);
        let name = match direct.iter().find(|(_, entry)| entry.dir.as_ref() == Some(&dir)) {
            Some((key, dependency)) => dependency.name_in_code(key, Some(&manifest)),
            // The service's package has no name for an indirect dependency, so it gets a free one.
            None => {
                let package_name = manifest.name().unwrap_or("_").replace('-', "_");
                crate::model::names::unique(&package_name, &mut taken_names)
            }
        };

        let dependencies = manifest.read_dependencies("dependencies", cfg);
        pending.extend(dependencies.values().filter_map(|entry| entry.dir.clone()));
        packages.insert(dir, Package { name, manifest, dependencies });
    }
    packages
}
