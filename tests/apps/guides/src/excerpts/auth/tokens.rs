//! Excerpts from the pages on JWTs and service-to-service authentication.

use doudou_rt::{Authenticate, Context, Error, Jwt, Result, Server, Service};
use doudou_rt::{client::Client, db::Db, logins::Passwords, testing};
use serde::{Deserialize, Serialize};

use super::dao::account;

#[derive(serde::Deserialize)]
struct Customer {
    iss: String,
    sub: String,
}

fn load_the_user(db: Db) -> Result<impl Authenticate> {
    let accounts = Jwt::<Customer>::from_env()?.and_then(async move |customer| {
        let is_own = account::ISSUER.eq(customer.iss).and(account::SUBJECT.eq(customer.sub));
        let account = db.find(is_own).await?;
        account.ok_or_else(|| Error::forbidden("the account is closed"))
    });
    Ok(accounts)
}

fn share_a_login<Me>() -> Result<Jwt<Me>> {
    let tokens = Jwt::<Me>::issued_by("accounts")?;
    Ok(tokens)
}

async fn issue(
    passwords: Passwords<crate::domain::Account>,
    call: Context,
    name: String,
    password: String,
) -> Result<()> {
    use crate::dao::account;

    #[derive(Serialize, Deserialize)]
    pub struct Claims {
        pub user: u64,
    }

    let tokens = Jwt::<Claims>::from_env()?;

    // In the login method, which has `#[security(none)]`.
    let account = passwords.verify(&call, account::NAME.eq(name), &password).await?;
    let token = tokens.issue(&Claims { user: account.id })?;
    Ok(())
}

fn wait_for_keys(server: Server<impl Service>, tokens: &Jwt<Customer>) {
    let server = server.ready_check("keys", tokens.ready());
}

fn issue_locally() -> Result<()> {
    let claims = serde_json::json!({ "sub": "ada", "scope": "orders:read" });
    println!("{}", Jwt::<serde_json::Value>::from_env()?.issue(&claims)?);
    Ok(())
}

fn call_as_a_service(server: impl Service) {
    let client = testing::as_service("orders", testing::client(server));
}

fn forward(client: Client, call: &Context) {
    let client = client.with_bearer(call.bearer_token().unwrap_or_default());
}
