//! Reads the server's properties, and configures the session of a migration.

use std::time::Duration;

use doudou_model::mysql::model::{Charsets, Server};

use super::batch::{Batcher, Row};
use super::hosts::SetUp;
use super::zone::{self, Clock};
use super::{ConnectOptions, NO_SELECT_LIMIT, Node, Product, error};
use crate::Error;

/// The `sql_mode` of every session: truncation is an error, zero dates are accepted, and 0 in an
/// `AUTO_INCREMENT` column is kept.
pub const STRICT: &str = "STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO";

/// The `group_concat_max_len` of every session, in bytes. The server cuts a longer result of
/// `group_concat`, and MariaDB also one of `json_arrayagg`. No server sends more than 1 GiB, and this
/// is the largest value that still fits 32 bits when a server multiplies it by 4 for `utf8mb4`.
pub const GROUP_CONCAT_MAX_LEN: &str = "1073741823";

/// Session variables that are set where the server has them. Other values would hide parts of a
/// definition, or abort long counts, backfills and statements.
const SETTINGS: [(&str, &str); 10] = [
    ("group_concat_max_len", GROUP_CONCAT_MAX_LEN),
    ("max_execution_time", "0"),
    ("max_statement_time", "0"),
    ("show_create_table_verbosity", "OFF"),
    ("show_gipk_in_create_table_and_information_schema", "ON"),
    ("sql_big_selects", "ON"),
    ("sql_notes", "ON"),
    ("sql_quote_show_create", "ON"),
    ("wait_timeout", "28800"),
    // Any other method changes the tables of one Galera node only.
    ("wsrep_osu_method", "TOI"),
];

/// Variables that affect the meaning or validity of definitions.
const PROPERTIES: [&str; 10] = [
    "binlog_format",
    "character_set_collations",
    "default_collation_for_utf8mb4",
    "innodb_force_primary_key",
    "log_bin",
    "old_mode",
    "restrict_fk_on_non_standard_key",
    GENERATE_KEYS,
    "sql_log_bin",
    "sql_require_primary_key",
];

const GENERATE_KEYS: &str = "sql_generate_invisible_primary_key";
/// Makes the server create `timestamp` columns as they are declared.
pub const SET_EXPLICIT: &str = "SET explicit_defaults_for_timestamp = ON";
pub(super) const READING: &str = "reading the server's settings";
/// The largest `lock_wait_timeout`, in seconds.
const MAX_LOCK_WAIT: u64 = 31_536_000;

/// Server settings that forbid otherwise valid definitions.
#[derive(Debug, Clone, Copy, Default)]
pub struct Policy {
    /// The variable that requires every table to have a primary key, if one is on.
    pub primary_key: Option<&'static str>,
    /// Whether foreign keys must reference a whole unique key.
    pub unique_references: bool,
    /// Whether the binary log forbids adding a column with a non-deterministic default.
    pub deterministic_defaults: bool,
}

/// The properties of an open session.
#[derive(Debug)]
pub struct Session {
    /// The server's version and defaults.
    pub server: Server,
    /// The product that it claims to be.
    pub product: Product,
    /// The name of the database, as the server spells it.
    pub database: String,
    /// The result of `CONNECTION_ID()`.
    pub id: u64,
    /// The settings that forbid definitions.
    pub policy: Policy,
    /// The server's role in its topology.
    pub node: Node,
    /// Whether this session has turned on `explicit_defaults_for_timestamp`.
    pub overrides_timestamps: bool,
    /// The declared time zone, unless all is in UTC.
    pub clock: Option<Clock>,
    /// The `time_zone` that the login gave this session, as it does those of other programs.
    pub usual_zone: String,
}

impl SetUp for Session {
    async fn set_up(
        batcher: &mut Batcher,
        options: &ConnectOptions,
        warnings: &mut Vec<String>,
    ) -> Result<Self, Error> {
        let session = configure(batcher, options.lock_wait_timeout, warnings).await?;
        Ok(Self { clock: zone::apply(batcher, options).await?, ..session })
    }

    fn node(&self) -> &Node {
        &self.node
    }
}

/// Sets up a new session in UTC, in two round trips.
async fn configure(
    batcher: &mut Batcher,
    lock_wait: Duration,
    warnings: &mut Vec<String>,
) -> Result<Session, Error> {
    let names: Vec<_> = SETTINGS.iter().map(|(name, _)| *name).chain(PROPERTIES).collect();
    // The limits are lifted first, because they apply to the queries of this batch too. MariaDB
    // skips comments with a MySQL 5.7 version number.
    let limits = format!(
        "SET sql_select_limit = {NO_SELECT_LIMIT} /*!50708 , max_execution_time = 0 */ \
         /*M!100101 , max_statement_time = 0 */, sql_big_selects = 1"
    );
    let batch = format!(
        "SET NAMES utf8mb4; \
         SET sql_mode = '{STRICT}', autocommit = 1, foreign_key_checks = 1; \
         SELECT VERSION(), @@version_comment, DATABASE(), @@character_set_database, \
         @@collation_database, @@default_storage_engine, @@explicit_defaults_for_timestamp, \
         @@lower_case_table_names, @@max_allowed_packet, CONNECTION_ID(), @@time_zone; \
         SELECT character_set_name, default_collate_name, maxlen \
         FROM information_schema.character_sets; \
         SELECT * FROM information_schema.collation_character_set_applicability; \
         SHOW VARIABLES WHERE variable_name IN ('{}', {}); \
         SET time_zone = '+00:00'",
        names.join("', '"),
        Node::VARIABLES
    );
    let ask = async |batcher: &mut Batcher| match batcher.query(format!("{limits}; {batch}")).await
    {
        answer if answer.sets.is_empty() => batcher.query(batch.clone()).await,
        answer => answer,
    };
    let mut answer = ask(batcher).await;
    if answer.sets.len() <= 1 && !answer.error.as_ref().is_some_and(error::is_lost) {
        batcher.sends_singly = true;
        answer = ask(batcher).await;
    }
    let answer = answer.complete(READING)?;
    let [.., facts, charsets, collations, variables, _] = &*answer else {
        return Err(incomplete());
    };
    let facts = facts.first().ok_or_else(incomplete)?;
    let pairs: Vec<_> =
        variables.iter().map(|row| (row.text(0).to_lowercase(), row.last())).collect();
    let node = Node::read(&mut batcher.inner, &pairs)
        .await
        .map_err(|error| Error::server(READING, &error))?;
    let value = |name: &str| {
        pairs.iter().find(|variable| variable.0 == name).map(|variable| variable.1.clone())
    };
    let is_on = |name: &str| value(name).is_some_and(|value| value == "ON");

    let product = Product::supported(&facts.text(0), &facts.text(1))?;
    let mut server = read_server(product, facts, read_charsets(charsets, collations, variables));
    if server.mariadb(10, 6, 1)
        && value("old_mode").is_some_and(|mode| !mode.contains("UTF8_IS_UTF8MB3"))
    {
        server.charsets.collations.insert("utf8_general_ci".to_owned(), "utf8mb4".to_owned());
    }
    if let Some(bytes) = facts.number(8) {
        batcher.packet = bytes as usize;
    }
    let requires_key = ["sql_require_primary_key", "innodb_force_primary_key"]
        .into_iter()
        .find(|name| is_on(name));
    let policy = Policy {
        primary_key: requires_key.filter(|_| !is_on(GENERATE_KEYS)),
        unique_references: is_on("restrict_fk_on_non_standard_key"),
        deterministic_defaults: !server.is_mariadb()
            && is_on("log_bin")
            && is_on("sql_log_bin")
            && value("binlog_format").is_none_or(|format| format != "STATEMENT"),
    };

    let seconds = lock_wait_seconds(lock_wait, &server);
    let mut settings = vec![format!("lock_wait_timeout = {seconds}")];
    let differing = SETTINGS
        .iter()
        .filter(|(name, desired)| value(name).is_some_and(|actual| actual != *desired));
    settings.extend(differing.map(|(name, value)| format!("{name} = {value}")));
    settings.extend(node.current_reads(true));
    set(batcher, &settings, warnings).await?;
    if is_on(GENERATE_KEYS) && requires_key.is_none() {
        // This needs a privilege. Without it the server adds keys, which the comparison ignores.
        set(batcher, &[format!("{GENERATE_KEYS} = OFF")], &mut Vec::new()).await?;
    }
    // Older versions of MariaDB can't set it for a session. The comparison then expects their defaults.
    let overrides_timestamps =
        !server.explicit_timestamps && batcher.query(SET_EXPLICIT.to_owned()).await.error.is_none();
    server.explicit_timestamps |= overrides_timestamps;
    Ok(Session {
        server,
        product,
        database: facts.text(2),
        id: facts.number(9).unwrap_or(0),
        policy,
        node,
        overrides_timestamps,
        clock: None,
        usual_zone: facts.text(10),
    })
}

/// Returns the nearest `lock_wait_timeout` that the server accepts.
pub fn lock_wait_seconds(wait: Duration, server: &Server) -> u64 {
    wait.as_secs().clamp(u64::from(!server.is_mariadb()), MAX_LOCK_WAIT)
}

/// Applies as many settings as possible. Proxies such as Vitess list variables that they can't set.
async fn set(
    batcher: &mut Batcher,
    settings: &[String],
    warnings: &mut Vec<String>,
) -> Result<(), Error> {
    if batcher.query(format!("SET {}", settings.join(", "))).await.error.is_none() {
        return Ok(());
    }
    for setting in settings {
        let Some(error) = batcher.query(format!("SET {setting}")).await.error else { continue };
        if error::is_lost(&error) {
            return Err(Error::server("setting session variables", &error));
        }
        warnings.push(format!("continuing without `{setting}`: {}", error::describe(&error)));
    }
    Ok(())
}

fn read_server(product: Product, facts: &Row, charsets: Charsets) -> Server {
    Server {
        flavor: product.flavor,
        version: product.version,
        charset: facts.text(3),
        collation: facts.text(4),
        engine: facts.text(5),
        explicit_timestamps: facts.number(6) != Some(0),
        lower_case_tables: facts.number(7) != Some(0),
        charsets,
    }
}

fn incomplete() -> Error {
    Error::Server {
        doing: READING.to_owned(),
        code: None,
        message: "the response is incomplete; check that the server is MySQL or MariaDB".to_owned(),
    }
}

fn read_charsets(charsets: &[Row], collations: &[Row], variables: &[Row]) -> Charsets {
    let mut known = Charsets::default();
    for row in charsets {
        known.defaults.insert(row.text(0), row.text(1));
        known.widths.insert(row.text(0), row.number(2).unwrap_or(1) as u32);
    }
    for row in collations {
        // MariaDB 10.10+ has the full name (`utf8mb4_uca1400_ai_ci`) in a third column.
        let name = if row.bytes(2).is_some() { row.text(2) } else { row.text(0) };
        known.collations.insert(name, row.text(1));
    }
    for row in variables {
        match &*row.text(0) {
            // utf8mb3=utf8mb3_uca1400_ai_ci,utf8mb4=utf8mb4_uca1400_ai_ci
            "character_set_collations" => {
                for pair in row.last().split(',') {
                    if let Some((charset, collation)) = pair.split_once('=') {
                        known.defaults.insert(charset.to_owned(), collation.to_owned());
                    }
                }
            }
            "default_collation_for_utf8mb4" => {
                known.defaults.insert("utf8mb4".to_owned(), row.last());
            }
            _ => {}
        }
    }
    known
}
