//! One method for each kind of argument, result and guard.

use doudou_rt::{Context, Download, EventStream, Result, Schema};
use garde::Validate;
use serde::{Deserialize, Serialize};

use crate::app::Me;
use crate::domain::Ticket;
use crate::values::{Colour, Everything, Free, Point};

/// Has every construct that gRPC carries.
#[doudou_rt::service]
#[security(none)]
pub trait Sink {
    /// Returns the value.
    #[expose]
    async fn echo(&self, value: Everything) -> Result<Echoed>;

    /// Returns the value, which the idempotency key converts to JSON and back.
    #[security(bearer)]
    #[idempotency_key]
    async fn echo_once(&self, value: Everything) -> Result<Echoed>;

    /// Describes its arguments.
    #[get("/places/{name}/{*rest}")]
    async fn places(
        &self,
        name: String,
        rest: String,
        search: Search,
        #[default(20)] limit: u32,
        #[header] x_mood: Option<String>,
        #[cookie] theme: Option<String>,
    ) -> Result<String>;

    /// Describes its arguments.
    async fn form(
        &self,
        title: String,
        ratio: Option<f64>,
        #[form(separator = ",")] ids: Vec<i64>,
    ) -> Result<String>;

    async fn text(
        &self,
        #[body(text)]
        #[limit("1KiB")]
        text: String,
    ) -> Result<Text>;

    async fn binary(&self, #[body(bytes)] data: Vec<u8>) -> Result<Binary>;

    async fn free(&self, value: Free) -> Result<Free>;

    async fn optional(&self, #[body] points: Option<Vec<Point>>) -> Result<Option<Vec<Point>>>;

    /// Has changed since `tests/tools/grpc/earlier.proto`.
    async fn revise(&self, suffix: String, profile: Profile) -> Result<Profile>;

    /// Returns the result or the error with this status.
    async fn answer(&self, status: u16) -> Result<Saved, Refusal>;

    /// Fails with an error that quotes the password, if the account is valid.
    async fn register(
        &self,
        #[garde(range(max = 9))] level: u8,
        #[limit("1KiB")] account: Account,
    ) -> Result<()>;

    /// Returns the caller's name.
    #[security(bearer)]
    #[roles("admin")]
    async fn admin(&self, me: Context<Me>) -> Result<String>;

    #[post("/tickets")]
    #[security(bearer)]
    #[idempotency_key]
    async fn open_ticket(&self, me: Context<Me>, subject: String) -> Result<Ticket>;

    #[get("/tickets/{id}")]
    #[security(bearer)]
    async fn show_ticket(&self, me: Context<Me>, id: u64) -> Result<Ticket>;

    /// Sends the new tickets of the caller's organisation, from a topic.
    #[get("/tickets")]
    #[security(bearer)]
    async fn watch_tickets(
        &self,
        me: Context<Me>,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<Ticket>>;

    /// Logs `began NAME`, waits, and logs `dropped NAME`. Returns whether it has a deadline.
    async fn slow(&self, context: Context, name: String, millis: u64) -> Result<bool>;

    /// Sends the numbers below `to`. Logs like `slow`.
    #[get("/count")]
    async fn count(&self, name: String, to: u32, then: Option<Then>) -> Result<EventStream<u32>>;

    /// Calls the service `chat.Chat` on a port of this machine.
    async fn ask(&self, port: u16, text: String) -> Result<Option<String>>;

    #[grpc(skip)]
    async fn get_file(&self) -> Result<Download>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Echoed {
    pub value: Everything,
    /// The value as Rust prints it. A mistake that encoding reverses would show only here.
    pub seen: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Search {
    pub words: Vec<String>,
    pub colour: Option<Colour>,
    pub since: Option<chrono::DateTime<chrono::Utc>>,
}

#[derive(Debug, Schema)]
pub struct Text(#[body(text)] pub String);

#[derive(Debug, Schema)]
pub struct Binary {
    #[header]
    pub x_size: u64,
    #[body(bytes)]
    pub data: Vec<u8>,
}

#[derive(Debug, Schema)]
pub enum Saved {
    #[status(200)]
    Updated(u32),
    #[status(201)]
    Created {
        #[header]
        location: String,
        #[body]
        point: Point,
    },
    #[status(204)]
    Unchanged,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Refusal {
    #[error("no item {id} in 100% of Zürich")]
    #[status(404)]
    NoItem { id: u64 },
    #[error("it exists")]
    #[status(409)]
    Duplicate,
    #[error("too many")]
    #[status(429)]
    Limited {
        #[header]
        retry_after: u32,
    },
    #[error("it is elsewhere")]
    #[status(410)]
    Gone(#[body] Point),
}

#[derive(Debug, Serialize, Deserialize, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Account {
    #[garde(inner(length(chars, min = 2)))]
    pub nick_names: Vec<String>,
    #[garde(skip)]
    pub password: String,
}

/// The end of a stream.
#[derive(Debug, Serialize, Deserialize)]
pub enum Then {
    Fail,
    Wait,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Profile {
    pub title: String,
    pub plan: Plan,
    pub age: u32,
    pub email: Option<String>,
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Plan {
    Gift,
    Team,
    Paid,
}
