//! The options that state a database's conventions, and their copy in a project's manifest.

use std::path::Path;

use doudou_build::syntax::package_settings;
use doudou_ddl::parse::bindings::Mark;
use doudou_ddl::parse::{CRUD_DELETED, CRUD_LIVE, CRUD_PREFIX};
use doudou_schema::declared::names::same_name;
use doudou_schema::declared::{Column, Table};

use crate::arguments::crud::{Choice, Conventions};
use crate::outcome::{Result, failure};
use crate::output;
use crate::template::quoted;

impl Choice {
    /// Whether it says that the usual names don't mark deleted rows.
    pub(super) fn is_none(&self) -> bool {
        self.column == "none"
    }

    fn is_for(&self, table: &Table) -> bool {
        self.table.as_ref().is_none_or(|own| same_name(own, &super::name(table)))
    }

    pub(super) fn names(&self, table: &Table, column: &Column) -> bool {
        self.is_for(table) && same_name(&self.column, &column.name)
    }
}

/// Returns the value that some choices give a column. A choice for its table wins.
pub(super) fn value(choices: &[Choice], table: &Table, column: &Column) -> Option<Mark> {
    let own = choices.iter().filter(|choice| choice.value.is_some() && choice.names(table, column));
    own.min_by_key(|choice| choice.table.is_none())?.value
}

impl Conventions {
    /// Fails if a choice names a column that none of `tables` has.
    pub(super) fn check(&self, tables: &[Table]) -> Result<()> {
        for (option, choices) in [("deleted", &self.deleted), ("live", &self.live)] {
            for choice in choices {
                let fits = |table: &Table| {
                    if choice.is_none() {
                        choice.is_for(table)
                    } else {
                        table.columns.iter().any(|column| choice.names(table, column))
                    }
                };
                if !tables.iter().any(fits) {
                    let place = choice.text.split('=').next().unwrap_or_default();
                    return Err(failure!("none of these tables has a column `{place}`")
                        .help(format!("correct --{option}")));
                }
            }
        }
        Ok(())
    }

    /// Returns the items of `--deleted` for a table: its own, or else those for all tables.
    pub(super) fn deleted_in(&self, table: &Table) -> Vec<&Choice> {
        let mut choices: Vec<_> =
            self.deleted.iter().filter(|choice| choice.is_for(table)).collect();
        let has_own = choices.iter().any(|choice| choice.table.is_some());
        choices.retain(|choice| choice.table.is_some() == has_own);
        choices
    }

    /// Whether `--deleted` or `--live` names a column of a table.
    pub(super) fn concern(&self, table: &Table) -> bool {
        let mut all = self.deleted.iter().chain(&self.live);
        all.any(|choice| table.columns.iter().any(|column| choice.names(table, column)))
    }

    /// Adds the choices in the manifest of a package, unless these options replace them.
    pub(super) fn with_remembered(&self, folder: &Path) -> Result<Self> {
        let mut all = self.clone();
        for (key, text) in package_settings(folder) {
            let (choices, choice) = match &*key {
                CRUD_DELETED => (&mut all.deleted, text.parse()),
                CRUD_LIVE => (&mut all.live, Choice::of_live(&text)),
                _ => {
                    all.prefix = all.prefix.or((key == CRUD_PREFIX).then_some(text));
                    continue;
                }
            };
            let choice =
                choice.map_err(|help| failure!("`{key}` in Cargo.toml has `{text}`").help(help))?;
            let replaces = |existing: &Choice| {
                existing.table == choice.table && same_name(&existing.column, &choice.column)
            };
            if !choices.iter().any(replaces) {
                choices.push(choice);
            }
        }
        Ok(all)
    }

    /// Returns the keys of `[package.metadata.doudou]` that remember these options, each with its
    /// value as TOML.
    pub(super) fn settings(&self) -> Vec<(&'static str, String)> {
        let list = |choices: &[Choice]| {
            let items = output::list(choices.iter().map(|choice| quoted(&choice.text)));
            (!choices.is_empty()).then(|| format!("[{items}]"))
        };
        let values = [
            (CRUD_PREFIX, self.prefix.as_deref().map(quoted)),
            (CRUD_DELETED, list(&self.deleted)),
            (CRUD_LIVE, list(&self.live)),
        ];
        values.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }
}
