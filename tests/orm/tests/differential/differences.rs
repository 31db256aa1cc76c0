//! The ways in which the databases may differ. The manual lists each, and each is observed here.

use std::collections::BTreeSet;

use bigdecimal::BigDecimal;
use chrono::Datelike as _;
use doudou_db::{Backend, Bound, Db, Error};
use doudou_test_tables::dao::{self, post, sample, team, user};
use doudou_test_tables::domain::{Post, Reading, Sample};

use super::Subject;
use super::fields::Class;
use super::table::Pair;
use crate::named;

/// The titles of the differences that were observed.
pub(super) type Seen = BTreeSet<&'static str>;

/// Returns whether a pair is one of those that show the differences.
pub(super) fn is_witness(pair: &Pair) -> bool {
    let field = pair.field.name.rsplit("::").next().unwrap();
    matches!(
        (field, pair.ty),
        ("u8", "year")
            | ("i64" | "Vec<u8>", "binary(16)")
            | ("u64", "bigint unsigned" | "text")
            | ("f64", "float")
            | ("TimeDelta", "time(0)")
            | ("NaiveDateTime", "timestamp(3)")
            | ("String", "char(32)" | "datetime(0)" | "json")
    )
}

/// Returns the difference that lets databases store a value differently.
pub(super) fn of_storing(pair: &Pair, value: &Bound) -> Option<&'static str> {
    let is_text = pair.field.class == Class::Text || pair.field.class == Class::Member;
    let year = match value {
        Bound::Date(date) => date.year(),
        Bound::DateTime(time) | Bound::Timestamp(time) => time.year(),
        _ => 2000,
    };
    let has_nul = match value {
        Bound::Text(text) => text.contains('\0'),
        Bound::Bytes(bytes) => bytes.contains(&0),
        _ => false,
    };
    Some(match value {
        _ if has_nul && pair.is_on("char varchar text json") => "NUL in text",
        _ if pair.is_on("bit year set") => "`bit`, `year`, `set`",
        Bound::Integer(number) if *number > i64::MAX.into() => "`u64`",
        _ if pair.is_on("timestamp") && !(1970..2038).contains(&year) => "`timestamp`",
        Bound::Time(micros) if pair.is_on("time") && *micros > 839 * 3_600_000_000 => "`time`",
        _ if pair.is_on("time") && !matches!(value, Bound::Time(_)) => "`time`",
        _ if pair.is_on("json") && pair.field.class != Class::Json => "`json`",
        _ if pair.is_on("float") => "`float`",
        _ if pair.is_on("binary") => "`binary(n)`",
        Bound::Text(text) if pair.is_on("char") && text.ends_with(' ') => "Trailing spaces",
        _ if is_text && pair.is_on("date datetime timestamp") => "Text in a date column",
        _ => return None,
    })
}

/// Returns whether a value that all databases store alike also compares alike.
pub(super) fn compares_alike(pair: &Pair, value: &Bound) -> bool {
    // A collation that ignores trailing spaces sorts a text as if it ended with some.
    match value {
        Bound::Text(text) => text.len() < 2 || !text.ends_with(' '),
        Bound::Bytes(bytes) => !bytes.ends_with(b"\0") || !pair.is_on("char varchar text"),
        _ => true,
    }
}

/// Returns whether a database may refuse to add numbers of this size.
pub(super) fn of_adding(db: &Db, pair: &Pair, size: &BigDecimal) -> bool {
    let scale =
        if pair.is_on("decimal") { pair.ty[..pair.ty.len() - 1].rsplit(',').next() } else { None };
    let units = size * BigDecimal::new(1.into(), -scale.map_or(0, |scale| scale.parse().unwrap()));
    let is_text = pair.is_on("char varchar text binary varbinary blob enum set json");
    db.backend() == Backend::Sqlite
        && (units > i64::MAX || is_text && pair.field.name.ends_with("Decimal"))
}

/// Returns whether a database refuses to increase any number in a column.
pub(super) fn of_increasing(db: &Db, pair: &Pair) -> bool {
    db.backend() == Backend::MySql && pair.is_on("binary set")
}

/// Returns whether the result of adding may fit the column on only some databases.
pub(super) fn of_range(pair: &Pair) -> bool {
    pair.is_on("binary bit year float")
}

/// Returns what a database does in each case that the random operations avoid.
async fn observe(db: &Db) -> Vec<(&'static str, String)> {
    db.sync(dao::TABLES).await.unwrap();
    db.insert(team::New { name: "résumé".into() }).await.unwrap();
    let user = db.insert(named("É")).await.unwrap();
    let large = Sample { huge: "1e20".parse().unwrap(), ..Sample::default() };
    db.insert(&large).await.unwrap();
    db.update(&user).await.unwrap();
    let unkeyed = db.insert(dao::log::New {}).await.map(drop);
    let fine = Reading { at: Default::default(), amount: "0.125".parse().unwrap(), level: 0.0 };
    let at = |address: &str| Post { address: address.parse().ok(), ..Post::default() };
    db.insert_many(&["9.0.0.1", "10.0.0.1"].map(at)).await.unwrap();
    let by_address = post::all().sort(post::ADDRESS.asc()).select(post::ID);
    let is_ok = |result: Result<(), Error>| result.is_ok().to_string();
    vec![
        (
            "Equality and order of text",
            db.exists(team::NAME.eq("RESUME")).await.unwrap().to_string(),
        ),
        ("Trailing spaces", db.exists(user::NAME.eq("É ")).await.unwrap().to_string()),
        (
            "Ignoring case, `lower`, `upper`",
            db.exists(user::NAME.contains("é")).await.unwrap().to_string(),
        ),
        (
            "`sum`, `increase`",
            is_ok(db.find(sample::all().select(sample::HUGE.sum())).await.map(drop)),
        ),
        ("`on_update`", db.exists(user::UPDATED_AT.is_null()).await.unwrap().to_string()),
        ("Length of a list", is_ok(db.count(user::ID.is_in(0..40_000_u64)).await.map(drop))),
        ("`insert` without a key", is_ok(unkeyed)),
        ("Default sizes", db.insert(&fine).await.unwrap().amount.to_string()),
        ("Order of addresses", format!("{:?}", db.list(by_address).await.unwrap())),
    ]
}

/// Checks that the documentation of `Backend` lists exactly the differences that were observed.
pub(super) async fn check(subjects: &[Subject], mut seen: Seen) {
    let on_sqlite = observe(&subjects[0].db).await;
    for Subject { db, .. } in &subjects[1..] {
        let others = observe(db).await.into_iter().zip(&on_sqlite);
        seen.extend(others.filter(|(own, other)| own != *other).map(|(own, _)| own.0));
    }
    let manual = include_str!("../../../../doudou-rt/db/src/backend/differences.md");
    let section = manual.split("# Differences\n").nth(1).unwrap().split("\n# ").next().unwrap();
    let titles = section.lines().filter_map(|line| line.strip_prefix("| ")?.split(" | ").next());
    let mut listed: Seen = titles.skip(1).collect();
    // In these, the server acts as SQLite does on the columns that are tried.
    let alike: &[_] = match subjects[1].name.split('-').next().unwrap() {
        "postgres" => &[
            "Equality and order of text",
            "Ignoring case, `lower`, `upper`",
            "`insert` without a key",
            "`json`",
            "`on_update`",
            "`timestamp`",
        ],
        "mariadb" => &[
            "`insert` without a key",
            "`json`",
            "Default sizes",
            "NUL in text",
            "Order of addresses",
        ],
        _ => &["Default sizes", "NUL in text", "Order of addresses"],
    };
    assert!(alike.iter().all(|title| listed.remove(title)));
    assert_eq!(listed, seen);
}
