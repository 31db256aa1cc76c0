//! Remembers the warnings of this process, so that each is logged once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

/// Whether a warning about `subject` is due, which it is once in a process.
///
/// Only the first `most` subjects of a topic get one, so that input can't fill the log or the
/// memory. `topic` must therefore not contain a caller's text.
pub fn is_first(topic: &str, subject: &str, most: usize) -> bool {
    static SEEN: Mutex<BTreeMap<String, BTreeSet<String>>> = Mutex::new(BTreeMap::new());
    let mut seen = SEEN.lock().unwrap_or_else(PoisonError::into_inner);
    // Look up before inserting, so that a repetition allocates nothing.
    if let Some(subjects) = seen.get(topic)
        && (subjects.len() >= most || subjects.contains(subject))
    {
        return false;
    }
    seen.entry(topic.into()).or_default().insert(subject.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topic_has_a_limit_of_its_own() {
        assert_eq!(
            ["a", "a", "b", "c"].map(|name| is_first("one", name, 2)),
            [true, false, true, false]
        );
        assert!(is_first("other", "c", 2));
    }
}
