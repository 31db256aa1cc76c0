use chrono::{DateTime, Utc};
use doudou_rt::{Context, Result};
use garde::Validate;
use serde::{Deserialize, Serialize};

use crate::errors::Errors;
use crate::users::{Login, svc::Profile};

#[doudou_rt::service]
#[security(bearer(prefix = "Token"))]
#[errors(Errors)]
#[invalid(422)]
pub trait Comments {
    #[get("/articles/{slug}/comments")]
    #[security(none | bearer(prefix = "Token"))]
    async fn get_comments(&self, me: Context<Option<Login>>, slug: String) -> Result<Thread>;

    #[post("/articles/{slug}/comments")]
    #[status(201)]
    async fn comment(&self, me: Context<Login>, slug: String, body: OfComment) -> Result<Posted>;

    #[delete("/articles/{slug}/comments/{id}")]
    async fn remove_comment(&self, me: Context<Login>, slug: String, id: u64) -> Result<()>;
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct OfComment {
    #[garde(dive)]
    pub comment: Text,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Text {
    #[garde(length(chars, min = 1, max = 10_000))]
    pub body: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CommentView {
    pub id: u64,
    pub body: String,
    pub created_at: DateTime<Utc>,
    pub updated_at: DateTime<Utc>,
    pub author: Profile,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Posted {
    pub comment: CommentView,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Thread {
    pub comments: Vec<CommentView>,
}
