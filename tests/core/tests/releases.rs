//! The decisions of `release/bridge` while an old version runs, as docs/reference/releases.md
//! lists them.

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
    let source = format!("#[derive(Table)] pub struct Item {{ #[dd(pk)] id: i64, {fields} }}");
    std::fs::write(&file, source).unwrap();
    let parsed = declare(&file, "", kind).unwrap();
    assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);
    parsed.declared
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
