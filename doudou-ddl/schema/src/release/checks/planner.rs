//! Collects the warnings of the database's own planner, such as those of estimated costs.

use super::{Findings, Review};
use crate::release::model::finding::Finding;

pub(super) async fn warnings(Review { connection, .. }: Review<'_>) -> Findings {
    let mut warnings = Vec::new();
    // A pass may have been planned several times.
    for warning in connection.take_warnings() {
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    Ok(warnings.into_iter().map(Finding::of_sync).collect())
}
