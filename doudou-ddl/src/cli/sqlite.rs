//! The commands on a SQLite database.

use std::ops::ControlFlow;
use std::time::Duration;

use doudou_ddl::sqlite::{self, Error};

use super::arguments::{Command, Compare, PlanFormat, SchemaFormat, Sync};
use super::compare::{self, Compared};
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{document, domain, output, script, sync, text};

/// Default wait for other connections, in seconds.
const WAIT: u32 = 30;

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::new(error.to_string())
    }
}

fn unsupported(what: &str) -> Failure {
    Failure::new(format!("{what} needs MySQL or MariaDB, but the URL names a SQLite database"))
}

pub(crate) async fn execute(
    session: &Session<'_>,
    command: &Command,
    url: &str,
) -> Result<Outcome, Failure> {
    match command {
        Command::Sync(sync) if sync.reverse => Err(unsupported("`sync --reverse`")),
        Command::Sync(sync) if sync.algorithm.is_some() || sync.lock.is_some() => {
            Err(unsupported("`--algorithm` or `--lock`"))
        }
        Command::Sync(sync) => apply(session, sync, url).await,
        Command::Check(side) => {
            compare::report_drift(session, &plan(session, side, url, WAIT).await?)
        }
        Command::Plan(arguments) => {
            let compared = plan(session, &arguments.compare, url, WAIT).await?;
            let plan = &compared.plan;
            let shown = match arguments.format {
                PlanFormat::Text => format!("{}{}\n", compared.text(&[]), text::summary(plan)),
                // Without `.bail`, the shell would drop a table after failing to copy it.
                PlanFormat::Sql => format!(
                    ".bail on\nPRAGMA foreign_keys = OFF;\nBEGIN IMMEDIATE;\n{}\nCOMMIT;\n",
                    script::statements(plan)
                ),
                PlanFormat::Json => document::plan(plan, url, None)
                    .map_err(|error| Failure::new(error.to_string()))?,
            };
            compare::write_plan(session, arguments, plan, shown)
        }
        Command::Inspect(inspect) if matches!(inspect.format, SchemaFormat::Sql) => {
            let mut connection = sqlite::open(url, Duration::from_secs(WAIT.into())).await?;
            for statement in sqlite::definitions(&mut connection, &session.prefix).await? {
                output::print_raw(&format!("{statement};\n"))?;
            }
            Ok(Outcome::Done)
        }
        Command::Inspect(_) => Err(unsupported("`inspect` in a format other than SQL")),
        Command::LockStatus => Err(unsupported("`lock-status`")),
    }
}

async fn plan(
    session: &Session<'_>,
    side: &Compare,
    url: &str,
    wait: u32,
) -> Result<Compared<sqlx::SqliteConnection>, Failure> {
    let (declared, options) = (domain::declared(session)?, compare::options(session, side));
    let mut connection = sqlite::open(url, Duration::from_secs(wait.into())).await?;
    let plan = sqlite::plan(&mut connection, &declared.schema, &options).await?;
    Ok(Compared {
        declared,
        database: url.to_owned(),
        connection,
        options,
        plan,
        warnings: Vec::new(),
    })
}

async fn apply(session: &Session<'_>, arguments: &Sync, url: &str) -> Result<Outcome, Failure> {
    let wait = arguments.wait.max(arguments.lock_wait_timeout).unwrap_or(WAIT);
    let compared = plan(session, &arguments.compare, url, wait).await?;
    let confirmed = match sync::review(session, arguments, &compared)? {
        ControlFlow::Continue(confirmed) => confirmed,
        ControlFlow::Break(outcome) => return Ok(outcome),
    };
    let Compared { declared, mut connection, options, .. } = compared;
    let allow = arguments.allowed();
    match sqlite::apply(&mut connection, &declared.schema, &options, &allow, confirmed.as_ref())
        .await
    {
        Ok(_) => {
            session.note("applied in one transaction");
            Ok(Outcome::Done)
        }
        Err(Error::Refused(plan)) => Ok(sync::refused(&text::refusals(&plan, &allow))),
        Err(error) => Err(Failure::new(format!("{error}; nothing was changed"))),
    }
}
