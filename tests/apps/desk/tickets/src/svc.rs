//! The API of the help desk.

use chrono::{DateTime, Utc};
use doudou_rt::{Context, Download, EventStream, Maybe, Result, Upload, db};
use garde::Validate;
use serde::{Deserialize, Serialize};

use crate::auth::Me;
use crate::domain::{Happened, Priority, Role, Status};

/// Organisations, their members and their tickets.
#[doudou_rt::service]
#[expose]
#[security(bearer)]
pub trait Tickets {
    /// Founds an organisation, and logs its owner in.
    #[post("/orgs")]
    #[status(201)]
    #[security(none)]
    #[tag("accounts")]
    async fn sign_up(&self, form: SignUp) -> Result<Session, DeskError>;

    /// Returns a token for one organisation.
    #[post("/login")]
    #[security(none)]
    #[tag("accounts")]
    async fn log_in(&self, call: Context, form: LogIn) -> Result<Session, DeskError>;

    /// Lists the members.
    #[get("/members")]
    #[roles("owner", "agent")]
    #[tag("accounts")]
    async fn list_members(&self, me: Context<Me>) -> Result<Vec<Person>, DeskError>;

    /// Adds a member.
    #[post("/members")]
    #[status(201)]
    #[roles("owner")]
    #[tag("accounts")]
    async fn add_member(
        &self,
        me: Context<Me>,
        role: Role,
        member: NewMember,
    ) -> Result<Person, DeskError>;

    /// Removes a member, whose tickets and comments stay.
    #[delete("/members/{id}")]
    #[roles("owner")]
    #[tag("accounts")]
    async fn remove_member(&self, me: Context<Me>, id: u64) -> Result<(), DeskError>;

    /// Opens a ticket.
    #[post("/tickets")]
    #[status(201)]
    #[idempotency_key]
    async fn open_ticket(&self, me: Context<Me>, ticket: NewTicket) -> Result<Summary, DeskError>;

    /// Lists tickets, the last changed first. Customers see only their own.
    #[get("/tickets")]
    async fn list_tickets(
        &self,
        me: Context<Me>,
        search: Option<String>,
        status: Option<Status>,
        after: Option<String>,
        #[default(20)]
        #[garde(range(min = 1, max = 100))]
        size: u32,
    ) -> Result<Slice<Summary>, DeskError>;

    /// Returns a ticket with its comments and attachments.
    #[get("/tickets/{number}")]
    async fn get_ticket(&self, me: Context<Me>, number: u32) -> Result<Thread, DeskError>;

    /// Changes the status, the priority or the assignee.
    #[patch("/tickets/{number}")]
    #[roles("owner", "agent")]
    async fn change_ticket(
        &self,
        me: Context<Me>,
        number: u32,
        change: Change,
    ) -> Result<Summary, DeskError>;

    /// Adds a comment. A customer's comment reopens a pending ticket.
    #[post("/tickets/{number}/comments")]
    #[status(201)]
    #[idempotency_key]
    async fn add_comment(
        &self,
        me: Context<Me>,
        number: u32,
        comment: NewComment,
    ) -> Result<Remark, DeskError>;

    /// Attaches a file.
    #[post("/tickets/{number}/attachments")]
    #[status(201)]
    async fn attach(
        &self,
        me: Context<Me>,
        number: u32,
        #[limit("5MiB")] file: Upload,
    ) -> Result<File, DeskError>;

    /// Returns the content of an attachment.
    #[get("/attachments/{id}")]
    async fn download(&self, me: Context<Me>, id: u64) -> Result<Download, DeskError>;

    /// Sends what happens to the caller's tickets, on whichever replica it happens.
    #[get("/events")]
    async fn watch(
        &self,
        me: Context<Me>,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<Update>, DeskError>;
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum DeskError {
    /// It doesn't exist, or belongs to someone else.
    #[error("there is no such thing")]
    #[status(404)]
    NotFound,
    #[error("this name or address is taken")]
    #[status(409)]
    Duplicate,
    #[error("only the staff writes internal notes")]
    #[status(403)]
    StaffOnly,
    #[error("the ticket is closed")]
    #[status(409)]
    Closed,
    #[error("an organisation needs an owner")]
    #[status(409)]
    LastOwner,
    #[error("only an owner or an agent of this organisation can be assigned")]
    #[status(422)]
    BadAssignee,
    #[error(transparent)]
    Database(#[from] db::Error),
    #[error(transparent)]
    Other(#[from] doudou_rt::Error),
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct SignUp {
    #[garde(pattern("^[a-z0-9-]{2,40}$"))]
    pub org: String,
    #[garde(dive)]
    pub owner: NewMember,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct NewMember {
    #[garde(length(chars, min = 1, max = 80))]
    pub name: String,
    #[garde(length(chars, max = 255), email)]
    pub email: String,
    #[garde(length(chars, min = 8, max = 255))]
    pub password: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct LogIn {
    pub org: String,
    pub email: String,
    pub password: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Session {
    pub token: String,
    pub me: Person,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Person {
    pub id: u64,
    pub name: String,
    pub role: Role,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct NewTicket {
    #[garde(length(chars, min = 1, max = 200))]
    pub subject: String,
    #[garde(length(chars, max = 20000))]
    pub body: String,
}

/// A missing field stays as it is.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Change {
    pub status: Option<Status>,
    pub priority: Option<Priority>,
    /// The id of a member, or `null` for nobody.
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub assignee: Maybe<u64>,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct NewComment {
    #[garde(length(chars, min = 1, max = 20000))]
    pub body: String,
    #[serde(default)]
    #[garde(skip)]
    pub internal: bool,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    pub number: u32,
    pub subject: String,
    pub status: Status,
    pub priority: Priority,
    pub requester: Person,
    pub assignee: Option<Person>,
    pub comments: u64,
    pub updated_at: DateTime<Utc>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Thread {
    pub ticket: Summary,
    pub body: String,
    pub comments: Vec<Remark>,
    pub files: Vec<File>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Remark {
    pub author: Person,
    pub body: String,
    pub internal: bool,
    pub created_at: DateTime<Utc>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct File {
    pub id: u64,
    pub name: String,
    pub size: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Update {
    /// The number of the ticket.
    pub ticket: u32,
    /// The id of the member who has opened it.
    pub requester: u64,
    pub what: Happened,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Slice<T> {
    pub items: Vec<T>,
    /// The value of `after` for the following items, if there are any.
    pub next: Option<String>,
}
