//! Gives an open transaction the settings of its next statement, and only those.

use doudou_schema::postgres::names::string;
use doudou_schema::postgres::policies::KEEP_PATH;
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, Row as _};

use crate::sql::Settings;

/// The settings that statements have changed in the open transaction.
#[derive(Default)]
pub(super) struct Local {
    /// The values from before their first change.
    originals: Vec<(String, Option<String>)>,
    /// `None` before the first change, and after a rollback that may have undone one.
    current: Option<Settings>,
}

fn set(name: &str, value: Option<&str>) -> String {
    format!(
        "SELECT set_config({}, {}, true);",
        string(name),
        value.map_or("NULL".to_owned(), string)
    )
}

impl Local {
    pub(super) fn is_used(&self) -> bool {
        !self.originals.is_empty()
    }

    #[inline]
    pub(super) fn differs(&self, wanted: &Settings) -> bool {
        (self.is_used() || !wanted.is_empty()) && self.current.as_ref() != Some(wanted)
    }

    pub(super) fn note_rollback(&mut self) {
        self.current = None;
    }

    /// Changes the settings in one round trip. `before` has statements without a result to send first.
    pub(super) async fn change(
        &mut self,
        link: &mut PgConnection,
        before: &str,
        wanted: &Settings,
    ) -> sqlx::Result<()> {
        let mut sql = before.to_owned();
        sql.extend(self.originals.iter().rev().map(|(name, value)| set(name, value.as_deref())));
        let names = wanted.iter().map(|(name, _)| name);
        let new = Vec::from_iter(
            names.filter(|name| self.originals.iter().all(|(known, _)| known != *name)),
        );
        sql.extend(
            new.iter().map(|name| format!("SELECT current_setting({}, true);", string(name))),
        );
        if wanted.iter().any(|(name, _)| name.eq_ignore_ascii_case("role")) {
            sql.extend([KEEP_PATH, ";"]);
        }
        sql.extend(wanted.iter().map(|(name, value)| set(name, Some(value))));
        let rows = link.fetch_all(AssertSqlSafe(sql)).await?;
        for (name, row) in new.into_iter().zip(&rows[self.originals.len()..]) {
            self.originals.push((name.clone(), row.try_get(0)?));
        }
        self.current = Some(wanted.clone());
        Ok(())
    }
}
