//! Hands the statements of large tables to an online schema change tool.

mod gh_ost;
mod hazards;
pub(crate) mod leftovers;

use std::process::{Command, ExitStatus};
use std::time::Duration;

use doudou_connect::mysql::Tls;
use hazards::Copying;
use leftovers::Marker;

use crate::mysql::diff::Method;
use crate::mysql::inspect;
use crate::mysql::model::Table;
use crate::mysql::session::Connection;
use crate::mysql::sql::identifier;
use crate::mysql::steps::Altered;
use crate::plan::{Conflict, Cost, Error, Statement, TableLock, Work, Wrapper, split_alter};

/// The time between two looks at the running tool.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

const IS_UTC: &str = "SELECT 1 FROM DUAL WHERE @@global.time_zone IN ('+00:00', 'UTC') \
                      OR @@global.time_zone = 'SYSTEM' AND @@system_time_zone = 'UTC'";

/// Fails if the tool could reach another server than the connection's.
pub(crate) fn check(connection: &mut Connection, wrapper: &Wrapper) -> Result<(), Error> {
    let options = &connection.options;
    let (wrong, right) = match options.socket {
        Some(_) => ("{HOST}", "{SOCKET}"),
        None => ("{SOCKET}", "{HOST} and {PORT}"),
    };
    if wrapper.mentions(wrong) {
        return Err(Error::Options(format!(
            "this connection has no {wrong}: use {right} in `--alter-wrapper`"
        )));
    }
    if !matches!(options.tls, Tls::Disabled | Tls::Preferred) || options.tls_ca.is_some() {
        connection.warn(
            "`--alter-wrapper` doesn't get the TLS settings: give the tool its own".to_owned(),
        );
    }
    if wrapper.mentions("-skip-metadata-lock-check") {
        let risk = "with `--skip-metadata-lock-check`, gh-ost can lose a write while it swaps the \
                    tables: turn on `performance_schema` instead";
        connection.warn(risk.to_owned());
    }
    Ok(())
}

/// Marks the statements of a table that the wrapper runs. One that it can't run safely is left to
/// the server if writes continue meanwhile, and is refused otherwise.
pub(crate) async fn assign(connection: &mut Connection, table: &Altered) -> Result<(), Error> {
    let Some(wrapper) = connection.trials.wrapper.clone() else { return Ok(()) };
    let size = connection.catalogue(&table.stored.name, "data_length + index_length").await;
    if size.and_then(|row| row.number(0)).is_some_and(|size| size < wrapper.min_size) {
        return Ok(());
    }

    // A tool works in the server's zone, in the one that its command sets, or in UTC.
    let is_session_in_utc = connection.is_in_utc();
    let is_in_utc = is_session_in_utc
        && (wrapper.mentions("time_zone") || !connection.rows(IS_UTC.to_owned()).await.is_empty());
    let server = &connection.server().clone();
    let has_implicit_timestamps = connection.session.overrides_timestamps;
    let copying = Copying { wrapper: &wrapper, table, server, is_in_utc, has_implicit_timestamps };

    for statement in &table.statements {
        let Some(step) = connection.steps.by_sql.get_mut(&statement.sql) else { continue };
        // A change of only the definition is over at once, so a copy would gain nothing.
        if step.method == Method::Definition {
            continue;
        }
        match copying.hazard(statement, step) {
            None => {
                let copy = Cost::plain(Some(TableLock::ShareUpdateExclusive), Work::Rewrite, None);
                step.cost = Cost { is_wrapped: true, ..copy };
                if wrapper.mentions("alter-foreign-keys-method") && !table.key_columns.is_empty() {
                    connection.warn(format!(
                        "the tool may block writes to the tables that refer to `{}`",
                        statement.table
                    ));
                }
            }
            Some(hazard) if step.cost.blocks_writes() => {
                let message = format!(
                    "`--alter-wrapper` can't make this change safely ({hazard}); sync that part on \
                     its own, use a new column, or leave out the wrapper, which blocks writes"
                );
                return Err(Error::Conflicts(vec![Conflict {
                    table: statement.table.clone(),
                    message,
                }]));
            }
            Some(hazard) => connection.warn(format!(
                "`{}`: the server makes this change online, because `--alter-wrapper` can't do so \
                 safely ({hazard})",
                statement.table
            )),
        }
    }
    Ok(())
}

/// Runs a statement through the wrapper.
///
/// # Errors
/// Returns the cause and a suggested fix.
pub(crate) async fn run(connection: &mut Connection, statement: &Statement) -> Result<(), String> {
    // A tool finds a table only by the name that the server shows.
    let table = &connection.server().table_key(&statement.table);
    let mut command =
        command(connection, statement, table).ok_or("the statement is no ALTER TABLE")?;
    let program = command.get_program().display().to_string();
    let before = definition(connection, table).await?;
    let triggers = leftovers::triggers(connection, table).await;

    gh_ost::remove_dead_socket(&command, connection.database(), table);
    let status = supervise(connection, table, &mut command).await;
    // The command holds the marker's lock too.
    drop(command);

    // A failure of the tool is reported before a failure to clean up after it.
    let cleared = leftovers::clear_table(connection, table).await;
    let status = status.map_err(|error| format!("can't run `{program}`: {error}"))?;
    if !status.success() {
        let mut message = format!("`{program}` failed ({status}); its output is above");
        if let Err(problem) = cleared {
            message += &format!("; {problem}");
        }
        return Err(message);
    }
    cleared?;

    if definition(connection, table).await? == before {
        return Err(format!(
            "`{program}` succeeded, but the table is unchanged; does the command lack `--execute`?"
        ));
    }
    // gh-ost keeps a trigger under its name with a suffix.
    let kept = leftovers::triggers(connection, table).await;
    match triggers.keys().find(|name| !kept.keys().any(|now| now.starts_with(*name))) {
        Some(name) => Err(format!(
            "`{program}` changed the table, but lost its trigger `{name}`; create it again"
        )),
        None => Ok(()),
    }
}

/// Returns the wrapper's command for a statement, with its placeholders filled in.
fn command(connection: &Connection, statement: &Statement, table: &str) -> Option<Command> {
    let options = &connection.options;
    let (head, _) = split_alter(&statement.sql)?;
    let words = connection.trials.wrapper.as_ref()?.arguments([
        connection.database(),
        table,
        statement.sql[head.len()..].trim_start(),
        // For MySQL's client library, this name means the default socket, whatever the port.
        if options.host == "localhost" { "127.0.0.1" } else { &options.host },
        &options.port.to_string(),
        &options.socket.clone().unwrap_or_default().to_string_lossy(),
        &options.user,
    ]);
    let mut command = Command::new(words.first()?);
    command.args(&words[1..]).stdout(std::io::stderr());
    command.env("MYSQL_PWD", options.password.as_deref().unwrap_or_default());
    Some(command)
}

/// Runs the tool to its end. The queries meanwhile also keep the session and its lock alive.
async fn supervise(
    connection: &mut Connection,
    table: &str,
    command: &mut Command,
) -> std::io::Result<ExitStatus> {
    let (mut marker, lock) = Marker::create(connection, table).await?;
    // As its standard input, the tool inherits the lock, and holds it even if this process dies.
    let mut tool = command.stdin(lock).spawn()?;
    loop {
        let status = tool.try_wait()?;
        marker.note(connection, table).await;
        if let Some(status) = status {
            return Ok(status);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn definition(connection: &mut Connection, table: &str) -> Result<Table, String> {
    let answer = connection.query(format!("SHOW CREATE TABLE {}", identifier(table))).await;
    let mut sets = answer.complete("reading the table").map_err(|error| error.to_string())?;
    inspect::read_table(&sets.pop().unwrap_or_default())
}
