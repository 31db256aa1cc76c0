//! Reads the tables of a MySQL, MariaDB or SQLite database.

use std::path::Path;
use std::time::Duration;

use doudou_ddl::database::{ConnectOptions, Connection, Inspected, inspect};
use doudou_ddl::model::{Charsets, Flavor};
use doudou_ddl::{Kept, Schema, Server, sqlite};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};

use crate::outcome::{Context, Result, failure};
use crate::{files, output};

const UNREADABLE: &str = "can't read the database";

/// Maximum wait for a program that is writing to a SQLite file.
const LOCK_WAIT: Duration = Duration::from_secs(30);

/// The characters that have a meaning in the path of a SQLite URL.
const SPECIAL: &AsciiSet = &CONTROLS.add(b'%').add(b'?');

pub(super) struct Source {
    /// The value of `DATABASE_URL`. It is valid in any folder.
    pub(super) url: String,
    pub(super) schema: Schema,
    pub(super) omitted: Vec<Kept>,
    pub(super) server: Server,
    pub(super) is_sqlite: bool,
}

/// Reads a URL or the path of a SQLite file. The database is neither changed nor created.
pub(super) fn read(url: &str) -> Result<Source> {
    let runtime = tokio::runtime::Runtime::new().context(UNREADABLE)?;
    let (scheme, rest) = url.split_once(':').unwrap_or_default();
    match &*scheme.to_lowercase() {
        scheme @ ("mysql" | "mariadb") => runtime.block_on(read_mysql(format!("{scheme}:{rest}"))),
        "sqlite" | "file" => {
            let path = rest.strip_prefix("//").unwrap_or(rest).split('?').next();
            let path = percent_decode_str(path.unwrap_or_default()).decode_utf8_lossy();
            runtime.block_on(read_sqlite(Path::new(&*path)))
        }
        _ if scheme.is_empty() || Path::new(url).is_file() => {
            runtime.block_on(read_sqlite(url.as_ref()))
        }
        _ => Err(failure!("--database reads only MySQL, MariaDB and SQLite")
            .help("write mysql://user:password@host/database or sqlite://FILE")),
    }
}

async fn read_mysql(url: String) -> Result<Source> {
    let (options, ignored) = ConnectOptions::parse_url(&url).context(UNREADABLE)?;
    for name in ignored {
        output::warning(format_args!("ignoring the parameter `{name}` of the URL"));
    }
    let mut connection = Connection::open(&options).await.context(UNREADABLE)?;
    connection.take_warnings().into_iter().for_each(output::warning);
    let Inspected { schema, inexpressible: omitted, .. } =
        inspect(&mut connection).await.context(UNREADABLE)?;
    Ok(Source { url, schema, omitted, server: connection.server().clone(), is_sqlite: false })
}

async fn read_sqlite(path: &Path) -> Result<Source> {
    let file = files::absolute(path)?;
    if !file.is_file() {
        return Err(failure!("there is no SQLite file {}", file.display())
            .help("--database reads existing tables; omit it to start with a new SQLite file"));
    }
    let url = format!("sqlite://{}", utf8_percent_encode(&file.to_string_lossy(), SPECIAL));
    let mut connection =
        sqlite::open(&format!("{url}?mode=ro"), LOCK_WAIT).await.context(UNREADABLE)?;
    let (schema, omitted) = sqlite::describe(&mut connection).await.context(UNREADABLE)?;
    // Structs omit the attributes that equal a server's defaults. These tables have no others.
    let server = Server {
        flavor: Flavor::MySql,
        version: (8, 4, 0),
        charset: "utf8mb4".into(),
        collation: "utf8mb4_bin".into(),
        engine: "InnoDB".into(),
        explicit_timestamps: true,
        lower_case_tables: false,
        charsets: Charsets::default(),
    };
    Ok(Source { url, schema, omitted, server, is_sqlite: true })
}
