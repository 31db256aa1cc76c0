use std::time::Duration;

use doudou_rt::logins::Tokens;
use doudou_rt::{Context, EventStream, Problem, Result, Service};
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};

use crate::{accounts::App, dao::account, domain::Account};

doudou_rt::include_service!(pub mod api, "apps");

#[doudou_rt::service]
#[security(bearer | api_key(cookie = "__Host-session"))]
pub trait Apps {
    #[security(none)]
    async fn post_tokens(
        &self,
        call: Context,
        name: String,
        password: String,
    ) -> Result<Login, LoginError>;

    #[security(none)]
    async fn post_refresh(&self, refresh_token: String) -> Result<Login>;

    /// Creates an API key that lasts 90 days. A stolen token alone can't, without the password.
    async fn post_keys(&self, call: Context<Account>, password: String) -> Result<NewKey>;

    /// Counts the accounts.
    #[security(bearer | api_key(header = "X-Api-Key"))]
    #[roles("ADMIN")]
    #[scopes("census")]
    async fn get_census(&self) -> Result<u64>;

    /// Counts the seconds, for as long as the caller is logged in.
    async fn get_seconds(&self, #[header] last_event_id: Option<u32>) -> Result<EventStream<u32>>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Login {
    pub access_token: String,
    pub refresh_token: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NewKey {
    pub api_key: String,
}

#[derive(Debug, thiserror::Error, Problem)]
pub enum LoginError {
    #[error("check your name and password")]
    #[status(401)]
    WrongPassword,
    #[error(transparent)]
    Other(#[from] doudou_rt::Error),
}

impl Apps for App {
    async fn post_tokens(
        &self,
        call: Context,
        name: String,
        password: String,
    ) -> Result<Login, LoginError> {
        let account = self.passwords.verify(&call, account::NAME.eq(name), &password).await?;
        let Tokens { access_token, refresh_token, .. } = self.sessions.start(&account).await?;
        Ok(Login { access_token, refresh_token })
    }

    async fn post_refresh(&self, refresh_token: String) -> Result<Login> {
        let Tokens { access_token, refresh_token, .. } =
            self.sessions.renew(&refresh_token).await?;
        Ok(Login { access_token, refresh_token })
    }

    async fn post_keys(&self, call: Context<Account>, password: String) -> Result<NewKey> {
        let id = call.principal().id;
        self.passwords.verify(&call, account::ID.eq(id), &password).await?;
        let lifetime = Duration::from_hours(90 * 24);
        Ok(NewKey { api_key: self.sessions.create_key(id, "script", &["census"], lifetime).await? })
    }

    async fn get_census(&self) -> Result<u64> {
        Ok(self.db.count(account::all()).await?)
    }

    async fn get_seconds(&self, last_event_id: Option<u32>) -> Result<EventStream<u32>> {
        let seconds = stream::iter(last_event_id.unwrap_or(0)..u32::MAX).then(async |past| {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Ok(past + 1)
        });
        Ok(EventStream::new(seconds).with_ids(|second| *second))
    }
}

pub fn server(app: App) -> impl Service {
    let has_role = |account: &Account, role: &str| role == "ADMIN" && account.is_admin;
    let sessions = app.sessions.clone().with_roles(has_role);
    api::AppsServer::new(app, sessions)
}
