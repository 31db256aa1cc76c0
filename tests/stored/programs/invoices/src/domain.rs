use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use doudou_rt::Table;
use rust_decimal::Decimal;
use uuid::Uuid;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Stage {
    Draft,
    Paid,
    Sent,
}

/// Customers.
#[derive(Debug, Clone, PartialEq, Table)]
pub struct Customer {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique, type = "varchar(80)")]
    pub name: String,
    pub token: Uuid,
    #[dd(default = true)]
    pub active: bool,
    pub born: Option<NaiveDate>,
    #[dd(deleted)]
    pub deleted_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Invoice {
    #[dd(pk, auto)]
    pub id: u32,
    // doudou: keep
    #[dd(references(Customer.id, on_delete = "cascade"))]
    pub customer_id: u64,
    #[dd(index)]
    pub stage: Stage,
    #[dd(type = "decimal(12,3)", check = "total >= 0")]
    pub total: Decimal,
    // The build warns of this `decimal(6,2)`, but the sets have it.
    pub fee: Decimal,
    pub weight: f64,
    pub grade: char,
    pub small: i8,
    #[dd(type = "datetime(6)")]
    pub made_at: NaiveDateTime,
    pub paid_at: Option<DateTime<Utc>>,
    pub opens: NaiveTime,
    pub scan: Vec<u8>,
    pub extra: serde_json::Value,
    #[dd(type = "text")]
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Table)]
#[dd(pk(invoice_id, label))]
pub struct InvoiceLabel {
    #[dd(references(Invoice.id))]
    pub invoice_id: u32,
    pub label: String,
}
