//! The commands on a SQLite database.

use std::ops::ControlFlow;
use std::time::Duration;

use doudou_ddl::sqlite::{self, Error};
use sqlx::{Connection as _, SqliteConnection};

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
    let wait = match command {
        Command::Sync(sync) if sync.reverse => return Err(unsupported("`sync --reverse`")),
        Command::Sync(sync) if sync.algorithm.is_some() || sync.lock.is_some() => {
            return Err(unsupported("`--algorithm` or `--lock`"));
        }
        Command::Sync(sync) => sync.wait.max(sync.lock_wait_timeout),
        _ => None,
    };
    let mut file = File { url, wait: wait.unwrap_or(WAIT), connection: None };
    let outcome = run(session, command, &mut file).await;
    // Closing moves the write-ahead log into the file, so that a copy of the file is complete.
    if let Some(connection) = file.connection {
        connection.close().await.map_err(Error::from)?;
    }
    outcome
}

/// A database that is opened at its first use, so that invalid structs create no file.
struct File<'a> {
    url: &'a str,
    /// The longest wait for other connections, in seconds.
    wait: u32,
    connection: Option<SqliteConnection>,
}

impl File<'_> {
    async fn open(&mut self) -> Result<&mut SqliteConnection, Error> {
        let connection = sqlite::open(self.url, Duration::from_secs(self.wait.into())).await?;
        Ok(self.connection.insert(connection))
    }
}

async fn run(
    session: &Session<'_>,
    command: &Command,
    file: &mut File<'_>,
) -> Result<Outcome, Failure> {
    let url = file.url;
    match command {
        Command::Sync(sync) => apply(session, sync, file).await,
        Command::Check(side) => compare::report_drift(session, &plan(session, side, file).await?),
        Command::Plan(arguments) => {
            let compared = plan(session, &arguments.compare, file).await?;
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
            for statement in sqlite::definitions(file.open().await?, &session.prefix).await? {
                output::print_raw(&format!("{statement};\n"))?;
            }
            Ok(Outcome::Done)
        }
        Command::Inspect(_) => Err(unsupported("`inspect` in a format other than SQL")),
        Command::LockStatus => Err(unsupported("`lock-status`")),
    }
}

async fn plan<'a>(
    session: &Session<'_>,
    side: &Compare,
    file: &'a mut File<'_>,
) -> Result<Compared<&'a mut SqliteConnection>, Failure> {
    let (declared, options) = (domain::declared(session)?, compare::options(session, side));
    let database = file.url.to_owned();
    let connection = file.open().await?;
    let plan = sqlite::plan(connection, &declared.schema, &options).await?;
    Ok(Compared { declared, database, connection, options, plan, warnings: Vec::new() })
}

async fn apply(
    session: &Session<'_>,
    arguments: &Sync,
    file: &mut File<'_>,
) -> Result<Outcome, Failure> {
    let compared = plan(session, &arguments.compare, file).await?;
    let confirmed = match sync::review(session, arguments, &compared)? {
        ControlFlow::Continue(confirmed) => confirmed,
        ControlFlow::Break(outcome) => return Ok(outcome),
    };
    let Compared { declared, connection, options, .. } = compared;
    let allow = arguments.allowed();
    match sqlite::apply(connection, &declared.schema, &options, &allow, confirmed.as_ref()).await {
        Ok(_) => {
            session.note("applied in one transaction");
            Ok(Outcome::Done)
        }
        Err(Error::Refused(plan)) => Ok(sync::refused(&text::refusals(&plan, &allow))),
        Err(error) => Err(Failure::new(format!("{error}; nothing was changed"))),
    }
}
