//! Excerpts of `requests.md`.

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Reviews {
    #[post("/books/{id}/reviews")]
    async fn add_review(
        &self,
        id: u64,
        notify: Option<bool>,
        #[header] user_agent: String,
        review: Review,
    ) -> Result<()>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Review {
    pub stars: u8,
}
