//! Types and methods with the names that the generator would use for its own.

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[security(bearer)]
pub trait Till {
    async fn pay(&self, payment: Payment) -> Result<Event, TillError>;

    async fn new(&self, page: Page<Guest>) -> Result<PageGuest>;

    #[get("/discover")]
    async fn discover(&self) -> Result<Problem>;

    async fn with_bearer(&self, user: admin::User) -> Result<AdminUser>;

    async fn with_context(&self) -> Result<TillErrorEmpty>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content")]
pub enum Payment {
    Card(PaymentCard),
    Cash,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PaymentCard {
    pub number: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Event {
    Paid(EventPaid),
    Refused,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct EventPaid {
    pub cents: u32,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Page<T> {
    pub items: Vec<T>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Guest {
    pub user: User,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct User {
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PageGuest {
    pub users: u32,
}

pub mod admin {
    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    pub struct User {
        pub level: u8,
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct AdminUser {
    pub since: u16,
}

/// An exercise.
#[derive(Debug, Serialize, Deserialize)]
pub struct Problem {
    pub points: u8,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TillErrorEmpty {
    pub drawer: u8,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum TillError {
    #[error("the till is empty")]
    #[status(409)]
    Empty,
}
