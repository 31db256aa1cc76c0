//! Finds the path dependencies of a package, and the features that it enables in them.
//!
//! Cargo tells a build script neither. Another package of the same build may enable further features,
//! so those count as unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::Manifest;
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
    has_default: bool,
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

impl Manifest {
    /// Returns the dependencies of this package when it is built with `cfg`.
    pub(crate) fn crates(&self, cfg: &Cfg) -> Crates {
        let mut own = self.table("dev-dependencies", cfg);
        own.append(&mut self.table("dependencies", cfg));
        let packages = packages(&own, cfg);
        let features = self.enabled_features(&own, &packages, cfg);
        let local = |dependency: &Dependency| packages.get(dependency.dir.as_ref()?);
        let name_in_tree = |key: &str, dependency: &Dependency| {
            let original = dependency.original(key);
            let shared = own.iter().find(|(key, other)| other.original(key) == original);
            let name = shared.map_or(original, |(key, _)| key.replace('-', "_"));
            local(dependency).map_or(name, |package| package.name.clone())
        };
        let mut crates = Crates::default();
        for (key, dependency) in &own {
            let original = Some(dependency.original(key)).filter(|name| is_known(name));
            crates.direct.insert(
                dependency.name(key, local(dependency).map(|package| &package.manifest)),
                original,
            );
        }
        for (dir, Package { name, manifest, dependencies }) in &packages {
            let package = manifest.name().unwrap_or_default();
            let enabled = features.get(dir).into_iter().flatten();
            let enabled = enabled.map(|feature| cfg::feature(&format!("{package}/{feature}")));
            let options = enabled.chain(manifest.constant_cfgs()).map(|option| (option, true));
            let options = options.chain(cfg.options.clone()).collect();
            let names = dependencies.iter().map(|(key, dependency)| {
                let manifest = local(dependency).map(|package| &package.manifest);
                (dependency.name(key, manifest), name_in_tree(key, dependency))
            });
            crates.manifests.extend(manifest.files.iter().cloned());
            let cfg =
                Cfg { options, features: Features::Dependency(package.into()), for_tables: false };
            let has_script = manifest.script().is_file();
            let local =
                LocalCrate { root: manifest.library(), cfg, names: names.collect(), has_script };
            crates.local.insert(name.clone(), local);
        }
        crates
    }

    /// Whether this package leaves the runtime's feature `garde` off. Another one may enable it.
    pub(crate) fn omits_garde(&self, cfg: &Cfg) -> bool {
        let own = self.table("dependencies", cfg);
        let runtime = own.iter().find(|(key, entry)| entry.original(key) == "doudou_rt");
        let Some((key, runtime)) = runtime.filter(|(_, entry)| !entry.has_default) else {
            return false;
        };
        let enabled = self.enabled_features(&own, &packages(&own, cfg), cfg);
        let passed = enabled
            .get(&PathBuf::new())
            .into_iter()
            .flatten()
            .filter_map(|name| passed_to(key, name));
        let mut features = passed.chain(runtime.features.iter().map(String::as_str));
        !features.any(|name| name == "garde" || name == "default")
    }

    /// Reads a table of dependencies, with those of the target.
    fn table(&self, table: &str, cfg: &Cfg) -> Dependencies {
        let is_target = |target: &str| match target.strip_prefix("cfg") {
            Some(predicate) => cfg.holds(&format!("all{predicate}")),
            None => std::env::var("TARGET").is_ok_and(|own| own == target),
        };
        let entries = self.entries.iter().filter_map(|(key, _)| match &key[..] {
            [first, _, ..] if first == table => Some(&key[..2]),
            [first, target, kind, _, ..]
                if first == "target" && kind == table && is_target(target) =>
            {
                Some(&key[..4])
            }
            _ => None,
        });
        let mut all = Dependencies::new();
        for entry in entries.collect::<BTreeSet<_>>() {
            let own: Vec<&str> = entry.iter().map(String::as_str).collect();
            let key = own[own.len() - 1];
            let field = |entry: &[&str], name| {
                self.values(&[entry, &[name]].concat()).map(str::to_owned).collect::<Vec<_>>()
            };
            let (source, file) = if field(&own, "workspace").is_empty() {
                (own.clone(), self.files.first())
            } else {
                (vec!["workspace", "dependencies", key], self.files.last())
            };
            let default = |entry| {
                [field(entry, "default-features"), field(entry, "default_features")].concat()
            };
            let dependency = all.entry(key.to_owned()).or_default();
            dependency.renamed = field(&source, "package").pop();
            dependency.is_optional = field(&own, "optional") == ["true"];
            dependency.has_default |= default(&source) != ["false"] || default(&own) == ["true"];
            dependency
                .features
                .extend([field(&source, "features"), field(&own, "features")].concat());
            let path =
                field(&source, "path").pop().filter(|_| !is_known(&dependency.original(key)));
            dependency.dir = path.and_then(|path| file?.parent()?.join(path).canonicalize().ok());
        }
        all
    }

    /// Returns the entries of feature lists that apply to each package, such as `std` or `dep:url`.
    fn enabled_features(
        &self,
        own: &Dependencies,
        packages: &BTreeMap<PathBuf, Package>,
        cfg: &Cfg,
    ) -> BTreeMap<PathBuf, BTreeSet<String>> {
        let declared =
            self.entries.iter().filter_map(|(key, _)| key.get(1).filter(|_| key[0] == "features"));
        let first = declared.chain(own.keys()).filter(|name| cfg.holds(&cfg::feature(name)));
        let mut enabled = BTreeMap::<_, BTreeSet<String>>::new();
        let mut pending = vec![(PathBuf::new(), first.cloned().collect::<Vec<_>>())];
        while let Some((dir, mut added)) = pending.pop() {
            if enabled.get(&dir).is_some_and(|known| added.iter().all(|name| known.contains(name)))
            {
                continue;
            }
            let (manifest, dependencies) = packages
                .get(&dir)
                .map_or((self, own), |package| (&package.manifest, &package.dependencies));
            let features = enabled.entry(dir).or_default();
            while let Some(name) = added.pop() {
                if features.insert(name.clone()) {
                    added.extend(manifest.values(&["features", &name]).map(str::to_owned));
                    // `url/serde` also enables the optional dependency `url`, unlike `url?/serde`.
                    let key = name.split_once('/').map(|(key, _)| key.to_owned());
                    added.extend(key.filter(|key| {
                        dependencies.get(key).is_some_and(|entry| entry.is_optional)
                    }));
                }
            }
            for (key, dependency) in dependencies {
                let is_used = !dependency.is_optional
                    || features.contains(key)
                    || features.contains(&format!("dep:{key}"));
                let Some(dir) = dependency.dir.clone().filter(|_| is_used) else { continue };
                let passed = features.iter().filter_map(|name| passed_to(key, name));
                let passed =
                    passed.chain(dependency.has_default.then_some("default")).map(str::to_owned);
                pending.push((dir, passed.chain(dependency.features.clone()).collect()));
            }
        }
        enabled
    }
}

impl Dependency {
    /// Returns the name of the package as an identifier.
    fn original(&self, key: &str) -> String {
        self.renamed.as_deref().unwrap_or(key).replace('-', "_")
    }

    /// Returns the name in the code of the depending crate. `manifest` is that of the dependency.
    fn name(&self, key: &str, manifest: Option<&Manifest>) -> String {
        let library = manifest.and_then(|manifest| manifest.values(&["lib", "name"]).next());
        library.filter(|_| self.renamed.is_none()).unwrap_or(key).replace('-', "_")
    }
}

/// Returns the feature that an entry such as `url?/serde` enables in the dependency `key`.
fn passed_to<'a>(key: &str, entry: &'a str) -> Option<&'a str> {
    entry.strip_prefix(key)?.trim_start_matches('?').strip_prefix('/')
}

fn is_known(name: &str) -> bool {
    KNOWN.split(' ').any(|known| known == name)
}

/// Reads the direct and indirect path dependencies, by their folders.
fn packages(own: &Dependencies, cfg: &Cfg) -> BTreeMap<PathBuf, Package> {
    let mut packages = BTreeMap::new();
    let mut taken: BTreeSet<_> = own.keys().map(|key| key.replace('-', "_")).collect();
    let mut pending: Vec<_> = own.values().filter_map(|entry| entry.dir.clone()).collect();
    while let Some(dir) = pending.pop() {
        if packages.contains_key(&dir) {
            continue;
        }
        let manifest = Manifest::read(&dir);
        let name = match own.iter().find(|(_, entry)| entry.dir.as_ref() == Some(&dir)) {
            Some((key, direct)) => direct.name(key, Some(&manifest)),
            None => crate::model::names::unique(
                &manifest.name().unwrap_or("_").replace('-', "_"),
                &mut taken,
            ),
        };
        let dependencies = manifest.table("dependencies", cfg);
        pending.extend(dependencies.values().filter_map(|entry| entry.dir.clone()));
        packages.insert(dir, Package { name, manifest, dependencies });
    }
    packages
}
