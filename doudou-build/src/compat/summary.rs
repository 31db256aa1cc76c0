//! Combines the changes of one element into one message.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use super::words::Sentence;
use super::{Change, ChangeKind};

/// Returns one change for each changed element. For example, `i32` to `i64` changes two bounds, and
/// a new type breaks both requests and responses.
pub fn summarise(changes: &[Change]) -> Vec<Change> {
    let element = |sentence: &Sentence| sentence.element.clone();
    let place = |change: &Change| (change.new.clone(), change.sentence.as_ref().map(element));
    let required = changes.iter().filter(|change| change.kind == ChangeKind::FieldRequired);
    let required: HashSet<_> = required.map(place).collect();
    // Adding or removing `Option` changes two keywords, but is one change in svc.rs.
    let repeats =
        |change: &Change| change.kind == ChangeKind::Null && required.contains(&place(change));
    let changes = changes.iter().filter(|change| !repeats(change)).cloned().collect();
    let by_element = merge(changes, element, |first, other| first.text.extend(["; ", &other.text]));
    merge(
        by_element,
        |sentence| (sentence.element.name.clone(), sentence.text.clone()),
        |first, other| first.element.directions.extend(other.element.directions),
    )
}

/// Returns the messages of [`summarise`] for stored values, which are neither requests nor responses.
pub fn summarise_stored(changes: &[Change]) -> Vec<String> {
    let message = |change: Change| match change.sentence {
        Some(Sentence { element, text }) => format!("{}: {text}", element.name),
        None => change.message,
    };
    summarise(changes).into_iter().map(message).collect()
}

/// Merges the changes of schemas that have the same location and key.
fn merge<K: Eq + Hash>(
    changes: Vec<Change>,
    key: fn(&Sentence) -> K,
    combine: fn(&mut Sentence, Sentence),
) -> Vec<Change> {
    let mut merged = Vec::<Change>::new();
    let mut positions = HashMap::new();
    for change in changes {
        if let Some(sentence) = &change.sentence
            && let at =
                *positions.entry((change.new.clone(), key(sentence))).or_insert(merged.len())
            && let Some(Change { sentence: Some(first), message, .. }) = merged.get_mut(at)
        {
            combine(first, sentence.clone());
            *message = first.to_string();
        } else {
            merged.push(change);
        }
    }
    merged
}
