//! A service that must compile unchanged with the previous release.
//!
//! With arguments, it is the administrator's tool: `migrate`, or statements to run.

pub mod domain;
pub mod svc;
doudou_rt::include_tables!(pub mod dao, "domain");
doudou_rt::include_service!(pub mod api, "svc");

use std::env;
use std::time::Duration;

use chrono::{DateTime, Utc};
use dao::{account, audit, booking, note};
use domain::{Account, Booking};
use doudou_rt::jobs::Worker;
use doudou_rt::logins::{Quota, Sessions};
use doudou_rt::registry::Registry;
use doudou_rt::topics::{Topic, subscribe};
use doudou_rt::{Context, Result, Server, db::Db, layer::Rate};
use rust_decimal::Decimal;
use svc::{Booked, ChoresJobs, ChoresWorker, Credentials};

const ORDERS: Topic<String> = Topic::new("shop.orders");
const DAY: Duration = Duration::from_hours(24);

/// Stands for the other work of a transaction, so that concurrent ones overlap.
async fn work() {
    tokio::time::sleep(Duration::from_millis(30)).await;
}

fn booked(row: &Booking) -> Booked {
    Booked { price: row.price, starts: row.starts_at, local: row.local, created: row.created_at }
}

#[derive(Clone)]
struct App {
    db: Db,
    sessions: Sessions<Account>,
    reports: Quota,
    peers: api::ShopClient,
}

impl svc::Shop for App {
    async fn post_sign_up(&self, email: String) -> Result<Credentials> {
        let sign_up = self.db.transaction(async |db| -> Result<_> {
            let account = db.insert(account::New { email }).await?;
            work().await;
            Ok((account.id, self.sessions.within(&db).start(&account).await?))
        });
        let (id, tokens) = sign_up.await?;
        let key = self.sessions.create_key(id, "script", &[], DAY).await?;
        Ok(Credentials { id, access: tokens.access_token, refresh: tokens.refresh_token, key })
    }

    async fn post_account(&self, email: String) -> Result<u64> {
        Ok(self.db.insert(account::New { email }).await?.id)
    }

    async fn post_address(&self, id: u64, email: String, confirms: bool) -> Result<()> {
        let change = self.db.transaction(async |db| {
            db.patch(id, account::EMAIL.set(email)).await?;
            work().await;
            if confirms {
                self.sessions.within(&db).single_use(id, "confirm", DAY).await?;
            }
            Ok(())
        });
        change.await
    }

    async fn post_log_in(&self, id: u64) -> Result<String> {
        let log_in = self.db.transaction(async |db| {
            let mut account: Account = db.get(id).await?;
            account.logins += 1;
            db.update(&account).await?;
            work().await;
            Ok(self.sessions.within(&db).start(&account).await?.access_token)
        });
        log_in.await
    }

    async fn post_renew(&self, token: String) -> Result<String> {
        Ok(self.sessions.renew(&token).await?.refresh_token)
    }

    async fn post_close(&self, id: u64) -> Result<()> {
        Ok(self.db.delete::<Account>(id).await?)
    }

    async fn get_me(&self, call: Context<Account>) -> Result<u64> {
        Ok(call.principal().id)
    }

    async fn post_book(
        &self,
        number: u64,
        price: Decimal,
        starts_at: DateTime<Utc>,
    ) -> Result<Booked> {
        let book = self.db.transaction(async |db| {
            let local = starts_at.naive_utc();
            let row = db.insert(booking::New { number, price, starts_at, local }).await?;
            work().await;
            Ok(booked(&row))
        });
        book.await
    }

    async fn post_renumber(&self, old: u64, new: u64) -> Result<()> {
        let renumber = self.db.transaction(async |db| {
            db.patch(old, booking::NUMBER.set(new)).await?;
            work().await;
            Ok(())
        });
        renumber.await
    }

    async fn get_booking(&self, number: u64) -> Result<Booked> {
        Ok(booked(&self.db.get(number).await?))
    }

    async fn post_audit(&self, text: String) -> Result<u64> {
        Ok(self.db.insert(audit::New { text }).await?.id)
    }

    async fn post_report(&self, user: String) -> Result<()> {
        self.reports.check(user).await
    }

    async fn post_order(&self, text: String) -> Result<()> {
        let order = self.db.transaction(async |db| {
            ChoresJobs::note(text.clone()).later(&db).await?;
            ORDERS.publish(&db, &text, &text).await
        });
        Ok(order.await?)
    }

    async fn get_notes(&self, text: String) -> Result<u64> {
        Ok(self.db.count(note::TEXT.eq(text)).await?)
    }

    async fn get_name(&self) -> Result<String> {
        Ok(env::var("GDD_MEM_NAME")?)
    }

    async fn get_peer(&self) -> Result<String> {
        Ok(self.peers.get_name().await?)
    }
}

impl svc::Chores for App {
    async fn note(&self, db: Db, text: String) -> Result<()> {
        db.insert(note::New { text }).await?;
        Ok(())
    }
}

async fn serve(db: Db) -> Result<()> {
    db.release(dao::TABLES, "shop", &env::var("SHOP_VERSION")?).await?;
    let registry = Registry::new();
    let sessions = Sessions::from_env(&db, "shop", |account: &Account| (account.id, ""))?;
    let reports = Quota::new(&db, "reports", Rate::new(1, DAY).burst(3));
    let app = App {
        db: db.clone(),
        sessions: sessions.clone(),
        // A busy machine must not make it fall back to a limit for each instance.
        reports: reports.with_timeout(Duration::from_secs(10)),
        peers: api::ShopClient::discover(registry.clone())?,
    };
    let source = db.clone();
    let open = move |after| {
        let db = source.clone();
        async move { ORDERS.stream_all(&db, after).await }
    };
    let orders = subscribe("shop.notes", open, ChoresJobs::note).from_oldest();
    let worker = Worker::from(orders).and(ChoresWorker::new(app.clone()));
    let server = Server::new(api::ShopServer::new(app, sessions));
    Ok(server.jobs(worker, db).registry(registry).run().await?)
}

#[tokio::main]
async fn main() -> Result<()> {
    let db = Db::from_env().await?;
    if env::args().len() == 1 {
        return serve(db).await;
    }
    for argument in env::args().skip(1) {
        match &*argument {
            "migrate" => db.release(dao::TABLES, "shop", &env::var("SHOP_VERSION")?).await?,
            sql => _ = db.execute(sql, ()).await?,
        }
    }
    Ok(())
}
