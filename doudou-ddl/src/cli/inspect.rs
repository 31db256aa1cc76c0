//! The `inspect` and `lock-status` commands.

use doudou_ddl::database;
use doudou_ddl::emit::{emit, emit_wide};
use doudou_ddl::parse::has_wide_columns;
use doudou_ddl::{Schema, Server};

use super::arguments::{Inspect, SchemaFormat};
use super::compare::managed;
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{document, domain, output, script, text};

pub(crate) async fn inspect(
    session: &Session<'_>,
    arguments: &Inspect,
) -> Result<Outcome, Failure> {
    let mut connection = session.connect(session.target()?, None).await?;
    let inspected = database::inspect(&mut connection).await;
    let inspected = inspected.map_err(|error| Failure::new(error.to_string()))?;
    output::warn(connection.take_warnings());
    let server = connection.server();
    let prefix = &*session.prefix;
    let schema = with_prefix(inspected.schema, prefix, server);
    let inexpressible = managed(inspected.inexpressible, prefix, server);
    let shown = match arguments.format {
        SchemaFormat::Sql => script::schema(&schema, server),
        SchemaFormat::Json => {
            document::schema(&schema, &inexpressible, server).map_err(|error| {
                Failure::new(format!("the schema can't be serialised as JSON: {error}"))
            })?
        }
        SchemaFormat::Rust => {
            let is_wide = has_wide_columns(&domain::target(session.common.domain.as_deref()));
            let files = if is_wide { emit_wide } else { emit }(prefix, &schema, server);
            files.iter().map(|file| format!("// {}\n\n{}\n", file.name, file.text)).collect()
        }
    };
    output::print_raw(&shown)?;
    if !inexpressible.is_empty() {
        output::tell(text::kept(&inexpressible).trim_end());
    }
    Ok(Outcome::Done)
}

/// Keeps only the tables and views whose names start with `prefix`.
pub(crate) fn with_prefix(mut schema: Schema, prefix: &str, server: &Server) -> Schema {
    schema.tables.retain(|table| server.has_prefix(&table.name, prefix));
    schema.views.retain(|view| server.has_prefix(view, prefix));
    schema
}

pub(crate) async fn lock_status(session: &Session<'_>) -> Result<Outcome, Failure> {
    let mut connection = session.connect(session.target()?, None).await?;
    let holder = database::lock_status(&mut connection).await;
    let holder = holder.map_err(|error| Failure::new(error.to_string()))?;
    let database = connection.database();
    output::print(&match holder {
        Some(holder) => format!("`{database}` is being changed by {holder}\n"),
        None => format!("no sync is running on `{database}`\n"),
    })?;
    Ok(Outcome::Done)
}
