//! Excerpts from the pages on JWTs and service-to-service authentication.

use doudou_rt::{Authenticate, Error, Jwt, Result, db::Db};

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
