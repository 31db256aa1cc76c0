//! Learns which refused changes a sync can do without, so that its next plan leaves them out, and
//! which postponed ones it must refuse.

use std::collections::BTreeSet;

use crate::naming::TableKey;
use crate::plan::options::Revision;
use crate::plan::{Allow, Change, Edit, Error, Object};
use crate::release::bridge::{NewConstraint, ObstacleKey};
use crate::release::model::rule::Rule;
use crate::release::{Pass, Release, Role, Survey};
use crate::{Connection, Program};

impl Release {
    /// Remembers each change of a pass that rows or a missing permission forbid, if the sync may
    /// continue without it.
    pub(super) async fn postpone_refused(
        &mut self,
        connection: &mut Connection,
        pass: &Pass,
    ) -> Result<(), Error> {
        let survey = &pass.survey;
        let mut tables = BTreeSet::new();
        for (table, change) in pass.plan.changes_by_table() {
            let table = survey.naming().parse(table);
            if change.is_refused(&pass.allow) && survey.planned(&table).is_some() {
                self.postpone_change(survey, &table, change, refusal_reason(change));
                tables.insert(table);
            }
        }

        for table in &tables {
            let Some(reason) = constraint_refusal(pass, table) else { continue };
            let constraints = new_constraints(survey, table);
            if self.options.saved_revision.is_some_and(Revision::postpones_constraints) {
                // In such a plan, the new constraints of a table wait together.
                if constraints.iter().any(|constraint| self.may_wait(survey, constraint)) {
                    let keys = constraints.iter().map(|constraint| constraint.key());
                    self.learned.obstacles.extend(keys.map(|key| (key, reason.clone())));
                }
            } else if constraints.len() == 1 {
                self.postpone_constraints(survey, table, &reason);
            } else {
                self.postpone_violated(connection, pass, table).await?;
            }
        }
        Ok(())
    }

    /// Finds out which of several new constraints of `table` are refused, so that the others hold.
    /// Each is planned alone, because the databases' planners give constraints names of their own.
    async fn postpone_violated(
        &mut self,
        connection: &mut Connection,
        pass: &Pass,
        table: &TableKey,
    ) -> Result<(), Error> {
        let constraints = new_constraints(&pass.survey, table);
        for constraint in &constraints {
            if !self.may_wait(&pass.survey, constraint) {
                continue;
            }
            let mut trial = self.clone();
            let others = constraints.iter().filter(|other| other.key() != constraint.key());
            trial.learned.obstacles.extend(others.map(|other| (other.key(), String::new())));

            let mut alone = trial.plan_like(connection, pass).await?;
            Box::pin(trial.review_drops(connection, &mut alone)).await?;

            if let Some(reason) = constraint_refusal(&alone, table) {
                self.learned.obstacles.insert(constraint.key(), reason);
            }
        }
        Ok(())
    }

    /// Returns a refused pass if stored rows violate a new constraint that `pass` lets wait. It
    /// would otherwise stay off for good.
    pub(super) async fn try_waiting_constraints(
        &self,
        connection: &mut Connection,
        pass: &Pass,
    ) -> Option<Pass> {
        let is_recorded = matches!(self.role, Role::Recorded | Role::Command);
        if !pass.survey.bridge.has_untried_constraints || !is_recorded || self.learned.has_changed {
            return None;
        }
        let mut trial = self.clone();
        trial.learned.tries_constraints = true;
        // The server may reject a constraint before its wait has ended, such as for a column's type.
        let tried = trial.plan_like(connection, pass).await.ok()?;
        let is_violated = tried.plan.changes().any(|change| change.violations_query().is_some());
        if is_violated { Some(tried) } else { None }
    }

    /// Plans with the facts of another sync's `pass`, and runs no checks.
    async fn plan_like(&self, connection: &mut Connection, pass: &Pass) -> Result<Pass, Error> {
        let facts = pass.survey.facts.clone();
        let bridge = self.decide(&facts);
        let plan = connection.plan(&bridge.tables, &self.options(&bridge, &facts)).await?;
        let survey = Survey { facts, bridge, has_started: pass.survey.has_started };
        Ok(Pass { plan, ..Pass::new(survey, &pass.allow) })
    }

    /// Remembers a reason against each new constraint of `table` that the sync can do without.
    pub(crate) fn postpone_constraints(&mut self, survey: &Survey, table: &TableKey, reason: &str) {
        for constraint in new_constraints(survey, table) {
            if self.may_wait(survey, constraint) {
                self.learned.obstacles.insert(constraint.key(), reason.to_owned());
            }
        }
    }

    fn may_wait(&self, survey: &Survey, constraint: &NewConstraint) -> bool {
        constraint.may_wait || self.is_committed(survey)
    }

    /// Whether a refusal can no longer keep this sync's version out: the command has begun to change
    /// the tables, or the service restarts.
    fn is_committed(&self, survey: &Survey) -> bool {
        if self.role == Role::Command { self.learned.has_changed } else { survey.has_started }
    }

    /// Remembers why a change of a column or of the keys of `table` was refused. Does nothing if
    /// the sync may not continue without the change.
    pub(crate) fn postpone_change(
        &mut self,
        survey: &Survey,
        table: &TableKey,
        change: &Change,
        reason: String,
    ) {
        let column = changed_column(change);
        // A service may go without a key only if it, or its previous version, has already run
        // without it.
        let service_can_wait = column.is_some() || self.inherits_keys(survey, table);
        if self.is_committed(survey) || self.role != Role::Command && service_can_wait {
            let key = ObstacleKey::new(table.clone(), column);
            self.learned.obstacles.entry(key).or_insert(reason);
        }
    }

    /// Whether the service's previous version already declared the primary key that this version
    /// declares on `table`. If that is missing, that version has run without it too.
    fn inherits_keys(&self, survey: &Survey, table: &TableKey) -> bool {
        let Some(own) = survey.naming().find(&self.tables, table) else { return false };
        let Some(previous) = self.previous(&survey.facts.records) else { return false };
        let Some(used) = previous.table(own) else { return false };
        own.primary_key.iter().all(|key| used.rules.contains(&Rule::Index(key).text()))
    }
}

/// Returns the column that a change redefines. A check is a constraint, even where the database
/// makes it a part of its column.
fn changed_column(change: &Change) -> Option<&str> {
    match (change.object(), &change.edit) {
        (_, Edit::Check { .. }) => None,
        (Object::Column(name), _) => Some(name),
        _ => None,
    }
}

fn new_constraints<'a>(survey: &'a Survey, table: &TableKey) -> Vec<&'a NewConstraint> {
    let all = survey.bridge.new_constraints.iter();
    all.filter(|constraint| constraint.table == *table).collect()
}

/// Returns the reason why a pass can't change the indexes or constraints of `table`, if it can't.
fn constraint_refusal(pass: &Pass, table: &TableKey) -> Option<String> {
    let (_, change) = pass.plan.changes_by_table().find(|(changed, change)| {
        pass.survey.naming().parse(changed) == *table
            && changed_column(change).is_none()
            && change.is_refused(&pass.allow)
    })?;
    Some(refusal_reason(change))
}

/// Returns a message that says why a planned change was refused, and how an operator can resolve
/// it.
fn refusal_reason(change: &Change) -> String {
    let advice = match change.allow {
        Some(Allow::Drop) => format!("needs `{Program} sync --allow-drop`"),
        Some(Allow::DataLoss) => {
            format!(
                "needs `{Program} sync --allow-data-loss`, unless another version uses the values"
            )
        }
        None => change.advice().to_owned(),
    };

    if let Some(stake) = &change.at_stake
        && let Some(rows) = stake.rows
    {
        return format!("{advice} ({stake}: {rows}){}", change.how_to_find_rows());
    }
    advice
}
