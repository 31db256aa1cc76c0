//! Accounts and profiles.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use garde::Validate;
use lettre::{AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};
use serde::{Deserialize, Serialize};
use sqlx::{FromRow, query, query_as};
use utoipa::ToSchema;

use crate::App;
use crate::errors::{Answer, Created, Result, refuse};
use crate::login::{self, Login};

#[derive(Serialize, Deserialize, ToSchema)]
pub struct OfUser<T> {
    user: T,
}

#[derive(Deserialize, ToSchema, Validate)]
pub struct SignUp {
    #[garde(length(chars, min = 1, max = 64))]
    username: String,
    #[garde(length(chars, min = 1, max = 255), email)]
    email: String,
    #[garde(length(chars, min = 8, max = 255))]
    password: String,
}

#[derive(Deserialize, ToSchema)]
pub struct Credentials {
    email: String,
    password: String,
}

#[derive(Deserialize, ToSchema, Validate)]
#[garde(allow_unvalidated)]
pub struct UserChange {
    #[garde(length(chars, min = 1, max = 64))]
    username: Option<String>,
    #[garde(length(chars, max = 255), email)]
    email: Option<String>,
    #[garde(length(chars, min = 8, max = 255))]
    password: Option<String>,
    bio: Option<String>,
    image: Option<String>,
}

#[derive(Serialize, FromRow, ToSchema)]
pub struct Account {
    #[serde(skip)]
    id: i64,
    #[serde(skip)]
    password_hash: String,
    username: String,
    email: String,
    bio: Option<String>,
    image: Option<String>,
    #[sqlx(skip)]
    token: String,
}

#[derive(Serialize, FromRow, ToSchema)]
pub struct Profile {
    username: String,
    bio: Option<String>,
    image: Option<String>,
    following: bool,
}

#[derive(Serialize, ToSchema)]
pub struct OneProfile {
    profile: Profile,
}

/// The columns of a [`Profile`]. The first argument is the id of the caller.
macro_rules! profile {
    () => {
        "username, bio, image, \
         EXISTS (SELECT 1 FROM follow WHERE follower_id = ?1 AND followee_id = user.id) following"
    };
}
pub(crate) use profile;

type Session = OfUser<Account>;

fn session(app: &App, user: Account) -> Answer<Session> {
    Ok(Json(OfUser { user: Account { token: login::issue(app, user.id)?, ..user } }))
}

async fn send_welcome(url: String, email: String, name: String) -> Result<()> {
    let mail = Message::builder().from("hello@example.com".parse()?).to(email.parse()?);
    let mail = mail.subject("Welcome to Conduit").body(format!("Hello, {name}!"))?;
    let relay = AsyncSmtpTransport::<Tokio1Executor>::from_url(&url)?;
    relay.build::<Tokio1Executor>().send(mail).await?;
    Ok(())
}

#[utoipa::path(post, path = "/users", responses((status = 201, body = OfUser<Account>)))]
pub async fn sign_up(app: State<App>, body: Json<OfUser<SignUp>>) -> Created<Session> {
    body.user.validate()?;
    let SignUp { username, email, password } = body.0.user;
    let sql =
        "INSERT INTO user (username, email, password_hash) VALUES (?, lower(?), ?) RETURNING *";
    let insert = query_as(sql).bind(&username).bind(&email).bind(login::hash(password).await?);
    let user = insert.fetch_one(&app.db).await?;
    if let Some(url) = app.smtp_url.clone() {
        tokio::spawn(send_welcome(url, email, username));
    }
    Ok((StatusCode::CREATED, session(&app, user)?))
}

#[utoipa::path(post, path = "/users/login", responses((status = 200, body = OfUser<Account>)))]
pub async fn log_in(app: State<App>, body: Json<OfUser<Credentials>>) -> Answer<Session> {
    let Credentials { email, password } = body.0.user;
    let user = query_as::<_, Account>("SELECT * FROM user WHERE email = lower(?)").bind(email);
    match user.fetch_optional(&app.db).await? {
        Some(account) if login::matches(password, &account.password_hash).await? => {
            session(&app, account)
        }
        _ => Err(refuse(StatusCode::UNAUTHORIZED)),
    }
}

#[utoipa::path(get, path = "/user", responses((status = 200, body = OfUser<Account>)))]
pub async fn get_user(app: State<App>, me: Login) -> Answer<Session> {
    session(&app, query_as("SELECT * FROM user WHERE id = ?").bind(me.id).fetch_one(&app.db).await?)
}

#[utoipa::path(put, path = "/user", responses((status = 200, body = OfUser<Account>)))]
pub async fn change_user(
    app: State<App>,
    me: Login,
    body: Json<OfUser<UserChange>>,
) -> Answer<Session> {
    body.user.validate()?;
    let UserChange { username, email, password, bio, image } = body.0.user;
    let hash = match password {
        Some(password) => Some(login::hash(password).await?),
        None => None,
    };
    let sql = "UPDATE user SET username = ifnull(?, username), email = ifnull(lower(?), email), \
        password_hash = ifnull(?, password_hash), bio = nullif(ifnull(?, bio), ''), \
        image = nullif(ifnull(?, image), '') WHERE id = ? RETURNING *";
    let update = query_as(sql).bind(username).bind(email).bind(hash).bind(bio).bind(image);
    session(&app, update.bind(me.id).fetch_one(&app.db).await?)
}

#[utoipa::path(get, path = "/profiles/{name}", responses((status = 200, body = OneProfile)))]
pub async fn get_profile(
    app: State<App>,
    me: Option<Login>,
    name: Path<String>,
) -> Answer<OneProfile> {
    let profile = query_as(concat!("SELECT ", profile!(), " FROM user WHERE username = ?2"));
    let profile = profile.bind(me.map(|me| me.id)).bind(name.0).fetch_one(&app.db).await?;
    Ok(Json(OneProfile { profile }))
}

#[utoipa::path(post, path = "/profiles/{name}/follow", responses((status = 200, body = OneProfile)))]
pub async fn follow(app: State<App>, me: Login, name: Path<String>) -> Answer<OneProfile> {
    let sql = "INSERT OR IGNORE INTO follow SELECT ?, id FROM user WHERE username = ?";
    query(sql).bind(me.id).bind(&name.0).execute(&app.db).await?;
    get_profile(app, Some(me), name).await
}

#[utoipa::path(delete, path = "/profiles/{name}/follow", responses((status = 200, body = OneProfile)))]
pub async fn unfollow(app: State<App>, me: Login, name: Path<String>) -> Answer<OneProfile> {
    let sql = "DELETE FROM follow WHERE follower_id = ? \
        AND followee_id = (SELECT id FROM user WHERE username = ?)";
    query(sql).bind(me.id).bind(&name.0).execute(&app.db).await?;
    get_profile(app, Some(me), name).await
}
