//! Sets up the role of `DB_TENANT_ROLE` for row-level security, and provides the settings with
//! which a statement runs as that role.

use doudou_model::declared::Table;
use doudou_model::postgres::names::identifier;
use doudou_schema::postgres::policies;
use doudou_schema::{Connection, plan};

use crate::error::{Error, Result};
use crate::sql::Settings;

const DOING: &str = "preparing DB_TENANT_ROLE";

pub(super) fn settings(role: &str, id: &str) -> Settings {
    vec![(policies::SETTING.to_owned(), id.to_owned()), ("role".to_owned(), role.to_owned())]
}

/// Implements [`Admin::limit_role`](crate::backend::Admin::limit_role).
pub(super) async fn limit(
    connection: &mut Connection,
    tables: &[Table],
    role: &str,
    applies: bool,
) -> Result<()> {
    let failed = |error: plan::Error| Error::Schema(error.to_string());
    let name = identifier(role);
    connection.query(DOING, &format!("SET LOCAL ROLE {name}")).await.map_err(|_| {
        Error::Schema(format!(
            "the login can't assume DB_TENANT_ROLE; run `CREATE ROLE {name}`, and \
             `GRANT {name} TO` the login"
        ))
    })?;

    let mut pending = Vec::new();
    // Skip partitions, because a table's row-level security policy doesn't apply to direct access
    // to its partitions.
    for table in tables.iter().filter(|table| table.partition_of.is_none()) {
        let query = policies::missing_statements(table, role);
        let rows = connection.query(DOING, &query).await.map_err(failed)?;
        let statements: Vec<_> = rows.into_iter().flatten().flatten().collect();
        if !applies {
            pending.extend(statements);
        } else if !statements.is_empty() {
            connection.query(DOING, &policies::script(&statements)).await.map_err(|error| {
                Error::Schema(format!("{error}; the statements are:\n{};", statements.join(";\n")))
            })?;
            doudou_text::log!(INFO, "{}", statements.join("; "));
        }
    }
    if !pending.is_empty() {
        return Err(Error::Schema(format!(
            "DB_TENANT_ROLE needs these statements; run them as the owner of the tables:\n{};",
            pending.join(";\n")
        )));
    }

    let has_policy = |table: &&Table| table.partition_of.is_none() && table.tenant().is_some();
    for table in tables.iter().filter(has_policy) {
        let probe = policies::bypass_probe(table, role);
        let rows = connection.query(DOING, &probe).await.map_err(failed)?;
        if !rows.is_empty() {
            return Err(Error::Schema(format!(
                "DB_TENANT_ROLE bypasses the row-level security policies of `{}`; use a role that owns no table, and has neither SUPERUSER nor BYPASSRLS",
                table.name
            )));
        }
    }
    Ok(())
}
