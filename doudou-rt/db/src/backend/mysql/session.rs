//! Reads the variables of a pool's sessions, and applies the settings that the ORM needs.
//!
//! Each connection reads its own variables, because a failover changes them. It sets only literals:
//! a proxy repeats them in its pooled sessions, and refuses a value that it would have to compute.

use doudou_connect::mysql::{
    GROUP_CONCAT_MAX_LEN, NO_SELECT_LIMIT, Node, Product, SessionVariables,
};
use doudou_model::mysql::sql::string;
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection};

use crate::driver::errors::warn_once;

/// The variables whose other values would change a result, with the values as `SHOW` spells them.
const FIXED: [(&str, &str); 8] = [
    ("autocommit", "ON"),
    ("completion_type", "NO_CHAIN"),
    ("foreign_key_checks", "ON"),
    // Error messages are parsed for the names of indexes.
    ("lc_messages", "en_US"),
    ("sql_auto_is_null", "OFF"),
    ("sql_big_selects", "ON"),
    ("sql_safe_updates", "OFF"),
    ("unique_checks", "ON"),
];

/// The variables whose lower values would change a result.
const MINIMUMS: [(&str, u64); 2] =
    [("max_sort_length", 1024), ("sql_select_limit", NO_SELECT_LIMIT)];

/// Only MariaDB has this variable.
const CHECKS: &str = "check_constraint_checks";

/// Rejects values that the server would otherwise cut.
const STRICT_MODE: &str = "STRICT_ALL_TABLES";

/// The SQL modes that would change a result.
const HARMFUL_MODES: [&str; 3] =
    ["EMPTY_STRING_IS_NULL", "HIGH_NOT_PRECEDENCE", "PAD_CHAR_TO_FULL_LENGTH"];

pub(super) const CHARSET: &str = "utf8mb4";

/// The `time_zone` of the sessions if none is declared.
pub(super) const UTC: &str = "+00:00";

pub(super) struct Variables {
    pub(super) node: Node,
    pub(super) product: Product,
    /// Whether transactions are serializable unless they choose a level.
    pub(super) is_serializable: bool,
    /// Whether they have the level `REPEATABLE READ` instead, and the program hasn't set another.
    pub(super) repeats_reads: bool,
    /// Whether writing a row that changed since the snapshot ends the transaction. This is the
    /// default from MariaDB 11.6.2.
    pub(super) checks_snapshot: bool,
    /// Whether the server has refused `SHOW REPLICA STATUS` in this session.
    pub(super) hides_replication: bool,
    /// Whether a proxy may give the idle session to another client. For that, MySQL Router makes
    /// the server report the characteristics of each transaction.
    pub(super) may_be_shared: bool,
}

impl From<SessionVariables> for Variables {
    fn from(variables: SessionVariables) -> Self {
        Self {
            product: variables.product(),
            is_serializable: variables.isolation() == Some("SERIALIZABLE"),
            repeats_reads: variables
                .isolation()
                .is_none_or(|level| level.starts_with("REPEATABLE")),
            checks_snapshot: variables.is_on("innodb_snapshot_isolation"),
            hides_replication: false,
            may_be_shared: variables.text("session_track_transaction_info") == "CHARACTERISTICS",
            node: variables.node,
        }
    }
}

/// A variable, and the value that the ORM needs.
pub(super) struct Setting {
    pub(super) name: &'static str,
    value: String,
}

impl Setting {
    fn new(name: &'static str, value: impl Into<String>) -> Self {
        Self { name, value: value.into() }
    }

    /// Whether a session is known to have the value.
    pub(super) fn holds_in(&self, variables: &SessionVariables) -> bool {
        variables.get(self.name).is_some_and(|value| value.eq_ignore_ascii_case(&self.value))
    }

    fn assignment(&self) -> String {
        let Self { name, value } = self;
        let is_bare = matches!(&**value, "ON" | "OFF") || value.parse::<u64>().is_ok();
        if is_bare { format!("{name} = {value}") } else { format!("{name} = {}", string(value)) }
    }
}

/// Returns all settings for a session with these variables, except its charset.
pub(super) fn needed(variables: &SessionVariables, zone: &str) -> Vec<Setting> {
    let mut settings = vec![
        Setting::new("time_zone", zone),
        Setting::new("sql_mode", strict_mode(variables.text("sql_mode"))),
    ];
    settings.extend(FIXED.map(|(name, value)| Setting::new(name, value)));
    for (name, minimum) in MINIMUMS {
        let current = variables.text(name).parse().unwrap_or(0);
        settings.push(Setting::new(name, minimum.max(current).to_string()));
    }
    if variables.get(CHECKS).is_some() {
        settings.push(Setting::new(CHECKS, "ON"));
    }
    settings
}

/// Makes an `sql_mode` strict, and keeps its harmless parts.
fn strict_mode(current: &str) -> String {
    let is_kept = |mode: &&str| !mode.is_empty() && !HARMFUL_MODES.contains(mode);
    let mut modes: Vec<_> = current.split(',').filter(is_kept).collect();
    if !modes.contains(&STRICT_MODE) {
        modes.push(STRICT_MODE);
    }
    modes.join(",")
}

/// Gives a session with these variables the settings that the ORM needs, in one statement.
pub(super) async fn configure(
    physical: &mut MySqlConnection,
    variables: &SessionVariables,
    zone: &str,
) -> sqlx::Result<()> {
    let mut assignments = vec![format!("NAMES {CHARSET}")];
    for setting in needed(variables, zone) {
        // A proxy may later use a session with other defaults, so these two are always set.
        let is_essential = matches!(setting.name, "time_zone" | "sql_mode");
        if is_essential || !setting.holds_in(variables) {
            assignments.push(setting.assignment());
        }
    }
    let required = format!("SET {}", assignments.join(", "));
    let all = format!("{required}, group_concat_max_len = {GROUP_CONCAT_MAX_LEN}");
    match physical.execute(AssertSqlSafe(all)).await {
        Ok(_) => Ok(()),
        // A proxy may not support the variable, and a server may have a lower maximum. Most
        // programs don't depend on it, so they must still connect.
        Err(sqlx::Error::Database(refusal)) => {
            physical.execute(AssertSqlSafe(required)).await?;
            warn_once(format!(
                "cannot raise `group_concat_max_len`: {}; the server cuts long results of \
                 `group_concat` without an error, so raise its global value if you use that function",
                refusal.message()
            ));
            Ok(())
        }
        Err(error) => Err(error),
    }
}

/// Reads the variables of a new session, and configures it.
pub(super) async fn set_up(physical: &mut MySqlConnection, zone: &str) -> sqlx::Result<Variables> {
    let variables = SessionVariables::read(physical).await?;
    configure(physical, &variables, zone).await?;
    Ok(variables.into())
}

/// Makes the session see all commits of its cluster.
pub(super) async fn read_current(physical: &mut MySqlConnection, node: &Node) -> sqlx::Result<()> {
    let Some(setting) = node.current_reads(false) else { return Ok(()) };
    physical.execute(AssertSqlSafe(format!("SET {setting}"))).await.map(drop)
}
