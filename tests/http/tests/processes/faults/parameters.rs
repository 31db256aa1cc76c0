//! Parameters in a wrong encoding or format.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use doudou_rt::codec::{self, Place, Rejection};
use doudou_test_support::wire::Wire;
use futures_util::FutureExt;
use http_body_util::BodyExt;
use serde::de::DeserializeOwned;

use crate::faults::process::Target;
use crate::faults::requests::request;

fn detail<T: Debug>(result: Result<T, Rejection>) -> String {
    let body = result.unwrap_err().into_response().into_body().collect().now_or_never();
    let bytes = body.unwrap().unwrap().to_bytes();
    serde_json::from_slice::<doudou_rt::Problem>(&bytes).unwrap().detail.unwrap()
}

#[test]
fn latin1_is_a_400_unless_the_parameter_is_unknown() {
    let target = Target::start(&[]);
    let mut wire = Wire::connect(&target.address);
    let mut ask = |line, body| {
        wire.try_ask(request(line, "application/x-www-form-urlencoded", body)).unwrap()
    };
    for (line, body, subject) in [
        ("PATCH /goods/7?name=M%FCller", &b""[..], "query parameter `name`"),
        ("PATCH /goods/7", b"name=Herr+M%FCller", "form field `name`"),
        ("PATCH /goods/7", b"name=M\xfcller", "form field `name`"),
        ("GET /goods/by-ids?ids=1&ids=%FC", b"", "query parameter `ids`"),
    ] {
        let answer = ask(line, body);
        answer.assert_problem(400);
        assert!(answer.text().contains(&format!("{subject}: the value isn't UTF-8")), "{answer:?}");
    }
    for line in ["GET /goods?utm=%FC&%FC=1", "GET /goods/by-ids?ids=1&utm=%FC&%FC=1"] {
        assert_eq!(ask(line, b"").status, 200, "{line}");
    }
}

#[test]
fn latin1_in_a_query_struct_is_a_400_and_a_real_replacement_character_is_not() {
    let single = codec::query::<BTreeMap<String, String>>;
    let list = codec::query::<BTreeMap<String, Vec<String>>>;
    for query in [Some("a=%FC"), Some("a=%FC&a=b"), Some("%FC=a")] {
        assert!(detail(single(query)).ends_with("isn't UTF-8"));
        assert!(detail(list(query)).ends_with("isn't UTF-8"));
    }
    assert_eq!(single(Some("a=%EF%BF%BD+%2B")).unwrap()["a"], "\u{fffd} +");
}

#[test]
fn a_malformed_value_is_shown_with_a_valid_example() {
    fn check<T: DeserializeOwned + Debug>() {
        for detail in [
            detail(codec::path::<T>("a", "x%20y")),
            detail(codec::required::<T>(Place::Query, "a", Some("x y".into()))),
            detail(codec::query::<BTreeMap<String, Vec<T>>>(Some("a=x+y"))),
            detail(codec::from_json::<Option<T>>(b"\"x y\"")),
        ] {
            assert!(detail.contains("`x y` isn't a") && !detail.contains("%2B"), "{detail}");
            codec::path::<T>("a", detail.rsplit('`').nth(1).unwrap()).unwrap();
        }
    }
    check::<DateTime<Utc>>();
    check::<DateTime<FixedOffset>>();
    check::<NaiveDateTime>();
    check::<NaiveDate>();
    check::<NaiveTime>();
    check::<uuid::Uuid>();
    check::<url::Url>();
    check::<IpAddr>();
    check::<Ipv4Addr>();
    check::<Ipv6Addr>();
}

#[test]
fn an_unescaped_plus_gets_a_hint() {
    let read = |place| {
        detail(codec::required::<DateTime<Utc>>(
            place,
            "since",
            Some("2026-01-01T00:00:00 02:00".into()),
        ))
    };
    let expected = "query parameter `since`: `2026-01-01T00:00:00 02:00` isn't a date and time like \
                    `2026-01-01T00:00:00Z`; a `+` in a query is a space, write `%2B`";
    assert_eq!(read(Place::Query), expected);
    assert!(read(Place::Form).contains("a `+` in a form") && !read(Place::Header).contains("%2B"));
    let query = Some("since=2026-01-01T00:00:00+02:00&until=2027-01-01T00:00:00+02:00");
    assert_eq!(detail(codec::query::<BTreeMap<String, DateTime<Utc>>>(query)), expected);
}
