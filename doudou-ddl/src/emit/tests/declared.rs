//! Tests with all declared attributes: generated and edited structs declare the same tables.

use std::path::Path;

use doudou_schema::Kind;
use doudou_schema::declared::{
    Action, Auto, Check, Column, DefaultValue, Deferral, Exclusion, ForeignKey, Generated, Index,
    IndexKey, IndexKind, IndexPart, Nulls, Table, TableName, Type,
};

use super::random::{NAMES, Random, TEXTS};
use super::{Scratch, files, unformatted};
use crate::emit::types::element;
use crate::emit::{FileEdit, update_declared, write};
use crate::parse::{Parsed, declare};

const PREFIX: &str = "t_";

const TABLES: &[(Option<&str>, &str)] = &[
    (None, "t_User"),
    (Some("auth"), "t_user"),
    (None, "t_user"),
    (None, "t_mood"),
    (Some("a.b"), "t_type"),
    (None, "t_uuid"),
    (None, "outside"),
];

const ENUMS: &[(Option<&str>, &str)] =
    &[(None, "t_mood"), (Some("auth"), "t_mood"), (None, "Option"), (Some("a.b"), "x\"y")];

fn name((namespace, name): (Option<&str>, &str)) -> TableName {
    TableName { namespace: namespace.map(str::to_owned), name: name.to_owned() }
}

impl Random {
    fn maybe(&mut self, texts: &[&str]) -> Option<String> {
        self.one_in(5).then(|| self.pick(texts).to_owned())
    }

    /// Returns at least one and at most `most` of the names, in any order.
    fn some(&mut self, names: &[impl ToString], most: usize) -> Vec<String> {
        let mut left: Vec<_> = names.iter().map(ToString::to_string).collect();
        let count = 1 + self.below(most.min(left.len()));
        (0..count).map(|_| left.remove(self.below(left.len()))).collect()
    }

    fn deferral(&mut self) -> Deferral {
        self.pick(&[Deferral::Never, Deferral::Never, Deferral::Deferrable, Deferral::Deferred])
    }
}

fn column(random: &mut Random, name: String, enums: &[Type]) -> Column {
    use Type::*;
    let int = Int { bits: random.pick(&[16, 32, 64]), unsigned: random.one_in(3) };
    #[rustfmt::skip]
    let plain = [
        Bool, Float, Double, Decimal, BigDecimal, Char, Text, Bytes, Uuid, Date, Time, Duration,
        DateTime, Instant, Json, Address,
    ];
    let choices = [int, random.pick(enums), random.pick(&plain), random.pick(&plain)];
    let ty = random.pick(&choices);
    let mut column = Column {
        name,
        ty: if random.one_in(5) { List(Box::new(ty)) } else { ty },
        sql_type: random.maybe(&["citext", "\"My\".\"Domain\"[]"]),
        nullable: random.one_in(2),
        comment: random.maybe(TEXTS).unwrap_or_default(),
        collation: random.maybe(&["C", "und-x-icu"]),
        ..Column::default()
    };
    match (random.below(5), &column.ty) {
        (0 | 1, Int { .. }) => {
            column.auto = Some(random.pick(&[Auto::ByDefault, Auto::Always, Auto::Serial]));
            column.sequence = random.maybe(&["INCREMENT BY 2"]);
        }
        (2, _) => {
            column.default = Some(random.pick(&[
                DefaultValue::Bool(false),
                DefaultValue::Number("-1.50".into()),
                DefaultValue::Sql("'{\"a\\b\"}'::text[]".into()),
            ]));
        }
        (3, _) => {
            let expression = "(a + 1) * (\"B\")".to_owned();
            column.generated = Some(Generated { expression, stored: random.one_in(2) });
        }
        _ => {}
    }
    column
}

fn index(random: &mut Random, columns: &[String], kind: IndexKind, number: usize) -> Index {
    let part = |random: &mut Random, key| IndexPart {
        collation: random.maybe(&["C"]),
        ops: random.maybe(&["text_pattern_ops", "gist_trgm_ops (siglen='32')"]),
        descending: random.one_in(4),
        nulls: random.pick(&[None, None, Some(Nulls::First), Some(Nulls::Last)]),
        ..IndexPart::new(key)
    };
    let keys = random.some(columns, 2).into_iter().map(IndexKey::Column);
    let mut index = Index {
        name: format!("index {number}"),
        is_named: random.one_in(2),
        kind,
        include: if random.one_in(5) { random.some(columns, 2) } else { Vec::new() },
        options: random.maybe(&["fillfactor=70"]),
        comment: random.maybe(TEXTS).unwrap_or_default(),
        ..Index::default()
    };
    if kind == IndexKind::Primary || kind == IndexKind::Unique && random.one_in(2) {
        index.parts = keys.map(IndexPart::new).collect();
        index.is_named |= number > 1;
        index.is_constraint = true;
        index.deferral = random.deferral();
        return index;
    }
    index.parts = keys.map(|key| part(random, key)).collect();
    if random.one_in(4) {
        index.parts.push(part(random, IndexKey::Expression("lower(\"B\")".into())));
        index.is_named = true;
    }
    index.method = random.maybe(&["gin", "brin"]);
    // Two indexes without a name must differ.
    index.condition = (number > 1 || random.one_in(3)).then(|| format!("a > {number}"));
    index.nulls_not_distinct = kind == IndexKind::Unique && random.one_in(3);
    index
}

fn add_keys(random: &mut Random, table: &mut Table, columns: &[String], others: &[Table]) {
    let required =
        table.columns.iter().filter(|column| !column.nullable).map(|column| column.name.clone());
    let required: Vec<_> = required.collect();
    if !required.is_empty() && !random.one_in(4) {
        table.primary_key = Some(index(random, &required, IndexKind::Primary, 0));
    }
    for number in 1..random.below(5) {
        let kind = random.pick(&[IndexKind::Plain, IndexKind::Unique]);
        table.indexes.push(index(random, columns, kind, number));
    }
    for number in 0..random.below(3) {
        let own = random.some(columns, 2);
        let parent = others.iter().find(|other| other.columns.len() > 1 && random.one_in(3));
        let action = |random: &mut Random| random.pick(&[None, Some(Action::SetNull)]);
        table.foreign_keys.push(ForeignKey {
            name: format!("key {number}"),
            is_named: number > 0,
            is_virtual: false,
            parent: parent.map_or_else(
                || name(random.pick(&[(None, "t_other"), (Some("auth"), "t_other")])),
                Table::full_name,
            ),
            references: (0..own.len())
                .map(|at| {
                    parent.map_or(NAMES[at].to_owned(), |parent| parent.columns[at].name.clone())
                })
                .collect(),
            on_delete: action(random),
            on_delete_sets: own[..random.below(2)].to_vec(),
            on_update: action(random),
            columns: own,
            match_full: random.one_in(4),
            deferral: random.deferral(),
            not_valid: random.one_in(4),
            not_enforced: random.one_in(4),
        });
    }
    for number in 0..random.below(3) {
        table.checks.push(Check {
            name: (number > 0).then(|| "check \"1".to_owned()),
            expression: random.pick(&["(a > 0) AND (b > 0)", "a <> 'it''s'"]).to_owned(),
            column: None,
            not_valid: random.one_in(3),
            no_inherit: random.one_in(3),
            not_enforced: random.one_in(3),
        });
    }
    let definition = random.maybe(&["USING gist (a WITH =)", "(b WITH &&) WHERE (a)"]);
    table
        .exclusions
        .extend(definition.map(|definition| Exclusion { name: "x".into(), definition }));
}

fn tables(random: &mut Random) -> Vec<Table> {
    let labels = ["a", "b c", "A", "", "self", "2"];
    let enumeration = |qualified_name: &_| Type::Enum {
        name: name(*qualified_name),
        labels: random.some(&labels, 5),
    };
    let enums: Vec<_> = ENUMS.iter().map(enumeration).collect();
    let more = ["createdAt", "created_at", "User", "user", "expr", "columns", "desc", "r#x", " a"];
    let mut tables: Vec<Table> = Vec::new();
    for TableName { namespace, name } in TABLES.iter().copied().map(name) {
        let mut names = random.some(&[&NAMES[..6], &more].concat(), 9);
        let mut table = Table {
            name,
            namespace,
            comment: random.maybe(TEXTS).unwrap_or_default(),
            partition_by: random.maybe(&["RANGE (day)", "HASH (\"B\")"]),
            is_unlogged: random.one_in(5),
            options: random.maybe(&["fillfactor=70", "autovacuum_enabled=false"]),
            ..Table::default()
        };
        let parent =
            tables.iter().find(|candidate| !candidate.columns.is_empty() && random.one_in(6));
        // Only the last table can be a partition, which has no fields.
        if let Some(parent) = tables.first().filter(|_| table.name == "outside") {
            let values = random.pick(&["DEFAULT", "FROM ('a') TO (MAXVALUE)"]).to_owned();
            table.partition_of = Some((parent.full_name(), values));
            names = parent.columns.iter().map(|column| column.name.clone()).collect();
        } else {
            table.inherits.extend(parent.map(Table::full_name));
            table.columns = names.iter().map(|name| column(random, name.clone(), &enums)).collect();
        }
        add_keys(random, &mut table, &names, &tables);
        tables.push(table);
    }
    // An enum defines its type only if a column doesn't state another.
    for ty in &enums {
        let mut columns = tables.iter_mut().flat_map(|table| &mut table.columns);
        columns
            .rfind(|column| element(&column.ty) == ty)
            .into_iter()
            .for_each(|column| column.sql_type = None);
    }
    tables
}

fn read(domain: &Path) -> Parsed {
    let parsed = declare(domain, PREFIX, Kind::Postgres).unwrap();
    assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);
    parsed
}

/// Brings a domain to the tables.
fn update(domain: &Path, tables: &[Table], overwrite: bool) -> Vec<FileEdit> {
    let parsed = if domain.exists() { read(domain) } else { Parsed::default() };
    let edits = update_declared(domain, PREFIX, &parsed, tables, overwrite.then_some(tables));
    let edits = edits.unwrap();
    write(&edits).unwrap();
    edits
}

/// Removes what the tables don't determine: the order, and the names that the parser chooses.
fn plain(mut tables: Vec<Table>) -> Vec<Table> {
    tables.sort_by_key(Table::full_name);
    for table in &mut tables {
        table.columns.sort_by(|one, other| one.name.cmp(&other.name));
        table.columns.iter_mut().for_each(|column| column.is_comment_stated = false);
        for index in table.primary_key.iter_mut().chain(&mut table.indexes) {
            index.is_constraint |=
                index.kind == IndexKind::Primary || index.deferral != Deferral::Never;
        }
        let indexes = table.primary_key.iter_mut().chain(&mut table.indexes);
        indexes.filter(|index| !index.is_named).for_each(|index| index.name.clear());
        table.foreign_keys.iter_mut().filter(|key| !key.is_named).for_each(|key| key.name.clear());
        table.indexes.sort_by_cached_key(|index| format!("{index:?}"));
        table.foreign_keys.sort_by(|one, other| one.name.cmp(&other.name));
        table.checks.sort_by(|one, other| one.name.cmp(&other.name));
    }
    tables
}

fn assert_declares(domain: &Path, tables: &[Table], seed: u64) {
    let found = plain(read(domain).schema.tables);
    let wanted = plain(tables.to_vec());
    assert_eq!(found.len(), wanted.len(), "seed {seed}");
    for (found, wanted) in found.iter().zip(&wanted) {
        let found = format!("{found:#?}");
        let wanted = format!("{wanted:#?}");
        let same = found.lines().zip(wanted.lines()).take_while(|(a, b)| a == b).count();
        let around = |text: &str| {
            text.lines().skip(same.saturating_sub(8)).take(16).collect::<Vec<_>>().join("\n")
        };
        assert!(
            found == wanted,
            "seed {seed}:\n{}\n\nwanted:\n{}",
            around(&found),
            around(&wanted)
        );
    }
}

#[test]
fn generated_and_edited_structs_declare_their_tables() {
    for seed in 0..super::rounds(12) {
        let random = &mut Random(seed);
        let scratch = Scratch::new("declared");
        let domain = &scratch.domain();
        let first = tables(random);
        update(domain, &first[..first.len() - random.below(3)], false);
        assert_eq!(update(domain, &read(domain).schema.tables, false), []);
        for (tables, overwrite) in [(first, false), (tables(random), false), (tables(random), true)]
        {
            update(domain, &tables, overwrite);
            assert_declares(domain, &tables, seed);
            if seed < 2 {
                assert_eq!(unformatted(domain), "", "seed {seed}");
            }
        }
    }
}

#[test]
fn contested_names_go_to_the_plainest_table_and_column() {
    let mood = Type::Enum { name: name((Some("auth"), "mood")), labels: vec!["ok".into()] };
    let columns = [("createdAt", Type::List(Box::new(mood))), ("created_at", Type::Address)];
    let columns = columns.map(|(name, ty)| Column { name: name.into(), ty, ..Column::default() });
    let table = |&qualified_name| {
        let TableName { namespace, name } = name(qualified_name);
        Table { name, namespace, columns: columns.to_vec(), ..Table::default() }
    };
    let scratch = Scratch::new("names");
    update(&scratch.domain(), &TABLES[..4].iter().map(table).collect::<Vec<_>>(), false);
    let files: std::collections::BTreeMap<_, _> = files(&scratch.domain()).into_iter().collect();
    let names: Vec<_> = files.keys().collect();
    assert_eq!(
        names,
        ["auth_mood.rs", "auth_user.rs", "mod.rs", "mood.rs", "user.rs", "user_2.rs"]
    );
    assert!(
        files["auth_mood.rs"].contains("#[sqlx(type_name = \"auth.mood\")]\npub enum AuthMood")
    );
    assert!(files["user_2.rs"].contains("#[dd(name = \"User\")]\npub struct User2 {"));
    let user = r#"use doudou_rt::Table;
use sqlx::FromRow;
use std::net::IpAddr;

use super::auth_mood::AuthMood;

#[derive(Debug, Clone, PartialEq, FromRow, Table)]
pub struct User {
    #[sqlx(rename = "createdAt")]
    pub created_at_2: Vec<AuthMood>,
    pub created_at: IpAddr,
}
"#;
    assert_eq!(files["user.rs"], user);
}

#[test]
fn generated_code_fits_the_dependencies_of_a_service() {
    let tables = |labels: &[&str]| {
        let labels = labels.iter().map(|label| (*label).to_owned()).collect();
        let columns =
            [("mood", Type::Enum { name: name((None, "t_mood")), labels }), ("id", Type::Uuid)];
        let columns =
            columns.map(|(name, ty)| Column { name: name.into(), ty, ..Column::default() });
        [Table { name: "t_user".into(), columns: columns.into(), ..Table::default() }]
    };
    for (runtime, others, derive) in [
        ("doudou-rt", "", "doudou_rt::db::Value"),
        ("my-rt", "", "my_rt::db::Value"),
        ("doudou-rt", "sqlx = '1'\nuuid = '1'", "sqlx::Type"),
    ] {
        let scratch = Scratch::new("dependencies");
        let manifest = format!("[dependencies]\n{runtime}.package = 'doudou-rt'\n{others}");
        std::fs::write(scratch.0.join("Cargo.toml"), manifest).unwrap();
        let edits = update(&scratch.domain(), &tables(&["Ok"]), false);
        let text: String = edits.iter().map(|edit| &*edit.after).collect();
        assert!(text.contains(derive), "{text}");
        assert!(text.contains(&format!("use {}::Table;", runtime.replace('-', "_"))), "{text}");
        assert_eq!(text.contains("sqlx::"), !others.is_empty(), "{text}");
        let mut changes = edits.iter().flat_map(|edit| &edit.changes);
        assert_eq!(changes.any(|line| line.contains("cargo add uuid")), others.is_empty());

        // A handwritten enum needs the derive from its first renamed variant on.
        let file = scratch.domain().join("mood.rs");
        std::fs::write(&file, "pub enum Mood {\n    Ok,\n}\n").unwrap();
        update(&scratch.domain(), &tables(&["Ok", "so so", "very bad"]), false);
        let text = std::fs::read_to_string(&file).unwrap();
        assert!(text.starts_with(&format!("#[derive({derive})]\npub enum Mood")), "{text}");
    }
}

#[test]
fn a_new_struct_with_the_tenant_column_is_marked() {
    let folder = std::env::temp_dir().join(format!("doudou-marked-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let read = || declare(&folder, "", Kind::Postgres).unwrap();
    let known = "#[derive(Table)] pub struct A { #[dd(tenant)] pub org: i64 }";
    let others = "#[derive(Table)] pub struct B { #[dd(pk)] pub id: i64, #[dd(unique)] pub code: i64, pub org: i64 }
        #[derive(Table)] #[dd(view)] pub struct C { pub org: Option<i64> }";
    std::fs::write(folder.join("mod.rs"), [known, others].concat()).unwrap();
    let stored = [read().schema.tables, read().schema.views].concat();
    std::fs::write(folder.join("mod.rs"), known).unwrap();
    write(&update_declared(&folder, "", &read(), &stored, None).unwrap()).unwrap();
    let Parsed { schema, diagnostics, .. } = read();
    std::fs::remove_dir_all(&folder).unwrap();
    assert_eq!(diagnostics.iter().count(), 0, "{diagnostics:?}");
    assert_eq!(schema.tables.iter().chain(&schema.views).filter_map(Table::tenant).count(), 3);
}
