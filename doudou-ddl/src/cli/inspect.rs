//! The `inspect` and `lock-status` commands.

use doudou_ddl::Kept;
use doudou_ddl::emit::emit_declared;
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::declared::Described;

use super::arguments::{Inspect, SchemaFormat};
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{diagram, document, domain, output, selection, text};

pub(crate) async fn inspect(
    session: &Session<'_>,
    arguments: &Inspect,
) -> Result<Outcome, Failure> {
    if !arguments.tables.is_empty() && arguments.format != SchemaFormat::Mermaid {
        return Err(Failure::new("`--tables` needs `--format mermaid`"));
    }
    let read = async |connection: &mut Connection| {
        let text_and_omitted = match arguments.format {
            SchemaFormat::Sql => connection.definitions(&session.prefix).await?,
            SchemaFormat::Json => json(session, connection).await?,
            SchemaFormat::Rust => structs(session, connection).await?,
            SchemaFormat::Mermaid => draw(session, connection, &arguments.tables).await?,
        };
        output::warn(connection.take_warnings());
        Ok(text_and_omitted)
    };
    let (shown, omitted) = session.connected(Waits::default(), read).await?;
    output::print_raw(&shown)?;
    if !omitted.is_empty() {
        output::tell(text::kept(&omitted).trim_end());
    }
    Ok(Outcome::Done)
}

/// Returns the schema as JSON, and the tables that it omits.
async fn json(
    session: &Session<'_>,
    connection: &mut Connection,
) -> Result<(String, Vec<Kept>), Failure> {
    let (schema, omitted) = connection.inspect(&session.prefix).await?;
    let shown = document::schema(&schema, &omitted, connection.server()).map_err(|error| {
        Failure::new(format!("the schema can't be serialised as JSON: {error}"))
    })?;
    Ok((shown, omitted))
}

/// Returns the tables as Rust structs, and the tables that get no struct.
async fn structs(
    session: &Session<'_>,
    connection: &mut Connection,
) -> Result<(String, Vec<Kept>), Failure> {
    let mut described = describe(session, connection).await?;
    selection::leave_out(session, &connection.naming(), &[], &mut described);
    let Described { tables, omitted, .. } = described;
    let files = emit_declared(&session.prefix, &tables);
    Ok((files.iter().map(|file| format!("// {}\n\n{}\n", file.name, file.text)).collect(), omitted))
}

async fn describe(
    session: &Session<'_>,
    connection: &mut Connection,
) -> Result<Described, Failure> {
    let mapping = domain::mapping(&domain::target(session.common.domain.as_deref()));
    Ok(connection.describe(&[], &session.prefix, mapping).await?)
}

/// Draws the tables that the patterns name, or all but the ignored ones.
async fn draw(
    session: &Session<'_>,
    connection: &mut Connection,
    patterns: &[String],
) -> Result<(String, Vec<Kept>), Failure> {
    let mut described = describe(session, connection).await?;
    if patterns.is_empty() {
        selection::leave_out(session, &connection.naming(), &[], &mut described);
    }
    selection::only(&connection.naming(), patterns, &session.prefix, &mut described)?;
    let Described { tables, omitted, .. } = described;
    let text = diagram::diagram(&tables, |table, column| connection.column_type(table, column));
    if text.chars().count() > diagram::LARGEST {
        output::warn([
            "the diagram is larger than Mermaid draws by default: choose some `--tables`"
                .to_owned(),
        ]);
    }
    Ok((text, omitted))
}

pub(crate) async fn lock_status(session: &Session<'_>) -> Result<Outcome, Failure> {
    let text = session.connected(Waits::default(), describe_lock).await?;
    output::print(&text)?;
    Ok(Outcome::Done)
}

/// Names the holder of the migration lock, and each session that is running a change.
async fn describe_lock(connection: &mut Connection) -> Result<String, Failure> {
    let holder = connection.lock_status().await?;
    let running = connection.running_changes().await?;
    let database = connection.database();
    let mut text = match holder {
        Some(holder) => format!("`{database}` is being changed by {holder}\n"),
        None => format!("no sync is running on `{database}`\n"),
    };
    for (id, statement) in running {
        let statement = output::tame(&statement).replace('\n', " ");
        text += &format!("session {id} is running: {statement:.200}\n");
    }
    Ok(text)
}
