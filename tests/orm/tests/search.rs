//! Full-text search against a model, and its query plans.
#![allow(clippy::print_stdout, reason = "cargo shows it to those who ask")]

use std::collections::BTreeMap;
use std::time::Instant;

use doudou_db::{Backend, Db, parent};
use doudou_test_support::orm::plan;
use doudou_test_tables::library::Book;
use doudou_test_tables::library_dao::book::search::WORDS;
use doudou_test_tables::library_dao::{TABLES, book, item, shelf};
use rand::prelude::*;

/// Plain words, stop words, short words, and the operators of the databases.
const VOCABULARY: [&str; 13] = [
    "cat",
    "cats",
    "otter",
    "Кошка",
    "école",
    "2024",
    "the",
    "with",
    "go",
    "a",
    "OR",
    "NOT",
    "NEAR",
];

pub(crate) fn setting(name: &str, default: u32) -> u32 {
    std::env::var(name).map_or(default, |value| value.parse().unwrap())
}

/// Runs a test on the library's tables, with the shelves 0 and 1, in each database.
pub(crate) async fn on_all(test: impl AsyncFn(&Db)) {
    let mysql = doudou_test_support::mysql_server::servers().map(|server| &*server.url);
    let postgres = doudou_test_support::production::servers().iter().map(|server| &*server.url);
    for url in ["sqlite::memory:"].into_iter().chain(postgres).chain(mysql) {
        println!("on {url}");
        let db = Db::test_on(url, TABLES).await;
        let shelves = [(0, "lower shelf"), (1, "upper shelf")];
        db.insert_many(shelves.map(|(id, title)| shelf::New { id, title: title.into() }))
            .await
            .unwrap();
        test(&db).await;
    }
}

pub(crate) fn titled(id: i32, title: &str) -> book::New {
    book::New { id, shelf_id: id % 2, title: title.to_owned() }
}

fn words(random: &mut StdRng, most: usize) -> String {
    let count = random.random_range(1..=most);
    (0..count).map(|_| *VOCABULARY.choose(random).unwrap()).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn searches_agree_with_a_model() {
    on_all(async |db| {
        let random = &mut StdRng::seed_from_u64(setting("DOUDOU_SEED", 1).into());
        // The texts of the books that the first branch sees.
        let mut model = BTreeMap::new();
        for id in 0..60 {
            let branch = db.tenant(i32::from(id % 5 > 0));
            // The last word keeps phrases from spanning the two fields.
            let title = words(random, 5) + " end";
            let body = random.random_bool(0.7).then(|| words(random, 9));
            branch
                .insert(titled(id, &title).with([book::BODY.set(words(random, 3))]))
                .await
                .unwrap();
            let punctuated = body.as_ref().map(|body| body.replacen(' ', ",\n", 2));
            branch.patch(id, [book::BODY.set(punctuated)]).await.unwrap();
            match id % 7 {
                0 => branch.delete::<Book>(id).await.unwrap(),
                1 => assert_eq!(
                    branch.purge_where(book::ID.eq(id).and(WORDS.matches("end"))).await.unwrap(),
                    1
                ),
                _ => model.extend(
                    (id % 5 > 0).then(|| (id, format!(" {title} {} ", body.unwrap_or_default()))),
                ),
            }
        }
        let db = db.tenant(1);
        let mut hits = 0;
        for _ in 0..40 * setting("DOUDOU_ROUNDS", 1) {
            let count = random.random_range(1..=3);
            let terms: Vec<_> = (0..count)
                .map(|_| {
                    let most = *[1, 1, 3].choose(random).unwrap();
                    (random.random_bool(0.7), words(random, most))
                })
                .collect();
            let text = &terms
                .iter()
                .map(|(is_wanted, phrase)| {
                    let sign = if *is_wanted { "" } else { "-" };
                    let quote = if phrase.contains(' ') { "\"" } else { "" };
                    let noise = ["", "", "-", "\0", "*", "\"\"", "(", "@", "\\", "&|!"]
                        .choose(random)
                        .unwrap();
                    format!("{sign}{quote}{}{quote} {noise} ", phrase.replace("cat", "CAT"))
                })
                .collect::<String>();
            let is_found = |id: &i32| {
                terms.iter().any(|term| term.0)
                    && terms.iter().all(|(is_wanted, phrase)| {
                        model[id].contains(&format!(" {phrase} ")) == *is_wanted
                    })
            };
            let (expected, others): (Vec<i32>, Vec<i32>) =
                model.keys().copied().partition(is_found);
            hits += expected.len();
            let found = || WORDS.matches(text);
            assert_eq!(db.list(found().select(book::ID)).await.unwrap(), expected, "{text:?}");
            assert_eq!(db.list(found().not().select(book::ID)).await.unwrap(), others, "{text:?}");

            let mut page = db.page_after(found(), None, 7).await.unwrap();
            let mut paged = page.items;
            while let Some(cursor) = page.next {
                page = db.page_after(found(), Some(&cursor), 7).await.unwrap();
                paged.extend(page.items);
            }
            assert!(paged.iter().map(|book| &book.id).eq(&expected), "{text:?}");

            let upper = found().and(book::SHELF_ID.has(shelf::search::TITLE_IDX.matches("upper")));
            let joined = db.list(upper.join(book::SHELF_ID)).await.unwrap();
            assert!(
                joined
                    .iter()
                    .map(|(book, _)| &book.id)
                    .eq(expected.iter().filter(|id| *id % 2 == 1)),
                "{text:?}"
            );

            let best = || found().sort(WORDS.relevance(text).desc());
            let scores = db.list(best().select((book::ID, WORDS.relevance(text)))).await.unwrap();
            assert!(
                scores.len() == expected.len() && scores.is_sorted_by(|one, next| one.1 >= next.1),
                "{text:?}: {scores:?}"
            );
            let first = db.page_after(best(), None, 3).await.unwrap();
            let rest = db.page_after(best(), first.next.as_deref(), 99).await.unwrap().items;
            assert_eq!(rest.len() + first.next.map_or(0, |_| 3), expected.len(), "{text:?}");
            let listed = db.list_with(best().limit(5), parent(book::SHELF_ID)).await.unwrap();
            assert_eq!(listed.len(), expected.len().min(5), "{text:?}");
            assert_eq!(
                db.page(best(), 1, 5).await.unwrap().total,
                expected.len() as u64,
                "{text:?}"
            );
        }
        assert!(hits > 100, "{hits}");
    })
    .await;
}

#[tokio::test]
async fn every_text_is_valid_and_the_best_row_is_first() {
    on_all(async |db| {
        let db = db.tenant(1);
        let odd = [
            "e-mail",
            "ada@example.com",
            "3.14",
            "don't",
            "snake_case",
            "thé",
            "हिन्दी",
            "手机",
            "C++",
            "Vec<walrus> input/output node.js",
            &"x".repeat(99),
        ];
        let titles = ["otter and two cats", "otter otter otter cats", "otter otter and cats"];
        db.insert_many(titles.iter().chain(&odd).zip(0..).map(|(title, id)| titled(id, title)))
            .await
            .unwrap();
        let best = async |text: &str| {
            let query = WORDS.matches(text).sort(WORDS.relevance(text).desc());
            db.count(shelf::search::TITLE_IDX.matches(text)).await.expect(text);
            db.list(query.select(book::ID)).await.expect(text)
        };
        assert_eq!(best("otter").await, [1, 2, 0]);
        assert_eq!(best(&"otter ".repeat(100_000)).await, [1, 2, 0]);
        assert_eq!(best("“otter cats").await, [1]);
        for (text, id) in odd.iter().zip(3..) {
            assert_eq!(best(text).await, [id], "{text}");
        }
        assert_eq!(best("walrus output node").await, [12]);
        let exclusions: String = ('一'..).take(999).map(|letter| format!("-{letter} ")).collect();
        for text in [
            String::new(),
            "y".repeat(1 << 20),
            "a-".repeat(999),
            "abc.".repeat(999),
            format!("q {exclusions}"),
        ] {
            assert_eq!(best(&text).await, [0; 0]);
        }
        let random = &mut StdRng::seed_from_u64(setting("DOUDOU_SEED", 1).into());
        let signs = "\0\n  \"\"'`\\--+*@~<>(){}[]:^&|!?$%_.,😀Ⓐ²𠀀\u{345}";
        let pieces: Vec<_> = signs.split_inclusive(|_| true).chain(VOCABULARY).collect();
        for length in (0..100 * setting("DOUDOU_ROUNDS", 1)).map(|round| round % 12) {
            best(&(0..length).map(|_| *pieces.choose(random).unwrap()).collect::<String>()).await;
        }
        for (text, count) in [(None, 14), (Some(" "), 14), (Some("-"), 0), (Some("two"), 1)] {
            assert_eq!(db.count(WORDS.matches_some(text)).await.unwrap(), count);
        }

        let is_postgres = db.backend() == Backend::Postgres;
        db.insert(
            item::New { id: 1, body: String::new() }
                .with([item::CODE.set("a"), item::STORY.set("running cats")]),
        )
        .await
        .unwrap();
        assert_eq!(
            db.exists(item::search::STORY_IDX.matches("the cat runs")).await.unwrap(),
            is_postgres
        );
        // The whole text would be too much for a `tsvector`, or for MySQL's regular expressions.
        let long = if is_postgres {
            (0..20_000).map(|number| format!("w{number:060} ")).collect()
        } else {
            "a ".repeat(500_000)
        };
        db.patch(0, [book::BODY.set(long)]).await.unwrap();
        assert_eq!(best("two -\"a b\"").await, [0]);
    })
    .await;
}

#[tokio::test]
async fn searches_use_their_index() {
    let rows = setting("DOUDOU_ROWS", 2000).cast_signed();
    on_all(async |db| {
        let db = db.all_tenants();
        // Building the index afterwards is faster.
        let remove = match db.backend() {
            Backend::Sqlite => "DROP TRIGGER `book.doudou_search(title,body)_insert`",
            Backend::Postgres => "DROP INDEX words",
            _ => "DROP INDEX words ON book",
        };
        db.execute(remove, ()).await.unwrap();
        let books = (0..1000).map(|id| titled(id, if id % 10 == 0 { "cats" } else { "dogs" }));
        db.tenant(1).insert_many(books).await.unwrap();
        for start in (1000..rows).step_by(1000) {
            let copy = "INSERT INTO book (id, branch, shelf_id, title) \
                        SELECT id + ?, branch, shelf_id, title FROM book WHERE id BETWEEN 0 AND 999";
            db.execute(copy, (start,)).await.unwrap();
        }
        db.patch(7, [book::TITLE.set("the otter")]).await.unwrap();
        db.sync(TABLES).await.unwrap();
        let signs = match db.backend() {
            Backend::Sqlite => {
                &["VIRTUAL TABLE INDEX 0:M", "SEARCH book", "SEARCH doudou_ranked USING AUTOMATIC"][..]
            }
            Backend::Postgres => &["Bitmap Index Scan on words"][..],
            _ => &["\"access_type\": \"fulltext\""][..],
        };
        for (text, count) in [("the otter -cats", 1), ("ott*", 1), ("cats", 20)] {
            let query = || WORDS.matches(text).sort(WORDS.relevance(text).desc()).limit(20);
            let sql = query().to_sql(db.backend()).unwrap();
            let plan = plan(&db, sql).await;
            assert!(signs.iter().all(|sign| plan.contains(sign)), "{plan}");
            let start = Instant::now();
            assert_eq!(db.tenant(1).list(query()).await.unwrap().len(), count);
            println!("`{text}` among {rows} rows: {:?}", start.elapsed());
        }
    })
    .await;
}
