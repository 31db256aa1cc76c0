//! Stores a job.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use doudou_context::random;
use doudou_db::{Error, Result};

use super::{FORMAT, Store, duration, since_1970};
use crate::context::Context;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Due {
    /// This long after the statement.
    After(i64),
    At(i64),
}

pub(crate) struct New<'a> {
    pub(crate) kind: &'a str,
    pub(crate) payload: String,
    pub(crate) context: Context,
    pub(crate) key: Option<String>,
    pub(crate) due: Due,
}

/// Returns a UUID of version 7 that is greater than the last one of this process.
fn new_id() -> String {
    /// The time in milliseconds, followed by a counter of 12 bits.
    static LAST: AtomicU64 = AtomicU64::new(0);
    let now = since_1970(SystemTime::now()).cast_unsigned() << 12;
    LAST.fetch_max(now, Ordering::Relaxed);
    let stamp = LAST.fetch_add(1, Ordering::Relaxed);
    let (high, low) = (stamp >> 12 << 16 | 0x7000 | stamp & 0xfff, 1 << 63 | random() >> 2);
    uuid::Uuid::from_u64_pair(high, low).to_string()
}

impl Store {
    /// Returns the job's id, or `None` if its key is taken.
    pub(crate) async fn insert(&self, job: New<'_>) -> Result<Option<String>> {
        let New { kind, payload, context, key, due } = job;
        let (id, now, jobs) = (new_id(), self.now(), self.jobs());
        let (insert, end) =
            if key.is_some() { self.dialect.insert_or_ignore } else { ("INSERT", "") };
        let (base, time, delay) = match due {
            Due::After(delay) => (format!("{now} + "), delay, delay),
            Due::At(time) => (String::new(), time, time - since_1970(SystemTime::now())),
        };
        let sql = format!(
            "{insert} INTO {jobs} (id, kind, format, payload, context, unique_key, created_at, \
             due_at, attempts) VALUES (?, ?, {FORMAT}, ?, ?, ?, {now}, {base}?, 0){end}"
        );
        let arguments = vec![
            (&id).into(),
            kind.into(),
            payload.into(),
            context.write().into(),
            key.into(),
            time.into(),
        ];
        match self.db.execute_then(&sql, arguments, self.announcement(kind, delay)).await {
            Ok(rows) => Ok((rows > 0).then_some(id)),
            Err(Error::Schema(cause)) => Err(Error::Schema(format!(
                "cannot store the job `{kind}`: {cause}; `Db::release`, `Db::sync` and `doudou ddl \
                 sync` create the table if the package of the domain enables doudou-rt's feature \
                 `jobs`"
            ))),
            Err(error) => Err(error),
        }
    }

    /// Returns a function that tells the workers of a job that is due after `delay`.
    pub(super) fn announcement(
        &self,
        kind: &str,
        delay: i64,
    ) -> impl FnOnce() + Clone + Send + use<> {
        let (signals, kind) = (Arc::clone(self.signals()), Arc::<str>::from(kind));
        let notify = self.dialect.notify.filter(|_| delay <= 0).map(|sql| (self.db.pool(), sql));
        move || {
            signals.wake(Arc::clone(&kind), duration(delay));
            if let Some((db, sql)) = notify {
                signals.notify(db, sql, kind);
            }
        }
    }
}
