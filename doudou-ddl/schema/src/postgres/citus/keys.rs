//! Gives the wanted tables their placement, and keys that Citus can enforce within a shard.

use super::cluster::Cluster;
use crate::declared;
use crate::postgres::model::{Name, Part, PartKey, Placement, Reference, Table};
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
            let placement = match declared.tenant() {
                Some(tenant) => Placement::Sharded(clip(&tenant.name).to_owned()),
                None => Placement::Reference,
            };
            let is_placed = old.as_ref().is_some_and(|old| *self.placement(&old.name) == placement);
            if self.is_managed || (declared.distributes_tenants && is_placed) {
                if declared.tenant().is_some() {
                    sharded.push(new.name.clone());
                }
                new.placement = Some(placement);
            }
        }

        for table in wanted {
            let Some(Placement::Sharded(tenant)) = table.placement.clone() else { continue };
            append_tenant_to_unique_keys(table, &tenant);
            remove_references_across_shards(table, &tenant, &sharded);
        }
    }
}

/// Adds the tenant to each unique key that lacks it. With the tenant at its end, an index still
/// serves the queries across tenants.
fn append_tenant_to_unique_keys(table: &mut Table, tenant: &str) {
    let key = PartKey::Column(tenant.to_owned());
    for index in table.indexes.iter_mut().filter(|index| index.role.is_unique()) {
        if index.shape.parts.iter().all(|part| part.key != key) {
            index.shape.parts.push(Part::new(key.clone()));
        }
    }
}

/// Removes the foreign keys to sharded tables that lack the tenant. The parser has given each of
/// these a second key that includes it.
fn remove_references_across_shards(table: &mut Table, tenant: &str, sharded: &[Name]) {
    let references: Vec<_> = table.foreign_keys.iter().map(|key| key.reference.clone()).collect();
    table.foreign_keys.retain(|key| {
        let reference = &key.reference;
        if reference.columns.iter().any(|column| column == tenant) {
            return true;
        }
        // Either shows that the parent is sharded. A plan may omit the parent, or postpone the
        // second key.
        let is_parent_sharded = sharded.contains(&reference.parent)
            || references.iter().any(|other| adds_tenant(other, reference, tenant));
        !is_parent_sharded
    });
}

/// Whether `wider` is `reference` with the tenant in front.
fn adds_tenant(wider: &Reference, reference: &Reference, tenant: &str) -> bool {
    let Some((first, rest)) = wider.columns.split_first() else { return false };
    wider.parent == reference.parent && first == tenant && rest == reference.columns.as_slice()
}
