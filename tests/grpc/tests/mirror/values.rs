//! A value means the same on every protocol.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use doudou_rt::Server;
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{Call, PROTOCOLS, Protocol, SERVICE, Site, json_of, method, mirror, parse};
use crate::encoding::seeds;
use crate::samples::{
    Make, Sample, absent, bits, both, choices, collections, digits, double, float, formats, list,
    map, object, option, pick, point, same, scalars, text, uint,
};

const ADMIN: (&str, &str) = ("authorization", "Bearer admin");

fn rank(rng: &mut StdRng) -> Sample {
    let (number, name) = pick(rng, &[(300, "HIGH"), (0, "EVEN"), (-2, "BELOW"), (1, "ONE")]);
    // A caller may send the declared number.
    both(number, if rng.random() { number.to_string() } else { format!("\"RANK_{name}\"") })
}

fn even(rng: &mut StdRng) -> Sample {
    same(bits(rng, 32) as u32 & !1)
}

fn price(rng: &mut StdRng) -> Sample {
    same(json!(format!("{}.123456789", bits(rng, 60))))
}

/// The route omits a default, and a message has it.
fn settings(rng: &mut StdRng) -> Sample {
    let language = pick(rng, &[both("", r#""en""#), same(r#""""#), same(r#""zh""#)]);
    object(&[("active", pick(rng, &[both("", true), same(false)])), ("language", language)])
}

fn derived(rng: &mut StdRng) -> Sample {
    let mode: Make = |rng| {
        let Sample { route, proto } = settings(rng);
        let route = route.replacen('{', r#"{"type":"Custom","#, 1).replace(",}", "}");
        both(route, format!(r#"{{"custom":{proto}}}"#))
    };
    let grade = pick(rng, &[both("A", "A"), both("A-", "A_MINUS")]);
    object(&[
        ("scalars", option(rng, scalars)),
        ("formats", option(rng, formats)),
        ("absent", option(rng, absent)),
        ("collections", option(rng, collections)),
        ("choices", option(rng, choices)),
        ("even", even(rng)),
        ("rank", rank(rng)),
        ("ranks", list(rng, rank)),
        ("grade", grade.within("\"$\"", "\"GRADE_$\"")),
        ("settings", settings(rng)),
        ("profile", settings(rng)),
        ("modes", list(rng, mode)),
    ])
}

fn adapted(rng: &mut StdRng) -> Sample {
    object(&[
        ("word", same(json!(pick(rng, &["", "豆"])))),
        ("ratio", same(pick(rng, &[0.1, -2.5, 0.0]))),
        ("names", map(rng, &["0", "7"], text)),
        ("point", point(rng)),
        ("settings", settings(rng)),
    ])
}

fn json_text(json: &str) -> Sample {
    both(json, json!(json))
}

fn either(rng: &mut StdRng) -> Sample {
    let all = [same(bits(rng, 64) as u64), text(rng), point(rng)];
    json_text(&pick(rng, &all).route)
}

fn payment(price: Sample) -> Sample {
    price.within(r#"{"type":"Cash","price":$}"#, r#"{"cash":{"price":$}}"#)
}

fn tuple(first: &Sample, second: &Sample) -> Sample {
    both(
        format!("[{},{}]", first.route, second.route),
        format!(r#"{{"item0":{},"item1":{}}}"#, first.proto, second.proto),
    )
}

fn tuples(rng: &mut StdRng) -> Sample {
    let external: Make = |rng| tuple(&uint(rng), &text(rng)).within(r#"{"To":$}"#, r#"{"to":$}"#);
    let adjacent: Make =
        |rng| tuple(&uint(rng), &text(rng)).within(r#"{"type":"To","data":$}"#, r#"{"to":$}"#);
    object(&[
        ("pairs", list(rng, |rng| tuple(&text(rng), &uint(rng)))),
        ("moves", list(rng, external)),
        ("steps", list(rng, adjacent)),
    ])
}

fn ordinary(rng: &mut StdRng) -> Sample {
    object(&[
        ("topic", json_text(pick(rng, &[r#""News""#, r#""豆""#]))),
        ("month", same(r#""May""#)),
        ("device", same(r#""[::1]:80""#)),
        ("length", json_text("[-2,500]")),
    ])
}

fn scalar(rng: &mut StdRng) -> Sample {
    let all = [bits(rng, 64).to_string(), json!("a \"b\"/豆").to_string()];
    json_text(&pick(rng, &all))
}

fn time(rng: &mut StdRng) -> Sample {
    same(json!(chrono::DateTime::from_timestamp(bits(rng, 35) as i64, pick(rng, &[0, 1]))))
}

fn parameters(rng: &mut StdRng) -> Sample {
    let bytes: Vec<_> = (0..rng.random_range(0..5)).map(|_| rng.random::<u8>()).collect();
    let base64 = json!(BASE64_STANDARD.encode(&bytes));
    object(&[
        ("flag", same(rng.random::<bool>())),
        ("long", digits(bits(rng, 64))),
        ("ulong", digits(bits(rng, 64) as u64)),
        ("huge", digits(bits(rng, 128))),
        ("single", float(rng)),
        ("double", double(rng)),
        ("text", text(rng)),
        ("letter", same(json!(rng.random::<char>()))),
        ("uuid", same(json!(uuid::Uuid::from_u128(rng.random())))),
        ("price", price(rng)),
        ("time", time(rng)),
        ("blob", same(&base64)),
        ("colour", both(r#""dark-blue""#, r#""COLOUR_DARK_BLUE""#)),
        ("rank", rank(rng)),
        ("even", even(rng)),
        ("scalar", scalar(rng)),
        ("maybe", option(rng, uint)),
        ("numbers", list(rng, |rng| digits(bits(rng, 64)))),
        ("words", list(rng, text)),
        ("octets", both(json!(bytes), &base64)),
        ("ranks", list(rng, rank)),
    ])
}

fn segments(rng: &mut StdRng) -> Sample {
    object(&[
        ("long", digits(bits(rng, 64))),
        ("name", same(json!(pick(rng, &["7", "a/b?c#d", "%41 +", "豆"])))),
        ("rank", rank(rng)),
        ("scalar", scalar(rng)),
        ("time", time(rng)),
    ])
}

/// Returns the percent-encoded texts of each member of an object.
fn texts(json: &str) -> BTreeMap<&str, Vec<String>> {
    let encode = |value: &RawValue| {
        let text = serde_json::from_str(value.get()).unwrap_or_else(|_| value.to_string());
        text.bytes().fold(String::new(), |mut text, byte| {
            if byte.is_ascii_alphanumeric() {
                text.push(byte.into());
            } else {
                write!(text, "%{byte:02X}").unwrap();
            }
            text
        })
    };
    let members: BTreeMap<&str, Option<&RawValue>> = serde_json::from_str(json).unwrap();
    let items = |value: &RawValue| {
        let items = serde_json::from_str(value.get()).unwrap_or_else(|_| vec![value]);
        items.into_iter().map(encode).collect()
    };
    members.into_iter().map(|(name, value)| (name, value.map_or_default(items))).collect()
}

fn pairs(json: &str) -> String {
    let texts = texts(json).into_iter();
    let pairs =
        texts.flat_map(|(name, texts)| texts.into_iter().map(move |text| format!("{name}={text}")));
    pairs.collect::<Vec<_>>().join("&")
}

#[tokio::test]
async fn random_values_are_the_same_on_every_protocol() {
    let site = Site::start(Server::new(mirror()), &[]).await;
    let methods: [(&str, Make); 11] = [
        ("derived", derived),
        ("adapted", adapted),
        ("handwritten", |rng| list(rng, |rng| same(format!("\"{:x}\"", rng.random::<u32>())))),
        ("untagged", |rng| list(rng, either)),
        ("flattened", |rng| object(&[("price", price(rng))])),
        ("tagged", |rng| payment(price(rng))),
        ("tuples", tuples),
        ("ordinary", ordinary),
        ("query", parameters),
        ("form", parameters),
        ("path", segments),
    ];
    for (seed, mut rng) in seeds(40) {
        for (name, make) in methods {
            let sample = make(&mut rng);
            let count = bits(&mut rng, 64).to_string();
            let post = |media_type| {
                site.http("POST", &format!("/{name}")).header("content-type", media_type)
            };
            let route = match name {
                "query" => site.http("GET", &format!("/query?{}", pairs(&sample.route))),
                "form" => post("application/x-www-form-urlencoded").body(pairs(&sample.route)),
                "path" => {
                    let texts = texts(&sample.route);
                    let segments =
                        ["long", "name", "rank", "scalar", "time"].map(|name| &*texts[name][0]);
                    site.http("GET", &format!("/path/{}", segments.join("/")))
                }
                _ => post("application/json").body(sample.route.clone()),
            };
            let route = json_of(route.header("x-count", &count)).await;
            let has_body = !matches!(name, "query" | "form" | "path");
            let seen = if has_body { &route["seen"] } else { &route };
            assert!(seen.is_string(), "seed {seed}, {name}: {route}");

            let (arguments, result) = if has_body {
                (
                    object(&[("value", sample.clone())]),
                    object(&[("value", sample), ("seen", same(seen))]),
                )
            } else {
                (sample, same(seen))
            };
            let tool = json_of(site.tool(name, &arguments.route).header("x-count", &count)).await;
            let content = &tool["result"]["structuredContent"];
            assert_eq!(
                if has_body { content } else { &content["result"] },
                &route,
                "seed {seed}, {name}: {tool}"
            );

            let expected =
                parse(method(name).output(), object(&[("result", result)]).proto.as_bytes());
            let expected = serde_json::to_value(expected).unwrap();
            for protocol in PROTOCOLS {
                let call = Call::new(name, protocol, &arguments.proto);
                let call = if rng.random() { call.compressed() } else { call };
                let found = call.send(&site, ("x-count", &count)).await;
                assert_eq!(found.as_ref(), Ok(&expected), "seed {seed}, {name}, {protocol:?}");
            }
        }
    }
}

#[test]
fn a_new_numeric_enum_has_its_declared_numbers() {
    let ranks = SERVICE.parent_pool().get_enum_by_name("mirror.v1.Rank").unwrap();
    let number = |name| ranks.get_value_by_name(&format!("RANK_{name}")).unwrap().number();
    assert_eq!(["HIGH", "EVEN", "BELOW", "ONE"].map(number), [300, 0, -2, 1]);
}

#[tokio::test]
async fn a_long_decimal_is_refused_also_where_serde_buffers_it() {
    let site = Site::start(Server::new(mirror()), &[]).await;
    let long = same(json!(format!("0.{}", "1".repeat(30))));
    for (name, value) in
        [("flattened", object(&[("price", long.clone())])), ("tagged", payment(long))]
    {
        let call = Call::new(name, Protocol::Grpc, &value.wrapped("value").proto);
        let error = call.send(&site, ADMIN).await.unwrap_err();
        assert!(error.starts_with("invalid_argument") && error.contains("digits"), "{error}");
    }
}

#[tokio::test]
async fn an_argument_has_the_limit_of_its_message_and_not_of_a_form() {
    let site = Site::start(Server::new(mirror()), &[("GDD_BODY_LIMIT", "64KiB")]).await;
    let text = "豆".repeat(10_000);
    let octets = BASE64_STANDARD.encode([200; 10_000]);
    let expected = "[0, 2, 10000, 30000]";
    for protocol in PROTOCOLS {
        let arguments = json!({"words": ["a,b", ""], "octets": octets, "text": text});
        let found = Call::new("count", protocol, &arguments.to_string()).send(&site, ADMIN).await;
        assert_eq!(found, Ok(json!({"result": expected})), "{protocol:?}");
    }
    let arguments =
        json!({"ids": [], "words": ["a,b", ""], "octets": vec![1; 10_000], "text": text});
    let tool: Value =
        json_of(site.tool("count", &arguments.to_string()).bearer_auth("admin")).await;
    assert_eq!(tool["result"]["structuredContent"]["result"], expected, "{tool}");
}

#[tokio::test]
async fn the_json_form_is_read_as_protobuf_defines_it() {
    let site = Site::start(Server::new(mirror()), &[]).await;
    let send = async |name, json: &str| {
        Call::new(name, Protocol::ConnectJson, json).send(&site, ADMIN).await
    };
    let lenient = r#"{"ids":["7",7.0,7e0],"octets":"-_8","text":null,"later":[{"a":1}]}"#;
    assert_eq!(send("count", lenient).await, Ok(json!({"result": "[3, 0, 2, 0]"})));
    for (name, json, reason) in [
        ("count", r#"{"ids":[4294967296]}"#, "uint32"),
        ("count", r#"{"ids":[1.5]}"#, "1.5"),
        ("count", r#"{"ids":[null]}"#, "null"),
        ("count", r#"{"ids":[[1]]}"#, "ids"),
        ("count", r#"{"ids":1}"#, "a list"),
        ("count", r#"{"text":1}"#, "text"),
        ("count", r#"{"ids":[1],"ids":[2]}"#, "beside"),
        ("count", "{} {}", "trailing"),
        ("form", r#"{"long":9007199254740993.0}"#, "long"),
        ("form", r#"{"colour":"COLOUR_REd"}"#, "COLOUR_REd"),
        ("derived", r#"{"value":{"absent":{"note":"","noteNull":null}}}"#, "beside"),
    ] {
        let error = send(name, json).await.unwrap_err();
        assert!(error.starts_with("invalid_argument") && error.contains(reason), "{json}: {error}");
    }
}
