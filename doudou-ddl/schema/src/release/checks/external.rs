//! Guards the tables that another program owns.

use super::{Findings, Review};
use crate::plan::Object;
use crate::release::model::finding::Finding;

/// Finds the first such table that the change of an own table would reach, through a foreign key or
/// a shared type.
pub(super) async fn reached(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    if release.external_tables.is_empty() {
        return Ok(Vec::new());
    }
    let statements = pass.plan.statements.iter();
    let mut reached = Vec::from_iter(statements.map(|statement| statement.table.clone()));
    for change in pass.plan.changes() {
        if let Object::Type(name) = change.object()
            && let Some(query) = connection.dialect().users_of_type(name)
        {
            let users = connection.query("reading the tables", &query).await?;
            reached.extend(users.into_iter().flatten().flatten());
        }
    }
    let text = "another program owns it, but this sync would change its foreign key or the type of \
                its column";
    let table = reached.into_iter().find(|table| release.is_external(table));
    Ok(table.into_iter().map(|table| Finding::of_table(table, text)).collect())
}
