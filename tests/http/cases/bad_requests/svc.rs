use doudou_rt::{Result, Upload};

#[doudou_rt::service]
pub trait Requests {
    #[get("/a{x}")]
    async fn prefix(&self, x: u8) -> Result<()>;
    #[post("/{x}b")]
    async fn suffix(&self, x: u8) -> Result<()>;
    #[get("/files/{*x}")]
    async fn rest(&self, x: String) -> Result<()>;
    #[put("/files/{x}")]
    async fn one(&self, #[default("a")] x: String) -> Result<()>;
    async fn get_a(&self, #[query(separator = ";")] x: Vec<u8>) -> Result<()>;
    async fn get_b(&self, #[query(separator = ",")] x: u8) -> Result<()>;
    async fn get_c(&self, #[header(separator = ",")] x: Vec<u8>) -> Result<()>;
    async fn get_d(&self, #[default] x: u8, #[default(1)] #[default(2)] y: u8) -> Result<()>;
    async fn get_e(&self, #[default(256)] x: u8, #[default(null)] y: Option<u8>) -> Result<()>;
    async fn get_f(&self, #[default([0])] #[garde(inner(range(min = 1)))] x: Vec<u8>) -> Result<()>;
    async fn get_g(&self, #[default("")] #[garde(length(chars, min = 1))] x: String) -> Result<()>;
    async fn put_a(&self, #[body] #[default(1)] x: u8) -> Result<()>;
    async fn put_b(&self, #[body(media_type = "json")] x: u8) -> Result<()>;
    async fn put_c(&self, #[body(media_type = "application/xml")] x: u8) -> Result<()>;
    async fn put_d(&self, #[body(text, media_type = "a/b; charset=gbk")] x: String) -> Result<()>;
    async fn put_e(&self, #[body(bytes, media_type = "image/*")] x: Vec<u8>) -> Result<()>;
    async fn put_f(&self, #[body(media_type = "a/b")] x: u8, file: Upload) -> Result<()>;
    async fn put_g(&self, #[body(media_type = "multipart/form-data")] x: Vec<u8>) -> Result<()>;
    async fn put_h(&self, #[body(media_type = "multipart/form-data")] x: Option<Nested>) -> Result<()>;
    async fn put_i(&self, #[body(media_type = "application/x-www-form-urlencoded")] x: Nested) -> Result<()>;
    async fn put_j(
        &self,
        #[body(media_type = ["application/json", "multipart/form-data"])] x: Nested,
        file: Upload,
        inner: Option<Upload>,
    ) -> Result<(), Unmade>;
    async fn derived_default_is_accepted(&self) -> Result<(), Failure>;
}

#[derive(Debug, Default, thiserror::Error, doudou_rt::Problem)]
pub enum Failure {
    #[default]
    #[error("gone")]
    #[status(410)]
    Gone,
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Nested {
    pub inner: Vec<Nested>,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Unmade {
    #[error("a")]
    #[status(400)]
    #[from_problem]
    WithoutBody,
    #[error("b")]
    #[status(401)]
    #[from_problem]
    List(#[body] Vec<String>),
    #[error("c")]
    #[status(403)]
    #[from_problem]
    Header(#[header("a")] u8, #[body] String),
    #[error("d")]
    #[status(400)]
    #[from_problem]
    Twice(#[body] String),
    #[error("e")]
    #[from_problem]
    WithoutStatus,
}
