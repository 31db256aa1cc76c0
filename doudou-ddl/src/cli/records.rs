//! The commands for the records of a database: `history`, `versions`, `reader`, `forget`,
//! `protect` and `unprotect`.

use std::collections::BTreeSet;
use std::time::Duration;

use doudou_schema::connection::{Connection, Waits};
use doudou_schema::declared::Table;
use doudou_schema::plan::Error;
use doudou_schema::release::history::{self, Event};
use doudou_schema::release::{COMMAND_VERSION, Version, protection, records};

use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{domain, output, prefix, settings};

/// Connects, does the work, and prints its lines.
async fn run(
    session: &Session<'_>,
    work: impl AsyncFnOnce(&mut Connection) -> Result<Vec<String>, Error>,
) -> Result<Outcome, Failure> {
    let lines =
        session.connected(Waits::default(), async |connection| Ok(work(connection).await?)).await?;
    for line in lines {
        output::print(&format!("{}\n", output::tame(&line)))?;
    }
    Ok(Outcome::Done)
}

pub(crate) async fn history(session: &Session<'_>, limit: u32) -> Result<Outcome, Failure> {
    run(session, async |connection| {
        let events = history::read(connection, limit).await?;
        if events.is_empty() && limit > 0 {
            session.note(
                "the history is empty; it begins when a service calls `Db::release` in production, \
                 or after `protect` or `sync --records`",
            );
        }
        Ok(events.into_iter().map(history_entry).collect())
    })
    .await
}

/// Formats an event as a heading, with its statements indented below.
fn history_entry(event: Event) -> String {
    let Event { started_at, account, caller, statements, outcome, .. } = event;
    let account = if account.is_empty() { account } else { format!(", account {account}") };
    format!("{started_at} UTC  {caller}{account}: {outcome}\n{statements}").replace('\n', "\n  ")
}

pub(crate) async fn versions(session: &Session<'_>) -> Result<Outcome, Failure> {
    run(session, async |connection| {
        let versions = records::list(connection).await?;
        Ok(versions.iter().map(version_line).collect())
    })
    .await
}

/// Formats a reader with its columns, or a version with when it was last seen and how long it is
/// kept working.
fn version_line(version: &Version) -> String {
    let label = version.label();
    if version.is_reader() {
        return format!("{label}: {}", version.columns().collect::<Vec<_>>().join(", "));
    }

    let seen = format!("seen {} min ago", version.absent_for.as_secs() / 60);
    match version.needed_for {
        Some(time) => {
            format!("{label}: {seen}, kept working for {} min", time.as_secs().div_ceil(60))
        }
        None => format!("{label}: {seen}, gone"),
    }
}

pub(crate) async fn reader(
    session: &Session<'_>,
    name: &str,
    columns: &[String],
) -> Result<Outcome, Failure> {
    run(session, async |connection| {
        records::add_reader(connection, name, columns).await?;
        Ok(vec![format!("registered the reader {name}")])
    })
    .await
}

pub(crate) async fn forget(
    session: &Session<'_>,
    name: &str,
    only_zone: bool,
) -> Result<Outcome, Failure> {
    run(session, async |connection| {
        let labels = if only_zone {
            records::forget_zone(connection, name).await?
        } else {
            records::forget(connection, name).await?
        };
        Ok(labels.iter().map(|label| format!("forgot {label}")).collect())
    })
    .await
}

pub(crate) async fn protect(session: &Session<'_>) -> Result<Outcome, Failure> {
    let database = session.database()?.place();
    let kind = session.database()?.kind();
    // Without structs, each index and constraint counts as unmanaged until a sync declares it.
    let structs = |prefix| domain::tables_if_valid(session, prefix).unwrap_or_default();
    let bare = structs("");
    // The protection holds for every prefix, so the service's own counts whatever `--pre` says.
    let (service_prefix, _) = settings::prefix(None, &session.variables)?;
    let prefixes = BTreeSet::from([&*session.prefix, &*service_prefix]);
    let versions: Vec<_> = prefixes
        .iter()
        .map(|prefix| Version::new("", COMMAND_VERSION, kind, &structs(prefix), Duration::ZERO))
        .collect();

    run(session, async |connection| {
        let mut first_error = None;
        for version in &versions {
            if let Err(error) = records::begin(connection, version).await {
                first_error.get_or_insert(error);
            }
        }
        let is_new = protection::set(connection, true).await?;
        if let Some(error) = first_error {
            output::warn([format!(
                "the records aren't begun, so a plan may drop an index that SQL has made: {error}"
            )]);
        }
        let existing = connection.table_names().await.unwrap_or_default();
        output::warn(unknown_prefix(&existing, &bare, &prefixes));

        let state = if is_new {
            "is protected now: it accepts only saved plans"
        } else {
            "is protected already"
        };
        Ok(vec![format!("{database} {state}")])
    })
    .await
}

/// Returns a warning if the tables of the structs seem to exist only with a prefix that isn't `known`.
fn unknown_prefix(
    existing: &BTreeSet<String>,
    structs: &[Table],
    known: &BTreeSet<&str>,
) -> Option<String> {
    let mut first_match = None;
    for table in existing {
        let name = prefix::local(table).to_lowercase();
        for declared in structs {
            let Some(prefix) = name.strip_suffix(&declared.name.to_lowercase()) else { continue };
            if known.iter().any(|known| known.to_lowercase() == prefix) {
                return None;
            }
            first_match.get_or_insert(table);
        }
    }

    let table = first_match?;
    Some(format!(
        "no struct has its table here, but `{table}` exists; if the service has a prefix, repeat \
         this command with `--pre=PREFIX`, or its own indexes are dropped only with --allow-drop"
    ))
}

pub(crate) async fn unprotect(session: &Session<'_>, yes: bool) -> Result<Outcome, Failure> {
    let database = session.database()?.place();
    let question = output::tame(&format!("lift the protection of {database}?"));
    if !yes && output::can_ask() && !output::confirm(&question)? {
        output::tell("nothing was changed");
        return Ok(Outcome::Refused);
    }
    run(session, async |connection| {
        let was_on = protection::set(connection, false).await?;
        let state = if was_on { "is no longer protected" } else { "is not protected" };
        Ok(vec![format!("{database} {state}")])
    })
    .await
}
