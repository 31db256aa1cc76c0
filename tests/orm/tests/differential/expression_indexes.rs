//! Seeded random upserts on `lower(email)`, by concurrent callers of two tenants.

use std::collections::BTreeMap;

use doudou_db::{Table as _, Tables};
use doudou_test_tables::sales::{Account, Member};
use doudou_test_tables::sales_dao::{account, member};
use futures_util::future::join_all;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{Subject, subjects};

macro_rules! check {
    ($name:expr, $pool:expr, $table:ident, $index:ident) => {{
        let random = &mut StdRng::seed_from_u64(1);
        let mut model = BTreeMap::<(i64, String), i32>::new();
        let seen_at = "2026-01-05T09:00:00".parse().unwrap();
        let index = $table::unique::$index;
        for round in 0..12 {
            let calls = [(); 4].map(|()| {
                let email = ["ada", "ADA", "Ada", "o'B"][random.random_range(0..4)];
                (random.random_range(1..3), format!("{email}@{}", round / 2))
            });
            for (org, email) in &calls {
                *model.entry((*org, email.to_lowercase())).or_default() += 1;
            }
            let visit = async |(org, email): (i64, String)| {
                let new = $table::New { email: email.clone(), seen_at, visits: 1 };
                let row =
                    $pool.tenant(org).upsert_with(new, index, $table::VISITS.increase(1)).await;
                let row = row.unwrap_or_else(|error| panic!("{}: {error}", $name));
                assert!(row.org == org && row.email.eq_ignore_ascii_case(&email), "{}", $name);
            };
            join_all(calls.map(visit)).await;
        }
        let query = $table::all().select((($table::ORG, $table::EMAIL.lower()), $table::VISITS));
        let found = $pool.all_tenants().list(query).await.unwrap();
        assert_eq!(found.into_iter().collect::<BTreeMap<_, _>>(), model, "{}", $name);

        let rows =
            ["x", "y", "X"].map(|email| $table::New { email: email.into(), seen_at, visits: 0 });
        let rows = $pool.tenant(1).upsert_many(rows, index).await.unwrap();
        assert_eq!((rows[2].id, &*rows[2].email), (rows[0].id, "X"), "{}", $name);
    }};
}

#[tokio::test]
async fn upserts_find_the_row_with_the_same_value() {
    for Subject { name, db } in subjects(&[Member::shape()]).await {
        check!(name, db, member, MEMBER_LOGIN);
        if !name.to_lowercase().contains("mariadb") {
            db.sync(Tables::new(vec![Account::shape()].leak())).await.unwrap();
            check!(name, db, account, LOGIN);
        }
    }
}
