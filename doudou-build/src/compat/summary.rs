//! Combines the changes of one element into one message.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use super::words::{Element, Sentence};
use super::{Change, ChangeKind};

/// Returns one change for each changed element. For example, `i32` to `i64` changes two bounds, and
/// a new type breaks both requests and responses.
pub fn summarise(changes: &[Change]) -> Vec<Change> {
    // Adding or removing `Option` changes two keywords, but is one change in svc.rs.
    let required = changes.iter().filter(|change| change.kind == ChangeKind::FieldRequired);
    let required: HashSet<_> = required.map(location).collect();
    let is_redundant =
        |change: &Change| change.kind == ChangeKind::Null && required.contains(&location(change));
    let changes = changes.iter().filter(|change| !is_redundant(change)).cloned().collect();

    // Join the texts of each element, and then the directions that have the same text.
    let by_element = merge(
        changes,
        |sentence| sentence.element.clone(),
        |first, other| first.text.extend(["; ", &other.text]),
    );
    merge(
        by_element,
        |sentence| (sentence.element.name.clone(), sentence.text.clone()),
        |first, other| first.element.directions.extend(other.element.directions),
    )
}

/// Returns the pointer of a change in the new document, and the element that its message names.
fn location(change: &Change) -> (String, Option<Element>) {
    let element = change.sentence.as_ref().map(|sentence| sentence.element.clone());
    (change.new.clone(), element)
}

/// Returns the messages of [`summarise`] for stored values, which are neither requests nor responses.
pub fn summarise_stored(changes: &[Change]) -> Vec<String> {
    let message = |change: Change| match change.sentence {
        Some(Sentence { element, text }) => format!("{}: {text}", element.name),
        None => change.message,
    };
    summarise(changes).into_iter().map(message).collect()
}

/// Merges the changes of schemas that have the same pointer and `key` into the first of them.
/// `combine` adds a later sentence to the first.
fn merge<K: Eq + Hash>(
    changes: Vec<Change>,
    key: fn(&Sentence) -> K,
    combine: fn(&mut Sentence, Sentence),
) -> Vec<Change> {
    let mut merged = Vec::<Change>::new();
    let mut positions: HashMap<(String, K), usize> = HashMap::new();
    for change in changes {
        let Some(sentence) = &change.sentence else {
            merged.push(change);
            continue;
        };
        let group = (change.new.clone(), key(sentence));
        let Some(&position) = positions.get(&group) else {
            positions.insert(group, merged.len());
            merged.push(change);
            continue;
        };

        let first = &mut merged[position];
        if let Some(combined) = &mut first.sentence {
            combine(combined, sentence.clone());
            first.message = combined.to_string();
        }
    }
    merged
}
