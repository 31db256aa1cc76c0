//! Asks the server how it runs the statements of a table, on an empty copy.
//!
//! Each statement is tried with ever more costly algorithms, and later runs with the first that the
//! server accepts. The copy has no foreign keys and no past, so rules make up for those.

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
    rendered, split_alter,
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
    pub fn cost(&self, statement: &rendered::Statement) -> Option<Cost> {
        self.steps.by_sql.get(&statement.sql).map(|step| step.cost)
    }

    /// Returns the cost of an `ALTER TABLE` with the user's `ALGORITHM` and `LOCK`.
    pub(crate) fn forced_cost(
        &self,
        statement: &Statement,
        algorithm: Option<Algorithm>,
        lock: Option<Lock>,
    ) -> Option<Cost> {
        let mut cost = self.steps.of(statement)?.cost;
        // Unlike MariaDB, MySQL takes this for more than a limit.
        let rebuilds = algorithm == Some(Algorithm::Inplace)
            && !self.server().is_mariadb()
            && changes_layout(statement);
        let copies = algorithm == Some(Algorithm::Copy);
        if copies || rebuilds {
            cost.work = Work::Rewrite;
        }
        cost.lock = cost.lock.max(match lock {
            Some(Lock::Exclusive) => Some(TableLock::AccessExclusive),
            _ if copies || lock == Some(Lock::Shared) => Some(TableLock::Share),
            _ => rebuilds.then_some(TableLock::ShareUpdateExclusive),
        });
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

    /// Replaces the predicted costs of the latest plan, as far as they are asked for.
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

    /// Returns the findings for the statements, up to the first that fails.
    async fn try_table(&mut self, table: &Altered) -> Vec<Option<Finding>> {
        let mut found = Vec::new();
        // Each statement of a trial would stop the cluster, and its lock would hold on one node.
        if self.session.node.galera.is_some() {
            return found;
        }
        let is_innodb = [&table.old, &table.new]
            .iter()
            .all(|table| table.options.engine.as_deref() == Some("InnoDB"));
        // An administrator's account could write to a replica too.
        let writable = self
            .rows("SELECT @@sql_log_bin FROM DUAL WHERE @@read_only IN ('0', 'OFF')".to_owned())
            .await;
        let Some(is_logged) = writable.first().filter(|_| is_innodb).map(|row| row.text(0)) else {
            return found;
        };
        if !scratch::reserve(self).await {
            return found;
        }
        // Replicas have no use for the trial. Without the right for this setting, they repeat it.
        self.query("SET sql_log_bin = 0".to_owned()).await;
        let remove = format!("DROP TABLE IF EXISTS {SCRATCH}");
        // The batch stops at its first error, so nothing is created that can't be dropped.
        let create =
            format!("{remove}; CREATE TABLE {SCRATCH} LIKE {}", identifier(&table.stored.name));
        // An estimate is better than a plan that waits for a locked table.
        if self.query_briefly(&create).await.error.is_none() {
            self.repeat_past(table).await;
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
        }
        self.query(format!("SET sql_log_bin = {is_logged}")).await;
        scratch::release(self).await;
        found
    }

    /// Gives the copy the hidden column that a dropped full-text index has left in the table.
    async fn repeat_past(&mut self, table: &Altered) {
        let text = table.old.columns.iter().find(|column| {
            column.generated.is_none()
                && matches!(
                    column.ty,
                    ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_)
                )
        });
        if let Some(column) = text
            && self.innodb(&table.stored.name, "n_cols").await
                > self.innodb(SCRATCH, "n_cols").await
        {
            let index = format!("INDEX {SCRATCH} ON {SCRATCH}");
            self.query(format!(
                "CREATE FULLTEXT {index} ({}); DROP {index}",
                identifier(&column.name)
            ))
            .await;
        }
    }

    async fn try_statement(&mut self, table: &Altered, statement: &Statement) -> Option<Finding> {
        let is_mariadb = self.server().is_mariadb();
        let (_, all) = split_alter(zone::without_setting(statement)).filter(|_| statement.alter)?;
        let clauses: Vec<_> =
            all.iter().filter_map(|clause| for_copy(clause, table, is_mariadb)).collect();
        // MySQL rejects `LOCK=NONE` for a statement without clauses, but not for foreign keys.
        if clauses.is_empty() {
            let algorithm = if is_mariadb { NO_COPY } else { IN_PLACE };
            return Some(Finding { method: Method::Definition, algorithm, is_estimate: false });
        }
        let mut renamed = statement.changes.iter().filter_map(|change| match &change.edit {
            Edit::Rename { from } => Some(from),
            _ => None,
        });
        let mut may_be_instant = clauses.len() == all.len()
            && !renamed.any(|old| table.key_columns.iter().any(|name| same_name(name, old)));
        let mut is_estimate = false;
        if is_mariadb && adds_computed_default(table) {
            // MariaDB adds such a column instantly only to an empty table.
            let insert = format!(
                "SET STATEMENT check_constraint_checks = 0 FOR INSERT IGNORE INTO {SCRATCH} () VALUES ()"
            );
            is_estimate = self.query(insert).await.error.is_some();
        } else if self.server().mysql(8, 0, 29) && changes_layout(statement) {
            let versions = self.innodb(&table.stored.name, "total_row_versions").await;
            let most = if self.server().mysql(9, 1, 0) { 255 } else { 64 };
            may_be_instant &= versions < Some(most);
            is_estimate = versions.is_none();
        }
        let before = self.innodb(SCRATCH, "table_id").await;
        is_estimate |= before.is_none() && changes_layout(statement);
        let ladder = [may_be_instant.then_some(INSTANT), is_mariadb.then_some(NO_COPY)];
        for algorithm in ladder.into_iter().flatten().chain([IN_PLACE, SHARED, COPY]) {
            let alter = format!(
                "ALTER TABLE {SCRATCH} {}",
                [&clauses[..], &[algorithm.to_owned()]].concat().join(", ")
            );
            match self.query(alter).await.error {
                Some(failure) if error::is_about_algorithm(&failure) => continue,
                Some(_) => return None,
                None => {}
            }

            // MariaDB builds a column's indexes anew for another collation.
            let sorts = algorithm == NO_COPY
                && statement
                    .changes
                    .iter()
                    .any(|change| matches!(change.edit, Edit::Collation { .. }));
            let in_place =
                if statement.adds_rule || sorts { Method::Scan } else { Method::Definition };
            // InnoDB gives a rebuilt table a new id.
            let is_rebuilt =
                before.zip(self.innodb(SCRATCH, "table_id").await).map(|(old, new)| old != new);
            let (method, is_estimate) = match (algorithm, is_rebuilt) {
                (INSTANT, _) => (Method::Definition, is_estimate),
                (NO_COPY, _) | (IN_PLACE, Some(false)) => (in_place, is_estimate),
                (IN_PLACE, None) if !is_mariadb && !changes_layout(statement) => {
                    (self.steps.of(statement)?.method.min(Method::Rebuild), true)
                }
                (IN_PLACE, _) => (Method::Rebuild, is_estimate),
                (SHARED, Some(false)) => (Method::BlockingScan, false),
                (_, is_rebuilt) => (Method::Copy, algorithm == SHARED && is_rebuilt.is_none()),
            };
            return Some(Finding { method, algorithm, is_estimate });
        }
        None
    }

    /// Returns a number from InnoDB's entry of a table. That needs the privilege `PROCESS`.
    async fn innodb(&mut self, table: &str, column: &str) -> Option<u64> {
        let view = if self.server().mysql(8, 0, 0) { "innodb_tables" } else { "innodb_sys_tables" };
        // InnoDB encodes other characters.
        let pattern = |name: &str| {
            name.replace(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_', "%")
                .replace('_', r"\_")
        };
        let name = string(&format!("{}/{}", pattern(self.database()), pattern(table)));
        let query = format!(
            "SELECT MAX({column}) FROM information_schema.{view} \
             WHERE name LIKE {name} OR name LIKE CONCAT({name}, '#p#%')"
        );
        self.rows(query).await.first()?.number(0)
    }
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

fn adds_computed_default(Altered { old, new, .. }: &Altered) -> bool {
    let mut added = new.columns.iter().filter(|column| old.column(&column.name).is_none());
    added.any(|column| matches!(column.default, Some(DefaultValue::Expression(_))))
}

/// Returns a clause as the copy needs it, or `None` for one about a foreign key.
fn for_copy(clause: &str, table: &Altered, is_mariadb: bool) -> Option<String> {
    if has_word(clause, 1, "FOREIGN") || has_word(clause, 3, "FOREIGN") {
        return None;
    }
    // On MySQL, the checks of the copy are numbered, and the original's names are taken.
    let names = table.stored.checks.iter().filter_map(|check| check.name.as_ref());
    for (name, number) in names.filter(|_| !is_mariadb).zip(1..) {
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
