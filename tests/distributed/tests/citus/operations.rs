//! Runs random operations on distributed tables and on plain PostgreSQL, and compares the results.

use std::time::Duration;

use doudou_distributed_tests::spread::{State, Ticket};
use doudou_distributed_tests::spread_dao::{TABLES, comment, offer, plan, ticket};
use doudou_rt::db::{Condition, Db, Error, children, count, linked, parent};
use doudou_rt::logins::Sessions;
use doudou_test_support::postgres_server::servers;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};

use super::logins::Tokens;
use super::{Schema, edited, project};

const TENANTS: i64 = 4;
/// The number of operations that `all_tenants()` runs too.
const ACROSS: u64 = 21;
const OPERATIONS: u64 = 35;

pub(super) fn new_ticket(number: i32) -> ticket::New {
    let title = ["red door", "blue door"][number as usize % 2].to_owned();
    ticket::New { number, score: number % 3, state: State::Open, title, plan_id: 1 }
}

/// Gives the tenant 0 the tickets 1 to 5, the tenant 1 those to 10, and so on.
pub(super) async fn fill(pool: &Db) {
    pool.insert_many(["free", "pro"].map(|code| plan::New { code: code.into() })).await.unwrap();
    for org in 0..TENANTS {
        let db = pool.tenant(org);
        let first = org * 5 + 1;
        db.insert_many((0..5).map(new_ticket)).await.unwrap();
        db.patch(first + 1, ticket::TWIN_ID.set(Some(first))).await.unwrap();
        db.insert(comment::New { ticket_id: first, text: "a".into() }).await.unwrap();
        db.set_links(offer::TICKET_ID, first, offer::PLAN_ID, [1, 2]).await.unwrap();
    }
}

fn condition(random: &mut StdRng, depth: u32) -> Condition<Ticket> {
    let number = random.random_range(0..4);
    let choice = random.random_range(0..if depth == 0 { 5 } else { 13 });
    let mut inner = || condition(random, depth - 1);
    match choice {
        0 => ticket::STATE.eq(State::Open),
        1 => ticket::SCORE.le(number),
        2 => ticket::NUMBER.gt(number).with_deleted(),
        3 => ticket::TITLE.contains("RED"),
        4 => ticket::search::TITLE_IDX.matches("blue"),
        5 => inner().or(inner()),
        6 => inner().not(),
        7 => ticket::TWIN_ID.has(inner()),
        8 => children(ticket::TWIN_ID).any(inner()),
        9 => children(offer::TICKET_ID).any(offer::PLAN_ID.eq(2)).not(),
        10 => ticket::NUMBER.in_query(inner().select(ticket::SCORE)),
        11 => ticket::PLAN_ID.has(plan::CODE.eq("free")),
        _ => ticket::ID.lt(inner().select(ticket::ID.max())),
    }
}

/// Runs an operation on rows that mostly belong to `org`, and describes its result.
async fn operate(db: &Db, org: i64, seed: u64) -> String {
    macro_rules! shown {
        ($future:expr) => {
            format!("{:?}", Box::pin($future).await)
        };
    }
    let db = db.checked_later();
    let random = &mut StdRng::seed_from_u64(seed);
    let rows = condition(random, 2);
    // The last one is a ticket of the next tenant.
    let id = org * 5 + [1, 2, 3, 4, 5, 8][random.random_range(0..6)];
    let number = random.random_range(0..8);
    let by_number = ticket::unique::ORG_NUMBER_IDX;
    let twins = || children(ticket::TWIN_ID);
    let offered = || linked(offer::PLAN_ID, offer::TICKET_ID);
    let new_comment = comment::New { ticket_id: id, text: "a".into() };
    match seed % OPERATIONS {
        0 => shown!(db.get::<Ticket>(id)),
        1 => shown!(db.list(rows)),
        2 => shown!(db.count(rows.limit(7))),
        3 => shown!(db.page(rows.join(ticket::TWIN_ID), 1, 4)),
        4 => shown!(db.list(rows.select((ticket::SCORE, count(), ticket::ID.max())))),
        5 => shown!(db.list(rows.sort(ticket::NUMBER.desc().of_parent(ticket::TWIN_ID)))),
        6 => shown!(db.list(rows.sort(count().asc().of_children(ticket::TWIN_ID)))),
        7 => shown!(db.list_with(rows, (parent(ticket::TWIN_ID), twins().count()))),
        8 => shown!(db.list_with(rows, (twins().limit(1), parent(ticket::PLAN_ID)))),
        9 => shown!(db.list_with(rows, linked(offer::TICKET_ID, offer::PLAN_ID))),
        10 => shown!(db.list_with(plan::all(), (offered(), offered().count()))),
        11 => shown!(db.list_with(plan::all(), children(ticket::PLAN_ID).count())),
        12 => shown!(db.list(rows.join(ticket::PLAN_ID))),
        13 => shown!(async {
            let sorted = rows.sort(ticket::SCORE.desc());
            let first = db.page_after(sorted.clone(), None, 2).await?;
            db.page_after(sorted, first.next.as_deref(), 9).await
        }),
        14 => shown!(db.patch(id, ticket::NUMBER.set(number))),
        15 => shown!(db.update_where(rows, ticket::SCORE.increase(1))),
        16 => shown!(async { db.update(&Ticket { score: number, ..db.get(id).await? }).await }),
        17 => shown!(db.delete::<Ticket>(id)),
        18 => shown!(db.purge_where(rows.and(ticket::NUMBER.gt(5)))),
        19 if number < 4 => shown!(db.update_where(
            comment::EDITED_AT.date().is_null().and(comment::TICKET_ID.eq(id)),
            comment::TEXT.set("a")
        )),
        19 => shown!(db.update_where(comment::TICKET_ID.eq(id), comment::TEXT.set("a"))),
        20 => shown!(db.list(children(ticket::PLAN_ID).any(rows).not())),
        21 => shown!(db.transaction(async |db| db.list(rows.for_update()).await)),
        22 => shown!(db.query::<i64>("SELECT count(*) FROM offer WHERE org = {tenant}", ())),
        23 => shown!(db.insert(new_ticket(number))),
        24 => shown!(db.insert_or_ignore(new_ticket(number))),
        25 => shown!(db.insert_many([new_comment])),
        26 => shown!(async {
            let id = db.insert(new_comment).await?.id;
            let edited = db.patch(id, comment::TEXT.set("a")).await?.edited_at.is_some();
            db.delete_returning(comment::ID.eq(id)).await.map(|rows| (edited, rows.len()))
        }),
        27 => shown!(db.upsert(new_ticket(number), by_number)),
        28 => shown!(db.upsert_with(new_ticket(number), by_number, ticket::SCORE.increase(1))),
        29 => shown!(db.upsert_many([0, 1, number].map(new_ticket), by_number)),
        30 => shown!(db.set_links(offer::PLAN_ID, 1, offer::TICKET_ID, [org * 5 + 1, id])),
        31 => shown!(db.purge_where(ticket::ID.eq(org * 5 + 1))),
        32 => shown!(db.insert(offer::New { ticket_id: org * 5 + 1, plan_id: i64::from(number) })),
        33 => shown!(db.patch(id, ticket::ORG.set(i64::from(number % 2)))),
        _ => {
            shown!(async { db.upsert(&db.get::<Ticket>(id).await?, ticket::unique::PRIMARY).await })
        }
    }
}

/// Runs each operation in some rounds, for all tenants if `org` is `None`.
async fn compare([citus, plain]: [&Db; 2], org: Option<i64>, rounds: std::ops::Range<u64>) {
    let mut differences = Vec::new();
    for seed in rounds.start * OPERATIONS..rounds.end * OPERATIONS {
        let run = async |pool: &Db| match org {
            Some(org) => operate(&pool.tenant(org), org, seed).await,
            None if seed % OPERATIONS < ACROSS => operate(&pool.all_tenants(), 3, seed).await,
            None => String::new(),
        };
        // A reference to another tenant's row violates only the wider key on PostgreSQL.
        let expected =
            run(plain).await.replace("fk_org_ticket_id_ticket_org_id", "fk_ticket_id_ticket_id");
        let found = tokio::time::timeout(Duration::from_mins(1), run(citus)).await;
        let found = found.unwrap_or_else(|_| panic!("the seed {seed} waits for a lock"));
        if found != expected {
            differences.push(format!(
                "{org:?}, operation {}, seed {seed}:\n{found:.300}\n{expected:.300}",
                seed % OPERATIONS
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

async fn filled(name: &str) -> Option<(Schema, Db, Db)> {
    let (schema, citus) = Schema::released(name).await?;
    let plain = Db::test_on(&servers()[0].url, TABLES).await;
    fill(&citus).await;
    fill(&plain).await;
    Some((schema, citus, plain))
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn a_tenant_needs_only_its_own_worker() {
    let Some((schema, citus, plain)) = filled("one_worker").await else { return };
    let earlier = Tokens::of_earlier_version(&citus, 1, 6).await;
    let used = Tokens::of_earlier_version(&citus, 1, 6).await;
    assert_eq!(used.tenants(&citus).await, [Ok(1); 3]);
    let mut other =
        PgConnection::connect(&schema.url_of(&Schema::workers("ticket", 1)).await).await.unwrap();
    let shards = format!(
        "SELECT shard_name(logicalrelid, shardid) FROM pg_dist_shard JOIN pg_dist_placement USING (shardid)
         WHERE pg_table_is_visible(logicalrelid) AND groupid = (SELECT groupid FROM {})",
        Schema::workers("ticket", 1)
    );
    let lock = format!("LOCK {}", schema.run(&shards).await.join(", "));
    other.execute("BEGIN; SET citus.enable_manual_changes_to_shards = on").await.unwrap();
    other.execute(AssertSqlSafe(lock)).await.unwrap();
    // A statement that needs the other worker now hangs.
    let logins = async {
        earlier.post_key(&citus).await;
        assert_eq!(used.tenants(&citus).await, [Ok(1); 3]);
        assert_eq!(Tokens::new(&citus, 1, 7).await.tenants(&citus).await, [Ok(1); 3]);
    };
    tokio::time::timeout(Duration::from_mins(1), Box::pin(logins)).await.unwrap();
    compare([&citus, &plain], Some(1), 0..12).await;
    let all = citus.all_tenants();
    assert!(tokio::time::timeout(Duration::from_secs(1), all.count(ticket::all())).await.is_err());
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn all_tenants_get_the_results_of_one_server() {
    let Some((_, citus, plain)) = filled("across").await else { return };
    compare([&citus, &plain], None, 0..12).await;
    let all = citus.all_tenants();
    let locked = all.transaction(async |db| db.list(ticket::all().for_update()).await).await;
    assert!(
        matches!(locked, Err(Error::Unsupported(text)) if text.contains("handle of their tenant"))
    );
    let taken = citus.insert(plan::New { code: "pro".into() }).await;
    assert!(matches!(taken, Err(Error::Duplicate(plan::unique::CODE_IDX))), "{taken:?}");
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn results_hold_through_a_rename_a_shard_move_and_a_crash() {
    let Some((schema, citus, plain)) = filled("faults").await else { return };
    let dbs = [&citus, &plain];
    let next = project(&edited(&[("pub state", r#"#[dd(rename_from = "state")] pub status"#)]));
    tokio::join!(compare(dbs, Some(0), 0..6), schema.ddl(&next, "sync", 0));
    tokio::join!(compare(dbs, Some(1), 6..18), schema.move_shard("ticket", 1));
    let checkpointer = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'";
    let old = citus.query::<u32>(checkpointer, ()).await.unwrap();
    schema.kill(old[0]).await;
    crate::until("the coordinator", async || {
        citus.query::<u32>(checkpointer, ()).await.is_ok_and(|new| new != old)
    })
    .await;
    for db in dbs {
        // A sequence skips some values after a crash.
        db.execute("SELECT setval('ticket_id_seq', 1000), setval('comment_id_seq', 1000)", ())
            .await
            .unwrap();
    }
    compare(dbs, Some(1), 18..20).await;
    compare(dbs, None, 20..21).await;
    assert_eq!(
        schema.run("SELECT count(*) FROM ticket WHERE status IS DISTINCT FROM state").await,
        ["0"]
    );
}

#[tokio::test]
#[ignore = "it needs a cluster"]
async fn ids_logins_steps_and_offboarding_work_across_shards() {
    let Some((_, pool)) = Schema::released("lifecycle").await else { return };
    fill(&pool).await;
    let db = pool.tenant(1);
    let all = pool.all_tenants();
    let row = Ticket { id: 1, number: 99, ..db.get(6).await.unwrap() };
    assert!(matches!(db.insert(&row).await, Err(Error::Unsupported(_))));
    assert!(matches!(db.upsert(&row, ticket::unique::PRIMARY).await, Err(Error::Unsupported(_))));
    assert!(matches!(db.patch(10, ticket::ID.set(1)).await, Err(Error::Unsupported(_))));
    all.insert(&Ticket { id: 100, ..row }).await.unwrap();
    assert_eq!(db.insert(new_ticket(98)).await.unwrap().id, 101);

    let step = all.release(TABLES, "desk", "1.1.0").once_per_batch(
        "score",
        ticket::all(),
        async |db, rows| {
            for row in rows {
                db.tenant(row.org).patch(row.id, ticket::SCORE.set(77)).await?;
            }
            Ok(())
        },
    );
    step.await.unwrap();
    assert_eq!(all.count(ticket::SCORE.eq(77)).await.unwrap(), 22);

    let sessions =
        Sessions::from_values(&all, "desk", |row: &Ticket| (row.id, &row.title), []).unwrap();
    sessions.create_key(6, "script", &[], Duration::MAX).await.unwrap();
    assert_eq!(sessions.keys(6).await.unwrap().len(), 1);
    let mut export = Vec::new();
    pool.export_tenant(TABLES, 1, &mut export).await.unwrap();
    assert_eq!(String::from_utf8(export).unwrap().matches(" door").count(), 7);
    pool.delete_tenant(TABLES, 1).await.unwrap();
    assert_eq!(all.count(ticket::all()).await.unwrap(), 15);
    assert_eq!(pool.query::<i64>("SELECT count(*) FROM doudou_logins", ()).await.unwrap(), [0]);
}
