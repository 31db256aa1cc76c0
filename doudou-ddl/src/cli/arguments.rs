//! Command-line arguments and help texts.
#![allow(clippy::doc_markdown, reason = "these comments are help texts")]

use std::ffi::OsString;
use std::marker;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum};
use doudou_connect::Tls;
use doudou_ddl::Allow;
use doudou_ddl::database::{Algorithm, Error, Lock};
use doudou_schema::plan::{Waits, Wrapper};

macro_rules! exit_codes {
    () => {
        "\
Exit codes:
  0    done, or nothing to do
  1    drift (`check`), a refusal, or a change that is left to you
  2    an error: in the structs, the settings or the database
  130  stopped by Ctrl-C
  143  stopped by SIGTERM"
    };
}

macro_rules! environment {
    () => {
        "\
Environment variables (DATABASE_URL and DB_* are also read from `.env`):
  DATABASE_URL  mysql://user:password@host/database, postgres://…, mariadb://… or `sqlite://file`
  DB_HOST       the host, if no URL is set
  DB_PORT       the port (default: 3306)
  DB_USER       the account
  DB_PASSWD     its password
  DB_SCHEMA     the database
  DB_CHARSET    utf8mb4, utf8mb3 or utf8; connections always use utf8mb4
  DB_PREFIX     the prefix of the tables
  DB_TIME_ZONE  the time zone of the stored times, also with `--url`
  DB_TIME_ZONE_CONFIRMED  the same zone, to end the warnings about it
  DB_DIRECT_URL  the same database without its proxy; not with `--url`
  DB_BACKFILL_REPLICAS  the URLs of the replicas for which a backfill pauses
  NO_COLOR      disables colours; `CLICOLOR_FORCE=1` forces them"
    };
}

macro_rules! long_help {
    ($examples:literal) => {
        concat!("Examples:\n", $examples, "\n\n", exit_codes!(), "\n\n", environment!())
    };
}

#[cfg(test)]
pub(super) const EXIT_CODES: &str = exit_codes!();
#[cfg(test)]
pub(super) const ENVIRONMENT: &str = environment!();

/// Migrates a MySQL, MariaDB, PostgreSQL or SQLite schema to match Rust structs, or the reverse.
///
/// Every struct under `src/domain` that derives `Table` is a table. `sync` changes the database to
/// match the structs; `sync --reverse` changes the structs to match the database. Changes that lose
/// data run only if a flag allows them.
#[derive(Debug, Parser)]
#[command(
    name = "doudou-ddl",
    version,
    subcommand_precedence_over_arg = true,
    max_term_width = 100,
    after_help = "`--help` shows more: examples, exit codes and environment variables.",
    after_long_help = long_help!("  doudou-ddl --pre biz_ plan             what would change
  doudou-ddl --pre biz_ sync             structs → tables
  doudou-ddl --pre sync                  the same, the prefix from DB_PREFIX
  doudou-ddl --pre biz_ sync --reverse   tables → structs
  doudou-ddl --pre biz_ check            for CI: exit code 1 when they differ")
)]
pub(crate) struct Arguments {
    /// The same as `sync --reverse`.
    ///
    /// go-doudou has the same short form.
    #[arg(short, long)]
    pub(crate) reverse: bool,
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

/// Options shared by all commands.
#[derive(Debug, Args)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Common {
    /// Table name prefix; without a value, DB_PREFIX is used.
    ///
    /// The prefix is prepended to every struct's table name. Tables without it are never changed.
    /// DB_PREFIX applies without this flag too, and `--pre=` means no prefix.
    /// Write `--pre=sync` for a prefix that is also a command name.
    #[arg(long, global = true, value_name = "PREFIX", num_args = 0..=1)]
    pub(crate) pre: Option<Option<String>>,
    /// Folder or file of the structs (default: `[src/]domain[.rs]`).
    #[arg(long, global = true, value_name = "DIR")]
    pub(crate) domain: Option<PathBuf>,
    /// A profile such as `prod`, or a file of variables (default: as a service).
    #[arg(long, global = true, value_name = "PROFILE|FILE")]
    pub(crate) env: Option<PathBuf>,
    /// The database URL, such as mysql://user:password@host:port/database.
    ///
    /// Takes precedence over DATABASE_URL and the DB_* variables. Other users of the machine can
    /// see command-line arguments, so keep passwords in the environment or in `.env`.
    #[arg(long, global = true)]
    pub(crate) url: Option<String>,
    /// TLS mode (default: `preferred`).
    #[arg(
        long,
        global = true,
        value_name = "MODE",
        value_parser = words::<Tls>(&["disabled", "preferred", "required", "verify_ca", "verify_identity"]),
    )]
    pub(crate) tls: Option<Tls>,
    /// Require TLS and verify the server with these CAs alone (PEM).
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) tls_ca: Option<PathBuf>,
    /// The client's certificate (PEM).
    #[arg(long, global = true, value_name = "FILE", requires = "tls_key")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// The key of the client's certificate (PEM).
    #[arg(long, global = true, value_name = "FILE", requires = "tls_cert")]
    pub(crate) tls_key: Option<PathBuf>,
    /// When to use colours.
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto")]
    pub(crate) color: Color,
    /// Print only requested output, warnings and errors.
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Also print the settings' source, the server version, and triggers.
    #[arg(short, long, global = true)]
    pub(crate) verbose: bool,
    /// Explain how the DAO is generated.
    #[arg(short, long, global = true, hide = true)]
    pub(crate) dao: bool,
}

/// When to use colours.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    /// On a terminal.
    Auto,
    /// Also in pipes and files.
    Always,
    /// No colours.
    Never,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Change the database to match the structs.
    ///
    /// Prints the plan, asks for confirmation on a terminal, and runs the plan under an advisory
    /// lock. The run stops at the first failing statement; the next run continues from the current
    /// state.
    #[command(after_long_help = long_help!("  doudou-ddl --pre biz_ sync --dry-run           what would happen
  doudou-ddl --pre biz_ sync                     apply; asks first on a terminal
  doudou-ddl --pre biz_ sync --allow-drop        also drop undeclared columns
  doudou-ddl --pre biz_ sync --plan change.plan  apply what `plan --out` has saved
  doudou-ddl --pre biz_ sync --allow-drop --drop-table old   also drop the table biz_old
  doudou-ddl --pre biz_ sync --algorithm inplace --lock none   fail instead of blocking writes
  doudou-ddl --pre biz_ sync --reverse --dry-run   how the structs would be edited
  doudou-ddl --pre biz_ sync --reverse           tables → structs"))]
    Sync(Sync),
    /// Show what `sync` would do.
    #[command(after_long_help = long_help!("  doudou-ddl --pre biz_ plan
  doudou-ddl --pre biz_ plan --out change.plan
  doudou-ddl --pre biz_ plan --format sql --out change.sql
  doudou-ddl --pre biz_ plan --format markdown    for a pull request
  doudou-ddl --pre biz_ plan --format json | jq '.statements[].sql'"))]
    Plan(Plan),
    /// Exit with 1 if the database differs from the structs.
    #[command(after_long_help = long_help!("  doudou-ddl --pre biz_ check
  doudou-ddl --pre biz_ --quiet check    for a script"))]
    Check(Compare),
    /// Show the tables of the database.
    #[command(after_long_help = long_help!("  doudou-ddl --pre biz_ inspect
  doudou-ddl --pre biz_ inspect --format rust    the tables as structs, with sqlx's derives
  doudou-ddl --pre biz_ inspect --format mermaid --tables 'author,book*'
  doudou-ddl --pre biz_ inspect --format json"))]
    Inspect(Inspect),
    /// Show which session is syncing the database.
    #[command(after_long_help = long_help!("  doudou-ddl lock-status"))]
    LockStatus,
    /// Show who changed the tables, when, and with which statements.
    #[command(after_long_help = long_help!("  doudou-ddl history --limit 10"))]
    History {
        /// The number of latest entries.
        #[arg(long, default_value = "100")]
        limit: u32,
    },
    /// List the recorded versions and readers.
    #[command(after_long_help = long_help!("  doudou-ddl versions"))]
    Versions,
    /// Register a reader from outside, whose columns keep their names and types.
    #[command(after_long_help = long_help!("  doudou-ddl reader reports book.price author"))]
    Reader {
        /// The reader's name. Its earlier columns are replaced.
        #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
        name: String,
        /// `table.column`, or a table for all its columns.
        #[arg(required = true)]
        columns: Vec<String>,
    },
    /// Stop waiting for a reader, a retired service or one version.
    #[command(after_long_help = long_help!("  doudou-ddl forget reports
  doudou-ddl forget 3f2a9c
  doudou-ddl forget --zone shop"))]
    Forget {
        /// The name of the reader or service, or the id that `versions` shows.
        name: String,
        /// Forget only the service's time zone, so that it may start with another. It records that
        /// one once `DB_TIME_ZONE_CONFIRMED` names it.
        #[arg(long)]
        zone: bool,
    },
    /// Make the database accept only saved plans.
    ///
    /// A protected database refuses every change of a table that isn't in a saved plan, with any
    /// profile, prefix or PostgreSQL schema. A service acts as with DB_SYNC=check, whatever that
    /// variable says. In production, it still records its version and runs its `once` steps; a
    /// development run does neither.
    ///
    /// The command also begins the history and the records. It records the indexes that the structs
    /// have today, in the tables with the service's DB_PREFIX. If only your deployment sets that
    /// variable, pass --pre=PREFIX. If the command finds no structs, dropping their indexes needs
    /// --allow-drop too.
    ///
    /// The mark is the empty table doudou_protection. It reaches the replicas and comes with a
    /// dump, and only an account that may drop it can lift the protection. On MySQL and MariaDB, an
    /// account without any privilege on that table can't see the mark.
    #[command(after_long_help = long_help!("  doudou-ddl --env prod protect"))]
    Protect,
    /// Lift that protection, as on a restored dump.
    #[command(after_long_help = long_help!("  doudou-ddl unprotect"))]
    Unprotect {
        /// Don't ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Sync {
    /// Show what would happen, change nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Don't ask for confirmation.
    ///
    /// A non-interactive run, as in CI, never asks. Destructive changes still need their own flags.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Allow dropping tables and columns, including their data, and unmanaged indexes and constraints.
    ///
    /// With names, only those may be dropped: --allow-drop=book.author,book.title_idx,review.
    /// An index with the name of a column is book.index:isbn.
    #[arg(long, value_name = "NAMES", num_args = 0..=1, require_equals = true, value_delimiter = ',')]
    pub(crate) allow_drop: Option<Vec<String>>,

    /// Apply the plan that `plan --out` has saved, or refuse if its tables or the structs have changed.
    ///
    /// The command runs no SQL from the file. It plans again, with all the checks of an ordinary
    /// sync, and compares the result with the file. In the difference that it shows, `-` marks the
    /// saved state and `+` the present state. Drift in other tables is reported, and isn't
    /// corrected.
    ///
    /// The plan is outdated if the statements differ, if more values would be truncated or
    /// converted, if a dropped table or column is no longer empty, if the history shows that a drop
    /// of the plan has run already, or if the table prefix or the time zone differs. It is also
    /// outdated if a statement would block requests, or scan or copy its table, although the plan
    /// said otherwise. On a table of up to 10,000 rows, an estimate must be right only about
    /// blocked writes.
    ///
    /// A run that stopped between two independent statements continues on any machine, unless the
    /// remaining tables have changed meanwhile. After an interrupted backfill or index build, it
    /// needs the file FILE.progress.
    ///
    /// The statements after a backfill are a forecast, and may be grouped differently when they
    /// run. So may the rest of an interrupted run. They change only the objects that the plan
    /// lists.
    ///
    /// A checksum detects an edited file, but ignores line ends and the encoding. Anyone who can
    /// change the file can recompute the checksum.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["reverse", "algorithm", "lock"])]
    pub(crate) plan: Option<PathBuf>,
    /// With --plan: also accept another database than the plan was saved for, such as production
    /// after a rehearsal on staging, if the affected tables are equal.
    ///
    /// A plan that was saved on staging is refused if production would lose more than the reviewer
    /// saw: a column that was empty on staging is not dropped where it has values.
    ///
    /// The server is asked for its identity, so the address doesn't matter. Another host name or a
    /// socket for the same server is accepted, and the same tunnel port to another server is
    /// noticed. A replica is another server, also after a failover. The exception is another node
    /// of the same Galera cluster or MySQL group, if the address is the same.
    ///
    /// MySQL and MariaDB are recognised by their ids, host name, port and data directory.
    /// PostgreSQL is recognised by its system identifier, timeline and port, and under another
    /// address also by the time of its start. So a copy of a whole server is mistaken for the
    /// original if it has the same settings and, on PostgreSQL, the same address.
    #[arg(long, requires = "plan")]
    pub(crate) any_database: bool,
    /// Allow truncating, rounding or replacing the values that the plan counts, including NULLs
    /// in a column that becomes NOT NULL.
    #[arg(long)]
    pub(crate) allow_data_loss: bool,
    #[command(flatten)]
    pub(crate) compare: Compare,
    #[command(flatten)]
    pub(crate) online: Online,
    /// ALGORITHM of every ALTER TABLE (default: the one that the plan's cost is for).
    #[arg(
        long,
        conflicts_with = "alter_wrapper",
        value_name = "ALGORITHM",
        value_parser = words::<Algorithm>(&["default", "instant", "nocopy", "inplace", "copy"]),
    )]
    pub(crate) algorithm: Option<Algorithm>,
    /// LOCK level of every ALTER TABLE (default: the one that the plan's cost is for).
    #[arg(
        long,
        conflicts_with = "alter_wrapper",
        value_name = "LEVEL",
        value_parser = words::<Lock>(&["default", "none", "shared", "exclusive"]),
    )]
    pub(crate) lock: Option<Lock>,
    /// Maximum wait for another `sync` on this database (default: 30).
    #[arg(long, value_name = "SECONDS")]
    pub(crate) wait: Option<u32>,
    /// Run without the advisory lock, for servers without GET_LOCK. Run one `sync` at a time.
    #[arg(long, conflicts_with_all = ["wait", "reverse"])]
    pub(crate) no_advisory_lock: bool,
    /// Maximum wait for a table that another session uses (default: 10, on PostgreSQL 30; at
    /// least 1 on MySQL).
    #[arg(long, value_name = "SECONDS")]
    pub(crate) lock_wait_timeout: Option<u32>,
    /// Also create the tables in which a service records its versions, if its account may not.
    ///
    /// If the service's account lacks the CREATE privilege, the service logs a warning and runs
    /// without the tables doudou_versions and doudou_steps. Once they exist, a service with
    /// DB_SYNC=check needs only SELECT, INSERT, UPDATE and DELETE.
    #[arg(long)]
    pub(crate) records: bool,
    /// Change the structs to match the database.
    #[arg(
        short,
        long,
        conflicts_with_all = [
            "allow_drop", "allow_data_loss", "prune", "ignore_order", "algorithm", "lock",
            "wait", "lock_wait_timeout", "ignore_versions", "drop_table", "time_zone",
            "ignore_mentions", "records", "alter_wrapper", "keep_column",
        ],
    )]
    pub(crate) reverse: bool,
    /// With --reverse: regenerate the files instead of editing them.
    #[arg(long, requires = "reverse")]
    pub(crate) overwrite: bool,
    /// With --reverse: add structs for views to an existing domain too.
    #[arg(long, requires = "reverse")]
    pub(crate) views: bool,
    /// With --reverse: write or edit only the structs of these tables. `*` stands for any text.
    #[arg(long, requires = "reverse", value_name = "NAMES", value_delimiter = ',')]
    pub(crate) tables: Vec<String>,
}

impl Sync {
    pub(crate) fn waits(&self) -> Waits {
        let duration = |seconds: u32| Duration::from_secs(seconds.into());
        Waits { run: self.wait.map(duration), table: self.lock_wait_timeout.map(duration) }
    }

    /// Returns the permissions that the flags grant.
    pub(crate) fn allowed(&self) -> Vec<Allow> {
        let mut allowed = Vec::new();
        // With names, `--allow-drop` allows only those drops, which the release checks itself.
        if self.allow_drop.as_ref().is_some_and(Vec::is_empty) {
            allowed.push(Allow::Drop);
        }
        if self.allow_data_loss {
            allowed.push(Allow::DataLoss);
        }
        allowed
    }
}

#[derive(Debug, Args)]
pub(crate) struct Plan {
    /// Output format.
    ///
    /// A plan begins with an overview, which includes the steps after a backfill. A heading without
    /// items is left out. The last line counts the tables to create and to change, and every object
    /// to drop. `markdown` has the same overview, every other change, and
    /// no values from the rows. With a read-only account, warnings say that the costs are
    /// estimates, and that triggers and views are checked only when the plan is applied.
    ///
    /// In every format, the exit code is 1 if stored rows violate a new unique index, check or
    /// foreign key.
    ///
    /// `sql` writes what `sync --allow-drop --allow-data-loss` would do. The script sets a lock
    /// timeout, and writes no history. In a database with another name it stops; SQLite has no
    /// such name.
    ///
    /// If `sync` would refuse the plan even with both flags, the script has only comments,
    /// beginning with the reasons, and the exit code is 1. If the plan needs a backfill, a trigger
    /// or a view, the script has only comments for review, and the exit code is 0. It then shows
    /// the later changes of a table as one step, although they may run as several.
    ///
    /// On SQLite, a script that rebuilds a table changes nothing if the table, its indexes or its
    /// triggers have changed since. A script that converts to Uuid needs sqlite3 3.41 or later. A
    /// script doesn't check whether rows lose their parent when a referenced key is converted.
    #[arg(long, default_value = "text")]
    pub(crate) format: PlanFormat,
    /// Write the plan to this file. In the text format, `sync --plan` can apply it.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) online: Online,
    #[command(flatten)]
    pub(crate) compare: Compare,
}

/// Options for large tables.
#[derive(Debug, Args)]
pub(crate) struct Online {
    /// MySQL, MariaDB: run each ALTER TABLE that scans or copies its table through this command.
    ///
    /// For pt-online-schema-change or gh-ost. Quotes group words, but no shell runs. {SCHEMA},
    /// {TABLE}, {CLAUSES}, {HOST}, {PORT}, {SOCKET} and {USER} are replaced. The command gets the
    /// password in the variable MYSQL_PWD.
    #[arg(long, value_name = "COMMAND")]
    alter_wrapper: Option<String>,
    /// Use --alter-wrapper only for tables of at least this size, such as 1GB (default: 0).
    #[arg(long, value_name = "SIZE", requires = "alter_wrapper", value_parser = size)]
    alter_wrapper_min_size: Option<u64>,
}

impl Online {
    /// Returns the wrapper. Unlike clap's errors, these don't repeat the command, which may have a secret.
    pub(crate) fn wrapper(&self) -> Result<Option<Wrapper>, Error> {
        let Some(command) = &self.alter_wrapper else { return Ok(None) };
        let invalid = |cause| Error::Options(format!("`--alter-wrapper`: {cause}"));
        // As in a shell, a backslash at the end of a line continues the command.
        let command = command.replace("\r\n", "\n").replace("\\\n", "");
        let words =
            shlex::split(&command).ok_or_else(|| invalid("a quote isn't closed".to_owned()))?;
        let mut wrapper = Wrapper::new(words).map_err(|error| invalid(error.to_string()))?;
        wrapper.min_size = self.alter_wrapper_min_size.unwrap_or(0);
        Ok(Some(wrapper))
    }
}

/// Parses a size in bytes. A unit of one letter, as in `2G`, is binary.
fn size(text: &str) -> Result<u64, &'static str> {
    let size =
        doudou_text::parse_size(text).or_else(|| doudou_text::parse_size(&format!("{text}iB")));
    size.ok_or("expected a whole number with a unit, such as 500MB or 2GiB")
}

/// Options for comparing structs and tables.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args, serde::Serialize, serde::Deserialize)]
pub(crate) struct Compare {
    /// Drop the tables with the prefix that no struct declares; on SQLite, also unmanaged
    /// constraints and indexes.
    #[arg(long)]
    pub(crate) prune: bool,
    /// Drop this table, whose struct is gone, and no other. The prefix may be left out.
    #[arg(long, value_name = "NAME", conflicts_with = "prune")]
    pub(crate) drop_table: Vec<String>,

    /// Keep this column, which no struct declares, and let inserts omit it.
    #[arg(long, value_name = "TABLE.COLUMN", value_delimiter = ',')]
    pub(crate) keep_column: Vec<String>,
    /// MySQL, MariaDB: the time zone of the sessions that use the tables, such as +08:00.
    ///
    /// Generated values are computed again in this zone. By default it is UTC or the server's zone,
    /// whichever the stored values are from.
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    pub(crate) time_zone: Option<String>,
    /// Leave the order of columns as it is.
    ///
    /// Otherwise `sync` reorders the columns to match the fields, which can copy the table. It never
    /// does so on PostgreSQL, or in a database with recorded versions.
    #[arg(long)]
    pub(crate) ignore_order: bool,
    /// Don't wait for the versions that are recorded in the database. They may fail afterwards.
    #[arg(long)]
    pub(crate) ignore_versions: bool,
    /// Disregard the code of all triggers, views and routines. They may fail afterwards, and a backfill
    /// fires the triggers.
    #[arg(long)]
    pub(crate) ignore_mentions: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum PlanFormat {
    /// Human-readable text.
    Text,
    /// A script for the database's client: mysql, psql or sqlite3.
    Sql,
    /// Machine-readable JSON.
    Json,
    /// For a pull request: the overview, with the statements folded away.
    Markdown,
}

#[derive(Debug, Args)]
pub(crate) struct Inspect {
    /// Output format.
    ///
    /// Git hosts render `mermaid` in a code block with that language. Mermaid stops at 50,000
    /// characters, so a large schema needs --tables. If more than eight tables would stand side by
    /// side, they are drawn one below the other. Types appear without their length. If Mermaid
    /// can't spell the name of a column, the exact name follows as a comment.
    #[arg(long, default_value = "sql")]
    pub(crate) format: SchemaFormat,
    /// With --format mermaid: draw only these tables. `*` stands for any text.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) tables: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaFormat {
    /// CREATE TABLE statements.
    Sql,
    /// Machine-readable JSON.
    Json,
    /// Structs.
    Rust,
    /// An entity-relationship diagram, which git hosts render.
    Mermaid,
}

/// Returns a parser that accepts only the listed words.
fn words<T>(words: &'static [&'static str]) -> impl TypedValueParser<Value = T>
where
    T: FromStr<Err: std::error::Error + Send + marker::Sync>
        + Clone
        + Send
        + marker::Sync
        + 'static,
{
    PossibleValuesParser::new(words).try_map(|word| word.parse())
}

/// Parses the arguments, starting with the program name. A top-level `-r` means `sync --reverse`.
pub(crate) fn parse(
    arguments: impl IntoIterator<Item = OsString>,
) -> Result<Arguments, clap::Error> {
    let mut words: Vec<OsString> = arguments.into_iter().collect();
    let arguments = Arguments::try_parse_from(&words)?;
    if !arguments.reverse {
        return Ok(arguments);
    }
    if arguments.command.is_none() {
        words.push("sync".into());
    }
    match arguments.command {
        Some(Command::Sync(sync)) if sync.reverse => {}
        _ => words.push("--reverse".into()),
    }
    Arguments::try_parse_from(&words)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    fn read(line: &str) -> Result<Arguments, clap::Error> {
        parse(std::iter::once("doudou-ddl").chain(line.split_whitespace()).map(OsString::from))
    }

    #[test]
    fn the_clap_definition_is_valid() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn the_prefix_flag_takes_an_optional_value_in_any_position() {
        for (line, pre) in [
            ("sync", None),
            ("--pre sync", Some(None)),
            ("--pre=biz_ sync", Some(Some("biz_"))),
            ("--pre biz_ sync", Some(Some("biz_"))),
            ("--pre=sync sync", Some(Some("sync"))),
            ("--pre= sync", Some(Some(""))),
            ("sync --pre", Some(None)),
            ("sync --pre --yes", Some(None)),
            ("sync --pre biz_ --yes", Some(Some("biz_"))),
            ("--domain d --pre sync", Some(None)),
        ] {
            let arguments = read(line).unwrap();
            let found = arguments.common.pre.as_ref().map(|pre| pre.as_deref());
            assert_eq!(found, pre, "{line}");
            assert!(matches!(arguments.command, Some(Command::Sync(_))), "{line}");
        }
    }

    #[test]
    fn the_reverse_flag_works_in_any_position() {
        for line in
            ["sync -r", "-r sync", "-r", "--pre=biz_ --domain=domain -r", "-r --pre", "-r sync -r"]
        {
            match read(line).unwrap().command {
                Some(Command::Sync(sync)) => assert!(sync.reverse, "{line}"),
                other => panic!("{line}: {other:?}"),
            }
        }
        for line in ["-r plan", "plan -r", "-r sync --prune", "sync --allow-drop -r"] {
            assert!(read(line).is_err(), "{line}");
        }
    }

    #[test]
    fn algorithm_and_lock_flags_are_parsed() {
        let Some(Command::Sync(sync)) =
            read("sync --algorithm nocopy --lock shared").unwrap().command
        else {
            panic!("no sync");
        };
        assert_eq!((sync.algorithm, sync.lock), (Some(Algorithm::NoCopy), Some(Lock::Shared)));
        assert!(read("sync --algorithm magic").unwrap_err().to_string().contains("nocopy"));
    }
}
