//! Part of a search API with the wire format of Meilisearch.

use doudou_rt::{Problem, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[security(bearer)]
#[errors(ResponseError)]
pub trait Search {
    #[security(none)]
    async fn get_health(&self) -> Result<Health>;

    #[post("/indexes")]
    #[status(202)]
    async fn create_index(&self, index: NewIndex) -> Result<Task>;

    #[get("/indexes/{index}/documents/{id}")]
    async fn document(&self, index: String, id: String) -> Result<serde_json::Value, SearchError>;

    async fn get_metrics(&self) -> Result<Metrics>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Health {
    pub status: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewIndex {
    pub uid: String,
    pub primary_key: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Task {
    pub task_uid: u32,
    pub index_uid: Option<String>,
    pub status: String,
    pub r#type: String,
    pub enqueued_at: chrono::DateTime<chrono::Utc>,
}

#[derive(Debug, doudou_rt::Schema)]
pub struct Metrics(#[body(text)] pub String);

#[derive(Debug, Serialize, thiserror::Error, doudou_rt::Problem)]
#[serde(rename_all = "snake_case")]
pub enum SearchError {
    #[error("Index `{uid}` not found.")]
    #[status(404)]
    IndexNotFound { uid: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ResponseError {
    pub message: String,
    pub code: String,
    pub r#type: String,
    pub link: String,
}

impl From<Problem> for ResponseError {
    fn from(problem: Problem) -> Self {
        let (kind, code) = match problem.status.as_u16() {
            401 => ("auth", "missing_authorization_header"),
            403 => ("auth", "invalid_api_key"),
            413 => ("invalid_request", "payload_too_large"),
            415 => ("invalid_request", "invalid_content_type"),
            500.. => ("internal", "internal"),
            _ => ("invalid_request", "bad_request"),
        };
        let code = problem.code().unwrap_or(code).to_owned();
        Self {
            message: problem.detail.unwrap_or_default(),
            link: format!("https://docs.meilisearch.com/errors#{code}"),
            r#type: kind.to_owned(),
            code,
        }
    }
}
