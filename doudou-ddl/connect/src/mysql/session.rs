//! Reads the server's properties, and configures the session of a migration.

use std::time::Duration;

use doudou_model::mysql::model::{Charsets, Server};

use super::batch::{Answer, Batcher, Row};
use super::hosts::SetUp;
use super::variables::find;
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
    let sets = query_properties(batcher).await?;
    // The number of `SET` statements at the start varies, so the results are counted from the end.
    let [.., facts, charsets, collations, variable_rows, _set_zone] = &*sets else {
        return Err(incomplete());
    };
    let facts = Facts::from_row(facts.first().ok_or_else(incomplete)?);
    let variables: Vec<_> =
        variable_rows.iter().map(|row| (row.text(0).to_lowercase(), row.last())).collect();
    let node = Node::read(&mut batcher.inner, &variables)
        .await
        .map_err(|error| Error::server(READING, &error))?;

    let product = Product::supported(&facts.version, &facts.version_comment)?;
    let charsets = read_charsets(charsets, collations, variable_rows);
    let mut server = read_server(product, &facts, charsets, &variables);
    let policy = read_policy(&server, &variables);
    if let Some(bytes) = facts.max_allowed_packet {
        batcher.packet = bytes as usize;
    }

    let settings = needed_settings(lock_wait, &server, &node, &variables);
    set(batcher, &settings, warnings).await?;
    if is_on(&variables, GENERATE_KEYS) && variable_requiring_key(&variables).is_none() {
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
        database: facts.database,
        id: facts.connection_id,
        policy,
        node,
        overrides_timestamps,
        clock: None,
        usual_zone: facts.time_zone,
    })
}

/// Sends the first batch of a session, and returns the rows of each statement. The last five are the
/// [`Facts`], the charsets, the collations, the variables, and the empty result of setting the zone.
async fn query_properties(batcher: &mut Batcher) -> Result<Vec<Vec<Row>>, Error> {
    let names: Vec<_> = SETTINGS.iter().map(|(name, _)| *name).chain(PROPERTIES).collect();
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

    let mut answer = query_without_limits(batcher, &batch).await;
    // A proxy may refuse a packet with several statements, or run only the first.
    let is_lost = answer.error.as_ref().is_some_and(error::is_lost);
    if answer.sets.len() <= 1 && !is_lost {
        batcher.sends_singly = true;
        answer = query_without_limits(batcher, &batch).await;
    }
    answer.complete(READING)
}

/// Lifts the server's limits for queries, which apply to `batch` too, and then runs `batch`. If they
/// can't be lifted, it runs `batch` alone.
async fn query_without_limits(batcher: &mut Batcher, batch: &str) -> Answer {
    // MariaDB skips comments with a MySQL 5.7 version number.
    let limits = format!(
        "SET sql_select_limit = {NO_SELECT_LIMIT} /*!50708 , max_execution_time = 0 */ \
         /*M!100101 , max_statement_time = 0 */, sql_big_selects = 1"
    );
    let answer = batcher.query(format!("{limits}; {batch}")).await;
    if answer.sets.is_empty() {
        return batcher.query(batch.to_owned()).await;
    }
    answer
}

/// The row of the first `SELECT` in [`query_properties`].
struct Facts {
    version: String,
    version_comment: String,
    database: String,
    charset: String,
    collation: String,
    engine: String,
    explicit_timestamps: bool,
    lower_case_tables: bool,
    max_allowed_packet: Option<u64>,
    connection_id: u64,
    /// The session's zone before the batch sets it to UTC.
    time_zone: String,
}

impl Facts {
    fn from_row(row: &Row) -> Self {
        Self {
            version: row.text(0),
            version_comment: row.text(1),
            database: row.text(2),
            charset: row.text(3),
            collation: row.text(4),
            engine: row.text(5),
            explicit_timestamps: row.number(6) != Some(0),
            lower_case_tables: row.number(7) != Some(0),
            max_allowed_packet: row.number(8),
            connection_id: row.number(9).unwrap_or(0),
            time_zone: row.text(10),
        }
    }
}

fn is_on(variables: &[(String, String)], name: &str) -> bool {
    find(variables, name) == Some("ON")
}

/// Returns the variable that requires every table to have a primary key, if one is on.
fn variable_requiring_key(variables: &[(String, String)]) -> Option<&'static str> {
    ["sql_require_primary_key", "innodb_force_primary_key"]
        .into_iter()
        .find(|name| is_on(variables, name))
}

fn read_policy(server: &Server, variables: &[(String, String)]) -> Policy {
    // A server that generates the missing primary keys refuses no table for the lack of one.
    let primary_key =
        if is_on(variables, GENERATE_KEYS) { None } else { variable_requiring_key(variables) };
    let writes_binary_log = is_on(variables, "log_bin") && is_on(variables, "sql_log_bin");
    Policy {
        primary_key,
        unique_references: is_on(variables, "restrict_fk_on_non_standard_key"),
        deterministic_defaults: !server.is_mariadb()
            && writes_binary_log
            && find(variables, "binlog_format") != Some("STATEMENT"),
    }
}

/// Returns the assignments that the session still needs, each as `name = value`.
fn needed_settings(
    lock_wait: Duration,
    server: &Server,
    node: &Node,
    variables: &[(String, String)],
) -> Vec<String> {
    let seconds = lock_wait_seconds(lock_wait, server);
    let mut settings = vec![format!("lock_wait_timeout = {seconds}")];
    for (name, desired) in SETTINGS {
        if find(variables, name).is_some_and(|actual| actual != desired) {
            settings.push(format!("{name} = {desired}"));
        }
    }
    if let Some(assignment) = node.current_reads(true) {
        settings.push(assignment);
    }
    settings
}

/// Returns the nearest `lock_wait_timeout` that the server accepts.
pub fn lock_wait_seconds(wait: Duration, server: &Server) -> u64 {
    // MariaDB also accepts 0, and MySQL doesn't.
    let shortest = u64::from(!server.is_mariadb());
    wait.as_secs().clamp(shortest, MAX_LOCK_WAIT)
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

    // One refused assignment fails the whole statement, so each is now sent alone.
    for setting in settings {
        let Some(error) = batcher.query(format!("SET {setting}")).await.error else { continue };
        if error::is_lost(&error) {
            return Err(Error::server("setting session variables", &error));
        }
        warnings.push(format!("continuing without `{setting}`: {}", error::describe(&error)));
    }
    Ok(())
}

fn read_server(
    product: Product,
    facts: &Facts,
    charsets: Charsets,
    variables: &[(String, String)],
) -> Server {
    let mut server = Server {
        flavor: product.flavor,
        version: product.version,
        charset: facts.charset.clone(),
        collation: facts.collation.clone(),
        engine: facts.engine.clone(),
        explicit_timestamps: facts.explicit_timestamps,
        lower_case_tables: facts.lower_case_tables,
        charsets,
    };

    // From MariaDB 10.6.1, `utf8` means `utf8mb4` unless `old_mode` keeps its old meaning.
    if server.mariadb(10, 6, 1)
        && find(variables, "old_mode").is_some_and(|mode| !mode.contains("UTF8_IS_UTF8MB3"))
    {
        server.charsets.collations.insert("utf8_general_ci".to_owned(), "utf8mb4".to_owned());
    }
    server
}

fn incomplete() -> Error {
    Error::Server {
        doing: READING.to_owned(),
        code: None,
        message: "the response is incomplete; check that the server is MySQL or MariaDB".to_owned(),
    }
}

/// Collects the server's charsets and collations from the results of [`query_properties`].
fn read_charsets(charsets: &[Row], collations: &[Row], variables: &[Row]) -> Charsets {
    let mut known = Charsets::default();
    for row in charsets {
        let charset = row.text(0);
        let default_collation = row.text(1);
        let bytes_per_character = row.number(2).unwrap_or(1) as u32;
        known.defaults.insert(charset.clone(), default_collation);
        known.widths.insert(charset, bytes_per_character);
    }

    for row in collations {
        // MariaDB 10.10+ has the full name (`utf8mb4_uca1400_ai_ci`) in a third column.
        let collation = if row.bytes(2).is_some() { row.text(2) } else { row.text(0) };
        let charset = row.text(1);
        known.collations.insert(collation, charset);
    }

    // Two variables override the default collations of the catalogue.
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
