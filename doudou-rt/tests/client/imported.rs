//! The decoders of imported code.

use doudou_rt::imported::{self, Value};
use serde::{Deserialize, Serialize};
use serde_json::{from_str, json, to_value};

#[derive(Debug, PartialEq)]
enum Size {
    Small,
    Large,
    Unknown(String),
}
imported::values!(Size, Unknown(String), Small = "small", Large = "large");

#[derive(Debug, PartialEq)]
enum One {
    One,
    Unknown(i64),
}
imported::values!(One, Unknown(i64), One = 1_i64);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
enum Pet {
    Fish,
    Dog {
        size: Size,
        #[serde(deserialize_with = "imported::read::<imported::OrEmpty<imported::OrEmpty>, _, _>")]
        tricks: Vec<Vec<u8>>,
    },
    #[serde(skip)]
    Unknown(Value),
}
imported::tagged!(Pet, Unknown, "kind", ["fish", "dog"]);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Numbered {
    id: One,
    size: Option<Size>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Named {
    name: Option<String>,
}

#[derive(Debug, PartialEq, Serialize)]
#[serde(untagged)]
enum Any {
    Named(Named),
    Pet(Pet),
    Numbered(Numbered),
    Unknown(#[serde(serialize_with = "imported::write_unknown")] Value),
}
imported::untagged!(Any, Unknown, Named, Pet, Numbered);

#[test]
fn unknown_values_and_tags_are_kept() {
    for value in [
        json!({"kind": "fish"}),
        json!({"kind": "dog", "size": "huge", "tricks": [[1]]}),
        json!({"kind": "cat", "lives": 9}),
    ] {
        assert_eq!(to_value(from_str::<Pet>(&value.to_string()).unwrap()).unwrap(), value);
    }
    assert_eq!(from_str::<One>("2").unwrap(), One::Unknown(2));
    let dog = from_str(r#"{"kind": "dog", "size": "large", "tricks": [null], "new": 1}"#);
    assert_eq!(dog.ok(), Some(Pet::Dog { size: Size::Large, tricks: vec![Vec::new()] }));
}

#[test]
fn a_known_tag_with_wrong_fields_is_an_error_with_a_pointer() {
    let error = from_str::<Pet>(r#"{"kind": "dog", "size": "small", "tricks": [["sit"]]}"#);
    assert!(error.unwrap_err().to_string().starts_with("at `/tricks/0/0`: invalid type"));
}

#[test]
fn the_variant_that_keeps_the_most_is_chosen() {
    let read = |text| from_str::<Any>(text).unwrap();
    assert_eq!(read(r#"{"kind": "fish"}"#), Any::Pet(Pet::Fish));
    assert_eq!(read("{}"), Any::Named(Named { name: None }));
    let size = Some(Size::Unknown("huge".into()));
    let newer = r#"{"id": 1, "size": "huge", "new": true}"#;
    assert_eq!(read(newer), Any::Numbered(Numbered { id: One::One, size }));
    for unknown in [r#"{"id": 2, "size": "small"}"#, r#"{"kind": "cat"}"#, "7"] {
        assert_eq!(read(unknown), Any::Unknown(from_str(unknown).unwrap()));
    }
}
