//! Results and errors that declare their statuses, headers and bodies.

use doudou_rt::{Download, EventStream, Result, Schema};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Responses {
    async fn get_outcome(&self, case: u8) -> Result<Outcome, Failure>;
    async fn get_file(&self, case: u8) -> Result<File>;
    async fn get_text(&self) -> Result<Text>;
    async fn get_image(&self) -> Result<Image>;
    #[status(300)]
    async fn get_choices(&self) -> Result<Vec<String>>;
}

#[derive(Debug, Clone, PartialEq, Schema)]
pub enum Outcome {
    /// The item is new.
    #[status(201)]
    Created {
        #[header]
        #[example("/items/7")]
        location: String,
        #[body(media_type = "application/vnd.item+json")]
        response: Item,
    },
    #[status(200)]
    Found(Item),
    #[status(200)]
    Table(#[body(text, media_type = "text/csv")] String),
    #[status(202)]
    Raw(#[body(bytes)] Vec<u8>),
    #[status(204)]
    Lists {
        #[header]
        set_cookie: Vec<String>,
        #[header]
        link: Vec<String>,
    },
    #[status("3XX")]
    Moved(#[status] u16, #[header("location")] String),
    #[status(304)]
    Unchanged,
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, doudou_rt::Problem)]
pub enum Failure {
    #[error("another error")]
    #[status("default")]
    Other(#[status] u16, #[body(bytes)] bytes::Bytes),
    #[error("a client error")]
    #[status("4XX")]
    Refused {
        #[status]
        status: u16,
        #[body]
        body: serde_json::Value,
    },
    #[error("gone")]
    #[status(404)]
    #[body(none)]
    Gone,
    #[error("{0}")]
    #[status(404)]
    Explained(#[body(text)] String),
    #[error("replaced")]
    #[status(404)]
    Replaced(#[body] Item),
    #[error("sign in")]
    #[status(401)]
    #[body(none)]
    Unknown {
        #[header]
        www_authenticate: Vec<String>,
    },
    #[error("in conflict")]
    #[status(409)]
    Conflict(#[body(media_type = "application/problem+json")] Item),
    #[error("slow down")]
    #[status(429)]
    Limited {
        #[header]
        retry_after: u32,
        limit: u8,
    },
}

#[derive(Debug, Schema)]
pub enum File {
    #[status(200)]
    Content {
        #[header]
        digest: String,
        #[body(media_type = ["application/x-tar", "application/zip"])]
        file: Download,
    },
    #[status(200)]
    Progress(EventStream<Item>),
    #[status(202)]
    Pending(Item),
}

#[derive(Debug, Schema)]
pub struct Text {
    #[header]
    pub etag: Option<String>,
    #[body(text)]
    pub text: String,
}

#[derive(Debug, Schema)]
pub struct Image {
    #[header]
    pub content_type: String,
    #[body(bytes, media_type = "image/*")]
    pub data: bytes::Bytes,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Item {
    pub code: u8,
}
