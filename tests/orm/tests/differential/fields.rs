//! The field types and column types under test, with sample values.

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, Utc};
use doudou_db::__private::FieldType;
use doudou_db::{Bound, BoxError, Cell, Json, Value};
use doudou_test_tables::domain::{Dept, Level};
use rust_decimal::Decimal;
use serde_json::json;
use uuid::Uuid;

pub(super) const COLUMN_TYPES: &[&str] = &[
    "tinyint(1)",
    "tinyint unsigned",
    "int",
    "bigint",
    "bigint unsigned",
    "bit(8)",
    "year",
    "decimal(6,2)",
    "decimal(18,0)",
    "decimal(18,4)",
    "decimal(40,10)",
    "float",
    "double",
    "char(1)",
    "char(32)",
    "varchar(40)",
    "text",
    "binary(16)",
    "varbinary(40)",
    "blob",
    "date",
    "datetime(0)",
    "datetime(6)",
    "timestamp(3)",
    "time(0)",
    "time(6)",
    "enum('support','engineering','sales','7','1')",
    "set('a','sales')",
    "json",
];

/// The way in which the model compares the values of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// A number that can be summed and increased.
    Number,
    /// Any other value with an order of its own.
    Ordered,
    /// Characters or bytes. In a column of another type, they sort as that type does.
    Text,
    Member,
    Json,
}

pub(super) struct Field {
    pub(super) name: &'static str,
    pub(super) class: Class,
    pub(super) ty: FieldType,
    pub(super) read: fn(Cell<'_>) -> Result<Bound, BoxError>,
    pub(super) samples: Vec<Bound>,
}

fn field<V: Value>(class: Class, samples: impl IntoIterator<Item = V>) -> Field {
    Field {
        name: std::any::type_name::<V>(),
        class,
        ty: FieldType::of::<V>(),
        read: |cell| V::from_cell(cell).map(V::into_bound),
        samples: samples.into_iter().map(V::into_bound).collect(),
    }
}

fn parsed<V: std::str::FromStr<Err: std::fmt::Debug>>(texts: &[&str]) -> Vec<V> {
    texts.iter().map(|text| text.parse().unwrap()).collect()
}

pub(super) fn all() -> Vec<Field> {
    use Class::{Member, Number, Ordered, Text};
    let times = [
        "2026-01-05T09:00:00",
        "2026-01-05T09:00:00.5",
        "2026-01-05T09:00:00.000001",
        "2026-01-05T23:59:59.999999999",
        // In UTC, these are around the changes of the clocks in Berlin.
        "2026-03-29T00:59:59",
        "2026-03-29T01:00:00",
        "2026-10-25T00:30:00",
        "2026-10-25T02:00:00",
        "1969-07-20T20:17:40",
        "9999-12-31T23:59:59",
    ];
    let times = parsed::<NaiveDateTime>(&times);
    let texts = ["", "a", "A", "a ", "é", "👍", "👎", "b\0y", "7", "10", "7.5", "sales", "sales,a"];
    let texts = texts.into_iter().chain(["2026-01-05", "2026-01-05 09:00:00", "[1,  2]", "%_\\"]);
    let decimals = ["0", "7.5", "-7.505", "9", "10", "0.001", "1234567890123456.01", "-0.1"];
    let uuids = [1 << 100, 0xa << 124 | 32, u128::MAX, 0x2020_2020].map(Uuid::from_u128);
    let documents = [json!({"a": [1, "é", null], "b": 0.1}), json!("a"), json!("A"), json!(7)];
    vec![
        field(Ordered, [false, true]),
        field(Number, [0_u8, 1, 7, 9, 10, 255]),
        field(Number, [0_i32, -1, 7, 10, 2026, i32::MIN, i32::MAX]),
        field(Number, [0_i64, 9, 10, -20, 1 << 53, (1 << 53) + 1, i64::MAX, i64::MIN]),
        field(Number, [0_u64, 7, 100, i64::MAX.unsigned_abs(), u64::MAX]),
        field(Number, [0.0_f32, -0.0, 0.1, 7.0, -2.5, 10.0, 1e20, f32::NAN]),
        field(Number, [0.0_f64, 0.1, 0.1 + 0.2, 7.0, -2.5, 10.0, 1e300, f64::INFINITY]),
        field(Number, parsed::<Decimal>(&decimals)),
        field(Text, [' ', 'a', 'B', '7', '🦀']),
        field(Text, texts.map(String::from)),
        field(Text, [&b""[..], b"a", b"7", b"a\0", b"\xff\0", b"sales"].map(Vec::from)),
        field(
            Ordered,
            parsed::<NaiveDate>(&["2026-01-05", "2026-01-06", "1000-02-28", "9999-12-31"]),
        ),
        field(Ordered, times.clone()),
        field::<DateTime<Utc>>(Ordered, times.iter().map(NaiveDateTime::and_utc)),
        field(
            Ordered,
            parsed::<NaiveTime>(&["00:00:00", "09:00:00.5", "10:00:00", "23:59:59.999999"]),
        ),
        field(
            Ordered,
            [0, 7, -1_500_000, 3_600_000_000, 900 * 3_600_000_000].map(TimeDelta::microseconds),
        ),
        field(Ordered, uuids),
        field(Class::Json, documents.into_iter().chain([json!(null), json!([]), json!("")])),
        field(Class::Json, [Some(0.5), None, Some(f64::NAN)].map(|number| Json(vec![number]))),
        field(Class::Json, [vec![], vec![1_i64, 2], vec![2, 1]]),
        field(Member, [Dept::Support, Dept::Engineering, Dept::Sales]),
        field(Ordered, [Level::Low, Level::High]),
    ]
}
