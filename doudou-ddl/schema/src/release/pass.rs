//! Plans one pass of a sync: the SQL statements that migrate to the schema which all running
//! versions can use now.

use std::collections::BTreeSet;

use super::bridge::{Bridge, Role};
use super::difference::{Unreadable, Verdict};
use super::facts::Facts;
use super::rule::Rule;
use super::sources::refuse_lossy_sources;
use super::survey::Survey;
use super::transition::{Action, Task};
use super::unmanaged::TableStatements;
use super::{Mode, Release, logins, lookalikes, unmanaged_drops, values};
use crate::Connection;
use crate::capacity::Capacity;
use crate::declared::names::same_name;
use crate::fills::{Fill, fills};
use crate::plan::{
    Allow, AtStake, Cause, Change, Edit, Error, Object, Options, Plan, Risk, Sign, Statement,
    refused,
};

/// One planned round of a sync: its decisions and its SQL statements.
#[derive(Debug)]
#[non_exhaustive]
pub struct Pass {
    /// The state of the database, and the verdict on each schema change.
    pub survey: Survey,
    /// The statements to run. The plan is empty if the survey refuses a change.
    pub plan: Plan,
    /// The destructive changes that the caller has allowed.
    pub allow: Vec<Allow>,
}

impl Pass {
    /// Whether there is nothing to run.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.plan.is_empty() && self.survey.has_only_statements()
    }

    /// Whether the pass contains a refused change, so that the sync must stop.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        !self.survey.refusals().is_empty() || !refused(&self.plan, &self.allow).is_empty()
    }

    /// Whether the pass, or the work on triggers and views that follows it, drops or renames anything.
    #[must_use]
    pub fn drops_or_renames(&self) -> bool {
        let only_adds = |task: &Task| {
            use Action::{Fill, Forget, RepairFill, RepairTwins};
            matches!(task.action, Fill(_) | RepairFill { .. } | RepairTwins { .. } | Forget)
        };
        self.plan.drops_or_renames() || !self.survey.bridge.tasks.iter().all(only_adds)
    }
}

impl Release {
    pub(super) fn options(&self, bridge: &Bridge, facts: &Facts) -> Options {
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
        loop {
            let mut survey = self.survey(connection).await?;
            if !survey.has_started && self.role != Role::Command {
                refuse_unreadable(self, connection, &mut survey).await?;
            }
            if survey.refusals().is_empty() {
                self.refuse_firing(connection, &mut survey).await?;
            }
            let mut pass = Pass { survey, plan: Plan::default(), allow: allow.to_vec() };
            if pass.is_refused() || self.mode == Mode::Off {
                return Ok(pass);
            }
            let Survey { bridge, facts, .. } = &pass.survey;
            pass.plan = connection.plan(&bridge.tables, &self.options(bridge, facts)).await?;
            self.refuse_external(connection, &pass.plan).await?;
            // Don't report a table as having no struct if it has one, and was only left out of the
            // plan because a later version defines it.
            let planned = BTreeSet::from_iter(bridge.tables.iter().map(|table| &table.name));
            let declared = BTreeSet::from_iter(self.tables.iter().map(|table| &table.name));
            pass.plan
                .kept
                .retain(|kept| planned.contains(&kept.table) || !declared.contains(&kept.table));
            let subjects = Box::pin(self.review_drops(connection, &mut pass)).await?;
            Box::pin(logins::review(self, connection, &mut pass, &subjects)).await?;
            // A service tests with its compiled field types whether they can read a zero value.
            if self.role == Role::Command {
                refuse_zeros(connection, &mut pass, &self.options).await?;
            }
            Box::pin(self.refuse_breakage(connection, &mut pass, &subjects)).await?;
            let known = self.learned.obstacles.len();
            for (table, change) in pass.plan.changes_by_table() {
                if change.is_refused(allow) {
                    self.learn(&pass.survey, table, change, obstacle(change));
                }
            }
            if self.learned.obstacles.len() == known {
                if self.role == Role::Command {
                    refuse_lossy_sources(&pass)?;
                }
                Box::pin(self.compare_sources(connection, &mut pass)).await;
                Box::pin(values::review(self, connection, &mut pass, &subjects)).await?;
                super::clocks::review(self, connection, &mut pass.survey);
                Box::pin(lookalikes::review_tables(self, connection, &mut pass)).await?;
                return Ok(pass);
            }
        }
    }

    /// Decides which drops need a permission, and which have one. Returns the plan's existing tables.
    pub(super) async fn review_drops(
        &self,
        connection: &mut Connection,
        pass: &mut Pass,
    ) -> Result<Vec<TableStatements>, Error> {
        self.permit_drops(pass);
        let subjects = TableStatements::all(pass);
        unmanaged_drops::review(self, connection, pass, &subjects).await.map(|()| subjects)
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

    pub(super) fn allows_drop(&self, table: &str, change: &Change) -> bool {
        let [short, full] = change.paths(table);
        self.names_drop(&full)
            || self.names_drop(&short) && !(change.has_namesake && self.has_edition)
    }

    fn names_drop(&self, path: &str) -> bool {
        self.allowed_drops.iter().any(|given| self.is_path(given, path))
    }

    /// Returns the names in [`Self::allowed_drops`] that concern nothing in this pass or after it.
    #[must_use]
    pub fn idle_drops(&self, pass: &Pass, later: &[(String, Change)]) -> Vec<&str> {
        // Such a pass has no plan.
        if !pass.survey.refusals().is_empty() {
            return Vec::new();
        }
        let later = later.iter().map(|(table, change)| (&**table, change));
        let changes = pass.plan.changes_by_table().chain(later);
        let paths = Vec::from_iter(changes.flat_map(|(table, change)| change.paths(table)));
        let waiting = pass.survey.differences().iter().filter(|it| it.verdict != Verdict::Now);
        let is_idle = |given: &&str| {
            let tables = [*given, given.rsplit_once('.').map_or(given, |(table, _)| table)];
            !paths.iter().any(|path| self.is_path(given, path))
                && !waiting
                    .clone()
                    .any(|it| tables.iter().any(|name| self.is_path(name, &it.table)))
        };
        self.allowed_drops.iter().map(String::as_str).filter(is_idle).collect()
    }

    /// Returns a warning if a drop is allowed only by a name that allows a column's drop too.
    pub(super) fn ambiguous_drop(&self, table: &str, change: &Change) -> Option<String> {
        let [short, full] = change.paths(table);
        (change.has_namesake && change.is_permitted && !self.names_drop(&full)).then(|| {
            format!(
                "`--allow-drop={short}` names both a column and the {}; write `{full}` for that",
                change.object()
            )
        })
    }

    /// Whether a user's name for a table or for a part of it, with or without the prefix, is `path`.
    pub(super) fn is_path(&self, given: &str, path: &str) -> bool {
        let prefix = &self.options.prefix;
        given == path || !given.starts_with(prefix) && path.strip_prefix(prefix) == Some(given)
    }

    /// Remembers why a change was refused, so that the next plan leaves it out. Does nothing if the
    /// sync may not continue without the change.
    pub(super) fn learn(&mut self, survey: &Survey, table: &str, change: &Change, reason: String) {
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

pub(super) async fn count(connection: &mut Connection, query: &str) -> Result<Option<u64>, Error> {
    let rows = connection.query("counting rows", query).await?;
    Ok(rows.into_iter().flatten().flatten().next().and_then(|count| count.parse().ok()))
}

/// Turns a postponed change into a refusal if the column already holds values that this version's
/// field can't read.
async fn refuse_unreadable(
    release: &Release,
    connection: &mut Connection,
    survey: &mut Survey,
) -> Result<(), Error> {
    let dialect = connection.dialect();
    for difference in &mut survey.bridge.differences {
        let unreadable = difference.unreadable.as_ref().filter(|_| difference.is_pending());
        let Some(Unreadable { table, column, outside }) = unreadable else { continue };
        let column = dialect.identifier(column);
        let (condition, cure) = match outside {
            Some(Capacity::Integer(min, max)) => {
                (format!("{column} < {min} OR {column} > {max}"), "keep the wider type")
            }
            Some(Capacity::Labels(labels)) => {
                let labels = Vec::from_iter(labels.iter().map(|label| dialect.string(label)));
                (
                    format!("{} NOT IN ({})", dialect.text(&column), labels.join(", ")),
                    "keep their variant",
                )
            }
            _ => (format!("{column} IS NULL"), "say what NULL becomes with `#[dd(fill = \"…\")]`"),
        };
        let query = format!("SELECT count(*) FROM {} WHERE {condition}", dialect.table(table));
        if let Some(rows @ 1..) = count(connection, &query).await? {
            difference.caution = None;
            let cure = match release.is_external(&difference.table) {
                true => release.external_advice(),
                false => format!("run the version that wrote them, change those rows, or {cure}"),
            };
            difference.verdict = Verdict::refused(format!(
                "rows with a value that the field can't read: {rows}; {cure}"
            ));
        }
    }
    Ok(())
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
        let rows = count(connection, &query).await?;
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
    let cure = match change.allow {
        Some(Allow::Drop) => "needs `doudou ddl sync --allow-drop`",
        Some(Allow::DataLoss) => {
            "needs `doudou ddl sync --allow-data-loss`, unless another version uses the values"
        }
        None => change.advice(),
    };
    format!("{cure}{}", rows.unwrap_or_default())
}
