//! The tables of the survey.

use doudou_rt::Table;

/// The rows that are read.
#[derive(Debug, Table)]
pub struct Parcel {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(index, references(Depot.id))]
    pub depot_id: i64,
    pub recipient: String,
    /// Has no index.
    pub grams: i32,
    /// Is missing in half of the rows.
    #[dd(index)]
    pub shelf: Option<i32>,
}

#[derive(Debug, Table)]
pub struct Depot {
    #[dd(pk, auto)]
    pub id: i64,
    pub town: String,
}

/// The rows that are imported.
#[derive(Debug, Table)]
pub struct Tariff {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub code: String,
    pub carrier: String,
    pub zone: String,
    pub cents: i32,
    pub days: i32,
    pub remark: Option<String>,
}
