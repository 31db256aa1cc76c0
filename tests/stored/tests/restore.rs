//! Loads a dump into a new database.

use doudou_test_support::ddl_program::Folder;
use doudou_test_support::{mysql_server, postgres_server};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection, SqliteConnection};

use crate::sets::{Database, Restored};

pub(crate) async fn restore(database: Database, dump: &str) -> Restored {
    let folder = Folder::new();
    match database {
        Database::Sqlite => {
            let url = format!("sqlite://{}/stored.db?mode=rwc", folder.0.display());
            let mut connection = SqliteConnection::connect(&url).await.unwrap();
            connection.execute(AssertSqlSafe(dump)).await.unwrap();
            connection.close().await.unwrap();
            Restored { url, folder, _guard: Box::new(()) }
        }
        Database::Postgres => {
            let new = postgres_server::servers()[0].database("stored").await;
            load_postgres(new.connect().await, dump).await;
            Restored { url: new.url.clone(), folder, _guard: Box::new(new) }
        }
        Database::MariaDb | Database::MySql => {
            let is_mariadb = database == Database::MariaDb;
            let server = if is_mariadb { mysql_server::mariadb() } else { mysql_server::mysql() };
            let new = server.database("stored").await;
            // Only the command-line client needs another delimiter for triggers.
            let sql = dump.replace("DELIMITER ;;\n", "").replace(";;\nDELIMITER ;\n", ";\n");
            new.run(&sql).await.unwrap();
            Restored { url: new.url.clone(), folder, _guard: Box::new(new) }
        }
    }
}

/// Runs the statements of a dump, and sends the rows that follow each `COPY`.
async fn load_postgres(mut connection: PgConnection, dump: &str) {
    let mut rest = dump;
    while let Some(start) = rest.find("\nCOPY ") {
        connection.execute(AssertSqlSafe(&rest[..start])).await.unwrap();
        let (statement, after) = rest[start + 1..].split_once('\n').unwrap();
        let end = format!("\n{after}").find("\n\\.\n").unwrap();
        let mut copy = connection.copy_in_raw(statement).await.unwrap();
        copy.send(&after.as_bytes()[..end]).await.unwrap();
        copy.finish().await.unwrap();
        rest = &after[end + "\\.".len()..];
    }
    connection.execute(AssertSqlSafe(rest)).await.unwrap();
    connection.close().await.unwrap();
}
