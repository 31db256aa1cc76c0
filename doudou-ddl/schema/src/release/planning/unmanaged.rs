//! Refuses a pass that would break or fire an unmanaged trigger, view or routine.
//!
//! Every pass of every sync is checked here. If the database records versions, `bridge` has already
//! postponed the changes that can wait.

use std::collections::BTreeSet;

use crate::Connection;
use crate::capacity::Capacity;
use crate::declared::Table;

use crate::plan::{Cause, Change, Error, Object, Sign};
use crate::release::facts::unmanaged_objects::{self, Tie, UnmanagedObject};
use crate::release::survey::{TableStatements, describe};
use crate::release::{Pass, Release, Survey};
use crate::storage::Storage as _;

impl Release {
    /// Adds a refusal to each planned statement that would break or fire an unmanaged object.
    pub(crate) async fn refuse_breakage(
        &self,
        connection: &mut Connection,
        pass: &mut Pass,
        changed_tables: &[TableStatements],
    ) -> Result<(), Error> {
        let kind = connection.kind();
        let mut found = Vec::new();
        for changed_table in changed_tables {
            if changed_table
                .changes(&pass.plan)
                .any(|change| changed_table.breakage(change, kind).is_some())
            {
                found.push(self.unmanaged_objects(connection, &pass.survey, changed_table).await?);
            } else {
                found.push(Vec::new());
            }
        }
        // A dropped table's own triggers are dropped with it, so they don't count as broken.
        let dropped = changed_tables
            .iter()
            .zip(&found)
            .filter(|(changed_table, _)| changed_table.planned.is_none());
        let own = dropped.flat_map(|(_, objects)| objects).filter(|object| object.tie != Tie::Code);
        let gone: BTreeSet<_> = own.map(|object| &object.title).collect();
        for (changed_table, objects) in changed_tables.iter().zip(&found) {
            for &at in &changed_table.statement_indexes {
                // An online schema change tool replaces the table with a copy. Triggers that the
                // account can't see would be lost with the old table.
                let is_wrapped =
                    connection.cost(&pass.plan.statements[at]).is_some_and(|cost| cost.is_wrapped);
                let is_update = pass.plan.statements[at].is_update();
                let changes = &mut pass.plan.statements[at].changes;
                for change in changes.clone() {
                    let mut titles =
                        Box::pin(self.quoting(connection, &pass.survey, changed_table, &change))
                            .await?;
                    if let Object::Column(name) = change.object()
                        && is_update
                    {
                        titles.extend(self.fired(connection, &changed_table.stored, name).await?);
                    }
                    if (is_wrapped || is_update)
                        && self.may_miss_triggers(connection, &changed_table.stored.name).await
                    {
                        titles.insert("any trigger, which only the right TRIGGER shows".to_owned());
                    }
                    if let Some(breaks) = changed_table.breakage(&change, kind) {
                        let broken = objects
                            .iter()
                            .filter(|object| breaks(object) && !gone.contains(&object.title));
                        titles.extend(broken.map(|object| object.title.clone()));
                    }
                    if let count @ 1.. = titles.len() {
                        let cause = Cause::Mentions(titles.into_iter().collect::<Vec<_>>());
                        if changes.iter().any(|other| {
                            other.object == change.object
                                && other.at_stake.as_ref().is_some_and(|stake| stake.cause == cause)
                        }) {
                            continue;
                        }
                        changes.push(change.forbidden(cause, count));
                    }
                }
            }
        }
        Ok(())
    }

    async fn unmanaged_objects(
        &self,
        connection: &mut Connection,
        Survey { facts, .. }: &Survey,
        changed_table: &TableStatements,
    ) -> Result<Vec<UnmanagedObject>, Error> {
        if let Some(known) = facts.unmanaged_objects.get(&changed_table.key) {
            return Ok(known.clone());
        }
        let mut aliases =
            facts.records.transitions.iter().filter(|transition| transition.is_alias());
        let alias = aliases
            .find(|transition| transition.table_key(&facts.naming) == changed_table.key)
            .map(|transition| &transition.target);
        let next_name = alias.or(changed_table.planned.as_ref().map(|table| &table.name));
        let mut found = unmanaged_objects::read(
            connection,
            &changed_table.stored,
            next_name.unwrap_or(&changed_table.stored.name),
        )
        .await?;
        found.retain(|object| !(self.settings.ignores_mentions && object.is_code()));
        Ok(found)
    }

    /// Returns the unmanaged objects whose SQL contains an enum label that `change` renames or
    /// removes, each as its kind and name.
    async fn quoting(
        &self,
        connection: &mut Connection,
        survey: &Survey,
        changed_table: &TableStatements,
        change: &Change,
    ) -> Result<BTreeSet<String>, Error> {
        let kind = connection.kind();
        let mut titles = BTreeSet::new();
        let Some(planned) = changed_table
            .planned
            .as_ref()
            .filter(|_| change.sign() != Sign::Add && !self.settings.ignores_mentions)
        else {
            return Ok(titles);
        };
        for column in &planned.columns {
            let Capacity::Labels(kept) = kind.capacity(planned, column) else { continue };
            match change.object() {
                Object::Column(name) if name == column.name => {}
                Object::Type(_) if kind.has_named_enums() => {}
                _ => continue,
            }
            let described = describe(connection, &[(changed_table, planned)]).await?;
            let Some(actual) = survey.naming().find(&described, &changed_table.key) else {
                continue;
            };
            let stored = actual
                .column(&column.name)
                .or_else(|| actual.column(column.renamed_from.as_ref()?));
            let Some(Capacity::Labels(mut lost)) =
                stored.map(|stored| kind.capacity(actual, stored))
            else {
                continue;
            };
            lost.retain(|label| !kept.contains(label));
            // The rows are updated to the new labels while the old check constraints still apply,
            // so a check that contains an old label is in the way too.
            for (old, _) in column
                .pending_labels(&lost)
                .into_iter()
                .filter(|_| !kind.checks_unmanaged() && !kind.has_named_enums())
            {
                let checks = actual
                    .checks
                    .iter()
                    .filter(|check| check.expression.contains(&format!("'{old}'")));
                titles.extend(checks.map(|check| {
                    format!("the check `{}`", check.name.as_ref().unwrap_or(&check.expression))
                }));
            }
            let sharing = survey.bridge.tables.iter().filter(|table| {
                kind.has_named_enums() && table.columns.iter().any(|other| other.ty == column.ty)
            });
            let tables: BTreeSet<_> =
                sharing.map(Table::full_name).chain([changed_table.stored.clone()]).collect();
            for table in &tables {
                let mut objects = unmanaged_objects::read(connection, table, &table.name).await?;
                objects.retain(|object| {
                    object.tie != Tie::Row && lost.iter().any(|label| object.quotes(label))
                });
                titles.extend(objects.into_iter().map(|object| object.title));
            }
        }
        Ok(titles)
    }
}
