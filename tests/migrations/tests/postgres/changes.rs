//! Changes of tables that have rows.

use doudou_schema::plan::{Allow, Error, Options, Work};
use doudou_test_support::needs;
use doudou_test_support::postgres_server::servers;
use sqlx::PgConnection;

use super::{apply, column, connect, plan, sync, tables};

enum Outcome {
    /// Nothing differs.
    Same,
    /// The change needs no permission, and no table is rewritten.
    Cheap,
    /// The change needs no permission.
    Arrives,
    /// The change is refused with this text, unless it is permitted.
    Loses(&'static str),
    /// The change is refused with this text in any case.
    Refused(&'static str),
}
use Outcome::{Arrives, Cheap, Loses, Refused, Same};

/// The columns of `t` after its `id`; its rows and further statements; its fields and further
/// items; the outcome; and a condition that all rows meet afterwards.
type Case = (&'static str, &'static str, &'static str, Outcome, &'static str);

#[rustfmt::skip]
const CASES: &[Case] = &[
    // Columns
    ("a text", "('x')", "n: i32, a: Option<String>, s: String }", Cheap, "n = 0 AND s = ''"),
    ("a text", "('x')", "a: Option<String>, day: NaiveDate }", Refused("rows without a value"), ""),
    ("a text", "('x'), ('y')", r#"a: Option<String>, #[dd(unique, default = "uuid()")] u: Uuid }"#, Arrives, ""),
    ("a text", "('x'), ('y')", "a: Option<String>, #[dd(unique)] n: i32 }", Refused("2 rows with a duplicate"), ""),
    ("a text, b int", "('x', 1)", "a: Option<String> }", Loses("1 rows that hold a value"), "a = 'x'"),
    ("a text", "('x')", "a: String }", Cheap, ""),
    ("a int", "(1), (NULL)", "#[dd(default = 7)] a: i32 }", Loses("1 rows with NULL"), "a IN (1, 7)"),
    ("a date", "(NULL)", "a: NaiveDate }", Refused("1 rows with NULL"), ""),
    ("a text CHECK (a <> '')", "('x'); CREATE INDEX ON t (a)", r#"#[dd(rename_from = "a", index, check = "b <> ''")] b: Option<String> }"#, Cheap, "b = 'x' AND to_regclass('t_b_idx') IS NOT NULL"),
    ("a int, g int GENERATED ALWAYS AS (a + 1) STORED", "(1)", r#"a: Option<i64>, #[dd(generated = "a + 2", stored)] g: Option<i32> }"#, Arrives, "g = 3"),
    ("a int, g int", "(1, 9)", r#"a: Option<i32>, #[dd(generated = "a + 2")] g: Option<i32> }"#, Loses("computed anew"), "g = 3"),
    // Types
    ("a varchar(3), n numeric(4,1)", "('x', 1.5)", r#"a: Option<String>, #[dd(type = "decimal(9,1)")] n: Option<Decimal> }"#, Cheap, "n = 1.5"),
    ("a text", "('xy')", r#"#[dd(type = "varchar(2)")] a: Option<String> }"#, Arrives, "a = 'xy'"),
    ("a text", "('xy ')", r#"#[dd(type = "varchar(2)")] a: Option<String> }"#, Loses("1 rows whose value changes"), "a = 'xy'"),
    ("n numeric(6,3)", "(0.125), (0.1)", r#"#[dd(type = "numeric(6,1)")] n: Option<Decimal> }"#, Loses("1 rows whose value"), "n = 0.1"),
    ("at timestamp", "('2001-02-03 04:05:06.7')", r#"#[dd(type = "datetime(0)")] at: Option<NaiveDateTime> }"#, Loses("1 rows whose value"), ""),
    ("at timestamp", "('2001-02-03 04:05')", "at: Option<DateTime<Utc>> }", Cheap, "at = '2001-02-03 04:05Z'"),
    ("n bigint", "(9007199254740993)", "n: Option<f64> }", Loses("1 rows whose value"), ""),
    ("n real", "(0.1)", "n: Option<f64> }", Arrives, "n = 0.1"),
    ("n text DEFAULT '1'", "('42')", "#[dd(default = 1)] n: Option<i32> }", Arrives, "n = 42"),
    ("n text", "('042')", "n: Option<i32> }", Loses("1 rows whose value"), "n = 42"),
    ("n text", "('many')", "n: Option<i32> }", Refused("can't be converted"), ""),
    ("n int", "(-1)", "n: Option<u16> }", Refused("1 rows that fail the check"), ""),
    ("a text", "('x,y')", "a: Option<Vec<String>> }", Arrives, "a[1] = 'x,y'"),
    ("n numeric UNIQUE", "(1.1), (1.2)", "#[dd(unique)] n: Option<i32> }", Refused("2 rows with a duplicate"), ""),
    // Enums
    ("e text", "('Up'); CREATE TYPE way AS ENUM ('Up'); ALTER TABLE t ALTER e TYPE way USING e::way", r#"#[dd(default = "'Down'")] e: Option<Way> } pub enum Way { Down, Up }"#, Cheap, "e > 'Down'"),
    ("e text", "('Up'); CREATE TYPE way AS ENUM ('Up', 'In', 'Down'); ALTER TABLE t ALTER e TYPE way USING e::way", "e: Option<Way> } pub enum Way { Down, Up }", Arrives, "e > 'Down'"),
    ("e text", "('In')", "e: Option<Way> } pub enum Way { Down, Up }", Refused("1 rows with a value that is no label"), ""),
    ("n int", "(1), (1)", r#"e: Way, #[dd(unique(where = "e = 'Down'"))] n: Option<i32> } pub enum Way { Down, Up }"#, Refused("2 rows with a duplicate"), ""),
    ("n int", "(1), (1)", r#"e: Way, #[dd(unique(where = "e = 'Up'"))] n: Option<i32> } pub enum Way { Down, Up }"#, Cheap, "e = 'Down'"),
    ("n int", "(1), (1)", r#"e: Way, #[dd(unique(where = "e < 'Up'"))] n: Option<i32> } pub enum Way { Down, Up }"#, Refused("the server refuses"), ""),
    ("n int", "(1)", r#"n: Option<i32>, #[dd(check = "e <> 'Down'")] e: Way } pub enum Way { Down, Up }"#, Refused("1 rows that fail the check"), ""),
    ("n int", "(1)", r#"n: Option<i32>, #[dd(check = "e::way = 'Up'::way")] e: Way } pub enum Way { Down, Up }"#, Refused("the server refuses"), ""),
    // Sequences
    ("n serial", "(DEFAULT); SELECT setval('t_n_seq', 50)", "#[dd(auto)] n: i64 }", Arrives, "nextval('t_n_seq') = 51"),
    ("n int NOT NULL", "(8)", r#"#[dd(auto = "serial")] n: i32 }"#, Cheap, "nextval('t_n_seq') = 9"),
    // Keys
    ("n int CONSTRAINT old UNIQUE", "(1)", "#[dd(unique(constraint))] n: Option<i32> }", Cheap, "to_regclass('t_n_key') IS NOT NULL"),
    ("n int", "(1); CREATE UNIQUE INDEX t_n_idx ON t (n)", "#[dd(index(desc))] n: Option<i32> }", Cheap, ""),
    ("n int", "(5)", "#[dd(references(T.id))] n: Option<i32> }", Refused("1 rows that refer to no row"), ""),
    ("n int", "(5)", "n: Option<i32>, #[dd(references(T.id))] up: i32 }", Refused("add the column as an `Option`"), ""),
    ("n int REFERENCES t", "(1)", r#"#[dd(references(T.id, on_delete = "cascade"))] n: Option<i64> }"#, Arrives, "n = 1"),
    ("a varchar(5) DEFAULT 'x' CHECK (a IN ('x', 'y')), d interval DEFAULT '1 hour'", "('x')", r#"#[dd(type = "VARCHAR (5)", default = "'x'", check = "`a` in ('x','y')")] a: Option<String>, #[dd(default = "'60 min'")] d: Option<TimeDelta> }"#, Same, ""),
    // Other objects
    ("n int", "(1); CREATE VIEW seen AS SELECT n FROM t", "n: Option<i64> }", Refused("view seen"), ""),
    ("n int", "(1); CREATE POLICY mine ON t USING (n = 1)", "}", Refused("policy mine on table t"), ""),
    ("n int", "(NULL); CREATE VIEW seen AS SELECT n FROM t", "n: i32 }", Loses("1 rows with NULL"), "(TABLE seen) = 0"),
    ("n int UNIQUE", "(1); CREATE TABLE other (n int REFERENCES t (n))", "n: Option<i32> }", Refused("constraint other_n_fkey"), ""),
];

/// Returns the rows of `t`, and a value that changes with every statement on it.
async fn state(client: &mut PgConnection) -> Vec<String> {
    let query = "SELECT t::text FROM t UNION ALL SELECT concat(oid, xmin) FROM pg_class \
                 WHERE relnamespace = 'public'::regnamespace ORDER BY 1";
    column(client, query).await
}

#[tokio::test]
async fn a_change_arrives_or_is_refused_and_loses_nothing_without_permission() {
    const ALL: &[Allow] = &[Allow::Drop, Allow::DataLoss];
    for server in servers() {
        let database = server.database("changes").await;
        let mut connection = connect(&database.url).await;
        let client = &mut database.connect().await;
        for (columns, rows, fields, outcome, holds) in CASES {
            let case = format!("{}: {columns} → {fields}", server.name);
            let sql = format!(
                "DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE t ({columns}, \
                 id int GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY); INSERT INTO t VALUES {rows}"
            );
            column(client, &sql).await;
            let tables = tables(&format!("pub struct T {{ #[dd(pk, auto)] id: i32, {fields}"));
            let before = state(client).await;
            let file = "SELECT pg_relation_filenode('t')";
            let old_file = column(client, file).await;
            let planned = plan(&mut connection, &tables).await;
            assert_eq!(planned.is_empty(), matches!(outcome, Same), "{case}: {planned:#?}");
            let rewrites = (planned.statements.iter())
                .any(|statement| connection.cost(statement).unwrap().work == Work::Rewrite);
            if let Loses(text) | Refused(text) = outcome {
                let allow = if matches!(outcome, Refused(_)) { ALL } else { &[] };
                let error = apply(&mut connection, &tables, allow).await.expect_err(&case);
                assert!(matches!(error, Error::Refused(_)), "{case}: {error}");
                assert!(error.to_string().contains(text), "{case}: {error}");
                assert_eq!(state(client).await, before, "{case}");
            }
            let allow = match outcome {
                Refused(_) => continue,
                Loses(_) => ALL,
                Same | Cheap | Arrives => &[],
            };
            assert_eq!(
                apply(&mut connection, &tables, allow).await.expect(&case).failed,
                None,
                "{case}"
            );
            assert_eq!(plan(&mut connection, &tables).await.statements, [], "{case}");
            assert_eq!(column(client, file).await != old_file, rewrites, "{case}");
            assert!(!(rewrites && matches!(outcome, Cheap)), "{case}");
            if !holds.is_empty() {
                assert_eq!(
                    column(client, &format!("SELECT bool_and({holds}) FROM t")).await,
                    ["t"],
                    "{case}"
                );
            }
        }
    }
}

#[tokio::test]
async fn mysql_spellings_run_and_wrong_definitions_are_named() {
    let portable = tables(
        r#"#[dd(engine = "InnoDB")] pub struct T {
            #[dd(pk, auto, type = "int(11) unsigned")] id: u32,
            #[dd(type = "tinyint(1)", default = 1, check = "`on` = 1")] on: bool,
            #[dd(type = "mediumtext", collation = "utf8mb4_bin", unique(prefix = 2))] a: Option<String>,
            #[dd(type = "datetime(3)", default = "CURRENT_TIMESTAMP(3)")] at: DateTime<Utc>,
            #[dd(type = "enum('x','y')", default = "'y'")] e: String,
            #[dd(default = 255)] small: u8,
        }"#,
    );
    for server in servers() {
        let database = server.database("portable").await;
        let mut connection = connect(&database.url).await;
        sync(&mut connection, &portable).await;
        assert!(plan(&mut connection, &portable).await.kept[0].reason.contains("`engine`"));
        database.run("INSERT INTO t (a) VALUES ('abc')").await.unwrap();
        for wrong in ["(a) VALUES ('abd')", "(small) VALUES (256)", "(e) VALUES ('z')"] {
            assert!(database.run(&format!("INSERT INTO t {wrong}")).await.is_err(), "{wrong}");
        }
        for (field, text) in [
            (r#"#[dd(type = "nothing")] x: String"#, "column `x`: type \"nothing\" does not exist"),
            (r#"#[dd(check = "nothing(x)")] x: i32"#, "function nothing(integer) does not exist"),
            (r#"#[dd(index(where = "y > 0"))] x: i32"#, "column \"y\" does not exist"),
            (r#"#[dd(default = "1); DROP TABLE t; SELECT (1")] x: i32"#, "has a semicolon"),
            ("#[dd(invisible)] x: Option<i32>", "PostgreSQL has no `invisible`"),
        ] {
            let wrong = tables(&format!("pub struct T {{ {field} }}"));
            let error = connection.plan(&wrong, &Options::default()).await.unwrap_err();
            assert!(error.to_string().contains(text), "{}: {error}", server.name);
        }
    }
}

#[tokio::test]
async fn partitions_made_at_run_time_follow_their_parent_and_are_not_pruned() {
    let with = |field: &str| {
        tables(&format!(r#"#[dd(partition_by = "LIST (k)")] pub struct T {{ k: i32, {field} }}"#))
    };
    for server in servers() {
        let database = server.database("partitions").await;
        let mut connection = connect(&database.url).await;
        sync(&mut connection, &with("")).await;
        let sql = "CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1); INSERT INTO t VALUES (1)";
        database.run(sql).await.unwrap();
        let indexed = with("#[dd(index)] n: i32");
        let done = sync(&mut connection, &indexed).await.done;
        assert!(
            done.iter().any(|done| done
                .statement
                .sql
                .starts_with("CREATE INDEX CONCURRENTLY \"t1_n_idx\""))
        );
        let mut options = Options::default();
        options.prune = true;
        assert_eq!(connection.plan(&indexed, &options).await.unwrap().statements, []);

        let other = tables(
            r#"#[dd(partition_by = "HASH (k)")] pub struct T { k: i32, #[dd(index)] n: i32 }"#,
        );
        let error = apply(&mut connection, &other, &[]).await.unwrap_err().to_string();
        assert!(error.contains("under a new name"), "{error}");
    }
}

#[tokio::test]
async fn a_table_is_not_renamed_to_the_name_of_an_index() {
    needs!(Postgres);
    let database = servers()[0].database("namesake").await;
    database.run("CREATE TABLE t (id int PRIMARY KEY); CREATE INDEX u ON t (id)").await.unwrap();
    let renamed = tables(r#"#[dd(rename_from = "t")] pub struct U { #[dd(pk)] id: i32 }"#);
    let error = apply(&mut connect(&database.url).await, &renamed, &[]).await.unwrap_err();
    assert!(error.to_string().contains("an index has its new name"), "{error}");
}
