use doudou_rt::{Context, Download, EventStream, Result, Schema};

#[doudou_rt::service]
#[errors(String)]
#[security(none)]
pub trait Usersvc {
    #[status(201)]
    async fn get_statuses(&self) -> Result<Statuses, Failure>;
    #[head("/bodies")]
    async fn bodies(&self) -> Result<Bodies>;
    async fn get_created(&self) -> Result<Created>;
    #[status(302)]
    async fn get_away(&self) -> Result<()>;
    #[security(none | bearer)]
    async fn get_feed(&self, context: Context<String>) -> Result<()>;
}

#[derive(Schema)]
pub enum Statuses {
    #[status(200)]
    First(u8),
    #[status(200)]
    Second(String),
    Forgotten,
    #[status(404)]
    Missing,
    #[status("3XX")]
    Class,
    #[status(201)]
    Fixed(#[status] u16),
    #[status(204)]
    Empty(u8),
    #[status(202)]
    Nameless(#[header] u8),
}

pub enum Bodies {
    #[status(200)]
    Text(#[body(text)] u8),
    #[status(201)]
    Bytes(#[body(bytes)] String),
    #[status(202)]
    Range(#[body(bytes, media_type = "image/*")] Vec<u8>),
    #[status(203)]
    Quoted(#[body(media_type = "text/html")] String),
    #[status(207)]
    Events(#[body(media_type = "application/x-ndjson")] EventStream<u8>),
}

#[derive(Schema)]
#[status(201)]
pub struct Created(#[body] u8);

#[derive(thiserror::Error, doudou_rt::Problem)]
pub enum Failure {
    #[status(400)]
    Lost { #[body] body: u8, reason: String },
    #[status(402)]
    #[body(none)]
    Both(#[body] u8),
    #[status(403)]
    #[body]
    Misplaced { message: String },
    #[status(404)]
    NoUser(#[body] u8),
    #[status(404)]
    NoGroup(#[body] u8),
    #[status(409)]
    Streamed(#[body] Download),
    #[status(410)]
    Headers { #[header] content_type: String, #[header] content_length: u64 },
    #[status("5XX")]
    Wide { #[status] status: u32 },
    Internal(#[body] u8),
}
