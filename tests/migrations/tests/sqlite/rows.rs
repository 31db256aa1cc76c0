//! Reads rows from a server and from SQLite, in the form that SQLite should store.

use std::collections::BTreeMap;

use doudou_ddl::model::ColumnType;
use doudou_ddl::model::Schema;
use doudou_test_support::mysql_server::Database;
use sqlx::{AssertSqlSafe, Row as _, SqliteConnection};

/// The rows of each table, as values by column.
pub(super) type Rows<V> = BTreeMap<String, Vec<BTreeMap<String, V>>>;

/// A value in the server's text protocol.
pub(super) type Shown = Option<Vec<u8>>;

pub(super) fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// Reads the tables of `schema` from the server.
pub(super) async fn of_server(database: &Database, schema: &Schema) -> Rows<Shown> {
    let mut connection = database.connect().await;
    let mut all = Rows::new();
    for table in &schema.tables {
        let names = || table.columns.iter().map(|column| column.name.clone());
        let list = names().map(|name| quoted(&name)).collect::<Vec<_>>().join(", ");
        let sql = AssertSqlSafe(format!("SELECT {list} FROM {}", quoted(&table.name)));
        let rows = sqlx::raw_sql(sql).fetch_all(&mut connection).await.unwrap();
        let rows = rows.iter().map(|row| {
            names()
                .enumerate()
                .map(|(at, name)| (name, row.try_get_unchecked(at).unwrap()))
                .collect()
        });
        all.insert(table.name.clone(), rows.collect());
    }
    all
}

/// Reads all tables of SQLite, with the values as literals.
pub(super) async fn of_sqlite(connection: &mut SqliteConnection) -> Rows<String> {
    let columns = "SELECT t.name, c.name FROM sqlite_schema t, pragma_table_xinfo(t.name) c \
                   WHERE t.type = 'table' AND t.name NOT GLOB 'sqlite_*' \
                   AND t.name NOT GLOB '*.doudou_search(*'";
    let columns: Vec<(String, String)> =
        sqlx::query_as(columns).fetch_all(&mut *connection).await.unwrap();
    let mut all = Rows::new();
    for (table, column) in columns {
        let name = quoted(&column);
        let from = quoted(&table);
        let sql = format!(
            "SELECT quote({name}), iif(typeof({name}) = 'real', {name}, NULL) FROM {from} ORDER BY rowid"
        );
        let values: Vec<(String, Option<f64>)> =
            sqlx::query_as(AssertSqlSafe(sql)).fetch_all(&mut *connection).await.unwrap();
        let rows = all.entry(table).or_default();
        rows.resize(values.len(), BTreeMap::new());
        for (row, (literal, real)) in rows.iter_mut().zip(values) {
            row.insert(column.clone(), real.map_or(literal, |real| format!("{real:?}")));
        }
    }
    all.values_mut().for_each(|rows| rows.sort());
    all
}

/// Converts a server's rows to literals for the types of `schema`.
pub(super) fn stored(shown: &Rows<Shown>, schema: &Schema) -> Rows<String> {
    let mut all = Rows::new();
    for (name, rows) in shown {
        let convert = |(column, value): (&String, &Shown)| {
            let ty = &schema.table(name)?.column(column)?.ty;
            Some((column.clone(), value.as_ref().map_or("NULL".into(), |text| literal(ty, text))))
        };
        let mut rows: Vec<_> =
            rows.iter().map(|row| row.iter().filter_map(convert).collect()).collect();
        rows.sort();
        all.insert(name.clone(), rows);
    }
    all
}

/// Writes a value as SQLite's `quote` does. It never cuts one.
fn literal(ty: &ColumnType, bytes: &[u8]) -> String {
    use ColumnType::*;
    let text = String::from_utf8_lossy(bytes);
    let string = |text: &str| format!("'{}'", text.replace('\'', "''"));
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let fraction = fraction.trim_end_matches('0');
    let point = |digits: &u8| match format!("{fraction:0<0$}", usize::from(*digits)) {
        digits if digits.is_empty() => digits,
        digits => format!(".{digits}"),
    };
    let number = |text: &str| text.parse::<i128>().ok();
    let literal = match ty {
        Integer { .. } | Year => number(&text).map(|number| number.to_string()),
        Bit(_) => Some(bytes.iter().fold(0, |all, byte| all << 8 | u64::from(*byte)).to_string()),
        Float { double: true, .. } => text.parse::<f64>().ok().map(|number| format!("{number:?}")),
        Float { .. } => text.parse::<f32>().ok().map(|number| format!("{:?}", f64::from(number))),
        Decimal { scale, .. } => Some(string(&format!("{whole}{}", point(scale)))),
        DateTime(digits) | Timestamp(digits) => {
            let zone = if matches!(ty, Timestamp(_)) { "Z" } else { "" };
            Some(string(&format!("{}{}{zone}", whole.replace(' ', "T"), point(digits))))
        }
        Time(_) => {
            let mut parts = whole.trim_start_matches('-').split(':');
            let seconds = parts.try_fold(0, |all, part| Some(all * 60 + number(part)?));
            let sign = if whole.starts_with('-') { -1 } else { 1 };
            let micros = seconds.zip(number(&format!("{fraction:0<6}")));
            micros.map(|(seconds, micros)| (sign * (seconds * 1_000_000 + micros)).to_string())
        }
        Binary(_) | Varbinary(_) | Blob(_) => Some(format!(
            "X'{}'",
            bytes.iter().map(|byte| format!("{byte:02X}")).collect::<String>()
        )),
        _ => None,
    };
    literal.unwrap_or_else(|| string(&text))
}
