//! Seeded random untagged enums, in a service that returns what it has received.
#![allow(dead_code, reason = "the build script and the tests each use one half")]

use doudou_test_support::numbers::Numbers;

/// Number of random enums. Each has a route, `/N`.
pub(crate) const COUNT: usize = 10;

/// The enums from this one on may have floats.
pub(crate) const FIRST_WITH_FLOATS: usize = 7;

const SCALARS: [&str; 5] = ["u8", "i64", "bool", "String", "f64"];

/// The enums of reported mistakes, with their routes.
const NAMED: [(&str, &str); 7] = [
    (
        "refund",
        "Part { order: u64, cents: u32 }, Rate { cents: f64 }, Open { order: u64, #[serde(flatten)] more: Map<serde_json::Value> }",
    ),
    ("number", "Int(i64), Float(f64)"),
    ("value", "Count(u32), Other(serde_json::Value)"),
    (
        "part",
        "Part { order: u64, cents: u32 }, Full { order: u64 }, Float { order: u64, cents: f64 }",
    ),
    ("key", "Id(u32), Name(String), ById { id: u32 }, ByName { id: String, bank: Option<String> }"),
    ("paint", "Paint { color: Option<String>, #[serde(flatten)] more: Map<String> }"),
    ("tags", "Tags { #[serde(default = \"some\")] tags: Vec<u8> }"),
];

fn variant(numbers: &mut Numbers, index: usize) -> String {
    let scalars = &SCALARS[..if index < FIRST_WITH_FLOATS { 4 } else { 5 }];
    if numbers.next(6) == 0 {
        return format!("({})", scalars[numbers.next(scalars.len())]);
    }
    let mut fields = String::new();
    for name in ["a", "b", "c"] {
        let scalar = scalars[numbers.next(scalars.len())];
        fields += &match numbers.next(8) {
            0..=2 => continue,
            3 => format!("{name}: Option<{scalar}>,"),
            4 => format!("#[serde(default = \"some\")] {name}: Vec<u8>,"),
            5 if index > 0 => format!("{name}: Box<E{}>,", numbers.next(index)),
            _ => format!("{name}: {scalar},"),
        };
    }
    let rest = if numbers.next(5) == 0 { "#[serde(flatten)] more: Map<i64>" } else { "" };
    format!("{{ {fields} {rest} }}")
}

/// Returns the source of the service `Unions`, with these attributes and [`COUNT`] random enums.
pub(crate) fn source(attributes: &str) -> String {
    let mut numbers = Numbers(112);
    let random = (0..COUNT).map(|index| {
        let variants =
            ["A", "B", "C"].map(|name| format!("{name} {}", variant(&mut numbers, index)));
        (index.to_string(), variants.join(","))
    });
    let mut types = String::new();
    let mut methods = String::new();
    for (name, variants) in
        random.chain(NAMED.map(|(name, variants)| (name.into(), variants.into())))
    {
        types += &format!(
            "#[derive(Debug, serde::Serialize, serde::Deserialize)] #[serde(untagged)]
            pub enum E{name} {{ {variants} }}\n"
        );
        methods += &format!(
            "#[post(\"/{name}\")]
            async fn post_{name}(&self, #[body] body: E{name}) -> doudou_rt::Result<serde_json::Value> {{
                Ok(serde_json::json!([format!(\"{{body:?}}\"), body]))
            }}\n"
        );
    }
    format!(
        "pub type Map<T> = std::collections::BTreeMap<String, T>;
        fn some() -> Vec<u8> {{ vec![9] }}
        {types}#[doudou_rt::service] {attributes} pub trait Unions {{ {methods} }}
        impl Unions for () {{}}"
    )
}
