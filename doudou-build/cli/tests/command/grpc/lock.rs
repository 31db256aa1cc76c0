//! The file keeps its numbers through any edits of the source.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::{COMMIT, PROTO, SOURCE, build, declare, project};
use crate::support::{assert_has, styles};

const TYPES: [&str; 7] = [
    "u32",
    "String",
    "Option<i64>",
    "Vec<Vec<bool>>",
    "Vec<u8>",
    "std::collections::BTreeMap<String, f64>",
    "std::time::Duration",
];
const OPTION: &str = "option go_package = \"example.com/shop;shop\";";

/// The model of a struct or an enum: every member that it has ever had.
#[derive(Default)]
struct Model(Vec<Member>);

#[derive(Default)]
struct Member {
    name: String,
    aliases: Vec<String>,
    ty: &'static str,
    number: Option<usize>,
    is_removed: bool,
}

impl Model {
    fn live(&self) -> impl Iterator<Item = &Member> {
        self.0.iter().filter(|member| !member.is_removed)
    }

    /// Inserts, renames, reorders, removes or restores. `name` is unused.
    fn edit(&mut self, random: &mut StdRng, name: String) {
        let index = random.random_range(0..self.0.len().max(1));
        match if self.live().count() < 2 { 0 } else { random.random_range(0..5) } {
            0 => {
                let ty = TYPES[random.random_range(0..TYPES.len())];
                self.0.insert(index, Member { name, ty, ..Member::default() });
            }
            1 => {
                let old = std::mem::replace(&mut self.0[index].name, name);
                self.0[index].aliases.push(old);
            }
            2 => self.0.shuffle(random),
            _ => self.0[index].is_removed ^= true,
        }
    }

    fn source(&self, spell: fn(&Member) -> String) -> String {
        let member = |member: &Member| {
            let aliases = member.aliases.iter().map(|alias| format!("#[serde(alias = {alias:?})]"));
            format!("{} {},", aliases.collect::<String>(), spell(member))
        };
        self.live().map(member).collect()
    }

    /// Numbers the new members. Returns the name for each number, or `reserved`.
    fn expected(&mut self, is_used: bool) -> BTreeMap<usize, String> {
        let mut last = self.0.iter().filter_map(|member| member.number).max().unwrap_or(0);
        let mut names = BTreeMap::new();
        for member in &mut self.0 {
            let is_live = is_used && !member.is_removed;
            if is_live && member.number.is_none() {
                last += 1;
                member.number = Some(last);
            }
            let name = if is_live { &member.name } else { "reserved" };
            names.extend(member.number.map(|number| (number, name.to_owned())));
        }
        names
    }
}

/// Reads the numbers of the definition that begins with the line `head`.
fn numbers(text: &str, head: &str) -> BTreeMap<usize, String> {
    let lines = text.lines().skip_while(|line| *line != head).take_while(|line| *line != "}");
    let entry = |line: &str| {
        let mut words = line.split_once(';')?.0.rsplit([' ', '_']).filter(|word| *word != "=");
        Some((words.next()?.parse().ok()?, words.next()?.to_lowercase()))
    };
    lines.filter_map(entry).filter(|(number, _)| *number > 0).collect()
}

#[test]
fn random_edits_never_change_or_reuse_a_number() {
    let folder = project("async fn ping(&self) -> Result<()>;", "");
    folder.write(PROTO, "");
    let first = build(&folder).unwrap().replace("service Shop", &format!("{OPTION}\nservice Own"));
    for seed in 0..4 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut models = <[Model; 3]>::default();
        folder.write(PROTO, &first);
        for step in 0..25 {
            for edit in 0..random.random_range(1..4) {
                for model in &mut models {
                    model.edit(&mut random, format!("m{step}x{edit}"));
                }
            }
            let types = format!(
                "pub struct Item {{ {} }}\npub enum Color {{ {} }}\npub enum Shape {{ {} }}",
                models[0].source(|field| format!("pub {}: {}", field.name, field.ty)),
                models[1].source(|value| value.name.clone()),
                models[2].source(|variant| format!("{}({})", variant.name, variant.ty)),
            );
            let is_used = random.random_range(0..6) > 0;
            let skip = if is_used { "" } else { "#[grpc(skip)]" };
            let methods = format!(
                "{skip} async fn add(&self, item: Item) -> Result<Shape>;
                 {skip} async fn color(&self) -> Result<Color>;"
            );
            declare(&folder, &methods, &types);
            let place = format!("seed {seed}, step {step}");
            let text = build(&folder).unwrap_or_else(|error| panic!("{place}: {error}"));
            let heads = ["message Item {", "enum Color {", "message Shape {"];
            for (model, head) in models.iter_mut().zip(heads) {
                assert_eq!(numbers(&text, head), model.expected(is_used), "{place}:\n{text}");
            }
            assert_has(&text, &[OPTION, "service OwnService"]);
            assert_eq!(build(&folder).unwrap(), text, "{place}");
            let plain = text.replace(['\r', '\u{feff}'], "");
            folder.write(PROTO, &styles(&plain)[random.random_range(0..2)]);
        }
    }
}

#[test]
fn a_bad_merge_or_another_type_fails_and_leaves_the_file() {
    let folder = project(
        "async fn add(&self, item: Item) -> Result<Color>;",
        "pub struct Item { pub a: u64, pub b: bool }\npub enum Color { Red, Blue }",
    );
    folder.write(PROTO, "");
    build(&folder).unwrap();
    for (file, old, new, error) in [
        (PROTO, "b = 2", "b = 1", "After a merge"),
        (PROTO, "BLUE = 2", "BLUE = 1", "After a merge"),
        (PROTO, "b = 2;", "b = 2;\n  reserved 2; // was string c", "After a merge"),
        (PROTO, "  bool b", "<<<<<<< HEAD\n  bool b", "After a merge"),
        (SOURCE, "a: u64", "a: u32", "`Item.a` was `uint64`"),
        (SOURCE, "b: bool", "b: Vec<bool>", "`reserved 2;`"),
        (SOURCE, "b: bool", "b: Option<bool>", "confuse zero and no value"),
        (SOURCE, "item: Item", "thing: Item", "`thing` gets a new gRPC number"),
        (SOURCE, "Blue", "Blue(u8)", "between an enum and a message"),
    ] {
        folder.replace(file, old, new);
        let before = folder.read(PROTO);
        assert_has(&build(&folder).expect_err(new), &[error]);
        assert_eq!(folder.read(PROTO), before);
        folder.replace(file, new, old);
    }
    folder.replace(SOURCE, "pub b", "pub c");
    build(&folder).unwrap();
    folder.replace(SOURCE, "pub c", "#[serde(alias = \"b\")] pub c");
    assert_has(&build(&folder).unwrap_err(), &["another gRPC number than its alias"]);
    folder.replace(PROTO, "bool c = 3;", "");
    assert_has(&build(&folder).unwrap(), &["bool c = 2;"]);
}

#[test]
fn a_change_that_keeps_the_wire_type_is_noticed() {
    let folder = project(
        r#"#[put("/items/{id}")] async fn set(&self, id: u32, item: Item) -> Result<()>;"#,
        "pub struct Item { pub a: String, pub b: std::collections::BTreeMap<u8, u128> }",
    );
    folder.write(PROTO, "");
    build(&folder).unwrap();
    let source = folder.read(SOURCE);
    for (edited, error) in [
        (source.replace("String", "u128"), "`string (integer)`"),
        (source.replace("u128", "String"), "was `map<uint32, string> (integer)`"),
        (source.replace("id", "key").replace("u32", "i64"), "`key` gets a new gRPC number"),
    ] {
        folder.write(SOURCE, &edited);
        assert_has(&build(&folder).expect_err(error), &[error]);
    }
    folder.write(SOURCE, &source.replace("pub a: String,", ""));
    build(&folder).unwrap();
    folder.write(SOURCE, &source.replace("String", "Option<String>"));
    assert_has(&build(&folder).unwrap_err(), &["confuse zero and no value"]);
}

#[test]
fn none_can_be_sent_where_the_default_may_be_another_value() {
    let folder = project(
        "async fn add(&self, item: Item) -> Result<()>;",
        r#"pub struct Item { #[serde(default)] pub a: Option<u32>, #[serde(default = "pid")] pub b: Option<u32> }"#,
    );
    let function = "fn pid() -> Option<u32> { Some(std::process::id()) }";
    folder.write(SOURCE, &(folder.read(SOURCE) + function));
    folder.write(PROTO, "");
    assert_has(&build(&folder).unwrap(), &["optional uint32 a = 1;", "b_null = 3;"]);
}

#[test]
fn only_a_committed_field_keeps_its_type() {
    let folder = project(
        "async fn add(&self, item: Item) -> Result<()>;",
        "pub struct Item { pub a: u32, }",
    );
    folder.run(0, COMMIT);
    folder.write(PROTO, "");
    build(&folder).unwrap();
    folder.replace(SOURCE, "a: u32", "a: bool");
    build(&folder).unwrap();
    folder.run(0, COMMIT);
    let source = folder.read(SOURCE);
    for (ty, line) in [
        ("u32", " uint32 b = 2;"),
        ("Option<u32>", "optional uint32 b = 2;"),
        ("String", "string b = 2;"),
    ] {
        folder.write(
            SOURCE,
            &source.replace("bool,", &format!("bool, #[serde(skip_deserializing)] pub b: {ty}")),
        );
        folder.run(0, "doudou diff HEAD");
        assert_has(&build(&folder).unwrap(), &[line]);
    }
    folder.replace(SOURCE, "a: bool", "a: u32");
    assert_has(&build(&folder).unwrap_err(), &["`Item.a` was `bool`"]);
    for file in [SOURCE, PROTO] {
        folder.write(file, &folder.read(file).replace("Item", "Thing"));
    }
    assert_has(&build(&folder).unwrap_err(), &["`Thing.a` was `bool`"]);
}

#[test]
fn a_numeric_enum_keeps_its_declared_numbers_unless_the_file_has_others() {
    let folder = project("", "");
    folder.write(PROTO, "");
    let with = |variants: &str| {
        let derive =
            "#[derive(serde_repr::Serialize_repr, serde_repr::Deserialize_repr)] #[repr(i8)]";
        let types = format!("{derive} pub enum Level {{ {variants} }}");
        declare(&folder, "async fn level(&self) -> Result<Level>;", &types);
        build(&folder).unwrap()
    };
    let all = "Mid = 5, Low = 0, Under = -1";
    let first = with(all);
    assert_has(&first, &["LEVEL_LOW = 0;", "LEVEL_MID = 5;", "LEVEL_UNDER = -1;"]);
    assert_has(&with("Mid = 5"), &["LEVEL_UNSPECIFIED = 0;", "reserved -1;"]);
    assert_eq!(with(all), first);
    assert_has(&with("Mid = 5, Other = 0, Top = 9"), &["LEVEL_OTHER = 10;", "LEVEL_TOP = 9;"]);

    let positions = "LEVEL_UNSPECIFIED = 0;\n  LEVEL_LOW = 2;";
    let earlier = first.replace("LEVEL_LOW = 0; // zero is low", positions);
    folder.write(PROTO, &earlier.replace("= 5;", "= 1;").replace("= -1;", "= 3;"));
    assert_has(&with(all), &["LEVEL_MID = 1;", "LEVEL_LOW = 2;", "LEVEL_UNDER = 3;"]);
}

#[test]
fn values_that_differ_only_in_a_sign_keep_their_own_numbers() {
    let folder = project("", "");
    folder.write(PROTO, "");
    let minus = r#"#[serde(rename = "A-")] AMinus"#;
    for (variants, lines) in [
        ("A".to_owned(), ["GRADE_A = 1;", ""]),
        (format!("{minus}, A"), ["GRADE_A = 1;", "GRADE_A_MINUS = 2;"]),
        (minus.to_owned(), ["reserved 1;", "GRADE_A_MINUS = 2;"]),
    ] {
        let types = format!("pub enum Grade {{ {variants} }}");
        declare(&folder, "async fn grade(&self) -> Result<Grade>;", &types);
        assert_has(&build(&folder).unwrap(), &lines);
    }
}

#[test]
fn a_renamed_field_is_reported_until_its_new_number_is_committed() {
    let folder = project(
        "async fn add(&self, item: Item) -> Result<()>;",
        "pub struct Item { pub a: u32, pub other: u32 }",
    );
    let warnings =
        || folder.run(0, "doudou generate").matches("new gRPC number, and `a` is removed").count();
    folder.run(0, &format!("doudou generate && {COMMIT}"));
    folder.replace(SOURCE, "pub a:", "pub b:");
    assert_eq!([warnings(), warnings()], [1, 1]);
    folder.replace(SOURCE, "pub b:", "pub c:");
    assert_eq!(warnings(), 1);
    folder.run(0, COMMIT);
    assert_eq!(warnings(), 0);
}

#[test]
fn the_build_script_watches_git_only_while_it_warns_of_a_number() {
    let folder =
        project("async fn add(&self, item: Item) -> Result<()>;", "pub struct Item { pub a: u32 }");
    let watches_git = || {
        let builder = doudou_build::configure().root(&folder.current).client(false).proto(PROTO);
        let output = builder.out_dir(folder.home.path()).try_compile("svc.rs").unwrap();
        output.inputs.iter().any(|path| path.ends_with("logs/HEAD"))
    };
    folder.run(0, &format!("doudou generate && {COMMIT}"));
    folder.replace(SOURCE, "pub a:", "pub b:");
    assert!(watches_git());
    folder.run(0, COMMIT);
    assert!(!watches_git());
}
