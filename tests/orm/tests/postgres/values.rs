//! Arguments and results keep their meaning, directly and behind a pooler.

use doudou_db::{Db, Error, Result};
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};

use super::pooled;

async fn arguments_act_as_literals(db: Db) -> Result<()> {
    for (sql, expected) in [
        ("greatest(?, ?)", "10"),
        ("? < ?", "true"),
        ("substring('abcdefghij' FROM ? FOR ?)", "ij"),
        ("'9'::text = ? AND '[0,1,2,3,4,5,6,7,8,9,10]'::jsonb ->> ? = '10'", "true"),
    ] {
        let found: Vec<String> = db.query(&format!("SELECT ({sql})::text"), (9, 10)).await?;
        assert_eq!(found, [expected], "{sql}");
    }
    for sql in ["'[true]'::jsonb ->> 0 = ?", "jsonb_set('[0]', '{0}', ?) = '[true]'", "1 = ?", "?"]
    {
        assert_eq!(db.query::<bool>(&format!("SELECT {sql}"), (true,)).await?, [true], "{sql}");
    }
    Ok(())
}

async fn every_type_has_a_text(db: Db) -> Result<()> {
    let free = "{[1,5)}";
    db.execute("INSERT INTO room VALUES (?, ?, ?)", ("Hall", free, vec![free.to_owned()])).await?;
    let rooms =
        db.query::<(String, String, Vec<String>)>("SELECT * FROM room WHERE free = ?", (free,));
    assert_eq!(rooms.await?, [("Hall".into(), free.into(), vec![free.into()])]);
    let counts = "SELECT name, count(*), count(NULL) FROM room WHERE name = ? GROUP BY name";
    assert_eq!(db.query::<(String, u8, u8)>(counts, ("HALL",)).await?, [("Hall".into(), 1, 0)]);
    let write = db.query::<String>("UPDATE room SET name = name RETURNING free", ());
    if db.options().pipeline {
        assert_eq!(write.await?, [free]);
    } else {
        fails!(write, Error::Invalid { .. }, "cast");
    }
    let delete = "WITH gone (n) AS (DELETE FROM room RETURNING name) SELECT n FROM gone";
    assert_eq!(db.query::<String>(delete, ()).await?, ["Hall"]);
    Ok(())
}

#[tokio::test]
async fn values_keep_their_types_operators_and_zone() {
    needs!(Postgres);
    let database = servers()[0].database("values").await;
    let setup = format!(
        "CREATE EXTENSION citext; CREATE SCHEMA app; ALTER DATABASE {} SET search_path = app; \
         CREATE TABLE app.room (name citext, free int4multirange, past int4multirange[])",
        database.name
    );
    database.run(&setup).await.unwrap();
    let (url, _pooler) = pooled(&database, "");
    for url in [format!("{}?options=-cTimeZone%3D", database.url), format!("{url}?TimeZone=")] {
        fails!(Db::connect(&format!("{url}Nowhere")), Error::Connection(_), "TimeZone");
        let db = Db::connect(&format!("{url}Asia/Tokyo&schema=app")).await.unwrap();
        assert_eq!(db.query::<String>("SHOW TimeZone", ()).await.unwrap(), ["Asia/Tokyo"]);
        db.transaction(arguments_act_as_literals).await.unwrap();
        db.transaction(every_type_has_a_text).await.unwrap();
        arguments_act_as_literals(db.clone()).await.unwrap();
        every_type_has_a_text(db).await.unwrap();
    }
}

#[tokio::test]
async fn an_argument_follows_its_widened_column() {
    needs!(Postgres);
    let database = servers()[0].database("widened").await;
    database.run("CREATE TABLE a AS SELECT 0 AS size, current_date AS day").await.unwrap();
    let db = Db::connect(&database.url).await.unwrap();
    for (change, size, day) in [
        ("", 1, "2030-01-02"),
        ("ALTER TABLE a ALTER size TYPE int8", 1_i64 << 40, "2030-01-02"),
        ("ALTER TABLE a ALTER day TYPE timestamp", 1, "2030-01-02 03:04:05"),
    ] {
        database.run(change).await.unwrap();
        db.execute("UPDATE a SET size = ?, day = ?", (size, day)).await.unwrap();
        assert_eq!(
            database.column("SELECT size || ' ' || day FROM a").await,
            [format!("{size} {day}")]
        );
    }
}
