use crate::{dao::account, domain::Account};
use doudou_rt::logins::{Passwords, Sessions, Tokens};
use doudou_rt::{Context, Result, Schema, Service, db::Db};
use std::{path::PathBuf, time::Duration};

doudou_rt::include_service!(pub mod api, "accounts");

#[doudou_rt::service]
#[security(api_key(cookie = "__Host-session"))]
pub trait Accounts {
    #[security(none)]
    async fn post_accounts(&self, name: String, password: String) -> Result<()>;
    #[security(none)]
    async fn post_login(&self, call: Context, name: String, password: String) -> Result<Cookies>;
    #[security(none)]
    async fn post_renewal(&self, call: Context) -> Result<Cookies>;
    #[security(none)]
    async fn post_logout(&self, call: Context) -> Result<Cookies>;
    #[security(none)]
    async fn post_reset(&self, name: String) -> Result<()>;
    #[security(none)]
    async fn post_password(&self, token: String, password: String) -> Result<()>;
    async fn get_me(&self, call: Context<Account>) -> Result<String>;
}

#[derive(Debug, Schema)]
pub struct Cookies {
    #[header]
    pub set_cookie: Vec<String>,
}

#[derive(Clone)]
pub struct App {
    pub db: Db,
    pub passwords: Passwords<Account>,
    pub sessions: Sessions<Account>,
    /// A file that stands for the mail server.
    pub mailbox: PathBuf,
}

impl Accounts for App {
    async fn post_accounts(&self, name: String, password: String) -> Result<()> {
        let password_hash = self.passwords.hash(&password).await?;
        self.db.insert(account::New { name, password_hash }).await?; // a taken name is a 409
        Ok(())
    }

    async fn post_login(&self, call: Context, name: String, password: String) -> Result<Cookies> {
        let account = self.passwords.verify(&call, account::NAME.eq(name), &password).await?;
        Ok(Cookies { set_cookie: self.sessions.start_in_browser(&call, &account).await? })
    }

    async fn post_renewal(&self, call: Context) -> Result<Cookies> {
        Ok(Cookies { set_cookie: self.sessions.renew_in_browser(&call).await? })
    }

    async fn post_logout(&self, call: Context) -> Result<Cookies> {
        Ok(Cookies { set_cookie: self.sessions.end_in_browser(&call).await? })
    }

    async fn post_reset(&self, name: String) -> Result<()> {
        MailsJobs::send_reset(name).later(&self.db).await?;
        Ok(())
    }

    async fn post_password(&self, token: String, password: String) -> Result<()> {
        let hash = self.passwords.hash(&password).await?;
        let reset = async |db: Db| {
            let account = self.sessions.within(&db).redeem(&token, "reset").await?;
            db.patch(account.id, account::PASSWORD_HASH.set(hash)).await?; // ends all sessions
            Ok(())
        };
        self.db.transaction(reset).await
    }

    async fn get_me(&self, call: Context<Account>) -> Result<String> {
        Ok(call.into_principal().name)
    }
}

pub fn app(db: &Db) -> Result<App> {
    let passwords = Passwords::from_env(db, account::PASSWORD_HASH)?;
    let sessions = Sessions::from_env(db, "shop", |row: &Account| (row.id, &row.password_hash))?;
    Ok(App { db: db.clone(), passwords, sessions, mailbox: "mail.txt".into() })
}

pub fn server(app: App) -> impl Service {
    api::AccountsServer::new(app.clone(), app.sessions)
}

#[doudou_rt::jobs]
pub trait Mails {
    async fn send_reset(&self, name: String, db: Db) -> Result<()>;
}

impl Mails for App {
    async fn send_reset(&self, name: String, db: Db) -> Result<()> {
        // The lock makes simultaneous jobs take turns, so that each sees the links of the others.
        let Some(account) = db.find(account::NAME.eq(name).for_update()).await? else {
            return Ok(());
        };
        let sessions = self.sessions.within(&db);
        match sessions.single_use(account.id, "reset", Duration::from_mins(30)).await {
            Ok(token) => Ok(std::fs::write(&self.mailbox, token)?), // Send a mail with a link here.
            // The account has five unused links, or is blocked. A retry would only mail it later.
            Err(error) if error.status().is_client_error() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

impl App {
    /// Starts a session, and ends all others of the account.
    pub async fn start_only_session(&self, account: &Account) -> Result<Tokens> {
        let replace = async |db: Db| {
            db.find(account::ID.eq(account.id).for_update()).await?;
            let sessions = self.sessions.within(&db);
            sessions.end_all(account.id).await?;
            sessions.start(account).await
        };
        self.db.transaction(replace).await
    }
}
