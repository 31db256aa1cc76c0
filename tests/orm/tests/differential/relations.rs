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

/// All rows, including the soft-deleted ones. Its methods skip those, as queries do.
struct Model {
    countries: Vec<Country>,
    cities: Vec<City>,
    rivers: Vec<River>,
    /// The links between cities and rivers.
    banks: Vec<Bank>,
}

/// Returns a number from 0 to 4 or, one time in five, `None`.
fn random_size(random: &mut StdRng) -> Option<i32> {
    if random.random_bool(0.8) { Some(random.random_range(0..5)) } else { None }
}

impl Model {
    fn random(random: &mut StdRng) -> Self {
        let mut model = Self { countries: vec![], cities: vec![], rivers: vec![], banks: vec![] };
        for id in 1..=6 {
            let code = format!("c{id}");
            let rank = random_size(random);
            let gone = random.random_bool(0.25);
            model.countries.push(Country { code, rank, gone });

            let size = random_size(random);
            let gone = random.random_bool(0.25);
            model.rivers.push(River { id, size, gone });
        }

        for id in 1..=20 {
            // The sixth country has no cities.
            let country = format!("c{}", random.random_range(1..=5));
            let has_twin = id > 1 && random.random();
            let twin_id = if has_twin { Some(random.random_range(1..id)) } else { None };
            let size = random_size(random);
            let gone = random.random_bool(0.25);
            model.cities.push(City { id, size, country, twin_id, gone });

            for river_id in 1..=6 {
                let gone = random.random_bool(0.25);
                if random.random_bool(0.3) {
                    model.banks.push(Bank { city_id: id, river_id, bridges: 0, gone });
                }
            }
        }
        model
    }

    /// Replaces the rows of the previous seed.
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

    /// Returns the cities that have `city` as their twin.
    fn twins_of(&self, city: &City) -> Vec<&City> {
        self.cities().filter(|other| other.twin_id == Some(city.id)).collect()
    }

    fn rivers(&self, city: &City) -> Vec<River> {
        let is_linked = |river: &River| {
            self.banks
                .iter()
                .any(|bank| !bank.gone && bank.city_id == city.id && bank.river_id == river.id)
        };
        self.rivers.iter().filter(|river| !river.gone && is_linked(river)).cloned().collect()
    }

    /// Returns the ids of the cities that pass `test`, in ascending order.
    fn ids(&self, test: impl Fn(&City) -> bool) -> Vec<i64> {
        self.cities().filter(|city| test(city)).map(|city| city.id).collect()
    }

    /// Returns the ids of the cities, sorted by `key` and then by id.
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
            // Sizes and ranks from this value on count as large.
            let least = random.random_range(1..4);
            model.store(&db).await;

            filters(&db, &model, least).await;
            subqueries(&db, &model).await;
            groups(&db, &model).await;
            orders(&db, &model).await;
            joins(&db, &model).await;
            loads(&db, &model, least).await;
            lists(&db, least).await;
            deletes(&db, &model, least).await;
        }
    }
}

/// Returns the ids of the cities that a query finds.
async fn ids(db: &Db, query: Query<City>) -> Vec<i64> {
    db.list(query.select(city::ID)).await.unwrap()
}

/// Checks conditions on related rows, and their negations.
async fn filters(db: &Db, model: &Model, least: i32) {
    let is_large = |size: Option<i32>| size >= Some(least);
    let is_on_river = |city: &City| !model.rivers(city).is_empty();
    let is_on_large_river =
        |city: &City| model.rivers(city).iter().any(|river| is_large(river.size));
    let is_twin_of_large_city =
        |city: &City| model.twins_of(city).iter().any(|twin| is_large(twin.size));
    let country_has_large_river = |city: &City| {
        model.country(city).is_some()
            && model.cities().any(|other| other.country == city.country && is_on_large_river(other))
    };
    let has_two_banks = |city: &City| {
        model.banks.iter().filter(|bank| !bank.gone && bank.city_id == city.id).count() >= 2
    };

    let large = || river::SIZE.ge(least);
    type Predicate<'a> = &'a dyn Fn(&City) -> bool;
    let cases: [(Condition<City>, Predicate<'_>); 6] = [
        (RIVERS.any(large()), &is_on_large_river),
        (RIVERS.any(Condition::raw("size >= ? AND id > 0", (least,))), &is_on_large_river),
        (RIVERS.any(Condition::every_row()), &is_on_river),
        (TWINS.any(city::SIZE.ge(least)), &is_twin_of_large_city),
        (city::COUNTRY.has(CITIES.any(RIVERS.any(large()))), &country_has_large_river),
        (
            city::ID.in_query(bank::all().select(bank::CITY_ID).having(count().ge(2))),
            &has_two_banks,
        ),
    ];
    for (condition, test) in cases {
        // `offset(0)` only turns the condition into a query.
        assert_eq!(ids(db, condition.clone().offset(0)).await, model.ids(test), "{condition:?}");
        let others = model.ids(|city| !test(city));
        assert_eq!(ids(db, condition.clone().not().offset(0)).await, others, "{condition:?}");
    }

    // An omitted filter stays omitted inside a relation and a negation.
    let omitted = RIVERS.any(river::SIZE.eq_some(None::<i32>)).not();
    assert_eq!(ids(db, omitted.offset(0)).await, model.ids(|_| true));
}

/// Checks a subquery with an aggregate, and one with an offset and a limit.
async fn subqueries(db: &Db, model: &Model) {
    let sizes: Vec<_> = model.cities().filter_map(|city| city.size).collect();
    let sum = sizes.iter().sum::<i32>();
    let number = sizes.len() as i32;
    let above_average = city::SIZE.gt(city::all().select(city::SIZE.avg()));
    // This is `size > sum / number` without rounding.
    let expected = model.ids(|city| city.size.is_some_and(|size| size * number > sum));
    assert_eq!(ids(db, above_average.offset(0)).await, expected);

    let second_and_third = city::all().sort(city::SIZE.asc()).offset(1).limit(2).select(city::ID);
    let query = city::ID.in_query(second_and_third).sort(city::SIZE.asc());
    assert_eq!(ids(db, query).await, model.sorted(|city| city.size)[1..3]);
}

/// Checks a condition on the aggregates of each country's cities.
async fn groups(db: &Db, model: &Model) {
    let having = city::SIZE.sum().ge(5).or(count().eq(1)).and(city::SIZE.avg().lt(3.5));
    let query = city::all().select(city::COUNTRY).having(having);

    let mut expected = Vec::new();
    for country in &model.countries {
        let cities: Vec<_> = model.cities().filter(|city| city.country == country.code).collect();
        let sizes: Vec<_> = cities.iter().filter_map(|city| city.size).collect();
        let sum = sizes.iter().sum::<i32>();
        // This is `sum / sizes.len() < 3.5` without rounding, and false if there are no sizes.
        let has_small_average = 2 * sum < 7 * sizes.len() as i32;
        if (sum >= 5 || cities.len() == 1) && has_small_average {
            expected.push(country.code.clone());
        }
    }

    let page = db.page(query, 1, 10).await.unwrap();
    assert_eq!((page.total, page.items), (expected.len() as u64, expected));
}

/// Checks sorting by the columns of parents, and by aggregates of children.
async fn orders(db: &Db, model: &Model) {
    // The handwritten name would be ambiguous beside a joined table.
    let all = || Filter::<City>::raw("id > 0", ());

    let by_rank = country::RANK.asc().of_parent(city::COUNTRY);
    let rank = |city: &City| model.country(city)?.rank;
    let locked = all().sort(by_rank).for_update().select(city::ID);
    let found = db.transaction(async |db| db.list(locked).await).await;
    assert_eq!(found.unwrap(), model.sorted(rank));

    let by_rank_of_twin = [by_rank.of_parent(city::TWIN_ID).reverse(), city::SIZE.asc()];
    let expected = model.sorted(|city| {
        let rank_of_twin = model.twin(city).and_then(|twin| rank(&twin));
        (Reverse(rank_of_twin), city.size)
    });
    assert_eq!(ids(db, all().sort(by_rank_of_twin)).await, expected);

    let by_number_of_twins = count().asc().of_children(city::TWIN_ID);
    let expected = model.sorted(|city| model.twins_of(city).len());
    assert_eq!(ids(db, all().sort(by_number_of_twins)).await, expected);

    let by_river = river::SIZE.max().asc().of_parent(bank::RIVER_ID).of_children(bank::CITY_ID);
    let expected =
        model.sorted(|city| model.rivers(city).iter().filter_map(|river| river.size).max());
    let page = db.page(all().sort([by_rank, by_river]).select(city::ID), 2, 3).await.unwrap();
    assert_eq!(page.total, expected.len() as u64);
    assert_eq!(ids(db, all().sort(by_river)).await, expected);
}

/// Checks a join of each city with its twin, the twin's country and its own country.
async fn joins(db: &Db, model: &Model) {
    let in_country = city::COUNTRY.has(country::all());
    let query = in_country.join(city::TWIN_ID).then_join(city::COUNTRY).and_join(city::COUNTRY);

    let mut expected = Vec::new();
    for city in model.cities() {
        let Some(country) = model.country(city) else { continue };
        let twin = model.twin(city);
        let country_of_twin = twin.as_ref().and_then(|twin| model.country(twin));
        expected.push((city.clone(), twin, country_of_twin, country));
    }

    let locked = db.transaction(async |db| db.list(query.for_update()).await);
    assert_eq!(locked.await.unwrap(), expected);
}

/// Checks loading the relations of given rows, which include soft-deleted ones.
async fn loads(db: &Db, model: &Model, least: i32) {
    let is_large = |size: Option<i32>| size >= Some(least);
    let relations = (
        parent(city::COUNTRY.or_none()).with(CITIES.count()),
        parent(city::TWIN_ID).with(RIVERS),
        parent(city::COUNTRY).filter(country::RANK.ge(least)).select(country::CODE),
        RIVERS.sort(river::SIZE.desc()).select(river::ID),
        RIVERS.filter(Condition::raw("size >= ? AND id > 0", (least,))).count(),
        TWINS.filter(city::SIZE.ge(least)).exists(),
    );
    let cities: Vec<_> = model.cities.iter().rev().cloned().collect();

    let mut expected = Vec::new();
    for city in &cities {
        let country = model.country(city);
        let cities_in_country = model.ids(|other| other.country == city.country).len() as u64;
        let twin_with_rivers = model.twin(city).map(|twin| (twin.clone(), model.rivers(&twin)));
        let code_if_large =
            country.clone().filter(|country| is_large(country.rank)).map(|country| country.code);

        let mut rivers = model.rivers(city);
        rivers.sort_by_key(|river| Reverse((river.size, river.id)));
        let river_ids: Vec<_> = rivers.iter().map(|river| river.id).collect();
        let large_rivers = rivers.iter().filter(|river| is_large(river.size)).count() as u64;
        let has_large_twin = model.twins_of(city).iter().any(|twin| is_large(twin.size));

        expected.push((
            city.clone(),
            country.map(|country| (country, cities_in_country)),
            twin_with_rivers,
            code_if_large,
            river_ids,
            large_rivers,
            has_large_twin,
        ));
    }
    assert_eq!(db.load(cities.clone(), relations).await.unwrap(), expected);

    let kept = db.load(cities, parent(city::COUNTRY).with_deleted()).await.unwrap();
    assert!(kept.len() == 20 && kept.iter().all(|(city, country)| city.country == country.code));

    let nested = CITIES.with(parent(city::TWIN_ID));
    for (country, loaded) in db.load(model.countries.clone(), nested).await.unwrap() {
        let cities_with_twins: Vec<_> = model
            .cities()
            .filter(|city| city.country == country.code)
            .map(|city| (city.clone(), model.twin(city)))
            .collect();
        assert_eq!(loaded, cities_with_twins);
    }
}

/// `list_with` must equal `list` and `load`, which the functions above compare with the model.
async fn lists(db: &Db, least: i32) {
    let large = || Condition::<City>::raw("size >= ? AND id > 0", (least,));
    let banks = || children(bank::CITY_ID);
    let relations = || {
        (
            parent(city::COUNTRY.or_none()).with(CITIES.count()),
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
    ];
    for query in queries {
        windows(db, query, relations).await;
    }
    let locked = db.transaction(async |db| {
        windows(&db, city::all().for_update(), relations).await;
        Ok::<_, doudou_db::Error>(())
    });
    locked.await.unwrap();

    // The key of this table has two columns, and the parent has a parent of its own.
    let relations = || {
        let city = parent(bank::CITY_ID).with_deleted().with(parent(city::COUNTRY.or_none()));
        (city, parent(bank::RIVER_ID.or_none()).select(river::SIZE))
    };
    windows(db, bank::all().sort(bank::RIVER_ID.desc()), relations).await;
}

/// Compares the whole list, and some parts of it.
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

/// Checks a delete whose conditions read the table that is being changed.
async fn deletes(db: &Db, model: &Model, least: i32) {
    let in_country_of_small_cities = city::COUNTRY.has(CITIES.any(city::SIZE.ge(least + 1))).not();
    let smallest = city::SIZE.eq(city::all().select(city::SIZE.min()));
    let is_twin = city::ID.in_query(city::all().select(city::TWIN_ID));
    let condition = in_country_of_small_cities
        .or(smallest)
        .or(is_twin)
        .or(RIVERS.any(river::SIZE.ge(least)).not());

    let matching = ids(db, condition.clone().offset(0)).await;
    assert_eq!(db.delete_where(condition).await.unwrap(), matching.len() as u64);
    assert_eq!(
        ids(db, city::all().offset(0)).await,
        model.ids(|city| !matching.contains(&city.id))
    );
}
