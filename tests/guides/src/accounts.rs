use argon2::Argon2;
use argon2::password_hash::{PasswordHasher, PasswordVerifier, phc::PasswordHash};
use doudou_rt::db::Db;
use doudou_rt::{Authenticate, Caller, Context, Credentials, Error, Jwt, Result, Service};
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use crate::dao::account;
use crate::domain::Account;

doudou_rt::include_service!(pub mod api, "accounts");

#[doudou_rt::service]
#[security(bearer)]
pub trait Accounts {
    /// Creates an account.
    #[post("/accounts")]
    #[security(none)]
    async fn sign_up(
        &self,
        #[garde(length(chars, min = 1, max = 64))] name: String,
        #[garde(length(chars, min = 8))] password: String,
    ) -> Result<()>;

    /// Returns a token.
    #[post("/login")]
    #[security(none)]
    async fn log_in(&self, name: String, password: String) -> Result<String>;

    /// Returns the name of the caller.
    async fn get_me(&self, context: Context<Claims>) -> Result<String>;

    /// Counts the accounts.
    #[roles("ADMIN")]
    async fn get_accounts_count(&self) -> Result<u64>;
}

#[derive(Serialize, Deserialize)]
pub struct Claims {
    pub user: u64,
    pub name: String,
    /// `#[roles]` reads the claim of this name.
    pub roles: Vec<String>,
}

impl From<Account> for Claims {
    fn from(account: Account) -> Self {
        let roles = if account.is_admin { vec!["ADMIN".to_owned()] } else { Vec::new() };
        Self { user: account.id, name: account.name, roles }
    }
}

pub struct App {
    db: Db,
    tokens: Jwt<Claims>,
}

impl Accounts for App {
    async fn sign_up(&self, name: String, password: String) -> Result<()> {
        // Hashing is slow on purpose, so it must not block the thread of other requests.
        let hash = spawn_blocking(move || Argon2::default().hash_password(password.as_bytes()));
        let password_hash = hash.await??.to_string();
        self.db.insert(account::New { name, password_hash }).await?; // a taken name is a 409
        Ok(())
    }

    async fn log_in(&self, name: String, password: String) -> Result<String> {
        let wrong = || Error::unauthorized("wrong name or password");
        let account = self.db.find(account::NAME.eq(name)).await?.ok_or_else(wrong)?;
        let hash = PasswordHash::new(&account.password_hash)?;
        let verify = move || Argon2::default().verify_password(password.as_bytes(), &hash);
        spawn_blocking(verify).await?.map_err(|_| wrong())?;
        Ok(self.tokens.issue(&account.into())?)
    }

    async fn get_me(&self, context: Context<Claims>) -> Result<String> {
        Ok(context.principal().name.clone())
    }

    async fn get_accounts_count(&self) -> Result<u64> {
        Ok(self.db.count(account::all()).await?)
    }
}

/// `main` passes `Jwt::from_env()?`.
pub fn server(db: Db, tokens: Jwt<Claims>) -> impl Service {
    api::AccountsServer::new(App { db, tokens: tokens.clone() }, tokens)
}

#[tokio::test]
async fn an_admin_counts_the_accounts() {
    let service = server(Db::test(crate::dao::TABLES).await, Jwt::test());
    let ada = Claims { user: 1, name: "ada".into(), roles: vec!["ADMIN".into()] };
    let shop = api::AccountsClient::from(doudou_rt::testing::signed_in(service, &ada));
    assert_eq!(shop.get_accounts_count().await.unwrap(), 0);
}

pub struct Current(pub Db, pub Jwt<Claims>);

impl Authenticate for Current {
    type Principal = Claims;

    async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<Claims> {
        let invalid = || Error::unauthorized("the login has ended");
        let Credentials::Bearer(token) = sent else { return Err(invalid()) };
        let user = self.1.verify(token).await?.user;
        Ok(self.0.find(account::ID.eq(user)).await?.ok_or_else(invalid)?.into())
    }

    fn has_role(&self, claims: &Claims, role: &str) -> bool {
        claims.roles.iter().any(|own| own == role)
    }
}

#[tokio::test]
async fn a_token_ends_with_its_account() {
    let (db, tokens) = (Db::test(crate::dao::TABLES).await, Jwt::test());
    let app = App { db: db.clone(), tokens: tokens.clone() };
    let service = api::AccountsServer::new(app, Current(db.clone(), tokens));
    let shop = api::AccountsClient::from(doudou_rt::testing::client(service));
    shop.sign_up("ada".into(), "correct-horse".into()).await.unwrap();
    assert!(shop.log_in("ada".into(), "wrong-horse".into()).await.is_err());

    let token = shop.log_in("ada".into(), "correct-horse".into()).await.unwrap();
    let ada = shop.with_bearer(&token);
    assert_eq!(ada.get_me().await.unwrap(), "ada");
    db.delete_where(account::NAME.eq("ada")).await.unwrap();
    assert!(ada.get_me().await.is_err());
}
