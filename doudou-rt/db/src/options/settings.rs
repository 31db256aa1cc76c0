//! Describes the settings of the database for the configuration page.

use std::sync::OnceLock;

use super::Options;

/// The settings of the first database that this process opened.
static OPENED: OnceLock<Vec<Setting>> = OnceLock::new();

/// A variable with its effective value.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Setting {
    /// The name of the variable.
    pub name: &'static str,
    /// The accepted form, worded to follow "must be".
    pub accepts: &'static str,
    /// The value without the variable.
    pub default: &'static str,
    /// The meaning, in Markdown.
    pub doc: &'static str,
    /// The effective value. It contains no password.
    pub value: String,
    /// The source of the value.
    pub source: Source,
}

/// The source of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The built-in default.
    Default,
    /// The environment of the process.
    Environment,
    /// A `.env` file.
    File,
    /// The code of the program.
    Program,
}

/// Returns the settings of the first database that this process opened, if there is one.
pub fn settings() -> &'static [Setting] {
    OPENED.get().map_or(&[], Vec::as_slice)
}

/// Records the options of a database, unless it is not the first.
pub(crate) fn publish(options: &Options) {
    OPENED.get_or_init(|| {
        let changed = |(now, read): (Setting, &Setting)| match now.value == read.value {
            true => read.clone(),
            false => now,
        };
        let now = describe(options, |_| Source::Program);
        now.into_iter().zip(&options.as_read).map(changed).collect()
    });
}

/// Describes the options. `source` takes the name of a variable.
pub(crate) fn describe(options: &Options, source: impl Fn(&str) -> Source) -> Vec<Setting> {
    const MILLIS: &str = "a whole number of milliseconds";
    let setting = |name, value, default, accepts, doc| Setting {
        name,
        accepts,
        default,
        doc,
        value,
        source: source(name),
    };
    vec![
        setting(
            "DATABASE_URL",
            options.target.to_string(),
            "",
            "a `postgres:`, `mysql:`, `mariadb:` or `sqlite:` URL",
            "the database and its account, also from `DB_HOST`, `DB_PORT`, `DB_USER`, `DB_PASSWD` \
             and `DB_SCHEMA`; shown without the password",
        ),
        setting("DB_PREFIX", options.prefix.clone(), "", "any text", "prefix of the table names"),
        setting(
            "DB_POOL_SIZE",
            options.pool_size.to_string(),
            "10",
            "a whole number from 1",
            "maximum number of connections",
        ),
        setting(
            "DB_WAIT_MS",
            options.wait.as_millis().to_string(),
            "30000",
            MILLIS,
            "maximum wait for a connection or for a lock on the file",
        ),
        setting(
            "DB_TIMEOUT_MS",
            options.timeout.unwrap_or_default().as_millis().to_string(),
            "0",
            MILLIS,
            "maximum time of one statement; 0 is unlimited",
        ),
        setting(
            "DB_SLOW_MS",
            options.slow.as_millis().to_string(),
            "1000",
            MILLIS,
            "statements that take at least this long are logged",
        ),
        setting(
            "DB_SYNC",
            match options.is_sync_unset {
                true => String::new(),
                false => format!("{:?}", options.sync).to_lowercase(),
            },
            "",
            "`apply`, `check` or `off`",
            "action if the tables differ from the structs; empty means `apply`, but `check` for \
             `Db::sync` outside development",
        ),
        setting(
            "DB_ROLLBACK_WINDOW",
            format!("{}s", options.window().as_secs()),
            "24h",
            "a duration from `1s` to `8760h`",
            "time for which the tables stay fit for this version after it was last seen",
        ),
        setting(
            "DB_FINISH_RENAMES",
            options.finish_renames.to_string(),
            "false",
            "`true` or `false`",
            "whether the service removes an old name once no version needs it",
        ),
        setting(
            "DB_BLOCKING_ROWS",
            options.blocking_rows.to_string(),
            "100000",
            "a whole number",
            "most rows of a table whose writers a start may block",
        ),
        setting(
            "DB_BACKFILL_REPLICAS",
            options.backfill_replicas.to_string(),
            "",
            "database URLs, separated by spaces or commas",
            "replicas for which a backfill pauses; shown without the passwords",
        ),
        setting(
            "DB_REPLICAS",
            options.replicas.to_string(),
            "",
            "database URLs, separated by spaces or commas",
            "read replicas for `db.replica()`; shown without the passwords",
        ),
        setting(
            "DB_REPLICA_MAX_LAG",
            format!("{:?}", options.replica_max_lag),
            "10s",
            "a time from 1s to 5m",
            "replication lag beyond which a read replica is not used",
        ),
        setting(
            "DB_TENANT_ROLE",
            options.tenant_role.clone().unwrap_or_default(),
            "",
            "a role of PostgreSQL",
            "turns on row-level security for a tenant's raw SQL",
        ),
        setting(
            "DB_ALLOW_UNSAFE_TOPOLOGY",
            options.allow_unsafe_topology.to_string(),
            "false",
            "`true` or `false`",
            "whether a cluster on which a guarantee doesn't hold only causes a warning",
        ),
        setting(
            "DB_KEEPALIVES",
            options.keepalives.to_string(),
            "false",
            "`true` or `false`",
            "whether the pool sends TCP keepalives",
        ),
        setting(
            "DB_PIPELINE",
            options.pipeline.to_string(),
            if cfg!(feature = "pipeline") { "true" } else { "false" },
            "`true` or `false`",
            "whether statements to PostgreSQL share round trips",
        ),
        setting(
            "DB_SHARE_READS",
            options.share_reads.to_string(),
            "false",
            "`true` or `false`",
            "whether a busy pool also batches the reads whose cost is not bounded",
        ),
    ]
}
