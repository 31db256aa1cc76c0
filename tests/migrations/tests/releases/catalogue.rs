//! Migrations of tables with unmanaged objects, lost triggers and few rights.

use doudou_schema::Kind;
use doudou_test_support::{mysql_server, needs, postgres_server};

use super::shop::{Shop, item, on_all, refused, remains};

async fn lose_triggers(shop: &Shop) {
    for part in ["", "_insert", "_update", "_back"] {
        shop.drop_trigger(&format!("doudou_link_000001{part}")).await;
    }
}

#[tokio::test]
async fn a_lost_trigger_is_created_again_and_differing_rows_stop_everything() {
    on_all(async |shop| {
        let renamed = shop.begin_rename().await;
        lose_triggers(shop).await;
        shop.run("INSERT INTO item (id, price) VALUES (2, 5)").await;
        shop.start("1.0", &item("price: i32")).await.unwrap();
        shop.run("UPDATE item SET price = 1500 WHERE id = 1").await;
        shop.expect("cents", &[1500, 5]).await;

        lose_triggers(shop).await;
        shop.run("UPDATE item SET price = 6 WHERE id = 2").await;
        shop.expire("1.0").await;
        refused(shop.start("2.0", &renamed).await, "disagree in some rows");
        refused(shop.command(&renamed).await, "disagree in some rows");
        shop.run("UPDATE item SET cents = price").await;
        assert_eq!(shop.command(&renamed).await.unwrap(), "");
        shop.expect("cents", &[1500, 6]).await;
    })
    .await;
}

#[tokio::test]
async fn a_lost_fill_catches_up() {
    let new = item(r#"#[dd(fill = "euros * 100", down(euros = "cents / 100"))] cents: i32"#);
    on_all(async |shop| {
        shop.start("1.0", &item("euros: i32")).await.unwrap();
        shop.start("2.0", &new).await.unwrap();
        lose_triggers(shop).await;
        shop.run("INSERT INTO item (id, euros) VALUES (1, 5)").await;
        shop.start("2.0", &new).await.unwrap();
        shop.expect("cents", &[500]).await;
        lose_triggers(shop).await;
        shop.run("UPDATE item SET euros = 6").await;
        refused(shop.start("2.0", &new).await, "disagree in some rows");
    })
    .await;
}

#[tokio::test]
async fn only_the_command_ends_a_rename_and_other_objects_hold_it_up() {
    on_all(async |shop| {
        let renamed = shop.begin_rename().await;
        shop.expire("1.0").await;
        remains(shop.start("2.0", &renamed).await, "finish it with `doudou ddl sync`");
        shop.run("CREATE VIEW sales AS SELECT price FROM item").await;
        remains(shop.command(&renamed).await, "the view `sales`");
        shop.run("DROP VIEW sales").await;
        shop.run("CREATE VIEW sales AS SELECT cents AS price FROM item").await;
        shop.run("CREATE INDEX by_price ON item (price, id)").await;
        let (Ok(text) | Err(text)) = shop.command(&renamed).await;
        assert!(text.contains("by_price"), "{text}");
        shop.run("UPDATE item SET cents = 7").await;
        shop.expect("price", &[7]).await;
        shop.run(if shop.kind == Kind::MySql {
            "DROP INDEX by_price ON item"
        } else {
            "DROP INDEX by_price"
        })
        .await;
        assert_eq!(shop.command(&renamed).await.unwrap(), "");
        assert!(!shop.has("price").await);
    })
    .await;
}

#[tokio::test]
async fn a_trigger_that_would_compete_with_ours_refuses_the_start() {
    on_all(async |shop| {
        shop.start("1.0", &item("price: i32")).await.unwrap();
        let trigger = match shop.kind {
            Kind::Postgres => {
                let body = "BEGIN NEW.price := abs(NEW.price); RETURN NEW; END";
                shop.run(&format!(
                    "CREATE FUNCTION fix() RETURNS trigger LANGUAGE plpgsql AS '{body}'"
                ))
                .await;
                "BEFORE UPDATE ON item FOR EACH ROW EXECUTE FUNCTION fix()"
            }
            Kind::MySql => "BEFORE UPDATE ON item FOR EACH ROW SET NEW.price = abs(NEW.price)",
            Kind::Sqlite => "AFTER UPDATE ON item BEGIN UPDATE item SET price = abs(price); END",
        };
        shop.run(&format!("CREATE TRIGGER positive {trigger}")).await;
        for field in [r#"rename_from = "price""#, r#"fill = "price", down(price = "cents")"#] {
            refused(
                shop.start("2.0", &item(&format!("#[dd({field})] cents: i32"))).await,
                "the trigger `positive`",
            );
        }
        // MySQL runs the newest trigger last, so a fill sees the final row.
        let filled =
            shop.start("2.0", &item(r#"price: i32, #[dd(fill = "price * 2")] twice: i32"#)).await;
        assert_eq!(filled.is_ok(), shop.kind == Kind::MySql, "{filled:?}");
    })
    .await;
}

#[tokio::test]
async fn policies_and_grants_apply_to_both_names() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("policies").await;
    let shop = Shop::new(database.url.clone()).await;
    shop.start("1.0", &item("price: i32")).await.unwrap();
    let setup = "INSERT INTO item VALUES (1, 5), (2, 6); ALTER TABLE item ENABLE ROW LEVEL SECURITY; \
                 CREATE POLICY cheap ON item USING (price < 6); GRANT SELECT (id, price) ON item TO {}";
    let reader = super::connect(&database.account(setup).await, &[]).await;
    let renamed = r#"#[dd(name = "article", rename_from = "item")]"#.to_owned()
        + &item(r#"#[dd(rename_from = "price")] cents: i32"#);
    let expect = async || {
        assert_eq!(reader.query::<i32>("SELECT cents FROM article", ()).await.unwrap(), [5]);
    };
    shop.start("2.0", &renamed).await.unwrap();
    expect().await;
    shop.run("DROP VIEW article").await;
    shop.start("2.0", &renamed).await.unwrap();
    expect().await;
    shop.expire("1.0").await;
    remains(shop.command(&renamed).await, "the policy `cheap");
    shop.run("ALTER POLICY cheap ON article USING (cents < 6)").await;

    let unseen = "ALTER TABLE article DISABLE TRIGGER USER; UPDATE article SET price = 8 WHERE id = 2; \
                  ALTER TABLE article ENABLE ALWAYS TRIGGER doudou_link_000001";
    database.run(unseen).await.unwrap();
    refused(shop.command(&renamed).await, "disagree in some rows");
    shop.run("UPDATE article SET cents = price").await;
    assert_eq!(shop.command(&renamed).await.unwrap(), "");
    expect().await;
}

#[tokio::test]
async fn a_missing_right_is_found_before_the_first_change() {
    for server in mysql_server::servers() {
        let database = server.database("rights").await;
        let account = database
            .account("GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER ON * TO {}")
            .await;
        let shop = Shop::new(account.url.clone()).await;
        let renamed = item(r#"#[dd(rename_from = "price")] cents: i32"#);
        shop.start("1.0", &item("price: i32")).await.unwrap();
        refused(shop.start("2.0", &renamed).await, "checking the rights");
        assert!(!shop.has("cents").await);
        shop.start("1.1", &item("price: i32, stock: Option<i64>")).await.unwrap();

        // The account can't see the triggers of the administrator, and still tells their state.
        let administrator = Shop::new(database.url.clone()).await;
        administrator.command(&renamed).await.unwrap();
        shop.start("2.0", &renamed).await.unwrap();
        lose_triggers(&administrator).await;
        refused(shop.start("2.0", &renamed).await, "create the trigger of `cents` again");
        for event in ["insert", "update"] {
            let trigger = format!("doudou_link_000001_{event} BEFORE {event} ON item FOR EACH ROW");
            administrator
                .run(&format!(
                    "CREATE DEFINER = retired@localhost TRIGGER {trigger} SET NEW.cents = NEW.price"
                ))
                .await;
        }
        shop.fails("INSERT INTO item (id, price) VALUES (1, 5)").await;
        administrator.command(&renamed).await.unwrap();
        shop.run("INSERT INTO item (id, price) VALUES (1, 5)").await;
        shop.expect("cents", &[5]).await;
    }
}

#[tokio::test]
async fn objects_that_use_whole_rows_refuse_a_second_column() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("rows").await;
    let shop = Shop::new(database.url.clone()).await;
    shop.start("1.0", &item("pin: i32")).await.unwrap();
    let renamed = item(r#"#[dd(rename_from = "pin")] code: i32"#);
    let audit = "CREATE TABLE audit (LIKE item); CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql \
                 AS 'BEGIN INSERT INTO audit SELECT NEW.*; RETURN NEW; END'; \
                 CREATE TRIGGER audit AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION audit()";
    for (create, text, remove) in [
        (
            "CREATE VIEW shown AS SELECT to_jsonb(item) - 'pin' FROM item",
            "`shown`",
            "DROP VIEW shown",
        ),
        (audit, "passes on whole rows", "DROP TRIGGER audit ON item"),
        ("CREATE TABLE child () INHERITS (item)", "inherit", "DROP TABLE child"),
    ] {
        database.run(create).await.unwrap();
        refused(shop.start("2.0", &renamed).await, text);
        database.run(remove).await.unwrap();
    }
    shop.start("2.0", &renamed).await.unwrap();

    // An open session has compiled the trigger for the narrow type.
    let mut lent = shop.db.sqlx::<sqlx::PgConnection>().await.unwrap();
    sqlx::raw_sql("INSERT INTO item (id, pin) VALUES (1, 1)")
        .execute(lent.connection())
        .await
        .unwrap();
    shop.start("3.0", &renamed.replace("code: i32", "code: i64")).await.unwrap();
    sqlx::raw_sql("INSERT INTO item (id, pin) VALUES (2, 2)")
        .execute(lent.connection())
        .await
        .unwrap();
}
