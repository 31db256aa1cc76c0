//! Relations: the guide, the number of statements, links, and keys that are texts.
//!
//! `differential/relations.rs` compares the queries with a model.

mod guide;
mod key_order;
mod selected;

use doudou_context::recording::Kind;
use doudou_db::{Backend, Condition, Db, Error, Load, Query, Tables, children, count, parent};
use doudou_test_support::fails;
use doudou_test_support::{mysql_server, production};
use doudou_test_tables::places::{Bank, City, Country, River};
use doudou_test_tables::places_dao::{self, bank, city, country};
use doudou_test_tables::{blog as domain, blog_dao as dao};
use futures_util::future::try_join_all;

use self::dao::{article, author, favorite};
use crate::recording::recorded;

const GUIDE: &str = include_str!("../../../../docs/guides/relations.md");

async fn databases(tables: Tables) -> Vec<Db> {
    let mysql = mysql_server::servers().map(|server| &*server.url);
    let postgres = production::servers().iter().map(|server| &*server.url);
    let mut all = Vec::new();
    for url in ["sqlite::memory:"].into_iter().chain(mysql).chain(postgres) {
        all.push(Db::test_on(url, tables).await);
    }
    all
}

#[test]
fn the_code_of_the_guide_is_tested() {
    let blocks = GUIDE.split("```rust,ignore\n").skip(1);
    let shown = blocks.filter_map(|block| block.split("```").next()).collect::<Vec<_>>().join("\n");
    let tested =
        [include_str!("../../../fixtures/tables/src/blog.rs"), include_str!("guide.rs")].join("\n");
    let tested = (tested.replace("doudou_ddl", "doudou_rt").replace("super::", "crate::"))
        .replace("doudou_db::{self as db", "doudou_rt::db::{self")
        .replace("pub(crate) ", "");
    assert_eq!(shown, tested);
}

/// Returns the number of statements so far on the tables of the guide, which one test uses.
fn statements() -> u64 {
    let families = doudou_db::gather();
    let family = families.iter().find(|family| family.name() == "db_statement_seconds").unwrap();
    let tables = ["author", "article", "tag", "article_tag", "favorite"];
    let own = family.get_metric().iter();
    let own =
        own.filter(|metric| metric.get_label().iter().any(|label| tables.contains(&label.value())));
    own.map(|metric| metric.get_histogram().get_sample_count()).sum()
}

#[tokio::test]
async fn the_guide_runs_and_its_statements_do_not_grow_with_the_rows() {
    for db in databases(dao::TABLES).await {
        db.insert_many(["Ada", "Grace"].map(|name| author::New { name: name.into() }))
            .await
            .unwrap();
        let new = |(title, author_id): (&str, i64)| article::New { title: title.into(), author_id };
        db.insert_many([("Notes", 1), ("Engines", 1), ("Compilers", 2)].map(new)).await.unwrap();
        db.insert(favorite::New { article_id: 2, reader_id: 2 }).await.unwrap();
        guide::set_tags(&db, 1, &["math"]).await.unwrap();
        guide::set_tags(&db, 2, &["math", "history", "math"]).await.unwrap();
        // Spawning proves that the futures are `Send`.
        let own = db.clone();
        let lines = tokio::spawn(async move {
            guide::reports(&own).await?;
            guide::set_tags(&own, 3, &[]).await?;
            guide::list(&own, Some("math"), Some(2)).await
        });
        let lines = lines.await.unwrap().unwrap().join("\n");
        assert!(GUIDE.contains(&format!("```text\n{lines}\n```")), "{lines}");

        let mut counts = Vec::new();
        for rows in [20, 200] {
            let names: Vec<_> = (0..rows).map(|number| format!("{rows}-{number}")).collect();
            let authors = names.iter().map(|name| author::New { name: name.clone() });
            let authors = db.upsert_many(authors, author::unique::NAME_IDX).await.unwrap();
            db.delete_where(favorite::ARTICLE_ID.gt(0)).await.unwrap();
            let missing = rows - db.count(article::all()).await.unwrap() as usize;
            db.insert_many(authors[..missing].iter().map(|author| new(("a", author.id))))
                .await
                .unwrap();
            let before = statements();
            guide::set_tags(&db, 3, &names.iter().map(String::as_str).collect::<Vec<_>>())
                .await
                .unwrap();
            let between = statements();
            assert_eq!(guide::list(&db, None, Some(1)).await.unwrap().len(), rows);
            counts.push((between - before, statements() - between));
        }
        assert_eq!(counts, [(8, 3); 2], "{db:?}");
    }
}

const CITY: City = City { id: 0, size: None, country: String::new(), twin_id: None, gone: false };

async fn add_cities(db: &Db, countries: &[&str]) -> Vec<City> {
    db.insert(&Country { code: "de".into(), rank: None, gone: false }).await.unwrap();
    let city = |(id, &code): (i64, &&str)| City { id, country: code.into(), ..CITY };
    let cities: Vec<_> = (1..).zip(countries).map(city).collect();
    db.insert_many(&cities).await.map(|_| cities).unwrap()
}

#[tokio::test]
async fn a_key_may_be_spelled_as_its_collation_allows() {
    for db in databases(places_dao::TABLES).await {
        let spellings =
            if db.backend() == Backend::Postgres { ["de"; 4] } else { ["DE", "de", "De", "DE"] };
        let cities = add_cities(&db, &spellings).await;
        let relation = parent(city::COUNTRY).with_deleted().with(children(city::COUNTRY).count());
        let loaded = db.load(cities, relation).await.unwrap();
        assert!(
            loaded
                .iter()
                .map(|(_, (country, cities))| (&*country.code, *cities))
                .eq([("de", 4); 4])
        );
        let listed = db
            .list_with(
                city::COUNTRY.has(country::all()),
                parent(city::COUNTRY).select(country::CODE),
            )
            .await;
        assert!(listed.unwrap().iter().map(|(_, code)| code).eq(["de"; 4]));
    }
}

/// Returns the number of statements that some work runs.
async fn statements_of(work: impl Future<Output = ()>) -> usize {
    recorded(work).await.spans.iter().filter(|span| span.kind == Kind::Statement).count()
}

#[tokio::test]
async fn a_list_reads_parents_and_indexed_counts_in_its_own_statement() {
    async fn statements<L: Load<Table = City>>(db: &Db, query: Query<City>, relations: L) -> usize {
        statements_of(async { assert_eq!(db.list_with(query, relations).await.unwrap().len(), 2) })
            .await
    }

    for db in databases(places_dao::TABLES).await {
        add_cities(&db, &["de"; 3]).await;
        let two = || city::COUNTRY.has(country::all()).limit(2);
        let home = || parent(city::COUNTRY);
        let banks = || children(bank::CITY_ID);
        let folded = (
            home(),
            home().with_deleted().select(country::RANK),
            banks().count(),
            banks().filter(bank::BRIDGES.gt(1)).exists(),
            banks().filter(bank::BRIDGES.is_in(None::<i32>)).exists(),
        );
        assert_eq!(statements(&db, two(), folded).await, 1);
        let apart = (
            home().filter(country::RANK.is_null()),
            home().select(country::CODE.upper()),
            banks(),
            // No index of the struct starts with this column.
            children(city::TWIN_ID).count(),
        );
        assert_eq!(statements(&db, two(), apart).await, 5);
        let locked = async |db| Ok::<_, Error>(statements(&db, two().for_update(), home()).await);
        assert_eq!(db.transaction(locked).await.unwrap(), 2);
    }
}

#[tokio::test]
async fn a_relation_that_can_match_nothing_takes_no_statement() {
    for db in databases(places_dao::TABLES).await {
        let cities = add_cities(&db, &["de"]).await;
        db.insert(&River { id: 1, size: None, gone: false }).await.unwrap();
        db.insert(&Bank { city_id: 1, river_id: 1, bridges: 2, gone: false }).await.unwrap();
        let none = || bank::RIVER_ID.is_in(None::<i64>);
        let banks = |filter: Condition<Bank>| children(bank::CITY_ID).filter(filter);
        let load_empty = async |db: &Db| {
            let relations = (
                banks(none()),
                banks(none().and(bank::BRIDGES.eq(2))).count(),
                banks(none().or(none())).exists(),
                banks(bank::CITY_ID.has(city::ID.is_in(None::<i64>))).select(bank::BRIDGES.sum()),
                parent(city::COUNTRY).filter(country::CODE.is_in(None::<&str>)),
            );
            let row = db.load_one(cities[0].clone(), relations).await.unwrap();
            assert_eq!(row, (cities[0].clone(), vec![], 0, false, vec![], None));
        };
        assert_eq!(statements_of(load_empty(&db)).await, 0);

        let count = async |filter| db.load_one(cities[0].clone(), banks(filter).count()).await;
        for filter in [none().not(), none().or(bank::BRIDGES.eq(2))] {
            assert_eq!(count(filter).await.unwrap().1, 1);
        }
        assert!(count(none().and(Condition::raw("no_such_column = 1", ()))).await.is_err());
        let unsound = banks(none()).sort(bank::BRIDGES.sum().asc());
        fails!(db.load(cities.clone(), unsound), Error::Unsupported(_), "without groups");

        let in_transaction = db.transaction(async |inner| {
            assert!(statements_of(load_empty(&inner)).await >= 5);
            fails!(count(none()), Error::Outside);
            Ok::<_, Error>(())
        });
        in_transaction.await.unwrap();
        db.close().await;
        fails!(count(none()), Error::Connection(_));
    }
}

#[tokio::test]
async fn links_are_replaced_and_those_that_stay_are_untouched() {
    for db in databases(places_dao::TABLES).await {
        add_cities(&db, &["de"; 2]).await;
        db.insert_many(&[1, 2, 3, 4].map(|id| River { id, size: None, gone: false }))
            .await
            .unwrap();
        let set = |city: i64, ids: &[i64]| db.set_links(bank::CITY_ID, city, bank::RIVER_ID, ids);
        let links = async || {
            db.list(bank::CITY_ID.eq(1).select((bank::RIVER_ID, bank::BRIDGES))).await.unwrap()
        };
        try_join_all([set(1, &[1, 2]), set(2, &[1])]).await.unwrap();
        db.patch::<Bank>((1, 2), bank::BRIDGES.set(7)).await.unwrap();
        set(1, &[3, 2, 3]).await.unwrap();
        assert_eq!(links().await, [(2, 7), (3, 0)]);
        fails!(set(1, &[1, 9]), Error::ForeignKey { .. });
        fails!(set(9, &[]), Error::NotFound { table: "city", .. });
        assert_eq!(links().await, [(2, 7), (3, 0)]);
        try_join_all([set(1, &[1]), set(1, &[4]), set(1, &[1])]).await.unwrap();
        assert_eq!(links().await.len(), 1);
        set(1, &[]).await.unwrap();
        assert_eq!(db.list(bank::all().select(bank::CITY_ID)).await.unwrap(), [2]);
        let loose = db.set_links(city::COUNTRY, "de", city::TWIN_ID, [1]);
        fails!(loose, Error::Unsupported(_), "unique(columns(country, twin_id))");
    }
}

#[tokio::test]
async fn queries_that_cannot_run_say_why() {
    let db = Db::test_on("sqlite::memory:", places_dao::TABLES).await;
    let city = add_cities(&db, &["de"]).await.remove(0);
    let by_twin = city::SIZE.asc().of_parent(city::TWIN_ID);
    let far = [(); 3].iter().fold(by_twin, |order, ()| order.of_parent(city::TWIN_ID));
    let all = city::all;
    let locked = city::all().for_update().select(city::ID);
    fails!(db.list(all().sort(far)), Error::Unsupported(_), "at most 3");
    fails!(db.page_after(all().sort(by_twin), None, 1), Error::Unsupported(_), "use `page`");
    let by_child = city::SIZE.asc().of_children(city::TWIN_ID);
    fails!(db.list(all().sort(by_child)), Error::Unsupported(_), "needs an aggregate");
    fails!(db.list(all().sort(by_twin).select(count())), Error::Unsupported(_), "with groups");
    fails!(db.list(all().limit(1).distinct()), Error::Unsupported(_), "need `select`");
    fails!(db.list(city::ID.in_query(locked)), Error::Unsupported(_), "cannot lock");
    fails!(db.load_one(city.clone(), parent(city::COUNTRY)), Error::Unsupported(_), "or_none()");
    let orphan = City { country: "xx".into(), ..city };
    let home = parent(city::COUNTRY).with_deleted();
    fails!(db.load_one(orphan, home), Error::NotFound { table: "city", .. });
}

#[tokio::test]
async fn sums_of_decimals_compare_as_numbers() {
    use crate::dao::sale::{self, PAID, PRICE};
    for db in databases(crate::dao::TABLES).await {
        let at = chrono::DateTime::from_timestamp(1 << 30, 0).unwrap();
        let token = uuid::Uuid::nil();
        let sale = |(paid, price): (bool, u8)| sale::New { at, price: price.into(), token, paid };
        db.insert_many([(false, 4), (false, 6), (true, 9)].map(sale)).await.unwrap();
        let sorted = sale::all().sort(PRICE.sum().asc()).select(PAID).distinct();
        assert_eq!(db.list(sorted.clone()).await.unwrap(), [true, false]);
        let large = sorted.having(PRICE.sum().gt("9.5".parse::<rust_decimal::Decimal>().unwrap()));
        assert_eq!(db.list(large).await.unwrap(), [false]);
    }
}
