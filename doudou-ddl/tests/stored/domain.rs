//! Structs with every type and attribute that shows in SQLite's `CREATE` statements.

#[derive(sqlx::Type)]
pub enum Mood {
    Calm,
    #[sqlx(rename = "it's")]
    Wild,
}

#[derive(sqlx::Type)]
#[repr(i16)]
pub enum Level {
    Low = 1,
    High = 2,
}

#[derive(Table)]
pub struct RustTypes {
    #[dd(pk, auto)]
    pub id: u64,
    pub a_bool: bool,
    pub an_i8: i8,
    pub an_i16: i16,
    pub an_i32: i32,
    pub an_i64: Option<i64>,
    pub a_u8: u8,
    pub a_u16: u16,
    pub a_u32: u32,
    pub an_f32: f32,
    pub an_f64: f64,
    pub a_char: char,
    pub string: String,
    pub bytes: Vec<u8>,
    pub decimal: rust_decimal::Decimal,
    pub date: chrono::NaiveDate,
    pub time: chrono::NaiveTime,
    pub delta: chrono::TimeDelta,
    pub naive: chrono::NaiveDateTime,
    pub utc: chrono::DateTime<chrono::Utc>,
    pub primitive: time::PrimitiveDateTime,
    pub offset: time::OffsetDateTime,
    pub uuid: uuid::Uuid,
    pub value: serde_json::Value,
    #[sqlx(json)]
    pub list: Vec<String>,
    pub mood: Mood,
    pub level: Level,
}

#[derive(Table)]
pub struct SqlTypes {
    #[dd(type = "MEDIUMINT(6)", unsigned, zerofill)]
    pub medium: u32,
    #[dd(type = "DEC(20, 4)")]
    pub big: bigdecimal::BigDecimal,
    #[dd(type = "numeric(5) unsigned")]
    pub whole: rust_decimal::Decimal,
    #[dd(type = "float(8,3)")]
    pub rounded: f32,
    #[dd(type = "bit(3)", default = "b'101'")]
    pub flags: u64,
    #[dd(type = "year")]
    pub year: u16,
    #[dd(type = "char(36)", default = "(uuid())")]
    pub token: String,
    #[dd(type = "text", collation = "utf8mb4_general_ci")]
    pub body: String,
    #[dd(type = "varbinary(9)", default = "x'00ff'")]
    pub short: Vec<u8>,
    #[dd(type = "longblob")]
    pub long: Vec<u8>,
    #[dd(type = "set('a','b')", default = "'a,b'")]
    pub tags: String,
    #[dd(type = "time(2)", default = "'01:02:03.5'")]
    pub lap: chrono::NaiveTime,
    #[dd(type = "datetime(3)", default = "'2024-01-31 10:00:00'")]
    pub start: chrono::NaiveDateTime,
    #[dd(type = "timestamp(6)", default = "CURRENT_TIMESTAMP(6)")]
    pub seen: chrono::DateTime<chrono::Utc>,
}

/// Comments aren't stored.
#[derive(Table)]
#[dd(pk(shop, no), index(name = "by_price", columns(price desc, name(10))))]
#[dd(unique(name = "by_start", columns(shop, name(4))), check(name = "cheap", expr = "price < 1000"))]
pub struct Item {
    #[dd(type = "char(4)", charset = "ascii", collation = "ascii_bin")]
    pub shop: String,
    pub no: u32,
    #[dd(default = "'it''s'", unique, check = "char_length(name) > 0 && length(name) < 99")]
    pub name: String,
    #[dd(type = "decimal(8,2)", default = 1.5, check = "price >= 0")]
    pub price: rust_decimal::Decimal,
    #[dd(generated = "price * 6 / 5", stored, type = "decimal(10,2)")]
    pub gross: Option<rust_decimal::Decimal>,
    #[dd(generated = "if(no > 9, 1, 0)")]
    pub is_late: Option<bool>,
    #[dd(default = true)]
    pub is_sold: bool,
    #[dd(default = 0.1)]
    pub weight: f32,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP", index)]
    pub changed: chrono::NaiveDateTime,
    #[dd(references(RustTypes.id))]
    pub maker: u64,
    #[dd(references(RustTypes.id, name = "owner_key", on_delete = "set null", on_update = "cascade"))]
    pub owner: Option<u64>,
}
