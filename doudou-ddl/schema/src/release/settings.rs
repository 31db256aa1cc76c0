//! The settings of a sync, which a service or the command chooses, and the questions that they
//! answer.

use std::collections::BTreeSet;

use doudou_connect::Replicas;

use super::Release;
use super::model::usage::former_names;
use crate::naming::{Naming, TableKey};

/// The settings of a [`Release`]. Write the fields that matter, and `..Settings::default()`.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Whether the sync changes the tables, only compares them, or skips both. Default: it changes
    /// them.
    pub mode: Mode,
    /// Whether to migrate without waiting for other running versions. External readers still count.
    pub ignores_versions: bool,
    /// Whether to ignore unmanaged triggers, views and routines whose only known dependency on a
    /// column is that their SQL text contains its name.
    pub ignores_mentions: bool,
    /// Whether this sync may remove the old name of a renamed table or column once no version needs
    /// it. `doudou ddl sync` and a program in development always may.
    pub finishes_renames: bool,
    /// The largest table, in rows, on which a statement that blocks writes may run. Default: no
    /// limit.
    pub blocking_rows: Option<u64>,
    /// The read replicas to watch: a backfill pauses while one of them lags. Default: none.
    pub replicas: Replicas,
    /// The objects that may be dropped without the permission for all drops, each as its
    /// [path](crate::plan::Change::path). The table's prefix may be left out.
    pub allowed_drops: Vec<String>,
    /// Whether the caller creates the records after this sync. As with existing records, a default
    /// name then doesn't prove that a struct has made an object.
    pub begins_records: bool,
    /// The patterns of the tables that another program owns. They are compared, but never changed.
    pub external_tables: Vec<String>,
    /// The service's table prefix, if this sync lacks it. Its tables are not taken for renamed ones.
    pub unused_prefix: Option<String>,
    /// Whether the plan is only for review, so that another account may check and apply it.
    pub is_review: bool,
    /// The columns whose field is an enum with a `repr`, as pairs of full table name and column name.
    pub numbered_enums: BTreeSet<(String, String)>,
}

/// The extent of a sync: migrate, only compare, or neither.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mode {
    /// Compares the tables with the structs, and migrates them.
    #[default]
    Apply,
    /// Compares the tables with the structs, but doesn't change them.
    Check,
    /// Neither compares nor changes the tables. Only the version records are read.
    Off,
}

impl Release {
    /// Replaces the default settings.
    #[must_use]
    pub fn with_settings(self, settings: Settings) -> Self {
        Self { settings, ..self }
    }

    /// Returns the settings. The mode is lowered to a check if the sync must not change tables.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Keeps a sync that would change the tables from doing so.
    pub(crate) fn only_check(&mut self) {
        if self.settings.mode == Mode::Apply {
            self.settings.mode = Mode::Check;
        }
    }

    /// See [`Settings::finishes_renames`].
    pub(crate) fn finishes_renames(&self) -> bool {
        self.settings.finishes_renames || self.finishes_renames_by_default
    }

    /// Whether another program owns a table, also one that its struct would rename.
    #[must_use]
    pub fn is_external(&self, naming: &Naming, table: &TableKey) -> bool {
        if self.settings.external_tables.is_empty() {
            return false;
        }
        let mut names = vec![table.as_str().to_owned()];
        if let Some(own) = naming.find(&self.tables, table) {
            names.extend(former_names(own).chain([own.full_name().to_string()]));
        }
        names.iter().any(|name| {
            naming.is_listed(&self.settings.external_tables, &self.options.prefix, name)
        })
    }

    /// Whether `allowed_drops` has a [path](Self::is_path).
    pub(crate) fn names_drop(&self, naming: &Naming, table: &TableKey, part: &str) -> bool {
        self.settings.allowed_drops.iter().any(|given| self.is_path(naming, given, table, part))
    }

    /// Whether a user's text names `table`, with or without the prefix, followed by `part`, such as
    /// `.price`. An empty part stands for the whole table.
    pub(crate) fn is_path(
        &self,
        naming: &Naming,
        given: &str,
        table: &TableKey,
        part: &str,
    ) -> bool {
        given
            .strip_suffix(part)
            .is_some_and(|name| naming.is_meant(name, &self.options.prefix, table))
    }
}
