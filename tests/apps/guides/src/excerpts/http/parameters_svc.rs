//! Excerpts of `requests.md`.

use doudou_rt::{Context, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Parameters {
    #[get("/users/{id}")]
    async fn get_user(&self, id: u64) -> Result<String>;

    #[get("/users/me")]
    async fn get_me(&self) -> Result<String>;

    #[get("/files/{*path}")]
    async fn get_file(&self, path: String) -> Result<String>;

    async fn get_books(
        &self,
        author: Option<String>,
        #[default(20)] page_size: u32,
    ) -> Result<Vec<String>>;

    async fn get_covers(
        &self,
        tags: Vec<String>,
        #[query(separator = ",")] ids: Vec<u64>,
    ) -> Result<Vec<String>>;

    async fn get_greeting(
        &self,
        #[header] accept_language: Option<String>,
        #[cookie] theme: Option<String>,
    ) -> Result<String>;

    async fn get_visit(&self, context: Context) -> Result<String>;

    async fn post_feed(
        &self,
        #[body(text, media_type = "application/xml")] xml: String,
    ) -> Result<()>;

    async fn login(
        &self,
        name: String,
        password: String,
        #[default(false)] remember: bool,
    ) -> Result<()>;

    async fn get_edition(&self, isbn: Isbn) -> Result<String>;
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Isbn(String);

impl TryFrom<String> for Isbn {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        if text.len() == 13 { Ok(Self(text)) } else { Err("an ISBN has 13 digits") }
    }
}

impl From<Isbn> for String {
    fn from(isbn: Isbn) -> Self {
        isbn.0
    }
}
