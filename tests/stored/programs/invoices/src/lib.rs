//! A program with narrow columns, for SQLite, MySQL and MariaDB.

pub mod domain;
doudou_rt::include_tables!(pub mod dao, "domain");

use domain::{Customer, Invoice, InvoiceLabel, Stage};
use doudou_rt::db::Db;

/// Fills an empty database.
pub async fn write(db: &Db) -> doudou_rt::Result<()> {
    db.sync(dao::TABLES).await?;
    let names = ["Ada", "李雷 🙂", "O'Neil \\ \"x\""];
    for (id, name) in (1..).zip(names) {
        let customer = Customer {
            id,
            name: name.into(),
            token: uuid::Uuid::from_u128(u128::from(id) << 100),
            active: id != 2,
            born: (id == 1).then(|| "1815-12-10".parse().unwrap()),
            deleted_at: (id == 3).then(|| "2026-02-01T10:00:00Z".parse().unwrap()),
        };
        db.insert(&customer).await?;
    }
    for (id, (stage, total)) in
        (1..).zip([(Stage::Paid, "100.5"), (Stage::Draft, "9.999"), (Stage::Sent, "0")])
    {
        let invoice = Invoice {
            id,
            customer_id: u64::from(id % 2 + 1),
            stage,
            total: total.parse().unwrap(),
            fee: "7.5".parse().unwrap(),
            weight: 0.1 * f64::from(id),
            grade: 'é',
            small: -128,
            made_at: "2026-03-29T02:30:00.000123".parse().unwrap(),
            paid_at: (id == 1).then(|| "2026-03-30T23:59:59Z".parse().unwrap()),
            opens: "09:15:00".parse().unwrap(),
            scan: vec![0, 255, 39],
            extra: serde_json::json!({"tags": ["a", null], "n": 1}),
            note: (id == 2).then(|| "two\nlines".into()),
        };
        db.insert(&invoice).await?;
        db.insert(&InvoiceLabel { invoice_id: id, label: format!("label {id}") }).await?;
    }
    Ok(())
}
