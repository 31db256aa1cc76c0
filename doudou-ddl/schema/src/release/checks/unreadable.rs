//! Finds the postponed changes whose column already holds values that this version can't read.

use super::{Findings, Review};
use crate::capacity::Capacity;
use crate::release::model::difference::Unreadable;
use crate::release::model::finding::Finding;

pub(super) async fn in_rows(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    // A restart must succeed.
    if pass.survey.has_started {
        return Ok(findings);
    }
    let dialect = connection.dialect();
    for difference in pass.survey.differences() {
        let Some(Unreadable { table, column, outside }) = &difference.unreadable else { continue };
        if !difference.is_pending() {
            continue;
        }

        // `outside` has the values that the field can read. Otherwise only `NULL` is the problem.
        let column = dialect.identifier(column);
        let (condition, field_advice) = match outside {
            Some(Capacity::Integer(min, max)) => {
                (format!("{column} < {min} OR {column} > {max}"), "keep the wider type")
            }
            Some(Capacity::Labels(labels)) => {
                let labels: Vec<_> = labels.iter().map(|label| dialect.string(label)).collect();
                (
                    format!("{} NOT IN ({})", dialect.text(&column), labels.join(", ")),
                    "keep their variant",
                )
            }
            _ => (format!("{column} IS NULL"), "say what NULL becomes with `#[dd(fill = \"…\")]`"),
        };

        let query = format!("SELECT count(*) FROM {} WHERE {condition}", dialect.table(table));
        if let Some(rows @ 1..) = connection.count(&query).await? {
            let advice = if difference.is_external {
                release.external_advice()
            } else {
                format!("run the version that wrote them, change those rows, or {field_advice}")
            };
            let text = format!("rows with a value that the field can't read: {rows}; {advice}");
            findings.push(Finding::of_change(&difference.table, &difference.change, text));
        }
    }
    Ok(findings)
}
