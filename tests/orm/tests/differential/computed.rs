//! Seeded random formulas in each clause, and keys of several columns, against a model.
//!
//! A second tenant has the same keys with other values.
#![allow(clippy::print_stdout, reason = "the output of a failed test names the seed")]

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{DateTime, Datelike as _};
use doudou_db::{
    Computed, Db, Error, IntoInsert as _, Query, Table as _, Tenant, children, count, parent, sql,
};
use doudou_test_support::fails;
use doudou_test_tables::sales::{Invoice, Line};
use doudou_test_tables::sales_dao::invoice;
use doudou_test_tables::sales_dao::line::{self, CHECKED, ID, PRICE, QUANTITY, RETURNED, SOLD_AT};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use rust_decimal::{Decimal, RoundingStrategy};

use super::{Subject, subjects};

type Formula = Computed<Line, Option<i32>>;

/// Returns a formula, and its value for each line.
fn formula(lines: &[Line], random: &mut StdRng, depth: u32) -> (Formula, Vec<Option<i32>>) {
    let number = random.random_range(-3..4);
    let each = |value: &dyn Fn(&Line) -> Option<i32>| lines.iter().map(value).collect();
    if depth == 0 {
        return match random.random_range(0..3) {
            0 => (RETURNED + number, each(&|line| Some(line.returned? + number))),
            1 => (
                QUANTITY.to::<i32>() / number,
                each(&|line| i32::from(line.quantity).checked_div(number)),
            ),
            _ => (
                sql("coalesce(?, ?) -- or '?'", (RETURNED, number)),
                each(&|line| line.returned.or(Some(number))),
            ),
        };
    }
    let [(left, lefts), (right, rights)] = [(); 2].map(|()| formula(lines, random, depth - 1));
    let (both, operator): (_, fn(i32, i32) -> _) = match random.random_range(0..4) {
        0 => (left + right, i32::checked_add),
        1 => (left - right, i32::checked_sub),
        2 => (left * right, i32::checked_mul),
        _ => (left / right, i32::checked_div),
    };
    (both, lefts.into_iter().zip(rights).map(|(left, right)| operator(left?, right?)).collect())
}

async fn fill(pool: &Db, org: i64, random: &mut StdRng) -> (Vec<Invoice>, Vec<Line>) {
    let invoices: Vec<_> = (0..6)
        .map(|at| Invoice {
            org,
            series: format!("s{}", at / 3),
            number: at % 3,
            gone: random.random_bool(0.3),
        })
        .collect();
    let lines: Vec<_> = (0..16)
        .map(|id| {
            let Invoice { series, number, .. } = invoices[random.random_range(0..5)].clone();
            Line {
                org,
                id,
                series,
                number,
                price: Decimal::new(random.random_range(-20..300) * 5, 2),
                quantity: random.random_range(0..6),
                returned: random.random_bool(0.8).then(|| random.random_range(-3..4)),
                sold_at: DateTime::from_timestamp(
                    1_767_225_600 + 1_339_199 * random.random_range(-3..4),
                    0,
                )
                .unwrap(),
                checked: random.random_bool(0.8).then(|| random.random()),
            }
        })
        .collect();
    pool.tenant(org).upsert_many(&invoices, invoice::unique::PRIMARY).await.unwrap();
    pool.tenant(org).upsert_many(&lines, line::unique::PRIMARY).await.unwrap();
    (invoices, lines)
}

#[tokio::test]
async fn formulas_agree_with_the_model() {
    let rounds = std::env::var("DOUDOU_ROUNDS").map_or(1, |text| text.parse().unwrap());
    for Subject { name, db: pool } in subjects(&[Invoice::shape(), Line::shape()]).await {
        for seed in 0..6 * rounds {
            println!("seed {seed} on {name}");
            let random = &mut StdRng::seed_from_u64(seed);
            let (_, foreign) = fill(&pool, 2, random).await;
            let (invoices, lines) = fill(&pool, 1, random).await;
            let (formula, values) = formula(&lines, random, seed as u32 % 3);
            let db = pool.tenant(1);
            reads(&db, &lines, &formula, &values).await;
            money(&db, &lines).await;
            relations(&db, &invoices, &lines).await;
            refusals(&db, &lines).await;
            writes(&db, lines, &formula, &values).await;
            assert_eq!(pool.tenant(2).list(line::all()).await.unwrap(), foreign);
        }
    }
}

/// Checks a query's order as a list and as pages by key. The id follows in ascending order.
async fn sorts<K: Ord>(db: &Db<Tenant>, query: Query<Line>, key: impl Fn(usize) -> K) {
    let query = query.sort(ID.asc());
    let mut expected: Vec<_> = (0..16).collect();
    expected.sort_by_key(|id| key(*id as usize));
    assert_eq!(db.list(query.clone().select(ID)).await.unwrap(), expected, "{query:?}");
    let mut cursor = None;
    for ids in expected.chunks(3) {
        let page = db.page_after(query.clone(), cursor.as_deref(), 3).await.unwrap();
        assert_eq!(page.items.iter().map(|line| line.id).collect::<Vec<_>>(), ids, "{query:?}");
        cursor = page.next;
    }
    let relation = parent(line::references::NUMBER.or_none());
    let with_parents = db.list_with(query.limit(5), relation).await.unwrap();
    assert!(with_parents.iter().map(|(line, _)| &line.id).eq(&expected[..5]));
}

async fn reads(db: &Db<Tenant>, lines: &[Line], formula: &Formula, values: &[Option<i32>]) {
    assert_eq!(db.list(line::all().select(formula.clone())).await.unwrap(), values, "{formula:?}");
    let ids = |test: &dyn Fn(&Line, Option<i32>) -> bool| {
        let pairs = lines.iter().zip(values).filter(|(line, value)| test(line, **value));
        pairs.map(|(line, _)| line.id).collect::<Vec<_>>()
    };
    let largest = values.iter().copied().max().flatten();
    for (condition, expected) in [
        (formula.gt(0), ids(&|_, value| value > Some(0))),
        (
            formula.is_null().or(formula.is_in([1, -2])),
            ids(&|_, value| matches!(value, None | Some(1 | -2))),
        ),
        (
            formula.ge(RETURNED * 2),
            ids(&|line, value| line.returned.is_some_and(|own| value >= Some(own * 2))),
        ),
        (
            RETURNED.eq(formula.clone()),
            ids(&|line, value| value.is_some() && value == line.returned),
        ),
        (
            formula.eq(line::all().select(formula.max())),
            ids(&|_, value| value.is_some() && value == largest),
        ),
        (sql::<bool, _>("? > 9 OR 1 = ?", (ID, 0)).eq(false), ids(&|line, _| line.id <= 9)),
    ] {
        let page = db.page(condition.clone().select(ID), 1, 20).await.unwrap();
        assert_eq!((page.total, page.items), (expected.len() as u64, expected), "{condition:?}");
    }
    sorts(db, line::all().sort(formula.desc()), |at| Reverse(values[at])).await;
    let query = line::all().sort(CHECKED.asc()).sort(formula.asc().nulls_last());
    sorts(db, query, |at| (lines[at].checked, values[at].is_none(), values[at])).await;
    sorts(db, line::all().sort((formula.to::<f64>() / 3.0).asc()), |at| values[at]).await;

    sorts(db, line::all().sort(sql::<i32, _>("2", ()).desc()), |_| 0).await;
    let flags = line::all().select(CHECKED).distinct().sort(CHECKED.asc().nulls_last());
    assert!(db.list(flags).await.unwrap().is_sorted_by_key(|flag| (flag.is_none(), *flag)));

    let mut groups = BTreeMap::<_, (u64, i64)>::new();
    for (line, value) in lines.iter().zip(values) {
        let group = groups.entry(*value).or_default();
        *group = (group.0 + 1, group.1 + line.id + 1);
    }
    let sum = sql::<i64, _>("sum(? + ?)", (ID, 1)).aggregate();
    let query = line::all().select((formula.clone(), (count(), sum.clone()))).having(sum.gt(7));
    groups.retain(|_, group| group.1 > 7);
    let page = db.page(query.sort(formula.asc()), 1, 20).await.unwrap();
    assert_eq!(
        (page.total, page.items),
        (groups.len() as u64, groups.into_iter().collect::<Vec<_>>())
    );
}

async fn money(db: &Db<Tenant>, lines: &[Line]) {
    let fee = Decimal::new(125, 3);
    let total = PRICE * QUANTITY.to::<Decimal>() - fee;
    let of = |line: &Line| line.price * Decimal::from(line.quantity) - fee;
    sorts(db, line::all().sort(total.asc()), |at| of(&lines[at])).await;
    let above = lines.iter().filter(|line| of(line) > line.price).count() as u64;
    assert_eq!(db.count(total.gt(PRICE)).await.unwrap(), above);
    let mut months = BTreeMap::<_, Decimal>::new();
    for line in lines {
        *months.entry(line.sold_at.date_naive().with_day(1).unwrap()).or_default() += of(line);
    }
    let mut expected: Vec<_> = months.into_iter().filter(|(_, sum)| *sum >= 9.into()).collect();
    expected.sort_by_key(|(_, sum)| *sum);
    let query =
        line::all().select((SOLD_AT.month(), total.sum())).having(total.sum().ge(Decimal::from(9)));
    assert_eq!(db.list(query.sort(total.sum().asc())).await.unwrap(), expected);
}

async fn relations(db: &Db<Tenant>, invoices: &[Invoice], lines: &[Line]) {
    let key = line::references::NUMBER;
    let belongs = |line: &Line, to: &Invoice| line.series == to.series && line.number == to.number;
    let live = || invoices.iter().filter(|invoice| !invoice.gone).cloned();
    let pairs: Vec<_> = lines
        .iter()
        .map(|line| (line.clone(), live().find(|invoice| belongs(line, invoice))))
        .collect();
    assert_eq!(db.list(line::all().join(key.or_none())).await.unwrap(), pairs);
    assert_eq!(db.list_with(line::all(), parent(key.or_none())).await.unwrap(), pairs);
    assert_eq!(db.load(lines.to_vec(), parent(key.or_none())).await.unwrap(), pairs);
    let orphans = pairs.iter().filter(|(_, invoice)| invoice.is_none()).count() as u64;
    assert_eq!(db.count(key.has(invoice::all()).not()).await.unwrap(), orphans);
    assert_eq!(db.count(key.has(children(key).any(line::all()))).await.unwrap(), 16 - orphans);
    let mut by_number: Vec<_> = (0..16).collect();
    by_number.sort_by_key(|id| pairs[*id as usize].1.as_ref().map(|invoice| invoice.number));
    let query = line::all().sort(invoice::NUMBER.asc().of_parent(key));
    assert_eq!(db.list(query.select(ID)).await.unwrap(), by_number);

    let mut expected: Vec<_> = live()
        .map(|invoice| {
            let mut own: Vec<_> =
                lines.iter().filter(|line| belongs(line, &invoice)).cloned().collect();
            let size = own.len() as u64;
            let sum = own.iter().map(|line| line.id * 2).reduce(|sum, id| sum + id);
            own.retain(|line| line.quantity > 0);
            own.sort_by_key(|line| Reverse((line.returned, line.id)));
            own.truncate(2);
            (invoice, size, own, sum.into_iter().collect::<Vec<_>>())
        })
        .collect();
    expected.sort_by_key(|(_, size, ..)| *size);
    let first = children(key).filter(QUANTITY.gt(0)).sort((RETURNED + 1).desc()).limit(2);
    let relations = (children(key).count(), first, children(key).select((ID * 2).sum()));
    let query = invoice::all().sort(count().asc().of_children(key));
    assert_eq!(db.list_with(query, relations).await.unwrap(), expected);
}

async fn refusals(db: &Db<Tenant>, lines: &[Line]) {
    let foreign = sql::<i64, _>("SELECT max(id) FROM line", ());
    fails!(db.list(line::all().select(foreign)), Error::Unsupported(_), "without its tenant");
    fails!(db.update_where(ID.eq(1), line::ORG.set_from(line::ORG + 1)), Error::Denied { .. });
    fails!(db.list(sql::<bool, Line>("1 = 1) OR (1 = 1", ()).eq(true)), Error::Unsupported(_));
    fails!(db.list(sql::<i64, _>("? + ?", (ID,)).eq(1)), Error::Unsupported(_), "has 2 `?`");
    fails!(db.list((PRICE / Decimal::TEN).is_null()), Error::Unsupported(_), "quotient");
    fails!(db.update_where(ID.ge(0), QUANTITY.set_from(QUANTITY - 9)), Error::Invalid { .. });
    fails!(db.update_returning(ID.ge(0), ID.increase(99)), Error::Unsupported(_));
    let cursor = db.page_after(line::all().sort((ID + 1).asc()), None, 1).await.unwrap().next;
    fails!(
        db.page_after(line::all().sort((ID * 2).asc()), cursor.as_deref(), 1),
        Error::Invalid { .. }
    );
    let overflow = line::all().select(ID * i64::MAX);
    fails!(db.list(overflow), Error::Invalid { .. } | Error::Decode { .. });
    let copy = lines[0].into_insert().with(ID.set_from(ID + 99));
    fails!(db.insert_many([copy]), Error::Unsupported(_), "a new row");
    assert_eq!(db.list(line::all()).await.unwrap(), lines);
}

async fn writes(db: &Db<Tenant>, mut lines: Vec<Line>, formula: &Formula, values: &[Option<i32>]) {
    let by_id = |mut lines: Vec<Line>| {
        lines.sort_by_key(|line| line.id);
        lines
    };
    let rate = Decimal::new(11, 1);
    // The formula must get the old quantity, although that column comes first.
    let sets = [
        PRICE.set_from(PRICE * rate),
        QUANTITY.set(0),
        RETURNED.set_from(formula.clone()),
        CHECKED.toggle(),
    ];
    let mut changed = Vec::new();
    for (line, value) in lines.iter_mut().zip(values).filter(|(line, _)| line.quantity > 1) {
        line.price =
            (line.price * rate).round_dp_with_strategy(2, RoundingStrategy::MidpointAwayFromZero);
        line.quantity = 0;
        line.returned = *value;
        line.checked = line.checked.map(|flag| !flag);
        changed.push(line.clone());
    }
    assert_eq!(by_id(db.update_returning(QUANTITY.gt(1), sets).await.unwrap()), changed);

    let doubled = PRICE.set_from(sql::<Decimal, _>("? * 2", (PRICE,)));
    lines[0].price *= Decimal::TWO;
    assert_eq!(db.patch((1, 0), doubled).await.unwrap(), lines[0]);
    let touched = SOLD_AT.set_from(sql::<DateTime<chrono::Utc>, _>("'2026-01-02 03:04:05'", ()));
    lines[0].sold_at = "2026-01-02T03:04:05Z".parse().unwrap();
    assert_eq!(db.patch((1, 0), touched).await.unwrap(), lines[0]);

    let delete = async || db.delete_returning(RETURNED.ge(0)).await.unwrap();
    let deleted = futures_util::future::join_all([delete(), delete()]).await.concat();
    assert!(by_id(deleted).iter().eq(lines.iter().filter(|line| line.returned >= Some(0))));
    let live = db.count(invoice::NUMBER.eq(1)).await.unwrap() as usize;
    let marked = db.delete_returning(invoice::NUMBER.eq(1)).await.unwrap();
    assert!(marked.len() == live && marked.iter().all(|invoice| invoice.gone));

    // The deleted rows are inserted again, and the others are updated.
    let rows = lines
        .iter()
        .map(|line| line.into_insert().with(RETURNED.set_from(sql::<i32, _>("2 * ?", (line.id,)))));
    let stored = db.upsert_many(rows, line::unique::PRIMARY).await.unwrap();
    lines.iter_mut().for_each(|line| line.returned = Some(2 * line.id as i32));
    assert_eq!(stored, lines);
}
