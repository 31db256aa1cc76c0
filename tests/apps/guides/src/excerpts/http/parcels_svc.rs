//! Excerpts of `requests.md`.

use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Parcels {
    // GET /parcels?towns=Bern&towns=Chur&skip=20
    async fn get_parcels(&self, search: Search) -> doudou_rt::Result<Vec<u64>>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Search {
    pub towns: Option<Vec<String>>,
    #[serde(flatten)]
    pub window: Window,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Window {
    pub skip: u32,
}
