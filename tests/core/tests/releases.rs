//! The decisions of `release/bridge` while an old version runs, as the documentation of
//! `doudou_db::Release` lists them.

use doudou_ddl::parse::declare;
use doudou_schema::Kind;
use doudou_schema::declared::Table;
use doudou_schema::release::{Verdict, compare};

const KINDS: [Kind; 3] = [Kind::MySql, Kind::Postgres, Kind::Sqlite];

/// The old fields, the new fields, and the strictest verdict. `X` stands for a column name.
const CHANGES: &[(&str, &str, Outcome)] = &[
    ("X: i32,", "X: i32,", Outcome::Unchanged),
    ("", "X: Option<i32>,", Outcome::Applied),
    ("", "#[dd(default = 1)] X: i32,", Outcome::Applied),
    ("X: i32,", "#[dd(index)] X: i32,", Outcome::Applied),
    ("X: i32,", "X: i64,", Outcome::Applied),
    ("X: i32,", "X: Option<i32>,", Outcome::Applied),
    ("", "X: i32,", Outcome::Postponed),
    ("X: i64,", "X: i32,", Outcome::Postponed),
    ("X: Option<i32>,", "", Outcome::Postponed),
    ("X: Option<i32>,", r#"#[dd(fill = "0")] X: i32,"#, Outcome::Postponed),
    ("X: i32,", r#"#[dd(rename_from = "X")] X_new: i32,"#, Outcome::Postponed),
    ("X: String,", "X: i32,", Outcome::Refused),
    ("X: Option<i32>,", "X: i32,", Outcome::Refused),
    ("", "X: uuid::Uuid,", Outcome::Refused),
    ("X: uuid::Uuid,", "", Outcome::Refused),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Unchanged,
    Applied,
    /// At least one step waits until the old version is gone.
    Postponed,
    Refused,
}

fn tables(kind: Kind, fields: &str) -> Vec<Table> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("domain.rs");
    let source =
        format!("#[derive(Table)] pub struct Item {{ #[dd(pk, auto)] id: i64, {fields} }}");
    std::fs::write(&file, source).unwrap();
    let parsed = declare(&file, "", kind).unwrap();
    assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);
    parsed.schema.tables
}

#[track_caller]
fn assert_outcome(old: &str, new: &str, expected: &std::ops::RangeInclusive<Outcome>) {
    for kind in KINDS {
        let differences = compare(kind, &tables(kind, old), "v1", &tables(kind, new));
        let outcomes = differences.iter().map(|difference| match &difference.verdict {
            Verdict::Now | Verdict::Next => Outcome::Applied,
            Verdict::Waits { versions, .. } if versions[0].contains("v1") => Outcome::Postponed,
            Verdict::Refused(_) => Outcome::Refused,
            other => panic!("`{old}` to `{new}`: {other:?}"),
        });
        let outcome = outcomes.max().unwrap_or(Outcome::Unchanged);
        assert!(expected.contains(&outcome), "{kind:?}, `{old}` to `{new}`: {differences:#?}");
    }
}

#[test]
fn each_change_gets_its_documented_verdict() {
    for (old, new, outcome) in CHANGES {
        assert_outcome(&old.replace('X', "a"), &new.replace('X', "a"), &(*outcome..=*outcome));
    }
}

#[test]
fn a_change_of_another_column_never_weakens_a_verdict() {
    let join = |first: &str, second: &str| first.replace('X', "a") + &second.replace('X', "b");
    for first in CHANGES {
        for second in CHANGES {
            assert_outcome(
                &join(first.0, second.0),
                &join(first.1, second.1),
                &(first.2.max(second.2)..=Outcome::Refused),
            );
        }
    }
}

/// Returns the changes as a plan and the log describe them.
fn describe(kind: Kind, old: &str, new: &str) -> String {
    let differences = compare(kind, &tables(kind, old), "v1", &tables(kind, new));
    differences.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

#[test]
fn a_fill_that_the_old_version_can_outdate_is_a_warning() {
    for (old, new, is_outdated) in [
        ("a: i32", r#"a: i32, #[dd(fill = "a + id")] b: i32"#, true),
        ("c: i32", r#"#[dd(rename_from = "c")] a: i32, #[dd(fill = "a")] b: i32"#, true),
        ("a: i32", r#"a: i32, #[dd(fill = "id")] b: i32"#, false),
        ("a: i32", r#"a: i32, #[dd(generated = "a")] b: i32"#, false),
        ("a: i32", r#"a: i32, #[dd(tenant, fill = "a")] b: i32"#, false),
        ("a: i32", r#"#[dd(fill = "a", down(a = "b"))] b: i64"#, false),
        ("a: i32, b: Option<i32>", r#"a: i32, #[dd(fill = "a")] b: i32"#, false),
        ("", r#"a: Option<i32>, #[dd(fill = "a")] b: Option<i32>"#, false),
    ] {
        for kind in KINDS {
            let text = describe(kind, old, new);
            let part =
                if is_outdated { "updates `a` without recomputing it" } else { "recomputing" };
            assert_eq!(text.contains(part), is_outdated, "{kind:?}, `{new}`: {text}");
        }
    }
}

#[test]
fn a_change_that_can_surprise_names_its_risk() {
    let with_enum = |variants| format!("a: State }} pub enum State {{ {variants}");
    for (old, new, risk) in [
        ("a: i32", "b: i32", r#"write `#[dd(rename_from = "a")]`"#),
        ("a: i32", "a: Option<i32>", "can't read NULL"),
        ("a: i32", "a: i64", "can't read the new values"),
        (&*with_enum("Open"), &*with_enum("Open, Paid"), "can't read the new values"),
        ("", r#"#[dd(tenant, fill = "1")] org: i64"#, "the rows of all tenants"),
    ] {
        for kind in KINDS {
            let text = describe(kind, old, new);
            assert!(text.contains(risk), "{kind:?}, `{new}`: {text}");
        }
    }
}
