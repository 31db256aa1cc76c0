//! Keys that would spoil a merged statement for the other reads in it.

use chrono::TimeDelta;
use doudou_db::{Condition, Db};
use doudou_orm_tests::keyed::Member;
use doudou_orm_tests::keyed_dao::{TABLES, member};
use doudou_test_support::mysql_server::servers;
use futures_util::future::join_all;

use super::{Teams, until_shared};

const MEMBERS: &str = "INSERT INTO member (id, phone, link, born, code, nap) \
SELECT n, n, n, '2000-01-01' + INTERVAL n DAY, n, sec_to_time(n) \
FROM (SELECT row_number() OVER () AS n FROM team a, team b, team c) AS numbers; \
ANALYZE TABLE member";

/// Returns the number of rows that the only connection has read in scans.
async fn scanned(db: &Db) -> u64 {
    let sql = "SHOW STATUS WHERE Variable_name IN ('Handler_read_next', 'Handler_read_rnd_next')";
    db.query::<(String, u64)>(sql, ()).await.unwrap().iter().map(|(_, count)| count).sum()
}

/// Returns the number of the merged statements of the only connection that have failed.
async fn failures(db: &Db) -> u64 {
    let sql = "SELECT count(*) FROM performance_schema.events_statements_history \
WHERE thread_id = ps_current_thread_id() AND errors > 0 AND sql_text LIKE '%doudou_reads%'";
    db.query::<u64>(sql, ()).await.map_or(0, |counts| counts[0])
}

#[tokio::test]
async fn an_odd_key_runs_alone() {
    type Lookup = fn(String) -> Condition<Member>;
    for server in servers() {
        let Teams { db, counter, database } = &Teams::on(server).await;
        db.sync(TABLES).await.unwrap();
        database.run(MEMBERS).await.unwrap();
        let cases: [(Lookup, &str); 5] = [
            (|key| member::PHONE.eq(key), "+8613900000000"),
            (|key| member::LINK.eq(key), "longer than the prefix"),
            (|key| member::CODE.eq(key), "🙂"),
            (|key| member::ID.eq(key), "7.2"),
            (|key| member::ID.eq(key), "15939852599694827531593"),
        ];
        for (by, odd) in cases {
            let find = async |key: String| db.find(by(key).select(member::ID)).await;
            let read = async |id: u32| {
                assert_eq!(find(id.to_string()).await.unwrap(), Some(id.to_string()));
            };
            let ten = async || _ = join_all((1..=10).map(&read)).await;
            until_shared(counter, async || _ = tokio::join!(ten(), ten())).await;
            for _ in 0..5 {
                let before = scanned(db).await;
                let ((), found, ()) = tokio::join!(ten(), find(odd.to_owned()), ten());
                assert!(!matches!(found, Ok(Some(_))), "{odd}");
                assert_eq!(failures(db).await, 0, "{odd} on {}", server.name);
                assert!(scanned(db).await < before + 4000, "{odd} on {}", server.name);
            }
        }

        // The server parses these texts, so none of them is merged.
        let by_date = async |day: u32| db.find(member::BORN.eq(format!("2000-01-{day}"))).await;
        let nap = |seconds| TimeDelta::seconds(seconds);
        let other_nap =
            async |n| db.one(member::NAP.ne(nap(0)).and(member::NAP.eq(nap(n)))).await.unwrap();
        for _ in 0..8 {
            let before = scanned(db).await;
            join_all((20..40).map(&by_date)).await;
            assert!(scanned(db).await < before + 4000, "{}", server.name);
            join_all((1..=20).map(&other_nap)).await;
        }
    }
}

#[tokio::test]
async fn an_odd_id_makes_no_list_scan_its_table() {
    for server in servers() {
        let Teams { db, database, .. } = &Teams::on(server).await;
        db.sync(TABLES).await.unwrap();
        database.run(MEMBERS).await.unwrap();
        for odd in ["7.2", "15939852599694827531593", "18446744073709551615"] {
            let before = scanned(db).await;
            let ids = member::ID.is_in([odd, "8"]).select(member::ID);
            assert_eq!(db.list(ids).await.unwrap(), ["8"]);
            assert!(scanned(db).await < before + 3000, "{odd} on {}", server.name);
        }
    }
}
