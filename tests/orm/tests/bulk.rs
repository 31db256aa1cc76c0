//! The work for many rows grows no faster than their number. The tests count statements and rows.

use doudou_context::recording::Kind;
use doudou_db::{Backend, Db, Error, Insert, Query};
use doudou_orm_tests::clinic::Drug;
use doudou_orm_tests::clinic_dao::drug::{CODE, DOSE, ID, PRICE, STOCK, unique::CODE_IDX};
use doudou_orm_tests::clinic_dao::{TABLES, drug, ward};
use doudou_test_support::orm::connect;
use doudou_test_support::{fails, mysql_server, postgres_server};
use doudou_test_tables::dao::team;
use futures_util::TryStreamExt as _;

use crate::recording::recorded;
use crate::refusals::on_all;

/// Returns a row whose price is in no order, and which has a stock and a dose only sometimes.
fn line(code: i32, stock: i32) -> Insert<Drug> {
    drug::New { code, price: code * 7919 % 1009 }
        .with(STOCK.set_some((code % 3 == stock % 3).then_some(stock)))
        .with(DOSE.set_some((code % 2 == 0).then_some(stock)))
}

async fn statements_of(work: impl Future<Output = ()>) -> usize {
    recorded(work).await.spans.iter().filter(|span| span.kind == Kind::Statement).count()
}

/// Runs a test on a pool of one connection to each MySQL and MariaDB server, with 10,000 rows.
async fn on_mysql(test: impl AsyncFn(Db)) {
    for server in mysql_server::servers() {
        let database = server.database("bulk").await;
        let db = connect(&database.url, &[("DB_POOL_SIZE", "1")]).await;
        db.sync(TABLES).await.unwrap();
        db.insert_many((0..10_000).map(|code| line(code, code % 3 * 3))).await.unwrap();
        db.execute("ANALYZE TABLE drug", ()).await.unwrap();
        test(db).await;
    }
}

/// Returns the number of rows that the server reads for some work.
async fn rows_read(db: &Db, work: impl Future<Output = ()>) -> u64 {
    let total = async || -> u64 {
        let counts = db.query::<(String, u64)>("SHOW STATUS LIKE 'Handler_read%'", ()).await;
        counts.unwrap().iter().map(|(_, count)| count).sum()
    };
    let before = total().await;
    work.await;
    total().await - before
}

async fn streamed(db: &Db, query: Query<Drug>) -> Vec<Drug> {
    db.stream(query).try_collect().await.unwrap()
}

#[tokio::test]
async fn rows_with_optional_columns_share_statements_and_end_as_single_writes_would() {
    on_all(TABLES, async |db| {
        let inserts = || (0..30).map(|code| line(code, 1));
        let upserts = || (10..50).map(|code| line(code, 2));
        let values = async || {
            let all = drug::all().sort(ID.asc()).select((CODE, STOCK, DOSE));
            db.list(all).await.unwrap()
        };
        for row in inserts() {
            db.insert(row).await.unwrap();
        }
        for row in upserts() {
            db.upsert(row, CODE_IDX).await.unwrap();
        }
        let expected = values().await;
        db.purge_where(ID.gt(0)).await.unwrap();

        let statements = statements_of(async {
            db.insert_many(inserts()).await.unwrap();
            let stored = db.upsert_many(upserts(), CODE_IDX).await.unwrap();
            assert!(stored.iter().map(|row| row.code).eq(10..50));
        });
        let statements = statements.await;
        assert_eq!(values().await, expected);
        // SQLite can't omit the dose, which has a default.
        assert!(statements <= 10 || db.backend() == Backend::Sqlite, "{statements}");
        let with_dose = (100..130).map(|code| line(code, 1).with(DOSE.set(1)));
        assert_eq!(statements_of(async { _ = db.insert_many(with_dose).await.unwrap() }).await, 1);

        // Code 14 sets every column, so only its upsert may restore a row.
        db.delete_where(CODE.is_in([14, 15])).await.unwrap();
        fails!(db.upsert_many(upserts(), CODE_IDX), Error::Duplicate(_));
        db.purge_where(CODE.eq(15).with_deleted()).await.unwrap();
        assert_eq!(db.upsert_many(upserts(), CODE_IDX).await.unwrap().len(), 40);
    })
    .await;
}

#[tokio::test]
async fn a_batch_whose_rows_its_snapshot_lacks_is_repeated_as_a_whole() {
    on_mysql(async |db| {
        let other = db.side_pool(1).await.unwrap();
        let rows = || (-30..0).map(|code| drug::New { code, price: 1 });
        let statements = statements_of(async {
            let import = db.transaction(async |db| {
                db.count(drug::all()).await?;
                tokio::spawn(async move { other.insert_many(rows()).await }).await.unwrap()?;
                db.upsert_many(rows().map(|row| row.with(DOSE.set(1))), CODE_IDX).await
            });
            assert!(import.await.unwrap().iter().all(|row| row.dose == 1));
        });
        assert!(statements.await <= 10);
    })
    .await;
}

#[tokio::test]
async fn a_stream_has_the_rows_of_the_list_in_any_order() {
    on_all(TABLES, async |db| {
        db.insert_many((0..1700).map(|code| line(code, code % 5))).await.unwrap();
        let even = || (0..2000).step_by(2);
        for query in [
            drug::all().sort(PRICE.desc()),
            PRICE.gt(100).sort([STOCK.asc(), PRICE.asc()]),
            drug::all().sort(STOCK.desc()),
            ID.is_in(even().map(i64::from)).sort(ID.desc()),
            DOSE.lt(7).and(CODE.is_in(even()).and(PRICE.is_in(even()))).sort(CODE.asc()),
            CODE.is_in(even()).not().sort(PRICE.asc()),
            PRICE.lt(0).sort(PRICE.asc()),
        ] {
            assert_eq!(streamed(&db, query.clone()).await, db.list(query).await.unwrap());
        }
    })
    .await;
}

#[tokio::test]
async fn a_stream_that_holds_keys_omits_the_rows_that_no_longer_match() {
    on_all(TABLES, async |db| {
        db.insert_many((0..700).map(|code| drug::New { code, price: code })).await.unwrap();
        let mut rows = db.stream(CODE.is_in(0..701).and(DOSE.eq(7)).sort(PRICE.asc()));
        rows.try_next().await.unwrap();

        db.update_where(CODE.eq(600), CODE.set(-1)).await.unwrap();
        db.update_where(CODE.eq(601), DOSE.set(1)).await.unwrap();
        db.delete_where(CODE.eq(602)).await.unwrap();
        db.update_where(CODE.eq(699), CODE.set(700)).await.unwrap();
        let codes: Vec<_> = rows.map_ok(|row| row.code).try_collect().await.unwrap();
        assert!(codes.into_iter().eq((1..600).chain(603..699).chain([700])));
    })
    .await;
}

#[tokio::test]
async fn a_sorted_stream_reads_each_row_a_few_times() {
    on_mysql(async |db| {
        for query in [
            drug::all().sort(PRICE.asc()),
            drug::all().sort(STOCK.desc()),
            CODE.is_in(0..10_000).sort(ID.asc()),
        ] {
            let work = async { assert_eq!(streamed(&db, query.clone()).await.len(), 10_000) };
            let rows = rows_read(&db, work).await;
            assert!(rows < 60_000, "{rows} for {:.200}", format!("{query:?}"));
        }
    })
    .await;
}

#[tokio::test]
async fn a_cursor_page_among_nulls_reads_only_its_rows() {
    on_mysql(async |db| {
        for order in [STOCK.asc(), STOCK.desc()] {
            let query = || drug::all().sort(order);
            let cursor = db.page_after(query(), None, 5000).await.unwrap().next;
            let page = async {
                let page = db.page_after(query(), cursor.as_deref(), 20).await.unwrap();
                assert!(page.items.iter().all(|row| row.stock.is_none()));
            };
            let rows = rows_read(&db, page).await;
            assert!(rows < 100, "{rows} for {order:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn postgres_does_not_sort_all_nulls_for_each_page_or_batch() {
    for server in postgres_server::servers() {
        let database = server.database("bulk").await;
        let db = connect(&database.url, &[]).await;
        db.sync(TABLES).await.unwrap();
        db.insert_many((0..10_000).map(|code| line(code, code % 3 * 3))).await.unwrap();
        database.run("ANALYZE drug").await.unwrap();

        let query = || drug::all().sort(STOCK.asc());
        let cursor = db.page_after(query(), None, 3000).await.unwrap().next;
        let work = async |db: Db| {
            let sql = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables \
                       WHERE relname = 'drug'";
            let total = async || db.query::<(i64,)>(sql, ()).await.map(|rows| rows[0].0);
            // A large table has the same effect.
            db.execute("SET LOCAL enable_seqscan = off", ()).await?;
            let before = total().await?;
            let page = db.page_after(query(), cursor.as_deref(), 20).await?;
            assert!(page.items.iter().all(|row| row.stock.is_none()));
            let between = total().await?;
            streamed(&db, query()).await;
            Ok::<_, Error>((between - before, total().await? - between))
        };
        let (page, stream) = db.transaction(work).await.unwrap();
        assert!(page < 200 && stream < 30_000, "{page} and {stream} rows");
    }
}

#[tokio::test]
async fn a_batch_of_upserts_acts_as_its_rows_would_in_turn() {
    on_all(TABLES, async |db| {
        let ward = |id| ward::New { id, floor: 1 };
        db.insert(ward(1)).await.unwrap();
        let rows = [ward(2).with(ward::BEDS.set(9)), ward(1).with(ward::PART_OF.set(2))];
        assert_eq!(db.upsert_many(rows, ward::unique::PRIMARY).await.unwrap()[1].part_of, Some(2));
    })
    .await;
}

#[tokio::test]
async fn an_omitted_column_gets_a_default_that_only_the_database_knows() {
    on_mysql(async |db| {
        db.execute("ALTER TABLE ward MODIFY beds int DEFAULT (`floor` + 1) AFTER `floor`", ())
            .await
            .unwrap();
        let row = |id, beds| ward::New { id, floor: 5 }.with(ward::BEDS.set_some(beds));
        db.insert_many([row(1, Some(9)), row(2, None)]).await.unwrap();
        assert_eq!(db.list(ward::all().select(ward::BEDS)).await.unwrap(), [Some(9), Some(6)]);
    })
    .await;
}

#[tokio::test]
async fn repeated_batches_of_neighbouring_keys_do_not_deadlock() {
    for server in mysql_server::servers() {
        let database = server.database("neighbours").await;
        let db = crate::start(&database.url, &[]).await.unwrap();
        for round in 0..10 {
            // Two spellings of one key make each batch fail, and run again.
            let import = async |caller: i32| {
                let names = ["a", "b", "A"].map(|end| format!("{round}-{caller}{end}"));
                db.upsert_many(names.map(|name| team::New { name }), team::unique::NAME_IDX).await
            };
            let results = futures_util::future::join_all((0..4).map(import)).await;
            assert!(results.iter().all(Result::is_ok), "{results:?}");
        }
    }
}
