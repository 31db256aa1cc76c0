//! Explains the changes that only `wide-columns` asks for. The edition implies that setting, so a
//! user may not know that it is on.

use crate::Kind;
use crate::declared::Table;
use crate::release::{Release, Survey};
use crate::storage::Storage as _;

/// Maximum number of columns in the advice.
const SHOWN: usize = 3;

impl Release {
    /// Returns the advice for a failed sync, if a column still has the type that its field gets
    /// without `wide-columns`.
    #[must_use]
    pub fn widening_advice(&self, survey: &Survey, kind: Kind) -> Option<String> {
        let mut names = Vec::new();
        for wide in self.tables().iter().filter(|table| table.has_wide_columns) {
            let Some(actual) = survey.facts.existing(&survey.naming().of(wide)) else { continue };
            let narrow = Table { has_wide_columns: false, ..wide.clone() };
            for field in &wide.columns {
                let Some(column) = actual.column(&field.name) else { continue };
                let stored = kind.capacity(wide, column);
                if stored == kind.capacity(&narrow, field) && stored != kind.capacity(wide, field) {
                    names.push(format!("`{}.{}`", wide.name, field.name));
                }
            }
        }
        if names.is_empty() {
            return None;
        }
        let more = if names.len() > SHOWN { " and more" } else { "" };
        names.truncate(SHOWN);
        Some(format!(
            "the setting `wide-columns`, which the edition implies, widens {}{more}; to keep the \
             present types, add `wide-columns = false` to `[package.metadata.doudou]` in Cargo.toml",
            names.join(", ")
        ))
    }
}
