//! Detects a proxy that gives the statements of one connection to different sessions.

use super::batch::Batcher;
use super::error;

/// The name is fixed, so that a pooled session is never left with more than one such table.
const TABLE: &str = "doudou_session_probe";

/// A proxy that chooses a session at random may choose the same one a few times.
const READS: usize = 5;

/// Returns whether the session changes while it has a temporary table. Proxies that share only idle
/// sessions, such as MySQL Router, keep it then. It is `false` if no such table may be created.
///
/// # Errors
/// The connection is lost.
pub async fn session_changes(batcher: &mut Batcher) -> sqlx::Result<bool> {
    let create = format!("CREATE TEMPORARY TABLE IF NOT EXISTS {TABLE} (id int PRIMARY KEY)");
    match batcher.query(create).await.error {
        Some(error) if error::is_lost(&error) => return Err(error),
        Some(_) => return Ok(false),
        None => {}
    }

    let mut session_ids = Vec::new();
    let mut has_lost_table = false;
    for _ in 0..READS {
        // A query without the table could be sent to a replica.
        let answer = batcher.query(format!("SELECT CONNECTION_ID(), COUNT(*) FROM {TABLE}")).await;
        match answer.error {
            Some(error) if error::is_lost(&error) => return Err(error),
            // Only the session that has created a temporary table sees it.
            Some(error) if error::code(&error) == Some(error::NO_SUCH_TABLE) => {
                has_lost_table = true;
            }
            Some(_) => {}
            None => session_ids.extend(answer.sets.iter().flatten().map(|row| row.text(0))),
        }
    }

    batcher.query(format!("DROP TEMPORARY TABLE IF EXISTS {TABLE}")).await;
    Ok(has_lost_table || session_ids.iter().any(|id| *id != session_ids[0]))
}
