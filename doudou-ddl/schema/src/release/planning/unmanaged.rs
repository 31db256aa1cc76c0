//! Refuses a pass that would break or fire an unmanaged trigger, view or routine.
//!
//! Every pass of every sync is checked here. If the database records versions, `bridge` has already
//! postponed the changes that can wait.

use std::collections::BTreeSet;

use crate::Connection;
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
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

        // Read the unmanaged objects of each table, but only if one of its changes can break any.
        let mut objects_by_table = Vec::new();
        for changed_table in changed_tables {
            let may_break = changed_table
                .changes(&pass.plan)
                .any(|change| changed_table.breakage(change, kind).is_some());
            let objects = if may_break {
                self.unmanaged_objects(connection, &pass.survey, changed_table).await?
            } else {
                Vec::new()
            };
            objects_by_table.push(objects);
        }
        let dropped_titles = dropped_with_their_tables(changed_tables, &objects_by_table);

        for (changed_table, objects) in changed_tables.iter().zip(&objects_by_table) {
            for &at in &changed_table.statement_indexes {
                let is_wrapped =
                    connection.cost(&pass.plan.statements[at]).is_some_and(|cost| cost.is_wrapped);
                let is_update = pass.plan.statements[at].is_update();
                let changes = &mut pass.plan.statements[at].changes;

                // The loop adds to `changes`, so it runs over a copy.
                for change in changes.clone() {
                    // Collect the titles of all objects that stand in the way of this change.
                    let mut titles =
                        Box::pin(self.quoting(connection, &pass.survey, changed_table, &change))
                            .await?;

                    if let Object::Column(name) = change.object()
                        && is_update
                    {
                        titles.extend(self.fired(connection, &changed_table.stored, name).await?);
                    }

                    // An online schema change tool replaces the table with a copy. Triggers that
                    // the account can't see would be lost with the old table, or fired by an update.
                    if (is_wrapped || is_update)
                        && self.may_miss_triggers(connection, &changed_table.stored.name).await
                    {
                        titles.insert("any trigger, which only the right TRIGGER shows".to_owned());
                    }

                    if let Some(breaks) = changed_table.breakage(&change, kind) {
                        for object in objects {
                            if breaks(object) && !dropped_titles.contains(&object.title) {
                                titles.insert(object.title.clone());
                            }
                        }
                    }

                    if !titles.is_empty() {
                        add_refusal(changes, change, titles);
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the unmanaged objects of a table. They are read now, unless the survey has them.
    async fn unmanaged_objects(
        &self,
        connection: &mut Connection,
        Survey { facts, .. }: &Survey,
        changed_table: &TableStatements,
    ) -> Result<Vec<UnmanagedObject>, Error> {
        if let Some(known) = facts.unmanaged_objects.get(&changed_table.key) {
            return Ok(known.clone());
        }

        // During a table's rename, the view with its next name is doudou's own.
        let alias = facts.records.transitions.iter().find(|transition| {
            transition.is_alias() && transition.table_key(&facts.naming) == changed_table.key
        });
        let next_name = match (alias, &changed_table.planned) {
            (Some(alias), _) => &alias.target,
            (None, Some(planned)) => &planned.name,
            (None, None) => &changed_table.stored.name,
        };

        let mut found =
            unmanaged_objects::read(connection, &changed_table.stored, next_name).await?;
        if self.settings.ignores_mentions {
            found.retain(|object| !object.is_code());
        }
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
        let Some(planned) = &changed_table.planned else { return Ok(titles) };
        if change.sign() == Sign::Add || self.settings.ignores_mentions {
            return Ok(titles);
        }

        for column in &planned.columns {
            let Capacity::Labels(kept) = kind.capacity(planned, column) else { continue };
            let may_change_labels = match change.object() {
                Object::Column(name) => name == column.name,
                Object::Type(_) => kind.has_named_enums(),
                _ => false,
            };
            if !may_change_labels {
                continue;
            }

            // Find the labels that the existing column has, and the planned one lacks.
            let described = describe(connection, &[(changed_table, planned)]).await?;
            let Some(actual) = survey.naming().find(&described, &changed_table.key) else {
                continue;
            };
            let stored = actual
                .column(&column.name)
                .or_else(|| actual.column(column.renamed_from.as_ref()?));
            let Some(stored) = stored else { continue };
            let Capacity::Labels(mut lost) = kind.capacity(actual, stored) else { continue };
            lost.retain(|label| !kept.contains(label));

            // The rows are updated to the new labels while the old check constraints still apply,
            // so a check that contains an old label is in the way too.
            if !kind.checks_unmanaged() && !kind.has_named_enums() {
                titles.extend(checks_with_renamed_labels(actual, column, &lost));
            }

            // A named enum loses its labels in all tables that use it.
            let mut tables = BTreeSet::from([changed_table.stored.clone()]);
            if kind.has_named_enums() {
                for table in &survey.bridge.tables {
                    if table.columns.iter().any(|other| other.ty == column.ty) {
                        tables.insert(table.full_name());
                    }
                }
            }
            for table in &tables {
                let objects = unmanaged_objects::read(connection, table, &table.name).await?;
                for object in objects {
                    if object.tie != Tie::Row && lost.iter().any(|label| object.quotes(label)) {
                        titles.insert(object.title);
                    }
                }
            }
        }
        Ok(titles)
    }
}

/// Returns the titles of the objects that are dropped with their table, such as its own triggers.
/// They don't count as broken. `objects_by_table` has an entry for each of the `changed_tables`.
fn dropped_with_their_tables(
    changed_tables: &[TableStatements],
    objects_by_table: &[Vec<UnmanagedObject>],
) -> BTreeSet<String> {
    let mut titles = BTreeSet::new();
    for (changed_table, objects) in changed_tables.iter().zip(objects_by_table) {
        let is_dropped = changed_table.planned.is_none();
        if is_dropped {
            let own_objects = objects.iter().filter(|object| object.tie != Tie::Code);
            titles.extend(own_objects.map(|object| object.title.clone()));
        }
    }
    titles
}

/// Adds `change` to the changes of its statement once more, as refused because of the objects with
/// these `titles`. Does nothing if its object has that refusal already.
fn add_refusal(changes: &mut Vec<Change>, change: Change, titles: BTreeSet<String>) {
    let count = titles.len();
    let cause = Cause::Mentions(titles.into_iter().collect());
    let is_known = changes.iter().any(|other| {
        other.object == change.object
            && other.at_stake.as_ref().is_some_and(|stake| stake.cause == cause)
    });
    if !is_known {
        changes.push(change.forbidden(cause, count));
    }
}

/// Returns the titles of the checks of `actual` that contain a `lost` label which `field` renames.
fn checks_with_renamed_labels(actual: &Table, field: &Column, lost: &[String]) -> Vec<String> {
    let mut titles = Vec::new();
    for (old, _) in field.pending_labels(lost) {
        for check in &actual.checks {
            if check.expression.contains(&format!("'{old}'")) {
                let name = check.name.as_ref().unwrap_or(&check.expression);
                titles.push(format!("the check `{name}`"));
            }
        }
    }
    titles
}
