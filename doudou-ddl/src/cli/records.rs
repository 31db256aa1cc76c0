//! The commands for the records of a database: `history`, `versions`, `reader`, `forget`,
//! `protect` and `unprotect`.

use doudou_schema::connection::{Connection, Waits};
use doudou_schema::plan::Error;
use doudou_schema::release::history::{self, Event};
use doudou_schema::release::{Version, protection, records};

use super::outcome::{Failure, Outcome};
use super::output;
use super::session::{IN_DOUBT, Session};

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
                 or after `sync --records`",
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
            _ if version.is_reader() => Vec::from_iter(version.columns()).join(", "),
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

pub(crate) async fn forget(session: &Session<'_>, name: &str) -> Result<Outcome, Failure> {
    if session.is_in_doubt()? {
        return Err(Failure::new(IN_DOUBT));
    }
    run(session, async |connection| {
        Ok(records::forget(connection, name)
            .await?
            .iter()
            .map(|label| format!("forgot {label}"))
            .collect())
    })
    .await
}

pub(crate) async fn protect(session: &Session<'_>, is_wanted: bool) -> Result<Outcome, Failure> {
    if session.is_in_doubt()? {
        return Err(Failure::new(IN_DOUBT));
    }
    let database = session.database()?.place();
    run(session, async |connection| {
        let state = match (is_wanted, protection::set(connection, is_wanted).await?) {
            (true, true) => "is protected now: it accepts only saved plans",
            (true, false) => "is protected already",
            (false, true) => "is no longer protected",
            (false, false) => "is not protected",
        };
        Ok(vec![format!("{database} {state}")])
    })
    .await
}
