//! Serves the services of all guides.

use bookshop::billing::{self, api::BillingClient};
use bookshop::{
    App, accounts, api, catalog, checkout, chores, covers, dao, greeter, orders, quotes, sales,
    stock, visits,
};
use doudou_rt::{Jwt, Server, db::Db};

#[tokio::main]
async fn main() -> std::process::ExitCode {
    doudou_rt::exit_code(serve().await)
}

async fn serve() -> doudou_rt::Result<()> {
    let db = Db::from_env().await?;
    db.sync(dao::TABLES).await?;
    let (checkout, delivery) = checkout::server(db.clone(), BillingClient::from_env()?);
    // The guide to tenants has added a table with tenants.
    let shared = (*db.all_tenants()).clone();
    let logins = accounts::app(&db)?;
    let server = Server::new((
        api::BookshopServer::new(App { db: db.clone() }),
        (
            accounts::server(logins.clone()),
            bookshop::reports::server(&db, logins.sessions.clone()),
            bookshop::apps::server(logins.clone()),
            orders::server(Jwt::from_env()?),
        ),
        (
            catalog::server(db.clone()),
            greeter::server(),
            bookshop::desk::server(db.clone(), Jwt::from_env()?),
        ),
        covers::server(std::env::temp_dir().join("doudou-covers"))?,
        bookshop::shelves::server(db.clone())?,
        (quotes::server()?, sales::server(shared), stock::server(), visits::server()),
        (chores::server(db.clone()), billing::server(db.clone()), checkout),
        bookshop::store::server(),
    ));
    let server = server.jobs(delivery, db.clone());
    let server = server.jobs(accounts::MailsWorker::new(logins), db.clone());
    let server = server.jobs(chores::ChoresWorker::new(chores::App { db: db.clone() }), db.clone());
    server.ready_check("database", db.ready()).run().await?;
    db.close().await;
    Ok(())
}
