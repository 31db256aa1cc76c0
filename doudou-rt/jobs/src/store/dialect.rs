//! The SQL that differs between databases. The other modules use these fields instead of testing
//! for a database.

use doudou_model::Kind;

pub(super) struct Dialect {
    pub(super) quote: &'static str,
    /// An expression for the server's time in milliseconds since 1970. It is constant within a
    /// statement, so a comparison with it can use an index.
    pub(super) now: &'static str,
    /// The prefix and the suffix of an `INSERT` that does nothing if it would violate a unique key.
    pub(super) insert_or_ignore: (&'static str, &'static str),
    /// The suffix that makes an `INSERT` an upsert, which locks and updates an existing row with
    /// the same `id`. The caller appends the assignments.
    pub(super) or_update: &'static str,
    /// The suffix that makes a `SELECT` lock its rows for update.
    pub(super) for_update: &'static str,
    /// The suffix that makes a `SELECT` take shared locks. It is set only for databases whose
    /// unique indexes take gap locks.
    pub(super) gap_lock: Option<&'static str>,
    /// Whether the server assigns the column `place` of `doudou_turns` from an auto-increment
    /// counter.
    pub(super) has_counter: bool,
    /// Whether a list can be bound as one array parameter, for `ANY`, `unnest` and
    /// `array_position`.
    pub(super) has_arrays: bool,
    /// Whether the functions `least` and `greatest` exist, and ignore `NULL` arguments.
    pub(super) has_least: bool,
    /// The suffix that makes a `SELECT` lock its rows, and skip those that other transactions have
    /// locked.
    pub(super) skip_locked: &'static str,
    /// Whether statements need index hints. Without one, the server would scan all rows of a small
    /// table, and wait for rows that open transactions have inserted.
    pub(super) forces_indexes: bool,
    /// Whether `DISTINCT` skips from one value of an index to the next, instead of reading them all.
    pub(super) skips_in_index: bool,
    /// The statement that applies session settings at the beginning of a worker's transaction. Its
    /// argument is `true` if the transaction need not survive a crash of the database server.
    pub(super) tune: Option<&'static str>,
    /// The statement that sends a notification to listening processes. Its arguments are the
    /// channel and the payload.
    pub(super) notify: Option<&'static str>,
    /// An SQL condition that tries to take a lock for the current transaction without waiting, and
    /// is true if it succeeds.
    ///
    /// Its argument names the lock. If the holder's process is suspended, the lock is released
    /// after some seconds.
    #[cfg_attr(not(feature = "topics"), allow(dead_code))]
    pub(super) try_lock: Option<&'static str>,
    /// A query that returns a row if the server's default isolation level is `READ UNCOMMITTED`.
    #[cfg_attr(not(feature = "topics"), allow(dead_code))]
    pub(super) dirty_reads: Option<&'static str>,
    /// A query that returns a row if the table with the bound name exists and may be read.
    pub(super) finds_table: &'static str,
    /// An expression for the first `at` in the column `errors`. Damaged JSON gives `NULL` or 0.
    pub(super) first_error_at: &'static str,
    pub(super) has_one_writer: bool,
}

const POSTGRES: Dialect = Dialect {
    finds_table: "SELECT 1 WHERE has_table_privilege(to_regclass(quote_ident(?))::oid, 'SELECT')",
    first_error_at: r#"substring(errors FROM '"at":([0-9]{1,18})')::bigint"#,
    quote: "\"",
    now: "floor(extract(epoch FROM statement_timestamp()) * 1000)::bigint",
    insert_or_ignore: ("INSERT", " ON CONFLICT DO NOTHING"),
    skip_locked: " FOR UPDATE SKIP LOCKED",
    or_update: "ON CONFLICT (id) DO UPDATE SET",
    for_update: " FOR UPDATE",
    gap_lock: None,
    has_counter: true,
    has_arrays: true,
    has_least: true,
    forces_indexes: false,
    skips_in_index: false,
    // Force index scans: a queue grows faster than its statistics are updated, and a plan made for
    // an empty table could read a million rows. The idle timeout releases the row locks of a
    // process that is suspended during a transaction. `NULL` leaves `synchronous_commit` at its
    // default.
    tune: Some(
        "SELECT set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true), \
         set_config('enable_bitmapscan', 'off', true), set_config('enable_sort', 'off', true), \
         set_config('idle_in_transaction_session_timeout', '30s', true), \
         set_config('synchronous_commit', CASE WHEN ? THEN 'off' END, true)",
    ),
    notify: Some("SELECT pg_notify(?, ?)"),
    try_lock: Some(
        "(SELECT pg_try_advisory_xact_lock(hashtextextended(?, 0)) \
         AND set_config('idle_in_transaction_session_timeout', '5s', true) <> '')",
    ),
    dirty_reads: None,
    has_one_writer: false,
};

const MYSQL: Dialect = Dialect {
    finds_table: "SELECT 1 FROM information_schema.columns WHERE table_schema = database() \
                  AND table_name = ? AND privileges LIKE '%select%' LIMIT 1",
    first_error_at: r#"CAST(substr(errors, instr(errors, '"at":') + 5, 18) AS SIGNED)"#,
    quote: "`",
    now: "(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000)",
    insert_or_ignore: ("INSERT IGNORE", ""),
    skip_locked: " FOR UPDATE SKIP LOCKED",
    or_update: "ON DUPLICATE KEY UPDATE",
    for_update: " FOR UPDATE",
    gap_lock: Some(" LOCK IN SHARE MODE"),
    has_counter: true,
    has_arrays: false,
    has_least: false,
    forces_indexes: true,
    skips_in_index: true,
    tune: None,
    notify: None,
    try_lock: None,
    dirty_reads: Some(
        "SHOW VARIABLES WHERE Variable_name IN ('tx_isolation', 'transaction_isolation') \
         AND Value = 'READ-UNCOMMITTED'",
    ),
    has_one_writer: false,
};

const SQLITE: Dialect = Dialect {
    finds_table: "SELECT 1 FROM sqlite_master WHERE name = ?",
    first_error_at: r#"CAST(substr(errors, instr(errors, '"at":') + 5, 18) AS INTEGER)"#,
    quote: "\"",
    now: "CAST(unixepoch('subsec') * 1000 AS INTEGER)",
    insert_or_ignore: ("INSERT", " ON CONFLICT DO NOTHING"),
    skip_locked: "",
    or_update: "ON CONFLICT (id) DO UPDATE SET",
    for_update: "",
    gap_lock: None,
    has_counter: false,
    has_arrays: false,
    has_least: false,
    forces_indexes: false,
    skips_in_index: false,
    tune: None,
    notify: None,
    try_lock: None,
    dirty_reads: None,
    has_one_writer: true,
};

pub(super) fn of(kind: Kind) -> &'static Dialect {
    match kind {
        Kind::Postgres => &POSTGRES,
        Kind::MySql => &MYSQL,
        Kind::Sqlite => &SQLITE,
    }
}
