//! Related tables that all have soft delete, and keys that are texts.

use doudou_ddl::Table;

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Country {
    #[dd(pk, type = "varchar(8)", collation = "utf8mb4_general_ci")]
    pub code: String,
    pub rank: Option<i32>,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct City {
    #[dd(pk)]
    pub id: i64,
    pub size: Option<i32>,
    #[dd(type = "varchar(8)", collation = "utf8mb4_general_ci", references(Country.code))]
    pub country: String,
    #[dd(references(City.id))]
    pub twin_id: Option<i64>,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct River {
    #[dd(pk)]
    pub id: i64,
    pub size: Option<i32>,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Bank {
    #[dd(pk, references(City.id))]
    pub city_id: i64,
    #[dd(pk, references(River.id))]
    pub river_id: i64,
    #[dd(default = 0)]
    pub bridges: i32,
    #[dd(deleted)]
    pub gone: bool,
}
