//! Asks the server how it runs the statements of a table, on an empty copy.
//!
//! Each statement is tried with ever more costly algorithms, and later runs with the first that the
//! server accepts. The copy has no foreign keys, and no traces of the table's earlier changes, so
//! rules account for those.

use doudou_connect::mysql::error;

use super::{scratch, zone};
use crate::lexer::{self, Syntax};
use crate::mysql::apply::wrapper;
use crate::mysql::diff::Method;
use crate::mysql::model::{ColumnType, DefaultValue, Server, same_name};
use crate::mysql::session::Connection;
use crate::mysql::sql::{identifier, string};
use crate::mysql::steps::Altered;
use crate::mysql::steps::trials::{Finding, SCRATCH, Trials};
use crate::plan::blocking::{COUNTING, row_beyond};
use crate::plan::{
    Algorithm, Cost, Edit, Error, Lock, Object, Sign, Statement, TableLock, Work, Wrapper,
    split_alter,
};

const INSTANT: &str = "ALGORITHM=INSTANT";
const NO_COPY: &str = "ALGORITHM=NOCOPY, LOCK=NONE";
const IN_PLACE: &str = "ALGORITHM=INPLACE, LOCK=NONE";
const SHARED: &str = "ALGORITHM=INPLACE, LOCK=SHARED";
const COPY: &str = "ALGORITHM=COPY";

impl Connection {
    /// See [`crate::Connection::measure_costs`].
    #[doc(hidden)]
    pub fn measure_costs(&mut self, wrapper: Option<Wrapper>) -> Result<(), Error> {
        wrapper.iter().try_for_each(|wrapper| wrapper::check(self, wrapper))?;
        self.trials = Trials { is_on: true, wrapper, ..Trials::default() };
        Ok(())
    }

    /// See [`crate::Connection::cost`].
    #[doc(hidden)]
    #[must_use]
    pub fn cost(&self, statement: &Statement) -> Option<Cost> {
        self.steps.of(statement).map(|step| step.cost)
    }

    /// Returns the cost of an `ALTER TABLE` with the user's `ALGORITHM` and `LOCK`.
    pub(crate) fn forced_cost(
        &self,
        statement: &Statement,
        algorithm: Option<Algorithm>,
        lock: Option<Lock>,
    ) -> Option<Cost> {
        let mut cost = self.steps.of(statement)?.cost;
        // For MariaDB, `INPLACE` is only the most costly algorithm allowed. MySQL obeys it, and
        // rebuilds the table to add or drop a column.
        let rebuilds = algorithm == Some(Algorithm::Inplace)
            && !self.server().is_mariadb()
            && changes_layout(statement);
        let copies = algorithm == Some(Algorithm::Copy);
        if copies || rebuilds {
            cost.work = Work::Rewrite;
        }

        let forced_lock = if lock == Some(Lock::Exclusive) {
            Some(TableLock::AccessExclusive)
        } else if copies || lock == Some(Lock::Shared) {
            Some(TableLock::Share)
        } else if rebuilds {
            Some(TableLock::ShareUpdateExclusive)
        } else {
            None
        };
        cost.lock = cost.lock.max(forced_lock);
        Some(cost)
    }

    /// Returns the work for which a statement blocks writes, if its table has more than `rows` rows.
    pub(crate) async fn blocking_work(
        &mut self,
        statement: &Statement,
        rows: u64,
    ) -> Result<Work, Error> {
        if let Some(table) = self.steps.altered.get(&statement.table).cloned() {
            if !self.has_more_rows(&table.stored.name, rows).await? {
                return Ok(Work::None);
            }
            self.measure(&table).await;
        }
        Ok(match self.steps.of(statement) {
            Some(step) if step.cost.blocks_writes() => step.cost.work,
            Some(_) => Work::None,
            None => Work::Rewrite,
        })
    }

    pub(super) async fn has_more_rows(&mut self, table: &str, rows: u64) -> Result<bool, Error> {
        let sets = self.query(row_beyond(&identifier(table), rows)).await.complete(COUNTING)?;
        Ok(!sets.iter().all(Vec::is_empty))
    }

    /// Replaces the predicted costs of the latest plan by measured ones: for all tables if trials
    /// are on, and otherwise for those that have been tried already.
    pub(super) async fn measure_plan(&mut self) -> Result<(), Error> {
        for table in self.steps.altered.clone().into_values() {
            if self.trials.is_on || self.is_tried(&table) {
                self.measure(&table).await;
                wrapper::assign(self, &table).await?;
            }
        }
        Ok(())
    }

    fn is_tried(&self, table: &Altered) -> bool {
        table.statements.iter().all(|statement| self.trials.findings.contains_key(&statement.sql))
    }

    /// Tries the statements of a table unless that is done, and stores the results in their steps.
    async fn measure(&mut self, table: &Altered) {
        if !self.is_tried(table) {
            let mut found = self.try_table(table).await.into_iter();
            for statement in &table.statements {
                self.trials.findings.insert(statement.sql.clone(), found.next().flatten());
            }
        }
        for statement in table.statements.iter().filter(|statement| statement.alter) {
            let Some(step) = self.steps.by_sql.get_mut(&statement.sql) else { continue };
            step.algorithm = match self.trials.findings[&statement.sql] {
                Some(Finding { method, algorithm, is_estimate }) => {
                    step.set_method(statement, method, is_estimate && !step.must_copy);
                    Some(if step.must_copy { COPY } else { algorithm })
                }
                None => predicted_algorithm(statement, step.method, &self.session.server),
            };
        }
    }

    /// Returns the findings for the statements, up to the first that fails. Returns none if a trial
    /// is impossible.
    async fn try_table(&mut self, table: &Altered) -> Vec<Option<Finding>> {
        // Each statement of a trial would stop the cluster, and its lock would hold on one node.
        if self.session.node.galera.is_some() {
            return Vec::new();
        }
        let is_innodb = [&table.old, &table.new]
            .iter()
            .all(|table| table.options.engine.as_deref() == Some("InnoDB"));
        // The query has no row on a read-only server. An administrator's account could write there.
        let writable = self
            .rows("SELECT @@sql_log_bin FROM DUAL WHERE @@read_only IN ('0', 'OFF')".to_owned())
            .await;
        let Some(was_logged) = writable.first().map(|row| row.text(0)) else { return Vec::new() };
        if !is_innodb || !scratch::reserve(self).await {
            return Vec::new();
        }

        // Replicas have no use for the trial. Without the right for this setting, they repeat it.
        self.query("SET sql_log_bin = 0".to_owned()).await;
        let found = self.try_on_copy(table).await;
        self.query(format!("SET sql_log_bin = {was_logged}")).await;
        scratch::release(self).await;
        found
    }

    /// Creates the empty copy, runs the statements on it, and drops it. An `UPDATE` has no finding.
    async fn try_on_copy(&mut self, table: &Altered) -> Vec<Option<Finding>> {
        let remove = format!("DROP TABLE IF EXISTS {SCRATCH}");
        // The batch stops at its first error, so nothing is created that can't be dropped.
        let create =
            format!("{remove}; CREATE TABLE {SCRATCH} LIKE {}", identifier(&table.stored.name));
        // An estimate is better than a plan that waits for a locked table.
        if self.query_briefly(&create).await.error.is_some() {
            return Vec::new();
        }
        self.add_hidden_column(table).await;

        let mut found = Vec::new();
        for statement in &table.statements {
            if statement.is_update() {
                found.push(None);
            } else if let Some(finding) = self.try_statement(table, statement).await {
                found.push(Some(finding));
            } else {
                break;
            }
        }
        self.query(remove).await;
        found
    }

    /// Gives the copy the hidden column that a dropped full-text index has left in the table, by
    /// creating and dropping such an index on any text column.
    async fn add_hidden_column(&mut self, table: &Altered) {
        let text = table.old.columns.iter().find(|column| {
            column.generated.is_none()
                && matches!(
                    column.ty,
                    ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_)
                )
        });
        let Some(text) = text else { return };

        let columns_of_table = self.innodb(&table.stored.name, "n_cols").await;
        let columns_of_copy = self.innodb(SCRATCH, "n_cols").await;
        if columns_of_table > columns_of_copy {
            let index = format!("INDEX {SCRATCH} ON {SCRATCH}");
            let column = identifier(&text.name);
            self.query(format!("CREATE FULLTEXT {index} ({column}); DROP {index}")).await;
        }
    }

    /// Runs an `ALTER TABLE` on the copy, and returns how the server did it. Returns `None` for
    /// another kind of statement, or if it fails.
    async fn try_statement(&mut self, table: &Altered, statement: &Statement) -> Option<Finding> {
        if !statement.alter {
            return None;
        }
        let is_mariadb = self.server().is_mariadb();
        let (_, all_clauses) = split_alter(zone::without_setting(statement))?;
        let clauses: Vec<_> =
            all_clauses.iter().filter_map(|clause| for_copy(clause, table, is_mariadb)).collect();
        // MySQL rejects `LOCK=NONE` for a statement without clauses, but not for foreign keys.
        if clauses.is_empty() {
            let algorithm = if is_mariadb { NO_COPY } else { IN_PLACE };
            return Some(Finding { method: Method::Definition, algorithm, is_estimate: false });
        }

        // The copy would accept `INSTANT` in some cases in which the real table doesn't.
        let changes_foreign_key = clauses.len() != all_clauses.len();
        let mut may_be_instant = !changes_foreign_key && !renames_key_column(statement, table);
        let mut is_estimate = false;
        if is_mariadb && adds_computed_default(table) {
            // MariaDB adds such a column instantly only to an empty table.
            let insert = format!(
                "SET STATEMENT check_constraint_checks = 0 FOR INSERT IGNORE INTO {SCRATCH} () VALUES ()"
            );
            is_estimate = self.query(insert).await.error.is_some();
        } else if self.server().mysql(8, 0, 29) && changes_layout(statement) {
            // Each instant change of the columns uses up one of a table's row versions.
            let versions = self.innodb(&table.stored.name, "total_row_versions").await;
            let most = if self.server().mysql(9, 1, 0) { 255 } else { 64 };
            may_be_instant &= versions.is_none_or(|versions| versions < most);
            is_estimate = versions.is_none();
        }

        // InnoDB gives a rebuilt table a new id.
        let old_id = self.innodb(SCRATCH, "table_id").await;
        is_estimate |= old_id.is_none() && changes_layout(statement);
        let algorithm = self.alter_copy(&clauses, may_be_instant).await?;
        let new_id = self.innodb(SCRATCH, "table_id").await;
        let is_rebuilt = old_id.zip(new_id).map(|(old, new)| old != new);

        self.interpret_trial(statement, algorithm, is_rebuilt, is_estimate)
    }

    /// Alters the copy with the cheapest algorithm that the server accepts, and returns that.
    /// Returns `None` if the statement fails for another reason than its algorithm.
    async fn alter_copy(
        &mut self,
        clauses: &[String],
        may_be_instant: bool,
    ) -> Option<&'static str> {
        let mut algorithms = Vec::new();
        if may_be_instant {
            algorithms.push(INSTANT);
        }
        if self.server().is_mariadb() {
            algorithms.push(NO_COPY);
        }
        algorithms.extend([IN_PLACE, SHARED, COPY]);

        let clauses = clauses.join(", ");
        for algorithm in algorithms {
            match self.query(format!("ALTER TABLE {SCRATCH} {clauses}, {algorithm}")).await.error {
                None => return Some(algorithm),
                Some(failure) if error::is_about_algorithm(&failure) => {}
                Some(_) => return None,
            }
        }
        None
    }

    /// Derives the method from the algorithm that the server has accepted. `is_rebuilt` is `None`
    /// if the account can't read InnoDB's ids. `is_estimate` says whether the copy may have behaved
    /// differently from the table.
    fn interpret_trial(
        &self,
        statement: &Statement,
        algorithm: &'static str,
        is_rebuilt: Option<bool>,
        is_estimate: bool,
    ) -> Option<Finding> {
        // MariaDB builds a column's indexes anew for another collation.
        let builds_indexes = algorithm == NO_COPY
            && statement.changes.iter().any(|change| matches!(change.edit, Edit::Collation { .. }));
        let without_rebuild =
            if statement.adds_rule || builds_indexes { Method::Scan } else { Method::Definition };

        let (method, is_estimate) = match (algorithm, is_rebuilt) {
            (INSTANT, _) => (Method::Definition, is_estimate),
            (NO_COPY, _) | (IN_PLACE, Some(false)) => (without_rebuild, is_estimate),
            // MySQL has no `NOCOPY`, so nothing shows whether it rebuilt the table. The prediction
            // stands, except that the trial has ruled out anything that blocks writes.
            (IN_PLACE, None) if !self.server().is_mariadb() && !changes_layout(statement) => {
                (self.steps.of(statement)?.method.min(Method::Rebuild), true)
            }
            (IN_PLACE, _) => (Method::Rebuild, is_estimate),
            (SHARED, Some(false)) => (Method::BlockingScan, false),
            // It may have been only a scan, so this is the worse of two cases.
            (SHARED, None) => (Method::Copy, true),
            _ => (Method::Copy, false),
        };
        Some(Finding { method, algorithm, is_estimate })
    }

    /// Returns a number from InnoDB's entry of a table. That needs the privilege `PROCESS`.
    async fn innodb(&mut self, table: &str, column: &str) -> Option<u64> {
        let view = if self.server().mysql(8, 0, 0) { "innodb_tables" } else { "innodb_sys_tables" };
        let name = string(&format!("{}/{}", name_pattern(self.database()), name_pattern(table)));
        // Each partition has an entry of its own.
        let query = format!(
            "SELECT MAX({column}) FROM information_schema.{view} \
             WHERE name LIKE {name} OR name LIKE CONCAT({name}, '#p#%')"
        );
        self.rows(query).await.first()?.number(0)
    }
}

/// Returns a `LIKE` pattern for a name in InnoDB's catalogue. InnoDB encodes all characters except
/// ASCII letters, digits and `_`, so those others match anything.
fn name_pattern(name: &str) -> String {
    name.replace(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_', "%")
        .replace('_', r"\_")
}

/// Returns the algorithm that holds the server to a prediction, unless that is the worst case.
fn predicted_algorithm(
    statement: &Statement,
    method: Method,
    server: &Server,
) -> Option<&'static str> {
    Some(match method {
        Method::BlockingScan | Method::Copy => return None,
        Method::Definition | Method::Scan if server.is_mariadb() => NO_COPY,
        Method::Definition if changes_layout(statement) => INSTANT,
        Method::Definition | Method::Scan | Method::Rebuild => IN_PLACE,
    })
}

/// Whether a statement adds or drops a column.
fn changes_layout(statement: &Statement) -> bool {
    statement
        .changes
        .iter()
        .any(|change| change.sign() != Sign::Change && matches!(change.object(), Object::Column(_)))
}

/// Whether a statement renames a column on either side of a foreign key.
fn renames_key_column(statement: &Statement, table: &Altered) -> bool {
    statement.changes.iter().any(|change| {
        let Edit::Rename { from } = &change.edit else { return false };
        table.key_columns.iter().any(|name| same_name(name, from))
    })
}

/// Whether the table gets a column whose default is an expression.
fn adds_computed_default(Altered { old, new, .. }: &Altered) -> bool {
    let mut added = new.columns.iter().filter(|column| old.column(&column.name).is_none());
    added.any(|column| matches!(column.default, Some(DefaultValue::Expression(_))))
}

/// Returns a clause as the copy needs it, or `None` for one about a foreign key.
fn for_copy(clause: &str, table: &Altered, is_mariadb: bool) -> Option<String> {
    // The forms are `DROP FOREIGN KEY …` and `ADD CONSTRAINT name FOREIGN KEY …`.
    if has_word(clause, 1, "FOREIGN") || has_word(clause, 3, "FOREIGN") {
        return None;
    }
    if is_mariadb {
        return Some(clause.to_owned());
    }

    // On MySQL, the checks of the copy are numbered, and the original's names are taken.
    let names = table.stored.checks.iter().filter_map(|check| check.name.as_ref());
    for (name, number) in names.zip(1..) {
        for verb in ["DROP CHECK", "ALTER CHECK", "ADD CONSTRAINT"] {
            if let Some(rest) = clause.strip_prefix(&format!("{verb} {}", identifier(name))) {
                return Some(format!("{verb} {SCRATCH}_chk_{number}{rest}"));
            }
        }
    }
    Some(clause.to_owned())
}

fn has_word(clause: &str, position: usize, word: &str) -> bool {
    lexer::code(clause, Syntax::BACKTICKS).nth(position).is_some_and(|token| token.is(word))
}
