//! Groups jobs by their last error.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use doudou_db::{Bound, Result};

use super::{Note, State, Store, Text, format};
use crate::context::Context;

/// The number of jobs whose errors are read per query, which limits the memory used.
const BATCH: usize = 100;

/// A group of jobs of one kind with the same last error. Words that contain digits, such as ids,
/// are ignored in the comparison.
#[derive(Debug, Clone)]
pub struct Cause {
    /// The number of jobs in the group.
    pub jobs: usize,
    /// The id of the newest job in the group.
    pub id: String,
    /// The last error of the newest job in the group.
    pub note: Note,
    /// The id of the request that enqueued the newest job in the group.
    pub request_id: Option<String>,
}

impl Store {
    /// Groups the newest `limit` jobs of a kind by their last error, largest group first.
    ///
    /// With [`State::Failed`] it reads the permanently failed jobs, and with any other state those
    /// that are being retried.
    pub async fn causes(&self, kind: &str, state: State, limit: usize) -> Result<Vec<Cause>> {
        let due = if state == State::Failed { "NULL" } else { "NOT NULL" };
        let mut causes = BTreeMap::new();
        // The id below which the next query continues. A batch that isn't full leaves `None`.
        let mut last: Option<String> = None;
        for read in (0..limit).step_by(BATCH) {
            let sql = format!(
                "SELECT id, context, errors FROM {} WHERE kind = ? AND due_at IS {due} \
                 AND errors IS NOT NULL AND {}{} ORDER BY id DESC LIMIT {}",
                self.jobs(),
                format::is_job(),
                if last.is_some() { " AND id < ?" } else { "" },
                BATCH.min(limit - read),
            );
            let values: Vec<Bound> =
                [kind].into_iter().chain(last.as_deref()).map(Into::into).collect();
            let rows: Vec<(String, Text, Option<Text>)> = self.db.query(&sql, values).await?;
            last = rows.get(BATCH - 1).map(|(id, ..)| id.clone());
            for (id, context, errors) in rows {
                let Some(note) = Note::read(errors).pop() else { continue };
                let request_id = Context::read(&context.0).request_id;
                // The newest job comes first, and represents its group.
                let cause = causes.entry(outline(&note.error)).or_insert(Cause {
                    jobs: 0,
                    id,
                    note,
                    request_id,
                });
                cause.jobs += 1;
            }
            if last.is_none() {
                break;
            }
        }
        let mut causes: Vec<Cause> = causes.into_values().collect();
        causes.sort_by_key(|cause| Reverse(cause.jobs));
        Ok(causes)
    }
}

/// Returns `error` without the words that contain a digit.
fn outline(error: &str) -> String {
    let words =
        error.split_inclusive(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
    words.filter(|word| !word.contains(char::is_numeric)).collect()
}
