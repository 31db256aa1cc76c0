use std::collections::BTreeMap;

use serde_json::json;
use serde_json::value::RawValue;

use super::*;

/// Asserts that both serializers write the same text, or that both fail.
#[track_caller]
fn agree(value: &impl Serialize) {
    let mut writer = Writer::new(Vec::new());
    let written = value.serialize(&mut writer).map(|()| String::from_utf8(writer.buffer).unwrap());
    assert_eq!(written.ok(), serde_json::to_string(value).ok());
}

#[derive(Serialize)]
struct Unit;

#[derive(Serialize)]
struct Newtype<T>(T);

#[derive(Serialize)]
struct Pair(u8, &'static str);

#[derive(Serialize)]
enum Variants {
    Unit,
    #[serde(rename = "a\"b")]
    Newtype(&'static str),
    Tuple(u8, u8),
    EmptyTuple(),
    Struct {
        a: u8,
    },
    EmptyStruct {},
}

#[test]
fn every_character_is_escaped_alike_at_every_position() {
    for character in ('\0'..='\u{ff}').chain(['\u{71c}', '\u{2028}', '😀']) {
        for (before, after) in (0..18).flat_map(|before| [0, 1, 7, 9].map(|after| (before, after)))
        {
            let before = "a".repeat(before);
            let after = "é".repeat(after);
            agree(&format!("{before}{character}{after}"));
            agree(&[format_args!("{before}{character}{after}"); 2]);
        }
    }
    assert!(!has_escapes("plain text, [é] #1!".as_bytes()));
}

#[test]
fn every_type_of_the_data_model_is_written_alike() {
    agree(&(true, 'x', '\n', "", ",", (), Unit, Newtype(1), Pair(1, ","), None::<u8>, Some(1)));
    agree(&(i8::MIN, i16::MIN, i32::MIN, i64::MIN, i128::MIN, u16::MAX, u32::MAX, u128::MAX));
    agree(&(
        0.1_f32,
        1e300,
        -0.0,
        Some(f64::NAN),
        Some(f32::INFINITY),
        c"bytes",
        format_args!("{:?}", "a"),
    ));
    agree(&[Variants::Unit, Variants::Newtype(","), Variants::Tuple(1, 2)]);
    agree(&[Variants::EmptyTuple(), Variants::Struct { a: 1 }, Variants::EmptyStruct {}]);
    agree(&json!([1, [], {}, [[], { "a\n": [null], "b": {} }], u64::MAX]));
}

#[test]
fn field_names_are_written_alike() {
    #[derive(Serialize, Default)]
    struct Names {
        #[serde(rename = "")]
        empty: u8,
        #[serde(rename = "\\\"\té")]
        escaped: u8,
        a_name_of_twenty_nine_letters: u8,
        a_name_that_has_thirty_letters: u8,
        #[serde(skip_serializing_if = "Option::is_none")]
        skipped: Option<u8>,
    }
    #[derive(Serialize)]
    #[serde(tag = "type")]
    enum Tagged {
        Flat {
            #[serde(flatten)]
            names: Names,
        },
    }
    agree(&(Names::default(), Tagged::Flat { names: Names::default() }));
}

#[test]
fn the_same_map_keys_are_accepted() {
    struct Key<K>(K);
    impl<K: Serialize> Serialize for Key<K> {
        fn serialize<S: Serializer>(&self, to: S) -> std::result::Result<S::Ok, S::Error> {
            to.collect_map([(&self.0, 1), (&self.0, 2)])
        }
    }
    agree(&(Key("\""), Key(-1), Key(1.5), Key(true), Key(false), Key('c'), Key(Some(1))));
    agree(&(Key(Newtype(1)), Key(Variants::Unit)));
    agree(&Key(f64::NAN));
    agree(&Key(()));
    agree(&Key([1]));
    agree(&Key(Variants::Newtype("")));
}

#[test]
fn a_raw_value_is_copied() {
    let raw = RawValue::from_string(r#"{ "a": "\n" }"#.to_owned()).unwrap();
    agree(&raw);
    agree(&(1, &raw, "text", BTreeMap::from([("raw", &raw)])));
}

#[test]
fn a_number_that_json_lacks_is_refused_with_its_pointer() {
    fn error(value: &impl Serialize) -> String {
        value.serialize(&mut Writer::new(Vec::new())).unwrap_err().to_string()
    }
    assert!(error(&f32::NEG_INFINITY).starts_with("JSON can't hold the number -inf"));
    assert!(error(&Some([f64::NAN])).starts_with("at `/0`: "));
    assert!(error(&BTreeMap::from([("mean", (Some(1), f64::NAN))])).starts_with("at `/mean/1`: "));
}

#[test]
fn exactly_the_depths_that_serde_json_reads_are_written() {
    #[derive(Serialize)]
    enum Tree {
        Leaf,
        One(Box<Self>),
        Two(Box<Self>, [u8; 0]),
    }
    let mut tree = Tree::Leaf;
    for level in 0..130 {
        tree = if level < 9 { Tree::Two(tree.into(), []) } else { Tree::One(tree.into()) };
        let twice = [&tree, &tree];
        let read = serde_json::to_string(&twice).unwrap().parse::<serde_json::Value>();
        assert_eq!(twice.serialize(&mut Writer::new(Vec::new())).is_ok(), read.is_ok(), "{level}");
    }
}
