//! Saved plans: holds a sync to what was reviewed.
//!
//! The saved SQL is never run. A sync plans again, under its usual policy, and goes on only if it
//! gets the saved statements from the same structs and tables.
//!
//! The passes after a backfill can only be forecast, and a run that stopped between two related
//! statements may need others to finish. These are held to the saved *changes* instead: no other
//! table or column, no other drop, and no loss in more rows.

mod stored;

use std::collections::{BTreeMap, BTreeSet};

use super::definition::definition;
use super::unmanaged_drops::is_helper;
use crate::Connection;
use crate::declared::{Table, TableName, Type};
use crate::lexer::{self, Syntax};
use crate::naming::{Naming, TableKey};
use crate::plan::blocking::row_beyond;
use crate::plan::options::Revision;
use crate::plan::{Allow, Change, Edit, Error, Kept, Object, Risk};
use crate::release::records::history;
use crate::release::{Forecast, Pass, Release, fingerprint};
use stored::{SavedChange, SavedNames, SavedStatement, difference};
pub use stored::{SavedPlan, Snapshot};

/// The most rows for which a statement may cost more than the plan has estimated.
const SMALL_TABLE_ROWS: u64 = 10_000;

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
            revision: Revision::CURRENT,
            statements: saved_statements(connection, pass).await,
            later: without_costs(forecast),
            changes,
            structs: Snapshot::new(),
            tables: Snapshot::new(),
            is_begun: false,
        };
        saved.structs = structs(&self.tables_with(self.has_wide_columns()), &saved);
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
        self.options.saved_revision = Some(saved.revision);
        let was_wide = self.was_saved_wide(saved);
        let has_same_mapping = was_wide == self.has_wide_columns();
        Error::unless_saved(changed_structs(&self.tables_with(was_wide), saved))?;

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
        let is_resumed = saved.is_begun && has_same_mapping;
        if !is_rest_of_plan && !is_resumed {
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
            if !has_same_mapping {
                differences.push(format!(
                    "+ the plan was saved for `wide-columns = {was_wide}`; write that under \
                     `[package.metadata.doudou]` in Cargo.toml, or save a new plan"
                ));
            }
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
        let as_saved = self.tables_with(self.was_saved_wide(saved));
        for table in self.describe(connection, &as_saved).await?.tables {
            if let Some(lines) = tables.get_mut(&names.of(&table.full_name().to_string())) {
                lines.extend(definition(&table));
            }
        }
        Ok(tables)
    }

    fn has_wide_columns(&self) -> bool {
        self.tables.iter().any(Table::has_wide_columns)
    }

    /// Whether a plan was saved with wide columns.
    ///
    /// That setting is part of the saved definitions and checksums, also where it changes no column,
    /// as on PostgreSQL. So those are compared under the plan's setting, and only the SQL tells
    /// whether another setting makes a difference.
    fn was_saved_wide(&self, saved: &SavedPlan) -> bool {
        let is_wide = self.has_wide_columns();
        let changes = |is_wide: bool| changed_structs(&self.tables_with(is_wide), saved).len();
        if changes(!is_wide) < changes(is_wide) { !is_wide } else { is_wide }
    }

    /// Returns the structs as if their package had this value of `wide-columns`.
    fn tables_with(&self, is_wide: bool) -> Vec<Table> {
        let wide_columns = Some(is_wide);
        self.tables.iter().map(|table| Table { wide_columns, ..table.clone() }).collect()
    }
}

/// Lists the differences from the saved structs. Of an unaffected one, only a hash is known.
fn changed_structs(tables: &[Table], saved: &SavedPlan) -> Vec<String> {
    let mut before = saved.structs.clone();
    let mut now = structs(tables, saved);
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
        lines.push(format!("+ struct `{name}`: it {what} since the plan was saved, as by a merge"));
    }
    [compare("struct", &before, &now), lines].concat()
}

/// Returns the definitions of the structs, with only a hash for those that `saved` doesn't affect.
fn structs(tables: &[Table], saved: &SavedPlan) -> Snapshot {
    let mut structs = Snapshot::new();
    for table in tables {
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
