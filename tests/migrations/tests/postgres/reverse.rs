//! Tables that become structs, and tables again.

use doudou_ddl::emit::{update_declared, write};
use doudou_test_support::postgres_server::servers;

use super::{connect, declared, plan, sync, tables};

/// The objects that no struct declares.
const GIVEN: &str = "CREATE DOMAIN year AS integer; CREATE SEQUENCE shared; CREATE TABLE empty ();";

const TABLES: &str = r#"
    CREATE SCHEMA audit; CREATE TYPE audit."Level" AS ENUM ('low', 'very high');
    CREATE TABLE "Shop" ("Id" int GENERATED ALWAYS AS IDENTITY (START 10 INCREMENT 5) PRIMARY KEY,
      name varchar(20) COLLATE "C" NOT NULL DEFAULT 'it''s' CHECK (name IN ('it''s', 'b')),
      since year, levels audit."Level"[] DEFAULT '{low}', open daterange, doc jsonb DEFAULT '{}',
      n bigint DEFAULT nextval('shared'), twice bigint GENERATED ALWAYS AS (n * 2) STORED,
      CONSTRAINT apart EXCLUDE USING gist (open WITH &&), UNIQUE (name, since) DEFERRABLE)
      WITH (fillfactor = 80);
    COMMENT ON COLUMN "Shop".name IS 'As on the sign.';
    CREATE INDEX constant ON "Shop" ((true));
    CREATE INDEX found ON "Shop" (lower(name) text_pattern_ops DESC NULLS LAST) INCLUDE (n) WHERE n > 0;
    CREATE INDEX ON "Shop" USING gin (doc jsonb_path_ops);
    CREATE TABLE audit.event (id bigserial, day date, shop int REFERENCES "Shop" ON DELETE CASCADE,
      PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
    CREATE TABLE audit.early PARTITION OF audit.event FOR VALUES FROM (MINVALUE) TO ('2000-01-01');
    ALTER INDEX audit.early_pkey RENAME TO first_key;
    CREATE UNLOGGED TABLE base (a int CHECK (a > 0)); CREATE UNLOGGED TABLE heir (b text) INHERITS (base);
    ALTER TABLE heir ADD CONSTRAINT later CHECK (b <> '') NOT VALID;"#;

const CATALOGUE: &str = "
    SELECT concat_ws(' ', table_schema, table_name, ordinal_position, column_name, udt_name, domain_name,
        character_maximum_length, is_nullable, column_default, collation_name, identity_generation,
        identity_start, identity_increment, generation_expression)
      FROM information_schema.columns WHERE table_schema IN ('public', 'audit')
    UNION ALL SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid > 16383
      AND indrelid::regclass::text !~ '^pg_'
    UNION ALL SELECT concat_ws(' ', conrelid::regclass, conname, convalidated, condeferrable, confdeltype)
      FROM pg_constraint WHERE conrelid > 16383 AND contype <> 'n'
    UNION ALL SELECT concat_ws(' ', relname, relpersistence, reloptions, pg_get_expr(relpartbound, oid),
        col_description(oid, 2)) FROM pg_class WHERE oid > 16383 AND relkind IN ('r', 'p', 'S')
    ORDER BY 1";

#[tokio::test]
async fn structs_and_definitions_reproduce_their_tables() {
    for server in servers() {
        let original = server.database("original").await;
        original.run(&format!("{GIVEN}{TABLES}")).await.unwrap();
        let mut connection = connect(&original.url).await;
        let folder = tempfile::tempdir().unwrap();
        let described = connection.describe(&[], "").await.unwrap();
        let edits =
            update_declared(folder.path(), "", &Default::default(), &described.tables, None);
        write(&edits.unwrap()).unwrap();
        let structs = declared(folder.path());
        assert_eq!(plan(&mut connection, &structs).await.statements, [], "{}", server.name);

        let copy = server.database("copy").await;
        let scripted = server.database("scripted").await;
        copy.run(GIVEN).await.unwrap();
        sync(&mut connect(&copy.url).await, &structs).await;
        scripted
            .run(&format!("{GIVEN}{}", connection.definitions("").await.unwrap().0))
            .await
            .unwrap();
        let expected = original.column(CATALOGUE).await;
        assert_eq!(copy.column(CATALOGUE).await, expected, "{}", server.name);
        assert_eq!(scripted.column(CATALOGUE).await, expected, "{}", server.name);
    }
}

#[tokio::test]
async fn a_description_has_the_spelling_of_the_structs() {
    let structs = tables(
        r#"pub struct T {
            #[dd(pk, auto)] id: u64,
            #[dd(type = "tinytext", default = "'x'", check = "a BETWEEN 'a' AND 'z'", index)] a: String,
            sizes: Vec<i8>,
        }"#,
    );
    for server in servers() {
        let database = server.database("spelling").await;
        let mut connection = connect(&database.url).await;
        sync(&mut connection, &structs).await;
        assert_eq!(connection.describe(&structs, "").await.unwrap().tables, structs);
        let fresh = connection.describe(&[], "").await.unwrap().tables.remove(0);
        let types = |table: &doudou_schema::declared::Table| {
            table.columns.iter().map(|column| column.ty.clone()).collect::<Vec<_>>()
        };
        assert_eq!((types(&fresh), fresh.checks.len()), (types(&structs[0]), 1), "{}", server.name);
    }
}

#[tokio::test]
async fn a_description_omits_an_expression_that_an_inherited_column_lacks() {
    let with_heir = |attribute: &str| {
        tables(&format!(
            r#"pub struct Base {{ a: i32, total: i32 }}
            #[derive(Table)] #[dd(inherits(Base))] struct Heir {{ {attribute} total: i32 }}"#
        ))
    };
    for server in servers() {
        let database = server.database("inherited_expression").await;
        let mut connection = connect(&database.url).await;
        sync(&mut connection, &with_heir("")).await;
        let stated = with_heir(r#"#[dd(generated = "a * 2")]"#);
        let described = connection.describe(&stated, "").await.unwrap().tables;
        let heir = described.iter().find(|table| table.name == "heir").unwrap();
        let total = heir.columns.iter().find(|column| column.name == "total").unwrap();
        assert_eq!(total.generated, None, "{}", server.name);
    }
}
