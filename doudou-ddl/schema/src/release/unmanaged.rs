//! Refuses a pass that would break or fire an unmanaged trigger, view or routine.
//!
//! Every pass of every sync is checked here. If the database records versions, `bridge` has already
//! postponed the changes that can wait.

use std::collections::{BTreeMap, BTreeSet};

use super::bridge::without_history;
use super::difference::Verdict;
use super::facts::NO_TABLES;
use super::transition::Action;
use super::unmanaged_objects::{self, Tie, UnmanagedObject, fires};
use super::{Pass, Release, Survey, visibility};
use crate::capacity::Capacity;
use crate::declared::names::same_name;
use crate::declared::{Table, TableName};
use crate::plan::{Cause, Change, Edit, Effect, Error, Object, Sign};
use crate::storage::Storage as _;
use crate::{Connection, Kind, is_required};

/// The statements of a plan for one existing table.
pub(super) struct TableStatements {
    /// The table's name before the plan runs.
    pub(super) stored: TableName,
    /// The table's definition after the plan has run, or `None` if the plan drops it.
    pub(super) planned: Option<Table>,
    /// The indexes of this table's statements in the plan.
    pub(super) statements: Vec<usize>,
}

impl TableStatements {
    pub(super) fn all(Pass { plan, survey, .. }: &Pass) -> Vec<Self> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (at, statement) in plan.statements.iter().enumerate() {
            groups.entry(&*statement.table).or_default().push(at);
        }
        // Register each table under several spellings, because a plan may write its name in lower
        // case, and omits the connection's default namespace.
        let mut planned = BTreeMap::new();
        let spellings: [fn(&Table) -> String; 3] =
            [|it| it.name.to_lowercase(), |it| it.name.clone(), |it| it.full_name().to_string()];
        for spell in spellings {
            planned.extend(survey.bridge.tables.iter().map(|table| (spell(table), table)));
        }
        let subject = |(label, statements): (&str, Vec<usize>)| {
            let has = |effect| statements.iter().any(|at| plan.statements[*at].effect() == effect);
            if has(Effect::Drop) {
                let (namespace, name) = label
                    .split_once('.')
                    .map_or((None, label), |(namespace, name)| (Some(namespace.to_owned()), name));
                return Some(Self {
                    stored: TableName { namespace, name: name.to_owned() },
                    planned: None,
                    statements,
                });
            }
            let table = *planned.get(label).filter(|_| !has(Effect::Create))?;
            let former = super::usage::former_name(table).filter(|_| has(Effect::Rename));
            Some(Self {
                stored: former.unwrap_or_else(|| table.full_name()),
                planned: Some(table.clone()),
                statements,
            })
        };
        groups.into_iter().filter_map(subject).collect()
    }

    /// Returns a predicate that tells whether `change` breaks a given unmanaged object. Returns
    /// `None` if this kind of change can't break any.
    fn breakage<'a>(&'a self, change: &'a Change, kind: Kind) -> Option<Breaks<'a>> {
        let table = &*self.stored.name;
        let columns = || self.planned.iter().flat_map(|table| &table.columns);
        let by_position = move |object: &UnmanagedObject| object.inserts(table).contains(&None);
        Some(match (change.object(), &change.edit) {
            _ if kind.checks_unmanaged() => return None,
            (Object::Table, Edit::Drop(_)) => {
                Box::new(|object| object.tie == Tie::Code && !object.is_grant)
            }
            (Object::Table, Edit::Rename { .. }) => {
                Box::new(move |object| object.is_code() && object.uses(table))
            }
            (Object::Column(new), Edit::Rename { from: old })
                if kind.case().key(new) != kind.case().key(old) =>
            {
                Box::new(move |object| object.uses(old) && !object.follows_renames(kind))
            }
            (Object::Column(name), Edit::Drop(_)) => Box::new(move |object| {
                object.is_code() && object.uses(name)
                    || by_position(object)
                    || object.copies_rows(table)
            }),
            (Object::Column(name), Edit::Add(_)) => Box::new(move |object| {
                let needs_value =
                    columns().any(|column| column.name == name && is_required(column));
                let fails = |list: &Option<Vec<&str>>| match list {
                    Some(list) => needs_value && !list.iter().any(|other| same_name(other, name)),
                    None => needs_value || kind.inserts_whole_rows(),
                };
                object.copies_rows(table) || object.inserts(table).iter().any(fails)
            }),
            (Object::Column(_), Edit::Move { .. }) => {
                Box::new(move |object| by_position(object) || object.copies_rows(table))
            }
            (Object::Column(name), Edit::Nullability { .. } | Edit::NotNull { .. })
                if columns().any(|column| column.name == name && is_required(column)) =>
            {
                Box::new(move |object| {
                    let former = columns()
                        .find(|column| column.name == name)
                        .and_then(|column| column.renamed_from.as_deref());
                    let is_set = |other: &&str| same_name(other, name) || Some(*other) == former;
                    object.inserts(table).iter().flatten().any(|list| !list.iter().any(is_set))
                })
            }
            (Object::Index(name), Edit::Index { to: None, .. }) => {
                Box::new(move |object| object.hints(name))
            }
            (Object::Index(_), Edit::Rename { from }) => Box::new(move |object| object.hints(from)),
            // These keep all names and positions that code can use. `quoting` finds lost labels.
            (
                _,
                Edit::Add(_)
                | Edit::Drop(_)
                | Edit::Index { .. }
                | Edit::Rename { .. }
                | Edit::Move { .. }
                | Edit::Type { .. }
                | Edit::Collation { .. }
                | Edit::Default { .. }
                | Edit::Nullability { .. }
                | Edit::NotNull { .. }
                | Edit::FillNulls(_)
                | Edit::Expression { .. }
                | Edit::Check { .. }
                | Edit::Attribute(_)
                | Edit::Relabel { .. }
                | Edit::Suspend(_)
                | Edit::Restore(_)
                | Edit::Constraints { .. }
                | Edit::Set { .. }
                | Edit::Verify(_)
                | Edit::Step(_),
            ) => return None,
        })
    }
}

type Breaks<'a> = Box<dyn Fn(&UnmanagedObject) -> bool + 'a>;

impl Release {
    /// Adds a refusal to each planned statement that would break or fire an unmanaged object.
    pub(super) async fn refuse_breakage(
        &self,
        connection: &mut Connection,
        pass: &mut Pass,
        subjects: &[TableStatements],
    ) -> Result<(), Error> {
        let kind = connection.kind();
        let mut found = Vec::new();
        let (mut is_risky, mut loses_names) = (false, false);
        for subject in subjects {
            let changes =
                subject.statements.iter().flat_map(|at| &pass.plan.statements[*at].changes);
            let risky =
                Vec::from_iter(changes.filter(|change| subject.breakage(change, kind).is_some()));
            loses_names |= risky.iter().any(|change| change.sign() != Sign::Add);
            is_risky |= !risky.is_empty();
            found.push(match risky.is_empty() {
                true => Vec::new(),
                false => self.unmanaged_objects(connection, &pass.survey, subject).await?,
            });
        }
        // A dropped table's own triggers are dropped with it, so they don't count as broken.
        let dropped = subjects.iter().zip(&found).filter(|(subject, _)| subject.planned.is_none());
        let own = dropped.flat_map(|(_, objects)| objects).filter(|object| object.tie != Tie::Code);
        let gone = BTreeSet::from_iter(own.map(|object| &object.title));
        for (subject, objects) in subjects.iter().zip(&found) {
            for &at in &subject.statements {
                // An online schema change tool replaces the table with a copy. Triggers that the
                // account can't see would be lost with the old table.
                let is_wrapped =
                    connection.cost(&pass.plan.statements[at]).is_some_and(|cost| cost.is_wrapped);
                let is_update = pass.plan.statements[at].is_update();
                let changes = &mut pass.plan.statements[at].changes;
                for change in changes.clone() {
                    let mut titles =
                        Box::pin(self.quoting(connection, &pass.survey, subject, &change)).await?;
                    if let Object::Column(name) = change.object()
                        && is_update
                    {
                        titles.extend(self.fired(connection, &subject.stored, name).await?);
                    }
                    // A narrower type may lack a label that code quotes.
                    loses_names |= is_wrapped
                        || is_update
                        || matches!(change.edit, Edit::Type { .. }) && change.allow.is_some();
                    if (is_wrapped || is_update)
                        && self.may_miss_triggers(connection, &subject.stored.name).await
                    {
                        titles.insert("any trigger, which only the right TRIGGER shows".to_owned());
                    }
                    if let Some(breaks) = subject.breakage(&change, kind) {
                        let broken = objects
                            .iter()
                            .filter(|object| breaks(object) && !gone.contains(&object.title));
                        titles.extend(broken.map(|object| object.title.clone()));
                    }
                    if let count @ 1.. = titles.len() {
                        let cause = Cause::Mentions(Vec::from_iter(titles));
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
        loses_names |= !pass.survey.has_only_statements();
        if (is_risky || loses_names) && !self.ignores_mentions {
            pass.survey.notes.extend(visibility::hidden_code(connection).await?);
        }
        if loses_names && !self.ignores_mentions {
            pass.survey.notes.extend(visibility::missing_rights(connection, self.is_review).await);
        }
        Ok(())
    }

    /// Whether the account can't see the table's triggers, and no later check makes up for that.
    async fn may_miss_triggers(&self, connection: &mut Connection, table: &str) -> bool {
        !self.ignores_mentions
            && !self.is_review
            && visibility::hides_triggers(connection, table).await
    }

    async fn unmanaged_objects(
        &self,
        connection: &mut Connection,
        Survey { facts, .. }: &Survey,
        subject: &TableStatements,
    ) -> Result<Vec<UnmanagedObject>, Error> {
        if let Some(known) = facts.unmanaged_objects.get(&subject.stored) {
            return Ok(known.clone());
        }
        let mut aliases =
            facts.records.transitions.iter().filter(|transition| transition.is_alias());
        let alias = aliases
            .find(|transition| transition.table == subject.stored.to_string())
            .map(|transition| &transition.target);
        let next_name = alias.or(subject.planned.as_ref().map(|table| &table.name));
        let mut found = unmanaged_objects::read(
            connection,
            &subject.stored,
            next_name.unwrap_or(&subject.stored.name),
        )
        .await?;
        found.retain(|object| !(self.ignores_mentions && object.is_code()));
        Ok(found)
    }

    /// Returns the unmanaged objects whose SQL contains an enum label that `change` renames or
    /// removes, each as its kind and name.
    async fn quoting(
        &self,
        connection: &mut Connection,
        survey: &Survey,
        subject: &TableStatements,
        change: &Change,
    ) -> Result<BTreeSet<String>, Error> {
        let (kind, mut titles) = (connection.kind(), BTreeSet::new());
        let Some(planned) = subject
            .planned
            .as_ref()
            .filter(|_| change.sign() != Sign::Add && !self.ignores_mentions)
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
            let described = describe(connection, &[(subject, planned)]).await?;
            let Some(actual) =
                described.iter().find(|table| same_name(&table.name, &subject.stored.name))
            else {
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
            let tables =
                BTreeSet::from_iter(sharing.map(Table::full_name).chain([subject.stored.clone()]));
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

    /// Returns the unmanaged triggers that an update of `column` would fire. Triggers that test
    /// doudou's backfill marker (`doudou_backfill`) are left out.
    async fn fired(
        &self,
        connection: &mut Connection,
        table: &TableName,
        column: &str,
    ) -> Result<BTreeSet<String>, Error> {
        let query = connection.dialect().triggers(table);
        let rows = connection.query(&format!("reading the triggers of `{table}`"), &query).await?;
        let fired = rows.into_iter().filter_map(|row| {
            let [name, definition] = std::array::from_fn(|at| row[at].clone().unwrap_or_default());
            let is_aware = definition.to_lowercase().replace('.', "_").contains("doudou_backfill");
            (!self.ignores_mentions && !is_aware && fires(&name, &definition, column))
                .then(|| format!("the trigger `{name}`"))
        });
        Ok(fired.collect())
    }

    /// Refuses each backfill that would fire an unmanaged trigger, unless the trigger tests
    /// doudou's backfill marker.
    pub(super) async fn refuse_firing(
        &self,
        connection: &mut Connection,
        survey: &mut Survey,
    ) -> Result<(), Error> {
        let dialect = connection.dialect();
        for task in survey.bridge.tasks.clone() {
            let planned = survey
                .bridge
                .table(&task.table)
                .filter(|_| matches!(task.action, Action::Copy | Action::Fill(_)));
            let Some(actual) = planned.and_then(|table| survey.facts.table_of(table)) else {
                continue;
            };
            let (table, column) = (actual.full_name(), &task.transition.target);
            let triggers = self.fired(connection, &table, column).await?;
            let problem = if !triggers.is_empty() {
                format!(
                    "{} would run for every row; {}",
                    Vec::from_iter(triggers).join(" and "),
                    dialect.skip_backfill()
                )
            } else if task.transition.is_fill()
                && self.may_miss_triggers(connection, &table.name).await
            {
                "it may fire triggers that the account can't see; grant it TRIGGER".to_owned()
            } else {
                continue;
            };
            let has_values = task.transition.is_fill() && actual.column(column).is_some();
            let condition = if has_values { task.unfilled(dialect) } else { "1 = 1".to_owned() };
            let any_row =
                format!("SELECT 1 FROM {} WHERE {condition} LIMIT 1", dialect.table(&table));
            if !connection.query("counting rows", &any_row).await?.is_empty() {
                let verdict = Verdict::refused(format!(
                    "{problem}, or let it run with `doudou ddl sync --ignore-mentions`"
                ));
                survey.bridge.note(actual, format!("backfill `{column}`"), verdict);
            }
        }
        Ok(())
    }
}

/// Reads the current definitions of existing tables. Where a definition is equivalent to the
/// planned one, it is expressed in the same way, so that the two can be compared.
pub(super) async fn describe(
    connection: &mut Connection,
    tables: &[(&TableStatements, &Table)],
) -> Result<Vec<Table>, Error> {
    let named = Vec::from_iter(tables.iter().map(|(subject, planned)| Table {
        name: subject.stored.name.clone(),
        ..without_history(planned)
    }));
    let warnings = connection.take_warnings();
    let described = connection.describe_like(&named, NO_TABLES).await?.tables;
    connection.set_warnings(warnings);
    Ok(described)
}
