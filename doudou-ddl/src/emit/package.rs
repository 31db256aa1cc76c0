//! Fits generated code to the dependencies of its package.

use std::path::Path;

use doudou_build::syntax::service_of;
use doudou_build::tooling::OtherPackage;

use super::update::FileEdit;
use crate::parse::{depends_on, manifest_path, runtime_name};

/// The crates of column types, each with the arguments of `cargo add`.
const CRATES: [(&str, &str); 5] = [
    ("bigdecimal", "bigdecimal doudou-rt --features bigdecimal/serde,doudou-rt/bigdecimal"),
    ("chrono", "chrono --features serde"),
    ("rust_decimal", "rust_decimal"),
    ("serde_json", "serde_json"),
    ("uuid", "uuid --features serde"),
];

/// The derives of generated types, beside `Table` and those of the standard library.
#[derive(Debug, Default)]
pub(super) struct Derives {
    /// Whether the package lacks sqlx. Types then derive what the ORM needs, instead of `FromRow` and
    /// `Type`.
    pub(super) lacks_sqlx: bool,
    /// The package's name for doudou-rt, if it depends on that.
    runtime: Option<String>,
}

impl Derives {
    /// Returns the derives for a file or folder. A service without sqlx couldn't compile sqlx's.
    pub(super) fn of(path: &Path) -> Self {
        let runtime = runtime_name(path);
        Self { lacks_sqlx: runtime.is_some() && !depends_on(path, "sqlx"), runtime }
    }

    /// Returns the crate that exports `Table`.
    pub(super) fn runtime(&self) -> &str {
        self.runtime.as_deref().unwrap_or("doudou_rt")
    }

    /// Returns the derive that allows `#[sqlx(…)]` on an enum.
    pub(super) fn of_enum(&self) -> String {
        if self.lacks_sqlx { format!("{}::db::Value", self.runtime()) } else { "sqlx::Type".into() }
    }
}

/// Adds a note for each crate that the edits begin to use, and that the service doesn't depend on.
pub(super) fn note_missing_crates(domain: &Path, edits: &mut [FileEdit]) {
    if !depends_on(domain, "doudou-rt") {
        return;
    }
    let selection = package_option(domain).unwrap_or_default();
    for (name, arguments) in CRATES {
        let path = format!("{name}::");
        let begins_to_use = |edit: &&mut FileEdit| {
            edit.after.contains(&path)
                && !edit.before.as_ref().is_some_and(|before| before.contains(&path))
        };
        if let Some(edit) = edits.iter_mut().find(begins_to_use)
            && !depends_on(domain, name)
        {
            edit.changes.push(format!(
                "! crate `{name}` is missing: run `cargo add {selection}{arguments}`"
            ));
        }
    }
}

/// Returns cargo's option `-p` if the domain is in a service's package of declarations. The user
/// works in the folder of the service, where `cargo add` would change the wrong package.
fn package_option(domain: &Path) -> Option<String> {
    let manifest = manifest_path(domain);
    let folder = manifest.parent()?;
    service_of(folder)?;
    Some(format!("-p {} ", OtherPackage::read(folder)?.name()))
}
