//! The stored values.

use chrono::TimeDelta;
use serde_json::json;

use crate::domain::{Book, Sale, Stage};
use crate::svc::Parcel;

pub fn parcel() -> Parcel {
    Parcel { to: "O'Neil \\ \"李\" 🙂".into(), items: vec![3, 1, 2], note: None }
}

pub fn books() -> [Book; 3] {
    let book = |id, title: &str, cents, letters| Book { id, title: title.into(), cents, letters };
    // Each of the two steps has added to the price of the first.
    [book(1, "Emma", 990 + 1 + 10, 4), book(2, "Ulysses", 1290, 7), book(3, "Dune", 500, 99)]
}

pub fn sales() -> [Sale; 3] {
    let sales =
        [(1, Stage::Paid, "100.500"), (2, Stage::OnItsWay, "9.999"), (3, Stage::Draft, "0.001")];
    sales.map(|(id, stage, total)| Sale {
        id,
        book_id: u64::from(id % 2 + 1),
        token: uuid::Uuid::from_u128(u128::from(id) << 100 | 0xabc),
        stage,
        gift: id != 2,
        small: -128,
        large: i64::MIN + i64::from(id),
        ratio: 0.25,
        weight: 0.1 * f64::from(id),
        total: total.parse().unwrap(),
        fee: "12345678.0625".parse().unwrap(),
        grade: 'é',
        buyer: parcel().to,
        note: (id == 2).then(|| "two\nlines".into()),
        scan: vec![0, 255, 39],
        address: if id == 1 { "192.0.2.1" } else { "2001:db8::1" }.parse().unwrap(),
        born: (id == 1).then(|| "1815-12-10".parse().unwrap()),
        opens: "09:15:00.5".parse().unwrap(),
        took: TimeDelta::microseconds(-90_000_000_001),
        made_at: "2020-03-29T02:30:00.000123".parse().unwrap(),
        paid_at: (id == 1).then(|| "2099-12-31T23:59:59.999999Z".parse().unwrap()),
        tags: if id == 3 {
            vec![]
        } else {
            ["a,b", "", "NULL", "{\"é\"}"].map(String::from).into()
        },
        marks: vec![Some(-1), None],
        extra: json!({"n": 1, "tags": ["a", null, 0.5]}),
        deleted_at: (id == 3).then(|| "2020-02-01T10:00:00Z".parse().unwrap()),
    })
}
