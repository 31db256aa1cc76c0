//! Narrow columns: no table changes, and every value is read and found.

use doudou_rt::Result;
use invoices::dao::{self, customer, invoice, invoice_label};
use invoices::domain::Stage;

use crate::sets::{Restored, Set, path};

on_each_set!("invoices", on_sqlite: Sqlite, on_mariadb: MariaDb, on_mysql: MySql);

async fn check(_: &Set, restored: &Restored) -> Result<()> {
    restored.ddl(&path("programs/invoices/src/domain.rs"), "check").await.ended(0);
    let db = restored.connect(&[("DB_SYNC", "check")]).await?;
    db.sync(dao::TABLES).await?;

    let customers = db.list(customer::all().with_deleted().sort(customer::ID.asc())).await?;
    let invoices = db.list(invoice::all().sort(invoice::TOTAL.asc())).await?;
    let labels = db.list(invoice_label::all().sort(invoice_label::LABEL.asc())).await?;
    let mut rows = Vec::new();
    rows.extend(customers.iter().map(|row| format!("{row:?}")));
    rows.extend(invoices.iter().map(|row| format!("{row:?}")));
    rows.extend(labels.iter().map(|row| format!("{row:?}")));
    assert_eq!(rows, include_str!("invoices.txt").lines().collect::<Vec<_>>());

    // Arguments must be spelt as the stored values are.
    let paid = &invoices[2];
    assert_eq!(db.count(invoice::STAGE.eq(Stage::Paid)).await?, 1);
    assert_eq!(db.count(invoice::PAID_AT.eq(paid.paid_at.unwrap())).await?, 1);
    assert_eq!(db.count(invoice::FEE.eq(paid.fee)).await?, 3);
    assert_eq!(db.count(invoice::OPENS.eq(paid.opens)).await?, 3);
    assert_eq!(db.count(customer::TOKEN.eq(customers[1].token)).await?, 1);
    db.close().await;
    Ok(())
}
