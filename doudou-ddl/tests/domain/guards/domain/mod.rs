mod extra;

use doudou_ddl::Table;

#[cfg_attr(feature = "rows", derive(sqlx::FromRow))]
#[cfg_attr(feature = "tables", derive(Table))]
pub struct TwoGuards {
    #[dd(pk)]
    pub id: u64,
    #[cfg(feature = "rows")]
    pub absent: u8,
}

#[cfg_attr(all(feature = "rows", feature = "tables"), derive(Table))]
pub struct TwoFeatures {
    #[dd(pk)]
    pub id: u64,
    pub mood: Mood,
}

#[cfg_attr(feature = "rows", derive(doudou_rt::db::Value), sqlx(rename_all = "UPPERCASE"))]
pub enum Mood {
    Fine,
}

#[cfg(feature = "tables")]
#[cfg_attr(feature = "tables", derive(Table))]
pub struct Absent {
    #[dd(pk)]
    pub id: u64,
}

#[cfg_attr(feature = "old", derive(Table), dd(name = "wrong"))]
#[cfg_attr(not(feature = "old"), derive(Table), dd(name = "right"))]
pub struct Either {
    #[dd(pk)]
    pub id: u64,
}

#[cfg(not(debug_assertions))]
#[derive(Table)]
pub struct InProduction {
    #[dd(pk)]
    pub id: u64,
}
