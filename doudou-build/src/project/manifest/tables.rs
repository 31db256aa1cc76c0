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
            let target = [("arch", ARCH), ("family", FAMILY), ("os", OS)];
            options.extend(target.map(|(key, value)| format!("target_{key} = {value:?}")));
            options.extend([FAMILY.to_owned()]);
        }
        if !(has_target && is_set("OUT_DIR")) {
            cfg.features = Features::Variables;
            let defaults = manifest.default_features().into_iter();
            options.extend(
                defaults.filter(|name| !is_set(&cfg::variable("FEATURE", name))).map(cfg::feature),
            );
        }
        cfg.options = options.into_iter().map(|option| (option, true)).collect();
        self.cfg = Some(cfg);
    }
}
