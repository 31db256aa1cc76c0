use std::time::Duration;

use doudou_rt::layer::{Quota, Rate};
use doudou_rt::logins::Sessions;
use doudou_rt::{Authenticate, Context, Result, Service, db::Db};

use crate::{dao::book, domain::Account};

doudou_rt::include_service!(pub mod api, "reports");

#[doudou_rt::service]
#[security(bearer | api_key(header = "X-Api-Key"))]
pub trait Reports {
    /// Creates a report. A user gets one per hour.
    async fn post_reports(&self, call: Context<Account>) -> Result<String>;
}

pub struct App {
    db: Db,
    reports: Quota,
}

impl Reports for App {
    async fn post_reports(&self, call: Context<Account>) -> Result<String> {
        let user = call.principal();
        self.reports.check(user.id).await?;
        let books = self.db.count(book::all()).await;
        if books.is_err() {
            self.reports.reset(user.id).await?; // a failed report doesn't count
        }
        Ok(format!("a report on {} books for {}", books?, user.name))
    }
}

pub fn server(db: &Db, sessions: Sessions<Account>) -> impl Service + use<> {
    let reports = Quota::new(db, "reports", Rate::new(1, Duration::from_hours(1)));
    // These two apply to all methods.
    let keys = Quota::new(db, "keys", Rate::per_minute(60).burst(60));
    let users = Quota::new(db, "users", Rate::per_minute(600).burst(600));
    let limited = keys.per_api_key(sessions).and_then(async move |account| {
        users.check(account.id).await?;
        Ok(account)
    });
    api::ReportsServer::new(App { db: db.clone(), reports }, limited)
}
