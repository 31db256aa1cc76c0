//! An application adopts tenants beside its running version, and then exports and deletes one.

use std::collections::BTreeSet;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use doudou_orm_tests::dao::{TABLES, account, comment, label, org, ticket, visit};
use doudou_orm_tests::office::NEWS;
use doudou_orm_tests::{after, old_dao};
use doudou_rt::db::__private::surveys;
use doudou_rt::db::{Db, Error, Tables};
use doudou_rt::jobs::Job;
use doudou_test_support::fails;
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWrite};

use super::{ada, all_urls, client, connect, sessions};
use crate::search::{on_all, titled};

const MARKER: &str = "zebra";

async fn start(url: &str, tables: Tables, service: &str, version: &str) -> Db {
    let db = connect(url, &[]).await;
    db.release(tables, service, version).await.expect(url);
    db
}

/// Returns the plan's advice on a second tenant.
async fn advice(service: &str) -> String {
    let mut own = surveys(Some(service)).await.into_iter();
    own.find_map(|(_, survey)| survey.unwrap().second_tenant()).unwrap()
}

async fn write_old_rows(old: &Db, text: &str) {
    use old_dao::{account, comment, label, ticket};
    old.insert(label::New { text: text.into() }).await.unwrap();
    old.insert(account::New { name: text.into(), hash: String::new() }).await.unwrap();
    let new = ticket::New { text: text.into() }.with(ticket::LABEL.set(Some(text.to_owned())));
    let ticket_id = old.insert(new).await.unwrap().id;
    old.insert(comment::New { ticket_id, text: text.into() }).await.unwrap();
}

/// Adds a tenant, which sees no old row and can take the first one's unique values.
async fn sign_up(db: &Db) -> i64 {
    let id = db.all_tenants().insert(org::New { name: MARKER.into() }).await.unwrap().id;
    let db = db.tenant(id);
    assert_eq!(db.count(ticket::all()).await.unwrap(), 0);
    db.insert(ada()).await.unwrap();
    db.insert(label::New { text: "ada".into() }).await.unwrap();
    assert!(matches!(db.insert(ada()).await, Err(Error::Duplicate(_))));
    let foreign = db.insert(comment::New { ticket_id: 1, text: String::new() }).await;
    assert!(matches!(foreign, Err(Error::ForeignKey { .. })), "{db:?}");
    id
}

async fn adopt(url: &str, service: &str) -> Db {
    let old = start(url, old_dao::TABLES, service, "1.0.0").await;
    write_old_rows(&old, "ada").await;
    let new = start(url, TABLES, service, "2.0.0").await.tenant(1);
    write_old_rows(&old, "meanwhile").await;
    assert_eq!(new.get::<after::Org>(1).await.unwrap().name, "First");
    assert_eq!(new.count(comment::all()).await.unwrap(), 2);
    new.upsert(ada(), account::unique::LOGIN).await.unwrap();
    for text in ["ada", "new"] {
        new.upsert(label::New { text: text.into() }, label::unique::PRIMARY).await.unwrap();
    }
    let early = advice(service).await;
    assert!(early.starts_with("don't admit") && early.contains("1.0.0"), "{early}");

    old.close().await;
    new.execute("UPDATE doudou_versions SET needed_until = 0 WHERE name = '1.0.0'", ())
        .await
        .unwrap();
    assert!(advice(service).await.starts_with("don't admit"));
    new.close().await;
    let db = start(url, TABLES, service, "2.0.0").await;
    assert_eq!(advice(service).await, "a second tenant may be admitted now", "{url}");
    db
}

fn new_visit(ticket_id: i64, text: &str) -> visit::New {
    visit::New { ticket_id, pages: vec![text.into()], icon: vec![0, 255] }
}

/// Gives a tenant something of every kind, and several batches of rows. Returns a ticket's id.
async fn work(pool: &Db, id: i64, text: &str) -> i64 {
    let db = pool.tenant(id);
    let ticket_id = db.insert(ticket::New { text: text.into() }).await.unwrap().id;
    let new = || comment::New { ticket_id, text: text.into() };
    db.insert_many((0..450).map(|_| new())).await.unwrap();
    let last = db.insert(new()).await.unwrap().id;
    db.update_where(comment::TICKET_ID.eq(ticket_id), comment::REPLY_TO.set(Some(last)))
        .await
        .unwrap();
    db.insert_many((0..210).map(|number| label::New { text: format!("{text}\n{number}") }))
        .await
        .unwrap();
    db.insert_many((0..210).map(|number| new_visit(ticket_id, &format!("{text}{number}"))))
        .await
        .unwrap();
    let owner = db.insert(account::New { name: text.into(), ..ada() }).await.unwrap();
    db.patch(id, org::OWNER_ID.set(Some(owner.id))).await.unwrap();
    db.delete_where(account::NAME.eq("ada")).await.unwrap();
    sessions(pool).start(&owner).await.unwrap();
    sessions(pool).create_key(owner.id, text, &[], Duration::MAX).await.unwrap();
    Job::new("mail", &text).later(&db).key(text).await.unwrap();
    Job::new("mail", &text).schedule(&db, text, "0 9 * * *").await.unwrap();
    NEWS.publish(&db, "all", &text.to_owned()).await.unwrap();
    client(pool).open(id, text.into()).idempotency_key(text).await.unwrap();
    ticket_id
}

/// Returns the contents of the application's tables and of doudou's own.
async fn dump(db: &Db) -> String {
    let db = db.all_tenants();
    let mut all = format!(
        "{:?}",
        (
            db.list(org::all()).await.unwrap(),
            db.list(account::all().with_deleted()).await.unwrap(),
            db.list(ticket::all()).await.unwrap(),
            db.list(comment::all()).await.unwrap(),
            db.list(label::all()).await.unwrap(),
            db.list(visit::all()).await.unwrap()
        )
    );
    for rows in [
        "payload, context FROM doudou_jobs",
        "id, answer FROM doudou_keys",
        "account, detail FROM doudou_logins",
        "payload, context FROM doudou_events WHERE payload <> '' OR context <> '{}'",
    ] {
        let rows = db.query::<(String, String)>(&format!("SELECT {rows} ORDER BY id"), ()).await;
        all += &format!("{:?}", rows.unwrap());
    }
    all
}

/// Exports a tenant to a slow reader, who adds a row meanwhile.
async fn export(db: &Db, id: i64, ticket_id: i64) {
    let (output, mut input) = tokio::io::duplex(1024);
    let read = async {
        let mut text = char::from(input.read_u8().await.unwrap()).to_string();
        db.tenant(id).insert_many([new_visit(ticket_id, "late")]).await.unwrap();
        input.read_to_string(&mut text).await.unwrap();
        text
    };
    let (count, text) = tokio::join!(db.export_tenant(TABLES, id, output), read);
    let lines: Vec<_> = text.lines().map(|line| line.parse::<Value>().unwrap()).collect();
    assert_eq!(count.unwrap(), text.lines().collect::<BTreeSet<_>>().len() as u64);
    let counts = ["org", "account", "ticket", "comment", "label", "visit"]
        .map(|table| lines.iter().filter(|line| line["table"] == table).count());
    assert_eq!(counts, [1, 2, 2, 451, 211, 210], "{db:?}");
    assert!(lines.iter().all(|line| line["table"] == "org" || line["row"]["org_id"] == id));
    let visit = json!({"org_id": id, "ticket_id": ticket_id, "pages": ["zebra7"], "icon": "AP8="});
    assert!(lines.iter().any(|line| line["row"] == visit) && text.contains(r#""is_gone":true"#));
}

async fn live(url: String, service: String) {
    let db = Box::pin(adopt(&url, &service)).await;
    Box::pin(work(&db, 1, "first")).await;
    let before = dump(&db).await;
    let id = sign_up(&db).await;
    let ticket_id = Box::pin(work(&db, id, MARKER)).await;
    export(&db, id, ticket_id).await;
    NEWS.stream(&db.tenant(1), "all", None).await.unwrap();
    let position = NEWS.position(&db).await.unwrap();

    db.tenant(1).insert_many([new_visit(ticket_id, "across")]).await.unwrap();
    let whole = dump(&db).await;
    let in_transaction = db.transaction(async |db| db.delete_tenant(TABLES, id).await).await;
    for (result, cause) in [
        (db.delete_tenant(TABLES, id).await, "`visit`"),
        (db.delete_tenant(TABLES, id.to_string()).await, "another type"),
        (in_transaction, "on the pool"),
    ] {
        assert!(result.unwrap_err().to_string().contains(cause), "{cause}");
    }
    assert!(dump(&db).await == whole);
    db.tenant(1).purge_where(visit::TICKET_ID.eq(ticket_id)).await.unwrap();

    // Each attempt is cut off later than the one before it.
    let mut time = Duration::from_millis(1);
    loop {
        match tokio::time::timeout(time, db.delete_tenant(TABLES, id)).await {
            Ok(result) => break result.unwrap(),
            Err(_) => time *= 2,
        }
    }
    let after = dump(&db).await;
    assert!(whole.contains(MARKER) && !after.contains(MARKER), "{url}");
    assert!(after == before, "{url}");

    NEWS.publish(&db.tenant(1), "all", &"next".to_owned()).await.unwrap();
    let mut resumed = NEWS.stream(&db.tenant(1), "all", Some(position)).await.unwrap();
    assert_eq!(resumed.next().await.unwrap().unwrap(), "next");
    let all = NEWS.stream_all(&db.all_tenants(), Some("since-0".into())).await.unwrap();
    assert_eq!(all.take(2).map(Result::unwrap).collect::<Vec<_>>().await, ["first", "next"]);
    db.close().await;
}

#[tokio::test]
async fn a_second_tenant_comes_and_goes_without_a_trace() {
    let (urls, _guard) = all_urls().await;
    let runs = urls
        .into_iter()
        .zip(0..)
        .map(|(url, number)| tokio::spawn(live(url, format!("office {number}"))));
    assert!(join_all(runs).await.iter().all(Result::is_ok));
}

#[tokio::test]
async fn a_plain_sync_adopts_tenants_at_once() {
    let (urls, _guard) = all_urls().await;
    let runs = urls.into_iter().map(|url| {
        tokio::spawn(async move {
            let old = connect(&url, &[]).await;
            old.sync(old_dao::TABLES).await.unwrap();
            write_old_rows(&old, "ada").await;
            let db = connect(&url, &[]).await;
            db.sync(TABLES).await.expect(&url);
            let id = sign_up(&db).await;
            // A program without jobs lacks this table.
            db.execute("DROP TABLE doudou_jobs", ()).await.unwrap();
            db.delete_tenant(TABLES, id).await.unwrap();
            assert_eq!(db.tenant(1).count(comment::all()).await.unwrap(), 1);
            db.delete_tenant(TABLES, 1).await.unwrap();
            db.sync(TABLES).await.unwrap();
            assert_eq!(db.all_tenants().count(org::all()).await.unwrap(), 0);
        })
    });
    assert!(join_all(runs).await.iter().all(Result::is_ok));
}

#[tokio::test]
async fn a_step_may_insert_the_first_tenant() {
    for (names, expected) in [(vec!["Own"], "Own"), (vec![], "First")] {
        let db = connect("sqlite::memory:", &[]).await;
        db.release(old_dao::TABLES, "steps", "1.0.0").await.unwrap();
        write_old_rows(&db, "ada").await;
        let release = db.release(TABLES, "steps", "2.0.0").once("found", async move |db| {
            for name in names {
                db.all_tenants().insert(org::New { name: name.into() }).await?;
            }
            Ok(())
        });
        release.await.unwrap();
        assert_eq!(db.all_tenants().list(org::all().select(org::NAME)).await.unwrap(), [expected]);
    }
}

#[tokio::test]
async fn a_deletion_spares_similar_ids_and_the_users_of_shared_rows() {
    use doudou_orm_tests::sites_dao::{TABLES, article, site, template};
    let (urls, _guard) = all_urls().await;
    let [gone, kept] = ["ä\"c%", "ä\"C%"];
    for url in urls {
        let pool = connect(&url, &[]).await;
        pool.sync(TABLES).await.unwrap();
        for (id, text) in [(gone, MARKER), (kept, "kept")] {
            let db = pool.tenant(id);
            db.insert(site::New {}).await.unwrap();
            db.insert_or_ignore(template::New { id: 1, author: id.into() }).await.unwrap();
            db.insert(article::New { template_id: 1, text: text.into() }).await.unwrap();
            Job::new("mail", &text).later(&db).await.unwrap();
        }
        if !url.starts_with("postgres") {
            let sql = "REPLACE INTO rating (article_id, site_id) VALUES (2, {tenant})";
            pool.tenant(kept).execute(sql, ()).await.unwrap();
            let taken = pool.tenant(gone).execute(sql, ()).await;
            assert!(matches!(taken, Err(Error::ForeignKey { .. })), "{taken:?}");
            let owners = pool.all_tenants().query::<String>("SELECT site_id FROM rating", ()).await;
            assert_eq!(owners.unwrap(), [kept]);
        }
        let unused =
            "DELETE FROM template WHERE author = {tenant} AND NOT EXISTS (SELECT 1 FROM article";
        let error = pool.tenant(gone).execute(&format!("{unused})"), ()).await.unwrap_err();
        assert!(error.to_string().contains("changes a shared table"), "{error}");
        pool.tenant(gone)
            .execute(&format!("{unused} WHERE site_id = {{tenant}})"), ())
            .await
            .unwrap();
        assert_eq!(pool.export_tenant(TABLES, gone, Vec::new()).await.unwrap(), 2);
        assert!(
            pool.delete_tenant(TABLES, gone).await.unwrap_err().to_string().contains("`template`")
        );
        pool.patch(1, template::AUTHOR.set(kept)).await.unwrap();
        pool.delete_tenant(TABLES, gone).await.unwrap();
        let texts = async |sql: &str| pool.all_tenants().query::<String>(sql, ()).await.unwrap();
        assert_eq!(texts("SELECT text FROM article").await, ["kept"]);
        assert_eq!(texts("SELECT payload FROM doudou_jobs").await, ["\"kept\""]);
        if url.starts_with("sqlite") {
            let words =
                texts("SELECT name FROM sqlite_master WHERE name GLOB '*_data'").await.remove(0);
            let sql =
                format!("SELECT 'found' FROM \"{words}\" WHERE instr(hex(block), hex('{MARKER}'))");
            assert_eq!(texts(&sql).await, [""; 0]);
        }
    }
}

#[tokio::test]
async fn uuids_and_a_prefix_work_and_a_large_table_needs_a_key() {
    use doudou_orm_tests::uuids_dao::{TABLES, hit};
    let (urls, _guard) = all_urls().await;
    let [gone, kept] = [0xab, 0xcd].map(uuid::Uuid::from_u128);
    for url in urls {
        let mut options = connect(&url, &[]).await.options().clone();
        options.prefix = "app_".into();
        let pool = Db::connect_with(options).await.unwrap();
        pool.sync(TABLES).await.unwrap();
        for id in [gone, kept] {
            pool.tenant(id).insert_many([hit::New { page: 1 }]).await.unwrap();
            Job::new("mail", &()).later(&pool.tenant(id)).await.unwrap();
        }
        let mut output = Vec::new();
        pool.export_tenant(TABLES, gone, &mut output).await.unwrap();
        let line: Value = serde_json::from_slice(&output).unwrap();
        assert_eq!(line, json!({"table": "hit", "row": {"org": gone.to_string(), "page": 1}}));
        let sql = "SELECT count(*) FROM app_hit a, app_hit b WHERE a.org = {tenant}";
        assert_eq!(pool.tenant(gone).query::<i64>(sql, ()).await.unwrap(), [1]);
        // MySQL may take any text for the number 0.
        let sql = "SELECT page FROM app_hit WHERE org IN ({tenant}, ?)";
        let result = pool.tenant(gone).execute(sql, (0_i64,)).await;
        assert!(matches!(result, Err(Error::Unsupported(_))), "{result:?}");
        Box::pin(unlimited_sql_is_refused(&pool, gone)).await;
        pool.delete_tenant(TABLES, gone).await.unwrap();
        let db = pool.all_tenants();
        assert_eq!(db.list(hit::all().select(hit::ORG)).await.unwrap(), [kept]);
        let jobs = db.query::<String>("SELECT context FROM app_doudou_jobs", ()).await.unwrap();
        assert!(jobs.len() == 1 && jobs[0].contains(&kept.to_string()));
        if url.starts_with("sqlite") {
            for _ in 0..17 {
                db.execute("INSERT INTO app_hit SELECT * FROM app_hit", ()).await.unwrap();
            }
            let error = pool.export_tenant(TABLES, kept, Vec::new()).await.unwrap_err();
            assert!(error.to_string().contains("give it a primary key"));
        }
    }
}

async fn unlimited_sql_is_refused(pool: &Db, id: uuid::Uuid) {
    let create =
        async |view: &str| pool.all_tenants().execute(&format!("CREATE {view}"), ()).await.unwrap();
    create("VIEW pages AS SELECT page FROM app_hit").await;
    create("VIEW nested AS SELECT (SELECT max(page) FROM pages) AS most").await;
    create("VIEW harmless AS SELECT 1 AS app_hit").await;
    let mut options = pool.options().clone();
    options.sync = doudou_rt::db::SyncMode::Off;
    let db = Db::connect_with(options).await.unwrap().tenant(id);
    fails!(db.execute("SELECT page FROM app_hit", ()), Error::Unsupported(_), "tables are unknown");
    db.execute("SELECT page FROM app_hit WHERE org = {tenant}", ()).await.unwrap();
    db.sync(doudou_orm_tests::uuids_dao::TABLES).await.unwrap();
    db.execute("SELECT * FROM harmless", ()).await.unwrap();
    let kind = if db.backend() == doudou_rt::db::Backend::Postgres { "MATERIALIZED" } else { "" };
    create(&format!("{kind} VIEW late AS SELECT org FROM app_hit")).await;
    for view in ["pages", "nested", "late"] {
        let sql = format!("SELECT * FROM {view}");
        fails!(db.execute(&sql, ()), Error::Unsupported(_), "reads `app_hit`");
    }
}

/// Keeps the size of each write. An export writes each batch at once.
struct Sizes(Vec<usize>);

impl AsyncWrite for Sizes {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<std::io::Result<usize>> {
        self.0.push(bytes.len());
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[tokio::test]
async fn large_rows_after_small_ones_make_no_large_batch() {
    use doudou_test_tables::library_dao::{TABLES, book};
    on_all(async |pool| {
        let db = pool.tenant(1);
        db.insert_many((0..1030).map(|id| titled(id, ""))).await.unwrap();
        db.update_where(book::ID.gt(1023), [book::BODY.set(Some(" ".repeat(900_000)))])
            .await
            .unwrap();
        let mut sizes = Sizes(Vec::new());
        assert_eq!(pool.export_tenant(TABLES, 1, &mut sizes).await.unwrap(), 1030);
        assert!(sizes.0.len() < 10 && sizes.0.iter().all(|size| *size < 4 << 20), "{:?}", sizes.0);
    })
    .await;
}
