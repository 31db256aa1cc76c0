//! Finds the placements of tables under which a guarantee would break.

use super::cluster::Cluster;
use super::sql;
use crate::declared::Table;
use crate::postgres::model::{Name, Placement};

impl Cluster {
    /// Describes each broken guarantee with its cure. `has_role` is set with `DB_TENANT_ROLE`.
    pub(crate) fn hazards(
        &self,
        declared: &[Table],
        (home, prefix): (&str, &str),
        has_role: bool,
    ) -> Vec<(String, String)> {
        // During the rename of a table, its new name is a view.
        let stored = declared.iter().filter_map(|table| {
            let name = Name::of(&table.full_name(), home);
            let former = || self.tables.get_key_value(&name.beside(table.renamed_from.as_ref()?));
            Some((table, self.tables.get_key_value(&name).or_else(former)?))
        });
        let stored: Vec<_> = stored.collect();
        let at_home = self.tables.iter().filter(|(name, _)| name.namespace == home);
        let mut used = at_home.chain(stored.iter().map(|(_, found)| *found));
        if !used.any(|(_, placement)| placement.is_on_workers()) {
            return Vec::new();
        }

        let mut hazards = Vec::new();
        let plain = stored.iter().filter(|(_, (_, placement))| **placement == Placement::Plain);
        let left: Vec<_> = plain.map(|(_, (name, _))| name.label(home)).collect();
        if !left.is_empty() {
            let problem = format!(
                "Citus doesn't know these tables, so they commit apart from the distributed ones, \
                 and their foreign keys don't hold: `{}`",
                left.join("`, `")
            );
            let cure = "run `doudou ddl sync` with `distribute-tenants = true`, or call \
                        `create_distributed_table` or `create_reference_table` for each";
            hazards.push((problem, cure.to_owned()));
        }
        let calls = self.unregistered(home, prefix).into_iter().map(sql::register);
        let calls = calls.collect::<Vec<_>>().join("; ");
        if !calls.is_empty() {
            let problem = "jobs, events and idempotency keys would commit apart from the rows on \
                           the workers of Citus";
            hazards.push((problem.to_owned(), format!("run `{calls}`")));
        }
        let is_leaky = |(table, (_, placement)): &(&Table, (_, &Placement))| {
            table.tenant().is_some() && **placement != Placement::Plain
        };
        if has_role && stored.iter().any(is_leaky) {
            let problem = "Citus copies restrictive policies as permissive ones, so DB_TENANT_ROLE \
                           would see the rows of all tenants";
            hazards.push((problem.to_owned(), "remove DB_TENANT_ROLE".to_owned()));
        }
        for (_, (name, placement)) in &stored {
            if placement.is_on_workers() && self.secured.contains(name) {
                let problem = format!(
                    "the row-level security of `{}` doesn't hold on the workers of Citus, which \
                     get no settings, and make restrictive policies permissive",
                    name.label(home)
                );
                let cure = "filter its rows in your queries, and disable its row-level security";
                hazards.push((problem, cure.to_owned()));
            }
        }
        hazards
    }
}
