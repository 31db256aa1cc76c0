//! A quota that stays spent for a century.

use std::time::Duration;

use doudou_rt::layer::{Quota, Rate};
use doudou_rt::{Result, db::Db};

const CENTURY: Duration = Duration::from_secs(36_500 * 86_400);

/// Returns a quota of three posts per user.
pub fn posts(db: &Db) -> Quota {
    // After the timeout, a quota admits a request without its database.
    Quota::new(db, "posts é", Rate::new(1, CENTURY).burst(3)).with_timeout(Duration::from_secs(10))
}

pub(crate) async fn spend(db: &Db) -> Result<()> {
    let quota = posts(db);
    for user in ["李雷", "李雷", "李雷", "ada"] {
        quota.check(user).await?;
    }
    assert!(quota.check("李雷").await.is_err());
    Ok(())
}
