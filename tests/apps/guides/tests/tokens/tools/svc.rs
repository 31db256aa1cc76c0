//! A service whose tools have every kind of argument and result.

use std::collections::BTreeMap;

use doudou_rt::{Context, Error, Maybe, Result};
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Shows what it was called with.
#[doudou_rt::service]
pub trait Probe {
    /// The conformance suite calls this tool.
    #[tool]
    async fn test_simple_text(&self) -> Result<Text>;

    /// The conformance suite expects a failure: "{ \ (
    #[tool]
    async fn test_error_handling(&self) -> Result<(), Failure>;

    /// Finds a user.
    #[tool("find_user")]
    #[summary("Find a user")]
    #[get("/users/{id}")]
    async fn get_user(
        &self,
        /// The login.
        id: String,
        #[default(20)]
        #[garde(range(max = 50))]
        page_size: u64,
    ) -> Result<String>;

    #[get("/users/me")]
    async fn get_me(&self) -> Result<String>;

    /// Has two parameters in one segment.
    #[tool]
    #[delete("/files/{name}.{kind}")]
    async fn remove_file(&self, name: String, kind: String) -> Result<Vec<String>>;

    /// Matches every path.
    #[tool]
    #[get("/{*path}")]
    async fn get_page(&self, path: String) -> Result<Option<String>>;

    /// Has a struct and a list in the query.
    #[tool]
    async fn get_search(
        &self,
        search: Search,
        #[query(separator = ",")] words: Vec<String>,
    ) -> Result<Value>;

    /// Has a form.
    #[tool]
    async fn post_form(&self, number: u128, flags: Vec<bool>, note: Option<String>)
    -> Result<u128>;

    /// Has a text body.
    #[tool]
    async fn put_text(
        &self,
        #[body(text)]
        #[limit("1KiB")]
        text: String,
    ) -> Result<Text>;

    /// Has a JSON body, and a result with a header.
    #[tool]
    #[status(201)]
    async fn post_record(&self, record: Record) -> Result<Created>;

    /// Has an optional body, and an enum as its result.
    #[tool]
    async fn post_shape(&self, #[body] shape: Option<Shape>) -> Result<Shape>;

    /// Returns a value that breaks its own rules.
    #[tool]
    async fn get_author(&self) -> Result<Author>;

    /// Returns a recursive type.
    #[tool]
    async fn get_tree(&self, leaves: usize) -> Result<Tree>;

    /// Returns nothing, panics, or never ends.
    #[tool]
    async fn post_trouble(&self, kind: Option<String>) -> Result<()>;

    /// Shows the parts of the request that the client supplies.
    #[tool]
    async fn get_caller(
        &self,
        context: Context,
        #[header] x_region: Option<String>,
        #[cookie] theme: Option<String>,
    ) -> Result<Value>;
}

#[derive(doudou_rt::Schema)]
pub struct Text(#[body(text)] pub String);

#[derive(doudou_rt::Schema)]
pub struct Created {
    #[header]
    pub location: String,
    #[body]
    pub record: Record,
}

#[derive(Serialize, Deserialize)]
pub struct Search {
    pub towns: Option<Vec<String>>,
    #[serde(flatten)]
    pub window: Window,
}

#[derive(Serialize, Deserialize)]
pub struct Pair(pub i64, pub char);

#[derive(Serialize, Deserialize)]
pub struct Window {
    pub skip: u32,
}

#[derive(Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
pub struct Record {
    #[garde(dive)]
    pub author: Option<Author>,
    pub at: chrono::DateTime<chrono::Utc>,
    pub shapes: Vec<Shape>,
    pub counts: BTreeMap<u8, f32>,
    pub pair: Pair,
    pub states: [State; 2],
    pub key: Key,
    pub data: doudou_rt::Base64,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub note: Maybe<String>,
}

#[derive(Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
pub struct Author {
    #[serde(skip_deserializing)]
    pub id: u64,
    #[garde(length(chars, min = 2))]
    pub name: String,
    #[serde(skip_serializing)]
    #[garde(length(chars, min = 1))]
    pub password: String,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Shape {
    Point,
    Circle { radius: f64 },
}

#[derive(Serialize, Deserialize)]
pub enum State {
    Open,
    Closed(Key),
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub enum Key {
    Number(u32),
    Name(String),
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Tree {
    pub children: Vec<Tree>,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Failure {
    #[error("only {left} are left")]
    #[status(409)]
    SoldOut { left: u32 },
}

pub struct App;

impl Probe for App {
    async fn test_simple_text(&self) -> Result<Text> {
        Ok(Text("A text.".into()))
    }

    async fn test_error_handling(&self) -> Result<(), Failure> {
        Err(Failure::SoldOut { left: 2 })
    }

    async fn get_user(&self, id: String, page_size: u64) -> Result<String> {
        Ok(format!("{id} {page_size}"))
    }

    async fn get_me(&self) -> Result<String> {
        Ok("no tool".into())
    }

    async fn remove_file(&self, name: String, kind: String) -> Result<Vec<String>> {
        Ok(vec![name, kind])
    }

    async fn get_page(&self, path: String) -> Result<Option<String>> {
        Ok((path != "none").then_some(path))
    }

    async fn get_search(&self, search: Search, words: Vec<String>) -> Result<Value> {
        Ok(json!([search, words]))
    }

    async fn post_form(
        &self,
        number: u128,
        flags: Vec<bool>,
        note: Option<String>,
    ) -> Result<u128> {
        Ok(number + (flags.len() + note.map_or(0, |note| note.len())) as u128)
    }

    async fn put_text(&self, text: String) -> Result<Text> {
        Ok(Text(text))
    }

    async fn post_record(&self, record: Record) -> Result<Created> {
        Ok(Created { location: "/records/1".into(), record })
    }

    async fn post_shape(&self, shape: Option<Shape>) -> Result<Shape> {
        Ok(shape.unwrap_or(Shape::Point))
    }

    async fn get_author(&self) -> Result<Author> {
        Ok(Author { id: 1, name: String::new(), password: String::new() })
    }

    async fn get_tree(&self, leaves: usize) -> Result<Tree> {
        Ok(Tree { children: vec![Tree { children: Vec::new() }; leaves] })
    }

    async fn post_trouble(&self, kind: Option<String>) -> Result<()> {
        match kind.as_deref() {
            None => Ok(()),
            Some("panic") => panic!("on request"),
            Some("wait") => std::future::pending().await,
            Some(_) => Err(Error::unauthorized("wrong password")),
        }
    }

    async fn get_caller(
        &self,
        context: Context,
        x_region: Option<String>,
        theme: Option<String>,
    ) -> Result<Value> {
        assert!(!context.headers().contains_key("idempotency-key"));
        Ok(json!([x_region, theme, context.peer().map(|peer| peer.ip())]))
    }
}
