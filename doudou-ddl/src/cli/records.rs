//! The commands for the records of a database: `history`, `versions`, `reader`, `forget`,
//! `protect` and `unprotect`.

use std::collections::BTreeSet;
use std::time::Duration;

use doudou_schema::connection::{Connection, Waits};
use doudou_schema::declared::Table;
use doudou_schema::plan::Error;
use doudou_schema::release::history::{self, Event};
use doudou_schema::release::{Version, protection, records};

use super::compare::COMMAND_VERSION;
use super::outcome::{Failure, Outcome};
use super::session::{CONFLICT_REFUSAL, Session};
use super::{domain, output, prefix, settings};

/// Connects, does the work, and prints its lines.
async fn run(
    session: &Session<'_>,
    work: impl AsyncFnOnce(&mut Connection) -> Result<Vec<String>, Error>,
) -> Result<Outcome, Failure> {
    for line in
        session.connected(Waits::default(), async |connection| Ok(work(connection).await?)).await?
    {
        output::print(&format!("{}\n", output::tame(&line)))?;
    }
    Ok(Outcome::Done)
}

pub(crate) async fn history(session: &Session<'_>, limit: u32) -> Result<Outcome, Failure> {
    let entry = |Event { started_at, account, caller, statements, outcome, .. }| {
        let account = if account.is_empty() { account } else { format!(", account {account}") };
        format!("{started_at} UTC  {caller}{account}: {outcome}\n{statements}")
            .replace('\n', "\n  ")
    };
    run(session, async |connection| {
        let events = history::read(connection, limit).await?;
        if events.is_empty() && limit > 0 {
            session.note(
                "the history is empty; it begins when a service calls `Db::release` in production, \
                 or after `protect` or `sync --records`",
            );
        }
        Ok(events.into_iter().map(entry).collect())
    })
    .await
}

pub(crate) async fn versions(session: &Session<'_>) -> Result<Outcome, Failure> {
    let line = |version: &Version| {
        let seen = format!("seen {} min ago", version.absent_for.as_secs() / 60);
        let state = match version.needed_for {
            _ if version.is_reader() => version.columns().collect::<Vec<_>>().join(", "),
            Some(time) => format!("{seen}, kept working for {} min", time.as_secs().div_ceil(60)),
            None => format!("{seen}, gone"),
        };
        format!("{}: {state}", version.label())
    };
    run(session, async |connection| Ok(records::list(connection).await?.iter().map(line).collect()))
        .await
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
    if session.has_conflict()? {
        return Err(Failure::new(CONFLICT_REFUSAL));
    }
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
    let database = certain_database(session)?;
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
        let mut begun = Ok(());
        for version in &versions {
            begun = begun.and(records::begin(connection, version).await);
        }
        let is_new = protection::set(connection, true).await?;
        output::warn(begun.err().map(|error| {
            format!(
                "the records aren't begun, so a plan may drop an index that SQL has made: {error}"
            )
        }));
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
    let mut other = None;
    for table in existing {
        let name = prefix::local(table).to_lowercase();
        for prefix in structs.iter().filter_map(|own| name.strip_suffix(&own.name.to_lowercase())) {
            if known.iter().any(|known| known.to_lowercase() == prefix) {
                return None;
            }
            other.get_or_insert(table);
        }
    }
    Some(format!(
        "no struct has its table here, but `{}` exists; if the service has a prefix, repeat this \
         command with `--pre=PREFIX`, or its own indexes are dropped only with --allow-drop",
        other?
    ))
}

pub(crate) async fn unprotect(session: &Session<'_>, yes: bool) -> Result<Outcome, Failure> {
    let database = certain_database(session)?;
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

/// Names the database, unless the settings disagree about it.
fn certain_database(session: &Session<'_>) -> Result<String, Failure> {
    if session.has_conflict()? {
        return Err(Failure::new(CONFLICT_REFUSAL));
    }
    Ok(session.database()?.place())
}
