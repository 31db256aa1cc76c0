//! `Db::sync` leaves the tables of other tools alone.

use std::time::Duration;

use doudou_db::Error;
use doudou_ddl::{Options, sqlite};
use doudou_test_support::fails;
use sqlx::{AssertSqlSafe, Executor as _};

use crate::{dao, start};

#[tokio::test]
async fn a_table_of_another_tool_is_converted_only_on_request() {
    for options in ["", "STRICT"] {
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}/a.db?mode=rwc", folder.path().display());
        let mut other = sqlite::open(&url, Duration::from_secs(30)).await.unwrap();
        let create = format!("CREATE TABLE Log (line TEXT /* any text */ UNIQUE) {options}");
        other.execute(AssertSqlSafe(create)).await.unwrap();
        let before = sqlite::definitions(&mut other, "").await.unwrap();
        for mode in ["apply", "check"] {
            for part in ["`Log`", "DB_SYNC=off", "`doudou ddl sync`"] {
                fails!(start(&url, &[("DB_SYNC", mode)]), Error::Schema(_), part);
            }
        }
        start(&url, &[("DB_SYNC", "off")]).await.unwrap();
        assert_eq!(sqlite::definitions(&mut other, "").await.unwrap(), before);

        // The library neither converts nor creates a table that the package calls external.
        let schema = dao::TABLES.with_external(&["*"]).schema("");
        let applied = sqlite::apply(&mut other, &schema, &Options::default(), &[], None).await;
        assert!(applied.unwrap_err().to_string().contains("another program owns the table"));
        assert_eq!(sqlite::definitions(&mut other, "").await.unwrap(), before);

        // A table without a struct doesn't matter.
        other.execute("CREATE TABLE migrations (name text)").await.unwrap();
        let schema = dao::TABLES.schema("");
        sqlite::apply(&mut other, &schema, &Options::default(), &[], None).await.unwrap();
        start(&url, &[("DB_SYNC", "check")]).await.unwrap();
    }
}
