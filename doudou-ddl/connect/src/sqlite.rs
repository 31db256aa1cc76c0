//! Opens a database and sets its journal mode.

use std::path::Path;
use std::time::{Duration, Instant};

use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode};
use sqlx::{AssertSqlSafe, ConnectOptions as _, Executor as _, SqliteConnection};

use crate::Error;

/// Primary result codes of SQLite.
const BUSY: u8 = 5;
const READONLY: u8 = 8;
const CANTOPEN: u8 = 14;

/// The pause between two attempts to get an exclusive lock.
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(5);

/// Returns the driver's options for a URL, and the journal mode that the URL asks for.
fn parse(url: &str) -> Result<(SqliteConnectOptions, Option<&'static str>), Error> {
    let invalid = |error: String| {
        Error::Options(format!("invalid SQLite URL: {error}; example: sqlite://app.db?mode=rwc"))
    };
    let (file, query) = url.split_once('?').unwrap_or((url, ""));
    let mut mode = None;
    let mut others = Vec::new();
    for parameter in query.split('&') {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        if name.eq_ignore_ascii_case("journal_mode") {
            let mut modes = ["wal", "delete", "truncate", "persist"].into_iter();
            mode = Some(modes.find(|mode| mode.eq_ignore_ascii_case(value)).ok_or_else(|| {
                invalid(format!(
                    "`journal_mode` is `{value}`, not wal, delete, truncate or persist"
                ))
            })?);
        } else {
            others.push(parameter);
        }
    }
    let options = format!("{file}?{}", others.join("&")).parse();
    let options = options.map_err(|error: sqlx::Error| invalid(error.to_string()))?;
    let writes = !others
        .iter()
        .any(|parameter| ["mode=ro", "immutable=1", "immutable=true"].contains(parameter));
    Ok((options, mode.filter(|_| writes)))
}

/// Returns the options for further connections to a database that [`open`] has opened.
pub fn connect_options(url: &str) -> Result<SqliteConnectOptions, Error> {
    // The file records only whether it uses WAL. These two modes belong to a connection.
    Ok(match parse(url)? {
        (options, Some("truncate")) => options.journal_mode(SqliteJournalMode::Truncate),
        (options, Some("persist")) => options.journal_mode(SqliteJournalMode::Persist),
        (options, _) => options,
    })
}

/// Explains a path that was probably meant to be relative, as three slashes are in `SQLAlchemy`.
fn misreading(file: &Path) -> Option<String> {
    let relative = file.to_str()?.strip_prefix('/')?;
    let is_likely =
        relative.starts_with("./") || relative.starts_with("../") || !relative.contains('/');
    is_likely.then(|| {
        format!("three slashes begin an absolute path; a relative one is sqlite://{relative}")
    })
}

/// Opens the database at a `sqlite:` URL. Statements wait up to `wait` for other connections.
///
/// A new or empty file gets a write-ahead log (WAL), and any other file keeps its journal mode.
/// The URL parameter `journal_mode` sets the mode of any writable file: `wal`, `delete`,
/// `truncate` or `persist`.
///
/// # Errors
/// [`Error::Options`] if the URL is invalid, if the file is missing, unreadable or no database, or if
/// other connections prevent a change of the journal mode.
pub async fn open(url: &str, wait: Duration) -> Result<SqliteConnection, Error> {
    let (options, mode) = parse(url)?;
    let file = options.get_filename();
    let misreading = misreading(file).map(|text| format!("; {text}")).unwrap_or_default();
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let failed = |problem: String| {
        Error::Options(format!("cannot open the database file {}: {problem}", file.display()))
    };
    let explain = |error: sqlx::Error| {
        let advice = match code(&error) {
            Some(BUSY) if mode.is_some() => {
                "stop the other programs that use it, or remove `journal_mode` from the URL"
            }
            Some(BUSY) => "another program holds its lock",
            Some(READONLY | CANTOPEN) if file.is_file() => {
                "check its permissions; a file in WAL mode also needs a writable folder, or \
                 `?immutable=1` in the URL if no program changes it"
            }
            _ => {
                "check that its folder exists and is writable (`?mode=rwc` in the URL creates a \
                 missing file)"
            }
        };
        failed(format!("{error}; {advice}{misreading}"))
    };
    let wait = wait.min(Duration::from_millis(i32::MAX.unsigned_abs().into()));
    let options = options.busy_timeout(wait).disable_statement_logging();
    let mut connection = options.connect().await.map_err(explain)?;
    let start = Instant::now();
    // SQLite's own wait does not cover the lock that a change of the journal mode needs.
    let actual = loop {
        match set_journal_mode(&mut connection, mode).await {
            Err(error) if code(&error) == Some(BUSY) && start.elapsed() < wait => {
                tokio::time::sleep(LOCK_RETRY_DELAY).await;
            }
            result => break result.map_err(explain)?,
        }
    };
    match mode.zip(actual) {
        Some((mode, actual)) if actual != mode && actual != "memory" => Err(failed(format!(
            "its journal mode stays `{actual}`; remove `journal_mode={mode}` from the URL"
        ))),
        _ => Ok(connection),
    }
}

/// Returns the resulting mode, or `None` if there was nothing to set or the file is read-only.
async fn set_journal_mode(
    connection: &mut SqliteConnection,
    mode: Option<&str>,
) -> sqlx::Result<Option<String>> {
    connection.execute("SELECT 1 FROM sqlite_schema LIMIT 1").await?;
    let pages: u64 = sqlx::query_scalar("PRAGMA page_count").fetch_one(&mut *connection).await?;
    let Some(mode) = mode.or((pages == 0).then_some("wal")) else { return Ok(None) };
    let pragma = sqlx::query_scalar(AssertSqlSafe(format!("PRAGMA journal_mode = {mode}")));
    // The change is committed, and can fail, after the statement has returned its row.
    match pragma.persistent(false).fetch_all(connection).await {
        Err(error) if code(&error) == Some(READONLY) => Ok(None),
        result => Ok(result?.pop()),
    }
}

/// Returns the primary result code of an error.
fn code(error: &sqlx::Error) -> Option<u8> {
    let extended: u32 = error.as_database_error()?.code()?.parse().ok()?;
    Some(extended.to_le_bytes()[0])
}
