//! A node of the services `shop` and `stock`, in which a test plants troubles.
//!
//! A trouble lasts while a file with its name is in the folder `TROUBLES`: `slow`, `each` or `job`.
//! The variable `BUILD` names the version, and `new` is a bad one.

use std::time::Duration;

use doudou_rt::client::Client;
use doudou_rt::db::Db;
use doudou_rt::jobs::GiveUp;
use doudou_rt::registry::Registry;
use doudou_rt::{Result, Server};

doudou_rt::include_service!(pub mod api, "drill");

#[doudou_rt::service]
pub trait Drill {
    /// Calls `stock`.
    #[get("/cart")]
    async fn get_cart(&self) -> Result<u32>;

    #[get("/stock")]
    async fn get_stock(&self) -> Result<u32>;

    #[get("/items")]
    async fn get_items(&self) -> Result<u32>;

    /// Stores a job.
    #[get("/restock/{item}")]
    async fn get_restock(&self, item: u32) -> Result<()>;

    #[get("/price")]
    async fn get_price(&self) -> Result<u32>;
}

#[doudou_rt::jobs(name = "stock")]
pub trait Supplies {
    async fn reorder(&self, item: u32) -> Result<()>;
}

#[derive(Clone)]
struct App {
    db: Db,
    stock: api::DrillClient,
}

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_default()
}

fn planted(trouble: &str) -> Option<String> {
    std::fs::read_to_string(format!("{}/{trouble}", variable("TROUBLES"))).ok()
}

impl Drill for App {
    async fn get_cart(&self) -> Result<u32> {
        Ok(self.get_items().await? + self.stock.get_stock().await?)
    }

    async fn get_stock(&self) -> Result<u32> {
        if let Some(millis) = planted("slow") {
            tokio::time::sleep(Duration::from_millis(millis.trim().parse().unwrap_or(800))).await;
        }
        Ok(1)
    }

    async fn get_items(&self) -> Result<u32> {
        for id in 0..planted("each").map_or(1_i64, |_| 42) {
            let sql = "SELECT id, price, tax, weight, width, height FROM item WHERE id = ?";
            self.db.query::<(i64, i64, i64, i64, i64, i64)>(sql, (id,)).await?;
        }
        Ok(1)
    }

    async fn get_restock(&self, item: u32) -> Result<()> {
        SuppliesJobs::reorder(item).later(&self.db).await?;
        Ok(())
    }

    async fn get_price(&self) -> Result<u32> {
        Ok(if variable("BUILD") == "new" { "9.99" } else { "999" }.parse()?)
    }
}

impl Supplies for App {
    async fn reorder(&self, item: u32) -> Result<()> {
        match planted("job") {
            Some(_) => Err(GiveUp::new(format!("the supplier refuses item {item}")).into()),
            None => Ok(()),
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let db = Db::from_env().await?;
    let table = "CREATE TABLE IF NOT EXISTS item \
                 (id bigint, price bigint, tax bigint, weight bigint, width bigint, height bigint)";
    db.execute(table, ()).await?;
    let registry = Registry::new();
    let app = App { db: db.clone(), stock: Client::discover("stock", registry.clone())?.into() };
    let mut server = Server::new(api::DrillServer::new(app.clone())).registry(registry);
    if variable("GDD_REGISTER_AS") == "stock" {
        server = server.jobs(SuppliesWorker::new(app), db);
    }
    Ok(server.build_info("", variable("BUILD")).run().await?)
}
