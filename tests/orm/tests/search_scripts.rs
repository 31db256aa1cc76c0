//! Search in Chinese, Japanese and mixed texts, and in long ones.

use doudou_db::{Backend, Db};
use doudou_test_support::needs;
use doudou_test_support::orm::plan;
use doudou_test_tables::library_dao::book::search::WORDS;
use doudou_test_tables::library_dao::item::search::STORY_IDX;
use doudou_test_tables::library_dao::memo::search::GRAMS;
use doudou_test_tables::library_dao::{TABLES, book, item, memo};
use rand::prelude::*;

use crate::search::{on_all, setting, titled};

const VOCABULARY: &str = "微服务 服务 框架 猫 一只猫 虚拟机 的 𠮷野家 東京 すし ずし スシ 人々 한국어 ภาษา \
                          Rust rust Java AI iPad a the call small calls cal 2024 v2 école ecole \
                          ÉCOLE Кошка हिन्दी internationalization internationalisation";
const GAPS: [&str; 10] = ["", "", " ", " ", " ", "，", "。\n", "-", "_", "🦦"];

fn text(random: &mut StdRng, most: usize) -> String {
    let words: Vec<_> = VOCABULARY.split(' ').collect();
    let count = random.random_range(1..=most);
    (0..count)
        .flat_map(|_| [&words[..], &GAPS].map(|choices| *choices.choose(random).unwrap()))
        .collect()
}

fn is_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || ('À'..='ॿ').contains(&letter)
}

/// Puts a space around each word of letters, and one in place of all other gaps.
fn spaced(text: &str) -> String {
    let mut spaced = String::from(" ");
    for letter in text.to_lowercase().chars().chain([' ']) {
        let is_gap = GAPS.iter().any(|gap| gap.contains(letter));
        if !spaced.ends_with(' ') && (is_gap || spaced.ends_with(is_letter) != is_letter(letter)) {
            spaced.push(' ');
        }
        spaced.extend((!is_gap).then_some(letter));
    }
    spaced
}

/// The model: whether a [`spaced`] text has a phrase.
fn has(text: &str, phrase: &str, is_prefix: bool) -> bool {
    let phrase = spaced(phrase);
    let phrase = phrase.trim();
    let start = if phrase.starts_with(is_letter) { " " } else { "" };
    let end = if phrase.ends_with(is_letter) && !is_prefix { " " } else { "" };
    text.contains(&[start, phrase, end].concat())
}

async fn add(db: &Db, id: i32, title: &str, body: Option<&str>) {
    let memo = memo::New { id, title: title.into() };
    db.insert(memo.with([memo::BODY.set(body.map(str::to_owned))])).await.unwrap();
}

async fn find(db: &Db, text: &str) -> Vec<i32> {
    db.list(GRAMS.matches(text).select(memo::ID)).await.expect(text)
}

#[tokio::test]
async fn mixed_texts_agree_with_a_model() {
    on_all(async |db| {
        let random = &mut StdRng::seed_from_u64(setting("DOUDOU_SEED", 1).into());
        let mut rows = Vec::new();
        for id in 0..50 {
            let title = text(random, 4);
            let body = match id {
                0 => Some(text(random, 9).repeat(1500) + &text(random, 20)),
                _ => random.random_bool(0.7).then(|| text(random, 12)),
            };
            add(db, id, &title, Some("replaced")).await;
            db.patch(id, [memo::BODY.set(body.clone())]).await.unwrap();
            rows.push([title, body.unwrap_or_default()]);
        }
        let model: Vec<_> =
            rows.iter().map(|row| spaced(&row[0]) + "|" + &spaced(&row[1])).collect();
        let mut hits = 0;
        for round in 0..100 * setting("DOUDOU_ROUNDS", 1) {
            let mut terms = Vec::new();
            for at in 0..*[1, 1, 2, 3].choose(random).unwrap() {
                // Any part of a stored text, or else whole words.
                let source: Vec<_> =
                    rows.choose(random).unwrap().concat().chars().rev().take(60).collect();
                let part = source.iter().rev().skip(random.random_range(0..source.len()));
                let phrase = if random.random_bool(0.5) {
                    part.take(random.random_range(1..=8)).collect()
                } else {
                    text(random, 2)
                };
                let phrase =
                    phrase.trim_matches(|character: char| !character.is_alphanumeric()).to_owned();
                terms.push((phrase, at == 0 || random.random_bool(0.5), random.random_bool(0.3)));
            }
            terms.retain(|term| !term.0.is_empty());
            let query = &terms
                .iter()
                .map(|(phrase, is_wanted, is_prefix)| {
                    let phrase =
                        if round % 3 == 0 { phrase.to_uppercase() } else { phrase.clone() };
                    let sign = if *is_wanted { "" } else { "-" };
                    format!("{sign}\"{phrase}{}\" ", if *is_prefix { "*" } else { "" })
                })
                .collect::<String>();
            let (expected, others): (Vec<i32>, Vec<i32>) = (0..50).partition(|id| {
                let text = &model[*id as usize];
                terms.iter().any(|term| term.1)
                    && terms.iter().all(|term| has(text, &term.0, term.2) == term.1)
            });
            hits += expected.len();
            assert_eq!(find(db, query).await, expected, "{query}");
            if round % 10 == 0 {
                let rest = db.list(GRAMS.matches(query).not().select(memo::ID)).await;
                assert_eq!(rest.unwrap(), others, "{query}");
                let best = GRAMS.matches(query).sort(GRAMS.relevance(query).desc());
                assert_eq!(db.page(best, 1, 3).await.unwrap().total, expected.len() as u64);
            }
        }
        assert!(hits > 100, "{hits}");
    })
    .await;
}

#[tokio::test]
async fn words_are_found_within_chinese_and_by_their_prefix() {
    let titles = [
        "学习 Java 虚拟机",
        "AI 应用",
        "我家有一只猫",
        "新款 iPad 发布",
        "call me",
        "a small book on the calendar",
        "用Rust编写微服务框架 second edition",
        "框架，框架",
    ];
    let cases: [(&str, &[i32]); 15] = [
        ("Java", &[0]),
        ("Java 虚拟机", &[0]),
        ("AI", &[1]),
        ("猫", &[2]),
        ("iPad", &[3]),
        ("call", &[4]),
        ("cal*", &[4, 5]),
        ("cal", &[]),
        ("th*", &[5]),
        ("ca* -cale*", &[4]),
        ("\"the cal\"*", &[5]),
        ("\"me cal*\"", &[]),
        ("微服务 rust", &[6]),
        ("框架 -微服务", &[7]),
        ("架框", &[]),
    ];
    on_all(async |db| {
        let db = &db.all_tenants();
        for (title, id) in titles.iter().zip(0..) {
            add(db, id, title, None).await;
            db.tenant(1).insert(titled(id, title)).await.unwrap();
        }
        for (text, expected) in cases {
            assert_eq!(find(db, text).await, expected, "{text}");
            let plain = db.list(WORDS.matches(text).select(book::ID)).await.expect(text);
            assert_eq!(plain, expected, "{text} without a parser");
        }
        assert_eq!(find(db, "Rust").await, [6]);
        let best = GRAMS.matches("框架").sort(GRAMS.relevance("框架").desc());
        assert_eq!(db.list(best.select(memo::ID)).await.unwrap(), [7, 6]);
        assert_eq!(db.purge_where(GRAMS.matches("框架")).await.unwrap(), 2);
        let random = &mut StdRng::seed_from_u64(setting("DOUDOU_SEED", 1).into());
        let signs: Vec<_> =
            "\0 \"'\\-+**([{^$.|?&!:%_aİß猫ー𠀀😀²\u{345}\u{ffff}\u{e000}".chars().collect();
        for length in (0..60).map(|round| round % 9).chain([300]) {
            let text: String = (0..length).map(|_| *signs.choose(random).unwrap()).collect();
            find(db, &text).await;
            db.count(WORDS.matches(&text)).await.expect(&text);
        }
        assert_eq!(find(db, &"猫 a*".repeat(99)).await, [0; 0]);
        assert_eq!(find(db, &"a猫".repeat(999)).await, [0; 0]);

        let log = crate::warnings::logged_at(tracing::Level::WARN, async {
            db.count(item::search::BODY_IDX.matches("猫")).await
        });
        // It is logged once, and SQLite comes first.
        assert_eq!(log.await.contains("parser = \"ngram\""), db.backend() == Backend::Sqlite);
    })
    .await;
}

#[tokio::test]
async fn words_of_any_script_find_themselves() {
    let words = "അവൻ မြန်မာ ကျောင်း 元素鿫 䶶䶷 οδός שלום كتاب कमल กรม ゔぁヺ Їжак";
    on_all(async |db| {
        for (word, id) in words.split(' ').zip(0..) {
            add(db, id, word, None).await;
            assert_eq!(find(db, word).await, [id], "{word}");
        }
        let db = &db.tenant(1);
        db.insert(titled(1, "İstanbul Boğazı")).await.unwrap();
        for (text, count) in [("\"istanbul boğazı\"", 1), ("boğazı -istanbul", 0)] {
            assert_eq!(db.count(WORDS.matches(text)).await.unwrap(), count, "{text}");
        }
    })
    .await;
}

#[tokio::test]
async fn a_text_whose_words_exceed_the_packet_size_is_found_on_mariadb() {
    needs!(MariaDb);
    let db = &Db::test_on(&doudou_test_support::mysql_server::mariadb().url, TABLES).await;
    let size = db.query::<u64>("SELECT @@max_allowed_packet", ()).await.unwrap()[0] as usize;
    // The hidden column must also accept a padded source.
    db.execute("ALTER TABLE memo MODIFY title char(8) NOT NULL", ()).await.unwrap();
    add(db, 1, "long", Some(&("微服务框架".repeat(size / 35) + "猫"))).await;
    add(db, 2, "狗", None).await;
    assert_eq!([find(db, "猫 long").await, find(db, "狗").await], [[1], [2]]);
}

#[tokio::test]
async fn long_texts_are_searched_to_their_end() {
    let end = " sea urchin swims 微服务 zebra";
    let bodies = [
        // More positions of one word than a `tsvector` keeps, and more than it numbers.
        "sea cats ".repeat(300) + end,
        "ox ".repeat(17_000) + "urchin sea" + end,
        // More than 1 MB of different words, and one word of more than 2 kB.
        (0..18_000).map(|number| format!("w{number:060} ")).collect::<String>() + end,
        "z".repeat(3000) + end,
        "sea cats ".repeat(12_000) + "urchin",
    ];
    let cases: [(&str, &[i32]); 6] = [
        ("\"sea urchin\"", &[0, 1, 2, 3]),
        ("zebra", &[0, 1, 2, 3]),
        ("\"urchin swim\"* sea", &[0, 1, 2, 3]),
        ("urchin -zebra", &[4]),
        ("sea -\"urchin swims\"", &[4]),
        ("\"swims urchin\"", &[]),
    ];
    on_all(async |db| {
        let db = &db.all_tenants();
        let has_stems = db.backend() == Backend::Postgres;
        for (body, id) in bodies.iter().zip(0..) {
            add(db, id, "", Some(body)).await;
            db.tenant(1).insert(titled(id, "").with([book::BODY.set(&**body)])).await.unwrap();
            if has_stems {
                let sql = "INSERT INTO item (id, body, story) VALUES (?, '', ?)";
                db.execute(sql, (id, &**body)).await.unwrap();
            }
        }
        for (text, expected) in cases {
            assert_eq!(find(db, text).await, expected, "{text}");
            let plain = db.list(WORDS.matches(text).select(book::ID)).await.expect(text);
            assert_eq!(plain, expected, "{text} without a parser");
            if has_stems {
                let stems = db.list(STORY_IDX.matches(text).select(item::ID)).await.expect(text);
                assert_eq!(stems, expected, "{text} with a language");
            }
        }
        assert_eq!(find(db, "服务").await, [0, 1, 2, 3]);
    })
    .await;
}

#[tokio::test]
async fn mixed_searches_use_their_index() {
    let rows = setting("DOUDOU_ROWS", 2000).cast_signed();
    on_all(async |db| {
        let memos = (0..rows).map(|id| memo::New { id, title: format!("第{id}条新闻 news") });
        db.insert_many(memos).await.unwrap();
        add(db, -1, "用Rust编写微服务框架的猫 calls", None).await;
        let sign = match db.backend() {
            Backend::Sqlite => "SEARCH memo USING",
            Backend::Postgres => {
                db.execute("VACUUM ANALYZE memo", ()).await.unwrap();
                "Bitmap Index Scan on grams"
            }
            _ => {
                // Just after a bulk insert, MariaDB's index can miss a committed row for a moment.
                // A rebuild leaves no entries for InnoDB to write in the background.
                db.execute("ALTER TABLE memo FORCE", ()).await.unwrap();
                "\"access_type\": \"fulltext\""
            }
        };
        for text in ["微服务", "框架", "猫", "Rust", "rus*", "\"Rust编写\" -新闻"] {
            assert_eq!(find(db, text).await, [-1], "{text}");
            let version = || db.query::<String>("SELECT version()", ());
            let is_mariadb =
                db.backend() == Backend::MySql && version().await.unwrap()[0].contains("Maria");
            let plan = if is_mariadb {
                // `to_sql` writes for MySQL, so the server's counters are read instead.
                assert!(rows_read(db, text).await < 20, "{text}");
                continue;
            } else {
                plan(db, GRAMS.matches(text).to_sql(db.backend()).unwrap()).await
            };
            // MySQL's parser has no term for one character.
            let is_indexed = db.backend() != Backend::MySql || text != "猫";
            assert_eq!(plan.contains(sign), is_indexed, "{text}: {plan}");
        }
    })
    .await;
}

/// Returns the number of rows that MariaDB reads for a search.
async fn rows_read(db: &Db, text: &str) -> u64 {
    let sql = "SELECT CAST(variable_value AS unsigned) FROM information_schema.session_status \
               WHERE variable_name = 'ROWS_READ'";
    let count = db.transaction(async |db| -> doudou_db::Result<u64> {
        let before = db.query::<u64>(sql, ()).await?[0];
        find(&db, text).await;
        Ok(db.query::<u64>(sql, ()).await?[0] - before)
    });
    count.await.unwrap()
}
