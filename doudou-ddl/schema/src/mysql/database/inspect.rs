//! Reads the schema of a database.

use super::{Connection, Error, error, link::Row, scratch::SCRATCH, unicode};
use crate::mysql::model::{Schema, Table};
use crate::mysql::sql;
use crate::plan::Kept;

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
    let show: Vec<String> =
        tables.iter().map(|name| format!("SHOW CREATE TABLE {}", sql::identifier(name))).collect();
    let answers = unicode::show_each(connection, DOING, show).await?;
    for (name, answer) in tables.into_iter().zip(answers) {
        let table = match answer {
            Ok(rows) => read_table(&rows),
            Err(error) if error::code(&error) == Some(NO_SUCH_TABLE) => return Ok(None),
            Err(error) => Err(format!("it can't be read: {}", error::describe(&error))),
        };
        match table {
            Ok(table) => inspected.schema.tables.push(table),
            Err(reason) => inspected.inexpressible.push(Kept { table: name, reason }),
        }
    }
    add_triggers(&mut inspected.schema, triggers);
    Ok(Some(inspected))
}

fn add_triggers(schema: &mut Schema, triggers: &[Row]) {
    for row in triggers {
        let (name, table) = (row.text(0), row.text(2));
        if let Some(table) = schema.tables.iter_mut().find(|known| known.name == table) {
            table.triggers.push(name);
        }
    }
}

/// Parses the result of `SHOW CREATE TABLE`.
pub(super) fn read_table(rows: &[Row]) -> Result<Table, String> {
    let create = rows.first().and_then(|row| row.bytes(1)).unwrap_or_default();
    let create = match std::str::from_utf8(create) {
        Ok(create) => create.to_owned(),
        Err(_) => without_raw_bytes(create),
    };
    let create = match create.strip_prefix("CREATE TEMPORARY TABLE") {
        Some(rest) => format!("CREATE TABLE{rest}"),
        None => create,
    };
    sql::read_table(&create).map_err(|error| format!("its definition can't be read: {error}"))
}

/// Rewrites string literals that are not UTF-8 as `x'…'`. MariaDB before 11 prints the default of a
/// binary column as raw bytes.
fn without_raw_bytes(create: &[u8]) -> String {
    let mut text = String::with_capacity(create.len() + 64);
    let mut rest = create;
    while let Some(start) = rest.iter().position(|byte| matches!(byte, b'\'' | b'`')) {
        let (before, quoted) = rest.split_at(start);
        text.push_str(&String::from_utf8_lossy(before));
        let (bytes, length) = read_quoted(quoted);
        let (quoted, after) = quoted.split_at(length);
        match std::str::from_utf8(quoted) {
            Ok(quoted) => text.push_str(quoted),
            Err(_) => {
                text.push_str("x'");
                text.extend(bytes.iter().map(|byte| format!("{byte:02x}")));
                text.push('\'');
            }
        }
        rest = after;
    }
    text.push_str(&String::from_utf8_lossy(rest));
    text
}

/// Unescapes the quoted token at the start of `text`. Returns its content and its source length.
fn read_quoted(text: &[u8]) -> (Vec<u8>, usize) {
    let mut bytes = Vec::new();
    let Some((&quote, _)) = text.split_first() else { return (bytes, 0) };
    let mut at = 1;
    while let Some(&byte) = text.get(at) {
        let next = text.get(at + 1).copied();
        match (byte, next) {
            (b'\\', Some(next)) if quote == b'\'' => {
                bytes.push(match next {
                    b'0' => 0,
                    b'n' => b'\n',
                    b'r' => b'\r',
                    b't' => b'\t',
                    b'Z' => 26,
                    other => other,
                });
                at += 2;
            }
            (byte, Some(next)) if byte == quote && next == quote => {
                bytes.push(byte);
                at += 2;
            }
            (byte, _) if byte == quote => return (bytes, at + 1),
            (byte, _) => {
                bytes.push(byte);
                at += 1;
            }
        }
    }
    (bytes, text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raw_bytes_become_hexadecimal_digits() {
        let create = b"`\xc3\xa9'` binary(4) DEFAULT '\xff''\\0\\\\' COMMENT 'it''s \xc3\xa9'";
        assert_eq!(
            without_raw_bytes(create),
            "`é'` binary(4) DEFAULT x'ff27005c' COMMENT 'it''s é'"
        );
    }
}
