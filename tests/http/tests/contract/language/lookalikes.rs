//! A diagnostic stays silent for correct code that resembles its mistake. A comment silences it,
//! unless the code can't be right.
//!
//! `pitfalls.rs`, `habits.rs` and `warned.rs` have the same pairs for their own warnings.

use doudou_build::{Severity, configure};

use super::severity::diagnostics_of;

const TAKES: &str = "async fn m(&self, s: S) -> Result<()>";
const RETURNS: &str = "async fn m(&self) -> Result<S>";
const FAILS: &str = "async fn m(&self) -> Result<(), E>";

/// A method, other items, and a part of the diagnostic. `«wrong¦right»` marks the difference.
type Pair = (&'static str, &'static str, &'static str);

#[rustfmt::skip]
const WARNINGS: &[Pair] = &[
    ("#[doc = «made!()¦concat!(\"a\", \"b\")»] async fn m(&self) -> Result<()>", "", "can't read this documentation"),
    ("#[doc = \"«GET¦POST» /m\"] async fn m(&self) -> Result<()>", "", "unlike its comment"),
    ("async fn get_«csv¦csvs_name»(&self) -> Result<String>", "", "this result"),
    ("async fn m(&self, «¦#[form]» body: String) -> Result<()>", "", "`body`"),
    (RETURNS, "#[derive(Schema)] pub struct S { #[header] pub «last_modified¦last_login»: chrono::DateTime<chrono::Utc> }", "HTTP date"),
    ("async fn m(&self, #[header] «content_length¦content_size»: u64, s: S) -> Result<()>", "pub struct S {}", "set automatically"),
    ("#[status(«302¦202»)] async fn m(&self) -> Result<()>", "", "has no target"),
    ("async fn m(&self, #[garde(length(«¦chars,» max = 9))] a: String) -> Result<()>", "", "counts bytes"),
    ("async fn m(&self, #[garde(pattern(\"«(?i)¦(?:b)»a\"))] a: String) -> Result<()>", "", "JavaScript"),
    ("async fn get_a(&self, #[query] s: S) -> Result<()>", "pub struct S { #[serde(default«= \"one\"¦»)] pub a: Option<u8> } fn one() -> Option<u8> { Some(1) }", "can't spell"),
    ("async fn m(&self, s: S, page_no: u8) -> Result<()>", "pub struct S { «¦#[serde(rename = \"user_id\")]» pub user_id: u8 }", "lowerCamel"),
    ("async fn m(&self, s: S, «page_no¦page»: u8) -> Result<()>", "pub struct S { pub user_id: u8 }", "lowerCamel"),
    (TAKES, "#[serde(«deny_unknown_fields¦default»)] pub struct S { #[serde(skip_deserializing)] pub a: u8 }", "refuses with a 400"),
    (TAKES, "#[serde(deny_unknown_fields)] pub struct S { #[serde(«skip_deserializing¦skip»)] pub a: u8 }", "refuses with a 400"),
    (TAKES, "pub struct S { #[serde(«skip_serializing¦skip_serializing_if = \"Option::is_none\"»)] pub a: Option<u8> }", "could never send it"),
    (RETURNS, "pub struct S { #[serde(«skip_deserializing¦default»)] pub a: u8 }", "would lose its value"),
    (RETURNS, "pub struct S { #[serde(«serialize_with¦with» = \"f\")] #[schema(type = \"string\")] pub a: u8 }", "deserialize_with"),
    (TAKES, "pub struct S { #[serde(default, «¦with = \"doudou_rt::patch\",» skip_serializing_if = \"Option::is_none\")] pub a: Option<Option<u8>> }", "the same value"),
    (TAKES, "pub struct S { #[serde(default, skip_serializing_if = \"Maybe::is_absent\")] pub a: doudou_rt::Maybe<«Option¦Vec»<u8>> }", "two values"),
    (TAKES, "#[derive(Serialize, Deserialize, ToSchema)] pub struct S { #[schema(«write_only¦required»)] pub a: Option<u8> }", "skip_serializing"),
    (TAKES, "pub struct S { #[cfg(«my_flag¦unix»)] pub a: u8 }", "my_flag"),
    (TAKES, "«#[serde_inline_default]¦#[non_exhaustive]» #[derive(Serialize, Deserialize)] pub struct S {}", "effect on serde is unknown"),
    (TAKES, "pub struct S { #[serde(flatten)] pub a: A, #[serde(flatten)] pub b: B } #[serde(tag = \"t\")] pub enum A { X } #[serde(tag = \"«t¦u»\")] pub enum B { Y }", "the same keys"),
    (RETURNS, "#[derive(Schema)] pub struct S { #[body(media_type = \"«text/csv¦text/json»\")] pub a: Vec<u32> }", "its media type isn't"),
];

/// Errors for code that may be meant as it is.
#[rustfmt::skip]
const PROBABLE_ERRORS: &[Pair] = &[
    ("#[get(\"/a/«:id¦b:c»\")] async fn m(&self) -> Result<()>", "", "{id}"),
    (TAKES, "pub struct S { «#[default(20)]¦#[serde(default)]» pub a: u8 }", "`#[serde(default)]`"),
];

#[rustfmt::skip]
const CERTAIN_ERRORS: &[Pair] = &[
    ("«#[status(200)]¦» #[status(201)] async fn m(&self) -> Result<u8>", "", "only one"),
    ("async fn get_a(&self, a: «serde_json::Number¦f64») -> Result<()>", "", "can't be read from text"),
    ("async fn m(&self, #[header«¦(\"size\")»] größe: u8) -> Result<()>", "", "valid header name"),
    (TAKES, "const P: &str = \"a\"; #[derive(Serialize, Deserialize, Validate)] pub struct S { #[garde(pattern(«P¦\"P\"»))] pub a: String }", "the pattern itself"),
    ("async fn m(&self, #[body] s: std::collections::HashMap<«S¦String», u8>) -> Result<()>", "#[derive(Serialize, Deserialize, Validate, PartialEq, Eq, Hash)] pub struct S(#[garde(ascii)] pub String);", "keys are never checked"),
    (RETURNS, "#[derive(Schema)] pub struct S { #[header] pub a: «serde_json::Number¦f64» }", "from a header"),
    (FAILS, "pub enum E { #[status(404)] «¦A,» #[status(410)] B }", "only one"),
    (FAILS, "pub enum E { #[status(404)] A { #[serde(«with¦rename» = \"f\")] #[schema(as = \"u8\")] a: u8 } }", "isn't supported on the fields of an error"),
];

#[test]
fn only_the_mistake_gets_a_warning() {
    check(WARNINGS, Severity::Warning, 0);
}

#[test]
fn only_the_mistake_gets_an_error() {
    check(PROBABLE_ERRORS, Severity::Error, 0);
    check(CERTAIN_ERRORS, Severity::Error, 1);
}

/// `despite_comment` is the number of diagnostics that a mistake gets with `// doudou: keep`.
fn check(pairs: &[Pair], severity: Severity, despite_comment: usize) {
    let mut failures = Vec::new();
    for &(method, items, text) in pairs {
        let both = format!("#[doudou_rt::service] pub trait T {{ {method}; }} {items}");
        let [start, wrong, right, end] = both.split(['«', '¦', '»']).collect::<Vec<_>>()[..]
        else {
            panic!("{both}")
        };
        for (part, comment, count) in
            [(wrong, "", 1), (right, "", 0), (wrong, "// doudou: keep", despite_comment)]
        {
            let source = format!("{start}{part}{end} {comment}");
            let found = diagnostics_of(configure(), &source);
            let is_expected = |diagnostic: &doudou_build::Diagnostic| {
                diagnostic.severity == severity
                    && format!("{} {:?}", diagnostic.message, diagnostic.help).contains(text)
            };
            if found.iter().count() != count || !found.iter().all(is_expected) {
                failures.push(format!("{source}\n{found}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}
