//! Combines the changes of one element into one message.

use std::collections::{HashMap, HashSet};

use super::{Change, ChangeKind};

/// Returns one change for each changed element. For example, `i32` to `i64` changes two bounds, and
/// a new type breaks both requests and responses.
pub fn summarise(changes: &[Change]) -> Vec<Change> {
    let required = changes.iter().filter(|change| change.kind == ChangeKind::FieldRequired);
    let required: HashSet<_> = required.map(|change| (&*change.new, split(change).0)).collect();
    // Adding or removing `Option` changes two keywords, but is one change in svc.rs.
    let repeats =
        |it: &Change| it.kind == ChangeKind::Null && required.contains(&(&*it.new, split(it).0));
    let changes = changes.iter().filter(|change| !repeats(change)).cloned().collect();
    let by_element = merge(
        changes,
        |change| split(change).0.to_owned(),
        |message, other| message.extend(["; ", split(other).1]),
    );
    merge(by_element, both_directions, |message, other| *message = both_directions(other))
}

/// Splits a message into the element and its change.
fn split(change: &Change) -> (&str, &str) {
    change.message.split_once(": ").unwrap_or((&change.message, ""))
}

fn both_directions(change: &Change) -> String {
    let both = "` in requests and responses: ";
    change.message.replacen("` in requests: ", both, 1).replacen("` in responses: ", both, 1)
}

/// Merges the messages of changes that have the same location and key.
fn merge(
    changes: Vec<Change>,
    key: fn(&Change) -> String,
    combine: fn(&mut String, &Change),
) -> Vec<Change> {
    let (mut merged, mut positions) = (Vec::<Change>::new(), HashMap::new());
    for change in changes {
        let at = *positions.entry((change.new.clone(), key(&change))).or_insert(merged.len());
        match merged.get_mut(at) {
            Some(first) => combine(&mut first.message, &change),
            None => merged.push(change),
        }
    }
    merged
}
