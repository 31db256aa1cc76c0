//! Runs random operations for one tenant, alone and beside another one with equal values.
//!
//! The neighbour's tickets have the ids from 101. A reference to one of those must act as the `NULL`
//! that stands in its place without a neighbour. `DOUDOU_SOAK` is the number of runs of each operation.

use doudou_db::{Condition, Db, Error, Tenant, children, count, linked, parent};
use doudou_test_tables::tenants::dao::{comment, offer, plan, ticket};
use doudou_test_tables::tenants::desk::Ticket;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{databases, new_ticket};

const READS: u32 = 16;
const OPERATIONS: u32 = 28;

fn any_id(random: &mut StdRng) -> i64 {
    random.random_range(1..7) + 100 * random.random_range(0..2)
}

fn condition(random: &mut StdRng, depth: u32) -> Condition<Ticket> {
    let number = random.random_range(0..4);
    let id = any_id(random);
    let choice = random.random_range(0..if depth == 0 { 5 } else { 13 });
    let mut inner = || condition(random, depth - 1);
    match choice {
        0 => ticket::ID.is_in([id, 1, 101]),
        1 => ticket::SCORE.le(number),
        2 => ticket::NUMBER.gt(number).with_deleted(),
        3 => ticket::ORG.ne(i64::from(number)),
        4 => Condition::raw("1 = 0 OR 1 < ?", (number,)),
        5 | 6 => inner().or(inner()),
        7 => inner().not(),
        8 => ticket::TWIN_ID.has(inner()),
        9 => children(ticket::TWIN_ID).any(inner()),
        10 => children(offer::TICKET_ID).any(offer::PLAN.eq("pro")).not(),
        11 => ticket::NUMBER.in_query(inner().select(ticket::SCORE)),
        _ => ticket::ID.lt(inner().select(ticket::ID.max())),
    }
}

/// Runs an operation, and describes its result.
async fn operate(db: &Db<Tenant>, operation: u32, seed: u64) -> String {
    macro_rules! shown {
        ($future:expr) => {
            format!("{:?}", Box::pin($future).await.map_err(|error| kind(&error)))
        };
    }
    let random = &mut StdRng::seed_from_u64(seed);
    let rows = condition(random, 2);
    let id = any_id(random);
    let score = random.random_range(0..4);
    let new = |id: i64| ticket::New { score, ..new_ticket(id % 100) };
    let by_number = ticket::unique::ORG_NUMBER_IDX;
    let twins = || children(ticket::TWIN_ID);
    let offered = || linked(offer::PLAN, offer::TICKET_ID);
    let result = match operation {
        0 => shown!(db.get::<Ticket>(id)),
        1 => shown!(db.list(rows)),
        2 => shown!(db.count(rows.limit(7))),
        3 => shown!(db.page(rows.join(ticket::TWIN_ID), 1, 4)),
        4 => shown!(db.list(rows.select((ticket::SCORE, count(), ticket::ID.max())))),
        5 => shown!(db.list(rows.sort(ticket::NUMBER.desc().of_parent(ticket::TWIN_ID)))),
        6 => shown!(db.list(rows.sort(count().asc().of_children(ticket::TWIN_ID)))),
        7 => shown!(db.list_with(rows, (parent(ticket::TWIN_ID), twins().count()))),
        8 => shown!(
            db.list_with(rows, (twins(), parent(ticket::TWIN_ID).filter(ticket::SCORE.ge(0))))
        ),
        9 => shown!(db.list_with(rows, linked(offer::TICKET_ID, offer::PLAN))),
        10 => shown!(db.list_with(plan::all(), (offered(), offered().count()))),
        11 => shown!(db.list_with(plan::all(), (parent(plan::SAMPLE_ID), children(offer::PLAN)))),
        12 => shown!(db.list(plan::all().join(plan::SAMPLE_ID))),
        13 => shown!(db.transaction(async |db| db.list(rows.for_update()).await)),
        14 => shown!(async {
            let sorted = rows.sort(ticket::SCORE.desc());
            let first = db.page_after(sorted.clone(), None, 2).await?;
            db.page_after(sorted, first.next.as_deref(), 9).await
        }),
        15 => shown!(db.query::<i64>("SELECT count(*) FROM offer WHERE org = {tenant}", ())),
        16 => shown!(db.insert_or_ignore(new(id))),
        17 => shown!(db.insert_many([comment::New { ticket_id: id }])),
        18 => shown!(db.patch(id, ticket::SCORE.set(score))),
        19 => shown!(db.update_where(rows, ticket::SCORE.increase(1))),
        20 => shown!(db.delete::<Ticket>(id)),
        21 => shown!(db.delete_where(rows.and(ticket::SCORE.eq(score)))),
        // The first tickets hold the references between the tenants.
        22 => shown!(db.purge_where(rows.and(ticket::NUMBER.gt(3)))),
        23 => shown!(db.upsert(new(id), by_number)),
        24 => shown!(db.upsert_with(new(id), by_number, ticket::SCORE.increase(1))),
        25 => shown!(db.upsert_many([1, 2, id].map(new), by_number)),
        26 => shown!(db.set_links(offer::PLAN, "free", offer::TICKET_ID, [2, id % 100])),
        _ => shown!(db.purge_where(comment::TICKET_ID.eq(id))),
    };
    result.replace("_id: Some(101)", "_id: None")
}

/// Names an expected error. A reference to the neighbour violates another key than one to nothing.
fn kind(error: &Error) -> &'static str {
    match error {
        Error::NotFound { .. } => "NotFound",
        Error::ForeignKey { .. } => "ForeignKey",
        _ => panic!("{error}"),
    }
}

async fn fill(pool: &Db, has_neighbour: bool) {
    let db = pool.tenant(1);
    db.insert_many(["free", "pro"].map(|code| plan::New { code: code.into() })).await.unwrap();
    db.insert_many((1..6).map(new_ticket)).await.unwrap();
    db.patch(3, ticket::TWIN_ID.set(Some(2))).await.unwrap();
    if has_neighbour {
        let other = pool.tenant(2);
        other
            .insert_many((101..107).map(|id| new_ticket(id).with(ticket::TWIN_ID.set(Some(1)))))
            .await
            .unwrap();
        other.insert_many((101..107).map(|ticket_id| comment::New { ticket_id })).await.unwrap();
        for code in ["free", "pro"] {
            other.set_links(offer::PLAN, code, offer::TICKET_ID, [1, 3, 101]).await.unwrap();
        }
        db.patch(2, ticket::TWIN_ID.set(Some(101))).await.unwrap();
        db.patch("pro".to_owned(), plan::SAMPLE_ID.set(Some(101))).await.unwrap();
    }
}

async fn rows_of(db: &Db<Tenant>) -> String {
    let tickets = db.list(ticket::all().with_deleted()).await.unwrap();
    format!("{tickets:?} {:?} {:?}", db.list(comment::all()).await, db.list(offer::all()).await)
}

#[tokio::test]
async fn a_tenant_gets_the_same_results_beside_another_one() {
    let rounds = std::env::var("DOUDOU_SOAK").map_or(8, |rounds| rounds.parse().unwrap());
    for (alone, shared) in databases().await.into_iter().zip(databases().await) {
        fill(&alone, false).await;
        fill(&shared, true).await;
        let before = rows_of(&shared.tenant(2)).await;
        for seed in 0..rounds * u64::from(OPERATIONS) {
            let operation = (seed * 11 % u64::from(OPERATIONS)) as u32;
            if operation < READS {
                // The neighbour fills the caches of statements first.
                operate(&shared.tenant(2), operation, seed).await;
            }
            let expected = operate(&alone.tenant(1), operation, seed).await;
            let found = operate(&shared.tenant(1), operation, seed).await;
            assert_eq!(found, expected, "operation {operation}, seed {seed}, {shared:?}");
        }
        assert_eq!(rows_of(&shared.tenant(2)).await, before);
    }
}
