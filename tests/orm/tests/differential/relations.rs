//! Seeded random rows of related tables, on every database and on a model.
//!
//! The tables have a prefix, and some rows of each are soft-deleted.
#![allow(clippy::print_stdout, reason = "the output of a failed test names the seed")]

use std::cmp::Reverse;
use std::fmt::Debug;

use doudou_db::{Condition, Db, Filter, Load, Many, Query, children, count, linked, parent};
use doudou_test_support::orm::options;
use doudou_test_tables::places::{Bank, City, Country, River};
use doudou_test_tables::places_dao::{TABLES, bank, city, country, river};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::all_urls;

const CITIES: Many<Country, City> = children(city::COUNTRY);
const TWINS: Many<City, City> = children(city::TWIN_ID);
const RIVERS: Many<City, River> = linked(bank::CITY_ID, bank::RIVER_ID);

struct Model {
    countries: Vec<Country>,
    cities: Vec<City>,
    rivers: Vec<River>,
    banks: Vec<Bank>,
}

impl Model {
    fn random(random: &mut StdRng) -> Self {
        let size = |random: &mut StdRng| random.random_bool(0.8).then(|| random.random_range(0..5));
        let mut model = Self { countries: vec![], cities: vec![], rivers: vec![], banks: vec![] };
        for id in 1..=6 {
            let code = format!("c{id}");
            let rank = size(random);
            let gone = random.random_bool(0.25);
            model.countries.push(Country { code, rank, gone });
            model.rivers.push(River { id, size: size(random), gone: random.random_bool(0.25) });
        }
        for id in 1..=20 {
            let country = format!("c{}", random.random_range(1..=5));
            let twin_id = (id > 1 && random.random()).then(|| random.random_range(1..id));
            let size = size(random);
            let gone = random.random_bool(0.25);
            model.cities.push(City { id, size, country, twin_id, gone });
            for river_id in 1..=6 {
                let link =
                    Bank { city_id: id, river_id, bridges: 0, gone: random.random_bool(0.25) };
                model.banks.extend(random.random_bool(0.3).then_some(link));
            }
        }
        model
    }

    async fn store(&self, db: &Db) {
        db.purge_where(Condition::<Bank>::every_row()).await.unwrap();
        db.update_where(city::ID.gt(0).with_deleted(), city::TWIN_ID.set(None)).await.unwrap();
        db.upsert_many(&self.countries, country::unique::PRIMARY).await.unwrap();
        db.upsert_many(&self.cities, city::unique::PRIMARY).await.unwrap();
        db.upsert_many(&self.rivers, river::unique::PRIMARY).await.unwrap();
        db.upsert_many(&self.banks, bank::unique::PRIMARY).await.unwrap();
    }

    fn cities(&self) -> impl Iterator<Item = &City> {
        self.cities.iter().filter(|city| !city.gone)
    }

    fn country(&self, city: &City) -> Option<Country> {
        self.countries.iter().find(|country| !country.gone && country.code == city.country).cloned()
    }

    fn twin(&self, city: &City) -> Option<City> {
        self.cities().find(|twin| Some(twin.id) == city.twin_id).cloned()
    }

    fn rivers(&self, city: &City) -> Vec<River> {
        let is_linked = |id| {
            self.banks
                .iter()
                .any(|bank| !bank.gone && (bank.city_id, bank.river_id) == (city.id, id))
        };
        self.rivers.iter().filter(|river| !river.gone && is_linked(river.id)).cloned().collect()
    }

    fn ids(&self, test: impl Fn(&City) -> bool) -> Vec<i64> {
        self.cities().filter(|city| test(city)).map(|city| city.id).collect()
    }

    fn sorted<K: Ord>(&self, key: impl Fn(&City) -> K) -> Vec<i64> {
        let mut cities: Vec<_> = self.cities().collect();
        cities.sort_by_key(|city| (key(city), city.id));
        cities.into_iter().map(|city| city.id).collect()
    }
}

#[tokio::test]
async fn relations_agree_with_the_model() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let variables = [("DATABASE_URL", &*url), ("GDD_ENV", "test"), ("DB_PREFIX", "p_")];
        let db = Db::connect_with(options(&variables).unwrap()).await.unwrap();
        db.sync(TABLES).await.unwrap();
        let rounds = std::env::var("DOUDOU_ROUNDS").map_or(1, |value| value.parse().unwrap());
        for seed in 0..5 * rounds {
            println!("seed {seed} on {:?}", db.backend());
            let mut random = StdRng::seed_from_u64(seed);
            let model = Model::random(&mut random);
            let least = random.random_range(1..4);
            model.store(&db).await;
            filters(&db, &model, least).await;
            orders(&db, &model).await;
            joins(&db, &model).await;
            loads(&db, &model, least).await;
            lists(&db, least).await;
            deletes(&db, &model, least).await;
        }
    }
}

async fn ids(db: &Db, query: Query<City>) -> Vec<i64> {
    db.list(query.select(city::ID)).await.unwrap()
}

async fn filters(db: &Db, model: &Model, least: i32) {
    let is_large = |size: Option<i32>| size >= Some(least);
    let on_large = |city: &City| model.rivers(city).iter().any(|river| is_large(river.size));
    let large = || river::SIZE.ge(least);
    let near_large = |city: &City| {
        model.country(city).is_some()
            && model.cities().any(|c| c.country == city.country && on_large(c))
    };
    type Model<'a> = &'a dyn Fn(&City) -> bool;
    let cases: [(Condition<City>, Model<'_>); 6] = [
        (RIVERS.any(large()), &on_large),
        (RIVERS.any(Condition::raw("size >= ? AND id > 0", (least,))), &on_large),
        (RIVERS.any(Condition::every_row()), &|city| !model.rivers(city).is_empty()),
        (TWINS.any(city::SIZE.ge(least)), &|city| {
            model.cities().any(|twin| twin.twin_id == Some(city.id) && is_large(twin.size))
        }),
        (city::COUNTRY.has(CITIES.any(RIVERS.any(large()))), &near_large),
        (city::ID.in_query(bank::all().select(bank::CITY_ID).having(count().ge(2))), &|city| {
            model.banks.iter().filter(|bank| !bank.gone && bank.city_id == city.id).count() >= 2
        }),
    ];
    for (condition, test) in cases {
        assert_eq!(ids(db, condition.clone().offset(0)).await, model.ids(test), "{condition:?}");
        let others = model.ids(|city| !test(city));
        assert_eq!(ids(db, condition.clone().not().offset(0)).await, others, "{condition:?}");
    }
    let omitted = RIVERS.any(river::SIZE.eq_some(None::<i32>)).not();
    assert_eq!(ids(db, omitted.offset(0)).await, model.ids(|_| true));

    let sizes: Vec<_> = model.cities().filter_map(|city| city.size).collect();
    let sum = sizes.iter().sum::<i32>();
    let number = sizes.len() as i32;
    let above = city::SIZE.gt(city::all().select(city::SIZE.avg()));
    let expected = model.ids(|city| city.size.is_some_and(|size| size * number > sum));
    assert_eq!(ids(db, above.offset(0)).await, expected);
    let second_and_third = city::all().sort(city::SIZE.asc()).offset(1).limit(2).select(city::ID);
    let found = city::ID.in_query(second_and_third).sort(city::SIZE.asc());
    assert_eq!(ids(db, found).await, model.sorted(|city| city.size)[1..3]);

    let heavy = city::SIZE.sum().ge(5).or(count().eq(1)).and(city::SIZE.avg().lt(3.5));
    let heavy = city::all().select(city::COUNTRY).having(heavy);
    let expected = model.countries.iter().map(|country| country.code.clone()).filter(|code| {
        let cities: Vec<_> = model.cities().filter(|city| city.country == *code).collect();
        let sizes = || cities.iter().filter_map(|city| city.size);
        let sum = sizes().sum::<i32>();
        (sum >= 5 || cities.len() == 1) && 2 * sum < 7 * sizes().count() as i32
    });
    let page = db.page(heavy, 1, 10).await.unwrap();
    let expected: Vec<_> = expected.collect();
    assert_eq!((page.total, page.items), (expected.len() as u64, expected));
}

async fn orders(db: &Db, model: &Model) {
    // The handwritten name would be ambiguous beside a joined table.
    let all = || Filter::<City>::raw("id > 0", ());
    let by_rank = country::RANK.asc().of_parent(city::COUNTRY);
    let rank = |city: &City| model.country(city)?.rank;
    assert_eq!(ids(db, all().sort(by_rank).for_update()).await, model.sorted(rank));
    let by_twin = [by_rank.of_parent(city::TWIN_ID).reverse(), city::SIZE.asc()];
    let expected =
        model.sorted(|city| (Reverse(model.twin(city).and_then(|twin| rank(&twin))), city.size));
    assert_eq!(ids(db, all().sort(by_twin)).await, expected);
    let by_twins = count().asc().of_children(city::TWIN_ID);
    let expected =
        model.sorted(|city| model.cities().filter(|c| c.twin_id == Some(city.id)).count());
    assert_eq!(ids(db, all().sort(by_twins)).await, expected);
    let by_river = river::SIZE.max().asc().of_parent(bank::RIVER_ID).of_children(bank::CITY_ID);
    let expected =
        model.sorted(|city| model.rivers(city).iter().filter_map(|river| river.size).max());
    let page = db.page(all().sort([by_rank, by_river]).select(city::ID), 2, 3).await.unwrap();
    assert_eq!(page.total, expected.len() as u64);
    assert_eq!(ids(db, all().sort(by_river)).await, expected);
}

async fn joins(db: &Db, model: &Model) {
    let query = city::all().join(city::TWIN_ID).then_join(city::COUNTRY).and_join(city::COUNTRY);
    let expected = model.cities().filter_map(|city| {
        let twin = model.twin(city);
        let abroad = twin.as_ref().and_then(|twin| model.country(twin));
        Some((city.clone(), twin, abroad, model.country(city)?))
    });
    assert_eq!(db.list(query.for_update()).await.unwrap(), expected.collect::<Vec<_>>());
}

async fn loads(db: &Db, model: &Model, least: i32) {
    let is_large = |size: Option<i32>| size >= Some(least);
    let relations = (
        parent(city::COUNTRY).with(CITIES.count()),
        parent(city::TWIN_ID).with(RIVERS),
        parent(city::COUNTRY).filter(country::RANK.ge(least)).select(country::CODE),
        RIVERS.sort(river::SIZE.desc()).select(river::ID),
        RIVERS.filter(Condition::raw("size >= ? AND id > 0", (least,))).count(),
        TWINS.filter(city::SIZE.ge(least)).exists(),
    );
    let cities: Vec<_> = model.cities.iter().rev().cloned().collect();
    let expected = cities.iter().filter_map(|city| {
        let country = model.country(city)?;
        let mut rivers = model.rivers(city);
        rivers.sort_by_key(|river| Reverse((river.size, river.id)));
        Some((
            city.clone(),
            (country.clone(), model.ids(|c| c.country == city.country).len() as u64),
            model.twin(city).map(|twin| (twin.clone(), model.rivers(&twin))),
            is_large(country.rank).then_some(country.code),
            rivers.iter().map(|river| river.id).collect::<Vec<_>>(),
            rivers.iter().filter(|river| is_large(river.size)).count() as u64,
            model.cities().any(|twin| twin.twin_id == Some(city.id) && is_large(twin.size)),
        ))
    });
    assert_eq!(db.load(cities.clone(), relations).await.unwrap(), expected.collect::<Vec<_>>());
    let kept = db.load(cities, parent(city::COUNTRY).with_deleted()).await.unwrap();
    assert!(kept.len() == 20 && kept.iter().all(|(city, country)| city.country == country.code));

    let nested = CITIES.with(parent(city::TWIN_ID));
    for (country, cities) in db.load(model.countries.clone(), nested).await.unwrap() {
        let own = model.cities().filter(|city| city.country == country.code);
        assert_eq!(cities, own.map(|city| (city.clone(), model.twin(city))).collect::<Vec<_>>());
    }
}

/// `list_with` must equal `list` and `load`, which the functions above compare with the model.
async fn lists(db: &Db, least: i32) {
    let large = || Condition::<City>::raw("size >= ? AND id > 0", (least,));
    let banks = || children(bank::CITY_ID);
    let relations = || {
        (
            parent(city::COUNTRY).with(CITIES.count()),
            parent(city::TWIN_ID),
            parent(city::TWIN_ID).with_deleted().select(city::SIZE),
            banks().count(),
            banks().filter(bank::RIVER_ID.ge(i64::from(least)).with_deleted()).count(),
            banks().filter(bank::RIVER_ID.has(river::SIZE.ge(least)).not()).exists(),
            banks().filter(bank::CITY_ID.has(city::SIZE.ge(least))).count(),
            RIVERS.select(river::ID),
        )
    };
    let by_rank = country::RANK.asc().of_parent(city::COUNTRY);
    let queries = [
        city::all().offset(0),
        city::SIZE.ge(least).with_deleted().sort(city::SIZE.desc()),
        large().or(RIVERS.any(river::SIZE.ge(least))).sort(city::SIZE.asc()),
        city::all().sort([by_rank, count().desc().of_children(city::TWIN_ID)]),
        city::all().sort([by_rank.reverse(), city::COUNTRY.upper().asc()]),
        city::all().for_update(),
    ];
    for query in queries {
        windows(db, query, relations).await;
    }

    // The key of this table has two columns, and the parent needs a parent of its own.
    let relations = || {
        let city = parent(bank::CITY_ID).with_deleted().with(parent(city::COUNTRY));
        (city, parent(bank::RIVER_ID).select(river::SIZE))
    };
    windows(db, bank::all().sort(bank::RIVER_ID.desc()), relations).await;
}

/// An offset and a limit count only the rows that have their required parents.
async fn windows<L: Load<Row: PartialEq + Debug>>(
    db: &Db,
    query: Query<L::Table>,
    relations: impl Fn() -> L,
) {
    let all = db.load(db.list(query.clone()).await.unwrap(), relations()).await.unwrap();
    assert_eq!(db.list_with(query.clone(), relations()).await.unwrap(), all, "{query:?}");
    for (offset, limit) in [(0, 0), (0, 4), (2, 5)] {
        let part = query.clone().offset(offset).limit(limit);
        let found = db.list_with(part.clone(), relations()).await.unwrap();
        let expected = all.iter().skip(offset as usize).take(limit as usize);
        assert_eq!(found.iter().collect::<Vec<_>>(), expected.collect::<Vec<_>>(), "{part:?}");
    }
}

/// The conditions read the table that is being changed.
async fn deletes(db: &Db, model: &Model, least: i32) {
    let alone = city::COUNTRY.has(CITIES.any(city::SIZE.ge(least + 1))).not();
    let smallest = city::SIZE.eq(city::all().select(city::SIZE.min()));
    let is_twin = city::ID.in_query(city::all().select(city::TWIN_ID));
    let condition = alone.or(smallest).or(is_twin).or(RIVERS.any(river::SIZE.ge(least)).not());
    let doomed = ids(db, condition.clone().offset(0)).await;
    assert_eq!(db.delete_where(condition).await.unwrap(), doomed.len() as u64);
    assert_eq!(ids(db, city::all().offset(0)).await, model.ids(|city| !doomed.contains(&city.id)));
}
