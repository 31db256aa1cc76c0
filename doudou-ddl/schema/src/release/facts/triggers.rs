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

        let mut titles = BTreeSet::new();
        if self.settings.ignores_mentions {
            return Ok(titles);
        }
        for row in rows {
            let [name, definition] = std::array::from_fn(|at| row[at].clone().unwrap_or_default());
            // The marker may also be spelled `doudou.backfill`.
            let tests_marker =
                definition.to_lowercase().replace('.', "_").contains("doudou_backfill");
            if !tests_marker && fires(&name, &definition, column) {
                titles.insert(format!("the trigger `{name}`"));
            }
        }
        Ok(titles)
    }

    /// Whether the account can't see the table's triggers, and no later check makes up for that.
    pub(crate) async fn may_miss_triggers(&self, connection: &mut Connection, table: &str) -> bool {
        !self.settings.ignores_mentions
            && !self.settings.is_review
            && visibility::hides_triggers(connection, table).await
    }
}
