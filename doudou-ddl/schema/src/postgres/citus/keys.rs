//! Gives the wanted tables their placement, and keys that Citus can enforce within a shard.

use super::cluster::Cluster;
use crate::declared;
use crate::postgres::model::{Part, PartKey, Placement, Reference, Table};
use crate::postgres::names::clip;

impl Cluster {
    /// Adapts the wanted tables. All three lists are in the order of the structs.
    ///
    /// For a description, only the tables that already have their placement are adapted.
    pub(crate) fn adapt(
        &self,
        declared: &[declared::Table],
        existing: &[Option<Table>],
        wanted: &mut [Table],
    ) {
        let mut sharded = Vec::new();
        for ((declared, old), new) in declared.iter().zip(existing).zip(&mut *wanted) {
            let placement = declared.tenant().map_or(Placement::Reference, |tenant| {
                Placement::Sharded(clip(&tenant.name).to_owned())
            });
            let is_placed = old.as_ref().is_some_and(|old| *self.placement(&old.name) == placement);
            if self.is_managed || declared.distributes_tenants && is_placed {
                sharded.extend(declared.tenant().map(|_| new.name.clone()));
                new.placement = Some(placement);
            }
        }
        for table in wanted {
            let Some(Placement::Sharded(tenant)) = &table.placement else { continue };
            // With the tenant at its end, an index still serves the queries across tenants.
            let key = PartKey::Column(tenant.clone());
            for index in table.indexes.iter_mut().filter(|index| index.role.is_unique()) {
                if index.shape.parts.iter().all(|part| part.key != key) {
                    index.shape.parts.push(Part::new(key.clone()));
                }
            }
            // The parser has given each of these a second key that includes the tenant.
            let references: Vec<_> =
                table.foreign_keys.iter().map(|key| key.reference.clone()).collect();
            let lacks_tenant = |reference: &Reference| {
                let is_wider = |other: &Reference| {
                    other.parent == reference.parent
                        && other.columns.split_first() == Some((tenant, &reference.columns))
                };
                // A plan may omit the parent, or postpone the second key.
                !reference.columns.contains(tenant)
                    && (sharded.contains(&reference.parent) || references.iter().any(is_wider))
            };
            table.foreign_keys.retain(|key| !lacks_tenant(&key.reference));
        }
    }
}
