use doudou_rt::{Context, Maybe, Result};
use garde::Validate;
use serde::{Deserialize, Serialize};

use super::Login;
use crate::errors::Errors;

#[doudou_rt::service]
#[security(bearer(prefix = "Token"))]
#[errors(Errors)]
#[invalid(422)]
pub trait Users {
    #[post("/users")]
    #[status(201)]
    #[security(none)]
    async fn sign_up(&self, body: OfUser<SignUp>) -> Result<Session>;

    #[post("/users/login")]
    #[security(none)]
    async fn log_in(&self, call: Context, body: OfUser<Credentials>) -> Result<Session>;

    #[get("/user")]
    async fn get_user(&self, me: Context<Login>) -> Result<Session>;

    #[put("/user")]
    async fn change_user(&self, me: Context<Login>, body: OfUser<UserChange>) -> Result<Session>;

    #[get("/profiles/{name}")]
    #[security(none | bearer(prefix = "Token"))]
    async fn get_profile(&self, me: Context<Option<Login>>, name: String) -> Result<OneProfile>;

    #[post("/profiles/{name}/follow")]
    async fn follow(&self, me: Context<Login>, name: String) -> Result<OneProfile>;

    #[delete("/profiles/{name}/follow")]
    async fn unfollow(&self, me: Context<Login>, name: String) -> Result<OneProfile>;
}

/// The API wraps every body: `{"user": {…}}`.
#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct OfUser<T: Validate<Context = ()>> {
    #[garde(dive)]
    pub user: T,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct SignUp {
    #[garde(length(chars, min = 1, max = 64))]
    pub username: String,
    #[garde(length(chars, min = 1, max = 255), email)]
    pub email: String,
    #[garde(length(chars, min = 8, max = 255))]
    pub password: String,
}

#[derive(Debug, Serialize, Deserialize, Validate)]
pub struct Credentials {
    #[garde(length(chars, min = 1))]
    pub email: String,
    #[garde(length(chars, min = 1))]
    pub password: String,
}

/// A missing field stays as it is. `null` clears `bio` or `image`.
#[derive(Debug, Default, Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
pub struct UserChange {
    #[garde(length(chars, min = 1, max = 64))]
    pub username: Option<String>,
    #[garde(length(chars, max = 255), email)]
    pub email: Option<String>,
    #[garde(length(chars, min = 8, max = 255))]
    pub password: Option<String>,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub bio: Maybe<String>,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub image: Maybe<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Session {
    pub user: Account,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Account {
    pub username: String,
    pub email: String,
    pub bio: Option<String>,
    pub image: Option<String>,
    pub token: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct OneProfile {
    pub profile: Profile,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Profile {
    pub username: String,
    pub bio: Option<String>,
    pub image: Option<String>,
    pub following: bool,
}
