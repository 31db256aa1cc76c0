//! Lists in the order of their key, which MySQL reads with a plain join.

use doudou_context::recording::Kind;
use doudou_db::{Db, Query, parent};
use doudou_orm_tests::keyed::Photo;
use doudou_orm_tests::keyed_dao::{TABLES, answer, member, photo, visit};
use doudou_test_support::mysql_server::servers;
use doudou_test_support::orm::connect;

use crate::recording::recorded;

/// One parent has all rows, so a server is tempted to join by a hash. Some rows exceed its sort buffer.
const PHOTOS: &str = "INSERT INTO visit (id, began, length) VALUES (1, now(), 0); \
INSERT INTO photo (id, visit_id, stars, details) \
WITH RECURSIVE r (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM r WHERE n < 99) \
SELECT 100 * a.n + b.n, 1, 100 * a.n + b.n, '[]' FROM r a, r b; \
UPDATE photo SET details = json_array(repeat('x', 900000)) WHERE stars = 5003; \
ANALYZE TABLE visit, photo";

async fn examined(db: &Db) -> u64 {
    let sql = "SHOW STATUS WHERE Variable_name IN ('Handler_read_next', 'Handler_read_prev', 'Handler_read_rnd_next')";
    db.query::<(String, u64)>(sql, ()).await.unwrap().iter().map(|(_, count)| count).sum()
}

/// Returns the first statement of some work.
async fn sql_of(work: impl Future<Output = ()>) -> String {
    let entry = recorded(work).await;
    let span = entry.spans.iter().find(|span| span.kind == Kind::Statement).unwrap();
    entry.text(span.text).to_string()
}

#[tokio::test]
async fn the_subquery_stays_where_a_join_could_sort_long_rows_or_scan_the_parents() {
    for server in servers().filter(|server| !server.mariadb) {
        let database = server.database("key_order").await;
        let db = connect(&database.url, &[]).await;
        db.sync(TABLES).await.unwrap();
        let visited = || parent(answer::VISIT_ID).select(visit::ID);

        let all = || answer::all().limit(2);
        let plain = sql_of(async { drop(db.list_with(all(), visited()).await.unwrap()) }).await;
        assert!(!plain.contains("doudou_list"), "{plain}");

        let of_visit = answer::VISIT_ID.is_in([1, 2]).limit(2);
        let long = sql_of(async { drop(db.list_with(of_visit, visited()).await.unwrap()) }).await;
        assert!(long.contains("doudou_list"), "{long}");

        let caller = parent(answer::PHONE).select(member::ID);
        let by_text = sql_of(async { drop(db.list_with(all(), caller).await.unwrap()) }).await;
        assert!(!by_text.contains("NO_BNL"), "{by_text}");
    }
}

#[tokio::test]
async fn the_first_rows_need_no_subquery_and_no_scan() {
    for server in servers() {
        let database = server.database("key_order").await;
        let db = connect(&database.url, &[("DB_POOL_SIZE", "1")]).await;
        db.sync(TABLES).await.unwrap();
        database.run(PHOTOS).await.unwrap();
        let visited = || parent(photo::VISIT_ID).select(visit::ID);
        let cases: [(Query<Photo>, _, _); 6] = [
            (photo::all().limit(2), [0, 1], true),
            (photo::all().sort(photo::ID.desc()).limit(2).offset(0), [9999, 9998], true),
            (photo::ID.gt(700).limit(2), [701, 702], true),
            (photo::all().limit(2).offset(1), [1, 2], false),
            (photo::all().sort(photo::STARS.desc()).limit(2), [9999, 9998], false),
            (photo::STARS.between(5002, 5004).limit(2), [5002, 5003], false),
        ];
        for (query, ids, is_plain) in cases {
            let before = examined(&db).await;
            let sql = sql_of(async {
                let rows = db.list_with(query.clone(), visited()).await.unwrap();
                assert!(
                    rows.iter().map(|(photo, visit)| (photo.id, *visit)).eq(ids.map(|id| (id, 1)))
                );
            })
            .await;
            assert_eq!(sql.contains("doudou_list"), server.mariadb || !is_plain, "{sql}");
            assert!(examined(&db).await < before + 3000, "{sql}");
        }
    }
}
