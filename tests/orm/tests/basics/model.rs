//! Seeded random operations, compared with a model in memory.

use std::collections::BTreeMap;

use doudou_db::{Db, Error};
use doudou_test_tables::dao::user::{self, DEPT, ID, NAME, SCORE};
use doudou_test_tables::domain::{Dept, User};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::named;

on_each!(random_operations_match_the_model);

#[derive(Debug, Clone, PartialEq)]
struct Row {
    name: String,
    dept: Dept,
    score: Option<i32>,
    live: bool,
}

type Model = BTreeMap<u64, Row>;

async fn step(db: &Db, model: &mut Model, random: &mut StdRng) {
    let id = random.random_range(1..20);
    let limit = random.random_range(0..4);
    let name = format!("n{}", random.random_range(0..25));
    let dept = [Dept::Support, Dept::Engineering, Dept::Sales][random.random_range(0..3)];
    let score = random.random_bool(0.7).then_some(limit);
    let sets = [NAME.set(&name), DEPT.set(dept), SCORE.set(score)];
    let new = named("").with(sets.clone()).with(ID.set(id));
    let owner = model.iter().find(|(_, row)| row.name == name).map(|(id, _)| *id);
    let free = !model.contains_key(&id);
    let live = model.get(&id).is_some_and(|row| row.live);
    let (result, expected) = match random.random_range(0..8) {
        0 | 1 => (db.insert(new).await, (free && owner.is_none()).then_some(id)),
        2 => {
            let restoring = new.with(user::DELETED_AT.set(None));
            (db.upsert(restoring, user::unique::NAME_IDX).await, owner.or(free.then_some(id)))
        }
        3 => {
            let stored = owner.or(free.then_some(id));
            let unless_deleted = stored.filter(|id| model.get(id).is_none_or(|row| row.live));
            (db.upsert(new, user::unique::NAME_IDX).await, unless_deleted)
        }
        4 => (db.patch(id, sets).await, (live && owner.unwrap_or(id) == id).then_some(id)),
        5 => {
            model.entry(id).and_modify(|row| row.live = false);
            return assert_eq!(db.delete::<User>(id).await.is_ok(), live);
        }
        6 => {
            let gone = model.extract_if(.., |key, row| *key == id || row.name == name).count();
            return assert_eq!(
                db.purge_where(ID.eq(id).or(NAME.eq(name))).await.unwrap(),
                gone as u64
            );
        }
        _ => {
            let scores =
                model.values_mut().filter(|row| row.live).filter_map(|row| row.score.as_mut());
            let mut changed = 0;
            for score in scores.filter(|score| **score < limit) {
                *score += 1;
                changed += 1;
            }
            return assert_eq!(
                db.update_where(SCORE.lt(limit), SCORE.increase(1)).await.unwrap(),
                changed
            );
        }
    };
    assert!(
        matches!(result, Ok(_) | Err(Error::Duplicate(_) | Error::NotFound { .. })),
        "{result:?}"
    );
    assert_eq!(result.ok().map(|user| user.id), expected);
    model.extend(expected.map(|id| (id, Row { name, dept, score, live: true })));
}

async fn compare(db: &Db, model: &Model, descending: bool) {
    let row = |User { id, name, dept, score, times, .. }| {
        (id, Row { name, dept, score, live: times.deleted_at.is_none() })
    };
    let stored = db.list(user::all().with_deleted()).await.unwrap();
    assert_eq!(stored.into_iter().map(row).collect::<Model>(), *model);

    let mut expected: Vec<_> = model.clone().into_iter().filter(|(_, row)| row.live).collect();
    expected.sort_by_key(|(id, row)| (std::cmp::Reverse(row.dept), row.score, *id));
    let mut orders = [DEPT.desc(), SCORE.asc()];
    if descending {
        expected.reverse();
        orders = orders.map(doudou_db::Order::reverse);
    }
    let mut cursor = None::<String>;
    for (number, rows) in (1..).zip(expected.chunks(3)) {
        let page = db.page(user::all().sort(orders), number, 3).await.unwrap();
        let slice = db.page_after(user::all().sort(orders), cursor.as_deref(), 3).await.unwrap();
        assert_eq!((&page.items, page.has_next), (&slice.items, slice.next.is_some()));
        assert_eq!(page.total, expected.len() as u64);
        assert_eq!(page.items.into_iter().map(row).collect::<Vec<_>>(), rows);
        cursor = slice.next;
    }
    assert_eq!(cursor, None);
}

async fn random_operations_match_the_model(db: Db) {
    let mut model = Model::new();
    let mut random = StdRng::seed_from_u64(17);
    for _ in 0..60 {
        step(&db, &mut model, &mut random).await;
        let mut draft = model.clone();
        let commit = random.random_bool(0.7);
        let result = db.transaction(async |db| {
            for _ in 0..5 {
                step(&db, &mut draft, &mut random).await;
            }
            if commit { Ok(draft) } else { Err(Error::Aborted) }
        });
        let result = result.await;
        assert_eq!(result.is_ok(), commit);
        model = result.unwrap_or(model);
        compare(&db, &model, random.random()).await;
    }
}
