//! Single-use tokens for links in emails, such as a password reset link.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sessions::{Sessions, invalid};
use super::throttle::too_many;
use crate::Result;
use crate::db::{Db, Keyed};
use crate::login_table::{New, Row, Table, digest};

pub(super) const KIND: &str = "single-use";

/// Maximum number of tokens per account and purpose within `RATE_LIMIT_WINDOW`, which bounds the
/// mails.
const MOST_TOKENS: usize = 5;
const RATE_LIMIT_WINDOW: Duration = Duration::from_hours(1);

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Returns a token that [`redeem`](Self::redeem) accepts once, and only for this purpose. The
    /// token doesn't authenticate requests, and needs no escaping in a URL. A password change
    /// invalidates it.
    ///
    /// # Errors
    ///
    /// 429 `TooManyAttempts` if the account has five valid tokens for this purpose from the last hour.
    /// An unknown account is an error too.
    pub async fn single_use(
        &self,
        account: T::Key,
        purpose: &str,
        lifetime: Duration,
    ) -> Result<String> {
        let key = serde_json::to_string(&account)?;
        let row = match self.read_in_current_tenant(&key).await? {
            Some(row) => row,
            None => self.table.0.checked_later().get::<T>(account).await?,
        };
        self.check(&row)?;
        let stamp = self.stamp(&row);
        let tenant = Db::tenant_of(&row);
        let account = &key;
        let detail = &digest(&[purpose, &stamp]);
        self.check_count(account, detail, MOST_TOKENS - 1).await?;
        let new = New { kind: KIND, account, detail, lifetime, ..New::default() };
        let token = self.issue(new, tenant.as_deref()).await?;
        // Concurrent calls may all have passed the first check.
        if let Err(error) = self.check_count(account, detail, MOST_TOKENS).await {
            self.table.delete(&self.id(KIND, &token)).await?;
            return Err(error);
        }
        Ok(token)
    }

    /// Uses up a token of [`single_use`](Self::single_use), and returns its account. The account's
    /// other tokens for this purpose become invalid too.
    ///
    /// # Errors
    ///
    /// 401 `InvalidToken` if the token is unknown, used, expired or for another purpose.
    pub async fn redeem(&self, token: &str, purpose: &str) -> Result<T> {
        let token = token.trim();
        let row = self.find(KIND, token).await?;
        let account = self.account(KIND, &row).await?;
        let expected_detail = digest(&[purpose, &self.stamp(&account)]);
        if row.detail != expected_detail || !self.owns_token(&account, token) {
            return Err(invalid());
        }
        self.check(&account)?;

        let rows = self.with_purpose(&row.account, &row.detail).await?;
        // The closure captures only references, so that each repetition gets a copy of it.
        let rows = &rows;
        let row = &row;
        // All calls delete in the same order, so the first one gets all rows, without a deadlock.
        let delete = move |db| async move {
            let table = Table(db);
            let mut is_first = false;
            for other in rows {
                let was_deleted = table.delete(&other.id).await?;
                if was_deleted && other.id == row.id {
                    is_first = true;
                }
            }
            Ok::<_, crate::db::Error>(is_first)
        };
        let db = &self.table.0;
        let is_first = db.repeat(|| db.transaction(delete)).await?;
        if is_first { Ok(account) } else { Err(invalid()) }
    }

    /// Returns the account's tokens with this `detail`, the digest of a purpose and the stamp.
    async fn with_purpose(&self, account: &str, detail: &str) -> Result<Vec<Row>> {
        let mut rows = self.list(KIND, account).await?;
        rows.retain(|row| row.detail == detail);
        Ok(rows)
    }

    /// Fails with a 429 if more than `most` tokens with this `detail` count towards the rate limit.
    async fn check_count(&self, account: &str, detail: &str, most: usize) -> Result<()> {
        let rows = self.with_purpose(account, detail).await?;
        let waits: Vec<Duration> = rows.iter().filter_map(counts_for).collect();
        if waits.len() > most
            && let Some(&shortest) = waits.iter().min()
        {
            return Err(too_many("unused links", shortest).into());
        }
        Ok(())
    }
}

/// Returns the time for which a token still counts towards the rate limit: until it leaves the
/// window or expires. Returns `None` if it is older than the window.
fn counts_for(row: &Row) -> Option<Duration> {
    let left_in_window = RATE_LIMIT_WINDOW.checked_sub(row.age)?;
    Some(left_in_window.min(row.remaining))
}
