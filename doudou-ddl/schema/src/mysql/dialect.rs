//! The SQL that keeps two versions of a table working.

use super::model::ColumnType;
use super::{lower, sql};
use crate::declared::{Column, Table, TableName};
use crate::dialect::trigger::{Body, Trigger};
use crate::dialect::{Dialect, Health, Misfit, OTHER_DATABASE, Probe, Right};

const EVENTS: [&str; 2] = ["insert", "update"];

/// The triggers that are neither ours nor those of pt-online-schema-change.
const UNMANAGED_TRIGGERS: &str = "triggers WHERE event_object_schema = DATABASE() \
    AND LEFT(trigger_name, 12) <> 'doudou_link_' AND LEFT(trigger_name, 7) <> 'pt_osc_'";

// The servers' error codes.
const NO_COLUMN: &[u16] = &[1054];
const NO_TABLE: &[u16] = &[1142, 1146];
const NO_TRIGGER: &[u16] = &[1360];
const DENIED: &[u16] = &[1142, 1143];
const DEFINER_FAILS: &[u16] = &[1045, 1142, 1143, 1449];
const MANY_ROWS: &[u16] = &[1242];

pub(crate) struct MySql;

impl Dialect for MySql {
    fn misfits(&self, field: &Column, stored: &Column) -> Vec<Misfit> {
        super::describe::rows::misfits(field, stored)
    }

    fn exact_text(&self, column: &str) -> String {
        format!("CAST(CONVERT({column} USING utf8mb4) AS binary)")
    }

    fn identifier(&self, name: &str) -> String {
        sql::identifier(name)
    }

    fn string(&self, text: &str) -> String {
        sql::string(text)
    }

    fn now(&self) -> &'static str {
        "(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000)"
    }

    fn storage(&self) -> (&'static str, &'static str) {
        ("longtext", " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin")
    }

    fn counter(&self, name: &str) -> String {
        format!("{name} bigint NOT NULL AUTO_INCREMENT, INDEX ({name})")
    }

    fn numbered_key(&self, name: &str) -> String {
        format!("{name} bigint NOT NULL AUTO_INCREMENT PRIMARY KEY")
    }

    fn names(&self) -> (&'static str, &'static str) {
        ("varchar(190)", "varbinary(760)")
    }

    fn has_inline_indexes(&self) -> bool {
        true
    }

    fn exists(&self, name: &TableName) -> String {
        format!(
            "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = {}",
            sql::string(&name.name)
        )
    }

    /// MariaDB has no `server_uuid`, and a copy of MySQL's files has the same.
    fn server_identity(&self) -> &'static [&'static str] {
        &[
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('server_uuid', 'server_uid', 'server_id', \
           'hostname', 'port', 'datadir')",
        ]
    }

    fn cluster_identity(&self) -> &'static [&'static str] {
        &[
            "SHOW GLOBAL STATUS WHERE Variable_name = 'wsrep_cluster_state_uuid' \
             AND Value <> '' AND Value NOT LIKE '00000000-%'",
            "SHOW GLOBAL VARIABLES WHERE Variable_name = 'group_replication_group_name' \
             AND Value <> ''",
        ]
    }

    fn code_names(&self) -> &'static str {
        "SELECT CAST(table_name AS BINARY) FROM information_schema.views \
         WHERE table_schema NOT IN ('sys', 'mysql') \
         UNION SELECT CAST(routine_name AS BINARY) FROM information_schema.routines \
         WHERE routine_schema NOT IN ('sys', 'mysql')"
    }

    fn tables(&self) -> &'static str {
        "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()"
    }

    fn columns(&self) -> &'static str {
        "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = DATABASE()"
    }

    fn running_changes(&self) -> Option<&'static str> {
        Some(
            "SELECT id, info FROM information_schema.processlist WHERE db = DATABASE() \
             AND UPPER(SUBSTRING_INDEX(info, ' ', 1)) IN ('ALTER', 'CREATE', 'DROP', 'RENAME')",
        )
    }

    /// An invalid `sql_mode` fails with its own text.
    fn expect_database(&self, name: &str) -> String {
        let is_other = format!("NOT DATABASE() <=> {}", sql::string(name));
        format!(
            "SET NAMES utf8mb4;\nSET sql_mode = IF({is_other}, '{OTHER_DATABASE}', @@sql_mode);\n"
        )
    }

    /// A collation takes different texts for equal, and a float's text is rounded.
    fn differs(&self, one: &str, other: &str) -> String {
        format!("(NOT ({one} <=> {other} AND CAST({one} AS BINARY) <=> CAST({other} AS BINARY)))")
    }

    fn literal(&self, column: &Column) -> String {
        let name = sql::identifier(&column.name);
        match lower::type_of(&Table::default(), column) {
            // An enum sorts by the positions of its members.
            ColumnType::Integer { .. }
            | ColumnType::Decimal { .. }
            | ColumnType::Bit(_)
            | ColumnType::Enum(_) => format!("{name} + 0"),
            ColumnType::Binary(_) | ColumnType::Varbinary(_) | ColumnType::Blob(_) => {
                format!("CONCAT('x''', HEX({name}), '''')")
            }
            _ => format!("QUOTE({name})"),
        }
    }

    /// The servers use no index range to compare rows of several columns. So `(a, b) > (1, 2)` is
    /// written as `(a > 1 OR a = 1 AND b > 2)`, from the last column outwards.
    fn bound(&self, columns: &[String], values: &[String], is_after: bool) -> String {
        let (beyond, last_operator) = if is_after { (">", ">") } else { ("<", "<=") };
        let mut pairs = columns.iter().zip(values).rev();
        let last = pairs.next().map(|(column, value)| format!("{column} {last_operator} {value}"));
        pairs.fold(last.unwrap_or_default(), |rest, (column, value)| {
            format!("({column} {beyond} {value} OR {column} = {value} AND {rest})")
        })
    }

    /// InnoDB ends a deadlock by rolling back the smaller transaction, which would be a request's.
    /// So a batch of several rows first locks them all without waiting.
    fn batch(
        &self,
        table: &str,
        set: &str,
        range: &str,
        condition: &str,
        is_single: bool,
    ) -> String {
        let update = format!("UPDATE {table} SET {set} WHERE {range} AND {condition}");
        if is_single {
            return update;
        }
        format!(
            "START TRANSACTION; SELECT count({condition}) FROM {table} WHERE {range} \
             FOR UPDATE /*!80001 NOWAIT */ /*M!100300 NOWAIT */; {update}; COMMIT"
        )
    }

    fn touches_rows(&self) -> bool {
        true
    }

    fn create(&self, trigger: &Trigger<'_>) -> String {
        let body = Body {
            dialect: self,
            trigger,
            assign: |column, value| format!("SET {column} = {value};"),
            raise: |message| format!("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = {message};"),
        };
        let table = self.table(trigger.table);
        let mut sql = self.remove(&trigger.name, trigger.table);
        for (event, body) in EVENTS.into_iter().zip([body.on_insert(), body.on_update()]) {
            let order = trigger.precedes.map_or_default(|next| format!("PRECEDES {next}_{event} "));
            sql += &format!(
                "; CREATE TRIGGER {}_{event} BEFORE {event} ON {table} FOR EACH ROW {order}BEGIN {body} END",
                trigger.name
            );
        }
        // The lock keeps writers out between the drop of the old trigger and the new one.
        if trigger.replaces {
            format!("LOCK TABLES {table} WRITE; {sql}; UNLOCK TABLES")
        } else {
            sql
        }
    }

    fn working_trigger(&self, name: &str, table: &TableName) -> String {
        format!(
            "SELECT count(*) FROM information_schema.triggers WHERE event_object_schema = DATABASE() \
             AND event_object_table = {} AND trigger_name IN ('{name}_insert', '{name}_update') \
             AND CAST(definer AS BINARY) = CAST(CURRENT_USER() AS BINARY) HAVING count(*) = 2",
            sql::string(&table.name)
        )
    }

    /// The catalogue hides triggers from most accounts, and doesn't show what their definer may do.
    /// So one row is written, and rolled back.
    fn trigger_probes(&self, name: &str, table: &TableName, column: &str) -> Vec<(Probe, Health)> {
        // The subquery has too many rows if the engine couldn't roll the write back.
        let fails_without_rollback = format!(
            "SELECT (SELECT 1 UNION ALL SELECT 1 FROM information_schema.tables \
             WHERE table_schema = DATABASE() AND table_name = {} AND engine <> 'InnoDB')",
            sql::string(&table.name)
        );
        let table = self.table(table);
        let column = sql::identifier(column);
        // A write of no row runs no trigger, so it tests only the rights of this account.
        let write = |rows: u8| {
            format!(
                "SET @doudou_has_rows = EXISTS (SELECT 1 FROM {table}); START TRANSACTION; \
                 UPDATE {table} SET {column} = {column} LIMIT {rows}; \
                 INSERT IGNORE INTO {table} ({column}) SELECT NULL FROM DUAL WHERE {rows} AND NOT @doudou_has_rows; \
                 ROLLBACK"
            )
        };
        let probes = [
            (format!("SHOW CREATE TRIGGER {name}_insert"), NO_TRIGGER, Health::Lost),
            (format!("SHOW CREATE TRIGGER {name}_update"), NO_TRIGGER, Health::Lost),
            (fails_without_rollback, MANY_ROWS, Health::Sound),
            (write(0), DENIED, Health::Sound),
            (write(1), DEFINER_FAILS, Health::Broken),
        ];
        probes.map(|(sql, codes, health)| (Probe { sql, codes }, health)).into()
    }

    /// Each statement has a mistake that the server finds only after it has checked the rights.
    fn right_probe(&self, right: Right, table: &TableName) -> Option<Probe> {
        let table = self.table(table);
        Some(match right {
            Right::CreateTrigger => Probe {
                sql: format!(
                    "CREATE TRIGGER doudou_probe BEFORE INSERT ON {table} FOR EACH ROW SET NEW.doudou_probe = 1"
                ),
                codes: NO_COLUMN,
            },
            Right::ReplaceTrigger => {
                Probe { sql: "LOCK TABLES doudou_probe WRITE".to_owned(), codes: NO_TABLE }
            }
            Right::CreateView => Probe {
                sql: format!(
                    "CREATE OR REPLACE VIEW doudou_probe AS SELECT doudou_probe FROM {table}"
                ),
                codes: NO_COLUMN,
            },
        })
    }

    fn unmanaged_objects(&self, table: &TableName, next_name: &str) -> String {
        let table = sql::string(&table.name);
        let next_name = sql::string(next_name);
        // `BEFORE` triggers of inserts and updates on this table can change the written row.
        let timing = format!(
            "CASE WHEN event_object_table <> {table} THEN 'code' \
             WHEN action_timing = 'BEFORE' AND event_manipulation <> 'DELETE' THEN 'earlier' ELSE 'after' END"
        );
        let grant = "CONCAT(privilege_type, ' to ', grantee)";
        let is_own = format!("table_schema = DATABASE() AND table_name = {table}");
        let selects = [
            select_objects(
                ["'trigger'", "trigger_name", &timing, "action_statement"],
                UNMANAGED_TRIGGERS,
            ),
            select_objects(
                ["'view'", "table_name", "'code'", "view_definition"],
                "views WHERE table_schema = DATABASE()",
            ),
            select_objects(
                ["'routine'", "routine_name", "'code'", "routine_definition"],
                "routines WHERE routine_schema = DATABASE()",
            ),
            select_objects(
                ["'event'", "event_name", "'code'", "event_definition"],
                "events WHERE event_schema = DATABASE()",
            ),
            select_elsewhere("view", "table_schema", "table_name", "view_definition"),
            select_elsewhere("trigger", "event_object_schema", "trigger_name", "action_statement"),
            select_elsewhere("routine", "routine_schema", "routine_name", "routine_definition"),
            select_elsewhere("event", "event_schema", "event_name", "event_definition"),
            select_objects(
                ["'grant'", grant, "'grant'", "column_name"],
                &format!("column_privileges WHERE {is_own}"),
            ),
            // The grants on the table that its next name lacks.
            select_objects(
                ["'grant'", grant, "'code'", "table_name"],
                &format!(
                    "table_privileges WHERE {is_own} AND (grantee, privilege_type) NOT IN \
                     (SELECT grantee, privilege_type FROM information_schema.table_privileges \
                     WHERE table_schema = DATABASE() AND table_name = {next_name})"
                ),
            ),
        ];
        selects.join(" UNION ALL ")
    }

    fn triggers(&self, table: &TableName) -> String {
        format!(
            "SELECT trigger_name, CONCAT_WS(' ', event_manipulation, 'ON', action_statement) \
             FROM information_schema.{UNMANAGED_TRIGGERS} AND event_object_table = {}",
            sql::string(&table.name)
        )
    }

    fn hidden_code(&self) -> Option<&'static str> {
        Some(
            "SELECT 'routine', CAST(routine_name AS BINARY) FROM information_schema.routines \
             WHERE routine_schema = DATABASE() AND routine_definition IS NULL \
             UNION ALL SELECT 'view', CAST(table_name AS BINARY) FROM information_schema.views \
             WHERE table_schema = DATABASE() AND coalesce(view_definition, '') = ''",
        )
    }

    fn grants(&self) -> Option<&'static str> {
        Some("SHOW GRANTS")
    }

    fn mark_backfill(&self) -> &'static str {
        "SET @doudou_backfill = 1; "
    }

    fn skip_backfill(&self) -> &'static str {
        "put its body in `IF @doudou_backfill IS NULL THEN … END IF`"
    }

    fn estimate(&self, table: &TableName) -> String {
        self.exists(table).replacen("SELECT 1", "SELECT table_rows", 1)
    }

    fn warnings(&self) -> Option<&'static str> {
        Some("SHOW WARNINGS")
    }

    fn redefine(&self, _: &Column, definition: &str) -> Option<String> {
        Some(format!("MODIFY COLUMN {definition}"))
    }

    fn utc(&self, milliseconds: &str) -> String {
        format!(
            "CAST(TIMESTAMPADD(SECOND, {milliseconds} DIV 1000, '1970-01-01 00:00:00') AS char(19))"
        )
    }

    fn account(&self) -> &'static str {
        "USER()"
    }

    fn remove(&self, name: &str, _: &TableName) -> String {
        EVENTS.map(|event| format!("DROP TRIGGER IF EXISTS {name}_{event}")).join("; ")
    }

    /// `*` would leave out invisible columns.
    fn alias(&self, table: &Table, view: &TableName) -> String {
        let columns: Vec<_> =
            table.columns.iter().map(|column| sql::identifier(&column.name)).collect();
        format!(
            "CREATE OR REPLACE SQL SECURITY INVOKER VIEW {} AS SELECT {} FROM {}",
            self.table(view),
            columns.join(", "),
            self.table(&table.full_name())
        )
    }

    fn replace_alias(&self, table: &TableName, view: &TableName, spare: &TableName) -> String {
        let [table, view, spare] = [table, view, spare].map(|name| self.table(name));
        format!("RENAME TABLE {view} TO {spare}, {table} TO {view}")
    }
}

/// Returns one `SELECT` of [`Dialect::unmanaged_objects`]. `columns` are the expressions for an
/// object's kind, name, tie and text. `from` is a table of the catalogue with its `WHERE`.
fn select_objects(columns: [&str; 4], from: &str) -> String {
    // The parts of the catalogue differ in their collations.
    let columns =
        columns.map(|column| format!("CONVERT({column} USING utf8mb4) COLLATE utf8mb4_bin"));
    format!("SELECT {} FROM information_schema.{from}", columns.join(", "))
}

/// Like [`select_objects`], for the objects of other databases whose code mentions this one.
/// `schema`, `name` and `code` are columns of the catalogue's table for that `kind`.
fn select_elsewhere(kind: &str, schema: &str, name: &str, code: &str) -> String {
    let qualified_name = format!("CONCAT({schema}, '.', {name})");
    let from = format!(
        "{kind}s WHERE {schema} NOT IN (DATABASE(), 'sys', 'mysql', 'information_schema') \
         AND INSTR(CAST(LOWER({code}) AS BINARY), CAST(LOWER(DATABASE()) AS BINARY))"
    );
    select_objects([&format!("'{kind}'"), &qualified_name, "'elsewhere'", code], &from)
}
