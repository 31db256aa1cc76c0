//! Fits generated code to the dependencies of its package.

use std::path::Path;

use super::update::FileEdit;
use crate::parse::depends_on;

/// The crates of column types, each with the arguments of `cargo add`.
const CRATES: [(&str, &str); 5] = [
    ("bigdecimal", "bigdecimal doudou-rt --features bigdecimal/serde,doudou-rt/bigdecimal"),
    ("chrono", "chrono --features serde"),
    ("rust_decimal", "rust_decimal"),
    ("serde_json", "serde_json"),
    ("uuid", "uuid --features serde"),
];

/// The derives of generated types, beside `Table` and those of the standard library.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Derives {
    /// `FromRow` and `Type`.
    #[default]
    Sqlx,
    /// Only what the data layer needs.
    DataLayer,
}

impl Derives {
    /// Returns the derives for a file or folder. A service without sqlx couldn't compile sqlx's.
    pub(super) fn of(path: &Path) -> Self {
        let lacks_sqlx = depends_on(path, "doudou-rt") && !depends_on(path, "sqlx");
        if lacks_sqlx { Self::DataLayer } else { Self::Sqlx }
    }

    /// Returns the derive that allows `#[sqlx(…)]` on an enum.
    pub(super) fn of_enum(self) -> &'static str {
        match self {
            Self::Sqlx => "sqlx::Type",
            Self::DataLayer => "doudou_rt::db::Value",
        }
    }
}

/// Adds a note for each crate that the edits begin to use, and that the service doesn't depend on.
pub(super) fn note_missing_crates(domain: &Path, edits: &mut [FileEdit]) {
    if !depends_on(domain, "doudou-rt") {
        return;
    }
    for (name, arguments) in CRATES {
        let path = format!("{name}::");
        let begins_to_use = |edit: &&mut FileEdit| {
            edit.after.contains(&path) && !edit.before.as_ref().is_some_and(|it| it.contains(&path))
        };
        if let Some(edit) = edits.iter_mut().find(begins_to_use)
            && !depends_on(domain, name)
        {
            edit.changes.push(format!("! crate `{name}` is missing: run `cargo add {arguments}`"));
        }
    }
}
