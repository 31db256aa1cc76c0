//! Seeded random recursive types. The build script writes their source, the tests their values.
#![allow(dead_code, reason = "the build script and the tests each use one half")]

use doudou_test_support::numbers::Numbers;

/// Number of independent groups of types. Each has a route, `/tree/N`.
pub(crate) const GROUPS: usize = 12;

/// The serde representation of a type.
#[derive(Clone, Copy)]
enum Form {
    Untagged,
    UntaggedStructs,
    FlattenedEnums,
    FlattenedMap,
    External,
    Internal,
    Adjacent,
    Struct,
}

/// The first four forms read a buffer repeatedly. Every group starts with one of them.
const FORMS: [Form; 8] = [
    Form::Untagged,
    Form::UntaggedStructs,
    Form::FlattenedEnums,
    Form::FlattenedMap,
    Form::External,
    Form::Internal,
    Form::Adjacent,
    Form::Struct,
];

/// A Rust type, its JSON with one element `@`, and its JSON without elements.
const CONTAINERS: [[&str; 3]; 3] = [
    ["Vec<@>", "[@]", "[]"],
    ["Option<Box<@>>", "@", "null"],
    ["std::collections::BTreeMap<String, @>", r#"{"k":@}"#, "{}"],
];

impl Form {
    /// Declarations of the type `$` and its helpers. `@` is the type of the child.
    fn declarations(self) -> &'static [&'static str] {
        match self {
            Self::Untagged => &[
                r#"#[serde(untagged)] pub enum $ { A { #[serde(alias = "b")] a: @, n: u8 }, B { #[serde(alias = "b")] a: @ } }"#,
            ],
            Self::UntaggedStructs => &[
                "#[serde(untagged)] pub enum $ { A($A), B($B) }",
                "pub struct $A { a: @, n: u8 }",
                "pub struct $B { a: @ }",
            ],
            Self::FlattenedEnums => &[
                "pub struct $ { #[serde(flatten)] x: $A, #[serde(flatten)] y: $B }",
                r#"#[serde(tag = "t")] pub enum $A { A { a: @ } }"#,
                r#"#[serde(tag = "u")] pub enum $B { A { a: @ } }"#,
            ],
            Self::FlattenedMap => {
                &["pub struct $ { #[serde(flatten)] x: std::collections::BTreeMap<String, @> }"]
            }
            Self::External => &["pub enum $ { A { a: @ }, B(@) }"],
            Self::Internal => &[r#"#[serde(tag = "t")] pub enum $ { A { a: @ }, B { a: @ } }"#],
            Self::Adjacent => &[r#"#[serde(tag = "t", content = "c")] pub enum $ { A(@), B(@) }"#],
            Self::Struct => &["pub struct $ { #[serde(skip_deserializing)] n: u8, a: @ }"],
        }
    }

    /// JSON around the child `@`. The first is canonical; serde may accept the others too.
    fn spellings(self) -> &'static [&'static str] {
        match self {
            Self::Untagged => &[r#"{"a":@}"#, r#"{"b":@}"#, r#"{"a":@,"n":"x"}"#],
            Self::UntaggedStructs | Self::Struct => &[r#"{"a":@}"#, "[@]"],
            Self::FlattenedEnums => &[r#"{"t":"A","u":"A","a":@}"#, r#"{"a":@,"t":0,"u":0}"#],
            Self::FlattenedMap => &[r#"{"a":@}"#],
            Self::External => &[r#"{"A":{"a":@}}"#, r#"{"B":@}"#, r#"{"A":[@]}"#],
            Self::Internal => &[r#"{"t":"B","a":@}"#, r#"{"a":@,"t":1}"#, r#"["A",@]"#],
            Self::Adjacent => &[r#"{"t":"B","c":@}"#, r#"{"c":@,"t":{"A":null}}"#, r#"["A",@]"#],
        }
    }
}

/// Returns the types of a group. Each contains the next, and the last contains the first.
fn cycle(group: usize) -> Vec<(Form, [&'static str; 3])> {
    let mut numbers = Numbers(group as u64);
    // The second round covers the tagged forms; later rounds are unconstrained.
    let second = match group / 4 {
        0 => None,
        1 => Some(FORMS[4 + (group + 1) % 4]),
        _ => Some(FORMS[numbers.next(FORMS.len())]),
    };
    let forms = [FORMS[group % 4]].into_iter().chain(second);
    forms.map(|form| (form, CONTAINERS[numbers.next(CONTAINERS.len())])).collect()
}

/// Returns the source of all types, of the service `Random` and of its implementation for `()`.
pub(crate) fn source() -> String {
    let mut types = String::new();
    let mut methods = String::new();
    let mut handlers = String::new();
    for group in 0..GROUPS {
        let cycle = cycle(group);
        let name = |index: usize| format!("G{group}T{}", index % cycle.len());
        for (index, (form, [container, ..])) in cycle.iter().enumerate() {
            let child = container.replace('@', &name(index + 1));
            for declaration in form.declarations() {
                let declaration = declaration.replace('$', &name(index)).replace('@', &child);
                types += &format!("#[derive(serde::Deserialize)] {declaration}\n");
            }
        }
        let signature =
            format!("async fn tree{group}(&self, tree: {}) -> doudou_rt::Result<()>", name(0));
        methods += &format!("#[post(\"/tree/{group}\")] {signature};\n");
        handlers += &format!("{signature} {{ drop(tree); Ok(()) }}\n");
    }
    format!(
        "{types}#[doudou_rt::service] pub trait Random {{ {methods} }}\nimpl Random for () {{ {handlers} }}"
    )
}

/// Returns a tree of a group: a valid one, or with `noise` one with odd spellings and mistakes.
pub(crate) fn body(group: usize, levels: usize, mut noise: Option<&mut Numbers>) -> String {
    let mut pick = |below| noise.as_mut().map_or(0, |numbers| numbers.next(below));
    let mut json = "@".to_owned();
    for (level, (form, [_, filled, empty])) in (1..=levels).zip(cycle(group).into_iter().cycle()) {
        let spellings = form.spellings();
        let child =
            if level < levels { filled } else { [empty, empty, "true", "[1,2,3]"][pick(4)] };
        json = json.replace('@', &spellings[pick(spellings.len())].replace('@', child));
    }
    json
}
