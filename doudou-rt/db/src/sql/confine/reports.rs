//! Warns of the raw SQL whose tenants are in doubt.

use std::collections::BTreeSet;
use std::sync::{PoisonError, RwLock};

/// The most texts that are kept, because SQL can be built at run time.
const CAPACITY: usize = 500;

/// The warnings that one pool has logged.
#[derive(Default)]
pub(crate) struct Reports(RwLock<BTreeSet<String>>);

impl Reports {
    /// Logs a statement's problem once.
    pub(crate) fn warn(&self, sql: &str, problem: &str) {
        let text = format!("`{sql:.200}` {problem}");
        let is_new = self.0.read().is_ok_and(|set| set.len() < CAPACITY && !set.contains(&text));
        if is_new && self.0.write().unwrap_or_else(PoisonError::into_inner).insert(text.clone()) {
            doudou_text::log!(WARN, "{text}");
        }
    }
}
