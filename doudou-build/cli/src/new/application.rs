//! The part of a new project that the sample, a database or a document supplies.

use std::collections::BTreeMap;

use super::names::Names;

/// File contents by relative path.
pub(super) type Files = BTreeMap<String, String>;

/// The part of a project that depends on its tables or its document.
#[derive(Default)]
pub(super) struct Application {
    pub(super) files: Files,
    /// Additional lines for `[dependencies]`.
    pub(super) dependencies: String,
    /// The features of doudou-rt for the database and the column types; empty without a database.
    pub(super) features: Vec<&'static str>,
    /// Additional lines for `[package.metadata.doudou]`.
    pub(super) metadata: String,
    /// Additional lines for `.env`.
    pub(super) settings: String,
    /// The lines of `main` that sync the tables.
    pub(super) sync: String,
    /// A paragraph for AGENTS.md, if the handlers aren't in the file of the implementation.
    pub(super) layout_note: String,
}

/// Returns the lines of `main` that call `Db::release`, for [`Application::sync`].
pub(super) fn sync_statement(names: &Names) -> String {
    let version = r#"let (name, version) = (env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));"#;
    format!("{version}\n    db.release({}::dao::TABLES, name, version).await?;", names.module)
}
