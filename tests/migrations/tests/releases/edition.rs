//! Adding the edition while an older version runs.

use doudou_schema::Kind;
use doudou_test_support::ddl_program::Folder;

use super::shop::{item, on_all};

#[tokio::test]
async fn a_refusal_of_the_wider_columns_names_the_setting_that_keeps_them() {
    on_all(async |shop| {
        let structs = item("at: chrono::DateTime<chrono::Utc>, price: rust_decimal::Decimal");
        shop.start("1.0", &structs).await.unwrap();
        let folder = Folder::new().with("src/domain.rs", &structs);
        let sync = |lines: &str| {
            folder.write("Cargo.toml", &format!("[package.metadata.doudou]\n{lines}"));
            folder.run("sync", &[("DATABASE_URL", &shop.url)])
        };
        // PostgreSQL's columns are always wide.
        if shop.kind != Kind::Postgres {
            sync("edition = '2027'").ended(1).prints("`item.at`").prints("`wide-columns = false`");
            folder.run("plan", &[("DATABASE_URL", &shop.url)]).prints("`wide-columns = false`");
        }
        sync("edition = '2027'\nwide-columns = false").ended(0).prints("nothing to do");
    })
    .await;
}
