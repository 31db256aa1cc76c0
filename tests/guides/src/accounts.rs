use argon2::Argon2;
use argon2::password_hash::{PasswordHasher, PasswordVerifier, phc::PasswordHash};
use chrono::{TimeDelta, Utc};
use doudou_rt::db::{self, Db};
use doudou_rt::{Authenticate, Caller, Context, Credentials, Error, Result, Service};
use sha2::{Digest, Sha256};
use tokio::task::spawn_blocking;

use crate::dao::{account, session};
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

    /// Returns a token that is valid for a day.
    #[post("/sessions")]
    #[security(none)]
    async fn log_in(&self, name: String, password: String) -> Result<String>;

    /// Ends all sessions of the caller.
    #[delete("/sessions")]
    async fn log_out(&self, context: Context<Account>) -> Result<()>;

    /// Returns the name of the caller.
    async fn get_me(&self, context: Context<Account>) -> Result<String>;

    /// Counts the accounts.
    #[roles("ADMIN")]
    async fn get_accounts_count(&self) -> Result<u64>;
}

pub struct Sessions {
    db: Db,
}

impl Authenticate for Sessions {
    type Principal = Account;

    async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<Account> {
        let invalid = || Error::unauthorized("the token is unknown or has expired");
        let Credentials::Bearer(token) = sent else { return Err(invalid()) };
        let valid = session::DIGEST.eq(digest(token)).and(session::EXPIRES_AT.gt(Utc::now()));
        let session = self.db.find(valid).await?.ok_or_else(invalid)?;
        Ok(self.db.get(session.account_id).await?)
    }

    fn has_role(&self, account: &Account, role: &str) -> bool {
        role == "ADMIN" && account.is_admin
    }
}

fn digest(token: &str) -> Vec<u8> {
    Sha256::digest(token).to_vec()
}

pub struct App {
    db: Db,
}

impl Accounts for App {
    async fn get_me(&self, context: Context<Account>) -> Result<String> {
        Ok(context.principal().name.clone())
    }

    async fn sign_up(&self, name: String, password: String) -> Result<()> {
        // Hashing is slow on purpose, so it must not block the thread of other requests.
        let hash = spawn_blocking(move || Argon2::default().hash_password(password.as_bytes()));
        let password_hash = hash.await??.to_string();
        match self.db.insert(account::New { name, password_hash }).await {
            Ok(_) => Ok(()),
            Err(db::Error::Duplicate(_)) => Err(Error::conflict("the name is taken")),
            Err(error) => Err(error.into()),
        }
    }

    async fn log_in(&self, name: String, password: String) -> Result<String> {
        let wrong = || Error::unauthorized("wrong name or password");
        let account = self.db.find(account::NAME.eq(name)).await?.ok_or_else(wrong)?;
        let hash = PasswordHash::new(&account.password_hash)?;
        let verify = move || Argon2::default().verify_password(password.as_bytes(), &hash);
        spawn_blocking(verify).await?.map_err(|_| wrong())?;

        let token = format!("{:016x}{:016x}", getrandom::u64()?, getrandom::u64()?);
        let expires_at = Utc::now() + TimeDelta::days(1);
        let session = session::New { digest: digest(&token), account_id: account.id, expires_at };
        self.db.insert(session).await?;
        Ok(token)
    }

    async fn log_out(&self, context: Context<Account>) -> Result<()> {
        self.db.delete_where(session::ACCOUNT_ID.eq(context.principal().id)).await?;
        Ok(())
    }

    async fn get_accounts_count(&self) -> Result<u64> {
        Ok(self.db.count(account::all()).await?)
    }
}

pub fn server(db: Db) -> impl Service {
    api::AccountsServer::new(App { db: db.clone() }, Sessions { db })
}

#[tokio::test]
async fn a_token_works_until_the_logout() {
    let db = Db::test(crate::dao::TABLES).await;
    let shop = api::AccountsClient::from(doudou_rt::testing::client(server(db)));
    shop.sign_up("ada".into(), "correct-horse".into()).await.unwrap();
    assert!(shop.log_in("ada".into(), "wrong-horse".into()).await.is_err());

    let token = shop.log_in("ada".into(), "correct-horse".into()).await.unwrap();
    let ada = shop.with_bearer(&token);
    assert_eq!(ada.get_me().await.unwrap(), "ada");
    ada.log_out().await.unwrap();
    assert!(ada.get_me().await.is_err());
}
