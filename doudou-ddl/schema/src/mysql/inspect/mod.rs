//! Reads the schema of a database.
//!
//! Tables are read with `SHOW CREATE TABLE`, all in one packet, at a tenth of the cost of
//! `information_schema`. Separate queries add views, triggers, charsets and sizes.

pub(super) mod literals;
mod outdated;
pub(super) mod reverse;
pub(super) mod unicode;

use doudou_connect::mysql::batch::Row;
use doudou_connect::mysql::error;

use super::remembered::Remembered;
use super::session::Connection;
use super::steps::trials::SCRATCH;
use crate::mysql::model::{Schema, Table};
use crate::mysql::{naming, sql};
use crate::plan::{Error, Kept};

/// The schema of a database.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Inspected {
    /// The fully supported tables. `views` also lists sequences, which share the namespace.
    pub schema: Schema,
    /// Tables that are unreadable or use unsupported features, with the reason. They are never
    /// changed.
    pub inexpressible: Vec<Kept>,
}

/// Reads all tables. The number of round trips does not depend on the number of tables.
///
/// Triggers are visible only with the `TRIGGER` privilege. Primary keys that MySQL generated
/// (`my_row_id`) are omitted.
///
/// # Errors
/// Fails if a query fails, or if tables are dropped during each of three attempts.
pub async fn inspect(connection: &mut Connection) -> Result<Inspected, Error> {
    let mut inspected = read(connection, &Schema::default()).await?;
    for table in &mut inspected.schema.tables {
        table.remove_generated_key(connection.server());
    }
    Ok(inspected)
}

/// Reads all tables, including the primary keys that MySQL generated. `declared` supplies the
/// characters that the server does not show to this account.
pub(super) async fn read(
    connection: &mut Connection,
    declared: &Schema,
) -> Result<Inspected, Error> {
    let server = connection.server().clone();
    let declaration = declared.matcher(&server);
    for _ in 0..3 {
        let Some(mut inspected) = inspect_once(connection).await? else { continue };
        for table in &mut inspected.schema.tables {
            unicode::recover(connection, table, declaration(table)).await?;
        }
        return Ok(inspected);
    }
    Err(Error::Server {
        doing: DOING.to_owned(),
        code: None,
        message: "another session keeps dropping tables; run again when it has finished".to_owned(),
    })
}

const DOING: &str = "reading the tables";
const NO_SUCH_TABLE: u16 = 1146;

/// Makes one attempt to read all tables. Returns `None` if a table was dropped before its
/// definition was read.
async fn inspect_once(connection: &mut Connection) -> Result<Option<Inspected>, Error> {
    let sets =
        connection.query("SHOW FULL TABLES; SHOW TRIGGERS".to_owned()).await.complete(DOING)?;
    let [names, triggers] = &*sets else { return Ok(None) };
    let mut inspected = Inspected::default();
    let mut tables = Vec::new();
    for row in names.iter().filter(|row| row.text(0) != SCRATCH) {
        match &*row.text(1) {
            "BASE TABLE" | "SYSTEM VERSIONED" => tables.push(row.text(0)),
            "VIEW" | "SYSTEM VIEW" | "SEQUENCE" => inspected.schema.views.push(row.text(0)),
            // MariaDB 11.2+ also lists the session's temporary tables.
            _ => {}
        }
    }

    // A connection that remembers nothing starts from an empty memory each time.
    let remembers = connection.remembered.is_some();
    let mut remembered = connection.remembered.take().unwrap_or_default();
    outdated::forget(connection, &mut remembered, &tables).await;
    let are_read = read_tables(connection, &mut remembered, tables, &mut inspected).await;
    if remembers {
        connection.remembered = Some(remembered);
    }
    if !are_read? {
        return Ok(None);
    }
    add_triggers(&mut inspected.schema, triggers);
    Ok(Some(inspected))
}

/// Adds the tables with these names to `inspected`. Returns `false` if one was dropped meanwhile.
async fn read_tables(
    connection: &mut Connection,
    remembered: &mut Remembered,
    names: Vec<String>,
    inspected: &mut Inspected,
) -> Result<bool, Error> {
    let naming = naming(connection.server());
    let unread = names.iter().filter(|name| remembered.get(&naming.key_in(None, name)).is_none());
    let show = unread.map(|name| format!("SHOW CREATE TABLE {}", sql::identifier(name))).collect();
    let mut answers = unicode::show_each(connection, DOING, show).await?.into_iter();
    for name in names {
        let key = naming.key_in(None, &name);
        if let Some(table) = remembered.get(&key) {
            inspected.schema.tables.push(table.clone());
            continue;
        }
        let table = match answers.next() {
            Some(Ok(rows)) => read_table(&rows),
            Some(Err(error)) if error::code(&error) != Some(NO_SUCH_TABLE) => {
                Err(format!("it can't be read: {}", error::describe(&error)))
            }
            Some(Err(_)) | None => return Ok(false),
        };
        match table {
            Ok(table) => {
                remembered.insert(key, &table);
                inspected.schema.tables.push(table);
            }
            Err(reason) => inspected.inexpressible.push(Kept { table: name, reason }),
        }
    }
    Ok(true)
}

fn add_triggers(schema: &mut Schema, triggers: &[Row]) {
    for row in triggers {
        let name = row.text(0);
        let table = row.text(2);
        if let Some(table) = schema.tables.iter_mut().find(|known| known.name == table) {
            table.triggers.push(name);
        }
    }
}

/// Parses the result of `SHOW CREATE TABLE`.
pub(super) fn read_table(rows: &[Row]) -> Result<Table, String> {
    let create = rows.first().and_then(|row| row.bytes(1)).unwrap_or_default();
    if let Some(charset) = literals::foreign_charset(create) {
        return Err(format!("an expression has bytes that are no text in {charset}"));
    }
    let create = literals::to_text(create);
    let create = match create.strip_prefix("CREATE TEMPORARY TABLE") {
        Some(rest) => format!("CREATE TABLE{rest}"),
        None => create,
    };
    sql::read_table(&create).map_err(|error| format!("its definition can't be read: {error}"))
}
