//! Runs a sync: plans the tables that a survey allows, applies them, and repeats until it is done.

use std::collections::BTreeSet;

use super::bridge::Role;
use super::link::{Action, Task};
use super::rule::Rule;
use super::survey::Survey;
use super::{Release, store};
use crate::Connection;
use crate::declared::names::same_name;
use crate::fills::{Fill, fills};
use crate::plan::wording::NO_VALUE;
use crate::plan::{
    Allow, ApplyOptions, AtStake, Change, Error, Object, Options, Plan, Progress, RefusedChange,
    Report, Risk, Sign, refused,
};

/// More passes than any sync needs: a rename of a table and a column that ends at once takes eight.
const MAX_PASSES: usize = 24;

/// The next pass of a sync.
#[derive(Debug)]
#[non_exhaustive]
pub struct Pass {
    /// The decisions.
    pub survey: Survey,
    /// The statements. There are none if the survey has refusals.
    pub plan: Plan,
    /// The permissions: the given ones, and that for the old columns of finished renames.
    pub allow: Vec<Allow>,
}

impl Pass {
    /// Whether there is nothing to run.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.plan.is_empty() && self.survey.has_only_statements()
    }

    /// Whether the sync can't go on.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        !self.survey.refusals().is_empty() || !refused(&self.plan, &self.allow).is_empty()
    }
}

impl Release {
    fn options(&self, survey: &Survey) -> Options {
        let mut options = self.options.clone();
        options.keep_undeclared |= survey.bridge.keeps_undeclared;
        // Services add columns at the end, and moving one would rebuild a table that is in use.
        options.ignore_order |= survey.records.has_versions;
        let updates = survey
            .bridge
            .tasks
            .iter()
            .filter(|task| matches!(task.action, Action::Fill(_) | Action::Copy));
        options.updated_tables = updates.map(|task| task.table.name.clone()).collect();
        if survey.bridge.keeps_tables {
            options.prune = false;
            options.dropped_tables.clear();
        }
        options
    }

    /// Reads only the records, and returns a pass that changes nothing.
    ///
    /// # Errors
    /// A query fails.
    pub async fn plan_nothing(connection: &mut Connection) -> Result<Pass, Error> {
        let survey = Survey { records: store::read(connection).await?, ..Survey::default() };
        Ok(Pass { survey, plan: Plan::default(), allow: Vec::new() })
    }

    /// Surveys the database and plans the next pass.
    ///
    /// A program leaves out the changes that it doesn't need and that rows or a missing permission
    /// forbid. The command does so after its first pass.
    ///
    /// # Errors
    /// As [`Connection::plan`].
    pub async fn plan(
        &mut self,
        connection: &mut Connection,
        allow: &[Allow],
    ) -> Result<Pass, Error> {
        loop {
            let mut survey = self.survey(connection).await?;
            self.refuse_unreadable(connection, &mut survey).await?;
            let mut pass = Pass { survey, plan: Plan::default(), allow: allow.to_vec() };
            if pass.is_refused() {
                return Ok(pass);
            }
            pass.plan =
                connection.plan(&pass.survey.bridge.tables, &self.options(&pass.survey)).await?;
            // A program asks its compiled fields instead.
            if self.role == Role::Command {
                refuse_zeros(connection, &mut pass, &self.options).await?;
            }
            let planned: BTreeSet<_> =
                pass.survey.bridge.tables.iter().map(|it| &it.name).collect();
            // A table that is left to a later version isn't one without a struct.
            let left = self.tables.iter().map(|it| &it.name).filter(|name| !planned.contains(name));
            let left: BTreeSet<_> = left.collect();
            pass.plan.kept.retain(|kept| !left.contains(&kept.table));
            let is_stale = |it: &RefusedChange| match (Object::of(&it.change), it.change.sign) {
                (Object::Column(name), Sign::Remove) => pass
                    .survey
                    .bridge
                    .stale
                    .contains(&(it.table.to_lowercase(), name.to_lowercase())),
                _ => false,
            };
            let mut refusals = refused(&pass.plan, allow);
            let stale = refusals.extract_if(.., |it| is_stale(it)).count();
            if stale > 0 && refusals.iter().all(|it| it.change.allow != Some(Allow::Drop)) {
                pass.allow.push(Allow::Drop);
            }
            let known = self.obstacles.len();
            if self.role != Role::Command || self.has_changed {
                let Survey { has_started, previous, .. } = &pass.survey;
                // The previous version ran without the same constraints.
                let is_inherited = |name: &str| {
                    let own = self.tables.iter().find(|it| it.name.eq_ignore_ascii_case(name));
                    own.and_then(|own| Some((own, previous.as_ref()?.table(own)?))).is_some_and(
                        |(own, used)| {
                            Rule::all(own)
                                .all(|rule| !rule.restricts() || used.rules.contains(&rule.text()))
                        },
                    )
                };
                for RefusedChange { table, change } in &refusals {
                    let column = match Object::of(change) {
                        Object::Column(name) => Some(name.to_lowercase()),
                        _ if *has_started || self.role == Role::Command || is_inherited(table) => {
                            None
                        }
                        _ => continue,
                    };
                    self.obstacles
                        .entry((table.to_lowercase(), column))
                        .or_insert_with(|| obstacle(change));
                }
            }
            if self.obstacles.len() == known {
                return Ok(pass);
            }
        }
    }

    /// Runs a pass, and all that follow it. The caller holds the [lock](Connection::lock), unless
    /// `needs_lock` is set for a pass that has only statements.
    ///
    /// Returns the report of the statements, and the pass that wasn't run: an empty one if the sync
    /// is complete.
    ///
    /// # Errors
    /// As [`Connection::apply`], or the work on a trigger, a view or the rows fails. Earlier work
    /// stays, and the next sync continues from it.
    pub async fn run(
        &mut self,
        connection: &mut Connection,
        mut pass: Pass,
        apply: &ApplyOptions,
        needs_lock: bool,
        progress: &mut dyn Progress,
    ) -> Result<(Report, Pass), Error> {
        let mut report = Report::default();
        let mut cautions: BTreeSet<_> = pass.survey.cautions().collect();
        // No later pass may drop a table that the reviewed plan keeps.
        if self.options.prune {
            self.options
                .ignored_tables
                .extend(pass.plan.kept.iter().map(|kept| kept.table.clone()));
        }
        for _ in 0..MAX_PASSES {
            if pass.is_empty() || pass.is_refused() {
                return Ok((report, pass));
            }
            for caution in pass.survey.cautions().filter(|it| cautions.insert(it.clone())) {
                progress.warned(&caution);
            }
            self.store_links(connection, &mut pass.survey).await?;
            let (tables, options) = (&pass.survey.bridge.tables, self.options(&pass.survey));
            let is_last = pass.survey.has_only_statements();
            if !pass.plan.is_empty() {
                let mut own = ApplyOptions { allow: pass.allow.clone(), ..apply.clone() };
                if self.has_changed || own.allow != apply.allow {
                    own.confirmed = (!own.allow.is_empty()).then(|| pass.plan.clone());
                }
                let mut part = match needs_lock {
                    true => connection.apply(tables, &options, &own, progress).await?,
                    false => {
                        connection.apply_without_lock(tables, &options, &own, progress).await?
                    }
                };
                progress.applied(&part);
                report.done.append(&mut part.done);
                report = Report { done: report.done, ..part };
            }
            self.has_changed = true;
            if report.failed.is_none() && !report.interrupted {
                report.interrupted = !self.run_tasks(connection, &pass.survey, progress).await?;
            }
            if report.failed.is_some() || report.interrupted {
                return Ok((report, pass));
            }
            pass = match is_last {
                true => {
                    Pass { survey: self.survey(connection).await?, plan: Plan::default(), ..pass }
                }
                false => self.plan(connection, &apply.allow).await?,
            };
        }
        Err(Error::Unsupported(
            "the tables still differ after all changes; another program may be changing them"
                .into(),
        ))
    }

    /// Checks and stores the links that a pass begins. A new column without its link would count as filled.
    async fn store_links(
        &self,
        connection: &mut Connection,
        survey: &mut Survey,
    ) -> Result<(), Error> {
        for task in &survey.bridge.tasks {
            let actual = survey.actual.iter().find(|table| table.full_name() == task.table);
            task.check(connection, actual).await?;
        }
        let mut numbers =
            survey.records.links.iter().map(|link| link.number).max().unwrap_or(0) + 1..;
        for (task, number) in
            survey.bridge.tasks.iter_mut().filter(|it| it.link.number == 0).zip(&mut numbers)
        {
            store::prepare(connection, false).await?;
            store::add_link(connection, &mut task.link, number).await?;
        }
        Ok(())
    }

    /// Returns `false` if it was interrupted.
    async fn run_tasks(
        &mut self,
        connection: &mut Connection,
        survey: &Survey,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        for task @ Task { link, action, .. } in &survey.bridge.tasks {
            let Some(table) = survey.bridge.tables.iter().find(|it| it.full_name() == task.table)
            else {
                continue;
            };
            if let Some(text) = task.describe() {
                progress.noted(&text);
            }
            if !task.run(connection, table, progress).await? {
                return Ok(false);
            }
            match action {
                Action::Fill(_) => {
                    self.filled.insert((task.table.name.clone(), link.target.clone()));
                }
                // The other tasks have the table's old name.
                Action::ReplaceAlias => break,
                _ => {}
            }
        }
        Ok(true)
    }
}

/// Blocks each new column that would give existing rows a zero that its field may not read.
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
        let count = connection.query("counting rows", &query).await?.into_iter().flatten().next();
        let rows = count.flatten().and_then(|count| count.parse().ok());
        let statements = pass.plan.statements.iter_mut();
        let own = statements.filter(|statement| same_name(&statement.table, &table.name));
        let added = own.flat_map(|statement| &mut statement.changes).find(|change| {
            change.sign == Sign::Add && Object::of(change) == Object::Column(&column.name)
        });
        if let Some(change) = added.filter(|change| rows != Some(0) && change.at_stake.is_none()) {
            change.risk = Risk::MayFail;
            change.at_stake = Some(AtStake { query, what: NO_VALUE.to_owned(), rows });
        }
    }
    Ok(())
}

/// Says why a plan's change was refused, and what a person can do.
fn obstacle(change: &Change) -> String {
    let rows =
        change.at_stake.as_ref().and_then(|it| Some(format!(" ({}: {})", it.what, it.rows?)));
    let cure = match change.allow {
        Some(Allow::Drop) => "needs `doudou ddl sync --allow-drop`",
        Some(Allow::DataLoss) => {
            "needs `doudou ddl sync --allow-data-loss`, unless another version uses the values"
        }
        None => change.advice(),
    };
    format!("{cure}{}", rows.unwrap_or_default())
}
