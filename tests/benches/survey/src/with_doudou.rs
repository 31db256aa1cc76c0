//! The operations on tables, with the ORM.

use doudou_rt::db::{Db, Query, children};
use futures_util::TryStreamExt as _;

use crate::Result;
use crate::dao::parcel::{DEPOT_ID, GRAMS, ID, SHELF};
use crate::dao::{depot, tariff};
use crate::domain::Parcel;
use crate::tables::{Operation, keys, line};

/// Runs an operation, and returns the number of its rows, pages or transactions.
pub async fn run(db: &Db, operation: Operation, size: usize) -> Result<usize> {
    let last = size as i64;
    let lines = |may_omit| {
        (0..size).map(move |number| {
            let (row, remark) = line(number, 2027, may_omit);
            row.with(tariff::REMARK.set_some(remark))
        })
    };
    let stream =
        |query: Query<Parcel>| db.stream(query).try_fold(0, async |count, _| Ok(count + 1));
    Ok(match operation {
        Operation::Insert(may_omit) => db.insert_many(lines(may_omit)).await? as usize,
        Operation::Upsert(may_omit) => {
            db.upsert_many(lines(may_omit), tariff::unique::CODE_IDX).await?.len()
        }
        Operation::List => db.list(ID.le(last)).await?.len(),
        Operation::Stream => stream(ID.le(last).sort(ID.asc())).await?,
        Operation::StreamSorted => stream(ID.le(last).sort(GRAMS.asc())).await?,
        Operation::StreamAmong => stream(ID.is_in(keys(size)).sort(ID.asc())).await?,
        Operation::ListAmong => db.list(ID.is_in(keys(size))).await?.len(),
        Operation::Children => db.list_with(depot::ID.le(last), children(DEPOT_ID)).await?.len(),
        Operation::Pages => {
            let mut cursor: Option<String> = None;
            for _ in 0..size {
                let query = SHELF.is_null().sort(SHELF.desc());
                cursor = db.page_after(query, cursor.as_deref(), 20).await?.next;
            }
            size
        }
        Operation::Transactions => {
            for id in 1..=last {
                let both = async |db: Db| {
                    db.patch::<Parcel>(id, GRAMS.increase(1)).await?;
                    db.patch::<Parcel>(id + 1, GRAMS.increase(1)).await
                };
                db.transaction(both).await?;
            }
            size
        }
    })
}
