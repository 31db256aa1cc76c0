//! Releases of tables in other schemas of PostgreSQL, also beside a table of the same name.

use doudou_schema::plan::{Object, Options};
use doudou_schema::release::Settings;
use doudou_test_support::needs;
use doudou_test_support::postgres_server::servers;

use super::has_column;
use super::shop::{Shop, refused, remains};

const OLD: &str = "price: i32";
const RENAMED: &str = r#"#[dd(rename_from = "price")] cents: i32"#;

/// Returns a struct for the table `users` in this schema, with a key and these fields.
fn users_in(schema: &str, fields: &str) -> String {
    format!(
        r#"#[derive(Table)] #[dd(schema = "{schema}", name = "users")]
           struct In{schema} {{ #[dd(pk)] id: i32, {fields} }}"#
    )
}

/// Like [`users_in`], without a schema.
fn users(fields: &str) -> String {
    format!("#[derive(Table)] struct Users {{ #[dd(pk)] id: i32, {fields} }}")
}

/// Runs a test on an empty database, as a superuser whose own schema is `public`.
async fn on_postgres(test: impl AsyncFn(&Shop)) {
    let database = servers()[0].database("schemas").await;
    test(&Shop::new(database.url.clone()).await).await;
}

#[tokio::test]
async fn a_rename_ends_without_a_permission() {
    needs!(Postgres);
    on_postgres(async |shop| {
        let renamed = users_in("Auth", RENAMED);
        shop.start("1.0", &users_in("Auth", OLD)).await.unwrap();
        shop.run(r#"INSERT INTO "Auth".users VALUES (1, 990)"#).await;
        shop.start("2.0", &renamed).await.unwrap();
        shop.expire("1.0").await;

        let connection = &mut shop.connection().await;
        let mut release = shop.release("", "command", &renamed);
        let pass = release.plan(connection, &[]).await.unwrap();
        let forecast = release.forecast(connection, &pass).await.unwrap();

        assert_eq!(shop.command(&renamed).await.unwrap(), "");
        assert!(!has_column(&shop.db, r#""Auth".users"#, "price").await);
        assert!(forecast.losses.is_empty(), "{:?}", forecast.losses);
    })
    .await;
}

#[tokio::test]
async fn a_rename_permits_no_drop_in_a_table_of_the_same_name() {
    needs!(Postgres);
    for schema in [None, Some("public"), Some("Auth")] {
        let table = &format!(r#""{}".users"#, schema.unwrap_or("public"));
        let namesake = |fields| match schema {
            Some(schema) => users_in(schema, fields),
            None => users(fields),
        };
        on_postgres(async |shop| {
            shop.start("1.0", &(users_in("auth", OLD) + &namesake(OLD))).await.unwrap();
            shop.run(&format!("INSERT INTO {table} VALUES (1, 990)")).await;
            let renamed = users_in("auth", RENAMED);
            shop.start("2.0", &(renamed.clone() + &namesake(OLD))).await.unwrap();
            shop.expire("1.0").await;

            // Interrupt the rename before its last step, which drops the old column.
            shop.run(
                "CREATE FUNCTION fail() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
                     IF EXISTS (SELECT FROM pg_event_trigger_dropped_objects()
                                WHERE object_type = 'table column')
                     THEN RAISE 'interrupted'; END IF;
                 END $$",
            )
            .await;
            shop.run("CREATE EVENT TRIGGER fail ON sql_drop EXECUTE FUNCTION fail()").await;
            shop.command(&(renamed.clone() + &namesake(OLD))).await.unwrap_err();
            shop.run("DROP EVENT TRIGGER fail").await;
            shop.expire("2.0").await;

            let settings = Settings {
                ignores_versions: true,
                allowed_drops: vec!["auth.users.price".to_owned()],
                ..Settings::default()
            };
            let release =
                shop.release("", "command", &(renamed + &namesake(""))).with_settings(settings);
            let outcome = shop.sync(release).await;
            assert!(has_column(&shop.db, table, "price").await, "{table} has lost its column");
            refused(outcome, "price");
        })
        .await;
    }
}

#[tokio::test]
async fn a_constraint_that_rows_violate_is_postponed_only_in_its_table() {
    needs!(Postgres);
    on_postgres(async |shop| {
        let both = |fields| users_in("auth", fields) + &users(fields);
        shop.start("1.0", &both("code: i32")).await.unwrap();
        shop.run("INSERT INTO auth.users VALUES (1, 7), (2, 7)").await;
        let unique = both("#[dd(unique)] code: i32");
        shop.start_unchanged("2.0", &unique).await;
        remains(shop.start("2.0", &unique).await, "auth.users: ");
        shop.fails("INSERT INTO users VALUES (1, 7), (2, 7)").await;

        // The next version inherits the missing constraint.
        shop.expire("1.0").await;
        remains(shop.start("3.0", &unique).await, "auth.users: ");
    })
    .await;
}

#[tokio::test]
async fn a_postponed_constraint_follows_a_renamed_table() {
    needs!(Postgres);
    on_postgres(async |shop| {
        shop.start("1.0", &users_in("auth", "code: i32")).await.unwrap();
        shop.run("INSERT INTO auth.users VALUES (1, 7), (2, 7)").await;
        let renamed = r#"#[derive(Table)] #[dd(schema = "auth", rename_from = "users")]
            struct People { #[dd(pk)] id: i32, #[dd(unique)] code: i32 }"#;
        shop.start_unchanged("1.1", &users_in("auth", "#[dd(unique)] code: i32")).await;
        remains(shop.start("2.0", renamed).await, "duplicate");
    })
    .await;
}

#[tokio::test]
async fn a_column_keeps_its_type_while_a_value_needs_it() {
    needs!(Postgres);
    for schema in ["auth", "public"] {
        on_postgres(async |shop| {
            let sized = |size| {
                users_in(schema, &format!(r#"#[dd(type = "varchar({size})")] name: String"#))
            };
            shop.start("1.0", &sized(9)).await.unwrap();
            shop.run(&format!("INSERT INTO {schema}.users VALUES (1, 'Augusta')")).await;
            shop.expire("1.0").await;
            remains(shop.start("2.0", &sized(3)).await, "`name`");
        })
        .await;
    }
}

#[tokio::test]
async fn a_new_column_is_judged_by_the_field_of_its_own_table() {
    needs!(Postgres);
    on_postgres(async |shop| {
        let token = "token: uuid::Uuid";
        shop.command(&(users_in("auth", "") + &users(token))).await.unwrap();
        let tables = shop.tables(&(users_in("auth", token) + &users(token)));
        let mut connection = shop.connection().await;
        let plan = connection.plan(&tables, &Options::default()).await.unwrap();
        assert!(plan.changes().any(|change| change.object() == Object::Column("token")));

        let fills = doudou_schema::fills(&connection.naming(), &plan, &tables);
        let schemas: Vec<_> =
            fills.iter().map(|fill| tables[fill.position.0].namespace.as_deref()).collect();
        assert_eq!(schemas, [Some("auth")]);
    })
    .await;
}

#[tokio::test]
async fn a_saved_plan_leaves_a_table_of_the_same_name_alone() {
    needs!(Postgres);
    on_postgres(async |shop| {
        let both = |fields| users_in("public", fields) + &users_in("auth", "");
        shop.command(&both("")).await.unwrap();
        let connection = &mut shop.connection().await;
        let mut release = shop.release("", "command", &both("note: Option<i32>"));
        let pass = release.plan(connection, &[]).await.unwrap();
        let forecast = release.forecast(connection, &pass).await.unwrap();
        let saved = release.save(connection, &pass, &forecast).await.unwrap();

        shop.run("ALTER TABLE auth.users ADD price int").await;
        let pass = release.follow(connection, &saved, &[]).await.unwrap();
        assert!(pass.plan.changes_by_table().map(|(table, _)| table).eq(["users"]), "{pass:?}");
    })
    .await;
}

#[tokio::test]
async fn the_history_of_a_table_permits_no_drop_in_one_of_the_same_name() {
    needs!(Postgres);
    on_postgres(async |shop| {
        let both = |fields| users_in("auth", fields) + &users("code: i32");
        shop.start("1.0", &both("code: i32")).await.unwrap();
        let indexed = both(r#"#[dd(index(name = "by_code"))] code: i32"#);
        shop.command(&indexed).await.unwrap();
        shop.run("CREATE INDEX by_code ON public.users (code)").await;
        refused(shop.command(&indexed).await, "by_code");
    })
    .await;
}
