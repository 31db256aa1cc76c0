//! Routes, headers and results that could never work.

use doudou_rt::{Result, Upload};

#[doudou_rt::service]
pub trait Service {
    #[get("/users/:id")]
    async fn m0(&self, id: u64) -> Result<()>;
    #[get("/users/<id>")]
    async fn m1(&self, id: u64) -> Result<()>;
    #[get("/users/<int:id>/posts/:post")]
    async fn m2(&self, id: u64) -> Result<()>;
    #[get("/users/[id]")]
    async fn m3(&self, id: u64) -> Result<()>;
    #[get("/users/{id:[0-9]+}")]
    async fn m4(&self, id: u64) -> Result<()>;
    #[get("/files/*id")]
    async fn m5(&self, id: u64) -> Result<()>;
    #[get("/files/{id...}")]
    async fn m6(&self, id: u64) -> Result<()>;
    async fn m7(&self, #[path] id: u64) -> Result<()>;
    #[get("/a/{id}")]
    async fn m8(&self, #[query] id: u64) -> Result<()>;
    #[head("/files/{id}")]
    async fn m9(&self, id: u64) -> Result<bool>;
    #[head("/b")]
    async fn m10(&self) -> Result<WithBody>;
    async fn m11(&self, #[header] content_length: u64, text: String) -> Result<()>;
    async fn m12(&self, #[header("Transfer-Encoding")] a: String) -> Result<()>;
    async fn m13(&self, #[header] content_type: String, text: String) -> Result<()>;
    async fn m14(&self, #[header] content_encoding: String, #[body] text: String) -> Result<()>;
    async fn m15(&self, #[header] 名: String, #[cookie] имя: String) -> Result<()>;
    async fn m16(&self) -> Result<Framed>;
    async fn m17(&self) -> Result<Vec<Upload>>;
    async fn m18(&self, files: std::collections::VecDeque<Upload>) -> Result<()>;
    async fn m19(&self, #[body(text)] a: Box<str>) -> Result<()>;
    async fn m20(&self, #[body(bytes)] a: std::collections::BTreeSet<u8>) -> Result<()>;
    async fn m21(&self, #[header] a: Option<Vec<u8>>) -> Result<()>;
    async fn m22(&self, #[query] a: Option<Option<u8>>) -> Result<()>;
    async fn m23(&self, #[query] a: Box<Vec<u8>>) -> Result<()>;
    async fn m24(&self, a: std::collections::HashSet<Id>) -> Result<()>;
    async fn m25(&self, a: std::collections::BTreeSet<f32>) -> Result<()>;
    async fn m26(&self, a: [u8; 64]) -> Result<()>;
    async fn m27(&self, a: Shared) -> Result<()>;
    async fn m28(&self) -> Result<doudou_rt::EventStream<std::rc::Rc<u8>>>;
}

pub struct WithBody {
    #[header]
    pub content_length: u64,
    pub body: u8,
}

pub struct Framed {
    #[header]
    pub content_length: u64,
    #[header]
    pub größe: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Id(pub u64);

#[derive(Serialize, Deserialize)]
pub struct Shared {
    pub name: std::rc::Rc<str>,
}

pub fn call(_: crate::ServiceClient) {}
