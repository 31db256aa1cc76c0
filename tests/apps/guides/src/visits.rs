use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_rt::{Result, Service};

doudou_rt::include_service!(pub mod api, "visits");

#[doudou_rt::service]
pub trait Visits {
    /// Counts a visit to a page, and returns the visits of the current period.
    async fn post_visit(&self, page: String) -> Result<u64>;
}

/// Clones share the counts.
#[derive(Clone, Default)]
pub struct App {
    counts: Arc<Mutex<HashMap<String, u64>>>,
}

impl Visits for App {
    async fn post_visit(&self, page: String) -> Result<u64> {
        let mut counts = self.counts.lock().unwrap();
        let count = counts.entry(page).or_default();
        *count += 1;
        Ok(*count)
    }
}

async fn reset_every(period: Duration, app: App) {
    loop {
        tokio::time::sleep(period).await;
        app.counts.lock().unwrap().clear();
    }
}

pub fn server() -> impl Service {
    let app = App::default();
    tokio::spawn(reset_every(Duration::from_hours(1), app.clone()));
    api::VisitsServer::new(app)
}
