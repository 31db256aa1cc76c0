//! Plans one pass of a sync: the SQL statements that migrate to the schema which all running
//! versions can use now.

pub(crate) mod compare;
mod definition;
pub(crate) mod forecast;
mod kept;
pub(crate) mod saved;
pub(crate) mod undone;
mod unmanaged;
mod unmanaged_drops;
mod widening;

use std::collections::BTreeSet;

use crate::Connection;
use crate::Program;
use crate::declared::names::same_name;
use crate::fills::{Fill, fills};
use crate::plan::{
    Allow, AtStake, Cause, Change, Edit, Error, Object, Options, Risk, Sign, Statement,
};
use crate::release::bridge::{Bridge, Late};
use crate::release::checks::{self, Phase};
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::rule::Rule;
use crate::release::model::transition::Action;
use crate::release::survey::TableStatements;
use crate::release::{Mode, Pass, Release, Role, Survey};

impl Release {
    pub(crate) fn options(&self, bridge: &Bridge, facts: &Facts) -> Options {
        let mut options = self.options.clone();
        options.keep_undeclared |= bridge.keeps_undeclared;
        options.replaced_keys.clone_from(&bridge.replaced_keys);
        // Ignore the order of columns once versions are recorded. Services add columns at the end,
        // and reordering them would rebuild a table that is in use.
        options.ignore_order |= facts.records.has_versions;
        let updates = bridge
            .tasks
            .iter()
            .filter(|task| matches!(task.action, Action::Fill(_) | Action::Copy));
        options.updated_tables = updates.map(|task| task.table.name.clone()).collect();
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
        loop {
            let mut pass = Pass::new(self.survey(connection).await?, allow);
            checks::run(Phase::Survey, self, connection, &mut pass, &[]).await?;
            if pass.is_refused() || self.mode == Mode::Off {
                return Ok(pass);
            }
            let Survey { bridge, facts, .. } = &pass.survey;
            pass.plan = connection.plan(&bridge.tables, &self.options(bridge, facts)).await?;
            if self.learn_order(&pass) {
                continue;
            }
            // Don't report a table as having no struct if it has one, and was only left out of the
            // plan because a later version defines it.
            let planned: BTreeSet<_> = bridge.tables.iter().map(|table| &table.name).collect();
            let declared: BTreeSet<_> = self.tables.iter().map(|table| &table.name).collect();
            pass.plan
                .kept
                .retain(|kept| planned.contains(&kept.table) || !declared.contains(&kept.table));
            pass.plan.kept.retain(|kept| !bridge.late_drops.contains(&kept.table));
            let changed_tables = Box::pin(self.review_drops(connection, &mut pass)).await?;
            // A service tests with its compiled field types whether they can read a zero value.
            if self.role == Role::Command {
                refuse_zeros(connection, &mut pass, &self.options).await?;
            }
            Box::pin(self.refuse_breakage(connection, &mut pass, &changed_tables)).await?;
            let known = self.learned.obstacles.len();
            for (table, change) in pass.plan.changes_by_table() {
                if change.is_refused(allow) {
                    self.learn(&pass.survey, table, change, obstacle(change));
                }
            }
            if self.learned.obstacles.len() == known {
                checks::run(Phase::Plan, self, connection, &mut pass, &changed_tables).await?;
                return Ok(pass);
            }
        }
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

    /// Permits the drops that were named, and those of the old columns of finished renames.
    fn permit_drops(&self, Pass { plan, survey, .. }: &mut Pass) {
        for Statement { table, changes, .. } in &mut plan.statements {
            for change in changes.iter_mut().filter(|change| change.allow == Some(Allow::Drop)) {
                let is_stale = matches!((change.object(), &change.edit), (Object::Column(name), Edit::Drop(_))
                    if survey.bridge.stale.contains(&(table.to_lowercase(), name.to_lowercase())));
                change.is_permitted = is_stale || self.allows_drop(table, change);
            }
        }
    }

    pub(crate) fn allows_drop(&self, table: &str, change: &Change) -> bool {
        let [short, full] = change.paths(table);
        self.names_drop(&full)
            || self.names_drop(&short) && !(change.has_namesake && self.has_edition)
    }

    pub(crate) fn names_drop(&self, path: &str) -> bool {
        self.allowed_drops.iter().any(|given| self.is_path(given, path))
    }

    /// Returns the names in [`Self::allowed_drops`] that concern nothing in this pass or after it.
    #[must_use]
    pub fn idle_drops(&self, pass: &Pass, later: &[(String, Change)]) -> Vec<&str> {
        // Such a pass may have no plan.
        if pass.has_refusals() {
            return Vec::new();
        }
        let later = later.iter().map(|(table, change)| (&**table, change));
        let changes = pass.plan.changes_by_table().chain(later);
        let paths: Vec<_> = changes.flat_map(|(table, change)| change.paths(table)).collect();
        let waiting = pass
            .survey
            .differences()
            .iter()
            .filter(|difference| difference.verdict != Verdict::Now);
        let is_idle = |given: &&str| {
            let tables = [*given, given.rsplit_once('.').map_or(given, |(table, _)| table)];
            !paths.iter().any(|path| self.is_path(given, path))
                && !waiting.clone().any(|difference| {
                    tables.iter().any(|name| self.is_path(name, &difference.table))
                })
        };
        self.allowed_drops.iter().map(String::as_str).filter(is_idle).collect()
    }

    /// Whether a user's name for a table or for a part of it, with or without the prefix, is `path`.
    pub(crate) fn is_path(&self, given: &str, path: &str) -> bool {
        let prefix = &self.options.prefix;
        given == path || !given.starts_with(prefix) && path.strip_prefix(prefix) == Some(given)
    }

    /// Remembers why a change was refused, so that the next plan leaves it out. Does nothing if the
    /// sync may not continue without the change.
    pub(crate) fn learn(&mut self, survey: &Survey, table: &str, change: &Change, reason: String) {
        let column = match change.object() {
            Object::Column(name) => Some(name.to_lowercase()),
            _ => None,
        };
        let is_early =
            column.is_none() && survey.bridge.early_constraints.contains(&table.to_lowercase());
        let can_wait = match self.role {
            Role::Command => self.learned.has_changed,
            _ => column.is_some() || survey.has_started || self.inherits_constraints(survey, table),
        };
        if is_early || can_wait {
            self.learned.obstacles.entry((table.to_lowercase(), column)).or_insert(reason);
        }
    }

    /// Whether the service's previous version already declared all constraints that this version
    /// declares on `table`. If one is missing, that version has run without it too.
    fn inherits_constraints(&self, survey: &Survey, table: &str) -> bool {
        let Some(own) = self.tables.iter().find(|own| same_name(&own.name, table)) else {
            return false;
        };
        let used = self.previous(&survey.facts.records).and_then(|previous| previous.table(own));
        used.is_some_and(|used| {
            Rule::all(own).all(|rule| !rule.restricts() || used.rules.contains(&rule.text()))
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
    for fill @ Fill { table, column, .. } in fills(&pass.plan, &pass.survey.bridge.tables) {
        if fill.is_readable(connection.kind(), &options.reads_zero) {
            continue;
        }
        let mut name = table.full_name();
        if let Some(former) = &table.renamed_from
            && !connection.exists(&name).await?
        {
            name.name.clone_from(former);
        }
        let query = format!("SELECT count(*) FROM {}", connection.dialect().table(&name));
        let rows = connection.count(&query).await?;
        let statements = pass.plan.statements.iter_mut();
        let own = statements.filter(|statement| same_name(&statement.table, &table.name));
        let added = own.flat_map(|statement| &mut statement.changes).find(|change| {
            change.sign() == Sign::Add && change.object() == Object::Column(&column.name)
        });
        if let Some(change) = added.filter(|change| rows != Some(0) && change.at_stake.is_none()) {
            change.risk = Risk::MayFail;
            change.at_stake = Some(AtStake { rows, ..AtStake::new(query, Cause::NoValue) });
        }
    }
    Ok(())
}

/// Returns a message that says why a planned change was refused, and how an operator can resolve
/// it.
fn obstacle(change: &Change) -> String {
    let rows =
        change.at_stake.as_ref().and_then(|stake| Some(format!(" ({stake}: {})", stake.rows?)));
    let advice = match change.allow {
        Some(Allow::Drop) => format!("needs `{Program} sync --allow-drop`"),
        Some(Allow::DataLoss) => {
            format!(
                "needs `{Program} sync --allow-data-loss`, unless another version uses the values"
            )
        }
        None => change.advice().to_owned(),
    };
    format!("{advice}{}", rows.unwrap_or_default())
}
