//! Repeats a case on SQLite, and requires the outcome that it had on a server.
//!
//! The server reads `before.sql`. Its tables are then created by doudou's SQLite writer and get the
//! same rows, as if an earlier version of the structs had made them.

mod rows;

use doudou_ddl::Options;
use doudou_ddl::model::Schema;
use doudou_ddl::model::{ColumnType, IntegerKind};
use doudou_schema::mysql::database::{Connection, inspect};
use doudou_schema::plan::{ApplyOptions, Error, RefusedChange};
use doudou_schema::sqlite;
use doudou_test_support::mysql_server::Database;
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};

use self::rows::{Rows, Shown, quoted};
use crate::case::Case;
use crate::sync::{Outcome, structs};

/// The tables and rows of a server's database.
pub(crate) struct State {
    pub(crate) schema: Schema,
    pub(crate) rows: Rows<Shown>,
}

impl State {
    pub(crate) async fn read(database: &Database) -> Self {
        let mut connection = Connection::open(&database.url.parse().unwrap()).await.unwrap();
        let schema = inspect(&mut connection).await.unwrap().schema;
        Self { rows: rows::of_server(database, &schema).await, schema }
    }
}

/// The relation between the outcomes on SQLite and on the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    /// Both arrive, with the same values.
    Arrives,
    /// Both refuse, and change nothing.
    Refuses,
    /// The server refuses a type that may lose values. SQLite looks at the values, and keeps all.
    KeepsAllValues,
    /// SQLite has the outcome that the case's `sqlite.txt` states and explains.
    DiffersAsStated,
    /// The structs have errors, so no database is involved.
    HasNoDatabase,
    /// SQLite has no geometry.
    HasGeometry,
}

/// Runs the case. `after` is the server's state after the sync and `then.sql`.
pub(crate) async fn check(
    case: &Case,
    database: &Database,
    (before, after): (&State, &State),
    on_server: &Outcome,
) -> Result<Verdict, String> {
    let Ok(desired) = structs(case) else { return Ok(Verdict::HasNoDatabase) };
    let mut columns =
        desired.tables.iter().chain(&before.schema.tables).flat_map(|table| &table.columns);
    if columns.any(|column| matches!(column.ty, ColumnType::Geometry(_))) {
        return Ok(Verdict::HasGeometry);
    }
    let text = |file| case.text(file, database.server);
    let (verdict, outcome) = match run(case, &text, &desired, before).await {
        Ok(Ended::Arrived(found)) => {
            let is_refused = !on_server.refused.is_empty() || !on_server.error.is_empty();
            // The declared types come first.
            let tables = desired.tables.iter().chain(&after.schema.tables).cloned().collect();
            let expected = rows::stored(&after.rows, &Schema { tables, views: Vec::new() });
            let verdict = if is_refused { Verdict::KeepsAllValues } else { Verdict::Arrives };
            let is_by_type = on_server.error.is_empty()
                && on_server
                    .refused
                    .lines()
                    .all(|line| line.ends_with("allow-data-loss lets it through"));
            (
                (found == expected && is_by_type).then_some(verdict),
                format!("arrives\n{}", shown(&found)),
            )
        }
        Ok(Ended::Refused(refused)) => {
            let permissions = |text: &str| -> std::collections::BTreeSet<_> {
                text.lines().map(|line| line.rsplit("; ").next().map(str::to_owned)).collect()
            };
            // Values that SQLite can't convert are refused whatever the flags.
            let is_same = !on_server.refused.is_empty()
                && (permissions(&refused) == permissions(&on_server.refused)
                    || on_server.refused.contains("allow-data-loss lets")
                        && refused.contains("rows that do not fit the type"));
            (is_same.then_some(Verdict::Refuses), format!("is refused\n{refused}"))
        }
        Ok(Ended::Failed(error)) => {
            ((!on_server.error.is_empty()).then_some(Verdict::Refuses), format!("fails\n{error}\n"))
        }
        Ok(Ended::NotStarted(error)) => (None, format!("can't start\n{error}\n")),
        Err(wrong) => return Err(wrong),
    };
    let stated = text("sqlite.txt");
    match (verdict, stated.split_once('\n')) {
        (Some(verdict), None) => Ok(verdict),
        (Some(_), Some(_)) => Err("it agrees with the server: remove sqlite.txt".to_owned()),
        (None, Some((_reason, stated))) if stated == outcome => Ok(Verdict::DiffersAsStated),
        (None, _) => {
            let Outcome { refused, error, .. } = on_server;
            let rows = shown(&rows::stored(&after.rows, &after.schema));
            Err(format!(
                "it {outcome}--- the server\n{refused}{error}{rows}--- sqlite.txt\n{stated}"
            ))
        }
    }
}

enum Ended {
    Arrived(Rows<String>),
    Refused(String),
    Failed(String),
    /// SQLite can't hold the initial tables or rows.
    NotStarted(String),
}

/// Syncs a copy of `before`. Fails if a refusal changes anything, or if a second plan isn't empty.
async fn run(
    case: &Case,
    text: &impl Fn(&'static str) -> String,
    desired: &Schema,
    before: &State,
) -> Result<Ended, String> {
    let mut connection = SqliteConnection::connect("sqlite::memory:").await.unwrap();
    let connection = &mut connection;
    if let Err(error) = copy(connection, before, &text("before.sql")).await {
        return Ok(Ended::NotStarted(error));
    }
    let dump = async |connection: &mut SqliteConnection| {
        (sqlite::definitions(connection, "").await.unwrap(), rows::of_sqlite(connection).await)
    };
    let original = dump(connection).await;
    let apply = ApplyOptions { allow: case.allowed.clone(), ..ApplyOptions::default() };
    let ended = match sqlite::apply(connection, desired, &case.options, &apply, &mut ()).await {
        Ok(_) => {
            let again = sqlite::plan(connection, desired, &case.options).await;
            if !again.as_ref().is_ok_and(doudou_ddl::Plan::is_empty) {
                return Err(format!("a second run finds more: {again:?}"));
            }
            execute(connection, text("then.sql")).await?;
            return Ok(Ended::Arrived(rows::of_sqlite(connection).await));
        }
        Err(Error::Refused(changes)) => {
            let mut refused = String::new();
            for RefusedChange { table, change } in &changes {
                crate::sync::refusal(&mut refused, table, change);
            }
            Ended::Refused(refused)
        }
        Err(error) => Ended::Failed(cause(&error)),
    };
    if dump(connection).await == original { Ok(ended) } else { Err("something changed".into()) }
}

/// Formats an error without the heading of a conflict.
fn cause(error: &Error) -> String {
    match error {
        Error::Conflicts(conflicts) => conflicts.iter().map(ToString::to_string).collect(),
        _ => error.to_string(),
    }
}

/// Creates the tables, rows and views. Triggers are in the server's own language, and are left out.
async fn copy(connection: &mut SqliteConnection, state: &State, sql: &str) -> Result<(), String> {
    let schema = as_written(state.schema.clone(), sql);
    let (options, apply) = (Options::default(), ApplyOptions::default());
    let created = sqlite::apply(connection, &schema, &options, &apply, &mut ()).await;
    created.map_err(|error| cause(&error))?;
    let mut script = "BEGIN; PRAGMA defer_foreign_keys = ON;".to_owned();
    for (name, rows) in rows::stored(&state.rows, &schema) {
        let table = schema.table(&name).unwrap();
        for mut row in rows {
            row.retain(|column, _| table.column(column).unwrap().generated.is_none());
            let columns = row.keys().map(|name| quoted(name)).collect::<Vec<_>>().join(", ");
            let values = row.into_values().collect::<Vec<_>>().join(", ");
            script += &format!("INSERT INTO {} ({columns}) VALUES ({values});", quoted(&name));
        }
    }
    script.extend(sql.lines().filter(|line| line.starts_with("CREATE VIEW")));
    execute(connection, script + "COMMIT").await
}

/// Removes the collations and display widths that the server has added to `sql`.
fn as_written(mut schema: Schema, sql: &str) -> Schema {
    let is_written = |text: &str| sql.to_lowercase().contains(text);
    for table in &mut schema.tables {
        table.options.collation.take_if(|name| !is_written(name));
        for column in &mut table.columns {
            column.collation.take_if(|name| !is_written(name));
            if let ColumnType::Integer { kind, width, .. } = &mut column.ty {
                let is_bool = (*kind, *width) == (IntegerKind::Tiny, Some(1));
                width.take_if(|width| !is_bool && !is_written(&format!("int({width})")));
            }
        }
    }
    schema
}

async fn execute(connection: &mut SqliteConnection, sql: String) -> Result<(), String> {
    let result = sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await;
    result.map(drop).map_err(|error| error.to_string())
}

fn shown(rows: &Rows<String>) -> String {
    let mut text = String::new();
    for (table, row) in
        rows.iter().flat_map(|(table, rows)| rows.iter().map(move |row| (table, row)))
    {
        let values: Vec<_> = row.iter().map(|(name, value)| format!("{name}={value}")).collect();
        text += &format!("{table}: {}\n", values.join(", "));
    }
    text
}
