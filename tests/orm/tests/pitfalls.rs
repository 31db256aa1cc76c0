//! Ordinary code that could lose or mix up rows without an error.

use doudou_db::{Backend, Condition, Db};
use doudou_test_tables::dao::{self, reading, team, user};
use doudou_test_tables::domain::{Reading, Sample, User};

use crate::warnings::logged;
use crate::{all_urls, named, start};

on_each!(update_changed_keeps_a_concurrent_change);

async fn update_changed_keeps_a_concurrent_change(db: Db) {
    let old = db.insert(named("ada").with(user::SCORE.set(1))).await.unwrap();
    db.patch(old.id, user::EMAIL.set("new")).await.unwrap();
    let stored = db.update_changed(&old, &User { score: None, ..old.clone() }).await.unwrap();
    assert_eq!((stored.email.as_deref(), stored.score), (Some("new"), None));
    assert_eq!(db.update_changed(&old, &old).await.unwrap(), stored);
}

#[tokio::test]
async fn a_long_list_without_a_limit_is_warned_of() {
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    let fill = "WITH r(n) AS (SELECT -1 UNION SELECT n + 1 FROM r LIMIT 10001) \
                INSERT INTO reading SELECT '2026-01-05T08:00:00', n || '.00', 0 FROM r";
    db.execute(fill, ()).await.unwrap();
    let levels = || reading::all().select(reading::LEVEL);
    assert!(!logged(db.list(levels().limit(20_000))).await.contains("`page`"));
    assert!(logged(db.list(levels())).await.contains("`page`"));
}

#[tokio::test]
async fn an_upsert_that_meets_another_spelling_is_warned_of() {
    for is_batch in [false, true] {
        let (urls, _guard) = all_urls().await;
        for (number, url) in urls.iter().enumerate() {
            // A warning appears once for each table name.
            let db = start(url, &[("DB_PREFIX", &format!("{is_batch}{number}_"))]).await.unwrap();
            let is_warned = async |name: &str, team: &str| {
                let [ada, bob] = [name, "bob"].map(named);
                let [code, other] = [team, "other"].map(|name| team::New { name: name.into() });
                let log = logged(async {
                    if is_batch {
                        db.upsert_many([bob, ada], user::unique::NAME_IDX).await?;
                        db.upsert_many([other, code], team::unique::NAME_IDX).await.map(drop)
                    } else {
                        db.upsert(ada, user::unique::NAME_IDX).await?;
                        db.upsert(code, team::unique::NAME_IDX).await.map(drop)
                    }
                })
                .await;
                assert!(!log.contains(team), "{log}");
                log.contains("collation")
            };
            for _ in 0..2 {
                assert!(!is_warned("ada", "aB3x").await);
            }
            assert_eq!(is_warned("ada", "Ab3X").await, db.backend() == Backend::MySql, "{url}");
            if db.backend() == Backend::MySql {
                // A declared collation shows that the spellings were considered.
                let table = format!("{is_batch}{number}_user");
                let alter = format!("ALTER TABLE {table} MODIFY name varchar(255) NOT NULL");
                db.execute(&alter, ()).await.unwrap();
                assert!(!is_warned("ADA", "aB3x").await);
            }
        }
    }
}

#[tokio::test]
async fn raw_sql_on_sqlite_compares_decimals_and_times_by_value() {
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    for row in [("2026-01-05 08:00:00", "9.5", 1), ("2026-01-05 10:00:00", "100", 2)] {
        db.execute("INSERT INTO reading (at, amount, level) VALUES (?, ?, ?)", row).await.unwrap();
    }
    let mut wrong = Vec::new();
    for (rest, level) in [
        ("WHERE amount > 20", 2.0),
        ("WHERE 20 > r.amount", 1.0),
        ("WHERE amount = 9.5", 1.0),
        ("WHERE amount = '9.5'", 1.0),
        ("WHERE 100 = amount", 2.0),
        ("WHERE amount NOT IN (-1, 100)", 1.0),
        ("WHERE amount BETWEEN 9 AND 20", 1.0),
        ("WHERE 20 BETWEEN 0 AND amount", 2.0),
        ("WHERE coalesce(amount, 0) > 20", 2.0),
        ("WHERE amount = (SELECT max(amount) AS amount FROM reading)", 2.0),
        ("WHERE amount = (SELECT amount AS a FROM reading ORDER BY a LIMIT 1)", 1.0),
        ("WHERE amount = (SELECT amount FROM reading ORDER BY 1 LIMIT 1)", 1.0),
        ("GROUP BY level HAVING min(amount) < 20", 1.0),
        ("GROUP BY level HAVING 20 > min(amount)", 1.0),
        ("WHERE ((amount)) > 20", 2.0),
        ("WHERE (amount, level) > (20, 0)", 2.0),
        ("WHERE CASE WHEN level > 0 THEN amount ELSE 0 END > 20", 2.0),
        ("WHERE (SELECT max(amount) FROM reading WHERE level = r.level) > 20", 2.0),
        ("JOIN (SELECT at, amount AS a FROM reading) s USING (at) WHERE s.a > 20", 2.0),
        (
            "JOIN (SELECT at, max(amount) AS a FROM reading GROUP BY at) USING (at) WHERE a < 20",
            1.0,
        ),
        ("ORDER BY iif(level > 1, 50, amount) LIMIT 1", 1.0),
        ("ORDER BY CASE WHEN amount > 20 THEN 'high' ELSE 'low' END LIMIT 1", 2.0),
        ("ORDER BY date(at), r.`amount` DESC LIMIT 1", 2.0),
        ("WHERE at >= '2026-01-05 09:00:00'", 2.0),
        ("WHERE at BETWEEN '2026-01-05' AND '2026-01-05 08:00:00'", 1.0),
        ("WHERE at < datetime('2026-01-05', '+9 hours')", 1.0),
        ("WHERE at > '2026-01' AND amount LIKE '9.5%'", 1.0),
        ("ORDER BY amount COLLATE binary LIMIT 1", 2.0),
    ] {
        let found = db.query::<f64>(&format!("SELECT level FROM reading r {rest}"), ()).await;
        if found.unwrap() != [level] {
            wrong.push(rest);
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let numbered =
        db.query::<Reading>("SELECT at, amount, level FROM reading ORDER BY 2", ()).await;
    assert!(numbered.unwrap().is_sorted_by_key(|row| row.amount));
    assert_eq!(db.count(Condition::<Reading>::raw("amount > 9.6", ())).await.unwrap(), 1);
    let update = "UPDATE reading SET level = 3, amount = 1.25 WHERE amount > 9.6";
    assert_eq!(db.execute(update, ()).await.unwrap(), 1);
    // Other programs lack the collation, so the schema must not get it.
    db.execute("CREATE VIEW dear AS SELECT 1 FROM reading WHERE amount > 20", ()).await.unwrap();
    let view = db.query::<String>("SELECT sql FROM sqlite_master WHERE name = 'dear'", ()).await;
    assert!(!view.unwrap()[0].contains("COLLATE"));

    for (sum, is_inexact) in [("sum(CAST(amount AS REAL))", false), ("sum(amount)", true)] {
        let log = logged(db.execute(&format!("SELECT {sum} FROM reading"), ())).await;
        assert_eq!(log.contains("`reading.amount`"), is_inexact, "{log}");
    }
}

#[tokio::test]
async fn a_raw_upsert_on_sqlite_finds_a_partial_index_on_a_decimal() {
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    db.execute("CREATE UNIQUE INDEX paid ON reading (level) WHERE amount > 0", ()).await.unwrap();
    let upsert = "INSERT INTO reading (at, amount, level) VALUES ('2026-01-05T08:00:00', ?, 1) \
                  ON CONFLICT (level) WHERE amount > 0 DO NOTHING";
    assert_eq!(db.execute(upsert, ("1.00",)).await.unwrap(), 1);
    assert_eq!(db.execute(upsert, ("2.00",)).await.unwrap(), 0);
}

#[tokio::test]
async fn raw_sql_on_sqlite_compares_times_of_day_and_columns_of_different_types() {
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    let clock = "09:00:00".parse().unwrap();
    db.insert(&Sample { clock, ..Sample::default() }).await.unwrap();
    for condition in [
        "clock > '01:00:00' AND clock < '100:00:00.5'",
        "clock IN ('09:00')",
        "span > '-00:00:01'",
        "price = huge",
        "price IN (SELECT huge FROM sample)",
        "moment = day",
        "coalesce(instant, '') < '1970-01-01'",
        "strftime('%Y-%m', '1970-01-09') <= moment",
        "CASE WHEN price < 1 THEN '007' END <> '7'",
        "coalesce(instant, moment) < '1970-01-01 10:00:00'",
    ] {
        let count = db.count(Condition::<Sample>::raw(condition, ())).await;
        assert_eq!(count.unwrap(), 1, "{condition}");
    }
    assert_eq!(db.execute("DELETE FROM sample WHERE clock < ?", ("01:00:00",)).await.unwrap(), 0);

    let script = "CREATE INDEX by_day ON sample (day); DELETE FROM sample WHERE price > 0";
    assert_eq!(db.execute(script, ()).await.unwrap(), 0);
    // Columns of one type need no collation, which would keep the index from being used.
    let explain = "EXPLAIN QUERY PLAN SELECT moment, \
                   (SELECT count(*) FROM sample b WHERE b.day = a.day) FROM sample a";
    let steps = db.query::<(i64, i64, i64, String)>(explain, ()).await.unwrap();
    assert!(steps.iter().any(|step| step.3.contains("by_day (day=?)")), "{steps:?}");
}

#[tokio::test]
async fn a_comparison_that_sqlite_gets_wrong_fails() {
    let statements = [
        ("SELECT max(price), coalesce(price, 0), price p, clock FROM {} ORDER BY price, id", false),
        ("SELECT 1 FROM {} WHERE price IN (SELECT price FROM {}) AND clock > '01:00'", false),
        ("SELECT max(price, 50) FROM {}", true),
        ("SELECT min(coalesce(price, 50)) FROM {}", false),
        ("SELECT CASE price WHEN 20 THEN 1 END FROM {}", true),
        ("SELECT 20 IN (SELECT price FROM {})", true),
        ("SELECT price p FROM {} ORDER BY p", true),
        ("WITH x(p) AS (SELECT price FROM {}) SELECT 1 FROM x WHERE p > 20", true),
        ("SELECT time(clock) FROM {}", true),
    ];
    let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
    for (sql, is_wrong) in statements {
        let error = db.execute(&sql.replace("{}", "sample"), ()).await.err();
        assert_eq!(
            error.map(|error| error.to_string().contains("as text")),
            is_wrong.then_some(true),
            "{sql}"
        );
    }
}
