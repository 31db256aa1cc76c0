//! A clinic's bookings, for the tests of locks and of refused values.

use chrono::{DateTime, Utc};
use doudou_rt::Table;
use rust_decimal::Decimal;

#[derive(Debug, Table)]
pub struct Doctor {
    #[dd(pk)]
    pub id: i32,
    #[dd(default = 0)]
    pub calls: i32,
}

#[derive(Debug, Table)]
pub struct Visit {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(index, references(Doctor.id))]
    pub doctor_id: i32,
}

#[derive(Debug, Table)]
#[dd(unique(columns(clinic_id, email)))]
pub struct Patient {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub clinic_id: i64,
    pub email: String,
    #[dd(name = "tel", type = "varchar(8)")]
    pub phone_number: String,
    #[dd(references(Doctor.id))]
    pub doctor_id: Option<i32>,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Referral {
    #[dd(pk)]
    pub giver: i32,
    #[dd(pk)]
    pub taker: i32,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Fee {
    #[dd(pk, type = "bigint")]
    pub id: String,
    #[dd(unique)]
    pub exact: Decimal,
    #[dd(type = "decimal(10,2)", default = 0)]
    pub rounded: Decimal,
}

#[derive(Debug, Clone, PartialEq, Eq, Table)]
pub struct Drug {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub code: i32,
    pub price: i32,
    #[dd(index)]
    pub stock: Option<i32>,
    #[dd(default = 7)]
    pub dose: i32,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Table)]
pub struct Reading {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub clinic_id: i64,
    #[dd(index, references(Doctor.id))]
    pub doctor_id: i32,
    #[dd(type = "varchar(12)")]
    pub mark: String,
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
}

#[derive(Debug, Table)]
pub struct Ward {
    #[dd(pk)]
    pub id: i32,
    pub beds: Option<i32>,
    pub floor: i32,
    #[dd(references(Ward.id))]
    pub part_of: Option<i32>,
}
