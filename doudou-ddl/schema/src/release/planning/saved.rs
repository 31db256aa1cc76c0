//! Saved plans: holds a sync to what was reviewed.
//!
//! The saved SQL is never run. A sync plans again, under its usual policy, and goes on only if it
//! gets the saved statements from the same structs and tables.
//!
//! The passes after a backfill can only be forecast, and a run that stopped between two related
//! statements may need others to finish. These are held to the saved *changes* instead: no other
//! table or column, no other drop, and no loss in more rows.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};

use super::definition::definition;
use super::edit_text::edit_text;
use super::unmanaged_drops::is_helper;
use crate::Connection;
use crate::declared::{Table, TableName, Type};
use crate::lexer::{self, Syntax};
use crate::naming::{Naming, TableKey};
use crate::plan::blocking::row_beyond;
use crate::plan::{Allow, Change, Edit, Error, Kept, Object, Risk, Statement, TableLock, Work};

use crate::release::records::history;
use crate::release::{Forecast, Pass, Release, fingerprint};

/// The most rows for which a statement may cost more than the plan has estimated.
const SMALL: u64 = 10_000;

/// The revision of the statements that are planned today. A plan without one has revision 0.
///
/// A saved plan is planned again before it runs, so each revision must keep its first statements:
/// see [`Options::has_former_statements`](crate::plan::Options). Revision 0 forecast the changes
/// after a table's rename under the old name, so only the tasks of its forecast are compared.
const REVISION: u32 = 1;

/// The definitions of tables by their names, with a line for each column, index and constraint.
pub type Snapshot = BTreeMap<String, Vec<String>>;

/// A reviewed plan, with the state that it was made for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedPlan {
    /// See [`REVISION`].
    #[serde(default)]
    revision: u32,
    statements: Vec<SavedStatement>,
    /// The forecast statements.
    later: Vec<String>,
    /// The changes of all passes, by the affected table.
    changes: BTreeMap<String, Vec<SavedChange>>,

    /// The structs. That of an unaffected table is only a hash.
    structs: Snapshot,
    /// The affected tables.
    tables: Snapshot,
    /// Whether an earlier run of this plan has stopped.
    #[serde(skip)]
    is_begun: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct SavedStatement {
    sql: String,
    blocks_writes: bool,
    is_wrapped: bool,
    /// How often the history shows that it has run, if it is destructive.
    runs: Option<usize>,
    /// `None` in the plans of earlier releases.
    #[serde(default)]
    details: Option<Details>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Details {
    table: String,
    scans: bool,
    copies: bool,
    blocks_reads: bool,
    is_estimate: bool,
}

impl Details {
    /// Names the cost that the `reviewed` statement didn't have.
    fn excess(&self, reviewed: &Self) -> Option<&'static str> {
        let all = [
            (self.copies && !reviewed.copies, "copies the table"),
            (self.scans && !reviewed.scans, "scans the table"),
            (self.blocks_reads && !reviewed.blocks_reads, "blocks reads"),
        ];
        all.into_iter().find(|(is_new, _)| *is_new && !self.is_estimate).map(|(_, cost)| cost)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct SavedChange {
    object: String,
    /// A hash of the edit, or `None` for a new object.
    edit: Option<String>,
    is_destructive: bool,
    /// The rows that lose values, if the change needs a permission.
    lost_rows: Option<u64>,
}

impl SavedChange {
    fn of(change: &Change) -> Self {
        let rows = change.at_stake.as_ref().and_then(|stake| stake.rows);
        Self {
            object: change.object().to_string(),
            edit: (!matches!(change.edit, Edit::Add(_)))
                .then(|| fingerprint(&[&edit_text(&change.edit)])),
            is_destructive: change.is_destructive(),
            lost_rows: change.allow.map(|_| rows.unwrap_or(0)),
        }
    }

    /// A drop is reviewed with all its rows, and any other loss only with those that were counted.
    fn covers(&self, change: &Change) -> bool {
        let now = Self::of(change);
        self.object == now.object
            && (self.is_destructive || !now.is_destructive)
            && (now.lost_rows <= self.lost_rows
                || self.lost_rows > Some(0) && change.allow == Some(Allow::Drop))
    }
}

impl SavedPlan {
    /// Whether a forecast, whose first `tasks` statements are those of tasks, is the saved one.
    fn has_forecast(&self, later: &[String], tasks: usize) -> bool {
        if self.revision > 0 || later.is_empty() {
            return later == self.later;
        }
        self.later.starts_with(&later[..tasks])
    }
    /// Notes that an earlier run has stopped, and left these tables. `None` if it was killed.
    pub fn resume(&mut self, tables: Option<Snapshot>) {
        self.is_begun = true;
        self.tables = tables.unwrap_or_default();
    }
}

impl Release {
    /// Returns the latest plan of the connection for [`follow`](Self::follow).
    ///
    /// # Errors
    /// A query fails.
    pub async fn save(
        &self,
        connection: &mut Connection,
        pass: &Pass,
        forecast: &Forecast,
    ) -> Result<SavedPlan, Error> {
        let names = SavedNames::new(pass.survey.naming(), &self.tables, None);
        let tasks = pass.survey.bridge.tasks.iter();
        let mut changes: BTreeMap<_, _> =
            tasks.map(|task| (names.of(&task.table.to_string()), Vec::new())).collect();
        changes.extend(
            pass.survey.differences().iter().map(|change| (names.of(&change.table), Vec::new())),
        );
        for (table, change) in pass.plan.changes_by_table().chain(forecast.whole.changes_by_table())
        {
            changes.entry(names.of(table)).or_default().push(SavedChange::of(change));
        }
        let mut saved = SavedPlan {
            revision: REVISION,
            statements: saved_statements(connection, pass).await,
            later: without_costs(forecast),
            changes,
            structs: Snapshot::new(),
            tables: Snapshot::new(),
            is_begun: false,
        };
        saved.structs = self.structs(&saved);
        saved.tables = self.tables_of(connection, &saved).await?;
        Ok(saved)
    }

    /// Plans the first pass of a sync that applies a saved plan, and nothing else.
    ///
    /// # Errors
    /// As [`plan`](Self::plan), and [`Error::Outdated`].
    pub async fn follow(
        &mut self,
        connection: &mut Connection,
        saved: &SavedPlan,
        allow: &[Allow],
    ) -> Result<Pass, Error> {
        self.options.has_former_statements = saved.revision == 0;
        Error::unless_saved(self.changed_structs(saved))?;
        let mut tables = self.tables_of(connection, saved).await?;
        tables.retain(|name, _| saved.tables.contains_key(name));
        let pass = self.plan_affected(connection, saved, allow).await?;
        let now = saved_statements(connection, &pass).await;
        let sql =
            |all: &[SavedStatement]| all.iter().map(|one| one.sql.clone()).collect::<Vec<_>>();
        let [before, after] = [sql(&saved.statements), sql(&now)];
        let forecast = self.forecast(connection, &pass).await?;
        let later = without_costs(&forecast);
        // A run that stopped between two statements can be recognised on any machine.
        let is_rest = (before == after || before.ends_with(&after) && tables != saved.tables)
            && (saved.has_forecast(&later, forecast.task_statements) || pass.is_empty());
        let has_advanced = if saved.is_begun {
            pass.is_empty()
        } else {
            is_rest && (after.len() < before.len() || pass.is_empty())
        };
        let is_continued = has_advanced && !pass.is_empty();
        let mut differences = Vec::new();
        if !has_advanced {
            differences = compare("table", &saved.tables, &tables);
        } else if is_continued {
            let done = &saved.statements[..before.len() - after.len()];
            differences =
                self.compare_untouched(pass.survey.naming(), done, &saved.tables, &tables);
        }
        if !is_rest && !saved.is_begun {
            differences.extend(lines(
                "",
                &[before, saved.later.clone()].concat(),
                &[after, later].concat(),
            ));
        }
        for statement in &now {
            let reviewed = saved.statements.iter().find(|one| one.sql == statement.sql);
            let problem = match reviewed {
                Some(one) if one.runs.is_some() && statement.runs > one.runs => "has run already",
                Some(one) if one.is_wrapped && !statement.is_wrapped => "without --alter-wrapper",
                Some(one) if !one.is_wrapped && statement.is_wrapped => "through --alter-wrapper",
                Some(one) if !one.blocks_writes && statement.blocks_writes => "blocks writes",
                Some(one) => match excess(connection, statement, one).await {
                    Some(cost) => cost,
                    None => continue,
                },
                None => continue,
            };
            differences.push(format!("+ {problem}: {}", statement.sql));
        }
        let names = SavedNames::new(pass.survey.naming(), &self.tables, Some(saved));
        let reviewed = |table: &str| saved.changes.get(&names.of(table)).into_iter().flatten();
        let drops = forecast
            .losses
            .iter()
            .filter(|(table, change)| !reviewed(table).any(|one| one.covers(change)));
        differences.extend(drops.map(|(table, change)| difference(table, change)));
        // A killed run leaves no snapshot, and a continued one has changed some tables. There, only
        // the edits show whether someone else was at work.
        let later = forecast.whole.changes_by_table().filter(|_| is_continued);
        let changes = pass.plan.changes_by_table().chain(later);
        for (table, change) in changes.filter(|_| is_continued || saved.tables.is_empty()) {
            let SavedChange { object, edit, .. } = SavedChange::of(change);
            let is_rule = matches!(change.edit, Edit::Index { from: Some(_), .. });
            if (matches!(change.object, Object::Column(_)) || is_continued && is_rule)
                && !matches!(change.edit, Edit::Step(_) | Edit::Verify(_))
                && !reviewed(table)
                    .any(|one| one.object == object && (one.edit.is_none() || one.edit == edit))
                && !differences.contains(&difference(table, change))
            {
                differences.push(difference(table, change));
            }
        }
        if !differences.is_empty() {
            // The account that saved the plan may not have seen the cause.
            differences.extend(pass.refusals().map(|refusal| format!("+ refused: {refusal}")));
        }
        Error::unless_saved(differences)?;
        // From now on, the first pass must stay as it is.
        self.saved = Some(SavedPlan { statements: now, ..saved.clone() });
        self.keep_to_saved(&pass).map(|()| pass)
    }

    /// Compares the tables that the statements which are `done` can't have changed.
    fn compare_untouched(
        &self,
        naming: &Naming,
        done: &[SavedStatement],
        saved: &Snapshot,
        now: &Snapshot,
    ) -> Vec<String> {
        let touched = done.iter().map(|one| Some(naming.parse(&one.details.as_ref()?.table)));
        let Some(touched) = touched.collect::<Option<BTreeSet<_>>>() else { return Vec::new() };
        // A statement may have had the former name of its table.
        let is_touched = |name: &TableName| {
            let key = naming.key(name);
            let own = naming.find(&self.tables, &key);
            touched.contains(&key)
                || own.is_some_and(|own| naming.former(own).any(|former| touched.contains(&former)))
        };
        // A table also changes with those that it names, and with a type that it shares.
        let is_untouched = |own: &&Table| {
            !is_touched(&own.full_name())
                && !own.foreign_keys.iter().any(|key| is_touched(&key.parent))
                && own.inherits.is_empty()
                && own.partition_of.is_none()
                && !own.columns.iter().any(|column| matches!(column.ty, Type::Enum { .. }))
        };
        let names = self.tables.iter().filter(is_untouched).map(|own| own.full_name().to_string());
        let only = |all: &Snapshot| {
            names.clone().filter_map(|name| Some((name.clone(), all.get(&name)?.clone()))).collect()
        };
        compare("table", &only(saved), &only(now))
    }

    /// Plans a pass that leaves the tables alone which the saved plan doesn't affect.
    async fn plan_affected(
        &mut self,
        connection: &mut Connection,
        saved: &SavedPlan,
        allow: &[Allow],
    ) -> Result<Pass, Error> {
        let pass = self.plan(connection, allow).await?;
        let naming = connection.naming();
        let names = SavedNames::new(&naming, &self.tables, Some(saved));
        let mut drifted: BTreeSet<_> =
            pass.plan.statements.iter().map(|one| names.of(&one.table)).collect();
        drifted.retain(|table| !saved.changes.contains_key(table));
        if drifted.is_empty() {
            return Ok(pass);
        }
        for actual in self.describe(connection, &self.tables).await?.tables {
            let key = naming.of(&actual);
            if drifted.iter().any(|name| naming.parse(name) == key)
                && let Some(own) = self.tables.iter_mut().find(|own| naming.of(own) == key)
            {
                *own = actual;
            }
        }
        self.options.untouched_tables.clone_from(&drifted);
        let mut pass = self.plan(connection, allow).await?;
        let reason = "it differs from its struct, but the saved plan doesn't change it";
        pass.plan
            .kept
            .extend(drifted.into_iter().map(|table| Kept { table, reason: reason.to_owned() }));
        Ok(pass)
    }

    /// Fails if a pass goes beyond the saved plan.
    pub(crate) fn keep_to_saved(&self, pass: &Pass) -> Result<(), Error> {
        let Some(saved) = self.saved.as_ref().filter(|_| !pass.is_empty()) else { return Ok(()) };
        let names = SavedNames::new(pass.survey.naming(), &self.tables, Some(saved));
        let mut differences = Vec::new();
        let reviewed: BTreeSet<_> = saved.statements.iter().map(|one| &one.sql).collect();
        let statements = pass.plan.statements.iter().filter(|_| !self.learned.has_changed);
        differences.extend(
            statements
                .filter(|one| !reviewed.contains(&one.sql))
                .map(|one| format!("+ {}", one.sql)),
        );
        for (table, change) in pass.plan.changes_by_table() {
            let is_covered = saved.changes.get(&names.of(table)).is_some_and(|reviewed| {
                reviewed.iter().any(|one| one.covers(change)) || is_incidental(change, reviewed)
            });
            differences.extend((!is_covered).then(|| difference(table, change)));
        }
        Error::unless_saved(differences)
    }

    /// Returns the tables that the saved plan affects as they are now, for [`SavedPlan::resume`].
    ///
    /// # Errors
    /// A query fails.
    pub async fn tables_of(
        &self,
        connection: &mut Connection,
        saved: &SavedPlan,
    ) -> Result<Snapshot, Error> {
        let names = SavedNames::new(&connection.naming(), &self.tables, Some(saved));
        let mut tables =
            saved.changes.keys().map(|name| (name.clone(), Vec::new())).collect::<Snapshot>();
        for table in self.describe(connection, &self.tables).await?.tables {
            if let Some(lines) = tables.get_mut(&names.of(&table.full_name().to_string())) {
                lines.extend(definition(&table));
            }
        }
        Ok(tables)
    }

    /// Lists the differences from the saved structs. Of an unaffected one, only a hash is known.
    fn changed_structs(&self, saved: &SavedPlan) -> Vec<String> {
        let mut before = saved.structs.clone();
        let mut now = self.structs(saved);
        let mut lines = Vec::new();
        for name in before.keys().chain(now.keys()).cloned().collect::<BTreeSet<_>>() {
            if saved.changes.contains_key(&name) {
                continue;
            }
            let what = match (before.remove(&name), now.remove(&name)) {
                (old, new) if old == new => continue,
                (None, _) => "was added",
                (_, None) => "was removed",
                _ => "has changed",
            };
            lines.push(format!(
                "+ struct `{name}`: it {what} since the plan was saved, as by a merge"
            ));
        }
        [compare("struct", &before, &now), lines].concat()
    }

    fn structs(&self, saved: &SavedPlan) -> Snapshot {
        let entry = |table: &Table| {
            let name = table.full_name().to_string();
            let mut lines = definition(table);
            if !saved.changes.contains_key(&name) {
                lines = vec![format!(
                    "definition with the checksum {}",
                    fingerprint(&[&lines.concat()])
                )];
            }
            (name, lines)
        };
        self.tables.iter().map(entry).collect()
    }
}

fn difference(table: &str, change: &Change) -> String {
    let rows = change
        .at_stake
        .as_ref()
        .and_then(|stake| Some(format!("; {}: {}", stake.cause, stake.rows?)));
    format!("+ {table}: {change}{}", rows.unwrap_or_default())
}

/// Whether a change that needs no permission only serves the reviewed ones, as the removal of a
/// half-built index does.
fn is_incidental(change: &Change, reviewed: &[SavedChange]) -> bool {
    let object = change.object();
    let is_listed = reviewed.iter().any(|one| one.object == object.to_string());
    let is_copy = matches!(object, Object::Rows | Object::Columns | Object::Constraints);
    let is_harmless =
        change.allow.is_none() || change.risk == Risk::MayFail && !change.is_refused(&[]);
    // The passes after a table's rename may also rename what a later one drops.
    let only_renames = change.follows_rename
        || matches!((object, &change.edit), (Object::Index(_), Edit::Rename { .. }));
    is_harmless
        && (is_listed
            || only_renames
            || object.kind_and_name().1.is_some_and(is_helper)
            || is_copy && !change.is_destructive())
}

/// Finds the name under which a saved plan lists a table: that of its struct, also during a rename.
struct SavedNames {
    naming: Naming,
    of_structs: HashMap<TableKey, String>,
    /// The names in an existing plan. An earlier release may have listed one table under two.
    listed: BTreeSet<String>,
}

impl SavedNames {
    fn new(naming: &Naming, tables: &[Table], saved: Option<&SavedPlan>) -> Self {
        let mut of_structs = HashMap::new();
        for table in tables {
            let name = table.full_name().to_string();
            for former in naming.former(table) {
                of_structs.entry(former).or_insert_with(|| name.clone());
            }
            of_structs.insert(naming.of(table), name);
        }
        let listed = saved.into_iter().flat_map(|saved| saved.changes.keys().cloned()).collect();
        Self { naming: naming.clone(), of_structs, listed }
    }

    fn of(&self, table: &str) -> String {
        match self.of_structs.get(&self.naming.parse(table)) {
            Some(name) if !self.listed.contains(table) => name.clone(),
            _ => table.to_owned(),
        }
    }
}

async fn saved_statements(connection: &mut Connection, pass: &Pass) -> Vec<SavedStatement> {
    // The account may lack the right to read it.
    let events = history::read(connection, u32::MAX).await.ok();
    let save = |statement: &Statement| {
        let cost = connection.cost(statement);
        SavedStatement {
            sql: statement.sql.clone(),
            blocks_writes: cost.is_some_and(|cost| cost.blocks_writes()),
            is_wrapped: cost.is_some_and(|cost| cost.is_wrapped),
            runs: events
                .as_ref()
                .filter(|_| statement.changes.iter().any(|change| change.allow.is_some()))
                .map(|all| {
                    all.iter()
                        .filter(|event| {
                            event.outcome == "done" && event.statements.contains(&statement.sql)
                        })
                        .count()
                }),
            details: Some(Details {
                table: statement.table.clone(),
                scans: cost.is_some_and(|cost| cost.work >= Work::Scan),
                copies: cost.is_some_and(|cost| cost.work == Work::Rewrite),
                blocks_reads: cost
                    .is_some_and(|cost| cost.lock == Some(TableLock::AccessExclusive)),
                is_estimate: cost.is_some_and(|cost| cost.is_estimate),
            }),
        }
    };
    pass.plan.statements.iter().map(save).collect()
}

/// Names the cost that a statement has beyond the reviewed one. An account that can't try a
/// statement only estimates its cost, which may be too low for a small table.
async fn excess(
    connection: &mut Connection,
    now: &SavedStatement,
    reviewed: &SavedStatement,
) -> Option<&'static str> {
    let (now, reviewed) = now.details.as_ref().zip(reviewed.details.as_ref())?;
    let cost = now.excess(reviewed)?;
    if !reviewed.is_estimate {
        return Some(cost);
    }
    let table = connection.dialect().table(&TableName { namespace: None, name: now.table.clone() });
    (!matches!(connection.count(&row_beyond(&table, SMALL)).await, Ok(None))).then_some(cost)
}

/// Returns the forecast without its comments, which depend on the rights of the account.
fn without_costs(forecast: &Forecast) -> Vec<String> {
    let bare = |sql: &String| {
        sql[lexer::code(sql, Syntax::COMMON).next().map_or(0, |first| first.start)..].to_owned()
    };
    forecast.statements.iter().map(bare).collect()
}

fn compare(kind: &str, saved: &Snapshot, now: &Snapshot) -> Vec<String> {
    let of_table = |name: &String| {
        let [saved, now] = [saved, now].map(|all| all.get(name).map_or(&[][..], Vec::as_slice));
        lines(&format!("{kind} `{name}`: "), saved, now)
    };
    saved.keys().chain(now.keys()).collect::<BTreeSet<_>>().into_iter().flat_map(of_table).collect()
}

/// Returns the lines that only one side has.
fn lines(label: &str, saved: &[String], now: &[String]) -> Vec<String> {
    let mut found = Vec::new();
    for (sign, own, other) in [('-', saved, now), ('+', now, saved)] {
        let only = own.iter().filter(|line| !other.contains(line));
        found.extend(only.map(|line| format!("{sign} {label}{line}")));
    }
    found.extend((found.is_empty() && saved != now).then(|| format!("+ {label}another order")));
    found
}
