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
        self.table.as_ref().is_none_or(|named| same_name(named, &super::name(table)))
    }

    pub(super) fn names(&self, table: &Table, column: &Column) -> bool {
        self.is_for(table) && same_name(&self.column, &column.name)
    }

    /// Whether it names a column of a table, or is `none` for that table.
    fn applies_to(&self, table: &Table) -> bool {
        if self.is_none() {
            self.is_for(table)
        } else {
            table.columns.iter().any(|column| self.names(table, column))
        }
    }
}

/// Returns the value that some choices give a column. A choice for its table wins.
pub(super) fn value(choices: &[Choice], table: &Table, column: &Column) -> Option<Mark> {
    let matching: Vec<_> = choices
        .iter()
        .filter(|choice| choice.value.is_some() && choice.names(table, column))
        .collect();
    let for_this_table = matching.iter().find(|choice| choice.table.is_some());
    for_this_table.or(matching.first())?.value
}

impl Conventions {
    /// Fails if a choice names a column that none of `tables` has.
    pub(super) fn check(&self, tables: &[Table]) -> Result<()> {
        for (option, choices) in [("deleted", &self.deleted), ("live", &self.live)] {
            for choice in choices {
                if !tables.iter().any(|table| choice.applies_to(table)) {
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
        if choices.iter().any(|choice| choice.table.is_some()) {
            choices.retain(|choice| choice.table.is_some());
        }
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
                CRUD_PREFIX if all.prefix.is_none() => {
                    all.prefix = Some(text);
                    continue;
                }
                _ => continue,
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
        let mut settings = Vec::new();
        if let Some(prefix) = &self.prefix {
            settings.push((CRUD_PREFIX, quoted(prefix)));
        }
        for (key, choices) in [(CRUD_DELETED, &self.deleted), (CRUD_LIVE, &self.live)] {
            if !choices.is_empty() {
                let items = output::list(choices.iter().map(|choice| quoted(&choice.text)));
                settings.push((key, format!("[{items}]")));
            }
        }
        settings
    }
}
