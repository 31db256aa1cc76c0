//! Finds the unmanaged triggers that an update of rows would fire.

use std::collections::BTreeSet;

use super::unmanaged_objects::fires;
use super::visibility;
use crate::Connection;
use crate::declared::TableName;
use crate::plan::Error;
use crate::release::Release;

impl Release {
    /// Returns the unmanaged triggers that an update of `column` would fire. Triggers that test
    /// doudou's backfill marker (`doudou_backfill`) are left out.
    pub(crate) async fn fired(
        &self,
        connection: &mut Connection,
        table: &TableName,
        column: &str,
    ) -> Result<BTreeSet<String>, Error> {
        let query = connection.dialect().triggers(table);
        let rows = connection.query(&format!("reading the triggers of `{table}`"), &query).await?;
        let fired = rows.into_iter().filter_map(|row| {
            let [name, definition] = std::array::from_fn(|at| row[at].clone().unwrap_or_default());
            let is_aware = definition.to_lowercase().replace('.', "_").contains("doudou_backfill");
            (!self.settings.ignores_mentions && !is_aware && fires(&name, &definition, column))
                .then(|| format!("the trigger `{name}`"))
        });
        Ok(fired.collect())
    }

    /// Whether the account can't see the table's triggers, and no later check makes up for that.
    pub(crate) async fn may_miss_triggers(&self, connection: &mut Connection, table: &str) -> bool {
        !self.settings.ignores_mentions
            && !self.settings.is_review
            && visibility::hides_triggers(connection, table).await
    }
}
