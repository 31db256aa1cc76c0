//! The code of the guide on computed values.

use doudou_db::{self as db, Db, Table as _, Tenant, sql};
use doudou_test_tables::sales::{Invoice, Line};
use doudou_test_tables::sales_dao::{invoice, line};
use rust_decimal::Decimal;

async fn report(db: &Db<Tenant>) -> db::Result<()> {
    let total = line::PRICE * line::QUANTITY.to::<Decimal>();
    let large = total.ge(Decimal::TEN).sort(total.desc());
    assert_eq!(db.list(large.select(line::ID)).await?, [3, 2]);

    let by_month = line::all().select((line::SOLD_AT.month(), total.sum()));
    let (month, revenue) = db.one(by_month).await?;
    assert_eq!(format!("{month}: {revenue:.2}"), "2026-03-01: 45.00");

    let distance = sql::<i64, _>("abs(? - ?)", (line::ID, 2));
    let nearest = line::all().sort(distance.asc()).sort(line::ID.desc());
    assert_eq!(db.list(nearest.select(line::ID)).await?, [2, 3, 1]);

    let raise = line::PRICE.set_from(line::PRICE * Decimal::new(105, 2));
    let raised = db.update_returning(line::ID.eq(1), [raise, line::CHECKED.toggle()]).await?;
    assert_eq!(raised[0].price.to_string(), "7.88");
    Ok(())
}

#[tokio::test]
async fn the_guide_runs() {
    let guide = include_str!("../../../../docs/guides/computed-values.md");
    let shown = guide.split("```").nth(1).unwrap().trim_start_matches("rust,ignore");
    assert!(include_str!("guide.rs").contains(shown));
    for subject in super::subjects(&[Invoice::shape(), Line::shape()]).await {
        let db = subject.db.tenant(1);
        db.insert(invoice::New { series: "a".into(), number: 1 }).await.unwrap();
        let new = |quantity: u8| line::New {
            id: quantity.into(),
            series: "a".into(),
            number: 1,
            price: Decimal::new(750, 2),
            quantity,
            sold_at: "2026-03-31T23:00:00Z".parse().unwrap(),
        };
        db.insert_many([1, 2, 3].map(new)).await.unwrap();
        // Spawning proves that the futures are `Send`.
        tokio::spawn(async move { report(&db).await }).await.unwrap().unwrap();
    }
}
