//! The `sync --reverse` command: tables → structs.

use doudou_ddl::database::{inspect_for_structs, server_spelling};
use doudou_ddl::emit::{EmitError, FileEdit, update_understood, write};
use doudou_ddl::model::Table;
use doudou_ddl::{Parsed, Server};
use doudou_schema::connection::{Connection, Waits};

use super::arguments::Sync;
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{domain, edits, output, text};

pub(crate) async fn reverse(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let folder = domain::target(session.common.domain.as_deref());
    let declared = match folder.exists() {
        true => domain::read(&folder, session)?,
        false => Parsed::default(),
    };
    session
        .connected(Waits::default(), async |it: &mut Connection| {
            edit(session, arguments, &declared, it).await
        })
        .await
}

async fn edit(
    session: &Session<'_>,
    arguments: &Sync,
    declared: &Parsed,
    connection: &mut Connection,
) -> Result<Outcome, Failure> {
    let folder = domain::target(session.common.domain.as_deref());
    let Connection::MySql(doudou_schema::mysql::Connection(connection)) = connection else {
        return Err(Failure::new("`sync --reverse` needs MySQL or MariaDB"));
    };
    let inspected = inspect_for_structs(connection, &declared.schema, &session.prefix).await;
    output::warn(connection.take_warnings());
    let inspected = inspected.map_err(|error| Failure::new(error.to_string()))?;
    let actual = inspected.schema;
    let prefix = &*session.prefix;
    let update = |understood: &[Table], server: &Server| {
        update_understood(&folder, prefix, understood, &actual, server, arguments.overwrite)
            .map_err(|error| failed(&error))
    };
    let mut edits = update(&[], connection.server())?;
    if !edits.is_empty() {
        // The differences may be in spelling only.
        let respelled = server_spelling(connection, &declared.schema, &actual).await;
        let respelled = respelled.map_err(|error| Failure::new(error.to_string()))?;
        edits = update(&respelled, connection.server())?;
    }
    let is_new = !folder.exists() && !edits.is_empty();
    if !arguments.dry_run {
        write(&edits).map_err(|error| failed(&error))?;
    }
    let mut kept = inspected.inexpressible;
    kept.retain(|kept| connection.server().has_prefix(&kept.table, prefix));
    if !session.common.quiet || arguments.dry_run {
        let changes = edits::edits(&edits, arguments.dry_run);
        output::print(&format!("{changes}{}{}\n", text::kept(&kept), summary(&edits)))?;
    } else {
        output::warn(
            kept.iter().map(|kept| format!("`{}` is skipped: {}", kept.table, kept.reason)),
        );
    }
    if is_new {
        session.note(&format!(
            "{} is new: declare it with `mod` in its parent module",
            folder.display()
        ));
    }
    Ok(Outcome::Done)
}

fn failed(error: &EmitError) -> Failure {
    Failure::new(error.to_string())
}

fn summary(edits: &[FileEdit]) -> String {
    let new = edits.iter().filter(|edit| edit.before.is_none()).count();
    let changed = |edit: &&FileEdit| edit.before.as_ref().is_some_and(|it| *it != edit.after);
    match (new, edits.iter().filter(changed).count()) {
        (0, 0) => "nothing to do: the structs match the tables".to_owned(),
        (new, changed) => format!("{new} to create, {changed} to change"),
    }
}
