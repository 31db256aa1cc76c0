//! Part of a blogging API with the wire format of RealWorld.

use std::collections::BTreeMap;

use doudou_rt::{Context, Problem, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[security(bearer(prefix = "Token"))]
#[errors(Errors)]
pub trait Conduit {
    #[post("/api/users")]
    #[status(201)]
    #[security(none)]
    async fn register(&self, body: Wrapped<NewUser>) -> Result<Wrapped<User>, RegisterError>;

    #[get("/api/user")]
    async fn current_user(&self, context: Context<User>) -> Result<Wrapped<User>>;

    /// Only a known caller can be following the profile.
    #[get("/api/profiles/{username}")]
    #[security(none | bearer(prefix = "Token"))]
    async fn profile(&self, context: Context<Option<User>>, username: String) -> Result<ProfileBody>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Wrapped<T> {
    pub user: T,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NewUser {
    pub username: String,
    pub email: String,
    pub password: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct User {
    pub email: String,
    pub token: String,
    pub username: String,
    pub bio: Option<String>,
    pub image: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ProfileBody {
    pub profile: Profile,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Profile {
    pub username: String,
    pub bio: Option<String>,
    pub image: Option<String>,
    pub following: bool,
}

/// Messages by the name of a field.
#[derive(Debug, Serialize, Deserialize)]
pub struct Errors {
    pub errors: BTreeMap<String, Vec<String>>,
}

impl From<Problem> for Errors {
    fn from(problem: Problem) -> Self {
        Self { errors: [("body".to_owned(), Vec::from_iter(problem.detail))].into() }
    }
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum RegisterError {
    #[error("the user is invalid")]
    #[status(422)]
    Invalid(#[body] Errors),
}
