//! Path patterns, separated lists, defaults and bodies. Each method returns its arguments.

use doudou_rt::{Result, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Requests {
    #[get("/files/")]
    async fn root(&self) -> Result<String> {
        Ok("root".into())
    }

    #[get("/files/{*file_path}")]
    async fn file(&self, file_path: String) -> Result<String> {
        Ok(format!("file {file_path}"))
    }

    #[get("/files/{*name}/v{major_version}.{label}/")]
    async fn version(
        &self,
        label: String,
        #[example("a/b")] name: String,
        major_version: u8,
    ) -> Result<String> {
        Ok(format!("version {name} {major_version} {label}"))
    }

    #[put("/files/{*path}")]
    async fn store(
        &self,
        path: String,
        #[header] content_type: Option<String>,
        #[body(bytes, media_type = ["image/*", "application/x-tar"])] data: Option<bytes::Bytes>,
    ) -> Result<String> {
        Ok(format!("{path} {content_type:?} {data:?}"))
    }

    #[get("/keys/{key}")]
    async fn keys(&self, key: Key, one: Option<Key>, many: Vec<Key>) -> Result<String> {
        Ok(format!("{key:?} {one:?} {many:?}"))
    }

    async fn post_lists(
        &self,
        #[query("id", separator = ",")]
        #[default([7])]
        ids: std::collections::BTreeSet<u8>,
        #[query(separator = "|")] tags: Vec<String>,
        #[form(separator = " ")] scope: Vec<String>,
    ) -> Result<String> {
        Ok(format!("{ids:?} {tags:?} {scope:?}"))
    }

    async fn delete_defaults(
        &self,
        #[default(20)]
        #[garde(range(max = 50))]
        limit: u8,
        #[header]
        #[default("a \"(")]
        label: Option<String>,
        #[cookie]
        #[default(-0.5)]
        zoom: Option<f32>,
        #[form]
        #[default("new")]
        order: Order,
    ) -> Result<String> {
        Ok(format!("{limit} {label:?} {zoom:?} {order:?}"))
    }

    async fn post_parts(
        &self,
        file: Option<Upload>,
        #[default(true)] public: Option<bool>,
    ) -> Result<String> {
        Ok(format!("{} {public:?}", file.is_some()))
    }

    async fn post_note(&self, note: Option<Note>) -> Result<String> {
        Ok(format!("{:?}", note.map(|note| note.stars)))
    }

    async fn delete_note(&self, force: bool, #[body] note: Note) -> Result<String> {
        Ok(format!("{force} {}", note.stars))
    }

    #[patch("/note")]
    async fn merge(
        &self,
        #[body(media_type = "application/merge-patch+json")] patch: Option<serde_json::Value>,
    ) -> Result<String> {
        Ok(format!("{patch:?}"))
    }

    async fn put_note(
        &self,
        #[body(text, media_type = "text/csv; charset=utf-8")]
        #[limit(4)]
        text: Option<String>,
    ) -> Result<String> {
        Ok(format!("{text:?}"))
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Note {
    pub stars: u8,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Order {
    New,
    Old,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Key {
    Name(String),
    Id(u8),
}
