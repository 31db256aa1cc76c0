//! On MySQL, a write that doesn't read its row back still returns the stored row.

use doudou_db::{Db, Error, Insert, Result};
use doudou_test_support::counter::{Counter, mysql};
use doudou_test_support::mysql_server::Database;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao::{r#match, reading, sale, team};
use doudou_test_tables::domain::{Match, Reading, Sale, Team};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use rust_decimal::Decimal;

use crate::named;

const TEAM: &str = "DROP TABLE IF EXISTS team; CREATE TABLE team \
    (id int unsigned PRIMARY KEY AUTO_INCREMENT, name varchar(64) UNIQUE, parent_id int unsigned)";
const TRIGGERS: &str = "\
    CREATE TRIGGER a BEFORE INSERT ON team FOR EACH ROW SET NEW.name = upper(NEW.name); \
    CREATE TRIGGER b BEFORE UPDATE ON team FOR EACH ROW SET NEW.name = upper(NEW.name)";

async fn database() -> (Database, Counter) {
    let database = mysql().database("predictions").await;
    database.run(TEAM).await.unwrap();
    let counter = Counter::new(&database.url).await;
    (database, counter)
}

fn new(name: impl Into<String>) -> team::New {
    team::New { name: name.into() }
}

/// Returns the round trips of an insert and of a patch.
async fn trips(counter: &Counter, db: &Db) -> [u64; 2] {
    [
        counter.lowest(async |run| db.insert(new(format!("1{run}"))).await).await,
        counter.lowest(async |run| db.patch(1, team::NAME.set(format!("2{run}"))).await).await,
    ]
}

/// Compares the row of a write with the stored one. Returns it without its id, or the kind of error.
async fn stored(db: &Db, written: Result<Team>) -> String {
    match written {
        Ok(row) => {
            assert_eq!(row, db.get(row.id).await.unwrap());
            format!("{:?}", (row.name, row.parent_id))
        }
        Err(error) => format!("{:?}", std::mem::discriminant(&error)),
    }
}

#[tokio::test]
async fn a_change_by_another_session_applies_to_the_next_write() {
    needs!(MySql);
    let (database, counter) = database().await;
    for change in [
        TRIGGERS,
        "ALTER TABLE team MODIFY name char(9)",
        "ALTER TABLE team ALTER parent_id SET DEFAULT 7",
        "ALTER TABLE team MODIFY parent_id int AS (length(name)) STORED",
        "CREATE TABLE copy LIKE team; ALTER TABLE copy MODIFY name char(9); \
         INSERT INTO copy SELECT * FROM team; RENAME TABLE team TO former, copy TO team",
    ] {
        database.run(TEAM).await.unwrap();
        let db = counter.connect().await;
        assert_eq!(trips(&counter, &db).await, [1, 2]);
        database.run(change).await.unwrap();
        // The second pool inspects the changed table.
        for (db, name) in [(&db, "a "), (&db, "b "), (&counter.connect().await, "c ")] {
            let row = db.insert(new(name)).await.unwrap();
            assert_eq!(row, db.get(row.id).await.unwrap(), "{change}");
            let row = db.patch(1, team::NAME.set(name.repeat(2))).await.unwrap();
            assert_eq!(row, db.get(1).await.unwrap(), "{change}");
        }
        assert_eq!(db.count(team::all()).await.unwrap(), 9);
    }
}

#[tokio::test]
async fn an_account_that_may_miss_a_trigger_reads_rows_back() {
    needs!(MySql);
    let (database, _) = database().await;
    let escaped = format!("`{}`.*", database.name.replace('_', "\\_"));
    for (object, expected) in
        [("*", [1, 2]), (&escaped, [1, 2]), ("team", [1, 2]), ("other.*", [2, 2])]
    {
        database.run(TEAM).await.unwrap();
        let grants = format!(
            "GRANT SELECT, INSERT, UPDATE ON team TO {{}}; GRANT TRIGGER ON {object} TO {{}}"
        );
        let account = database.account(&grants).await;
        let counter = Counter::new(&account.url).await;
        assert_eq!(trips(&counter, &counter.connect().await).await, expected, "{object}");
        database.run(TRIGGERS).await.unwrap();
        assert_eq!(counter.connect().await.insert(new("a")).await.unwrap().name, "A");
    }
}

#[tokio::test]
async fn unusual_settings_of_a_session_make_it_read_rows_back() {
    needs!(MySql);
    let (database, counter) = database().await;
    for setting in ["SET sql_mode = ''", "SET binlog_format = 'STATEMENT'", "SET NAMES latin1"] {
        database.run(TEAM).await.unwrap();
        let db = counter.connect().await;
        // Only the insert is inspected before the change.
        db.insert(new("a")).await.unwrap();
        db.execute(setting, ()).await.unwrap();
        assert_eq!(trips(&counter, &db).await, [4, 4], "{setting}");
    }
}

#[tokio::test]
async fn columns_of_other_types_give_the_same_results_as_with_reading_back() {
    needs!(MySql);
    let (database, counter) = database().await;
    let account = database.account("GRANT SELECT, INSERT, UPDATE ON * TO {}").await;
    let types = "char(3) DEFAULT 'a '|varchar(3) DEFAULT '😀'|varchar(3) CHARSET latin1 DEFAULT 'b'|\
        varchar(3) CHARSET sjis|tinytext|enum('A','b','1.50') NOT NULL|set('b','a')|json|binary(3)|\
        decimal(4,2) DEFAULT 1.5|decimal(4,2) zerofill|tinyint DEFAULT (1 + 1)|float DEFAULT 1.2345678|\
        year|date|datetime|timestamp(1) DEFAULT '2020-01-01'|datetime(6) ON UPDATE now(6)";
    let values = "|a|b|a |abc \t|abcd|é|😀|\\|a,b|[1,2]|1|1.50|1.555|-0.00|100.00|2020-01-02|\
        2020-01-02 03:04:05|2020-01-02 03:04:05.6|2040-01-02 03:04:05.6|2020-01-02 23:59:60";
    for ty in types.split('|') {
        database.run(&TEAM.replace("varchar(64) UNIQUE", ty)).await.unwrap();
        let model = Db::connect(&account.url).await.unwrap();
        let mut results = [Vec::new(), Vec::new()];
        for (db, results) in [&counter.connect().await, &model].into_iter().zip(&mut results) {
            database.run("TRUNCATE team").await.unwrap();
            let mut id = 1;
            for (number, value) in (0..).zip(values.split('|')) {
                let inserted = db.insert(new(value)).await;
                id = inserted.as_ref().map_or(id, |row| row.id);
                results.push((value, stored(db, inserted).await));
                stored(db, db.patch(id, team::PARENT_ID.set(number)).await).await;
                results.push((value, stored(db, db.patch(id, team::NAME.set(value)).await).await));
            }
            let unnamed = db.insert(Insert::new([team::PARENT_ID.set(1)])).await;
            results.push(("default", stored(db, unnamed).await));
            results.push(("count", db.count(team::all()).await.unwrap().to_string()));
        }
        for (predicted, read) in results[0].iter().zip(&results[1]) {
            assert_eq!(predicted, read, "{ty}");
        }
    }
}

#[tokio::test]
async fn random_values_of_the_usual_types_are_not_read_back() {
    needs!(MySql);
    let (database, counter) = database().await;
    database.run("DROP TABLE team").await.unwrap();
    crate::start(&database.url, &[]).await.unwrap();
    let db = &counter.connect().await;
    let user_id = db.insert(named("a")).await.unwrap().id;
    db.insert(new("parent")).await.unwrap();
    let mut random = StdRng::seed_from_u64(1);
    let mut fewest = [u64::MAX; 10];
    for run in 0..30 {
        let mut counts = Vec::new();
        macro_rules! check {
            ($write:expr, |$row:ident: $table:ty| $key:expr) => {{
                let mut written = None;
                counts.push(counter.during(async { written = Some($write.await.unwrap()) }).await);
                let $row: $table = written.unwrap();
                assert_eq!(
                    format!("{:?}", $row),
                    format!("{:?}", db.get::<$table>($key).await.unwrap())
                );
                $key
            }};
        }
        let at = chrono::DateTime::from_timestamp_nanos(random.random_range(1 << 50..1 << 60));
        let price = Decimal::new(random.random_range(-9999..9999), random.random_range(0..9));
        let token = uuid::Uuid::from_u128(random.random());
        let id = check!(
            db.insert(sale::New { at, price, token, paid: random.random() }),
            |row: Sale| row.id
        );
        check!(db.patch(id, sale::PAID.set(true)), |row: Sale| row.id);
        check!(db.patch(id, [sale::AT.set(at), sale::PRICE.set(-price)]), |row: Sale| row.id);
        let level = reading::LEVEL.set(random.random::<f32>());
        let row = reading::New { at: at.naive_utc(), amount: price }.with(level);
        let key = check!(db.insert(row), |row: Reading| (row.at, row.amount));
        check!(db.patch(key, reading::AMOUNT.set(-price)), |row: Reading| (row.at, row.amount));
        let row = || r#match::New { user_id, order: format!("é😀{run}") };
        let primary = doudou_db::Index { table: "match", name: "PRIMARY" };
        let key = check!(db.upsert(row(), primary), |row: Match| (row.order.clone(), user_id));
        db.delete::<Match>(key.clone()).await.unwrap();
        fails!(db.patch(key, r#match::TYPE.set(1)), Error::NotFound { .. });
        check!(db.upsert(row(), primary), |row: Match| (row.order.clone(), user_id));
        let parent = || team::PARENT_ID.set((run % 2 == 1).then_some(1));
        let id = check!(db.insert(new(format!("a{run}")).with(parent())), |row: Team| row.id);
        check!(
            db.upsert(new(format!("A{run}")).with(parent()), team::unique::NAME_IDX),
            |row: Team| row.id
        );
        check!(db.patch(id, team::NAME.set(format!("b{run}"))), |row: Team| row.id);
        // One failed prediction would have suspended the later ones.
        for (fewest, count) in fewest.iter_mut().zip(counts).filter(|_| run >= 25) {
            *fewest = count.min(*fewest);
        }
    }
    assert_eq!(fewest, [1, 2, 2, 1, 2, 2, 2, 1, 2, 2]);
}

#[tokio::test]
async fn an_update_notices_a_write_after_its_read() {
    needs!(MySql);
    let (_database, counter) = database().await;
    let [db, other] = [counter.connect().await, counter.connect().await];
    let upsert = async |db: &Db| {
        db.upsert(new("a").with(team::PARENT_ID.set(1)), team::unique::NAME_IDX).await
    };
    assert_eq!(counter.lowest(async |_| upsert(&db).await).await, 2);
    let written = db.transaction(async |db| {
        // The upsert reads from this snapshot, and the collation finds both names equal.
        db.get::<Team>(1).await?;
        other.patch(1, team::NAME.set("A")).await?;
        upsert(&db).await
    });
    assert_eq!(written.await.unwrap().name, "A");
}

#[tokio::test]
async fn a_row_that_cannot_be_read_is_not_written() {
    needs!(MySql);
    let (database, counter) = database().await;
    let wider = "ALTER TABLE team MODIFY id bigint AUTO_INCREMENT, MODIFY parent_id int; \
                 INSERT INTO team VALUES (4294967295, 'a', -1)";
    database.run(wider).await.unwrap();
    let db = counter.connect().await;
    fails!(db.insert(new("b")), Error::Decode { .. });
    fails!(db.patch(u32::MAX, team::NAME.set("c")), Error::Decode { .. });
    assert_eq!(database.column("SELECT name FROM team").await, ["a"]);
}

#[tokio::test]
async fn a_write_of_a_transaction_is_inspected_afterwards_without_touching_its_row() {
    needs!(MySql);
    let (_database, counter) = database().await;
    let [db, other] = [counter.connect().await, counter.connect().await];
    db.insert(new("a")).await.unwrap();
    let row = || new("a").with(team::PARENT_ID.set(1));
    let upsert = async |db: Db| db.upsert(row(), team::unique::NAME_IDX).await;
    db.transaction(upsert).await.unwrap();
    let locked = other.transaction(async |other| {
        other.patch(1, team::PARENT_ID.set(2)).await?;
        db.transaction(async |db| db.ping().await).await
    });
    locked.await.unwrap();
    assert_eq!(db.get::<Team>(1).await.unwrap().parent_id, Some(2));
    let is_inspected = db.query::<bool>("SELECT @doudou_guard IS NOT NULL", ()).await;
    assert_eq!(is_inspected.unwrap(), [true]);
}

#[tokio::test]
async fn a_read_does_not_wait_for_an_inspection() {
    needs!(MySql);
    let (_database, counter) = database().await;
    let db = counter.connect().await.connection().await.unwrap();
    db.transaction(async |db| db.insert(new("a")).await).await.unwrap();
    let is_uninspected = db.query::<bool>("SELECT @doudou_guard IS NULL", ()).await;
    assert_eq!(is_uninspected.unwrap(), [true]);
}
