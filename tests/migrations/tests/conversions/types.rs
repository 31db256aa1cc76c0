//! The column types under test, each with its field and its edge values.

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, Utc};
use doudou_db::{Backend, BoxError, Cell, Value};
use doudou_schema::declared::{Column, TableName, Type};

use super::model::Seen;

/// A field on a column type.
#[derive(Debug, Clone)]
pub(super) struct Subject {
    pub(super) column: Column,
    /// The values as texts, separated by `|`. Bytes are hexadecimal.
    values: String,
    /// The start of the names of the databases that have the type, separated by spaces.
    databases: &'static str,
}

const TEXTS: &str = "|a|A|a |b,a|a,b|é|加急|0|1|7|007|-0| 7|+7|7.5|7.50|-2.5|1e3|12abc|2026|19.99|\
    16777217|99999999999999999999|0.1234567890123456789|2026-01-05|2026/1/5|2026-02-30|0000-00-00|\
    20260105|2026-01-05 07:30:00|2026-01-05T07:30:00.5|1969-07-20 20:17|07:30:00|23:59:59.9|100:00:00|\
    [1,  2]|{\"b\":1,\"a\":2}|{\"a\":1,\"a\":2}|NaN|infinity|true|10.0.0.1|::1|sixteen letters.|\
    6f1c2a9e-3b7d-4c55-9a10-0d8e7f6a5b4c|6F1C2A9E3B7D4C559A100D8E7F6A5B4C";
const BYTES: &str = "|61|37|6120|6100|ff00|c3a9|e58aa0e680a5|6f1c2a9e3b7d4c559a100d8e7f6a5b4c";
const UUID: &str = "6f1c2a9e-3b7d-4c55-9a10-0d8e7f6a5b4c";

pub(super) fn all() -> Vec<Subject> {
    let of = |ty: Type, sql_type: &str, values: &str| Subject {
        column: Column {
            name: "v".to_owned(),
            ty,
            sql_type: (!sql_type.is_empty()).then(|| sql_type.to_owned()),
            nullable: true,
            ..Column::default()
        },
        values: values.to_owned(),
        databases: "",
    };
    let mysql =
        |ty, sql_type, values| Subject { databases: "mysql mariadb", ..of(ty, sql_type, values) };
    let mariadb =
        |ty, sql_type, values| Subject { databases: "mariadb", ..of(ty, sql_type, values) };
    let text = |sql_type: &str, charset: &str, values: &str| {
        let mut subject = of(Type::Text, sql_type, values);
        subject.column.charset = Some(charset.to_owned());
        subject
    };
    let signed = |bits| Type::Int { bits, unsigned: false };
    let unsigned = |bits| Type::Int { bits, unsigned: true };
    let variants = |name: &str, values: &str| {
        let name = TableName { namespace: None, name: name.to_owned() };
        of(Type::Enum { name, labels: values.split('|').map(str::to_owned).collect() }, "", values)
    };
    let long = format!("a|7|👍|{}|{}|{}", "x".repeat(300), "加".repeat(100), "é".repeat(127));
    vec![
        of(Type::Bool, "", "0|1"),
        of(signed(8), "", "0|1|2|-128|127"),
        of(unsigned(8), "", "0|1|69|255"),
        of(signed(16), "", "1|2026|1900|-32768|32767"),
        mysql(signed(32), "mediumint", "1|-8388608|8388607"),
        of(signed(32), "", "0|1|7|20260105|20260230|16777217|-2147483648|2147483647"),
        mysql(unsigned(32), "int(6) unsigned zerofill", "0|1|2026|4294967295"),
        of(
            signed(64),
            "",
            "1|-1|20260105073000|9007199254740993|-9223372036854775808|9223372036854775807",
        ),
        mysql(unsigned(64), "", "0|1|9223372036854775808|18446744073709551615"),
        mysql(unsigned(8), "bit(8)", "0|1|97|255"),
        mysql(unsigned(64), "bit(64)", "0|1|9223372036854775807|18446744073709551615"),
        mysql(unsigned(16), "year", "0|1901|2026|2155"),
        of(Type::Decimal, "decimal(6,2)", "0.00|1.00|2.50|-0.40|19.99|2026.00|9999.99|-9999.99"),
        of(Type::Decimal, "decimal(2,2)", "0.00|-0.99|0.50"),
        mysql(Type::Decimal, "decimal(18,0) unsigned", "0|1|2026|999999999999999999"),
        of(
            Type::BigDecimal,
            "decimal(40,10)",
            "1.0000000000|0.0000000001|-7.5050000000|123456789012345678901234567890.1234567891",
        ),
        of(Type::Float, "", "0|1|2.5|-2.5|0.1|19.99|123456.7|16777216|1e20|3.4e38|1e-20"),
        mysql(Type::Float, "float(10,2)", "0|1|2.5|19.99|-0.01|1234567.89"),
        of(
            Type::Double,
            "",
            "0|1|2.5|-2.5|0.1|0.30000000000000004|19.99|16777217|1e18|1e300|-1e300|1e-300",
        ),
        mysql(Type::Double, "double(8,3) unsigned", "0|1|2.5|19.99|1.118|99999.999"),
        text("char(1)", "utf8mb4", "|a|7|é|👍"),
        text("char(40)", "utf8mb4", "|a|7|7.5|👍|2026-01-05|a longer text"),
        text("varchar(4)", "utf8mb4", "|a|a |7|👍|abcd"),
        text("varchar(40)", "utf8mb4", &format!("{TEXTS}|👍|7\n")),
        mysql(Type::Text, "varchar(40)", TEXTS),
        Subject { databases: "mysql mariadb", ..text("varchar(40)", "latin1", "|a|7|é|ß€") },
        Subject {
            databases: "mysql mariadb",
            ..text("varchar(40)", "utf16", "|a|7|é|👍|2026-01-05|[1]")
        },
        mysql(Type::Text, "tinytext", &format!("a|7|{}", "加".repeat(100))),
        text("text", "utf8mb4", &long),
        mysql(Type::Bytes, "binary(16)", BYTES),
        mysql(Type::Bytes, "varbinary(4)", "|61|37|ff00|61626364"),
        mysql(Type::Bytes, "tinyblob", BYTES),
        of(Type::Bytes, "", &format!("{BYTES}|{}", "78".repeat(300))),
        of(Type::Uuid, "", UUID),
        of(Type::Uuid, "char(36)", UUID),
        mariadb(Type::Uuid, "uuid", UUID),
        mariadb(Type::Address, "inet6", "::1|2001:db8::7"),
        of(Type::Date, "", "2026-01-05|1000-01-01|1970-01-01|9999-12-31"),
        of(
            Type::DateTime,
            "datetime(0)",
            "2026-01-05 00:00:00|2026-01-05 07:30:00|1969-07-20 20:17:40|2038-01-19 03:14:08",
        ),
        of(
            Type::DateTime,
            "datetime(6)",
            "2026-01-05 00:00:00.000000|2026-01-05 23:59:59.999999|2026-01-05 07:30:00.500000|9999-12-31 23:59:59.999999",
        ),
        of(Type::Instant, "", "2026-01-05 00:00:00|2026-01-05 23:30:00|1970-01-02 00:00:01"),
        mysql(
            Type::Instant,
            "timestamp(3)",
            "2026-01-05 00:00:00|2026-01-05 23:59:59.999|2038-01-19 03:14:07.999",
        ),
        of(Type::Time, "time(0)", "00:00:00|07:30:00|23:59:59"),
        of(Type::Time, "time(6)", "00:00:00|07:30:00.5|23:59:59.999999"),
        mysql(Type::Duration, "time(2)", "00:00:00|-01:30:00.5|838:59:59"),
        variants("first", "a|b|7|1|加急"),
        variants("second", "1|0|A|c"),
        mysql(Type::Text, "set('a','b','7')", "|a|a,b|7"),
        mysql(Type::Text, "set('b','a')", "|a|b,a"),
        of(Type::Json, "", "7|\"a\"|null|[1, 2]|{\"a\": \"é👍\"}"),
    ]
}

impl Subject {
    pub(super) fn is_on(&self, database: &str) -> bool {
        self.databases.split(' ').any(|name| database.starts_with(name))
    }

    pub(super) fn name(&self) -> String {
        let Column { ty, sql_type, charset, .. } = &self.column;
        let field =
            if let Type::Enum { labels, .. } = ty { labels.join("|") } else { format!("{ty:?}") };
        [&field].into_iter().chain(sql_type).chain(charset).cloned().collect::<Vec<_>>().join(" ")
    }

    pub(super) fn is_number(&self) -> bool {
        matches!(
            self.column.ty,
            Type::Int { .. } | Type::Decimal | Type::BigDecimal | Type::Float | Type::Double
        )
    }

    /// Returns the values as SQL, in the forms that the ORM stores.
    pub(super) fn literals(&self, backend: Backend) -> impl Iterator<Item = String> {
        let literal = move |value: &str| match (&self.column.ty, backend) {
            (Type::Bytes, Backend::Postgres) => format!("'\\x{value}'"),
            (_, Backend::Postgres) => format!("'{value}'"),
            (Type::Bytes, _) => format!("x'{value}'"),
            (Type::Uuid, _) if self.column.sql_type.is_none() => {
                format!("x'{}'", value.replace('-', ""))
            }
            (Type::Float, Backend::Sqlite) => {
                format!("{:e}", f64::from(value.parse::<f32>().unwrap()))
            }
            (Type::DateTime, Backend::Sqlite) => format!("'{}'", value.replace(' ', "T")),
            (Type::Instant, Backend::Sqlite) => format!("'{}Z'", value.replace(' ', "T")),
            (Type::Time, Backend::Sqlite) => (value.parse::<NaiveTime>().unwrap() - NaiveTime::MIN)
                .num_microseconds()
                .unwrap()
                .to_string(),
            (Type::Int { .. }, _) => value.to_owned(),
            _ => format!("'{value}'"),
        };
        self.values.split('|').map(literal).chain(["NULL".to_owned()])
    }
}

/// Reads a value as a field of the type does.
pub(super) fn read(ty: &Type, cell: Cell<'_>) -> Result<Seen, BoxError> {
    fn number<V: Value + ToString>(cell: Cell<'_>) -> Result<Seen, BoxError> {
        Ok(Seen::Number(V::from_cell(cell)?.to_string()))
    }
    Ok(match ty {
        // The column may hold more than the field shows.
        Type::Bool => bool::from_cell(cell).and(number::<i64>(cell))?,
        Type::Int { bits: 8, unsigned: false } => number::<i8>(cell)?,
        Type::Int { bits: 8, .. } => number::<u8>(cell)?,
        Type::Int { bits: 16, .. } => number::<i16>(cell)?,
        Type::Int { bits: 32, unsigned: false } => number::<i32>(cell)?,
        Type::Int { unsigned: false, .. } => number::<i64>(cell)?,
        Type::Int { .. } => number::<u64>(cell)?,
        Type::Decimal => number::<rust_decimal::Decimal>(cell)?,
        Type::BigDecimal => number::<bigdecimal::BigDecimal>(cell)?,
        Type::Float => number::<f32>(cell)?,
        Type::Double => number::<f64>(cell)?,
        Type::Bytes => Seen::Bytes(Vec::from_cell(cell)?),
        Type::Uuid => Seen::Uuid(Value::from_cell(cell)?),
        Type::Address => Seen::Bytes(std::net::IpAddr::from_cell(cell)?.to_string().into()),
        Type::Date => Seen::moment(NaiveDate::from_cell(cell)?.into()),
        Type::DateTime => Seen::moment(NaiveDateTime::from_cell(cell)?),
        Type::Instant => Seen::moment(DateTime::<Utc>::from_cell(cell)?.naive_utc()),
        Type::Time => Seen::clock(NaiveTime::from_cell(cell)? - NaiveTime::MIN),
        Type::Duration => Seen::clock(TimeDelta::from_cell(cell)?),
        Type::Json => Seen::Json(serde_json::Value::from_cell(cell).and(String::from_cell(cell))?),
        Type::Enum { labels, .. } if !labels.contains(&String::from_cell(cell)?) => {
            return Err("the value is no variant".into());
        }
        _ => Seen::Bytes(String::from_cell(cell)?.into()),
    })
}
