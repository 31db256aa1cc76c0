//! Tokens and passwords.

use argon2::Argon2;
use argon2::password_hash::{PasswordHasher, PasswordVerifier, phc::PasswordHash};
use axum::extract::{FromRequestParts, OptionalFromRequestParts};
use axum::http::{StatusCode, request::Parts};
use jsonwebtoken::{DecodingKey, EncodingKey, Header, Validation};
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use crate::App;
use crate::errors::{Error, Result, refuse};

/// The claims of a token.
#[derive(Serialize, Deserialize)]
pub struct Login {
    pub id: i64,
    exp: i64,
}

pub fn issue(app: &App, id: i64) -> Result<String> {
    let claims = Login { id, exp: chrono::Utc::now().timestamp() + 3600 };
    let key = EncodingKey::from_secret(app.secret.as_bytes())?;
    Ok(jsonwebtoken::encode(&Header::default(), &claims, &key)?)
}

fn verify(parts: &Parts, app: &App) -> Result<Option<Login>> {
    let Some(header) = parts.headers.get("authorization") else { return Ok(None) };
    let token = header.to_str()?.trim_start_matches("Token ");
    let key = DecodingKey::from_secret(app.secret.as_bytes())?;
    let token = jsonwebtoken::decode(token, &key, &Validation::default());
    Ok(Some(token.map_err(|_| refuse(StatusCode::UNAUTHORIZED))?.claims))
}

impl FromRequestParts<App> for Login {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        verify(parts, app)?.ok_or(refuse(StatusCode::UNAUTHORIZED))
    }
}

impl OptionalFromRequestParts<App> for Login {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Option<Self>> {
        verify(parts, app)
    }
}

pub async fn hash(password: String) -> Result<String> {
    let hash = spawn_blocking(move || Argon2::default().hash_password(password.as_bytes()));
    Ok(hash.await??.to_string())
}

pub async fn matches(password: String, hash: &str) -> Result<bool> {
    let hash = PasswordHash::new(hash)?;
    let verify = move || Argon2::default().verify_password(password.as_bytes(), &hash);
    Ok(spawn_blocking(verify).await?.is_ok())
}
