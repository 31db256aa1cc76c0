//! The features of the language that the kitchen sink lacks.

use doudou_rt::{Context, Download, EventStream, Maybe, Result, Schema, Upload};
use serde::{Deserialize, Serialize};
use serde_repr::{Deserialize_repr, Serialize_repr};

/// Stays a comment: */ `${text}` */*
#[doudou_rt::service]
#[security(none)]
pub trait Probe {
    #[get("/site/{*path}")]
    async fn site(&self, path: String) -> Result<Download>;

    #[get("/v2/{*name}/at{base}...{head}/")]
    async fn paths(&self, name: String, base: String, head: String) -> Result<Vec<String>>;

    /// Returns how often it has run.
    #[idempotency_key]
    async fn post_once(&self, #[body] text: String) -> Result<u32>;

    async fn then(
        &self,
        #[query(separator = "|")] ids: Vec<u64>,
        #[form(separator = ",")] kinds: Vec<Kind>,
        #[query("__proto__")]
        #[default(20)]
        constructor: u8,
        #[header] class: Vec<String>,
    ) -> Result<String>;

    async fn delete_some(&self, ids: Option<Vec<u8>>, filter: Tags) -> Result<bool> {
        Ok(ids.is_some() || filter.tags.is_some())
    }

    async fn delete_record(
        &self,
        #[body(media_type = "application/merge-patch+json")] record: Option<Record>,
    ) -> Result<Option<Record>>;

    async fn put_image(
        &self,
        #[header] content_type: Option<String>,
        #[body(bytes, media_type = ["image/png", "image/*"])] data: Vec<u8>,
    ) -> Result<Image>;

    async fn post_parts(&self, file: Option<Upload>, text: Option<String>) -> Result<Html>;

    async fn put_parts(
        &self,
        #[body(media_type = ["application/json", "multipart/form-data"])] note: Note,
        file: Option<Upload>,
    ) -> Result<Noted> {
        Ok(Noted(note, file.is_some()))
    }

    async fn put_form(
        &self,
        #[body(media_type = "application/x-www-form-urlencoded")] note: Note,
    ) -> Result<Note> {
        Ok(note)
    }

    #[security(none | bearer(prefix = "Token") | api_key(query = "key"))]
    async fn get_caller(&self, context: Context<Option<String>>) -> Result<Option<String>>;

    async fn get_outcome(&self, name: String) -> Result<Outcome, ApiError>;

    #[status(303)]
    async fn sign_in(&self) -> Result<Session>;

    /// Counts to 3. With `fail`, an error follows.
    async fn get_count(&self, fail: bool, #[header] last_event_id: Option<u8>) -> Result<Feed>;

    /// Counts to 3, but stalls after 1 in a first request.
    async fn get_stalled(&self, #[header] last_event_id: Option<u8>) -> Result<EventStream<u8>>;

    /// Stalls after 1.
    #[security(bearer(prefix = "Token"))]
    async fn post_job(&self) -> Result<EventStream<u8>>;

    /// Shuts the server down and starts it again.
    async fn restart(&self) -> Result<()>;
}

/// @ts-expect-error is text here.
#[derive(Debug, Serialize, Deserialize, Schema)]
pub struct Record {
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub topic: Maybe<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub kind: Option<Kind>,
    #[serde(rename = "a \"b\"\\")]
    pub large: Option<i128>,
    #[serde(default)]
    pub any: serde_json::Value,
}

#[derive(Debug, Serialize_repr, Deserialize_repr)]
#[repr(i8)]
pub enum Kind {
    Text = -1,
    Voice = 2,
}

#[derive(Debug, Schema)]
pub struct Html(#[body(text, media_type = "text/html")] pub String);

#[derive(Debug, Schema)]
pub struct Image {
    #[header]
    pub content_type: String,
    #[body(bytes, media_type = "image/*")]
    pub data: Vec<u8>,
}

#[derive(Debug, Schema)]
pub struct Session {
    #[header]
    pub location: String,
    #[header]
    pub set_cookie: Vec<String>,
}

#[derive(Debug, Schema)]
pub struct Feed {
    #[header]
    pub x_live: bool,
    #[body]
    pub events: EventStream<u8>,
}

#[derive(Debug, Schema)]
pub enum Outcome {
    #[status(200)]
    Json(u64),
    #[status(200)]
    Text(#[body(text)] String),
    #[status(204)]
    Empty {
        #[header]
        link: Vec<String>,
        #[header]
        x_total: u64,
    },
    #[status("3XX")]
    Moved {
        #[status]
        status: u16,
        #[header]
        location: String,
    },
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
#[error("failed")]
pub enum ApiError {
    #[status(400)]
    Listed(#[body] Vec<String>),
    #[status(400)]
    Reasoned(#[body] Reason),
    #[status(409)]
    Busy {
        #[header]
        retry_after: u32,
        job: u8,
    },
    #[status(429)]
    #[body(none)]
    Limited,
    #[status("5XX")]
    Failed {
        #[status]
        status: u16,
        #[body(text)]
        message: String,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Reason {
    pub reason: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Note {
    pub text: Option<String>,
    pub sizes: Vec<u8>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Noted(pub Note, pub bool);

#[derive(Debug, Serialize, Deserialize)]
pub struct Tags {
    pub tags: Option<Vec<String>>,
}
