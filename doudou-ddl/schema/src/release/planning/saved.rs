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

use crate::release::records::history::{self, Event};
use crate::release::{Forecast, Pass, Release, fingerprint};

/// The most rows for which a statement may cost more than the plan has estimated.
const SMALL_TABLE_ROWS: u64 = 10_000;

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

impl SavedStatement {
    /// Describes a statement of the connection's latest plan. `events` is the migration history, if
    /// it could be read.
    fn of(connection: &Connection, statement: &Statement, events: Option<&[Event]>) -> Self {
        let needs_permission = statement.changes.iter().any(|change| change.allow.is_some());
        let runs = match events {
            Some(events) if needs_permission => {
                let finished = events.iter().filter(|event| event.outcome == "done");
                Some(finished.filter(|event| event.statements.contains(&statement.sql)).count())
            }
            _ => None,
        };

        let cost = connection.cost(statement);
        let details = Details {
            table: statement.table.clone(),
            scans: cost.is_some_and(|cost| cost.work >= Work::Scan),
            copies: cost.is_some_and(|cost| cost.work == Work::Rewrite),
            blocks_reads: cost.is_some_and(|cost| cost.lock == Some(TableLock::AccessExclusive)),
            is_estimate: cost.is_some_and(|cost| cost.is_estimate),
        };
        Self {
            sql: statement.sql.clone(),
            blocks_writes: cost.is_some_and(|cost| cost.blocks_writes()),
            is_wrapped: cost.is_some_and(|cost| cost.is_wrapped),
            runs,
            details: Some(details),
        }
    }

    /// Names a way in which this statement would run otherwise than the `reviewed` one, which has
    /// the same SQL. [`excess`] compares their details.
    fn deviation(&self, reviewed: &Self) -> Option<&'static str> {
        if reviewed.runs.is_some() && self.runs > reviewed.runs {
            // A plan that has been applied must not destroy data a second time.
            Some("has run already")
        } else if reviewed.is_wrapped && !self.is_wrapped {
            Some("without --alter-wrapper")
        } else if self.is_wrapped && !reviewed.is_wrapped {
            Some("through --alter-wrapper")
        } else if self.blocks_writes && !reviewed.blocks_writes {
            Some("blocks writes")
        } else {
            None
        }
    }
}

/// The table and the cost of a statement.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Details {
    table: String,
    scans: bool,
    copies: bool,
    blocks_reads: bool,
    is_estimate: bool,
}

impl Details {
    /// Names the cost that the `reviewed` statement didn't have. A cost that is only estimated now
    /// doesn't count.
    fn excess(&self, reviewed: &Self) -> Option<&'static str> {
        if self.is_estimate {
            None
        } else if self.copies && !reviewed.copies {
            Some("copies the table")
        } else if self.scans && !reviewed.scans {
            Some("scans the table")
        } else if self.blocks_reads && !reviewed.blocks_reads {
            Some("blocks reads")
        } else {
            None
        }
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
        let edit = match &change.edit {
            Edit::Add(_) => None,
            edit => Some(fingerprint(&[&edit_text(edit)])),
        };
        Self {
            object: change.object().to_string(),
            edit,
            is_destructive: change.is_destructive(),
            lost_rows: change.allow.map(|_| rows.unwrap_or(0)),
        }
    }

    /// Whether the review of this change extends to `change`. A drop is reviewed with all its rows,
    /// unless it had none. Any other loss is reviewed only with the rows that were counted.
    fn covers(&self, change: &Change) -> bool {
        let now = Self::of(change);
        if self.object != now.object || now.is_destructive && !self.is_destructive {
            return false;
        }
        let may_grow = self.lost_rows > Some(0) && change.allow == Some(Allow::Drop);
        may_grow || now.lost_rows <= self.lost_rows
    }

    /// Whether `now` makes the same edit to the same object. Any edit of a new object counts.
    fn has_edit_of(&self, now: &Self) -> bool {
        self.object == now.object && (self.edit.is_none() || self.edit == now.edit)
    }
}

impl SavedPlan {
    /// Whether a forecast, whose first `tasks` statements are those of tasks, is the saved one.
    fn has_forecast(&self, later: &[String], tasks: usize) -> bool {
        if self.revision > 0 || later.is_empty() {
            return later == self.later;
        }
        // Of revision 0, only the tasks can be compared: see `REVISION`.
        self.later.starts_with(&later[..tasks])
    }

    /// Returns the reviewed changes of a table.
    fn changes_of(&self, names: &SavedNames, table: &str) -> &[SavedChange] {
        self.changes.get(&names.of(table)).map_or(&[][..], Vec::as_slice)
    }

    /// Returns a line for each edit of a column that this plan doesn't have. If the pass continues a
    /// stopped run, the forecast and the replaced or dropped indexes are compared too.
    fn unreviewed_edits(
        &self,
        names: &SavedNames,
        pass: &Pass,
        forecast: &Forecast,
        is_continued: bool,
    ) -> Vec<String> {
        let mut changes: Vec<_> = pass.plan.changes_by_table().collect();
        if is_continued {
            changes.extend(forecast.whole.changes_by_table());
        }

        let mut lines = Vec::new();
        for (table, change) in changes {
            let is_column = matches!(change.object, Object::Column(_));
            let ends_index = matches!(change.edit, Edit::Index { from: Some(_), .. });
            let is_compared = is_column || is_continued && ends_index;
            let serves_other_change = matches!(change.edit, Edit::Step(_) | Edit::Verify(_));
            if !is_compared || serves_other_change {
                continue;
            }
            let now = SavedChange::of(change);
            if !self.changes_of(names, table).iter().any(|reviewed| reviewed.has_edit_of(&now)) {
                lines.push(difference(table, change));
            }
        }
        lines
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

        // A table with a task or a difference is affected, even if no statement changes it.
        let mut changes: BTreeMap<String, Vec<SavedChange>> = BTreeMap::new();
        for task in &pass.survey.bridge.tasks {
            changes.insert(names.of(&task.table.to_string()), Vec::new());
        }
        for difference in pass.survey.differences() {
            changes.insert(names.of(&difference.table), Vec::new());
        }
        for (table, change) in pass.plan.changes_by_table().chain(forecast.whole.changes_by_table())
        {
            changes.entry(names.of(table)).or_default().push(SavedChange::of(change));
        }

        // The two snapshots depend on which tables are affected, so they are added afterwards.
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

        // Read the tables and plan again, to compare the result with the saved plan.
        let mut tables = self.tables_of(connection, saved).await?;
        tables.retain(|name, _| saved.tables.contains_key(name));
        let pass = self.plan_affected(connection, saved, allow).await?;
        let statements = saved_statements(connection, &pass).await;
        let forecast = self.forecast(connection, &pass).await?;
        let saved_sql = sql_of(&saved.statements);
        let new_sql = sql_of(&statements);
        let later_sql = without_costs(&forecast);

        // A run that stopped between two statements can be recognised on any machine: the tables
        // have changed, and the new statements are the last of the saved ones.
        let is_tail = saved_sql.ends_with(&new_sql) && tables != saved.tables;
        let is_rest_of_plan = (saved_sql == new_sql || is_tail)
            && (saved.has_forecast(&later_sql, forecast.task_statements) || pass.is_empty());

        // An earlier run explains why the tables differ from their snapshot. That doesn't apply to
        // an unfinished run that was noted with `resume`, which has replaced the snapshot.
        let has_advanced = if saved.is_begun {
            pass.is_empty()
        } else {
            is_rest_of_plan && (new_sql.len() < saved_sql.len() || pass.is_empty())
        };
        let is_continued = has_advanced && !pass.is_empty();

        // The tables must be as they were saved, except for the work of such a run.
        let mut differences = Vec::new();
        if !has_advanced {
            differences = compare("table", &saved.tables, &tables);
        } else if is_continued {
            let done = &saved.statements[..saved_sql.len() - new_sql.len()];
            differences =
                self.compare_untouched(pass.survey.naming(), done, &saved.tables, &tables);
        }

        // The SQL must be the saved one. Only a resumed run may need other statements to finish.
        if !is_rest_of_plan && !saved.is_begun {
            let all_saved = [saved_sql, saved.later.clone()].concat();
            let all_new = [new_sql, later_sql].concat();
            differences.extend(differing_lines("", &all_saved, &all_new));
        }

        // A saved statement must also run in the way that was reviewed.
        for statement in &statements {
            let reviewed = saved.statements.iter().find(|reviewed| reviewed.sql == statement.sql);
            let Some(reviewed) = reviewed else { continue };
            let problem = match statement.deviation(reviewed) {
                Some(problem) => Some(problem),
                None => excess(connection, statement, reviewed).await,
            };
            if let Some(problem) = problem {
                differences.push(format!("+ {problem}: {}", statement.sql));
            }
        }

        // The later passes must not lose more than was reviewed.
        let names = SavedNames::new(pass.survey.naming(), &self.tables, Some(saved));
        for (table, change) in &forecast.losses {
            if !saved.changes_of(&names, table).iter().any(|reviewed| reviewed.covers(change)) {
                differences.push(difference(table, change));
            }
        }

        // A killed run leaves no snapshot, and a continued one has changed some tables. There, only
        // the edits show whether another person or program has changed a table.
        if is_continued || saved.tables.is_empty() {
            for line in saved.unreviewed_edits(&names, &pass, &forecast, is_continued) {
                if !differences.contains(&line) {
                    differences.push(line);
                }
            }
        }

        if !differences.is_empty() {
            // The account that saved the plan may not have seen the cause.
            differences.extend(pass.refusals().map(|refusal| format!("+ refused: {refusal}")));
        }
        Error::unless_saved(differences)?;

        // From now on, the first pass must stay as it is.
        self.saved = Some(SavedPlan { statements, ..saved.clone() });
        self.keep_to_saved(&pass)?;
        Ok(pass)
    }

    /// Compares the tables that the statements which are `done` can't have changed.
    fn compare_untouched(
        &self,
        naming: &Naming,
        done: &[SavedStatement],
        saved: &Snapshot,
        now: &Snapshot,
    ) -> Vec<String> {
        let mut touched = BTreeSet::new();
        for statement in done {
            // The plan of an earlier release doesn't say which table a statement changes.
            let Some(details) = &statement.details else { return Vec::new() };
            touched.insert(naming.parse(&details.table));
        }

        let mut saved_untouched = Snapshot::new();
        let mut now_untouched = Snapshot::new();
        for own in &self.tables {
            // A table also changes with those that it names, and with a type that it shares.
            let may_have_changed = self.is_among(naming, &own.full_name(), &touched)
                || own.foreign_keys.iter().any(|key| self.is_among(naming, &key.parent, &touched))
                || !own.inherits.is_empty()
                || own.partition_of.is_some()
                || own.columns.iter().any(|column| matches!(column.ty, Type::Enum { .. }));
            if may_have_changed {
                continue;
            }
            let name = own.full_name().to_string();
            if let Some(lines) = saved.get(&name) {
                saved_untouched.insert(name.clone(), lines.clone());
            }
            if let Some(lines) = now.get(&name) {
                now_untouched.insert(name, lines.clone());
            }
        }
        compare("table", &saved_untouched, &now_untouched)
    }

    /// Whether `keys` has a table, under its present name or under a former one, which a statement
    /// may have used.
    fn is_among(&self, naming: &Naming, table: &TableName, keys: &BTreeSet<TableKey>) -> bool {
        let key = naming.key(table);
        if keys.contains(&key) {
            return true;
        }
        let Some(own) = naming.find(&self.tables, &key) else { return false };
        naming.former(own).any(|former| keys.contains(&former))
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
            pass.plan.statements.iter().map(|statement| names.of(&statement.table)).collect();
        drifted.retain(|table| !saved.changes.contains_key(table));
        if drifted.is_empty() {
            return Ok(pass);
        }

        // Replace the structs of those tables by their present definitions, so that the planner
        // finds nothing to change there.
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
        for table in drifted {
            pass.plan.kept.push(Kept { table, reason: reason.to_owned() });
        }
        Ok(pass)
    }

    /// Fails if a pass goes beyond the saved plan.
    pub(crate) fn keep_to_saved(&self, pass: &Pass) -> Result<(), Error> {
        let Some(saved) = &self.saved else { return Ok(()) };
        if pass.is_empty() {
            return Ok(());
        }
        let mut differences = Vec::new();

        // Only the first pass is held to its SQL, because the later ones could only be forecast.
        if !self.learned.has_changed {
            let reviewed: BTreeSet<_> =
                saved.statements.iter().map(|statement| &statement.sql).collect();
            for statement in &pass.plan.statements {
                if !reviewed.contains(&statement.sql) {
                    differences.push(format!("+ {}", statement.sql));
                }
            }
        }

        // Every pass is held to the saved changes. An unaffected table may have none at all.
        let names = SavedNames::new(pass.survey.naming(), &self.tables, Some(saved));
        for (table, change) in pass.plan.changes_by_table() {
            let is_covered = saved.changes.get(&names.of(table)).is_some_and(|reviewed| {
                reviewed.iter().any(|saved_change| saved_change.covers(change))
                    || is_incidental(change, reviewed)
            });
            if !is_covered {
                differences.push(difference(table, change));
            }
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

        // Take the unaffected structs out, so that `compare` doesn't show their hashes.
        let names: BTreeSet<String> = before.keys().chain(now.keys()).cloned().collect();
        for name in names {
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

    /// Returns the definitions of the structs, with only a hash for those that `saved` doesn't affect.
    fn structs(&self, saved: &SavedPlan) -> Snapshot {
        let mut structs = Snapshot::new();
        for table in &self.tables {
            let name = table.full_name().to_string();
            let mut lines = definition(table);
            if !saved.changes.contains_key(&name) {
                let checksum = fingerprint(&[&lines.concat()]);
                lines = vec![format!("definition with the checksum {checksum}")];
            }
            structs.insert(name, lines);
        }
        structs
    }
}

/// Returns the line of [`Error::Outdated`] for a change that wasn't reviewed.
fn difference(table: &str, change: &Change) -> String {
    if let Some(stake) = &change.at_stake
        && let Some(rows) = stake.rows
    {
        return format!("+ {table}: {change}; {}: {rows}", stake.cause);
    }
    format!("+ {table}: {change}")
}

/// Whether a change that needs no permission only serves the reviewed ones, as the removal of a
/// half-built index does.
fn is_incidental(change: &Change, reviewed: &[SavedChange]) -> bool {
    let object = change.object();
    let is_harmless =
        change.allow.is_none() || change.risk == Risk::MayFail && !change.is_refused(&[]);
    if !is_harmless {
        return false;
    }

    let is_listed = reviewed.iter().any(|saved_change| saved_change.object == object.to_string());
    // The passes after a table's rename may also rename what a later one drops.
    let only_renames = change.follows_rename
        || matches!((object, &change.edit), (Object::Index(_), Edit::Rename { .. }));
    let is_temporary = object.kind_and_name().1.is_some_and(is_helper);
    let is_copy = matches!(object, Object::Rows | Object::Columns | Object::Constraints);
    is_listed || only_renames || is_temporary || is_copy && !change.is_destructive()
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

/// Returns the statements of a pass, each with its cost and its earlier runs.
async fn saved_statements(connection: &mut Connection, pass: &Pass) -> Vec<SavedStatement> {
    // The account may lack the right to read the history.
    let events = history::read(connection, u32::MAX).await.ok();
    let mut statements = Vec::new();
    for statement in &pass.plan.statements {
        statements.push(SavedStatement::of(connection, statement, events.as_deref()));
    }
    statements
}

fn sql_of(statements: &[SavedStatement]) -> Vec<String> {
    statements.iter().map(|statement| statement.sql.clone()).collect()
}

/// Names the cost that a statement has beyond the reviewed one. An account that can't try a
/// statement only estimates its cost, which may be too low for a small table.
async fn excess(
    connection: &mut Connection,
    now: &SavedStatement,
    reviewed: &SavedStatement,
) -> Option<&'static str> {
    let now = now.details.as_ref()?;
    let reviewed = reviewed.details.as_ref()?;
    let cost = now.excess(reviewed)?;
    if !reviewed.is_estimate {
        return Some(cost);
    }

    // A table that can't be counted is taken for a large one.
    let table = connection.dialect().table(&TableName { namespace: None, name: now.table.clone() });
    let row = connection.count(&row_beyond(&table, SMALL_TABLE_ROWS)).await;
    let is_small = matches!(row, Ok(None));
    if is_small { None } else { Some(cost) }
}

/// Returns the forecast without its comments, which depend on the rights of the account.
fn without_costs(forecast: &Forecast) -> Vec<String> {
    let mut statements = Vec::new();
    for sql in &forecast.statements {
        let start = lexer::code(sql, Syntax::COMMON).next().map_or(0, |token| token.start);
        statements.push(sql[start..].to_owned());
    }
    statements
}

/// Returns the lines in which two snapshots differ. `kind` is the word for their entries: `table`
/// or `struct`.
fn compare(kind: &str, saved: &Snapshot, now: &Snapshot) -> Vec<String> {
    let names: BTreeSet<&String> = saved.keys().chain(now.keys()).collect();
    let mut found = Vec::new();
    for name in names {
        let saved_lines = saved.get(name).map_or(&[][..], Vec::as_slice);
        let new_lines = now.get(name).map_or(&[][..], Vec::as_slice);
        found.extend(differing_lines(&format!("{kind} `{name}`: "), saved_lines, new_lines));
    }
    found
}

/// Returns the lines that only one side has, or a remark if only their order differs.
fn differing_lines(label: &str, saved: &[String], now: &[String]) -> Vec<String> {
    let mut found = Vec::new();
    for line in saved.iter().filter(|line| !now.contains(line)) {
        found.push(format!("- {label}{line}"));
    }
    for line in now.iter().filter(|line| !saved.contains(line)) {
        found.push(format!("+ {label}{line}"));
    }
    if found.is_empty() && saved != now {
        found.push(format!("+ {label}another order"));
    }
    found
}
