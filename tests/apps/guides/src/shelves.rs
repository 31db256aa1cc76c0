use doudou_rt::{Result, Service, db::Db};
use tracing::Instrument;

use crate::dao::book;

doudou_rt::include_service!(pub mod api, "shelves");

#[doudou_rt::service]
pub trait Shelves {
    /// Returns the titles for the home page.
    #[get("/home")]
    async fn get_home(&self, reader: String) -> Result<Vec<String>>;

    /// Returns the titles of the best books.
    #[get("/shelf")]
    async fn get_shelf(&self) -> Result<Vec<String>>;

    /// Returns the ids of the best books.
    #[get("/ranking")]
    async fn get_ranking(&self) -> Result<Vec<u64>>;
}

pub struct App {
    db: Db,
    next: api::ShelvesClient,
}

impl Shelves for App {
    async fn get_home(&self, reader: String) -> Result<Vec<String>> {
        doudou_rt::spawn(async move { tracing::info!(reader, "a reader has arrived") });
        Ok(self.next.get_shelf().await?)
    }

    async fn get_shelf(&self) -> Result<Vec<String>> {
        let ids = self.next.get_ranking().await?;
        self.titles(ids).instrument(tracing::info_span!("load titles")).await
    }

    async fn get_ranking(&self) -> Result<Vec<u64>> {
        // The planted fault: this counts for a long time to find five numbers.
        let sql = "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n+1 FROM r WHERE n<?) \
                   SELECT n FROM r ORDER BY n LIMIT 5";
        Ok(self.db.query(sql, (400_000,)).await?)
    }
}

impl App {
    async fn titles(&self, ids: Vec<u64>) -> Result<Vec<String>> {
        let mut titles = Vec::new();
        // A second fault: one statement for each row.
        for id in ids {
            titles.extend(self.db.find(book::ID.eq(id)).await?.map(|book| book.title));
        }
        Ok(titles)
    }
}

pub fn server(db: Db) -> Result<impl Service> {
    // Reads the address from the variable SHELVES.
    Ok(api::ShelvesServer::new(App { db, next: api::ShelvesClient::from_env()? }))
}
