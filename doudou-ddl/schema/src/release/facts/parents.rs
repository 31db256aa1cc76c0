//! Gives the parent of a foreign key one spelling.
//!
//! A foreign key is compared by its [text](crate::release::model::rule_text), which has the name of
//! its parent. The struct, the catalogue and each record may spell that name differently.

use std::collections::HashMap;

use super::Facts;
use crate::declared::{Table, TableName};
use crate::naming::TableKey;
use crate::release::model::usage::former_name;

impl Facts {
    /// Respells the parents in the existing tables and in the records as the structs spell them.
    pub(super) fn respell_parents(&mut self) {
        for own in &self.wanted {
            let Some(at) = self.position_of(own) else { continue };
            let spellings = self.parent_spellings(own, &self.actual[at]);
            if spellings.is_empty() {
                continue;
            }
            for key in &mut self.actual[at].foreign_keys {
                key.parent.clone_from(&spellings[&self.naming.key(&key.parent)]);
            }
            let versions = self.records.versions.iter_mut().map(|version| &mut version.tables);
            for tables in versions.chain(&mut self.records.baselines) {
                let Some(used) = tables.of_mut(own) else { continue };
                used.respell_parents(|parent| spellings.get(&self.naming.parse(parent)));
            }
        }
    }

    /// Returns the name of each table that the struct `own` or its table `actual` refers to.
    fn parent_spellings(&self, own: &Table, actual: &Table) -> HashMap<TableKey, TableName> {
        // A later name replaces an earlier one.
        let mut names: Vec<_> = actual.foreign_keys.iter().map(|key| key.parent.clone()).collect();
        for key in &own.foreign_keys {
            names.extend(self.parent_of(key).and_then(former_name));
            names.push(key.parent.clone());
        }
        names.into_iter().map(|name| (self.naming.key(&name), name)).collect()
    }
}
