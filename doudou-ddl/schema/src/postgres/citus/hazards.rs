//! Finds the placements of tables under which a guarantee would break.

use super::cluster::Cluster;
use super::sql;
use crate::declared::Table;
use crate::postgres::model::{Name, Placement};

/// A declared table that exists.
struct Stored<'a> {
    declared: &'a Table,
    name: &'a Name,
    placement: &'a Placement,
}

impl Cluster {
    /// Finds the existing table of a struct. During a rename, its new name is a view, and the table
    /// has the old one.
    fn stored<'a>(&'a self, declared: &'a Table, home: &str) -> Option<Stored<'a>> {
        let new_name = Name::of(&declared.full_name(), home);
        let (name, placement) = match self.tables.get_key_value(&new_name) {
            Some(found) => found,
            None => self.tables.get_key_value(&new_name.beside(declared.renamed_from.as_ref()?))?,
        };
        Some(Stored { declared, name, placement })
    }

    /// Describes each broken guarantee with its cure. `has_role` is set with `DB_TENANT_ROLE`.
    pub(crate) fn hazards(
        &self,
        declared: &[Table],
        (home, prefix): (&str, &str),
        has_role: bool,
    ) -> Vec<(String, String)> {
        let stored: Vec<_> = declared.iter().filter_map(|table| self.stored(table, home)).collect();

        // All guarantees hold while the program's rows are on the coordinator.
        let uses_workers = stored.iter().any(|table| table.placement.is_on_workers())
            || self
                .tables
                .iter()
                .any(|(name, placement)| name.namespace == home && placement.is_on_workers());
        if !uses_workers {
            return Vec::new();
        }

        let mut hazards = Vec::new();
        let plain = stored.iter().filter(|table| *table.placement == Placement::Plain);
        let left: Vec<_> = plain.map(|table| table.name.label(home)).collect();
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

        let has_tenants_in_citus = stored
            .iter()
            .any(|table| table.declared.tenant().is_some() && *table.placement != Placement::Plain);
        if has_role && has_tenants_in_citus {
            let problem = "Citus copies restrictive policies as permissive ones, so DB_TENANT_ROLE \
                           would see the rows of all tenants";
            hazards.push((problem.to_owned(), "remove DB_TENANT_ROLE".to_owned()));
        }

        for &Stored { name, placement, .. } in &stored {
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
