//! The methods that the conformance cases call.

use std::collections::BTreeMap;

use doudou_rt::{Result, Schema};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Conformance {
    #[get("/labels/{name}")]
    async fn label(&self, name: String) -> Result<Option<Note>>;

    #[get("/labels/all")]
    async fn labels(&self) -> Result<Vec<u8>>;

    #[delete("/labels/{name}")]
    async fn remove(&self, name: String) -> Result<()>;

    #[delete("/labels/all")]
    async fn clear(&self) -> Result<()>;

    #[delete("/labels/{name}.{kind}")]
    async fn strip(&self, name: String, kind: String) -> Result<()>;

    #[delete("/labels/v{number}.json")]
    async fn retire(&self, number: String) -> Result<()>;

    #[put("/files/{*path}")]
    async fn store(&self, path: String) -> Result<()>;

    #[put("/files/{*path}/lock")]
    async fn lock(&self, path: String) -> Result<()>;

    #[put("/files/{path}/meta")]
    async fn describe(&self, path: String) -> Result<()>;

    #[get("/search")]
    async fn search(
        &self,
        text: Option<String>,
        ids: Option<Vec<u8>>,
        #[query(separator = ",")] tags: Vec<String>,
    ) -> Result<BTreeMap<String, u8>>;

    #[post("/marks")]
    async fn mark(
        &self,
        #[header] note: Option<String>,
        #[header] flags: Vec<String>,
        #[cookie] session: Option<String>,
    ) -> Result<()>;

    #[post("/forms")]
    async fn submit(&self, #[form] text: String, #[form] count: Option<u8>) -> Result<Text>;

    #[post("/notes")]
    async fn add(&self, note: Note) -> Result<Note, Failure>;

    #[post("/outcomes")]
    async fn decide(&self) -> Result<Outcome>;

    #[post("/charges")]
    #[idempotency_key]
    async fn charge(&self) -> Result<u8>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Note {
    pub text: String,
}

#[derive(Debug, Schema)]
pub struct Text(#[body(text)] pub String);

#[derive(Debug, Schema)]
pub enum Outcome {
    #[status(201)]
    Made {
        #[header]
        total: u32,
        #[body]
        ids: Vec<u8>,
    },
    #[status(204)]
    Same,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Failure {
    #[status(409)]
    #[error("taken")]
    Taken,
}
