//! Opens a database and sets its journal mode.

use std::path::{Path, PathBuf};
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

/// The values that the URL parameter `journal_mode` accepts.
const JOURNAL_MODES: [&str; 4] = ["wal", "delete", "truncate", "persist"];
/// The URL parameters that open a file only for reading.
const READ_ONLY_PARAMETERS: [&str; 3] = ["mode=ro", "immutable=1", "immutable=true"];

/// Returns the driver's options for a URL, and the journal mode that the URL asks for. A read-only
/// URL has none, because the mode can't be set through it.
fn parse(url: &str) -> Result<(SqliteConnectOptions, Option<&'static str>), Error> {
    let (file, query) = url.split_once('?').unwrap_or((url, ""));

    // `journal_mode` is our own parameter, and all others are the driver's.
    let mut mode = None;
    let mut driver_parameters = Vec::new();
    for parameter in query.split('&') {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        if name.eq_ignore_ascii_case("journal_mode") {
            mode = Some(parse_journal_mode(value)?);
        } else {
            driver_parameters.push(parameter);
        }
    }

    let options = format!("{file}?{}", driver_parameters.join("&"))
        .parse::<SqliteConnectOptions>()
        .map_err(|error| invalid_url(&error.to_string()))?;

    let is_read_only =
        driver_parameters.iter().any(|parameter| READ_ONLY_PARAMETERS.contains(parameter));
    Ok((options, if is_read_only { None } else { mode }))
}

fn parse_journal_mode(value: &str) -> Result<&'static str, Error> {
    JOURNAL_MODES.into_iter().find(|mode| mode.eq_ignore_ascii_case(value)).ok_or_else(|| {
        invalid_url(&format!("`journal_mode` is `{value}`, not wal, delete, truncate or persist"))
    })
}

fn invalid_url(problem: &str) -> Error {
    Error::Options(format!("invalid SQLite URL: {problem}; example: sqlite://app.db?mode=rwc"))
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
fn relative_path_hint(file: &Path) -> Option<String> {
    let relative = file.to_str()?.strip_prefix('/')?;
    let is_likely =
        relative.starts_with("./") || relative.starts_with("../") || !relative.contains('/');
    if !is_likely {
        return None;
    }
    Some(format!("three slashes begin an absolute path; a relative one is sqlite://{relative}"))
}

/// Words the errors of [`open`] for one file.
struct OpenErrors {
    /// The absolute path, if it can be determined.
    file: PathBuf,
    /// The [`relative_path_hint`] after a semicolon, or an empty text.
    path_hint: String,
    /// Whether the URL asks for a journal mode.
    sets_journal_mode: bool,
}

impl OpenErrors {
    fn new(file: &Path, journal_mode: Option<&str>) -> Self {
        Self {
            file: std::path::absolute(file).unwrap_or_else(|_| file.to_owned()),
            path_hint: relative_path_hint(file).map_or_default(|hint| format!("; {hint}")),
            sets_journal_mode: journal_mode.is_some(),
        }
    }

    fn with_problem(&self, problem: &str) -> Error {
        Error::Options(format!("cannot open the database file {}: {problem}", self.file.display()))
    }

    /// Describes an error of the driver, and suggests a fix.
    fn explain(&self, error: &sqlx::Error) -> Error {
        let advice = match code(error) {
            Some(BUSY) if self.sets_journal_mode => {
                "stop the other programs that use it, or remove `journal_mode` from the URL"
            }
            Some(BUSY) => "another program holds its lock",
            Some(READONLY | CANTOPEN) if self.file.is_file() => {
                "check its permissions; a file in WAL mode also needs a writable folder, or \
                 `?immutable=1` in the URL if no program changes it"
            }
            _ => {
                "check that its folder exists and is writable (`?mode=rwc` in the URL creates a \
                 missing file)"
            }
        };
        self.with_problem(&format!("{error}; {advice}{}", self.path_hint))
    }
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
    let errors = OpenErrors::new(options.get_filename(), mode);

    // SQLite takes its timeout as an `i32` of milliseconds.
    let wait = wait.min(Duration::from_millis(i32::MAX.unsigned_abs().into()));
    let options = options.busy_timeout(wait).disable_statement_logging();
    let mut connection = options.connect().await.map_err(|error| errors.explain(&error))?;

    // SQLite's own wait does not cover the lock that a change of the journal mode needs.
    let start = Instant::now();
    let actual = loop {
        match set_journal_mode(&mut connection, mode).await {
            Ok(actual) => break actual,
            Err(error) if code(&error) == Some(BUSY) && start.elapsed() < wait => {
                tokio::time::sleep(LOCK_RETRY_DELAY).await;
            }
            Err(error) => return Err(errors.explain(&error)),
        }
    };

    // SQLite answers a change that it can't make with the old mode, and not with an error. That is
    // accepted for a database in memory, which can have none of the modes of a file.
    if let (Some(mode), Some(actual)) = (mode, actual)
        && actual != mode
        && actual != "memory"
    {
        return Err(errors.with_problem(&format!(
            "its journal mode stays `{actual}`; remove `journal_mode={mode}` from the URL"
        )));
    }
    Ok(connection)
}

/// Sets the journal mode to `mode`, or else to WAL if the file is empty. Returns the resulting mode,
/// or `None` if there was nothing to set or the file is read-only.
async fn set_journal_mode(
    connection: &mut SqliteConnection,
    mode: Option<&str>,
) -> sqlx::Result<Option<String>> {
    // SQLite reads a file only on first use, so this fails if the file is no database.
    connection.execute("SELECT 1 FROM sqlite_schema LIMIT 1").await?;
    let pages: u64 = sqlx::query_scalar("PRAGMA page_count").fetch_one(&mut *connection).await?;
    let mode = match mode {
        Some(mode) => mode,
        None if pages == 0 => "wal",
        None => return Ok(None),
    };

    let pragma = sqlx::query_scalar(AssertSqlSafe(format!("PRAGMA journal_mode = {mode}")));
    // The change is committed, and can fail, after the statement has returned its row.
    match pragma.persistent(false).fetch_all(connection).await {
        Err(error) if code(&error) == Some(READONLY) => Ok(None),
        result => Ok(result?.pop()),
    }
}

/// Returns the primary result code of an error, which is the lowest byte of its extended code.
fn code(error: &sqlx::Error) -> Option<u8> {
    let extended: u32 = error.as_database_error()?.code()?.parse().ok()?;
    Some(extended.to_le_bytes()[0])
}
