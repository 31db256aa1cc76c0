//! The `cfg` options with which the tables of a package are read.

use std::env::consts::{ARCH, FAMILY, OS};
use std::path::Path;

use super::Manifest;
use crate::parse::cfg::{self, Cfg, Features};
use crate::parse::modules::Modules;

impl Modules {
    /// Evaluates conditions as the build of the package in `dir` does. Outside a build script, that
    /// is a build for this machine with the default features.
    pub fn configure_for_tables(&mut self, dir: &Path) {
        let manifest = Manifest::read(dir);
        let is_set = |name: &str| std::env::var_os(name).is_some();
        let mut cfg = Cfg { for_tables: true, ..Cfg::default() };
        let mut options = manifest.constant_cfgs();

        let has_target = is_set("CARGO_CFG_TARGET_ARCH");
        if !has_target {
            for (key, value) in [("arch", ARCH), ("family", FAMILY), ("os", OS)] {
                options.push(format!("target_{key} = {value:?}"));
            }
            // The family is also an option of its own, as in `cfg(unix)`.
            options.push(FAMILY.to_owned());
        }

        let is_build_script = has_target && is_set("OUT_DIR");
        if !is_build_script {
            cfg.features = Features::Variables;
            for feature in manifest.default_features() {
                // The user may set cargo's variable of a feature to 1 or 0, which then decides.
                if !is_set(&cfg::variable("FEATURE", feature)) {
                    options.push(cfg::feature(feature));
                }
            }
        }

        cfg.options = options.into_iter().map(|option| (option, true)).collect();
        self.cfg = Some(cfg);
    }
}
