//! Excerpts from the pages on sessions and API keys.

use std::time::Duration;

use doudou_rt::logins::Sessions;
use doudou_rt::{Context, Error, Result, db::Db};

use super::oidc_tables;
use crate::accounts::{App, Cookies};
use crate::{dao::account, domain::Account};

async fn confirm(sessions: Sessions<Account>, account: Account, address: &str) -> Result<()> {
    let purpose = format!("confirm {address}");
    let token = sessions.single_use(account.id, &purpose, Duration::from_hours(24)).await?;
    Ok(())
}

impl App {
    async fn change_password(
        &self,
        call: Context<Account>,
        old_password: String,
        new_password: String,
    ) -> Result<Cookies> {
        let id = call.principal().id;
        self.passwords.verify(&call, account::ID.eq(id), &old_password).await?;
        let hash = self.passwords.hash(&new_password).await?;
        let change = async |db: Db| {
            let account = db.patch(id, account::PASSWORD_HASH.set(hash)).await?;
            self.sessions.within(&db).start_in_browser(&call, &account).await
        };
        Ok(Cookies { set_cookie: self.db.transaction(change).await? })
    }
}

fn block(sessions: Sessions<oidc_tables::Account>) {
    let sessions = sessions.with_check(|user| {
        if user.is_blocked {
            return Err(Error::forbidden("the account is blocked"));
        }
        Ok(())
    });
}

async fn revoke_all(sessions: Sessions<Account>, id: u64) -> Result<()> {
    for key in sessions.keys(id).await? {
        sessions.revoke_key(id, &key.id).await?;
    }
    Ok(())
}
