//! The matrix of types, wrappers, rules and locations.
//!
//! The build script generates calls for the accepted cells. A test checks that the generator
//! rejects all others. The declared types are in `services/types.rs`.

/// All locations. `field` is a field of a query struct, and `reply` is a response header.
const SCALAR: &str = "path query header cookie form field reply part body";
const OPTIONAL: &str = "query header cookie form field reply part body";
const LIST: &str = "query header form field reply part body";
const OPTIONAL_LIST: &str = "query field part body";
const JSON: &str = "part body";

/// Types with a sample value. Each is used bare, in an `Option`, a `Vec` and a newtype.
const TYPES: &[(&str, &str, &str)] = &[
    ("bool", SCALAR, "true"),
    ("i8", SCALAR, "-128"),
    ("u128", SCALAR, "340282366920938463463374607431768211455"),
    ("f32", SCALAR, "-1.5"),
    ("char", SCALAR, r#""界""#),
    ("String", SCALAR, r#""a /?&=+%;界""#),
    ("Color", SCALAR, r#""Green""#),
    ("std::num::NonZeroU32", SCALAR, "7"),
    ("std::net::IpAddr", SCALAR, r#""::1""#),
    ("chrono::DateTime<chrono::FixedOffset>", SCALAR, r#""2024-02-29T12:00:00+08:00""#),
    ("uuid::Uuid", SCALAR, r#""67e55044-10b1-426f-9247-bb680e5fe0c8""#),
    ("doudou_rt::Base64", SCALAR, r#""+/8=""#),
    ("Arc<str>", SCALAR, r#""a""#),
    ("BTreeSet<String>", LIST, r#"["a","b"]"#),
    ("[u8; 2]", JSON, "[1,2]"),
    ("BTreeMap<u32, bool>", JSON, r#"{"1":true}"#),
    ("Field<Shape>", JSON, r#"{"field":{"Circle":1}}"#),
    ("rust_decimal::Decimal", SCALAR, r#""1.50""#),
    ("serde_json::Value", JSON, r#"{"a":[null]}"#),
];

/// Types that are used only as written, because wrapping them adds no new case.
const BARE_TYPES: &[(&str, &str, &str)] = &[
    ("usize", SCALAR, "7"),
    ("Code", SCALAR, "-3"),
    ("Vec<Code>", LIST, "[-3,16]"),
    ("BTreeMap<Code, u8>", JSON, r#"{"16":1}"#),
    ("doudou_rt::Maybe<u8>", "", ""),
    ("f64", SCALAR, "1e300"),
    ("Box<u8>", SCALAR, "7"),
    ("Cow<'static, str>", SCALAR, r#""a""#),
    ("chrono::NaiveDate", SCALAR, r#""2024-02-29""#),
    ("chrono::NaiveTime", SCALAR, r#""12:00:00""#),
    ("chrono::NaiveDateTime", SCALAR, r#""2024-02-29T12:00:00""#),
    ("url::Url", SCALAR, r#""https://example.com/?a=b""#),
    ("std::net::Ipv4Addr", SCALAR, r#""192.0.2.1""#),
    ("std::net::Ipv6Addr", SCALAR, r#""::1""#),
    ("HashSet<Color>", LIST, r#"["Red"]"#),
    ("Option<Box<[u8]>>", OPTIONAL_LIST, "[1]"),
    ("Option<Box<Vec<u8>>>", "field part body", "[1]"),
    ("Vec<()>", JSON, "[null]"),
    ("Queue", LIST, "[2,1]"),
    ("Box<[String]>", LIST, r#"["a"]"#),
    ("Cow<'static, [u8]>", LIST, "[1]"),
    ("Box<Vec<u8>>", "field reply body", "[1]"),
    ("Box<Option<u8>>", "field reply", "1"),
    ("Option<Option<u8>>", JSON, "1"),
    ("Vec<Option<u8>>", JSON, "[1,null]"),
    ("HashMap<String, u8>", JSON, r#"{"a":1}"#),
    ("std::time::Duration", JSON, r#"{"secs":1,"nanos":2}"#),
    ("serde_json::Number", JSON, "1.5"),
    ("serde_json::Map<String, serde_json::Value>", JSON, r#"{"a":1}"#),
    ("std::rc::Rc<u8>", "reply", "1"),
    ("HashSet<Shape>", "", ""),
    ("BTreeSet<f64>", "", ""),
    ("[u8; 33]", "", ""),
];

/// Type, rules on the parameter, locations, a valid value, an invalid one, and the violated rule
/// followed by its JSON pointer.
#[rustfmt::skip]
const RULES: &[[&str; 6]] = &[
    ["i8", "range(min = -1)", SCALAR, "-1", "-2", "range"],
    ["Option<f32>", "range(max = 1)", OPTIONAL, "null", "1.5", "range"],
    ["Option<i8>", "required", OPTIONAL, "1", "null", "required"],
    ["Option<i8>", "inner(range(min = 1))", OPTIONAL, "null", "0", "range"],
    ["String", r#"pattern(r"^\(a"), ascii"#, SCALAR, r#""(a""#, r#""b""#, "pattern"],
    ["Cow<'static, str>", "email", SCALAR, r#""a@example.com""#, r#""a""#, "email"],
    ["Arc<str>", "length(chars, max = 1)", SCALAR, r#""界""#, r#""ab""#, "length"],
    ["Word", "alphanumeric", SCALAR, r#""a""#, r#""-""#, "alphanumeric"],
    ["Vec<i8>", "length(min = 1)", LIST, "[1]", "[]", "length"],
    ["Vec<i8>", "inner(custom(crate::language::matrix::even))", LIST, "[2]", "[2,1]", "custom/1"],
    ["BTreeSet<String>", "inner(ipv4)", LIST, "[]", r#"["a"]"#, "ipv4/0"],
    ["Option<Queue>", "inner(length(max = 1))", OPTIONAL_LIST, "[1]", "[1,2]", "length"],
    ["Vec<Queue>", "inner(inner(range(max = 1)))", JSON, "[[1]]", "[[],[2]]", "range/1/0"],
    ["Level", "", SCALAR, "9", "10", "range"],
    ["Option<Level>", "", OPTIONAL, "null", "10", "range"],
    ["Vec<Level>", "", LIST, "[1]", "[1,10]", "range/1"],
    ["Rank", "", SCALAR, "9", "10", "range"],
    ["Even", "", SCALAR, "2", "1", "custom"],
    ["Converted", "", SCALAR, "1", "2", "range"],
    ["Vec<Link>", "", JSON, "[]", r#"[{"to":"a"}]"#, "prefix/0/to"],
    ["Option<Box<Link>>", "", JSON, "null", r#"{"to":"a"}"#, "prefix/to"],
    ["HashMap<String, Link>", "", JSON, "{}", r#"{"target":{"to":"a"}}"#, "prefix/target/to"],
    ["Links", "", JSON, "[]", r#"[{"to":"a"}]"#, "prefix/0/to"],
    ["Either", "", JSON, r#"{"top":1}"#, r#"{"top":10}"#, "range/top"],
    ["Vec<External>", "", JSON, "[]", r#"[{"Score":{"top":0}}]"#, "range/0/Score/top"],
    ["Vec<External>", "", JSON, "[]", r#"[{"B":{"n":0}}]"#, "range/0"],
    ["Vec<Adjacent>", "", JSON, "[]", r#"[{"t":"B","c":{"n":0}}]"#, "range/0/c/n"],
    ["BTreeMap<u32, Link>", "", "", "", "", ""],
    ["BTreeMap<Level, u8>", "", "", "", "", ""],
    ["Box<[Link]>", "", "", "", "", ""],
];

/// One row of the matrix.
#[derive(Default)]
#[allow(dead_code, reason = "the build script and the test use different fields")]
pub(crate) struct Row {
    pub(crate) ty: String,
    /// The `#[garde]` attribute of the parameter, if any.
    pub(crate) attribute: String,
    accepted: &'static str,
    /// Values, as JSON, that must arrive unchanged.
    pub(crate) valid: Vec<String>,
    /// A value that must be rejected, with the expected rule and pointer.
    pub(crate) invalid: Option<(&'static str, &'static str)>,
}

impl Row {
    /// Returns the locations that accept the type, or those that reject it.
    pub(crate) fn locations(&self, accepted: bool) -> Vec<&'static str> {
        // Rules are tested on parameters only.
        let applies = |name: &&str| self.invalid.is_none() || !["field", "reply"].contains(name);
        let all = SCALAR.split(' ').filter(applies);
        all.filter(|name| self.accepted.contains(name) == accepted).collect()
    }

    /// Returns the name, attributes and type of a parameter in a request location.
    pub(crate) fn parameter(&self, location: &str) -> String {
        let Self { ty, attribute, .. } = self;
        match location {
            "field" => format!("#[query] in_field: Field<{ty}>"),
            "part" => format!("file: Option<doudou_rt::Upload>, {attribute} in_part: {ty}"),
            _ => format!("#[{location}] {attribute} in_{location}: {ty}"),
        }
    }
}

pub(crate) fn rows() -> Vec<Row> {
    let row = |ty: &str, accepted, valid: &[&str]| Row {
        ty: ty.to_owned(),
        accepted,
        valid: valid.iter().map(|value| (*value).to_owned()).collect(),
        ..Row::default()
    };
    let mut rows = Vec::new();
    for &(ty, accepted, value) in TYPES {
        let (optional, list, newtype) = match accepted {
            SCALAR => (OPTIONAL, LIST, SCALAR),
            LIST => (OPTIONAL_LIST, JSON, JSON),
            _ => (JSON, JSON, JSON),
        };
        rows.extend([
            row(ty, accepted, &[value]),
            row(&format!("Option<{ty}>"), optional, &[value, "null"]),
            row(&format!("Vec<{ty}>"), list, &[&format!("[{value},{value}]"), "[]"]),
            row(&format!("Newtype<{ty}>"), newtype, &[value]),
        ]);
    }
    rows.extend(BARE_TYPES.iter().map(|&(ty, accepted, value)| row(ty, accepted, &[value])));
    rows.extend(RULES.iter().map(|&[ty, rules, accepted, valid, invalid, violation]| Row {
        attribute: if rules.is_empty() { String::new() } else { format!("#[garde({rules})]") },
        invalid: Some((invalid, violation)),
        ..row(ty, accepted, &[valid])
    }));
    rows
}
