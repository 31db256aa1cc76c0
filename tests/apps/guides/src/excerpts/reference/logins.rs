//! The example on hashing of `guides/accounts.md`.

use doudou_rt::{Context, Result, db::Db, logins::Passwords};

use crate::dao::account;

async fn passwords(db: Db, call: Context) -> Result<()> {
    let passwords = Passwords::from_env(&db, account::PASSWORD_HASH)?;

    // To sign up, store the hash.
    let password_hash = passwords.hash("correct horse").await?;
    db.insert(account::New { name: "ada".into(), password_hash }).await?;

    // To log in, find the account and check its password. `call` is the request's `Context`.
    let account = passwords.verify(&call, account::NAME.eq("ada"), "correct horse").await?;
    Ok(())
}
