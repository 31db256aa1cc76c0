//! Runs the same operations on every database, and compares the results with the model.

use std::collections::{BTreeMap, BTreeSet};

use bigdecimal::BigDecimal;
use doudou_db::{Bound, Db, Error, Filter, Index, Insert, Set, Table as _, children, count};
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use super::differences::{self, Seen};
use super::fields::Class;
use super::model::{Key, Test, number};
use super::table::{self, Any, ID, Pair, Row, column};
use super::{Subject, arithmetic, subqueries};

pub(super) type Model = BTreeMap<i64, Row>;

fn set(at: usize, value: &Bound) -> Set<Row> {
    column(at).set((*value != Bound::Null).then(|| Any(value.clone())))
}

async fn stored(db: &Db) -> Vec<Row> {
    db.list(Filter::<Row>::all())
        .await
        .unwrap_or_else(|error| panic!("{error}: {:?}", table::pairs()))
}

/// Stores each sample on each database. Returns the pairs that have samples which all store alike.
pub(super) async fn try_values(subjects: &[Subject], pairs: &[Pair], seen: &mut Seen) -> Vec<Pair> {
    table::create(subjects, pairs).await;
    let mut pairs = pairs.to_vec();
    let mut id = 0;
    for (at, pair) in pairs.iter_mut().enumerate() {
        for given in &pair.field.samples {
            id += 1;
            let mut results = Vec::new();
            for Subject { name, db } in subjects {
                let case = format!("{given:?} as {pair:?} in {name}");
                // `insert_many` does not read its rows, so it could leave one that is unreadable.
                let result = db.insert_many([Insert::new([ID.set(id), set(at, given)])]).await;
                let row =
                    db.find(ID.eq(id)).await.unwrap_or_else(|error| panic!("{case}: {error}"));
                assert!(matches!(result, Ok(1) | Err(Error::Invalid { .. })), "{case}: {result:?}");
                assert_eq!(row.is_some(), result.is_ok(), "{case}");
                let value = row.map(|mut row| row.values.swap_remove(at));
                if let Some(value) = &value {
                    let own = ID.eq(id).and(column(at).eq(Any(value.clone())));
                    assert_eq!(
                        db.count(own).await.map_err(|error| error.to_string()),
                        Ok(1),
                        "{case}: {value:?}"
                    );
                }
                results.push(value);
            }
            let key = |value: &Option<Bound>| value.as_ref().map(|value| pair.key(value));
            let is_kept = results[0].as_ref().is_none_or(|stored| pair.keeps(given, stored));
            if !is_kept || results.iter().any(|result| key(result) != key(&results[0])) {
                let allowed = differences::of_storing(pair, given);
                seen.insert(
                    allowed.unwrap_or_else(|| panic!("{given:?} as {pair:?}: {results:?}")),
                );
            } else if let Some(stored) =
                results.swap_remove(0).filter(|_| differences::compares_alike(pair, given))
            {
                pair.values.push((given.clone(), stored));
            }
        }
    }
    pairs.retain(|pair| !pair.values.is_empty());
    pairs
}

/// Creates a table, and changes and queries it at random.
pub(super) async fn run(subjects: &[Subject], pairs: &[Pair], random: &mut StdRng) {
    table::create(subjects, pairs).await;
    let mut model = Model::new();
    for step in 0..24 {
        change(
            subjects,
            pairs,
            &mut model,
            if step < 8 { 0 } else { random.random_range(0..7) },
            random,
        )
        .await;
        check_test(subjects, pairs, &model, &Test::random(pairs, random)).await;
    }
    upsert_many(subjects, pairs, &mut model, random).await;
    // A union must return each type as a plain query does. It needs rows of the full width.
    for Subject { name, db } in subjects.iter().filter(|_| pairs.len() == table::COLUMNS) {
        let loaded = db.list_with(Filter::all(), children(ID).limit(1)).await;
        for (row, same) in loaded.unwrap_or_else(|error| panic!("{name}: {error}: {pairs:?}")) {
            assert_eq!(same, [row], "{name}: {pairs:?}");
        }
    }
    for (at, pair) in pairs.iter().enumerate() {
        let descending = random.random();
        for Subject { name, db } in subjects {
            let case = format!(
                "{pair:?} in {name}: {:?}",
                model.values().map(|row| &row.values[at]).collect::<Vec<_>>()
            );
            check_order(db, (at, pair), descending, &model, &case).await;
            check_aggregates(db, (at, pair), &model, &case).await;
            subqueries::check(db, (at, pair), &model, &case).await;
            arithmetic::check(db, (at, pair), &model, &case).await;
        }
        if pair.holds_integers() {
            // One caller has one connection, so these share their prepared statements.
            for _ in 0..6 {
                for test in Test::odd_then_good(at, pair, random) {
                    check_test(subjects, pairs, &model, &test).await;
                }
            }
        }
        if pair.field.class == Class::Number {
            increase(subjects, (at, pair), &mut model, random).await;
        }
    }
}

/// Checks which rows meet a condition.
async fn check_test(subjects: &[Subject], pairs: &[Pair], model: &Model, test: &Test) {
    let expected = model.values().filter(|row| test.holds(pairs, row) == Some(true));
    let expected: Vec<i64> = expected.map(|row| row.id).collect();
    for Subject { name, db } in subjects {
        let found = db.list(test.condition().select(ID)).await.map_err(|error| error.to_string());
        assert_eq!(found.as_ref(), Ok(&expected), "{test:?} in {name}: {pairs:?} {model:?}");
    }
}

async fn change(
    subjects: &[Subject],
    pairs: &[Pair],
    model: &mut Model,
    choice: u8,
    random: &mut StdRng,
) {
    let (given, values) = pick(pairs, random);
    let id = random.random_range(1..16);
    let at = random.random_range(0..pairs.len());
    let given = Row { id, values: given };
    let row = Row { id, values };
    let test = Test::random(pairs, random);
    let one = set(at, &given.values[at]);
    let exists = model.contains_key(&id);
    let matches = |row: &Row| test.holds(pairs, row) == Some(true);
    let few = |row: &Row| row.id <= id / 3 && matches(row);
    let expected = match choice {
        0 | 1 => u64::from(!exists && model.insert(id, row).is_none()),
        2 => model.insert(id, row).map_or(1, |_| 1),
        3 => model.get_mut(&id).map_or(0, |own| (*own = row, 1).1),
        4 => model.get_mut(&id).map_or(0, |own| (own.values[at] = row.values[at].clone(), 1).1),
        5 => {
            let rows = model.values_mut().filter(|own| matches(own));
            rows.map(|own| own.values[at] = row.values[at].clone()).count() as u64
        }
        _ => model.extract_if(.., |_, own| few(own)).count() as u64,
    };
    for Subject { name, db } in subjects {
        let result = match choice {
            0 => db.insert(&given).await.map(|_| 1),
            1 => db.insert_many([&given]).await,
            2 => db.upsert(&given, primary()).await.map(|_| 1),
            3 => db.update(&given).await.map(|()| 1),
            4 => db.patch(id, one.clone()).await.map(|_| 1),
            5 => db.update_where(test.condition(), one.clone()).await,
            _ => db.delete_where(ID.le(id / 3).and(test.condition())).await,
        };
        let case = format!("change {choice} with {given:?} and {test:?} in {name}: {pairs:?}");
        match result {
            Err(Error::Duplicate(_) | Error::NotFound { .. }) => assert_eq!(expected, 0, "{case}"),
            result => assert_eq!(result.map_err(|error| error.to_string()), Ok(expected), "{case}"),
        }
        check_rows(db, pairs, model, &case).await;
    }
}

/// Returns the values of a random row, as they are given and as they are read.
fn pick(pairs: &[Pair], random: &mut StdRng) -> (Vec<Bound>, Vec<Bound>) {
    let pick = |pair: &Pair| {
        if pair.is_nullable && random.random_bool(0.15) {
            (Bound::Null, Bound::Null)
        } else {
            pair.values.choose(random).unwrap().clone()
        }
    };
    pairs.iter().map(pick).unzip()
}

fn primary() -> Index {
    Index { table: format!("{:?}", Row::shape()).leak(), name: "PRIMARY" }
}

async fn check_rows(db: &Db, pairs: &[Pair], model: &Model, case: &str) {
    let keys = |row: &Row| {
        (
            row.id,
            pairs.iter().zip(&row.values).map(|(pair, value)| pair.key(value)).collect::<Vec<_>>(),
        )
    };
    let found = stored(db).await;
    assert!(found.iter().map(keys).eq(model.values().map(keys)), "{case}: {found:?}");
}

async fn upsert_many(subjects: &[Subject], pairs: &[Pair], model: &mut Model, random: &mut StdRng) {
    let mut rows = Vec::new();
    for _ in 0..10 {
        let id = random.random_range(1..16);
        let (given, values) = pick(pairs, random);
        model.insert(id, Row { id, values });
        rows.push(Row { id, values: given });
    }
    for Subject { name, db } in subjects {
        let case = format!("upsert of {rows:?} in {name}: {pairs:?}");
        let found = db.upsert_many(&rows, primary()).await;
        let found = found.unwrap_or_else(|error| panic!("{case}: {error}"));
        assert!(found.iter().map(|row| row.id).eq(rows.iter().map(|row| row.id)), "{case}");
        check_rows(db, pairs, model, &case).await;
    }
}

async fn check_order(
    db: &Db,
    (at, pair): (usize, &Pair),
    descending: bool,
    model: &Model,
    case: &str,
) {
    let order = if descending { column(at).desc() } else { column(at).asc() };
    // Every other column has `NULL` as its greatest value.
    let is_moved = at % 2 == 1;
    let moved = if descending { order.nulls_first() } else { order.nulls_last() };
    let query = || Filter::all().sort(if is_moved { moved } else { order });
    let sorted = db.list(query().select(ID)).await;
    if pair.field.class == Class::Json {
        return assert!(matches!(sorted, Err(Error::Unsupported(_))), "{case}");
    }
    let sorted = sorted.unwrap_or_else(|error| panic!("{case}: {error}"));
    let mut expected: Vec<_> =
        model.values().map(|row| (pair.key(&row.values[at]), row.id)).collect();
    expected.sort_by(|one, other| if descending { other.cmp(one) } else { one.cmp(other) });
    if is_moved {
        expected.sort_by_key(|(key, _)| (*key == Key::Null) != descending);
    }
    assert!(
        !pair.has_order() || sorted.iter().eq(expected.iter().map(|entry| &entry.1)),
        "{case}: {sorted:?}"
    );
    let mut paged = Vec::new();
    let mut cursor = Some(String::new());
    while let Some(after) = cursor.filter(|_| paged.len() <= model.len()) {
        let page = db.page_after(query(), Some(&after), 2).await;
        let page = page.unwrap_or_else(|error| panic!("{case}: {error}"));
        paged.extend(page.items.iter().map(|row| row.id));
        cursor = page.next;
    }
    assert_eq!(paged, sorted, "{case}");
}

async fn check_aggregates(db: &Db, (at, pair): (usize, &Pair), model: &Model, case: &str) {
    let all = || Filter::<Row>::all();
    let key = |value: Option<Any>| pair.key(&value.into());
    let mut groups = BTreeMap::<Key, u64>::new();
    for row in model.values() {
        *groups.entry(pair.key(&row.values[at])).or_default() += 1;
    }
    let found = db.list(all().select((column(at), count()))).await;
    let found = found.unwrap_or_else(|error| panic!("{case}: {error}"));
    assert_eq!(found.len(), groups.len(), "{case}");
    assert_eq!(
        found.into_iter().map(|(value, count)| (key(value), count)).collect::<BTreeMap<_, _>>(),
        groups,
        "{case}"
    );
    let keys: BTreeSet<Key> = groups.into_keys().filter(|key| *key != Key::Null).collect();
    if pair.has_order() && pair.field.class != Class::Member {
        let found = db.find(all().select((column(at).min(), column(at).max()))).await;
        let (min, max) = found.unwrap_or_else(|error| panic!("{case}: {error}")).unwrap();
        let expected = [keys.first(), keys.last()].map(|key| key.cloned().unwrap_or(Key::Null));
        assert_eq!([key(min), key(max)], expected, "{case}");
    }
    if pair.field.class == Class::Number {
        let numbers = || model.values().filter_map(|row| number(&row.values[at]));
        let sum: BigDecimal = numbers().sum();
        let size: BigDecimal = numbers().map(|number| number.abs()).sum();
        match db.find(all().select(column(at).sum())).await {
            Ok(found) => assert!((found.unwrap() - sum).abs() <= tolerance(pair, size), "{case}"),
            Err(error) => assert!(differences::of_adding(db, pair, &size), "{case}: {error}"),
        }
    }
}

/// Returns the error that floating point may bring into a sum of this size.
fn tolerance(pair: &Pair, size: BigDecimal) -> BigDecimal {
    let is_exact = !pair.is_on("float double") && !pair.field.name.starts_with('f');
    if is_exact { 0.into() } else { size / 1_000_000 }
}

/// Whether a sum overflows in the read that checks it, behind MySQL Router. Version 9.7.4 closes the
/// connection if an error follows the columns of a prepared statement's result.
fn overflows_behind_router(pair: &Pair, largest: &BigDecimal, lowest: &BigDecimal) -> bool {
    // MySQL computes in the sign of the column.
    let is_unsigned = pair.is_on("bit year") || pair.ty.contains("unsigned");
    let overflows = *largest > i64::MAX || is_unsigned && *lowest < 0;
    std::env::var_os("DOUDOU_ROUTER").is_some() && overflows
}

/// Adds to a column. Each database does it to all rows or none, and they stay readable.
async fn increase(
    subjects: &[Subject],
    (at, pair): (usize, &Pair),
    model: &mut Model,
    random: &mut StdRng,
) {
    let amount = pair.values.choose(random).unwrap().1.clone();
    let is_down = random.random();
    let step = if is_down {
        column(at).decrease(Any(amount.clone()))
    } else {
        column(at).increase(Any(amount.clone()))
    };
    let size = number(&amount).unwrap();
    let mut outcomes = BTreeSet::new();
    let largest =
        model.values().filter_map(|row| number(&row.values[at])).map(|number| number.abs()).max();
    let largest = largest.unwrap_or_default() + size.abs();
    let lowest = model.values().filter_map(|row| number(&row.values[at])).min();
    let lowest = lowest.unwrap_or_default() + if is_down { -&size } else { size.clone() };
    for Subject { name, db } in subjects {
        let case = format!(
            "{pair:?} in {name}, {step:?}: {:?}",
            model.values().map(|row| &row.values[at]).collect::<Vec<_>>()
        );
        let undone = db.transaction(async |db| {
            let result = db.update_where(ID.gt(0), step.clone()).await;
            if overflows_behind_router(pair, &largest, &lowest)
                && matches!(result, Err(Error::Connection(_)))
            {
                return Err(Error::Aborted);
            }
            assert!(
                matches!(result, Ok(_) | Err(Error::Invalid { .. } | Error::Unsupported(_))),
                "{case}: {result:?}"
            );
            for (row, old) in stored(&db).await.iter().zip(model.values()) {
                let Some(old) = number(&old.values[at]) else { continue };
                let added = if result.is_err() {
                    0.into()
                } else if is_down {
                    -&size
                } else {
                    size.clone()
                };
                let error = (number(&row.values[at]).unwrap() - old - added).abs();
                assert!(error <= tolerance(pair, largest.clone()), "{case}: {row:?}");
            }
            let may_refuse = differences::of_adding(&db, pair, &largest)
                || differences::of_increasing(&db, pair);
            if result.is_ok() || !may_refuse {
                outcomes.insert(result.is_ok());
            }
            Err::<(), _>(Error::Aborted)
        });
        undone.await.unwrap_err();
        assert!(outcomes.len() < 2 || differences::of_range(pair), "{case}");
    }
}
