//! Plans one pass of a sync: the SQL statements that migrate to the schema which all running
//! versions can use now.

pub(crate) mod compare;
mod definition;
mod edit_text;
pub(crate) mod forecast;
mod kept;
mod obstacles;
pub(crate) mod saved;
mod successors;
pub(crate) mod undone;
mod unmanaged;
mod unmanaged_drops;

use crate::Connection;
use crate::declared::Table;
use crate::fills::{Fill, fills};
use crate::naming::{Naming, TableKey};
use crate::plan::{
    Allow, AtStake, Cause, Change, Edit, Error, Object, Options, Plan, Risk, Sign, Statement,
};
use crate::release::bridge::{Bridge, Late};
use crate::release::checks::{self, Phase};
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::transition::Action;
use crate::release::survey::TableStatements;
use crate::release::{Mode, Pass, Release, Role, Survey};

impl Release {
    /// Returns the options with which the database's planner migrates to the tables of `bridge`.
    pub(crate) fn options(&self, bridge: &Bridge, facts: &Facts) -> Options {
        let mut options = self.options.clone();
        options.keep_undeclared |= bridge.keeps_undeclared;
        options.replaced_keys.clone_from(&bridge.replaced_keys);

        // Ignore the order of columns once versions are recorded. Services add columns at the end,
        // and reordering them would rebuild a table that is in use.
        options.ignore_order |= facts.records.has_versions;

        let backfills = bridge
            .tasks
            .iter()
            .filter(|task| matches!(task.action, Action::Fill(_) | Action::Copy));
        options.updated_tables = backfills.map(|task| task.table.name.clone()).collect();

        if bridge.keeps_tables {
            options.prune = false;
            options.dropped_tables.clear();
        }
        options
    }

    /// Reads the database and plans the next pass.
    ///
    /// If existing rows or a missing permission flag forbid a change, a service plans again without
    /// it, provided that it doesn't need the change. `doudou ddl sync` does that only after its
    /// first pass.
    ///
    /// # Errors
    /// As [`Connection::plan`].
    pub async fn plan(
        &mut self,
        connection: &mut Connection,
        allow: &[Allow],
    ) -> Result<Pass, Error> {
        self.learned.late = Late::default();
        // Each round may find changes to leave out. The plan is final once a round finds no new
        // one.
        loop {
            let mut pass = Pass::new(self.survey(connection).await?, allow);
            checks::run(Phase::Survey, self, connection, &mut pass, &[]).await?;
            if pass.is_refused() || self.settings.mode == Mode::Off {
                return Ok(pass);
            }

            if let Some(refused) = Box::pin(self.try_waiting_constraints(connection, &pass)).await {
                return Ok(refused);
            }

            let Survey { bridge, facts, .. } = &pass.survey;
            let watched_before = connection.watched_tables();
            pass.plan = connection.plan(&bridge.tables, &self.options(bridge, facts)).await?;

            // A backfill may have taken hours, so a table that changes for the first time is read again.
            if self.learned.has_changed && connection.watched_tables() > watched_before {
                continue;
            }
            // A change that destroys what a `fill` has yet to read must wait for a later pass.
            let has_new_late_changes = self.learn_order(&pass);
            if has_new_late_changes {
                continue;
            }

            self.correct_kept_tables(&mut pass);
            let changed_tables = Box::pin(self.review_drops(connection, &mut pass)).await?;
            // Only the command must guess here. A service tests with its compiled field types
            // whether they can read a zero value.
            if self.role == Role::Command {
                refuse_zeros(connection, &mut pass, &self.options).await?;
            }
            Box::pin(self.refuse_breakage(connection, &mut pass, &changed_tables)).await?;

            let obstacles_before = self.learned.obstacles.len();
            Box::pin(self.postpone_refused(connection, &pass)).await?;
            if self.learned.obstacles.len() == obstacles_before {
                checks::run(Phase::Plan, self, connection, &mut pass, &changed_tables).await?;
                return Ok(pass);
            }
        }
    }

    /// Removes from the plan's `kept` list the tables that the planner reports only because this
    /// pass leaves them out.
    fn correct_kept_tables(&self, pass: &mut Pass) {
        let naming = pass.survey.naming();
        let planned = naming.index(&pass.survey.bridge.tables);
        let declared = naming.index(&self.tables);
        pass.plan.kept.retain(|kept| {
            let table = naming.parse(&kept.table);
            // Don't report a table as having no struct if it has one, and was only left out of the
            // plan because a later version defines it.
            let is_left_out = declared.contains_key(&table) && !planned.contains_key(&table);
            let mut differences = pass.survey.differences_in(&table);
            let is_dropped_later = !declared.contains_key(&table)
                && differences.any(|drop| drop.verdict != Verdict::Now);
            !is_left_out && !is_dropped_later
        });
    }

    /// Decides which drops need a permission, and which have one. Returns the plan's existing tables.
    pub(crate) async fn review_drops(
        &self,
        connection: &mut Connection,
        pass: &mut Pass,
    ) -> Result<Vec<TableStatements>, Error> {
        self.permit_drops(pass);
        let mut changed_tables = TableStatements::all(pass);
        unmanaged_drops::review(self, connection, pass, &mut changed_tables).await?;
        Ok(changed_tables)
    }

    /// Permits the drops in `allowed_drops`, and those of the old columns of finished renames.
    fn permit_drops(&self, Pass { plan, survey, .. }: &mut Pass) {
        let naming = survey.naming();
        for Statement { table, changes, .. } in &mut plan.statements {
            let table = naming.parse(table);
            for change in changes {
                if change.allow != Some(Allow::Drop) {
                    continue;
                }
                let is_old_column = match (change.object(), &change.edit) {
                    (Object::Column(name), Edit::Drop(_)) => survey.bridge.is_stale(&table, name),
                    _ => false,
                };
                change.is_permitted = is_old_column || self.allows_drop(naming, &table, change);
            }
        }
    }

    /// Whether `allowed_drops` names the object that a change of `table` drops.
    pub(crate) fn allows_drop(&self, naming: &Naming, table: &TableKey, change: &Change) -> bool {
        let [part_without_kind, part_with_kind] = change.parts();
        if self.names_drop(naming, table, &part_with_kind) {
            return true;
        }
        // If an index has the name of a column, `book.isbn` means only the column. The index must be
        // named as `book.index:isbn`.
        !change.has_namesake && self.names_drop(naming, table, &part_without_kind)
    }

    /// Returns the names in [`allowed_drops`](super::Settings::allowed_drops) that concern nothing in this pass or after it.
    #[must_use]
    pub fn idle_drops(&self, pass: &Pass, later: &[(String, Change)]) -> Vec<&str> {
        // A pass with refusals may have no plan, so all names would seem to be unused.
        if pass.has_refusals() {
            return Vec::new();
        }

        let naming = pass.survey.naming();
        let later = later.iter().map(|(table, change)| (&**table, change));
        let mut changed = Vec::new();
        for (table, change) in pass.plan.changes_by_table().chain(later) {
            changed.extend(change.parts().map(|part| (naming.parse(table), part)));
        }

        let mut idle = Vec::new();
        for given in &self.settings.allowed_drops {
            let is_changed =
                changed.iter().any(|(table, part)| self.is_path(naming, given, table, part));
            if !is_changed && !self.concerns_waiting_table(&pass.survey, given) {
                idle.push(given.as_str());
            }
        }
        idle
    }

    /// Whether a user's name for a drop is that of a table with a change that this pass doesn't
    /// make, or of a part of such a table.
    fn concerns_waiting_table(&self, survey: &Survey, given: &str) -> bool {
        // `a.b` may be the part `b` of the table `a`, or the table `b` in the namespace `a`.
        let before_last_dot = given.rsplit_once('.').map_or(given, |(table, _)| table);
        let naming = survey.naming();
        survey.differences().iter().any(|difference| {
            let table = naming.parse(&difference.table);
            let is_named =
                [given, before_last_dot].iter().any(|name| self.is_path(naming, name, &table, ""));
            is_named && difference.verdict != Verdict::Now
        })
    }
}

/// Blocks adding a column to a non-empty table if the existing rows would get a zero value that the
/// field's type may be unable to read.
async fn refuse_zeros(
    connection: &mut Connection,
    pass: &mut Pass,
    options: &Options,
) -> Result<(), Error> {
    let naming = pass.survey.naming();
    for fill @ Fill { table, column, .. } in fills(naming, &pass.plan, &pass.survey.bridge.tables) {
        if fill.is_readable(connection.kind(), &options.reads_zero) {
            continue;
        }

        // The plan hasn't run yet, so a renamed table may still have its former name.
        let mut name = table.full_name();
        if let Some(former) = &table.renamed_from
            && !connection.exists(&name).await?
        {
            name.name.clone_from(former);
        }
        let query = format!("SELECT count(*) FROM {}", connection.dialect().table(&name));
        let rows = connection.count(&query).await?;

        let Some(change) = column_addition(&mut pass.plan, naming, table, &column.name) else {
            continue;
        };
        if rows != Some(0) && change.at_stake.is_none() {
            change.risk = Risk::MayFail;
            change.at_stake = Some(AtStake { rows, ..AtStake::new(query, Cause::NoValue) });
        }
    }
    Ok(())
}

/// Returns the change with which a plan adds `column` to `table`.
fn column_addition<'a>(
    plan: &'a mut Plan,
    naming: &Naming,
    table: &Table,
    column: &str,
) -> Option<&'a mut Change> {
    let key = naming.of(table);
    let statements =
        plan.statements.iter_mut().filter(|statement| naming.parse(&statement.table) == key);
    let mut changes = statements.flat_map(|statement| &mut statement.changes);
    changes.find(|change| change.sign() == Sign::Add && change.object() == Object::Column(column))
}
