//! Raw SQL: transactions, spellings, names and arguments.

use chrono::{DateTime, TimeDelta, Utc};
use doudou_db::{Backend, Db, Error, Filter, Result};
use doudou_test_support::fails;
use doudou_test_tables::dao::{sample, team, user};
use doudou_test_tables::domain::{Sample, Team, User};
use rust_decimal::Decimal;

use crate::{all_urls, named, names, quoted, start};

on_each!(
    no_spelling_ends_a_transaction,
    no_spelling_leaves_a_transaction_open,
    valid_statements_run,
    an_unreadable_result_does_not_hide_its_write,
    a_row_whose_json_would_be_rounded_is_refused,
    structs_are_read_by_name,
    arguments_compare_by_value,
);

/// Returns the statements for all databases, followed by those for this one.
fn for_database(
    db: &Db,
    all: &[&'static str],
    [sqlite, mysql, postgres]: [&[&'static str]; 3],
) -> Vec<&'static str> {
    let own = match db.backend() {
        Backend::Sqlite => sqlite,
        Backend::MySql => mysql,
        _ => postgres,
    };
    [all, own].concat()
}

async fn no_spelling_ends_a_transaction(pool: Db) {
    if pool.backend() == Backend::MySql {
        pool.execute("CREATE PROCEDURE inner_one() BEGIN DO 1; COMMIT; END", ()).await.unwrap();
        pool.execute("CREATE PROCEDURE outer_one() CALL `inner_one`()", ()).await.unwrap();
    }
    let all = ["commit", "/* a */COMMIT", "-- a\nROLLBACK;", "BEGIN", "RELEASE SAVEPOINT doudou_1"];
    let sqlite = ["SELECT 1; COMMIT", "END/**/TRANSACTION", ";;COMMIT", "SELECT '\\'; END; --'"];
    let mysql = [
        "# a\nCOMMIT",
        "/*!COMMIT*/",
        "/*!50000 CREATE TABLE a (b int) */",
        "START/**/TRANSACTION",
        "create table`a`(b int)",
        "ANALYZE TABLE team",
        "OPTIMIZE TABLE team",
        "FLUSH TABLES",
        "SET @@session.autocommit = 0",
        "SET @a = 1, `autocommit` = 0",
        "CALL outer_one()",
        "LOCK TABLES team WRITE",
        "BEGIN NOT ATOMIC IF 1 THEN COMMIT; END IF; END",
        "EXECUTE IMMEDIATE 'COMMIT'",
        "SET STATEMENT max_statement_time = 9 FOR TRUNCATE log",
    ];
    let postgres =
        [";;END", "/* /* a */ */ ABORT", "-- a\rCOMMIT AND CHAIN", "PREPARE TRANSACTION 'a'"];
    for sql in for_database(&pool, &all, [&sqlite, &mysql, &postgres]) {
        let undone = pool.transaction(async |db| {
            db.insert(named("before")).await?;
            fails!(db.execute(sql, ()), Error::Unsupported(_), "would end");
            fails!(db.query::<u8>(sql, ()), Error::Unsupported(_), "`once` steps");
            db.insert(named("after")).await?;
            Err::<(), _>(Error::Outside)
        });
        fails!(undone, Error::Outside);
        assert!(names(&pool).await.is_empty(), "{sql}");
    }
    for sql in ["1); COMMIT; SELECT (1", "1) OR (1", "name = 'a", "1 /* a"] {
        fails!(pool.list(Filter::<User>::raw(sql, ())), Error::Unsupported(_), "not one condition");
    }
    let kept = pool.transaction(async |db| -> Result<()> {
        db.insert(named("kept")).await?;
        db.execute("SAVEPOINT own", ()).await?;
        let end = if crate::production::is_pooled(&db) { "ON COMMIT DROP" } else { "" };
        db.execute(&format!("CREATE TEMPORARY TABLE scratch (a int) {end}"), ()).await?;
        db.insert(named("undone")).await?;
        db.execute("ROLLBACK TO SAVEPOINT own", ()).await.map(drop)
    });
    kept.await.unwrap();
    assert_eq!(names(&pool).await, ["kept"]);
}

async fn no_spelling_leaves_a_transaction_open(pool: Db) {
    if pool.backend() == Backend::MySql {
        pool.execute("CREATE PROCEDURE opens() START TRANSACTION", ()).await.unwrap();
    }
    let failing = "BEGIN; INSERT INTO team (name) VALUES ('a'), ('a'); COMMIT";
    let sqlite = ["SAVEPOINT a", "INSERT INTO log VALUES (''); BEGIN", failing];
    let mysql = ["START TRANSACTION", "SET autocommit = 0", "CALL opens()", "XA START 'a'"];
    for (count, sql) in (1..).zip(for_database(
        &pool,
        &["BEGIN", "/* a */ begin"],
        [&sqlite, &mysql, &["START TRANSACTION"]],
    )) {
        fails!(pool.execute(sql, ()), Error::Unsupported(_) | Error::Duplicate(_));
        pool.insert(named(sql)).await.unwrap();
        // This would undo the row if it were in a transaction.
        let _ = pool.execute("ROLLBACK", ()).await;
        assert_eq!(pool.count(user::all()).await.unwrap(), count, "{sql}");
    }
}

async fn valid_statements_run(db: Db) {
    let all = ["SELECT ? -- it's?", "SELECT /* ' ? */ ? AS \"a?\";", "SELECT ? AS \"'?\"; -- ?"];
    let sqlite = [
        "SELECT ? AS [a?]",
        "SELECT ? AS `a?`",
        "SELECT max(?1, ?1)",
        "SELECT $1",
        "SELECT max(:a, :a)",
        "SELECT ? WHERE '\\' <> '?'",
    ];
    let mysql = [
        "SELECT ? # it's?",
        "SELECT 0--?",
        "SELECT ? AS `a?`",
        "SELECT ? FROM DUAL WHERE '\\'?' <> ''",
    ];
    let postgres = [
        "SELECT ?::int WHERE $$?$$ = $a$?$a$ /* /* ? */ ? */",
        "SELECT ? WHERE E'\\'?' <> '\\' AND '[\"a\"]'::jsonb ??| '{a}'",
        "SELECT greatest($1, $1) WHERE '[\"a\"]'::jsonb ? 'a'",
        "SELECT 7 LIMIT?",
    ];
    for sql in for_database(&db, &all, [&sqlite, &mysql, &postgres]) {
        assert_eq!(db.query::<u8>(sql, (7,)).await.unwrap(), [7], "{sql}");
    }
    let mut body = "FOR EACH ROW BEGIN INSERT INTO log VALUES (CASE WHEN 1 THEN 'a;' END); END";
    if db.backend() == Backend::Postgres {
        let function = "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql \
                        AS $$BEGIN INSERT INTO log VALUES ('a;'); RETURN NEW; END$$";
        db.execute(function, ()).await.unwrap();
        body = "FOR EACH ROW EXECUTE FUNCTION note()";
    }
    let trigger = format!("CREATE TRIGGER noted AFTER INSERT ON {} {body}", "team");
    db.execute(&trigger, ()).await.unwrap();
    assert_eq!(db.execute("INSERT INTO team (name) VALUES (?), ('b')", ("a",)).await.unwrap(), 2);
    assert_eq!(db.execute("CREATE TABLE later (a int)", ()).await.unwrap(), 0);
    assert_eq!(db.query::<String>("SELECT line FROM log", ()).await.unwrap(), ["a;", "a;"]);
    let filter = Filter::<Team>::raw(&format!("{} = ? -- it's?", "name"), ("b",));
    assert_eq!(db.list(filter.select(team::ID)).await.unwrap(), [2]);
    fails!(db.execute("SELECT ?, ?", (1,)), Error::Unsupported(_), "2 `?`");
    if db.backend() == Backend::Sqlite {
        fails!(db.execute("SELECT 1\0", ()), Error::Unsupported(_), "NUL");
        fails!(
            db.execute("DELETE FROM log; INSERT INTO team (name) VALUES ('a')", ()),
            Error::Duplicate(_)
        );
        let script = "BEGIN; DELETE FROM log; CREATE TABLE last (a int); COMMIT";
        assert_eq!(db.execute(script, ()).await.unwrap(), 2);
    }
}

async fn structs_are_read_by_name(db: Db) {
    let core = db.insert(team::New { name: "Core".into() }).await.unwrap();
    let web =
        db.insert(team::New { name: "Web".into() }.with(team::PARENT_ID.set(1))).await.unwrap();
    for columns in ["*", "parent_id, 5, name AS NAME, id", "id, trim(name), parent_id"] {
        let sql = format!("SELECT {columns} FROM team WHERE id = 2");
        assert_eq!(db.query::<Team>(&sql, ()).await.unwrap(), std::slice::from_ref(&web), "{sql}");
    }
    for columns in ["id, name", "parent_id, trim(name), id", "5, id, id, name, parent_id"] {
        let sql = format!("SELECT {columns} FROM team");
        fails!(db.query::<Team>(&sql, ()), Error::Decode { .. }, "the result has");
    }
    let pairs = "SELECT a.*, b.parent_id, b.name, b.id, 7 FROM team a \
                 LEFT JOIN team b ON b.id = a.parent_id ORDER BY a.id";
    let found = db.query::<(Team, Option<Team>, u8)>(pairs, ()).await.unwrap();
    assert_eq!(found, [(core.clone(), None, 7), (web, Some(core), 7)]);
    db.execute("ALTER TABLE team ADD extra INTEGER DEFAULT 9", ()).await.unwrap();
    fails!(
        db.query::<(Team, u8)>("SELECT *, 7 FROM team", ()),
        Error::Decode { .. },
        "list the columns"
    );
}

#[tokio::test]
async fn a_star_follows_the_changes_of_another_process() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = start(&url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        let other = Db::connect(&url).await.unwrap();
        let core = [db.insert(team::New { name: "Core".into() }).await.unwrap()];
        for change in [
            "CREATE TABLE copy AS SELECT id, name, parent_id FROM team",
            "ALTER TABLE copy ADD extra INTEGER",
            "CREATE TABLE new AS SELECT name, extra, parent_id, id FROM copy",
            "DROP TABLE copy",
            "ALTER TABLE new RENAME TO copy",
        ] {
            other.execute(change, ()).await.unwrap();
            if !change.starts_with("DROP") {
                assert_eq!(
                    db.query::<Team>("SELECT * FROM copy", ()).await.unwrap(),
                    core,
                    "{change}"
                );
            }
        }
    }
}

async fn arguments_compare_by_value(db: Db) {
    let nine: DateTime<Utc> = "2026-01-05T09:00:00Z".parse().unwrap();
    let later = nine + TimeDelta::milliseconds(500);
    let price = Decimal::TEN;
    db.insert(&Sample { moment: nine.naive_utc(), price, ..Sample::default() }).await.unwrap();
    db.insert(named("a")).await.unwrap();
    // Only PostgreSQL's column keeps microseconds.
    let finer = TimeDelta::microseconds(if db.backend() == Backend::Postgres { 0 } else { 9 });
    db.execute(&quoted(&db, "UPDATE user SET score = 1, created_at = ?"), (nine + finer,))
        .await
        .unwrap();
    db.execute(
        &quoted(&db, "INSERT INTO user (name, created_at) VALUES (?, ?)"),
        ("b", nine.naive_utc()),
    )
    .await
    .unwrap();
    for (table, column, rows) in [("sample", "moment", 1), ("user", "created_at", 2)] {
        for (test, at_nine, at_later) in [
            ("@ = ?", true, false),
            ("@ >= ?", true, false),
            ("@ < ?", false, true),
            ("? <= t.@", true, false),
            ("@ IN (?, NULL)", true, false),
            ("@ NOT IN (?)", false, true),
            ("@ BETWEEN '2000-01-01' AND ?", true, true),
            ("coalesce(@, NULL) = ?", true, false),
            ("coalesce(@, NULL) IN (NULL, ?)", true, false),
            ("@ > coalesce(?, NULL)", false, false),
        ] {
            let sql = format!("SELECT count(*) FROM {table} t WHERE {}", test.replace('@', column));
            for (time, holds) in [(nine, at_nine), (later, at_later)] {
                let found = db.query::<u8>(&quoted(&db, &sql), (time,)).await.unwrap();
                assert_eq!(found, [if holds { rows } else { 0 }], "{sql} with {time}");
            }
        }
    }
    let texts = Filter::<Sample>::raw("price > ? AND moment = ?", ("9", "2026-01-05 09:00:00"));
    assert!(db.exists(texts).await.unwrap());
    let midnight = nine.date_naive();
    assert!(!db.exists(Filter::<User>::raw("created_at <= ?", (midnight,))).await.unwrap());
    for sql in ["price > ?", "? < price", "price + 0 > ?", "price BETWEEN ? AND 11"] {
        let filter = Filter::<Sample>::raw(sql, (Decimal::new(95, 1),));
        assert!(db.exists(filter).await.unwrap(), "{sql}");
    }
    db.execute("UPDATE sample SET price = ? WHERE price = ?", (7, price)).await.unwrap();
    assert!(db.exists(sample::PRICE.eq(Decimal::from(7))).await.unwrap());
    if db.backend() == Backend::Sqlite {
        db.execute("CREATE INDEX by_time ON user (created_at)", ()).await.unwrap();
        let sql = "EXPLAIN QUERY PLAN SELECT id FROM user WHERE created_at > ?";
        let plan = db.query::<(u8, u8, u8, String)>(sql, (later,)).await.unwrap();
        assert!(plan[0].3.starts_with("SEARCH"), "{plan:?}");
    }
}

async fn an_unreadable_result_does_not_hide_its_write(db: Db) {
    let sql = if db.backend() == Backend::MySql {
        let body = "BEGIN INSERT INTO log VALUES ('a'); SELECT line FROM log; END";
        db.execute(&format!("CREATE PROCEDURE note() {body}"), ()).await.unwrap();
        "CALL note()"
    } else {
        "INSERT INTO log VALUES ('a') RETURNING line"
    };
    fails!(db.query::<u8>(sql, ()), Error::Unreturned(_), "has taken effect");
    fails!(db.query::<u8>("SELECT line FROM log", ()), Error::Decode { .. });
}

async fn a_row_whose_json_would_be_rounded_is_refused(db: Db) {
    db.insert(&Sample::default()).await.unwrap();
    let store = async |json: &str| db.execute("UPDATE sample SET json = ?", (json,)).await.unwrap();
    store(r#"[19.90, 1e30, 0.10000000000000001, 18446744073709551615, "\"123456789012345678901"]"#)
        .await;
    db.one(sample::all()).await.unwrap();
    for number in ["123456789012345678901", "-1234567890.123456789012"] {
        store(&format!(r#"{{"a\\": [{number}]}}"#)).await;
        // MySQL rounds the number when it stores it.
        if db.query::<String>("SELECT json FROM sample", ()).await.unwrap()[0].contains(number) {
            fails!(db.one(sample::all()), Error::Decode { .. }, "would round");
        } else {
            assert_eq!(db.backend(), Backend::MySql);
        }
        db.one(sample::all().select(sample::JSON)).await.unwrap();
    }
}
