//! Part of a cloud API with the wire format of Oxide's omicron.

use doudou_rt::{Problem, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[errors(Error)]
pub trait Nexus {
    #[get("/v1/projects")]
    async fn project_list(
        &self,
        limit: Option<std::num::NonZeroU32>,
        #[query("page_token")] page_token: Option<String>,
    ) -> Result<ResultsPage<Project>>;

    #[delete("/v1/projects/{project}")]
    async fn project_delete(&self, project: String) -> Result<(), NexusError>;

    #[post("/login/{silo}/saml/{provider}")]
    #[status(303)]
    async fn login_saml(
        &self,
        silo: String,
        provider: String,
        #[body(bytes)] assertion: Vec<u8>,
    ) -> Result<Session>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct ResultsPage<T> {
    pub items: Vec<T>,
    pub next_page: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct Project {
    pub id: uuid::Uuid,
    pub name: String,
    pub description: String,
    pub time_created: chrono::DateTime<chrono::Utc>,
    pub time_modified: chrono::DateTime<chrono::Utc>,
}

#[derive(Debug, doudou_rt::Schema)]
pub struct Session {
    #[header]
    pub location: String,
    #[header]
    pub set_cookie: Vec<String>,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum NexusError {
    #[error("not found: project with name {name:?}")]
    #[status(404)]
    ObjectNotFound { name: String },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct Error {
    pub request_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error_code: Option<String>,
    pub message: String,
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Self {
        Self {
            request_id: problem.request_id().unwrap_or_default().to_owned(),
            error_code: problem.code().map(str::to_owned),
            message: problem.detail.unwrap_or_else(|| problem.title.into_owned()),
        }
    }
}
