//! The tables of jobs, logins and topics. Databases hold them for years, so a column must never change.

use crate::declared::names::{EVENTS, JOBS, KEYS, LOGINS, SCHEDULES, SUBSCRIPTIONS, TURNS};

/// The `line` of an event whose tenant was deleted. Readers skip it.
pub const ERASED_LINE: &str = "erased";

/// Escapes every non-ASCII character of a JSON text. The column `context` stores this form.
#[must_use]
pub fn ascii_json(json: &str) -> String {
    let mut ascii = String::new();
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => ascii.push(byte.into()),
            _ => ascii += &format!("\\u{unit:04x}"),
        }
    }
    ascii
}

/// A table whose name takes the prefix.
#[derive(Debug)]
pub struct Table {
    /// It must be in `names::PREFIXED`.
    pub name: &'static str,
    /// The column definitions, with placeholders for the SQL that differs between databases:
    ///
    /// - `{name}`: the type of a text of up to 190 characters.
    /// - `{text}`: the type of any text.
    /// - `{key}`: like `{name}`, for values that are compared byte by byte and never read.
    /// - `{place}`: a column called `place` that numbers the rows.
    /// - `{id}`: a primary key that numbers the rows.
    pub columns: &'static str,
    /// Its indexes, except the primary key.
    pub indexes: &'static [Index],
}

/// An index of such a table.
#[derive(Debug)]
pub struct Index {
    /// The end of its name.
    pub suffix: &'static str,
    /// The columns, separated by commas.
    pub columns: &'static str,
    /// Whether it is unique.
    pub is_unique: bool,
    /// The condition for the rows to index, on the databases that have partial indexes.
    pub condition: Option<&'static str>,
}

impl Index {
    const fn plain(suffix: &'static str, columns: &'static str) -> Self {
        Self { suffix, columns, is_unique: false, condition: None }
    }

    const fn unique(self) -> Self {
        Self { is_unique: true, ..self }
    }

    const fn only(self, condition: &'static str) -> Self {
        Self { condition: Some(condition), ..self }
    }
}

/// A feature of doudou-rt that has tables of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    /// Jobs, schedules and idempotency keys.
    Jobs,
    /// Sessions, API keys, failed logins and quotas.
    Logins,
    /// Events and subscriptions.
    Topics,
}

impl Feature {
    /// Returns the name of the cargo feature.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Jobs => "jobs",
            Self::Logins => "logins",
            Self::Topics => "topics",
        }
    }

    /// Returns its tables.
    #[must_use]
    pub fn tables(self) -> &'static [Table] {
        match self {
            Self::Jobs => OF_JOBS,
            Self::Logins => OF_LOGINS,
            Self::Topics => OF_TOPICS,
        }
    }
}

const OF_JOBS: &[Table] = &[
    Table {
        name: JOBS,
        columns: "id {name} NOT NULL PRIMARY KEY, kind {name} NOT NULL, format integer NOT NULL, \
                  payload {text} NOT NULL, context {text} NOT NULL, unique_key {key}, \
                  created_at bigint NOT NULL, due_at bigint, lease bigint, \
                  attempts integer NOT NULL, errors {text}",
        indexes: &[
            Index::plain("due", "kind, format, due_at"),
            Index::plain("key", "unique_key, kind").unique().only("unique_key IS NOT NULL"),
        ],
    },
    Table {
        name: SCHEDULES,
        columns: "kind {name} NOT NULL PRIMARY KEY, cron {text} NOT NULL, zone {text} NOT NULL, \
                  stored_until bigint NOT NULL",
        indexes: &[],
    },
    Table {
        name: KEYS,
        columns: "id {name} NOT NULL PRIMARY KEY, fingerprint {name} NOT NULL, \
                  answer {text} NOT NULL, expires_at bigint NOT NULL",
        indexes: &[Index::plain("expiry", "expires_at")],
    },
    Table {
        name: TURNS,
        columns: "id {name} NOT NULL PRIMARY KEY, kind {name} NOT NULL, line {name} NOT NULL, \
                  job {name} NOT NULL, format integer NOT NULL, state integer NOT NULL, {place}",
        indexes: &[Index::plain("line", "line, place"), Index::plain("state", "state, kind, line")],
    },
];

const OF_LOGINS: &[Table] = &[Table {
    name: LOGINS,
    columns: "id {name} NOT NULL PRIMARY KEY, kind {name} NOT NULL, holder {name}, parent {name}, \
              account {text}, detail {text}, created_at bigint NOT NULL, expires_at bigint NOT NULL",
    indexes: &[Index::plain("holder", "holder, kind"), Index::plain("expiry", "expires_at")],
}];

const OF_TOPICS: &[Table] = &[
    Table {
        name: EVENTS,
        columns: "{id}, topic {name} NOT NULL, place bigint, mark bigint NOT NULL, \
                  line {name} NOT NULL, payload {text} NOT NULL, context {text} NOT NULL, \
                  placed_at bigint, expires_at bigint",
        indexes: &[
            Index::plain("new", "topic, place, id").only("place IS NULL"),
            Index::plain("place", "topic, place").unique().only("place IS NOT NULL"),
            Index::plain("line", "line, place").only("place IS NOT NULL"),
        ],
    },
    Table {
        name: SUBSCRIPTIONS,
        columns: "id {name} NOT NULL PRIMARY KEY, last_event {name} NOT NULL, \
                  complete_at bigint NOT NULL, holder bigint NOT NULL, held_until bigint NOT NULL, \
                  is_gone integer NOT NULL, problem {text}",
        indexes: &[],
    },
];
