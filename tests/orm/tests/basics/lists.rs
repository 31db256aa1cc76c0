//! Lists, addresses, and the filters on lists and JSON members.

use doudou_db::{Condition, Db, Error};
use doudou_test_support::fails;
use doudou_test_tables::dao::post::{self, DEPTS, DOCUMENT, FLAGS, ID, PRICES, SCORES, VALUE};
use doudou_test_tables::domain::{Dept, Post};
use rust_decimal::Decimal;
use serde_json::json;

on_each!(lists_are_stored_and_searched, members_are_compared);

async fn expect(db: &Db, cases: impl IntoIterator<Item = (Condition<Post>, &'static [i64])>) {
    for (filter, ids) in cases {
        let found = db.list(filter.clone().select(ID)).await.map_err(|error| error.to_string());
        assert_eq!(found.as_deref(), Ok(ids), "{filter:?}");
    }
}

async fn lists_are_stored_and_searched(db: Db) {
    let full = Post {
        id: 1,
        value: ["a", "NULL", "\"{,}\\", "", "é"].map(String::from).into(),
        depts: vec![Dept::Sales, Dept::Support],
        scores: Some(vec![Some(i64::MAX), None, Some(-1)]),
        prices: vec![Decimal::new(-150, 2), Decimal::MAX],
        times: vec!["2026-01-05T09:00:00.000001Z".parse().unwrap()],
        tokens: vec![uuid::Uuid::max()],
        flags: vec![true],
        blobs: vec![vec![0, 255], vec![]],
        address: "2001:db8::1".parse().ok(),
        document: None,
    };
    assert_eq!(db.insert(&full).await.unwrap(), full);
    assert_eq!(db.insert(&Post::default()).await.unwrap(), Post { id: 2, ..Post::default() });
    let other = Post { value: vec!["A".into()], scores: Some(vec![Some(1)]), ..Post::default() };
    db.insert(&other).await.unwrap();
    let cases: [(_, &[i64]); _] = [
        (VALUE.includes("a"), &[1]),
        (VALUE.includes("a").not(), &[2, 3]),
        (VALUE.includes_all(&full.value), &[1]),
        (VALUE.includes_all(["a", "A"]), &[]),
        (VALUE.includes_any(["é", "A"]), &[1, 3]),
        (VALUE.includes_all([""; 0]), &[1, 2, 3]),
        (VALUE.includes_any([""; 0]), &[]),
        (VALUE.eq(&full.value), &[1]),
        (VALUE.ne(Vec::<String>::new()), &[1, 3]),
        (DEPTS.includes_any([Dept::Engineering, Dept::Support]), &[1]),
        (SCORES.includes(-1), &[1]),
        (SCORES.includes(-1).not(), &[3]),
        (PRICES.includes(Decimal::new(-15, 1)), &[1]),
        (FLAGS.includes(true).and(FLAGS.includes(false).not()), &[1]),
        (post::TIMES.includes(full.times[0]), &[1]),
        (post::TOKENS.includes(full.tokens[0]), &[1]),
        (post::BLOBS.includes(&full.blobs[0]), &[1]),
        (post::ADDRESS.is(full.address), &[1]),
    ];
    expect(&db, cases).await;
    fails!(db.list(post::all().sort(VALUE.asc())), Error::Unsupported(_));
    let read = db.query::<Post>("SELECT * FROM post WHERE id = ?", (1,)).await.unwrap();
    assert_eq!(read, [full]);
}

async fn members_are_compared(db: Db) {
    let documents = [
        Some(json!({"a": {"b": [1, 2], "c": "x", "0": true}, "d": null, "e.f g": 1.0})),
        Some(json!({"a": {"b": [1], "c": "X"}, "d": "null"})),
        Some(json!({"a": ["c", {"b": 1}]})),
        None,
    ];
    db.insert_many(&documents.map(|document| Post { document, ..Post::default() })).await.unwrap();
    let cases: [(_, &[i64]); _] = [
        (DOCUMENT.has_member(&["d"]), &[1, 2]),
        (DOCUMENT.has_member(&["a", "c"]).not(), &[3, 4]),
        (DOCUMENT.has_member(&["a", "0"]), &[1]),
        (DOCUMENT.member_eq(&["a", "c"], "x"), &[1]),
        (DOCUMENT.member_eq(&["a", "c"], "x").not(), &[2, 3, 4]),
        (DOCUMENT.member_eq(&["a", "b"], [1]), &[2]),
        (DOCUMENT.member_eq(&["a"], json!({"c": "X", "b": [1]})), &[2]),
        (DOCUMENT.member_eq(&["a", "0"], true), &[1]),
        (DOCUMENT.member_eq(&["d"], ()), &[1]),
        (DOCUMENT.member_eq(&["e.f g"], 1), &[1]),
    ];
    expect(&db, cases).await;
    fails!(db.list(DOCUMENT.member_eq(&["d"], f64::NAN)), Error::Invalid { .. });
}
